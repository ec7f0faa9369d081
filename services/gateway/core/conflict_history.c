#include "core/conflict_history.h"

#include <stddef.h>

/* --- records ---------------------------------------------------------------------------- */

static conflict_shape *find_shape(conflict_history *h, uint32_t shape) {
        for (conflict_shape *s = h->shapes; s < h->shapes + CONFLICT_SHAPES_MAX; s++)
                if (s->streak.key == shape)
                        return s;
        return NULL;
}

static conflict_shape *use_shape(conflict_history *h, uint32_t shape, uint64_t now_us) {
        conflict_shape *found = find_shape(h, shape);
        if (found == NULL) {
                found = h->shapes;
                for (conflict_shape *s = h->shapes; s < h->shapes + CONFLICT_SHAPES_MAX; s++)
                        found = s->used_us < found->used_us ? s : found;
                *found = (conflict_shape) { .streak.key = shape };
        }
        found->used_us = now_us;
        return found;
}

static conflict_streak *find_statement(conflict_history *h, uint32_t statement) {
        for (conflict_streak *s = h->statements; s < h->statements + CONFLICT_STREAKS_MAX; s++)
                if (s->key == statement)
                        return s;
        return NULL;
}

static conflict_streak *add_statement(conflict_history *h, uint32_t statement) {
        conflict_streak *oldest = h->statements;
        for (conflict_streak *s = h->statements; s < h->statements + CONFLICT_STREAKS_MAX; s++)
                oldest = s->ended_us < oldest->ended_us ? s : oldest;
        *oldest = (conflict_streak) { .key = statement };
        return oldest;
}

/* --- debts ------------------------------------------------------------------------------ */

static void add_debt(conflict_shape *s) {
        s->debt += s->debt < CONFLICT_DEBT_MAX ? CONFLICT_COST : 0;
        s->is_repaying |= s->debt > CONFLICT_DEBT_LIMIT;
}

static void repay(conflict_shape *s, uint32_t amount) {
        s->debt -= amount < s->debt ? amount : s->debt;
        s->is_repaying &= s->debt > 0;
}

/* --- streaks ---------------------------------------------------------------------------- */

static void reset_streak(conflict_streak *s) {
        if (s == NULL)
                return;
        s->count = 0;
        s->is_due = false;
}

static bool retries_with_lock(conflict_streak *s, uint64_t now_us) {
        if (s == NULL || (!s->is_due && now_us >= s->locked_until_us))
                return false;
        reset_streak(s);
        return true;
}

static bool may_be_retry(const conflict_streak *s, const transaction_run *run) { return run->begun_us >= s->ended_us; }

static void extend_streak(conflict_streak *s, const transaction_run *run, unsigned limit, uint64_t now_us) {
        s->count += s->count < limit && (may_be_retry(s, run) || s->count == 0);
        s->ended_us = now_us;
        s->took_us = now_us - run->begun_us;
        s->is_due = s->count >= limit;
        const uint64_t window_us = CONFLICT_WINDOW * s->took_us;
        if (s->is_due)
                s->locked_until_us = now_us + (window_us < CONFLICT_WINDOW_US_MAX ? window_us : CONFLICT_WINDOW_US_MAX);
}

static void end_streak(conflict_streak *s, const transaction_run *run, uint64_t now_us) {
        if (s != NULL && may_be_retry(s, run) && now_us - run->begun_us >= s->took_us / 2)
                reset_streak(s);
}

/* --- retries ---------------------------------------------------------------------------- */

/* The record of these reads, or else the oldest one. */
static conflict_retry *nearest_retry(conflict_history *h, uint32_t reads) {
        conflict_retry *oldest = h->retries;
        for (conflict_retry *r = h->retries; r < h->retries + CONFLICT_RETRIES_MAX; r++) {
                if (r->reads == reads)
                        return r;
                oldest = r->ended_us < oldest->ended_us ? r : oldest;
        }
        return oldest;
}

static bool is_awaited(const conflict_history *h, const transaction_run *run) {
        for (const conflict_retry *r = h->retries; r < h->retries + CONFLICT_RETRIES_MAX; r++)
                if (run->begun_us < r->locked_until_us &&
                    (r->statement_varies ? r->shape == run->shape : r->statement == run->statement))
                        return true;
        return false;
}

static void expect_retry(conflict_history *h, const transaction_run *run, uint64_t now_us) {
        conflict_retry *r = nearest_retry(h, run->reads);
        if (r->reads != run->reads || run->begun_us > r->ended_us + CONFLICT_RETRY_US_MAX)
                *r = (conflict_retry) { .reads = run->reads, .shape = run->shape, .statement = run->statement };
        r->statement_varies |= r->statement != run->statement;
        r->ended_us = now_us;
        r->debt += (CONFLICT_PAUSE_US << r->debt / CONFLICT_COST) < CONFLICT_WINDOW_US_MAX ? CONFLICT_COST : 0;
        const unsigned conflicts = (r->debt + CONFLICT_COST - 1) / CONFLICT_COST;
        if (conflicts >= CONFLICT_RETRIES)
                r->locked_until_us = now_us + ((uint64_t) CONFLICT_PAUSE_US << conflicts);
}

/* --- transactions ----------------------------------------------------------------------- */

conflict_advice conflict_history_advise(conflict_history *h, const transaction_run *run) {
        conflict_shape *s = find_shape(h, run->shape);
        if (s == NULL)
                return (conflict_advice) {0};
        const bool repays = s->is_repaying && run->is_concurrent,
                   retries = retries_with_lock(find_statement(h, run->statement), run->begun_us),
                   may_retry = retries_with_lock(&s->streak, run->begun_us);
        if (repays)
                repay(s, 1);
        return (conflict_advice) { .takes_lock = repays || retries || may_retry || is_awaited(h, run),
                                   .is_slow = run->begun_us < s->slow_until_us };
}

static void note_commit(conflict_history *h, const transaction_run *run, uint64_t now_us) {
        conflict_shape *s = find_shape(h, run->shape);
        if (s == NULL)
                return;
        if (!s->is_repaying)
                repay(s, CONFLICT_REPAYMENT);
        conflict_retry *r = nearest_retry(h, run->reads);
        r->debt -= r->reads == run->reads && r->debt > 0;
        end_streak(&s->streak, run, now_us);
        end_streak(find_statement(h, run->statement), run, now_us);
}

static void note_conflict(conflict_history *h, const transaction_run *run, uint64_t now_us) {
        conflict_shape *s = use_shape(h, run->shape, now_us);
        if (run->is_concurrent)
                add_debt(s);
        expect_retry(h, run, now_us);
        if (!may_be_retry(&s->streak, run))
                s->crowded_until_us = now_us + CONFLICT_CROWDED_FACTOR * (now_us - run->begun_us);
        const unsigned limit = now_us < s->crowded_until_us ? CONFLICT_CROWDED_STREAK : CONFLICT_STREAK;
        extend_streak(&s->streak, run, limit, now_us);
        extend_streak(find_statement(h, run->statement) ?: add_statement(h, run->statement), run, limit, now_us);
}

void conflict_history_note(conflict_history *h, const transaction_run *run, bool has_conflicted, uint64_t now_us) {
        (has_conflicted ? note_conflict : note_commit)(h, run, now_us);
}

void conflict_history_note_slow(conflict_history *h, uint32_t shape, uint64_t now_us) {
        use_shape(h, shape, now_us)->slow_until_us = now_us + CONFLICT_SLOW_US;
}

void conflict_history_give_up(conflict_history *h, const transaction_run *run) {
        conflict_shape *s = find_shape(h, run->shape);
        conflict_retry *r = nearest_retry(h, run->reads);
        if (r->reads == run->reads)
                *r = (conflict_retry) {0};
        reset_streak(find_statement(h, run->statement));
        if (s == NULL)
                return;
        reset_streak(&s->streak);
        s->slow_until_us = 0;
}
