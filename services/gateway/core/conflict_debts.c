#include "core/conflict_debts.h"

/* The shape's record, or else the one with the least debt. */
static conflict_debt *nearest(conflict_debts *debts, uint32_t shape) {
        conflict_debt *least = debts->shapes;
        for (conflict_debt *d = debts->shapes; d < debts->shapes + CONFLICT_SHAPES_MAX; d++) {
                if (d->shape == shape)
                        return d;
                least = d->debt < least->debt ? d : least;
        }
        return least;
}

bool conflict_debts_need_lock(conflict_debts *debts, uint32_t shape) {
        conflict_debt *d = nearest(debts, shape);
        if (d->shape != shape || d->debt == 0)
                return false;
        const bool needs_lock = d->takes_lock || d->streak >= CONFLICT_STREAK;
        if (--d->debt == 0)
                *d = (conflict_debt) {0};
        if (needs_lock)
                d->streak = 0;
        return needs_lock;
}

void conflict_debts_note(conflict_debts *debts, uint32_t shape, bool has_conflicted) {
        conflict_debt *d = nearest(debts, shape);
        if (!has_conflicted) {
                d->streak = d->shape == shape ? 0 : d->streak;
                return;
        }
        if (d->shape != shape)
                *d = (conflict_debt) { .shape = shape };
        d->streak++;
        d->debt += d->debt < CONFLICT_DEBT_MAX ? CONFLICT_COST : 0;
        d->takes_lock |= d->debt > CONFLICT_DEBT_LIMIT;
}
