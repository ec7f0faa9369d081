/* The set of queues, and when each one sends its next batch. */
#include "cluster/queue_private.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/duration.h"

enum { SWEEP_US = 1000 * 1000 };

/* --- batches ------------------------------------------------------------------------------------------------------ */

void queue_run(queue_state *q) {
        gateway *gw = q->gw;
        write_queue *writes = &q->writes;
        while (!gw->gave_up) { /* clients were told that the remaining writes are not applied */
                queue_admit_parked(q);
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
                queue_send_batch(q);
        }
}

static void on_timer(void *arg) {
        queue_state *q = arg;
        q->timer_set = false;
        queue_run(q);
}

static void run_now(queue_state *q) {
        rq_timer_cancel(&q->timer);
        on_timer(q);
}

/* A refused batch need not wait out its pause. */
static void on_leader_known(queue_state *q, bool is_new) {
        if (is_new)
                queue_extend_parked(q);
        if (RQ_TAKE(q->not_before_us, 0) != 0)
                run_now(q);
        else if (is_new)
                queue_run(q);
}

void queue_on_node_state(gateway *gw, bool leader_found) {
        for (queue_state *q = NULL; leader_is_known(gw) && (q = queue_next(gw, q)) != NULL;)
                on_leader_known(q, leader_found);
}

void queue_stop(gateway *gw, void (*on_progress)(gateway *gw)) {
        gw->queues->on_progress = on_progress;
        for (queue_state *q = NULL; (q = queue_next(gw, q)) != NULL;) {
                q->writes.flushing = true;
                run_now(q);
        }
        on_progress(gw);
}

/* --- the set ------------------------------------------------------------------------------------------------------ */

queue_state *queue_find(const gateway *gw, uint64_t database) {
        return database == DEFAULT_DATABASE ? &gw->queues->of_default : rq_table_get(&gw->queues->named, database);
}

queue_state *queue_next(const gateway *gw, const queue_state *q) {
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

static void release_users(const rq_list *list) {
        for (rq_list *at = list->next; at != list; at = at->next)
                queue_release_user(RQ_LIST_ENTRY(at, queued_write, node));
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

static void sweep(void *arg) {
        gateway *gw = arg;
        for (queue_state *q = queue_next(gw, NULL), *next; q != NULL; q = next) {
                next = queue_next(gw, q);
                if (!rq_list_empty(&q->parked))
                        queue_run(q); /* other databases may have freed memory */
                else if (q->database != DEFAULT_DATABASE && write_queue_empty(&q->writes) && !queue_has_trial(q))
                        state_done(q);
        }
        if (gw->queues->named.count > 0)
                rq_timer_set(&gw->queues->sweep, SWEEP_US);
}

queue_state *queue_find_or_add(gateway *gw, uint64_t database) {
        queue_state *q = queue_find(gw, database);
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
        for (queue_state *q; (q = queue_next(gw, NULL)) != NULL;)
                state_done(q);
        rq_table_done(&gw->queues->named);
        rq_timer_done(&gw->queues->sweep);
}

/* --- status ------------------------------------------------------------------------------------------------------- */

queue_sum queue_total(const gateway *gw) {
        queue_sum sum = {0};
        for (const queue_state *q = NULL; (q = queue_next(gw, q)) != NULL;) {
                sum.count += q->writes.count;
                sum.bytes += q->writes.bytes;
        }
        return sum;
}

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
