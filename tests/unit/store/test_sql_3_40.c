/* What version 0.1 made of SQL that is newer than its SQLite, 3.40.1: its answers, seen there. */
#include <jansson.h>

#include "core/sql_3_40.h"
#include "entries.h"

static void test_what_the_text_shows(void **state) {
        (void) state;
        static const char *const refused[] = {
                "SELECT 1_000",
                "INSERT INTO t VALUES(1, 2e1_0)",
                "SELECT -1_0.5",
                "SELECT group_concat(a ORDER BY b) FROM t",
                "SELECT max(a, 'x') , count(DISTINCT a /* , */ order by a DESC) FROM t",
                "SELECT \"sum\"((SELECT 1) ORDER BY 1) FROM t",
                "SELECT iif(1, 2)",
                "SELECT IIF(1, 2, 3, 4)",
                "SELECT json_valid('{}', 6)",
                "CREATE TRIGGER g BEFORE INSERT ON t BEGIN SELECT 1; SELECT raise(ABORT, 'no ' || new.a); END",
                "SELECT RAISE(ABORT, 5)",
                "ALTER TABLE t ALTER COLUMN a SET NOT NULL",
                "ALTER TABLE main.t ALTER a DROP NOT NULL",
                "ALTER TABLE t ADD CHECK(a > 0)",
                "alter table \"add\" add constraint c check(a > 0)",
                "ALTER TABLE t DROP CONSTRAINT c",
                "REINDEX EXPRESSIONS",
                "REINDEX expressions;",
                "CREATE VIRTUAL TABLE f USING fts5(x, content = '', contentless_delete = 1)",
                "CREATE VIRTUAL TABLE f USING fts5(x, locale=1)",
                "CREATE VIRTUAL TABLE f USING FTS5(x, tokenize = 'trigram remove_diacritics 1')",
                "INSERT INTO f(f, rank) VALUES('secure-delete', 1)",
                "INSERT INTO main.\"f\"(f, rank) VALUES('insttoken', 1)",
        };
        static const char *const allowed[] = {
                "",
                "SELECT 'a 1_000', \"1_000\", [1_0] FROM t1_0",
                "SELECT :1_0, @1_0, $1_0",
                "SELECT 0x1_0",
                "SELECT a FROM t ORDER BY a",
                "SELECT sum(a) OVER (ORDER BY b) FROM t",
                "SELECT sum(a) OVER w FROM t WINDOW w AS (PARTITION BY a ORDER BY b)",
                "SELECT abs((SELECT a FROM t ORDER BY a))",
                "SELECT max(a) FROM (SELECT a FROM t ORDER BY a LIMIT 1)",
                "SELECT a IN (SELECT a FROM t ORDER BY b) FROM t",
                "SELECT coalesce(a, 'ORDER BY'), f.\"order\" FROM f",
                "WITH w(a) AS (VALUES(1)) SELECT EXISTS(SELECT a FROM w ORDER BY a)",
                "SELECT iif(1, max(2, 3), (SELECT 4, 5)), json_valid('{}')",
                "SELECT json_valid(json_array(1, 2))",
                "CREATE TRIGGER g BEFORE INSERT ON t BEGIN SELECT raise(ABORT, 'no'); SELECT raise(IGNORE); END",
                "SELECT RAISE(FAIL, \"a b\")",
                "ALTER TABLE t ADD \"check\" TEXT",
                "ALTER TABLE t ADD COLUMN c CHECK(c > 0)",
                "ALTER TABLE t RENAME TO u",
                "ALTER TABLE t DROP COLUMN c",
                "ALTER TABLE t ADD c CONSTRAINT d CHECK(c > 0)",
                "REINDEX",
                "REINDEX t",
                "REINDEX expressions.t",
                "CREATE VIRTUAL TABLE f USING fts5(locale, tokendata, content='')",
                "CREATE TABLE fts5(locale DEFAULT 1)",
                "CREATE VIRTUAL TABLE f USING fts5(x, tokenize='unicode61 remove_diacritics 1')",
                "INSERT INTO f(x) VALUES('secure-delete')",
                "INSERT INTO f(f) VALUES('optimize')",
        };
        for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
                if (sql_3_40_refuses(rq_bytes_text(refused[i])) == NULL)
                        fail_msg("not refused: %s", refused[i]);
        for (size_t i = 0; i < sizeof allowed / sizeof allowed[0]; i++)
                if (sql_3_40_refuses(rq_bytes_text(allowed[i])) != NULL)
                        fail_msg("refused: %s", allowed[i]);
}

/* Any bytes: it reads what a client wrote. */
static void test_texts_at_random(void **state) {
        (void) state;
        static const char *const words[] = { "(",  ")",     ",",      "ORDER",  "a",    "raise", "iif", "'",
                                             "\"", "[",     "1_0",    "?",      ";",    "--",    "/*",  "\n",
                                             " ",  "alter", "insert", "create", "fts5", "\xff" };
        rq_rng rng = rq_rng_seeded(40);
        for (int round = 0; round < 20000; round++) {
                char sql[2000];
                size_t size = 0;
                for (uint64_t n = rq_rng_below(&rng, 300); n > 0; n--) {
                        const char *word = words[rq_rng_below(
                                &rng, rq_rng_below(&rng, 2) == 0 ? 2 : sizeof words / sizeof words[0])];
                        memcpy(sql + size, word, strlen(word));
                        size += strlen(word);
                }
                /* The copy ends with its allocation, so the sanitizer sees a read beyond the text. */
                char *exact = malloc(size + 1);
                assert_non_null(exact);
                memcpy(exact + 1, sql, size);
                assert_ptr_equal(sql_3_40_refuses(rq_bytes_of(exact + 1, size)),
                                 sql_3_40_refuses(rq_bytes_of(sql, size)));
                free(exact);
        }
}

typedef struct answer {
        const char *sql;
        const char *old; /* the value; "!": an error */
        const char *now;
} answer;

static const answer answers_of_both[] = {
        { "json('{a:1}')", "!", "{\"a\":1}" },
        { "json(' {\"a\" : 1 } ')", "{\"a\":1}", "{\"a\":1}" },
        { "json_extract('{a:1}', '$.a')", "!", "1" },
        { "json_extract('{\"a\":[1,2]}', '$.a')", "[1,2]", "[1,2]" },
        { "json_array(json_extract('{\"a\":[1,2]}', '$.a'), json('{}'), '{}')", "[[1,2],{},\"{}\"]",
          "[[1,2],{},\"{}\"]" },
        { "json_set('{\"a\":1}', '$.b', json('[1]'), '$.c', '[1]')", "{\"a\":1,\"b\":[1],\"c\":\"[1]\"}",
          "{\"a\":1,\"b\":[1],\"c\":\"[1]\"}" },
        { "json_set('[1,]', '$[0]', 2)", "!", "[2]" },
        { "json_patch('{\"a\":1}', '{b:2}')", "!", "{\"a\":1,\"b\":2}" },
        { "json_remove('[1,2]', '$[0]')", "[2]", "[2]" },
        { "json_type('[1,]')", "!", "array" },
        { "json_array_length('[1,2]')", "2", "2" },
        { "coalesce(json(NULL), 'null')", "null", "null" },
        { "'{a:1}' -> 'a'", "!", "1" },
        { "'{\"a\":[5]}' -> 'a' ->> 0", "5", "5" },
        { "coalesce('[1,2,3]' ->> -1, 'null')", "null", "3" },
        { "'[5,6]' ->> '1'", "6", NULL },
        { "cast(0.1 + 0.2 AS TEXT)", "0.3", "0.30000000000000004" },
        { "iif(1, 2)", "!", "2" },
        { "1_000", "!", "1000" },
        { "hex(unhex('41'))", "!", "41" },
        { "concat('a', 'b')", "!", "ab" },
};

static void answers_are(bench *b, uint32_t level, const char *sql, const char *expected) {
        char statement[256];
        b->feature_level = level;
        (void) snprintf(statement, sizeof statement, "SELECT CAST(%s AS TEXT) AS v", sql);
        request(b, statement);
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        if (expected[0] == '!') {
                if (strstr(got, "\"error\"") == NULL)
                        fail_msg("level %u: %s is %s", level, sql, got);
        } else {
                got[strlen(got) - 1] = '}'; /* what follows is the gateway's */
                json_t *all = json_loads(got, 0, NULL);
                json_t *value = json_array_get(
                        json_array_get(json_object_get(json_array_get(json_object_get(all, "results"), 0), "values"),
                                       0),
                        0);
                if (!json_is_string(value) || strcmp(json_string_value(value), expected) != 0)
                        fail_msg("level %u: %s is %s instead of %s", level, sql, got, expected);
                json_decref(all);
        }
        free(got);
}

static void test_answers_by_level(void **state) {
        (void) state;
        bench *b = bench_new();
        bench_open(b);
        for (size_t i = 0; i < sizeof answers_of_both / sizeof answers_of_both[0]; i++)
                answers_are(b, 1, answers_of_both[i].sql, answers_of_both[i].old);
        for (size_t i = 0; i < sizeof answers_of_both / sizeof answers_of_both[0]; i++)
                if (answers_of_both[i].now != NULL)
                        answers_are(b, SQL_RULES_0_2, answers_of_both[i].sql, answers_of_both[i].now);
        bench_free(b);
}

/* Its parser gave up at a depth, and functions took 127 arguments. */
static void test_limits_by_level(void **state) {
        (void) state;
        char deep[1024] = "", wide[1024] = "max(0";
        for (int i = 0; i < 95; i++)
                strcat(deep, "(");
        strcat(deep, "1");
        for (int i = 0; i < 95; i++)
                strcat(deep, ")");
        for (int i = 0; i < 127; i++)
                strcat(wide, ",1");
        strcat(wide, ")");
        bench *b = bench_new();
        bench_open(b);
        answers_are(b, 1, "1", "1");
        char sql[1100];
        for (int i = 0; i < 4; i++) {
                b->feature_level = i < 2 ? 1 : SQL_RULES_0_2;
                (void) snprintf(sql, sizeof sql, "SELECT %s AS v", i % 2 == 0 ? deep : wide);
                request(b, sql);
                assert_int_equal(run_queued(b, 0), RQ_OK);
                char *got = answers(b);
                assert_true((strstr(got, "\"error\"") != NULL) == (i < 2));
                free(got);
        }
        bench_free(b);
}

/* What rests on JSON functions in a schema of version 0.1 works below its level and above. */
static void test_indexes_on_json(void **state) {
        (void) state;
        bench *b = bench_new();
        bench_open(b);
        b->feature_level = 1;
        entry(b, "CREATE TABLE t(d, n AS (d ->> '$.n'), CHECK(json_extract(d, '$.n') > 0))",
              "CREATE INDEX i ON t(json_extract(d, '$.n'))", "CREATE INDEX k ON t(n)",
              "INSERT INTO t VALUES('{\"n\":1}'), ('{\"n\":2}')", "UPDATE t SET d = json_set(d, '$.n', 5) WHERE n = 2");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        free(answers(b));
        for (uint32_t level = 1; level <= SQL_RULES_0_2; level += SQL_RULES_0_2 - 1) {
                b->feature_level = level;
                request(b, "SELECT (SELECT count(*) FROM t) || (SELECT n FROM t WHERE json_extract(d, '$.n') = 5) || "
                           "integrity_check AS v FROM pragma_integrity_check");
                assert_answers(b,
                               "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"text\"],\"values\":[[\"25ok\"]]}]\n");
        }
        bench_free(b);
}

/* SQLite 3.53 took such a text for the number before its NUL, and the rest was lost. */
static void test_text_with_a_nul_is_no_number(void **state) {
        (void) state;
        bench *b = bench_new();
        bench_open(b);
        for (uint32_t level = 1; level <= SQL_RULES_0_2; level += SQL_RULES_0_2 - 1) {
                b->feature_level = level;
                entry(b, "DROP TABLE IF EXISTS t", "CREATE TABLE t(a INTEGER, b REAL, c NUMERIC)",
                      "INSERT INTO t SELECT x, x, x FROM (SELECT '1' || char(0) || 'x' AS x)");
                assert_int_equal(run_queued(b, 0), RQ_OK);
                free(answers(b));
                request(b, "SELECT hex(a) || typeof(b) || typeof(c) AS v FROM t");
                assert_answers(b, "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"text\"],\"values\":"
                                  "[[\"310078texttext\"]]}]\n");
        }
        bench_free(b);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_what_the_text_shows), cmocka_unit_test(test_texts_at_random),
                cmocka_unit_test(test_answers_by_level),    cmocka_unit_test(test_limits_by_level),
                cmocka_unit_test(test_indexes_on_json),     cmocka_unit_test(test_text_with_a_nul_is_no_number),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
