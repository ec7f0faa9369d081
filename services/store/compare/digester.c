#include "compare/digester.h"

#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "compare/full_check.h"
#include "log/log.h"
#include "sqlite/sqlite_memory.h"

enum {
        PIECE_US_MAX = 2 * 1000 * 1000, /* a longer transaction would hold up checkpoints */
        /* The next piece waits for at least so many times as long as this one took. A node that
         * catches up meets many entries that ask for one. */
        REST         = 10,
        NICE         = 10,
        CHECK_WAIT_US = 250 * 1000, /* well below the time after which consensus asks again */
};

struct digester {
        files *files;
        rq_wake *wake;
        /* The writer's thread opens the transaction; this thread reads in it and ends it. They
         * never use the connection at the same time. */
        sqlite3 *db;
        pthread_t thread;
        bool thread_runs;
        uint64_t not_before_us;
        full_check *check;     /* this thread's; NULL: none is under way */
        uint64_t checked_tag;  /* of the piece that began the last one */

        pthread_mutex_t mutex;
        pthread_cond_t changed;
        /* Under the mutex: */
        bool busy, quit, done;
        uint64_t index, outcome_hash;
        rq_buf body;
        digest_result result;
};

/* --- its thread ------------------------------------------------------------- */

static uint64_t cpu_us(void) {
        struct timespec t = {0};
        (void) clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
        return (uint64_t) t.tv_sec * 1000000 + (uint64_t) t.tv_nsec / 1000;
}

static void note_damage(const digester *d, digest_result *result) {
        if (damage_get(files_damage(d->files), result->damage) < DAMAGE_STRUCTURE)
                result->damage[0] = '\0';
}

/* A piece that is asked for again has the same tag. */
static void begin_check(digester *d, const digest_entry *entry) {
        if (entry->tag == 0 || entry->position.size > 0 || entry->tag == d->checked_tag)
                return;
        d->checked_tag = entry->tag;
        if (d->check != NULL && full_check_wait(d->check, 0))
                d->check = full_check_free(d->check);
        if (d->check == NULL && damage_get(files_damage(d->files), NULL) < DAMAGE_PAGE)
                d->check = full_check_start(d->files);
}

/* The check of a large database takes longer than consensus waits for a piece. The comparison therefore stays at this
 * database, with empty pieces, until the check has ended. */
static void await_check(digester *d, digest_result *last) {
        if (full_check_wait(d->check, CHECK_WAIT_US))
                d->check = full_check_free(d->check);
        else
                last->is_checking = content_piece_postpone_end(&last->piece) >= 0;
}

static void digest(digester *d, digest_result *ret_result) {
        digest_entry entry;
        const uint64_t began_us = rq_clock_mono_us(), cpu_began_us = cpu_us();
        *ret_result = (digest_result) { .index = d->index };
        rq_err r = digest_entry_decode(rq_buf_bytes(&d->body), &entry);
        ret_result->tag = r >= 0 ? entry.tag : 0;
        if (r >= 0)
                begin_check(d, &entry);
        (void) damage_was_met(true);
        sqlite_memory_read_begin();
        if (r >= 0)
                r = (entry.tag != 0 ? content_digest_of_table
                                    : content_digest)(d->db, entry.position, entry.rows_max, entry.bytes_max,
                                                      began_us + PIECE_US_MAX, &ret_result->piece);
        (void) sqlite3_exec(d->db, "ROLLBACK", NULL, NULL, NULL);
        sqlite_memory_read_end();
        if (damage_was_met(true)) {
                ret_result->piece.hash = 0;
                r = RQ_ECORRUPT;
        } else if (r == RQ_ECORRUPT) {
                damage_report(files_damage(d->files), DAMAGE_SUSPECTED, "a comparison has failed with SQLITE_CORRUPT");
        }
        /* A piece with a row limit belongs to the search for a differing row. */
        if (r >= 0 && d->outcome_hash != 0 && entry.position.size == 0 && entry.rows_max == UINT32_MAX)
                ret_result->piece.hash = (ret_result->piece.hash ^ d->outcome_hash) ?: 1;
        if (r < 0)
                rq_log_info("A piece of the content isn't compared at index %" PRIu64 ": %s", d->index, rq_err_text(r));
        ret_result->took_us = rq_clock_mono_us() - began_us;
        ret_result->cpu_us = cpu_us() - cpu_began_us;
        if (d->check != NULL && ret_result->tag != 0 && ret_result->piece.end)
                await_check(d, ret_result);
        note_damage(d, ret_result);
}

static void *run(void *arg) {
        digester *d = arg;
        (void) pthread_setname_np(pthread_self(), "rq-digest");
        (void) setpriority(PRIO_PROCESS, 0, NICE); /* on Linux this concerns only this thread */
        (void) pthread_mutex_lock(&d->mutex);
        while (!d->quit) {
                if (!d->busy || d->done) {
                        (void) pthread_cond_wait(&d->changed, &d->mutex);
                        continue;
                }
                (void) pthread_mutex_unlock(&d->mutex);
                digest_result result;
                digest(d, &result);
                (void) pthread_mutex_lock(&d->mutex);
                d->result = result;
                d->done = true;
                rq_wake_signal(d->wake);
        }
        (void) pthread_mutex_unlock(&d->mutex);
        return NULL;
}

/* --- the writer's thread ---------------------------------------------------- */

static bool start_thread(digester *d) {
        sigset_t all, before;
        if (d->thread_runs)
                return true;
        (void) sigfillset(&all);
        (void) pthread_sigmask(SIG_SETMASK, &all, &before);
        d->thread_runs = pthread_create(&d->thread, NULL, run, d) == 0;
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
        return d->thread_runs;
}

/* The transaction begins with the first page that it reads. */
static bool open_transaction(digester *d) {
        if (d->db == NULL && files_open_reader(d->files, &d->db) < 0)
                return false;
        if (sqlite3_exec(d->db, "BEGIN; SELECT count(*) FROM (SELECT 1 FROM sqlite_schema LIMIT 1)", NULL, NULL,
                         NULL) == SQLITE_OK)
                return true;
        (void) sqlite3_exec(d->db, "ROLLBACK", NULL, NULL, NULL);
        return false;
}

void digester_decline(digester *d, uint64_t index, rq_bytes body) {
        digest_result result = { .index = index, .piece.end = true };
        digest_entry entry;
        note_damage(d, &result);
        if (result.damage[0] == '\0' || digest_entry_decode(body, &entry) < 0)
                return;
        result.tag = entry.tag;
        (void) pthread_mutex_lock(&d->mutex);
        if (!d->busy) {
                d->result = result;
                d->busy = d->done = true;
                rq_wake_signal(d->wake);
        }
        (void) pthread_mutex_unlock(&d->mutex);
}

void digester_begin(digester *d, uint64_t index, uint64_t outcome_hash, rq_bytes body) {
        digest_entry entry;
        const bool awaited = digest_entry_decode(body, &entry) >= 0 && entry.tag != 0; /* somebody waits for it */
        (void) pthread_mutex_lock(&d->mutex);
        const bool free = !d->busy && (awaited || rq_clock_mono_us() >= d->not_before_us);
        (void) pthread_mutex_unlock(&d->mutex);
        if (!free)
                return;
        d->body.size = 0;
        if (rq_buf_append_bytes(&d->body, body) < 0 || !start_thread(d) || !open_transaction(d)) {
                digester_decline(d, index, body);
                return;
        }
        (void) pthread_mutex_lock(&d->mutex);
        d->index = index;
        d->outcome_hash = outcome_hash;
        d->busy = true;
        (void) pthread_cond_signal(&d->changed);
        (void) pthread_mutex_unlock(&d->mutex);
}

/* --- the loop --------------------------------------------------------------- */

bool digester_take(digester *d, digest_result *ret_result) {
        (void) pthread_mutex_lock(&d->mutex);
        const bool done = d->done;
        if (done) {
                *ret_result = d->result;
                d->result = (digest_result) {0};
                d->not_before_us = rq_clock_mono_us() + REST * ret_result->cpu_us;
                d->done = d->busy = false;
        }
        (void) pthread_mutex_unlock(&d->mutex);
        return done;
}

rq_err digester_new(files *f, rq_wake *wake, digester **ret_digester) {
        digester *d = calloc(1, sizeof *d);
        if (d == NULL)
                return RQ_ENOMEM;
        *d = (digester) { .files = f, .wake = wake };
        (void) pthread_mutex_init(&d->mutex, NULL);
        (void) pthread_cond_init(&d->changed, NULL);
        *ret_digester = d;
        return RQ_OK;
}

digester *digester_free(digester *d) {
        if (d == NULL)
                return NULL;
        (void) pthread_mutex_lock(&d->mutex);
        d->quit = true;
        if (d->busy && !d->done)
                sqlite3_interrupt(d->db);
        (void) pthread_cond_signal(&d->changed);
        (void) pthread_mutex_unlock(&d->mutex);
        if (d->thread_runs)
                (void) pthread_join(d->thread, NULL);
        (void) full_check_free(d->check);
        content_piece_done(&d->result.piece);
        if (d->db != NULL)
                (void) sqlite3_close(d->db);
        (void) pthread_cond_destroy(&d->changed);
        (void) pthread_mutex_destroy(&d->mutex);
        rq_buf_done(&d->body);
        free(d);
        return NULL;
}
