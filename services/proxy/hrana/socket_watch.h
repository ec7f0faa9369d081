/* Closes the WebSockets whose credentials are no longer valid. An idle socket has no connection to a node, so the proxy
 * asks a node again when a probe reports that the users have changed, and when the credentials expire. */
#ifndef RQ_PROXY_HRANA_SOCKET_WATCH_H
#define RQ_PROXY_HRANA_SOCKET_WATCH_H

#include "hrana/socket_state.h"

/* Initializes h->watch_timer. Errors: RQ_ENOMEM. */
rq_err socket_watch_init(hrana_proxy *h);

/* Forgets the socket's credentials. Call it before a hello is checked, and before the socket is freed. */
void socket_watch_reset(client_socket *s);

/* response: the node's, to the check of a hello that it has accepted. */
void socket_watch_start(client_socket *s, const call_response *response);

/* Closes the socket as a node would. refusal: has status 401 or 403. */
void socket_watch_close(client_socket *s, const call_response *refusal);

#endif
