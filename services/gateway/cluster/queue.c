/* Writes that clients have queued. Those that share an entry don't depend on each other (SqlGroup).
 * None is made twice: a batch is sent again only if it certainly did not happen, or if all its writes
 * have keys. Another batch whose outcome nobody knows is given up, and the log says so. */
#include "cluster/queue.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/duration.h"
#include "cluster/access_refresh.h"
#include "cluster/backend.h"
#include "cluster/backend_messages.h"
#include "cluster/catalog_requests.h"
#include "cluster/database_names.h"
#include "cluster/leader_wait.h"
#include "cluster/size_trials.h"
#include "json/json_seconds.h"
#include "json/json_writer.h"
#include "messages/message.h"
#include "messages/statement.h"
#include "request/answers.h"
#include "cluster/idempotency.h"
#include "request/audit.h"
#include "request/permit.h"
#include "request/shares.h"
#include "request/tally.h"
#include "request/warnings.h"
#include "size_limit.h"
#include "state/gateway.h"

enum { SWEEP_US = 1000 * 1000, DROPPED_PAUSE_US = 1000 * 1000 };

static void run(queue_state *q);
static void on_timer(void *arg) {
        queue_state *q = arg;
        q->timer_set = false;
        run(q);
}

/* --- the queues ------------------------------------------------------------- */

/* NULL: nothing is queued for this database. */
static queue_state *find(const gateway *gw, uint64_t database) {
        return database == DEFAULT_DATABASE ? &gw->queues->of_default : rq_table_get(&gw->queues->named, database);
}

/* The queue after q, or the first one after NULL. NULL at the end. */
static queue_state *next_queue(const gateway *gw, const queue_state *q) {
        rq_list *node = q != NULL ? q->node.next : gw->queues->all.next;
        return node != &gw->queues->all ? RQ_LIST_ENTRY(node, queue_state, node) : NULL;
}

static rq_err state_init(queue_state *q, gateway *gw, uint64_t database) {
        const gateway_config *config = gw->config;
        const write_queue_limits limits = {
                .count_max = config->queue_capacity,
                .bytes_max = (size_t) gw->quotas[RESOURCE_QUEUED_BYTES].limit,
                .batch_bytes_max = QUEUE_BATCH_BYTES_MAX,
                .batch_count = config->queue_batch_size,
                .batch_wait_us = config->queue_timeout_us,
        };
        q->gw = gw;
        q->database = database;
        write_queue_init(&q->writes, &limits, gw->queues->last_sequence);
        q->writes.flushing = gw->stopping;
        rq_list_init(&q->parked);
        rq_list_init(&q->node);
        rq_list_append(&gw->queues->all, &q->node);
        return rq_timer_init(&q->timer, gw->loop, on_timer, q);
}

/* Ends a write's references to its user. */
static void release_user(queued_write *w) {
        if (w->identity == NULL)
                return;
        w->rights->holders--;
        w->identity = identity_unref(w->identity);
}

static void release_users(const rq_list *list) {
        for (rq_list *at = list->next; at != list; at = at->next)
                release_user(RQ_LIST_ENTRY(at, queued_write, node));
}

static void state_done(queue_state *q) {
        write_queues *all = q->gw->queues;
        if (q->writes.next_sequence - 1 > all->last_sequence)
                all->last_sequence = q->writes.next_sequence - 1;
        if (q->batch != NULL)
                exchange_free(RQ_TAKE(q->batch, NULL));
        release_users(&q->writes.waiting);
        release_users(&q->writes.in_flight);
        write_queue_done(&q->writes);
        quota_release(&q->memory);
        rq_timer_done(&q->timer);
        rq_list_remove(&q->node);
        if (q->database == DEFAULT_DATABASE)
                return;
        (void) rq_table_remove(&all->named, q->database);
        free(q);
}

static bool has_trial(const queue_state *q) {
        const exchange *ex = exchange_find(&q->gw->exchanges, q->tried_id);
        return ex != NULL && ex->op->trial != NULL;
}

static void sweep(void *arg) {
        gateway *gw = arg;
        for (queue_state *q = next_queue(gw, NULL), *next; q != NULL; q = next) {
                next = next_queue(gw, q);
                if (!rq_list_empty(&q->parked))
                        run(q); /* other databases may have freed memory */
                else if (q->database != DEFAULT_DATABASE && write_queue_empty(&q->writes) && !has_trial(q))
                        state_done(q);
        }
        if (gw->queues->named.count > 0)
                rq_timer_set(&gw->queues->sweep, SWEEP_US);
}

/* NULL: out of memory. */
static queue_state *find_or_add(gateway *gw, uint64_t database) {
        queue_state *q = find(gw, database);
        if (q != NULL || (q = calloc(1, sizeof *q)) == NULL)
                return q;
        if (state_init(q, gw, database) < 0 || rq_table_put(&gw->queues->named, database, q) < 0) {
                state_done(q);
                return NULL;
        }
        if (gw->queues->named.count == 1)
                rq_timer_set(&gw->queues->sweep, SWEEP_US);
        return q;
}

queue_sum queue_total(const gateway *gw) {
        queue_sum sum = {0};
        for (const queue_state *q = NULL; (q = next_queue(gw, q)) != NULL;) {
                sum.count += q->writes.count;
                sum.bytes += q->writes.bytes;
        }
        return sum;
}

rq_err queue_init(gateway *gw) {
        write_queues *all = gw->queues;
        rq_list_init(&all->all);
        all->last_sequence = gw->started_wall_us * 1000;
        const rq_err r = state_init(&all->of_default, gw, DEFAULT_DATABASE);
        return r < 0 ? r : rq_timer_init(&all->sweep, gw->loop, sweep, gw);
}

void queue_done(gateway *gw) {
        const size_t left = queue_total(gw).count;
        if (left > 0)
                rq_log_error(RQ_ECANCELED, "Stopped with %zu queued writes that were not made: they are lost", left);
        for (queue_state *q; (q = next_queue(gw, NULL)) != NULL;)
                state_done(q);
        rq_table_done(&gw->queues->named);
        rq_timer_done(&gw->queues->sweep);
}

/* --- answers ---------------------------------------------------------------- */

/* Answers a queued write. error: of the first statement that failed; empty: none did, or nobody has waited. */
static void answer_queued(exchange *ex, uint64_t sequence, write_error error) {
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

/* An empty queue accepts a request of any size. */
static bool share_has_room(const exchange *ex) {
        const quota *share = &ex->gw->quotas[RESOURCE_QUEUED_BYTES];
        const size_t bytes = ex->op->request.statements.size;
        return quota_allows(share, ex->params.database, bytes < share->limit ? bytes : share->limit);
}

static void answer_no_room(exchange *ex) {
        ex->gw->metrics.queue.refused++;
        if (share_has_room(ex)) {
                api_refuse_for_now(ex, ERROR_OVERLOADED, resource_table[RESOURCE_QUEUED_BYTES].refusal);
                return;
        }
        ex->gw->quotas[RESOURCE_QUEUED_BYTES].refusals++;
        share_refuse(ex, RESOURCE_QUEUED_BYTES);
}

static void answer_no_leader(exchange *ex) {
        ex->gw->metrics.http.queued_executions_no_leader++;
        api_refuse_no_leader(ex, 503);
}

/* Answers a client that has waited too long. Its write is made all the same. */
static void answer_late(exchange *ex) {
        ex->gw->metrics.http.queued_executions_wait_timeout++;
        api_refuse(ex, 408, ex->op->request.statement_count > 0 ? ERROR_OUTCOME_UNKNOWN : ERROR_TIMEOUT,
                   "queue wait timeout");
}

/* --- waiting ---------------------------------------------------------------- */

static void on_parked_deadline(exchange *ex) {
        if (!ex->params.noleader && !leader_is_known(ex->gw))
                answer_no_leader(ex);
        else if (ex->facts.is_above_limit)
                api_refuse_for_now(ex, ERROR_TIMEOUT, "nothing was done, try again: " TRIAL_UNFINISHED_TEXT);
        else
                answer_no_room(ex);
}

static const exchange_wait
        parked  = { .on_deadline = on_parked_deadline }, /* for a leader, or for room in the queue */
        queued  = { .on_deadline = answer_late },        /* for its write to be made */
        flushed = { .on_deadline = exchange_go_on };     /* for all writes that were queued before */

/* NULL: no request waits for the write, or not any longer. */
static exchange *waiter_of(const gateway *gw, const queued_write *w) {
        exchange *ex = exchange_find(&gw->exchanges, w->waiter);
        return ex != NULL && (exchange_waits_for(ex, &queued) || exchange_waits_for(ex, &flushed)) ? ex : NULL;
}

/* --- batches ---------------------------------------------------------------- */

typedef enum batch_end_kind {
        BATCH_DONE,              /* answer: of the store, a result for each write */
        BATCH_LOST,              /* in the log at index, and no result will come */
        BATCH_REFUSED,           /* not made, for why, and never will be */
        BATCH_UNKNOWN,
} batch_end_kind;

typedef struct batch_end {
        batch_end_kind kind;
        rq_bytes answer;
        uint64_t index;
        unsigned status;         /* BATCH_REFUSED, */
        error_code error;
        char why[FAILURE_TEXT_BYTES];
} batch_end;

/* Tells a waiting client that its write has ended. error: that of a statement; empty: none failed. */
static void tell_waiter(exchange *ex, const queued_write *w, const batch_end *end, write_error error) {
        if (exchange_waits_for(ex, &flushed)) {
                if (--ex->op->flushes_left == 0)
                        exchange_go_on(ex);
                return;
        }
        switch (end->kind) {
        case BATCH_DONE:
                answer_queued(ex, w->sequence, error);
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
        exchange *waiter = waiter_of(q->gw, w);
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

/* Ends the writes of a batch that has ended. Behind a result that can't be read none can be read:
 * those writes count as lost. */
static void end_writes(queue_state *q, const batch_end *how) {
        gateway *gw = q->gw;
        write_queue *writes = &q->writes;
        const batch_end done = { .kind = BATCH_DONE };
        batch_end end = *how;
        rq_bytes reused = write_queue_reused_list(how->answer);
        size_t at = 0, lost_count = 0, number = 0;
        uint64_t lost_from = 0;
        for (queued_write *w; (w = write_queue_next_ended(writes)) != NULL;) {
                write_error error = {0};
                exchange *waiter = waiter_of(gw, w);
                bool mark = w->statement_count == 0;
                if (!mark) {
                        if (end.kind == BATCH_DONE && !write_queue_next_result(end.answer, &at, &error))
                                end.kind = BATCH_LOST;
                        if (end.kind == BATCH_LOST && lost_count++ == 0)
                                lost_from = w->sequence;
                        count_end(q, w, end.kind, error);
                        if (write_queue_take_reused(&reused, number++))
                                idempotency_warn_reused(gw, waiter != NULL ? waiter->conn : NULL);
                }
                if (waiter != NULL)
                        tell_waiter(waiter, w, mark ? &done : &end, error);
                release_user(w);
                write_queue_free_write(w);
        }
        if (lost_count > 0)
                log_lost_results(gw, lost_from, lost_count, end.index);
}

static void give_up(queue_state *q) {
        gateway *gw = q->gw;
        char text[192];
        (void) snprintf(text, sizeof text,
                        "The outcome of %zu queued writes from %llu on is unknown: they are not sent again",
                        q->writes.in_flight_count, (unsigned long long) q->writes.done_sequence + 1);
        gateway_log_error(gw, text);
        end_writes(q, &(batch_end) { .kind = BATCH_UNKNOWN });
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
        end_writes(q, &end);
}

/* Such a batch may be sent again whatever became of it: what was done isn't done twice, and is answered. */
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

/* Ends a write that is not in a batch. */
static void cancel(queue_state *q, queued_write *w, const batch_end *end) {
        exchange *waiter = waiter_of(q->gw, w);
        if (w->statement_count > 0)
                count_end(q, w, BATCH_REFUSED, (write_error) {0});
        if (waiter != NULL)
                tell_waiter(waiter, w, end, (write_error) {0});
        release_user(w);
        write_queue_cancel(&q->writes, w);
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
                if (waiter_of(q->gw, w) != NULL)
                        cancel(q, w, &end);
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
                cancel(q, w, &end);
        }
}

static void after_batch(queue_state *q, exchange *ex) {
        gateway *gw = q->gw;
        exchange_free(ex);
        run(q);
        if (gw->queues->on_progress != NULL)
                gw->queues->on_progress(gw);
}

static void on_dropped_checked(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        queue_state *q = find(ex->gw, ex->params.database);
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
        gateway *gw = ex->gw;
        queue_state *q = find(gw, ex->params.database);
        const bool is_invalid = ex->op->outcome.reason == FAILED_INVALID;
        q->batch = NULL;
        if (status == 200)
                end_writes(q, &(batch_end) { .kind = BATCH_DONE, .answer = result, .index = ex->op->outcome.index });
        else if ((ex->op->outcome.effect == FAILED_COMMITTED || ex->op->outcome.effect == FAILED_UNKNOWN) &&
                 all_have_keys(q))
                try_again_in_doubt(q);
        else if (ex->op->outcome.effect == FAILED_COMMITTED)
                end_writes(q, &(batch_end) { .kind = BATCH_LOST, .index = ex->op->outcome.index });
        else if (ex->op->outcome.effect == FAILED_UNKNOWN)
                give_up(q);
        else if (ex->op->outcome.reason == FAILED_NO_DATABASE)
                keep_for_undrop(q);
        else if (is_invalid && q->writes.in_flight_count == 1)
                drop_refused(q, status, ex->op->outcome.error, result);
        else
                try_again(q, is_invalid);
        after_batch(q, ex);
}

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
                r = message_put_group(&operation_prepare(ex)->more, w->statement_count, w->transaction, &key,
                                      w->identity != NULL ? rq_buf_bytes(&w->rights->encoded) : (rq_bytes) {0});
                if (r >= 0)
                        r = rq_buf_append_bytes(&operation_prepare(ex)->statements, rq_buf_bytes(&w->statements));
        }
        return r;
}

static void send_batch(queue_state *q) {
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
                        end_writes(q, &(batch_end) { .kind = BATCH_DONE });
                return;
        }
        q->batch = ex;
        gw->metrics.queue.batches++;
        operation_prepare(ex)->kind = EXCHANGE_BATCH;
        backend_start_write(ex, on_batch_done);
}

/* --- into the queue ----------------------------------------------------------- */

static void park(queue_state *q, exchange *ex, uint64_t until_us) {
        gateway *gw = ex->gw;
        const uint64_t now_us = rq_clock_mono_us();
        if (until_us > ex->deadline_us)
                until_us = ex->deadline_us;
        gw->metrics.queue.parked++;
        if (ex->op->passed_trial)
                rq_list_append(q->parked.next, &ex->waiting); /* first, before the next trial */
        else
                rq_list_append(&q->parked, &ex->waiting);
        exchange_hold(ex, &parked, until_us > now_us ? until_us - now_us : 0);
}

static void on_tried(exchange *ex, const failure *refusal) {
        queue_state *q = find(ex->gw, ex->params.database);
        size_trials_leave(ex);
        ex->facts.is_above_limit = false;
        if (refusal == NULL)
                park(q, ex, ex->deadline_us);
        else
                backend_fail(ex, refusal);
        run(q);
}

static rq_err admit(queue_state *q, exchange *ex) {
        gateway *gw = ex->gw;
        const rq_bytes key = http_conn_request(ex->conn)->idempotency_key;
        RQ_CLEANUP(rq_buf_done) rq_buf own_key = {0};
        queued_write *w;
        if (ex->facts.is_above_limit) {
                q->tried_id = ex->id;
                size_trials_enter(ex, on_tried);
                return RQ_OK;
        }
        /* In the queue it would hold up all behind it until the last member is upgraded. */
        if (key.size > 0 && (!gw->node.known || gw->node.feature_level < KEYS_LEVEL)) {
                api_refuse_for_now(ex, ERROR_UPGRADE_PENDING,
                                   "all members must run version 0.2 before a queued write can have an "
                                   "Idempotency-Key, nothing was done");
                return RQ_OK;
        }
        failure_answer refusal; /* it may have been parked */
        if (permit_is_revocable(ex) && !permit_check(ex, rq_clock_mono_us(), &refusal)) {
                api_refuse_failed(ex, &refusal);
                return RQ_OK;
        }
        rq_err r = rq_buf_append_bytes(&own_key, key);
        if (r >= 0)
                r = write_queue_add(&q->writes, &operation_prepare(ex)->statements, ex->op->request.statement_count,
                                    ex->params.transaction, rq_clock_mono_us(), &w);
        if (r < 0)
                return r;
        if (ex->op->passed_trial) /* the next trial waits for it */
                write_queue_flush(&q->writes);
        w->key = RQ_TAKE(own_key, (rq_buf) {0});
        w->keep_s = w->key.size > 0 ? params_key_seconds(&ex->params) : 0;
        w->use = w->key.size > 0 ? ex->key.use : (key_use) { .user = backend_file_user(ex) };
        w->is_unchecked = ex->is_unchecked && access_refresh_doubts_off(gw);
        if (ex->identity != NULL) {
                w->identity = identity_ref(ex->identity);
                w->rights = ex->rights;
                w->rights->holders++;
                if (ex->identity->is_audited)
                        audit_statements(ex, rq_buf_bytes(&w->statements), STEP_NONE);
        }
        gw->metrics.queue.objects_rx += ex->op->request.statement_count > 0; /* a mark is none */
        gw->metrics.http.queued_executions_num_stmts_rx += ex->op->request.statement_count;
        if (!ex->params.wait) {
                answer_queued(ex, w->sequence, (write_error) {0});
                return RQ_OK;
        }
        uint64_t now_us = rq_clock_mono_us();
        if (now_us >= ex->deadline_us) {
                answer_late(ex);
                return RQ_OK;
        }
        w->waiter = ex->id;
        exchange_hold(ex, &queued, ex->deadline_us - now_us);
        return RQ_OK;
}

/* A trial must see all earlier writes of the queue. */
static bool has_room_for(const queue_state *q, const exchange *ex) {
        if (ex->facts.is_above_limit)
                return write_queue_empty(&q->writes) && !has_trial(q);
        return ex->op->request.statement_count == 0 ||
               (write_queue_has_room(&q->writes, ex->op->request.statements.size) && share_has_room(ex));
}

static void update_share(queue_state *q) {
        quota_charge(&q->gw->quotas[RESOURCE_QUEUED_BYTES], &q->memory, q->database, q->writes.bytes);
}

static void admit_parked(queue_state *q) {
        gateway *gw = q->gw;
        for (update_share(q); !rq_list_empty(&q->parked); update_share(q)) {
                exchange *ex = RQ_LIST_ENTRY(q->parked.next, exchange, waiting);
                if (!has_room_for(q, ex) || (!ex->params.noleader && !leader_is_known(gw)))
                        return;
                rq_list_remove(&ex->waiting);
                if (admit(q, ex) < 0)
                        answer_no_room(ex);
        }
}

/* Does what there is to do, and sets the timer for the next time. */
static void run(queue_state *q) {
        gateway *gw = q->gw;
        write_queue *writes = &q->writes;
        while (!gw->gave_up) { /* clients were told that the remaining writes are not made */
                admit_parked(q);
                uint64_t due_us = write_queue_due_us(writes), now_us = rq_clock_mono_us();
                if (due_us == UINT64_MAX)
                        return;
                if (due_us < q->not_before_us)
                        due_us = q->not_before_us;
                if (due_us > now_us) {
                        if (!q->timer_set)
                                rq_timer_set(&q->timer, due_us - now_us);
                        q->timer_set = true;
                        return;
                }
                if (writes->flushing || writes->flush_to > writes->done_sequence)
                        gw->metrics.queue.num_flush++;
                else
                        gw->metrics.queue.num_timeout += due_us != 0;
                send_batch(q);
        }
}

/* Consensus exempts queued writes from the size limit, because they are already acknowledged. */
static bool may_grow(rq_bytes statements) {
        rq_bytes sql;
        for (size_t next = 0; statements_next(statements, &next, &sql);)
                if (size_limit_refuses(sql))
                        return true;
        return false;
}

void queue_accept(exchange *ex) {
        gateway *gw = ex->gw;
        if (ex->identity != NULL && !ex->may_write) {
                const failure_answer refusal = permit_deny(
                        ex->identity, "a privilege to write (insert, update or delete) in the database %s",
                        ex->rights->name.text);
                audit_denial(ex, rq_bytes_text(refusal.text));
                api_refuse_failed(ex, &refusal);
                return;
        }
        if (database_is_read_only(ex) && ex->op->request.statement_count > 0) { /* the store exempts queued writes */
                api_refuse(ex, 409, ERROR_READ_ONLY, "nothing was done: " READ_ONLY_TEXT);
                return;
        }
        tally_write(ex);
        ex->facts.is_above_limit = ex->facts.is_above_limit && may_grow(rq_buf_bytes(&ex->op->request.statements));
        ex->params.transaction |= gw->config->queue_tx;
        queue_state *q = find_or_add(gw, ex->params.database);
        gw->metrics.http.queued_executions++;
        gw->metrics.http.queued_executions_wait += ex->params.wait;
        if (q == NULL) {
                answer_no_room(ex);
                return;
        }
        if (gw->node.left_behind[0] != '\0') { /* it would wait for ever, and be lost with this process */
                answer_no_leader(ex);
                return;
        }
        if (!ex->params.noleader && !leader_is_known(gw)) {
                if (rq_clock_mono_us() >= leader_expected_until_us(gw))
                        answer_no_leader(ex);
                else
                        park(q, ex, leader_expected_until_us(gw));
                return;
        }
        /* A write that needs no leader doesn't stand behind those that wait for one. */
        if (has_room_for(q, ex) && (rq_list_empty(&q->parked) || !leader_is_known(gw))) {
                if (admit(q, ex) < 0)
                        answer_no_room(ex);
        } else {
                park(q, ex, ex->deadline_us);
        }
        run(q);
}

/* --- before something ends ------------------------------------------------------ */

bool queue_flush_before(exchange *ex, uint64_t patience_us, void (*go_on)(exchange *ex)) {
        gateway *gw = ex->gw;
        exchange_renew_id(ex); /* the mark of an earlier flush that timed out must not end this wait */
        ex->op->flushes_left = 0;
        for (queue_state *q = NULL; (q = next_queue(gw, q)) != NULL;) {
                queued_write *w;
                rq_buf nothing = {0};
                if (write_queue_empty(&q->writes) ||
                    write_queue_add(&q->writes, &nothing, 0, false, rq_clock_mono_us(), &w) < 0)
                        continue;
                w->waiter = ex->id;
                ex->op->flushes_left++;
        }
        if (ex->op->flushes_left == 0)
                return false;
        ex->go_on = go_on;
        exchange_hold(ex, &flushed, patience_us);
        for (queue_state *q = NULL; (q = next_queue(gw, q)) != NULL;)
                run(q);
        return true;
}

/* Gives the writes that wait for a leader what is left of their own time. */
static void give_parked_time(queue_state *q) {
        for (rq_list *at = q->parked.next; at != &q->parked; at = at->next) {
                exchange *ex = RQ_LIST_ENTRY(at, exchange, waiting);
                exchange_set_deadline(ex, exchange_time_left_us(ex));
        }
}

static void on_leader_known(queue_state *q, bool leader_found) {
        if (leader_found) {
                give_parked_time(q);
                if (q->not_before_us == 0) {
                        run(q);
                        return;
                }
        }
        if (q->not_before_us == 0)
                return;
        q->not_before_us = 0;
        rq_timer_cancel(&q->timer);
        q->timer_set = false;
        run(q);
}

void queue_on_node_state(gateway *gw, bool leader_found) {
        for (queue_state *q = NULL; leader_is_known(gw) && (q = next_queue(gw, q)) != NULL;)
                on_leader_known(q, leader_found);
}

void queue_stop(gateway *gw, void (*on_progress)(gateway *gw)) {
        gw->queues->on_progress = on_progress;
        for (queue_state *q = NULL; (q = next_queue(gw, q)) != NULL;) {
                q->writes.flushing = true;
                rq_timer_cancel(&q->timer);
                q->timer_set = false;
                run(q);
        }
        on_progress(gw);
}

static const failure stopping = { .outcome = FAILED_REFUSED, .reason = FAILED_STOPPING };

/* False: no client waits for one of these writes. */
static bool give_up_waiters(gateway *gw, const rq_list *writes, bool in_flight) {
        bool told = false;
        for (const rq_list *at = writes->next; at != writes; at = at->next) {
                const queued_write *w = RQ_LIST_ENTRY(at, queued_write, node);
                exchange *ex = waiter_of(gw, w);
                if (ex == NULL || exchange_waits_for(ex, &flushed))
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

/* Gives up the writes that are left. Those on their way may still be made; a later process knows of
 * none of them. */
bool queue_give_up(gateway *gw) {
        bool told = false;
        for (queue_state *q = NULL; (q = next_queue(gw, q)) != NULL;) {
                told |= !rq_list_empty(&q->parked);
                while (!rq_list_empty(&q->parked))
                        backend_fail(RQ_LIST_ENTRY(q->parked.next, exchange, waiting), &stopping);
                told |= give_up_waiters(gw, &q->writes.in_flight, true);
                told |= give_up_waiters(gw, &q->writes.waiting, false);
        }
        return told;
}

/* --- for /status ------------------------------------------------------------------ */

void queue_status(const gateway *gw, json_t *queue) {
        const queue_state *q = &gw->queues->of_default;
        char text[32];
        (void) json_object_set_new(queue, "batch_size", json_integer(gw->config->queue_batch_size));
        (void) json_object_set_new(queue, "max_size", json_integer(gw->config->queue_capacity));
        (void) json_object_set_new(queue, "sequence_number",
                                   json_integer((json_int_t) q->writes.done_sequence));
        (void) json_object_set_new(queue, "timeout",
                                   json_string(rq_duration_text((int64_t) gw->config->queue_timeout_us * 1000, text,
                                                                sizeof text)));
        (void) json_object_set_new(queue, "length", json_integer((json_int_t) q->writes.count));
        (void) json_object_set_new(queue, "bytes", json_integer((json_int_t) q->writes.bytes));
        (void) json_object_set_new(queue, "transaction", json_boolean(gw->config->queue_tx));
}
