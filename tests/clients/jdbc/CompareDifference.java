package rq.jdbc.test;

import static rq.jdbc.test.ComparePair.column;
import static rq.jdbc.test.ComparePair.execute;
import static rq.jdbc.test.ComparePair.outcome;
import static rq.jdbc.test.ComparePair.query;

import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Calendar;
import java.util.List;
import java.util.TimeZone;
import rq.jdbc.test.ComparePair.Call;

/**
 * Every accepted difference from sqlite-jdbc: its reason, an example, and the example's outcome in rq and in
 * sqlite-jdbc. The random tests name an entry wherever they expect another outcome than sqlite-jdbc's.
 *
 * <p>Examples run in the time zone of New York, after {@link #SCHEMA}.
 */
@SuppressWarnings("deprecation")
enum CompareDifference {
    // Values.
    OUT_OF_RANGE("A number that doesn't fit is an error, not another number. A boolean depends on all 64 bits",
            c -> each(row(c, "SELECT 1 << 32, 1e30"), r -> r.getInt(1), r -> r.getLong(2), r -> r.getBoolean(1)),
            "error 0, error 0, true", "0, Long 9223372036854775807, false"),
    NULL_OBJECTS("getObject() of NULL is null for every class, as JDBC specifies",
            c -> each(row(c, "SELECT NULL"), r -> r.getObject(1, Long.class), r -> r.getObject(1, Boolean.class)),
            "null, null", "error 0, false"),
    MORE_SETTERS("National characters, Blob, Clob and streams are stored like strings and bytes",
            c -> bound(c, s -> s.setNString(1, "a")).getString(1), "'a'", "unsupported"),
    MORE_GETTERS("More classes can be read, such as Blob, Short, UUID and Instant",
            c -> each(row(c, "SELECT x'01', '2024-05-01T10:00:00Z'"), r -> r.getBlob(1).getBinaryStream(),
                    r -> r.getObject(2, Instant.class)),
            "bytes[1], Instant 2024-05-01T10:00:00Z", "unsupported, unsupported"),
    MEANINGLESS_TEXT("An object without a toString() of its own is refused, since its value would be lost",
            c -> bound(c, s -> s.setObject(1, new int[0])).getString(1).startsWith("[I@"), "unsupported", "true"),
    NUMBER_BEFORE_NUL("rq's SQLite doesn't make a number of text that continues after a NUL",
            c -> query(c, "INSERT INTO child(b) VALUES ('1' || char(0) || 'x') RETURNING typeof(b)"),
            "[['text']]", "[['integer']]"),
    REAL_DIGITS("As text or BigDecimal, a REAL has no more digits than it needs. SQLite sometimes writes 17",
            c -> row(c, "SELECT 191196.298630717").getString(1), "'191196.298630717'", "'191196.29863071701'"),
    OWN_DATES("Date text is read as it was written, also after the year 9999, and with the fields y and ZZZ",
            c -> bound(c, s -> s.setTimestamp(1, new Timestamp(1L << 48))).getTimestamp(1),
            "Timestamp 281474976710656", "thrown StringIndexOutOfBoundsException", "date_class=text"),
    SUMMER_OFFSET("The field X includes summer time in zones whose standard time is UTC, so no hour is lost",
            c -> bound(c, s -> s.setTimestamp(1, new Timestamp(1_719_792_000_000L),
                    Calendar.getInstance(TimeZone.getTimeZone("Europe/London")))).getString(1),
            "'01:00+01:00'", "'01:00Z'", "date_class=text", "date_string_format=HH:mmXXX"),
    ISO_DATES("What SQLite's functions and java.time write is read as such, with its fraction and its offset",
            c -> each(row(c, "SELECT '1970-01-02', '1970-01-01 00:00:00.5Z'"), r -> r.getDate(1),
                    r -> r.getTimestamp(2)),
            "Date 104400000, Timestamp 500", "error 0, Timestamp 18000005"),
    DATE_FRACTIONS("A LocalTime keeps its fraction of a second",
            c -> row(c, "SELECT 20000250").getObject(1, LocalTime.class),
            "LocalTime 00:33:20.250", "LocalTime 00:33:20"),
    JULIAN_DAYS("A Julian day is rounded to milliseconds. With date_class=real it is read as it was written: in every"
            + " time zone, and also if the column has made an integer of it. Otherwise a calendar always applies",
            c -> List.of(bound(c, s -> s.setTimestamp(1, new Timestamp(1))).getTimestamp(1),
                    row(c, "SELECT 2440588").getTimestamp(1)),
            "[Timestamp 1, Timestamp 43200000]", "[Timestamp 18000001, Timestamp 2440588]", "date_class=real"),
    NOT_A_DATE("A value that isn't a date, or only begins with one, is an SQLException, not a guess",
            c -> each(row(c, "SELECT x'00', '1970-01-01 00:00:00.000 UTC', 'x'"), r -> r.getDate(1), r -> r.getDate(2),
                    r -> r.getObject(3, LocalTime.class)),
            "error 0, error 0, error 0", "Date 0, Date 18000000, thrown DateTimeParseException"),
    NO_CURRENT_ROW("Reading past the last row is an error, not NULL",
            c -> c.createStatement().executeQuery("SELECT 1 WHERE 0").getString(1), "error 0", "null"),
    CURSOR_STATE("isLast() works, there is no row number after the last row, and next() fails after close()",
            c -> each(row(c, "SELECT 1"), ResultSet::isLast, ResultSet::next, ResultSet::getRow, r -> {
                r.close();
                return r.next();
            }), "true, false, 0, error 0", "unsupported, false, 1, false"),
    COPIED_RESULTS("A result is a copy, so it never shows later changes, and it is held over commits",
            c -> each(row(c, "SELECT id FROM parent"),
                    r -> c.createStatement().execute("INSERT INTO parent VALUES (2, 2)"), r -> r,
                    r -> c.getHoldability()),
            "false, [], 1", "false, [[2]], 2"),
    SIGNED_NUMBERS("Every numeric column is signed, whatever the name of its type",
            c -> row(c, "SELECT cast(-1 as bigint)").getMetaData().isSigned(1), "true", "false"),
    CAST_TYPES("A column that is a CAST has its type in upper and lower case alike, and a longer expression doesn't",
            c -> each(row(c, "SELECT CAST(1 AS BIGINT), cast(1 as int) + abs(.5)").getMetaData(),
                    m -> m.getColumnTypeName(1), m -> m.getColumnTypeName(2)),
            "'BIGINT', 'FLOAT'", "'INTEGER', 'INT'"),
    RESULT_ORIGINS("Hrana doesn't say which table a result's column comes from",
            c -> each(row(c, "SELECT n FROM parent").getMetaData(), m -> m.getTableName(1), m -> m.isNullable(1),
                    m -> m.isDefinitelyWritable(1)),
            "'', 2, false", "'parent', 0, true"),

    // Statements and transactions.
    LATE_ERRORS("Preparing takes no round trip, so errors in SQL appear when it runs",
            c -> c.prepareStatement("SELEC 1").isClosed(), "false", "error 1"),
    WHOLE_SCRIPT("execute() runs all statements of a script, not only the first",
            c -> after(c, s -> s.execute("INSERT INTO log VALUES (1); INSERT INTO log VALUES (2)")),
            "false, [[2]]", "false, [[1]]"),
    ONE_STATEMENT("executeQuery() and addBatch() refuse a script instead of ignoring all but its first statement",
            c -> c.createStatement().executeQuery("SELECT 1; SELECT 2"), "error 0", "[[1]]"),
    WRONG_METHOD("executeQuery() without a result, and a batch with a query, are refused before anything runs",
            c -> after(c, s -> s.executeQuery("INSERT INTO log VALUES (1)")), "error 0, [[0]]", "error 101, [[1]]"),
    INDIRECT_CHANGES("An update count never includes the rows of triggers and cascades",
            c -> c.createStatement().executeUpdate("UPDATE parent SET n = 2"), "1", "2"),
    STALE_COUNT("A schema change has the count 0, not that of an earlier statement",
            c -> each(c.createStatement(), s -> s.execute("CREATE TABLE x(y)"), Statement::getUpdateCount),
            "false, 0", "false, 1"),
    KEY_WITHOUT_ROW("There is no generated key if no row was inserted, instead of the key of an earlier row",
            c -> each(c.createStatement(), s -> s.executeUpdate("INSERT OR IGNORE INTO parent VALUES (1, 1)"),
                    Statement::getGeneratedKeys),
            "0, []", "0, [[1]]"),
    NAMED_KEYS("Generated keys that are asked for by name are those columns of every inserted row",
            c -> each(c.prepareStatement("INSERT INTO log VALUES (7), (8)", new String[] {"n"}),
                    PreparedStatement::executeUpdate, Statement::getGeneratedKeys),
            "2, [[7], [8]]", "2, [[2]]"),
    SEVERAL_KEYS("RETURN_GENERATED_KEYS gives the rowid of every row after VALUES, not only that of the last",
            c -> each(c.prepareStatement("INSERT INTO log VALUES (7), (8)", Statement.RETURN_GENERATED_KEYS),
                    PreparedStatement::executeUpdate, s -> ComparePair.rows(s.getGeneratedKeys()).size()),
            "2, 2", "2, 1"),
    MORE_KEYS("There are generated keys after a comment, after a batch, and with RETURNING",
            c -> each(c.createStatement(), s -> s.execute("/**/ INSERT INTO log VALUES (1)"),
                    Statement::getGeneratedKeys, s -> batch(s, "INSERT INTO log VALUES (2)"),
                    Statement::getGeneratedKeys),
            "false, [[1]], [1], [[2]]", "false, [], [1], []"),
    PREPARED_METADATA("A parameter's type doesn't follow its value, and a write has no ResultSetMetaData",
            c -> each(c.prepareStatement("INSERT INTO log VALUES (?)"), s -> {
                s.setInt(1, 1);
                return s.getParameterMetaData().getParameterTypeName(1);
            }, s -> s.getMetaData() == null), "'VARCHAR', true", "'INTEGER', false"),
    UNSUPPORTED_CALLS("Named cursors, scrolling and getUnicodeStream() throw SQLFeatureNotSupportedException",
            c -> each(c, d -> row(d, "SELECT 'a'").getUnicodeStream(1),
                    d -> d.createStatement(ResultSet.TYPE_SCROLL_INSENSITIVE, ResultSet.CONCUR_READ_ONLY)),
            "unsupported, unsupported", "bytes[97], error 0"),
    ATOMIC_BATCH("In auto-commit mode, a batch of INSERT, UPDATE and DELETE is one write, which fails as a whole",
            c -> after(c, s -> batch(s, "INSERT INTO log VALUES (1)", "INSERT INTO parent VALUES (1, 1)")),
            "[19, []], [[0]]", "[0, [1, 0]], [[1]]"),
    BATCH_FAILURE("A BatchUpdateException has the cause's code, and counts only for the entries that succeeded",
            c -> after(manual(c), s -> batch(s, "INSERT INTO log VALUES (1)", "INSERT INTO parent VALUES (1, 1)")),
            "[19, [1]], [[1]]", "[0, [1, 0]], [[1]]"),
    CONNECTION_MODES("A connection can become read-only, and always says that it is serializable",
            c -> each(c, d -> {
                d.setReadOnly(true);
                return d.isReadOnly();
            }, d -> {
                d.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
                return d.getTransactionIsolation();
            }), "true, 8", "error 0, 2"),
    COMMIT_STATEMENT("With auto-commit off, a new transaction also follows the statements COMMIT and ROLLBACK",
            c -> after(manual(c), s -> each(s, t -> t.execute("COMMIT"), t -> t.execute("INSERT INTO log VALUES (1)"),
                    t -> t.execute("ROLLBACK"))),
            "false, false, false, [[0]]", "false, false, error 1, [[1]]"),
    LOST_TRANSACTION("After an error has rolled a transaction back, statements fail instead of committing one by one",
            c -> each(manual(c).createStatement(), s -> s.execute("INSERT OR ROLLBACK INTO parent VALUES (1, 1)"),
                    s -> s.execute("INSERT INTO log VALUES (1)")),
            "error 19, error 19", "error 19, false"),
    FAILED_SWITCH("If the commit in setAutoCommit(true) fails, the transaction stays open, and the mode says so",
            c -> each(manual(c), d -> d.createStatement().execute("INSERT INTO child VALUES (1, 9)"), d -> {
                d.setAutoCommit(true);
                return null;
            }, Connection::getAutoCommit), "false, error 19, false", "false, error 19, true", "foreign_keys=true"),

    // Metadata.
    CAPABILITIES("Answers are true of SQLite and of this driver. MetadataCasesTest has all that differ",
            c -> each(c.getMetaData(), DatabaseMetaData::nullsAreSortedLow, DatabaseMetaData::usesLocalFiles),
            "true, false", "false, true"),
    MORE_LISTINGS("Functions, hidden columns, cross references and row identifiers are listed. Empty results have all"
            + " columns of JDBC 4.3",
            c -> each(c.getMetaData(), m -> column(m.getFunctions(null, null, "abs"), "FUNCTION_NAME"),
                    m -> column(m.getCrossReference(null, null, "parent", null, null, "child"), "FKCOLUMN_NAME"),
                    m -> column(m.getBestRowIdentifier(null, null, "parent", 0, true), "COLUMN_NAME")),
            "['abs'], ['b', 'a'], ['id']", "unsupported, [], []"),
    ONLY_TABLES("Indexes and triggers aren't tables",
            c -> column(c.getMetaData().getTables(null, null, "%child%", null), "TABLE_NAME"),
            "['child']", "['sqlite_autoindex_child_1', 'child']"),
    MISSING_OBJECTS("A table that doesn't exist has no keys, and a view whose table is gone has no columns",
            c -> each(c.getMetaData(), m -> m.getPrimaryKeys(null, null, "gone"),
                    m -> m.getColumns(null, null, "broken", null)),
            "[], []", "error 0, error 1"),
    HIDDEN_COLUMNS("The hidden columns of a virtual table are pseudo columns, since SELECT * omits them",
            c -> {
                execute(c, "CREATE VIRTUAL TABLE notes USING fts5(body)");
                return column(c.getMetaData().getColumns(null, null, "notes", null), "COLUMN_NAME");
            }, "['body']", "['body', 'notes', 'rank']"),
    BLOB_COLUMN("A BLOB column has the type BLOB, as in getTypeInfo(), not VARCHAR",
            c -> column(c.getMetaData().getColumns(null, null, "child", "a"), "DATA_TYPE"), "[2004]", "[12]"),
    DECIMAL_SIZE("The size of DECIMAL(10, 2) is its precision, not the sum of both numbers",
            c -> column(c.getMetaData().getColumns(null, null, "child", "b"), "COLUMN_SIZE"), "[10]", "[12]"),
    LITERAL_QUOTES("Types say how their literals are quoted",
            c -> column(c.getMetaData().getTypeInfo(), "LITERAL_PREFIX"),
            "[null, null, null, ''', 'X'']", "[null, null, null, null, null]"),
    STORED_NAMES("Names are those of the schema, not those of the call or of a REFERENCES clause",
            c -> each(c.getMetaData(), m -> column(m.getPrimaryKeys(null, null, "PARENT"), "TABLE_NAME"),
                    m -> column(m.getImportedKeys("x", null, "child"), "PKTABLE_CAT")),
            "['parent'], [null, null]", "['PARENT'], ['x', 'x']"),
    PARSED_DEFINITIONS("A column's own constraints have names too. Comments, strings and quoted names don't mislead",
            c -> column(c.getMetaData().getImportedKeys(null, null, "child"), "FK_NAME"), "['', 'own']", "['', '']"),
    REFERENCED_KEYS("A foreign key without columns refers to the primary key, and only then has that key's name. A"
            + " table without a primary key can be referred to",
            c -> column(c.getMetaData().getExportedKeys(null, null, "parent"), "PKCOLUMN_NAME"),
            "['id', 'id']", "['', '']"),
    DEFERRABILITY("Only a deferred foreign key is reported as deferred",
            c -> column(c.getMetaData().getImportedKeys(null, null, "child"), "DEFERRABILITY"), "[5, 7]", "[5, 5]"),
    INDEX_DETAILS("Indexes have their direction and condition, come in JDBC's order, and can be limited to unique ones",
            c -> each(c.getMetaData(), m -> column(m.getIndexInfo(null, null, "log", true, true), "INDEX_NAME"),
                    m -> column(m.getIndexInfo(null, null, "log", false, true), "ASC_OR_DESC")),
            "[], ['D']", "['newest'], [null]");

    static final String[] SCHEMA = {
        "CREATE TABLE parent(id INTEGER PRIMARY KEY, n NOT NULL)",
        "CREATE TABLE child(a BLOB UNIQUE CONSTRAINT own REFERENCES parent,"
            + " b DECIMAL(10, 2) REFERENCES parent DEFERRABLE INITIALLY DEFERRED)",
        "CREATE TABLE log(n)",
        "CREATE INDEX newest ON log(n DESC)",
        "CREATE VIEW broken AS SELECT * FROM gone",
        "CREATE TRIGGER logged AFTER UPDATE ON parent BEGIN INSERT INTO log VALUES (new.n); END",
        "INSERT INTO parent VALUES (1, 1)"};

    private interface Binding {
        void bind(PreparedStatement statement) throws SQLException;
    }

    final String reason;
    final String inRq;
    final String inSqliteJdbc;
    final List<String> settings;
    private final Call<Connection> example;

    CompareDifference(String reason, Call<Connection> example, String inRq, String inSqliteJdbc, String... settings) {
        this.settings = List.of(settings);
        this.reason = reason;
        this.example = example;
        this.inRq = inRq;
        this.inSqliteJdbc = inSqliteJdbc;
    }

    String outcomeOn(Connection connection) {
        return outcome(example, connection);
    }

    /** The outcomes of several calls. */
    @SafeVarargs
    private static <T> Object each(T target, Call<T>... calls) {
        List<String> outcomes = new ArrayList<>();
        for (Call<T> call : calls) {
            outcomes.add(outcome(call, target));
        }
        return new ComparePair.Verbatim(String.join(", ", outcomes));
    }

    /** The outcome of the call, and how many rows the table log has then. */
    private static Object after(Connection connection, Call<Statement> call) throws SQLException {
        return each(connection.createStatement(), call, s -> query(connection, "SELECT count(*) FROM log"));
    }

    private static Connection manual(Connection connection) throws SQLException {
        connection.setAutoCommit(false);
        return connection;
    }

    private static ResultSet row(Connection connection, String sql) throws SQLException {
        return ComparePair.first(connection.createStatement().executeQuery(sql));
    }

    private static ResultSet bound(Connection connection, Binding binding) throws SQLException {
        PreparedStatement statement = connection.prepareStatement("SELECT ?");
        binding.bind(statement);
        return ComparePair.first(statement.executeQuery());
    }

    private static Object batch(Statement statement, String... entries) throws SQLException {
        for (String sql : entries) {
            statement.addBatch(sql);
        }
        try {
            return statement.executeBatch();
        } catch (BatchUpdateException e) {
            return Arrays.asList(e.getErrorCode(), e.getUpdateCounts());
        }
    }
}
