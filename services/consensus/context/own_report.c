#include "context/own_report.h"

#include "base/cleanup.h"

static report_state stopped_state(const Rq__RepairState *state, uint64_t database) {
        for (size_t i = 0; i < state->n_stopped; i++)
                if (state->stopped[i]->database == database && state->stopped[i]->is_disabled)
                        return REPORT_DISABLED;
        return REPORT_STOPPED;
}

/* Merges the two ascending lists. */
static rq_err list_databases(const Rq__RepairState *state, rq_buf *ret_list) {
        size_t stopped = 0, copies = 0;
        uint64_t previous = 0;
        rq_err r = RQ_OK;
        for (size_t count = 0; r >= 0 && (stopped < state->n_unwritable || copies < state->n_copies); count++) {
                const Rq__RepairedCopy *copy = copies < state->n_copies ? state->copies[copies] : NULL;
                report_database one = { .database = copy != NULL ? copy->database : UINT64_MAX };
                if (stopped < state->n_unwritable && state->unwritable[stopped] <= one.database) {
                        one.database = state->unwritable[stopped++];
                        one.state = stopped_state(state, one.database);
                }
                if (copy != NULL && copy->database == one.database) {
                        one.source = copy->source;
                        one.index = copy->index;
                        one.is_suspected = copy->source == 0;
                        copies++;
                }
                if (count == REPORT_DATABASES_MAX || (count > 0 && one.database <= previous))
                        return RQ_EPROTO;
                previous = one.database;
                r = rq_buf_append(ret_list, &one, sizeof one);
        }
        return r;
}

rq_err own_report_set(node_context *node, const Rq__RepairState *state) {
        RQ_CLEANUP(rq_buf_done) rq_buf list = {0};
        repair_report *report = &node->store.report;
        const rq_err r = list_databases(state, &list);
        if (r < 0)
                return r;
        repair_report_set_databases(report, &list);
        if (state->withdraws_marks)
                repair_report_clear_causes(report);
        for (size_t i = 0; i < state->n_stopped && i < REPORT_CAUSES_MAX; i++) {
                const Rq__RepairState__Stopped *one = state->stopped[i];
                repair_report_set_cause(report, one->database, one->name, 0, one->cause);
        }
        return RQ_OK;
}

void own_report_on_digest(node_context *node, const Rq__Digest *digest) {
        if (digest->damage[0] != '\0' || repair_report_state(&node->store.report, digest->database) == REPORT_RUNNING)
                repair_report_set_cause(&node->store.report, digest->database, digest->database_name, digest->index,
                                        digest->damage);
        if (digest->is_checking)
                repair_report_set_checking(&node->store.report, digest->database);
}
