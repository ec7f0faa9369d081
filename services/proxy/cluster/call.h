/* One request to the cluster. A call chooses a node, adds the idempotency key, the deadline, the attempt number and the
 * log position, retries, and buffers the response. It knows neither SQL nor Hrana. Loop thread only. No handler runs
 * inside a function of this header. */
#ifndef RQ_PROXY_CALL_H
#define RQ_PROXY_CALL_H

#include "core/request_head.h"
#include "core/retry.h"
#include "error_code.h"
#include "state/proxy.h"

typedef struct call call;

enum { CALL_WHOLE_BYTES_MAX = 160 * 1024 * 1024 }; /* of a response that cannot be partial */

/* Everything is copied, except the body. */
typedef struct call_request {
        uint64_t owner;       /* of what the call holds: core/tenants.h */
        const char *method;   /* static */
        rq_bytes target;      /* path and query, as the client sent them */
        rq_bytes fields;      /* header lines, from exchange_fields(). The client's key and deadline count */
        rq_bytes body;        /* borrowed until the call ends; copied if it has no handlers */
        spool *spool;         /* holds the body, and may be emptied to make space for the response. May be NULL */
        retry_mode mode;
        node_id node;         /* is tried first, even while it is drained; NODE_ANY: no preference */
        bool pinned;          /* no other node may get the request */
        uint64_t timeout_us;  /* no attempt starts after this time; 0: the proxy's -timeout */
        bool has_no_position; /* the endpoint takes no min_index */
        bool searches;        /* it refers to state on a node that is not known, so 404 leads to the next node */
        bool needs_slot, only_reads, is_ending; /* see `retry` */
        bool is_local_read;   /* a near node gets it, while that serves reads (site.h) */
        bool is_queued;       /* goes to the node that got the last such request, which keeps them in order */
        bool ends_transaction_if_lost; /* the caller then rolls back, so the outcome is known */
        bool is_first_commit; /* no earlier request has tried to commit its transaction */
        bool is_patient;      /* once sent, it has no time limit. With RETRY_ONCE it outlasts failed probes, too */
        enum {
                CALL_BUFFERED,
                CALL_DOWNLOAD, /* a successful response is partial from its head on */
                CALL_CHANGES,  /* likewise, and it ends as soon as another node would do better */
                CALL_UPLOAD,   /* call_write() supplies the body */
        } flow;
        uint64_t upload_bytes; /* or REQUEST_CHUNKED */
} call_request;

/* Borrowed for the duration of the handler. */
typedef struct call_response {
        /* ERROR_NONE: a node responded, with whatever status. Otherwise the call has given up, and `problem` says why.
         * ERROR_OUTCOME_UNKNOWN: the request may have taken effect. Any other code: it certainly has not. */
        error_code failure;
        const char *problem;
        node_id node;         /* that responded, or was tried last */
        uint64_t owner;       /* the request's, or its database if the node has accepted its credentials */
        bool was_interrupted; /* an earlier attempt has failed, for another reason than overload */
        unsigned status;
        error_code error;     /* X-Rq-Error */
        rq_bytes fields;      /* header lines, without hop-by-hop fields; Content-Length only for HEAD */
        rq_bytes body;
        spool *spool;         /* holds a complete body; the handler may take or free it. NULL: there is none */
        bool is_partial;      /* body is only the beginning: on_piece and on_end follow */
} call_response;

typedef struct call_handlers {
        /* Called once. Unless the response is partial, the call has ended and must not be canceled. */
        void (*on_response)(void *arg, const call_response *response);
        /* For a response that exceeds the buffer, and is no longer retried. If these are NULL, the call waits for
         * memory instead, until its time limit. After on_end the call has ended. */
        void (*on_piece)(void *arg, rq_bytes piece);
        void (*on_end)(void *arg, bool is_complete);
        /* For CALL_UPLOAD: the node has taken all that was written so far. */
        void (*on_drained)(void *arg);
} call_handlers;

/* handlers: static. NULL: nobody waits for the response, so a pinned call waits for its node to come back.
 * Errors: RQ_ENOMEM, RQ_EFULL (the budget). */
rq_err call_start(proxy *p, const call_request *request, const call_handlers *handlers, void *arg, call **ret_call);

/* Ends a call; no handler follows. May be called from any handler. Accepts NULL, returns NULL. */
call *call_cancel(call *c);

/* Stops or resumes reading a partial response. Pieces that were read already still arrive. */
void call_throttle(call *c, bool throttled);

/* Adds to the body of a CALL_UPLOAD. The caller waits for on_drained before it reads more. Errors: RQ_ENOMEM. */
rq_err call_write(call *c, rq_bytes piece, bool is_last);

/* The state that all calls share. calls_free() cancels those that are left, accepts NULL and returns NULL. */
rq_err calls_new(proxy *p, struct calls **ret_calls);
struct calls *calls_free(struct calls *all);

#endif
