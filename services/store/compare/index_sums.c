#include "compare/index_sums.h"

#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/rng.h"
#include "database/integrity.h"

extern int rq_sqlite_sums_begin(sqlite3 *db, sqlite3_uint64 key0, sqlite3_uint64 key1);
extern void rq_sqlite_sums_end(sqlite3 *db);
extern int rq_sqlite_sum_index(sqlite3 *db, const char *index, unsigned *ret_root, sqlite3_uint64 *ret_sum);
extern int rq_sqlite_sum_matches(sqlite3 *db, unsigned root, sqlite3_uint64 sum);
extern int rq_sqlite_sums_match(sqlite3 *db);

enum {
        HELPERS_MAX   = 3,
        STEPS_TO_LOOK = 1000, /* steps between two looks at the flags */
        STACK_BYTES   = 256 * 1024 * 1024, /* the schema is parsed there, as deep as it may be */
};

typedef struct index_sum {
        char *name;
        unsigned root;
        sqlite3_uint64 sum;
        bool is_known;
} index_sum;

typedef struct index_sums {
        index_sum *v;
        size_t count;
        atomic_size_t next; /* the index that a thread takes next */
        atomic_bool failed;
        const atomic_bool *stop;
        pulse *progress;
        index_sums_open open;
        void *open_arg;
        uint64_t key[2];
} index_sums;

static void index_sums_done(index_sums *s) {
        for (size_t i = 0; i < s->count; i++)
                free(s->v[i].name);
        free(s->v);
}

static void finalize(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }

static int is_over(void *arg) {
        const index_sums *s = arg;
        pulse_beat(s->progress);
        return atomic_load_explicit(&s->failed, memory_order_relaxed) ||
               (s->stop != NULL && atomic_load_explicit(s->stop, memory_order_relaxed));
}

static bool list_indexes(index_sums *s, sqlite3 *db) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        int code = sqlite3_prepare_v2(db, "SELECT name FROM main.sqlite_schema WHERE type = 'index'", -1, &stmt, NULL);
        while (code == SQLITE_OK && (code = sqlite3_step(stmt)) == SQLITE_ROW) {
                const char *name = (const char *) sqlite3_column_text(stmt, 0);
                index_sum *v = reallocarray(s->v, s->count + 1, sizeof *v);
                if (v == NULL)
                        return false;
                s->v = v;
                v[s->count] = (index_sum) { .name = strdup(name != NULL ? name : "") };
                if (v[s->count].name == NULL)
                        return false;
                s->count++;
                code = SQLITE_OK;
        }
        return code == SQLITE_DONE;
}

/* Sums up indexes until none is left that nobody has taken. */
static bool sum_indexes(index_sums *s, sqlite3 *db) {
        static const char begin[] = "SAVEPOINT sums; SELECT 1 FROM main.sqlite_schema LIMIT 1";
        if (sqlite3_exec(db, begin, NULL, NULL, NULL) != SQLITE_OK)
                return false;
        for (size_t i; !is_over(s) && (i = atomic_fetch_add(&s->next, 1)) < s->count;) {
                index_sum *v = &s->v[i];
                v->is_known = rq_sqlite_sum_index(db, v->name, &v->root, &v->sum) == SQLITE_OK;
                if (!v->is_known)
                        return false;
        }
        return sqlite3_exec(db, "RELEASE sums", NULL, NULL, NULL) == SQLITE_OK;
}

static void *help(void *arg) {
        index_sums *s = arg;
        (void) pthread_setname_np(pthread_self(), "rq-index-sums");
        sqlite3 *db = s->open(s->open_arg);
        if (db != NULL)
                sqlite3_progress_handler(db, STEPS_TO_LOOK, is_over, s);
        if (db == NULL || rq_sqlite_sums_begin(db, s->key[0], s->key[1]) != SQLITE_OK || !sum_indexes(s, db))
                atomic_store(&s->failed, true);
        (void) sqlite3_close(db);
        return NULL;
}

static size_t begin_helpers(index_sums *s, pthread_t threads[static HELPERS_MAX]) {
        const long cpus = sysconf(_SC_NPROCESSORS_ONLN);
        pthread_attr_t attributes;
        size_t count = 0;
        (void) pthread_attr_init(&attributes);
        (void) pthread_attr_setstacksize(&attributes, STACK_BYTES);
        while (count < HELPERS_MAX && count < s->count && (long) count + 1 < cpus &&
               pthread_create(&threads[count], &attributes, help, s) == 0)
                count++;
        (void) pthread_attr_destroy(&attributes);
        return count;
}

static bool is_sound(sqlite3 *db) {
        char damage[INTEGRITY_DAMAGE_BYTES];
        return integrity_check(db, damage) == SQLITE_OK && damage[0] == '\0';
}

static bool do_match(const index_sums *s, sqlite3 *db) {
        for (size_t i = 0; i < s->count; i++)
                if (!s->v[i].is_known || !rq_sqlite_sum_matches(db, s->v[i].root, s->v[i].sum))
                        return false;
        return rq_sqlite_sums_match(db);
}

bool index_sums_agree(sqlite3 *db, index_sums_open open, void *open_arg, const atomic_bool *stop, pulse *progress) {
        RQ_CLEANUP(index_sums_done)
        index_sums s = { .open = open, .open_arg = open_arg, .stop = stop, .progress = progress };
        pthread_t helpers[HELPERS_MAX];
        if (!list_indexes(&s, db) || s.count == 0)
                return false;
        rq_random_bytes(s.key, sizeof s.key);
        if (rq_sqlite_sums_begin(db, s.key[0], s.key[1]) != SQLITE_OK)
                return false;
        const bool had_transaction = !sqlite3_get_autocommit(db);
        const size_t count = open != NULL ? begin_helpers(&s, helpers) : 0;
        if (!is_sound(db) || !sum_indexes(&s, db))
                atomic_store(&s.failed, true);
        for (size_t i = 0; i < count; i++)
                rq_assert(pthread_join(helpers[i], NULL) == 0);
        const bool agree = !atomic_load(&s.failed) && do_match(&s, db);
        rq_sqlite_sums_end(db);
        if (!had_transaction && !sqlite3_get_autocommit(db))
                (void) sqlite3_exec(db, "ROLLBACK", NULL, NULL, NULL);
        return agree;
}
