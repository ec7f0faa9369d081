/* SQL of any size, as a whole or not at all: what is done, what is refused, what a
 * failure of the machine is, and that nothing of a load's rights outlives it. */
#include "store_test.h"

#include <errno.h>
#include <string.h>

#include "base/rng.h"
#include "disk/database_file.h"
#include "load/sql_load.h"
#include "seed.h"
#include "sqlite/sqlite_memory.h"

typedef struct bed {
        place *p;
        files_io io;
        int wal_fd;
        bool disk_full;
        obstacle obstacle;
        entry_context context;
        sql_load_outcome outcome;
        uint64_t step_budget;
} bed;

static int bed_open_file(void *context, int folder_fd, const char *name, int flags) {
        bed *b = context;
        int fd = files_io_kernel.open(NULL, folder_fd, name, flags);
        if (strcmp(name, DATABASE_WAL_NAME) == 0)
                b->wal_fd = fd;
        return fd;
}

static ssize_t bed_pwrite(void *context, int fd, const void *data, size_t size, off_t offset) {
        const bed *b = context;
        if (b->disk_full && fd == b->wal_fd) {
                errno = ENOSPC;
                return -1;
        }
        return files_io_kernel.pwrite(NULL, fd, data, size, offset);
}

static void bed_open(bed *b) {
        *b = (bed) { .io = files_io_kernel, .wal_fd = -1 };
        b->io.context = b;
        b->io.open = bed_open_file;
        b->io.pwrite = bed_pwrite;
        b->p = place_new();
        b->p->options.foreign_keys = true;
        b->p->options.io = &b->io;
        place_open(b->p);
        sql(b->p->writer, "PRAGMA foreign_keys=ON");
        const entry_options options = { .spill_dir_fd = b->p->folder_fd };
        assert_int_equal(obstacle_open(&b->obstacle, &b->io, b->p->folder_fd, NULL, 0, 0), RQ_OK);
        assert_int_equal(entry_context_init(&b->context, b->p->writer, b->p->files, &b->obstacle, &options), RQ_OK);
        entry_set_level(&b->context, SQL_RULES_0_2);
        entry_set_foreign_keys(&b->context, true);
}

static void bed_close(bed *b) {
        entry_context_done(&b->context);
        place_free(b->p);
}

static int fd_of(const char *text, size_t size) {
        char path[] = "/tmp/rq-test-sql-load-XXXXXX";
        int fd = mkostemp(path, O_CLOEXEC);
        assert_true(fd >= 0);
        (void) unlink(path);
        assert_int_equal(write(fd, text, size), size);
        return fd;
}

static rq_err load_bytes(bed *b, const char *text, size_t size) {
        const record_header header = {
                .index = 1, .clock_us = 1767225600000000u, .seed = 5, .step_budget = b->step_budget
        };
        int fd = fd_of(text, size);
        rq_err r = sql_load_run(&b->context, &header, fd, 0, &(load_demands) {0}, b->context.json, &b->outcome);
        (void) close(fd);
        assert_true(sqlite3_get_autocommit(b->p->writer));
        return r;
}

static void takes(bed *b, const char *text) {
        assert_int_equal(load_bytes(b, text, strlen(text)), RQ_OK);
        assert_string_equal(b->outcome.problem, "");
}

static void refuses(bed *b, const char *text, const char *expected) {
        assert_int_equal(load_bytes(b, text, strlen(text)), RQ_OK);
        if (strstr(b->outcome.problem, expected) == NULL)
                fail_msg("\"%s\", not \"%s\"", b->outcome.problem, expected);
        assert_false(b->outcome.is_of_file);
}

/* No statement is to blame, but the file. */
static void refuses_file(bed *b, const char *text, const char *expected) {
        assert_int_equal(load_bytes(b, text, strlen(text)), RQ_OK);
        assert_string_equal(b->outcome.problem, expected);
        assert_true(b->outcome.is_of_file);
}

static int64_t tables(bed *b) {
        return number(b->p->writer, "SELECT count(*) FROM sqlite_schema WHERE type = 'table'");
}

static void test_all_of_it(void **state) {
        bed b;
        (void) state;
        bed_open(&b);
        takes(&b,
              "CREATE TABLE t(id INTEGER PRIMARY KEY, v DEFAULT (random()));\nINSERT INTO t(id) VALUES(1),(2); -- ;\n"
              "/* ; */ INSERT INTO t(v) VALUES('a;b'); UPDATE t SET v = 'x' WHERE id < 3");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t"), 3);
        rq_bytes json = json_bytes(b.context.json);
        assert_non_null(memmem(json.data, json.size, "\"rows_affected\":2", 17));
        bed_close(&b);
}

/* The same text, record and database come to the same. */
static void test_it_is_a_function_of_the_record(void **state) {
        static const char text[] =
                "CREATE TABLE t(a, b, c); INSERT INTO t SELECT random(), randomblob(9), CURRENT_TIMESTAMP; INSERT INTO "
                "t SELECT changes(), total_changes(), last_insert_rowid()";
        int64_t sums[2];
        uint64_t hashes[2];
        (void) state;
        for (int i = 0; i < 2; i++) {
                bed b;
                bed_open(&b);
                takes(&b, text);
                sums[i] = number(
                        b.p->writer,
                        "SELECT sum(a % 1000000) + sum(length(hex(b))) FROM t WHERE rowid > 0 AND c IS NOT NULL");
                hashes[i] = b.outcome.hash;
                assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t WHERE c = '2026-01-01 00:00:00'"), 1);
                bed_close(&b);
        }
        assert_true(sums[0] == sums[1] && hashes[0] == hashes[1]);
}

/* However the pieces fall in which the text is read. */
static void test_a_statement_of_64_mib(void **state) {
        static const char head[] = "CREATE TABLE t(x);INSERT INTO t VALUES('", tail[] = "');";
        (void) state;
        bed b;
        bed_open(&b);
        /* From the first table on: what is before a statement's end belongs to it. */
        const size_t insert = sizeof head - 1 - strlen("CREATE TABLE t(x);") + sizeof tail - 1;
        for (size_t more = SHORT_OR(1, 0); more < 2; more++) {
                const size_t letters = SQL_LOAD_STATEMENT_BYTES_MAX - insert + more,
                             size = sizeof head - 1 + letters + sizeof tail - 1;
                char *text = malloc(size);
                assert_non_null(text);
                memcpy(text, head, sizeof head - 1);
                memset(text + sizeof head - 1, 'a', letters);
                memcpy(text + sizeof head - 1 + letters, tail, sizeof tail - 1);
                assert_int_equal(load_bytes(&b, text, size), RQ_OK);
                assert_string_equal(b.outcome.problem, more > 0 ? "a statement of the load is larger than the limit of "
                                                                  "64 MiB: export it with fewer rows for each INSERT"
                                                                : "");
                free(text);
                if (more == 0)
                        takes(&b, "DROP TABLE t");
        }
        assert_int_equal(tables(&b), 0);
        bed_close(&b);
}

static void test_or_nothing(void **state) {
        bed b;
        (void) state;
        bed_open(&b);
        refuses(&b, "CREATE TABLE t(x UNIQUE); INSERT INTO t VALUES(1); INSERT INTO t VALUES(1); CREATE TABLE u(x)",
                "UNIQUE constraint failed: t.x");
        refuses(&b, "CREATE TABLE t(x); SELECT nobody", "no such column: nobody");
        refuses(&b, "CREATE TABLE t(x); nonsense", "near \"nonsense\": syntax error");
        refuses(&b, "CREATE TABLE t(x); RELEASE a", "no such savepoint: a");
        refuses(&b, "CREATE TABLE t(x); VACUUM; CREATE TABLE u(x)",
                "VACUUM is not available in a load, which is one transaction: send it to /db/execute afterwards");
        refuses(&b, "CREATE TABLE t(x); VACUUM INTO 'f'",
                "VACUUM INTO is not available: a client has no files, use /db/backup?vacuum");
        refuses(&b, "CREATE TABLE t(x UNIQUE); INSERT INTO t VALUES(1); INSERT OR ROLLBACK INTO t VALUES(1)",
                "UNIQUE constraint failed: t.x");
        b.context.functions.rowid_max_refused = true; /* as in entries of version 0.1 */
        refuses(&b, "CREATE TABLE t(x); INSERT INTO t(rowid) VALUES(9223372036854775807)",
                "rowid 9223372036854775807 needs a table with AUTOINCREMENT: ids after it would be random");
        static const char with_nul[] = "CREATE TABLE t(x);\0CREATE TABLE u(x);";
        assert_int_equal(load_bytes(&b, with_nul, sizeof with_nul - 1), RQ_OK);
        assert_non_null(strstr(b.outcome.problem, "line 1: the text has a NUL byte"));
        assert_int_equal(tables(&b), 0);
        takes(&b, "CREATE TABLE t(x)"); /* and nothing is left that would be in the way */
        bed_close(&b);
}

/* Who forgets the parameter is told of it, and nobody else. */
static void test_csv_without_a_table(void **state) {
        static const char hint[] = " (if the file is CSV, name the table that it is for: ?table=NAME), in: ";
        static const char *const texts[] = { "id,name\n1,O'Neil\n", "Report 2026;;\nid;name;at\n",
                                             "\n\"id\",\"name\"\n" };
        bed b;
        (void) state;
        bed_open(&b);
        for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
                refuses(&b, texts[i], hint);
        refuses(&b, "SELECT 1 +;", "syntax error, in: ");
        refuses(&b, "SELECT 1;\nid,name", "syntax error, in: ");
        bed_close(&b);
}

static void test_what_dumps_begin_and_end_with(void **state) {
        bed b;
        (void) state;
        bed_open(&b);
        takes(&b, "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE c(p REFERENCES p(id));\nINSERT INTO c "
                  "VALUES(1);\n"
                  "CREATE TABLE p(id INTEGER PRIMARY KEY);\nINSERT INTO p VALUES(1);\nCOMMIT;\n");
        assert_int_equal(tables(&b), 2);
        assert_int_equal(number(b.p->writer, "PRAGMA foreign_keys"), 1); /* enforced again */
        refuses(&b, "INSERT INTO c VALUES(2)", "FOREIGN KEY constraint failed");
        refuses(&b, "DELETE FROM p; COMMIT", "FOREIGN KEY constraint failed");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM c JOIN p ON p = id"), 1);
        bed_close(&b);
}

static void test_where_it_failed(void **state) {
        static const char text[] = "CREATE TABLE t(x UNIQUE);\n-- two\nINSERT INTO t VALUES(1),\n  (2);\n\n";
        static const struct { const char *more, *expected;
        } cases[] = {
                { "INSERT INTO t\nVALUES(2);", "line 6: UNIQUE constraint failed: t.x, in: INSERT INTO t VALUES(2);" },
                { "/* a comment */\nINSERT INTO t\nVALUES(3, nobody);",
                  "line 8: no such column: nobody, in: INSERT INTO t VALUES(3, nobody);" },
                { "SELECT  'ä23456789 123456789 123456789 123456789 123456789 123456789 123456789ö', 1 +;",
                  "line 6: near \";\": syntax error, in: SELECT  'ä23456789 123456789 123456789 123456789 123456789 "
                  "123456789 123456789..." },
        };
        bed b;
        (void) state;
        bed_open(&b);
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                char all[400];
                (void) snprintf(all, sizeof all, "%s%s", text, cases[i].more);
                assert_int_equal(load_bytes(&b, all, strlen(all)), RQ_OK);
                assert_string_equal(b.outcome.problem, cases[i].expected);
        }
        bed_close(&b);
}

/* A full disk or a broken copy leaves part of a dump: none of it is loaded. */
static void test_a_dump_that_is_cut_off(void **state) {
        static const char dump[] = "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE t(x);\nINSERT INTO t "
                                   "VALUES('a;b');\nCOMMIT;";
        static const char expected[] = "the file is cut off: line 2 begins a transaction, and its COMMIT is missing";
        const size_t begun = (size_t) (strstr(dump, "BEGIN") - dump) + 6,
                     whole = (size_t) (strstr(dump, "COMMIT") - dump) + 6;
        bed b;
        (void) state;
        bed_open(&b);
        for (size_t size = begun; size < whole; size++) {
                char text[sizeof dump];
                (void) snprintf(text, sizeof text, "%.*s", (int) size, dump);
                refuses_file(&b, text, expected);
        }
        refuses_file(&b, "", "there is no statement in the file");
        refuses_file(&b, " -- nothing\n/* came; */;", "there is no statement in the file");
        refuses_file(&b, "BEGIN;\nCREATE TABLE t(x);\nROLLBACK; -- due to errors",
                     "line 3 is a ROLLBACK, with which sqlite3 ends the dump of a damaged database. "
                     "Use its .recover command");
        assert_int_equal(tables(&b), 0);
        takes(&b, "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCOMMIT;\n"); /* of an empty database */
        takes(&b, "BEGIN; CREATE TABLE t(x); COMMIT");
        takes(&b, "SAVEPOINT a; CREATE TABLE u(x); ROLLBACK TO a; INSERT INTO t VALUES(1); RELEASE a;");
        assert_int_equal(tables(&b), 1);
        bed_close(&b);
}

/* As sqlite3 writes them, before and after a VACUUM: the table's row stands before, or behind, the tables that it keeps
 * its content in. */
/* Files with a byte order mark each, joined by cat: SQLite takes the mark for a blank. */
static void test_dumps_that_were_joined(void **state) {
        static const char *const dumps[] = {
                "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE %s(v);\n"
                "INSERT INTO %s VALUES('\uFEFFa');\nCOMMIT;\n",
                "BEGIN;\nCREATE TABLE %s(v);\nINSERT INTO %s VALUES('\uFEFFa');\nCOMMIT;\n",
                "-- tables\nCREATE TABLE %s(v);\nINSERT INTO %s VALUES('\uFEFFa');\n",
        };
        bed b;
        (void) state;
        bed_open(&b);
        for (size_t i = 0; i < sizeof dumps / sizeof dumps[0]; i++) {
                char text[1024] = "", name[8];
                for (size_t k = 0; k < 3; k++) {
                        (void) snprintf(name, sizeof name, "t%zu%zu", i, k);
                        strcat(text, "\uFEFF");
                        const size_t size = strlen(text);
                        (void) snprintf(text + size, sizeof text - size, dumps[(i + k) % 3], name, name);
                }
                strcat(text, "\uFEFF"); /* an empty file */
                takes(&b, text);
                assert_int_equal(number(b.p->writer, "SELECT count(*) FROM sqlite_schema"), 3 * (i + 1));
        }
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t00, t12, t21 WHERE t12.v = t21.v"), 1);
        assert_int_equal(number(b.p->writer, "SELECT length(v) FROM t11"), 2);
        refuses_file(&b, "\uFEFFBEGIN;\nSELECT 1;\nCOMMIT;\n\uFEFFBEGIN;\nSELECT 1;\n",
                     "the file is cut off: line 4 begins a transaction, and its COMMIT is missing");
        bed_close(&b);
}

/* Without BEGIN nothing else tells that there was more. */
static void test_a_file_that_ends_in_a_comment(void **state) {
        static const char *const cut[] = { "CREATE TABLE t(v);\n/* rows ", "CREATE TABLE t(v);\n/*",
                                             "SELECT 1;\nSELECT 2 /* ; * /",
                                             "SELECT 1; -- /*\nSELECT '/*', \"*/\" /* both */ /*/ " };
        bed b;
        (void) state;
        bed_open(&b);
        for (size_t i = 0; i < sizeof cut / sizeof cut[0]; i++)
                refuses_file(&b, cut[i], "the file is cut off: line 2 begins a comment, and its */ is missing");
        assert_int_equal(tables(&b), 0);
        takes(&b, "CREATE TABLE t(v);\n/* rows */ -- /* none");
        takes(&b, "INSERT INTO t VALUES('/*')");
        bed_close(&b);
}

static void test_virtual_tables_of_a_dump(void **state) {
        static const char row[] = "PRAGMA writable_schema=ON;INSERT INTO "
                                  "sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','f''s','f''s',0,"
                                  "'CREATE VIRTUAL TABLE \"f''s\" USING fts5(x)');\n";
        static const char own[] =
                "CREATE TABLE IF NOT EXISTS \"f's_data\"(id INTEGER PRIMARY KEY, block BLOB);\n"
                "INSERT INTO \"f's_data\" "
                "VALUES(1,X'0101'),(10,X'000000000101010001010101'),(137438953473,X'0000000D0530776F726401020204');\n"
                "CREATE TABLE IF NOT EXISTS \"f's_idx\"(segid, term, pgno, PRIMARY KEY(segid, term)) WITHOUT "
                "ROWID;\nINSERT INTO \"f's_idx\" VALUES(1,X'',2);\n"
                "CREATE TABLE IF NOT EXISTS \"f's_content\"(id INTEGER PRIMARY KEY, c0);\nINSERT INTO \"f's_content\" "
                "VALUES(1,'word');\n"
                "CREATE TABLE IF NOT EXISTS \"f's_docsize\"(id INTEGER PRIMARY KEY, sz BLOB);\nINSERT INTO "
                "\"f's_docsize\" VALUES(1,X'01');\n"
                "CREATE TABLE IF NOT EXISTS \"f's_config\"(k PRIMARY KEY, v) WITHOUT ROWID;\nINSERT INTO "
                "\"f's_config\" VALUES('version',4);\n";
        (void) state;
        for (int i = 0; i < 2; i++) {
                char text[2000];
                bed b;
                bed_open(&b);
                (void) snprintf(text, sizeof text, "BEGIN;%s%sPRAGMA writable_schema=OFF;COMMIT;", i == 0 ? row : own,
                                i == 0 ? own : row);
                takes(&b, text);
                assert_int_equal(number(b.p->writer, "SELECT count(*) FROM \"f's\" WHERE \"f's\" MATCH 'word'"), 1);
                takes(&b, "INSERT INTO \"f's\" VALUES('a word')");
                assert_int_equal(number(b.p->writer, "SELECT count(*) FROM \"f's\" WHERE \"f's\" MATCH 'word'"), 2);
                bed_close(&b);
        }
        bed b;
        bed_open(&b);
        refuses(&b, row, "vtable constructor failed");
        refuses(&b, "INSERT INTO sqlite_master VALUES('table','a','a',0,'CREATE VIRTUAL TABLE b USING fts5(x)')",
                "differs from the table");
        refuses(&b, "INSERT INTO sqlite_master VALUES('table','a','a',0,'CREATE VIRTUAL TABLE a USING csv(x)')", "csv");
        refuses(&b,
                "INSERT INTO sqlite_master VALUES('table','main','main',0,'CREATE VIRTUAL TABLE main.a USING fts5(x)')",
                "malformed database schema");
        refuses(&b,
                "INSERT INTO sqlite_master VALUES('table','temp','temp',0,'CREATE VIRTUAL TABLE temp.a USING fts5(x)')",
                "malformed database schema");
        refuses(&b,
                "INSERT INTO sqlite_master VALUES('table','if','if',0,'CREATE VIRTUAL TABLE if NOT EXISTS a USING "
                "fts5(x)')",
                "malformed database schema");
        refuses(&b,
                "CREATE TABLE a(x); INSERT INTO sqlite_master VALUES('table','a','a',0,'CREATE VIRTUAL TABLE a USING "
                "fts5(x)')",
                "already exists");
        refuses(&b, "PRAGMA writable_schema=ON; INSERT INTO sqlite_master VALUES('view','a','a',0,'nonsense')",
                "may not be modified");
        assert_int_equal(tables(&b), 0);
        bed_close(&b);
}

static void test_what_else_dumps_hold(void **state) {
        bed b;
        (void) state;
        bed_open(&b);
        takes(&b,
              "PRAGMA encoding='UTF-8'; PRAGMA main.page_size = 4096; PRAGMA journal_mode=WAL; PRAGMA user_version=7;"
              "DELETE FROM \"sqlite_sequence\"; CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq); INSERT INTO "
              "sqlite_sequence VALUES('t', 9);"
              "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, state CHECK(state IN (\"open\", \"shut\")));"
              "INSERT INTO t(state) VALUES(\"open\"); CREATE INDEX i ON t(state);"
              "INSERT INTO sqlite_stat1 VALUES('t','i','1 1'); INSERT INTO sqlite_stat3 VALUES('t','i',1,1,1,X'00');");
        assert_int_equal(number(b.p->writer, "SELECT id FROM t WHERE state = 'open'"), 10);
        assert_int_equal(number(b.p->writer, "PRAGMA user_version"), 7);
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM sqlite_stat1"), 1);
        bed_close(&b);
}

/* A table makes room for a new one of its name: what refers to it must find that one. */
static void test_settings_hold_for_the_load(void **state) {
        bed b;
        (void) state;
        bed_open(&b);
        takes(&b, "CREATE TABLE shelf(id INTEGER PRIMARY KEY, label); INSERT INTO shelf VALUES(1, 'a'), (2, 'b');"
                  "CREATE TABLE book(shelf REFERENCES shelf(id)); INSERT INTO book VALUES(2);"
                  "CREATE VIEW named AS SELECT label FROM shelf;");
        takes(&b, "PRAGMA legacy_alter_table=ON;\nALTER TABLE shelf RENAME TO old;\n"
                  "CREATE TABLE shelf(id INTEGER PRIMARY KEY, label CHECK(label <> 'x'));\n"
                  "INSERT INTO shelf SELECT * FROM old;\nDROP TABLE old;\n");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM named"), 2);
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM pragma_foreign_key_list('book') "
                                             "WHERE \"table\" = 'shelf'"),
                         1);
        takes(&b, "CREATE TABLE gone(label);"
                  "CREATE TRIGGER g AFTER DELETE ON shelf BEGIN INSERT INTO gone VALUES(old.label); END;"
                  "PRAGMA recursive_triggers=ON; REPLACE INTO shelf VALUES(1, 'c');"
                  "PRAGMA recursive_triggers=OFF; REPLACE INTO shelf VALUES(1, 'd');"
                  "PRAGMA ignore_check_constraints=ON; INSERT INTO shelf VALUES(3, 'x');");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM gone"), 1);
        refuses(&b, "INSERT INTO shelf VALUES(4, 'x')", "CHECK constraint failed");
        refuses(&b, "PRAGMA ignore_check_constraints=ON; INSERT INTO shelf VALUES(4, 'x'); nonsense", "syntax error");
        refuses(&b, "INSERT INTO shelf VALUES(4, 'x')", "CHECK constraint failed"); /* nor after a failure */
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM shelf"), 3);
        bed_close(&b);
}

/* Nobody gives them a value: NULL would take the place of what was meant. */
static void test_parameters_are_refused(void **state) {
        static const struct { const char *text, *expected; } cases[] = {
                { "INSERT INTO t VALUES('home'),\n ('?'), /* $no */\n ($HOME);",
                  "line 4: the parameter $HOME has no " },
                { "INSERT INTO t VALUES(:name)", "line 2: the parameter :name has no " },
                { "INSERT INTO t VALUES(1); UPDATE t SET v = @v", "line 2: the parameter @v has no " },
                { "INSERT INTO t VALUES(?), (?)", "line 2: the parameter ? has no " },
                { "INSERT INTO t VALUES(?12)", "line 2: the parameter ?12 has no " },
                { "INSERT INTO t VALUES(#v)", "line 2: the parameter #v has no " },
        };
        bed b;
        (void) state;
        bed_open(&b);
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                char text[200];
                (void) snprintf(text, sizeof text, "CREATE TABLE t(v);\n%s", cases[i].text);
                refuses(&b, text, cases[i].expected);
        }
        assert_int_equal(tables(&b), 0);
        takes(&b, "CREATE TABLE t(a$b); INSERT INTO t VALUES('$HOME'), (':a?'), (\"@v\"); SELECT a$b FROM t -- ?");
        assert_int_equal(number(b.p->writer, "SELECT count(a$b) FROM t"), 3);
        bed_close(&b);
}

/* Version 0.6 skipped the statement after a missing semicolon, and split a trigger after a byte order mark. */
static void test_statements_end_as_in_sqlite(void **state) {
        static const char *const hiding[] = { "BEGIN\nDROP TABLE t; COMMIT;", "BEGIN; COMMIT\nDROP TABLE t;",
                                              "PRAGMA foreign_keys=OFF\nDROP TABLE t;" };
        static const char trigger[] = "SELECT 1;\xef\xbb\xbf" "CREATE TRIGGER a AFTER INSERT ON t BEGIN SELECT 1; END;";
        bed b;
        (void) state;
        bed_open(&b);
        takes(&b, "CREATE TABLE t(x);");
        for (size_t i = 0; i < sizeof hiding / sizeof hiding[0]; i++) {
                entry_set_level(&b.context, SQL_RULES_0_6);
                takes(&b, hiding[i]);
                entry_set_level(&b.context, SQL_RULES_0_7);
                refuses(&b, hiding[i], "near \"DROP\": syntax error");
        }
        assert_int_equal(tables(&b), 1);
        entry_set_level(&b.context, SQL_RULES_0_6);
        refuses(&b, trigger, "incomplete input");
        entry_set_level(&b.context, SQL_RULES_0_7);
        takes(&b, trigger);
        bed_close(&b);
}

/* What is in logs of version 0.1 comes to the same as there. */
static void test_by_the_rules_of_old(void **state) {
        bed b;
        (void) state;
        bed_open(&b);
        entry_set_level(&b.context, SQL_RULES_0_2 - 1);
        takes(&b, "-- nothing");
        takes(&b, "BEGIN; CREATE TABLE t(x);");
        refuses(&b, "SAVEPOINT a", "SAVEPOINT and RELEASE are not available");
        refuses(&b, "PRAGMA page_size=4096", "PRAGMA page_size can't be set");
        refuses(&b, "PRAGMA writable_schema=ON", "writable_schema");
        refuses(&b, "PRAGMA legacy_alter_table=ON", "PRAGMA legacy_alter_table is not available");
        takes(&b, "INSERT INTO t VALUES(?)");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t WHERE x IS NULL"), 1);
        assert_int_equal(tables(&b), 1);
        bed_close(&b);
}

/* The tables of a full-text table can be written by the load, and by nobody after it. */
static void test_its_rights_end_with_it(void **state) {
        static const char *const endings[] = { "", "; INSERT INTO nowhere VALUES(1)" };
        bed b;
        (void) state;
        bed_open(&b);
        takes(&b, "CREATE TABLE t(x); INSERT INTO t VALUES(1); CREATE INDEX i ON t(x); ANALYZE; CREATE VIRTUAL TABLE f "
                  "USING fts5(x); INSERT INTO f VALUES('word')");
        for (size_t i = 0; i < 2; i++) {
                char text[160];
                (void) snprintf(text, sizeof text, "DELETE FROM f_content; INSERT INTO f_content VALUES(1, 'word'); "
                                                   "DELETE FROM sqlite_stat1%s", endings[i]);
                assert_int_equal(load_bytes(&b, text, strlen(text)), RQ_OK);
                assert_true((b.outcome.problem[0] == '\0') == (i == 0));
                assert_int_not_equal(sqlite3_exec(b.p->writer, "DELETE FROM f_content", NULL, NULL, NULL), SQLITE_OK);
        }
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM f_content"), 1);
        bed_close(&b);
}

static void test_the_budget_is_each_statements(void **state) {
        static const char rows[] = "INSERT INTO t WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT "
                                   "3000) SELECT n FROM r;";
        char text[sizeof rows * 4 + 32] = "CREATE TABLE t(x);";
        bed b;
        (void) state;
        bed_open(&b);
        for (int i = 0; i < 4; i++)
                (void) strcat(text, rows);
        b.step_budget = 100000;
        takes(&b, text);
        refuses(&b, "INSERT INTO t WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT n FROM r",
                "statement exceeded the step budget of a write (-write-step-budget)");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t"), 12000);
        bed_close(&b);
}

static const char *literal(rq_rng *rng, char *room, size_t size) {
        static const char *const odd[] = {
                "NULL",  "0",     "-0",     "-0.0",        "0.0",   "1e999",     "-1e999", "1.0",
                "-9.",   "1E5",   "''",     "'it''s'",     "'12'",  "' 1.50 '",  "'1e3'",  "'\xc3\xa4'",
                "'\xff'", "x''",  "X'0041'", "x'3132'",    "'a;b'", "'\n'",      "4.9e-324", "123456789012345678",
                "9223372036854775807", "-9223372036854775808", "18446744073709551616",
        };
        const uint64_t which = rq_rng_below(rng, 3);
        if (which == 0)
                return odd[rq_rng_below(rng, sizeof odd / sizeof odd[0])];
        if (which == 1)
                (void) snprintf(room, size, "%lld", (long long) ((int64_t) rq_rng_next(rng) >> rq_rng_below(rng, 64)));
        else
                (void) snprintf(room, size, "%.*g", 1 + (int) rq_rng_below(rng, 17),
                                (double) (int64_t) rq_rng_next(rng) / (double) (1 + rq_rng_below(rng, 1000000)));
        return room;
}

/* A row is bound to a statement that was prepared once. With a comment in it, it runs as it stands: both are the same.
 */
static void test_rows_as_statements(void **state) {
        enum { ROWS = 3000, COLUMNS = 5 };
        static const char same[] = "SELECT count(*) FROM a JOIN b USING(id) WHERE a.v1 IS b.v1 AND a.v2 IS b.v2 "
                                   "AND a.v3 IS b.v3 AND a.v4 IS b.v4 AND a.v5 IS b.v5";
        rq_rng rng = rq_rng_seeded(7);
        rq_buf text = {0}, query = {0};
        bed b;
        (void) state;
        bed_open(&b);
        assert_int_equal(rq_buf_append_text(&query, same), RQ_OK);
        for (int i = 1; i <= COLUMNS; i++)
                assert_int_equal(rq_buf_printf(&query,
                                               " AND typeof(a.v%d) = typeof(b.v%d) AND quote(a.v%d) = quote(b.v%d)", i,
                                               i, i, i),
                                 RQ_OK);
        assert_int_equal(rq_buf_append(&query, "", 1), RQ_OK);
        for (int i = 0; i < 2; i++)
                assert_int_equal(rq_buf_printf(&text,
                                               "CREATE TABLE %c(id INTEGER PRIMARY KEY, v1 INT, v2 TEXT, v3 REAL, "
                                               "v4 NUMERIC, v5);",
                                               'a' + i),
                                 RQ_OK);
        for (int row = 1; row <= ROWS; row++) {
                char room[COLUMNS][40];
                const char *v[COLUMNS];
                for (int i = 0; i < COLUMNS; i++)
                        v[i] = literal(&rng, room[i], sizeof room[i]);
                for (int i = 0; i < 2; i++)
                        assert_int_equal(rq_buf_printf(&text, "\nINSERT INTO %c VALUES(%s%d,%s,%s,%s,%s,%s);", 'a' + i,
                                                       i == 0 ? "" : "/**/", row, v[0], v[1], v[2], v[3], v[4]),
                                         RQ_OK);
        }
        assert_int_equal(load_bytes(&b, (const char *) text.data, text.size), RQ_OK);
        assert_string_equal(b.outcome.problem, "");
        assert_int_equal(number(b.p->writer, (const char *) query.data), ROWS);
        refuses(&b, "INSERT INTO a VALUES(1,2);",
                "line 1: table a has 6 columns but 2 values were supplied, in: INSERT");
        refuses(&b, "\nINSERT INTO a VALUES(1,2,3,4,5,6);", "line 2: UNIQUE constraint failed: a.id, in: INSERT");
        rq_buf_done(&text);
        rq_buf_done(&query);
        bed_close(&b);
}

/* Longer than what is read at a time, with quotes and ends of statements across the borders. */
static void test_long_statements(void **state) {
        enum { ROWS = 300, TEXT = 1000 };
        rq_buf text = {0};
        bed b;
        (void) state;
        bed_open(&b);
        assert_int_equal(rq_buf_append_text(&text, "CREATE TABLE t(v);\n"), RQ_OK);
        for (int i = 0; i < ROWS; i++) {
                assert_int_equal(rq_buf_append_text(&text, i % 50 == 0 ? ";\nINSERT INTO t VALUES('" : ",\n('"), RQ_OK);
                for (int k = 0; k < TEXT / 2; k++)
                        assert_int_equal(rq_buf_append_text(&text, k % 100 == i % 100 ? "''"
                                                                   : k % 7 == 0       ? ";\n"
                                                                                      : "ab"),
                                         RQ_OK);
                assert_int_equal(rq_buf_append_text(&text, "')"), RQ_OK);
        }
        assert_int_equal(load_bytes(&b, (const char *) text.data, text.size), RQ_OK);
        assert_string_equal(b.outcome.problem, "");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t"), ROWS);
        assert_int_equal(number(b.p->writer, "SELECT sum(length(v)) FROM t"),
                         ROWS * (TEXT - 5)); /* a doubled quote is one */
        rq_buf_done(&text);
        bed_close(&b);
}

/* No outcome: nothing is done, and the same again does it. */
static void test_the_machines_trouble(void **state) {
        static const char text[] = "CREATE TABLE t(v); INSERT INTO t VALUES(1);";
        const record_header header = { .index = 1 };
        bed b;
        (void) state;
        bed_open(&b);
        b.disk_full = true;
        assert_int_equal(load_bytes(&b, text, strlen(text)), RQ_ENOSPC);
        b.disk_full = false;
        (void) files_failure(b.p->files, true); /* as the applier does */
        assert_int_equal(tables(&b), 0);
        assert_int_equal(sql_load_run(&b.context, &header, -1, 0, &(load_demands) {0}, NULL, &b.outcome),
                         RQ_EIO); /* it can't be read */
        assert_true(sqlite3_get_autocommit(b.p->writer));
        takes(&b, text);
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t"), 1);
        bed_close(&b);
}

static void append_rows(rq_buf *text, int count, int size) {
        uint64_t random = 1;
        for (int i = 0; i < count; i++) {
                assert_int_equal(rq_buf_append_text(text, "INSERT INTO t VALUES('"), RQ_OK);
                for (int k = 0; k < size; k += 256, random = random * 6364136223846793005u + 1442695040888963407u)
                        assert_int_equal(rq_buf_printf(text, "%-256llx", (unsigned long long) random), RQ_OK);
                assert_int_equal(rq_buf_append_text(text, "');\n"), RQ_OK);
        }
}

/* More to sort than it may hold, behind rows that fill the cache. */
static void test_memory(void **state) {
        enum { MIB = 1024 * 1024 };
        rq_buf text = {0};
        bed b;
        (void) state;
        bed_open(&b);
        assert_int_equal(rq_buf_append_text(&text, "CREATE TABLE t(v);\n"), RQ_OK);
        append_rows(&text, 3000, 8192);
        assert_int_equal(
                rq_buf_append_text(
                        &text, "CREATE INDEX i ON t(v); REINDEX i; CREATE TABLE u AS SELECT v FROM t ORDER BY v DESC;"),
                RQ_OK);
        int64_t most, before = sqlite_memory_used(&most);
        assert_int_equal(load_bytes(&b, (const char *) text.data, text.size), RQ_OK);
        assert_string_equal(b.outcome.problem, "");
        assert_in_range(sqlite_memory_used(&most), MIB / 16, before + MIB); /* given back */
        /* cache, or cache and sort; twice of it at their usual size */
        assert_in_range(most, 4 * MIB, before + 16 * MIB);
        assert_int_equal(number(b.p->writer, "PRAGMA cache_size"), -16384); /* for those who come after it */
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t INDEXED BY i WHERE v > ''"), 3000);
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM u"), 3000);
        assert_int_equal(
                number(b.p->writer, "SELECT count(*) FROM pragma_integrity_check WHERE integrity_check = 'ok'"), 1);
        rq_buf_done(&text);
        bed_close(&b);
}

/* The pages that make room for the sort meet a full disk. */
static void test_no_space_for_what_makes_room(void **state) {
        rq_buf text = {0};
        bed b;
        (void) state;
        bed_open(&b);
        assert_int_equal(rq_buf_append_text(&text, "CREATE TABLE t(v);\n"), RQ_OK);
        append_rows(&text, 1000, 8192); /* the cache holds them: nothing is written before the index is made */
        assert_int_equal(rq_buf_append_text(&text, "CREATE INDEX i ON t(v);"), RQ_OK);
        b.disk_full = true;
        assert_int_equal(load_bytes(&b, (const char *) text.data, text.size), RQ_ENOSPC);
        b.disk_full = false;
        (void) files_failure(b.p->files, true);
        assert_int_equal(tables(&b), 0);
        assert_int_equal(number(b.p->writer, "PRAGMA cache_size"), -16384);
        assert_int_equal(load_bytes(&b, (const char *) text.data, text.size), RQ_OK);
        assert_string_equal(b.outcome.problem, "");
        assert_int_equal(number(b.p->writer, "SELECT count(*) FROM t"), 1000);
        rq_buf_done(&text);
        bed_close(&b);
}

int main(void) {
        files_prepare_process();
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_memory), /* first: it asks for the most that this process has ever held */
                cmocka_unit_test(test_all_of_it),
                cmocka_unit_test(test_it_is_a_function_of_the_record),
                cmocka_unit_test(test_a_statement_of_64_mib),
                cmocka_unit_test(test_or_nothing),
                cmocka_unit_test(test_csv_without_a_table),
                cmocka_unit_test(test_what_dumps_begin_and_end_with),
                cmocka_unit_test(test_where_it_failed),
                cmocka_unit_test(test_a_dump_that_is_cut_off),
                cmocka_unit_test(test_dumps_that_were_joined),
                cmocka_unit_test(test_a_file_that_ends_in_a_comment),
                cmocka_unit_test(test_virtual_tables_of_a_dump),
                cmocka_unit_test(test_what_else_dumps_hold),
                cmocka_unit_test(test_settings_hold_for_the_load),
                cmocka_unit_test(test_parameters_are_refused),
                cmocka_unit_test(test_statements_end_as_in_sqlite),
                cmocka_unit_test(test_by_the_rules_of_old),
                cmocka_unit_test(test_its_rights_end_with_it),
                cmocka_unit_test(test_the_budget_is_each_statements),
                cmocka_unit_test(test_rows_as_statements),
                cmocka_unit_test(test_long_statements),
                cmocka_unit_test(test_the_machines_trouble),
                cmocka_unit_test(test_no_space_for_what_makes_room),
        };
        return cmocka_run_group_tests_name("sql_load", tests, NULL, NULL);
}
