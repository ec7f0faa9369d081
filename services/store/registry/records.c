/* Queues records and markers for the slots. */
#include "registry/slot.h"

#include <fcntl.h>
#include <unistd.h>

#include "core/marker.h"
#include "disk/catalog_file.h"
#include "load/load_staging.h"

/* --- records ---------------------------------------------------------------------------------- */

static rq_buf *queue_of(slot *s) { return s->spool != NULL ? spool_tail(s->spool) : &s->pending; }

/* Notes a record for the database. False: it needs none. No position may fall among the indexes that it skips. */
static bool expects(slot *s, uint64_t index, uint64_t skipped) {
        if (s->last_index <= s->applied_index)
                s->busy_index = index - skipped;
        if (s->last_index <= s->durable_index)
                s->dirty_index = index - skipped;
        s->last_index = index;
        if (s->spool == NULL && (slot_is_halted(s) || s->is_shed))
                return false;
        rq_list_remove(&s->touched);
        rq_list_append(&s->registry->touched, &s->touched);
        return true;
}

static rq_err queue_marker(slot *s, const record_header *header, uint64_t outcome, bool forks) {
        return expects(s, header->index, header->skipped) ? marker_append(queue_of(s), header, outcome, forks) : RQ_OK;
}

rq_err registry_queue_marker(registry *r, const record_header *header, uint64_t outcome, bool forks) {
        return queue_marker(r->main, header, outcome, forks);
}

/* A running writer gets them directly, which saves a copy. */
rq_err registry_submit_default(registry *r, rq_bytes records, uint64_t last_index, const rq_uuid *disk_uuid) {
        slot *s = r->main;
        r->disk_uuid = *disk_uuid;
        const rq_err e = s->phase == SLOT_RUNNING && s->pending.size == 0
                                 ? database_submit(&s->db, records, NULL, disk_uuid, &r->skipped_index)
                                 : rq_buf_append_bytes(&s->pending, records);
        if (e >= 0)
                s->last_index = last_index;
        return e;
}

rq_err registry_queue_default(registry *r, rq_bytes record) {
        slot *s = r->main;
        return expects(s, record_peek_index(record.data), 0) ? rq_buf_append_bytes(queue_of(s), record) : RQ_OK;
}

rq_err registry_queue(registry *r, const catalog_entry *entry, record_header *header, rq_bytes body) {
        uint8_t head[RECORD_HEADER_BYTES];
        slot *s;
        if (header->index < entry->durable_index) { /* a restart needn't open the database for it */
                r->skipped_index = header->index > r->skipped_index ? header->index : r->skipped_index;
                return RQ_OK;
        }
        rq_err e = slot_for(r, entry, &s);
        if (e < 0 || !expects(s, header->index, 0))
                return e;
        record_header_encode(head, header, body);
        rq_buf *queue = queue_of(s);
        e = rq_buf_reserve(queue, sizeof head + body.size);
        if (e >= 0)
                e = rq_buf_append(queue, head, sizeof head);
        return e < 0 ? e : rq_buf_append_bytes(queue, body);
}

rq_err registry_queue_deferred(registry *r, const catalog_entry *entry, record_header *header, rq_bytes body) {
        slot *s = slot_find(r, entry->number);
        const bool is_unused = s == NULL || s->is_deferred;
        const rq_err e = registry_queue(r, entry, header, body);
        if (is_unused && (s = slot_find(r, entry->number)) != NULL)
                slot_set_deferred(s, true);
        return e;
}

void registry_flush(registry *r, const rq_uuid *disk_uuid) {
        r->disk_uuid = *disk_uuid;
        while (!rq_list_empty(&r->touched)) {
                slot *s = RQ_LIST_ENTRY(r->touched.next, slot, touched);
                rq_list_remove(&s->touched);
                slot_submit(s);
        }
}

/* --- forks ------------------------------------------------------------------------------------ */

#define PASSED_FORK "its directory is missing, and its source has passed the fork"

void registry_check_forks(registry *r, const slot *source) {
        if (r->phase_counts[SLOT_FORKING] == 0)
                return;
        EACH_SLOT(&r->others, s)
                if (slot_awaits_source(s) && s->entry.source == source->entry.number &&
                    s->entry.number <= source->applied_index)
                        slot_fail(s, PASSED_FORK);
}

rq_err registry_create(registry *r, const catalog_entry *entry, const record_header *header, bool *ret_copies) {
        char name[DATABASE_DIRECTORY_BYTES];
        slot *s, *source = NULL;
        database_directory_name(entry->number, "", name);
        const bool exists = !entry->is_fork || faccessat(r->directory_fd, name, F_OK, 0) == 0;
        if (!exists && errno != ENOENT)
                return RQ_EIO;
        s = slot_find(r, entry->number); /* after a restart, a snapshot may have used its directory */
        rq_err e = s != NULL ? RQ_OK : slot_new(r, entry, exists ? SLOT_WAITING : SLOT_FORKING, &s);
        if (e >= 0)
                e = queue_marker(s, header, 0, false);
        if (e >= 0 && entry->is_fork)
                e = slot_for(r, registry_entry(r, entry->source), &source);
        if (e < 0 || source == NULL)
                return e;
        source->forked_index = entry->number;
        if (exists)
                source->copied_index = entry->number;
        if (s->phase == SLOT_FORKING && source->applied_index >= entry->number)
                slot_fail(s, PASSED_FORK);
        const bool copies = s->phase == SLOT_FORKING;
        *ret_copies = copies && slot_is_default(source);
        return slot_is_default(source) ? RQ_OK : queue_marker(source, header, 0, copies);
}

/* --- loads that nobody can finish, and that would hold the floor ------------------------------ */

/* Nodes differ in whether they need this marker, so it must not raise the database's feature level. */
static rq_err queue_end_of_load(slot *s, record_header header) {
        header.feature_level = record_kind_level(RECORD_NOOP);
        header.skipped = 0;
        return queue_marker(s, &header, MARKER_ENDS_LOAD, false);
}

/* A database with an unfinished load is never closed. */
rq_err registry_end_load(registry *r, uint64_t number, const record_header *header) {
        slot *s = slot_find(r, number);
        const bool may_be_loading =
                s != NULL && (slot_is_busy(s) || (slot_has_writer(s) && applier_is_loading(s->db.applier)));
        return may_be_loading ? queue_end_of_load(s, *header) : RQ_OK;
}

/* Gives an idle database a marker of the last routed record. */
static void move_to_last(slot *s, const record_header *last) {
        if (slot_is_busy(s) || last->index <= s->applied_index || rq_buf_reserve(queue_of(s), RECORD_HEADER_BYTES) < 0)
                return;
        (void) queue_end_of_load(s, *last);
        s->busy_index = last->index + 1; /* that entry may have been reported as applied, and positions never fall */
        if (s->dirty_index == last->index)
                s->dirty_index++;
}

/* Nodes may do this at different points: the database's own next entry would end the load too, or it has none. */
void slot_end_abandoned_load(slot *s, const record_header *last) {
        if (applier_is_loading(s->db.applier) &&
            (last->clock_us > s->db.state.clock_us + LOAD_IDLE_US || slot_is_gone(s)))
                move_to_last(s, last);
}

void registry_move_to_last(database_use *use, const record_header *last) {
        slot *s = use->slot;
        if (applier_is_loading(s->db.applier))
                return;
        move_to_last(s, last);
        registry_flush(s->registry, &s->registry->disk_uuid);
}
