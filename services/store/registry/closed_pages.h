/* What mirrors need to know of closed databases, so that an idle mirror neither opens its database nor compares all
 * pages after it was reopened. All calls are the loop's. */
#ifndef RQ_STORE_CLOSED_PAGES_H
#define RQ_STORE_CLOSED_PAGES_H

#include "database/page_stream.h"
#include "registry/registry.h"

typedef struct closed_pages {
        uint64_t number;
        page_answer answer; /* as the open database would give it */
        uint32_t page_count;
} closed_pages;

/* Valid for this turn of the loop. NULL: it is open, has later entries, or had no mirror when it was closed. */
const closed_pages *registry_closed_pages(const registry *r, uint64_t number);

#endif
