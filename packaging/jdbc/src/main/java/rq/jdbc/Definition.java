package rq.jdbc;

import java.sql.DatabaseMetaData;
import java.util.ArrayList;
import java.util.List;

/**
 * What no pragma reports about a table or index, read from its CREATE statement in sqlite_schema.
 *
 * <p>SQLite has accepted the statement, and the keywords that matter here are reserved, so no grammar is needed.
 */
final class Definition {
    /** A foreign key's name, which may be null, and its DatabaseMetaData.importedKey... deferrability. */
    static final class ForeignKey {
        String name;
        int deferrability = DatabaseMetaData.importedKeyNotDeferrable;
    }

    private final String sql;
    /** The start and end of each token, without comments. */
    private final List<int[]> tokens;

    /** The statement is null for objects that SQLite creates itself. */
    Definition(String sql) {
        this.sql = sql == null ? "" : sql;
        tokens = SqlScanner.tokenRanges(this.sql);
    }

    boolean hasAutoincrement() {
        return find("AUTOINCREMENT") >= 0;
    }

    /** Null if the table has no primary key, or the constraint has no name. */
    String primaryKeyName() {
        return constraintName(find("PRIMARY"));
    }

    /** Indexed by the id of pragma_foreign_key_list, which counts from the last key to the first. */
    List<ForeignKey> foreignKeys() {
        List<ForeignKey> keys = new ArrayList<>();
        int foreign = -1;
        for (int i = 0; i < tokens.size(); i++) {
            if (is(i, "FOREIGN")) {
                foreign = i;
            } else if (is(i, "REFERENCES")) {
                keys.add(0, new ForeignKey());
                keys.get(0).name = constraintName(foreign >= 0 ? foreign : i);
                foreign = -1;
            } else if (is(i, "DEFERRABLE") && !keys.isEmpty()) {
                keys.get(0).deferrability = deferrability(i);
            }
        }
        return keys;
    }

    /** The condition of a partial index, or null. */
    String condition() {
        int where = find("WHERE");
        return where < 0 ? null : sql.substring(tokens.get(where + 1)[0], tokens.get(tokens.size() - 1)[1]);
    }

    private int deferrability(int deferrable) {
        if (is(deferrable - 1, "NOT")) {
            return DatabaseMetaData.importedKeyNotDeferrable;
        }
        return is(deferrable + 1, "INITIALLY") && is(deferrable + 2, "DEFERRED")
                ? DatabaseMetaData.importedKeyInitiallyDeferred : DatabaseMetaData.importedKeyInitiallyImmediate;
    }

    /** The name of the constraint that begins with this token. */
    private String constraintName(int first) {
        return is(first - 2, "CONSTRAINT") ? name(first - 1) : null;
    }

    /** This token without its quotes, or null after the last one. */
    String name(int token) {
        if (token >= tokens.size()) {
            return null;
        }
        String name = sql.substring(tokens.get(token)[0], tokens.get(token)[1]);
        String quote = name.substring(0, 1);
        if (name.length() == 1 || !"\"'`[".contains(quote)) {
            return name;
        }
        String inner = name.substring(1, name.length() - 1);
        return "[".equals(quote) ? inner : inner.replace(quote + quote, quote);
    }

    private int find(String keyword) {
        for (int i = 0; i < tokens.size(); i++) {
            if (is(i, keyword)) {
                return i;
            }
        }
        return -1;
    }

    boolean is(int index, String keyword) {
        if (index < 0 || index >= tokens.size()) {
            return false;
        }
        String token = sql.substring(tokens.get(index)[0], tokens.get(index)[1]);
        // Java's case folding would also match non-ASCII letters, such as the dotless i.
        return token.equalsIgnoreCase(keyword) && token.chars().allMatch(c -> c < 0x80);
    }
}
