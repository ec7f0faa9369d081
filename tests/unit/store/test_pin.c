/* Readers and views keep their state across checkpoints and restarts of the WAL, and hold up neither. The model is a
 * plain in-memory database that runs the same statements. */
#include "store_test.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/rng.h"
#include "disk/image.h"
#include "disk/vfs.h"
#include "seed.h"
#include "storage/view.h"

enum { FRAME_BYTES = 4120, CLIENTS = 8 };

static const char schema[] = "CREATE TABLE t(id INTEGER PRIMARY KEY, n INT, b); CREATE INDEX t_n ON t(n)";
#define ROWS(count) "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT " count ") "

static int setup(void **state) {
        *state = place_new();
        return 0;
}

static int teardown(void **state) {
        place_free(*state);
        return 0;
}

static files_stats stats_of(const place *p) {
        files_stats stats;
        files_stats_get(p->files, &stats);
        return stats;
}

static void checkpoint_now(place *p) { assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK); }

static sqlite3 *open_reader(const place *p) {
        sqlite3 *db;
        assert_int_equal(files_open_reader(p->files, &db), RQ_OK);
        return db;
}

static void await_no_old_pages(const place *p) {
        for (int i = 0; i < 60000 && stats_of(p).old_pages_bytes > 0; i++)
                (void) usleep(1000);
        assert_int_equal(stats_of(p).old_pages_bytes, 0);
}

static int digest_row(void *arg, int count, char **values, char **names) {
        uint32_t *crc = arg;
        (void) names;
        for (int i = 0; i < count; i++)
                *crc = rq_crc32c(*crc, values[i], strlen(values[i]) + 1);
        return 0;
}

/* Reads every page from the files, not from the connection's cache. */
static uint32_t digest(sqlite3 *db) {
        uint32_t crc = 1;
        (void) sqlite3_db_release_memory(db);
        assert_int_equal(sqlite3_exec(db, "SELECT name FROM sqlite_schema ORDER BY 1; SELECT id, n, b FROM t; "
                                          "PRAGMA integrity_check", digest_row, &crc, NULL), SQLITE_OK);
        return crc;
}

/* --- against the model --------------------------------------------------------------------------- */

static void random_change(rq_rng *rng, char *text, size_t size) {
        const int a = (int) rq_rng_below(rng, 1000), every = 1 + (int) rq_rng_below(rng, 9);
        switch (rq_rng_below(rng, 8)) {
        case 0:
        case 1:
                (void) snprintf(text, size, ROWS("%d") "INSERT INTO t(n, b) SELECT i + %d, "
                                "printf('%%.*c', %d, char(97 + i %% 26)) FROM c", every * 3, a, a * every);
                break;
        case 2:
                (void) snprintf(text, size, "DELETE FROM t WHERE id %% %d = 0", every);
                break;
        case 3:
                (void) snprintf(text, size, "UPDATE t SET b = %d || b WHERE id %% %d = 0", a, every);
                break;
        case 4: /* leaves pages that are counted, and in no frame */
                (void) snprintf(text, size, "INSERT INTO t(n, b) VALUES(-1, zeroblob(%d)); DELETE FROM t WHERE n = -1",
                                a * 100);
                break;
        case 5:
                (void) snprintf(text, size, "%s", a % 2 == 0 ? "CREATE TABLE IF NOT EXISTS u AS SELECT * FROM t"
                                                             : "DROP TABLE IF EXISTS u");
                break;
        default:
                (void) snprintf(text, size, "UPDATE t SET n = n + %d WHERE id %% %d = 0", a, every * 2);
        }
}

typedef struct client {
        sqlite3 *db;
        view *view;     /* NULL: it is a reader */
        sqlite3 *model; /* what its transaction sees; NULL: it is in none */
} client;

static void client_begin(client *c, sqlite3 *model) {
        if (c->view != NULL)
                assert_int_equal(view_begin(c->view), RQ_OK);
        sql(c->db, "BEGIN; PRAGMA schema_version");
        assert_int_equal(sqlite3_open(":memory:", &c->model), SQLITE_OK);
        sqlite3_backup *copy = sqlite3_backup_init(c->model, "main", model, "main");
        assert_int_equal(sqlite3_backup_step(copy, -1), SQLITE_DONE);
        assert_int_equal(sqlite3_backup_finish(copy), SQLITE_OK);
}

static void client_end(client *c) {
        assert_int_equal(digest(c->db), digest(c->model));
        sql(c->db, "ROLLBACK");
        if (c->view != NULL)
                view_end(c->view);
        (void) sqlite3_close(RQ_TAKE(c->model, NULL));
}

static void check_image(place *p, const client *c) {
        char path[96];
        image *i;
        sqlite3 *copy;
        size_t size;
        assert_int_equal(files_image_seen(p->files, c->db, 1, &i), RQ_OK);
        checkpoint_now(p);
        const size_t bytes = (size_t) image_facts_of(i)->bytes;
        void *data = malloc(bytes);
        assert_int_equal(image_read(i, 0, data, bytes, &size), RQ_OK);
        (void) image_close(i);
        (void) snprintf(path, sizeof path, "%s/copy", p->folder);
        const int fd = open(path, O_CREAT | O_TRUNC | O_WRONLY, 0600);
        assert_int_equal(write(fd, data, size), bytes);
        (void) close(fd);
        free(data);
        assert_int_equal(sqlite3_open(path, &copy), SQLITE_OK);
        assert_int_equal(digest(copy), digest(c->model));
        (void) sqlite3_close(copy);
}

/* A read that may not wait either fails or is right. */
static void check_without_waiting(const client *c) {
        static const char query[] = "SELECT count(*), total(n), total(length(b)) FROM t";
        uint32_t found = 1, expected = 1;
        (void) sqlite3_db_release_memory(c->db);
        vfs_hasty_begin(UINT32_MAX);
        const int code = sqlite3_exec(c->db, query, digest_row, &found, NULL);
        assert_int_equal(vfs_hasty_end(), code != SQLITE_OK);
        assert_int_equal(sqlite3_exec(c->model, query, digest_row, &expected, NULL), SQLITE_OK);
        assert_true(code != SQLITE_OK || found == expected);
        if (sqlite3_get_autocommit(c->db)) /* an I/O error ends the transaction */
                sql(c->db, "BEGIN");
}

static void client_step(place *p, client *c, sqlite3 *model, rq_rng *rng, uint64_t patience) {
        char text[256];
        if (c->model == NULL) {
                client_begin(c, model);
        } else if (rq_rng_below(rng, patience) == 0) {
                client_end(c);
        } else if (c->view != NULL && rq_rng_below(rng, 2) == 0) {
                random_change(rng, text, sizeof text);
                sql(c->db, text);
                sql(c->model, text);
        } else if (c->view == NULL && rq_rng_below(rng, 4) == 0) {
                check_image(p, c);
        } else {
                assert_int_equal(digest(c->db), digest(c->model));
        }
}

static void commit_change(place *p, sqlite3 *model, rq_rng *rng) {
        char text[256];
        random_change(rng, text, sizeof text);
        sql(model, text);
        sql(p->writer, "BEGIN");
        sql(p->writer, text);
        entry(p, "COMMIT");
        if (rq_rng_below(rng, 8) == 0) /* leaves frames that are not committed */
                sql(p->writer, "BEGIN; UPDATE t SET b = 'undone' || b; ROLLBACK");
}

static void open_world(place *p, rq_rng *rng, client *clients, sqlite3 *model) {
        p->options = (files_options) { .checkpoint_wal_bytes = 40 * FRAME_BYTES, .wal_bytes_max = 200 * FRAME_BYTES,
                                       .writer_cache_pages = 10, .intent_pages_max = 20 };
        place_open(p);
        p->at.history = rq_rng_below(rng, 2) == 0;
        (void) sqlite3_limit(p->writer, SQLITE_LIMIT_ATTACHED, 1);
        entry(p, rq_rng_below(rng, 2) == 0 ? "PRAGMA auto_vacuum=FULL; VACUUM" : ""); /* the file also shrinks */
        entry(p, schema);
        sql(model, schema);
        if (rq_rng_below(rng, 2) == 0) { /* the first pins find a WAL without a commit */
                place_close(p);
                place_open(p);
        }
        for (size_t i = 0; i < CLIENTS; i++) {
                clients[i] = (client) {0};
                if (i % 2 == 0) {
                        clients[i].db = open_reader(p);
                        continue;
                }
                assert_int_equal(view_new(p->files, &clients[i].view), RQ_OK);
                clients[i].db = view_connection(clients[i].view);
                sql(clients[i].db, "PRAGMA cache_size=5");
                view_end(clients[i].view);
        }
}

static void test_transactions_match_the_model(void **state) {
        uint64_t restarts = 0, with_old_pages = 0;
        (void) state;
        for (uint64_t world = 0; world < SHORT_OR(1, test_rounds(10, 400)); world++) {
                rq_rng rng = rq_rng_seeded(test_seed() + world);
                place *p = place_new();
                client clients[CLIENTS];
                sqlite3 *model;
                assert_int_equal(sqlite3_open(":memory:", &model), SQLITE_OK);
                open_world(p, &rng, clients, model);
                for (int step = 0; step < 250; step++) {
                        const uint64_t who = rq_rng_below(&rng, CLIENTS + 4), frames = stats_of(p).wal_frames;
                        if (who < CLIENTS) {
                                client_step(p, &clients[who], model, &rng, 2 + who * 2);
                                continue;
                        }
                        commit_change(p, model, &rng);
                        restarts += stats_of(p).wal_frames < frames;
                        assert_int_equal(files_checkpoint(p->files, &p->at, rq_rng_below(&rng, 5) == 0), RQ_OK);
                        with_old_pages += stats_of(p).old_pages_bytes > 0;
                }
                for (size_t i = 0; i < CLIENTS; i++) {
                        if (clients[i].model != NULL)
                                client_end(&clients[i]);
                        if (clients[i].view == NULL)
                                (void) sqlite3_close(clients[i].db);
                        (void) view_free(clients[i].view);
                }
                assert_int_equal(digest(p->writer), digest(model));
                (void) sqlite3_close(model);
                place_free(p);
        }
        print_message("%" PRIu64 " restarts of the WAL\n", restarts);
        assert_true(restarts > 10 && with_old_pages > 10);
}

static void test_a_read_that_may_not_wait(void **state) {
        place *p = *state;
        rq_rng rng = rq_rng_seeded(test_seed());
        sqlite3 *model;
        place_open(p);
        assert_int_equal(sqlite3_open(":memory:", &model), SQLITE_OK);
        entry(p, schema);
        sql(model, schema);
        client c = { .db = open_reader(p) };
        for (int round = 0; round < 20; round++) {
                commit_change(p, model, &rng);
                client_begin(&c, model);
                commit_change(p, model, &rng);
                if (round % 2 == 0)
                        checkpoint_now(p);
                commit_change(p, model, &rng);
                check_without_waiting(&c);
                sql(c.db, "ROLLBACK");
                (void) sqlite3_close(c.model);
        }
        (void) sqlite3_close(c.db);
        (void) sqlite3_close(model);
}

/* The hash tables of the wal-index have borders at 4062 frames, and every 4096 from there on. */
static void test_pins_in_a_wal_of_several_regions(void **state) {
        enum { READERS = 12 };
        place *p = *state;
        sqlite3 *readers[READERS];
        place_open(p);
        entry(p, "CREATE TABLE t(id INTEGER PRIMARY KEY, n INT, b)");
        entry(p, ROWS("1200") "INSERT INTO t SELECT i, 0, zeroblob(3000) FROM c");
        for (int i = 0; i < READERS; i++) {
                readers[i] = open_reader(p);
                sql(readers[i], "BEGIN; PRAGMA schema_version");
                entry(p, i % 4 == 3 ? "UPDATE t SET n = n + 2 WHERE id > 600" : "UPDATE t SET n = n + 1");
        }
        assert_true(stats_of(p).wal_frames > 3 * 4096);
        for (int pass = 0; pass < 2; pass++) {
                for (int i = 0; i < READERS; i++) {
                        (void) sqlite3_db_release_memory(readers[i]);
                        assert_int_equal(number(readers[i], "SELECT sum(n) FROM t"), i * 1200);
                }
                checkpoint_now(p);
                entry(p, "UPDATE t SET n = -1");
        }
        for (int i = 0; i < READERS; i++)
                (void) sqlite3_close(readers[i]);
}

/* --- races ---------------------------------------------------------------------------------------- */

typedef struct race {
        place *p;
        atomic_bool stop;
        atomic_uint_fast64_t committed, reads, wrong;
} race;

static int take_number(void *arg, int count, char **values, char **names) {
        (void) count;
        (void) names;
        *(int64_t *) arg = values[0] != NULL ? strtoll(values[0], NULL, 10) : -1;
        return 0;
}

/* Commit n adds 1 to the rows whose id is n modulo 8, so the sum tells the state and each row must fit it. */
static void *read_beside(void *arg) {
        static const char query[] = "SELECT iif(sum(n != (s + 8 - iif(id % 8, id % 8, 8)) / 8), -1, s) FROM t, "
                                    "(SELECT sum(n) / 8 AS s FROM t)";
        race *r = arg;
        sqlite3 *db = NULL;
        r->wrong += files_open_reader(r->p->files, &db) < 0;
        for (uint32_t round = 0; !r->stop && r->wrong == 0; round++) {
                const int64_t least = (int64_t) r->committed;
                int64_t first = -1, again = -1;
                (void) sqlite3_exec(db, "BEGIN", NULL, NULL, NULL);
                (void) sqlite3_exec(db, query, take_number, &first, NULL);
                for (uint32_t i = 0; i <= round % 64 && r->wrong == 0; i++, r->reads++) {
                        (void) sqlite3_db_release_memory(db);
                        r->wrong += sqlite3_exec(db, query, take_number, &again, NULL) != SQLITE_OK || again != first;
                }
                r->wrong += first < least;
                (void) sqlite3_exec(db, "COMMIT", NULL, NULL, NULL);
        }
        (void) sqlite3_close(db);
        return NULL;
}

/* Lets checkpoints overtake a read between its lookup and its system call. */
static ssize_t late_pread(void *context, int fd, void *data, size_t size, off_t offset) {
        static _Thread_local uint32_t calls;
        if (++calls % 200 == 0)
                (void) usleep(3000);
        return files_io_kernel.pread(context, fd, data, size, offset);
}

static int no_sync(void *context, int fd) {
        (void) context;
        (void) fd;
        return 0;
}

static void test_reads_race_with_checkpoints(void **state) {
        enum { THREADS = 4 };
        static files_io io;
        race r = { .p = *state };
        pthread_t threads[THREADS];
        uint64_t most = 0;
        io = files_io_kernel;
        io.pread = late_pread;
        io.sync = io.sync_folder = no_sync;
        r.p->options = (files_options) { .checkpoint_wal_bytes = 16 * FRAME_BYTES, .wal_bytes_max = 64 * FRAME_BYTES,
                                         .io = &io };
        place_open(r.p);
        entry(r.p, "CREATE TABLE t(id INTEGER PRIMARY KEY, n INT, b); " ROWS("64")
                   "INSERT INTO t SELECT i, 0, zeroblob(3000) FROM c");
        checkpoint_now(r.p);
        for (size_t i = 0; i < THREADS; i++)
                assert_int_equal(pthread_create(&threads[i], NULL, read_beside, &r), 0);
        for (uint64_t n = 1; (n <= test_rounds(2000, 200000) || r.reads < 100) && r.wrong == 0; n++) {
                char text[64];
                (void) snprintf(text, sizeof text, "UPDATE t SET n = n + 1 WHERE id %% 8 = %d", (int) (n % 8));
                entry(r.p, text);
                r.committed = n;
                most = stats_of(r.p).wal_frames > most ? stats_of(r.p).wal_frames : most;
                r.wrong += files_checkpoint(r.p->files, &r.p->at, false) < 0;
        }
        r.stop = true;
        for (size_t i = 0; i < THREADS; i++)
                (void) pthread_join(threads[i], NULL);
        assert_int_equal(r.wrong, 0);
        assert_in_range(most, 1, 64 + 8);
}

/* --- space ---------------------------------------------------------------------------------------- */

static void fill(place *p) {
        place_open(p);
        entry(p, "CREATE TABLE t(id INTEGER PRIMARY KEY, n INT, b); " ROWS("50")
                 "INSERT INTO t SELECT i, 0, zeroblob(3000) FROM c");
        checkpoint_now(p);
}

/* Two readers share one old state, and two more take turns, so that one of them is always open. */
static void test_old_pages_are_shared_and_freed(void **state) {
        place *p = *state;
        fill(p);
        sqlite3 *slow[2] = { open_reader(p), open_reader(p) }, *pool[2] = { open_reader(p), open_reader(p) };
        for (size_t i = 0; i < 2; i++)
                sql(slow[i], "BEGIN; PRAGMA schema_version");
        for (int round = 0; round < 30; round++) {
                entry(p, "UPDATE t SET n = n + 1");
                assert_in_range(stats_of(p).wal_frames, 50, 52);
                sql(pool[round % 2], "BEGIN; PRAGMA schema_version");
                if (round > 0)
                        sql(pool[1 - round % 2], "COMMIT");
                entry(p, "UPDATE t SET n = n + 1");
                checkpoint_now(p);
                assert_in_range(stats_of(p).old_pages_bytes, 100 * 4096, 104 * 4096);
        }
        assert_true(stats_of(p).written_bytes >= 60 * 50 * 4096 && stats_of(p).written_bytes <= 62 * 52 * 4096);
        assert_int_equal(number(pool[1], "SELECT sum(n) FROM t"), 59 * 50);
        for (size_t i = 0; i < 2; i++) {
                assert_int_equal(number(slow[i], "SELECT sum(n) FROM t"), 0);
                (void) sqlite3_close(slow[i]);
                (void) sqlite3_close(pool[i]);
        }
        await_no_old_pages(p);
}

typedef struct faults {
        files_io io;
        atomic_int unnamed_fd, database_fd;
        atomic_int unnamed_left, database_left; /* so many more writes succeed; negative: all */
} faults;

static int faulty_open(void *context, int folder_fd, const char *name, int flags) {
        faults *f = context;
        const int fd = files_io_kernel.open(NULL, folder_fd, name, flags);
        if (strcmp(name, ".") == 0)
                f->unnamed_fd = fd;
        if (strcmp(name, "db.sqlite") == 0)
                f->database_fd = fd;
        return fd;
}

static ssize_t faulty_pwrite(void *context, int fd, const void *data, size_t size, off_t offset) {
        faults *f = context;
        atomic_int *left = fd == f->unnamed_fd ? &f->unnamed_left : fd == f->database_fd ? &f->database_left : NULL;
        if (left != NULL && *left == 0) {
                errno = ENOSPC;
                return -1;
        }
        if (left != NULL && *left > 0)
                --*left;
        return files_io_kernel.pwrite(NULL, fd, data, size, offset);
}

/* Returns a reader that is one commit behind. */
static sqlite3 *fill_with_faults(place *p, faults *f) {
        *f = (faults) { .io = files_io_kernel, .unnamed_fd = -1, .database_fd = -1, .unnamed_left = -1,
                        .database_left = -1 };
        f->io.context = f;
        f->io.open = faulty_open;
        f->io.pwrite = faulty_pwrite;
        p->options = (files_options) { .io = &f->io, .closing_wait_ms = 5 };
        fill(p);
        entry(p, "UPDATE t SET n = 1 WHERE id % 2 = 0");
        sqlite3 *reader = open_reader(p);
        sql(reader, "BEGIN; PRAGMA schema_version");
        entry(p, "UPDATE t SET n = 5");
        return reader;
}

static void test_without_space_the_checkpoint_waits_for_readers(void **state) {
        static faults f;
        place *p = *state;
        sqlite3 *reader = fill_with_faults(p, &f);
        f.unnamed_left = 20;
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_EAGAIN);
        assert_int_equal(files_checkpoint_index(p->files), 1);
        assert_int_equal(number(reader, "SELECT sum(n) FROM t"), 25);
        assert_true(files_checkpoint_wait_ms(p->files, &p->at) < 100);
        sql(reader, "COMMIT");
        checkpoint_now(p);
        assert_int_equal(files_checkpoint_index(p->files), 3);
        assert_int_equal(files_checkpoint_wait_ms(p->files, &p->at), UINT32_MAX);
        assert_int_equal(stats_of(p).checkpoints, 2);
        assert_int_equal(stats_of(p).old_pages_bytes, 0);
        (void) sqlite3_close(reader);
}

static void test_a_checkpoint_continues_when_space_returns(void **state) {
        static faults f;
        place *p = *state;
        sqlite3 *reader = fill_with_faults(p, &f);
        rq_err r;
        f.unnamed_left = 20;
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_EAGAIN);
        f.database_left = 20;
        f.unnamed_left = -1;
        while ((r = files_checkpoint(p->files, &p->at, true)) == RQ_EAGAIN)
                (void) usleep(1000);
        assert_int_equal(r, RQ_ENOSPC); /* the file is half written */
        assert_int_equal(number(reader, "SELECT sum(n) FROM t"), 25);
        f.database_left = -1;
        checkpoint_now(p);
        entry(p, "UPDATE t SET n = 7");
        (void) sqlite3_db_release_memory(reader);
        assert_int_equal(number(reader, "SELECT sum(n) FROM t"), 25);
        (void) sqlite3_close(reader);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_transactions_match_the_model),
                cmocka_unit_test_setup_teardown(test_a_read_that_may_not_wait, setup, teardown),
                cmocka_unit_test_setup_teardown(test_pins_in_a_wal_of_several_regions, setup, teardown),
                cmocka_unit_test_setup_teardown(test_reads_race_with_checkpoints, setup, teardown),
                cmocka_unit_test_setup_teardown(test_old_pages_are_shared_and_freed, setup, teardown),
                cmocka_unit_test_setup_teardown(test_without_space_the_checkpoint_waits_for_readers, setup, teardown),
                cmocka_unit_test_setup_teardown(test_a_checkpoint_continues_when_space_returns, setup, teardown),
        };
        files_prepare_process();
        return cmocka_run_group_tests_name("pin", tests, NULL, NULL);
}
