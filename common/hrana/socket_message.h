/* Messages of Hrana over a WebSocket, in both encodings: ClientMsg and ServerMsg. */
#ifndef RQ_HRANA_SOCKET_MESSAGE_H
#define RQ_HRANA_SOCKET_MESSAGE_H

#include "hrana/http_body.h"

enum {
        HRANA_HELLO_BYTES_MAX         = 4096,        /* of a message, until the client is authenticated */
        HRANA_SOCKET_STREAMS_MAX      = 1000,
        HRANA_SOCKET_REQUESTS_MAX     = 100,         /* without a response; then nothing more is read */
        HRANA_SOCKET_QUEUED_BYTES_MAX = 1024 * 1024, /* of unread responses; then no other request starts */
};

#define HRANA_STREAM_IS_OPEN_TEXT "this stream is open already, or too many are"
#define HRANA_STREAMS_MAX_TEXT                                                                                         \
        HRANA_STREAM_IS_OPEN_TEXT " (limit 1000 streams per WebSocket; close streams that are no longer used)"

/* The best subprotocol in a Sec-WebSocket-Protocol header; NULL: none is Hrana. */
const char *hrana_socket_protocol(rq_bytes offered);
hrana_encoding hrana_socket_encoding(const char *protocol);

typedef enum hrana_message_kind { HRANA_UNKNOWN, HRANA_HELLO, HRANA_REQUEST } hrana_message_kind;

typedef struct hrana_message {
        hrana_message_kind kind;
        rq_bytes token;          /* HRANA_HELLO; empty: none */
        hrana_request request;   /* HRANA_REQUEST */
        char problem[HRANA_PROBLEM_BYTES]; /* likewise: not empty: what is wrong with it */
} hrana_message;

/* All of it lies in the arena. *ret_readable: false: it isn't in this encoding. Errors: RQ_ENOMEM, RQ_ETOOBIG. */
rq_err hrana_message_read(rq_arena *arena, hrana_encoding encoding, rq_bytes text, hrana_message *ret_message,
                          bool *ret_readable);

/* The server's messages. error: as JSON. Errors: RQ_ENOMEM; RQ_EPROTO: the store has answered in another form. */
rq_err hrana_message_hello_ok(rq_buf *out, hrana_encoding encoding);
rq_err hrana_message_hello_error(rq_buf *out, hrana_encoding encoding, rq_bytes error);
rq_err hrana_message_response_error(rq_buf *out, hrana_encoding encoding, int32_t request_id, rq_bytes error);
/* answer: as hrana_run has it. */
rq_err hrana_message_response(rq_buf *out, hrana_encoding encoding, const hrana_request *request, rq_bytes answer);

enum { HRANA_FETCH_BYTES = 512 * 1024 }; /* a fetch ends after the entry that exceeds this, as the protocol allows */

/* To HRANA_FETCH_CURSOR: at most so many of the lines at *at, which is advanced. */
rq_err hrana_message_entries(rq_buf *out, hrana_encoding encoding, const hrana_request *request, rq_bytes lines,
                             size_t *at);

#endif
