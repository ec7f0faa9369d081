/* Handles the operations that were sent when a link breaks or returns (docs/internals/log.md#lost-links). A read is
 * sent again. A write waits for its result, or for proof that it was never logged. */
#include "cluster/backend_private.h"

#include "base/clock.h"
#include "cluster/backend_results.h"
#include "cluster/write_locks.h"

#define STORE_LOST_TEXT "rq-store was restarted, or the connection to it broke"

/* The next exchange whose operation a service has; NULL at the end. *cursor starts at 0. */
static exchange *next_sent(const gateway *gw, uint32_t *cursor) {
        exchange *ex = exchange_next(&gw->exchanges, cursor);
        while (ex != NULL && ex->state != EX_SENT)
                ex = exchange_next(&gw->exchanges, cursor);
        return ex;
}

/* A private write is never resent: the store may have outlived its link, and run it. Other reads are resent only so
 * often, since a service may have died of the read. */
static void send_read_again(exchange *ex) {
        const operation_request *request = &ex->op->request;
        if (backend_changes_branch(ex)) {
                backend_fail_with(ex, FAILED_UNKNOWN, FAILED_OTHER, "the connection to rq-store broke");
        } else if (!backend_step_is_repeatable(ex)) {
                backend_fail_with(ex, FAILED_UNKNOWN, FAILED_NO_TRANSACTION, STORE_LOST_TEXT);
        } else if (progress_of(ex)->retries[RETRY_LOST_LINK] + 1 >= LINKS_LOST_MAX) {
                const bool is_suspect = !request->of_catalog && !request->has_own_sql; /* only a client's SQL is */
                backend_fail_with(ex, FAILED_REFUSED, is_suspect ? FAILED_CRASHED : FAILED_STORE_FAILED,
                                  "the connection to rq-consensus or rq-store broke twice");
        } else {
                ex->gw->metrics.gateway.reads_sent_again++;
                progress_retry(ex, RETRY_LOST_LINK);
                backend_try_send(ex);
        }
}

/* A barrier is a strong read: it passes when this node's store has applied all that was logged before it. Returns NULL
 * without memory. */
static exchange *open_barrier(gateway *gw) {
        exchange *barrier = exchange_open_internal(gw, LOST_LINK_WAIT_MS * UINT64_C(1000));
        if (barrier != NULL)
                operation_prepare(barrier)->horizon = HORIZON_BARRIER;
        return barrier;
}

static void start_barrier(exchange *barrier, operation_done *done) {
        backend_start_internal(barrier, WAY_READ, READ_STRONG, "SELECT 1", done);
}

/* --- consensus --------------------------------------------------------------------------------------------------- */

/* Whether a barrier can decide the write's outcome. */
static bool awaits_barrier(const exchange *ex) {
        return progress_of(ex)->phase == OP_IN_DOUBT && progress_of(ex)->attempt.is_at_leader;
}

/* Another leader may have sent this node a snapshot. The entries that it covers have no results here. */
static bool has_led_since(const exchange *ex) {
        const node_view *node = &ex->gw->node;
        return node->role == ROLE_LEADER && node->term <= progress_of(ex)->attempt.term + 1;
}

static void send_barrier(gateway *gw);

/* Writes from before the barrier's break of the link have their results by now, or never were in the log. */
static void on_barrier_passed(exchange *barrier, unsigned status, rq_bytes result) {
        gateway *gw = barrier->gw;
        const uint64_t breaks = *(const uint64_t *) exchange_own(barrier);
        exchange *ex;
        (void) result;
        exchange_free(barrier);
        if (status != 200) { /* the writes wait for another barrier, or for their deadline */
                gw->barriers = 0;
                return;
        }
        const ipc_link *consensus = ipc_connector_link(gw->consensus);
        if (consensus != NULL && ipc_link_has_unread(consensus)) { /* the node may no longer lead */
                gw->barriers = 0;
                send_barrier(gw);
                return;
        }
        for (uint32_t cursor = 0; (ex = next_sent(gw, &cursor)) != NULL;) {
                if (!awaits_barrier(ex) || progress_of(ex)->lost_at > breaks)
                        continue;
                if (progress_of(ex)->has_lost_store)
                        backend_fail_with(ex, FAILED_UNKNOWN, FAILED_OTHER, "rq-consensus and rq-store were restarted");
                else if (!has_led_since(ex))
                        backend_fail_with(ex, FAILED_UNKNOWN, FAILED_OTHER, "rq-consensus was restarted");
                else
                        backend_fail_with(ex, FAILED_REFUSED, FAILED_OTHER,
                                          "rq-consensus was restarted before the request was logged, try again");
        }
}

static void send_barrier(gateway *gw) {
        exchange *ex, *barrier;
        bool is_wanted = false;
        for (uint32_t cursor = 0; (ex = next_sent(gw, &cursor)) != NULL;)
                is_wanted |= awaits_barrier(ex) && progress_of(ex)->lost_at > gw->barriers;
        if (!is_wanted || gw->node.role != ROLE_LEADER || (barrier = open_barrier(gw)) == NULL)
                return;
        *(uint64_t *) exchange_own(barrier) = gw->barriers = gw->breaks;
        start_barrier(barrier, on_barrier_passed);
}

void backend_consensus_ready(gateway *gw) {
        send_barrier(gw);
        backend_send_waiting(gw);
}

/* In any phase but OP_SENT, a part of the result has arrived, or the frame's number is of an earlier link. */
void backend_consensus_stops(gateway *gw, uint64_t taken) {
        const failure f = { .outcome = FAILED_REFUSED, .reason = FAILED_STOPPING,
                            .text = rq_bytes_text("the node is stopping") };
        exchange *ex;
        for (uint32_t cursor = 0; (ex = next_sent(gw, &cursor)) != NULL;)
                if (progress_of(ex)->phase == OP_SENT && ex->op->request.send == NULL &&
                    progress_of(ex)->attempt.frame_number > taken)
                        backend_on_failed(ex, &f);
}

void backend_consensus_down(gateway *gw) {
        exchange *ex;
        gw->breaks++;
        for (uint32_t cursor = 0; (ex = next_sent(gw, &cursor)) != NULL;) {
                const operation_progress *progress = progress_of(ex);
                if (operation_is_write(ex) && progress->phase == OP_SENT)
                        progress_lose_link(ex); /* it may have been logged, so its result may still come */
                else if (ex->op->request.way == WAY_READ && !progress->attempt.skips_consensus &&
                         progress->phase != OP_STREAMING)
                        send_read_again(ex);
        }
}

/* --- the store --------------------------------------------------------------------------------------------------- */

/* If the barrier has failed, the store may still be running the writes. Their next deadline sends another. */
static void on_store_caught_up(exchange *barrier, unsigned status, rq_bytes result) {
        gateway *gw = barrier->gw;
        exchange *ex;
        (void) result;
        exchange_free(barrier);
        gw->seeks_results = false;
        for (uint32_t cursor = 0; status == 200 && (ex = next_sent(gw, &cursor)) != NULL;)
                if (progress_of(ex)->phase == OP_SENT && progress_of(ex)->misses_result)
                        backend_fail_with(ex, FAILED_UNKNOWN, FAILED_OTHER, STORE_LOST_TEXT);
}

void backend_seek_result(exchange *ex) {
        progress_miss_result(ex);
        exchange *barrier = ex->gw->seeks_results ? NULL : open_barrier(ex->gw);
        if (barrier == NULL)
                return;
        ex->gw->seeks_results = true;
        start_barrier(barrier, on_store_caught_up);
}

/* Writes continue to wait: the store keeps their results, or consensus reports that they are lost. But if a part of a
 * result has arrived, the write is done, and nobody sends the rest. */
void backend_store_down(gateway *gw) {
        exchange *ex;
        gw->store_gone_us = rq_clock_mono_us();
        write_locks_on_store_gone(gw);
        for (uint32_t cursor = 0; (ex = next_sent(gw, &cursor)) != NULL;) {
                if (progress_of(ex)->phase == OP_STREAMING)
                        backend_fail_with(ex, FAILED_REFUSED, FAILED_STORE_FAILED,
                                          "rq-store is gone, an answer was cut");
                else if (!operation_is_write(ex))
                        send_read_again(ex);
                else if (progress_of(ex)->phase == OP_COLLECTING)
                        backend_end_with_part(ex);
                else
                        progress_lose_store(ex);
        }
}
