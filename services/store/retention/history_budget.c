#include "retention/history_budget.h"

#include <stdlib.h>

#include "core/fair_share.h"

enum { SHARE_BYTES_MIN = 64 * 1024 };

/* The changes that a change stream keeps have a limit of their own. */
static uint64_t bytes_of(const inventory_item *item) {
        return item->space.history + (item->has_stream ? 0 : item->space.changes);
}

void history_budget_tick(history_budget *b, const inventory *v, uint64_t limit_bytes) {
        const size_t count = inventory_count(v);
        uint64_t *sizes = calloc(count + 1, sizeof *sizes);
        if (sizes == NULL)
                return;
        for (size_t i = 0; i < count; i++)
                sizes[i] = bytes_of(&inventory_items(v)[i]);
        const uint64_t share = count > 1 ? fair_share(sizes, count, limit_bytes) : FAIR_SHARE_UNLIMITED;
        sizes[count] = UINT64_MAX;
        atomic_store(&b->assured, fair_share(sizes, count + 1, limit_bytes) / 2); /* row changes may take half */
        free(sizes);
        atomic_store(&b->share, share == FAIR_SHARE_UNLIMITED ? 0 : share > SHARE_BYTES_MIN ? share : SHARE_BYTES_MIN);
}

/* Each scan is reported once, so a database that cannot be opened doesn't hold up the others. */
uint64_t history_budget_next_excess(const history_budget *b, inventory *v) {
        const uint64_t share = atomic_load(&b->share);
        for (size_t i = 0; share != 0 && i < inventory_count(v); i++) {
                inventory_item *item = &inventory_items(v)[i];
                if (item->state == ITEM_SCANNED && !item->is_reported && bytes_of(item) > share) {
                        item->is_reported = true;
                        return item->number;
                }
        }
        return 0;
}
