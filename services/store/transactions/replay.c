/* Runs a transaction's earlier steps again, from its entry. */
#include "transactions/open_transaction_private.h"

#include "request.h"

enum { REPEAT_BYTES_MAX = 256 * 1024, REPEAT_STEPS_MAX = 1000 * 1000 }; /* all writes wait for a repetition */

static bool discard(void *arg, uint64_t index, rq_bytes json) {
        (void) arg;
        (void) index;
        (void) json;
        return true;
}

/* True: all steps had the same results. limits: a request whose statements are ignored. */
static bool replay(open_transaction *t, const Rq__SqlEntry *done, const Rq__Request *limits, const atomic_bool *stop) {
        const step_io io = { .stop = stop, .send = discard, .timeout_us = limits->db_timeout_us,
                             .counting = COUNT_REPEAT };
        Rq__Request again = *limits;
        Rq__Interactive interactive = *limits->interactive;
        again.interactive = &interactive;
        again.statements = done->statements;
        for (size_t i = 0; i < done->n_steps; i++) {
                const Rq__TransactionStep *step = done->steps[i];
                again.n_statements = step->statements;
                again.atomic = step->atomic;
                interactive.floors = step->floors;
                interactive.n_floors = step->n_floors;
                t->clock_us = step->clock_us;
                t->seed = step->seed;
                open_transaction_execute(t, &again, &io);
                if (open_transaction_conclude(t) != TRANSACTION_GOES_ON || t->run.answers != step->answers)
                        return false;
                again.statements += step->statements;
        }
        return true;
}

/* --- on the same snapshot: docs/internals/transactions.md#quick-steps ------------------------------------------- */

/* The steps were short and have succeeded, so they need no limits. Only a fault of the machine can fail them now. */
const char *open_transaction_restore(open_transaction *t) {
        static const atomic_bool never = false;
        if (!t->needs_replay)
                return NULL;
        Rq__Interactive step = RQ__INTERACTIVE__INIT;
        Rq__Request unlimited = RQ__REQUEST__INIT;
        step.feature_level = t->rules.feature_level;
        unlimited.interactive = &step;
        statements_set_rights(t->context.statements, rq_buf_bytes(&t->rules.rights));
        Rq__SqlEntry *done = rq__sql_entry__unpack(NULL, t->entry.size, t->entry.data);
        const bool same = done != NULL && open_transaction_rewind(t) >= 0 && !t->suspect &&
                          open_transaction_begin_entry(t, done->session) == NULL && replay(t, done, &unlimited, &never);
        rq__sql_entry__free_unpacked(done, NULL);
        return same ? NULL : "the transaction was rolled back: this node had a disk error, or lacked memory";
}

/* --- on the current state: docs/internals/transactions.md#contention ------------------------------------------- */

static bool is_repeatable(const open_transaction *t) {
        return !t->context.has_temporary && !t->schema_changed && !t->run.bars_writes &&
               t->entry.size <= REPEAT_BYTES_MAX && t->vm_steps <= REPEAT_STEPS_MAX;
}

bool open_transaction_wants_lock(const open_transaction *t, const Rq__Request *query) {
        return is_repeatable(t) && (query->render == NULL || !query->render->describe) &&
               rowid_conflicts_expected(applier_rowid_conflicts(t->applier), query->statements, query->n_statements,
                                        step_time_us(query->interactive));
}

bool open_transaction_is_current(const open_transaction *t) { return applier_hi(t->applier) == t->schema_index; }

bool open_transaction_repeat(open_transaction *t, const open_transaction *old, const Rq__Request *query,
                             const atomic_bool *stop) {
        /* Digests leave out what EXPLAIN says about the schema, and below SQL_RULES_0_7 what pragmas do. */
        if (!is_repeatable(old) || applier_schema_index(t->applier) > old->schema_index ||
            t->settings_index != old->settings_index)
                return false;
        Rq__SqlEntry *done = rq__sql_entry__unpack(NULL, old->entry.size, old->entry.data);
        if (done == NULL)
                return false;
        Rq__Request first = *query;
        first.session = done->session;
        t->is_concurrent = old->is_concurrent;
        const bool same = old->entry.size == 0 ||
                          (open_transaction_enter(t, &first) == NULL && replay(t, done, query, stop));
        rq__sql_entry__free_unpacked(done, NULL);
        return same;
}
