#include "registry/closed_pages.h"

#include <stdlib.h>

#include "base/clock.h"
#include "mirrors/mirror_job.h"
#include "registry/slot.h"
#include "sqlite/connection.h"

typedef struct kept_pages {
        rq_list node;
        closed_pages pages;
        uint64_t wanted_until_us;
} kept_pages;

static void forget(registry *r, kept_pages *k) {
        (void) rq_table_remove(&r->closed_by_number, k->pages.number);
        rq_list_remove(&k->node);
        free(k);
}

const closed_pages *registry_closed_pages(const registry *r, uint64_t number) {
        kept_pages *k = rq_table_get(&r->closed_by_number, number);
        const slot *s = slot_find(r, number);
        if (k == NULL || registry_refuses(r, number) || (s != NULL && (slot_is_busy(s) || s->phase == SLOT_FAILED)))
                return NULL;
        k->wanted_until_us = rq_clock_mono_us() + PAGE_TABLE_WANTED_US;
        return &k->pages;
}

/* After a failure, its mirrors open it again. */
void closed_pages_keep(slot *s) {
        const database *d = &s->db;
        const page_source source = page_table_source(files_page_table(d->files));
        if (source.wanted_until_us <= rq_clock_mono_us())
                return;
        const int64_t count = connection_get_number(d->status_db, "PRAGMA page_count"),
                      size = connection_get_number(d->status_db, "PRAGMA page_size");
        kept_pages *k = count > 0 && size > 0 ? malloc(sizeof *k) : NULL;
        if (k == NULL || rq_table_put(&s->registry->closed_by_number, s->entry.number, k) < 0) {
                free(k);
                return;
        }
        *k = (kept_pages) { .pages = { .number = s->entry.number, .index = d->state.index, .source_id = source.id,
                                       .written_index = applier_written_index(d->applier),
                                       .database_id = mirror_identity(d), .page_size = (uint32_t) size,
                                       .page_count = (uint32_t) count },
                            .wanted_until_us = source.wanted_until_us };
        rq_list_append(&s->registry->closed, &k->node);
}

void closed_pages_resume(slot *s) {
        kept_pages *k = slot_is_default(s) ? NULL : rq_table_get(&s->registry->closed_by_number, s->entry.number);
        if (k == NULL)
                return;
        if (k->pages.index == s->db.state.index)
                page_table_resume(files_page_table(s->db.files),
                                  &(page_source) { k->pages.source_id, k->pages.index, k->wanted_until_us });
        forget(s->registry, k);
}

void closed_pages_forget(registry *r, uint64_t number) {
        kept_pages *k = rq_table_get(&r->closed_by_number, number);
        if (k != NULL)
                forget(r, k);
}

void closed_pages_expire(registry *r, uint64_t now_us) {
        for (rq_list *at = r->closed.next, *next; at != &r->closed; at = next) {
                kept_pages *k = RQ_LIST_ENTRY(at, kept_pages, node);
                next = at->next;
                if (k->wanted_until_us <= now_us)
                        forget(r, k);
        }
}
