/* The streams of a WebSocket. Each sends its requests one at a time, as HTTP pipelines and cursors. Call these
 * functions between socket_enter() and socket_leave(). */
#ifndef RQ_PROXY_HRANA_SOCKET_STREAMS_H
#define RQ_PROXY_HRANA_SOCKET_STREAMS_H

#include "hrana/socket_input.h"
#include "hrana/socket_state.h"

/* Responds to a request, or takes its content and queues it. */
void socket_streams_take(client_socket *s, socket_input *in);

/* Continues after the client has read. */
void socket_streams_resume(client_socket *s);

/* Whether no stream has a request, a cursor or a transaction. */
bool socket_streams_are_idle(const client_socket *s);

/* Frees all streams, and has their transactions rolled back. */
void socket_streams_end(client_socket *s);

#endif
