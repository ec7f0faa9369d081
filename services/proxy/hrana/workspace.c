#include "hrana/workspace.h"

enum { QUIET_BYTES = 8 * 1024 * 1024 }; /* if other clients hold less, waiting for them does not help */

static size_t minus(size_t a, size_t b) { return a > b ? a - b : 0; }

rq_err workspace_open(workspace *w, client_budget *budget, size_t source_bytes) {
        *w = (workspace) { .budget = budget, .arena = rq_arena_new(), .source_bytes = source_bytes,
                           .allowed_bytes = minus(budget->quota.limit + WORKSPACE_BYTES, budget->quota.used) };
        if (w->arena == NULL)
                return RQ_ENOMEM;
        workspace_note_output(w, source_bytes); /* the parser decodes a string outside of the arena */
        return RQ_OK;
}

/* The passing charge makes the budget return a large arena to the system. */
void workspace_close(workspace *w) {
        quota_hold hold = {0};
        if (w->arena != NULL && rq_arena_size(w->arena) > BUDGET_MEDIUM_BYTES)
                budget_charge(w->budget, &hold, 0, rq_arena_size(w->arena));
        w->arena = rq_arena_free(w->arena);
        budget_release(w->budget, &hold);
}

size_t workspace_output_max(workspace *w, size_t other_bytes) {
        const size_t left = minus(w->allowed_bytes, rq_arena_size(w->arena) + other_bytes);
        w->is_cramped = left < SPOOL_BYTES_MAX;
        return w->is_cramped ? left : SPOOL_BYTES_MAX;
}

void workspace_note_output(workspace *w, size_t output_bytes) {
        rq_arena_set_limit(w->arena, minus(w->allowed_bytes, output_bytes));
}

rq_err workspace_explain(const workspace *w, rq_err r) {
        if (w->arena == NULL || (r != RQ_ENOMEM && !(r == RQ_ETOOBIG && w->is_cramped)))
                return r;
        return w->budget->quota.used > w->source_bytes + QUIET_BYTES ? RQ_EFULL : RQ_ETOOBIG;
}
