#include "relay/forward.h"

#include "base/cleanup.h"
#include "cluster/local_read.h"
#include "cluster/site.h"
#include "core/json_peek.h"
#include "core/query.h"
#include "relay/node_list.h"
#include "relay/sessions.h"

typedef struct forward {
        exchange exchange; /* the first member */
        proxy *p;
        http_conn *conn;
        traffic traffic;
        rq_buf fields;
        spool body;
        call_request request;
        call *call;
} forward;

/* How each kind of traffic is sent, unless it refers to state on one node. */
static const call_request plans[] = {
        [TRAFFIC_WRITE]          = { .mode = RETRY_KEYED },
        [TRAFFIC_READ]           = { .mode = RETRY_READ },
        [TRAFFIC_TX_BEGIN]       = { .mode = RETRY_READ }, /* a transaction whose name nobody knows never commits */
        [TRAFFIC_TX_STEP]        = { .mode = RETRY_ONCE },
        [TRAFFIC_TX_COMMIT]      = { .mode = RETRY_IDEMPOTENT },
        [TRAFFIC_TX_ROLLBACK]    = { .mode = RETRY_ONCE },
        [TRAFFIC_SESSION_NEW]    = { .mode = RETRY_READ },
        [TRAFFIC_SESSION_END]    = { .mode = RETRY_ONCE },
        [TRAFFIC_BRANCH_NEW]     = { .mode = RETRY_READ, .needs_slot = true },
        [TRAFFIC_CHANGES]        = { .mode = RETRY_LOOKUP, .flow = CALL_DOWNLOAD }, /* with an unknown format */
        [TRAFFIC_UPLOAD]         = { .mode = RETRY_ONCE, .flow = CALL_UPLOAD, .is_patient = true },
        [TRAFFIC_DOWNLOAD]       = { .mode = RETRY_LOOKUP, .flow = CALL_DOWNLOAD, .is_patient = true },
        [TRAFFIC_CATALOG]        = { .mode = RETRY_KEYED, .is_patient = true },
        [TRAFFIC_LOOKUP]         = { .mode = RETRY_LOOKUP, .is_patient = true },
        [TRAFFIC_ADMINISTRATION] = { .mode = RETRY_ONCE, .is_patient = true },
};

static void destroy(forward *f) {
        holding_release(&f->exchange.holding);
        (void) call_cancel(f->call);
        spool_done(&f->body);
        rq_buf_done(&f->fields);
        free(f);
}

static void on_gone(exchange *ex) { destroy((forward *) ex); }

/* From here on the connection's events no longer reach the request. */
static http_conn *detach(forward *f) {
        http_conn_set_data(f->conn, NULL);
        return f->conn;
}

static void refuse(forward *f, rq_err r) {
        exchange_refuse(f->p, detach(f), r);
        destroy(f);
}

static void start(forward *f);

/* Only the node can tell that a session's request leaves a transaction open, which a key cannot cover. */
static bool needs_no_key(const forward *f, const call_response *response) {
        return f->traffic.has_session && f->request.mode == RETRY_KEYED && response->status == 400 &&
               response->error == ERROR_UNSUPPORTED && http_conn_request(f->conn)->idempotency_key.size == 0;
}

static void on_response(void *arg, const call_response *response) {
        RQ_CLEANUP(rq_buf_done) rq_buf rewritten = {0};
        forward *f = arg;
        if (response->is_partial) {
                (void) exchange_respond(f->p, f->conn, response, response->body, (rq_bytes) {0});
                return;
        }
        f->call = NULL;
        if (needs_no_key(f, response)) {
                f->request.mode = json_peek_is_one_statement(f->request.body) ? RETRY_READ : RETRY_ONCE;
                start(f);
                return;
        }
        if (sessions_learn(f->p, f->conn, &f->traffic, &f->request, response))
                sessions_respond_lost(detach(f), &f->traffic);
        else if (node_list_is_rewritten(f->p, f->conn, &f->traffic) && response->status == 200)
                node_list_respond(f->p, detach(f), &f->traffic, response);
        else if (sessions_rewrite(&f->traffic, response, &rewritten))
                (void) exchange_respond(f->p, detach(f), response, rq_buf_bytes(&rewritten), (rq_bytes) {0});
        else
                (void) exchange_respond(f->p, detach(f), response, response->body, (rq_bytes) {0});
        destroy(f);
}

static void on_piece(void *arg, rq_bytes piece) {
        forward *f = arg;
        exchange_pass_piece(f->conn, f->call, piece);
}

static void on_end(void *arg, bool is_complete) {
        forward *f = arg;
        f->call = NULL;
        if (is_complete)
                http_answer_end(detach(f), (rq_bytes) {0}, (rq_bytes) {0});
        else
                http_answer_cut(detach(f));
        destroy(f);
}

static void on_node_drained(void *arg) { http_conn_throttle(((forward *) arg)->conn, false); }

static void on_client_drained(exchange *ex) { call_throttle(((forward *) ex)->call, false); }

static void start(forward *f) {
        static const call_handlers handlers = { .on_response = on_response, .on_piece = on_piece, .on_end = on_end,
                                                .on_drained = on_node_drained };
        const rq_err r = call_start(f->p, &f->request, &handlers, f, &f->call);
        if (r < 0)
                refuse(f, r);
}

static void write_upload(forward *f, rq_bytes piece, bool is_last) {
        http_conn_throttle(f->conn, !is_last);
        if (call_write(f->call, piece, is_last) >= 0)
                return;
        http_answer_cut(detach(f));
        destroy(f);
}

static void on_body(exchange *ex, rq_bytes piece) {
        forward *f = (forward *) ex;
        if (f->request.flow == CALL_UPLOAD) {
                write_upload(f, piece, false);
                return;
        }
        const rq_err r = spool_append(&f->body, piece);
        if (r < 0)
                refuse(f, r);
}

/* Whether the request may leave a transaction open, with the write lock. */
static bool may_be_step(const traffic *t) {
        return t->kind == TRAFFIC_TX_BEGIN || t->kind == TRAFFIC_TX_STEP ||
               (t->kind == TRAFFIC_WRITE && (t->has_session || t->is_session_url));
}

static bool is_local_read(const forward *f) {
        const traffic *t = &f->traffic;
        if (t->state != STATE_NONE)
                return false;
        return t->is_version_check ||
               ((t->kind == TRAFFIC_READ || t->may_only_read) &&
                site_takes_read(f->p->nodes, t->query, f->request.fields) &&
                (t->kind == TRAFFIC_READ || local_read_is_body(f->request.body)));
}

static void on_complete(exchange *ex) {
        forward *f = (forward *) ex;
        if (f->request.mode != RETRY_READ && f->request.mode != RETRY_LOOKUP && f->traffic.kind != TRAFFIC_TX_STEP)
                http_conn_keep_on_eof(f->conn);
        if (may_be_step(&f->traffic))
                http_conn_detect_close(f->conn);
        if (f->request.flow == CALL_UPLOAD) {
                write_upload(f, (rq_bytes) {0}, true);
                return;
        }
        f->request.body = spool_bytes(&f->body);
        f->request.is_local_read = is_local_read(f);
        f->request.is_ending = sessions_ends(&f->traffic, &f->request);
        if (!f->request.is_ending && !exchange_keeps_connection(f->p, f->conn)) {
                destroy(f);
                return;
        }
        if (sessions_route(f->p, &f->traffic, &f->request)) {
                start(f);
                return;
        }
        sessions_respond_lost(detach(f), &f->traffic);
        destroy(f);
}

/* A node lists each mirror with its address. Mirrors must leave the database's other requests some memory, as a request
 * of medium size must. */
static rq_err admit_mirror(forward *f) {
        http_peer peer;
        if (!budget_admits(&f->p->buffers.memory, http_conn_owner(f->conn), 1, BUDGET_MEDIUM_BYTES))
                return RQ_EFULL;
        if (http_conn_request(f->conn)->forwarded_for.size > 0)
                return RQ_OK;
        http_conn_peer(f->conn, &peer);
        const rq_bytes host = http_peer_host(&peer);
        return rq_buf_printf(&f->fields, "X-Forwarded-For: %.*s\r\n", (int) host.size, (const char *) host.data);
}

void forward_begin(proxy *p, http_conn *conn, const traffic *t) {
        static const exchange_events events = { .on_body = on_body, .on_complete = on_complete,
                                                .on_drained = on_client_drained, .on_gone = on_gone };
        const http_request *request = http_conn_request(conn);
        const bool is_upload = t->kind == TRAFFIC_UPLOAD;
        forward *f = malloc(sizeof *f);
        if (f == NULL) {
                exchange_refuse(p, conn, RQ_ENOMEM);
                return;
        }
        *f = (forward) { .exchange.events = &events, .p = p, .conn = conn, .traffic = *t, .request = plans[t->kind],
                         .body = { .budget = &p->buffers, .owner = http_conn_owner(conn) } };
        http_conn_set_data(conn, &f->exchange);
        const bool is_read = sessions_read_response(t) || node_list_is_rewritten(p, conn, t);
        /* The server inflates a buffered body. An upload, and a response that nobody reads here, stay compressed. */
        rq_err r = exchange_fields_keeping(conn, is_upload ? "content-encoding" : is_read ? "" : "accept-encoding",
                                           &f->fields);
        if (r >= 0 && !is_upload)
                r = exchange_admit(p, conn);
        if (r >= 0 && t->is_mirror)
                r = admit_mirror(f);
        if (r < 0) {
                refuse(f, r);
                return;
        }
        f->request.owner = http_conn_owner(conn);
        f->request.method = http_conn_method(conn);
        f->request.target = t->target;
        f->request.fields = rq_buf_bytes(&f->fields);
        f->request.timeout_us = t->timeout_us;
        f->request.has_no_position = !t->is_data;
        f->request.is_queued = t->kind == TRAFFIC_WRITE && t->state == STATE_NONE &&
                               query_is_on(t->query, "queue");
        if (is_upload) {
                f->request.upload_bytes = request->has_length || !request->has_body ? request->content_length
                                                                                    : REQUEST_CHUNKED;
                http_conn_take_any_size(conn);
                start(f);
        }
}
