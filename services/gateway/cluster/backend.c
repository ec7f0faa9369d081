/* Starts an operation, and sends it when nothing holds it back. Every attempt passes all checks again. */
#include "cluster/backend_private.h"

#include "base/assert.h"
#include "base/clock.h"
#include "cluster/access_refresh.h"
#include "cluster/backend_messages.h"
#include "cluster/database_names.h"
#include "cluster/size_trials.h"
#include "cluster/write_locks.h"
#include "cluster/writers.h"
#include "messages/statement.h"
#include "request/audit.h"
#include "request/permit.h"
#include "request/shares.h"

/* --- waiting for a link ------------------------------------------------------------------------------------------ */

static void on_no_link(exchange *ex) {
        ex->gw->metrics.gateway.deadlines_passed++;
        backend_fail_with(ex, FAILED_REFUSED, FAILED_STORE_FAILED, backend_why_unlinked(ex));
}

static const exchange_wait for_link = { .on_deadline = on_no_link };

bool backend_waits_for_link(const exchange *ex) { return exchange_waits_for(ex, &for_link); }

/* A store that has crashed may need some seconds to open its databases, and few clients repeat a write. */
static uint64_t link_wait_us(const exchange *ex) {
        const uint64_t usual_us = LINK_WAIT_MS * UINT64_C(1000), now_us = rq_clock_mono_us(),
                       restarted_us = ex->gw->store_gone_us + STORE_RESTART_MS * UINT64_C(1000);
        const bool is_longer = operation_is_write(ex) && backend_lacks_store(ex) && restarted_us > now_us + usual_us;
        return is_longer ? restarted_us - now_us : usual_us;
}

/* A failed attempt to send doesn't extend the wait. */
void backend_wait_for_link(exchange *ex) {
        if (!backend_waits_for_link(ex)) {
                const uint64_t left_us = exchange_time_left_us(ex), limit_us = link_wait_us(ex);
                exchange_hold(ex, &for_link, left_us < limit_us ? left_us : limit_us);
        }
        rq_list_remove(&ex->waiting);
        rq_list_append(&ex->gw->waiting, &ex->waiting);
}

void backend_send_waiting(gateway *gw) {
        rq_list again;
        rq_list_init(&again);
        exchange_move_all(&gw->waiting, &again);
        while (!rq_list_empty(&again)) {
                exchange *ex = RQ_LIST_ENTRY(again.next, exchange, waiting);
                rq_list_remove(&ex->waiting);
                backend_try_send(ex);
        }
}

/* --- waiting for its rights, its name or its trial --------------------------------------------------------------- */

static void deny(exchange *ex, const failure_answer *refusal) {
        if (refusal->status == 403)
                audit_denial(ex, rq_bytes_text(refusal->text));
        backend_refuse(ex, refusal->status == 503 ? FAILED_OTHER : FAILED_INVALID, refusal);
}

static void on_users_read(exchange *ex, const failure_answer *refusal) {
        if (refusal == NULL || (refusal->error == ERROR_TIMEOUT && exchange_time_left_us(ex) > 0))
                backend_try_send(ex);
        else
                deny(ex, refusal);
}

void backend_refresh_rights(exchange *ex) { access_refresh(ex, false, on_users_read); }

/* writers.c also confirms names of operations that it has not started yet. */
static void on_name_confirmed(exchange *ex, const failure_answer *refusal) {
        void (*restart)(exchange *ex) = ex->op->request.restart;
        if (refusal != NULL) {
                backend_refuse(ex, refusal->error == ERROR_NO_DATABASE ? FAILED_NO_DATABASE : FAILED_OTHER, refusal);
                return;
        }
        progress_redraft(ex);
        if (restart != NULL)
                restart(ex);
        else
                backend_start_call(ex, ex->op->request.done);
}

void backend_confirm_name(exchange *ex) { database_confirm(ex, on_name_confirmed); }

bool backend_confirms_name(exchange *ex) {
        if (!ex->params.database_is_hint || !writers_may_stall(ex))
                return false;
        rq_list_remove(&ex->waiting);
        backend_confirm_name(ex);
        return true;
}

static void on_tried(exchange *ex, const failure *refusal) {
        if (refusal != NULL)
                backend_fail(ex, refusal);
        else
                backend_try_send(ex);
}

void backend_enter_trial(exchange *ex) { size_trials_enter(ex, on_tried); }

/* --- sending ----------------------------------------------------------------------------------------------------- */

/* Refuses a min_index of another epoch (hazard 33): what the index meant may have been lost, and it may mean something
 * else now. */
static bool is_of_this_epoch(exchange *ex) {
        static const failure_answer answer = {
                .status = 409, .error = ERROR_WRONG_EPOCH,
                .text = "min_index is of another epoch: the cluster was recovered by force since, and may have lost it"
        };
        if (!ex->params.has_min_epoch || ex->params.min_epoch == ex->gw->node.epoch)
                return true;
        backend_refuse(ex, FAILED_OTHER, &answer);
        return false;
}

/* False: it was refused, or waits until this node knows whether it may be sent. */
static bool is_permitted(exchange *ex, uint64_t now_us) {
        const operation_request *request = &ex->op->request;
        failure_answer refusal;
        if (permit_is_revocable(ex) && !permit_check(ex, now_us, &refusal)) {
                deny(ex, &refusal);
                return false;
        }
        if (ex->is_unchecked && operation_is_write(ex) && access_refresh_doubts_off(ex->gw)) {
                access_refresh(ex, true, on_users_read);
                return false;
        }
        if (ex->rights != NULL && ex->identity->is_audited && !request->has_own_sql && !request->is_audited &&
            progress_take_audit(ex))
                audit_statements(ex, rq_buf_bytes(&request->statements), request->interactive.step);
        return true;
}

/* Only here is it known whether the statements of /db/request, a transaction or Hrana write. False: it was refused. */
static bool has_database(exchange *ex) {
        const operation_request *request = &ex->op->request;
        const failure_answer *refusal = database_refusal_of_unnamed(ex, false);
        if (refusal == NULL || request->statements.size == 0 || request->changes_no_rows ||
            !(operation_is_write(ex) || request->writes))
                return true;
        backend_refuse(ex, FAILED_INVALID, refusal);
        return false;
}

/* One limit covers the queues of consensus and the store. A transaction can always be ended. False: it was refused. */
static bool take_read(exchange *ex) {
        const message_step step = ex->op->request.interactive.step;
        char text[QUOTA_REFUSAL_BYTES];
        if (operation_is_write(ex) || operation_is_own(ex) || step == STEP_COMMIT || step == STEP_ROLLBACK ||
            share_take(ex, RESOURCE_READS, &ex->holds.read, 1))
                return true;
        backend_fail_with(ex, FAILED_REFUSED, FAILED_OVERLOADED, share_refusal(ex, RESOURCE_READS, text));
        return false;
}

static void note_sent(exchange *ex, const operation_attempt *attempt, uint64_t now_us) {
        metrics *m = &ex->gw->metrics;
        *(operation_is_write(ex) ? &m->gateway.writes_sent : &m->gateway.reads_sent) += ex->op->request.statement_count;
        if (ex->state == EX_HELD)
                exchange_end_wait(ex);
        else if (progress_of(ex)->first_sent_us == 0 && !operation_is_own(ex) && now_us * 1000 > ex->started_ns)
                rq_histogram_add(&m->parse, now_us * 1000 - ex->started_ns);
        progress_send(ex, attempt, now_us);
        if (operation_is_write(ex))
                write_locks_note_write(ex);
}

static void send_on(exchange *ex, ipc_link *link, uint64_t now_us) {
        static const failure_answer too_large = { .status = 413, .error = ERROR_REQUEST_TOO_LARGE,
                                                  .text = STATEMENTS_TOO_LARGE };
        operation_attempt attempt;
        const rq_err r = backend_send_message(ex, link, ex->deadline_us - now_us, &attempt);
        if (r >= 0)
                note_sent(ex, &attempt, now_us);
        else if (r == RQ_EPIPE)
                backend_wait_for_link(ex);
        else if (r == RQ_ETOOBIG)
                backend_refuse(ex, FAILED_INVALID, &too_large);
        else
                backend_fail_with(ex, FAILED_REFUSED, FAILED_OVERLOADED, "");
}

void backend_try_send(exchange *ex) {
        rq_assert(progress_of(ex)->phase == OP_PENDING);
        if (operation_is_write(ex) && backend_confirms_name(ex))
                return;
        if (operation_is_write(ex) && writers_hold_back(ex, backend_try_send)) {
                size_trials_leave(ex); /* the commit that it waits for may need a trial, too */
                return;
        }
        const uint64_t now_us = rq_clock_mono_us();
        if (now_us >= ex->deadline_us || backend_write_is_too_late(ex, now_us)) {
                backend_fail_with(ex, FAILED_REFUSED, FAILED_TIMEOUT, "");
                return;
        }
        ipc_link *link = backend_link_of(ex);
        if (link == NULL)
                backend_wait_for_link(ex);
        else if (is_of_this_epoch(ex) && is_permitted(ex, now_us) && has_database(ex) && take_read(ex))
                send_on(ex, link, now_us);
}

/* --- starting ---------------------------------------------------------------------------------------------------- */

void backend_start(exchange *ex) {
        if (operation_is_write(ex) && ex->conn != NULL)
                http_conn_keep_on_eof(ex->conn); /* its client gets the outcome even if it has half-closed */
        progress_start(ex);
        backend_try_send(ex);
}

void backend_start_call(exchange *ex, operation_done *done) {
        operation_prepare(ex)->done = done;
        progress_start(ex);
        backend_try_send(ex);
}

void backend_start_write(exchange *ex, operation_done *done) {
        operation_prepare(ex)->way = WAY_PROPOSE;
        backend_start_call(ex, done);
}

void backend_start_tried(exchange *ex, operation_done *done) {
        operation_request *request = operation_prepare(ex);
        request->way = WAY_PROPOSE;
        request->done = done;
        progress_start(ex);
        backend_enter_trial(ex);
}

void backend_start_internal(exchange *ex, operation_way way, read_level level, const char *sql, operation_done *done) {
        operation_request *request = operation_prepare(ex);
        request->way = way;
        request->level = level;
        request->kind = EXCHANGE_OWN;
        request->has_own_sql = true;
        request->done = done;
        request->statements.size = 0;
        const rq_err r = statement_put(&request->statements, rq_bytes_text(sql));
        progress_start(ex);
        if (r < 0)
                backend_fail_with(ex, FAILED_REFUSED, FAILED_OVERLOADED, "");
        else
                backend_try_send(ex);
}

json_t *backend_parse_results(rq_bytes result) {
        static const size_t skip = sizeof "{\"results\":" - 1;
        return result.size <= skip ? NULL : json_loadb((const char *) result.data + skip, result.size - skip,
                                                       JSON_DISABLE_EOF_CHECK, NULL);
}
