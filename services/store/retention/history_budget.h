/* Keeps the histories of all databases together within -history-limit on disk. It publishes the
 * share to which each writer trims its own. All calls are the loop's. See docs/internals/history.md#space. */
#ifndef RQ_STORE_HISTORY_BUDGET_H
#define RQ_STORE_HISTORY_BUDGET_H

#include "retention/inventory.h"

/* {0} is the beginning. */
typedef struct history_budget {
        _Atomic uint64_t share; /* for applier_options.history_share */
        _Atomic uint64_t assured; /* the bytes of old pages that any one database could keep, if it needed them */
} history_budget;

/* To be called about each second. Without memory, the share stays as it is. */
void history_budget_tick(history_budget *b, const inventory *v, uint64_t limit_bytes);

/* A closed database that has more than the share, and must be opened to trim it. 0: none. */
uint64_t history_budget_next_excess(const history_budget *b, inventory *v);

#endif
