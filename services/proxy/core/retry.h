/* Decides after each attempt whether a request is sent again, and tracks whether it may have taken effect. */
#ifndef RQ_PROXY_RETRY_H
#define RQ_PROXY_RETRY_H

#include "core/roster.h"
#include "error_code.h"

typedef enum retry_mode {
        RETRY_ONCE,       /* no key: sent again only if no node has accepted it */
        RETRY_READ,       /* no key: has no effect, so it is sent again after any failure */
        RETRY_KEYED,      /* gets a key and a deadline, and is sent again after any failure */
        RETRY_IDEMPOTENT, /* no key: has an effect, but only once, so it is sent again after any failure */
        RETRY_LOOKUP,     /* has no effect, and any response is wanted: sent again only if none came */
} retry_mode;

enum {
        RETRY_LOSSES_MAX   = 10,  /* a request that crashes its gateway must not do so for its whole time limit */
        RETRY_PAUSE_MIN_US = 20 * 1000,
        RETRY_PAUSE_MAX_US = 500 * 1000,
};

/* Set the members before is_uncertain; the others start at zero. */
typedef struct retry {
        retry_mode mode;
        bool is_pinned;    /* only one node can serve the request */
        bool is_bound;     /* and that node is known */
        bool searches;     /* the request refers to state on a node that is not known: 404 is not final */
        bool needs_state;  /* a branch, a transaction or a session, which no other node could take over */
        bool is_stream;    /* of changes: 410 is not final, and a complete 200 response is a refusal */
        bool needs_slot;   /* takes one of a node's few, long-lived slots: waiting out OVERLOADED is futile */
        bool is_ending;    /* ends a transaction or a session: OVERLOADED is waited out, whatever the mode */
        bool only_reads;   /* has no effect, whatever the mode */
        bool is_uncertain; /* an attempt may have taken effect */
        unsigned losses;
        slot_set tried;    /* since the last pause */
        slot_set refused;  /* likewise: these nodes lack what the request needs */
        uint32_t pause_us;
} retry;

typedef enum attempt_end {
        ATTEMPT_NOT_SENT,
        ATTEMPT_LOST,      /* sent, and no complete response came */
        ATTEMPT_RESPONDED,
} attempt_end;

typedef struct attempt_result {
        attempt_end end;
        unsigned status;
        error_code error;
        bool has_own_epoch; /* the proxy, not the client, has chosen min_index */
        bool is_spent;      /* the body was streamed or released, and cannot be sent again */
} attempt_result;

typedef enum retry_verdict {
        RETRY_DELIVER, /* pass the response on */
        RETRY_AGAIN,
        RETRY_GIVE_UP,
} retry_verdict;

retry_verdict retry_judge(retry *r, int slot, const attempt_result *result, const roster *nodes);

/* All nodes have been tried: returns how long to wait before they are tried again. */
uint32_t retry_pause(retry *r);

#endif
