/* A client's TCP connection to a gateway. It carries one request, and is never slow. ports/transport.c is the gateway's
 * end. */
#ifndef RQ_SIM_SOCKET_H
#define RQ_SIM_SOCKET_H

#include "base/bytes.h"
#include "events.h"

typedef struct world world;
typedef struct sim_node sim_node;

typedef struct http_socket_pair {
        uint64_t number;             /* of its request */
        sim_node *n;
        struct transport *transport; /* NULL: not yet accepted, or closed */
        bool was_accepted;
        bool client_closed, gateway_closed;
        bool is_reset;               /* the gateway has written after the client closed */
        bool wants_write;
        rq_buf to_gateway, to_client;
        size_t read_bytes;           /* of to_gateway */
        uint64_t sent_us;            /* by the node's clock */
} http_socket_pair;

/* ports/transport.c */
void socket_connect(world *w, http_socket_pair *s); /* to_gateway has the request */
void socket_close(world *w, http_socket_pair *s);   /* by the client */
void socket_on_event(world *w, http_socket_pair *s); /* EVENT_SOCKET */

#endif
