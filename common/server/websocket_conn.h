/* Sends the server's side of a WebSocket on an HTTP connection. */
#ifndef RQ_WEBSOCKET_CONN_H
#define RQ_WEBSOCKET_CONN_H

#include "server/http_conn.h"
#include "server/websocket.h"

/* Accepts the handshake of a complete request. protocol: at most 64 bytes. */
void websocket_upgrade(http_conn *conn, const char *protocol);

void websocket_send(http_conn *conn, websocket_kind kind, rq_bytes text);
/* The same, but a large buffer may be taken instead of copied. */
void websocket_send_buffer(http_conn *conn, websocket_kind kind, rq_buf *text);

/* Sends a close frame and ends the connection. why: cut to the 123 bytes that fit in the frame. */
void websocket_close(http_conn *conn, unsigned code, const char *why);

#endif
