/* A server's side of WebSocket frames (RFC 6455). It takes messages, which clients mask and may
 * send in fragments, and makes frames. Knows nothing of what they say, nor of sockets. */
#ifndef RQ_WEBSOCKET_H
#define RQ_WEBSOCKET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

typedef enum websocket_kind {
        WEBSOCKET_TEXT = 1,
        WEBSOCKET_BINARY = 2,
        WEBSOCKET_CLOSE = 8,
        WEBSOCKET_PING = 9,
        WEBSOCKET_PONG = 10
} websocket_kind;

enum {
        WEBSOCKET_NORMAL = 1000,
        WEBSOCKET_GOING_AWAY = 1001,
        WEBSOCKET_AGAINST_PROTOCOL = 1002,
        WEBSOCKET_TOO_BIG = 1009,
        WEBSOCKET_TRY_LATER = 1013,
        WEBSOCKET_ACCEPT_BYTES = 29
};

/* {0}: nothing came yet. */
typedef struct websocket {
        rq_buf in;               /* begins with the first byte of a frame */
        size_t at;               /* how much of in is done with */
        rq_buf fragments;        /* those of a message that isn't complete */
        websocket_kind kind;     /* that message's kind; 0: there is none */
} websocket;

rq_err websocket_take(websocket *w, rq_bytes piece); /* Errors: RQ_ENOMEM */

/* The next message. *ret_text is borrowed until the next call. size_max: the limit of one message.
 * Returns 1 if there is one; 0: more must come. Errors: RQ_EPROTO, RQ_ETOOBIG, RQ_ENOMEM. */
int websocket_next(websocket *w, size_t size_max, websocket_kind *ret_kind, rq_bytes *ret_text);

/* Hands over the buffer that has the last message, so that the message stays valid. Errors: RQ_ENOMEM. */
rq_err websocket_detach(websocket *w, rq_bytes text, rq_buf *ret_buffer);

/* Frees what large messages have left. Returns the bytes that are still held. Invalidates the last message. */
size_t websocket_shrink(websocket *w);

void websocket_done(websocket *w);

/* Writes the beginning of a frame, which its text follows. Returns the size of the beginning. */
enum { WEBSOCKET_HEAD_BYTES = 10 };
size_t websocket_head(websocket_kind kind, size_t text_size, uint8_t head[static WEBSOCKET_HEAD_BYTES]);

/* The value of Sec-WebSocket-Accept for a Sec-WebSocket-Key. */
void websocket_accept(rq_bytes key, char accept[static WEBSOCKET_ACCEPT_BYTES]);

#endif
