#include "io/log_writer.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/condition.h"
#include "io/log_batch.h"

enum {
        WAIT_MS   = 100,  /* between two looks for space */
        GATHER_US = 1000, /* so long after a batch began, the next one waits for no more entries */
};

struct log_writer {
        pthread_t thread;
        bool has_thread;
        rq_wake *wake;
        log_batch batch;          /* the thread's own */

        pthread_mutex_t mutex;
        rq_condition work;
        /* Under the mutex: */
        log_queue queue;
        uint64_t entries;         /* in the queue */
        uint64_t wake_at;         /* the thread sleeps until the queue has so many entries; 0: it isn't asleep */
        uint64_t done;
        bool urgent;              /* the queue has more than entries */
        bool stop;
        rq_err err;
        rq_buf placements;
        log_writer_stats stats;
};

static void lock(log_writer *w) { (void) pthread_mutex_lock(&w->mutex); }
static void unlock(log_writer *w) { (void) pthread_mutex_unlock(&w->mutex); }

/* Tells the loop's thread how far the writer is. */
static void report(log_writer *w, rq_err err, bool stalled) {
        log_place *place = &w->batch.place;
        const log_place_stats *placed = &place->stats;
        lock(w);
        if (err >= 0)
                err = rq_buf_append_bytes(&w->placements, rq_buf_bytes(&place->placements));
        place->placements.size = 0;
        if (err >= 0)
                w->done = w->batch.durable;
        if (err < 0)
                w->err = err;
        w->stats = (log_writer_stats) {
                .batches = w->batch.batches,
                .units = placed->units,
                .bytes = placed->bytes,
                .hard_writes = w->batch.hard_writes,
                .sync_count = placed->sync_count,
                .sync_us_total = placed->sync_us_total,
                .sync_us_max = placed->sync_us_max,
                .sync_us_last = placed->sync_us_last,
                .segments_begun = placed->segments_begun,
                .stalled = stalled,
                .room_bytes = log_place_room(place),
        };
        unlock(w);
        rq_wake_signal(w->wake);
}

/* Waits for space on the disk. False: the writer is to end. */
static bool wait_for_space(log_writer *w) {
        const uint64_t until_us = rq_clock_mono_us() + WAIT_MS * 1000;
        lock(w);
        while (!w->stop && rq_condition_wait(&w->work, &w->mutex, until_us))
                ; /* new work is no new space */
        bool go_on = !w->stop;
        unlock(w);
        return go_on;
}

static bool stopping(log_writer *w) {
        lock(w);
        bool stop = w->stop;
        unlock(w);
        return stop;
}

/* Gives back what batches behind the one at hand drop: without that there may never be space for it. */
static rq_err drop_ahead(log_writer *w) {
        RQ_CLEANUP(rq_buf_done) rq_buf drops = {0};
        lock(w);
        rq_err r = log_queue_copy_drops(&w->queue, &drops);
        unlock(w);
        const log_queued *items = (const log_queued *) (const void *) drops.data;
        return r < 0 ? r : log_batch_drop(&w->batch, items, drops.size / sizeof *items);
}

static rq_err perform(log_writer *w, const log_queued *items, size_t count) {
        rq_err r;
        while ((r = log_batch_perform(&w->batch, items, count)) < 0) {
                if (r == RQ_EAGAIN && !stopping(w))
                        continue; /* the spare segment is being made; waiting was done there */
                if (r != RQ_EAGAIN && r != RQ_ENOSPC)
                        return r;
                if (r == RQ_EAGAIN)
                        return RQ_ECANCELED;
                report(w, RQ_OK, true);
                if (!wait_for_space(w))
                        return RQ_ECANCELED;
                r = drop_ahead(w);
                if (r < 0)
                        return r;
        }
        return RQ_OK;
}

/* Under the mutex: waits for the expected entries until a time, and from then on for any write. */
static void gather(log_writer *w, uint64_t expected, uint64_t until_us) {
        while (!w->stop && !w->urgent) {
                const uint64_t wanted = expected > 1 && rq_clock_mono_us() < until_us ? expected : 1;
                if (w->entries >= wanted)
                        break;
                w->wake_at = wanted;
                (void) rq_condition_wait(&w->work, &w->mutex, wanted > 1 ? until_us : RQ_CONDITION_FOREVER);
        }
        w->wake_at = 0;
}

static void *run(void *arg) {
        log_writer *w = arg;
        RQ_CLEANUP(rq_buf_done) rq_buf batch = {0};
        uint64_t expected = 0, begun_us = 0;
        rq_err r = RQ_OK;
        while (r >= 0) {
                lock(w);
                gather(w, expected, begun_us + GATHER_US);
                log_queue_take(&w->queue, &batch);
                const uint64_t taken = RQ_TAKE(w->entries, 0);
                w->urgent = false;
                unlock(w);
                if (batch.size == 0)
                        break;

                const log_queued *items = (const log_queued *) (const void *) batch.data;
                begun_us = rq_clock_mono_us();
                r = perform(w, items, batch.size / sizeof *items);
                /* Count before the report: from then on the clients of this batch may come again. A wait that has
                 * brought no second entry has saved no sync, and isn't repeated. */
                lock(w);
                expected = expected > 1 && taken == 1 ? 1 : taken + w->entries;
                unlock(w);
                if (r != RQ_ECANCELED)
                        report(w, r, false);
        }
        return NULL;
}

rq_err log_writer_new(const log_place_options *options, hardstate_file *take_hardstate, rq_wake *wake,
                      log_writer **ret_writer) {
        hardstate_file hard = RQ_TAKE(*take_hardstate, (hardstate_file) { .fd = -1 });
        log_writer *w = calloc(1, sizeof *w);
        if (w == NULL) {
                hardstate_close(&hard);
                return RQ_ENOMEM;
        }
        w->wake = wake;
        w->batch = (log_batch) { .place = { .fd = -1 }, .hard = { .fd = -1 } };
        (void) pthread_mutex_init(&w->mutex, NULL);

        rq_err r = log_batch_open(options, &hard, &w->batch);
        if (r >= 0) {
                w->stats.room_bytes = log_place_room(&w->batch.place);
                if (pthread_create(&w->thread, NULL, run, w) != 0)
                        r = RQ_ENOMEM;
        }
        if (r < 0) {
                (void) log_writer_free(w);
                return r;
        }
        w->has_thread = true;
        *ret_writer = w;
        return RQ_OK;
}

log_writer *log_writer_free(log_writer *w) {
        if (w == NULL)
                return NULL;
        if (w->has_thread) {
                lock(w);
                w->stop = true;
                rq_condition_signal(&w->work);
                unlock(w);
                (void) pthread_join(w->thread, NULL);
        }
        log_batch_close(&w->batch);
        rq_buf_done(&w->queue.items);
        rq_buf_done(&w->placements);
        (void) pthread_mutex_destroy(&w->mutex);
        free(w);
        return NULL;
}

rq_err log_writer_submit(log_writer *w, const log_write *write, uint64_t *ret_sequence) {
        lock(w);
        rq_err r = log_queue_add(&w->queue, write, ret_sequence);
        if (r >= 0 && write->first_index != 0)
                w->entries += write->last_index - write->first_index + 1;
        if (r >= 0 && (write->first_index == 0 || write->hard))
                w->urgent = true;
        const bool wake = w->wake_at != 0 && (w->urgent || w->entries >= w->wake_at);
        if (wake)
                w->wake_at = 0;
        unlock(w);
        if (wake)
                rq_condition_signal(&w->work);
        return r;
}

void log_writer_collect(log_writer *w, log_report *ret_report) {
        ret_report->placements.size = 0;
        lock(w);
        ret_report->done = w->done;
        ret_report->err = w->err;
        ret_report->stalled = w->stats.stalled;
        rq_buf empty = ret_report->placements;
        ret_report->placements = w->placements;
        w->placements = empty;
        unlock(w);
}

rq_err log_writer_admits(log_writer *w, uint64_t record_bytes, uint64_t pending_bytes) {
        lock(w);
        rq_err err = w->err;
        bool stalled = w->stats.stalled;
        uint64_t room = w->stats.room_bytes;
        unlock(w);
        return err < 0 ? RQ_EIO : log_batch_admits(&w->batch, stalled, room, record_bytes, pending_bytes);
}

void log_writer_yield_space(log_writer *w, bool yields) { log_spare_yield(w->batch.place.spare, yields); }

void log_writer_get_stats(log_writer *w, log_writer_stats *ret_stats) {
        lock(w);
        *ret_stats = w->stats;
        unlock(w);
        ret_stats->syncs = &w->batch.place.stats.syncs;
        ret_stats->full = log_spare_is_full(w->batch.place.spare);
        ret_stats->spare_count = log_spare_ready(w->batch.place.spare);
}
