/* Reports outcome marks and digests to consensus, which compares them with those of other nodes (decision 0023). */
#ifndef RQ_STORE_OUTCOMES_H
#define RQ_STORE_OUTCOMES_H

#include "state/store.h"

/* To be called with each output of a writer. */
void outcomes_note(store *s, database *d, const apply_output *out);

/* Tells consensus the digest of a piece of the content. Takes what the result holds. */
void store_digested(store *s, digest_result *result);

/* Whether this store has reported that hash for that index. *ret_is_content: as a digest. */
bool outcomes_are_own(const store *s, uint64_t index, uint64_t own_hash, bool *ret_is_content);

#endif
