/* Looks up a chain in an object store: its newest base copy, and where its log ends. For a worker's thread. */
#ifndef RQ_BACKUP_CHAIN_LOOK_H
#define RQ_BACKUP_CHAIN_LOOK_H

#include "chain/chain_read.h"

typedef struct chain_end {
        bool has_base, has_log;
        chain_name base, last;     /* each with the highest index; last is a segment */
        uint64_t last_clock_us;    /* of that segment's last entry; 0: unknown */
} chain_end;

/* Finds only the base copy. Errors of both calls: those of object_list(). */
rq_err chain_look_base(const chain_source *source, const char *chain, chain_end *ret_end, rq_buf *problem);

/* near_us: the entry clock near which the log probably ends. That saves listing all segments, but finds an earlier end
 * if the clock has jumped. 0: list them all. */
rq_err chain_look(const chain_source *source, const char *chain, uint64_t near_us, chain_end *ret_end, rq_buf *problem);

/* Downloads the last segment, if there is one, for last_clock_us. That stays unknown if the segment is damaged, or if
 * the credentials may not read it. Errors: the others of object_get(). */
rq_err chain_look_clock(const chain_source *source, chain_end *end, rq_buf *problem);

#endif
