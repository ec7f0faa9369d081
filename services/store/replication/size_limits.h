/* Reports the databases that exceed their size limit. */
#ifndef RQ_STORE_SIZE_LIMITS_H
#define RQ_STORE_SIZE_LIMITS_H

#include "state/store.h"

/* Tells consensus which databases are above their size limit, if that has changed, or `again`. */
void store_tell_full_databases(store *s, bool again);

/* To be called before the results of a writer's output leave, so that the limit applies to the client's next write. */
void store_note_size(store *s, const database *d);

#endif
