/* A call, its states, and how it ends. Private to call.c and call_body.c. */
#ifndef RQ_PROXY_CALL_STATE_H
#define RQ_PROXY_CALL_STATE_H

#include "cluster/call.h"
#include "cluster/nodes.h"
#include "state/refusal.h"

/* call_state.c has the table of transitions. A call can end in any state. */
typedef enum call_state {
        CALL_NEEDS_NODE,   /* before the first attempt, or between two */
        CALL_NEEDS_CONNECTION, /* its ticket waits in the pool of the chosen node */
        CALL_AWAITS_HEAD,
        CALL_BUFFERING,    /* the client has seen nothing, so another attempt is possible */
        CALL_NEEDS_MEMORY, /* likewise, but the connection is not read until the budget admits the response */
        CALL_STREAMING,    /* the response is partial: its backlog is passed on before the connection is read again */
        CALL_FLUSHING,     /* the node has completed it, and only the backlog remains */
        CALL_TRUNCATED,    /* the node was lost, and only the backlog remains */
} call_state;

typedef struct calls {
        proxy *p;
        rq_list list;
        rq_list review_end; /* in the list during a review */
        rq_task review;
        rq_timer tick;
        bool is_ticking;
        node_id queue_node;  /* gets the queued writes */
        const call *growing; /* see admit() in call_body.c */
        rq_buf head;
        uint8_t random[64 * REQUEST_KEY_RANDOM_BYTES];
        size_t random_size;
} calls;

struct call {
        proxy *p;
        rq_list entry;
        call_state state;
        const call_handlers *handlers;
        void *arg;
        enum { HANDLER_IDLE, HANDLER_RUNNING, HANDLER_HAS_CANCELED } handler;
        call_request request;
        quota_hold memory;
        retry retry;
        uint64_t database;             /* from traffic_database_key() */
        bool is_accepted;              /* a node has accepted its credentials for that database */
        uint64_t started_us, deadline_us;
        uint64_t cluster_deadline_us;  /* the same for all attempts; 0: the cluster has no deadlines */
        uint64_t client_deadline_us;   /* its X-Rq-Deadline; 0: none */
        enum { KEY_NONE, KEY_OF_PROXY, KEY_OF_CLIENT } key_owner;
        char key[REQUEST_KEY_BYTES];

        enum {
                BODY_ARRIVING,         /* an upload: in `upload`, until there is a connection */
                BODY_COMPLETE,
                BODY_SPENT,            /* streamed or released, so no other attempt is possible */
        } request_body;
        rq_buf upload;                 /* framed */

        /* Between attempts. */
        uint64_t paused_until_us, paused_at_changes;
        attempt_result last;
        char *last_problem;
        bool was_interrupted;

        /* The attempt in progress, or the last one. */
        upstream_ticket ticket;
        upstream *upstream;
        int slot;
        node_id node;
        unsigned attempts;
        attempt_result result;
        rq_buf fields;
        uint64_t content_length;       /* 0: not known */
        spool body;

        /* The backlog of a partial response is the rest of the body, and then the overflow. */
        size_t passed_bytes;
        spool overflow;
        bool is_throttled;

        uint8_t text[];                /* target, fields, and the body of a call without handlers */
};

void call_enter(call *c, call_state state);
static inline bool call_is_partial(const call *c) { return c->state >= CALL_STREAMING; }

/* Follows a handler that ran with HANDLER_RUNNING. False: it has canceled the call, which is gone. */
bool call_leave_handler(call *c);

/* refusal_text() for this call. */
const char *call_refusal(const call *c, const char *start, const quota *q, uint64_t owner,
                         char text[static REFUSAL_BYTES]);

call_response call_response_of(call *c);
void call_drop_response(call *c);

/* Each ends the call. */
void call_finish(call *c, const call_response *response);
void call_give_up(call *c, const char *why);
void call_destroy(call *c);

#endif
