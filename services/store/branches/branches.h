/* The branches of one database, by their ids. This file limits their number and their time, and lets requests take
 * turns. `asker` is a request's encoded rights: another user's branch doesn't exist for it (core/owner.h).
 * Thread-safe. */
#ifndef RQ_STORE_BRANCHES_H
#define RQ_STORE_BRANCHES_H

#include <jansson.h>

#include "branches/branch.h"
#include "catalog.h"

typedef struct branches branches;

rq_err branches_new(uint64_t database, branches **ret_branches);
branches *branches_free(branches *all); /* no branch may be taken */

/* Takes the branch, also if it fails. One that has this id already stays: its answer was lost on the way.
 * file_user: Principal.user, which only appears in the list.
 * Errors, with a text as of global_quota_refusal(): RQ_EFULL, RQ_EINVAL. */
rq_err branches_add(branches *all, rq_bytes id, rq_bytes asker, rq_bytes file_user, branch *take_branch,
                    const char **ret_problem);

/* Waits until the branch is free, and takes it until branches_give_back(). Errors, with a static text: RQ_ENOENT,
 * RQ_EFULL (too many wait for it), RQ_EAGAIN (*stop was set). */
rq_err branches_take(branches *all, rq_bytes id, rq_bytes asker, const atomic_bool *stop, branch **ret_branch,
                     const char **ret_problem);

/* why_ended: a static text that ends the branch, or NULL. */
void branches_give_back(branches *all, branch *b, const char *why_ended);

/* The branch's changes, which the caller frees. They outlive it. NULL: there is no such branch.
 * *ret_base: the last entry of the database that the branch contains. */
change_log *branches_hold_changes(branches *all, rq_bytes id, rq_bytes asker, uint64_t *ret_base);

/* Ends branches that are idle for too long or too large for a new size limit, whose state the history has lost, or
 * whose database or user the catalog has lost. To be called about each second. */
void branches_tend(branches *all, const database_catalog *catalog, uint64_t database);

uint32_t branches_count(branches *all);

/* An array with `branch`, `user`, `age_seconds`, `idle_seconds` and `bytes` of each, the oldest first. That of a user
 * of the catalog also has its `subject` (proto/access.h). NULL: out of memory. */
json_t *branches_json(branches *all);

#endif
