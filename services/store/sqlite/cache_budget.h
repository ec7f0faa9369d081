/* One memory budget for the cached pages and statements of all connections in the process
 * (docs/internals/sharing.md#memory).
 *
 * A page cache is counted when its transaction ends. While the sum exceeds the budget, idle page caches are emptied.
 * A transaction in progress never loses pages, so it spills and sorts alike under every budget. Any thread may call. */
#ifndef RQ_STORE_CACHE_BUDGET_H
#define RQ_STORE_CACHE_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

/* Wraps SQLite's page cache. Called once, by sqlite_memory_prepare(). */
void cache_budget_install(void);

/* Without this call, there is no limit. */
void cache_budget_set(uint64_t bytes);

/* Whether the calling thread is freeing pages for the budget. They are not part of its own statement's memory. */
extern _Thread_local bool cache_budget_is_evicting;

/* A statement cache has grown, or shrunk if bytes is negative. */
void cache_budget_add_statements(int64_t bytes);
/* Whether statements have reached their part of the budget, which is half. */
bool cache_budget_statements_are_full(void);

typedef struct cache_budget_stats {
        uint64_t bytes, bytes_max;
        uint64_t evictions; /* page caches that were emptied */
} cache_budget_stats;
cache_budget_stats cache_budget_stats_get(void);

#endif
