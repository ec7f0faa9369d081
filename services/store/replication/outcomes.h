/* Reports outcome marks and digests to consensus, which compares them with those of other nodes
 * (docs/internals/repair.md#comparison). */
#ifndef RQ_STORE_OUTCOMES_H
#define RQ_STORE_OUTCOMES_H

#include "requests/messages.h"
#include "state/store.h"

/* To be called with each output of a writer. */
void outcomes_note(store *s, database *d, const apply_output *out);

/* To be called each second. Returns outcomes_are_pending(). */
bool outcomes_tick(store *s);
/* Consensus forgets all marks at a FETCH. */
void outcomes_on_fetch(store *s);

/* Whether marks are waiting for an APPLIED. */
bool outcomes_are_pending(const store *s);
/* Returns the number of marks for the next APPLIED. */
size_t outcomes_take_marks(store *s, database_mark ret_marks[static APPLIED_MARKS_MAX]);

/* Tells consensus the digest of a piece of the content. Takes what the result holds. */
void store_digested(store *s, digest_result *result);

/* Whether this store has reported that mark, and of which database. *ret_is_content: as a digest. */
bool outcomes_lookup(const store *s, outcome_mark own, uint64_t *ret_database, bool *ret_is_content);
/* Withdraws the marks of a refuted or replaced database, and all digests. */
void outcomes_withdraw(store *s, uint64_t number);

#endif
