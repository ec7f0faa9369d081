#include "relay/sessions.h"

#include "core/header_lines.h"
#include "core/json_peek.h"
#include "core/query.h"
#include "core/sql_effect.h"
#include "hrana/lost_transaction.h"

#define JSON "application/json; charset=utf-8"

node_id sessions_node(proxy *p, rq_bytes prefix) {
        return affinity_get(&p->owners, traffic_session_url_key(prefix), NULL);
}

bool sessions_read_response(const traffic *t) {
        return t->has_session || t->kind == TRAFFIC_TX_BEGIN || t->kind == TRAFFIC_SESSION_NEW ||
               t->kind == TRAFFIC_BRANCH_NEW || t->state == STATE_TRANSACTION;
}

bool sessions_may_end(const traffic *t) {
        return t->kind == TRAFFIC_HRANA_PIPELINE ||
               (t->kind != TRAFFIC_HRANA_SOCKET && t->kind != TRAFFIC_HRANA_CURSOR && t->kind != TRAFFIC_CHANGES &&
                t->kind != TRAFFIC_UPLOAD && t->state != STATE_NONE);
}

/* Whether the body is a COMMIT or a ROLLBACK, as text or in JSON. A wrong guess affects only its admission. */
static bool is_end_of_transaction(rq_bytes body) {
        enum { BYTES_MAX = 64 };
        if (body.size > BYTES_MAX)
                return false;
        while (body.size > 0 && strchr("[\" \r\n", body.data[0]) != NULL)
                body = rq_bytes_of(body.data + 1, body.size - 1);
        while (body.size > 0 && strchr("]\" \r\n", body.data[body.size - 1]) != NULL)
                body.size--;
        return sql_writes_nothing(body, false) && !sql_writes_nothing(body, true);
}

bool sessions_ends(const traffic *t, const call_request *request) {
        if (t->state == STATE_NONE)
                return false;
        return t->kind == TRAFFIC_TX_COMMIT || strcmp(request->method, "DELETE") == 0 ||
               is_end_of_transaction(request->body);
}

bool sessions_route(proxy *p, const traffic *t, call_request *request) {
        affinity_mark mark;
        if (t->state == STATE_NONE)
                return true;
        request->node = affinity_get(&p->owners, t->state_key, &mark);
        if (mark == AFFINITY_LOST)
                return false;
        if (t->kind == TRAFFIC_TX_COMMIT) {
                request->is_first_commit = request->node != NODE_ANY && mark == AFFINITY_OPEN;
                (void) affinity_put(&p->owners, request->owner, t->state_key, request->node, AFFINITY_COMMITTING);
        } else if (t->state == STATE_TRANSACTION) {
                request->pinned = true;
                request->ends_transaction_if_lost = request->node != NODE_ANY && mark == AFFINITY_OPEN;
        } else if (t->state == STATE_SESSION_TRANSACTION) {
                /* A token that is used twice ends its transaction, and a COMMIT then reports the outcome. But a
                 * statement that follows a COMMIT would run twice. */
                request->mode = json_peek_is_one_statement(request->body) ? RETRY_IDEMPOTENT : RETRY_ONCE;
        } else if (t->kind != TRAFFIC_LOOKUP && t->kind != TRAFFIC_TX_BEGIN) {
                /* Not pinned: if the node is lost, another one responds with the usual error. */
                request->mode = RETRY_ONCE;
        }
        request->searches = t->state == STATE_BRANCH && request->node == NODE_ANY;
        return true;
}

static void count_lost(proxy *p, rq_bytes target, rq_bytes fields) {
        char name[TRAFFIC_NAME_BYTES];
        traffic_database_name(target, header_value(fields, "x-namespace"), name);
        p->counters.transactions_lost++;
        rq_log_notice("A transaction was lost with the connection to its node, and was not committed (database %s)",
                      name);
}

/* Each statement of a lost transaction fails, so the transaction is remembered, under a key that no request has. */
void sessions_count_lost(proxy *p, uint64_t owner, rq_bytes target, rq_bytes fields, uint64_t state_key) {
        const uint64_t key = traffic_state_key(STATE_NONE, rq_bytes_of(&state_key, sizeof state_key));
        affinity_mark mark;
        (void) affinity_get(&p->owners, key, &mark);
        if (mark == AFFINITY_LOST)
                return;
        (void) affinity_put(&p->owners, owner, key, NODE_ANY, AFFINITY_LOST);
        count_lost(p, target, fields);
}

static bool reports_loss(const call_response *response) {
        static const char text[] = "\"error\":\"" LOST_TRANSACTION_TEXT;
        return response->body.size > 0 && memmem(response->body.data, response->body.size, text, strlen(text)) != NULL;
}

static void learn_route(proxy *p, const holder *by, const call_response *response, uint64_t key) {
        (void) affinity_put(&p->owners, response->owner, key, response->node, AFFINITY_OPEN);
        affinity_hold(&p->owners, key, by);
}

static void learn_name(proxy *p, const holder *by, const call_response *response, traffic_state state,
                       const char *member) {
        const rq_bytes name = json_peek_member(response->body, member);
        if (name.size > 0)
                learn_route(p, by, response, traffic_state_key(state, name));
}

static void learn_token(proxy *p, const holder *by, const traffic *t, const call_response *response) {
        uint64_t key = 0;
        const rq_bytes token = json_peek_member(response->body, "session");
        if (traffic_state_of_session(token, &key) != STATE_NONE &&
            (key != t->state_key || t->state == STATE_SESSION_TRANSACTION))
                learn_route(p, by, response, key);
        if (token.size > 0 && t->state == STATE_SESSION_TRANSACTION && key != t->state_key)
                affinity_forget(&p->owners, t->state_key);
}

static void learn_from_success(proxy *p, const holder *by, const traffic *t, const call_request *request,
                               const call_response *response) {
        if (t->has_session || t->state == STATE_TRANSACTION)
                learn_token(p, by, t, response);
        if (t->kind == TRAFFIC_TX_BEGIN)
                learn_name(p, by, response, STATE_TRANSACTION, "transaction");
        else if (t->kind == TRAFFIC_SESSION_NEW)
                learn_name(p, by, response, STATE_SESSION_URL, "session");
        else if (t->kind == TRAFFIC_BRANCH_NEW)
                learn_name(p, by, response, STATE_BRANCH, "branch");
        else if (t->kind == TRAFFIC_TX_COMMIT || strcmp(request->method, "DELETE") == 0)
                affinity_forget(&p->owners, t->state_key);
        else if (t->kind != TRAFFIC_LOOKUP &&
                 (t->state == STATE_TRANSACTION || t->state == STATE_SESSION_URL || t->state == STATE_BRANCH))
                (void) affinity_put(&p->owners, response->owner, t->state_key, response->node, AFFINITY_OPEN);
}

/* Releases the write lock without waiting for its timeout, if only the connection was lost or the node comes back. */
static void roll_back(proxy *p, const traffic *t, const call_request *failed) {
        call_request request = *failed;
        rq_bytes query;
        call *c;
        query_split(t->target, &request.target, &query);
        while (t->kind == TRAFFIC_TX_COMMIT && request.target.size > 0 &&
               request.target.data[--request.target.size] != '/')
                ;
        request.pinned = request.is_ending = true;
        request.method = "DELETE";
        request.body = (rq_bytes) {0};
        request.mode = RETRY_READ;
        (void) call_start(p, &request, NULL, NULL, &c);
}

/* Whether a transaction of /db/tx went with its node, and has certainly not committed. */
static bool is_lost(proxy *p, const traffic *t, const call_request *request, const call_response *response) {
        affinity_mark mark;
        if (t->kind != TRAFFIC_TX_COMMIT)
                return response->failure != ERROR_NONE && response->failure != ERROR_OVERLOADED &&
                       affinity_get(&p->owners, t->state_key, &mark) != NODE_ANY && mark == AFFINITY_OPEN;
        if (response->status == 421) /* other nodes settle no commit for a user who may not write */
                return request->is_first_commit;
        return request->node != NODE_ANY && (response->node != request->node || response->was_interrupted) &&
               response->status == 404 && response->error == ERROR_NOT_COMMITTED;
}

bool sessions_learn(proxy *p, const http_conn *conn, const traffic *t, const call_request *request,
                    const call_response *response) {
        const holder by = { .all = &p->holdings, .owner = response->owner, .target = t->target,
                            .fields = request->fields, .accepted_us = exchange_started_us(conn) };
        if (response->failure == ERROR_NONE && response->status == 200 && !response->is_partial &&
            (t->state != STATE_NONE || sessions_read_response(t)))
                learn_from_success(p, &by, t, request, response);
        if (t->state != STATE_NONE && (response->status == 200 || response->error == ERROR_NOT_COMMITTED))
                affinity_hold(&p->owners, t->state_key, &by); /* as on a node, the latest credentials count */
        if (t->state == STATE_SESSION_TRANSACTION && reports_loss(response))
                sessions_count_lost(p, response->owner, t->target, request->fields, t->state_key);
        if (t->state != STATE_TRANSACTION || !is_lost(p, t, request, response))
                return false;
        (void) affinity_put(&p->owners, request->owner, t->state_key, request->node, AFFINITY_LOST);
        count_lost(p, t->target, request->fields);
        if (response->failure != ERROR_NONE || response->node != request->node)
                roll_back(p, t, request);
        return true;
}

void sessions_respond_lost(http_conn *conn, const traffic *t) {
        if (t->kind == TRAFFIC_TX_ROLLBACK)
                http_answer(conn, &(http_head) { .status = 200, .content_type = JSON },
                            rq_bytes_text("{\"results\":[{}]}"), (rq_bytes) {0});
        else
                http_answer(conn, &(http_head) { .status = 409, .error = ERROR_TRANSACTION_CONFLICT,
                                                 .content_type = JSON },
                            rq_bytes_text("{\"results\":[],\"error\":\"database is locked: the transaction's node was "
                                          "lost, and nothing was committed; run the transaction again\","
                                          "\"code\":\"TRANSACTION_CONFLICT\"}"), (rq_bytes) {0});
}

bool sessions_rewrite(const traffic *t, const call_response *response, rq_buf *body) {
        if (t->kind != TRAFFIC_SESSION_NEW || response->status != 200)
                return false;
        const rq_bytes url = json_peek_member(response->body, "url"),
                       name = json_peek_member(response->body, "session");
        if (url.size == 0)
                return false;
        /* The node's URL also has the database that X-Namespace has named. */
        const uint8_t *base = memmem(url.data, url.size, "/databases/", strlen("/databases/"));
        if (base != NULL)
                return rq_buf_printf(body, "{\"session\":\"%.*s\",\"path\":\"%.*s\"}", (int) name.size, name.data,
                                     (int) (url.data + url.size - base), base) >= 0;
        return rq_buf_printf(body, "{\"session\":\"%.*s\",\"path\":\"/session/%.*s/\"}", (int) name.size, name.data,
                             (int) name.size, name.data) >= 0;
}
