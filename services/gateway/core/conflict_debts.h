/* Decides when concurrent transactions fall back to the write lock. {0} is empty.
 *
 * Debts keep conflicts rare. Transactions are grouped by the shape of their first statement. Each conflict adds
 * CONFLICT_COST to its group's debt, and each transaction repays 1. A group above CONFLICT_DEBT_LIMIT takes the lock
 * until it has repaid everything. So in the long run at most one transaction in CONFLICT_COST conflicts.
 *
 * Streaks keep one transaction from starving while the others commit. The gateway cannot recognize a retry, so it
 * takes any later transaction with the same first statement, or the same shape, for one. A commit ends the streak only
 * if it took about as long as the conflicts did. */
#ifndef RQ_GATEWAY_CONFLICT_DEBTS_H
#define RQ_GATEWAY_CONFLICT_DEBTS_H

#include <stdbool.h>
#include <stdint.h>

enum {
        CONFLICT_COST          = 32,
        CONFLICT_DEBT_LIMIT    = 6 * CONFLICT_COST,
        CONFLICT_DEBT_MAX      = 256 * CONFLICT_COST,
        CONFLICT_SHAPES_MAX    = 32,
        CONFLICT_STREAK        = 2, /* after so many conflicts, the next transaction takes the lock, */
        CONFLICT_WINDOW        = 4, /* and so do all that begin within this multiple of the last one's duration */
        CONFLICT_WINDOW_US_MAX = 2 * 1000 * 1000,
        CONFLICT_STREAKS_MAX   = 64,
};

/* One run of a transaction. */
typedef struct transaction_run {
        uint32_t shape;     /* sql_shape_hash() of its first statement */
        uint32_t statement; /* a hash of that statement with its values */
        uint64_t begun_us;
} transaction_run;

typedef struct conflict_debt {
        uint32_t shape, debt;
        bool takes_lock;
} conflict_debt;

typedef struct conflict_streak {
        uint32_t key, count;
        uint64_t ended_us, took_us; /* of its last conflict */
        uint64_t locked_until_us;
} conflict_streak;

typedef struct conflict_debts {
        conflict_debt shapes[CONFLICT_SHAPES_MAX];
        conflict_streak streaks[CONFLICT_STREAKS_MAX];
} conflict_debts;

/* To be called once for each transaction, when it begins. */
bool conflict_debts_need_lock(conflict_debts *debts, const transaction_run *run);
/* For one that has run without the lock, and has committed or conflicted. */
void conflict_debts_note(conflict_debts *debts, const transaction_run *run, bool has_conflicted, uint64_t now_us);

#endif
