/* Terminates a client's WebSocket: the handshake, frames and hello. Nodes make every decision about access. */
#ifndef RQ_PROXY_HRANA_SOCKET_H
#define RQ_PROXY_HRANA_SOCKET_H

#include "core/traffic.h"
#include "hrana/shared.h"
#include "server/http_conn.h"

/* Takes over a handshake whose headers are complete. */
void socket_begin(hrana_proxy *h, http_conn *conn, const traffic *t);

/* Closes the idle sockets of a proxy that is stopping. */
void socket_close_idle(hrana_proxy *h);

#endif
