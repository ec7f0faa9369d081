#include "relay/node_list.h"

#include <jansson.h>

#include "base/cleanup.h"
#include "core/header_lines.h"
#include "core/query.h"

/* rqctl manages each node at its own address. All versions of it identify themselves as rqsql. */
static bool wants_real_addresses(const http_conn *conn) {
        const rq_bytes lines = http_conn_header_lines(conn);
        rq_bytes agent = header_value(lines, "user-agent");
        return rq_bytes_equal(field_take(&agent, '/'), rq_bytes_text("rqsql")) ||
               rq_bytes_equal(header_value(lines, "x-rq-addresses"), rq_bytes_text("direct"));
}

bool node_list_is_rewritten(const proxy *p, const http_conn *conn, const traffic *t) {
        return t->lists_nodes && (p->config->database[0] != '\0' || !wants_real_addresses(conn));
}

/* The document is one node, an object of nodes by id, or an array under "nodes". False: it is not all replaced. */
static bool replace_addresses(json_t *document, json_t *address) {
        if (json_is_string(json_object_get(document, "addr")))
                return json_object_set(document, "api_addr", address) == 0;
        json_t *list = json_object_get(document, "nodes");
        bool is_done = json_is_object(document);
        for (size_t i = 0; i < json_array_size(list); i++)
                is_done &= json_object_set(json_array_get(list, i), "api_addr", address) == 0;
        for (void *at = json_object_iter(document); at != NULL && !json_is_array(list);
             at = json_object_iter_next(document, at))
                is_done &= json_object_set(json_object_iter_value(at), "api_addr", address) == 0;
        return is_done;
}

void node_list_respond(proxy *p, http_conn *conn, const traffic *t, const call_response *response) {
        const rq_bytes host = http_conn_request(conn)->page.host;
        json_auto_t *document = json_loadb((const char *) response->body.data, response->body.size, 0, NULL);
        json_auto_t *address = json_sprintf("%s://%.*s", p->config->listen_tls.cert_file[0] != '\0' ? "https" : "http",
                                            (int) host.size, host.size > 0 ? (const char *) host.data : "");
        const size_t flags = (query_is_on(t->query, "pretty") ? JSON_INDENT(4) : JSON_COMPACT) |
                             JSON_REAL_PRECISION(12);
        RQ_CLEANUP(rq_freep) char *text = replace_addresses(document, address) ? json_dumps(document, flags) : NULL;
        if (text != NULL)
                (void) exchange_respond(p, conn, response, rq_bytes_text(text), (rq_bytes) {0});
        else
                http_refuse(conn, 503, ERROR_UNAVAILABLE, "the proxy could not read the list of nodes, try again");
}
