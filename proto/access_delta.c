#include "access_delta.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "access_draft.h"
#include "base/cleanup.h"

typedef struct recent_item {
        uint64_t index;
        access_list list;
        char name[ACCESS_NAME_BYTES_MAX + 1];
} recent_item;

static recent_item *items_of(const rq_buf *buffer, size_t *ret_count) {
        *ret_count = buffer->size / sizeof(recent_item);
        return (recent_item *) (void *) buffer->data;
}

void draft_note_recent(const access_draft *d) {
        access_catalog *a = d->catalog;
        size_t step_count, count;
        const draft_step *steps = draft_steps(d, &step_count);
        for (size_t i = 0; i < step_count && a->recent_from != d->header->index; i++) {
                recent_item item = { .index = d->header->index, .list = steps[i].list };
                if (item.list == LIST_RECEIPTS)
                        continue;
                const recent_item *all = items_of(&a->recent, &count);
                if (count == (size_t) 2 * ACCESS_DELTA_ITEMS) {
                        if (a->recent_from < all[ACCESS_DELTA_ITEMS - 1].index)
                                a->recent_from = all[ACCESS_DELTA_ITEMS - 1].index;
                        rq_buf_consume(&a->recent, ACCESS_DELTA_ITEMS * sizeof item);
                }
                (void) snprintf(item.name, sizeof item.name, "%s",
                                access_item_name(steps[i].inserted ?: steps[i].removed));
                if (rq_buf_append(&a->recent, &item, sizeof item) < 0)
                        a->recent_from = item.index;
        }
}

/* --- sending ---------------------------------------------------------------------------------- */

static int compare_items(const void *a, const void *b) {
        const recent_item *x = a, *y = b;
        return x->list != y->list ? (int) x->list - (int) y->list : strcmp(x->name, y->name);
}

static Rq__AccessDelta__Item message_of(const access_catalog *a, recent_item *item) {
        Rq__AccessDelta__Item m = RQ__ACCESS_DELTA__ITEM__INIT;
        const item_list *l = &a->lists[item->list];
        size_t at;
        m.list = item->list;
        m.name = item->name;
        if (!access_items_find(l->items, l->count, rq_bytes_text(item->name), &at))
                return m;
        m.role = item->list == LIST_ROLES ? l->items[at] : NULL;
        m.user = item->list == LIST_USERS ? l->items[at] : NULL;
        m.token = item->list == LIST_TOKENS ? l->items[at] : NULL;
        m.key = item->list == LIST_KEYS ? l->items[at] : NULL;
        return m;
}

rq_err access_delta_pack(const access_catalog *a, uint64_t known_index, rq_buf *out) {
        Rq__AccessDelta delta = RQ__ACCESS_DELTA__INIT;
        Rq__Catalog message = RQ__CATALOG__INIT;
        size_t total, count = 0;
        if (a == NULL || known_index < a->recent_from || known_index > a->content.index)
                return RQ_ENOENT;
        const recent_item *all = items_of(&a->recent, &total);
        while (count < total && all[total - count - 1].index > known_index)
                count++;
        RQ_CLEANUP(rq_freep) recent_item *sorted = calloc(count + 1, sizeof *sorted);
        RQ_CLEANUP(rq_freep) Rq__AccessDelta__Item *items = calloc(count + 1, sizeof *items);
        RQ_CLEANUP(rq_freep) Rq__AccessDelta__Item **list = calloc(count + 1, sizeof(Rq__AccessDelta__Item *));
        if (sorted == NULL || items == NULL || list == NULL)
                return RQ_ENOMEM;
        for (size_t i = 0; i < count; i++)
                sorted[i] = all[total - count + i];
        qsort(sorted, count, sizeof *sorted, compare_items);
        for (size_t i = 0; i < count; i++)
                if (i == 0 || compare_items(&sorted[i - 1], &sorted[i]) != 0) {
                        items[i] = message_of(a, &sorted[i]);
                        list[delta.n_items++] = &items[i];
                }
        delta.items = list;
        delta.index = a->content.index;
        delta.enabled = a->content.enabled;
        delta.was_emptied = a->content.was_emptied;
        delta.hash = a->sums.hash;
        message.access_delta = &delta;
        const rq_err r = rq_buf_reserve(out, rq__catalog__get_packed_size(&message));
        if (r >= 0)
                out->size += rq__catalog__pack(&message, out->data + out->size);
        return r;
}

/* --- receiving -------------------------------------------------------------------------------- */

/* False: it is malformed. */
static bool put_item(access_draft *d, const Rq__AccessDelta__Item *m) {
        const access_item *const by_list[LIST_RECEIPTS] = {
                [LIST_ROLES] = m->role, [LIST_USERS] = m->user, [LIST_TOKENS] = m->token, [LIST_KEYS] = m->key,
        };
        size_t at;
        if (m->list >= LIST_RECEIPTS)
                return false;
        const access_item *item = by_list[m->list];
        if (draft_find(d, m->list, m->name, &at))
                draft_remove(d, m->list, at);
        if (item != NULL)
                (void) draft_insert(d, m->list, at, item);
        return item == NULL || strcmp(access_item_name(item), m->name) == 0;
}

rq_err access_delta_apply(access_catalog **a, const Rq__AccessDelta *delta) {
        const record_header header = { .index = delta->index };
        RQ_CLEANUP(draft_done) access_draft d = {0};
        draft_begin(&d, *a, &header);
        d.enabled = delta->enabled;
        d.was_populated = delta->was_emptied;
        for (size_t i = 0; i < delta->n_items; i++)
                if (!put_item(&d, delta->items[i]))
                        return RQ_EDIVERGED;
        return draft_measure(&d).hash == delta->hash || d.failed ? draft_commit(&d, a) : RQ_EDIVERGED;
}
