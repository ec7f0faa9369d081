/* The privileges that SQL needs (docs/internals/access.md), on each path that runs it. */
#include "access_bench.h"

#include "branches/branch.h"
#include "core/pragmas.h"
#include "counted_clock.h"
#include "read/past_ask.h"
#include "session_notes.h"

static const char schema[] =
        "CREATE TABLE mine(k INTEGER PRIMARY KEY, v); CREATE TABLE secret(k INTEGER PRIMARY KEY, v);"
        "INSERT INTO secret VALUES(1, 'shown'), (2, 'hidden'); CREATE INDEX secret_v ON secret(v);"
        "CREATE VIEW shown AS SELECT * FROM secret WHERE (SELECT secret.k < 2);"
        "CREATE TRIGGER shown_insert INSTEAD OF INSERT ON shown BEGIN INSERT INTO secret(v) VALUES(new.v); END;"
        "CREATE TRIGGER shown_delete INSTEAD OF DELETE ON shown BEGIN DELETE FROM secret WHERE k = old.k; END;"
        "CREATE TABLE copied(k INTEGER PRIMARY KEY, v); CREATE TABLE audited(v);"
        "CREATE TRIGGER audit AFTER INSERT ON audited BEGIN REPLACE INTO copied SELECT * FROM secret; END;"
        "CREATE TABLE parent(k INTEGER PRIMARY KEY); CREATE TABLE child(k REFERENCES parent ON DELETE CASCADE);"
        "CREATE TABLE guard(k REFERENCES parent ON DELETE RESTRICT); INSERT INTO parent VALUES(1);"
        "CREATE TABLE by_key(k INTEGER PRIMARY KEY ON CONFLICT REPLACE, v);"
        "CREATE TABLE by_index(k UNIQUE ON CONFLICT REPLACE, v);"
        "CREATE TABLE counted(k INTEGER PRIMARY KEY AUTOINCREMENT);"
        "CREATE TABLE wide(a, b NOT NULL, CONSTRAINT c CHECK(a > 0)); CREATE INDEX wide_a ON wide(a);"
        "CREATE VIRTUAL TABLE ft USING fts5(v); CREATE VIRTUAL TABLE words USING fts5vocab(ft, row);"
        "CREATE VIRTUAL TABLE outside USING fts5(v, content=secret, content_rowid=k);"
        "CREATE VIRTUAL TABLE old USING fts4(v); CREATE VIRTUAL TABLE box USING rtree(id, x0, x1);"
        "CREATE TABLE points(p F32_BLOB(2)); CREATE INDEX near ON points(libsql_vector_idx(p));"
        "CREATE VIEW nearest AS SELECT id FROM vector_top_k('near', '[1,2]', 1); ANALYZE";

enum { READS = 1, ONLY_READER = 2 | READS, NO_EXPLAIN = 4 };

/* Each statement runs with exactly these grants, and is denied without any one of them. */
static const struct { const char *sql, *grants; int flags; } cases[] = {
        { "SELECT 1", "", READS },
        { "SELECT * FROM secret", "select:secret", READS },
        { "SELECT count(*) FROM main.\"SECRET\"", "select:secret", READS },
        { "SELECT mine.k FROM mine NATURAL JOIN secret", "select:mine select:secret", READS },
        { "SELECT mine.k FROM mine JOIN secret USING(v)", "select:mine select:secret", READS },
        { "SELECT (1, 'x') IN secret", "select:secret", READS },
        { "SELECT 1 WHERE EXISTS (SELECT 1 FROM secret)", "select:secret", READS },
        { "SELECT 1 LIMIT (SELECT count(*) FROM secret)", "select:secret", READS },
        { "VALUES(1), ((SELECT v FROM secret)), (3)", "select:secret", READS },
        { "WITH shown AS (SELECT * FROM secret) SELECT * FROM shown", "select:secret", READS },
        { "WITH secret AS (SELECT 1) SELECT * FROM secret", "", READS },
        { "INSERT INTO mine SELECT * FROM secret", "insert:mine select:secret", 0 },
        { "INSERT INTO mine VALUES(1, 2)", "insert:mine", 0 },
        { "INSERT INTO counted DEFAULT VALUES", "insert:counted", 0 },
        /* Views, triggers and foreign keys. */
        { "SELECT * FROM shown", "select:shown", READS },
        { "SELECT * FROM shown, secret", "select:shown select:secret", READS },
        { "INSERT INTO shown VALUES(0, 'x')", "insert:shown", 0 },
        { "DELETE FROM shown WHERE v IN (SELECT v FROM mine)", "delete:shown select:shown select:mine", 0 },
        { "INSERT INTO audited VALUES(1)", "insert:audited", 0 },
        { "WITH audit AS (SELECT v FROM secret) INSERT INTO audited SELECT * FROM audit",
          "insert:audited select:secret", 0 },
        { "DELETE FROM parent", "delete:parent select:parent", 0 },
        { "INSERT INTO child VALUES(1)", "insert:child", 0 },
        /* UPDATE, DELETE, RETURNING, upsert and REPLACE. */
        { "UPDATE mine SET v = 1", "update:mine select:mine", 0 },
        { "UPDATE mine SET v = s.v FROM secret s", "update:mine select:mine select:secret", 0 },
        { "DELETE FROM mine", "delete:mine select:mine", 0 },
        { "INSERT INTO mine(v) VALUES(1) RETURNING k", "insert:mine select:mine", 0 },
        { "INSERT INTO mine(v) VALUES(1) RETURNING (SELECT v FROM secret)",
          "insert:mine select:mine select:secret", 0 },
        { "INSERT INTO mine VALUES(1, 1) ON CONFLICT DO NOTHING", "insert:mine", 0 },
        { "INSERT INTO mine VALUES(1, 1) ON CONFLICT(k) DO UPDATE SET v = excluded.v", "insert:mine update:mine", 0 },
        { "INSERT INTO mine VALUES(1, 1) ON CONFLICT DO UPDATE SET v = v + 1",
          "insert:mine update:mine select:mine", 0 },
        { "INSERT INTO mine VALUES(1, 1) ON CONFLICT DO UPDATE SET v = 1 WHERE (SELECT mine.rowid) > 0",
          "insert:mine update:mine select:mine", 0 },
        { "REPLACE INTO mine VALUES(1, 1)", "insert:mine delete:mine", 0 },
        { "UPDATE OR REPLACE mine SET k = 1", "update:mine select:mine delete:mine", 0 },
        { "INSERT INTO by_key VALUES(1, 1)", "insert:by_key delete:by_key", 0 },
        { "INSERT INTO by_key SELECT * FROM mine", "insert:by_key delete:by_key select:mine", 0 },
        { "INSERT INTO by_index VALUES(1, 1)", "insert:by_index delete:by_index", 0 },
        { "UPDATE by_index SET k = 1", "update:by_index select:by_index delete:by_index", 0 },
        { "INSERT OR ABORT INTO by_index VALUES(1, 1)", "insert:by_index", 0 },
        /* DDL. */
        { "CREATE TABLE fresh(x UNIQUE)", "schema", 0 },
        { "CREATE VIEW fresh AS SELECT 1", "schema", 0 },
        { "CREATE TRIGGER fresh AFTER INSERT ON mine BEGIN SELECT 1; END", "schema", 0 },
        { "CREATE VIRTUAL TABLE fresh USING fts5(v)", "schema", 0 },
        { "ALTER TABLE mine RENAME TO fresh", "schema", 0 },
        { "DROP TABLE mine", "schema", 0 },
        { "DROP TABLE box", "schema", 0 },
        { "DROP VIEW shown", "schema", 0 },
        { "DROP TRIGGER audit", "schema", 0 },
        { "CREATE INDEX fresh ON wide(b)", "schema:wide", 0 },
        { "DROP INDEX wide_a", "schema:wide", 0 },
        { "ALTER TABLE wide ADD COLUMN n DEFAULT 1 CHECK(n > 0)", "schema:wide", 0 },
        { "ALTER TABLE wide RENAME COLUMN b TO n", "schema:wide", 0 },
        { "ALTER TABLE wide DROP COLUMN b", "schema:wide", 0 },
        { "ALTER TABLE wide ALTER COLUMN b DROP NOT NULL", "schema:wide", 0 },
        { "ALTER TABLE wide ALTER COLUMN a SET NOT NULL", "schema:wide", 0 },
        { "ALTER TABLE wide DROP CONSTRAINT c", "schema:wide", 0 },
        { "ALTER TABLE wide ADD CHECK(b > 0)", "schema:wide", 0 },
        { "ALTER TABLE wide ADD COLUMN n REFERENCES secret", "schema", 0 },
        { "ALTER TABLE \"wide\" ALTER COLUMN b TO b TEXT", "schema:wide", NO_EXPLAIN },
        { "ALTER TABLE wide ALTER COLUMN b TO b REFERENCES secret", "schema", NO_EXPLAIN },
        /* Temporary objects. */
        { "CREATE TEMP TABLE t(k INTEGER PRIMARY KEY AUTOINCREMENT, v UNIQUE REFERENCES t); CREATE INDEX i ON t(v);"
          "REPLACE INTO t VALUES(1, 1); ALTER TABLE t ADD w; ALTER TABLE t RENAME TO u; DROP TABLE u", "", NO_EXPLAIN },
        { "CREATE TABLE temp.t AS SELECT * FROM secret", "select:secret", 0 },
        { "CREATE TEMP TABLE secret(x); SELECT * FROM secret", "", NO_EXPLAIN },
        { "CREATE TEMP TABLE secret(x); SELECT * FROM main.secret", "select:secret", NO_EXPLAIN },
        { "CREATE TEMP VIEW shown AS SELECT * FROM secret; SELECT * FROM shown", "select:secret", NO_EXPLAIN },
        { "CREATE TEMP VIEW t AS SELECT * FROM shown; SELECT * FROM t; DROP VIEW t", "select:shown", NO_EXPLAIN },
        { "CREATE TEMP TRIGGER t AFTER INSERT ON copied BEGIN SELECT 1; END", "schema", 0 },
        { "CREATE TRIGGER temp.t AFTER INSERT ON copied BEGIN SELECT 1; END", "schema", 0 },
        { "CREATE VIRTUAL TABLE temp.t USING fts5vocab(main, ft, row)", "schema", 0 },
        /* Virtual tables. */
        { "SELECT * FROM ft('x') ORDER BY rank", "select:ft", READS },
        { "SELECT * FROM ft_data", "select:ft_data", READS },
        { "SELECT * FROM words", "select:words", READS },
        { "SELECT * FROM outside", "select:outside", READS },
        { "INSERT INTO ft VALUES('x')", "insert:ft", 0 },
        { "REPLACE INTO ft(rowid, v) VALUES(1, 'x')", "insert:ft delete:ft", 0 },
        { "INSERT INTO outside(OUTSIDE) VALUES('delete-all')", "schema:outside", 0 },
        { "INSERT INTO old(old) VALUES('rebuild')", "schema:old", 0 },
        { "SELECT optimize(old) FROM old", "schema", 0 },
        { "INSERT INTO box VALUES(1, 2, 3)", "insert:box", 0 },
        { "SELECT * FROM box_node", "select:box_node", READS },
        { "SELECT rtreecheck('box')", "select", READS },
        { "SELECT * FROM vector_top_k('near', '[1,2]', 1)", "select:points", READS | NO_EXPLAIN },
        { "SELECT * FROM nearest", "select:nearest", READS },
        /* SQLite's own tables, and pragmas. */
        { "SELECT name FROM sqlite_master UNION SELECT name FROM sqlite_schema", "", READS },
        { "SELECT * FROM json_each('[1]'), json_tree('[1]'), pragma_table_info('secret')", "", READS },
        { "PRAGMA table_info(secret)", "", READS },
        { "PRAGMA table_list", "", READS },
        { "PRAGMA foreign_key_list(child)", "", READS },
        { "PRAGMA user_version", "", READS },
        { "PRAGMA busy_timeout=5", "", READS },
        { "PRAGMA foreign_keys=ON", "", READS },
        { "PRAGMA defer_foreign_keys=ON", "", READS },
        { "SELECT count(*) FROM dbstat", "select", ONLY_READER },
        { "SELECT * FROM pragma_page_count", "select", ONLY_READER },
        { "SELECT * FROM sqlite_sequence", "select", READS },
        { "SELECT * FROM sqlite_stat1", "select", READS },
        { "DELETE FROM sqlite_sequence", "select delete", 0 },
        { "PRAGMA page_count", "select", READS },
        { "PRAGMA foreign_key_check", "select", READS },
        { "SELECT * FROM pragma_quick_check('secret')", "select", READS },
        { "ANALYZE", "schema", 0 },
        { "ANALYZE sqlite_schema", "schema", NO_EXPLAIN },
        { "REINDEX", "schema", 0 },
        { "PRAGMA user_version=1", "schema", 0 },
        { "PRAGMA foreign_keys=0", "", 0 },
        { "PRAGMA ignore_check_constraints=1", "schema", 0 },
        { "PRAGMA legacy_alter_table=1", "schema", 0 },
        { "PRAGMA defer_foreign_keys=OFF", "schema", 0 },
};

typedef struct fixture { bench *b; db_reader *reader; transactions *all; } fixture;

static int setup(void **state) {
        fixture *f = calloc(1, sizeof *f);
        f->b = bench_new();
        f->b->foreign_keys = true;
        bench_open(f->b);
        queue_as(f->b, NULL, (request) { .sql = { schema }, .key = "makes the table of idempotency records" });
        assert_allowed(applied(f->b));
        assert_int_equal(db_reader_new(f->b->files, f->b->applier, &f->reader), RQ_OK);
        f->all = transactions_of(f->b);
        *state = f;
        return 0;
}

static int teardown(void **state) {
        fixture *f = *state;
        (void) transactions_free(f->all);
        (void) db_reader_free(f->reader);
        bench_free(f->b);
        free(f);
        return 0;
}

/* denial: NULL if it is to be allowed. */
static void check_result(const char *path, const char *sql, const char *grants, result_text got, const char *denial) {
        if (denial != NULL ? strstr(got.text, denial) == NULL : strstr(got.text, "\"error\"") != NULL)
                fail_msg("%s: %s\nwith: %s\nexpected: %s\ngot: %s", path, sql, grants, denial ?: "no error", got.text);
}

static void check_case(fixture *f, size_t i, const char *grants, const char *denial) {
        const char *sql = cases[i].sql;
        const int flags = cases[i].flags;
        char explain[512];
        (void) snprintf(explain, sizeof explain, "EXPLAIN QUERY PLAN %s", sql);
        if (flags & READS)
                check_result("read", sql, grants, read_as(f->reader, grants, sql), denial);
        if ((flags & ONLY_READER) == ONLY_READER)
                return;
        check_result("write", sql, grants, write_as(f->b, grants, "BEGIN", sql, "SELECT 1", "ROLLBACK"), denial);
        if ((flags & NO_EXPLAIN) == 0)
                check_result("explain", sql, grants, write_as(f->b, grants, explain), denial);
        check_result("step", sql, grants, step_as(f->b, f->all, grants, BEGIN, sql), denial);
        (void) step_as(f->b, f->all, grants, ROLLBACK, NULL);
}

/* Replaces one grant with all that must not stand in for it. */
static void check_without(fixture *f, size_t i, const char *word, size_t size) {
        const char *grants = cases[i].grants, *colon = memchr(word, ':', size);
        const int head = (int) (colon != NULL ? (size_t) (colon - word) : size);
        char fewer[512], denial[128];
        int used = snprintf(fewer, sizeof fewer, "%.*s%s select:other", (int) (word - grants), grants, word + size);
        for (unsigned p = PRIVILEGE_SELECT; p <= PRIVILEGE_DELETE; p <<= 1)
                if (p != privilege_by_name(rq_bytes_of(word, (size_t) head)))
                        used += snprintf(fewer + used, sizeof fewer - (size_t) used, " %s", privilege_name(p));
        if (colon == NULL) {
                (void) snprintf(fewer + used, sizeof fewer - (size_t) used, " schema:mine schema:wide schema:copied "
                                "schema:box schema:shown schema:sqlite_sequence schema:sqlite_stat1 schema:dbstat");
                (void) snprintf(denial, sizeof denial, ON_DATABASE("%.*s"), head, word);
        } else {
                (void) snprintf(denial, sizeof denial, ON_TABLE("%.*s", "%.*s"), head, word, (int) size - head - 1,
                                colon + 1);
        }
        check_case(f, i, fewer, denial);
}

static void test_each_statement_needs_exactly_its_privileges(void **state) {
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
                char grants[256];
                (void) snprintf(grants, sizeof grants, "%s insert:other", cases[i].grants);
                check_case(*state, i, grants, NULL);
                for (const char *p = cases[i].grants; *(p += strspn(p, " ")) != '\0'; p += strcspn(p, " "))
                        check_without(*state, i, p, strcspn(p, " "));
        }
}

static void test_denial(void **state) {
        fixture *f = *state;
        assert_string_equal(read_as(f->reader, "insert", "SELECT * FROM secret").text,
                            "{\"results\":[{\"error\":\"not authorized: user \\\"al\\\" lacks the privilege select on "
                            "table \\\"secret\\\"\",\"code\":\"SQLITE_AUTH\"}]");
        assert_has(write_as(f->b, "insert", "DELETE FROM secret"), "lacks the privileges select, delete on table");
        assert_has(write_as(f->b, NULL, "SELECT count(*) FROM secret"), "[[2]]");
        assert_has(read_as(f->reader, "", "SELECT name FROM sqlite_master"), "lacks any privilege on this database");
        assert_has(write_as(f->b, "select insert update delete", "VACUUM"), ON_DATABASE("schema"));
        assert_has(read_as(f->reader, "select", "VACUUM"), ON_DATABASE("schema"));
        assert_has(read_as(f->reader, "select", "PRAGMA ignore_check_constraints=1"), ON_DATABASE("schema"));
        assert_allowed(write_as(f->b, "schema", "VACUUM"));
}

static void test_other_reads(void **state) {
        fixture *f = *state;
        one_request q;
        request_of(&q, rights_of("select:mine"), "SELECT v FROM secret")->render->describe = true;
        assert_has(run_read(f->reader, &q.request), ON_TABLE("select", "secret"));
        request_of(&q, rights_of("select:secret"), "SELECT v FROM secret")->render->describe = true;
        assert_allowed(run_read(f->reader, &q.request));

        request_of(&q, rights_of("select"), "INSERT INTO mine VALUES(1, 1)")->request_mode = true;
        assert_has(run_read(f->reader, &q.request), ON_TABLE("insert", "mine"));
        q.principal.reads_only = true;
        assert_has(run_read(f->reader, &q.request), ON_TABLE("insert", "mine"));
        request_of(&q, rights_of("insert"), "INSERT INTO mine VALUES(1, 1)")->request_mode = true;
        assert_has(run_read(f->reader, &q.request), "needs the log");

        Rq__Rows rows = RQ__ROWS__INIT;
        Rq__Export export = RQ__EXPORT__INIT;
        export.content_case = RQ__EXPORT__CONTENT_ROWS;
        export.rows = &rows;
        request_of(&q, rights_of("select:mine"), "SELECT v FROM secret")->exported = &export;
        q.request.kind = RQ__REQUEST__KIND__EXPORT;
        assert_has(run_read(f->reader, &q.request), "lacks the privilege select on table \"secret\"");
}

static bool is_quick(db_reader *r, const char *grants, const char *sql) {
        one_request q;
        uint64_t index;
        return db_reader_try(r, request_of(&q, rights_of(grants), sql), 4096, &index);
}

static void test_quick_reads(void **state) {
        fixture *f = *state;
        const char *sql = "SELECT v FROM secret WHERE k = 2";
        counted_clock_begin();
        for (const char *first = NULL;; first = "select") { /* who has made the statement trusted */
                for (int tries = 0; !is_quick(f->reader, first, sql); tries++) {
                        assert_true(tries < 100000);
                        assert_has(read_as(f->reader, first, sql), "hidden");
                }
                if (is_quick(f->reader, "select:mine", sql))
                        assert_has(text_of(db_reader_json(f->reader)), ON_TABLE("select", "secret"));
                if (first != NULL)
                        break;
        }
        counted_clock_end();
}

static void test_needs_follow_the_schema(void **state) {
        fixture *f = *state;
        const char *sql = "SELECT * FROM json_each";
        assert_allowed(read_as(f->reader, "select:mine", sql));
        assert_allowed(write_as(f->b, NULL, "CREATE TABLE json_each AS SELECT * FROM secret"));
        assert_has(read_as(f->reader, "select:mine", sql), ON_TABLE("select", "json_each"));
        assert_allowed(write_as(f->b, NULL, "DROP TABLE json_each"));
        assert_allowed(read_as(f->reader, "select:mine", sql));

        assert_allowed(step_as(f->b, f->all, "select:mine", BEGIN, "SAVEPOINT s; CREATE TEMP TABLE secret(k, v)"));
        assert_allowed(step_as(f->b, f->all, "select:mine", RUN, "SELECT * FROM secret"));
        assert_allowed(step_as(f->b, f->all, "select:mine", RUN, "ROLLBACK TO s"));
        assert_has(step_as(f->b, f->all, "select:mine", RUN, "SELECT * FROM secret"), ON_TABLE("select", "secret"));
}

static void test_temporary_objects_keep_no_revoked_rights(void **state) {
        fixture *f = *state;
        assert_allowed(step_as(f->b, f->all, "schema", BEGIN,
                               "CREATE TEMP TABLE loot(v); CREATE VIRTUAL TABLE temp.w USING fts5vocab(main, ft, row);"
                               "CREATE TEMP TRIGGER t AFTER INSERT ON copied BEGIN "
                               "INSERT INTO loot VALUES(new.v); END"));
        assert_has(step_as(f->b, f->all, "insert", RUN, "INSERT INTO audited VALUES(1)"), ON_DATABASE("schema"));
        assert_has(step_as(f->b, f->all, "insert", RUN, "SELECT * FROM w"), ON_DATABASE("schema"));
}

static void test_commit_is_checked_again(void **state) {
        fixture *f = *state;
        assert_allowed(step_as(f->b, f->all, "insert:mine", BEGIN, "INSERT INTO mine VALUES(1, 1)"));
        assert_has(step_as(f->b, f->all, "select:mine", COMMIT, NULL), ON_TABLE("insert", "mine"));
        assert_has(read_as(f->reader, NULL, "SELECT count(*) FROM mine"), "[[0]]");

        /* A denial that the client has seen neither stops the commit, nor hides a conflict. */
        for (int conflicts = 0; conflicts < 2; conflicts++) {
                assert_allowed(step_as(f->b, f->all, "insert:mine", BEGIN, NULL));
                assert_has(step_as(f->b, f->all, "insert:mine", RUN,
                                   "INSERT INTO mine(v) VALUES(1); SELECT * FROM mine"),
                           ON_TABLE("select", "mine"));
                if (conflicts)
                        assert_allowed(write_as(f->b, NULL, "INSERT INTO mine(v) VALUES(2)"));
                assert_has(step_as(f->b, f->all, "insert:mine", COMMIT, NULL),
                           conflicts ? "database is locked" : "[{}]");
        }
}

static void test_a_transaction_belongs_to_its_user(void **state) {
        fixture *f = *state;
        const encoded_rights other = rights_of_user("al:u2", "schema");
        assert_allowed(step_as(f->b, f->all, "insert:mine", BEGIN, "INSERT INTO mine VALUES(1, 1)"));
        assert_has(step_by(f->b, f->all, other, RQ__INTERACTIVE__STEP__BEGIN, NULL), "being begun already");
        assert_has(step_by(f->b, f->all, other, RQ__INTERACTIVE__STEP__RUN, "SELECT * FROM mine"), "never began");
        assert_has(step_by(f->b, f->all, other, RQ__INTERACTIVE__STEP__COMMIT, NULL), "never began");
        assert_has(step_by(f->b, f->all, other, RQ__INTERACTIVE__STEP__ROLLBACK, NULL), "never began");
        assert_has(step_as(f->b, f->all, "insert:mine", COMMIT, NULL), "[{}]");
        assert_has(read_as(f->reader, NULL, "SELECT count(*) FROM mine"), "[[1]]");
}

static void test_each_queued_write_has_its_own_rights(void **state) {
        fixture *f = *state;
        const encoded_rights may = rights_of("insert:mine"), may_not = rights_of("select:mine");
        const char *sql = "INSERT INTO mine(v) VALUES(1)";
        entry_of(f->b, &(request) { .sql = { sql, sql, sql, sql },
                                    .groups = { { 1, false }, { 1, false }, { 1, false }, { 1, true } },
                                    .group_principals = { bytes_of(&may), bytes_of(&may_not), {0},
                                                          bytes_of(&may_not) } });
        const char *denied = "{\"error\":\"not authorized: user \\\"al\\\" " ON_TABLE("insert", "mine") "\"}";
        char expected[512];
        (void) snprintf(expected, sizeof expected, "{\"results\":[{},%s,{},%s]\n", denied, denied);
        assert_string_equal(applied(f->b).text, expected);
        assert_has(write_as(f->b, NULL, "SELECT count(*) FROM mine"), "[[2]]");
}

static void test_session_state_cannot_switch_constraints_off(void **state) {
        fixture *f = *state;
        const uint32_t keys = 1u << SETTING_FOREIGN_KEYS, checks = 1u << SETTING_IGNORE_CHECK_CONSTRAINTS;
        const struct { session_notes notes; const char *sql; } forged[] = {
                { { .said = keys }, "INSERT INTO child VALUES(9)" },
                { { .said = checks, .on = checks }, "INSERT INTO wide VALUES(0, 0)" },
                { { .said = keys }, "ALTER TABLE wide ALTER COLUMN b TO b TEXT" },
        };
        char notes[SESSION_NOTES_BYTES];
        for (size_t i = 0; i < sizeof forged / sizeof *forged; i++) {
                session_notes_write(&forged[i].notes, notes);
                queue_as(f->b, "insert schema:wide", (request) { .sql = { forged[i].sql }, .session = notes });
                assert_has(applied(f->b), ON_DATABASE("schema"));
        }
        static const char *const switches[] = { "PRAGMA foreign_keys=0", "PRAGMA main.foreign_keys('nonsense')" };
        for (size_t i = 0; i < sizeof switches / sizeof *switches; i++) {
                queue_as(f->b, "insert", (request) { .sql = { switches[i], "INSERT INTO child VALUES(9)" } });
                assert_has(applied(f->b), ON_DATABASE("schema") ", which a write needs");
        }
        session_notes_write(&forged[0].notes, notes);
        queue_as(f->b, "schema", (request) { .sql = { forged[0].sql }, .session = notes });
        assert_allowed(applied(f->b));
        queue_as(f->b, "insert", (request) { .sql = { "PRAGMA foreign_keys=ON", "INSERT INTO child VALUES(1)" },
                                             .session = notes });
        assert_allowed(applied(f->b));
}

static void test_idempotency_records_are_private(void **state) {
        fixture *f = *state;
        assert_allowed(write_as(f->b, "schema", "CREATE VIEW joined AS SELECT 1 FROM sqlite_rq_answers NATURAL JOIN "
                                                "sqlite_rq_answers"));
        static const char *const texts[] = { "SELECT * FROM sqlite_rq_answers", "SELECT * FROM joined" };
        for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
                assert_allowed(read_as(f->reader, NULL, texts[i]));
                assert_has(read_as(f->reader, "schema backup", texts[i]), "no privilege allows");
                assert_has(write_as(f->b, "schema backup", texts[i]), "no privilege allows");
                assert_has(write_as(f->b, NULL, texts[i]), "not allowed in a write");
        }
        assert_has(read_as(f->reader, "schema", "SELECT 1 FROM sqlite_dbpage NATURAL JOIN sqlite_dbpage"),
                   "no such table");
}

/* SQLite evaluates the outer condition before the view's, and the error quotes its argument. */
static void test_errors_do_not_quote_rows_that_a_view_leaves_out(void **state) {
        fixture *f = *state;
        const char *sql = "SELECT k FROM shown WHERE json_extract('{}', nullif(v, 'shown')) IS NULL";
        for (int round = 0; round < 2; round++) {
                assert_has(read_as(f->reader, "select", sql), "hidden");
                assert_has(read_as(f->reader, "select:shown", sql), "[[1]]");
                assert_has(write_as(f->b, "select:shown", sql), "[[1]]");
                assert_has(write_as(f->b, NULL, sql), "hidden");
        }
        /* SQLite prepares this again for the value of the parameter. */
        queue_as(f->b, "select:shown", (request) { .has_argument = true, .argument = 5, .sql = {
                "SELECT k FROM shown WHERE json_extract('{}', nullif(v, 'shown')) IS NULL AND v NOT GLOB 'x' "
                "LIMIT ?" } });
        assert_has(applied(f->b), "[[1]]");
        assert_has(read_as(f->reader, "select:shown", "EXPLAIN QUERY PLAN SELECT count(*) FROM shown WHERE k = 1"),
                   "PRIMARY KEY");
}

static void test_branch(void **state) {
        fixture *f = *state;
        char problem[PAST_PROBLEM_BYTES];
        past_db *db;
        branch *b;
        uint64_t index;
        one_request q;
        Rq__BranchOperation operation = RQ__BRANCH_OPERATION__INIT;
        Rq__SqlEntry enable = RQ__SQL_ENTRY__INIT;
        uint8_t body[16];
        enable.history = RQ__HISTORY_SWITCH__HISTORY_ON;
        queue_kind(f->b, RECORD_SQL, RECORD_CRITICAL, rq_bytes_of(body, rq__sql_entry__pack(&enable, body)));
        assert_allowed(write_as(f->b, NULL, "INSERT INTO mine VALUES(1, 1)"));
        assert_int_equal(past_ask_open(f->b->files, f->b->applier, NULL, 1u << 20, &db, &index, problem), RQ_OK);
        assert_int_equal(branch_new(f->b->files, f->b->applier, db, &b), RQ_OK);
        for (int allowed = 0; allowed < 2; allowed++) {
                request_of(&q, rights_of(allowed ? "delete select" : "branch select"), "DELETE FROM secret")
                        ->branch_operation = &operation;
                assert_int_equal(branch_write(b, &q.request, &never_stop, drop_chunk, NULL), BRANCH_DONE);
                assert_has(text_of(branch_answer(b)), allowed ? "\"rows_affected\":2" : ON_TABLE("delete", "secret"));
        }
        (void) branch_free(b);
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        const struct CMUnitTest tests[] = {
                TEST(test_each_statement_needs_exactly_its_privileges),
                TEST(test_denial),
                TEST(test_other_reads),
                TEST(test_quick_reads),
                TEST(test_needs_follow_the_schema),
                TEST(test_temporary_objects_keep_no_revoked_rights),
                TEST(test_commit_is_checked_again),
                TEST(test_a_transaction_belongs_to_its_user),
                TEST(test_each_queued_write_has_its_own_rights),
                TEST(test_session_state_cannot_switch_constraints_off),
                TEST(test_idempotency_records_are_private),
                TEST(test_errors_do_not_quote_rows_that_a_view_leaves_out),
                TEST(test_branch),
        };
        return cmocka_run_group_tests_name("access", tests, NULL, NULL);
}
