/* The node's duties for the histories of named databases, which are closed most of the time: it reports the last
 * `history forget` of any of them, and opens those whose history has expired, exceeds its share, or takes space that
 * the node needs. All calls are the loop's. */
#ifndef RQ_STORE_NAMED_HISTORY_H
#define RQ_STORE_NAMED_HISTORY_H

#include "registry/router.h"
#include "retention/history_budget.h"

/* {0} is the beginning. */
typedef struct named_history {
        uint64_t forgotten_us;    /* the latest applier_forgotten_us() of any named database */
        _Atomic uint64_t cutoff_us; /* for applier_options.history_cutoff_us, of the default database too */
        uint64_t prompt_until_us; /* monotonic */
        bool has_read_notes;
        size_t position;          /* of the catalog entry that the sweep looks at next */
        uint64_t round_us;        /* monotonic: when its last round began */
        database_use use;         /* of the database that the sweep opens */
        history_budget budget;
} named_history;

/* To be called about each second. main: the default database. True: forgotten_us has changed. */
bool named_history_tick(named_history *h, router *r, inventory *v, database *main, uint64_t bytes_max);

#endif
