#include "hrana/stream_call.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "cluster/site.h"
#include "core/header_lines.h"
#include "hrana/lost_transaction.h"
#include "hrana/relayed.h"
#include "relay/sessions.h"

enum { DISCARD_TIMEOUT_US = 5000000 };

const stream_failure stream_response_lost = {
        504, ERROR_OUTCOME_UNKNOWN, "OUTCOME_UNKNOWN",
        "rq-proxy could not convert the node's response: the request may have taken effect",
};

/* --- requests --------------------------------------------------------------------------- */

static rq_err put_body(spool *body, const stream_position *from, rq_buf *take_members) {
        static const char resume[] = "\"" RELAYED_RESUME "\":true,";
        RQ_CLEANUP(rq_buf_done) rq_buf text = RQ_TAKE(*take_members, (rq_buf) {0});
        char start[BATON_BYTES + 16 + sizeof resume] = "{";
        if (from->baton[0] != '\0')
                (void) snprintf(start, sizeof start, "{\"baton\":\"%s\",%s", from->baton,
                                baton_has_transaction(from->baton) ? resume : "");
        if (rq_buf_prepend(&text, rq_bytes_text(start)) < 0 || rq_buf_append_text(&text, "}") < 0)
                return RQ_ENOMEM;
        if (text.size > SPOOL_BYTES_MAX)
                return RQ_ETOOBIG;
        if (!budget_admits(&body->budget->memory, body->owner, text.size, text.size))
                return RQ_EFULL;
        spool_adopt(body, &text);
        return RQ_OK;
}

static rq_err put_target(rq_buf *target, const stream_scope *scope, bool is_cursor) {
        rq_err r = rq_buf_append_bytes(target, rq_buf_bytes(&scope->prefix));
        if (r >= 0)
                r = rq_buf_append_text(target, is_cursor ? "/v3/cursor" : "/v3/pipeline");
        if (r >= 0 && scope->query.size > 0)
                r = rq_buf_append_text(target, "?");
        return r < 0 ? r : rq_buf_append_bytes(target, rq_buf_bytes(&scope->query));
}

static bool only_closes(rq_bytes members) {
        const size_t size = strlen(STREAM_CLOSE_MEMBERS);
        return members.size >= size && memcmp(members.data, STREAM_CLOSE_MEMBERS, size) == 0;
}

/* Any request of a transaction may contain its COMMIT, so all of them have a key. Another node then finds the outcome
 * in the log. Changes to temporary tables are not in the log, and a retry on the same node would repeat them. */
static void choose_route(const stream_call *c, call_request *request) {
        const char *baton = c->from.baton;
        request->pinned = c->scope->is_session_url || baton_has_temporary(baton);
        request->mode = request->pinned ? RETRY_ONCE : RETRY_KEYED;
        if (c->scope->is_session_url)
                request->node = sessions_node(c->hrana->proxy, rq_buf_bytes(&c->scope->prefix));
        else
                request->node = baton_is_portable(baton) ? NODE_ANY : c->from.node;
}

/* --- responses -------------------------------------------------------------------------- */

static void count_if_lost(stream_call *c, const call_response *response, const stream_failure *failure) {
        static const char text[] = "\"message\":\"" LOST_TRANSACTION_TEXT;
        uint64_t key = 0;
        if (traffic_state_of_session(rq_bytes_text(c->from.baton), &key) != STATE_SESSION_TRANSACTION)
                return;
        if (response == NULL ? failure->error != ERROR_OUTCOME_UNKNOWN
                             : response->body.size > 0 &&
                                       memmem(response->body.data, response->body.size, text, strlen(text)) != NULL)
                sessions_count_lost(c->hrana->proxy, c->scope->account, rq_buf_bytes(&c->scope->prefix),
                                    rq_buf_bytes(&c->scope->fields), key);
}

/* response: NULL if there is a failure. */
static void finish(stream_call *c, const call_response *response, const stream_failure *failure) {
        spool_done(&c->body);
        if (baton_has_transaction(c->from.baton))
                count_if_lost(c, response, failure);
        if (baton_has_transaction(c->from.baton) && (response == NULL || response->node != c->from.node))
                stream_call_discard(c->hrana, c->scope, &c->from, rq_bytes_text(STREAM_CLOSE_MEMBERS));
        c->done(c->arg, response, failure);
}

static void finish_given_up(stream_call *c, const call_response *response) {
        char text[1200];
        const bool is_unknown = response->failure == ERROR_OUTCOME_UNKNOWN;
        const char *prefix = is_unknown ? "" : "database is locked: ";
        const char *suffix = "";
        if (baton_has_temporary(c->from.baton))
                suffix = ". The temporary tables of this stream are lost: open a new stream";
        (void) snprintf(text, sizeof text, "%s%s%s", prefix, response->problem, suffix);
        finish(c, NULL, &(stream_failure) { is_unknown ? 504 : 503, response->failure,
                                            is_unknown ? "OUTCOME_UNKNOWN" : "SQLITE_BUSY", text });
}

static void finish_whole(stream_call *c, const call_response *response) {
        /* A node of version 0.3 ends the stream with its transaction. */
        static const stream_failure lost_transaction = {
                503, ERROR_NOT_COMMITTED, "SQLITE_BUSY",
                "database is locked: the transaction was lost with its node and rolled back. Run it again on a new "
                "stream",
        };
        static const char expired[] = "\"code\":\"STREAM_EXPIRED\""; /* that version sends no X-Rq-Error */
        if (response->status == 404 && baton_has_transaction(c->from.baton) && !c->scope->is_session_url &&
            response->body.size > 0 && memmem(response->body.data, response->body.size, expired, strlen(expired)))
                finish(c, NULL, &lost_transaction);
        else
                finish(c, response, NULL);
}

static void on_response(void *arg, const call_response *response) {
        stream_call *c = arg;
        c->call = NULL;
        if (response->failure == ERROR_RESULT_TOO_LARGE)
                finish(c, NULL, &(stream_failure) { 413, response->failure, "SQLITE_TOOBIG", response->problem });
        else if (response->failure != ERROR_NONE)
                finish_given_up(c, response);
        else
                finish_whole(c, response);
}

rq_err stream_call_start(stream_call *c, const stream_position *from, bool is_cursor, request_effect effect,
                         rq_buf *take_members) {
        static const call_handlers handlers = { .on_response = on_response };
        RQ_CLEANUP(rq_buf_done) rq_buf target = {0};
        proxy *p = c->hrana->proxy;
        const bool closes = only_closes(rq_buf_bytes(take_members));
        c->from = *from;
        c->body = (spool) { .budget = &p->buffers, .owner = c->scope->account };
        rq_err r = put_body(&c->body, from, take_members);
        if (r >= 0)
                r = put_target(&target, c->scope, is_cursor);
        call_request request = { .method = "POST", .target = rq_buf_bytes(&target), .body = spool_bytes(&c->body),
                                 .fields = rq_buf_bytes(&c->scope->fields), .timeout_us = c->scope->timeout_us,
                                 .spool = &c->body, .owner = c->scope->account };
        const bool may_be_open = baton_has_transaction(from->baton) || c->scope->is_session_url;
        request.only_reads = effect == REQUEST_READS || (effect == REQUEST_MAY_COMMIT && !may_be_open);
        request.is_ending = may_be_open && (effect == REQUEST_MAY_COMMIT || closes);
        choose_route(c, &request);
        request.is_local_read = effect == REQUEST_READS && !c->scope->is_session_url &&
                                baton_is_portable(from->baton) &&
                                site_takes_read(p->nodes, rq_buf_bytes(&c->scope->query), request.fields);
        if (r >= 0)
                r = call_start(p, &request, &handlers, c, &c->call);
        if (r < 0)
                spool_done(&c->body);
        return r;
}

void stream_call_cancel(stream_call *c) {
        if (c->call == NULL)
                return;
        c->call = call_cancel(c->call);
        spool_done(&c->body);
}

/* --- streams without a client ----------------------------------------------------------- */

void stream_call_discard(hrana_proxy *h, const stream_scope *scope, const stream_position *position, rq_bytes members) {
        RQ_CLEANUP(rq_buf_done) rq_buf target = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf fields = {0};
        RQ_CLEANUP(spool_done) spool body = { .budget = &h->proxy->buffers, .owner = scope->account };
        rq_buf copy = {0};
        call *c;
        if (rq_buf_append_bytes(&copy, members) < 0 || put_body(&body, position, &copy) < 0 ||
            put_target(&target, scope, false) < 0 || rq_buf_append_bytes(&fields, rq_buf_bytes(&scope->fields)) < 0)
                return;
        header_remove(&fields, "idempotency-key");
        const call_request request = {
                .method = "POST", .target = rq_buf_bytes(&target), .fields = rq_buf_bytes(&fields),
                .body = spool_bytes(&body), .mode = RETRY_ONCE, .node = position->node, .pinned = true,
                .timeout_us = DISCARD_TIMEOUT_US, .owner = scope->account, .is_ending = true,
        };
        (void) call_start(h->proxy, &request, NULL, NULL, &c);
}
