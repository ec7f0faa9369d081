#include "hrana/pipeline_answers.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "cluster/database_names.h"
#include "hrana/before_hrana.h"
#include "hrana/pipeline.h"
#include "hrana/results.h"
#include "hrana/sequel.h"
#include "request/endpoint.h"
#include "request/reasons.h"
#include "session_notes.h"

void hrana_refuse(exchange *ex, unsigned status, const char *text, const char *code, error_code exact) {
        RQ_CLEANUP(rq_buf_done) rq_buf error = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        const hrana_exchange own = *(const hrana_exchange *) exchange_own(ex);
        const hrana_encoding encoding = own.encoding;
        char report[SOCKET_REPORT_LINE_BYTES];
        const http_head head = { .status = status, .error = exact,
                                 .content_type = hrana_content_type(encoding),
                                 .retry_after_s = status == 503 ? 1 : 0,
                                 .fields = own.pipeline != NULL ? socket_report_line(own.pipeline->report, report)
                                                                : NULL };
        if (own.before_hrana)
                (void) before_hrana_refusal(&document, text);
        else if (hrana_error_append_text(&error, rq_bytes_text(text), code, exact) >= 0) /* else only the status */
                (void) hrana_put_error(&document, encoding, rq_buf_bytes(&error));
        api_respond(ex, &head, rq_buf_bytes(&document), (rq_bytes) {0});
}

void hrana_refuse_busy(exchange *ex) {
        const pipeline *p = pipeline_of(ex);
        hrana_refuse(ex, 503, "too many requests are under way, nothing was done, try again", "SQLITE_BUSY",
                     p != NULL && p->again ? ERROR_OUTCOME_UNKNOWN : ERROR_OVERLOADED);
}

void hrana_refuse_invalid(exchange *ex, const char *text) {
        hrana_refuse(ex, 400, text, PROTOCOL_ERROR, ERROR_INVALID_REQUEST);
}

/* The code for libSQL's clients, if the outcome is known. */
static const char *code_of_status(unsigned status) {
        if (status == 504)
                return "SQLITE_INTERRUPT";
        return status == 503 ? "SQLITE_BUSY" : status == 401 || status == 403 ? "SQLITE_AUTH" : "SQLITE_ERROR";
}

void hrana_refuse_stopped(exchange *ex, unsigned status, const char *text, error_code error) {
        const bool is_unknown = status != 503 && error_code_effect(error) == EFFECT_UNKNOWN;
        hrana_refuse(ex, status, text, is_unknown ? "OUTCOME_UNKNOWN" : code_of_status(status), error);
}

void hrana_refuse_failed(exchange *ex, const failure_answer *refusal) {
        hrana_refuse(ex, refusal->status, refusal->text, code_of_status(refusal->status), refusal->error);
}

typedef struct stream_name {
        char room[HRANA_BATON_BYTES];
        const char *baton;       /* NULL: the stream is closed */
        const char *base_url;    /* NULL: its next request may go where this one went */
} stream_name;

/* Keeps the stream for the client's next request, which is to come to this node if there is something to remember. */
static rq_err keep_stream(exchange *ex, pipeline *p, stream_name *ret_name) {
        const char *url = ex->gw->config->self_url;
        const bool is_named = p->run.lock.named != NULL; /* base_url would lead the client out of the session */
        const bool is_bound = !p->closed && !is_named && !hrana_stream_is_idle(&p->stream);
        if (p->is_of_socket)
                p->report.sequels = hrana_sequels_of(&p->run);
        if (is_named && !p->closed && named_suspend_stream(&p->run.lock, &p->stream.session) < 0)
                return RQ_ENOMEM;
        ret_name->baton = p->closed ? NULL : ret_name->room;
        ret_name->base_url = is_bound && url[0] != '\0' ? url : NULL;
        if (ret_name->base_url != NULL && ex->params.database_name.size > 0) {
                if (exchange_put_base_url(ex, &p->base_url) < 0 || rq_buf_append(&p->base_url, "", 1) < 0)
                        return RQ_ENOMEM;
                ret_name->base_url = (const char *) p->base_url.data;
        }
        return p->closed ? RQ_OK : hrana_streams_keep(ex, &p->stream, ret_name->room);
}

enum { TTL_LINE_BYTES = sizeof CREDENTIALS_TTL_HEADER + 24 };

static const char *ttl_line(const identity *who, char line[static TTL_LINE_BYTES]) {
        const uint64_t now_us = node_date_us(who->all->clock_start_us);
        if (who->expires_us == 0)
                return CREDENTIALS_TTL_HEADER ": unlimited\r\n";
        (void) snprintf(line, TTL_LINE_BYTES, CREDENTIALS_TTL_HEADER ": %llu\r\n",
                        (unsigned long long) (who->expires_us > now_us ? who->expires_us - now_us : 0));
        return line;
}

void pipeline_convert(exchange *ex, converter *convert, void (*done)(void *ex, rq_err r)) {
        pipeline *p = pipeline_of(ex);
        const hrana_outcome how = { .encoding = p->in.body.encoding, .request = p->request, .failed = p->run.failed };
        conversion_run(ex, &(conversion) { .convert = convert, .how = &how, .how_bytes = sizeof how,
                                           .in = &p->run.answer, .out = &p->results, .done = done, .arg = ex });
}

/* Whether a statement has met damage, and the whole request can go to another node: it has left nothing behind. */
static bool has_only_met_damage(exchange *ex) {
        const pipeline *p = pipeline_of(ex);
        if (ex->op->outcome.reason != FAILED_DATABASE_DAMAGED || p->run.has_written || p->is_of_socket ||
            p->run.lock.named != NULL || ex->params.has_branch)
                return false;
        return p->closed ||
               (hrana_stream_is_idle(&p->stream) && !session_has_temporary(rq_bytes_text(p->stream.session.state)));
}

/* Sends the results. r: of putting them together. */
static void answer(void *arg, rq_err r) {
        exchange *ex = arg;
        pipeline *p = pipeline_of(ex);
        char token[OPERATION_TOKEN_BYTES], report[SOCKET_REPORT_LINE_BYTES], ttl[TTL_LINE_BYTES],
             both[sizeof token + sizeof report + sizeof ttl];
        http_head head = { .status = 200,
                           .content_type = hrana_content_type(p->in.body.encoding),
                           .served_by = true,
                           .fields = operation_token(ex, ex->op->outcome.index, token) };
        if (p->report.sequels != 0 || (p->in.is_empty && ex->identity != NULL)) {
                (void) snprintf(both, sizeof both, "%s%s", head.fields != NULL ? head.fields : "",
                                p->report.sequels != 0 ? socket_report_line(p->report, report)
                                                       : ttl_line(ex->identity, ttl));
                head.fields = both;
        }
        if (ex->op->outcome.reason == FAILED_NO_DATABASE && ex->op->outcome.index == 0) { /* no call has an effect */
                hrana_refuse(ex, 404, FAILURE_DROPPED_TEXT, "SQLITE_ERROR", ERROR_NO_DATABASE);
                return;
        }
        if (has_only_met_damage(ex)) {
                failure_answer refusal;
                failure_answer_of_damage(ex->database_name.text, &refusal);
                hrana_refuse_failed(ex, &refusal);
                return;
        }
        if (r < 0 || p->run.work.no_memory) {
                hrana_refuse(ex, 500,
                             r == RQ_EPROTO ? "rq-store is of another version: what the requests did is not known"
                                            : "out of memory: what the requests did is not known",
                             "OUTCOME_UNKNOWN", ERROR_OUTCOME_UNKNOWN);
                return;
        }
        reason_add(ex->conn, p->run.work.reason);
        api_respond_take(ex, &head, &p->results);
}

static void answer_results(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        stream_name name;
        rq_err r = p->err;
        if (r >= 0)
                r = keep_stream(ex, p, &name);
        if (r >= 0)
                r = hrana_put_end(&p->results, p->in.body.encoding, name.baton, name.base_url);
        answer(ex, r);
}

static rq_err put_entries(rq_buf *out, rq_bytes lines, const void *how) {
        return hrana_put_entries(out, ((const hrana_outcome *) how)->encoding, lines);
}

static void answer_entries(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        stream_name name;
        rq_err r = keep_stream(ex, p, &name);
        if (r >= 0)
                r = hrana_put_cursor(&p->results, p->in.body.encoding, name.baton, name.base_url);
        if (r >= 0)
                pipeline_convert(ex, put_entries, answer);
        else
                answer(ex, r);
}

static void on_baton_checked(exchange *ex, const failure_answer *refusal) {
        if (refusal != NULL)
                hrana_refuse_failed(ex, refusal);
        else if (pipeline_of(ex)->in.form == FORM_CURSOR)
                answer_entries(ex);
        else
                answer_results(ex);
}

/* A baton names its database. The request's first call has confirmed the number, unless there was none, as for a lone
 * BEGIN. */
static void answer_stream(exchange *ex) {
        if (pipeline_of(ex)->closed)
                answer_results(ex);
        else
                database_check_hint(ex, on_baton_checked);
}

static rq_err put_single(rq_buf *out, rq_bytes result, const void *how) {
        (void) how;
        rq_err r = rq_buf_append_text(out, "{\"result\":");
        if (r >= 0)
                r = rq_buf_append_bytes(out, result);
        return r < 0 ? r : rq_buf_append_text(out, "}");
}

/* Hrana 1: a single request, which has a stream of its own. */
static void answer_single(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        hrana_run *run = &p->run;
        if (!run->failed || run->work.no_memory) {
                pipeline_convert(ex, put_single, answer);
                return;
        }
        RQ_CLEANUP(rq_buf_done) rq_buf error = RQ_TAKE(run->answer, (rq_buf) {0});
        const http_head head = { .status = run->refusal != 0 ? run->refusal : 400, .error = run->error,
                                 .content_type = hrana_content_type(HRANA_JSON),
                                 .retry_after_s = run->refusal == 503 ? 1 : 0 };
        reason_add(ex->conn, run->work.reason);
        api_respond(ex, &head, rq_buf_bytes(&error), (rq_bytes) {0});
}

static rq_err put_statements(rq_buf *out, rq_bytes entries, const void *how) {
        return before_hrana_answer(out, entries, &((const hrana_outcome *) how)->request);
}

/* POST /, from before Hrana. */
static void answer_statements(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        const hrana_run *run = &p->run;
        if (phase_is_active(p->stream.session.phase))
                hrana_refuse(ex, 400,
                             "a transaction ends with its request, and nothing of this one was kept: send COMMIT with "
                             "the other statements",
                             PROTOCOL_ERROR, run->has_written ? ERROR_OUTCOME_UNKNOWN : ERROR_INVALID_REQUEST);
        else
                pipeline_convert(ex, put_statements, answer);
}

void pipeline_answer(exchange *ex) {
        const pipeline *p = pipeline_of(ex);
        const hrana_stop *stop = &p->run.stop;
        if (stop->status != 0)
                hrana_refuse_stopped(ex, stop->status,
                                     stop->text.size > 0 ? (const char *) stop->text.data : "out of memory",
                                     stop->error);
        else if (p->in.form == FORM_SINGLE)
                answer_single(ex);
        else if (p->in.form == FORM_STATEMENTS)
                answer_statements(ex);
        else
                answer_stream(ex);
}
