#include "changes/change_asks.h"

#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log.h"

enum {
        PIECE_BYTES_KEPT = 1024 * 1024,
        KNOWN_MAX        = 64,
        TURN_BYTES       = 4 * 1024 * 1024, /* so much one reads; then those that read little have their turn */
};

/* Where the log goes on at a cursor, so that who goes on there, too, needn't look for it. */
typedef struct known_place {
        change_cursor from;
        change_place place;
} known_place;

struct change_asks {
        change_log *log;
        rq_wake *wake;
        pthread_t thread;
        bool thread_runs;

        pthread_mutex_t mutex;
        pthread_cond_t changed;
        /* Under the mutex. */
        change_ask *todo, *answered;
        size_t count;          /* of all that aren't answered */
        bool look, quit;
        bool is_asleep;

        /* The thread's. */
        const change_ask *reader; /* it reads much, and to its end: others that do wait for that. NULL: none does */
        rq_buf piece;
        known_place known[KNOWN_MAX]; /* the latest ones */
        size_t next_known;
};

void change_ask_free(change_ask *ask) {
        if (ask == NULL)
                return;
        (void) change_log_free(ask->branch);
        rq_buf_done(&ask->tables);
        rq_buf_done(&ask->names);
        rq_buf_done(&ask->rights);
        rq_buf_done(&ask->lines);
        ask->sums = change_sums_free(ask->sums);
        free(ask);
}

rq_err change_ask_add_table(change_ask *ask, rq_bytes name) {
        const rq_bytes place = { .size = name.size }; /* the buffer may still move */
        rq_err r = rq_buf_append(&ask->tables, &place, sizeof place);
        return r < 0 ? r : rq_buf_append_bytes(&ask->names, name);
}

void change_ask_settle_tables(change_ask *ask) {
        rq_bytes *tables = (rq_bytes *) (void *) ask->tables.data;
        ask->filter.tables = tables;
        ask->filter.table_count = ask->tables.size / sizeof *tables;
        for (size_t i = 0, at = 0; i < ask->filter.table_count; i++) {
                tables[i].data = ask->names.data + at;
                at += tables[i].size;
        }
}

/* --- the thread --------------------------------------------------------------------- */

/* NULL: it isn't known. */
static known_place *find_place(change_asks *a, change_cursor from) {
        for (size_t i = 0; i < KNOWN_MAX; i++)
                if (a->known[i].from.index == from.index && a->known[i].from.sequence == from.sequence)
                        return &a->known[i];
        return NULL;
}

static void note_place(change_asks *a, const change_ask *ask) {
        known_place *known = find_place(a, ask->from);
        if (ask->place.segment == 0 || ask->of_branch)
                return;
        if (known == NULL)
                known = &a->known[a->next_known++ % KNOWN_MAX];
        *known = (known_place) { .from = ask->from, .place = ask->place };
}

static rq_err write_piece(const change_asks *a, change_ask *ask, bool goes_on) {
        const rq_bytes piece = rq_buf_bytes(&a->piece);
        if (ask->form == CHANGES_SUMMED)
                return change_sums_add(ask->sums, piece, goes_on, &ask->filter, &ask->from);
        return change_json_write(piece, goes_on, &ask->filter, &ask->from, &ask->lines);
}

static bool is_behind_last(const change_ask *ask) {
        return ask->filter.last_index > 0 && ask->from.index > ask->filter.last_index;
}

/* Reads on until there is enough, or nothing more, or it is the others' turn: what isn't wanted is read, too. */
static rq_err read_on(change_asks *a, change_ask *ask) {
        rq_err r = RQ_OK;
        size_t bytes = 0;
        ask->reads_on = false;
        while (r >= 0 && ask->lines.size < ask->filter.bytes_max && !ask->reads_on && !is_behind_last(ask)) {
                change_place next;
                change_span span;
                a->piece.size = 0;
                r = change_log_read(ask->branch ?: a->log, ask->from.index, &ask->place, &next, &a->piece, &span);
                if (r < 0)
                        break;
                r = write_piece(a, ask, span.goes_on);
                /* With room left the piece is at its end, wherever the cursor stands: what its last entry did may have
                 * been taken back. */
                if (r >= 0 && (ask->from.index > span.last || ask->lines.size < ask->filter.bytes_max ||
                               ask->form != CHANGES_AS_LINES))
                        ask->place = next;
                bytes += a->piece.size;
                ask->reads_on = bytes >= TURN_BYTES;
        }
        if (a->piece.capacity > PIECE_BYTES_KEPT)
                rq_buf_done(&a->piece);
        return r == RQ_EAGAIN ? RQ_OK : r;
}

static change_log_span span_for(const change_asks *a, const change_ask *ask) {
        if (ask->of_branch)
                return ask->branch != NULL ? change_log_span_get(ask->branch) : (change_log_span) {0};
        return ask->form == CHANGES_AS_LINES ? change_log_followed_get(a->log) : change_log_span_get(a->log);
}

/* Why nothing can be read on. */
static void refuse(change_asks *a, change_ask *ask, rq_err why) {
        ask->answer = CHANGES_GONE;
        if (why != RQ_ENOENT)
                (void) rq_log_error(why, "Cannot read the changes of entry %llu", (unsigned long long) ask->from.index);
        ask->lines.size = 0;
        ask->span = span_for(a, ask);
}

/* Begins with the changes of a time. */
static void begin_sums(change_asks *a, change_ask *ask) {
        ask->sums = change_sums_new();
        if (ask->filter.from_us > 0 && ask->from.index <= ask->span.oldest)
                ask->from.index = change_log_since(a->log, ask->filter.from_us);
}

/* A period that begins before the oldest change must not pass for complete. */
static rq_err end_sums(change_asks *a, change_ask *ask) {
        const uint64_t after_us = change_log_complete_after(a->log);
        const rq_err r = change_sums_write(ask->sums, &ask->lines);
        if (r < 0 || ask->filter.from_us == 0 || ask->filter.from_us > after_us)
                return r;
        return rq_buf_printf(&ask->lines, ",\"incomplete\":true,\"oldest_timestamp\":%" PRIu64, after_us / 1000 + 1);
}

/* True: the ask is answered. */
static bool answer(change_asks *a, change_ask *ask) {
        change_log_span span = span_for(a, ask);
        const bool was_here = ask->span.newest == span.newest && ask->span.on && !ask->reads_on;
        ask->span = span;
        ask->answer = CHANGES_READ;
        if (!span.on) {
                ask->answer = CHANGES_OFF;
                return true;
        }
        if (ask->form == CHANGES_BY_STEP) {
                ask->reads_on = !ask->step(ask);
                return !ask->reads_on || ask->until_us == 0;
        }
        if (ask->newest) {
                ask->from = (change_cursor) { .index = span.newest + 1 };
                return true;
        }
        if (ask->from.index == 0)
                ask->from.index = span.oldest;
        if (ask->form == CHANGES_SUMMED && ask->sums == NULL)
                begin_sums(a, ask);
        if (ask->from.index < span.oldest) {
                refuse(a, ask, RQ_ENOENT);
                return true;
        }
        if (!was_here) {
                const known_place *known =
                        ask->place.segment == 0 && !ask->of_branch ? find_place(a, ask->from) : NULL;
                if (known != NULL)
                        ask->place = known->place;
                rq_err r = ask->form == CHANGES_SUMMED && ask->sums == NULL ? RQ_ENOMEM : read_on(a, ask);
                if (r >= 0 && ask->form == CHANGES_SUMMED && !ask->reads_on)
                        r = end_sums(a, ask);
                if (r < 0) {
                        refuse(a, ask, r);
                        return true;
                }
                /* All that was there when the reading began is read, or passed over. */
                if (ask->lines.size < ask->filter.bytes_max && ask->from.index <= span.newest && !ask->reads_on)
                        ask->from = (change_cursor) { .index = span.newest + 1 };
                note_place(a, ask);
        }
        /* An answer without lines says that there are none: not before all is read, unless the asker has gone. */
        const bool waits = ask->reads_on ? ask->until_us > 0 : rq_clock_mono_us() < ask->until_us;
        return ask->lines.size > 0 || !waits;
}

/* Goes once through all asks. Called with the mutex held; returns when the next one ends. */
static uint64_t go_through(change_asks *a) {
        uint64_t until_us = UINT64_MAX;
        change_ask *asks = a->todo;
        a->todo = NULL;
        while (asks != NULL) {
                change_ask *ask = asks;
                asks = ask->next;
                (void) pthread_mutex_unlock(&a->mutex);
                const bool rests = ask->reads_on && ask->until_us > 0 && a->reader != NULL && a->reader != ask,
                           answered = !rests && answer(a, ask);
                if (a->reader == ask && (answered || !ask->reads_on))
                        a->reader = NULL;
                else if (a->reader == NULL && !answered && ask->reads_on)
                        a->reader = ask;
                (void) pthread_mutex_lock(&a->mutex);
                change_ask **list = answered ? &a->answered : &a->todo;
                ask->next = *list;
                *list = ask;
                if (answered)
                        rq_wake_signal(a->wake);
                else if (ask->reads_on)
                        until_us = 0;
                else if (ask->until_us < until_us)
                        until_us = ask->until_us;
        }
        return until_us;
}

static void *run(void *arg) {
        change_asks *a = arg;
        (void) pthread_setname_np(pthread_self(), "rq-changes");
        (void) pthread_mutex_lock(&a->mutex);
        while (!a->quit) {
                a->look = a->is_asleep = false;
                const uint64_t until_us = go_through(a);
                a->is_asleep = true;
                while (!a->look && !a->quit && rq_clock_mono_us() < until_us) {
                        const struct timespec until = rq_clock_wait_time(until_us);
                        if (until_us == UINT64_MAX)
                                (void) pthread_cond_wait(&a->changed, &a->mutex);
                        else
                                (void) pthread_cond_timedwait(&a->changed, &a->mutex, &until);
                }
        }
        (void) pthread_mutex_unlock(&a->mutex);
        return NULL;
}

/* --- the loop's side ------------------------------------------------------------------ */

rq_err change_asks_new(change_log *log, rq_wake *wake, change_asks **ret_asks) {
        change_asks *a = calloc(1, sizeof *a);
        pthread_condattr_t attributes;
        sigset_t all, before;
        if (a == NULL)
                return RQ_ENOMEM;
        a->log = log;
        a->wake = wake;
        (void) pthread_condattr_init(&attributes);
        (void) pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
        rq_assert(pthread_mutex_init(&a->mutex, NULL) == 0 && pthread_cond_init(&a->changed, &attributes) == 0);
        (void) pthread_condattr_destroy(&attributes);
        (void) sigfillset(&all);
        (void) pthread_sigmask(SIG_SETMASK, &all, &before);
        a->thread_runs = pthread_create(&a->thread, NULL, run, a) == 0;
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
        if (!a->thread_runs) {
                (void) change_asks_free(a);
                return RQ_ENOMEM;
        }
        *ret_asks = a;
        return RQ_OK;
}

void change_asks_stop(change_asks *a) {
        if (!a->thread_runs)
                return;
        (void) pthread_mutex_lock(&a->mutex);
        a->quit = true;
        (void) pthread_cond_signal(&a->changed);
        (void) pthread_mutex_unlock(&a->mutex);
        (void) pthread_join(a->thread, NULL);
        a->thread_runs = false;
        while (a->todo != NULL) {
                change_ask *ask = a->todo;
                if (!ask->span.on || ask->reads_on)
                        ask->answer = CHANGES_INTERRUPTED;
                a->todo = ask->next;
                ask->next = a->answered;
                a->answered = ask;
        }
}

bool change_asks_withdraw(change_asks *a) {
        (void) pthread_mutex_lock(&a->mutex);
        const bool all_wait = a->is_asleep && !a->look && a->answered == NULL;
        for (change_ask *ask = all_wait ? RQ_TAKE(a->todo, NULL) : NULL; ask != NULL; ask = ask->next) {
                ask->place = (change_place) {0};
                ask->span = (change_log_span) {0};
                a->count--;
        }
        (void) pthread_mutex_unlock(&a->mutex);
        return all_wait;
}

change_asks *change_asks_free(change_asks *a) {
        if (a == NULL)
                return NULL;
        change_asks_stop(a);
        for (change_ask *ask = a->answered, *next; ask != NULL; ask = next) {
                next = ask->next;
                change_ask_free(ask);
        }
        rq_buf_done(&a->piece);
        (void) pthread_cond_destroy(&a->changed);
        (void) pthread_mutex_destroy(&a->mutex);
        free(a);
        return NULL;
}

void change_asks_add(change_asks *a, change_ask *take_ask) {
        change_ask_settle_tables(take_ask);
        (void) pthread_mutex_lock(&a->mutex);
        take_ask->next = a->todo;
        a->todo = take_ask;
        a->count++;
        a->look = true;
        (void) pthread_mutex_unlock(&a->mutex);
        (void) pthread_cond_signal(&a->changed);
}

void change_asks_look(change_asks *a) {
        (void) pthread_mutex_lock(&a->mutex);
        const bool any = a->count > 0;
        a->look |= any;
        (void) pthread_mutex_unlock(&a->mutex);
        if (any)
                (void) pthread_cond_signal(&a->changed);
}

change_ask *change_asks_take(change_asks *a) {
        (void) pthread_mutex_lock(&a->mutex);
        change_ask *answered = a->answered;
        a->answered = NULL;
        for (const change_ask *ask = answered; ask != NULL; ask = ask->next)
                a->count--;
        (void) pthread_mutex_unlock(&a->mutex);
        return answered;
}
