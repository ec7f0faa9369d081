/* Accepts a request into its queue. Until it has free space, a leader and its trial, the request is parked. */
#include "cluster/queue_private.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/access_refresh.h"
#include "cluster/backend.h"
#include "cluster/backend_messages.h"
#include "cluster/database_names.h"
#include "cluster/leader_wait.h"
#include "cluster/size_trials.h"
#include "messages/statement.h"
#include "request/answers.h"
#include "request/audit.h"
#include "request/permit.h"
#include "request/shares.h"
#include "request/tally.h"
#include "size_limit.h"

/* --- refusals ----------------------------------------------------------------------------------------------------- */

/* An empty queue accepts a request of any size. */
static bool fits_share(const exchange *ex) {
        const quota *share = &ex->gw->quotas[RESOURCE_QUEUED_BYTES];
        const size_t bytes = ex->op->request.statements.size;
        return quota_allows(share, ex->params.database, bytes < share->limit ? bytes : share->limit);
}

static void refuse_as_full(exchange *ex) {
        ex->gw->metrics.queue.refused++;
        if (fits_share(ex)) {
                api_refuse_for_now(ex, ERROR_OVERLOADED, resource_table[RESOURCE_QUEUED_BYTES].refusal);
                return;
        }
        ex->gw->quotas[RESOURCE_QUEUED_BYTES].refusals++;
        share_refuse(ex, RESOURCE_QUEUED_BYTES);
}

static void refuse_without_leader(exchange *ex) {
        ex->gw->metrics.http.queued_executions_no_leader++;
        api_refuse_no_leader(ex, 503);
}

/* --- parking ------------------------------------------------------------------------------------------------------ */

static void on_parked_deadline(exchange *ex) {
        if (!ex->params.noleader && !leader_is_known(ex->gw))
                refuse_without_leader(ex);
        else if (ex->facts.is_above_limit)
                api_refuse_for_now(ex, ERROR_TIMEOUT, "nothing was done, try again: " TRIAL_UNFINISHED_TEXT);
        else
                refuse_as_full(ex);
}

static const exchange_wait parked = { .on_deadline = on_parked_deadline };

static void park(queue_state *q, exchange *ex, uint64_t until_us) {
        gateway *gw = ex->gw;
        const uint64_t now_us = rq_clock_mono_us();
        if (until_us > ex->deadline_us)
                until_us = ex->deadline_us;
        gw->metrics.queue.parked++;
        if (ex->op->passed_trial)
                rq_list_append(q->parked.next, &ex->waiting); /* first, before the next trial */
        else
                rq_list_append(&q->parked, &ex->waiting);
        exchange_hold(ex, &parked, until_us > now_us ? until_us - now_us : 0);
}

void queue_extend_parked(queue_state *q) {
        for (rq_list *at = q->parked.next; at != &q->parked; at = at->next) {
                exchange *ex = RQ_LIST_ENTRY(at, exchange, waiting);
                exchange_set_deadline(ex, exchange_time_left_us(ex));
        }
}

static void on_tried(exchange *ex, const failure *refusal) {
        queue_state *q = queue_find(ex->gw, ex->params.database);
        size_trials_leave(ex);
        ex->facts.is_above_limit = false;
        if (refusal == NULL)
                park(q, ex, ex->deadline_us);
        else
                backend_fail(ex, refusal);
        queue_run(q);
}

bool queue_has_trial(const queue_state *q) {
        const exchange *ex = exchange_find(&q->gw->exchanges, q->tried_id);
        return ex != NULL && ex->op->trial != NULL;
}

/* --- admission ---------------------------------------------------------------------------------------------------- */

/* Only the log knows whether a key was used for another write. Attempt 1 promises a new key. */
static bool may_reuse_key(const exchange *ex) {
        return http_conn_request(ex->conn)->idempotency_key.size > 0 && ex->key.attempt != 1;
}

static rq_err admit(queue_state *q, exchange *ex) {
        gateway *gw = ex->gw;
        const rq_bytes key = http_conn_request(ex->conn)->idempotency_key;
        RQ_CLEANUP(rq_buf_done) rq_buf own_key = {0};
        queued_write *w;
        if (ex->facts.is_above_limit) {
                q->tried_id = ex->id;
                size_trials_enter(ex, on_tried);
                return RQ_OK;
        }
        if (key.size > 0 && !gw->node.known) {
                api_refuse_for_now(ex, ERROR_UNAVAILABLE, "nothing was done, try again: the node is starting");
                return RQ_OK;
        }
        /* In the queue it would delay all later writes until the last member is upgraded. */
        if (key.size > 0 && gw->node.feature_level < KEYS_LEVEL) {
                api_refuse_for_now(ex, ERROR_UPGRADE_PENDING,
                                   "all members must run version 0.2 before a queued write can have an "
                                   "Idempotency-Key, nothing was done");
                return RQ_OK;
        }
        failure_answer refusal; /* it may have been parked */
        if (permit_is_revocable(ex) && !permit_check(ex, rq_clock_mono_us(), &refusal)) {
                api_refuse_failed(ex, &refusal);
                return RQ_OK;
        }
        rq_err r = rq_buf_append_bytes(&own_key, key);
        if (r >= 0)
                r = write_queue_add(&q->writes, &operation_prepare(ex)->statements, ex->op->request.statement_count,
                                    params_scope(&ex->params), rq_clock_mono_us(), &w);
        if (r < 0)
                return r;
        /* The next trial waits for it, or a client that has not asked to wait. */
        if (ex->op->passed_trial || (ex->params.wait && !params_has(&ex->params, PARAM_WAIT)))
                write_queue_flush(&q->writes);
        w->key = RQ_TAKE(own_key, (rq_buf) {0});
        w->keep_s = w->key.size > 0 ? params_key_seconds(&ex->params) : 0;
        w->use = w->key.size > 0 ? ex->key.use : (key_use) { .user = backend_file_user(ex) };
        w->is_unchecked = ex->is_unchecked && access_refresh_doubts_off(gw);
        if (ex->identity != NULL) {
                w->identity = identity_ref(ex->identity);
                w->rights = ex->rights;
                w->rights->holders++;
                if (ex->identity->is_audited)
                        audit_statements(ex, rq_buf_bytes(&w->statements), STEP_NONE);
        }
        gw->metrics.queue.objects_rx += ex->op->request.statement_count > 0; /* a mark is none */
        gw->metrics.http.queued_executions_num_stmts_rx += ex->op->request.statement_count;
        queue_acknowledge(ex, w);
        return RQ_OK;
}

/* A trial must see all earlier writes of the queue. */
static bool has_space_for(const queue_state *q, const exchange *ex) {
        if (ex->facts.is_above_limit)
                return write_queue_empty(&q->writes) && !queue_has_trial(q);
        return ex->op->request.statement_count == 0 ||
               (write_queue_has_room(&q->writes, ex->op->request.statements.size) && fits_share(ex));
}

static void update_share(queue_state *q) {
        quota_charge(&q->gw->quotas[RESOURCE_QUEUED_BYTES], &q->memory, q->database, q->writes.bytes);
}

void queue_admit_parked(queue_state *q) {
        gateway *gw = q->gw;
        for (update_share(q); !rq_list_empty(&q->parked); update_share(q)) {
                exchange *ex = RQ_LIST_ENTRY(q->parked.next, exchange, waiting);
                if (!has_space_for(q, ex) || (!ex->params.noleader && !leader_is_known(gw)))
                        return;
                rq_list_remove(&ex->waiting);
                if (admit(q, ex) < 0)
                        refuse_as_full(ex);
        }
}

/* Consensus exempts queued writes from the size limit, because they are already acknowledged. */
static bool may_grow(rq_bytes statements) {
        rq_bytes sql;
        for (size_t next = 0; statements_next(statements, &next, &sql);)
                if (size_limit_refuses(sql))
                        return true;
        return false;
}

void queue_accept(exchange *ex) {
        gateway *gw = ex->gw;
        if (ex->identity != NULL && !ex->may_write) {
                const failure_answer refusal = permit_deny(
                        ex->identity, "a privilege to write (insert, update or delete) in the database %s",
                        ex->rights->name.text);
                audit_denial(ex, rq_bytes_text(refusal.text));
                api_refuse_failed(ex, &refusal);
                return;
        }
        if (database_is_read_only(ex) && ex->op->request.statement_count > 0) { /* the store exempts queued writes */
                api_refuse(ex, 409, ERROR_READ_ONLY, "nothing was done: " READ_ONLY_TEXT);
                return;
        }
        tally_write(ex);
        ex->facts.is_above_limit = ex->facts.is_above_limit && may_grow(rq_buf_bytes(&ex->op->request.statements));
        ex->params.transaction |= gw->config->queue_tx && ex->params.atomic;
        ex->params.wait |= may_reuse_key(ex); /* otherwise it could be acknowledged, and then refused */
        queue_state *q = queue_find_or_add(gw, ex->params.database);
        gw->metrics.http.queued_executions++;
        gw->metrics.http.queued_executions_wait += ex->params.wait;
        if (q == NULL) {
                refuse_as_full(ex);
                return;
        }
        if (gw->node.left_behind[0] != '\0') { /* it would wait for ever, and be lost with this process */
                refuse_without_leader(ex);
                return;
        }
        if (!ex->params.noleader && !leader_is_known(gw)) {
                if (rq_clock_mono_us() >= leader_expected_until_us(gw))
                        refuse_without_leader(ex);
                else
                        park(q, ex, leader_expected_until_us(gw));
                return;
        }
        /* A write that needs no leader doesn't queue after those that wait for one. */
        if (has_space_for(q, ex) && (rq_list_empty(&q->parked) || !leader_is_known(gw))) {
                if (admit(q, ex) < 0)
                        refuse_as_full(ex);
        } else {
                park(q, ex, ex->deadline_us);
        }
        queue_run(q);
}
