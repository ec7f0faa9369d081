#include "hrana/pipeline.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "core/header_lines.h"
#include "hrana/http_body.h"
#include "hrana/idle_transactions.h"
#include "hrana/node_request.h"
#include "hrana/node_response.h"
#include "hrana/relayed.h"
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

/* The request body, converted for a node. */
typedef struct converted {
        char problem[JSON_TREE_PROBLEM_BYTES]; /* not empty: the body is invalid */
        rq_buf members;      /* of the body for a node */
        rq_buf plan;
        bool has_edits;      /* it stores or closes SQL */
        hrana_texts edited;  /* then replaces the stream's texts */
        bool lacks_text;     /* a statement needs SQL that is not stored */
        bool is_closed;
        request_effect effect;
} converted;

_Static_assert((size_t) HRANA_PROBLEM_BYTES <= JSON_TREE_PROBLEM_BYTES, "a cursor's problem has the same buffer");

typedef enum stream_state {
        STREAM_UNREAD,  /* the body's baton is not known yet */
        STREAM_NAMED,   /* position and texts_name are those of the baton */
        STREAM_OPEN,
        STREAM_EXPIRED,
        STREAM_ENDING,  /* its stored SQL has expired, but its transaction can still commit or roll back */
        STREAM_CLOSING, /* the request wanted more than that, so the proxy rolls back instead */
} stream_state;

typedef struct pipeline {
        exchange ex;         /* the first member */
        hrana_proxy *hrana;
        http_conn *conn;
        hrana_encoding encoding;
        bool is_cursor;
        stream_scope scope;
        spool body;          /* of the request, and later of a large response */
        workspace space;     /* while it is queued, the loop leaves the pipeline alone */
        stream_state state;
        stream_position position;
        uint64_t texts_name; /* 0: the stream has no stored SQL */
        hrana_texts texts;
        bool texts_expired;  /* the baton names stored SQL that is gone */
        converted request;
        quota_hold memory;   /* for all but the body */
        stream_call call;
        struct {
                call_response head; /* of one that waits in the workspace */
                rq_buf fields;      /* likewise */
                rq_bytes source;    /* the node's results or entries */
                rq_buf out;
        } response;
} pipeline;

static void converted_done(converted *c) {
        rq_buf_done(&c->members);
        rq_buf_done(&c->plan);
        hrana_texts_done(&c->edited);
        c->has_edits = c->lacks_text = c->is_closed = false;
        c->effect = REQUEST_READS;
}

static size_t own_size(const pipeline *p) {
        return sizeof *p + scope_size(&p->scope) + kept_texts_size(&p->texts) + p->request.plan.size;
}

static rq_err charge(pipeline *p) {
        return budget_take(&p->hrana->proxy->buffers.memory, &p->memory, p->scope.account, own_size(p)) ? RQ_OK
                                                                                                        : RQ_EFULL;
}

static void free_pipeline(pipeline *p) {
        holding_release(&p->ex.holding);
        idle_transactions_add(p->hrana, &p->scope, &p->position);
        budget_release(&p->hrana->proxy->buffers.memory, &p->memory);
        stream_call_cancel(&p->call);
        scope_done(&p->scope);
        spool_done(&p->body);
        hrana_texts_done(&p->texts);
        converted_done(&p->request);
        rq_buf_done(&p->response.fields);
        rq_buf_done(&p->response.out);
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

/* The baton may be one that was used before, even for a COMMIT. */
static void refuse_rolled_back(pipeline *p) {
        p->position = (stream_position) {0};
        fail(p, &(stream_failure) { 404, ERROR_SESSION_EXPIRED, "STREAM_EXPIRED",
                                    "this baton was used or has expired, and its stored SQL is gone. Its transaction "
                                    "was rolled back, unless an earlier request committed it: run it again on a new "
                                    "stream. A database loses stored SQL above its share of proxy_streams or "
                                    "proxy_stored_sql: keep fewer transactions open" });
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
        uint64_t name = p->state == STREAM_ENDING ? p->texts_name : 0; /* it stays expired */
        if (baton[0] == '\0' || (name == 0 && p->texts.count == 0 && baton_is_portable(baton))) {
                *ret_baton = baton[0] == '\0' ? NULL : baton;
                return RQ_OK;
        }
        const holder by = scope_holder(&p->scope, h->proxy);
        if (name == 0 && p->texts.count > 0 &&
            kept_texts_put(&h->kept, &by, baton_has_transaction(baton), &p->texts, rq_clock_mono_us(), &name) < 0)
                return RQ_ENOMEM;
        baton_seal(&h->key, scope_owner(&p->scope, &h->key), &p->position, name, sealed);
        *ret_baton = sealed;
        return RQ_OK;
}

static rq_err put_results(const pipeline *p, rq_buf *out) {
        const rq_buf *plan = &p->request.plan;
        node_response from = { .body = p->response.source };
        rq_err r = hrana_put_begin(out, p->encoding);
        for (size_t at = 0; at < plan->size && r >= 0;) {
                planned request;
                memcpy(&request, plan->data + at, sizeof request);
                rq_bytes result = rq_bytes_of(plan->data + at + sizeof request, request.error_size);
                bool failed = request.error_size > 0;
                at += sizeof request + request.error_size;
                if (request.is_sent && !node_response_result(&from, &failed, &result))
                        return RQ_EPROTO;
                r = hrana_put_result(out, p->encoding, (hrana_kind) request.kind, failed, result);
        }
        return r >= 0 && !node_response_end(&from) ? RQ_EPROTO : r;
}

static rq_err convert_response(workspace *w) {
        pipeline *p = RQ_LIST_ENTRY(w, pipeline, space);
        const rq_err r = p->is_cursor ? hrana_put_entries(&p->response.out, p->encoding, p->response.source)
                                      : put_results(p, &p->response.out);
        if (r < 0)
                rq_buf_done(&p->response.out);
        return r;
}

/* Adds the baton, which a cursor has first. */
static rq_err complete_response(pipeline *p, rq_buf *out) {
        RQ_CLEANUP(rq_buf_done) rq_buf head = {0};
        char sealed[BATON_SEALED_BYTES];
        const char *baton;
        rq_err r = keep_stream(p, sealed, &baton);
        if (r >= 0)
                r = p->is_cursor ? hrana_put_cursor(&head, p->encoding, baton, NULL)
                                 : hrana_put_end(out, p->encoding, baton, NULL);
        return r >= 0 && p->is_cursor ? rq_buf_prepend(out, rq_buf_bytes(&head)) : r;
}

/* r: the result of convert_response(). */
static void respond_converted(pipeline *p, const call_response *response, rq_err r) {
        if (r < 0 || complete_response(p, &p->response.out) < 0)
                fail(p, &stream_response_lost);
        else
                respond(p, response, &p->response.out);
}

static void on_response_converted(workspace *w) {
        pipeline *p = RQ_LIST_ENTRY(w, pipeline, space);
        if (w->is_abandoned)
                free_pipeline(p);
        else
                respond_converted(p, &p->response.head, w->err);
}

static void queue_response(pipeline *p, const call_response *response) {
        if (rq_buf_append_bytes(&p->response.fields, response->fields) < 0) {
                fail(p, &stream_response_lost);
                return;
        }
        p->body = spool_move(response->spool);
        p->response.head = (call_response) { .status = response->status, .error = response->error,
                                             .fields = rq_buf_bytes(&p->response.fields), .spool = &p->body };
        p->space = (workspace) { .run = convert_response, .done = on_response_converted };
        workspace_queue(&p->space, &p->hrana->converter, p->scope.account);
}

static void respond_success(pipeline *p, const call_response *response) {
        p->response.source = response->body;
        if (p->is_cursor ? !node_response_cursor(response->body, p->position.baton, &p->response.source)
                         : !node_response_baton(response->body, p->position.baton))
                fail(p, &stream_response_lost);
        else if (response->body.size + p->request.plan.size > WORKSPACE_LOOP_RESPONSE_BYTES)
                queue_response(p, response);
        else
                respond_converted(p, response, convert_response(&p->space));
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
        else if (p->state == STREAM_CLOSING)
                refuse_rolled_back(p);
        else
                respond_success(p, response);
}

/* --- requests --------------------------------------------------------------------------- */

/* refusal: NULL if the request succeeds or is sent. */
static rq_err add_to_plan(rq_buf *plan, hrana_kind kind, bool is_sent, const hrana_texts_refusal *refusal) {
        RQ_CLEANUP(rq_buf_done) rq_buf error = {0};
        rq_err r = RQ_OK;
        if (refusal != NULL)
                r = hrana_error_append_text(&error, rq_bytes_text(refusal->text), refusal->code, refusal->error);
        const planned request = { .kind = (uint8_t) kind, .is_sent = is_sent, .error_size = (uint16_t) error.size };
        if (r >= 0)
                r = rq_buf_append(plan, &request, sizeof request);
        if (r >= 0)
                r = rq_buf_append_bytes(plan, rq_buf_bytes(&error));
        return r >= 0 && plan->size > PLAN_BYTES_MAX ? RQ_ETOOBIG : r;
}

static const hrana_texts *texts_of(const pipeline *p) { return p->request.has_edits ? &p->request.edited : &p->texts; }

/* Changes a copy, because the conversion may start again. */
static rq_err edit_texts(pipeline *p, const hrana_request *request) {
        converted *c = &p->request;
        const hrana_texts_refusal *refusal = NULL;
        if (!c->has_edits && (p->texts.bytes > workspace_output_max(&p->space, 0) ||
                              hrana_texts_copy(&p->texts, &c->edited) < 0))
                return RQ_ENOMEM;
        c->has_edits = true;
        if (request->kind == HRANA_STORE_SQL)
                refusal = hrana_texts_store_request(&c->edited, &request->statement.sql);
        else
                hrana_texts_forget(&c->edited, request->statement.sql.id);
        return add_to_plan(&c->plan, request->kind, false, refusal);
}

static rq_err take_request(pipeline *p, const hrana_request *request, const char *problem) {
        converted *c = &p->request;
        if (problem[0] != '\0' || c->is_closed)
                return add_to_plan(&c->plan, request->kind, false,
                                   &(hrana_texts_refusal) { problem[0] != '\0' ? problem : "the stream is closed",
                                                            PROTOCOL_ERROR, ERROR_INVALID_REQUEST });
        if (request->kind == HRANA_STORE_SQL || request->kind == HRANA_CLOSE_SQL)
                return edit_texts(p, request);
        c->is_closed = request->kind == HRANA_CLOSE;
        c->lacks_text |= p->texts_expired && node_request_lacks_text(texts_of(p), request);
        rq_err r = c->members.data[c->members.size - 1] == '[' ? RQ_OK : rq_buf_append_text(&c->members, ",");
        if (r >= 0)
                r = node_request_put(&c->members, workspace_output_max(&p->space, c->plan.size), texts_of(p), request);
        if (r >= 0)
                c->effect = node_request_effect(texts_of(p), request, c->effect);
        return r < 0 ? r : add_to_plan(&c->plan, request->kind, true, NULL);
}

static rq_err take_requests(pipeline *p, hrana_body *body) {
        converted *c = &p->request;
        char problem[HRANA_PROBLEM_BYTES];
        hrana_request request;
        bool any = true;
        rq_err r = rq_buf_append_text(&c->members, "\"requests\":[");
        while (r >= 0 && any) {
                workspace_note_output(&p->space, c->members.size + c->plan.size + c->edited.bytes);
                r = hrana_body_next(body, p->space.arena, &any, &request, problem);
                if (r >= 0 && any)
                        r = take_request(p, &request, problem);
        }
        const bool has_first_texts = p->position.baton[0] == '\0' && texts_of(p)->count > 0;
        return r < 0 ? r : rq_buf_append_text(&c->members, has_first_texts ? "],\"" RELAYED_HAS_TEXTS "\":true" : "]");
}

static rq_err take_batch(pipeline *p, const hrana_body *body) {
        converted *c = &p->request;
        hrana_request request;
        rq_err r = hrana_body_batch(body, p->space.arena, &request, c->problem);
        if (r < 0 || c->problem[0] != '\0')
                return r;
        c->lacks_text = p->texts_expired && node_request_lacks_text(&p->texts, &request);
        r = rq_buf_append_text(&c->members, "\"batch\":");
        if (r >= 0)
                r = node_request_put_batch(&c->members, workspace_output_max(&p->space, 0), &p->texts, &request);
        if (r >= 0)
                c->effect = node_request_effect(&p->texts, &request, c->effect);
        return r;
}

static stream_state read_baton(pipeline *p, rq_bytes baton) {
        const rq_hash_key *key = &p->hrana->key;
        if (baton.size == 0)
                return STREAM_OPEN;
        return baton_open(key, scope_owner(&p->scope, key), baton, &p->position, &p->texts_name) ? STREAM_NAMED
                                                                                                 : STREAM_EXPIRED;
}

/* On the loop. A client with its own Idempotency-Key may send a baton again, after a lost response. */
static void open_stream(pipeline *p) {
        hrana_proxy *h = p->hrana;
        idle_transactions_remove(h, &p->position);
        p->state = STREAM_OPEN;
        if (p->texts_name == 0)
                return;
        p->texts_expired = !kept_texts_take(&h->kept, p->texts_name, rq_clock_mono_us(), &p->texts);
        budget_charge(&h->proxy->buffers.memory, &p->memory, p->scope.account, own_size(p));
        if (p->texts_expired && http_conn_request(p->conn)->idempotency_key.size == 0)
                p->state = baton_has_transaction(p->position.baton) ? STREAM_ENDING : STREAM_EXPIRED;
}

/* The thread cannot get at the stream's stored SQL. It stops, and starts again once the loop has opened the stream. */
static bool awaits_texts(const pipeline *p) { return p->state == STREAM_NAMED && p->texts_name != 0; }

static rq_err convert_request(workspace *w) {
        pipeline *p = RQ_LIST_ENTRY(w, pipeline, space);
        converted *c = &p->request;
        hrana_body body;
        rq_err r = hrana_body_open(w->arena, p->encoding, spool_bytes(&p->body), &body, c->problem);
        if (r >= 0 && c->problem[0] == '\0' && !p->is_cursor && !body.is_pipeline)
                (void) strcpy(c->problem, "the body is to be {\"baton\":...,\"requests\":[...]}");
        if (r < 0 || c->problem[0] != '\0')
                return r;
        if (p->state == STREAM_UNREAD)
                p->state = read_baton(p, body.baton);
        if (p->state == STREAM_NAMED && !w->is_queued)
                open_stream(p);
        if (p->state == STREAM_EXPIRED || awaits_texts(p))
                return RQ_OK;
        r = p->is_cursor ? take_batch(p, &body) : take_requests(p, &body);
        if (r < 0)
                converted_done(c);
        return r;
}

static rq_err send_request(pipeline *p) {
        converted *c = &p->request;
        if (c->has_edits) {
                hrana_texts_done(&p->texts);
                p->texts = RQ_TAKE(c->edited, (hrana_texts) {0});
        }
        spool_done(&p->body);
        if (!c->is_closed) /* a transaction whose new baton nobody gets would keep the write lock */
                http_conn_detect_close(p->conn);
        const rq_err r = charge(p);
        return r < 0 ? r : stream_call_start(&p->call, &p->position, p->is_cursor, c->effect, &c->members);
}

static rq_err send_rollback(pipeline *p) {
        rq_buf *members = &p->request.members;
        p->state = STREAM_CLOSING;
        members->size = 0;
        spool_done(&p->body);
        const rq_err r = rq_buf_append_text(members, STREAM_CLOSE_MEMBERS);
        return r < 0 ? r : stream_call_start(&p->call, &p->position, false, REQUEST_READS, members);
}

static bool may_end(const pipeline *p) {
        const converted *c = &p->request;
        return c->effect != REQUEST_MAY_WRITE && (c->effect == REQUEST_MAY_COMMIT || c->is_closed) &&
               (p->position.baton[0] != '\0' || p->scope.is_session_url);
}

static void take_converted(pipeline *p) {
        static const stream_failure cannot_replay = {
                409, ERROR_OUTCOME_UNKNOWN, "OUTCOME_UNKNOWN",
                "this request may have been received before under this Idempotency-Key, but the SQL that its stream "
                "had stored is gone. Send it again with the same key and baton, and with \"sql\" in place of each "
                "\"sql_id\"",
        };
        const bool rolls_back = p->state == STREAM_ENDING && (p->request.lacks_text || !may_end(p));
        rq_err r = p->space.err;
        /* A refusal would lose the stored SQL. */
        if (!may_end(p) && p->texts_name == 0 && !exchange_keeps_connection(p->hrana->proxy, p->conn))
                free_pipeline(p);
        else if (r >= 0 && p->request.problem[0] != '\0')
                refuse_invalid(p, p->request.problem);
        else if (r >= 0 && p->state == STREAM_EXPIRED)
                refuse_expired(p);
        else if (r >= 0 && p->request.lacks_text && !rolls_back)
                fail(p, &cannot_replay);
        else if (r < 0 || (r = rolls_back ? send_rollback(p) : send_request(p)) < 0)
                refuse_unbuffered(p, r);
}

static void on_request_converted(workspace *w) {
        pipeline *p = RQ_LIST_ENTRY(w, pipeline, space);
        const bool is_incomplete = awaits_texts(p);
        if (w->is_abandoned) {
                free_pipeline(p);
                return;
        }
        if (p->state == STREAM_NAMED)
                open_stream(p);
        if (is_incomplete && p->state != STREAM_EXPIRED)
                workspace_queue(w, &p->hrana->converter, p->scope.account);
        else
                take_converted(p);
}

static void on_complete(exchange *ex) {
        pipeline *p = (pipeline *) ex;
        p->space.run = convert_request;
        p->space.done = on_request_converted;
        p->space.source_bytes = p->body.size;
        if (workspace_try(&p->space))
                take_converted(p);
        else
                workspace_queue(&p->space, &p->hrana->converter, p->scope.account);
}

static void on_body(exchange *ex, rq_bytes piece) {
        pipeline *p = (pipeline *) ex;
        const rq_err r = spool_append(&p->body, piece);
        if (r < 0)
                refuse_unbuffered(p, r);
}

static void on_gone(exchange *ex) {
        pipeline *p = (pipeline *) ex;
        if (p->space.is_queued)
                workspace_abandon(&p->space);
        else
                free_pipeline(p);
}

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
