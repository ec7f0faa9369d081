/* A WebSocket that speaks Hrana, and what its client is told. */
#ifndef RQ_GATEWAY_HRANA_SOCKET_ANSWERS_H
#define RQ_GATEWAY_HRANA_SOCKET_ANSWERS_H

#include "hrana/socket_message.h"
#include "hrana/stream.h"
#include "server/websocket.h"
#include "session/named.h"

typedef struct hrana_socket {
        exchange *ex;
        hrana_encoding encoding;
        websocket frames;
        size_t parsed_bytes;     /* of the message that ex->parsing has */
        rq_list streams;
        uint32_t stream_count, waiting;
        size_t waiting_bytes;    /* of the waiting requests */
        size_t cursor_bytes;     /* of all its open cursors */
        hrana_texts texts;       /* that the client stored, for all its streams */
        uint64_t check;          /* that its hello waits for; 0: none */
        rq_buf token;            /* of that hello */
        rq_hash128 shown;        /* the token of its hello */
        rq_hash128 owner;        /* whose that is: access_token_identity() */
        bool greeted;
        uint32_t lost_sequels;   /* hrana/sequel.h */
        bool held;               /* nothing goes on before the client has read */
        char name[NAMED_BYTES + 1]; /* of the session whose URL it came to; empty: each stream is a session */
        named_session *named;
} hrana_socket;

/* Reads from the client only what can go on. */
void hrana_socket_pace(const hrana_socket *s);

/* Whether so much waits for the client that it has to read first. */
bool hrana_socket_must_read(hrana_socket *s);

/* Behind each of the following the socket may be gone: exchange_find() tells. */

/* It is gone in any case. */
void hrana_socket_end(hrana_socket *s, unsigned code, const char *why);

/* Counts its incomplete message, waiting requests and stored SQL as a request body. False: as share_take_body(). */
bool hrana_socket_take_input(hrana_socket *s);

/* r: of putting the message together. */
void hrana_socket_say(hrana_socket *s, rq_err r, rq_buf *message);

/* Sends the outcome of a request. */
void hrana_socket_respond(hrana_socket *s, const hrana_request *request, rq_bytes answer);
void hrana_socket_refuse(hrana_socket *s, const hrana_request *request, const char *text);

#endif
