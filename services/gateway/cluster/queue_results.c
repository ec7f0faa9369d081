/* Reports the end of queued writes: to the requests that wait for them, in the metrics, and in the journal. */
#include "cluster/queue_private.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/backend.h"
#include "cluster/idempotency.h"
#include "json/json_seconds.h"
#include "json/json_writer.h"
#include "request/answers.h"
#include "request/audit.h"
#include "request/tally.h"
#include "request/warnings.h"

/* --- waiting requests --------------------------------------------------------------------------------------------- */

/* error: of the first statement that failed; empty: none did, or nobody has waited. */
static void respond_queued(exchange *ex, uint64_t sequence, write_error error) {
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        char number[32];
        json_writer w = json_writer_of(&document, ex->params.pretty);
        writer_open(&w, NULL, '{');
        writer_open(&w, "results", '[');
        if (error.text.size > 0) {
                writer_open(&w, NULL, '{');
                writer_raw_bytes(&w, "error", error.text);
                if (error.code.size > 0)
                        writer_raw_bytes(&w, "code", error.code);
                writer_close(&w, '}');
        }
        writer_close(&w, ']');
        if (ex->params.timings && ex->params.wait) {
                char seconds[JSON_SECONDS_BYTES];
                (void) json_seconds(rq_clock_mono_ns() - ex->started_ns, seconds);
                writer_raw(&w, "time", seconds);
        }
        (void) snprintf(number, sizeof number, "%llu", (unsigned long long) sequence);
        writer_raw(&w, "sequence_number", number);
        if (w.err >= 0)
                w.err = warnings_append_json(ex, &document);
        writer_close(&w, '}');
        api_answer_json(ex, w.err, &document);
}

/* Its write is applied all the same. */
static void respond_late(exchange *ex) {
        ex->gw->metrics.http.queued_executions_wait_timeout++;
        api_refuse(ex, 408, ex->op->request.statement_count > 0 ? ERROR_OUTCOME_UNKNOWN : ERROR_TIMEOUT,
                   "queue wait timeout");
}

static const exchange_wait for_write = { .on_deadline = respond_late },
                           for_flush = { .on_deadline = exchange_go_on }; /* of all writes that were queued before */

void queue_acknowledge(exchange *ex, queued_write *w) {
        const uint64_t left_us = exchange_time_left_us(ex);
        if (!ex->params.wait) {
                respond_queued(ex, w->sequence, (write_error) {0});
        } else if (left_us == 0) {
                respond_late(ex);
        } else {
                w->waiter = ex->id;
                exchange_hold(ex, &for_write, left_us);
        }
}

bool queue_flush_before(exchange *ex, uint64_t patience_us, void (*go_on)(exchange *ex)) {
        gateway *gw = ex->gw;
        exchange_renew_id(ex); /* the mark of an earlier flush that timed out must not end this wait */
        ex->op->flushes_left = 0;
        for (queue_state *q = NULL; (q = queue_next(gw, q)) != NULL;) {
                queued_write *w;
                rq_buf nothing = {0};
                if (write_queue_empty(&q->writes) ||
                    write_queue_add(&q->writes, &nothing, 0, SCOPE_STATEMENT, rq_clock_mono_us(), &w) < 0)
                        continue;
                w->waiter = ex->id;
                ex->op->flushes_left++;
        }
        if (ex->op->flushes_left == 0)
                return false;
        ex->go_on = go_on;
        exchange_hold(ex, &for_flush, patience_us);
        for (queue_state *q = NULL; (q = queue_next(gw, q)) != NULL;)
                queue_run(q);
        return true;
}

exchange *queue_waiter_of(const gateway *gw, const queued_write *w) {
        exchange *ex = exchange_find(&gw->exchanges, w->waiter);
        return ex != NULL && (exchange_waits_for(ex, &for_write) || exchange_waits_for(ex, &for_flush)) ? ex : NULL;
}

/* Tells a waiting client that its write has ended. error: that of a statement; empty: none failed. */
static void tell_waiter(exchange *ex, const queued_write *w, const batch_end *end, write_error error) {
        if (exchange_waits_for(ex, &for_flush)) {
                if (--ex->op->flushes_left == 0)
                        exchange_go_on(ex);
                return;
        }
        switch (end->kind) {
        case BATCH_DONE:
                respond_queued(ex, w->sequence, error);
                return;
        case BATCH_LOST:
                backend_fail(ex, &(failure) { .outcome = FAILED_COMMITTED, .index = end->index });
                return;
        case BATCH_REFUSED:
                api_refuse(ex, end->status, w->in_doubt ? ERROR_OUTCOME_UNKNOWN : end->error, end->why);
                return;
        case BATCH_UNKNOWN:
                api_refuse(ex, 504, ERROR_OUTCOME_UNKNOWN,
                           "the outcome is unknown: the queued write may or may not be carried out");
                return;
        }
}

/* --- metrics and the journal -------------------------------------------------------------------------------------- */

static void log_failure(gateway *gw, uint64_t sequence, write_error error) {
        char text[256];
        gw->metrics.http.queued_executions_failed++;
        (void) snprintf(text, sizeof text, "Queued write %llu failed: %.*s", (unsigned long long) sequence,
                        error.text.size > 160 ? 160 : (int) error.text.size, (const char *) error.text.data);
        gateway_log_error(gw, text);
}

static void log_lost_results(gateway *gw, uint64_t from_sequence, size_t count, uint64_t index) {
        char text[192];
        (void) snprintf(text, sizeof text,
                        "The results of %zu queued writes from %llu on are lost: they were made, at index %llu; "
                        "whether a statement failed is unknown",
                        count, (unsigned long long) from_sequence, (unsigned long long) index);
        gateway_log_error(gw, text);
}

/* Unless its client waits, its request has been counted already. */
static void count_failure(const queue_state *q, const queued_write *w) {
        database_usage *d = usage_of(&q->gw->usage, q->database);
        exchange *waiter = queue_waiter_of(q->gw, w);
        const identity *who = w->identity;
        if (waiter != NULL)
                tally_failure(waiter, ERROR_UNCLASSIFIED);
        else if (d != NULL)
                usage_add(d, who != NULL ? rq_bytes_of(who->name, who->name_size) : (rq_bytes) {0},
                          &(usage_counts) { .errors = 1 });
}

static void count_end(const queue_state *q, const queued_write *w, batch_end_kind kind, write_error error) {
        gateway *gw = q->gw;
        if (kind != BATCH_DONE || error.text.size > 0)
                count_failure(q, w);
        if (kind == BATCH_DONE || kind == BATCH_LOST) {
                gw->metrics.queue.objects_tx++;
                gw->metrics.http.queued_executions_num_stmts_tx += w->statement_count;
        }
        if (kind == BATCH_LOST || kind == BATCH_UNKNOWN)
                gw->metrics.http.queued_executions_unknown_error++;
        else if (kind == BATCH_REFUSED)
                gw->metrics.http.queued_executions_failed++;
        else if (error.text.size > 0)
                log_failure(gw, w->sequence, error);
        else
                gw->metrics.http.queued_executions_ok++;
        if (w->identity != NULL && rq_bytes_equal(error.code, rq_bytes_text("\"SQLITE_AUTH\"")))
                audit_denied_queued_write(gw, w->identity, w->rights, error.text);
}

/* --- the end of writes -------------------------------------------------------------------------------------------- */

void queue_release_user(queued_write *w) {
        if (w->identity == NULL)
                return;
        w->rights->holders--;
        w->identity = identity_unref(w->identity);
}

/* After a result that can't be read, no later one can: those writes count as lost. */
void queue_end_batch(queue_state *q, const batch_end *how) {
        gateway *gw = q->gw;
        write_queue *writes = &q->writes;
        const batch_end done = { .kind = BATCH_DONE };
        batch_end end = *how;
        rq_bytes reused = write_queue_reused_list(how->results);
        size_t at = 0, lost_count = 0, number = 0;
        uint64_t lost_from = 0;
        for (queued_write *w; (w = write_queue_next_ended(writes)) != NULL;) {
                write_error error = {0};
                exchange *waiter = queue_waiter_of(gw, w);
                bool mark = w->statement_count == 0, is_reused = false;
                if (!mark) {
                        if (end.kind == BATCH_DONE && !write_queue_next_result(end.results, &at, &error))
                                end.kind = BATCH_LOST;
                        if (end.kind == BATCH_LOST && lost_count++ == 0)
                                lost_from = w->sequence;
                        is_reused = write_queue_take_reused(&reused, number++);
                        if (is_reused)
                                error = (write_error) { .text = rq_bytes_text(IDEMPOTENCY_REUSED_TEXT) };
                        count_end(q, w, end.kind, error);
                }
                if (waiter != NULL && is_reused && exchange_waits_for(waiter, &for_write))
                        api_refuse(waiter, 422, ERROR_INVALID_REQUEST, IDEMPOTENCY_REUSED_TEXT);
                else if (waiter != NULL)
                        tell_waiter(waiter, w, mark ? &done : &end, error);
                queue_release_user(w);
                write_queue_free_write(w);
        }
        if (lost_count > 0)
                log_lost_results(gw, lost_from, lost_count, end.index);
}

void queue_cancel_write(queue_state *q, queued_write *w, const batch_end *end) {
        exchange *waiter = queue_waiter_of(q->gw, w);
        if (w->statement_count > 0)
                count_end(q, w, BATCH_REFUSED, (write_error) {0});
        if (waiter != NULL)
                tell_waiter(waiter, w, end, (write_error) {0});
        queue_release_user(w);
        write_queue_cancel(&q->writes, w);
}

static const failure stopping = { .outcome = FAILED_REFUSED, .reason = FAILED_STOPPING };

/* False: no client waits for one of these writes. */
static bool give_up_waiters(gateway *gw, const rq_list *writes, bool in_flight) {
        bool told = false;
        for (const rq_list *at = writes->next; at != writes; at = at->next) {
                const queued_write *w = RQ_LIST_ENTRY(at, queued_write, node);
                exchange *ex = queue_waiter_of(gw, w);
                if (ex == NULL || exchange_waits_for(ex, &for_flush))
                        continue;
                told = true;
                if (w->statement_count == 0)
                        api_refuse(ex, 503, ERROR_OUTCOME_UNKNOWN,
                                   "the node is stopping: queued writes that were accepted before were not made, "
                                   "and are lost");
                else if (in_flight || w->in_doubt)
                        api_refuse(ex, 504, ERROR_OUTCOME_UNKNOWN,
                                   "the outcome is unknown: the node is stopping, the queued write may or may not "
                                   "be carried out");
                else
                        backend_fail(ex, &stopping);
        }
        return told;
}

/* Writes in progress may still be applied. A later process knows of none of them. */
bool queue_give_up(gateway *gw) {
        bool told = false;
        for (queue_state *q = NULL; (q = queue_next(gw, q)) != NULL;) {
                told |= !rq_list_empty(&q->parked);
                while (!rq_list_empty(&q->parked))
                        backend_fail(RQ_LIST_ENTRY(q->parked.next, exchange, waiting), &stopping);
                told |= give_up_waiters(gw, &q->writes.in_flight, true);
                told |= give_up_waiters(gw, &q->writes.waiting, false);
        }
        return told;
}
