#include "core/conflict_debts.h"

#include <stddef.h>

/* --- debts ------------------------------------------------------------------------------ */

/* The shape's record, or else the one with the least debt. */
static conflict_debt *nearest_debt(conflict_debts *debts, uint32_t shape) {
        conflict_debt *least = debts->shapes;
        for (conflict_debt *d = debts->shapes; d < debts->shapes + CONFLICT_SHAPES_MAX; d++) {
                if (d->shape == shape)
                        return d;
                least = d->debt < least->debt ? d : least;
        }
        return least;
}

static bool repays_with_lock(conflict_debts *debts, uint32_t shape) {
        conflict_debt *d = nearest_debt(debts, shape);
        if (d->shape != shape || d->debt == 0)
                return false;
        const bool takes_lock = d->takes_lock;
        if (--d->debt == 0)
                *d = (conflict_debt) {0};
        return takes_lock;
}

static void add_debt(conflict_debts *debts, uint32_t shape) {
        conflict_debt *d = nearest_debt(debts, shape);
        if (d->shape != shape)
                *d = (conflict_debt) { .shape = shape };
        d->debt += d->debt < CONFLICT_DEBT_MAX ? CONFLICT_COST : 0;
        d->takes_lock |= d->debt > CONFLICT_DEBT_LIMIT;
}

/* --- streaks ---------------------------------------------------------------------------- */

/* The key's record, or else the oldest one. */
static conflict_streak *nearest_streak(conflict_debts *debts, uint32_t key) {
        conflict_streak *oldest = debts->streaks;
        for (conflict_streak *s = debts->streaks; s < debts->streaks + CONFLICT_STREAKS_MAX; s++) {
                if (s->key == key)
                        return s;
                oldest = s->ended_us < oldest->ended_us ? s : oldest;
        }
        return oldest;
}

static bool retries_with_lock(conflict_debts *debts, uint32_t key, uint64_t now_us) {
        conflict_streak *s = nearest_streak(debts, key);
        if (s->key != key || (s->count < CONFLICT_STREAK && now_us >= s->locked_until_us))
                return false;
        s->count = 0;
        return true;
}

static void note_streak(conflict_debts *debts, uint32_t key, uint64_t begun_us, bool has_conflicted, uint64_t now_us) {
        conflict_streak *s = nearest_streak(debts, key);
        const uint64_t took_us = now_us - begun_us, window_us = CONFLICT_WINDOW * took_us;
        const bool may_be_retry = s->key == key && begun_us >= s->ended_us;
        if (!has_conflicted) {
                s->count = may_be_retry && took_us >= s->took_us / 2 ? 0 : s->count;
                return;
        }
        if (s->key != key)
                *s = (conflict_streak) { .key = key };
        s->count += may_be_retry || s->count == 0;
        s->ended_us = now_us;
        s->took_us = took_us;
        if (s->count >= CONFLICT_STREAK)
                s->locked_until_us = now_us + (window_us < CONFLICT_WINDOW_US_MAX ? window_us : CONFLICT_WINDOW_US_MAX);
}

/* --- both ------------------------------------------------------------------------------- */

bool conflict_debts_need_lock(conflict_debts *debts, const transaction_run *run) {
        const bool repays = repays_with_lock(debts, run->shape),
                   retries = retries_with_lock(debts, run->statement, run->begun_us),
                   may_retry = retries_with_lock(debts, run->shape, run->begun_us);
        return repays || retries || may_retry;
}

void conflict_debts_note(conflict_debts *debts, const transaction_run *run, bool has_conflicted, uint64_t now_us) {
        if (has_conflicted)
                add_debt(debts, run->shape);
        note_streak(debts, run->statement, run->begun_us, has_conflicted, now_us);
        note_streak(debts, run->shape, run->begun_us, has_conflicted, now_us);
}
