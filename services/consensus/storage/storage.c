#include "storage/storage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log_fields.h"
#include "record.h"
#include "storage/plan_writes.h"

enum {
        HINT_INTERVAL_US   = 1000000,
        RECORDS_KEPT_BYTES = 4 * 1024 * 1024, /* of the buffer for reading */
        /* The log writer deletes segments between two writes. The gigabytes that a load leaves behind would hold it
         * up for so long that its disk counts as stalled. As much as may be uncommitted, so the drops keep pace. */
        DROPPING_BYTES_MAX = 64 * 1024 * 1024,
};

/* What was handed to the log writer and isn't durable yet. */
typedef struct unwritten {
        uint64_t sequence, bytes, drop_bytes;
        bool acknowledges; /* the core waits for this write */
        raft_persisted when_durable;
} unwritten;

struct storage {
        node_context *node;

        log_writer *writer;          /* NULL: this node is in no cluster yet */
        log_catalog catalog;
        log_report report;
        rq_wake wake;
        rq_buf queue;                /* unwritten, oldest first */
        uint64_t queued_bytes;       /* of all of them */
        uint64_t dropping_bytes;     /* of the segments that they drop */
        uint64_t hint, hint_at_us;   /* commit hint on its way to disk, and since when */
        bool hint_wanted;
        uint64_t refused_bytes;      /* of the last entry that there was no space for on the disk; 0: there was */
        bool has_failed;             /* a write or sync did */
        raft_index clean_first;      /* the segments from this entry on were begun after the last purge; 0: none was */
        uint64_t renew_sequence, drop_sequence; /* of the last such writes */
        bool renews_again;           /* a purge has begun: what an earlier one has asked for doesn't count */
        rq_buf records;              /* what storage_read() has read */
};

static void fail(struct storage *s, rq_err err) {
        if (node_is_restarting(s->node))
                return;
        const char *fields[] = { RQ_MSG_SYNC_FAILED, RQ_FIELD_ERROR "=log", NULL };
        (void) rq_log_error_(err, fields,
                             "The log in %s failed: the service stops acknowledging writes and restarts",
                             s->node->o.dir_path);
        s->has_failed = true;
        /* A sync that failed can't be repeated: the log is read again instead. */
        node_restart(s->node);
}

/* --- to and from the log writer --------------------------------------------- */

static rq_err submit(struct storage *s, const log_write *write, bool acknowledges, const raft_persisted *when_durable) {
        unwritten w = { .bytes = write->records.size, .drop_bytes = write->drop_bytes, .acknowledges = acknowledges };
        if (when_durable != NULL)
                w.when_durable = *when_durable;
        rq_err r = rq_buf_reserve(&s->queue, sizeof w);
        if (r >= 0)
                r = log_writer_submit(s->writer, write, &w.sequence);
        if (r < 0)
                return r;
        (void) rq_buf_append(&s->queue, &w, sizeof w);
        s->queued_bytes += w.bytes;
        s->dropping_bytes += w.drop_bytes;
        if (write->renew)
                s->renew_sequence = w.sequence;
        if (write->drop_first_index != 0)
                s->drop_sequence = w.sequence;
        return RQ_OK;
}

/* The last entry that is both committed and durable here. */
static uint64_t commit_hint(const node_context *node) {
        raft_index commit = raft_commit_of(node_raft(node)), durable = raft_durable_of(node_raft(node));
        return commit < durable ? commit : durable;
}

static log_write hard_write(struct storage *s, raft_term term, raft_id vote) {
        s->hint = commit_hint(s->node);
        s->hint_at_us = rq_clock_mono_us();
        s->hint_wanted = false;
        return (log_write) { .hard = true, .state = {
                .term = term, .vote = vote, .commit = s->hint, .not_a_voter = s->node->not_a_voter,
        } };
}

/* Hands the plan's entries to the log writer. The last write carries the confirmation, since the
 * writer keeps the order. */
static rq_err hand_over(struct storage *s, const driver_plan *plan) {
        log_write hard = {0}, write = {0};
        rq_err r = RQ_OK;
        if (plan->hard)
                hard = hard_write(s, plan->term, plan->vote);
        if (plan->first == 0)
                return submit(s, &hard, true, &plan->when_durable);
        while (r >= 0 && plan_next_write(s->node->driver, plan, &hard, &write))
                r = submit(s, &write, write.last_index == plan->last, &plan->when_durable);
        return r;
}

void storage_write(struct storage *s, const driver_plan *plan) {
        if (!plan->persist || node_is_restarting(s->node))
                return;
        rq_err r = hand_over(s, plan);
        if (r < 0)
                fail(s, r);
}

static rq_err learn_placements(struct storage *s) {
        const log_placement *p = (const log_placement *) (const void *) s->report.placements.data;
        size_t count = s->report.placements.size / sizeof *p;
        for (size_t i = 0; i < count; i++) {
                s->hint_wanted |= p[i].opened;
                if (p[i].is_clean || (p[i].opened && p[i].header.first_index < s->clean_first))
                        s->clean_first = p[i].header.first_index;
                rq_err r = p[i].opened ? log_catalog_add_segment(&s->catalog, &p[i].header)
                                       : log_catalog_add_unit(&s->catalog, &p[i].unit, p[i].last_index);
                if (r < 0)
                        return r;
        }
        return RQ_OK;
}

static void on_wake(void *arg) {
        struct storage *s = arg;
        if (s->writer == NULL)
                return; /* the wake-up of a writer that is gone */
        log_writer_collect(s->writer, &s->report);
        rq_err r = learn_placements(s);

        const unwritten *w = (const unwritten *) (const void *) s->queue.data;
        size_t count = s->queue.size / sizeof *w, done = 0;
        const unwritten *newest = NULL;
        for (; done < count && w[done].sequence <= s->report.done; done++) {
                rq_assert(s->queued_bytes >= w[done].bytes && s->dropping_bytes >= w[done].drop_bytes);
                s->queued_bytes -= w[done].bytes;
                s->dropping_bytes -= w[done].drop_bytes;
                if (w[done].acknowledges)
                        newest = &w[done];
        }
        if (newest != NULL)
                driver_persisted(s->node->driver, &newest->when_durable);
        rq_buf_consume(&s->queue, done * sizeof *w);
        if (s->report.err < 0 || r < 0)
                fail(s, r < 0 ? r : s->report.err);
        node_wake(s->node);
}

rq_err storage_check_space(struct storage *s, uint64_t record_bytes) {
        rq_assert(s->writer != NULL);
        rq_err r = log_writer_admits(s->writer, record_bytes, storage_pending_bytes(s));
        const bool full = r == RQ_ENOSPC;
        if (!full && s->refused_bytes > 0)
                rq_log_event(LOG_NOTICE, RQ_MSG_SPACE_BACK, "There is space in %s again: writes are accepted",
                             s->node->o.dir_path);
        s->refused_bytes = full ? record_bytes : 0;
        return r;
}

uint64_t storage_pending_bytes(const struct storage *s) {
        return s->queued_bytes + driver_staged_bytes(s->node->driver);
}

bool storage_has_failed(const struct storage *s) { return s->has_failed; }

bool storage_is_stalled(const struct storage *s) { return s->report.stalled; }

/* Only a leader is asked to admit entries. A node that leads no more finds out here that there is space again. */
bool storage_is_full(struct storage *s) {
        const uint64_t refused_bytes = s->refused_bytes;
        return s->node->store.full || storage_is_stalled(s) ||
               (refused_bytes > 0 && storage_check_space(s, refused_bytes) == RQ_ENOSPC);
}

void storage_note_store_full(struct storage *s, bool is_full) {
        if ((is_full || s->node->store.full) && s->writer != NULL) /* the writer may be a new one */
                log_writer_yield_space(s->writer, is_full);
        s->node->store.full = is_full;
}

void storage_write_hint(struct storage *s) {
        if (node_is_restarting(s->node) || s->writer == NULL || commit_hint(s->node) <= s->hint)
                return;
        const raft *r = node_raft(s->node);
        log_write write = hard_write(s, raft_term_of(r), raft_vote_of(r));
        (void) submit(s, &write, false, NULL);
}

/* A read replica may restart while no leader can tell it what is committed. It then serves only up to its hint. */
static bool replica_needs_hint(const struct storage *s) {
        const node_context *node = s->node;
        return s->writer != NULL && !s->has_failed && node_is_running(node) && !node_leads(node) &&
               commit_hint(node) > s->hint && !raft_is_voter(node_raft(node));
}

static void step(void *arg) {
        struct storage *s = arg;
        if ((s->hint_wanted || replica_needs_hint(s)) && rq_clock_mono_us() - s->hint_at_us >= HINT_INTERVAL_US)
                storage_write_hint(s);
}

static uint64_t next_deadline_us(const void *arg) {
        const struct storage *s = arg;
        return replica_needs_hint(s) ? s->hint_at_us + HINT_INTERVAL_US : UINT64_MAX;
}

bool storage_is_idle(const struct storage *s) { return s->queue.size == 0; }

/* --- dropping what nobody needs --------------------------------------------- */

const log_catalog *storage_catalog(const struct storage *s) { return &s->catalog; }

size_t storage_pace_drop(const struct storage *s, size_t count) {
        size_t now = 0;
        for (uint64_t bytes = s->dropping_bytes; now < count && bytes < DROPPING_BYTES_MAX; now++)
                bytes += s->catalog.segments[now].header.file_bytes;
        return storage_is_stalled(s) ? count : now;
}

raft_index storage_drop_oldest(struct storage *s, size_t count) {
        log_catalog *catalog = &s->catalog;
        raft_index last = 0;
        rq_assert(count == 0 || count < catalog->segment_count);
        for (size_t i = 0; i < count; i++) {
                const log_catalog_segment *oldest = &catalog->segments[0];
                log_write write = { .drop_first_index = oldest->header.first_index,
                                    .drop_bytes = oldest->header.file_bytes };
                if (submit(s, &write, false, NULL) < 0)
                        break;
                last = oldest->last_index;
                driver_compacted(s->node->driver, last);
                log_catalog_drop_oldest(catalog);
                s->hint_wanted = true;
        }
        return last;
}

void storage_purge_begin(struct storage *s) { s->renews_again = true; }

bool storage_purge(struct storage *s, raft_index released, raft_index *ret_dropped) {
        const log_catalog *catalog = &s->catalog;
        if (s->writer == NULL || catalog->segment_count == 0 || s->renew_sequence > s->report.done)
                return false;
        if (RQ_TAKE(s->renews_again, false))
                s->clean_first = 0;
        if (s->clean_first == 0) {
                (void) submit(s, &(log_write) { .renew = true }, false, NULL);
                return false;
        }
        size_t count = 0;
        while (count + 1 < catalog->segment_count && catalog->segments[count].header.first_index < s->clean_first &&
               catalog->segments[count].last_index <= released)
                count++;
        *ret_dropped = storage_drop_oldest(s, storage_pace_drop(s, count));
        return catalog->segments[0].header.first_index >= s->clean_first && s->drop_sequence <= s->report.done;
}

bool storage_is_blank(const struct storage *s) {
        return s->catalog.segment_count == 1 && storage_last_index(s) < s->clean_first;
}

/* --- reading it again ------------------------------------------------------- */

rq_err storage_read(struct storage *s, raft_index first, raft_index last, size_t bytes_max, rq_bytes *ret_records,
                    uint32_t *ret_count, rq_buf *problem) {
        s->records.size = 0;
        rq_err r = log_catalog_read(&s->catalog, first, last, bytes_max, &s->records, ret_count, problem);
        *ret_records = rq_buf_bytes(&s->records);
        return r;
}

raft_index storage_last_index(const struct storage *s) {
        const log_catalog *catalog = &s->catalog;
        return catalog->segment_count > 0 ? catalog->segments[catalog->segment_count - 1].last_index : 0;
}

uint64_t storage_bytes_behind(const struct storage *s, raft_index index, uint64_t segment_bytes_min) {
        const log_catalog *catalog = &s->catalog;
        uint64_t bytes = 0;
        for (size_t i = catalog->segment_count; i > 0 && catalog->segments[i - 1].last_index > index; i--)
                if (catalog->segments[i - 1].header.file_bytes >= segment_bytes_min)
                        bytes += catalog->segments[i - 1].header.file_bytes;
        return bytes;
}

void storage_end_reading(struct storage *s) {
        if (s->records.capacity > RECORDS_KEPT_BYTES)
                rq_buf_done(&s->records);
}

void storage_get_view(const struct storage *s, storage_view *ret_view) {
        *ret_view = (storage_view) {
                .segment_count = s->catalog.segment_count,
                .bytes = log_catalog_bytes(&s->catalog),
                .unwritten_bytes = s->queued_bytes,
        };
        if (s->writer != NULL)
                log_writer_get_stats(s->writer, &ret_view->writer);
}

/* --- life ------------------------------------------------------------------- */

static rq_err start_writer(struct storage *s, founding *f) {
        size_t count = f->log.catalog.segment_count;
        RQ_CLEANUP(rq_freep) uint64_t *firsts = calloc(count + 1, sizeof *firsts);
        if (firsts == NULL)
                return RQ_ENOMEM;
        for (size_t i = 0; i < count; i++)
                firsts[i] = f->log.catalog.segments[i].header.first_index;
        log_place_options options = {
                .io = s->node->o.io,
                .dir_fd = s->node->o.dir_fd,
                .database_id = f->identity.database_id,
                .last_index = f->log.last_index,
                .last_term = f->log.last_term,
                .clock_us = f->log.clock_us,
                .segment_firsts = firsts,
                .segment_count = count,
                .configurations = &f->log.configurations,
                .end_offset = f->log.end_offset,
                .end_crc = f->log.end_crc,
                .segment_bytes = s->node->o.config.segment_bytes,
        };
        rq_err r = log_writer_new(&options, &f->hardstate_file, &s->wake, &s->writer);
        return r < 0 ? rq_log_error(r, "Cannot write the log in %s", s->node->o.dir_path) : RQ_OK;
}

rq_err storage_open(struct storage *s, founding *f) {
        rq_assert(s->writer == NULL);
        s->hint = f->hardstate.commit;
        rq_err r = f->unformed ? RQ_OK : start_writer(s, f);
        if (r >= 0)
                s->catalog = RQ_TAKE(f->log.catalog, (log_catalog) {0});
        return r;
}

void storage_close(struct storage *s) {
        s->writer = log_writer_free(s->writer);
        s->refused_bytes = s->clean_first = s->renew_sequence = s->drop_sequence = 0;
        log_catalog_done(&s->catalog);
        rq_buf_done(&s->queue);
        rq_buf_done(&s->report.placements);
        s->report = (log_report) {0};
        s->queued_bytes = s->dropping_bytes = 0;
}

rq_err storage_init(struct storage *s, node_context *node) {
        s->node = node;
        return rq_wake_init(&s->wake, node->o.loop, on_wake, s);
}

static void release(void *arg) {
        struct storage *s = arg;
        rq_assert(s->writer == NULL);
        rq_wake_done(&s->wake);
        rq_buf_done(&s->records);
}

const part storage_part = { .size = sizeof(struct storage), .step = step, .deadline_us = next_deadline_us,
                            .done = release };
