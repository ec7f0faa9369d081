/* What mirrors need to know of closed databases, so that an idle mirror doesn't open its database, and finds the same
 * source when it was reopened. All calls are the loop's. */
#ifndef RQ_STORE_CLOSED_PAGES_H
#define RQ_STORE_CLOSED_PAGES_H

#include "registry/registry.h"

typedef struct closed_pages {
        uint64_t number;
        uint64_t index, written_index, source_id; /* these are as the open database would give them */
        rq_uuid database_id;
        uint32_t page_size, page_count;
} closed_pages;

/* Valid for this turn of the loop. NULL: it is open, has later entries, or had no mirror when it was closed. */
const closed_pages *registry_closed_pages(const registry *r, uint64_t number);

#endif
