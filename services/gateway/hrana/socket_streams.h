/* The streams of a WebSocket that speaks Hrana: each does its requests one after the other, beside the others. */
#ifndef RQ_GATEWAY_HRANA_SOCKET_STREAMS_H
#define RQ_GATEWAY_HRANA_SOCKET_STREAMS_H

#include "hrana/socket_answers.h"

/* Takes a request, and answers it now or later. *take_arena has what it points to, and is taken if that is needed
 * later. The socket may be gone after it. */
void socket_streams_receive(hrana_socket *s, const hrana_message *message, rq_arena **take_arena);

/* The client has read: what has waited for that goes on. The socket may be gone after it. */
void socket_streams_go_on(hrana_socket *s);

/* They may do from now on what the socket's exchange may. */
void socket_streams_permit(const hrana_socket *s);

/* Whether nothing is kept for the client: no cursor, and no transaction unless with_transactions. */
bool socket_streams_all_idle(const hrana_socket *s, bool with_transactions);

void socket_streams_finish(hrana_socket *s);

#endif
