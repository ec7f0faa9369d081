/* Checks the b-trees of an open database, and its indexes against their tables, on the state of the last commit. This
 * finds what page checksums cannot: bugs, faulty memory, and damage that is older than the checksums.
 *
 * Rows that violate a constraint are no damage, and the inner structure of virtual tables isn't checked: SQL can break
 * both. A table whose expressions cannot be evaluated, for example without their extension, is skipped.
 *
 * Blocks, for a time proportional to the size of the database. Any thread but the loop, even while the writer runs. */
#ifndef RQ_STORE_SOUNDNESS_H
#define RQ_STORE_SOUNDNESS_H

#include <pthread.h>
#include <stdatomic.h>

#include "storage/files.h"

enum { SOUNDNESS_STACK_BYTES = 256 * 1024 * 1024 }; /* of the calling thread, which parses the schema, however deep */

/* RQ_OK: sound, and damage_dismiss() was called. stop may be NULL.
 * Errors: RQ_ECORRUPT (reported to files_damage()), RQ_ECANCELED. Any other means that it couldn't be checked. */
rq_err soundness_check(files *f, const atomic_bool *stop);

/* The same, but calls `stops` frequently on this thread. It may sleep, and cancels the check by returning nonzero. */
rq_err soundness_check_paced(files *f, int (*stops)(void *arg), void *arg);

/* files_verify_pages() for the next few MiB. *ret_count: how many pages that were. */
rq_err soundness_verify_some_pages(files *f, uint32_t first_page, uint32_t *ret_next, uint32_t *ret_count);

/* Starts a joinable thread of low priority that can run these checks. name: static. Errors: RQ_ENOMEM. */
rq_err soundness_start_thread(const char *name, void *(*run)(void *arg), void *arg, pthread_t *ret_thread);

#endif
