/* Requests that refer to state on one node: transactions, session URLs, branches and session tokens. */
#ifndef RQ_PROXY_SESSIONS_H
#define RQ_PROXY_SESSIONS_H

#include "relay/exchange.h"

/* The node of the session URL that a traffic's prefix names. NODE_ANY: not known. */
node_id sessions_node(proxy *p, rq_bytes prefix);

/* Whether sessions_learn() needs the response's body, which must then not be compressed. */
bool sessions_read_response(const traffic *t);

/* Whether a request may end a transaction, a session or a branch, by its head; whether it does, by its body too.
 * The second is not for libSQL's protocol. */
bool sessions_may_end(const traffic *t);
bool sessions_ends(const traffic *t, const call_request *request);

/* Adjusts the node and the mode of a request. False: its transaction is lost; use sessions_respond_lost(). */
bool sessions_route(proxy *p, const traffic *t, call_request *request);

/* Records which node holds the state that a response names. Returns whether the request's transaction is lost, in which
 * case sessions_respond_lost() replaces the response. */
bool sessions_learn(proxy *p, const http_conn *conn, const traffic *t, const call_request *request,
                    const call_response *response);

/* Counts and logs the loss of the transaction of a session token or a baton, once. */
void sessions_count_lost(proxy *p, uint64_t owner, rq_bytes target, rq_bytes fields, uint64_t state_key);

void sessions_respond_lost(http_conn *conn, const traffic *t);

/* A node with -http-self-url returns a session URL that leads past the proxy. Writes a body with a path instead, and
 * returns true, if this is such a response. */
bool sessions_rewrite(const traffic *t, const call_response *response, rq_buf *body);

#endif
