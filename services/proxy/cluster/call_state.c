#include "cluster/call_state.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "core/header_lines.h"

enum { PROBLEM_BYTES = 1024 };

#define TO(state) (1u << CALL_##state)
static const unsigned transitions[] = {
        [CALL_NEEDS_NODE]       = TO(NEEDS_CONNECTION),
        [CALL_NEEDS_CONNECTION] = TO(NEEDS_NODE) | TO(AWAITS_HEAD),
        [CALL_AWAITS_HEAD]      = TO(NEEDS_NODE) | TO(BUFFERING),
        [CALL_BUFFERING]        = TO(NEEDS_NODE) | TO(NEEDS_MEMORY) | TO(STREAMING),
        [CALL_NEEDS_MEMORY]     = TO(NEEDS_NODE) | TO(BUFFERING),
        [CALL_STREAMING]        = TO(FLUSHING) | TO(TRUNCATED),
        [CALL_FLUSHING]         = 0,
        [CALL_TRUNCATED]        = 0,
};
#undef TO

void call_enter(call *c, call_state state) {
        rq_assert((transitions[c->state] & 1u << state) != 0);
        c->state = state;
}

void call_drop_response(call *c) {
        if (c->p->calls->growing == c)
                c->p->calls->growing = NULL;
        spool_done(&c->body);
}

void call_destroy(call *c) {
        rq_list_remove(&c->entry);
        c->p->cleanups -= c->handlers == NULL;
        upstream_ticket_cancel(&c->ticket);
        (void) upstream_close(c->upstream);
        free(c->last_problem);
        rq_buf_done(&c->fields);
        call_drop_response(c);
        spool_done(&c->overflow);
        budget_release(&c->p->buffers.memory, &c->memory);
        rq_buf_done(&c->upload);
        free(c);
}

call *call_cancel(call *c) {
        if (c != NULL && c->handler != HANDLER_IDLE)
                c->handler = HANDLER_HAS_CANCELED;
        else if (c != NULL)
                call_destroy(c);
        return NULL;
}

bool call_leave_handler(call *c) {
        const bool is_canceled = c->handler == HANDLER_HAS_CANCELED;
        c->handler = HANDLER_IDLE;
        if (is_canceled)
                call_destroy(c);
        return !is_canceled;
}

/* --- the end ------------------------------------------------------------------ */

const char *call_refusal(const call *c, const char *start, const quota *q, uint64_t owner,
                         char text[static REFUSAL_BYTES]) {
        return refusal_text(start, q, owner, c->request.target, header_value(c->request.fields, "x-namespace"), text);
}

call_response call_response_of(call *c) {
        return (call_response) { .node = c->node, .was_interrupted = c->was_interrupted, .status = c->result.status,
                                 .error = c->result.error, .fields = rq_buf_bytes(&c->fields),
                                 .body = spool_bytes(&c->body), .problem = "",
                                 .owner = c->is_accepted ? c->database : c->request.owner };
}

void call_finish(call *c, const call_response *response) {
        c->handler = HANDLER_RUNNING;
        if (c->handlers != NULL)
                c->handlers->on_response(c->arg, response);
        call_destroy(c);
}

void call_give_up(call *c, const char *why) {
        char problem[PROBLEM_BYTES];
        const node *worst = nodes_worst(c->p->nodes);
        const bool is_uncertain = c->retry.is_uncertain;
        const bool is_exact = c->last.error == ERROR_RESULT_TOO_LARGE ||
                              (c->last.error != ERROR_NONE && error_code_effect(c->last.error) == EFFECT_RETRY);
        if (c->handlers == NULL) {
                call_destroy(c);
                return;
        }
        const char *outcome = is_uncertain ? "the outcome is unknown, the request may or may not have been applied: "
                                           : "nothing was done: ";
        const int size = snprintf(problem, sizeof problem, "%s%.350s", outcome, why);
        if (c->last_problem != NULL)
                (void) snprintf(problem + size, sizeof problem - (size_t) size, "; last error: %.500s",
                                c->last_problem);
        else if (worst != NULL && !refusal_is_of_share(rq_bytes_text(why)))
                (void) snprintf(problem + size, sizeof problem - (size_t) size, "; %.200s: %s", worst->url.text,
                                worst->problem);
        const bool is_settled = c->request.ends_transaction_if_lost;
        *(is_uncertain && !is_settled ? &c->p->counters.outcome_unknown : &c->p->counters.failed) += 1;
        rq_log_notice("A request failed after %u attempts: %s", c->attempts,
                      is_settled ? problem + strlen(outcome) : problem);
        call_finish(c, &(call_response) { .failure = is_uncertain ? ERROR_OUTCOME_UNKNOWN
                                                     : is_exact   ? c->last.error : ERROR_UNAVAILABLE,
                                          .problem = problem, .node = c->node, .owner = c->request.owner });
}
