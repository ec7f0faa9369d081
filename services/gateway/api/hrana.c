/* /v2, /v3, /v3-protobuf, their /pipeline and /cursor, /v1/execute and /v1/batch: libSQL's protocol Hrana over HTTP,
 * for its clients and what is built on them. POST / and /version: what its server had before that. This file receives
 * a body, and finds its database and session. The rest is in hrana/pipeline*.c. */
#include "api/ending.h"
#include "base/cleanup.h"
#include "cluster/database_names.h"
#include "hrana/pipeline.h"
#include "hrana/pipeline_answers.h"
#include "hrana/pipeline_start.h"
#include "hrana/sequel.h"
#include "request/endpoint.h"
#include "request/parsing.h"
#include "request/shares.h"

static void on_granted(session_work *work, const named_refusal *refusal) {
        exchange *ex = work->client;
        pipeline *p = pipeline_of(ex);
        p->run.goes_on = NULL; /* the session does */
        p->run.is_continued = p->in.body.baton.size > 0 && !p->relay.shares;
        if (refusal != NULL)
                hrana_refuse(ex, refusal->status, refusal->text,
                             refusal->status == 503 ? "SQLITE_BUSY" : "SESSION_EXPIRED", refusal->error);
        else
                pipeline_start(ex);
}

static named_need need_of(pipeline *p) {
        if (hrana_baton_has_transaction(p->in.body.baton))
                return NAMED_CONTINUES;
        return pipeline_has(p, ALL_ONLY_READ) ? NAMED_ONLY_READS : NAMED_MAY_WRITE;
}

/* Without its stream, a request may be replaying a commit. */
static void supersede(exchange *ex, bool is_same) {
        if (is_same && pipeline_of(ex)->is_open)
                hrana_refuse(ex, 409, HRANA_SUPERSEDED_TEXT, "SQLITE_ABORT", ERROR_NOT_COMMITTED);
        else
                hrana_refuse(ex, 504, HRANA_SUPERSEDED_TEXT, "OUTCOME_UNKNOWN", ERROR_OUTCOME_UNKNOWN);
}

static bool opens_stream(const pipeline *p) {
        const rq_bytes baton = p->in.body.baton;
        return (p->in.form == FORM_PIPELINE || p->in.form == FORM_CURSOR) &&
               (baton.size == 0 || (p->relay.is_new && !hrana_baton_has_transaction(baton)));
}

static void start(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        named_refusal refusal;
        p->is_of_socket = socket_relay_read(p->in.body.root, &p->relay);
        if (p->relay.lost != 0 && !pipeline_has(p, ALL_WRITE_NOTHING)) {
                char text[HRANA_SEQUEL_TEXT_BYTES];
                p->report.refused = hrana_sequels_explain(p->relay.lost, text);
                hrana_refuse(ex, 409, text, "SQLITE_ERROR", ERROR_CONFLICT);
                return;
        }
        hrana_claim_take(&p->claim, &p->run.work, p->in.body.baton, supersede);
        if (ex->params.named.size == 0) {
                p->run.is_new = opens_stream(p);
                pipeline_start(ex);
                return;
        }
        named_session *n = named_find_for(ex, ex->params.named, &refusal);
        if (n != NULL)
                named_acquire(n, &p->run.lock, &p->run.work, need_of(p), on_granted);
        else
                on_granted(&p->run.work, &refusal);
}

static void on_node_state(exchange *ex) {
        if (ex->gw->node.feature_level == 0)
                return;
        exchange_end_wait(ex);
        start(ex);
}

static void on_no_node_state(exchange *ex) {
        hrana_refuse(ex, 503, "rq-consensus does not answer, nothing was done, try again", "SQLITE_BUSY",
                     ERROR_UNAVAILABLE);
}

/* The rules for an idempotency key depend on the feature level, which a new gateway doesn't know yet. Reads go ahead,
 * since some need no consensus. */
static void start_when_level_is_known(exchange *ex) {
        static const exchange_wait for_level = { .on_deadline = on_no_node_state, .on_node_state = on_node_state };
        if (ex->gw->node.feature_level != 0 || http_conn_request(ex->conn)->idempotency_key.size == 0 ||
            need_of(pipeline_of(ex)) == NAMED_ONLY_READS) {
                start(ex);
                return;
        }
        const uint64_t left_us = exchange_time_left_us(ex), limit_us = LINK_WAIT_MS * UINT64_C(1000);
        exchange_hold(ex, &for_level, left_us < limit_us ? left_us : limit_us);
}

static void on_settled(exchange *ex, const failure_answer *refusal) {
        const rq_bytes baton = pipeline_of(ex)->in.body.baton;
        if (refusal != NULL)
                hrana_refuse_failed(ex, refusal);
        else if (baton.size > 0 && database_mark_of(baton) != ex->params.database)
                hrana_refuse_invalid(ex, DATABASE_TOKEN_IS_FOREIGN("baton"));
        else
                start_when_level_is_known(ex);
}

/* A new stream begins with the cached number, which its first call confirms. A describe cannot: it reads this node's
 * store at no consistency level, and would bind the stream to a database that was dropped a moment ago. */
static void settle_database(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        if (p->in.body.baton.size > 0)
                database_settle(ex, database_mark_of(p->in.body.baton), on_settled);
        else if (ex->params.database_is_hint && p->in.form == FORM_PIPELINE && !pipeline_has(p, ALL_RUN) &&
                 !pipeline_closes(p))
                database_check_hint(ex, on_settled);
        else
                on_settled(ex, NULL);
}

static bool confirm_ending(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        const rq_bytes baton = p->in.body.baton;
        rq_uuid id;
        return ending_confirm(ex, baton.size + ex->params.named.size > 0 && pipeline_has(p, ALL_ONLY_END),
                              hrana_transaction_of(ex, baton, &id) ? &id : NULL);
}

/* --- endpoints ------------------------------------------------------------------------ */

static void begin(exchange *ex) {
        ex->on_free = pipeline_free;
        if (http_conn_request(ex->conn)->has_body)
                rq_list_append(&ex->gw->arriving, &ex->arriving);
}

static void begin_protobuf(exchange *ex) {
        ((hrana_exchange *) exchange_own(ex))->encoding = HRANA_PROTOBUF;
        begin(ex);
}

static void take_body(exchange *ex, rq_bytes piece) {
        char text[QUOTA_REFUSAL_BYTES];
        if (!share_take_body(ex, ex->body.size + piece.size))
                hrana_refuse(ex, 503, share_refusal(ex, RESOURCE_BODY_BYTES, text), "SQLITE_BUSY", ERROR_OVERLOADED);
        else if (rq_buf_append_bytes(&ex->body, piece) < 0)
                hrana_refuse_busy(ex);
}

static void take_input(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        if (p->in.err == RQ_ETOOBIG) {
                hrana_refuse(ex, 413,
                             "the request has more than 4000000 values and members; send fewer at a time, or use "
                             "/db/load for bulk data",
                             "SQLITE_TOOBIG", ERROR_REQUEST_TOO_LARGE);
        } else if (p->in.err < 0) {
                hrana_refuse_busy(ex);
        } else if (p->in.problem[0] != '\0') {
                hrana_refuse_invalid(ex, p->in.problem);
        } else {
                if (p->in.form == FORM_SINGLE || p->in.form == FORM_STATEMENTS)
                        p->in.body.baton = (rq_bytes) {0};
                if (!ending_is_unconfirmed(ex) || confirm_ending(ex))
                        settle_database(ex);
        }
}

typedef struct large_body {
        parsing parsing;
        rq_buf text;
        hrana_input in;
} large_body;

static void parse_large(parsing *job) {
        large_body *body = RQ_LIST_ENTRY(job, large_body, parsing);
        hrana_input_read(&body->in, rq_buf_bytes(&body->text), true);
}

static void on_parsed(parsing *job, exchange *ex) {
        RQ_CLEANUP(rq_freep) large_body *body = RQ_LIST_ENTRY(job, large_body, parsing);
        if (ex == NULL) {
                hrana_input_done(&body->in);
                rq_buf_done(&body->text);
                return;
        }
        ex->body = body->text;
        pipeline_of(ex)->in = body->in;
        take_input(ex);
}

/* kind: that of the request of FORM_SINGLE. */
static void complete(exchange *ex, body_form form, hrana_kind kind) {
        hrana_exchange *own = exchange_own(ex);
        pipeline *p = own->pipeline = pipeline_new(ex, own->encoding);
        if (p == NULL) {
                hrana_refuse_busy(ex);
                return;
        }
        p->in.encoding = own->encoding;
        p->in.form = form;
        p->in.kind = kind;
        large_body *large = ex->body.size > PARSING_LOOP_BYTES_MAX ? malloc(sizeof *large) : NULL;
        if (large != NULL) {
                *large = (large_body) { .parsing = { .run = parse_large, .done = on_parsed },
                                        .text = RQ_TAKE(ex->body, (rq_buf) {0}), .in = p->in };
                parsing_start(&large->parsing, ex);
                return;
        }
        hrana_input_read(&p->in, rq_buf_bytes(&ex->body), false);
        take_input(ex);
}

static void complete_pipeline(exchange *ex) { complete(ex, FORM_PIPELINE, HRANA_BATCH); }
static void complete_cursor(exchange *ex) { complete(ex, FORM_CURSOR, HRANA_BATCH); }
static void complete_execute(exchange *ex) { complete(ex, FORM_SINGLE, HRANA_EXECUTE); }
static void complete_batch(exchange *ex) { complete(ex, FORM_SINGLE, HRANA_BATCH); }
static void complete_statements(exchange *ex) { complete(ex, FORM_STATEMENTS, HRANA_BATCH); }

static void begin_statements(exchange *ex) {
        ((hrana_exchange *) exchange_own(ex))->before_hrana = true;
        begin(ex);
}

/* DBeaver shows it, and finds a version only between two other words. */
static void answer_server(gateway *gw, http_conn *conn, rq_bytes path) {
        (void) gw;
        (void) path;
        http_answer(conn, &(http_head) { .status = 200, .content_type = "text/plain" },
                    rq_bytes_text("rq " RQ_VERSION " (replicated SQLite)\n"), (rq_bytes) {0});
}

static void answer_version(gateway *gw, http_conn *conn, rq_bytes path) {
        (void) gw;
        (void) path;
        http_answer(conn, &(http_head) { .status = 200, .content_type = "text/plain" }, rq_bytes_text("Hrana\n"),
                    (rq_bytes) { 0 });
}

const endpoint_functions server_version_endpoint = { .answer = answer_server };
const endpoint_functions hrana_statements_endpoint = {
        .begin = begin_statements, .body = take_body, .complete = complete_statements
};
const endpoint_functions hrana_version_endpoint = { .answer = answer_version };
const endpoint_functions hrana_pipeline_endpoint = {
        .begin = begin, .body = take_body, .complete = complete_pipeline
};
const endpoint_functions hrana_execute_endpoint = { .begin = begin, .body = take_body, .complete = complete_execute };
const endpoint_functions hrana_batch_endpoint = { .begin = begin, .body = take_body, .complete = complete_batch };
const endpoint_functions hrana_cursor_endpoint = { .begin = begin, .body = take_body, .complete = complete_cursor };
const endpoint_functions hrana_protobuf_pipeline_endpoint = {
        .begin = begin_protobuf, .body = take_body, .complete = complete_pipeline
};
const endpoint_functions hrana_protobuf_cursor_endpoint = {
        .begin = begin_protobuf, .body = take_body, .complete = complete_cursor
};
