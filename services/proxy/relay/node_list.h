/* Puts the proxy's address in place of each node's, in /nodes and /leader. Some of rqlite's clients connect to these
 * addresses. There they would retry writes without an idempotency key, and ignore -database. */
#ifndef RQ_PROXY_NODE_LIST_H
#define RQ_PROXY_NODE_LIST_H

#include "core/traffic.h"
#include "relay/exchange.h"

bool node_list_is_rewritten(const proxy *p, const http_conn *conn, const traffic *t);

/* response: a node's complete, uncompressed 200. */
void node_list_respond(proxy *p, http_conn *conn, const traffic *t, const call_response *response);

#endif
