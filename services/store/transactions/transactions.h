/* The transactions that clients keep open from one request to the next, by their ids. This file
 * limits their number (RESOURCE_TRANSACTIONS) and their time, and knows which thread is at work in which.
 * Thread-safe. */
#ifndef RQ_STORE_TRANSACTIONS_H
#define RQ_STORE_TRANSACTIONS_H

#include "catalog.h"
#include "transactions/abandoned.h"
#include "transactions/open_transaction.h"

/* What all databases of a node have open together. Begins as zeroes. */
typedef struct transaction_budget {
        atomic_uint databases;       /* those with an open transaction */
        atomic_uint surplus_spares, held_temporaries; /* spares.h, session_tables.h */
        uint32_t databases_max;      /* 0: no limit */
        abandoned abandoned;         /* its owner calls abandoned_done() */
} transaction_budget;

typedef struct transaction_limits {
        transaction_budget *budget; /* borrowed; NULL: the database has its own */
        uint64_t idle_us, open_us; /* how long one may be open without a request; and in all */
        uint64_t wal_bytes_max;   /* what others may write while one is open, which bounds its old pages */
} transaction_limits;

typedef struct transactions transactions;

rq_err transactions_new(files *f, const applier *a, const transaction_limits *limits, transactions **ret);
transactions *transactions_free(transactions *t); /* nobody may be at work in a transaction */

typedef enum step_outcome {
        STEP_DONE,     /* the rest of the answer is in step_result.answer */
        STEP_ENDED,    /* likewise, but the transaction is over */
        STEP_MISSING,  /* there is no such transaction; step_result.problem says why, if that is known */
        STEP_REFUSED,  /* nothing was done for now; step_result.problem says why */
        STEP_BROKEN,   /* the transaction is over; step_result.problem says why */
        STEP_NEEDS_LOCK, /* nothing was done; it is to come again under the write lock (Interactive.write_lock) */
        STEP_STOPPED,
} step_outcome;

typedef struct step_result {
        open_transaction *in;  /* to be given back with the result; or NULL */
        rq_bytes answer;       /* borrowed until then */
        const char *problem;   /* likewise */
        uint64_t index;
        result_status status;
} step_result;

/* Does what query->interactive says. It may take as long as its statements do. */
step_outcome transactions_step(transactions *t, const Rq__Request *query, const atomic_bool *stop,
                               transaction_send send,
                               void *arg, step_result *ret_result);
void transactions_give_back(transactions *t, step_result *result);

/* The same on the loop's thread, which saves two wake-ups: a step that is known to be quick.
 * false: it isn't one, or took longer, and nothing was done. */
bool transactions_try(transactions *t, const Rq__Request *query, step_outcome *ret_outcome, step_result *ret_result);

/* To be called by the loop when a request arrives, since threads may run steps out of order. After a ROLLBACK no other
 * step of its transaction runs, unless the ROLLBACK meets a running step that has not been cancelled. */
void transactions_note_arrival(transactions *t, const Rq__Request *query);

/* To be called by the loop when the gateway that waits for this request is gone. Its client can't know whether a
 * statement has run, so the transaction can only be rolled back. */
void transactions_note_orphan(transactions *t, const Rq__Request *query);

/* The database is within its size limit, so later trials measure its growth from a new start. */
void transactions_reset_trials(transactions *t);

/* Records why the open transactions will end with this object. why: a static text for their clients. */
void transactions_note_loss(transactions *t, const char *why);

/* Ends transactions that have been idle or open for too long, or whose database or user the catalog has lost, and
 * closes expired spare connections. To be called about each second, by one thread. It takes no time: another thread
 * does what is large. */
void transactions_tend(transactions *t, const database_catalog *catalog, uint64_t database);

typedef struct transactions_stats {
        uint32_t open, spares;
        uint64_t begun, committed, rolled_back, timed_out; /* committed: sent on their way into the log */
} transactions_stats;
void transactions_stats_get(transactions *t, transactions_stats *ret_stats);

#endif
