/* A client's WebSocket, and the messages that it is sent. Private to socket*.c.
 *
 * Any send may find the connection gone. The socket is then only marked as ended, and all further sends do nothing.
 * Every event handler therefore runs between socket_enter() and socket_leave(), which frees it. */
#ifndef RQ_PROXY_HRANA_SOCKET_STATE_H
#define RQ_PROXY_HRANA_SOCKET_STATE_H

#include "hrana/socket_message.h"
#include "hrana/stream_call.h"
#include "relay/exchange.h"
#include "server/websocket.h"

typedef struct client_socket client_socket;

struct client_socket {
        exchange ex;          /* the first member */
        hrana_proxy *hrana;
        http_conn *conn;      /* NULL: the socket has ended */
        rq_list node;
        unsigned depth;       /* of event handlers */
        void (*on_leave)(client_socket *s); /* continues what can continue, or frees a socket that has ended */

        const char *protocol;
        hrana_encoding encoding;
        stream_scope scope;   /* of the handshake, with the token of the last hello */
        stream_call check;    /* asks a node about the handshake or a hello */
        stream_position start; /* of new streams. Its baton binds them to the named database of the first hello */
        websocket frames;
        struct large_input *converting; /* no other message is taken meanwhile; NULL: none */
        quota_hold own_bytes, frame_bytes, text_bytes, stream_bytes, waiting_bytes;
        bool is_upgraded, is_greeted;
        bool is_held;         /* nothing starts until the client has read */
        bool is_of_catalog;   /* its user is */

        hrana_texts texts;
        rq_list streams;
        uint32_t stream_count, waiting_count;
        uint32_t lost_sequels; /* for the nodes: common/hrana/relayed.h */
};

void socket_enter(client_socket *s);
void socket_leave(client_socket *s);

/* Sets an amount that counts against the budget. false: the budget is exhausted, and nothing changed. */
bool socket_charge(const client_socket *s, quota_hold *hold, size_t size);

/* Whether the socket has ended, or so much waits for the client that it must read first. */
bool socket_is_blocked(client_socket *s);

void socket_end(client_socket *s, unsigned code, const char *why);
/* Ends it as a node would. */
void socket_end_refused(client_socket *s, const holding_loss *loss);
/* Ends it because memory is short, and names the database. A close frame cuts a long reason. */
void socket_end_overloaded(client_socket *s, const char *why);

/* r: the result of encoding the message, whose buffer may be taken. */
void socket_send(client_socket *s, rq_err r, rq_buf *message);

/* Send the outcome of a request. error: as JSON. */
void socket_respond(client_socket *s, const hrana_request *request, rq_bytes result);
void socket_fail(client_socket *s, const hrana_request *request, rq_bytes error);
void socket_refuse(client_socket *s, const hrana_request *request, const char *text);

/* Appends the Hrana error for a call that has failed or was refused. Errors: RQ_ENOMEM. */
rq_err socket_put_error(rq_buf *out, const call_response *response, const stream_failure *failure);

#endif
