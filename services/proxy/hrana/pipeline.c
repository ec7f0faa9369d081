#include "hrana/pipeline.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "core/header_lines.h"
#include "hrana/http_body.h"
#include "hrana/idle_transactions.h"
#include "hrana/node_request.h"
#include "hrana/node_response.h"
#include "hrana/protobuf_answer.h"
#include "hrana/results.h"
#include "hrana/stream_call.h"
#include "hrana/workspace.h"
#include "relay/exchange.h"

#define PROTOCOL_ERROR "HRANA_PROTO_ERROR"

enum { PLAN_BYTES_MAX = 16 * 1024 * 1024 }; /* more than the most requests that a body can have, unless they fail */

/* One request of the client. If the proxy responds to it itself, its error follows in the plan. */
typedef struct planned {
        uint8_t kind;
        bool is_sent;
        uint16_t error_size; /* 0: it has succeeded, or is sent */
} planned;

typedef struct pipeline {
        exchange ex;         /* the first member */
        hrana_proxy *hrana;
        http_conn *conn;
        hrana_encoding encoding;
        bool is_cursor;
        stream_scope scope;
        spool body;
        stream_position position;
        hrana_texts texts;
        bool had_texts;      /* the baton names stored SQL */
        bool texts_expired;  /* the baton names stored SQL that is gone */
        bool lacks_text;     /* a statement needs SQL that is not stored */
        bool is_closed;
        request_effect effect;
        rq_buf plan;
        quota_hold memory;   /* for all but the body */
        stream_call call;
} pipeline;

static rq_err charge(pipeline *p) {
        const size_t size = sizeof *p + scope_size(&p->scope) + kept_texts_size(&p->texts) + p->plan.size;
        return budget_take(&p->hrana->proxy->buffers.memory, &p->memory, p->scope.account, size) ? RQ_OK : RQ_EFULL;
}

static void free_pipeline(pipeline *p) {
        holding_release(&p->ex.holding);
        idle_transactions_add(p->hrana, &p->scope, &p->position);
        budget_release(&p->hrana->proxy->buffers.memory, &p->memory);
        stream_call_cancel(&p->call);
        scope_done(&p->scope);
        spool_done(&p->body);
        hrana_texts_done(&p->texts);
        rq_buf_done(&p->plan);
        free(p);
}

/* Each of the functions that respond also frees the pipeline. */

static http_conn *detach(pipeline *p) {
        http_conn_set_data(p->conn, NULL);
        return p->conn;
}

static void fail(pipeline *p, const stream_failure *failure) {
        RQ_CLEANUP(rq_buf_done) rq_buf error = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        const http_head head = { .status = failure->status, .error = failure->error,
                                 .content_type = hrana_content_type(p->encoding),
                                 .close = failure->error == ERROR_OVERLOADED,
                                 .retry_after_s = failure->status == 503 ? 1 : 0 };
        if (hrana_error_append_text(&error, rq_bytes_text(failure->text), failure->code, failure->error) < 0 ||
            hrana_put_error(&body, p->encoding, rq_buf_bytes(&error)) < 0)
                body.size = 0;
        http_answer(detach(p), &head, rq_buf_bytes(&body), (rq_bytes) {0});
        free_pipeline(p);
}

static void refuse_invalid(pipeline *p, const char *problem) {
        fail(p, &(stream_failure) { 400, ERROR_INVALID_REQUEST, PROTOCOL_ERROR, problem });
}

static void refuse_unbuffered(pipeline *p, rq_err r) {
        static const stream_failure too_large = {
                413, ERROR_REQUEST_TOO_LARGE, "SQLITE_TOOBIG",
                "the request exceeds 64 MiB as JSON with its stored SQL, or has too many values and members (at most "
                "4000000); send fewer at a time, or use /db/load for bulk data",
        };
        static const char no_memory[] = PIPELINE_NO_MEMORY_TEXT;
        char text[REFUSAL_BYTES];
        const stream_failure overloaded = {
                503, ERROR_OVERLOADED, "SQLITE_BUSY",
                r == RQ_EFULL ? scope_refusal(&p->scope, no_memory, &p->hrana->proxy->buffers.memory.quota, text)
                              : no_memory,
        };
        p->hrana->proxy->counters.refused++;
        fail(p, r == RQ_ETOOBIG ? &too_large : &overloaded);
}

static void refuse_expired(pipeline *p) {
        fail(p, &(stream_failure) { 404, ERROR_SESSION_EXPIRED, "STREAM_EXPIRED",
                                    "this baton was used or has expired, or belongs to other credentials, another "
                                    "URL or another rq-proxy process: open a new stream. A database also loses its "
                                    "oldest streams above its share of proxy_streams or proxy_stored_sql: close "
                                    "streams that are no longer used" });
}

/* --- responses -------------------------------------------------------------------------- */

/* Sends the node's status and header lines with a body in the client's encoding, which replaces the node's. */
static void respond(pipeline *p, const call_response *response, rq_buf *take_body) {
        RQ_CLEANUP(rq_buf_done) rq_buf fields = {0};
        call_response changed = *response;
        spool_adopt(changed.spool, take_body);
        if (p->encoding != HRANA_JSON) {
                const rq_err r = rq_buf_append_bytes(&fields, response->fields);
                header_remove(&fields, "content-type");
                if (r < 0 || rq_buf_printf(&fields, "Content-Type: %s\r\n", hrana_content_type(p->encoding)) < 0) {
                        fail(p, &stream_response_lost);
                        return;
                }
                changed.fields = rq_buf_bytes(&fields);
        }
        (void) exchange_respond(p->hrana->proxy, detach(p), &changed, spool_bytes(changed.spool), (rq_bytes) {0});
        free_pipeline(p);
}

static void respond_refusal(pipeline *p, const call_response *response) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        if (node_response_is_error(response->body) && hrana_put_error(&body, p->encoding, response->body) >= 0) {
                respond(p, response, &body);
                return;
        }
        (void) exchange_respond(p->hrana->proxy, detach(p), response, response->body, (rq_bytes) {0});
        free_pipeline(p);
}

/* Keeps the stream for the client's next request. *ret_baton: NULL if the stream is closed. */
static rq_err keep_stream(pipeline *p, char sealed[static BATON_SEALED_BYTES], const char **ret_baton) {
        hrana_proxy *h = p->hrana;
        const char *baton = p->position.baton;
        uint64_t name = 0;
        if (baton[0] == '\0' || (p->texts.count == 0 && baton_is_portable(baton))) {
                *ret_baton = baton[0] == '\0' ? NULL : baton;
                return RQ_OK;
        }
        const holder by = scope_holder(&p->scope, h->proxy);
        if (p->texts.count > 0 && kept_texts_put(&h->kept, &by, &p->texts, rq_clock_mono_us(), &name) < 0)
                return RQ_ENOMEM;
        baton_seal(&h->key, scope_owner(&p->scope, &h->key), &p->position, name, sealed);
        *ret_baton = sealed;
        return RQ_OK;
}

static rq_err put_results(const pipeline *p, node_response *from, rq_buf *out) {
        rq_err r = hrana_put_begin(out, p->encoding);
        for (size_t at = 0; at < p->plan.size && r >= 0;) {
                planned request;
                memcpy(&request, p->plan.data + at, sizeof request);
                rq_bytes result = rq_bytes_of(p->plan.data + at + sizeof request, request.error_size);
                bool failed = request.error_size > 0;
                at += sizeof request + request.error_size;
                if (request.is_sent && !node_response_result(from, &failed, &result))
                        return RQ_EPROTO;
                r = hrana_put_result(out, p->encoding, (hrana_kind) request.kind, failed, result);
        }
        return r;
}

static void respond_results(pipeline *p, const call_response *response) {
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        node_response from = { .body = response->body };
        char sealed[BATON_SEALED_BYTES];
        const char *baton;
        if (put_results(p, &from, &out) < 0 || !node_response_end(&from, p->position.baton) ||
            keep_stream(p, sealed, &baton) < 0 || hrana_put_end(&out, p->encoding, baton, NULL) < 0)
                fail(p, &stream_response_lost);
        else
                respond(p, response, &out);
}

static rq_err put_entries(rq_buf *out, hrana_encoding encoding, rq_bytes lines) {
        if (encoding == HRANA_JSON)
                return rq_buf_append_bytes(out, lines);
        rq_err r = RQ_OK;
        while (lines.size > 0 && r >= 0)
                r = hrana_protobuf_put_entry(out, 0, field_take(&lines, '\n'));
        return r;
}

static void respond_entries(pipeline *p, const call_response *response) {
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        char sealed[BATON_SEALED_BYTES];
        const char *baton;
        rq_bytes entries;
        if (!node_response_cursor(response->body, p->position.baton, &entries) || keep_stream(p, sealed, &baton) < 0 ||
            hrana_put_cursor(&out, p->encoding, baton, NULL) < 0 || put_entries(&out, p->encoding, entries) < 0)
                fail(p, &stream_response_lost);
        else
                respond(p, response, &out);
}

static void on_done(void *arg, const call_response *response, const stream_failure *failure) {
        pipeline *p = arg;
        if (failure != NULL) {
                fail(p, failure);
                return;
        }
        p->position.node = response->node;
        p->scope.account = response->owner;
        p->scope.accepted_us = response->status == 200 ? exchange_started_us(p->conn) : 0;
        if (response->status != 200)
                respond_refusal(p, response);
        else if (p->is_cursor)
                respond_entries(p, response);
        else
                respond_results(p, response);
}

/* --- requests --------------------------------------------------------------------------- */

/* refusal: NULL if the request succeeds or is sent. */
static rq_err add_to_plan(pipeline *p, hrana_kind kind, bool is_sent, const hrana_texts_refusal *refusal) {
        RQ_CLEANUP(rq_buf_done) rq_buf error = {0};
        rq_err r = RQ_OK;
        if (refusal != NULL)
                r = hrana_error_append_text(&error, rq_bytes_text(refusal->text), refusal->code, refusal->error);
        const planned request = { .kind = (uint8_t) kind, .is_sent = is_sent, .error_size = (uint16_t) error.size };
        if (r >= 0)
                r = rq_buf_append(&p->plan, &request, sizeof request);
        if (r >= 0)
                r = rq_buf_append_bytes(&p->plan, rq_buf_bytes(&error));
        return r >= 0 && p->plan.size > PLAN_BYTES_MAX ? RQ_ETOOBIG : r;
}

static rq_err take_request(pipeline *p, workspace *w, const hrana_request *request, const char *problem,
                           rq_buf *members) {
        if (problem[0] != '\0' || p->is_closed)
                return add_to_plan(p, request->kind, false,
                                   &(hrana_texts_refusal) { problem[0] != '\0' ? problem : "the stream is closed",
                                                            PROTOCOL_ERROR, ERROR_INVALID_REQUEST });
        if (request->kind == HRANA_STORE_SQL)
                return add_to_plan(p, request->kind, false,
                                   hrana_texts_store_request(&p->texts, &request->statement.sql));
        if (request->kind == HRANA_CLOSE_SQL) {
                hrana_texts_forget(&p->texts, request->statement.sql.id);
                return add_to_plan(p, request->kind, false, NULL);
        }
        p->is_closed = request->kind == HRANA_CLOSE;
        p->lacks_text |= p->texts_expired && node_request_lacks_text(&p->texts, request);
        rq_err r = members->data[members->size - 1] == '[' ? RQ_OK : rq_buf_append_text(members, ",");
        if (r >= 0)
                r = node_request_put(members, workspace_output_max(w, p->plan.size), &p->texts, request);
        if (r >= 0)
                p->effect = node_request_effect(&p->texts, request, p->effect);
        return r < 0 ? r : add_to_plan(p, request->kind, true, NULL);
}

static rq_err take_requests(pipeline *p, workspace *w, hrana_body *body, rq_buf *members) {
        char problem[HRANA_PROBLEM_BYTES];
        hrana_request request;
        bool any = true;
        rq_err r = rq_buf_append_text(members, "\"requests\":[");
        while (r >= 0 && any) {
                workspace_note_output(w, members->size + p->plan.size + p->texts.bytes);
                r = hrana_body_next(body, w->arena, &any, &request, problem);
                if (r >= 0 && any)
                        r = take_request(p, w, &request, problem, members);
        }
        return r < 0 ? r : rq_buf_append_text(members, "]");
}

static rq_err take_batch(pipeline *p, workspace *w, const hrana_body *body, rq_buf *members,
                         char problem[static HRANA_PROBLEM_BYTES]) {
        hrana_request request;
        rq_err r = hrana_body_batch(body, w->arena, &request, problem);
        if (r < 0 || problem[0] != '\0')
                return r;
        p->lacks_text = p->texts_expired && node_request_lacks_text(&p->texts, &request);
        r = rq_buf_append_text(members, "\"batch\":");
        if (r >= 0)
                r = node_request_put_batch(members, workspace_output_max(w, 0), &p->texts, &request);
        if (r >= 0)
                p->effect = node_request_effect(&p->texts, &request, p->effect);
        return r;
}

/* A client with its own Idempotency-Key may send a baton again, after a lost response. */
static bool open_stream(pipeline *p, rq_bytes baton) {
        hrana_proxy *h = p->hrana;
        uint64_t name;
        if (baton.size == 0)
                return true;
        if (!baton_open(&h->key, scope_owner(&p->scope, &h->key), baton, &p->position, &name))
                return false;
        idle_transactions_remove(h, &p->position);
        p->had_texts = name != 0;
        p->texts_expired = name != 0 && !kept_texts_take(&h->kept, name, rq_clock_mono_us(), &p->texts);
        return !p->texts_expired || http_conn_request(p->conn)->idempotency_key.size > 0;
}

static bool may_end(const pipeline *p) {
        return p->effect != REQUEST_MAY_WRITE && (p->effect == REQUEST_MAY_COMMIT || p->is_closed) &&
               (p->position.baton[0] != '\0' || p->scope.is_session_url);
}

static void send_stream(pipeline *p, workspace *w, hrana_body *body) {
        static const stream_failure cannot_replay = {
                409, ERROR_OUTCOME_UNKNOWN, "OUTCOME_UNKNOWN",
                "this request may have been received before under this Idempotency-Key, but the SQL that its stream "
                "had stored is gone. Send it again with the same key and baton, and with \"sql\" in place of each "
                "\"sql_id\"",
        };
        RQ_CLEANUP(rq_buf_done) rq_buf members = {0};
        char problem[HRANA_PROBLEM_BYTES] = "";
        rq_err r = p->is_cursor ? take_batch(p, w, body, &members, problem) : take_requests(p, w, body, &members);
        r = workspace_explain(w, r);
        workspace_close(w);
        spool_done(&p->body);
        if (r >= 0)
                r = charge(p);
        /* A refusal would lose the stored SQL. */
        if (!may_end(p) && !p->had_texts && !exchange_keeps_connection(p->hrana->proxy, p->conn)) {
                free_pipeline(p);
                return;
        }
        if (!p->is_closed) /* a transaction whose new baton nobody gets would keep the write lock */
                http_conn_detect_close(p->conn);
        if (r >= 0 && problem[0] == '\0' && !p->lacks_text)
                r = stream_call_start(&p->call, &p->position, p->is_cursor, p->effect, rq_buf_bytes(&members));
        if (r < 0)
                refuse_unbuffered(p, r);
        else if (problem[0] != '\0')
                refuse_invalid(p, problem);
        else if (p->lacks_text)
                fail(p, &cannot_replay);
}

static void on_complete(exchange *ex) {
        pipeline *p = (pipeline *) ex;
        char problem[JSON_TREE_PROBLEM_BYTES];
        hrana_body body;
        workspace w;
        rq_err r = workspace_open(&w, &p->hrana->proxy->buffers.memory, p->body.size);
        if (r >= 0)
                r = hrana_body_open(w.arena, p->encoding, spool_bytes(&p->body), &body, problem);
        if (r < 0)
                refuse_unbuffered(p, workspace_explain(&w, r));
        else if (problem[0] != '\0')
                refuse_invalid(p, problem);
        else if (!p->is_cursor && !body.is_pipeline)
                refuse_invalid(p, "the body is to be {\"baton\":...,\"requests\":[...]}");
        else if (!open_stream(p, body.baton))
                refuse_expired(p);
        else
                send_stream(p, &w, &body);
        workspace_close(&w);
}

static void on_body(exchange *ex, rq_bytes piece) {
        pipeline *p = (pipeline *) ex;
        const rq_err r = spool_append(&p->body, piece);
        if (r < 0)
                refuse_unbuffered(p, r);
}

static void on_gone(exchange *ex) { free_pipeline((pipeline *) ex); }

void pipeline_begin(hrana_proxy *h, http_conn *conn, const traffic *t) {
        static const exchange_events events = { .on_body = on_body, .on_complete = on_complete, .on_gone = on_gone };
        pipeline *p = malloc(sizeof *p);
        if (p == NULL) {
                exchange_refuse(h->proxy, conn, RQ_ENOMEM);
                return;
        }
        *p = (pipeline) {
                .ex = { .events = &events }, .hrana = h, .conn = conn,
                .body = { .budget = &h->proxy->buffers, .owner = http_conn_owner(conn) },
                .encoding = t->is_protobuf ? HRANA_PROTOBUF : HRANA_JSON, .is_cursor = t->kind == TRAFFIC_HRANA_CURSOR,
                .call = { .hrana = h, .scope = &p->scope, .done = on_done, .arg = p },
        };
        http_conn_set_data(conn, &p->ex);
        rq_err r = scope_init(&p->scope, conn, t);
        if (r >= 0)
                r = charge(p);
        if (r >= 0)
                r = exchange_admit(h->proxy, conn);
        if (r < 0)
                refuse_unbuffered(p, r);
}
