#include "server/websocket_conn.h"

#include <stdio.h>

enum { REASON_BYTES_MAX = 123 };

void websocket_upgrade(http_conn *conn, const char *protocol) {
        static const char ping[] = "\x89\x01" "?";
        char accept[WEBSOCKET_ACCEPT_BYTES], head[256];
        websocket_accept(http_conn_request(conn)->websocket_key, accept);
        const int size = snprintf(head, sizeof head,
                                  "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: "
                                  "Upgrade\r\nSec-WebSocket-Accept: %s\r\n"
                                  "Sec-WebSocket-Protocol: %.64s\r\n\r\n",
                                  accept, protocol);
        http_conn_upgrade(conn, rq_bytes_of(head, (size_t) size), ping);
}

void websocket_send(http_conn *conn, websocket_kind kind, rq_bytes text) {
        uint8_t head[WEBSOCKET_HEAD_BYTES];
        http_answer_piece(conn, rq_bytes_of(head, websocket_head(kind, text.size, head)));
        http_answer_piece(conn, text);
}

void websocket_send_buffer(http_conn *conn, websocket_kind kind, rq_buf *text) {
        uint8_t head[WEBSOCKET_HEAD_BYTES];
        http_answer_piece(conn, rq_bytes_of(head, websocket_head(kind, text->size, head)));
        http_answer_buffer(conn, text);
}

void websocket_close(http_conn *conn, unsigned code, const char *why) {
        uint8_t frame[WEBSOCKET_HEAD_BYTES + 2];
        const size_t size = strnlen(why, REASON_BYTES_MAX), head = websocket_head(WEBSOCKET_CLOSE, 2 + size, frame);
        frame[head] = (uint8_t) (code >> 8);
        frame[head + 1] = (uint8_t) code;
        http_answer_end(conn, rq_bytes_of(frame, head + 2), rq_bytes_of(why, size));
}
