/* Undo after other writes and migrations: plans are made and executed on one store. */
#include "patch_bench.h"

#include "changes/change_walk.h"
#include "seed.h"

enum { STEPS_MAX = 14 };

/* A step is SQL, run as one request; "UNDO first[ last[ table]]" with the numbers of earlier steps, from 0;
 * "LEFT text", which the last undo's response must contain, or "LEFT" alone: it skips no row; "NOT text", which it
 * must not contain; or "query => rows". */
typedef struct scenario {
        const char *name;
        const char *steps[STEPS_MAX];
} scenario;

#define SHOP                                                                                                       \
        "CREATE TABLE customer(id INTEGER PRIMARY KEY, name); CREATE TABLE bill(id INTEGER PRIMARY KEY, customer " \
        "REFERENCES customer, note); INSERT INTO customer VALUES(1, 'ida'), (2, 'max'); "                          \
        "INSERT INTO bill VALUES(1, 2, 'for max'), (2, 1, 'for ida')"
#define BILLS "SELECT note, name FROM bill LEFT JOIN customer ON customer.id = customer ORDER BY bill.id => "
#define JARS  "CREATE TABLE jar(label TEXT PRIMARY KEY, price); INSERT INTO jar VALUES('a', 1), ('b', 2), ('c', 3)"
#define LOG   "CREATE TABLE log(what, n); INSERT INTO log VALUES('x', 1), ('x', 1), ('y', 2)"
#define REBUILD(table, columns, copied)                                                     \
        "CREATE TABLE new_t(" columns "); INSERT INTO new_t SELECT " copied " FROM " table \
        "; DROP TABLE " table "; ALTER TABLE new_t RENAME TO " table
#define NOTES                                                                                                      \
        "CREATE VIRTUAL TABLE f USING fts5(label, content=jar); INSERT INTO f(f) VALUES('rebuild'); "              \
        "CREATE TRIGGER i AFTER INSERT ON jar BEGIN INSERT INTO f(rowid, label) VALUES(new.rowid, new.label); END; " \
        "CREATE TRIGGER d AFTER DELETE ON jar BEGIN INSERT INTO f(f, rowid, label) "                               \
        "VALUES('delete', old.rowid, old.label); END"
#define CHECK_NOTES "INSERT INTO f(f, rank) VALUES('integrity-check', 1)"

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): long steps are concatenated */
static const scenario scenarios[] = {
        { "a dropped table is listed only if the requests changed it", {
                JARS, "UPDATE jar SET price = price", "DELETE FROM jar WHERE price = 1; UPDATE jar SET price = 0",
                "UNDO 2", "UNDO 2 3", "DROP TABLE jar", "UNDO 1", "LEFT", "UNDO 4", "LEFT", "UNDO 3",
                "LEFT dropped this table" } },
        { "a dropped table is listed if a change that the requests had undone is back", {
                JARS, "DELETE FROM jar", "UNDO 1", "UNDO 2", "DROP TABLE jar", "UNDO 1 2",
                "LEFT dropped this table" } },
        { "a rebuild has left out the parent of a deleted row", {
                SHOP, "DELETE FROM bill",
                "CREATE TABLE new_t(id INTEGER PRIMARY KEY, name); INSERT INTO new_t VALUES(1, 'ida'); "
                "DROP TABLE customer; ALTER TABLE new_t RENAME TO customer",
                "UNDO 1", "LEFT its parent", BILLS "for ida|ida" } },
        { "a row of a rebuilt table gives up the key of a restored orphan", {
                SHOP "; INSERT INTO bill VALUES(3, 7, 'orphan')",
                "UPDATE customer SET id = 7 WHERE id = 1; DELETE FROM bill WHERE id = 3; UPDATE bill SET note = 1",
                REBUILD("customer", "id INTEGER PRIMARY KEY, name", "*"), "UNDO 1", "LEFT its parent",
                BILLS "for max|max for ida|ida" } },
        { "a child has left its parent and come back", {
                SHOP "; INSERT INTO bill VALUES(3, 7, 'early')", "INSERT INTO customer VALUES(7, 'eva')",
                "UPDATE bill SET customer = 1 WHERE id = 3", "UPDATE bill SET customer = 7 WHERE id = 3", "UNDO 1",
                "LEFT would lose their parent", "UNDO 2 3", "UNDO 1", "LEFT", "SELECT count(*) FROM customer => 2" } },
        { "a child has come, got another key, and left", {
                SHOP, "INSERT INTO customer VALUES(7, 'eva')", "UPDATE bill SET customer = 7 WHERE id = 1",
                "UPDATE bill SET id = 9 WHERE id = 1", "UNDO 1", "LEFT would lose their parent",
                "UPDATE bill SET customer = 2 WHERE id = 9", "UNDO 1", "LEFT", "SELECT count(*) FROM customer => 2" } },
        { "an orphan has taken the former key of a child that came, and has left", {
                SHOP "; INSERT INTO bill VALUES(3, 7, 'early')", "INSERT INTO customer VALUES(7, 'eva')",
                "UPDATE bill SET customer = 7 WHERE id = 1", "UPDATE bill SET id = 9 WHERE id = 1",
                "UPDATE bill SET id = 1 WHERE id = 3", "UPDATE bill SET customer = 2 WHERE id = 1", "UNDO 1",
                "LEFT would lose their parent", "SELECT count(*) FROM customer => 3" } },
        { "a parent has given up its unique value, got another key, and taken the value again", {
                "CREATE TABLE p(id INTEGER PRIMARY KEY, u UNIQUE); CREATE TABLE c(u REFERENCES p(u)); "
                "INSERT INTO p VALUES(1, 'a'); INSERT INTO c VALUES('a')", "DELETE FROM c", "UPDATE p SET u = 'b'",
                "UPDATE p SET id = 2", "UPDATE p SET u = 'a'", "UNDO 1", "LEFT", "SELECT * FROM c => a" } },
        { "children are restored before their parents in a rebuilt table", {
                SHOP, "DELETE FROM bill; DELETE FROM customer",
                REBUILD("customer", "id INTEGER PRIMARY KEY, name", "*"), "UNDO 1", "LEFT",
                BILLS "for max|max for ida|ida" } },
        { "a deletion and its undo leave the values that a rebuild has computed since", {
                JARS, "DELETE FROM jar", "UNDO 1", REBUILD("jar", "label TEXT PRIMARY KEY, price, tax", "*, price * 2"),
                "UNDO 1 2", "LEFT", "SELECT * FROM jar ORDER BY 1 => a|1|2 b|2|4 c|3|6" } },
        { "a reference that passes a reused key, and then would end there", {
                SHOP, "UPDATE bill SET customer = NULL WHERE id = 1; DELETE FROM customer WHERE id = 2", "UNDO 1",
                "UNDO 2", "INSERT INTO customer VALUES(2, 'eva')", "UNDO 1 3", "LEFT [\"bill\",\"1\"",
                BILLS "for max| for ida|ida" } },
        { "a row of a full-text table that an undo has passed through twice", {
                "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('x')", "DELETE FROM f", "UNDO 1",
                "UPDATE f SET a = 'y'; DELETE FROM f", "UNDO 3", "UNDO 2 3", "LEFT", "SELECT count(*) FROM f => 0" } },
        { "children came to refer to a key while a row of the same requests had it", {
                SHOP, "DELETE FROM bill WHERE id = 1", "DELETE FROM customer WHERE id = 2",
                "INSERT INTO customer VALUES(2, 'eva')", "INSERT INTO bill VALUES(3, 2, 'for eva')",
                "DELETE FROM customer WHERE id = 2", "UNDO 2 3", "LEFT would lose their parent",
                BILLS "for ida|ida for eva|" } },
        { "an older table has taken the name of a dropped parent", {
                SHOP "; CREATE TABLE q(id INTEGER PRIMARY KEY, name); INSERT INTO q VALUES(1, 'other')",
                "DELETE FROM bill", "DROP TABLE customer", "ALTER TABLE q RENAME TO customer", "UNDO 1",
                "LEFT its parent", "SELECT count(*) FROM bill => 0" } },
        { "a renamed table is rebuilt next to a newer one with its former name", {
                JARS, "DELETE FROM jar",
                "ALTER TABLE jar RENAME TO old; CREATE TABLE jar(label TEXT PRIMARY KEY, price)",
                REBUILD("old", "label TEXT PRIMARY KEY, price", "*"), "UNDO 1", "LEFT which was named jar",
                "SELECT (SELECT count(*) FROM jar), count(*) FROM old => 0|3" } },
        { "the same in one request, where either table may be the copy", {
                JARS, "DELETE FROM jar",
                "ALTER TABLE jar RENAME TO old; CREATE TABLE jar(label TEXT PRIMARY KEY, price); "
                REBUILD("old", "label TEXT PRIMARY KEY, price", "*"), "UNDO 1", "LEFT or old may be its copy",
                "SELECT count(*) FROM jar => 0" } },
        { "a rebuild has made a changed column a virtual one", {
                JARS, "UPDATE jar SET price = 0", REBUILD("jar", "label TEXT PRIMARY KEY, price AS (9)", "label"),
                "UNDO 1", "LEFT jar.price" } },
        { "a column that was virtual before its table was rebuilt", {
                "CREATE TABLE t(a, b AS (a + 1)); INSERT INTO t VALUES(1)", "UPDATE t SET a = 5; DELETE FROM t",
                REBUILD("t", "a, b AS (a + 1)", "a"), "UNDO 1", "NOT omitted", "SELECT * FROM t => 1|2" } },
        { "a table has swapped names with a newer one", {
                JARS, "DELETE FROM jar", "CREATE TABLE n(a)",
                "ALTER TABLE jar RENAME TO x; ALTER TABLE n RENAME TO jar; ALTER TABLE x RENAME TO n", "UNDO 1",
                "LEFT which was named jar", "SELECT count(*) FROM n => 3" } },
        { "a key that an undo has only passed through was changed since", {
                JARS, "UPDATE jar SET label = 'z' WHERE price = 1", "UPDATE jar SET price = 9 WHERE label = 'z'",
                "UNDO 1", "UNDO 1 3", "UNDO 3", "UNDO 4", "LEFT [\"jar\"",
                "SELECT * FROM jar WHERE label = 'z' => z|1" } },
        { "unique values that were swapped", {
                "CREATE TABLE t(id INTEGER PRIMARY KEY, u UNIQUE, d AS (u || 1)); INSERT INTO t VALUES(1,'a'),(2,'b')",
                "UPDATE t SET u = 'c' WHERE id = 1; UPDATE t SET u = 'a' WHERE id = 2; "
                "UPDATE t SET u = 'b' WHERE id = 1; UPDATE t SET id = id + 10; DELETE FROM t",
                "UNDO 1", "LEFT", "UNDO 1", "LEFT", "SELECT * FROM t => 1|a|a1 2|b|b1" } },
        { "a reused key, even with equal content", {
                "CREATE TABLE m(id INTEGER PRIMARY KEY, role); INSERT INTO m VALUES(1, 'admin'), (2, 'admin')",
                "UPDATE m SET role = 'guest'", "DELETE FROM m WHERE id = 2; INSERT INTO m(role) VALUES('guest')",
                "UNDO 1", "LEFT [\"m\",\"2\",\"deleted since\"]", "SELECT * FROM m => 1|admin 2|guest" } },
        { "values that others wrote", {
                JARS, "UPDATE jar SET price = 7; UPDATE jar SET price = 8",
                "UPDATE jar SET price = 7 WHERE label = 'a'",
                "UNDO 1", "LEFT [\"jar\",\"'a'\",\"price was changed since\"]", "SELECT * FROM jar => a|7 b|2 c|3" } },
        { "a value that later writes have brought back to the wrong one", {
                JARS, "UPDATE jar SET price = 0", "UPDATE jar SET price = 5 WHERE label = 'a'",
                "UPDATE jar SET price = 0", "UNDO 1", "LEFT [\"jar\",\"'a'\"", "SELECT * FROM jar => a|0 b|2 c|3" } },
        { "a row that was deleted, restored and deleted again", {
                JARS, "DELETE FROM jar", "UNDO 1", "DELETE FROM jar WHERE price < 3", "UNDO 1 2", "LEFT",
                "SELECT * FROM jar => c|3" } },
        { "a row that was restored twice and deleted again", {
                JARS, "DELETE FROM jar", "UNDO 1", "UNDO 2", "UNDO 3", "DELETE FROM jar WHERE price < 3", "UNDO 1 4",
                "SELECT * FROM jar => c|3" } },
        { "a row without a key that two undos would restore", {
                "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)", "UNDO 1", "UNDO 2", "UNDO 3", "UNDO 2", "UNDO 4",
                "LEFT", "SELECT * FROM t => 1" } },
        { "a row that another undo has restored, and that a write has deleted since", {
                JARS, "DELETE FROM jar", "UNDO 1", "UNDO 2", "UNDO 1 2", "DELETE FROM jar WHERE price = 1", "UNDO 3",
                "LEFT", "SELECT * FROM jar => b|2 c|3" } },
        { "an earlier undo has also deleted other rows with the same keys", {
                "CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES(9, 'stays')",
                "INSERT INTO t VALUES(1, 'first')", "UNDO 1", "INSERT INTO t VALUES(2, 'second')", "UNDO 3",
                "INSERT INTO t VALUES(1, 'third')", "UNDO 4 5", "UNDO 5 6", "UNDO 1 3", "LEFT",
                "SELECT * FROM t => 9|stays" } },
        { "an earlier undo has deleted another row of the patch with the same key", {
                "CREATE TABLE t(id INTEGER PRIMARY KEY, a)", "INSERT INTO t VALUES(1, 'first')", "UNDO 1",
                "INSERT INTO t VALUES(1, 'second')", "DELETE FROM t", "UNDO 1 3", "UNDO 2 4", "LEFT",
                "SELECT count(*) FROM t WHERE a = 'second' => 0" } },
        { "a repeated undo names the row without a key that the first one skipped", {
                "CREATE TABLE t(a)", "INSERT INTO t VALUES(1), (2)", "UPDATE t SET a = 3 WHERE a = 2", "UNDO 1",
                "UNDO 1", "LEFT [\"t\",\"2\",\"changed since", "SELECT * FROM t => 3" } },
        { "a row of a full-text table that was updated to the values that it had", {
                "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('right')", "UPDATE f SET a = 'wrong'",
                "UPDATE f SET a = 'wrong'", "UNDO 1", "LEFT [\"f\",\"1\",\"changed since",
                "SELECT * FROM f => wrong" } },
        { "of two equal rows without a key, one was deleted and one changed", {
                LOG, "INSERT INTO log VALUES('z', 3)", "INSERT INTO log VALUES('z', 3)", "UNDO 1",
                "UPDATE log SET n = 4 WHERE what = 'z'", "UNDO 2", "LEFT changed since",
                "SELECT * FROM log WHERE what = 'z' => z|4" } },
        { "a row that another undo has restored, and that a rebuild has dropped since", {
                JARS, "DELETE FROM jar", "UNDO 1", "UNDO 2", "UNDO 1",
                "CREATE TABLE new_t(label TEXT PRIMARY KEY, price); "
                "INSERT INTO new_t SELECT * FROM jar WHERE price > 1; DROP TABLE jar; ALTER TABLE new_t RENAME TO jar",
                "UNDO 3",
                "LEFT", "SELECT * FROM jar => b|2 c|3" } },
        { "rows that another undo has restored are deleted and restored after a rebuild", {
                JARS, "DELETE FROM jar", "UNDO 1", "DELETE FROM jar", "UNDO 3",
                REBUILD("jar", "label TEXT PRIMARY KEY, price", "*"), "UNDO 1 2", "LEFT",
                "SELECT * FROM jar ORDER BY 1 => a|1 b|2 c|3" } },
        { "a newer row without a key has the rowid, and differs only in an added column", {
                "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)", "DELETE FROM t",
                "ALTER TABLE t ADD b; INSERT INTO t VALUES(1, 'mine')", "UNDO 1 2", "LEFT",
                "SELECT * FROM t => 1|mine" } },
        { "the same with defaults, for rows that an undo has restored", {
                "CREATE TABLE t(a)", "INSERT INTO t VALUES(1), (1), (1)", "DELETE FROM t",
                "ALTER TABLE t ADD b TEXT COLLATE NOCASE DEFAULT 'it''s'; ALTER TABLE t ADD c TEXT DEFAULT -5; "
                "ALTER TABLE t ADD d DEFAULT TRUE; ALTER TABLE t ADD e DEFAULT word",
                "INSERT INTO t(a, b) VALUES(1, 'IT''S'); INSERT INTO t(a, c) VALUES(1, 5); "
                "INSERT INTO t(a, d) VALUES(1, 2)", "UNDO 2", "UNDO 1", "LEFT",
                "SELECT b, c, d FROM t => IT'S|-5|1 it's|5|1 it's|-5|2" } },
        { "a row without a key whose added column was filled, next to an equal one", {
                "CREATE TABLE t(a); INSERT INTO t VALUES(1)", "UPDATE t SET a = 2; UPDATE t SET a = 3",
                "ALTER TABLE t ADD b; UPDATE t SET b = 'filled'; INSERT INTO t VALUES(2, NULL)", "UNDO 1", "LEFT",
                "SELECT a, quote(b) FROM t => 1|'filled' 2|NULL" } },
        { "a row without a key is restored next to a newer one whose added column was updated", {
                "CREATE TABLE t(a); INSERT INTO t VALUES(1)", "UPDATE t SET a = 2; DELETE FROM t",
                "ALTER TABLE t ADD b; INSERT INTO t VALUES(2, 'new'); UPDATE t SET b = 'mine'", "UNDO 1", "LEFT",
                "SELECT a, quote(b) FROM t ORDER BY 1 => 1|NULL 2|'mine'" } },
        { "the same if the added column's default is an expression", {
                "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)", "DELETE FROM t",
                "ALTER TABLE t ADD b DEFAULT (1 + 1); INSERT INTO t VALUES(1, 'mine')", "UNDO 1 2", "LEFT",
                "SELECT * FROM t => 1|mine" } },
        { "rows that the mistake has made equal keep the values of their added column", {
                "CREATE TABLE t(a); INSERT INTO t VALUES(1), (2), (3)", "UPDATE t SET a = 0",
                "ALTER TABLE t ADD b; UPDATE t SET b = rowid; INSERT INTO t VALUES(0, 4)", "UNDO 1", "LEFT",
                "SELECT * FROM t => 1|1 2|2 3|3 0|4" } },
        { "another undo has restored a row without a key, next to an equal newer one", {
                "CREATE TABLE t(a); INSERT INTO t VALUES(1)", "UPDATE t SET a = 2", "DELETE FROM t",
                "ALTER TABLE t ADD b; INSERT INTO t VALUES(2, 'new'); UPDATE t SET b = 'mine'", "UNDO 2", "UNDO 1",
                "LEFT", "SELECT a, quote(b) FROM t => 2|'mine' 1|NULL" } },
        { "the same for an inserted row, and a default that is no literal", {
                "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)", "DELETE FROM t",
                "ALTER TABLE t ADD b DEFAULT 1e3; INSERT INTO t VALUES(1, 'mine')", "UNDO 2", "UNDO 1",
                "LEFT", "SELECT b || '' FROM t => mine" } },
        { "rows without a key have exchanged their rowids", {
                "CREATE TABLE t(a); INSERT INTO t VALUES(1), (2)", "UPDATE t SET a = 0",
                "ALTER TABLE t ADD b; UPDATE t SET b = rowid; UPDATE t SET rowid = 3 WHERE b = 1; "
                "UPDATE t SET rowid = rowid - 1", "UNDO 1", "LEFT", "SELECT * FROM t => 2|2 1|1" } },
        { "rows without a key that differ only in an added column, after a rebuild", {
                "CREATE TABLE t(a); INSERT INTO t VALUES(1), (2)", "UPDATE t SET a = 0",
                "ALTER TABLE t ADD b; UPDATE t SET b = rowid", REBUILD("t", "a, b", "*"), "UNDO 1",
                "LEFT differ only in columns that were added", "SELECT * FROM t => 0|1 0|2" } },
        { "rows without a key keep their rowids in a VACUUM", {
                "CREATE TABLE t(a); INSERT INTO t VALUES(9), (1), (2); DELETE FROM t WHERE a = 9", "UPDATE t SET a = 0",
                "VACUUM", "DELETE FROM t WHERE rowid = 2", "UNDO 1", "LEFT deleted since",
                "SELECT rowid, a FROM t => 3|2" } },
        { "a newer row with equal content, which an undo has restored", {
                "CREATE TABLE t(id INTEGER PRIMARY KEY, v); INSERT INTO t VALUES(1, 1)", "UPDATE t SET v = 2",
                "DELETE FROM t", "INSERT INTO t VALUES(1, 2)", "DELETE FROM t", "UNDO 4", "UNDO 1",
                "LEFT deleted since", "SELECT * FROM t => 1|2" } },
        { "a long chain of later writes, of which two are undone", {
                JARS, "UPDATE jar SET price = 0", "UPDATE jar SET price = 5", "UPDATE jar SET price = 0",
                "UPDATE jar SET price = 6", "UPDATE jar SET price = 7", "UNDO 5", "UNDO 4", "UNDO 1",
                "LEFT price was changed since", "SELECT sum(price) FROM jar => 0" } },
        { "a parent key that two tables refer to", {
                SHOP "; CREATE TABLE visit(customer REFERENCES customer)", "DELETE FROM bill",
                "DELETE FROM customer WHERE id = 2", "UNDO 1", "LEFT its parent", BILLS "for ida|ida" } },
        { "an added column of rows without a key was filled after a rebuild", {
                "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)", REBUILD("t", "a", "*"),
                "ALTER TABLE t ADD b; UPDATE t SET b = 'mine'", "UNDO 1", "LEFT changed since",
                "SELECT * FROM t => 1|mine" } },
        { "a range with an update and its undo, and a later write", {
                JARS, "UPDATE jar SET price = 0", "UNDO 1", "UPDATE jar SET price = 9 WHERE label = 'a'", "UNDO 1 2",
                "LEFT", "SELECT * FROM jar => a|9 b|2 c|3" } },
        { "a range that deletes a row twice, whose key is taken", {
                JARS, "DELETE FROM jar", "UNDO 1", "DELETE FROM jar", "INSERT INTO jar VALUES('a', 9)", "UNDO 1 3",
                "LEFT [\"jar\",\"'a'\"", "SELECT * FROM jar ORDER BY 1 => a|9 b|2 c|3" } },
        { "a row that was inserted and updated by mistake, and is gone", {
                JARS, "INSERT INTO jar VALUES('d', 4); UPDATE jar SET price = 0", "DELETE FROM jar WHERE label = 'd'",
                "UNDO 1", "LEFT", "SELECT * FROM jar => a|1 b|2 c|3" } },
        { "a row of a full-text table that was updated by mistake, and deleted", {
                "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('right')", "UPDATE f SET a = 'wrong'",
                "DELETE FROM f", "UNDO 1", "LEFT [\"f\",\"1\"", "SELECT count(*) FROM f => 0" } },
        { "the rowid of a full-text table is taken, and freed again", {
                "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('old')", "DELETE FROM f",
                "INSERT INTO f VALUES('new')", "UNDO 1", "LEFT [\"f\",\"1\"", "DELETE FROM f", "UNDO 1", "LEFT",
                CHECK_NOTES, "SELECT * FROM f('old') => old" } },
        { "a row without a key is given the value that it has, after a rebuild", {
                LOG, "UPDATE log SET n = 0", REBUILD("log", "what, n", "*"), "UPDATE log SET n = 0", "UNDO 1", "LEFT",
                "SELECT * FROM log => x|1 x|1 y|2" } },
        { "a request that has replaced a full-text table", {
                "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('old')",
                "DROP TABLE f; CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('new')", "UNDO 1",
                "LEFT --as-of", CHECK_NOTES, "SELECT * FROM f => new" } },
        { "a request that has rebuilt a full-text table", {
                "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('old')",
                "CREATE VIRTUAL TABLE g USING fts5(a); INSERT INTO g SELECT * FROM f; DROP TABLE f; "
                "ALTER TABLE g RENAME TO f", "UNDO 1", "LEFT --as-of", CHECK_NOTES, "SELECT * FROM f => old" } },
        { "the older of two equal rows was deleted", {
                LOG, "INSERT INTO log VALUES('y', 2), ('y', 2)", "DELETE FROM log WHERE rowid = 3", "UNDO 1",
                "LEFT deleted since", "SELECT count(*) FROM log WHERE n = 2 => 1", "UNDO 2", "UNDO 1", "LEFT",
                "SELECT rowid FROM log WHERE n = 2 => 3" } },
        { "a rebuild among the requests has dropped rows, whose keys they reuse", {
                JARS, "UPDATE jar SET price = 0",
                REBUILD("jar", "label TEXT PRIMARY KEY, price", "label || 'x', price"),
                "INSERT INTO jar VALUES('a', 0), ('b', 0)", "UNDO 1 3", "LEFT [\"jar\",\"'a'\"",
                "LEFT [\"jar\",\"'b'\"" } },
        { "a child without a key was updated since its parent was replaced", {
                SHOP "; CREATE TABLE visit(customer REFERENCES customer, n); INSERT INTO visit VALUES(1, 1)",
                "REPLACE INTO customer VALUES(1, 'wrong')", "UPDATE visit SET n = 2", "UNDO 1", "LEFT",
                "SELECT name FROM customer => ida max" } },
        { "a protected row of a full-text table, whose rowid a restored row had before", {
                "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('old')", "DELETE FROM f", "UNDO 1",
                "UNDO 2", "INSERT INTO f VALUES('new')", "UPDATE f SET a = 'mine'", "UNDO 2 4",
                "LEFT [\"f\",\"1\"", "SELECT * FROM f => mine" } },
        { "a child had a parent for a while, which is gone", {
                SHOP, "UPDATE bill SET customer = 2; DELETE FROM bill WHERE id = 2",
                "DELETE FROM customer WHERE id = 2", "UNDO 1", "LEFT",
                "SELECT * FROM bill WHERE id = 2 => 2|1|for ida" } },
        { "both of its parents are gone", {
                SHOP, "UPDATE bill SET customer = 2; DELETE FROM bill WHERE id = 2", "DELETE FROM customer", "UNDO 1",
                "LEFT [\"bill\",\"2\"", "SELECT id FROM bill => 1" } },
        { "a deletion and its undo don't keep a changed row from being reverted", {
                JARS, "DELETE FROM jar", "UNDO 1", "UPDATE jar SET label = upper(label)", "UPDATE jar SET price = 9",
                "UNDO 1 3", "LEFT", "SELECT * FROM jar => a|9 b|9 c|9" } },
        { "a newer trigger reads a column that has the name of a full-text table", {
                JARS, "DELETE FROM jar", "CREATE VIRTUAL TABLE price USING fts5(a); CREATE TABLE log(a); "
                "CREATE TRIGGER d AFTER DELETE ON jar BEGIN INSERT INTO log VALUES(old.price); END", "UNDO 1", "LEFT",
                "DELETE FROM jar", "CREATE VIRTUAL TABLE f USING fts5(a); "
                "CREATE TRIGGER u AFTER UPDATE ON jar BEGIN UPDATE OR IGNORE [f] SET a = 1; END", "UNDO 5",
                "LEFT [\"f\",null," } },
        { "an undo whose steps add up to nothing is undone", {
                JARS, "DELETE FROM jar", "UNDO 1", "UNDO 1 2", "UNDO 2", "UNDO 3", "LEFT",
                "SELECT count(*) FROM jar => 0" } },
        { "the orphans of a newer parent with the same key", {
                SHOP, "DELETE FROM bill WHERE customer = 2; DELETE FROM customer WHERE id = 2",
                "INSERT INTO customer VALUES(2, 'new'); INSERT INTO bill VALUES(3, 2, 'for new')",
                "DELETE FROM customer WHERE id = 2", "UNDO 1", "LEFT rows of bill", "SELECT id FROM customer => 1" } },
        { "a foreign key of two columns, of which one was changed since", {
                "CREATE TABLE p(a, b, PRIMARY KEY(a, b)); CREATE TABLE c(id INTEGER PRIMARY KEY, a, b, "
                "FOREIGN KEY(a, b) REFERENCES p); INSERT INTO p VALUES(1, 1), (2, 1), (2, 2), (1, 2); "
                "INSERT INTO c VALUES(1, 1, 1)",
                "UPDATE c SET a = 2", "UPDATE c SET b = 2", "UNDO 1", "LEFT [\"c\",\"1\"",
                "SELECT * FROM c => 1|2|2" } },
        { "an R*Tree after undos of ranges that contain undos", {
                "CREATE VIRTUAL TABLE r USING rtree(id, a, b); INSERT INTO r VALUES(1, 1, 2), (2, 3, 4)",
                "UPDATE r SET b = 9 WHERE id = 2", "UNDO 1", "DELETE FROM r WHERE id = 2",
                "INSERT INTO r VALUES(2, 3, 4)", "UNDO 2 4", "UNDO 1 2", "SELECT rtreecheck('r') => ok" } },
        { "one of the rows that the mistake has made equal was deleted, by its added column", {
                "CREATE TABLE t(a); INSERT INTO t VALUES(1), (2)", "UPDATE t SET a = 0",
                "ALTER TABLE t ADD b; UPDATE t SET b = rowid; DELETE FROM t WHERE b = 1", "UNDO 1",
                "LEFT deleted since", "SELECT * FROM t => 2|2" } },
        { "a row without a key was inserted and updated by mistake, and its added column was filled", {
                "CREATE TABLE t(a)", "INSERT INTO t VALUES(1); UPDATE t SET a = 2",
                "ALTER TABLE t ADD b; UPDATE t SET b = 'mine'", "UNDO 1", "LEFT [\"t\",",
                "SELECT * FROM t => 2|mine" } },
        { "its added column was filled between an update and the undo of that update", {
                "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)", "UPDATE t SET a = 2", "ALTER TABLE t ADD b",
                "UPDATE t SET b = 'mine'", "UNDO 2", "UNDO 1", "LEFT changed since", "SELECT * FROM t => 1|mine" } },
        { "a row that is left out does not stay halfway", {
                JARS, "INSERT INTO jar VALUES('d', 1); UPDATE jar SET price = 9; ALTER TABLE jar ADD note",
                "UPDATE jar SET note = 'mine' WHERE label = 'd'", "UNDO 1", "LEFT [\"jar\",\"'d'\"",
                "SELECT label, price FROM jar => a|1 b|2 c|3 d|9" } },
        { "a full-text index whose content is not undone", {
                JARS "; " NOTES, "DELETE FROM jar WHERE label = 'c'", "UNDO 1 1 f", CHECK_NOTES } },
        { "children of a table that the undone request replaced", {
                SHOP, "DELETE FROM bill; DROP TABLE customer; CREATE TABLE customer(id INTEGER PRIMARY KEY, name)",
                "UNDO 1", "LEFT --as-of", "SELECT count(*) FROM bill => 0" } },
        { "a column whose values were moved", {
                JARS, "UPDATE jar SET price = 0",
                "ALTER TABLE jar ADD cost; UPDATE jar SET cost = price; ALTER TABLE jar DROP price", "UNDO 1",
                "LEFT its column price was dropped" } },
        { "columns that were dropped since", {
                JARS "; ALTER TABLE jar ADD a; ALTER TABLE jar ADD b", "UPDATE jar SET price = 0, b = 1",
                "ALTER TABLE jar DROP a; ALTER TABLE jar DROP b", REBUILD("jar", "label TEXT PRIMARY KEY", "label"),
                "UNDO 1", "LEFT \"jar.price\"", "LEFT \"jar.b\"", "NOT jar.a" } },
        { "a counter that has its old value again", {
                JARS, "UPDATE jar SET price = price - 1", "UPDATE jar SET price = price + 1 WHERE label = 'a'",
                "UNDO 1", "LEFT [\"jar\",\"'a'\",\"price was changed since\"]" } },
        { "virtual tables that are not selected", {
                JARS "; " NOTES "; CREATE VIRTUAL TABLE own USING fts5(a)",
                "DELETE FROM jar; INSERT INTO own VALUES('x')", "UNDO 1 1 jar", "LEFT \"name\":\"own\"", "NOT \"f\"",
                CHECK_NOTES } },
        { "changes outside tables", {
                "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES(5)",
                "UPDATE sqlite_sequence SET seq = 1; ANALYZE; PRAGMA user_version = 2; DELETE FROM sqlite_sequence; "
                "INSERT INTO sqlite_sequence VALUES(NULL, 'x'); DELETE FROM t",
                "UNDO 1", "LEFT was 5", "LEFT was absent", "LEFT sqlite_stat1", "LEFT user_version",
                "SELECT * FROM t => 5" } },
        { "a rebuild that changes types", {
                "CREATE TABLE t(id INTEGER PRIMARY KEY, a, b TEXT); INSERT INTO t VALUES(1, 1, '1'), (2, 2, '2')",
                "UPDATE t SET a = 7, b = '7'; DELETE FROM t WHERE id = 2",
                REBUILD("t", "id TEXT PRIMARY KEY, a TEXT, b REAL", "*"), "UNDO 1", "LEFT",
                "SELECT quote(id), quote(a), b FROM t ORDER BY 1 => '1'|'1'|1.0 '2'|'2'|2.0" } },
        { "a rebuild in four requests", {
                JARS, "UPDATE jar SET price = 0", "ALTER TABLE jar RENAME TO old",
                "CREATE TABLE jar(label TEXT PRIMARY KEY, price)", "INSERT INTO jar SELECT * FROM old",
                "DROP TABLE old", "UNDO 1", "LEFT", "SELECT * FROM jar => a|1 b|2 c|3" } },
        { "a counter of rows that are left out", {
                JARS "; CREATE TABLE c(n); INSERT INTO c VALUES(3); "
                "CREATE TRIGGER d AFTER DELETE ON jar BEGIN UPDATE c SET n = n - 1; END",
                "DELETE FROM jar", "INSERT INTO jar VALUES('a', 9)", "UNDO 1", "LEFT triggers' effects" } },
        { "a full-text table that a trigger has written since", {
                JARS "; CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f(rowid, a) SELECT rowid, price FROM jar; "
                "CREATE TRIGGER u AFTER UPDATE ON jar BEGIN UPDATE f SET a = new.price WHERE rowid = new.rowid; END",
                "UPDATE jar SET price = 0", "UPDATE jar SET label = label WHERE price = 0", "UNDO 1",
                "LEFT [\"f\",null," } },
        { "one by one in reverse, and a redo", {
                JARS, "UPDATE jar SET price = 0", "DELETE FROM jar", "UNDO 2", "UNDO 1", "LEFT",
                "SELECT * FROM jar => a|1 b|2 c|3", "UNDO 4", "SELECT sum(price) FROM jar => 0", "UNDO 1", "LEFT",
                "SELECT sum(price) FROM jar => 6" } },
        { "a rebuild that renumbers rowids", {
                JARS "; DELETE FROM jar WHERE label = 'a'", "UPDATE jar SET price = 0",
                REBUILD("jar", "label TEXT PRIMARY KEY, price NOT NULL", "*"), "UNDO 1", "LEFT",
                "SELECT * FROM jar => b|2 c|3" } },
        { "a rebuild that converts values", {
                JARS, "UPDATE jar SET price = 5", REBUILD("jar", "label TEXT PRIMARY KEY, price", "label, price * 100"),
                "UNDO 1", "LEFT a migration has changed", "SELECT sum(price) FROM jar => 1500" } },
        { "a rebuild that renames a column", {
                JARS, "DELETE FROM jar", REBUILD("jar", "label TEXT PRIMARY KEY, cost", "*"), "UNDO 1",
                "LEFT removed the column price", "SELECT count(*) FROM jar => 0" } },
        { "the rebuild itself", {
                JARS, REBUILD("jar", "label TEXT PRIMARY KEY", "label"), "UNDO 1", "LEFT --as-of",
                "SELECT * FROM jar => a b c" } },
        { "a rebuild that renames the old table first", {
                JARS, "UPDATE jar SET price = 0",
                "ALTER TABLE jar RENAME TO old; CREATE TABLE jar(label TEXT PRIMARY KEY, price); "
                "INSERT INTO jar SELECT * FROM old; DROP TABLE old",
                "UNDO 1 2", "LEFT rebuilt", "SELECT * FROM jar => a|1 b|2 c|3" } },
        { "renamed tables and swapped columns", {
                "CREATE TABLE t(id INTEGER PRIMARY KEY, a, b, c); INSERT INTO t VALUES(1, 'a', 'b', 'c')",
                "DELETE FROM t",
                "ALTER TABLE t RENAME a TO x; ALTER TABLE t RENAME b TO a; ALTER TABLE t RENAME x TO b; "
                "ALTER TABLE t DROP c; ALTER TABLE t ADD c DEFAULT 'new'; ALTER TABLE t RENAME TO u",
                "UNDO 1 1 t", "LEFT", "SELECT a, b, c FROM u => b|a|new" } },
        { "another table of the same name", {
                JARS, "DELETE FROM jar WHERE price > 1", "DROP TABLE jar; " JARS, "UNDO 1", "LEFT dropped this table",
                "UNDO 2", "LEFT --as-of", "SELECT count(*) FROM jar => 3" } },
        { "rows without a key", {
                LOG, "UPDATE log SET n = n + 1; DELETE FROM log WHERE what = 'x'",
                "INSERT INTO log(rowid, what, n) VALUES(1, 'x', 1)", "UNDO 1", "LEFT", "UNDO 1", "LEFT",
                "SELECT * FROM log ORDER BY 1 => x|1 x|1 x|1 y|2" } },
        { "rows without a key, rebuilt", {
                LOG "; DELETE FROM log WHERE rowid = 1", "UPDATE log SET n = 0", REBUILD("log", "what, n", "*"),
                "UNDO 1", "LEFT", "SELECT * FROM log => x|1 y|2" } },
        { "children of a taken id", {
                SHOP, "DELETE FROM customer WHERE id = 2; DELETE FROM bill WHERE customer = 2",
                "INSERT INTO customer(name) VALUES('new')", "UNDO 1", "LEFT [\"bill\",\"1\",\"its parent in customer",
                BILLS "for ida|ida", "DELETE FROM customer WHERE id = 2", "UNDO 1", "LEFT",
                BILLS "for max|max for ida|ida" } },
        { "children whose parent was replaced later", {
                SHOP, "DELETE FROM bill", "DELETE FROM customer WHERE id = 2; INSERT INTO customer VALUES(2, 'new')",
                "UNDO 1", "LEFT its parent", BILLS "for ida|ida" } },
        { "later children of a parent that the undo would replace", {
                SHOP, "DELETE FROM bill; DELETE FROM customer WHERE id = 2; INSERT INTO customer VALUES(2, 'new')",
                "INSERT INTO bill VALUES(3, 2, 'for new')", "UNDO 1", "LEFT would lose their parent",
                BILLS "for ida|ida for new|new" } },
        { "later children of a parent that the undo would delete", {
                SHOP, "INSERT INTO customer VALUES(3, 'kept'), (4, 'gone')", "INSERT INTO bill VALUES(3, 3, 'later')",
                "UNDO 1", "LEFT [\"customer\",\"3\",\"rows of bill", "SELECT id FROM customer => 1 2 3" } },
        { "parent and children, one table at a time", {
                SHOP, "DELETE FROM bill; DELETE FROM customer", "UNDO 1 1 bill", "LEFT its parent",
                "UNDO 1 1 customer", "LEFT", "UNDO 1 1 bill", "LEFT", BILLS "for max|max for ida|ida" } },
        { "a full-text index that was created since", {
                JARS, "DELETE FROM jar WHERE label = 'b'", NOTES, "UNDO 1", "LEFT", CHECK_NOTES,
                "SELECT label FROM f('b') => b" } },
        { "a full-text index and a taken rowid", {
                JARS "; " NOTES, "DELETE FROM jar WHERE label = 'c'", "INSERT INTO jar VALUES('d', 4)", "UNDO 1",
                "LEFT", CHECK_NOTES, "SELECT label FROM f('c OR d') ORDER BY 1 => c d" } },
        { "the request that created a full-text table", {
                JARS, "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES('one')", "UNDO 1 1 f", "LEFT",
                CHECK_NOTES, "SELECT count(*) FROM f => 0" } },
        { "a full-text table that undos have rebuilt", {
                "CREATE VIRTUAL TABLE f USING fts5(a, b)",
                "INSERT INTO f VALUES('bob w256135', 'cy w857070'), ('dee w566496', 'eve w788942'), "
                "('dee w929484', 'bob w338026')", "DELETE FROM f WHERE rowid = 1", "UNDO 1", "UNDO 2", "UNDO 1",
                CHECK_NOTES } },
        { "a restored child that could not be put back", {
                SHOP, "DELETE FROM bill WHERE id = 1", "UNDO 1", "UPDATE customer SET id = 9 WHERE id = 2", "UNDO 1 2",
                "SELECT count(*) FROM bill => 2" } },
        { "a restored parent with later children", {
                SHOP, "DELETE FROM bill; DELETE FROM customer", "UNDO 1", "INSERT INTO bill VALUES(3, 2, 'later')",
                "UNDO 1 2", "LEFT", BILLS "for max|max for ida|ida later|max" } },
        { "a restored row whose former key is taken", {
                JARS, "UPDATE jar SET label = 'z' WHERE label = 'a'", "DELETE FROM jar", "UNDO 2",
                "INSERT INTO jar VALUES('a', 9)", "UNDO 1 3", "LEFT [\"jar\",\"'z'\"",
                "SELECT * FROM jar ORDER BY 1 => a|9 b|2 c|3 z|1" } },
        { "a row without a key that has taken the values of another", {
                "CREATE TABLE t(n)", "INSERT INTO t VALUES(2), (1)", "UPDATE t SET n = n - 1", "UNDO 1",
                "LEFT changed since", "SELECT * FROM t => 1 0" } },
        { "a row without a key that a rebuild has dropped, and an equal one", {
                "CREATE TABLE t(n)", "INSERT INTO t VALUES(1)", REBUILD("t", "n", "nullif(n, 1)"),
                "INSERT INTO t VALUES(1)", "UNDO 1", "LEFT changed since", "SELECT count(n) FROM t => 1" } },
        { "a row without a key that an undo has reverted, and an equal one", {
                "CREATE TABLE t(n)", "INSERT INTO t VALUES(1)", "UPDATE t SET n = 2", "UNDO 2", "DELETE FROM t",
                "INSERT INTO t VALUES(1)", "UNDO 1 2", "SELECT * FROM t => 1" } },
        { "a foreign key that does not match its parent's key", {
                "CREATE TABLE p(a, b, PRIMARY KEY(a, b)); CREATE TABLE c(a REFERENCES p)", "INSERT INTO p VALUES(1, 1)",
                "INSERT INTO c VALUES(1)", "UNDO 1", "LEFT", "SELECT count(*) FROM p => 0" } },
        { "a row without a key that the patch adds and removes, and an equal one that is gone", {
                "CREATE TABLE t(n); INSERT INTO t VALUES(1), (1)", "INSERT INTO t VALUES(1)", "UNDO 1",
                "DELETE FROM t WHERE rowid = 1", "UNDO 1 2", "SELECT count(*) FROM t => 1" } },
        { "a later write to a column that a rebuild has renamed", {
                "CREATE TABLE t(id INTEGER PRIMARY KEY)", "INSERT INTO t VALUES(1)",
                "ALTER TABLE t ADD note; UPDATE t SET note = 'mine'", REBUILD("t", "id INTEGER PRIMARY KEY, memo", "*"),
                "UNDO 1", "LEFT removed the column note", "SELECT * FROM t => 1|mine" } },
        { "an R*Tree that was written since", {
                "CREATE VIRTUAL TABLE r USING rtree(id, a, b); INSERT INTO r VALUES(1, 1, 2)", "DELETE FROM r",
                "INSERT INTO r VALUES(2, 1, 2)", "UNDO 1", "LEFT [\"r\",null,",
                "SELECT id, rtreecheck('r') FROM r => 2|ok" } },
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

static int put_row(void *arg, int count, char **values, char **names) {
        (void) names;
        for (int i = 0; i < count; i++)
                sqlite3_str_appendf(arg, "%s%s", i > 0 ? "|" : " ", values[i]);
        return 0;
}

static void check_rows(bench *b, const char *step, const char *arrow) {
        sqlite3 *db;
        sqlite3_str *rows = sqlite3_str_new(NULL);
        char *sql = strndup(step, (size_t) (arrow - step));
        assert_int_equal(files_open_reader(b->files, &db), RQ_OK);
        assert_int_equal(sqlite3_exec(db, sql, put_row, rows, NULL), SQLITE_OK);
        assert_non_null(sqlite3_str_value(rows));
        assert_string_equal(sqlite3_str_value(rows), arrow + strlen(" =>"));
        sqlite3_free(sqlite3_str_finish(rows));
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
        free(sql);
}

static void test_scenario(void **state) {
        const scenario *s = *state;
        bench *b = started_at(RECORD_FEATURE_LEVEL);
        uint64_t indexes[STEPS_MAX];
        char *response = strdup("");
        for (size_t i = 0; i < STEPS_MAX && s->steps[i] != NULL; i++) {
                const char *step = s->steps[i], *arrow = strstr(step, " => ");
                indexes[i] = b->next_index;
                if (arrow != NULL) {
                        check_rows(b, step, arrow);
                } else if (strncmp(step, "LEFT", 4) == 0) {
                        if (step[4] == '\0' ? strstr(response, "\"values\"") != NULL
                                            : strstr(response, step + 5) == NULL)
                                fail_msg("step %zu, %s: %s", i, step, response);
                } else if (strncmp(step, "NOT ", 4) == 0) {
                        if (strstr(response, step + 4) != NULL)
                                fail_msg("step %zu, %s: %s", i, step, response);
                } else {
                        free(response);
                        if (strncmp(step, "UNDO ", 5) == 0) {
                                const bool is_range = step[6] != '\0';
                                response = undo(b, indexes[step[5] - '0'], indexes[step[is_range ? 7 : 5] - '0'],
                                                is_range && step[8] != '\0' ? step + 9 : "");
                        } else {
                                entry(b, step);
                                response = respond(b);
                        }
                        if (strstr(response, "\"results\"") == NULL || strstr(response, "\"error\"") != NULL)
                                fail_msg("step %zu, %s: %s", i, step, response);
                }
        }
        free(response);
        bench_free(b);
}

static bench *with_a_mistake(uint64_t *ret_index) {
        bench *b = started_at(RECORD_FEATURE_LEVEL);
        entry(b, SHOP, JARS, LOG, NOTES);
        *ret_index = b->next_index;
        entry(b, "DELETE FROM bill", "UPDATE jar SET price = x'00'", "UPDATE log SET n = 1.5", "DELETE FROM customer",
              "DELETE FROM jar WHERE label = 'c'", "PRAGMA user_version = 7");
        entry(b, "INSERT INTO customer VALUES(2, 'new')", "INSERT INTO jar VALUES('d', 4)");
        run(b);
        return b;
}

static void test_a_write_after_the_plan(void **state) {
        uint64_t index;
        bench *b = with_a_mistake(&index);
        (void) state;
        rq_buf plan = make_plan(b, index, index, "");
        entry(b, "INSERT INTO customer VALUES(1, 'unknown to the plan')");
        run(b);
        load(b, &plan);
        assert_answers(b, "Ranother write came in between, try again\n");
        rq_buf_done(&plan);
        bench_free(b);
}

static void test_changes_of_version_0_3_are_refused(void **state) {
        bench *b = started_at(RECORD_FEATURE_LEVEL);
        rq_buf data = {0};
        (void) state;
        assert_int_equal(rq_buf_append(&data, LOAD_CHANGES_MAGIC, LOAD_CHANGES_MAGIC_BYTES), RQ_OK);
        load(b, &data);
        assert_answers(b, "Rthe cluster was upgraded meanwhile, try again\n");
        rq_buf_done(&data);
        bench_free(b);
}

/* Whatever the bytes are, the store responds and continues. */
static void test_damage(void **state) {
        uint64_t index, seed = 7;
        bench *b = with_a_mistake(&index);
        (void) state;
        for (int i = 0; i < SHORT_OR(30, 200); i++) {
                rq_buf plan = make_plan(b, index, index, "");
                seed = rq_hash_mix(seed, (uint64_t) i);
                const size_t at = LOAD_CHANGES_MAGIC_BYTES + seed % (plan.size - LOAD_CHANGES_MAGIC_BYTES);
                if (i % 4 == 0)
                        plan.size = at;
                else
                        plan.data[at] = (uint8_t) (seed >> 32);
                load(b, &plan);
                assert_int_equal(run_queued(b, 0), RQ_OK);
                assert_int_equal(b->out.count, 1);
                apply_output_done(&b->out);
                rq_buf_done(&plan);
        }
        bench_free(b);
}

/* A client can send any plan as a load. */
static void test_a_plan_writes_only_tables_of_the_schema(void **state) {
        static const char *const names[] = { "sqlite_dbpage", "sqlite_master", "pragma_module" };
        bench *b = started_at(RECORD_FEATURE_LEVEL);
        (void) state;
        entry(b, "CREATE TABLE thirteen_long(pgno INTEGER PRIMARY KEY); INSERT INTO thirteen_long VALUES(2)");
        const uint64_t index = b->next_index;
        entry(b, "DELETE FROM thirteen_long");
        run(b);
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
                rq_buf plan = make_plan(b, index, index, "");
                memcpy(memmem(plan.data, plan.size, "thirteen_long", strlen(names[i])), names[i], strlen(names[i]));
                load(b, &plan);
                char *response = respond(b);
                assert_non_null(strstr(response, i < 2 ? "arrived damaged" : "no such table column"));
                free(response);
                rq_buf_done(&plan);
        }
        bench_free(b);
}

static rq_buf read_sample(const char *path) {
        rq_buf sample = {0};
        FILE *file = fopen(path, "rb");
        assert_non_null(file);
        assert_int_equal(rq_buf_reserve(&sample, 4096), RQ_OK);
        sample.size = fread(sample.data, 1, 4096, file);
        assert_int_equal(fclose(file), 0);
        return sample;
}

/* Plans are in the log, so later versions must execute this one with the same outcome. */
static void test_golden_plan(void **state) {
        static const char *const checks[] = {
                BILLS "for ida|ida", "SELECT rowid, * FROM jar => 1|a|1 2|b|2 3|d|4 4|c|3",
                "SELECT * FROM log => x|1 x|1 y|2", "SELECT rowid FROM f('c') => 4",
        };
        uint64_t index;
        bench *b = with_a_mistake(&index);
        rq_buf plan = read_sample(RQ_GOLDEN_DIR "/plan-v2.bin");
        (void) state;
        load(b, &plan);
        assert_answers(b, "J{\"results\":[{\"rows_affected\":9},{\"columns\":[\"table\",\"row\",\"why\"],"
                          "\"types\":[\"text\",\"text\",\"text\"],\"values\":[[\"bill\",\"1\",\"its parent in customer "
                          "is gone, or another row has that key now\"],[\"customer\",\"2\",\"another row has its key "
                          "now\"]]}],\"omitted\":[{\"kind\":\"pragma\",\"name\":\"user_version\",\"index\":3,"
                          "\"why\":\"it was 0 before. Set it with PRAGMA\"}]\n");
        for (size_t i = 0; i < sizeof checks / sizeof checks[0]; i++)
                check_rows(b, checks[i], strstr(checks[i], " => "));
        rq_buf_done(&plan);
        bench_free(b);
}

/* Later versions must recognize what the recorded undo has cancelled. */
static void test_golden_crossing(void **state) {
        rq_buf piece = read_sample(RQ_GOLDEN_DIR "/changes-v1-crossing.bin");
        change_walk walk = { .in = { .bytes = rq_buf_bytes(&piece) } };
        change_item item;
        (void) state;
        for (uint64_t sequence = 1; sequence <= 8; sequence += 7) {
                assert_int_equal(change_walk_next(&walk, &item), RQ_OK);
                assert_true(item.kind == CHANGE_INSERT && item.origin.first == 3);
                assert_int_equal(item.crossing, rq_hash_mix(0, 3) + sequence);
        }
        change_walk_done(&walk);
        rq_buf_done(&piece);
}

static void test_golden_state(void **state) {
        rq_buf piece = read_sample(RQ_GOLDEN_DIR "/changes-v1-state.bin");
        change_walk walk = { .in = { .bytes = rq_buf_bytes(&piece) } };
        change_item item;
        (void) state;
        assert_int_equal(change_walk_next(&walk, &item), RQ_OK);
        assert_true(item.kind == CHANGE_STATE && item.state.kind == OMITTED_PRAGMA);
        assert_true(rq_bytes_equal(item.text, rq_bytes_text("user_version")));
        assert_true(rq_bytes_equal(item.state.detail, rq_bytes_text("7")));
        assert_int_equal(change_walk_next(&walk, &item), RQ_OK);
        assert_true(item.kind == CHANGE_SCHEMA && item.sequence == 0);
        change_walk_done(&walk);
        rq_buf_done(&piece);
}

int main(void) {
        enum { COUNT = sizeof scenarios / sizeof scenarios[0] };
        struct CMUnitTest tests[COUNT + 7] = {
                [COUNT] = cmocka_unit_test(test_a_write_after_the_plan),
                cmocka_unit_test(test_changes_of_version_0_3_are_refused),
                cmocka_unit_test(test_damage),
                cmocka_unit_test(test_a_plan_writes_only_tables_of_the_schema),
                cmocka_unit_test(test_golden_plan),
                cmocka_unit_test(test_golden_crossing),
                cmocka_unit_test(test_golden_state),
        };
        for (size_t i = 0; i < COUNT; i++)
                tests[i] = (struct CMUnitTest) { .name = scenarios[i].name, .test_func = test_scenario,
                                                 .initial_state = (void *) &scenarios[i] };
        return cmocka_run_group_tests_name("patch", tests, NULL, NULL);
}
