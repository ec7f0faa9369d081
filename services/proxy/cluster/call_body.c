#include "cluster/call_body.h"

#include "base/cleanup.h"

enum {
        SLICE_BYTES        = 64 * 1024,
        SLICES_MAX         = 16,                /* of one response in one loop iteration */
        FREE_COPY_BYTES    = 48 * 1024 * 1024,  /* a handler's copy of a whole response may exceed the budget so far */
        RESERVED_BYTES_MAX = 200 * 1024 * 1024, /* leaves space for other clients below the budget's limit */
        NEIGHBOR_BYTES     = 4 * 1024 * 1024,   /* see admit() */
};

/* --- partial responses -------------------------------------------------------- */

static bool has_backlog(const call *c) { return c->body.size > 0 || c->overflow.size > 0; }

static bool pass_piece(call *c, rq_bytes piece) {
        c->handler = HANDLER_RUNNING;
        c->handlers->on_piece(c->arg, piece);
        return call_leave_handler(c);
}

static rq_bytes next_slice(call *c) {
        const rq_bytes all = spool_bytes(&c->body);
        const size_t left = all.size - c->passed_bytes, size = left < SLICE_BYTES ? left : SLICE_BYTES;
        c->passed_bytes += size;
        return size > 0 ? rq_bytes_of(all.data + c->passed_bytes - size, size) : rq_bytes_text("");
}

/* The next review continues a long backlog. */
void call_body_pump(call *c) {
        for (int i = 0; i < SLICES_MAX && has_backlog(c) && !c->is_throttled; i++) {
                if (c->passed_bytes < c->body.size) {
                        if (!pass_piece(c, next_slice(c)))
                                return;
                        continue;
                }
                RQ_CLEANUP(spool_done) spool overflow = spool_take(&c->overflow);
                spool_done(&c->body);
                c->passed_bytes = 0;
                if (overflow.size > 0 && !pass_piece(c, spool_bytes(&overflow)))
                        return;
        }
        if (c->state == CALL_STREAMING) {
                upstream_throttle(c->upstream, c->is_throttled || has_backlog(c));
        } else if (!has_backlog(c)) {
                c->handler = HANDLER_RUNNING;
                c->handlers->on_end(c->arg, c->state == CALL_FLUSHING);
                call_destroy(c);
        }
}

void call_body_stream(call *c) {
        call_response response = call_response_of(c);
        response.body = next_slice(c);
        response.is_partial = true;
        call_enter(c, CALL_STREAMING);
        c->handler = HANDLER_RUNNING;
        c->handlers->on_response(c->arg, &response);
        if (call_leave_handler(c))
                call_body_pump(c);
}

void call_throttle(call *c, bool throttled) {
        if (throttled == c->is_throttled)
                return;
        c->is_throttled = throttled;
        if (!throttled && has_backlog(c))
                rq_task_post(&c->p->calls->review);
        else if (c->state == CALL_STREAMING)
                upstream_throttle(c->upstream, throttled);
}

/* --- whole responses ---------------------------------------------------------- */

/* The node has run the request. */
static void refuse(call *c, error_code error, const char *why) {
        (void) retry_judge(&c->retry, c->slot, &(attempt_result) { .end = ATTEMPT_LOST }, &c->p->nodes->roster);
        c->last.error = error;
        c->p->counters.refused++;
        call_give_up(c, why);
}

static void refuse_overloaded(call *c) {
        char text[REFUSAL_BYTES];
        refuse(c, ERROR_OVERLOADED,
               call_refusal(c, "rq-proxy has no memory for the response, because other clients are using it",
                            &c->p->buffers.memory.quota, c->request.owner, text));
}

/* Responses that each hold a part of the budget could wait for each other forever. So a response of known size is
 * reserved at once, and only one of unknown size is large at a time. Other owners do not wait for that one as
 * long as they hold little. */
static bool admit(call *c) {
        calls *all = c->p->calls;
        const size_t size = c->content_length > 0 ? (size_t) c->content_length : c->body.size + SLICE_BYTES,
                     wanted = size > FREE_COPY_BYTES ? 2 * size - FREE_COPY_BYTES : size;
        const bool is_small_neighbor = all->growing != NULL && all->growing->request.owner != c->request.owner &&
                                       quota_held(&c->p->buffers.memory.quota, c->request.owner) < NEIGHBOR_BYTES;
        const bool grows = c->content_length == 0 && size > BUDGET_SMALL_BYTES && !is_small_neighbor;
        if ((grows && all->growing != NULL && all->growing != c) ||
            !spool_reserve(&c->body, wanted < RESERVED_BYTES_MAX ? wanted : RESERVED_BYTES_MAX))
                return false;
        if (grows)
                all->growing = c;
        return true;
}

/* For the same reason, a call that waits gives up a large request, and with it any further attempt. */
static void wait_for_memory(call *c) {
        call_enter(c, CALL_NEEDS_MEMORY);
        upstream_throttle(c->upstream, true);
        if (c->request.spool == NULL || c->request.spool->size <= BUDGET_SMALL_BYTES ||
            c->result.status != 200 || upstream_needs_body(c->upstream))
                return;
        c->request_body = BODY_SPENT;
        spool_done(c->request.spool);
}

static void take_whole(call *c, rq_bytes piece) {
        if (c->content_length > CALL_WHOLE_BYTES_MAX || c->body.size + piece.size > CALL_WHOLE_BYTES_MAX) {
                refuse(c, ERROR_RESULT_TOO_LARGE, "the response exceeds the 160 MiB that rq-proxy buffers: use LIMIT");
                return;
        }
        const rq_err r = spool_force(&c->body, piece);
        if (r >= 0 && (c->state == CALL_NEEDS_MEMORY || c->body.size == c->content_length || admit(c)))
                return;
        if (r < 0 || !quota_allows(&c->p->buffers.memory.quota, c->request.owner, 0))
                refuse_overloaded(c);
        else
                wait_for_memory(c);
}

void call_body_retry_admission(call *c, uint64_t now_us) {
        if (admit(c)) {
                call_enter(c, CALL_BUFFERING);
                upstream_throttle(c->upstream, false);
        } else if (now_us >= c->deadline_us) {
                refuse_overloaded(c);
        }
}

/* --- either ------------------------------------------------------------------- */

static void take_partial(call *c, rq_bytes piece) {
        if (!has_backlog(c)) {
                (void) pass_piece(c, piece);
        } else if (spool_force(&c->overflow, piece) < 0) {
                c->upstream = upstream_close(c->upstream);
                call_enter(c, CALL_TRUNCATED);
        }
}

void call_body_take(call *c, rq_bytes piece) {
        if (call_is_partial(c)) {
                take_partial(c, piece);
        } else if (c->handlers == NULL || c->handlers->on_piece == NULL || piece.size == c->content_length ||
                   c->request.flow == CALL_CHANGES) {
                take_whole(c, piece); /* a small response or a stream's refusal, which must be read as a whole */
        } else if (spool_append(&c->body, piece) < 0) {
                if (spool_force(&c->overflow, piece) < 0)
                        refuse_overloaded(c);
                else
                        call_body_stream(c);
        }
}
