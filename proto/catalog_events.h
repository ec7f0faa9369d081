/* The latest DROP, UNDROP and PUBLISH operations, which the catalog's entries don't show afterwards. The change stream
 * of all databases reports them. They outlive a purge, and no outcome of a log entry depends on them. */
#ifndef RQ_PROTO_CATALOG_EVENTS_H
#define RQ_PROTO_CATALOG_EVENTS_H

#include "catalog.h"

enum { CATALOG_EVENTS_MAX = 4096 }; /* beyond that, the oldest one is deleted */

typedef struct catalog_event {
        uint64_t index, number;
        Rq__CatalogChange__Operation operation;
        char name[DATABASE_NAME_BYTES_MAX + 1];
} catalog_event;

/* They are in log order. */
static inline size_t catalog_event_count(const database_catalog *c) { return c->events.size / sizeof(catalog_event); }
static inline const catalog_event *catalog_event_at(const database_catalog *c, size_t position) {
        return (const catalog_event *) (const void *) c->events.data + position;
}

/* Events up to this index may have been deleted. 0: none were. */
static inline uint64_t catalog_events_lost_index(const database_catalog *c) {
        return catalog_event_count(c) == CATALOG_EVENTS_MAX ? catalog_event_at(c, 0)->index - 1 : 0;
}

/* Ignores other operations. Errors: RQ_ENOMEM. */
rq_err catalog_events_add(database_catalog *c, uint64_t index, Rq__CatalogChange__Operation operation, uint64_t number,
                          const char *name);

/* As Catalog.events. Errors: RQ_ENOMEM; for the latter, also RQ_ECORRUPT. */
rq_err catalog_events_pack(const database_catalog *c, rq_buf *out);
rq_err catalog_events_unpack(database_catalog *c, const Rq__Catalog *message);

#endif
