/* Reads what is intact in a damaged log. Each record has its own checksums, so damage costs only the records that it
 * has hit, and those that cannot follow without them. An entry that a later leader replaced comes back only if the
 * evidence is destroyed: the header of the first replacing record or, if that record has an older term and ends its
 * segment, the header of its unit or segment. */
#ifndef RQ_CONSENSUS_SALVAGE_H
#define RQ_CONSENSUS_SALVAGE_H

#include "commands/log_draft.h"

/* {0} is empty. */
typedef struct salvage {
        uint64_t last_index;          /* of any intact record */
        uint64_t configuration_index; /* of the latest one found */
        rq_buf configuration;         /* empty: none was found */
} salvage;

void salvage_done(salvage *s);

/* Offers the draft the intact records that were not replaced, in order. Changes nothing in the directory.
 * Errors: RQ_EVERSION (a newer version wrote the log), those of log_draft_offer(). */
rq_err salvage_log(int dir_fd, log_draft *draft, salvage *found);

#endif
