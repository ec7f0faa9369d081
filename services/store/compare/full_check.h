/* Checks all pages and the structure of a database on a thread of its own, for a comparison that somebody waits for.
 * What it finds goes to files_damage(). One thread at a time calls. */
#ifndef RQ_STORE_FULL_CHECK_H
#define RQ_STORE_FULL_CHECK_H

#include "storage/files.h"

typedef struct full_check full_check;

/* NULL: out of memory. */
full_check *full_check_start(files *f);
/* Returns whether it has ended, after waiting for at most so long. */
bool full_check_wait(full_check *c, uint64_t wait_us);
full_check *full_check_free(full_check *c); /* stops it; accepts NULL */

#endif
