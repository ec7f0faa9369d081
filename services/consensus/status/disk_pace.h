/* Whether the log's disk is too slow for a leader, by what its syncs have taken in the last minutes. Pure. */
#ifndef RQ_CONSENSUS_DISK_PACE_H
#define RQ_CONSENSUS_DISK_PACE_H

#include <stdbool.h>

#include "base/histogram.h"

typedef struct disk_pace {
        rq_histogram before, latest; /* all syncs up to these moments */
        uint64_t before_us, latest_us; /* 0: there was none yet */
} disk_pace;

/* To be called now and then, with all syncs since the start. True: of those that came since a minute ago or longer, one
 * of a hundred took half of election_us or more, as rq_health_of_sync() judges. A node that has just started isn't
 * judged. */
bool disk_pace_is_slow(disk_pace *p, const rq_histogram *syncs, uint64_t election_us, uint64_t now_us);

#endif
