/* Plans of versions 0.4 and 0.5 remain in old logs, and older members still write them. They must keep their outcome.
 *
 * released-plans-v1.zst was recorded at commit 6031bb94, whose planner and executor are those of release 0.5.0, at the
 * feature levels of both versions. The file never changes. `zstd -dc` shows its lines:
 *
 *   scenario LEVEL NAME   begins a scenario, on a new store
 *   sql TEXT              a request
 *   plan HEX              an undo, or the apply of a branch
 *   response TEXT         of the preceding request or plan
 *   state TEXT            after a plan, as state_text() writes it */
#include "undo_bench.h"

#include <zstd.h>

#include "seed.h"

enum { SAMPLE_BYTES_MAX = 64 * 1024, SCRIPT_BYTES_MAX = 1024 * 1024, SCENARIO_COUNT = 161 };

static rq_buf read_sample(const char *path) {
        rq_buf sample = {0};
        FILE *file = fopen(path, "rb");
        assert_non_null(file);
        assert_int_equal(rq_buf_reserve(&sample, SAMPLE_BYTES_MAX), RQ_OK);
        sample.size = fread(sample.data, 1, SAMPLE_BYTES_MAX, file);
        assert_true(feof(file));
        assert_int_equal(fclose(file), 0);
        return sample;
}

/* The response to the one queued entry, without the newline. The caller frees it. */
static char *respond(bench *b) {
        assert_int_equal(run_queued(b, 0), RQ_OK);
        assert_int_equal(b->out.count, 1);
        char *response = answers(b);
        response[strlen(response) - 1] = '\0';
        return response;
}

static void put_rows(sqlite3 *db, const char *table, bool has_rowid, sqlite3_str *out) {
        sqlite3_stmt *rows, *quote;
        char *sql = sqlite3_mprintf("SELECT %s* FROM \"%w\" NOT INDEXED", has_rowid ? "rowid, " : "", table);
        assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &rows, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_prepare_v2(db, "SELECT quote(?)", -1, &quote, NULL), SQLITE_OK);
        sqlite3_str_appendf(out, "; %s:", table);
        while (sqlite3_step(rows) == SQLITE_ROW)
                for (int i = 0; i < sqlite3_column_count(rows); i++) {
                        assert_int_equal(sqlite3_bind_value(quote, 1, sqlite3_column_value(rows, i)), SQLITE_OK);
                        assert_int_equal(sqlite3_step(quote), SQLITE_ROW);
                        sqlite3_str_appendf(out, "%s%s", i > 0 ? "|" : " ", sqlite3_column_text(quote, 0));
                        assert_int_equal(sqlite3_reset(quote), SQLITE_OK);
                }
        assert_int_equal(sqlite3_finalize(quote), SQLITE_OK);
        assert_int_equal(sqlite3_finalize(rows), SQLITE_OK);
        sqlite3_free(sql);
}

/* The hash of outcomes that members compare, and the rowids and values of all tables, including shadow tables. The
 * caller frees it with sqlite3_free(). */
static char *state_text(bench *b) {
        static const char list[] = "SELECT name, NOT wr FROM pragma_table_list WHERE schema = 'main' AND "
                                   "type IN ('table', 'shadow') AND name <> 'sqlite_schema' ORDER BY name";
        sqlite3 *db;
        sqlite3_stmt *tables;
        sqlite3_str *out = sqlite3_str_new(NULL);
        sqlite3_str_appendf(out, "%016llx", (unsigned long long) applier_state(b->applier)->outcome_hash);
        assert_int_equal(files_open_reader(b->files, &db), RQ_OK);
        assert_int_equal(sqlite3_prepare_v2(db, list, -1, &tables, NULL), SQLITE_OK);
        while (sqlite3_step(tables) == SQLITE_ROW)
                put_rows(db, (const char *) sqlite3_column_text(tables, 0), sqlite3_column_int(tables, 1), out);
        assert_int_equal(sqlite3_finalize(tables), SQLITE_OK);
        assert_int_equal(sqlite3_close(db), SQLITE_OK);
        return sqlite3_str_finish(out);
}

/* --- the recorded scenarios ----------------------------------------------------------------- */

/* The rest of a line that begins with the word, or NULL. */
static const char *after(const char *line, const char *word) {
        return strncmp(line, word, strlen(word)) == 0 ? line + strlen(word) : NULL;
}

static void load_hex(bench *b, const char *hex) {
        rq_buf plan = {0};
        for (; hex[0] != '\0'; hex += 2) {
                const uint8_t byte = (uint8_t) strtoul((const char[]) { hex[0], hex[1], '\0' }, NULL, 16);
                assert_int_equal(rq_buf_append(&plan, &byte, 1), RQ_OK);
        }
        load(b, &plan);
        rq_buf_done(&plan);
}

static void replay_line(bench *b, const char *line) {
        if (after(line, "sql ") != NULL) {
                entry(b, after(line, "sql "));
        } else if (after(line, "plan ") != NULL) {
                load_hex(b, after(line, "plan "));
        } else if (after(line, "response ") != NULL) {
                char *response = respond(b);
                assert_string_equal(response, after(line, "response "));
                free(response);
        } else {
                char *state = state_text(b);
                assert_non_null(after(line, "state "));
                assert_string_equal(state, after(line, "state "));
                sqlite3_free(state);
        }
}

/* *state: the scenario's first line. Each line ends with NUL, and an empty one follows the last scenario. */
static void test_scenario(void **state) {
        const char *line = *state;
        bench *b = started_at((uint32_t) strtoul(after(line, "scenario "), NULL, 10));
        for (line += strlen(line) + 1; line[0] != '\0' && after(line, "scenario ") == NULL; line += strlen(line) + 1)
                replay_line(b, line);
        assert_int_equal(b->queued, 0);
        bench_free(b);
}

/* Fills in SCENARIO_COUNT tests, which borrow from the script. */
static void read_scenarios(char script[static SCRIPT_BYTES_MAX], struct CMUnitTest *tests) {
        rq_buf packed = read_sample(RQ_GOLDEN_DIR "/released-plans-v1.zst");
        size_t count = 0;
        const size_t size = ZSTD_decompress(script, SCRIPT_BYTES_MAX - 1, packed.data, packed.size);
        assert_false(ZSTD_isError(size));
        script[size] = '\0';
        rq_buf_done(&packed);
        for (char *rest = script, *line; (line = strsep(&rest, "\n")) != NULL;) {
                if (after(line, "scenario ") == NULL)
                        continue;
                assert_true(count < SCENARIO_COUNT);
                tests[count++] = (struct CMUnitTest) { .name = line, .test_func = test_scenario,
                                                       .initial_state = line };
        }
        assert_int_equal(count, SCENARIO_COUNT);
}

/* --- the samples of the format ---------------------------------------------------------------- */

/* The store for which plan-v1.bin and plan-v1-strict.bin were made. */
static bench *with_a_mistake(void) {
        bench *b = started_at(SQL_RULES_0_5);
        entry(b,
              "CREATE TABLE customer(id INTEGER PRIMARY KEY, name); CREATE TABLE bill(id INTEGER PRIMARY KEY, customer "
              "REFERENCES customer, note); INSERT INTO customer VALUES(1, 'ida'), (2, 'max'); "
              "INSERT INTO bill VALUES(1, 2, 'for max'), (2, 1, 'for ida')",
              "CREATE TABLE jar(label TEXT PRIMARY KEY, price); INSERT INTO jar VALUES('a', 1), ('b', 2), ('c', 3)",
              "CREATE TABLE log(what, n); INSERT INTO log VALUES('x', 1), ('x', 1), ('y', 2)");
        entry(b, "DELETE FROM bill", "UPDATE jar SET price = x'00'", "UPDATE log SET n = 1.5", "DELETE FROM customer");
        entry(b, "INSERT INTO customer VALUES(2, 'new')");
        run(b);
        return b;
}

static void test_golden_plan(void **state) {
        bench *b = with_a_mistake();
        rq_buf plan = read_sample(RQ_GOLDEN_DIR "/plan-v1.bin");
        (void) state;
        load(b, &plan);
        assert_answers(b, "J{\"results\":[{\"rows_affected\":8},{\"columns\":[\"table\",\"row\",\"why\"],"
                          "\"types\":[\"text\",\"text\",\"text\"],\"values\":[[\"bill\",\"1\",\"its parent in customer "
                          "is gone, or another row has that key now\"],[\"customer\",\"2\",\"another row has its key "
                          "now\"]]}]\n");
        rq_buf_done(&plan);
        bench_free(b);
}

static void test_golden_strict_plan(void **state) {
        bench *b = with_a_mistake();
        rq_buf plan = read_sample(RQ_GOLDEN_DIR "/plan-v1-strict.bin");
        char *before = content(b);
        (void) state;
        load(b, &plan);
        char *response = respond(b), *now = content(b);
        assert_non_null(strstr(response, "\"code\":\"CONFLICT\"},{\"columns\""));
        assert_non_null(strstr(response, "],\"omitted\":[{\"kind\":\"pragma\",\"name\":\"user_version\",\"index\":3,"
                                         "\"why\":\"it was 7 before. Set it with PRAGMA\"}]"));
        assert_string_equal(now, before);
        free(now);
        free(before);
        free(response);
        rq_buf_done(&plan);
        bench_free(b);
}

static void test_a_write_after_the_plan(void **state) {
        bench *b = with_a_mistake();
        rq_buf plan = read_sample(RQ_GOLDEN_DIR "/plan-v1.bin");
        (void) state;
        entry(b, "INSERT INTO customer VALUES(1, 'unknown to the plan')");
        run(b);
        load(b, &plan);
        assert_answers(b, "Ranother write came in between, try again\n");
        rq_buf_done(&plan);
        bench_free(b);
}

/* Whatever the bytes are, the store responds and continues. */
static void test_damage(void **state) {
        uint64_t seed = 7;
        (void) state;
        for (int i = 0; i < SHORT_OR(30, 200); i++) {
                bench *b = with_a_mistake(); /* a plan is valid at only one index */
                rq_buf plan = read_sample(i % 3 == 0 ? RQ_GOLDEN_DIR "/plan-v1-strict.bin"
                                                     : RQ_GOLDEN_DIR "/plan-v1.bin");
                seed = rq_hash_mix(seed, (uint64_t) i);
                const size_t at = LOAD_CHANGES_MAGIC_BYTES + seed % (plan.size - LOAD_CHANGES_MAGIC_BYTES);
                if (i % 4 == 0)
                        plan.size = at;
                else
                        plan.data[at] = (uint8_t) (seed >> 32);
                load(b, &plan);
                free(respond(b));
                entry(b, "INSERT INTO jar VALUES('next', 0)");
                char *response = respond(b);
                assert_non_null(strstr(response, "\"rows_affected\":1"));
                free(response);
                rq_buf_done(&plan);
                bench_free(b);
        }
}

int main(void) {
        static char script[SCRIPT_BYTES_MAX];
        struct CMUnitTest tests[SCENARIO_COUNT + 4] = {
                [SCENARIO_COUNT] = cmocka_unit_test(test_golden_plan),
                cmocka_unit_test(test_golden_strict_plan),
                cmocka_unit_test(test_a_write_after_the_plan),
                cmocka_unit_test(test_damage),
        };
        read_scenarios(script, tests);
        return cmocka_run_group_tests_name("released plans", tests, NULL, NULL);
}
