package rq.jdbc;

import java.sql.SQLException;
import java.util.List;
import rq.jdbc.Sql.Kind;

/**
 * Refuses a DROP TABLE that would delete or change the rows of another table. A migration that was written for
 * sqlite-jdbc expects foreign keys to be off, and rebuilds a table by dropping it.
 */
final class DropGuard {
    interface Lookup {
        /** The rows of a query of the driver's own. */
        List<Object[]> rows(Command command) throws SQLException;
    }

    /** For each foreign key with an action: its table, and the condition for the rows that have a parent. */
    private static final String CHILDREN = "SELECT s.name, group_concat('`' || replace(k.\"from\", '`', '``')"
            + " || '` IS NOT NULL', ' AND ') FROM main.sqlite_schema s, pragma_foreign_key_list(s.name, 'main') k"
            + " WHERE s.type = 'table' AND k.\"table\" = ?1 COLLATE NOCASE AND s.name <> ?1 COLLATE NOCASE"
            + " AND k.on_delete IN ('CASCADE', 'SET NULL', 'SET DEFAULT') AND NOT EXISTS (SELECT 1"
            + " FROM temp.sqlite_schema WHERE ?2 AND name = ?1 COLLATE NOCASE) GROUP BY s.name, k.id";

    private final String table;
    private final boolean hasSchema;

    private DropGuard(String table, boolean hasSchema) {
        this.table = table;
        this.hasSchema = hasSchema;
    }

    /** Null if the statement can't drop a table of the main schema. */
    static DropGuard of(Sql sql) {
        if (sql.kind != Kind.SCHEMA_CHANGE) {
            return null;
        }
        Definition words = new Definition(sql.text);
        if (!words.is(0, "DROP") || !words.is(1, "TABLE")) {
            return null;
        }
        int at = words.is(2, "IF") && words.is(3, "EXISTS") ? 4 : 2;
        boolean hasSchema = words.is(at + 1, ".");
        String table = words.name(hasSchema ? at + 2 : at);
        return table == null || hasSchema && !words.name(at).equalsIgnoreCase("main") ? null
                : new DropGuard(table, hasSchema);
    }

    void check(Lookup lookup) throws SQLException {
        if (lookup.rows(Command.of("PRAGMA foreign_keys")).get(0)[0].equals(0L)) {
            return;
        }
        for (Object[] key : lookup.rows(Command.of(CHILDREN, table, hasSchema ? 0L : 1L))) {
            String child = (String) key[0];
            if (!lookup.rows(Command.of("SELECT 1 FROM main." + Sql.quoteName(child) + " WHERE " + key[1] + " LIMIT 1"))
                    .isEmpty()) {
                throw Errors.of(new Failure("SQLITE_CONSTRAINT_FOREIGNKEY", "dropping the table " + table
                        + " would delete or change rows of " + child + ", because foreign keys are enforced. To"
                        + " rebuild the table, as in a migration, add foreign_keys=false to the URL. If those rows"
                        + " should change, delete the table's rows first"));
            }
        }
    }
}
