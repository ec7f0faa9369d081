/* Bounds the memory of sessions' responses, which are assembled before they are sent
 * (docs/internals/sharing.md#memory). A response is "growing" while its statements run, and "unsent" until its client
 * has taken it. Each state is a resource that databases share. */
#ifndef RQ_GATEWAY_RESPONSE_BUDGET_H
#define RQ_GATEWAY_RESPONSE_BUDGET_H

#include "request/exchange.h"

enum { RESPONSE_FREE_BYTES = 256 * 1024 }; /* a response up to this size is not counted, and never waits */

typedef struct response_budget response_budget;

/* Ends a wait. credit: the sum of what response_wait() got. */
typedef void response_wake(exchange *call, bool is_granted, uint64_t credit);

/* One response's part of the budget. Zero-initialize, and end with response_release(). */
typedef struct response_share {
        size_t gathered_bytes;      /* of earlier calls; set by the protocol before each call */
        const http_conn *socket;    /* the WebSocket that it shares with other responses, or NULL */
        const size_t *cursor_bytes; /* with a socket: the size of its open cursors */

        /* Private. */
        quota_hold charged;
        uint64_t database;
        response_wake *wake;        /* NULL: it is not waiting */
        rq_list node;
        uint64_t call_id, credit, until_us;
} response_share;

rq_err response_budget_init(gateway *gw);
void response_budget_done(gateway *gw);

/* Records how much the current call has collected. Returns whether the response may grow further. */
bool response_charge(const exchange *call, response_share *share, size_t collected_bytes);

/* Calls wake later, when the response may grow or has waited too long, unless the call has ended or was resent. */
void response_wait(response_share *share, exchange *call, uint64_t credit, response_wake *wake);

/* The response is complete or abandoned. The share can be used again. */
void response_release(gateway *gw, response_share *share);

/* Brings RESOURCE_UNSENT_BYTES up to date, unless that was just done. */
void response_budget_measure(const gateway *gw);

/* Whether results that cannot wait have exceeded the budget so far that the call's database should produce no more. */
bool response_budget_is_overdrawn(const exchange *call);

/* Why the call's response may not grow. Returns text, or a static one. */
const char *response_budget_refusal(const exchange *call, char text[static QUOTA_REFUSAL_BYTES]);

#endif
