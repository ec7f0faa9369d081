/* Gives up purged databases before the floor has passed their purge. A full disk or a backlog of writes would delay
 * that without limit (docs/internals/databases.md#tombstones). */
#include "registry/slot.h"

#include "base/cleanup.h"
#include "core/marker.h"
#include "disk/catalog_file.h"
#include "registry/router_results.h"
#include "transfer/cuts.h"

bool slot_is_needed(const slot *s) {
        if (!slot_is_gone(s))
                return true;
        EACH_SLOT(&s->registry->others, fork)
                for (const slot *at = fork; !slot_is_gone(fork) && at != NULL && slot_awaits_source(at);
                     at = slot_find(s->registry, at->entry.source))
                        if (at->entry.source == s->entry.number)
                                return true;
        return false;
}

static bool may_discard(const slot *s) {
        return slot_has_writer(s) && !slot_is_needed(s) && s->use_count == 0 && s->fork_count == 0 &&
               !cuts_keep_open(s->db.options.applier.cuts, s->entry.number);
}

void slot_refuse_pending(slot *s) {
        RQ_CLEANUP(apply_output_done) apply_output out = {0};
        registry *r = s->registry;
        for (size_t at = 0; at < s->pending.size; at += record_peek_bytes(s->pending.data + at)) {
                const uint8_t *bytes = s->pending.data + at;
                const uint64_t index = record_peek_index(bytes);
                const size_t size = record_peek_bytes(bytes) - RECORD_HEADER_BYTES;
                const database_record inner = { .kind = (uint8_t) record_peek_kind(bytes),
                                                .body = rq_bytes_of(bytes + RECORD_HEADER_BYTES, size) };
                if (record_kind_is_marker(inner.kind))
                        continue;
                if (index < s->copied_index || router_result_purged(&out, &r->disk_uuid, index, &inner) < 0)
                        r->skipped_index = index > r->skipped_index ? index : r->skipped_index; /* it has no result */
        }
        if (s->spool != NULL && r->skipped_index < s->last_index)
                r->skipped_index = s->last_index;
        s->spool = spool_free(s->spool);
        rq_buf_done(&s->pending);
        s->applied_index = s->last_index;
        r->options.events.on_output(r->options.events.arg, NULL, &out);
}

/* Its writer has ended. Its files stay as they are, and it holds the floor until that can pass the purge. */
static void close_abandoned(slot *s) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = {0};
        if (apply_thread_take_queue(s->db.writer, &records) < 0 ||
            rq_buf_append_bytes(&records, rq_buf_bytes(&s->pending)) < 0) {
                slot_discard(s); /* its clients learn that their results are lost */
                return;
        }
        rq_buf_done(&s->pending);
        s->pending = RQ_TAKE(records, (rq_buf) {0});
        slot_refuse_pending(s);
        slot_discard(s);
}

bool registry_abandon_purged(registry *r, bool may_begin) {
        bool has_begun = false;
        EACH_SLOT(&r->open, s) {
                if (r->finishing || !slot_is_gone(s) || !may_discard(s))
                        continue;
                if (s->abandoned_index == 0 && may_begin && (slot_is_busy(s) || s->is_stalled)) {
                        s->abandoned_index = r->catalog->index;
                        has_begun = true;
                }
                if (s->abandoned_index != 0 && s->has_finished)
                        close_abandoned(s);
                else if (s->abandoned_index != 0) /* again, since a load may have replaced the writer */
                        apply_thread_finish(s->db.writer, 0);
        }
        return has_begun;
}

rq_err registry_discard_purged(registry *r, rq_table *kept) {
        const rq_list *const lists[] = { &r->others, &r->open, &r->waiting };
        rq_err e = RQ_OK;
        EACH_SLOT(&r->open, s)
                if (!r->finishing && may_discard(s))
                        slot_discard(s);
        for (size_t i = 0; i < r->catalog->count && e >= 0; i++)
                e = rq_table_put(kept, r->catalog->entries[i].number, r);
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        if (e >= 0 && slot_is_gone(s) && s->phase != SLOT_FAILED)
                                e = rq_table_put(kept, s->entry.number, r);
        return e;
}

static rq_err add_tombstone(void *arg, uint64_t number, uint64_t purged_index) {
        slot *s = slot_find(arg, number);
        const rq_err e = s != NULL ? RQ_OK : slot_new(arg, &(catalog_entry) { .number = number }, SLOT_FAILED, &s);
        if (e >= 0)
                s->purged_index = purged_index;
        return e;
}

rq_err registry_read_tombstones(registry *r) { return database_tombstones_visit(r->directory_fd, add_tombstone, r); }

static rq_err raise_index(void *arg, uint64_t number, uint64_t purged_index) {
        uint64_t *index = arg;
        (void) number;
        *index = purged_index > *index ? purged_index : *index;
        return RQ_OK;
}

rq_err registry_discarded_index(const registry *r, uint64_t *ret_index) {
        const rq_list *const lists[] = { &r->others, &r->open, &r->waiting };
        *ret_index = 0;
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                EACH_SLOT(lists[i], s)
                        (void) raise_index(ret_index, s->entry.number, s->gone_index ?: s->abandoned_index);
        return database_tombstones_visit(r->directory_fd, raise_index, ret_index);
}
