/* Non-blocking HTTP/1.1 connections to one node, plain or with TLS, and their pool. A connection carries one request at
 * a time. Loop thread only. No handler runs inside a function of this header.
 *
 * A client's request needs a ticket. Tickets wait in turn by owner for whichever connection is idle first, a used or a
 * new one. The pool opens a few at a time while tickets wait, so a burst of short requests shares a few connections,
 * and long requests get one each. The proxy's own requests need no ticket, and never wait. */
#ifndef RQ_PROXY_UPSTREAM_H
#define RQ_PROXY_UPSTREAM_H

#include "base/list.h"
#include "server/transport.h"
#include "share/fair_queue.h"
#include "share/quota.h"
#include "upstream/resolver.h"

enum { UPSTREAM_READ_BYTES = 64 * 1024, UPSTREAM_PROBLEM_BYTES = 256 };

typedef struct upstream upstream;

/* Set the members up to arg, then call upstream_pool_init(). */
typedef struct upstream_pool {
        rq_loop *loop;
        transport_tls *tls;     /* NULL: plain */
        const char *host;       /* for the certificate */
        uint8_t *scratch;       /* UPSTREAM_READ_BYTES, may be shared by all pools */
        void (*on_closed)(void *arg); /* the node has closed an idle connection */
        void *arg;
        socket_address address;
        unsigned generation;    /* of the address */
        rq_list idle, opening;  /* the oldest first */
        size_t idle_count, opening_count, busy_count;
        uint64_t opened_count;  /* since the start */
        quota shares;           /* of the connections that tickets have got */
        fair_queue tickets;
        rq_task serve;
} upstream_pool;

/* limit: of the connections that one owner uses. Call upstream_pool_done() even after an error. Errors: RQ_ENOMEM. */
rq_err upstream_pool_init(upstream_pool *pool, size_t limit);
/* No request may be in progress, and no ticket may wait. */
void upstream_pool_done(upstream_pool *pool);
/* Requests in progress continue, but their connections are not used again. */
void upstream_pool_set_address(upstream_pool *pool, const socket_address *address);
/* Closes the connections that became idle, or began to open, before this time, and surplus idle ones. */
void upstream_pool_close_idle(upstream_pool *pool, uint64_t before_us);

typedef struct upstream_failure {
        bool was_sent;   /* the node may have received a part of the request */
        bool was_reused; /* the node may just have closed the connection as idle */
        bool is_tls;
        const char *problem;
} upstream_failure;

typedef struct upstream_ticket upstream_ticket;

/* Set the members up to on_turn, and zero the rest. */
struct upstream_ticket {
        uint64_t owner;
        bool needs_new; /* for a body that cannot be sent again: avoids a connection that the node may be closing */
        /* Ends the wait. failure: NULL if upstream_send() may follow now; else a connection could not be opened. */
        void (*on_turn)(upstream_ticket *ticket, const upstream_failure *failure);
        fair_entry entry;
        upstream_pool *pool;
};

/* True: upstream_send() may follow now. False: the ticket waits. */
bool upstream_ticket_ask(upstream_ticket *ticket, upstream_pool *pool);
/* Accepts a ticket that does not wait. */
void upstream_ticket_cancel(upstream_ticket *ticket);

/* Each may call upstream_close(), except on_end and on_failed, before which the connection was given up. */
typedef struct upstream_handlers {
        /* lines: "Name: value\r\n", borrowed for the call. */
        void (*on_head)(void *arg, unsigned status, rq_bytes lines);
        void (*on_body)(void *arg, rq_bytes piece);
        void (*on_end)(void *arg);
        void (*on_failed)(void *arg, const upstream_failure *failure);
        /* Only while the request is incomplete: all that was written has left. */
        void (*on_drained)(void *arg);
} upstream_handlers;

typedef struct upstream_request {
        const upstream_ticket *ticket; /* that has its turn; NULL: the request is the proxy's own */
        rq_bytes head;      /* copied */
        rq_bytes body;      /* borrowed until the end */
        bool is_incomplete; /* upstream_write() supplies the body */
        bool is_head;       /* the response has no body */
} upstream_request;

/* Sends a request on an idle connection, or without a ticket on a new one if need be. Errors: RQ_ENOMEM, RQ_EMFILE,
 * RQ_EINVAL (an unusable kind of address). Others come through on_failed. */
rq_err upstream_send(upstream_pool *pool, const upstream_request *request, const upstream_handlers *handlers, void *arg,
                     upstream **ret_upstream);

/* Sends more of an incomplete request, already framed. Errors: RQ_ENOMEM. */
rq_err upstream_write(upstream *u, rq_bytes bytes, bool is_last);

/* Whether the node may have received a part of the request. */
bool upstream_was_sent(const upstream *u);

/* Whether a part of the borrowed body is still to be sent. */
bool upstream_needs_body(const upstream *u);

/* About how much memory a connection holds for such a request. */
size_t upstream_memory(bool is_tls, size_t head_bytes, size_t body_bytes);

void upstream_throttle(upstream *u, bool throttled);

/* Abandons the request, and closes the connection. Accepts NULL, returns NULL. */
upstream *upstream_close(upstream *u);

#endif
