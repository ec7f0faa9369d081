#include "cluster/backend.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/access_refresh.h"
#include "cluster/backend_messages.h"
#include "cluster/backend_results.h"
#include "cluster/database_names.h"
#include "cluster/idempotency.h"
#include "cluster/size_trials.h"
#include "cluster/write_locks.h"
#include "cluster/writers.h"
#include "log/log_fields.h"
#include "log/log_record.h"
#include "messages/statement.h"
#include "request/audit.h"
#include "request/endpoint.h"
#include "request/permit.h"
#include "request/shares.h"
#include "request/tally.h"

enum { STALE_RIGHTS_MAX = 16 }; /* refusals of one request, after which it is not sent again */

static bool changes_branch(const exchange *ex) {
        return ex->params.has_branch && ex->params.branch_step != BRANCH_READ && ex->params.branch_step != BRANCH_MAKE;
}

static bool is_repeatable(message_step step) { return step == STEP_NONE || step == STEP_BEGIN || step == STEP_TRIAL; }

/* Whether the request changes state outside the log. A new transaction or branch whose name the client never learns
 * does not count. */
static bool is_private_write(const exchange *ex) {
        const message_step step = ex->op->interactive.step;
        return changes_branch(ex) || (step == STEP_ONCE ? ex->may_write : !is_repeatable(step));
}

static uint64_t now_us(void) { return rq_clock_mono_us(); }

/* --- the end of an exchange ------------------------------------------------- */

const failure_answer backend_wait_has_no_leader = {
        .status = 503, .error = ERROR_NO_LEADER, .retry_after_s = 1,
        .text = "leader not found: this node cannot tell whether the database has changed, ask another one",
};

static void finish_failed(exchange *ex, const failure_answer *answer) {
        gateway *gw = ex->gw;
        http_conn *conn = ex->conn;
        writers_end_write(ex);
        size_trials_leave(ex);
        ex->op->done_status = (result_status) {0};
        if (ex->op->waits_for_news && ex->state != EX_STREAMING &&
            (ex->op->failed_for == FAILED_TIMEOUT || answer->error == ERROR_CANCELED)) {
                if (leader_is_known(gw)) {
                        api_respond(ex, &(http_head) { .status = 204, .is_terse = true }, (rq_bytes) {0},
                                    (rq_bytes) {0});
                        return;
                }
                answer = &backend_wait_has_no_leader;
        }
        tally_failure(ex, answer->error);
        if (answer->server_error)
                exchange_log_error(ex, answer->text);
        if (answer->status == 504 && operation_is_write(ex))
                gw->metrics.gateway.answers_unknown++;
        if (!operation_is_own(ex))
                gw->metrics.failures[failure_place(operation_is_write(ex) ? ex->op->failed_how : FAILED_REFUSED,
                                                   ex->op->failed_for)]++;

        if (ex->op->kind != EXCHANGE_ANSWERS) {
                ex->op->error = answer->error;
                ex->op->done(ex, answer->status, rq_bytes_text(answer->text));
                return;
        }
        if (ex->state == EX_STREAMING) {
                exchange_free(ex);
                http_answer_cut(conn);
                return;
        }
        api_refuse_failed(ex, answer);
}

static void finish_with(exchange *ex, failure_outcome outcome, failure_reason reason, const char *text) {
        failure_answer answer;
        ex->op->failed_for = reason;
        ex->op->failed_how = outcome;
        failure f = { .outcome = outcome, .reason = reason, .text = rq_bytes_text(text),
                      .write = operation_is_write(ex), .private_write = is_private_write(ex) };
        failure_answer_of(&f, &answer);
        finish_failed(ex, &answer);
}

static void finish_refused(exchange *ex, const failure_answer *refusal) {
        ex->op->failed_for = refusal->status == 503 ? FAILED_OTHER : FAILED_INVALID;
        ex->op->failed_how = FAILED_REFUSED;
        if (refusal->status == 403)
                audit_denial(ex, rq_bytes_text(refusal->text));
        finish_failed(ex, refusal);
}

/* --- sending ---------------------------------------------------------------- */

/* Refuses a min_index of another epoch (hazard 33): what the index meant may have been lost, and it
 * may mean something else now. */
static void refuse_foreign_epoch(exchange *ex) {
        static const failure_answer answer = {
                .status = 409, .error = ERROR_WRONG_EPOCH,
                .text = "min_index is of another epoch: the cluster was recovered by force since, and may have lost it"
        };
        finish_failed(ex, &answer);
}

/* A store that has crashed may need some seconds to open its databases, and few clients repeat a write. */
static uint64_t link_wait_us(const exchange *ex) {
        const uint64_t usual_us = LINK_WAIT_MS * UINT64_C(1000), now = now_us(),
                       restarted_us = ex->gw->store_gone_us + STORE_RESTART_MS * UINT64_C(1000);
        const bool is_longer = operation_is_write(ex) && backend_lacks_store(ex) && restarted_us > now + usual_us;
        return is_longer ? restarted_us - now : usual_us;
}

static void wait_for_link(exchange *ex, uint64_t left_us) {
        if (ex->state != EX_WAITING) {
                ex->state = EX_WAITING;
                uint64_t limit_us = link_wait_us(ex);
                exchange_set_deadline(ex, left_us < limit_us ? left_us : limit_us);
        }
        rq_list_remove(&ex->waiting);
        rq_list_append(&ex->gw->waiting, &ex->waiting);
}

static void try_send(exchange *ex);

static void on_users_read(exchange *ex, const failure_answer *refusal) {
        if (refusal == NULL || (refusal->error == ERROR_TIMEOUT && exchange_time_left_us(ex) > 0))
                try_send(ex);
        else
                finish_refused(ex, refusal);
}

/* False: it was refused, or waits until this node knows whether it may be sent. */
static bool is_permitted(exchange *ex, uint64_t now) {
        failure_answer refusal;
        if (permit_is_revocable(ex) && !permit_check(ex, now, &refusal)) {
                finish_refused(ex, &refusal);
                return false;
        }
        if (ex->is_unchecked && operation_is_write(ex) && access_refresh_doubts_off(ex->gw)) {
                access_refresh(ex, true, on_users_read);
                return false;
        }
        if (ex->rights == NULL)
                return true;
        ex->op->trip.rights_index = ex->rights->now.catalog_index;
        if (ex->identity->is_audited && !ex->op->has_own_sql && !RQ_TAKE(ex->op->trip.was_audited, true))
                audit_statements(ex, rq_buf_bytes(&ex->op->statements), ex->op->interactive.step);
        return true;
}

/* One limit covers the queues of consensus and the store. A transaction can always be ended. False: it was refused. */
static bool take_read(exchange *ex) {
        const message_step step = ex->op->interactive.step;
        char text[QUOTA_REFUSAL_BYTES];
        if (operation_is_write(ex) || operation_is_own(ex) || step == STEP_COMMIT || step == STEP_ROLLBACK ||
            share_take(ex, RESOURCE_READS, &ex->holds.read, 1))
                return true;
        finish_with(ex, FAILED_REFUSED, FAILED_OVERLOADED, share_refusal(ex, RESOURCE_READS, text));
        return false;
}

static void try_send(exchange *ex) {
        ex->op->error = ERROR_NONE;
        if (operation_is_write(ex) && backend_confirms_name(ex))
                return;
        if (operation_is_write(ex) && writers_hold_back(ex, try_send)) {
                size_trials_leave(ex); /* the commit that it waits for may need a trial, too */
                return;
        }
        uint64_t now = now_us();
        if (now >= ex->deadline_us || backend_write_is_too_late(ex, now)) {
                finish_with(ex, FAILED_REFUSED, FAILED_TIMEOUT, "");
                return;
        }
        uint64_t left_us = ex->deadline_us - now;
        ipc_link *link = backend_link_of(ex);
        if (link == NULL) {
                wait_for_link(ex, left_us);
                return;
        }
        if (ex->params.has_min_epoch && ex->params.min_epoch != ex->gw->node.epoch) {
                refuse_foreign_epoch(ex);
                return;
        }

        if (!is_permitted(ex, now) || !take_read(ex))
                return;
        rq_err r = backend_send_message(ex, link, left_us);
        if (r == RQ_EPIPE) {
                wait_for_link(ex, left_us);
        } else if (r == RQ_ETOOBIG) {
                ex->op->failed_for = FAILED_INVALID;
                finish_failed(ex, &(failure_answer) { .status = 413, .error = ERROR_REQUEST_TOO_LARGE,
                                                      .text = STATEMENTS_TOO_LARGE });
        } else if (r < 0) {
                finish_with(ex, FAILED_REFUSED, FAILED_OVERLOADED, "");
        } else {
                bool was_waiting = ex->state == EX_WAITING;
                if (operation_is_write(ex))
                        ex->gw->metrics.gateway.writes_sent += ex->op->statement_count;
                else
                        ex->gw->metrics.gateway.reads_sent += ex->op->statement_count;
                if (ex->state == EX_RECEIVING && !operation_is_own(ex) && now * 1000 > ex->started_ns)
                        rq_histogram_add(&ex->gw->metrics.parse, now * 1000 - ex->started_ns);
                ex->state = EX_SENT;
                if (operation_is_write(ex))
                        write_locks_note_write(ex);
                if (ex->op->trip.first_sent_us == 0)
                        ex->op->trip.first_sent_us = now;
                ex->op->trip.proposed_here = operation_is_write(ex) && ex->gw->node.role == ROLE_LEADER;
                ex->op->trip.store_lost = false;
                if (was_waiting || !ex->deadline.set)
                        exchange_set_deadline(ex, left_us);
        }
}

void backend_start(exchange *ex) {
        if (operation_is_write(ex) && ex->conn != NULL)
                http_conn_keep_on_eof(ex->conn); /* its client hears the outcome even if it has ended its side */
        try_send(ex);
}

void backend_start_internal(exchange *ex, operation_way way, read_level level, const char *sql, operation_done *done) {
        ex->op->way = way;
        ex->op->level = level;
        ex->op->kind = EXCHANGE_OWN;
        ex->op->has_own_sql = true;
        ex->op->done = done;
        ex->op->statements.size = 0;
        ex->op->result.size = 0;
        if (statement_put(&ex->op->statements, rq_bytes_text(sql)) < 0) {
                finish_with(ex, FAILED_REFUSED, FAILED_OVERLOADED, "");
                return;
        }
        try_send(ex);
}

json_t *backend_parse_results(rq_bytes result) {
        static const size_t skip = sizeof "{\"results\":" - 1;
        return result.size <= skip ? NULL : json_loadb((const char *) result.data + skip, result.size - skip,
                                                       JSON_DISABLE_EOF_CHECK, NULL);
}

void backend_start_write(exchange *ex, operation_done *done) {
        ex->op->way = WAY_PROPOSE;
        ex->op->done = done;
        ex->op->result.size = 0;
        try_send(ex);
}

void backend_start_call(exchange *ex, operation_done *done) {
        ex->op->done = done;
        try_send(ex);
}

/* Prepares another attempt. Pieces of the last one that still come find nobody, and those that have come are
 * forgotten. */
static void begin_anew(exchange *ex) {
        exchange_renew_id(ex);
        if (ex->op->kind == EXCHANGE_ANSWERS)
                return;
        ex->op->result.size = 0; /* where collect() puts them */
        ex->op->result_cut = false;
}

/* Sends a read again. This is done only so often: a service that dies of a read must not get it again and again.
 * A private write is never resent: the store may have outlived its link, and run it. */
static void send_read_again(exchange *ex) {
        if (changes_branch(ex)) {
                finish_with(ex, FAILED_UNKNOWN, FAILED_OTHER, "the connection to rq-store broke");
                return;
        }
        if (!is_repeatable(ex->op->interactive.step)) {
                finish_with(ex, FAILED_UNKNOWN, FAILED_NO_TRANSACTION,
                            "rq-store was restarted, or the connection to it broke");
                return;
        }
        if (++ex->op->trip.links_lost >= LINKS_LOST_MAX) {
                const bool is_suspect = !ex->op->of_catalog && !ex->op->has_own_sql; /* only a client's SQL is */
                finish_with(ex, FAILED_REFUSED, is_suspect ? FAILED_CRASHED : FAILED_STORE_FAILED,
                            "the connection to rq-consensus or rq-store broke twice");
                return;
        }
        ex->gw->metrics.gateway.reads_sent_again++;
        begin_anew(ex);
        try_send(ex);
}

/* --- a database that is not live --------------------------------------------- */

static void on_name_checked(exchange *ex, const failure_answer *refusal) {
        if (refusal != NULL) {
                ex->op->failed_for = refusal->error == ERROR_NO_DATABASE ? FAILED_NO_DATABASE : FAILED_OTHER;
                ex->op->failed_how = FAILED_REFUSED;
                finish_failed(ex, refusal);
                return;
        }
        begin_anew(ex);
        (ex->op->restart != NULL ? ex->op->restart : try_send)(ex);
}

bool backend_confirms_name(exchange *ex) {
        if (!ex->params.database_is_hint || !writers_may_stall(ex))
                return false;
        rq_list_remove(&ex->waiting);
        database_confirm(ex, on_name_checked);
        return true;
}

/* Nothing was done. If the number was only a hint, the name may belong to a newer database. */
static void on_no_database(exchange *ex) {
        database_forget(ex->gw, ex->params.database);
        if (!ex->params.database_is_hint || ex->state != EX_SENT) {
                finish_with(ex, FAILED_REFUSED, FAILED_NO_DATABASE, "");
                return;
        }
        ex->op->trip.link_lost = false;
        writers_end(ex->gw, ex->params.database, &ex->op->interactive.id, WRITER_ENDED);
        write_locks_look_soon(ex->gw);
        database_confirm(ex, on_name_checked);
}

/* Nothing was done. The request is checked against the newer catalog, and then denied or sent again. */
static void on_stale_rights(exchange *ex) {
        if (ex->identity == NULL || ex->state != EX_SENT || ++ex->op->trip.stale_count > STALE_RIGHTS_MAX) {
                finish_with(ex, FAILED_REFUSED, FAILED_STALE_RIGHTS, "");
                return;
        }
        ex->op->trip.link_lost = false;
        begin_anew(ex);
        write_locks_look_soon(ex->gw);
        access_refresh(ex, false, on_users_read);
}

/* --- outcomes --------------------------------------------------------------- */

/* The store logs such a write too, but an entry doesn't name a user of the -auth file. */
static void log_if_too_large(exchange *ex, const result_header *result) {
        const error_code error = result->status.error;
        if (!result->last || ex->identity != NULL || ex->user.size == 0 ||
            (error != ERROR_WRITE_TOO_LARGE && error != ERROR_WRITE_SKIPPED && error != ERROR_DISK_FULL))
                return;
        const char *name = ex->database_name.text[0] != '\0' ? ex->database_name.text : DEFAULT_DATABASE_NAME;
        char text[512];
        rq_log_fields fields;
        rq_log_fields_begin(&fields, error == ERROR_WRITE_TOO_LARGE ? RQ_MSG_WRITE_TOO_LARGE : RQ_MSG_ENTRY_OBSTACLE);
        rq_log_fields_number(&fields, RQ_FIELD_INDEX, result->index);
        rq_log_fields_text(&fields, RQ_FIELD_DATABASE, rq_bytes_text(name));
        rq_log_fields_text(&fields, RQ_FIELD_USER, rq_buf_bytes(&ex->user));
        (void) snprintf(text, sizeof text, "A write has failed with %s (database \"%s\", user \"%.*s\")",
                        error_code_name(error), name, (int) ex->user.size, (const char *) ex->user.data);
        gateway_log_fields(ex->gw, fields.list, text);
}

void backend_on_result(exchange *ex, const result_header *result, rq_bytes piece) {
        writers_end_write(ex);
        size_trials_leave(ex);
        if (result->status.error == ERROR_NO_DATABASE && !ex->op->of_catalog &&
            result->status.request_error == ERROR_GONE) {
                ex->params.database_is_hint = false; /* its database took it, and was purged: never repeat it */
                on_no_database(ex);
                return;
        }
        if (result->status.request_error == ERROR_NO_DATABASE && !ex->op->of_catalog) {
                on_no_database(ex);
                return;
        }
        if (result->status.request_error == ERROR_STALE_RIGHTS && ex->op->send == NULL) { /* a load is aborted */
                on_stale_rights(ex);
                return;
        }
        if (result->status.error != ERROR_NONE) {
                tally_failure(ex, result->status.error);
                log_if_too_large(ex, result);
                if (ex->identity != NULL)
                        audit_denied_statements(ex, piece);
        }
        if (idempotency_is_refusal(result->status.request_error)) {
                ex->op->failed_for = FAILED_TIMEOUT;
                ex->op->failed_how = FAILED_REFUSED;
                finish_failed(ex, idempotency_refusal(result->status.request_error));
                return;
        }
        if (backend_deliver(ex, result, piece) < 0)
                finish_with(ex, FAILED_REFUSED, FAILED_OVERLOADED, "");
}

/* Sends a request to the log that its first words had made a read. The store has seen that it holds
 * a write, and has run nothing of it. */
static void move_to_log(exchange *ex) {
        ex->gw->metrics.gateway.reads_moved_to_log++;
        ex->op->trip.tried_log = true;
        ex->op->way = WAY_PROPOSE;
        exchange_renew_id(ex);
        backend_start(ex);
}

/* Whether a request was refused only because a service is restarting. Nothing has happened, and the
 * next process takes it: the request waits for that one's link, as if it had come a moment later. */
static bool can_wait_for_restart(const exchange *ex, const failure *f) {
        return f->outcome == FAILED_REFUSED && f->reason == FAILED_STOPPING && !operation_is_own(ex) &&
               ex->state == EX_SENT && !ex->gw->stopping;
}

static void wait_for_restart(exchange *ex) {
        begin_anew(ex);
        wait_for_link(ex, exchange_time_left_us(ex));
}

static void on_tried(exchange *ex, const failure *refusal) {
        if (refusal != NULL) {
                backend_on_failed(ex, refusal);
                return;
        }
        ex->op->trip.passed_trial = true;
        ex->op->trip.link_lost = false;
        try_send(ex);
}

void backend_start_tried(exchange *ex, operation_done *done) {
        ex->op->way = WAY_PROPOSE;
        ex->op->done = done;
        size_trials_enter(ex, on_tried);
}

/* Whether consensus has refused statements for their first words. */
static bool needs_trial(const exchange *ex, const failure *f) {
        return f->reason == FAILED_DATABASE_FULL && f->outcome == FAILED_REFUSED && operation_is_write(ex) &&
               !operation_is_own(ex) && !ex->op->trip.passed_trial && ex->state == EX_SENT;
}

void backend_on_failed(exchange *ex, const failure *f) {
        if (needs_trial(ex, f)) {
                begin_anew(ex);
                write_locks_look_soon(ex->gw); /* it is no longer in progress */
                size_trials_enter(ex, on_tried);
                return;
        }
        if (can_wait_for_restart(ex, f)) {
                wait_for_restart(ex);
                return;
        }
        if (f->reason == FAILED_NO_DATABASE && f->outcome == FAILED_REFUSED) {
                on_no_database(ex);
                return;
        }
        if (f->reason == FAILED_STALE_RIGHTS && f->outcome == FAILED_REFUSED) {
                on_stale_rights(ex);
                return;
        }
        if (f->reason == FAILED_NEEDS_LOG && !operation_is_own(ex) && ex->op->interactive.step == STEP_NONE &&
            ex->op->request_mode && !operation_is_write(ex) && !ex->op->trip.tried_log && ex->state == EX_SENT) {
                move_to_log(ex);
                return;
        }
        if (f->reason == FAILED_NEEDS_LOCK && ex->op->interactive.lock == STEP_OFFERS_LOCK && ex->state == EX_SENT) {
                writers_run_locked(ex);
                return;
        }
        failure whole = *f;
        whole.write = operation_is_write(ex);
        whole.database = ex->database_name.text[0] != '\0' ? ex->database_name.text : NULL;
        whole.typed = ex->op->typed || ex->params.typed;
        if (f->reason == FAILED_NO_LEADER || f->reason == FAILED_NOT_LEADER) {
                ex->gw->metrics.http.leader_not_found++;
                if (!whole.write && backend_may_be_stale(ex)) /* without a leader, the bound can't be met */
                        whole.reason = FAILED_STALE;
        }

        failure_answer answer;
        ex->op->failed_for = whole.reason;
        ex->op->failed_how = whole.outcome;
        ex->op->done_index = whole.index;
        if (ex->gw->node.left_behind[0] != '\0')
                whole.no_leader = ex->gw->node.left_behind;
        failure_answer_of(&whole, &answer);
        if (ex->identity != NULL && answer.error == ERROR_SQLITE_AUTH)
                audit_denial(ex, rq_bytes_text(answer.text));
        finish_failed(ex, &answer);
}

/* --- links ------------------------------------------------------------------ */

static void send_waiting(gateway *gw) {
        rq_list again;
        rq_list_init(&again);
        exchange_move_all(&gw->waiting, &again);
        while (!rq_list_empty(&again)) {
                exchange *ex = RQ_LIST_ENTRY(again.next, exchange, waiting);
                rq_list_remove(&ex->waiting);
                try_send(ex);
        }
}

/* --- writes whose link to consensus broke (docs/internals/log.md#lost-links) ---------------- */

/* The answer of a strong read has come. Writes from before its break of the link have their answers
 * by now, or never were in the log. */
static void on_barrier_passed(exchange *barrier, unsigned status, rq_bytes result) {
        gateway *gw = barrier->gw;
        uint64_t breaks = barrier->op->trip.lost_at;
        exchange *ex;
        (void) result;
        exchange_free(barrier);
        if (status != 200) { /* the writes wait on, for another barrier or their deadline */
                gw->barriers = 0;
                return;
        }
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;) {
                if (ex->state != EX_SENT || !ex->op->trip.link_lost || ex->op->trip.lost_at > breaks ||
                    !ex->op->trip.proposed_here)
                        continue;
                if (ex->op->trip.store_lost)
                        finish_with(ex, FAILED_UNKNOWN, FAILED_OTHER, "rq-consensus and rq-store were restarted");
                else
                        finish_with(ex, FAILED_REFUSED, FAILED_OTHER,
                                    "rq-consensus was restarted before the request was logged, try again");
        }
}

static void send_barrier(gateway *gw) {
        exchange *ex, *barrier;
        bool wanted = false;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;)
                wanted |= ex->state == EX_SENT && ex->op->trip.link_lost && ex->op->trip.proposed_here &&
                          ex->op->trip.lost_at > gw->barriers;
        if (!wanted || gw->node.role != ROLE_LEADER ||
            (barrier = exchange_open_internal(gw, LOST_LINK_WAIT_MS * UINT64_C(1000))) == NULL)
                return;
        gw->barriers = barrier->op->trip.lost_at = gw->breaks;
        barrier->op->is_barrier = true;
        backend_start_internal(barrier, WAY_READ, READ_STRONG, "SELECT 1", on_barrier_passed);
}

void backend_consensus_ready(gateway *gw) {
        send_barrier(gw);
        send_waiting(gw);
}
void backend_store_up(gateway *gw) { send_waiting(gw); }
void backend_restored(gateway *gw) { send_waiting(gw); }

void backend_consensus_stops(gateway *gw, uint64_t taken) {
        const failure f = { .outcome = FAILED_REFUSED,
                            .reason = FAILED_STOPPING,
                            .text = rq_bytes_text("the node is stopping") };
        exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;)
                if (ex->state == EX_SENT && !ex->op->trip.link_lost && ex->op->send == NULL &&
                    ex->op->trip.sent_as > taken)
                        backend_on_failed(ex, &f);
}

void backend_consensus_down(gateway *gw) {
        exchange *ex;
        gw->breaks++;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;) {
                if (ex->state != EX_SENT)
                        continue;
                if (ex->op->way == WAY_READ && !ex->op->trip.past_consensus) {
                        send_read_again(ex);
                } else if (operation_is_write(ex) && !ex->op->trip.link_lost && !backend_has_part(ex)) {
                        /* The write may have been logged: its result may still come from the store. */
                        uint64_t left_us = exchange_time_left_us(ex), limit_us = LOST_LINK_WAIT_MS * 1000;
                        ex->op->trip.link_lost = true;
                        ex->op->trip.lost_at = gw->breaks;
                        exchange_set_deadline(ex, left_us < limit_us ? left_us : limit_us);
                }
        }
}

/* Writes wait on: the store keeps their results, or consensus tells that they are lost. But if a part of a result has
 * come, the write is done, and nobody tells the rest. */
void backend_store_down(gateway *gw) {
        gw->store_gone_us = now_us();
        write_locks_on_store_gone(gw);
        exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;) {
                if (ex->state == EX_STREAMING)
                        finish_with(ex, FAILED_REFUSED, FAILED_STORE_FAILED, "rq-store is gone, an answer was cut");
                else if (ex->state == EX_SENT && !operation_is_write(ex))
                        send_read_again(ex);
                else if (ex->state == EX_SENT && backend_has_part(ex))
                        backend_end_with_part(ex);
                else if (ex->state == EX_SENT)
                        ex->op->trip.store_lost = true;
        }
}

/* --- nobody waits, or not any longer ---------------------------------------- */

void backend_on_gone(exchange *ex) {
        gateway *gw = ex->gw;
        if (ex->state == EX_SENT || ex->state == EX_STREAMING) {
                gw->metrics.gateway.reads_cancelled += !operation_is_write(ex);
                backend_cancel(gw, ex->id);
        }
        exchange_free(ex);
}

bool backend_end(exchange *ex, const failure_answer *why) {
        const bool sent = ex->state == EX_SENT || ex->state == EX_STREAMING;
        const bool is_held_back = ex->op->kind == EXCHANGE_CALL ? ex->state == EX_HELD
                                                                : write_lock_delays(ex) && ex->go_on == try_send;
        if (is_held_back)
                exchange_end_wait(ex);
        else if (ex->state == EX_STREAMING || (sent && !operation_is_write(ex)))
                backend_cancel(ex->gw, ex->id);
        else if (ex->state != EX_WAITING)
                return false;
        if (why->status == 403)
                audit_denial(ex, rq_bytes_text(why->text));
        if (sent && changes_branch(ex)) {
                finish_with(ex, FAILED_UNKNOWN, FAILED_ENDED, why->text);
                return true;
        }
        ex->op->failed_for = why->error == ERROR_NO_DATABASE ? FAILED_NO_DATABASE : FAILED_ENDED;
        ex->op->failed_how = FAILED_REFUSED;
        finish_failed(ex, why);
        return true;
}

void backend_doubt_database(exchange *ex) {
        if (ex->state != EX_SENT || operation_is_write(ex) || ex->op->of_catalog)
                return;
        backend_cancel(ex->gw, ex->id);
        begin_anew(ex);
        on_no_database(ex);
}

/* The gateway doesn't know which tables a response has, so any loss in its database cuts it. A read that has not begun
 * to respond is left to the store, which compares its rights at the read's position. */
void backend_recheck(exchange *ex) {
        if (ex->state != EX_STREAMING || operation_is_write(ex) || is_private_write(ex) || ex->rights == NULL ||
            ex->rights->narrowed_index <= ex->op->trip.rights_index)
                return;
        const failure_answer refusal = permit_deny(
                ex->identity, "a privilege in the database %s that this response needed", ex->rights->name.text);
        (void) backend_end(ex, &refusal);
}

static void on_deadline(exchange *ex) {
        gateway *gw = ex->gw;
        char text[QUOTA_REFUSAL_BYTES];
        if (ex->state == EX_STREAMING && ex->conn != NULL && http_conn_queued(ex->conn) > 0) {
                /* The client is what is slow: its connection has a limit of its own. */
                exchange_set_deadline(ex, TIMEOUT_DEFAULT_S * UINT64_C(1000000));
                return;
        }
        gw->metrics.gateway.deadlines_passed++;
        switch (ex->state) {
        case EX_WAITING:
                finish_with(ex, FAILED_REFUSED, FAILED_STORE_FAILED, backend_why_unlinked(ex));
                return;
        case EX_SENT:
                backend_cancel(gw, ex->id);
                if (operation_is_write(ex) && backend_has_part(ex)) {
                        backend_end_with_part(ex);
                        return;
                }
                finish_with(ex, FAILED_UNKNOWN, FAILED_TIMEOUT,
                            ex->op->trip.link_lost ? "rq-consensus was restarted" : share_timeout(ex, text));
                return;
        case EX_STREAMING:
                backend_cancel(gw, ex->id);
                finish_with(ex, FAILED_REFUSED, FAILED_TIMEOUT, "");
                return;
        case EX_RECEIVING:
        case EX_HELD:
                break;
        }
}

/* A database's time is that of its clients' work, including queued writes and loads. A mirror mostly waits. */
static bool takes_database_time(const exchange *ex) {
        const operation *op = ex->op;
        if (op->trip.first_sent_us == 0 || op->of_catalog || op->waits_for_news)
                return false;
        return op->kind == EXCHANGE_ANSWERS ? ex->tally.requests > 0 : op->kind != EXCHANGE_OWN || op->send != NULL;
}

static void on_exchange_end(exchange *ex) {
        if (takes_database_time(ex)) {
                ex->tally.ns = (now_us() - ex->op->trip.first_sent_us) * 1000;
                ex->tally.writes |= operation_is_write(ex);
        }
        tally_settle(ex);
        writers_end_write(ex);
        size_trials_leave(ex);
        operation_reset(ex->op);
        write_locks_look_soon(ex->gw);
}

const exchange_hooks backend_exchange_hooks = { .operation_bytes = sizeof(operation), .reset = on_exchange_end,
                                                .destroy = operation_destroy, .on_deadline = on_deadline };
