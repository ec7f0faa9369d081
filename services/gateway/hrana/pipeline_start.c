#include "hrana/pipeline_start.h"

#include "base/cleanup.h"
#include "cluster/idempotency.h"
#include "feature_levels.h"
#include "hrana/look_ahead.h"
#include "hrana/pipeline.h"
#include "hrana/pipeline_answers.h"
#include "kept_answer.h"
#include "request/answers.h"
#include "routing_hint.h"

static void answer_expired(exchange *ex) {
        hrana_refuse(ex, 404,
                     "this stream is not open here (any more): its transaction has ended, and was kept only if its "
                     "COMMIT was done. " ROUTING_HINT_WITH_URL ". A database also loses its oldest streams above its "
                     "share of kept_streams or stored_sql_bytes: close streams that are no longer used",
                     "STREAM_EXPIRED", ERROR_SESSION_EXPIRED);
}

static void answer_failed(exchange *ex, const call_result *result) {
        char text[FAILURE_TEXT_BYTES];
        hrana_refuse_stopped(ex, result->status, call_failure_text(result, text, sizeof text), result->fields.error);
}

static bool brings_its_texts(const hrana_request *request, void *stream) {
        const hrana_sql *sql = &request->statement.sql;
        if (request->kind == HRANA_STORE_SQL && sql->has_text && sql->has_id)
                (void) hrana_texts_store(&((hrana_stream *) stream)->texts, sql->id, sql->text);
        return !hrana_request_lacks_text(stream, request);
}

/* Without its SQL a statement would be reported as failed, although the first attempt may have committed it. */
static bool can_replay(const pipeline *p) {
        hrana_stream scratch = {0};
        const bool can = !p->lost_texts || hrana_input_visit(&p->in, brings_its_texts, &scratch);
        hrana_stream_end(&scratch);
        return can;
}

static bool may_resume(const pipeline *p) {
        return p->run.is_retried && hrana_baton_has_transaction(p->in.body.baton) &&
               json_tree_member(p->in.body.root, RELAYED_RESUME) != NULL;
}

/* The baton's transaction was not committed, and never will be. If an earlier attempt has written after its end, the
 * statements before that write are replayed as those of an open transaction. */
static void resume(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        session *s = &p->stream.session;
        if (!hrana_stream_begin_again(&p->stream, p->in.body.baton)) {
                p->run.lost = s->transaction;
                s->phase = hrana_memory_is_empty(&p->memory) ? PHASE_IN_DOUBT : PHASE_OPEN;
        }
        pipeline_run(ex);
}

static void on_known(void *arg, const call_result *result) {
        exchange *ex = arg;
        pipeline *p = pipeline_of(ex);
        if (result->status != 200) {
                answer_failed(ex, result);
                return;
        }
        const rq_err r = hrana_memory_learn(&p->memory, result->document);
        if (r != RQ_EEXIST && p->memory.other_request != 0)
                hrana_refuse(ex, 422, IDEMPOTENCY_REUSED_TEXT, "SQLITE_MISUSE", ERROR_INVALID_REQUEST);
        else if (r == RQ_EEXIST)
                hrana_refuse(ex, 409, KEPT_OF_OTHER_USER_TEXT, "SQLITE_AUTH", ERROR_KEY_OF_OTHER_USER);
        else if (r == RQ_ETOOBIG)
                hrana_refuse(ex, 409, KEPT_TOO_LARGE_TEXT, "RESULT_LOST", ERROR_RESULT_LOST);
        else if (r == RQ_ETIMEOUT)
                hrana_refuse(ex, 504, KEPT_LATE_TEXT, "OUTCOME_UNKNOWN", ERROR_DEADLINE_PASSED);
        else if (r < 0)
                hrana_refuse_busy(ex);
        else if (p->expired && may_resume(p) && can_replay(p))
                resume(ex);
        else if (p->expired && hrana_memory_is_empty(&p->memory))
                answer_expired(ex);
        else if (!can_replay(p))
                hrana_refuse(ex, 409,
                             "this request was received before under this Idempotency-Key, and its writes may be done, "
                             "but the SQL that its stream had stored is gone. Send it again with the same key and "
                             "baton, and with \"sql\" in place of each \"sql_id\"",
                             "OUTCOME_UNKNOWN", ERROR_OUTCOME_UNKNOWN);
        else
                pipeline_run(ex);
}

static void look_back(exchange *ex) {
        RQ_CLEANUP(rq_buf_done) rq_buf statements = {0};
        const rq_err r = hrana_memory_question(&pipeline_of(ex)->memory, ex->gw, &statements);
        const call c = { .kind = CALL_REQUEST, .may_be_read = true, .typed = true, .reads_records = true,
                         .statements = rq_buf_bytes(&statements) };
        if (r < 0)
                hrana_refuse_busy(ex);
        else
                session_call_start(ex, &c, on_known, ex);
}

static void on_asked(void *arg, const call_result *result) {
        exchange *ex = arg;
        pipeline *p = pipeline_of(ex);
        if (result->status != 200) {
                answer_failed(ex, result);
                return;
        }
        p->memory.told.size = 0;
        /* Without a COMMIT there may still be writes by themselves. */
        p->expired = result->fields.error == ERROR_NOT_COMMITTED;
        p->stream.session.phase = PHASE_OPEN; /* until the first write, whose result is known */
        look_back(ex);
}

/* The stream was taken by an earlier attempt, whose answer was lost. If that one hasn't committed the transaction yet,
 * it never will. */
static void ask_for_commit(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        call c = { .kind = CALL_REQUEST, .typed = true };
        if (hrana_memory_name(&p->memory, &c) < 0)
                hrana_refuse_busy(ex);
        else
                session_call_start(ex, &c, on_asked, ex);
}

static void find_earlier_writes(exchange *ex) {
        if (pipeline_of(ex)->is_open)
                look_back(ex);
        else
                ask_for_commit(ex);
}

static void on_fenced(void *arg, const call_result *result) {
        exchange *ex = arg;
        if (result->status != 200)
                answer_failed(ex, result);
        else if (result->fields.error != ERROR_NONE)
                hrana_refuse(ex, 503, "earlier attempts could not be fenced, and nothing was done: try again",
                             "SQLITE_BUSY", ERROR_UNAVAILABLE);
        else
                find_earlier_writes(ex);
}

/* After this entry no earlier attempt can write, so the records that are found then are complete. */
static void fence(exchange *ex) {
        call c = { .kind = CALL_REQUEST, .typed = true };
        if (hrana_memory_fence(&pipeline_of(ex)->memory, &c) < 0)
                hrana_refuse_busy(ex);
        else
                session_call_start(ex, &c, on_fenced, ex);
}

/* Whether no other attempt can have written anything. */
static bool has_nothing_to_find(pipeline *p, unsigned attempt) {
        if (!p->is_open || attempt == 0)
                return false;
        return attempt == 1 || pipeline_has(p, ALL_ONLY_READ);
}

void pipeline_start(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        const rq_bytes key = http_conn_request(ex->conn)->idempotency_key;
        const bool has_key = key.size > 0 && ex->may_write;
        if (key.size > HTTP_KEY_BYTES_MAX) {
                hrana_refuse_invalid(ex, API_KEY_TOO_LONG);
                return;
        }
        if (has_key && rq_buf_append_bytes(&p->memory.key, key) < 0) {
                hrana_refuse_busy(ex);
                return;
        }
        const unsigned attempt = key.size > 0 && p->run.lock.named == NULL ? ex->key.attempt : 0;
        if (has_key && attempt != 1)
                ex->key.use.request = hrana_input_fingerprint(&p->in);
        p->memory.use = ex->key.use;
        p->memory.for_0_3 = ex->gw->node.feature_level < SQL_RULES_0_4;
        p->memory.deadline_us = ex->key.has_deadline && !p->memory.for_0_3 ? ex->key.deadline_us : 0;
        p->memory.keeps_order = p->run.is_retried = attempt != 0 && !p->memory.for_0_3;
        p->run.memory = has_key ? &p->memory : NULL;
        bool is_open = hrana_streams_take(ex, p->in.body.baton, &p->stream);
        if (p->run.lock.named != NULL)
                named_resume_stream(&p->run.lock, &p->stream.session);
        if (has_key && p->stream.session.phase == PHASE_IN_DOUBT) { /* an earlier attempt may have left its answers */
                (void) session_fire(&p->stream.session, ON_RESET);
                is_open = false;
        }
        if (!is_open)
                p->run.work.session = &p->stream.session;
        p->lost_texts = !is_open && p->stream.texts.count == 0;
        p->memory.inherited = p->run.work.session->transaction;
        p->memory.ends_inherited = !is_open;
        p->is_open = is_open;
        if (!is_open && !has_key)
                answer_expired(ex);
        else if (!has_key && p->stream.session.phase == PHASE_IN_DOUBT && may_resume(p)) /* its user can't commit */
                resume(ex);
        else if (!has_key || has_nothing_to_find(p, attempt))
                pipeline_run(ex);
        else if (p->memory.deadline_us != 0)
                fence(ex);
        else
                find_earlier_writes(ex);
}
