"""The schema that every session starts with, and random statements for it."""

SCHEMA = """
CREATE TABLE users(id INTEGER PRIMARY KEY, name TEXT UNIQUE, age INTEGER CHECK(age >= 0));
CREATE TABLE posts(id INTEGER PRIMARY KEY AUTOINCREMENT, author INTEGER REFERENCES users(id) ON DELETE CASCADE ON UPDATE CASCADE, score NOT NULL DEFAULT 0);
CREATE TABLE likes(id INTEGER PRIMARY KEY, post INTEGER REFERENCES posts(id) DEFERRABLE INITIALLY DEFERRED);
CREATE TABLE totals(id INTEGER PRIMARY KEY, n INTEGER) STRICT;
CREATE TABLE log(id INTEGER PRIMARY KEY, what);
CREATE VIEW adults AS SELECT id, name FROM users WHERE age >= 18;
CREATE TRIGGER post_deleted AFTER DELETE ON posts BEGIN INSERT INTO log(what) VALUES(old.id); END;
INSERT INTO users VALUES(1, 'u1', 10), (2, 'u2', 20), (3, 'u3', 30);
INSERT INTO posts VALUES(1, 1, 5), (2, 2, 6), (3, 2, 7);
INSERT INTO likes VALUES(1, 1);
INSERT INTO totals VALUES(1, 0)
"""
COUNTERS = "SELECT last_insert_rowid(), changes(), total_changes()"
SETTINGS = ("foreign_keys", "defer_foreign_keys", "recursive_triggers", "ignore_check_constraints", "legacy_alter_table")
ODD_VALUES = ("01", "0x1", "0x0", "0x100", "-1", "256", "257", "+1", "2", "00", "1.0", "0.5", "1e2", "'on'", '"off"', "'1'", "' 1'", "'1x'", "yes", "no",
              "TRUE", "false", "full", "extra", "nonsense", "''", "[on]", "`yes`", "4294967297", "DEFAULT", "- 1", "+ 1", "-0")
BEGINS = ("BEGIN", "BEGIN", "BEGIN", "begin transaction", "BEGIN DEFERRED", "BEGIN IMMEDIATE", "BEGIN IMMEDIATE TRANSACTION", "BEGIN EXCLUSIVE")
COMMITS = ("COMMIT", "COMMIT", "COMMIT", "END", "commit transaction", "END TRANSACTION")
ROLLBACKS = ("ROLLBACK", "ROLLBACK", "rollback transaction")
SAVEPOINTS = ("a", "a", "b", "A", '"a"', "[b]", "'s 1'")
CONFLICT_CLAUSES = ("", "", "", "", " OR IGNORE", " OR REPLACE", " OR ABORT", " OR FAIL", " OR ROLLBACK")

# In these templates, {id} and {n} are small numbers, {or} is a conflict clause, and {table} is a table's name.
READS = (
    COUNTERS, COUNTERS, COUNTERS, "SELECT 1", "SELECT count(*) FROM {table}", "SELECT * FROM {table} ORDER BY 1", "SELECT * FROM adults ORDER BY id",
    "WITH x AS (SELECT id FROM users) SELECT count(*) FROM x", "VALUES({n})", "SELECT 'a; COMMIT; PRAGMA foreign_keys=OFF'",
    "SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY name", "SELECT name FROM sqlite_temp_master ORDER BY name",
    "SELECT name FROM pragma_table_info('{table}')", "SELECT * FROM pragma_user_version", "SELECT * FROM pragma_foreign_keys",
    "PRAGMA user_version", "PRAGMA application_id", "PRAGMA table_info({table})", "PRAGMA main.table_xinfo('{table}')", "PRAGMA index_list({table})",
    "PRAGMA foreign_key_list({table})", "PRAGMA foreign_key_check({table})", "PRAGMA foreign_key_check(posts)",
)
WRITES = (
    "INSERT{or} INTO users(name, age) VALUES('u{n}', {n})", "INSERT{or} INTO users(name, age) VALUES('v{n}', 40), ('u{id}', 50), ('w{n}', 60)",
    "INSERT{or} INTO users(id, name, age) VALUES({id}, 'x{n}', {n} - 3)", "REPLACE INTO users(id, name, age) VALUES({id}, 'r{n}', 25)",
    "INSERT INTO users(name, age) VALUES('u{id}', 1) ON CONFLICT(name) DO UPDATE SET age = age + 1 RETURNING id, age",
    "INSERT{or} INTO posts(author, score) VALUES({id}, {n})", "INSERT INTO posts(author, score) VALUES(last_insert_rowid(), changes())",
    "INSERT INTO posts(author) VALUES({id}) RETURNING id", "REPLACE INTO posts(id, author) VALUES({id}, 2)", "INSERT INTO likes(post) VALUES({id})",
    "INSERT INTO log(what) VALUES(total_changes())", "INSERT INTO log(what) SELECT name FROM users ORDER BY id", "INSERT INTO totals(n) VALUES({n})",
    "WITH x(v) AS (VALUES({n})) INSERT INTO log(what) SELECT v FROM x", "WITH x AS (SELECT {id} AS v) DELETE FROM users WHERE id IN x",
    "WITH x AS (SELECT {id} AS v) UPDATE posts SET score = score + 1 WHERE author IN x",
    "UPDATE{or} users SET age = age - 15", "UPDATE{or} users SET id = id + {n} WHERE id = {id}", "UPDATE{or} posts SET author = {n} WHERE id <= {id}",
    "UPDATE totals SET n = n + 1 RETURNING n", "DELETE FROM users WHERE id = {id}", "DELETE FROM users WHERE id = {id}", "DELETE FROM posts WHERE id = {id}",
    "DELETE FROM likes", "DELETE FROM log", "PRAGMA user_version = {n}", "PRAGMA main.user_version({n})", "PRAGMA user_version = -0x{n}", "PRAGMA application_id = '{n}'",
)
FAILURES = (
    "INSERT{or} INTO users(id, name) VALUES(90, 'f'), (90, 'g')", "INSERT{or} INTO posts(author, score) VALUES(2, 1), (2, NULL)",
    "INSERT{or} INTO totals(n) VALUES(1), ('text')", "INSERT INTO log(id) VALUES(NULL), ('text')", "INSERT INTO posts(author) VALUES(2), (99)",
    "INSERT INTO likes(post) VALUES(99)", "INSERT INTO nowhere VALUES(1)", "SELECT nothing_here FROM users", "SELEKT 1", "SELECT abs(-9223372036854775807 - 1)",
    "CREATE TABLE users(x)", "ALTER TABLE users ADD COLUMN bad{n} DEFAULT 0 CHECK(bad{n} > 0)", "CREATE UNIQUE INDEX one_each ON posts(author)",
    "ALTER TABLE users DROP COLUMN age",
)
SCHEMA_CHANGES = (
    "CREATE TABLE IF NOT EXISTS extra(id INTEGER PRIMARY KEY, x)", "CREATE TABLE extra AS SELECT id, name FROM users", "DROP TABLE IF EXISTS extra",
    "ALTER TABLE {table} ADD COLUMN c{id} TEXT DEFAULT 'd'", "ALTER TABLE {table} DROP COLUMN c{id}", "ALTER TABLE likes RENAME COLUMN post TO target",
    "ALTER TABLE totals RENAME TO extra", "ALTER TABLE users ALTER COLUMN name SET NOT NULL", "CREATE INDEX IF NOT EXISTS by_author ON posts(author)",
    "DROP INDEX IF EXISTS by_author", "DROP VIEW IF EXISTS adults", "DROP TRIGGER IF EXISTS post_deleted", "DROP TABLE {table}", "VACUUM", "REINDEX",
    "CREATE TRIGGER again AFTER INSERT ON totals WHEN new.n < 4 BEGIN INSERT INTO totals(n) VALUES(new.n + 1); END",
    "CREATE TRIGGER no_big BEFORE INSERT ON posts WHEN new.score > 4 BEGIN SELECT CASE WHEN new.score > 6 THEN raise(ROLLBACK, 'huge') END; SELECT raise(ABORT, 'big'); END",
)
TEMPORARY_OBJECTS = (
    "CREATE TEMP TABLE saved AS SELECT id, author FROM posts", "CREATE TEMPORARY TABLE IF NOT EXISTS saved(id INTEGER PRIMARY KEY, author UNIQUE)",
    "CREATE TABLE temp.saved(id, author)", "CREATE TEMP TABLE log(id INTEGER PRIMARY KEY, what)", "CREATE TEMP VIEW saved AS SELECT id, author FROM posts",
    "CREATE TEMP TRIGGER noted AFTER INSERT ON users BEGIN INSERT INTO log(what) VALUES(new.name); END",
)
TEMPORARY_USES = (
    "INSERT{or} INTO saved VALUES({id}, {n})", "SELECT * FROM saved ORDER BY 1, 2", "INSERT INTO posts(author) SELECT author FROM saved ORDER BY id",
    "DELETE FROM saved WHERE id = {id}", "DROP TABLE IF EXISTS temp.saved", "DROP TRIGGER IF EXISTS noted", "DELETE FROM log", "INSERT INTO log(what) VALUES({n})",
    "SELECT count(*) FROM main.log", "CREATE INDEX temp.saved_author ON saved(author)", "ALTER TABLE saved ADD COLUMN more", "PRAGMA table_info(saved)",
)
# What drivers send when they connect.
DRIVER_SETUP = (
    "PRAGMA temp_store = MEMORY", "PRAGMA synchronous = NORMAL", "PRAGMA busy_timeout = 5000", "PRAGMA cache_size = -2000", "PRAGMA journal_mode = WAL",
    "PRAGMA optimize", "PRAGMA unknown_to_all = 1", "PRAGMA encoding", "PRAGMA case_sensitive_like = OFF", "PRAGMA case_sensitive_like = ON",
    "PRAGMA query_only = 0", "PRAGMA writable_schema = 1", "SELECT * FROM pragma_ignore_check_constraints", "SELECT sqlite_version()",
)
WITH_PARAMETERS = (
    "INSERT INTO users(name, age) VALUES({0}, {1})", "SELECT {0}, {1}", "SELECT typeof({1}), count(*) FROM users WHERE name = {0}",
    "UPDATE users SET name = {0} WHERE id = {1}", "WITH x(a, b) AS (VALUES({0}, {1})) INSERT INTO log(what) SELECT a FROM x UNION ALL SELECT b FROM x",
)
PARAMETER_STYLES = (("?", "?"), ("?", "?"), ("?1", "?2"), ("?2", "?1"), (":a", ":b"), ("@a", "@b"), ("$a", "$b"), (":a", "$b"), ("$1", "$2"), (":_a", ":_b"),
                    ("$2", "$1"), (":1", "@1"), (":a", "$a"), ("$_x", "$$_x"), ("@é", "#b"))


def fill(rng, templates):
    table = rng.choice(("users", "users", "posts", "posts", "likes", "log", "totals"))
    return rng.choice(templates).format_map({"id": rng.randint(1, 4), "n": rng.randrange(9), "or": rng.choice(CONFLICT_CLAUSES), "table": table})


def setting(rng, name=None, on=None):
    """A pragma that changes a setting. If `on` is given, only the spelling is random."""
    name = name or rng.choice(("foreign_keys", "foreign_keys", *SETTINGS))
    if on is None and rng.random() < 0.3:
        value = rng.choice(ODD_VALUES)
    else:
        value = rng.choice((("OFF", "off", "0", "false"), ("ON", "on", "1", "true"))[rng.randrange(2) if on is None else on])
    if rng.random() < 0.7:
        return "PRAGMA %s=%s" % (name, value)
    name = rng.choice(("%s", "main.%s", '"%s"', "[%s]", "'%s'", "main . %s", "/* c */ %s")) % rng.choice((name, name.upper()))
    explain = "EXPLAIN " if on is None and rng.random() < 0.15 else ""
    return explain + rng.choice(("PRAGMA %s = %s", "pragma %s(%s)", "PRAGMA\n%s ( %s )", "PRAGMA %s = /* c */ %s")) % (name, value)


def with_parameters(rng):
    """(sql, args)"""
    style = rng.choice(PARAMETER_STYLES)
    values = ["p%d" % rng.randrange(4), rng.choice((1, 2, 3, -1, 2.5, None, 2 ** 40))]
    return rng.choice(WITH_PARAMETERS).format(*style), values if style[0][0] == "?" else dict(zip(style, values))


def rebuild(rng):
    """The steps by which migration tools change a table."""
    table, columns, definition = rng.choice((
        ("users", "id, name, age", "id INTEGER PRIMARY KEY, name TEXT UNIQUE, age INTEGER CHECK(age < 100)"),
        ("users", "id, name, age", "id INTEGER PRIMARY KEY, name TEXT NOT NULL, age INTEGER, email TEXT"),
        ("posts", "id, author, score", "id INTEGER PRIMARY KEY, author INTEGER REFERENCES users(id) ON DELETE SET NULL, score DEFAULT 1")))
    if rng.random() < 0.3:
        return ["ALTER TABLE %s RENAME TO old_%s" % (table, table), "CREATE TABLE %s(%s)" % (table, definition),
                "INSERT INTO %s(%s) SELECT %s FROM old_%s" % (table, columns, columns, table), "DROP TABLE old_%s" % table]
    if rng.random() < 0.5:      # drizzle-kit quotes names, and may also select the new column
        columns = ", ".join('"%s"' % name for name in columns.split(", ") + ["email"] * ("email" in definition and rng.random() < 0.3))
    return [*["DROP VIEW IF EXISTS adults"] * (rng.random() < 0.8), "CREATE TABLE new_%s(%s)" % (table, definition),
            "INSERT INTO new_%s(%s) SELECT %s FROM %s" % (table, columns, columns, table),
            "DROP TABLE %s" % table, "ALTER TABLE new_%s RENAME TO %s" % (table, table)]
