#include "transactions/transactions.h"

#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/rng.h"
#include "core/owner.h"
#include "request.h"
#include "session_notes.h"
#include "share/global_quota.h"
#include "sqlite/sqlite_memory.h"
#include "transactions/spares.h"

enum { ENDED_MAX = 1024 }; /* transactions that a step has ended are remembered, so that later steps are told why */

/* A BEGIN may wait for a leader while its client goes, whose ROLLBACK doesn't. */
static const char before_it_began[] = "it was rolled back before it began";
static const char rolled_back[] = "it was rolled back";

typedef struct entry {
        struct entry *next;
        rq_uuid id;
        owner owner;
        open_transaction *transaction;
        uint64_t begun_us, used_us, written_bytes; /* written_bytes: of files_stats, when the transaction began */
        bool busy;
        bool continued;          /* a step has followed its BEGIN, so another BEGIN is a late copy */
        bool asked_for_lock;
        bool doomed;             /* its ROLLBACK has arrived, or the result of a step was lost */
        const atomic_bool *stop; /* of the step that runs on a reader thread; NULL: none, or its BEGIN */
} entry;

typedef struct ended { rq_uuid id; const char *why; } ended;

struct transactions {
        files *files;
        const applier *applier;
        transaction_limits limits;
        transaction_budget own_budget;
        pthread_mutex_t mutex;
        entry *first;
        spares spares;
        ended ended[ENDED_MAX]; /* a ring */
        uint32_t ended_next;
        uint32_t unbegun;       /* those of them that hadn't begun */
        entry *leaving;         /* they have ended, and a thread rolls them back */
        open_transaction *expired; /* a spare that the same thread closes, before any others that have expired */
        bool thread_runs, thread_works; /* runs: it is to be joined */
        pthread_t thread;
        quota_hold share;       /* stats.open */
        _Atomic uint64_t trial_base_bytes; /* the smallest file that a trial has seen above the limit; 0: none */
        transactions_stats stats;
};

rq_err transactions_new(files *f, const applier *a, const transaction_limits *limits, transactions **ret) {
        transactions *t = calloc(1, sizeof *t);
        if (t == NULL)
                return RQ_ENOMEM;
        *t = (transactions) { .files = f, .applier = a, .limits = *limits };
        if (limits->budget == NULL)
                t->limits.budget = &t->own_budget;
        spares_init(&t->spares, &t->limits.budget->surplus_spares);
        (void) pthread_mutex_init(&t->mutex, NULL);
        *ret = t;
        return RQ_OK;
}

static bool take_one(atomic_uint *count, uint32_t most) {
        unsigned seen = atomic_load(count);
        while (seen < most)
                if (atomic_compare_exchange_weak(count, &seen, seen + 1))
                        return true;
        return false;
}

/* Counts a new transaction, under the mutex. Returns NULL, or why it is refused. */
static const char *count_in(transactions *t) {
        transaction_budget *budget = t->limits.budget;
        const uint64_t database = applier_database(t->applier);
        if (!global_quota_take(RESOURCE_TRANSACTIONS, &t->share, database, t->stats.open + 1))
                return global_quota_refusal(RESOURCE_TRANSACTIONS, database, QUOTA_UNNAMED);
        if (t->stats.open == 0 && !take_one(&budget->databases, budget->databases_max ?: UINT32_MAX)) {
                global_quota_release(&t->share);
                return "too many transactions are open: this node has them in too many databases, try again";
        }
        t->stats.open++;
        return NULL;
}

static void count_out(transactions *t) {
        (void) global_quota_take(RESOURCE_TRANSACTIONS, &t->share, applier_database(t->applier), --t->stats.open);
        if (t->stats.open == 0)
                (void) atomic_fetch_sub(&t->limits.budget->databases, 1);
}

transactions *transactions_free(transactions *t) {
        if (t == NULL)
                return NULL;
        if (t->thread_runs)
                (void) pthread_join(t->thread, NULL);
        for (entry *e = t->first, *next; e != NULL; e = next) {
                next = e->next;
                count_out(t);
                (void) open_transaction_free(e->transaction);
                free(e);
        }
        spares_done(&t->spares);
        abandoned_done(&t->own_budget.abandoned);
        (void) pthread_mutex_destroy(&t->mutex);
        free(t);
        return NULL;
}

/* --- under the mutex ------------------------------------------------------------------- */

static entry *find(const transactions *t, const rq_uuid *id) {
        entry *e = t->first;
        while (e != NULL && !rq_uuid_equal(&e->id, id))
                e = e->next;
        return e;
}

static void unlink_entry(transactions *t, entry *e) {
        entry **at = &t->first;
        while (*at != e)
                at = &(*at)->next;
        *at = e->next;
}

static void take_out(transactions *t, entry *e) {
        unlink_entry(t, e);
        count_out(t);
}

static void remember(transactions *t, const rq_uuid *id, const char *why) {
        ended *place = &t->ended[t->ended_next++ % ENDED_MAX];
        t->unbegun += why == before_it_began;
        t->unbegun -= place->why == before_it_began;
        *place = (ended) { *id, why };
}

static void note_abandoned(const transactions *t, const entry *e, const char *why) {
        abandoned_add(&t->limits.budget->abandoned, &e->id, why);
}

/* NULL: it isn't known. */
static const char *why_ended(const transactions *t, const rq_uuid *id) {
        for (size_t i = 0; i < ENDED_MAX; i++)
                if (t->ended[i].why != NULL && rq_uuid_equal(&t->ended[i].id, id))
                        return t->ended[i].why;
        return NULL;
}

/* --- steps -------------------------------------------------------------------------------- */

/* A connection for the first step of a transaction. NULL: none is idle. */
static open_transaction *spare_for(transactions *t, const Rq__Request *query) {
        const Rq__Session *session = query->session;
        session_notes notes;
        const bool has_notes = session != NULL &&
                               session_notes_read(rq_bytes_of(session->notes.data, session->notes.len), &notes);
        return spares_take(&t->spares, has_notes ? notes.temporary : 0);
}

/* Begins on a connection that is idle, or on a new one. */
static rq_err take_connection(transactions *t, open_transaction *take_spare, open_transaction **ret) {
        open_transaction *one = take_spare;
        rq_err r = one != NULL ? RQ_OK
                               : open_transaction_new(t->files, t->applier, &t->limits.budget->held_temporaries, &one);
        if (r >= 0)
                r = open_transaction_begin(one);
        if (r < 0)
                (void) open_transaction_free(one);
        else
                *ret = one;
        return r;
}

/* Surplus spares take only the memory and descriptors that the node would allow for further open transactions. */
static void keep_connection(transactions *t, open_transaction *one) {
        const quota_usage open = global_quota_usage(RESOURCE_TRANSACTIONS);
        const uint64_t unused = open.used < open.limit ? open.limit - open.used : 0;
        if (open_transaction_rest(one))
                spares_put(&t->spares, one, unused < UINT32_MAX ? (uint32_t) unused : UINT32_MAX, rq_clock_mono_us());
        else
                (void) open_transaction_free(one);
}

static void count(transactions *t, uint64_t *counter) {
        (void) pthread_mutex_lock(&t->mutex);
        ++*counter;
        (void) pthread_mutex_unlock(&t->mutex);
}

/* Nobody may be at work in it, except for the caller. */
static void roll_back(transactions *t, entry *e) {
        (void) pthread_mutex_lock(&t->mutex);
        take_out(t, e);
        remember(t, &e->id, rolled_back);
        (void) pthread_mutex_unlock(&t->mutex);
        keep_connection(t, e->transaction);
        free(e);
}

static void close_expired(transactions *t, open_transaction *first) {
        for (open_transaction *one = first; one != NULL; one = spares_take_expired(&t->spares, rq_clock_mono_us()))
                (void) open_transaction_free(one);
        sqlite_memory_trim();
}

static void *clean_up(void *arg) {
        transactions *t = arg;
        (void) pthread_mutex_lock(&t->mutex);
        while (t->leaving != NULL || t->expired != NULL) {
                entry *e = t->leaving;
                open_transaction *expired = RQ_TAKE(t->expired, NULL);
                t->leaving = e != NULL ? e->next : NULL;
                (void) pthread_mutex_unlock(&t->mutex);
                if (e != NULL)
                        keep_connection(t, e->transaction);
                free(e);
                if (expired != NULL)
                        close_expired(t, expired);
                (void) pthread_mutex_lock(&t->mutex);
        }
        t->thread_works = false;
        (void) pthread_mutex_unlock(&t->mutex);
        return NULL;
}

/* Has a thread see to `leaving` and `expired`, and releases the mutex. */
static void unlock_and_clean_up(transactions *t) {
        const bool works = t->thread_works;
        t->thread_works = true;
        (void) pthread_mutex_unlock(&t->mutex);
        if (works)
                return;
        if (t->thread_runs)
                (void) pthread_join(t->thread, NULL);
        sigset_t all, before;
        (void) sigfillset(&all); /* the loop handles signals */
        (void) pthread_sigmask(SIG_SETMASK, &all, &before);
        t->thread_runs = pthread_create(&t->thread, NULL, clean_up, t) == 0;
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
        if (!t->thread_runs)
                (void) clean_up(t);
}

/* Ends one between its requests. If it has changed much, the rollback takes seconds, which the loop doesn't have. */
static void abandon(transactions *t, entry *e, const char *why) {
        const bool is_quick = open_transaction_ends_quickly(e->transaction);
        (void) pthread_mutex_lock(&t->mutex);
        take_out(t, e);
        note_abandoned(t, e, why);
        if (!is_quick) {
                e->next = t->leaving;
                t->leaving = e;
                unlock_and_clean_up(t);
                return;
        }
        (void) pthread_mutex_unlock(&t->mutex);
        keep_connection(t, e->transaction);
        free(e);
}

/* Closing a connection with a large schema takes milliseconds, and there may be hundreds. */
static void expire_spares(transactions *t) {
        (void) pthread_mutex_lock(&t->mutex);
        if (t->expired == NULL && (t->expired = spares_take_expired(&t->spares, rq_clock_mono_us())) != NULL)
                unlock_and_clean_up(t);
        else
                (void) pthread_mutex_unlock(&t->mutex);
}

static uint64_t written_bytes(const transactions *t) {
        files_stats sizes;
        files_stats_get(t->files, &sizes);
        return sizes.written_bytes;
}

/* Takes a place for a new transaction, before it gets a connection: the same BEGIN may come twice
 * at a time. */
static step_outcome take_place(transactions *t, entry *e, rq_bytes asker, step_result *result) {
        static const char twice[] = "it is being begun already";
        const uint64_t now_us = rq_clock_mono_us(), written = written_bytes(t);
        *e = (entry) { .id = e->id, .begun_us = now_us, .used_us = now_us, .written_bytes = written, .busy = true };
        owner_set(&e->owner, asker);
        (void) pthread_mutex_lock(&t->mutex);
        entry *old = find(t, &e->id);
        const bool unwanted = t->unbegun > 0 && why_ended(t, &e->id) == before_it_began,
                   taken = unwanted ||
                           (old != NULL && (old->busy || old->continued || !owner_admits(&old->owner, asker)));
        const char *full = taken || old != NULL ? NULL : count_in(t);
        const bool room = full == NULL;
        if (old != NULL && !taken)
                unlink_entry(t, old); /* its answer was lost on the way, so it begins anew */
        if (!taken && room) {
                e->next = t->first;
                t->first = e;
                t->stats.begun++;
                abandoned_remove(&t->limits.budget->abandoned, &e->id);
        }
        (void) pthread_mutex_unlock(&t->mutex);
        if (old != NULL && !taken) {
                keep_connection(t, old->transaction);
                free(old);
        }
        result->problem = unwanted ? before_it_began : taken ? twice : room ? "" : full;
        return taken || !room ? STEP_REFUSED : STEP_DONE;
}

/* take_spare: the connection for it; NULL: it needs one. */
static step_outcome begin(transactions *t, const Rq__Request *query, const rq_uuid *id, open_transaction *take_spare,
                          entry **ret, step_result *result) {
        entry *e = calloc(1, sizeof *e);
        result->problem = "the transaction can't begin now, try again";
        if (e != NULL)
                e->id = *id;
        if (e == NULL || take_place(t, e, request_rights(query), result) != STEP_DONE) {
                if (take_spare != NULL)
                        keep_connection(t, take_spare);
                free(e);
                return STEP_REFUSED;
        }
        if (take_connection(t, take_spare, &e->transaction) < 0) {
                (void) pthread_mutex_lock(&t->mutex);
                take_out(t, e);
                (void) pthread_mutex_unlock(&t->mutex);
                free(e);
                result->problem = "the transaction can't begin now, try again";
                return STEP_REFUSED;
        }
        *ret = e;
        return STEP_DONE;
}

static step_outcome find_open(transactions *t, const Rq__Request *query, const rq_uuid *id, const atomic_bool *stop,
                              entry **ret, step_result *result) {
        static const char unknown[] =
                "it has ended, or never began at this node, or the node's rq-store was restarted; it was kept only if "
                "its commit was answered so";
        step_outcome outcome = STEP_DONE;
        (void) pthread_mutex_lock(&t->mutex);
        entry *e = find(t, id);
        if (e == NULL || !owner_admits(&e->owner, request_rights(query))) {
                const char *why = abandoned_why(&t->limits.budget->abandoned, id) ?: why_ended(t, id);
                result->problem = why != NULL && why != before_it_began ? why : unknown;
                outcome = STEP_MISSING;
        } else if (e->doomed && query->interactive->step != RQ__INTERACTIVE__STEP__ROLLBACK) {
                result->problem = rolled_back;
                outcome = STEP_MISSING;
        } else if (e->busy) {
                result->problem = "another request of this transaction is under way: send one after the other";
                outcome = STEP_REFUSED;
        } else {
                e->busy = e->continued = true;
                e->stop = stop;
        }
        (void) pthread_mutex_unlock(&t->mutex);
        *ret = e;
        return outcome;
}

/* Refuses its BEGIN, should it still come. */
static void never_begin(transactions *t, const rq_uuid *id) {
        (void) pthread_mutex_lock(&t->mutex);
        if (why_ended(t, id) == NULL)
                remember(t, id, before_it_began);
        (void) pthread_mutex_unlock(&t->mutex);
}

/* What its next request is told. */
static const char *why_over(transaction_outcome outcome, bool commits) {
        if (outcome == TRANSACTION_STOPPED)
                return "its last request was broken off, because the client was gone or the time was up, and "
                       "nothing of it was kept";
        if (outcome == TRANSACTION_BROKEN)
                return "an error of the node has ended it, and nothing of it was kept";
        return commits ? "its commit has begun, and what came of that was answered there"
                       : "a statement has ended it, and nothing of it was kept";
}

static step_outcome outcome_of(transactions *t, entry *e, bool commits, transaction_outcome outcome,
                               step_result *result) {
        result->in = e->transaction;
        result->answer = open_transaction_answer(e->transaction);
        result->status = open_transaction_status(e->transaction);
        result->problem = open_transaction_problem(e->transaction);
        result->index = open_transaction_index(e->transaction);
        if (outcome == TRANSACTION_GOES_ON)
                return STEP_DONE;
        (void) pthread_mutex_lock(&t->mutex);
        take_out(t, e);
        remember(t, &e->id, why_over(outcome, commits));
        (void) pthread_mutex_unlock(&t->mutex);
        free(e);
        return outcome == TRANSACTION_OVER ? STEP_ENDED : outcome == TRANSACTION_BROKEN ? STEP_BROKEN : STEP_STOPPED;
}

static step_outcome commit(transactions *t, entry *e, const Rq__Request *query, step_result *result) {
        const transaction_outcome outcome = open_transaction_commit(e->transaction, query);
        if (outcome == TRANSACTION_OVER) /* otherwise a deferred foreign key keeps it open */
                count(t, &t->stats.committed);
        return outcome_of(t, e, true, outcome, result);
}

/* Commits it, or rolls it back. */
static step_outcome finish(transactions *t, entry *e, const Rq__Request *query, step_result *result) {
        static const char done[] = "{\"results\":[{}]";
        if (query->interactive->step == RQ__INTERACTIVE__STEP__COMMIT)
                return commit(t, e, query, result);
        count(t, &t->stats.rolled_back);
        roll_back(t, e);
        result->answer = rq_bytes_text(done);
        result->status = (result_status) { .transaction = TX_ABORTED };
        return STEP_ENDED;
}

/* Runs statements that stand for themselves. */
static step_outcome run_once(transactions *t, const Rq__Request *query, const atomic_bool *stop, step_result *result) {
        open_transaction *one = NULL;
        if (take_connection(t, spare_for(t, query), &one) < 0) {
                result->problem = "the statements can't begin now, try again";
                return STEP_REFUSED;
        }
        const transaction_outcome outcome = open_transaction_once(one, query, stop);
        result->in = one;
        result->answer = open_transaction_answer(one);
        result->status = open_transaction_status(one);
        result->status.transaction = outcome == TRANSACTION_OVER ? TX_PREPARED : TX_NONE;
        result->problem = open_transaction_problem(one);
        result->index = open_transaction_index(one);
        switch (outcome) {
        case TRANSACTION_GOES_ON:
                return STEP_DONE;
        case TRANSACTION_OVER:
                return STEP_ENDED;
        case TRANSACTION_BROKEN:
                return STEP_BROKEN;
        case TRANSACTION_STOPPED:
                break;
        }
        return STEP_STOPPED;
}

/* A write that has passed its trial can still grow the file: another node's write may come between, and random() and
 * the clock differ. Once that has added 1 MiB and a sixteenth, only void writes pass. */
static bool passes_trial(transactions *t, open_transaction *in, const Rq__Request *query, const atomic_bool *stop) {
        const uint64_t base = atomic_load(&t->trial_base_bytes);
        const size_verdict verdict =
                open_transaction_trial(in, query, base == 0 ? UINT64_MAX : base + base / 16 + 1024 * 1024, stop);
        if (base == 0 || verdict.file_bytes < base)
                atomic_store(&t->trial_base_bytes, verdict.file_bytes);
        return verdict.passes;
}

void transactions_reset_trials(transactions *t) {
        atomic_store_explicit(&t->trial_base_bytes, 0, memory_order_relaxed);
}

static step_outcome run_trial(transactions *t, const Rq__Request *query, const atomic_bool *stop, step_result *result) {
        if (take_connection(t, spares_take(&t->spares, 0), &result->in) < 0) {
                result->problem = "the trial can't begin now, try again";
                return STEP_REFUSED;
        }
        result->status.transaction = passes_trial(t, result->in, query, stop) ? TX_PREPARED : TX_ABORTED;
        result->answer = rq_bytes_text("{\"results\":[]");
        return STEP_ENDED;
}

/* Continues on the current state if the earlier steps have the same results there. Otherwise the transaction keeps its
 * snapshot, and this returns false. */
static bool move_to_present(transactions *t, entry *e, const Rq__Request *query, const atomic_bool *stop) {
        open_transaction *old = e->transaction, *fresh;
        if (open_transaction_is_current(old))
                return true;
        if (take_connection(t, spares_take(&t->spares, 0), &fresh) < 0)
                return false;
        const bool moves = open_transaction_repeat(fresh, old, query, stop);
        if (moves) {
                (void) pthread_mutex_lock(&t->mutex);
                e->transaction = fresh;
                (void) pthread_mutex_unlock(&t->mutex);
        }
        keep_connection(t, moves ? old : fresh);
        return moves;
}

static bool asks_for_lock(const entry *e, const Rq__Request *query) {
        return query->interactive->write_lock == RQ__INTERACTIVE__WRITE_LOCK__OFFERED && !e->asked_for_lock &&
               open_transaction_wants_lock(e->transaction, query);
}

step_outcome transactions_step(transactions *t, const Rq__Request *query, const atomic_bool *stop,
                               transaction_send send,
                               void *arg, step_result *ret_result) {
        const Rq__Interactive *step = query->interactive;
        entry *e = NULL;
        rq_uuid id;
        *ret_result = (step_result) { .problem = "" };
        if (step->step == RQ__INTERACTIVE__STEP__ONCE)
                return run_once(t, query, stop, ret_result);
        if (step->step == RQ__INTERACTIVE__STEP__TRIAL)
                return run_trial(t, query, stop, ret_result);
        if (step->id.len != RQ_UUID_BYTES)
                return STEP_MISSING;
        memcpy(id.bytes, step->id.data, RQ_UUID_BYTES);
        const bool begins = step->step == RQ__INTERACTIVE__STEP__BEGIN;
        step_outcome found = begins ? begin(t, query, &id, spare_for(t, query), &e, ret_result)
                                    : find_open(t, query, &id, stop, &e, ret_result);
        if (found == STEP_MISSING && step->step == RQ__INTERACTIVE__STEP__ROLLBACK)
                never_begin(t, &id);
        if (found != STEP_DONE)
                return found;
        if (step->step == RQ__INTERACTIVE__STEP__COMMIT || step->step == RQ__INTERACTIVE__STEP__ROLLBACK)
                return finish(t, e, query, ret_result);
        if (asks_for_lock(e, query)) {
                e->asked_for_lock = true;
                ret_result->in = e->transaction;
                return STEP_NEEDS_LOCK;
        }
        const bool is_behind = step->write_lock == RQ__INTERACTIVE__WRITE_LOCK__TAKEN &&
                               !move_to_present(t, e, query, stop);
        const transaction_outcome ran = open_transaction_run(e->transaction, query, stop, send, arg);
        const step_outcome outcome = outcome_of(t, e, false, ran, ret_result);
        /* Its ids may be taken already, so the floors of later transactions must not be derived from them. */
        for (size_t i = 0; is_behind && i < ret_result->status.floor_count; i++)
                ret_result->status.generated[i].first = 0;
        return outcome;
}

/* --- on the loop's thread ---------------------------------------------------------------------- */

static void doom(transactions *t, const Rq__Request *query, Rq__Interactive__Step cause) {
        const Rq__Interactive *step = query->interactive;
        rq_uuid id;
        if (step == NULL || step->step != cause || step->id.len != RQ_UUID_BYTES)
                return;
        memcpy(id.bytes, step->id.data, RQ_UUID_BYTES);
        (void) pthread_mutex_lock(&t->mutex);
        entry *e = find(t, &id);
        if (e != NULL && owner_admits(&e->owner, request_rights(query)) &&
            (cause == RQ__INTERACTIVE__STEP__RUN || !e->busy || (e->stop != NULL && atomic_load(e->stop))))
                e->doomed = true;
        (void) pthread_mutex_unlock(&t->mutex);
}

void transactions_note_arrival(transactions *t, const Rq__Request *query) {
        doom(t, query, RQ__INTERACTIVE__STEP__ROLLBACK);
}

void transactions_note_orphan(transactions *t, const Rq__Request *query) { doom(t, query, RQ__INTERACTIVE__STEP__RUN); }

void transactions_note_loss(transactions *t, const char *why) {
        (void) pthread_mutex_lock(&t->mutex);
        for (const entry *e = t->first; e != NULL; e = e->next)
                note_abandoned(t, e, why);
        (void) pthread_mutex_unlock(&t->mutex);
}

/* Undoes a begin as if it had never been. */
static void forget(transactions *t, entry *e) {
        (void) pthread_mutex_lock(&t->mutex);
        take_out(t, e);
        t->stats.begun--;
        (void) pthread_mutex_unlock(&t->mutex);
        keep_connection(t, e->transaction);
        free(e);
}

static bool try_begin(transactions *t, const Rq__Request *query, const rq_uuid *id, step_outcome *ret_outcome,
                      step_result *ret_result) {
        open_transaction *spare = spares_take(&t->spares, 0);
        transaction_outcome outcome;
        entry *e;
        if (spare == NULL)
                return false;
        if (!open_transaction_runs_quickly(spare, query)) {
                keep_connection(t, spare);
                return false;
        }
        if (begin(t, query, id, spare, &e, ret_result) != STEP_DONE)
                return false;
        if (!open_transaction_try(e->transaction, query, &outcome)) {
                forget(t, e);
                return false;
        }
        *ret_outcome = outcome_of(t, e, false, outcome, ret_result);
        return true;
}

static bool try_run(const entry *e, const Rq__Request *query, transaction_outcome *ret_outcome) {
        const bool moves = query->interactive->write_lock == RQ__INTERACTIVE__WRITE_LOCK__TAKEN &&
                           !open_transaction_is_current(e->transaction);
        return !moves && open_transaction_runs_quickly(e->transaction, query) && !asks_for_lock(e, query) &&
               open_transaction_try(e->transaction, query, ret_outcome);
}

static bool try_later_step(transactions *t, const Rq__Request *query, const rq_uuid *id, step_outcome *ret_outcome,
                           step_result *ret_result) {
        const bool runs = query->interactive->step == RQ__INTERACTIVE__STEP__RUN;
        transaction_outcome outcome = TRANSACTION_OVER;
        entry *e;
        if (find_open(t, query, id, NULL, &e, ret_result) != STEP_DONE)
                return false;
        if (runs ? !try_run(e, query, &outcome) : !open_transaction_ends_quickly(e->transaction)) {
                (void) pthread_mutex_lock(&t->mutex);
                e->busy = false;
                (void) pthread_mutex_unlock(&t->mutex);
                return false;
        }
        *ret_outcome = runs ? outcome_of(t, e, false, outcome, ret_result) : finish(t, e, query, ret_result);
        return true;
}

bool transactions_try(transactions *t, const Rq__Request *query, step_outcome *ret_outcome, step_result *ret_result) {
        const Rq__Interactive *step = query->interactive;
        rq_uuid id;
        *ret_result = (step_result) { .problem = "" };
        if (step->id.len != RQ_UUID_BYTES || step->step >= RQ__INTERACTIVE__STEP__ONCE)
                return false;
        memcpy(id.bytes, step->id.data, RQ_UUID_BYTES);
        const bool begins = step->step == RQ__INTERACTIVE__STEP__BEGIN,
                   done = begins ? try_begin(t, query, &id, ret_outcome, ret_result)
                                 : try_later_step(t, query, &id, ret_outcome, ret_result);
        if (!done || *ret_outcome == STEP_DONE || *ret_outcome == STEP_ENDED)
                return done;
        transactions_give_back(t, ret_result); /* it is over, and the step will be told why */
        return false;
}

void transactions_give_back(transactions *t, step_result *result) {
        open_transaction *one = result->in;
        result->in = NULL;
        if (one == NULL)
                return;
        (void) pthread_mutex_lock(&t->mutex);
        entry *e = t->first;
        while (e != NULL && e->transaction != one)
                e = e->next;
        if (e != NULL) {
                e->used_us = rq_clock_mono_us();
                e->busy = false;
                e->stop = NULL;
        }
        (void) pthread_mutex_unlock(&t->mutex);
        if (e == NULL)
                keep_connection(t, one);
}

/* --- time -------------------------------------------------------------------------------------- */

static const char *overdue(const transactions *t, const entry *e, uint64_t now_us, uint64_t written) {
        if (now_us - e->used_us > t->limits.idle_us)
                return "it was idle for longer than -transaction-idle-timeout";
        if (now_us - e->begun_us > t->limits.open_us)
                return "it was open for longer than -transaction-timeout";
        if (written > e->written_bytes + t->limits.wal_bytes_max)
                return "others have written 1 GiB while it was open";
        return NULL;
}

void transactions_tend(transactions *t, const database_catalog *catalog, uint64_t database) {
        const uint64_t written = written_bytes(t);
        expire_spares(t);
        for (;;) {
                const char *why = NULL;
                (void) pthread_mutex_lock(&t->mutex);
                /* Read under the lock: a transaction that was used after an earlier look at the clock would seem to
                 * have been idle since ever. */
                const uint64_t now_us = rq_clock_mono_us();
                entry *e = t->first;
                while (e != NULL && (e->busy || (why = owner_why_gone(&e->owner, catalog, database)
                                                        ?: overdue(t, e, now_us, written)) == NULL))
                        e = e->next;
                if (e != NULL) {
                        e->busy = true;
                        t->stats.timed_out++;
                }
                (void) pthread_mutex_unlock(&t->mutex);
                if (e == NULL)
                        return;
                abandon(t, e, why);
        }
}

void transactions_stats_get(transactions *t, transactions_stats *ret_stats) {
        (void) pthread_mutex_lock(&t->mutex);
        *ret_stats = t->stats;
        ret_stats->spares = spares_count(&t->spares);
        (void) pthread_mutex_unlock(&t->mutex);
}
