/* Takes a damaged database out of service, and returns it with the files of another node
 * (docs/internals/repair.md#repair). */
#include "registry/slot.h"

#include "base/assert.h"

rq_err registry_refuse(registry *r, uint64_t number, bool refuses) {
        if (!refuses) {
                (void) rq_table_remove(&r->refused, number);
                return RQ_OK;
        }
        return rq_table_put(&r->refused, number, r);
}

bool registry_refuses(const registry *r, uint64_t number) {
        return r->refused.count > 0 && rq_table_get(&r->refused, number) != NULL;
}

bool registry_is_halted(const registry *r, uint64_t number) {
        const slot *s = slot_find(r, number);
        return s != NULL && slot_is_halted(s);
}

bool registry_awaits_opening(const registry *r, uint64_t number) {
        const slot *s = slot_find(r, number);
        return s != NULL && (s->phase == SLOT_WAITING || s->phase == SLOT_OPENING);
}

bool registry_halt(registry *r, uint64_t number) {
        const catalog_entry *entry = registry_entry(r, number);
        slot *s;
        if (entry == NULL || slot_for(r, entry, &s) < 0)
                return false;
        slot_halt(s);
        return s->phase == SLOT_FAILED;
}

rq_err registry_keep_records(registry *r, uint64_t number, uint64_t *ret_needed_index) {
        slot *s = slot_find(r, number);
        rq_assert(s != NULL && s->phase == SLOT_FAILED);
        (void) spool_free(s->spool);
        s->spool = spool_new(r->io, r->options.database.folder_fd);
        if (s->spool == NULL)
                return RQ_ENOMEM;
        /* The catalog's index is the only one that is known if the files have never opened. */
        const uint64_t known[] = { s->last_index, s->applied_index, registry_entry(r, number)->durable_index };
        s->dropped_index = s->last_index;
        *ret_needed_index = 0;
        for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
                *ret_needed_index = known[i] > *ret_needed_index ? known[i] : *ret_needed_index;
        return RQ_OK;
}

bool registry_keeps_records(const registry *r, uint64_t number) {
        const slot *s = slot_find(r, number);
        return s != NULL && s->phase == SLOT_FAILED && s->spool != NULL;
}

void registry_drop_records(registry *r, uint64_t number) {
        if (registry_keeps_records(r, number))
                slot_find(r, number)->spool = spool_free(slot_find(r, number)->spool);
}

void registry_resume(registry *r, uint64_t number) {
        slot *s = slot_find(r, number);
        rq_assert(registry_keeps_records(r, number));
        if (r->skipped_index < s->dropped_index)
                r->skipped_index = s->dropped_index;
        closed_pages_forget(r, number); /* another node's pages differ */
        slot_resume(s);
}

void registry_dismiss_damage(database_use *use) {
        damage_clear(files_damage(use->slot->db.files));
        use->slot->told_damage = DAMAGE_NONE;
}
