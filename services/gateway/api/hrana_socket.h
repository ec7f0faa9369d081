/* The endpoint for Hrana over a WebSocket, and the events that concern all its connections. */
#ifndef RQ_GATEWAY_HRANA_SOCKET_H
#define RQ_GATEWAY_HRANA_SOCKET_H

#include "server/http_conn.h"
#include "state/gateway.h"

/* Clients open it at the root, as the protocol has no path of its own; here it has one. */
#define HRANA_SOCKET_PATH "/v3/socket"

/* Does the client offer to speak Hrana over a WebSocket? */
bool hrana_socket_is_offered(const http_request *request);

/* False: this client's request is no WebSocket. */
bool hrana_socket_count_streams(const exchange *ex, uint32_t *ret_count);

/* A check that a client's hello may wait for has ended: gateway_on_access(). */
void hrana_socket_on_access(gateway *gw, uint64_t check, access_stage stage, rq_permissions may);

/* The -auth file has changed: each of its users' clients may do what that user may now. */
void hrana_socket_on_users(gateway *gw);

/* The node is about to be stopped: ends those that have nothing in work, and no transaction open unless
 * with_transactions. */
void hrana_socket_end_idle(gateway *gw, bool with_transactions);

#endif
