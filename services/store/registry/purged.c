/* Gives up purged databases before the floor has passed their purge, which it cannot on a full disk (decision 0227). */
#include "registry/slot.h"

#include "disk/catalog_file.h"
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
                        if (e >= 0 && slot_is_gone(s) && (s->phase != SLOT_FAILED || s->db.files != NULL))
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
        *ret_index = 0;
        EACH_SLOT(&r->others, s)
                (void) raise_index(ret_index, s->entry.number, s->gone_index);
        return database_tombstones_visit(r->directory_fd, raise_index, ret_index);
}
