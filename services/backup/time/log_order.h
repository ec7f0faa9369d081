/* Orders backups without trusting their dates (docs/internals/backups.md#order). No I/O. */
#ifndef RQ_BACKUP_LOG_ORDER_H
#define RQ_BACKUP_LOG_ORDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

typedef struct backup_place {
        const char *cluster; /* its ID, or a chain's; borrowed from the item */
        uint64_t timeline, index;
} backup_place;

typedef backup_place backup_place_fn(const void *item);

/* Takes items that are sorted by date, and sorts those of each cluster by their place in its log. Equal places keep
 * their order. Between clusters the dates still decide: an item moves only as far back as its successors in the log
 * require. Errors: RQ_ENOMEM. */
rq_err log_order_sort(void *items, size_t count, size_t item_bytes, backup_place_fn *place_of);

/* Takes the dates of one cluster's backups in log order, and replaces those that cannot be right by the latest time
 * at which the backup can have been made. The results never fall, and none is after now_us. */
void log_order_settle_dates(uint64_t *dates_us, size_t count, uint64_t now_us);

#endif
