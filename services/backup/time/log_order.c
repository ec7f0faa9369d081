#include "time/log_order.h"

#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/rng.h"

typedef struct ranked {
        backup_place place;
        size_t by_date; /* its position in the input */
        size_t slot;    /* the lowest by_date of it and its successors in the log */
} ranked;

static int compare(uint64_t a, uint64_t b) { return (a > b) - (a < b); }

static int compare_clusters(const ranked *a, const ranked *b) {
        return strncmp(a->place.cluster, b->place.cluster, RQ_UUID_TEXT_BYTES - 1);
}

static int by_place(const void *left, const void *right) {
        const ranked *a = left, *b = right;
        return compare_clusters(a, b) ?: compare(a->place.timeline, b->place.timeline) ?:
               compare(a->place.index, b->place.index) ?: compare(a->by_date, b->by_date);
}

static int by_slot(const void *left, const void *right) {
        return compare(((const ranked *) left)->slot, ((const ranked *) right)->slot) ?: by_place(left, right);
}

rq_err log_order_sort(void *items, size_t count, size_t item_bytes, backup_place_fn *place_of) {
        if (count < 2)
                return RQ_OK;
        RQ_CLEANUP(rq_freep) ranked *ranks = calloc(count, sizeof *ranks);
        RQ_CLEANUP(rq_freep) uint8_t *copy = calloc(count, item_bytes);
        if (ranks == NULL || copy == NULL)
                return RQ_ENOMEM;
        memcpy(copy, items, count * item_bytes);
        for (size_t i = 0; i < count; i++)
                ranks[i] = (ranked) { place_of(copy + i * item_bytes), i, i };
        qsort(ranks, count, sizeof *ranks, by_place);
        for (size_t i = count - 1; i-- > 0;)
                if (compare_clusters(&ranks[i], &ranks[i + 1]) == 0 && ranks[i + 1].slot < ranks[i].slot)
                        ranks[i].slot = ranks[i + 1].slot;
        qsort(ranks, count, sizeof *ranks, by_slot);
        for (size_t i = 0; i < count; i++)
                memcpy((uint8_t *) items + i * item_bytes, copy + ranks[i].by_date * item_bytes, item_bytes);
        return RQ_OK;
}

/* A date is wrong if it is in the future, or before that of an earlier backup. That earlier backup is the only evidence
 * for the second case, so it must not expire first. */
void log_order_settle_dates(uint64_t *dates_us, size_t count, uint64_t now_us) {
        const uint64_t unknown = UINT64_MAX;
        uint64_t latest_us = 0;
        size_t latest = 0;
        for (size_t i = 0; i < count; i++) {
                if (dates_us[i] > now_us) {
                        dates_us[i] = unknown;
                } else if (dates_us[i] < latest_us) {
                        dates_us[i] = dates_us[latest] = unknown;
                } else {
                        latest_us = dates_us[i];
                        latest = i;
                }
        }
        for (size_t i = count; i-- > 0;)
                if (dates_us[i] == unknown)
                        dates_us[i] = i + 1 < count ? dates_us[i + 1] : now_us;
}
