#include "storage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "core/compaction.h"
#include "log/log_fields.h"
#include "node/log_release.h"
#include "node/plan_writes.h"
#include "node/witness_log.h"
#include "record.h"
#include "room.h"
#include "snapshot/snapshot_out.h"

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
        log_writer *writer;          /* NULL: this node is in no cluster yet */
        log_catalog catalog;
        log_report report;
        rq_wake wake;
        rq_buf queue;                /* unwritten, oldest first */
        uint64_t queued_bytes;       /* of all of them */
        uint64_t dropping_bytes;     /* of the segments that they drop */
        uint64_t hint, hint_at_us;   /* commit hint on its way to disk, and since when */
        bool hint_wanted;
        uint64_t refused_bytes;      /* of the last entry that there was no room for on the disk; 0: there was */
        rq_log_limit limit;          /* for lines that say so */
        char refusal[120];           /* why the last entry wasn't admitted */
        raft_index clean_first;      /* the segments from this entry on were begun after the last purge; 0: none was */
        uint64_t renew_sequence, drop_sequence; /* of the last such writes */
        bool renews_again;           /* a purge has begun: what an earlier one has asked for doesn't count */
        rq_buf records;              /* what storage_read() has read */
};

static void fail(consensus *c, rq_err err) {
        if (c->storage_failed)
                return;
        const char *fields[] = { RQ_MSG_SYNC_FAILED, RQ_FIELD_ERROR "=log", NULL };
        (void) rq_log_error_(err, fields,
                             "The log in %s failed: the service stops acknowledging writes and restarts",
                             c->o.dir_path);
        c->log_failed = true;
        /* A sync that failed can't be repeated: the log is read again instead. */
        consensus_start_anew(c);
}

/* --- to and from the log writer --------------------------------------------- */

static rq_err submit(consensus *c, const log_write *write, bool acknowledges, const raft_persisted *when_durable) {
        storage *s = c->storage;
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

static log_write hard_write(consensus *c, raft_term term, raft_id vote) {
        storage *s = c->storage;
        s->hint = consensus_commit_hint(c);
        s->hint_at_us = rq_clock_mono_us();
        s->hint_wanted = false;
        return (log_write) { .hard = true, .state = {
                .term = term, .vote = vote, .commit = s->hint, .not_a_voter = c->not_a_voter,
        } };
}

/* Hands the plan's entries to the log writer. The last write carries the confirmation, since the
 * writer keeps the order. */
static rq_err hand_over(consensus *c, const driver_plan *plan) {
        log_write hard = {0}, write = {0};
        rq_err r = RQ_OK;
        if (plan->hard)
                hard = hard_write(c, plan->term, plan->vote);
        if (plan->first == 0)
                return submit(c, &hard, true, &plan->when_durable);
        while (r >= 0 && plan_next_write(c->driver, plan, &hard, &write))
                r = submit(c, &write, write.last_index == plan->last, &plan->when_durable);
        return r;
}

void storage_write(consensus *c, const driver_plan *plan) {
        if (!plan->persist || c->storage_failed)
                return;
        rq_err r = hand_over(c, plan);
        if (r < 0)
                fail(c, r);
}

static rq_err learn_placements(storage *s) {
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
        consensus *c = arg;
        storage *s = c->storage;
        if (s->writer == NULL)
                return; /* the wake-up of a writer that is gone */
        log_writer_collect(s->writer, &s->report);
        rq_err r = learn_placements(s);

        const unwritten *w = (const unwritten *) (const void *) s->queue.data;
        size_t count = s->queue.size / sizeof *w, done = 0;
        const unwritten *newest = NULL;
        for (; done < count && w[done].sequence <= s->report.done; done++) {
                s->queued_bytes -= w[done].bytes;
                s->dropping_bytes -= w[done].drop_bytes;
                if (w[done].acknowledges)
                        newest = &w[done];
        }
        if (newest != NULL)
                driver_persisted(c->driver, &newest->when_durable);
        rq_buf_consume(&s->queue, done * sizeof *w);
        if (s->report.err < 0 || r < 0)
                fail(c, r < 0 ? r : s->report.err);
        consensus_wake(c);
}

/* Whether the disk has room for one more record. */
static rq_err look_for_room(const consensus *c, uint64_t record_bytes) {
        storage *s = c->storage;
        rq_err r = log_writer_admits(s->writer, record_bytes, s->queued_bytes + driver_staged_bytes(c->driver));
        const bool full = r == RQ_ENOSPC;
        if (!full && s->refused_bytes > 0)
                rq_log_event(LOG_NOTICE, RQ_MSG_SPACE_BACK, "There is space in %s again: writes are accepted",
                             c->o.dir_path);
        s->refused_bytes = full ? record_bytes : 0;
        return r;
}

/* What the store still writes of large entries that the log has already. */
static uint64_t unstored_bytes(const consensus *c) {
        const stream *s = driver_stream(c->driver);
        const uint64_t large = c->o.config.segment_bytes + 1;
        return s->applied == 0 ? 0 /* it hasn't said how far it is */
                               : storage_bytes_behind(c->storage, s->applied, large) +
                                         storage_bytes_behind(c->storage, s->checkpoint, large);
}

/* A large entry needs more than the log takes of it. */
static rq_err look_for_room_behind(const consensus *c, uint64_t record_bytes) {
        storage *s = c->storage;
        room_shortage lacking;
        uint32_t suppressed;
        if (record_bytes <= ROOM_LARGE_BYTES)
                return RQ_OK;
        const room_taken taken = { .pending_bytes = s->queued_bytes + driver_staged_bytes(c->driver),
                                   .unstored_bytes = unstored_bytes(c) };
        if (!room_is_short(c, record_bytes, &taken, &lacking))
                return RQ_OK;
        (void) snprintf(s->refusal, sizeof s->refusal,
                        "this write needs %" PRIu64 " MiB of disk, where %" PRIu64 " MiB are free",
                        (lacking.needed_bytes >> 20) + 1, lacking.free_bytes >> 20);
        if (rq_log_allowed(&s->limit, &suppressed))
                rq_log_warning("Refused, others go on: %s", s->refusal);
        return RQ_ENOSPC;
}

rq_err storage_admits(consensus *c, size_t body_bytes) {
        if (c->storage->writer == NULL)
                return RQ_OK;
        const uint64_t record_bytes = RECORD_HEADER_BYTES + body_bytes, segment_bytes = c->o.config.segment_bytes;
        /* Whether the disk is full doesn't depend on how much a client asks for. */
        const rq_err r = look_for_room(c, record_bytes < segment_bytes ? record_bytes : segment_bytes);
        uint32_t suppressed;
        if (r >= 0)
                return look_for_room_behind(c, record_bytes);
        (void) strcpy(c->storage->refusal, "writes are refused until there is space");
        if (r == RQ_ENOSPC && rq_log_allowed(&c->storage->limit, &suppressed)) {
                const char *fields[] = { RQ_MSG_DISK_FULL, NULL };
                rq_log_write(LOG_ERR, fields,
                             "The disk of %s is full (or a quota, or the limit on the size of files: LimitFSIZE=, "
                             "ulimit -f): "
                             "writes are refused until there is space",
                             c->o.dir_path);
        }
        return r;
}

const char *storage_refusal(const storage *s) { return s->refusal; }

bool storage_is_stalled(const storage *s) { return s->report.stalled; }

/* Only a leader is asked to admit entries. A node that leads no more finds out here that there is space again. */
bool storage_is_full(const consensus *c) {
        const uint64_t refused_bytes = c->storage->refused_bytes;
        return c->store_full || storage_is_stalled(c->storage) ||
               (refused_bytes > 0 && look_for_room(c, refused_bytes) == RQ_ENOSPC);
}

void storage_note_store_full(consensus *c, bool is_full) {
        if ((is_full || c->store_full) && c->storage->writer != NULL) /* the writer may be a new one */
                log_writer_yield_space(c->storage->writer, is_full);
        c->store_full = is_full;
}

void storage_write_hint(consensus *c, bool now) {
        const storage *s = c->storage;
        if (c->storage_failed || s->writer == NULL || consensus_commit_hint(c) <= s->hint ||
            (!now && (!s->hint_wanted || rq_clock_mono_us() - s->hint_at_us < HINT_INTERVAL_US)))
                return;
        const raft *r = driver_raft(c->driver);
        log_write write = hard_write(c, raft_term_of(r), raft_vote_of(r));
        (void) submit(c, &write, false, NULL);
}

bool storage_is_idle(const storage *s) { return s->queue.size == 0; }

/* --- dropping what nobody needs --------------------------------------------- */

/* The index up to which the log has to go for the rest to be within its limit. */
static raft_index excess_index(const log_catalog *catalog, uint64_t bytes_max) {
        uint64_t bytes = log_catalog_bytes(catalog);
        size_t count = 0;
        while (bytes > bytes_max && count < catalog->segment_count)
                bytes -= catalog->segments[count++].header.file_bytes;
        if (count == 0)
                return 0;
        const size_t place = count - 1 + COMPACTION_KEEP_SEGMENTS; /* so that all of these go */
        return catalog->segments[place < catalog->segment_count ? place : catalog->segment_count - 1].last_index;
}

/* The index up to which neither the store, nor a snapshot under way, nor the continuous backup needs the log. */
static uint64_t released_here(const consensus *c, raft_index shipped) {
        const raft_index checkpoint = driver_stream(c->driver)->checkpoint,
                         held = snapshot_sends_held(c->sends, log_catalog_bytes(&c->storage->catalog)),
                         least = held < checkpoint ? held : checkpoint;
        return shipped < least ? shipped : least;
}

/* The index up to which nobody needs the log any more. A leader knows how far each member is, and
 * tells the others. All nodes keep what a member needs only up to a limit on disk, and nothing on a
 * full one: a member that needs older entries gets a snapshot, and the leader keeps what comes behind
 * that. */
static uint64_t released_index(const consensus *c, raft_index shipped) {
        const uint64_t released = released_here(c, shipped);
        const membership *m = driver_membership(c->driver, NULL);
        if (m == NULL || m->count < 2)
                return released;
        const raft_index needless = log_release_index(c),
                         excess = excess_index(&c->storage->catalog,
                                               storage_is_full(c) ? 0 : c->o.config.log_kept_bytes),
                         gone = needless > excess ? needless : excess;
        return gone < released ? gone : released;
}

/* How many of the oldest segments may go if nobody needs the log up to this index. */
static size_t droppable(const log_catalog *catalog, uint64_t released) {
        RQ_CLEANUP(rq_freep) uint64_t *lasts = calloc(catalog->segment_count + 1, sizeof *lasts);
        if (lasts == NULL)
                return 0;
        for (size_t i = 0; i < catalog->segment_count; i++)
                lasts[i] = catalog->segments[i].last_index;
        return compaction_count(lasts, catalog->segment_count, released);
}

/* How many of these oldest segments go now. A writer that waits for space gets all of them. */
static size_t paced(const storage *s, size_t count) {
        size_t now = 0;
        for (uint64_t bytes = s->dropping_bytes; now < count && bytes < DROPPING_BYTES_MAX; now++)
                bytes += s->catalog.segments[now].header.file_bytes;
        return storage_is_stalled(s) ? count : now;
}

/* Returns the last entry that is gone; 0: none is. */
static raft_index drop_oldest(consensus *c, size_t count) {
        log_catalog *catalog = &c->storage->catalog;
        raft_index last = 0;
        for (size_t i = 0; i < count; i++) {
                const log_catalog_segment *oldest = &catalog->segments[0];
                log_write write = { .drop_first_index = oldest->header.first_index,
                                    .drop_bytes = oldest->header.file_bytes };
                if (submit(c, &write, false, NULL) < 0)
                        break;
                last = oldest->last_index;
                driver_compacted(c->driver, last);
                log_catalog_drop_oldest(catalog);
                c->storage->hint_wanted = true;
        }
        return last;
}

/* Two below the last: nothing to look at in most turns. */
bool storage_may_compact(const consensus *c) {
        const log_catalog *catalog = &c->storage->catalog;
        if (c->o.config.witness)
                return !c->unformed && !c->storage_failed;
        return catalog->segment_count > COMPACTION_KEEP_SEGMENTS + 1 && !c->storage_failed &&
               catalog->segments[COMPACTION_KEEP_SEGMENTS].last_index <= driver_stream(c->driver)->checkpoint;
}

raft_index storage_compact(consensus *c, raft_index shipped) {
        const log_catalog *catalog = &c->storage->catalog;
        if (c->o.config.witness)
                return drop_oldest(c, witness_log_droppable(c, catalog, storage_is_full(c)));
        const uint64_t released = released_index(c, shipped);
        return catalog->segments[COMPACTION_KEEP_SEGMENTS].last_index <= released
                       ? drop_oldest(c, paced(c->storage, droppable(catalog, released))) : 0;
}

raft_index storage_give_up(consensus *c, raft_index index, raft_index shipped) {
        const log_catalog *catalog = &c->storage->catalog;
        const raft_index checkpoint = driver_stream(c->driver)->checkpoint;
        const size_t most = droppable(catalog, shipped < checkpoint ? shipped : checkpoint);
        size_t count = 0;
        while (count < most && catalog->segments[count].last_index < index)
                count++;
        return count == most || c->storage_failed ? 0 : drop_oldest(c, count + 1);
}

void storage_purge_begin(storage *s) { s->renews_again = true; }

static raft_index released_for_purge(const consensus *c, raft_index shipped, bool at_once) {
        const membership *m = driver_membership(c->driver, NULL);
        const raft_index appliable = raft_appliable_of(driver_raft(c->driver)),
                         here = c->o.config.witness ? UINT64_MAX : released_here(c, shipped),
                         others = c->o.config.witness                    ? c->release->heard
                                  : at_once || (m != NULL && m->count < 2) ? UINT64_MAX
                                                                           : log_release_index(c),
                         least = here < others ? here : others;
        return appliable < least ? appliable : least;
}

bool storage_purge(consensus *c, raft_index shipped, bool at_once, raft_index *ret_dropped) {
        storage *s = c->storage;
        const log_catalog *catalog = &s->catalog;
        if (s->writer == NULL || catalog->segment_count == 0 || s->renew_sequence > s->report.done)
                return false;
        if (RQ_TAKE(s->renews_again, false))
                s->clean_first = 0;
        if (s->clean_first == 0) {
                (void) submit(c, &(log_write) { .renew = true }, false, NULL);
                return false;
        }
        const raft_index released = released_for_purge(c, shipped, at_once);
        size_t count = 0;
        while (count + 1 < catalog->segment_count && catalog->segments[count].header.first_index < s->clean_first &&
               catalog->segments[count].last_index <= released)
                count++;
        *ret_dropped = drop_oldest(c, paced(s, count));
        return catalog->segments[0].header.first_index >= s->clean_first && s->drop_sequence <= s->report.done;
}

bool storage_is_blank(const storage *s) {
        return s->catalog.segment_count == 1 && storage_last_index(s) < s->clean_first;
}

/* --- reading it again ------------------------------------------------------- */

rq_err storage_read(storage *s, raft_index first, raft_index last, size_t bytes_max, rq_bytes *ret_records,
                    uint32_t *ret_count, rq_buf *problem) {
        s->records.size = 0;
        rq_err r = log_catalog_read(&s->catalog, first, last, bytes_max, &s->records, ret_count, problem);
        *ret_records = rq_buf_bytes(&s->records);
        return r;
}

raft_index storage_last_index(const storage *s) {
        const log_catalog *catalog = &s->catalog;
        return catalog->segment_count > 0 ? catalog->segments[catalog->segment_count - 1].last_index : 0;
}

uint64_t storage_bytes_behind(const storage *s, raft_index index, uint64_t segment_bytes_min) {
        const log_catalog *catalog = &s->catalog;
        uint64_t bytes = 0;
        for (size_t i = catalog->segment_count; i > 0 && catalog->segments[i - 1].last_index > index; i--)
                if (catalog->segments[i - 1].header.file_bytes >= segment_bytes_min)
                        bytes += catalog->segments[i - 1].header.file_bytes;
        return bytes;
}

void storage_end_reading(storage *s) {
        if (s->records.capacity > RECORDS_KEPT_BYTES)
                rq_buf_done(&s->records);
}

void storage_get_view(const storage *s, storage_view *ret_view) {
        *ret_view = (storage_view) {
                .segment_count = s->catalog.segment_count,
                .bytes = log_catalog_bytes(&s->catalog),
                .unwritten_bytes = s->queued_bytes,
        };
        if (s->writer != NULL)
                log_writer_get_stats(s->writer, &ret_view->writer);
}

/* --- life ------------------------------------------------------------------- */

rq_err storage_new(consensus *c, storage **ret_storage) {
        storage *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        s->limit = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        rq_err r = rq_wake_init(&s->wake, c->o.loop, on_wake, c);
        if (r < 0) {
                free(s);
                return r;
        }
        *ret_storage = s;
        return RQ_OK;
}

storage *storage_free(storage *s) {
        if (s == NULL)
                return NULL;
        storage_close(s);
        rq_wake_done(&s->wake);
        rq_buf_done(&s->records);
        free(s);
        return NULL;
}

static rq_err start_writer(consensus *c, founding *f) {
        size_t count = f->log.catalog.segment_count;
        RQ_CLEANUP(rq_freep) uint64_t *firsts = calloc(count + 1, sizeof *firsts);
        if (firsts == NULL)
                return RQ_ENOMEM;
        for (size_t i = 0; i < count; i++)
                firsts[i] = f->log.catalog.segments[i].header.first_index;
        log_place_options options = {
                .io = c->o.io, .dir_fd = c->o.dir_fd, .database_id = f->identity.database_id,
                .last_index = f->log.last_index, .last_term = f->log.last_term, .clock_us = f->log.clock_us,
                .segment_firsts = firsts, .segment_count = count, .configurations = &f->log.configurations,
                .end_offset = f->log.end_offset, .end_crc = f->log.end_crc, .segment_bytes = c->o.config.segment_bytes,
        };
        rq_err r = log_writer_new(&options, &f->hardstate_file, &c->storage->wake, &c->storage->writer);
        return r < 0 ? rq_log_error(r, "Cannot write the log in %s", c->o.dir_path) : RQ_OK;
}

rq_err storage_open(consensus *c, founding *f) {
        c->storage->hint = f->hardstate.commit;
        c->release->heard = c->release->given_up = 0;
        rq_err r = f->unformed ? RQ_OK : start_writer(c, f);
        if (r >= 0)
                c->storage->catalog = RQ_TAKE(f->log.catalog, (log_catalog) {0});
        return r;
}

void storage_close(storage *s) {
        s->writer = log_writer_free(s->writer);
        s->refused_bytes = s->clean_first = s->renew_sequence = s->drop_sequence = 0;
        log_catalog_done(&s->catalog);
        rq_buf_done(&s->queue);
        rq_buf_done(&s->report.placements);
        s->report = (log_report) {0};
        s->queued_bytes = s->dropping_bytes = 0;
}
