/* Opens the past state that a request asks for, or says why it can't. Any thread. */
#ifndef RQ_STORE_PAST_ASK_H
#define RQ_STORE_PAST_ASK_H

#include "apply/applier.h"
#include "storage/past_db.h"
#include "store.pb-c.h"

enum { PAST_PROBLEM_BYTES = 320, PAST_TIME_BYTES = 48 };

/* In UTC, as as_of takes it. */
void past_ask_time(uint64_t clock_us, char ret_text[static PAST_TIME_BYTES]);

/* as_of NULL: the last commit. own_bytes_max: as for past_db_open(). *ret_index: the last entry, up to what was asked,
 * of which the state is known to be. Errors, with a problem: RQ_ENOENT (no history is kept), RQ_ECANCELED (this node
 * doesn't have the state), RQ_EINVAL (the entry is yet to come), and those of the machine. */
rq_err past_ask_open(files *f, const applier *a, const Rq__Moment *as_of, uint64_t own_bytes_max, past_db **ret_db,
                     uint64_t *ret_index, char problem[static PAST_PROBLEM_BYTES]);

/* Whether the state that past_ask_open() has opened is known to have every change up to as_of. It may not: entries can
 * share a commit, and a crash loses the commits since the last checkpoint (docs/internals/history.md#gaps). */
bool past_ask_is_complete(files *f, const applier *a, const Rq__Moment *as_of, past_db *db);

#endif
