/* With -database, /nodes lists the proxy's address for every node. Some of rqlite's clients connect to the addresses in
 * that list, where they would reach the default database. */
#ifndef RQ_PROXY_NODE_LIST_H
#define RQ_PROXY_NODE_LIST_H

#include "core/traffic.h"
#include "relay/exchange.h"

static inline bool node_list_is_rewritten(const proxy *p, const traffic *t) {
        return t->lists_nodes && p->config->database[0] != '\0';
}

/* response: a node's complete, uncompressed 200. */
void node_list_respond(proxy *p, http_conn *conn, const call_response *response);

#endif
