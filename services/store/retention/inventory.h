/* What each database of the node has on disk, open or closed. Running databases are measured in memory. The directory
 * of a closed one is scanned once after each change, and only in a tick. All calls are the loop's. */
#ifndef RQ_STORE_INVENTORY_H
#define RQ_STORE_INVENTORY_H

#include "database/totals.h"
#include "registry/router.h"

/* Bytes on disk. */
typedef struct disk_space { uint64_t database, wal, old_pages, history, changes; } disk_space;

typedef struct inventory_item {
        uint64_t number;
        disk_space space;
        uint64_t wal_bytes;                         /* the part of the WAL that is in use */
        uint64_t stream_bytes, stream_oldest_index; /* the index is 0 until the database has been seen running */
        bool is_live, has_stream, has_unenforced_keys;
        enum { ITEM_STALE, ITEM_RUNNING, ITEM_SCANNED } state;
        bool is_reported;       /* by the history budget, since the last scan */
        uint64_t durable_index; /* of the database when it was measured */
} inventory_item;

/* {0} is empty. */
typedef struct inventory {
        rq_buf items, scratch;
        size_t position; /* of the item that a tick looked at last */
} inventory;

void inventory_release(inventory *v);

/* Follows the catalog, and measures the running databases. Without memory, the list of databases stays as it is.
 * with_keys: it also reads changed schemas, for a few milliseconds. The next such call continues. */
void inventory_update(inventory *v, router *r, bool with_keys);
/* Updates, and scans a few directories. To be called about each second. */
void inventory_tick(inventory *v, router *r, database_totals *totals);

/* By rising number, so the default database is first. */
static inline inventory_item *inventory_items(const inventory *v) { return (inventory_item *) (void *) v->items.data; }
static inline size_t inventory_count(const inventory *v) { return v->items.size / sizeof(inventory_item); }

#endif
