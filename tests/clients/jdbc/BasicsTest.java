package rq.jdbc.test;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLDataException;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.SQLIntegrityConstraintViolationException;
import java.sql.SQLNonTransientConnectionException;
import java.sql.SQLSyntaxErrorException;
import java.sql.SQLTransactionRollbackException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.Set;
import java.util.jar.JarFile;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import rq.jdbc.RqDataSource;
import rq.jdbc.RqDriver;

/** The calls of applications and frameworks, on a healthy node. */
class BasicsTest extends ItemsFixture {
    @Test
    void transactionSeesItsOwnWritesAndOthersDoNot() throws SQLException {
        db.setAutoCommit(false);
        add(db, "pen");
        assertEquals(List.of("pen"), names(db));
        assertCommitted();
        db.commit();
        add(db, "ink");
        db.rollback();
        add(db, "pad");
        db.setAutoCommit(true);
        assertCommitted("pen", "pad");
        assertFails("25000", db::commit);
        assertFails("25000", db::rollback);
    }

    @Test
    void closingRollsBack() throws SQLException {
        db.setAutoCommit(false);
        add(db, "pen");
        db.close();
        add(observer, "ink");
        assertCommitted("ink");
        assertFails(SQLNonTransientConnectionException.class, "08003", db::createStatement);
        assertFalse(db.isValid(1));
    }

    @Test
    void savepointsNestAndTakeAnyName() throws SQLException {
        db.setAutoCommit(false);
        Savepoint outer = db.setSavepoint("a`; COMMIT; --\"");
        add(db, "pen");
        Savepoint inner = db.setSavepoint();
        add(db, "ink");
        db.rollback(inner);
        db.releaseSavepoint(outer);
        assertCommitted();
        assertThrows(SQLException.class, () -> db.rollback(inner));
        assertFails("3B001", () -> observer.rollback(outer));
        db.commit();
        assertCommitted("pen");
    }

    @Test
    void savepointInAutoCommitModeCommitsWhenItIsReleased() throws SQLException {
        Savepoint outer = db.setSavepoint();
        add(db, "pen");
        db.releaseSavepoint(db.setSavepoint());
        assertCommitted();
        db.releaseSavepoint(outer);
        add(db, "ink");
        assertCommitted("pen", "ink");
    }

    @Test
    void transactionsCanBeWrittenInSql() throws SQLException {
        run(db, "BEGIN IMMEDIATE");
        add(db, "pen");
        assertCommitted();
        run(db, "END TRANSACTION; BEGIN; INSERT INTO items(name) VALUES('ink'); ROLLBACK");
        assertFails("25000", () -> run(db, "COMMIT"));
        db.setAutoCommit(false);
        run(db, "INSERT INTO items(name) VALUES('pad'); COMMIT; INSERT INTO items(name) VALUES('box')");
        assertFails("42000", () -> run(db, "COMMIT PLEASE"));
        db.rollback();
        assertCommitted("pen", "pad");
    }

    @Test
    void failedStatementKeepsItsTransactionUnlessItRollsBack() throws SQLException {
        db.setAutoCommit(false);
        add(db, "pen");
        assertFails("23505", () -> add(db, "pen"));
        db.commit();
        add(db, "ink");
        assertFails("23505", () -> run(db, "INSERT OR ROLLBACK INTO items(name) VALUES('pen')"));
        assertFails(SQLTransactionRollbackException.class, "40000", () -> add(db, "pad"));
        assertTrue(db.isValid(0));
        assertFails("40000", db::commit);
        add(db, "box");
        db.commit();
        assertCommitted("pen", "box");
    }

    @Test
    void conflictIsRetryable() throws SQLException {
        db.setAutoCommit(false);
        assertEquals(List.of(), names(db));
        add(observer, "pen");
        assertRetryable(() -> {
            add(db, "ink");
            db.commit();
        });
        db.rollback();
        add(db, "ink");
        db.commit();
        assertCommitted("pen", "ink");
    }

    @Test
    void readOnlyConnectionCannotWriteAndTakesNoLock() throws SQLException {
        db.setReadOnly(true);
        for (String write : List.of("DELETE FROM items", "DROP TABLE items", "PRAGMA main.user_version(3)")) {
            assertEquals(8, assertFails("25006", () -> run(db, write)).getErrorCode());
        }
        try (Connection reader = Database.connect(Database.URL + "?transaction_mode=exclusive&open_mode=1",
                new Properties())) {
            reader.setAutoCommit(false);
            assertEquals(List.of(), names(reader));
            add(observer, "pen");
            assertEquals(List.of(), names(reader));
            assertFails("25001", () -> reader.setReadOnly(false));
            reader.commit();
            assertEquals(List.of("pen"), names(reader));
        }
    }

    @Test
    void errorsHaveTheirClassStateAndCode() throws SQLException {
        run(db, "PRAGMA foreign_keys = ON; INSERT INTO items VALUES(1, 'pen', 1); CREATE TABLE parts"
                + "(item REFERENCES items, later REFERENCES items DEFERRABLE INITIALLY DEFERRED)");
        Map.of("items VALUES(1, 'ink', 1)", "23505", "items VALUES(2, 'pen', 1)", "23505",
                "items VALUES(2, NULL, 1)", "23502", "items VALUES(2, 'ink', -1)", "23514",
                "parts VALUES(7, NULL)", "23503").forEach((row, state) -> assertEquals(19, assertFails(
                        SQLIntegrityConstraintViolationException.class, state,
                        () -> run(db, "INSERT INTO " + row)).getErrorCode()));
        assertSays("[SQLITE_CONSTRAINT_UNIQUE] UNIQUE constraint failed: items.name",
                assertFails("23505", () -> add(db, "pen")));
        assertSays("no such table: item", assertFails(SQLSyntaxErrorException.class, "42000",
                () -> run(db, "SELECT * FROM item")));
        assertFails(SQLDataException.class, "22005", () -> run(db, "INSERT INTO items VALUES('x', 'ink', 1)"));
        assertFails(SQLDataException.class, "22000", () -> run(db, "SELECT json('{')"));
        assertFails(SQLDataException.class, "22000", () -> run(db, "SELECT abs(-9223372036854775807 - 1)"));

        db.setAutoCommit(false);
        run(db, "INSERT INTO parts VALUES(1, 2)");
        assertFails("23503", db::commit);
        add(db, "ink");
        db.commit();
        assertEquals(List.of("2"), column(observer, "SELECT later FROM parts"));
    }

    @Test
    void generatedKeysNameOnlyRowsThatWereInserted() throws SQLException {
        try (Statement sql = db.createStatement()) {
            sql.executeUpdate("INSERT INTO items(name) VALUES('pen')", Statement.RETURN_GENERATED_KEYS);
            assertEquals(List.of("1"), column(sql.getGeneratedKeys()));
            for (String action : List.of("NOTHING", "UPDATE SET stock = 1")) {
                sql.executeUpdate("INSERT INTO items(name) VALUES('pen') ON CONFLICT DO " + action);
                assertEquals(List.of(), column(sql.getGeneratedKeys()));
            }
            assertEquals(2, sql.executeUpdate("INSERT INTO items(name) VALUES('a'), ('b'); --", new String[] {"ID"}));
            assertEquals(List.of("2", "3"), column(sql.getGeneratedKeys()));
            assertFalse(sql.execute("INSERT INTO items(name) VALUES('c')", new int[] {2}));
            assertEquals(1, sql.getUpdateCount());
            assertEquals(List.of("c"), column(sql.getGeneratedKeys()));
            assertFails("42000", () -> sql.execute("INSERT INTO items(name) VALUES('d')", new String[] {"typo"}));
            assertEquals(List.of("5"), column(sql.executeQuery("INSERT INTO items(name) VALUES('e') RETURNING id")));
            sql.executeUpdate("INSERT INTO items(name) VALUES('f'), ('g')", Statement.RETURN_GENERATED_KEYS);
            assertEquals(List.of("6", "7"), column(sql.getGeneratedKeys()));
            sql.execute("CREATE VIRTUAL TABLE parts USING fts5(name)");
            assertEquals(2, sql.executeUpdate("INSERT INTO parts VALUES('a'), ('b')", Statement.RETURN_GENERATED_KEYS));
            assertEquals(List.of(), column(sql.getGeneratedKeys()));
        }
    }

    @Test
    void batchIsAtomicInAutoCommitModeAndStopsAtAnErrorInATransaction() throws SQLException {
        try (PreparedStatement insert = db.prepareStatement("INSERT INTO items(name) VALUES(?)", new String[] {"id"})) {
            addBatch(insert, "a", "b", "c", "a", "d");
            BatchUpdateException error = assertFails(BatchUpdateException.class, "23505", insert::executeBatch);
            assertArrayEquals(new int[0], error.getUpdateCounts());
            assertInstanceOf(SQLIntegrityConstraintViolationException.class, error.getNextException());
            assertCommitted();
            addBatch(insert, "a", "b");
            assertArrayEquals(new int[] {1, 1}, insert.executeBatch());
            assertEquals(List.of("1", "2"), column(insert.getGeneratedKeys()));
            assertArrayEquals(new int[0], insert.executeBatch());

            db.setAutoCommit(false);
            addBatch(insert, "c", "d", "a", "e");
            error = assertFails(BatchUpdateException.class, "23505", insert::executeBatch);
            assertArrayEquals(new int[] {1, 1}, error.getUpdateCounts());
            db.commit();
            assertCommitted("a", "b", "c", "d");
        }
    }

    @Test
    void roundTripsAreOnePerStatementOrBatchAndOneForTheCommit() throws Exception {
        try (Relay relay = new Relay(); Connection counted = relay.connect();
                PreparedStatement insert = counted.prepareStatement("INSERT INTO items(name) VALUES(?)",
                        Statement.RETURN_GENERATED_KEYS)) {
            assertEquals(1, relay.requests.getAndSet(0));
            counted.setAutoCommit(false);
            counted.commit();
            counted.rollback();
            assertEquals(0, relay.requests.get());
            names(counted);
            for (int i = 0; i < 500; i++) {
                addBatch(insert, "item " + i);
            }
            insert.executeBatch();
            assertEquals(500, column(insert.getGeneratedKeys()).size());
            counted.commit();
            counted.setAutoCommit(true);
            assertEquals(3, relay.requests.getAndSet(0));
            addBatch(insert, "a", "b", "c", "d");
            insert.executeBatch();
            assertEquals(1, relay.requests.get());
        }
        assertEquals(504, names(observer).size());
    }

    @Test
    void scriptRunsWholeAndHasAResultForEachStatement() throws SQLException {
        try (Statement sql = db.createStatement()) {
            assertFalse(sql.execute("\ufeff-- it's a comment;\r\nCREATE TRIGGER [t;] AFTER INSERT ON items BEGIN\n"
                    + "UPDATE items SET stock = CASE WHEN 1 THEN 7 END; /* ; END; */ END;;\n"
                    + "INSERT INTO items(name) VALUES('a;''b'), ('?'); SELECT name || stock FROM items ORDER BY id;"));
            assertEquals(0, sql.getUpdateCount());
            assertFalse(sql.getMoreResults());
            assertEquals(2, sql.getUpdateCount());
            assertTrue(sql.getMoreResults());
            assertEquals(List.of("a;'b7", "?7"), column(sql.getResultSet()));
            assertFalse(sql.getMoreResults());
            assertEquals(-1, sql.getUpdateCount());
            assertFails("07005", () -> sql.executeQuery("DELETE FROM items"));
            assertFails("42000", () -> sql.execute("DELETE FROM items WHERE id = 1; oops; DELETE FROM items"));
            assertCommitted("?");
        }
    }

    /** SQLite itself decides how many parameters a statement has, and where each goes. */
    @Test
    void parametersAreNumberedAsInSqlite() throws SQLException {
        List<String> terms = List.of("?", "?", "?3", "?07", ":a", ":A", "@a", "$a", "$a::b", "$c(;)", ":1", ":é", "'?'",
                "'a''?'", "1 AS \"?\"", "2 AS [:x]", "3 AS `@x`", "4 AS a$b", "/* ? */ 5", "-- :c\n6", "x'3f'", "(?)");
        Random random = new Random(Database.SEED);
        try (Connection sqlite = DriverManager.getConnection("jdbc:sqlite::memory:")) {
            for (int round = 0; round < Database.ROUNDS; round++) {
                String text = random.ints(1 + random.nextInt(7), 0, terms.size()).mapToObj(terms::get)
                        .collect(Collectors.joining(",", "SELECT ", ";"));
                assertEquals(selectNumbers(sqlite, text), selectNumbers(db, text), text);
            }
        }
    }

    @Test
    void rowLimitReachesTheServer() throws SQLException {
        try (Statement sql = db.createStatement()) {
            sql.setMaxRows(2);
            for (String query : List.of(ENDLESS.replace("max(i)", "i") + " -- all", "VALUES (1), (2), (3)",
                    "SELECT value FROM json_each('[1, 2, 3]') LIMIT 3", "SELECT 1 UNION VALUES (2), (3)")) {
                assertEquals(List.of("1", "2"), column(sql.executeQuery(query)), query);
            }
        }
    }

    @Test
    void preparedStatementDescribesItselfAndKeepsItsValues() throws SQLException {
        try (PreparedStatement select = db.prepareStatement("SELECT name AS label, hex(?) FROM items")) {
            ResultSetMetaData columns = select.getMetaData();
            assertEquals("label TEXT", columns.getColumnLabel(1) + " " + columns.getColumnTypeName(1));
            byte[] buffer = {1};
            select.setBytes(1, buffer);
            buffer[0] = 2;
            add(db, "pen");
            assertEquals("01", select.executeQuery().getString(2));
            assertFails("07009", () -> select.setInt(2, 0));
            assertFails("07003", select::executeUpdate);
            assertFails("HY010", () -> select.execute("DELETE FROM items"));
            assertThrows(SQLFeatureNotSupportedException.class, () -> select.setObject(1, new int[] {1}));
            assertFails("22026", () -> select.setBinaryStream(1, new ByteArrayInputStream(buffer), 2));
        }
    }

    @Test
    void connectionKeepsTemporaryTablesAndSettings() throws SQLException {
        try (Connection own = Database.connect(Database.URL + "?recursive_triggers=ON", new Properties())) {
            run(own, "CREATE TEMP TABLE cart(name); INSERT INTO cart VALUES('pen')");
            run(own, "INSERT INTO items(name) SELECT name FROM cart");
            assertEquals(List.of("1"), column(own, "PRAGMA recursive_triggers"));
            assertEquals(List.of("0"), column(db, "PRAGMA recursive_triggers"));
            assertCommitted("pen");
        }
    }

    @Test
    void closedConnectionWithoutForeignKeysLeavesCascadesWorking() throws SQLException {
        run(db, "INSERT INTO items VALUES(1, 'pen', 1); CREATE TABLE parts(item REFERENCES items ON DELETE CASCADE);"
                + "INSERT INTO parts VALUES(1)");
        String expected = column(db, "PRAGMA foreign_keys").equals(List.of("1")) ? "0" : "1";
        try (Connection migration = Database.connect(Database.URL + "?foreign_keys=false", new Properties())) {
            migration.setAutoCommit(false);
            assertEquals(List.of("0"), column(migration, "PRAGMA foreign_keys"));
        }
        run(db, "DELETE FROM items");
        assertEquals(List.of(expected), column(db, "SELECT count(*) FROM parts"));
    }

    @Test
    void dropTableNeverChangesOtherTables() throws SQLException {
        run(db, "PRAGMA foreign_keys = ON");
        for (String action : List.of("CASCADE", "SET NULL", "SET DEFAULT")) {
            run(db, "REPLACE INTO items VALUES(1, 'pen', 1); CREATE TABLE parts(\"it`em\" REFERENCES ITEMS ON DELETE "
                    + action + "); INSERT INTO parts VALUES(1)");
            for (String drop : List.of("DROP TABLE items", "drop /* old */ table if exists \"main\".[Items]",
                    "SELECT 1; DROP TABLE `items`; SELECT 2")) {
                String message = assertFails("23503", () -> run(db, drop)).getMessage();
                assertTrue(message.contains("rows of \"parts\"") && message.contains("one transaction"), message);
            }
            assertEquals(List.of("1"), column(db, "SELECT * FROM parts"));
            run(db, "DROP TABLE parts");
        }
        db.setAutoCommit(false);
        run(db, "CREATE TABLE parts(item REFERENCES items ON DELETE CASCADE); INSERT INTO parts VALUES(1), (NULL);"
                + "DROP TABLE items");
        assertFails("23503", db::commit);
        run(db, "CREATE TABLE items(id INTEGER PRIMARY KEY); INSERT INTO items VALUES(1)");
        db.commit();
        assertEquals(List.of("2"), column(db, "SELECT count(*) FROM parts"));
    }

    @Test
    void unsupportedFeaturesSaySo() throws SQLException {
        ResultSet rows = db.createStatement().executeQuery("SELECT 1");
        for (Executable call : List.<Executable>of(() -> db.prepareCall("x"), db::createSQLXML, rows::previous,
                () -> db.createStatement(ResultSet.TYPE_SCROLL_SENSITIVE, ResultSet.CONCUR_UPDATABLE),
                () -> rows.updateInt(1, 2), () -> rows.getArray(1), () -> rows.getObject(1, Random.class))) {
            assertFails(SQLFeatureNotSupportedException.class, "HYC00", call);
        }
    }

    @Test
    void dataSourceAndUrlsAsPeopleWriteThem() throws SQLException {
        RqDataSource source = new RqDataSource();
        source.setPassword(System.getProperty("rq.token") + "\n");
        for (String url : List.of(Database.URL.replaceAll("/$", ""), " " + Database.URL.replace("jdbc:rq", "JDBC:RQ"),
                Database.URL + "?Date_Class=TEXT&date_string_format=yyyy-MM-dd HH:mm&level=strong&")) {
            source.setUrl(url);
            try (Connection connection = source.getConnection()) {
                assertTrue(connection.isValid(30));
                assertEquals(Database.URL + "#:sqlite:", connection.getMetaData().getURL());
            }
        }
        Map.of("jdbc:rq:localhost:4000", "needs http://", "jdbc:rq:http://app:secret@localhost/", "user and password",
                Database.URL + "?pasword=secret", "unknown property \"pasword\"",
                Database.URL + "?timeout=5m", "in seconds", Database.URL + "?date_class=x", "text, real",
                Database.URL + "?ca_cert=missing.pem", "missing.pem", Database.URL + "oops/", "no database at")
                .forEach((url, words) -> {
                    SQLException error = assertFails("08004", () -> Database.connect(url, new Properties()));
                    assertSays(words, error);
                    assertFalse(error.getMessage().contains("secret"));
                });
        assertNull(new RqDriver().connect("jdbc:sqlite:file.db", null));
        Properties foreign = new Properties();
        foreign.put("journal_mode", "WAL");
        try (Connection connection = Database.connect(foreign)) {
            assertSays("journal_mode", connection.getWarnings());
        }
    }

    @Test
    void jarHasOnlyItsOwnPackage() throws IOException {
        try (JarFile jar = new JarFile(RqDriver.class.getProtectionDomain().getCodeSource().getLocation().getPath())) {
            assertEquals(Set.of("rq/jdbc/"), jar.stream().map(entry -> entry.getName())
                    .filter(name -> name.endsWith(".class")).map(name -> name.substring(0, 8))
                    .collect(Collectors.toSet()));
        }
    }

    private static void addBatch(PreparedStatement insert, String... names) throws SQLException {
        for (String name : names) {
            insert.setString(1, name);
            insert.addBatch();
        }
    }

    private static List<Object> selectNumbers(Connection connection, String text) throws SQLException {
        try (PreparedStatement select = connection.prepareStatement(text)) {
            int count = select.getParameterMetaData().getParameterCount();
            for (int i = 1; i <= count; i++) {
                select.setInt(i, 100 + i);
            }
            List<Object> seen = new ArrayList<>(List.of(count));
            ResultSet rows = select.executeQuery();
            for (int i = 1; i <= rows.getMetaData().getColumnCount(); i++) {
                seen.add(rows.getString(i));
            }
            return seen;
        }
    }
}
