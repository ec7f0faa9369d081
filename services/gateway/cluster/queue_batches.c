/* Sends queued writes as one entry, in which they don't depend on each other (SqlGroup), and handles its outcome. No
 * write is applied twice: a batch is sent again only if it certainly had no effect, or if all its writes have keys. Any
 * other batch with an unknown outcome is abandoned, and the journal says so. */
#include "cluster/queue_private.h"

#include <stdio.h>

#include "base/clock.h"
#include "cluster/backend.h"
#include "cluster/catalog_requests.h"

enum { DROPPED_PAUSE_US = 1000 * 1000 };

/* --- failures ----------------------------------------------------------------------------------------------------- */

static void give_up(queue_state *q) {
        gateway *gw = q->gw;
        char text[192];
        (void) snprintf(text, sizeof text,
                        "The outcome of %zu queued writes from %llu on is unknown: they are not sent again",
                        q->writes.in_flight_count, (unsigned long long) q->writes.done_sequence + 1);
        gateway_log_error(gw, text);
        queue_end_batch(q, &(batch_end) { .kind = BATCH_UNKNOWN });
}

static void try_again(queue_state *q, bool alone) {
        gateway *gw = q->gw;
        gw->metrics.http.queued_executions_retried += q->writes.in_flight_count;
        write_queue_put_back(&q->writes, alone);
        q->not_before_us = alone ? 0 : rq_clock_mono_us() + QUEUE_PAUSE_MS * 1000;
}

/* Drops a write that is refused even alone, or a batch whose database is gone: no other node would take it. */
static void drop_refused(queue_state *q, unsigned status, error_code error, rq_bytes why) {
        gateway *gw = q->gw;
        char text[256];
        batch_end end = { .kind = BATCH_REFUSED, .status = status, .error = error };
        char others[48] = "";
        if (q->writes.in_flight_count > 1)
                (void) snprintf(others, sizeof others, ", with %zu more", q->writes.in_flight_count - 1);
        (void) snprintf(text, sizeof text, "Queued write %llu is refused%s: %.*s",
                        (unsigned long long) RQ_LIST_ENTRY(q->writes.in_flight.next, queued_write, node)->sequence,
                        others, why.size > 140 ? 140 : (int) why.size, (const char *) why.data);
        gateway_log_error(gw, text);
        (void) snprintf(end.why, sizeof end.why, "%.*s",
                        why.size < sizeof end.why ? (int) why.size : (int) sizeof end.why - 1, (const char *) why.data);
        queue_end_batch(q, &end);
}

/* Such a batch may be sent again whatever its outcome: a write that was applied returns its recorded result. */
static bool all_have_keys(const queue_state *q) {
        const rq_list *list = &q->writes.in_flight;
        for (const rq_list *at = list->next; at != list; at = at->next) {
                const queued_write *w = RQ_LIST_ENTRY(at, queued_write, node);
                if (w->key.size == 0 && w->statement_count > 0)
                        return false;
        }
        return true;
}

static void try_again_in_doubt(queue_state *q) {
        const rq_list *list = &q->writes.in_flight;
        for (rq_list *at = list->next; at != list; at = at->next)
                RQ_LIST_ENTRY(at, queued_write, node)->in_doubt = true;
        try_again(q, false);
}

/* A dropped database can be restored, so acknowledged writes are kept. Clients that still wait are refused. */
static void keep_for_undrop(queue_state *q) {
        batch_end end = { .kind = BATCH_REFUSED, .status = 404, .error = ERROR_NO_DATABASE,
                          .why = FAILURE_DROPPED_TEXT };
        write_queue_put_back(&q->writes, false);
        q->is_dropped = true;
        q->not_before_us = rq_clock_mono_us() + DROPPED_PAUSE_US;
        for (rq_list *at = q->writes.waiting.next, *next; at != &q->writes.waiting; at = next) {
                queued_write *w = RQ_LIST_ENTRY(at, queued_write, node);
                next = at->next;
                if (queue_waiter_of(q->gw, w) != NULL)
                        queue_cancel_write(q, w, &end);
        }
}

/* No write succeeds after its credentials are revoked, even if it was acknowledged. One whose token has only expired
 * since still runs. */
static void cancel_revoked(queue_state *q) {
        const access_copy *copy = &q->gw->access_copy;
        const batch_end end = { .kind = BATCH_REFUSED, .status = 401, .error = ERROR_UNAUTHORIZED,
                                .why = "the queued write's credentials are no longer accepted" };
        char text[128];
        if (q->checked_index == copy->announced_index && q->checked_generation == copy->generation)
                return;
        q->checked_index = copy->announced_index;
        q->checked_generation = copy->generation;
        for (rq_list *at = q->writes.waiting.next, *next; at != &q->writes.waiting; at = next) {
                queued_write *w = RQ_LIST_ENTRY(at, queued_write, node);
                next = at->next;
                if (w->identity != NULL ? !access_copy_is_off(copy) && identity_check(w->identity) != IDENTITY_REVOKED
                                        : !w->is_unchecked || !copy->is_enabled)
                        continue;
                (void) snprintf(text, sizeof text, "Queued write %llu is refused: its credentials were revoked",
                                (unsigned long long) w->sequence);
                gateway_log_error(q->gw, text);
                queue_cancel_write(q, w, &end);
        }
}

/* --- outcomes ----------------------------------------------------------------------------------------------------- */

static void after_batch(queue_state *q, exchange *ex) {
        gateway *gw = q->gw;
        exchange_free(ex);
        queue_run(q);
        if (gw->queues->on_progress != NULL)
                gw->queues->on_progress(gw);
}

static void on_dropped_checked(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        queue_state *q = queue_find(ex->gw, ex->params.database);
        const catalog_entry *entry = NULL;
        for (size_t i = 0; refusal == NULL && i < catalog->count; i++)
                if (catalog->entries[i].number == q->database)
                        entry = &catalog->entries[i];
        q->batch = NULL;
        if (entry != NULL && entry->state != DATABASE_DROPPED) {
                q->is_dropped = false;
                write_queue_put_back(&q->writes, false);
        } else if (ex->gw->stopping || (refusal == NULL && entry == NULL)) {
                drop_refused(q, 404, ERROR_NO_DATABASE, rq_bytes_text(FAILURE_DROPPED_TEXT));
        } else {
                keep_for_undrop(q);
        }
        after_batch(q, ex);
}

static void on_batch_done(exchange *ex, unsigned status, rq_bytes result) {
        const operation_outcome *outcome = &ex->op->outcome;
        queue_state *q = queue_find(ex->gw, ex->params.database);
        const bool is_invalid = outcome->reason == FAILED_INVALID;
        q->batch = NULL;
        if (status == 200)
                queue_end_batch(q, &(batch_end) { .kind = BATCH_DONE, .results = result, .index = outcome->index });
        else if ((outcome->effect == FAILED_COMMITTED || outcome->effect == FAILED_UNKNOWN) && all_have_keys(q))
                try_again_in_doubt(q);
        else if (outcome->effect == FAILED_COMMITTED)
                queue_end_batch(q, &(batch_end) { .kind = BATCH_LOST, .index = outcome->index });
        else if (outcome->effect == FAILED_UNKNOWN)
                give_up(q);
        else if (outcome->reason == FAILED_NO_DATABASE)
                keep_for_undrop(q);
        else if (is_invalid && q->writes.in_flight_count == 1)
                drop_refused(q, status, outcome->error, result);
        else
                try_again(q, is_invalid);
        after_batch(q, ex);
}

/* --- sending ------------------------------------------------------------------------------------------------------ */

static rq_err fill_batch(const queue_state *q, exchange *ex) {
        rq_err r = RQ_OK;
        const rq_list *list = &q->writes.in_flight;
        for (rq_list *at = list->next; at != list && r >= 0; at = at->next) {
                const queued_write *w = RQ_LIST_ENTRY(at, queued_write, node);
                if (w->statement_count == 0)
                        continue;
                const message_key key = { .key = rq_buf_bytes(&w->key), .keep_s = w->keep_s, .use = w->use };
                ex->is_unchecked |= w->is_unchecked;
                if (w->identity != NULL && (r = identity_update_rights(w->identity, w->rights)) < 0)
                        break;
                r = message_put_group(&operation_prepare(ex)->more, w->statement_count, w->scope, &key,
                                      w->identity != NULL ? rq_buf_bytes(&w->rights->encoded) : (rq_bytes) {0});
                if (r >= 0)
                        r = rq_buf_append_bytes(&operation_prepare(ex)->statements, rq_buf_bytes(&w->statements));
        }
        return r;
}

void queue_send_batch(queue_state *q) {
        gateway *gw = q->gw;
        cancel_revoked(q);
        if (write_queue_empty(&q->writes)) {
                if (gw->queues->on_progress != NULL)
                        gw->queues->on_progress(gw);
                return;
        }
        (void) write_queue_take(&q->writes);
        exchange *ex = exchange_open_internal(gw, QUEUE_BATCH_WAIT_S * UINT64_C(1000000));
        if (ex == NULL) {
                try_again(q, false);
                return;
        }
        ex->params.database = q->database;
        if (q->is_dropped) {
                q->batch = ex;
                catalog_read(ex, "", READ_NONE, on_dropped_checked);
                return;
        }
        const rq_err r = fill_batch(q, ex);
        if (r < 0 || ex->op->request.more.size == 0) { /* there are only marks: all writes before them have ended */
                exchange_free(ex);
                if (r < 0)
                        try_again(q, false);
                else
                        queue_end_batch(q, &(batch_end) { .kind = BATCH_DONE });
                return;
        }
        q->batch = ex;
        gw->metrics.queue.batches++;
        operation_prepare(ex)->kind = EXCHANGE_BATCH;
        backend_start_write(ex, on_batch_done);
}
