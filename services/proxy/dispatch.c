#include "dispatch.h"

#include "cluster/fetch.h"
#include "core/header_lines.h"
#include "hrana/hrana.h"
#include "hrana/socket_message.h"
#include "relay/changes.h"
#include "relay/forward.h"
#include "relay/sessions.h"
#include "relay/status.h"

static bool is_probe(const http_conn *conn) {
        const rq_bytes agent = header_value(http_conn_header_lines(conn), "user-agent");
        return rq_bytes_equal(agent, rq_bytes_text(FETCH_USER_AGENT));
}

/* False: the request was refused. */
static bool select_database(proxy *p, http_conn *conn, const traffic *t) {
        const char *only = p->config->database;
        const traffic_reach reach = only[0] != '\0' ? traffic_reach_of(t, only) : REACH_OWN;
        char text[256];
        if (reach != REACH_OWN) {
                const bool is_other = reach == REACH_OTHER;
                (void) snprintf(text, sizeof text, "nothing was done: this rq-proxy serves only the database \"%s\" "
                                "(-database), and the request concerns others. Send it to a node", only);
                http_refuse(conn, is_other ? 400 : 404, is_other ? ERROR_INVALID_REQUEST : ERROR_NOT_FOUND, text);
                return false;
        }
        rq_err r = http_conn_add_namespace(conn, rq_bytes_text(only));
        if (r >= 0)
                r = http_conn_add_host_namespace(conn, p->config->database_domain);
        if (r < 0)
                exchange_refuse(p, conn, r);
        return r >= 0;
}

/* False: the request was refused. The proxy's own paths are always served. */
static bool claim_connection(proxy *p, http_conn *conn, const traffic *t) {
        if (t->kind >= TRAFFIC_PROXY_STATUS)
                return true;
        const rq_bytes namespace = exchange_namespace(conn);
        const uint64_t database = traffic_database_key(http_conn_method(conn), t->target, namespace),
                       owner = tenants_owner(&p->tenants, database,
                                             header_value(http_conn_header_lines(conn), "authorization"),
                                             http_conn_address(conn));
        if (p->config->database[0] == '\0' && database != 0 && !traffic_is_default_database(database))
                http_server_share(p->http);
        const quota *full = http_conn_claim(conn, owner);
        if (full == NULL || (sessions_may_end(t) && http_conn_request(conn)->content_length <= BUDGET_TINY_BYTES &&
                             http_conn_claim_extra(conn, owner)))
                return true;
        exchange_refuse_over_share(p, conn, full, owner);
        return false;
}

static void begin(proxy *p, http_conn *conn) {
        const http_request *request = http_conn_request(conn);
        const bool offers_hrana = request->websocket_key.size > 0 &&
                                  hrana_socket_protocol(request->websocket_protocols) != NULL;
        const traffic t = traffic_classify(request->method, rq_bytes_of(request->target, request->target_size),
                                           offers_hrana);
        if (!select_database(p, conn, &t) || !claim_connection(p, conn, &t))
                return;
        if (offers_hrana && t.kind != TRAFFIC_HRANA_SOCKET) {
                http_refuse(conn, 400, ERROR_INVALID_REQUEST,
                            "the path of a WebSocket must begin with /databases/NAME/ to name a database");
                return;
        }
        switch (t.kind) {
        case TRAFFIC_HRANA_PIPELINE:
        case TRAFFIC_HRANA_CURSOR:
        case TRAFFIC_HRANA_SOCKET:
                hrana_proxy_begin(p, conn, &t);
                return;
        case TRAFFIC_PROXY_STATUS:
        case TRAFFIC_PROXY_READY:
        case TRAFFIC_PROXY_LIVE:
        case TRAFFIC_PROXY_UNKNOWN:
                status_respond(p, conn, &t);
                return;
        case TRAFFIC_ONE_NODE:
                http_refuse(conn, 400, ERROR_UNSUPPORTED,
                            "nothing was done: this request concerns one node, and this address is an rq-proxy, which "
                            "switches between nodes. Send it to the node's own address (rqctl -H ADDRESS); rqctl "
                            "status lists the addresses");
                return;
        case TRAFFIC_CHANGES:
                if (changes_begin(p, conn, &t))
                        return;
                break;
        case TRAFFIC_LOOKUP:
                if (!is_probe(conn))
                        break;
                /* A proxy that took itself or another one for a node would forward in a circle. */
                http_refuse(conn, 400, ERROR_INVALID_REQUEST, "this address is an rq-proxy; -nodes must list nodes");
                return;
        default:
                break;
        }
        forward_begin(p, conn, &t);
}

static void on_headers(void *arg, http_conn *conn) {
        const http_request *request = http_conn_request(conn);
        const bool may_be_large = request->content_length > BUDGET_SMALL_BYTES ||
                                  (request->has_body && !request->has_length);
        begin(arg, conn);
        if (may_be_large && http_conn_data(conn) != NULL)
                exchange_hold_request(arg, conn);
}

static void on_body(void *arg, http_conn *conn, rq_bytes piece) {
        exchange *ex = http_conn_data(conn);
        (void) arg;
        if (ex != NULL && ex->events->on_body != NULL)
                ex->events->on_body(ex, piece);
}

static void on_complete(void *arg, http_conn *conn) {
        exchange *ex = http_conn_data(conn);
        (void) arg;
        if (ex == NULL)
                return;
        holding_release(&ex->holding); /* from here on, a node decides */
        if (ex->events->on_complete != NULL)
                ex->events->on_complete(ex);
}

static void on_drained(void *arg, http_conn *conn) {
        exchange *ex = http_conn_data(conn);
        (void) arg;
        if (ex != NULL && ex->events->on_drained != NULL)
                ex->events->on_drained(ex);
}

static void on_gone(void *arg, http_conn *conn) {
        exchange *ex = http_conn_data(conn);
        (void) arg;
        if (ex != NULL)
                ex->events->on_gone(ex);
}

const http_handlers proxy_http_handlers = {
        .on_headers = on_headers,
        .on_body = on_body,
        .on_complete = on_complete,
        .on_drained = on_drained,
        .on_gone = on_gone,
        .on_sent = exchange_on_sent,
};
