#include "relay/node_list.h"

#include <jansson.h>

#include "base/cleanup.h"

/* The list is an object of nodes by id, or with ver=2 an array under "nodes". False: it is not all replaced. */
static bool replace_addresses(json_t *document, json_t *address) {
        json_t *list = json_object_get(document, "nodes");
        bool is_done = json_is_object(document);
        for (size_t i = 0; i < json_array_size(list); i++)
                is_done &= json_object_set(json_array_get(list, i), "api_addr", address) == 0;
        for (void *at = json_object_iter(document); at != NULL && !json_is_array(list);
             at = json_object_iter_next(document, at))
                is_done &= json_object_set(json_object_iter_value(at), "api_addr", address) == 0;
        return is_done;
}

void node_list_respond(proxy *p, http_conn *conn, const call_response *response) {
        const rq_bytes host = http_conn_request(conn)->page.host;
        json_auto_t *document = json_loadb((const char *) response->body.data, response->body.size, 0, NULL);
        json_auto_t *address = json_sprintf("%s://%.*s", p->config->listen_tls.cert_file[0] != '\0' ? "https" : "http",
                                            (int) host.size, host.size > 0 ? (const char *) host.data : "");
        RQ_CLEANUP(rq_freep) char *text = replace_addresses(document, address) ? json_dumps(document, JSON_COMPACT)
                                                                               : NULL;
        if (text != NULL)
                (void) exchange_respond(p, conn, response, rq_bytes_text(text), (rq_bytes) {0});
        else
                http_refuse(conn, 503, ERROR_UNAVAILABLE, "the proxy could not read the list of nodes, try again");
}
