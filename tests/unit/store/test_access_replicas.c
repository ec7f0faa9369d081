/* Random SQL with random grants has equal outcomes on replicas whose caches are warm, cold or lost at random. A model
 * that knows nothing of SQLite says which statements are denied. */
#include "access_bench.h"

#include "seed.h"

enum { S = PRIVILEGE_SELECT, I = PRIVILEGE_INSERT, U = PRIVILEGE_UPDATE, D = PRIVILEGE_DELETE, X = PRIVILEGE_SCHEMA };
enum { NAMES = 3, WARM = 0, COLD = 1, RESTARTED = 2, REPLICAS = 3, SQL_BYTES = 1024, REQUESTS_PER_BATCH = 6 };

/* What a name stands for. Each kind has the columns k and v. */
typedef enum kind { PLAIN, REPLACING, VIEW, FULL_TEXT, KINDS } kind;

/* @ and # are names. */
static const char *const creations[KINDS] = {
        [PLAIN] = "CREATE TABLE @(k UNIQUE, v); CREATE TRIGGER @_t AFTER INSERT ON @ BEGIN DELETE FROM base "
                  "WHERE k = new.k; END",
        [REPLACING] = "CREATE TABLE @(k UNIQUE ON CONFLICT REPLACE, v)",
        [VIEW] = "CREATE VIEW @ AS SELECT k, v FROM base WHERE k % 2 = 0;"
                 "CREATE TRIGGER @_i INSTEAD OF INSERT ON @ BEGIN REPLACE INTO base VALUES(new.k, new.v); END;"
                 "CREATE TRIGGER @_u INSTEAD OF UPDATE ON @ BEGIN UPDATE base SET v = new.v WHERE k = old.k; END;"
                 "CREATE TRIGGER @_d INSTEAD OF DELETE ON @ BEGIN DELETE FROM base WHERE k = old.k; END",
        [FULL_TEXT] = "CREATE VIRTUAL TABLE @ USING fts5(k, v)",
};

static const struct form {
        const char *sql;
        unsigned first, second, database; /* needed on @, on #, and on the database */
        bool sets_key;                    /* a key that is declared ON CONFLICT REPLACE may delete */
        bool only_tables;
} forms[] = {
        { .sql = "SELECT * FROM @", .first = S },
        { .sql = "SELECT count(*) FROM @ x NATURAL JOIN # y", .first = S, .second = S },
        { .sql = "SELECT hex(v) FROM @ WHERE k IN (SELECT k FROM #)", .first = S, .second = S },
        { .sql = "WITH base AS (SELECT 1) SELECT * FROM base, @", .first = S },
        { .sql = "SELECT count(*) FROM sqlite_master" },
        { .sql = "SELECT count(*) FROM sqlite_sequence", .database = S },
        { .sql = "INSERT INTO @ VALUES(random() % 8, random() % 8)", .first = I, .sets_key = true },
        { .sql = "INSERT OR IGNORE INTO @ VALUES(2, 'two')", .first = I },
        { .sql = "INSERT INTO @ SELECT * FROM # LIMIT 4", .first = I, .second = S, .sets_key = true },
        { .sql = "INSERT INTO @ SELECT * FROM #", .first = I, .second = S, .sets_key = true, .only_tables = true },
        { .sql = "REPLACE INTO @ VALUES(4, random() % 8)", .first = I | D },
        { .sql = "INSERT OR IGNORE INTO @ VALUES(6, 6) RETURNING v", .first = I | S, .only_tables = true },
        { .sql = "INSERT INTO @ VALUES(1, 1) ON CONFLICT DO UPDATE SET v = 0", .first = I | U, .only_tables = true },
        { .sql = "UPDATE @ SET v = (SELECT count(*) FROM #)", .first = U | S, .second = S },
        { .sql = "UPDATE @ SET k = k + 1", .first = U | S, .sets_key = true },
        { .sql = "DELETE FROM @ WHERE k > 3", .first = D | S },
        { .sql = "EXPLAIN QUERY PLAN DELETE FROM @", .first = D | S },
        { .sql = "CREATE INDEX i ON @(v); DROP INDEX i", .first = X, .only_tables = true },
        { .sql = "PRAGMA user_version=7", .database = X },
        { .sql = "ANALYZE", .database = X },
};

typedef struct world {
        rq_rng rng;
        bench *replicas[REPLICAS];
        db_reader *reader; /* of the warm replica, for as long as that lives */
        kind kinds[NAMES];
        unsigned granted[NAMES], granted_on_database;
        char grants[256];
        size_t denied, allowed;
} world;

typedef struct drawn { const struct form *form; size_t first, second; char sql[SQL_BYTES]; } drawn;

static size_t below(world *w, size_t bound) { return (size_t) rq_rng_below(&w->rng, bound); }

static void fill_in(char sql[static SQL_BYTES], const char *form, size_t first, size_t second) {
        for (; *form != '\0'; form++)
                *sql++ = *form == '@' ? (char) ('a' + first) : *form == '#' ? (char) ('a' + second) : *form;
        *sql = '\0';
}

static void draw_grants(world *w) {
        int used = snprintf(w->grants, sizeof w->grants, "select:other");
        for (size_t name = 0; name <= NAMES; name++) {
                unsigned *granted = name < NAMES ? &w->granted[name] : &w->granted_on_database;
                *granted = 0;
                for (unsigned p = S; p <= X; p <<= 1) {
                        if (below(w, name == NAMES || p == X ? 8 : 2) != 0)
                                continue;
                        *granted |= p == X ? S | I | U | D | X : p;
                        used += snprintf(w->grants + used, sizeof w->grants - (size_t) used, " %s%s%.1s",
                                         privilege_name(p), name < NAMES ? ":" : "", &"ABC"[name]);
                }
        }
}

static drawn draw_statement(world *w) {
        drawn d = { .first = below(w, NAMES), .second = below(w, NAMES) };
        do
                d.form = &forms[below(w, sizeof forms / sizeof *forms)];
        while (d.form->only_tables && w->kinds[d.first] >= VIEW);
        fill_in(d.sql, d.form->sql, d.first, d.second);
        return d;
}

/* shadowed: the name of a temporary table, or NAMES. */
static bool model_denies(const world *w, const drawn *d, size_t shadowed) {
        unsigned needed[NAMES] = {0}, missing = d->form->database & ~w->granted_on_database;
        needed[d->first] |= d->form->first | (d->form->sets_key && w->kinds[d->first] == REPLACING ? D : 0);
        needed[d->second] |= d->form->second;
        for (size_t name = 0; name < NAMES; name++)
                if (name != shadowed)
                        missing |= needed[name] & ~(w->granted[name] | w->granted_on_database);
        return missing != 0;
}

static size_t denials_in(const char *text) {
        size_t count = 0;
        for (; (text = strstr(text, "not authorized")) != NULL; text++)
                count++;
        return count;
}

/* Removes the cost estimates of scans from a query plan. SQLite keeps a view's row estimate from the connection's last
 * statement that materialized it. That shows only in EXPLAIN, whose rows are not part of a request's outcome. */
static char *without_estimates(char *text) {
        for (char *end = text; (end = strstr(end, ",\"SCAN ")) != NULL; end++) {
                char *start = end;
                while (start > text && start[-1] != ',')
                        start--;
                end = memmove(start, end, strlen(end) + 1);
        }
        return text;
}

static void restart(bench *b) {
        bench_close(b);
        bench_open(b);
}

/* The cold replica restarts before each entry. The others apply several in one batch. */
static void queue_everywhere(world *w, const char *grants, request q) {
        restart(w->replicas[COLD]);
        for (size_t i = 0; i < REPLICAS; i++)
                queue_as(w->replicas[i], grants, q);
        assert_int_equal(run_queued(w->replicas[COLD], 0), RQ_OK);
}

static void change_schema(world *w, size_t name, bool exists) {
        const kind next = (kind) below(w, KINDS);
        const bool undone = exists && below(w, 3) == 0;
        char drop[SQL_BYTES], create[SQL_BYTES];
        fill_in(drop, !exists ? "SELECT 1" : w->kinds[name] == VIEW ? "DROP VIEW @" : "DROP TABLE @", name, 0);
        fill_in(create, creations[next], name, 0);
        queue_everywhere(w, below(w, 2) ? "schema" : NULL,
                         (request) { .sql = { "BEGIN", drop, create, undone ? "ROLLBACK" : "COMMIT" } });
        if (!undone)
                w->kinds[name] = next;
}

/* Returns the number of denials that the model expects. */
static size_t queue_request(world *w) {
        char shadow[SQL_BYTES];
        const size_t choice = below(w, 10), name = below(w, NAMES);
        if (choice == 0) {
                change_schema(w, name, true);
                return 0;
        }
        draw_grants(w);
        const drawn d = draw_statement(w);
        if (choice == 1) {
                queue_everywhere(w, NULL, (request) { .sql = { d.sql } });
                return 0;
        }
        if (choice == 2) {
                fill_in(shadow, "SAVEPOINT s; CREATE TEMP TABLE @(k UNIQUE, v)", name, 0);
                queue_everywhere(w, w->grants,
                                 (request) { .sql = { shadow, d.sql, "ROLLBACK TO s; RELEASE s", d.sql } });
                return (size_t) model_denies(w, &d, name) + model_denies(w, &d, NAMES);
        }
        queue_everywhere(w, w->grants, (request) { .sql = { d.sql } });
        return model_denies(w, &d, NAMES);
}

static void check_batch(world *w) {
        size_t expected[REQUESTS_PER_BATCH];
        char *got[REPLICAS];
        for (size_t i = 0; i < REQUESTS_PER_BATCH; i++)
                expected[i] = queue_request(w);
        for (size_t i = 0; i < REPLICAS; i++) {
                assert_int_equal(run_queued(w->replicas[i], i == RESTARTED ? 2 : 0), RQ_OK);
                got[i] = without_estimates(answers(w->replicas[i]));
                assert_string_equal(got[i], got[WARM]);
        }
        char *rest = got[WARM];
        for (size_t i = 0; i < REQUESTS_PER_BATCH; i++) {
                const char *line = strsep(&rest, "\n");
                if (denials_in(line) != expected[i])
                        fail_msg("the model expects %zu denials in %s", expected[i], line);
                w->denied += expected[i] > 0;
                w->allowed += strstr(line, "\"error\"") == NULL;
        }
        for (size_t i = 0; i < REPLICAS; i++)
                free(got[i]);
}

static void check_reads(world *w) {
        db_reader *fresh;
        assert_int_equal(db_reader_new(w->replicas[COLD]->files, w->replicas[COLD]->applier, &fresh), RQ_OK);
        for (int i = 0; i < 4; i++) {
                draw_grants(w);
                const drawn d = draw_statement(w);
                result_text got = read_as(w->reader, w->grants, d.sql), cold = read_as(fresh, w->grants, d.sql);
                assert_string_equal(without_estimates(got.text), without_estimates(cold.text));
                if (denials_in(got.text) != model_denies(w, &d, NAMES))
                        fail_msg("%s with %s: %s", d.sql, w->grants, got.text);
        }
        (void) db_reader_free(fresh);
}

static void test_replicas_agree_with_each_other_and_the_model(void **state) {
        world w = { .rng = rq_rng_seeded(test_seed()) };
        (void) state;
        for (size_t i = 0; i < REPLICAS; i++)
                bench_open(w.replicas[i] = bench_new());
        queue_everywhere(&w, NULL, (request) { .sql = { "CREATE TABLE base(k UNIQUE, v)",
                                                        "CREATE TABLE ids(k INTEGER PRIMARY KEY AUTOINCREMENT)" } });
        for (size_t name = 0; name < NAMES; name++)
                change_schema(&w, name, false);
        for (size_t i = 0; i < REPLICAS; i++)
                assert_allowed(applied(w.replicas[i]));
        assert_int_equal(db_reader_new(w.replicas[WARM]->files, w.replicas[WARM]->applier, &w.reader), RQ_OK);

        const uint64_t batches = test_rounds(100, 3000);
        for (uint64_t i = 0; i < batches; i++) {
                check_batch(&w);
                check_reads(&w);
                if (below(&w, 5) == 0)
                        restart(w.replicas[RESTARTED]);
        }
        assert_true(w.denied > batches / 2 && w.allowed > batches / 2);

        (void) db_reader_free(w.reader);
        char *first = content(w.replicas[WARM]);
        for (size_t i = 0; i < REPLICAS; i++) {
                char *other = content(w.replicas[i]);
                assert_string_equal(other, first);
                free(other);
                bench_free(w.replicas[i]);
        }
        free(first);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_replicas_agree_with_each_other_and_the_model) };
        return cmocka_run_group_tests_name("access_replicas", tests, NULL, NULL);
}
