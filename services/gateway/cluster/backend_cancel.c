/* Ends an operation before its result: at its deadline, when its client has left, or on request. */
#include "cluster/backend_private.h"

#include "base/clock.h"
#include "cluster/backend_results.h"
#include "cluster/size_trials.h"
#include "cluster/write_locks.h"
#include "cluster/writers.h"
#include "request/audit.h"
#include "request/permit.h"
#include "request/shares.h"
#include "request/tally.h"

void backend_on_gone(exchange *ex) {
        if (ex->state == EX_SENT) {
                ex->gw->metrics.gateway.reads_cancelled += !operation_is_write(ex);
                backend_cancel(ex->gw, ex->id);
        }
        exchange_free(ex);
}

/* Whether it is in a wait that may be cut short. A call may be in any wait, even before its start. */
static bool is_held_back(const exchange *ex) {
        if (ex->op->request.kind == EXCHANGE_CALL)
                return ex->state == EX_HELD;
        return backend_waits_for_link(ex) || (progress_of(ex)->phase == OP_PENDING && write_lock_delays(ex));
}

bool backend_end(exchange *ex, const failure_answer *why) {
        const bool is_sent = ex->state == EX_SENT;
        if (is_held_back(ex))
                exchange_end_wait(ex);
        else if (is_sent && (!operation_is_write(ex) || progress_of(ex)->phase == OP_STREAMING))
                backend_cancel(ex->gw, ex->id);
        else
                return false;
        if (why->status == 403)
                audit_denial(ex, rq_bytes_text(why->text));
        if (is_sent && backend_changes_branch(ex))
                backend_fail_with(ex, FAILED_UNKNOWN, FAILED_ENDED, why->text);
        else
                backend_refuse(ex, why->error == ERROR_NO_DATABASE ? FAILED_NO_DATABASE : FAILED_ENDED, why);
        return true;
}

void backend_doubt_database(exchange *ex) {
        if (operation_is_write(ex) || ex->op->request.of_catalog || !progress_may_retry(ex))
                return;
        backend_cancel(ex->gw, ex->id);
        backend_on_no_database(ex, RETRY_CANCELED);
}

/* The gateway doesn't know which tables a response has, so any loss in its database cuts it. A read that has not begun
 * to respond is left to the store, which compares its rights at the read's position. */
void backend_recheck(exchange *ex) {
        if (progress_of(ex)->phase != OP_STREAMING || operation_is_write(ex) || backend_is_private_write(ex) ||
            ex->rights == NULL || ex->rights->narrowed_index <= progress_of(ex)->attempt.rights_index)
                return;
        const failure_answer refusal = permit_deny(
                ex->identity, "a privilege in the database %s that this response needed", ex->rights->name.text);
        (void) backend_end(ex, &refusal);
}

static void on_deadline(exchange *ex) {
        const operation_phase phase = progress_of(ex)->phase;
        char text[QUOTA_REFUSAL_BYTES];
        if (phase == OP_STREAMING && ex->conn != NULL && http_conn_queued(ex->conn) > 0) {
                /* The client is slow, and its connection has a limit of its own. */
                exchange_set_deadline(ex, TIMEOUT_DEFAULT_S * UINT64_C(1000000));
                return;
        }
        if (phase == OP_SENT && operation_is_write(ex) && progress_of(ex)->has_lost_store &&
            exchange_time_left_us(ex) > 0) {
                backend_seek_result(ex);
                return;
        }
        ex->gw->metrics.gateway.deadlines_passed++;
        backend_cancel(ex->gw, ex->id);
        if (phase == OP_STREAMING)
                backend_fail_with(ex, FAILED_REFUSED, FAILED_TIMEOUT, "");
        else if (phase == OP_COLLECTING && operation_is_write(ex))
                backend_end_with_part(ex);
        else
                backend_fail_with(ex, FAILED_UNKNOWN, FAILED_TIMEOUT,
                                  phase == OP_IN_DOUBT ? "rq-consensus was restarted" : share_timeout(ex, text));
}

/* A database's time is that of its clients' work, including queued writes and loads. A mirror mostly waits. */
static bool takes_database_time(const exchange *ex) {
        const operation_request *request = &ex->op->request;
        if (progress_of(ex)->first_sent_us == 0 || request->of_catalog || request->waits_for_news)
                return false;
        return request->kind == EXCHANGE_ANSWERS ? ex->tally.requests > 0
                                                 : request->kind != EXCHANGE_OWN || request->send != NULL;
}

static void on_exchange_end(exchange *ex) {
        if (takes_database_time(ex)) {
                ex->tally.ns = (rq_clock_mono_us() - progress_of(ex)->first_sent_us) * 1000;
                ex->tally.writes |= operation_is_write(ex);
        }
        tally_settle(ex);
        writers_end_write(ex);
        size_trials_leave(ex);
        progress_reset_slot(ex->op);
        write_locks_look_soon(ex->gw);
}

const exchange_hooks backend_exchange_hooks = {
        .operation_bytes = sizeof(operation_slot), .init = progress_init_slot, .reset = on_exchange_end,
        .destroy = progress_destroy_slot, .on_deadline = on_deadline,
};
