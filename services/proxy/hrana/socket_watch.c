#include "hrana/socket_watch.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/nodes.h"
#include "core/header_lines.h"
#include "core/query.h"
#include "hrana/relayed.h"
#include "server/websocket_conn.h"

enum {
        SWEEP_INTERVAL_US = 500 * 1000,
        CHECKS_MAX        = 8, /* in progress, for all sockets together */
};

/* A change of a node's state counts too: the node that was asked last may have been cut off before a revocation. */
static uint64_t users_version(const hrana_proxy *h) {
        const nodes *all = h->proxy->nodes;
        return all->users_changes > 0 ? all->users_changes + all->changes : 0;
}

static void note_expiry(client_socket *s, const call_response *response) {
        const rq_bytes text = header_value(response->fields, CREDENTIALS_TTL_FIELD);
        uint64_t left_us = 0;
        s->watch.is_of_catalog = text.size > 0;
        s->watch.expires_us = query_number(text, &left_us) ? rq_clock_mono_us() + left_us : UINT64_MAX;
}

void socket_watch_close(client_socket *s, const call_response *refusal) {
        static const char expired[] = "the token has expired";
        const char *why = "these credentials were revoked";
        if (refusal->status != 401 || !s->watch.is_of_catalog)
                why = "the users have changed: say hello again";
        else if (refusal->body.size > 0 && memmem(refusal->body.data, refusal->body.size, expired, strlen(expired)))
                why = expired;
        socket_end(s, WEBSOCKET_NORMAL, why);
}

static void start_checks(hrana_proxy *h);

static void on_checked(void *arg, const call_response *response) {
        client_socket *s = arg;
        hrana_proxy *h = s->hrana;
        socket_enter(s);
        s->watch.call = NULL;
        h->check_count--;
        if (response->failure != ERROR_NONE || response->status == 429 || response->status >= 500)
                s->watch.expires_us = 0;
        else if (response->status == 401 || response->status == 403)
                socket_watch_close(s, response);
        else
                note_expiry(s, response);
        socket_leave(s);
        start_checks(h);
}

/* The base path without /session/NAME, so that a check neither waits for the session nor keeps it alive. */
static rq_bytes database_prefix(const stream_scope *scope) {
        rq_bytes prefix = rq_buf_bytes(&scope->prefix);
        for (int segments = scope->is_session_url ? 2 : 0; segments > 0 && prefix.size > 0;)
                segments -= prefix.data[--prefix.size] == '/';
        return prefix;
}

static rq_err start_check(client_socket *s) {
        static const call_handlers handlers = { .on_response = on_checked };
        RQ_CLEANUP(rq_buf_done) rq_buf target = {0};
        rq_err r = rq_buf_append_bytes(&target, database_prefix(&s->scope));
        if (r >= 0)
                r = rq_buf_append_text(&target, "/v3/pipeline");
        const call_request request = {
                .method = "POST", .target = rq_buf_bytes(&target), .fields = rq_buf_bytes(&s->scope.fields),
                .body = rq_bytes_text("{\"requests\":[]}"), .mode = RETRY_READ, .node = NODE_ANY,
                .owner = s->scope.account,
        };
        return r < 0 ? r : call_start(s->hrana->proxy, &request, &handlers, s, &s->watch.call);
}

static void start_checks(hrana_proxy *h) {
        while (h->check_count < CHECKS_MAX && h->unchecked.count > 0) {
                client_socket *s = RQ_LIST_ENTRY(fair_queue_pop(&h->unchecked, NULL, NULL), client_socket, watch.entry);
                if (start_check(s) < 0)
                        continue; /* until the next sweep */
                s->watch.users_version = users_version(h);
                h->check_count++;
        }
}

static bool needs_check(const client_socket *s, uint64_t now_us) {
        return s->is_greeted && s->check.call == NULL && s->watch.call == NULL &&
               !fair_entry_is_queued(&s->watch.entry) &&
               (s->watch.users_version != users_version(s->hrana) || now_us >= s->watch.expires_us);
}

static void on_sweep(void *arg) {
        hrana_proxy *h = arg;
        const uint64_t now_us = rq_clock_mono_us();
        for (rq_list *at = h->sockets.next; at != &h->sockets; at = at->next) {
                client_socket *s = RQ_LIST_ENTRY(at, client_socket, node);
                if (needs_check(s, now_us))
                        fair_queue_push(&h->unchecked, &s->watch.entry, s->scope.account);
        }
        start_checks(h);
        h->is_watching = !rq_list_empty(&h->sockets);
        if (h->is_watching)
                rq_timer_set(&h->watch_timer, SWEEP_INTERVAL_US);
}

rq_err socket_watch_init(hrana_proxy *h) {
        fair_queue_init(&h->unchecked);
        return rq_timer_init(&h->watch_timer, h->proxy->loop, on_sweep, h);
}

void socket_watch_reset(client_socket *s) {
        s->hrana->check_count -= s->watch.call != NULL;
        s->watch.call = call_cancel(s->watch.call);
        s->watch.users_version = users_version(s->hrana);
        fair_queue_remove(&s->hrana->unchecked, &s->watch.entry);
}

void socket_watch_start(client_socket *s, const call_response *response) {
        note_expiry(s, response);
        if (!RQ_TAKE(s->hrana->is_watching, true))
                rq_timer_set(&s->hrana->watch_timer, SWEEP_INTERVAL_US);
}
