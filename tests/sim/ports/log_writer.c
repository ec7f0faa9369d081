/* io/log_writer.h without threads. A batch takes virtual time, at whose end production's io/log_batch.c performs it. If
 * the process dies meanwhile, the batch is performed up to any effect on the disk. */
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "io/log_batch.h"
#include "ports/ports.h"

enum { NO_SPACE_US = 100000, KILLED_EFFECTS = 10 };

struct log_writer {
        sim_node *n;
        uint64_t serial; /* tells its events from those of an earlier writer */
        rq_wake *wake;
        log_batch batch;
        log_queue queue;
        rq_buf items;    /* log_queued: the batch under way */
        bool writing, stalled;
        rq_err err;
        uint64_t done, room_bytes;
};

rq_err log_writer_new(const log_place_options *options, hardstate_file *take_hardstate, rq_wake *wake,
                      log_writer **ret_writer) {
        world *w = world_running();
        sim_node *n = node_current();
        log_place_options threadless = *options;
        log_batch batch;
        threadless.no_thread = true;
        const rq_err r = log_batch_open(&threadless, take_hardstate, &batch);
        if (r < 0)
                return r;
        if (!node_effect(n)) {
                log_batch_close(&batch);
                return RQ_EIO;
        }
        log_writer *writer = malloc(sizeof *writer);
        rq_assert(writer != NULL && n->writer == NULL);
        *writer = (log_writer) { .n = n, .serial = w->events.next_order++, .wake = wake, .batch = batch,
                                 .room_bytes = log_place_room(&batch.place) };
        *ret_writer = n->writer = writer;
        shadow_on_open(w, n);
        return RQ_OK;
}

/* Performs the batch under way, and does the work of the thread that makes spare segments. */
static rq_err perform(log_writer *writer) {
        const log_queued *items = (const log_queued *) (const void *) writer->items.data;
        bool has_looked = false; /* for space, since the disk was last found full */
        rq_err r;
        while ((r = log_batch_perform(&writer->batch, items, writer->items.size / sizeof *items)) == RQ_EAGAIN ||
               (r == RQ_ENOSPC && !has_looked)) {
                has_looked = r == RQ_ENOSPC;
                if (has_looked) {
                        RQ_CLEANUP(rq_buf_done) rq_buf drops = {0};
                        rq_assert(log_queue_copy_drops(&writer->queue, &drops) >= 0);
                        const log_queued *ahead = (const log_queued *) (const void *) drops.data;
                        if (log_batch_drop(&writer->batch, ahead, drops.size / sizeof *ahead) < 0)
                                return RQ_EIO;
                }
                r = log_spare_make(writer->batch.place.spare);
                if (r < 0)
                        return r == RQ_ENOSPC ? r : RQ_EIO;
        }
        if (r >= 0) /* a full disk is noticed here */
                (void) log_spare_make(writer->batch.place.spare);
        return r;
}

static void perform_partly(world *w, log_writer *writer) {
        const log_queued *items = (const log_queued *) (const void *) writer->items.data;
        disk_die_after(writer->n->disk, (uint32_t) world_random(w, KILLED_EFFECTS));
        (void) log_batch_perform(&writer->batch, items, writer->items.size / sizeof *items);
        disk_die_after(writer->n->disk, 0);
}

static void drain(log_writer *writer) {
        if (writer->err < 0 || (writer->writing && perform(writer) < 0) || writer->queue.items.size == 0)
                return;
        log_queue_take(&writer->queue, &writer->items);
        (void) perform(writer);
}

log_writer *log_writer_free(log_writer *writer) {
        if (writer == NULL)
                return NULL;
        sim_node *n = writer->n;
        if (!n->dying && !disk_is_dead(n->disk))
                drain(writer);
        else if (writer->writing)
                perform_partly(world_running(), writer);
        if (n->consensus != NULL) { /* the process continues */
                const base_file *base = snapshot_receipt_base(node_parts(n)->snapshot_receipt);
                n->rebasing = base->index != 0;
                n->rebase_index = base->index;
                n->rebase_term = base->term;
        }
        log_batch_close(&writer->batch);
        rq_buf_done(&writer->queue.items);
        rq_buf_done(&writer->items);
        free(writer);
        n->writer = NULL;
        return NULL;
}

rq_err log_writer_submit(log_writer *writer, const log_write *write, uint64_t *ret_sequence) {
        const rq_err r = log_queue_add(&writer->queue, write, ret_sequence);
        if (r >= 0 && node_effect(writer->n) && shadow_watches(writer->n))
                shadow_on_submit(writer->n, write, *ret_sequence);
        return r;
}

void log_writer_collect(log_writer *writer, log_report *report) {
        rq_buf *placements = &writer->batch.place.placements;
        report->done = writer->done;
        report->err = writer->err;
        report->stalled = writer->stalled;
        report->placements.size = 0;
        if (writer->err >= 0)
                rq_assert(rq_buf_append_bytes(&report->placements, rq_buf_bytes(placements)) >= 0);
        placements->size = 0;
}

rq_err log_writer_admits(log_writer *writer, uint64_t record_bytes, uint64_t pending_bytes) {
        if (writer->err < 0)
                return RQ_EIO;
        return log_batch_admits(&writer->batch, writer->stalled, writer->room_bytes, record_bytes, pending_bytes);
}

void log_writer_yield_space(log_writer *writer, bool yields) { log_spare_yield(writer->batch.place.spare, yields); }

void log_writer_get_stats(log_writer *writer, log_writer_stats *ret_stats) {
        *ret_stats = (log_writer_stats) { .stalled = writer->stalled, .room_bytes = writer->room_bytes,
                                          .syncs = &writer->batch.place.stats.syncs };
}

/* --- in virtual time -------------------------------------------------------- */

static void plan_batch(world *w, const log_writer *writer, uint64_t after_us) {
        world_plan(w, after_us, (event) { .type = EVENT_DISK, .node = (uint8_t) writer->n->number,
                                          .tag = writer->n->incarnation, .number = writer->serial });
}

void port_writer_plan(world *w, sim_node *n) {
        log_writer *writer = n->writer;
        if (writer == NULL || writer->writing || writer->err < 0 || writer->queue.items.size == 0)
                return;
        log_queue_take(&writer->queue, &writer->items);
        writer->writing = true;
        const uint64_t stall_us = w->faults.stall_until_us[n->number];
        plan_batch(w, writer, w->tuning.disk_us + world_random(w, w->tuning.disk_more_us) +
                                      (stall_us > w->now_us ? stall_us - w->now_us : 0));
}

void port_writer_on_batch(world *w, sim_node *n, uint64_t serial) {
        log_writer *writer = n->writer;
        if (writer == NULL || writer->serial != serial)
                return;
        const rq_err r = perform(writer);
        writer->writing = writer->stalled = r == RQ_ENOSPC;
        if (r >= 0 || writer->stalled) {
                writer->done = writer->batch.durable;
                writer->room_bytes = log_place_room(&writer->batch.place);
                shadow_on_durable(w, n, writer->done);
        } else {
                writer->err = r;
                world_trace(w, (trace_record) { .event = TRACE_STORAGE_FAILED, .node = (uint8_t) n->number,
                                                .peer = TRACE_NOBODY });
        }
        if (writer->stalled)
                plan_batch(w, writer, NO_SPACE_US);
        node_enter(w, n);
        rq_wake_signal(writer->wake);
        node_leave(w, n);
}

void port_writer_space_is_back(sim_node *n) {
        if (node_runs(n) && !n->writer->writing)
                (void) log_spare_make(n->writer->batch.place.spare);
}
