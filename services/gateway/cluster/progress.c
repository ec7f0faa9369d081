#include "cluster/progress.h"

#include <string.h>

#include "base/assert.h"
#include "base/cleanup.h"

static operation_progress *own_progress(exchange *ex) { return &((operation_slot *) ex->op)->progress; }

/* The slot is allocated memory, so `const` only keeps other files from assigning. */
static operation_request *own_request(operation *op) { return (operation_request *) &op->request; }

operation_phase operation_phase_of(const exchange *ex) { return progress_of(ex)->phase; }

operation_request *operation_prepare(exchange *ex) {
        rq_assert(progress_of(ex)->phase == OP_DRAFT || progress_of(ex)->phase == OP_ENDED);
        return own_request(ex->op);
}

/* --- slots ------------------------------------------------------------------------------------------------------- */

void progress_init_slot(operation *op) { ((operation_slot *) op)->progress.phase = OP_DRAFT; }

void progress_reset_slot(operation *op) {
        operation_slot *slot = (operation_slot *) op;
        operation_request *request = own_request(op);
        if (op->sent_write.next != NULL)
                rq_list_remove(&op->sent_write);
        operation_drop_documents(op);
        (void) gzip_free(request->gzip);
        ipc_window_done(&slot->progress.window);
        exchange_trim(&request->statements);
        exchange_trim(&request->more);
        exchange_trim(&op->outcome.result);

        const rq_buf statements = request->statements, more = request->more, result = op->outcome.result;
        memset(slot, 0, sizeof *slot);
        request->statements = statements;
        request->more = more;
        op->outcome.result = result;
        progress_init_slot(op);
}

void progress_destroy_slot(operation *op) {
        rq_buf_done(&own_request(op)->statements);
        rq_buf_done(&own_request(op)->more);
        rq_buf_done(&op->outcome.result);
}

/* --- transitions ------------------------------------------------------------------------------------------------- */

static operation_phase phase_after(const exchange *ex, operation_event event) {
        return operation_phase_after(progress_of(ex)->phase, event, operation_is_write(ex));
}

static void fire(exchange *ex, operation_event event) {
        operation_progress *progress = own_progress(ex);
        const operation_phase next = phase_after(ex, event);
        const bool was_at_service = operation_phase_is_at_service(progress->phase);
        rq_assert(next != OP_INVALID);
        rq_assert(was_at_service == (ex->state == EX_SENT));
        progress->phase = next;
        if (operation_phase_is_at_service(next) != was_at_service)
                (was_at_service ? exchange_leave_sent : exchange_enter_sent)(ex);
}

static void clear_outcome(operation_outcome *outcome) {
        *outcome = (operation_outcome) { .index = outcome->index, .result = outcome->result };
        outcome->result.size = 0;
}

/* A write whose result may be lost doesn't wait for its whole time limit, which is an hour for a load. */
static void shorten_wait(exchange *ex) {
        const uint64_t left_us = exchange_time_left_us(ex), limit_us = LOST_LINK_WAIT_MS * UINT64_C(1000);
        exchange_set_deadline(ex, left_us < limit_us ? left_us : limit_us);
}

void progress_start(exchange *ex) {
        if (progress_of(ex)->phase == OP_ENDED)
                clear_outcome(&ex->op->outcome);
        rq_assert(ex->op->outcome.result.size == 0);
        rq_assert((ex->op->request.kind == EXCHANGE_ANSWERS) == (ex->op->request.done == NULL));
        fire(ex, OP_ON_START);
}

void progress_redraft(exchange *ex) { fire(ex, OP_ON_REDRAFT); }

void progress_send(exchange *ex, const operation_attempt *attempt, uint64_t now_us) {
        operation_progress *progress = own_progress(ex);
        fire(ex, OP_ON_SEND);
        progress->attempt = *attempt;
        progress->has_lost_store = progress->misses_result = false;
        if (progress->first_sent_us == 0)
                progress->first_sent_us = now_us;
        exchange_set_deadline(ex, ex->deadline_us - now_us);
        if (ipc_connector_link(ex->gw->store) == NULL)
                progress_lose_store(ex);
}

bool progress_may_retry(const exchange *ex) { return phase_after(ex, OP_ON_REFUSE) != OP_INVALID; }

void progress_retry(exchange *ex, retry_cause cause) {
        fire(ex, cause == RETRY_REFUSED || cause == RETRY_STALE_RIGHTS ? OP_ON_REFUSE : OP_ON_REPEAT);
        own_progress(ex)->retries[cause]++;
        exchange_renew_id(ex);
        clear_outcome(&ex->op->outcome);
}

void progress_lose_link(exchange *ex) {
        fire(ex, OP_ON_LOSE_LINK);
        own_progress(ex)->lost_at = ex->gw->breaks;
        shorten_wait(ex);
}

void progress_collect(exchange *ex) {
        if (progress_of(ex)->phase == OP_IN_DOUBT || progress_of(ex)->has_lost_store) /* the store has the rest, too */
                exchange_set_deadline(ex, exchange_time_left_us(ex));
        fire(ex, OP_ON_COLLECT);
}

void progress_stream(exchange *ex, size_t bytes) {
        fire(ex, OP_ON_STREAM);
        own_progress(ex)->credit_due += bytes;
        exchange_set_deadline(ex, exchange_timeout_us(ex));
}

void progress_end(exchange *ex) {
        if (ex->state == EX_HELD)
                exchange_end_wait(ex);
        fire(ex, OP_ON_END);
}

/* --- facts ------------------------------------------------------------------------------------------------------- */

bool progress_take_audit(exchange *ex) { return !RQ_TAKE(own_progress(ex)->was_audited, true); }

void progress_lose_store(exchange *ex) {
        own_progress(ex)->has_lost_store = true;
        if (progress_of(ex)->phase == OP_SENT)
                shorten_wait(ex);
}

void progress_miss_result(exchange *ex) {
        rq_assert(progress_of(ex)->phase == OP_SENT && progress_of(ex)->has_lost_store);
        own_progress(ex)->misses_result = true;
        shorten_wait(ex);
}

void progress_clear_credit(exchange *ex) { own_progress(ex)->credit_due = 0; }

void progress_set_window(exchange *ex, ipc_window *window) {
        ipc_window_done(&own_progress(ex)->window);
        own_progress(ex)->window = RQ_TAKE(*window, (ipc_window) {0});
}
