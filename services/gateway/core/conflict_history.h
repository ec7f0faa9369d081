/* What one database's recent conflicts say about its next transaction. {0} is empty. No I/O.
 *
 * Without the write lock, more transactions commit per second, but one of them may never do so. The gateway cannot
 * recognize a retry, so three rules guess when the lock is needed. Each groups transactions in its own way.
 *
 * Debts, by the shape of the first statement, keep a hot row from wasting work. A conflict adds CONFLICT_COST, and a
 * commit repays CONFLICT_REPAYMENT, so the debt grows if more than two in three conflict. Above CONFLICT_DEBT_LIMIT the
 * shape takes the lock, and each transaction repays 1.
 *
 * Streaks, by the first statement and by its shape, help a lone victim early. A commit ends a streak only if it took
 * about as long as the conflicts did. The lock stops all other writers, so a shape whose transactions conflict side by
 * side needs a longer streak.
 *
 * Retries, by all reads with their values, bound the attempts in such a crowd, where other commits end the streaks.
 * From the sixth conflict on, all transactions that begin alike take the lock until the client's pause is over.
 *
 * Slow shapes get the whole time limit for the lock or a place, although their clients have not asked for the lock. */
#ifndef RQ_GATEWAY_CONFLICT_HISTORY_H
#define RQ_GATEWAY_CONFLICT_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

enum {
        CONFLICT_COST           = 32,
        CONFLICT_REPAYMENT      = 2 * CONFLICT_COST,
        CONFLICT_DEBT_LIMIT     = 20 * CONFLICT_COST,
        CONFLICT_DEBT_MAX       = 256 * CONFLICT_COST,
        CONFLICT_STREAK         = 2,  /* after so many conflicts, the next transaction takes the lock, */
        CONFLICT_WINDOW         = 4,  /* and so do all that begin within this multiple of the last one's duration */
        CONFLICT_WINDOW_US_MAX  = 2 * 1000 * 1000,
        CONFLICT_CROWDED_STREAK = 6,  /* instead, after two transactions of the shape have conflicted side by side, */
        CONFLICT_CROWDED_FACTOR = 64, /* for this multiple of the later one's duration */
        CONFLICT_RETRIES        = 6,
        CONFLICT_PAUSE_US       = 5000, /* times 2 to the number of conflicts, as in the manual's retry helpers */
        CONFLICT_RETRY_US_MAX   = 4 * 1000 * 1000, /* between a conflict and its retry */
        CONFLICT_SLOW_US        = 60 * 1000 * 1000, /* a shape counts as slow for so long */
        CONFLICT_SHAPES_MAX     = 32,
        CONFLICT_STREAKS_MAX    = 64,
        CONFLICT_RETRIES_MAX    = 256,
};

/* One run of a transaction. */
typedef struct transaction_run {
        uint32_t shape;     /* sql_shape_hash() of its first statement */
        uint32_t statement; /* a hash of that statement with its values */
        uint64_t begun_us;
        bool is_concurrent; /* others have no debts */
        uint32_t reads;     /* at its end: a hash of the shape, and of the statements that only read */
} transaction_run;

typedef struct conflict_streak {
        uint32_t key;
        unsigned count;
        bool is_due;                /* the next transaction takes the lock */
        uint64_t ended_us, took_us; /* of its last conflict */
        uint64_t locked_until_us;
} conflict_streak;

typedef struct conflict_shape {
        conflict_streak streak; /* its key is the shape */
        uint32_t debt;
        bool is_repaying;
        uint64_t crowded_until_us, slow_until_us, used_us;
} conflict_shape;

typedef struct conflict_retry {
        uint32_t reads, shape, statement;
        bool statement_varies; /* so only the shape identifies the next attempt */
        unsigned debt;         /* CONFLICT_COST for each conflict, less 1 for each commit */
        uint64_t ended_us, locked_until_us;
} conflict_retry;

/* When a table is full, its oldest record is replaced. */
typedef struct conflict_history {
        conflict_shape shapes[CONFLICT_SHAPES_MAX];
        conflict_streak statements[CONFLICT_STREAKS_MAX];
        conflict_retry retries[CONFLICT_RETRIES_MAX];
} conflict_history;

typedef struct conflict_advice { bool takes_lock, is_slow; } conflict_advice;

/* To be called once for each transaction, when it begins. */
conflict_advice conflict_history_advise(conflict_history *h, const transaction_run *run);
/* For one that has begun without the lock, and has committed or conflicted. */
void conflict_history_note(conflict_history *h, const transaction_run *run, bool has_conflicted, uint64_t now_us);
void conflict_history_note_slow(conflict_history *h, uint32_t shape, uint64_t now_us);
/* For one that no lock can help: its retry counts as a first attempt. */
void conflict_history_give_up(conflict_history *h, const transaction_run *run);

#endif
