/* The router and the registry with real databases, against a model: with few and many threads, across every crash
 * point, and with 1,000 databases. RQ_TEST_SEED=N repeats a run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <ftw.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "access_changes.h"
#include "base/checksum.h"
#include "base/clock.h"
#include "crash_tree.h"
#include "disk/catalog_file.h"
#include "disk/swap.h"
#include "load/load_staging.h"
#include "load_chunk.h"
#include "log/log.h"
#include "log_entry.pb-c.h"
#include "registry/router.h"
#include "scratch.h"
#include "seed.h"
#include "sqlite/connection.h"

#define OP(name) RQ__CATALOG_CHANGE__OPERATION__##name
#define CHECK(condition) \
        ((condition) ? (void) 0 : ((void) fprintf(stderr, "line %d: %s\n", __LINE__, #condition), abort()))

enum { ENTRIES_MAX = 4096, MODULUS = 1000003, GIVE_UP_S = 600, LARGE_BYTES = 1024 * 1024 };

/* --- the log, and what it should come to ------------------------------------------------------ */

typedef struct expected {
        char name[16];
        enum { ABSENT, LIVE, DROPPED } state;
        uint64_t dropped_at;
        int value; /* of its one row. It depends on the order and number of the writes */
} expected;

static struct {
        rq_buf records;
        size_t ends[ENTRIES_MAX];
        error_code errors[ENTRIES_MAX];
        uint64_t targets[ENTRIES_MAX]; /* the database of each write */
        uint64_t last, idle_us;
        uint16_t level;           /* of the next records; 0: the latest */
        expected databases[ENTRIES_MAX]; /* by number */
        database_catalog access;  /* only gives the user's id */
        uint64_t access_index, revoked_index;
        uint64_t writer_index;    /* of the rights of the next write; 0: it has none */
} model;

static Rq__Origin origin_of_next(void) {
        static uint8_t incarnation[RQ_UUID_BYTES] = { 9 };
        Rq__Origin origin = RQ__ORIGIN__INIT;
        origin.incarnation = (ProtobufCBinaryData) { sizeof incarnation, incarnation };
        origin.request_id = model.last + 1;
        return origin;
}

static uint64_t term_of(uint64_t index) { return index == 0 ? 0 : 1 + index / 7; }

static void append(uint8_t kind, rq_bytes body, error_code error) {
        uint8_t bytes[RECORD_HEADER_BYTES];
        const uint64_t index = ++model.last;
        record_header header = {
                .kind = kind, .flags = RECORD_CRITICAL, .feature_level = model.level ?: RECORD_FEATURE_LEVEL,
                .index = index, .term = term_of(index), .clock_us = UINT64_C(1767225600000000) + index + model.idle_us,
                .database_id = { { 1 } },
        };
        CHECK(index < ENTRIES_MAX);
        record_header_encode(bytes, &header, body);
        CHECK(rq_buf_append(&model.records, bytes, sizeof bytes) == RQ_OK);
        CHECK(rq_buf_append_bytes(&model.records, body) == RQ_OK);
        model.ends[index] = model.records.size;
        model.errors[index] = error;
}

static bool writer_is_stale(void) { return model.writer_index != 0 && model.writer_index < model.revoked_index; }

static rq_buf writer_rights(void) {
        char subject[ACCESS_SUBJECT_BYTES];
        rq_buf encoded = {0};
        if (model.writer_index == 0)
                return encoded;
        const rights_source source = {
                .user = access_user_subject(access_catalog_content(model.access.access)->users[0], subject),
                .catalog_index = model.writer_index, .database = PRIVILEGE_SCHEMA,
        };
        CHECK(rights_encode(&source, &encoded) == RQ_OK);
        return encoded;
}

static void append_sql(uint64_t number, const char *sql) {
        model.targets[model.last + 1] = number;
        static uint8_t packed[LARGE_BYTES + 512];
        rq_buf principal = writer_rights();
        const error_code error = writer_is_stale() ? ERROR_STALE_RIGHTS : ERROR_NONE;
        rq_buf wrapped = {0};
        Rq__Origin origin = origin_of_next();
        Rq__Statement statement = RQ__STATEMENT__INIT, *statements[] = { &statement };
        Rq__SqlEntry e = RQ__SQL_ENTRY__INIT;
        statement.sql = (ProtobufCBinaryData) { strlen(sql), (uint8_t *) (uintptr_t) sql };
        e.origin = &origin;
        e.statements = statements;
        e.n_statements = 1;
        e.principal = (ProtobufCBinaryData) { principal.size, principal.data };
        const rq_bytes body = rq_bytes_of(packed, rq__sql_entry__pack(&e, packed));
        rq_buf_done(&principal);
        if (number == DEFAULT_DATABASE) {
                append(RECORD_SQL, body, error);
                return;
        }
        CHECK(database_record_encode(&(database_record) { number, RECORD_SQL, body }, &wrapped) == RQ_OK);
        append(RECORD_DATABASE, rq_buf_bytes(&wrapped),
               model.databases[number].state == LIVE ? error : ERROR_NO_DATABASE);
        rq_buf_done(&wrapped);
}

static void append_change(Rq__CatalogChange__Operation operation, const char *name, const char *source,
                          error_code error) {
        uint8_t packed[256];
        Rq__Origin origin = origin_of_next();
        Rq__CatalogChange m = RQ__CATALOG_CHANGE__INIT;
        m.origin = &origin;
        m.operation = operation;
        m.name = (char *) (uintptr_t) name;
        m.source = (char *) (uintptr_t) source;
        append(RECORD_CATALOG, rq_bytes_of(packed, rq__catalog_change__pack(&m, packed)), error);
}

static expected *named(const char *name, unsigned state) {
        expected *found = NULL;
        for (expected *e = model.databases; e <= model.databases + model.last; e++)
                if (e->state == state && strcmp(e->name, name) == 0 &&
                    (found == NULL || e->dropped_at > found->dropped_at))
                        found = e;
        return found;
}

static void write_to(uint64_t number) {
        char sql[96];
        expected *e = &model.databases[number];
        const int step = (int) model.last;
        (void) snprintf(sql, sizeof sql, "UPDATE t SET v = (v * 31 + %d) %% %d", step, MODULUS);
        append_sql(number, sql);
        if (e->state == LIVE && !writer_is_stale())
                e->value = (e->value * 31 + step) % MODULUS;
        model.writer_index = 0;
}

static void write_as_of(uint64_t number, uint64_t access_index) {
        model.writer_index = access_index;
        write_to(number);
}

/* The first one creates the user "u". Later ones change its password, or something that is nothing to it. */
static uint64_t change_access(bool revokes) {
        char text[32];
        catalog_outcome outcome;
        Rq__Origin origin = origin_of_next();
        Rq__CatalogChange m = RQ__CATALOG_CHANGE__INIT;
        m.origin = &origin;
        (void) snprintf(text, sizeof text, "r%" PRIu64, model.last);
        rq_buf body = model.access_index == 0 ? access_body(&m, NULL, STEPS(STEP(ENABLE, NULL), STEP(CREATE_USER, "u")))
                      : revokes ? access_body(&m, NULL, STEPS(STEP(SET_PASSWORD, "u", .password = text)))
                                : access_body(&m, NULL, STEPS(STEP(CREATE_ROLE, text)));
        append(RECORD_CATALOG, rq_buf_bytes(&body), ERROR_NONE);
        const record_header header = {
                .index = model.last, .clock_us = record_peek_clock_us(model.records.data + model.ends[model.last - 1]),
        };
        CHECK(catalog_apply(&model.access, &header, rq_buf_bytes(&body), &outcome) == RQ_OK);
        rq_buf_done(&body);
        if (revokes || model.access_index == 0)
                model.revoked_index = model.last;
        return model.access_index = model.last;
}

/* source NULL: an empty one. Returns its number. */
static uint64_t create(const char *name, const char *source) {
        const expected *from = source != NULL ? named(source, LIVE) : NULL;
        const error_code error = named(name, LIVE) != NULL         ? ERROR_DATABASE_EXISTS
                                 : source != NULL && from == NULL ? ERROR_NO_DATABASE
                                                                  : ERROR_NONE;
        append_change(source != NULL ? OP(FORK) : OP(CREATE), name, source != NULL ? source : "", error);
        const uint64_t number = model.last;
        if (error != ERROR_NONE)
                return number;
        model.databases[number] = (expected) { .state = LIVE, .value = from != NULL ? from->value : 0 };
        (void) snprintf(model.databases[number].name, sizeof model.databases[number].name, "%s", name);
        if (from == NULL)
                append_sql(number, "CREATE TABLE t AS SELECT 0 AS v");
        return number;
}

static void drop(const char *name) {
        expected *e = named(name, LIVE);
        append_change(OP(DROP), name, "", e != NULL ? ERROR_NONE : ERROR_NO_DATABASE);
        if (e != NULL) {
                e->state = DROPPED;
                e->dropped_at = model.last;
        }
}

static void undrop(const char *name) {
        expected *e = named(name, DROPPED);
        const error_code error = e == NULL ? ERROR_NO_DATABASE : named(name, LIVE) ? ERROR_DATABASE_EXISTS : ERROR_NONE;
        append_change(OP(UNDROP), name, "", error);
        if (error == ERROR_NONE)
                e->state = LIVE;
}

static void purge(const char *name) {
        append_change(OP(PURGE), name, "", named(name, DROPPED) != NULL ? ERROR_NONE : ERROR_NO_DATABASE);
        for (expected *e; (e = named(name, DROPPED)) != NULL;)
                e->state = ABSENT;
}

static void begin_log(void) {
        rq_buf_done(&model.records);
        catalog_done(&model.access);
        memset(&model, 0, sizeof model);
        model.databases[DEFAULT_DATABASE] = (expected) { .name = DEFAULT_DATABASE_NAME, .state = LIVE };
        append_sql(DEFAULT_DATABASE, "CREATE TABLE t AS SELECT 0 AS v");
}

static void random_log(rq_rng *rng, uint64_t count) {
        static const char *const names[] = { "a", "b", "c", "d", "e", "f", "g", "h", DEFAULT_DATABASE_NAME };
        uint64_t known_index = 0; /* to a gateway */
        begin_log();
        while (model.last < count) {
                const char *name = names[rq_rng_below(rng, 8)], *other = names[rq_rng_below(rng, 9)];
                const expected *live = named(other, LIVE), *dropped = named(name, DROPPED);
                switch (rq_rng_below(rng, 40)) {
                case 0: case 1: (void) create(name, NULL); break;
                case 2: case 3: (void) create(name, other); break;
                case 4: case 5: drop(name); break;
                case 6: undrop(name); break;
                case 7: purge(name); break;
                case 8: write_to(dropped != NULL ? (uint64_t) (dropped - model.databases) : model.last); break;
                case 9: case 10: (void) change_access(rq_rng_below(rng, 2) == 0); break;
                case 11: case 12: case 13: known_index = model.access_index; break;
                default:
                        write_as_of(live != NULL ? (uint64_t) (live - model.databases) : DEFAULT_DATABASE,
                                    rq_rng_below(rng, 2) * known_index);
                        break;
                }
        }
}

/* --- a store without its sockets -------------------------------------------------------------- */

/* What a child tells its parent. */
static struct told { uint64_t floor, hash; uint32_t most_open; } *told;

typedef struct setup {
        const char *path;
        const files_io *io;
        const char *boot_id;
        uint32_t workers, open_max;
} setup;

typedef struct world {
        rq_loop *loop;
        int folder_fd;
        rq_timer tick;
        database *main;
        router *router;
        uint64_t results;
        uint64_t damaged[8];
        size_t damaged_count;
        bool may_be_damaged, may_restart, restarts;
} world;

static void on_output(void *arg, database *d, apply_output *out) {
        (void) d;
        for (const apply_result *r = out->results; r != NULL && r < out->results + out->count; r++) {
                const uint64_t target = model.targets[r->request_id];
                if (r->status.request_error == ERROR_GONE)
                        CHECK(target != DEFAULT_DATABASE && model.databases[target].state == ABSENT);
                else
                        CHECK(r->status.error == model.errors[r->request_id]);
        }
        ((world *) arg)->results += out->count;
}

static void on_progress(void *arg) {
        const world *w = arg;
        registry_summary all;
        router_progress(w->router);
        registry_summarize(router_registry(w->router), &all);
        if (told->floor < router_floor_index(w->router))
                told->floor = router_floor_index(w->router);
        if (told->most_open < all.open_count)
                told->most_open = all.open_count;
}

static void on_damaged(void *arg, uint64_t number, damage_kind kind, const char *why) {
        world *w = arg;
        if (w->may_be_damaged && kind == DAMAGE_FILES && w->damaged_count < sizeof w->damaged / sizeof w->damaged[0]) {
                w->damaged[w->damaged_count++] = number;
                return;
        }
        (void) fprintf(stderr, "database %" PRIu64 ": %s\n", number, why);
        abort();
}

static void on_broken(void *arg) {
        world *w = arg;
        CHECK(w->may_restart);
        w->restarts = true;
}

static void on_tick(void *arg) {
        world *w = arg;
        router_tick(w->router);
        rq_timer_set(&w->tick, 10000);
}

#define UNTIL(w, condition) \
        while (!(condition)) \
                (void) event_base_loop(rq_loop_base((w)->loop), EVLOOP_ONCE)

static void world_open(world *w, const setup *s) {
        const int fd = open(s->path, O_RDONLY | O_DIRECTORY);
        *w = (world) { .folder_fd = fd };
        CHECK(rq_loop_new(&w->loop) == RQ_OK && rq_timer_init(&w->tick, w->loop, on_tick, w) == RQ_OK);
        const registry_options options = {
                .loop = w->loop, .workers_max = s->workers, .open_max = s->open_max,
                .events = { .on_output = on_output, .on_progress = on_progress, .on_damaged = on_damaged,
                            .on_broken = on_broken, .arg = w },
                .database = {
                        .folder_fd = fd, .folder_path = s->path, .run_dir_fd = fd,
                        .files = { .io = s->io, .boot_id = s->boot_id },
                        .applier = { .io = s->io, .spill_dir_fd = fd, .new_keeps_history = true },
                },
        };
        CHECK(router_new(&options, &w->router) == RQ_OK);
        CHECK(registry_open_default(router_registry(w->router)) == RQ_OK && router_open(w->router) == RQ_OK);
        w->main = registry_default(router_registry(w->router));
        const database_catalog *c = router_catalog(w->router);
        CHECK(c->index >= told->floor && c->term == term_of(c->index)); /* the log has no more than that */
        registry_gateway(router_registry(w->router), &(rq_uuid) { { 9 } }, true);
        on_tick(w);
}

static void world_close(world *w) {
        (void) router_free(w->router);
        rq_timer_done(&w->tick);
        (void) rq_loop_free(w->loop);
        (void) close(w->folder_fd);
}

static void feed(world *w, uint64_t until) {
        const uint64_t from = router_catalog(w->router)->index;
        if (until <= from)
                return;
        const size_t start = model.ends[from];
        const rq_bytes records = rq_bytes_of(model.records.data + start, model.ends[until] - start);
        CHECK(router_take(w->router, records, &(rq_uuid) {0}) == RQ_OK);
}

static void make_durable(world *w) {
        const uint64_t index = router_catalog(w->router)->index;
        UNTIL(w, router_applied_index(w->router) >= index);
        apply_thread_checkpoint(w->main->writer);
        router_checkpoint(w->router);
        UNTIL(w, router_floor_index(w->router) >= index);
}

/* Of those that aren't purged. */
static size_t damaged_count(const world *w) {
        size_t count = 0;
        for (size_t i = 0; i < w->damaged_count; i++)
                count += catalog_find(router_catalog(w->router), w->damaged[i]) != NULL;
        return count;
}

static void ignore_event(database_use *use, use_event event) { (void) use, (void) event; }

static void check_database(world *w, uint64_t number) {
        database_use use = { .on_event = ignore_event };
        database *d;
        CHECK(registry_use(router_registry(w->router), number, &use) == RQ_OK);
        UNTIL(w, (d = registry_enter(&use)) != NULL);
        CHECK(connection_get_number(d->status_db, "SELECT v FROM t") == model.databases[number].value);
        told->hash = rq_hash_mix(told->hash, d->state.outcome_hash);
        registry_release(&use);
}

static bool has_directory(const world *w, uint64_t number, const char *suffix) {
        char name[DATABASE_DIRECTORY_BYTES];
        database_directory_name(number, suffix, name);
        return faccessat(registry_directory_fd(router_registry(w->router)), name, F_OK, 0) == 0;
}

static void check_all(world *w) {
        told->hash = access_catalog_hash(router_catalog(w->router)->access);
        CHECK(told->hash == access_catalog_hash(model.access.access));
        check_database(w, DEFAULT_DATABASE);
        for (uint64_t number = 1; number <= model.last; number++) {
                const expected *e = &model.databases[number];
                const catalog_entry *entry = catalog_find(router_catalog(w->router), number);
                CHECK((entry == NULL) == (e->state == ABSENT));
                UNTIL(w, has_directory(w, number, "") == (entry != NULL) && !has_directory(w, number, ".new"));
                if (entry == NULL)
                        continue;
                CHECK((entry->state == DATABASE_LIVE) == (e->state == LIVE) && strcmp(entry->name, e->name) == 0);
                check_database(w, number);
        }
}

/* --- children --------------------------------------------------------------------------------- */

static char path[64], image_path[64];

static int remove_one(const char *name, const struct stat *st, int flag, struct FTW *ftw) {
        (void) st, (void) flag;
        return ftw->level == 0 ? 0 : remove(name);
}

static void empty(const char *directory) { assert_int_equal(nftw(directory, remove_one, 8, FTW_DEPTH | FTW_PHYS), 0); }

static void begin_world(void) {
        empty(path);
        *told = (struct told) {0};
}

/* True in the child. */
static bool in_child(int *ret_exit) {
        int status;
        (void) fflush(NULL);
        const pid_t pid = fork();
        if (pid == 0) {
                (void) signal(SIGABRT, SIG_DFL);
                (void) signal(SIGSEGV, SIG_DFL);
                (void) alarm(GIVE_UP_S);
                return true;
        }
        assert_int_equal(waitpid(pid, &status, 0), pid);
        *ret_exit = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
        return false;
}

static int no_sync(void *context, int fd) {
        (void) context, (void) fd;
        return 0;
}

/* Where nothing crashes, syncs only take time. */
static const files_io *quick_io(void) {
        static files_io io;
        io = files_io_kernel;
        io.sync = io.sync_folder = no_sync;
        io.write_out = NULL;
        return &io;
}

static void run_randomly(const setup *s, uint64_t seed, bool restarts) {
        rq_rng rng = rq_rng_seeded(seed);
        world w;
        world_open(&w, s);
        for (uint64_t index = 0; index < model.last;) {
                index += 1 + rq_rng_below(&rng, 40);
                feed(&w, index < model.last ? index : model.last);
                const uint64_t what = rq_rng_below(&rng, 8);
                if (what == 0)
                        router_checkpoint(w.router);
                if (what <= 2)
                        UNTIL(&w, router_applied_index(w.router) + 10 >= router_catalog(w.router)->index);
                if (what == 3 && restarts) {
                        world_close(&w);
                        world_open(&w, s);
                }
        }
        feed(&w, model.last);
        make_durable(&w);
        CHECK(restarts || w.results == model.last);
        check_all(&w);
        world_close(&w);
}

static void test_random_entries_come_to_the_same_with_any_threads(void **state) {
        const setup setups[] = {
                { path, quick_io(), NULL, 1, 0 }, { path, quick_io(), NULL, 8, 0 }, { path, quick_io(), NULL, 8, 2 },
                { path, quick_io(), NULL, 3, 3 },
        };
        const uint64_t seed = test_seed();
        rq_rng rng = rq_rng_seeded(seed);
        uint64_t hash = 0;
        (void) state;
        random_log(&rng, SHORT_OR(200, 800));
        for (size_t i = 0; i < sizeof setups / sizeof setups[0]; i++) {
                begin_world();
                run_randomly(&setups[i], seed + i, i == 3);
                assert_true(i == 0 || told->hash == hash);
                hash = told->hash;
        }
}

/* Every operation, with sources that are written and checkpointed while their forks are copied, and with writes on
 * both sides of a revocation. */
static size_t crash_log(uint64_t ret_stops[static 4]) {
        size_t count = 0;
        begin_log();
        const uint64_t a = create("a", NULL);
        const uint64_t granted = change_access(false);
        write_as_of(a, granted);
        ret_stops[count++] = model.last;
        write_to(a);
        const uint64_t b = create("b", "a");
        write_as_of(a, granted);
        write_as_of(DEFAULT_DATABASE, granted);
        const uint64_t revoked = change_access(true);
        write_as_of(b, granted);
        write_as_of(DEFAULT_DATABASE, granted);
        write_as_of(b, revoked);
        (void) create("c", DEFAULT_DATABASE_NAME);
        write_to(DEFAULT_DATABASE);
        drop("a");
        write_to(a);
        ret_stops[count++] = model.last;
        undrop("a");
        write_to(a);
        (void) change_access(true);
        write_as_of(a, revoked);
        drop("b");
        purge("b");
        write_to(b);
        ret_stops[count++] = model.last;
        return count;
}

static void run_to_the_end(const setup *s, const uint64_t *stops, size_t count) {
        world w;
        world_open(&w, s);
        for (size_t i = 0; i < count; i++) {
                feed(&w, stops[i]);
                UNTIL(&w, w.main->state.index >= stops[i]);
                apply_thread_checkpoint(w.main->writer);
                registry_checkpoint(router_registry(w.router), stops[i]);
                make_durable(&w);
        }
        check_all(&w);
        world_close(&w);
}

static void crash_at_every_point(const uint64_t *stops, size_t count) {
        const uint64_t seed = test_seed();
        const uint64_t stride = SHORT_OR(41, 1);
        uint64_t hash = 0, point = 1 + seed % stride;
        for (int code = TREE_CRASH_EXIT; code == TREE_CRASH_EXIT; point += stride) {
                const tree_crash how = (tree_crash) ((seed + point) % TREE_CRASHES);
                int recovered;
                begin_world();
                empty(image_path);
                if (in_child(&code)) {
                        static crash_tree tree;
                        tree_init(&tree, seed + point, point, how, open(path, O_RDONLY), open(image_path, O_RDONLY));
                        const uint32_t open_max = (uint32_t) ((seed + point) % 2); /* 1: they are closed in between */
                        run_to_the_end(&(setup) { path, &tree.io, "first", 0, open_max }, stops, count);
                        _exit(0);
                }
                const bool lost_power = code == TREE_CRASH_EXIT && how != TREE_KILL;
                const setup again = { lost_power ? image_path : path, quick_io(), lost_power ? "next" : "first", 0, 0 };
                if (in_child(&recovered)) {
                        run_to_the_end(&again, &model.last, 1);
                        _exit(0);
                }
                if ((code != 0 && code != TREE_CRASH_EXIT) || recovered != 0 || (hash != 0 && told->hash != hash))
                        fail_msg("crash point %" PRIu64 " of kind %d: exit codes %d, %d", point, how, code, recovered);
                hash = told->hash;
        }
        assert_true(point > 100);
}

static void test_every_crash_point_of_create_fork_drop_and_purge(void **state) {
        uint64_t stops[4];
        const size_t count = crash_log(stops);
        (void) state;
        crash_at_every_point(stops, count);
}

/* Only the purge ends the second write after the fork. */
static void test_every_crash_point_of_a_purge_with_a_backlog(void **state) {
        uint64_t stops[2];
        (void) state;
        begin_log();
        const uint64_t a = create("a", NULL);
        stops[0] = model.last;
        write_to(a);
        const uint64_t b = create("b", "a");
        write_to(a);
        append_sql(a, "UPDATE t SET v = (WITH RECURSIVE c(x) AS (VALUES(1) UNION ALL SELECT x FROM c) "
                      "SELECT count(*) FROM c)");
        write_to(a);
        write_to(b);
        drop("a");
        purge("a");
        write_to(DEFAULT_DATABASE);
        stops[1] = model.last;
        crash_at_every_point(stops, 2);
}

static registry_summary summary_of(const world *w) {
        registry_summary all;
        registry_summarize(router_registry(w->router), &all);
        return all;
}

static void run_for_a_while(world *w) {
        const uint64_t until_us = rq_clock_mono_us() + 200000;
        UNTIL(w, rq_clock_mono_us() >= until_us);
}

static void finish_and_restart(world *w, const setup *s) {
        feed(w, model.last);
        make_durable(w);
        assert_true(damaged_count(w) == 0 && summary_of(w).blocked_count == 0);
        check_all(w);
        world_close(w);
        world_open(w, s);
        check_all(w);
        world_close(w);
}

static atomic_bool copies_lack_space;

static int open_unless_full(void *context, int folder_fd, const char *name, int flags) {
        if (!atomic_load(&copies_lack_space) || strcmp(name, SWAP_FILE_NAME) != 0 || (flags & O_CREAT) == 0)
                return files_io_kernel.open(context, folder_fd, name, flags);
        errno = ENOSPC;
        return -1;
}

static void test_purge_releases_a_fork_that_lacks_space(void **state) {
        files_io io = *quick_io();
        const setup s = { path, &io, NULL, 0, 0 };
        (void) state;
        io.open = open_unless_full;
        for (int keeps_child = 0; keeps_child <= 1; keeps_child++) {
                world w;
                begin_world();
                begin_log();
                atomic_store(&copies_lack_space, true);
                const uint64_t a = create("a", NULL), b = create("b", "a");
                write_to(b);
                (void) create("c", "b");
                write_to(a);
                world_open(&w, &s);
                w.may_be_damaged = !keeps_child;
                feed(&w, model.last);
                UNTIL(&w, summary_of(&w).blocked_count == 2);
                drop("b");
                purge("b");
                feed(&w, model.last);
                run_for_a_while(&w);
                assert_true(router_floor_index(w.router) < b); /* c needs it */
                if (keeps_child) {
                        atomic_store(&copies_lack_space, false);
                } else {
                        drop("c");
                        purge("c");
                }
                finish_and_restart(&w, &s);
        }
}

static void test_a_full_disk_discards_only_what_nobody_needs(void **state) {
        files_io io = *quick_io();
        const setup s = { path, &io, NULL, 0, 0 };
        world w;
        (void) state;
        io.open = open_unless_full;
        begin_world();
        begin_log();
        atomic_store(&copies_lack_space, false);
        const uint64_t source = create("source", NULL), old = create("old", "source"), child = create("child", "old");
        world_open(&w, &s);
        feed(&w, model.last);
        UNTIL(&w, router_applied_index(w.router) == model.last);
        atomic_store(&copies_lack_space, true);
        (void) create("blocked", "source");
        write_to(old);
        const uint64_t before_purge = model.last;
        drop("old");
        purge("old");
        drop("source");
        purge("source");
        router_keep_directories(w.router, true);
        feed(&w, model.last);
        UNTIL(&w, summary_of(&w).blocked_count == 1);
        run_for_a_while(&w);
        assert_true(has_directory(&w, old, ""));
        router_keep_directories(w.router, false);
        UNTIL(&w, !has_directory(&w, old, ""));
        world_close(&w);

        world_open(&w, &s);
        assert_true(has_directory(&w, source, "") && has_directory(&w, child, ""));
        feed(&w, before_purge);
        run_for_a_while(&w);
        assert_int_equal(damaged_count(&w), 0);
        atomic_store(&copies_lack_space, false);
        finish_and_restart(&w, &s);
}

static void write_more_than_blocked_queues_hold(uint64_t number) {
        static char sql[LARGE_BYTES];
        (void) snprintf(sql, sizeof sql, "UPDATE t SET v = v + 1 -- %*s", LARGE_BYTES - 64, "");
        for (int i = 0; i <= REGISTRY_BLOCKED_BYTES_MAX / LARGE_BYTES; i++) {
                append_sql(number, sql);
                model.databases[number].value++;
        }
}

static void test_a_blocked_fork_leaves_its_writes_in_the_log(void **state) {
        files_io io = *quick_io();
        const setup s = { path, &io, NULL, 0, 0 };
        (void) state;
        io.open = open_unless_full;
        for (int is_purged = 0; is_purged <= 1; is_purged++) {
                world w;
                begin_world();
                begin_log();
                atomic_store(&copies_lack_space, true);
                const uint64_t a = create("a", NULL), b = create("b", is_purged ? DEFAULT_DATABASE_NAME : "a");
                write_more_than_blocked_queues_hold(b);
                world_open(&w, &s);
                feed(&w, model.last);
                UNTIL(&w, summary_of(&w).blocked_count == 1);
                assert_true(summary_of(&w).queued_bytes < LARGE_BYTES);
                write_to(b);
                write_to(create("c", "b"));
                write_to(b);
                write_to(a);
                feed(&w, model.last);
                UNTIL(&w, summary_of(&w).blocked_count == 2 &&
                                  registry_reached_index(router_registry(w.router), a) == model.last);
                check_database(&w, a);
                if (is_purged) {
                        w.may_be_damaged = true;
                        drop("b");
                        purge("b");
                        drop("c");
                        purge("c");
                } else {
                        w.may_restart = true;
                        atomic_store(&copies_lack_space, false);
                        UNTIL(&w, w.restarts);
                        assert_true(router_floor_index(w.router) < b && router_applied_index(w.router) < b);
                        world_close(&w);
                        world_open(&w, &s);
                }
                finish_and_restart(&w, &s);
        }
}

static void test_purge_releases_a_damaged_database(void **state) {
        const setup s = { path, quick_io(), NULL, 0, 0 };
        char name[DATABASE_DIRECTORY_BYTES];
        world w;
        (void) state;
        begin_world();
        begin_log();
        const uint64_t a = create("a", NULL), other = create("other", NULL), intact = model.last;
        world_open(&w, &s);
        feed(&w, model.last);
        make_durable(&w);
        world_close(&w);

        world_open(&w, &s);
        w.may_be_damaged = true;
        database_directory_name(a, "", name);
        assert_int_equal(directory_remove(registry_directory_fd(router_registry(w.router)), name), RQ_OK);
        write_to(a);
        (void) create("fork", "a");
        write_to(other);
        drop("a");
        feed(&w, model.last);
        UNTIL(&w, damaged_count(&w) == 2);
        purge("a");
        feed(&w, model.last);
        run_for_a_while(&w);
        assert_int_equal(damaged_count(&w), 1);
        assert_int_equal(router_floor_index(w.router), intact); /* no floor between its write and its purge */
        drop("fork");
        purge("fork");
        finish_and_restart(&w, &s);
}

/* Its own files stand in for the copy, because it has dropped no record. */
static void test_a_halted_database_catches_up_from_its_spool(void **state) {
        const setup s = { path, quick_io(), NULL, 0, 0 };
        database_use use = { .on_event = ignore_event };
        uint64_t needed;
        world w;
        (void) state;
        begin_world();
        begin_log();
        const uint64_t numbers[] = { create("a", NULL), DEFAULT_DATABASE }, other = create("other", NULL);
        world_open(&w, &s);
        registry *r = router_registry(w.router);
        for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
                feed(&w, model.last);
                make_durable(&w);
                const uint64_t floor = router_floor_index(w.router);
                UNTIL(&w, registry_halt(r, numbers[i]));
                assert_int_equal(registry_use(r, numbers[i], &use), RQ_EIO);
                assert_int_equal(registry_keep_records(r, numbers[i], &needed), RQ_OK);
                assert_in_range(needed, numbers[i], floor);
                for (int writes = 0; writes < 5; writes++) {
                        write_to(numbers[i]);
                        write_to(other);
                        feed(&w, model.last);
                }
                UNTIL(&w, registry_reached_index(r, other) == model.last);
                check_database(&w, other);
                assert_int_equal(router_applied_index(w.router), floor);
                registry_resume(r, numbers[i]);
                write_to(numbers[i]);
        }
        finish_and_restart(&w, &s);
}

static void begin_load(uint64_t number) {
        const load_chunk chunk = { .group = 1, .text = true, .incarnation = { { 9 } }, .request_id = model.last + 1 };
        uint8_t body[LOAD_CHUNK_HEADER_BYTES + 1] = { [LOAD_CHUNK_HEADER_BYTES] = ';' };
        rq_buf wrapped = {0};
        load_chunk_encode(body, &chunk);
        const database_record record = { number, RECORD_LOAD_CHUNK, rq_bytes_of(body, sizeof body) };
        CHECK(database_record_encode(&record, &wrapped) == RQ_OK);
        append(RECORD_DATABASE, rq_buf_bytes(&wrapped), ERROR_NONE);
        rq_buf_done(&wrapped);
}

static void test_the_end_of_an_abandoned_load_lowers_no_position(void **state) {
        const setup s = { path, quick_io(), NULL, 0, 0 };
        world w;
        (void) state;
        begin_world();
        begin_log();
        begin_load(create("a", NULL));
        model.idle_us = 2 * LOAD_IDLE_US;
        write_to(DEFAULT_DATABASE);
        world_open(&w, &s);
        rq_timer_cancel(&w.tick);
        feed(&w, model.last);
        UNTIL(&w, router_applied_index(w.router) == model.last);
        on_tick(&w);
        assert_int_equal(summary_of(&w).range_count, 1); /* the marker is pending */
        assert_int_equal(router_applied_index(w.router), model.last);
        UNTIL(&w, summary_of(&w).range_count == 0);
        finish_and_restart(&w, &s);
}

/* A member of version 0.4 would continue that load after an UNDROP. */
static void test_a_load_outlasts_an_older_drop_until_the_purge(void **state) {
        const setup s = { path, quick_io(), NULL, 0, 0 };
        world w;
        (void) state;
        begin_world();
        begin_log();
        const uint64_t number = create("a", NULL);
        begin_load(number);
        model.level = CATALOG_RULES_0_5 - 1;
        drop("a");
        world_open(&w, &s);
        feed(&w, model.last);
        UNTIL(&w, router_applied_index(w.router) == model.last);
        assert_true(applier_is_loading(registry_running(router_registry(w.router), number)->applier));
        purge("a");
        feed(&w, model.last);
        finish_and_restart(&w, &s);
}

static void await_writer(void *arg, database *d) {
        (void) arg;
        for (apply_status status = {0}; status.condition != APPLY_ENDED; (void) usleep(1000))
                apply_thread_status(d->writer, &status);
}

static void test_a_stop_waits_for_the_last_output_of_each_writer(void **state) {
        const setup s = { path, quick_io(), NULL, 0, 0 };
        world w;
        (void) state;
        begin_world();
        begin_log();
        const uint64_t number = create("a", NULL);
        world_open(&w, &s);
        registry *r = router_registry(w.router);
        feed(&w, model.last);
        UNTIL(&w, router_applied_index(w.router) == model.last);
        const uint64_t results = w.results;
        write_to(number);
        feed(&w, model.last);
        registry_finish(r, GIVE_UP_S * UINT64_C(1000000));
        registry_visit(r, await_writer, NULL); /* the loop doesn't run meanwhile */
        UNTIL(&w, registry_has_finished(r));
        assert_int_equal(w.results, results + 1);
        assert_int_equal(summary_of(&w).durable_index, model.last);
        world_close(&w);
}

static atomic_uint sync_count;
static _Atomic uint64_t counted_database;

/* Leaves out the other named databases, which are closed or compressed at the same time. */
static int count_sync(void *context, int fd) {
        static const char parent[] = "/databases/";
        char link[32], target[256] = {0};
        (void) context;
        (void) snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        const char *below = readlink(link, target, sizeof target - 1) > 0 ? strstr(target, parent) : NULL;
        if (below == NULL || strtoull(below + strlen(parent), NULL, 10) == atomic_load(&counted_database))
                (void) atomic_fetch_add(&sync_count, 1);
        return 0;
}

static unsigned syncs_to_read(world *w, uint64_t number) {
        atomic_store(&counted_database, number);
        atomic_store(&sync_count, 0);
        check_database(w, number);
        return atomic_load(&sync_count);
}

static void test_only_a_clean_close_saves_the_syncs_of_opening(void **state) {
        files_io io = *quick_io();
        const setup s = { path, &io, NULL, 0, 1 };
        world w;
        (void) state;
        io.sync = count_sync;
        io.sync_folder = count_sync;
        begin_world();
        begin_log();
        const uint64_t a = create("a", NULL), b = create("b", NULL);
        world_open(&w, &s);
        feed(&w, model.last);
        make_durable(&w);
        check_database(&w, a);
        check_database(&w, b);
        check_database(&w, a);
        run_for_a_while(&w);
        world_close(&w); /* only b was closed by the registry */

        world_open(&w, &s);
        assert_int_equal(syncs_to_read(&w, b), 0);
        assert_true(syncs_to_read(&w, a) > 0);
        assert_int_equal(syncs_to_read(&w, b), 0);
        world_close(&w);
}

static void test_a_thousand_databases(void **state) {
        const int count = SHORT_OR(32, DATABASES_MAX_0_5);
        const setup s = { path, quick_io(), NULL, 0, SHORT_OR(8, 0) };
        const uint32_t open_max = s.open_max ?: OPEN_DATABASES_MAX;
        struct rlimit limit;
        registry_summary all;
        char name[16];
        world w;
        (void) state;
        assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
        limit.rlim_cur = limit.rlim_max;
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
        begin_world();
        begin_log();
        for (int i = 0; i < count; i++) {
                (void) snprintf(name, sizeof name, "d%d", i);
                write_to(create(name, NULL));
        }
        model.level = CATALOG_RULES_0_5;
        if (count == DATABASES_MAX_0_5)
                append_change(OP(CREATE), "more", "", ERROR_TOO_MANY_DATABASES);
        world_open(&w, &s);
        feed(&w, model.last);
        make_durable(&w);
        assert_true(w.results == model.last && told->most_open == open_max);
        world_close(&w);

        world_open(&w, &s);
        registry_summarize(router_registry(w.router), &all);
        assert_true(router_applied_index(w.router) == model.last && all.open_count == 0);
        check_all(&w);
        assert_int_equal(told->most_open, open_max);
        world_close(&w);
}

static int set_up(void **state) {
        (void) state;
        rq_log_open("test", RQ_LOG_PLAIN, LOG_WARNING);
        files_prepare_process();
        (void) alarm(GIVE_UP_S);
        (void) snprintf(path, sizeof path, "%s/rq-test-router-XXXXXX", test_scratch());
        (void) snprintf(image_path, sizeof image_path, "%s/rq-test-router-XXXXXX", test_scratch());
        told = mmap(NULL, sizeof *told, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        return mkdtemp(path) != NULL && mkdtemp(image_path) != NULL && told != MAP_FAILED ? 0 : -1;
}

static int tear_down(void **state) {
        (void) state;
        empty(path);
        empty(image_path);
        rq_buf_done(&model.records);
        return rmdir(path) == 0 && rmdir(image_path) == 0 ? 0 : -1;
}

int main(int argc, char **argv) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_random_entries_come_to_the_same_with_any_threads),
                cmocka_unit_test(test_every_crash_point_of_create_fork_drop_and_purge),
                cmocka_unit_test(test_every_crash_point_of_a_purge_with_a_backlog),
                cmocka_unit_test(test_purge_releases_a_fork_that_lacks_space),
                cmocka_unit_test(test_a_full_disk_discards_only_what_nobody_needs),
                cmocka_unit_test(test_a_blocked_fork_leaves_its_writes_in_the_log),
                cmocka_unit_test(test_purge_releases_a_damaged_database),
                cmocka_unit_test(test_a_halted_database_catches_up_from_its_spool),
                cmocka_unit_test(test_the_end_of_an_abandoned_load_lowers_no_position),
                cmocka_unit_test(test_a_load_outlasts_an_older_drop_until_the_purge),
                cmocka_unit_test(test_a_stop_waits_for_the_last_output_of_each_writer),
                cmocka_unit_test(test_only_a_clean_close_saves_the_syncs_of_opening),
                cmocka_unit_test(test_a_thousand_databases),
        };
        if (argc > 1)
                cmocka_set_test_filter(argv[1]);
        return cmocka_run_group_tests(tests, set_up, tear_down);
}
