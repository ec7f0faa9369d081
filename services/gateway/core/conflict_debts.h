/* Decides when concurrent transactions fall back to the write lock. They are grouped by the shape of their first
 * statement. Each conflict adds CONFLICT_COST to its group's debt, and each transaction repays 1. A group above
 * CONFLICT_DEBT_LIMIT takes the lock until it has repaid everything. So in the long run at most one transaction in
 * CONFLICT_COST conflicts, however many clients there are. {0} is empty. */
#ifndef RQ_GATEWAY_CONFLICT_DEBTS_H
#define RQ_GATEWAY_CONFLICT_DEBTS_H

#include <stdbool.h>
#include <stdint.h>

enum {
        CONFLICT_COST       = 32,
        CONFLICT_DEBT_LIMIT = 6 * CONFLICT_COST,
        CONFLICT_DEBT_MAX   = 256 * CONFLICT_COST,
        CONFLICT_STREAK     = 2, /* after so many in a row, the next transaction takes the lock: it may be a retry */
        CONFLICT_SHAPES_MAX = 32,
};

typedef struct conflict_debt {
        uint32_t shape, debt, streak;
        bool takes_lock;
} conflict_debt;

typedef struct conflict_debts { conflict_debt shapes[CONFLICT_SHAPES_MAX]; } conflict_debts;

/* To be called once for each transaction, when it begins. */
bool conflict_debts_need_lock(conflict_debts *debts, uint32_t shape);
/* For one that has run without the lock, and has committed or conflicted. */
void conflict_debts_note(conflict_debts *debts, uint32_t shape, bool has_conflicted);

#endif
