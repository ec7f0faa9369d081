/* Sends one pipeline or cursor of a stream to the cluster. The stream's baton decides which nodes may get it, and
 * whether it is retried. No handler runs inside a function of this header. */
#ifndef RQ_PROXY_HRANA_STREAM_CALL_H
#define RQ_PROXY_HRANA_STREAM_CALL_H

#include "cluster/call.h"
#include "hrana/baton.h"
#include "hrana/node_request.h"
#include "hrana/scope.h"
#include "hrana/shared.h"

/* An error of the proxy's own, as a Hrana client gets it. */
typedef struct stream_failure {
        unsigned status;
        error_code error;
        const char *code, *text;
} stream_failure;

/* The request may have taken effect, but its response could not be converted. */
extern const stream_failure stream_response_lost;

/* Gets a node's whole response with any status, or a failure; the other is NULL. Both are borrowed. The handler may
 * free the stream_call, or start it again. */
typedef void stream_call_done(void *arg, const call_response *response, const stream_failure *failure);

/* Embedded in its owner, which sets the first four members and zeroes the rest. */
typedef struct stream_call {
        hrana_proxy *hrana;
        const stream_scope *scope;
        stream_call_done *done;
        void *arg;

        call *call;              /* NULL: none is in progress */
        stream_position from;
        spool body;
} stream_call;

/* take_members: those of the JSON body, without "baton" and the braces; taken even after an error.
 * Errors: RQ_ETOOBIG (SPOOL_BYTES_MAX), RQ_EFULL (the budget), RQ_ENOMEM. */
rq_err stream_call_start(stream_call *c, const stream_position *from, bool is_cursor, request_effect effect,
                         rq_buf *take_members);

/* Ends the call, if one is in progress. No handler follows. */
void stream_call_cancel(stream_call *c);

/* Closes a stream that no client will continue, so that its node releases the transaction and the write lock at once.
 * If this fails, the node's timeouts do it. members: as above, but copied. */
void stream_call_discard(hrana_proxy *h, const stream_scope *scope, const stream_position *position, rq_bytes members);
#define STREAM_CLOSE_MEMBERS "\"requests\":[{\"type\":\"close\"}]"

#endif
