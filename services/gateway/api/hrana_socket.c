/* Hrana over a WebSocket. Its client says who it is in its first message, opens streams, and may send many requests
 * before the first is answered. */
#include <stdio.h>

#include "api/database_request.h"
#include "api/hrana_socket.h"
#include "auth/denials.h"
#include "base/cleanup.h"
#include "hrana/results.h"
#include "hrana/socket_streams.h"
#include "request/audit.h"
#include "request/endpoint.h"
#include "server/fields.h"
#include "request/parsing.h"
#include "request/permit.h"
#include "request/shares.h"
#include "server/websocket_conn.h"

extern const endpoint_functions hrana_socket_endpoint;

#define NO_SUCH_USER  "no user with the permission query has this token"
#define USERS_CHANGED "the users have changed: say hello again"

static const rq_permissions needs = RQ_MAY_QUERY;
static const route_rule rule = { .kind = RULE_DATABASE };

static hrana_socket *socket_of(const exchange *ex) { return *(hrana_socket *const *) (const void *) ex->own; }

/* --- who it is --------------------------------------------------------------------------------- */

static void refuse(hrana_socket *s, const char *text, const char *code, error_code exact, unsigned why) {
        RQ_CLEANUP(rq_buf_done) rq_buf message = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf error = {0};
        const gateway *gw = s->ex->gw;
        const uint64_t id = s->ex->id;
        rq_err r = hrana_error_append_text(&error, rq_bytes_text(text), code, exact);
        if (r >= 0)
                r = hrana_message_hello_error(&message, s->encoding, rq_buf_bytes(&error));
        hrana_socket_say(s, r, &message);
        if (exchange_find(&gw->exchanges, id) != NULL)
                hrana_socket_end(s, why, "");
}

static void refuse_for(hrana_socket *s, const failure_answer *refusal) {
        if (refusal->status == 403)
                audit_denial(s->ex, rq_bytes_text(refusal->text));
        if (refusal->status == 503)
                refuse(s, refusal->text, "SQLITE_BUSY", refusal->error, WEBSOCKET_TRY_LATER);
        else
                refuse(s, refusal->text, refusal->status == 403 ? "SQLITE_AUTH" : "AUTH_JWT_INVALID", refusal->error,
                       WEBSOCKET_NORMAL);
}

static void greet(hrana_socket *s, const access_answer *answer) {
        RQ_CLEANUP(rq_buf_done) rq_buf message = {0};
        exchange *ex = s->ex;
        named_refusal expired;
        failure_answer refusal;
        char full[QUOTA_REFUSAL_BYTES];
        s->greeted = false;
        permit_admit(ex, answer, access_token_user(ex->gw->access, s->shown), rule);
        if (ex->identity != NULL && !permit_enter_database(ex, database_request_name(ex), &refusal)) {
                refuse_for(s, &refusal);
                return;
        }
        if (http_conn_claim(ex->conn, ex->params.database) != NULL) {
                refuse(s, share_refusal(ex, RESOURCE_CONNECTIONS, full), "SQLITE_BUSY", ERROR_OVERLOADED,
                       WEBSOCKET_TRY_LATER);
                return;
        }
        if (ex->identity != NULL)
                s->owner = (rq_hash128) { .low = ex->identity->owner };
        socket_streams_permit(s);
        if (s->name[0] != '\0' && s->named == NULL) {
                s->named = named_find(ex, rq_bytes_text(s->name), s->owner, &expired);
                if (s->named == NULL) {
                        refuse(s, expired.text, "SESSION_EXPIRED", expired.error, WEBSOCKET_NORMAL);
                        return;
                }
                named_hold(s->named);
        }
        s->greeted = true;
        hrana_socket_say(s, hrana_message_hello_ok(&message, s->encoding), &message);
}

static void forget_token(hrana_socket *s) {
        if (s->token.data != NULL)
                explicit_bzero(s->token.data, s->token.capacity);
        rq_buf_done(&s->token);
        s->token = (rq_buf) {0};
}

enum { EXPLANATION_BYTES = sizeof NO_SUCH_USER ": " + DENIAL_TEXT_BYTES };

static void explain_denial(const hrana_socket *s, const access_answer *answer, char text[static EXPLANATION_BYTES]) {
        const gateway *gw = s->ex->gw;
        const denial_text why = denial_of_token(answer, rq_buf_bytes(&s->token), gw->access_copy.is_enabled);
        const bool lacks_query = access_token_user(gw->access, s->shown).size > 0;
        (void) snprintf(text, EXPLANATION_BYTES, "%s%s", answer->why == DENIAL_UNTOLD ? NO_SUCH_USER ": " : "",
                        lacks_query ? "the user lacks that permission. Add it in the -auth file" : why.reason);
}

/* The socket may be gone after it. */
static void take_answer(hrana_socket *s, const access_answer *answer) {
        char explanation[EXPLANATION_BYTES];
        if (answer->verdict == ACCESS_DENIED)
                explain_denial(s, answer, explanation);
        s->check = answer->verdict == ACCESS_LATER ? answer->check : 0;
        if (s->check == 0)
                forget_token(s);
        switch (answer->verdict) {
        case ACCESS_LATER:
                hrana_socket_pace(s);
                return;
        case ACCESS_BUSY:
                refuse(s, "too many passwords are being checked, nothing was done, try again", "SQLITE_BUSY",
                       ERROR_OVERLOADED, WEBSOCKET_TRY_LATER);
                return;
        case ACCESS_SLOWED:
                refuse(s, "too many wrong passwords for this user from this address, wait, and try again",
                       "SQLITE_BUSY", ERROR_RATE_LIMITED, WEBSOCKET_TRY_LATER);
                return;
        case ACCESS_UNAVAILABLE:
                refuse(s, answer->problem, "SQLITE_BUSY", ERROR_UNAVAILABLE, WEBSOCKET_TRY_LATER);
                return;
        case ACCESS_DENIED:
                refuse(s, explanation, "AUTH_JWT_INVALID", ERROR_UNAUTHORIZED, WEBSOCKET_NORMAL);
                return;
        case ACCESS_GRANTED:
                greet(s, answer);
        }
}

static void check_hello(hrana_socket *s, access_stage stage) {
        const access_answer answer = access_check_token(s->ex->gw->access, s->ex->conn, rq_buf_bytes(&s->token), needs,
                                                        stage);
        take_answer(s, &answer);
}

/* The socket may be gone after it. */
static void take_hello(hrana_socket *s, rq_bytes token) {
        token = field_trim_any(token, CREDENTIALS_PADDING);
        s->shown = access_token_hash(s->ex->gw->access, token);
        s->owner = access_token_identity(s->ex->gw->access, token);
        if (token.size > JWT_BYTES_MAX)
                token.size = JWT_BYTES_MAX + 1; /* enough to be refused as too long */
        if (token.size > 0 && rq_buf_append_bytes(&s->token, token) < 0)
                hrana_socket_end(s, WEBSOCKET_TRY_LATER, "no memory for this message");
        else
                check_hello(s, STAGE_FIRST);
}

/* --- messages ------------------------------------------------------------------------------------ */

typedef struct parsed_message {
        hrana_encoding encoding;
        rq_arena *arena;
        hrana_message message;
        bool is_readable;
        rq_err err;
} parsed_message;

typedef struct large_message {
        parsing parsing;
        parsed_message parsed;
        rq_buf frames;
        rq_bytes text; /* among them */
} large_message;

static void take_messages(exchange *ex);

static void parse(parsed_message *m, rq_bytes text) {
        m->arena = rq_arena_new();
        m->err = m->arena != NULL ? hrana_message_read(m->arena, m->encoding, text, &m->message, &m->is_readable)
                                  : RQ_ENOMEM;
}

/* The socket may be gone after it. */
static void take_parsed(hrana_socket *s, parsed_message *m) {
        if (m->err < 0)
                hrana_socket_end(s, WEBSOCKET_TOO_BIG, "no memory for this message");
        else if (!m->is_readable)
                hrana_socket_end(s, WEBSOCKET_AGAINST_PROTOCOL,
                                 s->encoding == HRANA_JSON ? "a message isn't JSON" : "a message isn't Protobuf");
        else if (m->message.kind == HRANA_HELLO)
                take_hello(s, m->message.token);
        else if (m->message.kind == HRANA_UNKNOWN || !s->greeted)
                hrana_socket_end(s, WEBSOCKET_AGAINST_PROTOCOL,
                                 s->greeted ? "a message is a hello or a request" : "the first message is a hello");
        else
                socket_streams_receive(s, &m->message, &m->arena);
}

static void parse_large(parsing *job) {
        large_message *large = RQ_LIST_ENTRY(job, large_message, parsing);
        parse(&large->parsed, large->text);
}

static void on_parsed(parsing *job, exchange *ex) {
        large_message *large = RQ_LIST_ENTRY(job, large_message, parsing);
        gateway *gw = ex != NULL ? ex->gw : NULL;
        const uint64_t id = ex != NULL ? ex->id : 0;
        if (ex != NULL) {
                socket_of(ex)->parsed_bytes = 0;
                take_parsed(socket_of(ex), &large->parsed);
        }
        (void) rq_arena_free(large->parsed.arena);
        rq_buf_done(&large->frames);
        free(large);
        if (gw != NULL && exchange_find(&gw->exchanges, id) != NULL)
                take_messages(ex);
}

/* The socket may be gone after it. */
static void take_message(hrana_socket *s, rq_bytes text) {
        parsed_message m = { .encoding = s->encoding };
        large_message *large = text.size > PARSING_LOOP_BYTES_MAX ? malloc(sizeof *large) : NULL;
        rq_buf frames;
        if (large != NULL && websocket_detach(&s->frames, text, &frames) >= 0) {
                *large = (large_message) { .parsing = { .run = parse_large, .done = on_parsed }, .parsed = m,
                                           .frames = frames, .text = text };
                s->parsed_bytes = text.size;
                parsing_start(&large->parsing, s->ex);
                return;
        }
        free(large);
        parse(&m, text);
        take_parsed(s, &m);
        (void) rq_arena_free(m.arena);
}

/* Counts what the socket holds of its client's input. False: the socket was closed. */
static bool charge_input(hrana_socket *s) {
        char refusal[QUOTA_REFUSAL_BYTES], why[QUOTA_REFUSAL_BYTES];
        if (hrana_socket_take_input(s))
                return true;
        (void) snprintf(why, sizeof why, "too many requests are under way, try again%s",
                        share_refusal(s->ex, RESOURCE_BODY_BYTES, refusal) + strlen(RESOURCE_BUSY_TEXT));
        hrana_socket_end(s, WEBSOCKET_TRY_LATER, why);
        return false;
}

static void take_messages(exchange *ex) {
        const uint64_t id = ex->id;
        gateway *gw = ex->gw;
        hrana_socket *s = socket_of(ex);
        websocket_kind kind;
        rq_bytes text;
        int r = 0;
        while (s->check == 0 && ex->parsing == NULL && !hrana_socket_must_read(s) &&
               (r = websocket_next(&s->frames, s->greeted ? gw->config->max_body_bytes : HRANA_HELLO_BYTES_MAX,
                                   &kind, &text)) > 0) {
                if (kind == WEBSOCKET_PING)
                        websocket_send(ex->conn, WEBSOCKET_PONG, text);
                else if (kind == WEBSOCKET_CLOSE)
                        hrana_socket_end(s, WEBSOCKET_NORMAL, "");
                else if (kind == (s->encoding == HRANA_JSON ? WEBSOCKET_TEXT : WEBSOCKET_BINARY))
                        take_message(s, text);
                else if (kind == WEBSOCKET_TEXT || kind == WEBSOCKET_BINARY)
                        hrana_socket_end(s, WEBSOCKET_AGAINST_PROTOCOL,
                                         s->encoding == HRANA_JSON ? "messages are text" : "messages are binary");
                if (exchange_find(&gw->exchanges, id) == NULL || !charge_input(s))
                        return;
        }
        if (charge_input(s) && r < 0 && r != RQ_ENOMEM)
                hrana_socket_end(s, r == RQ_ETOOBIG ? WEBSOCKET_TOO_BIG : WEBSOCKET_AGAINST_PROTOCOL,
                                 r != RQ_ETOOBIG ? "a frame is malformed"
                                 : s->greeted    ? "a message is larger than -max-body-size"
                                                 : "the first message is larger than 4 KiB");
        else if (r < 0)
                hrana_socket_end(s, WEBSOCKET_TOO_BIG, "no memory for this message");
        else
                hrana_socket_pace(s);
}

/* The next socket behind the cursor; NULL: there is none. */
static hrana_socket *next_socket(gateway *gw, uint32_t *cursor) {
        const exchange *ex;
        while ((ex = exchange_next(&gw->exchanges, cursor)) != NULL)
                if (ex->endpoint != NULL && ex->endpoint->functions == &hrana_socket_endpoint && socket_of(ex) != NULL)
                        return socket_of(ex);
        return NULL;
}

void hrana_socket_on_users(gateway *gw) {
        hrana_socket *s;
        for (uint32_t cursor = 0; (s = next_socket(gw, &cursor)) != NULL;) {
                if (!s->greeted || s->ex->identity != NULL)
                        continue;
                const rq_permissions may = access_may_still(gw->access, s->shown);
                if (!rq_permissions_cover(may, needs)) {
                        hrana_socket_end(s, WEBSOCKET_NORMAL, USERS_CHANGED);
                        continue;
                }
                exchange_permit(s->ex, access_token_user(gw->access, s->shown), may);
                socket_streams_permit(s);
        }
}

static void recheck(exchange *ex, uint64_t now_us) {
        const hrana_socket *s = socket_of(ex);
        (void) now_us;
        if (s != NULL && s->greeted && ex->may_write != ex->rights->may_write) {
                ex->may_write = ex->rights->may_write;
                socket_streams_permit(s);
        }
}

/* A write of it may still be applied, so no reason says that nothing was done. */
static bool end(exchange *ex, const failure_answer *why) {
        hrana_socket *s = socket_of(ex);
        const bool is_about_user = why->error != ERROR_NO_DATABASE && why->error != ERROR_CANCELED;
        if (s == NULL || (is_about_user && !s->greeted))
                return false;
        if (http_conn_queued(ex->conn) > HRANA_SOCKET_QUEUED_BYTES_MAX) { /* it reads nothing */
                http_conn *conn = ex->conn;
                exchange_free(ex);
                http_answer_cut(conn);
        } else if (why->status == 503) {
                hrana_socket_end(s, WEBSOCKET_TRY_LATER, "this node cannot confirm the user, connect again");
        } else if (is_about_user) {
                hrana_socket_end(s, WEBSOCKET_NORMAL, why->status == 401 ? why->text : USERS_CHANGED);
        } else {
                hrana_socket_end(s, WEBSOCKET_NORMAL, why->error == ERROR_CANCELED
                                                              ? "an administrator has closed this connection"
                                                              : "the database was dropped");
        }
        return true;
}

bool hrana_socket_count_streams(const exchange *ex, uint32_t *ret_count) {
        if (ex->endpoint->functions != &hrana_socket_endpoint || !ex->has_begun || socket_of(ex) == NULL)
                return false;
        *ret_count = socket_of(ex)->stream_count;
        return true;
}

void hrana_socket_on_access(gateway *gw, uint64_t check, access_stage stage, rq_permissions may) {
        const access_answer decided = { .verdict = rq_permissions_cover(may, needs) ? ACCESS_GRANTED : ACCESS_DENIED,
                                        .may = may };
        hrana_socket *s;
        for (uint32_t cursor = 0; (s = next_socket(gw, &cursor)) != NULL;) {
                exchange *ex = s->ex;
                const uint64_t id = ex->id;
                if (s->check != check)
                        continue;
                if (stage != STAGE_DECIDED)
                        check_hello(s, stage);
                else
                        take_answer(s, &decided);
                if (exchange_find(&gw->exchanges, id) != NULL)
                        take_messages(ex);
        }
}

/* Nothing is in work, on its way here, or kept for its client. */
static bool is_idle(const hrana_socket *s, bool with_transactions) {
        if (s->named != NULL && named_in_transaction(s->named) && !with_transactions)
                return false;
        if (s->check != 0 || s->waiting > 0 || s->frames.in.size > s->frames.at || s->frames.fragments.size > 0 ||
            s->ex->parsing != NULL)
                return false;
        return socket_streams_all_idle(s, with_transactions);
}

void hrana_socket_end_idle(gateway *gw, bool with_transactions) {
        hrana_socket *s;
        for (uint32_t cursor = 0; (s = next_socket(gw, &cursor)) != NULL;)
                if (is_idle(s, with_transactions))
                        hrana_socket_end(s, WEBSOCKET_GOING_AWAY, "this node is about to be stopped, ask another one");
}

/* --- the connection ------------------------------------------------------------------------------- */

bool hrana_socket_is_offered(const http_request *request) {
        return request->websocket_key.size > 0 && hrana_socket_protocol(request->websocket_protocols) != NULL;
}

static void on_free(exchange *ex) {
        hrana_socket *s = socket_of(ex);
        if (s == NULL)
                return;
        socket_streams_finish(s);
        if (s->named != NULL)
                named_release(s->named);
        forget_token(s);
        hrana_texts_done(&s->texts);
        websocket_done(&s->frames);
        free(s);
}

static void take_bytes(exchange *ex, rq_bytes piece) {
        hrana_socket *s = socket_of(ex);
        if (s == NULL)
                return; /* a body of the request itself */
        if (websocket_take(&s->frames, piece) < 0)
                hrana_socket_end(s, WEBSOCKET_TOO_BIG, "no memory for this message");
        else
                take_messages(ex);
}

/* The client has read: the requests that waited for that go on. */
static void on_drained(exchange *ex) {
        const uint64_t id = ex->id;
        gateway *gw = ex->gw;
        hrana_socket *s = socket_of(ex);
        if (s == NULL || !s->held)
                return;
        s->held = false;
        socket_streams_go_on(s);
        if (exchange_find(&gw->exchanges, id) != NULL)
                take_messages(ex);
}

static void upgrade(exchange *ex) {
        const http_request *request = http_conn_request(ex->conn);
        const char *protocol = hrana_socket_protocol(request->websocket_protocols);
        hrana_socket *s = protocol != NULL && request->websocket_key.size > 0 ? calloc(1, sizeof *s) : NULL;
        if (s == NULL) {
                api_refuse_invalid(ex,
                                   "this path is for WebSockets that speak hrana3-protobuf, hrana3, hrana2 or hrana1");
                return;
        }
        *(hrana_socket **) exchange_own(ex) = s;
        ex->on_free = on_free;
        s->ex = ex;
        (void) snprintf(s->name, sizeof s->name, "%.*s", (int) ex->params.named.size,
                        ex->params.named.size > 0 ? (const char *) ex->params.named.data : "");
        s->encoding = hrana_socket_encoding(protocol);
        rq_list_init(&s->streams);
        websocket_upgrade(ex->conn, protocol);
}

static void gone(exchange *ex) { exchange_free(ex); }

const endpoint_functions hrana_socket_endpoint = {
        .body = take_bytes, .complete = upgrade, .drained = on_drained, .gone = gone, .end = end, .recheck = recheck
};
