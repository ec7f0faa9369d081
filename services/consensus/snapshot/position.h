/* What a leader gives a witness in place of a snapshot: the position to which its log is reset (index, term, entry
 * clock, members). A witness gets one when the leader's log no longer has what it needs, and in place of an entry that
 * is too large for its memory. It never gets one beyond an entry that a full voter lacks and the leader still has. */
#ifndef RQ_CONSENSUS_POSITION_H
#define RQ_CONSENSUS_POSITION_H

#include "context/part.h"

struct positions;
extern const part positions_part;
rq_err positions_init(struct positions *pos, node_context *node);

/* This record is the next one for a witness, and has more than WITNESS_WRITE_BYTES_MAX. */
void positions_note_large(struct positions *pos, const uint8_t *record);

/* Whether this entry isn't to be sent to the witness for now: it is large, and the full voters can do without it. */
bool positions_hold_back(struct positions *pos, raft_id to, raft_index index);

#endif
