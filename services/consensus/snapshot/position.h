/* What a leader gives a witness in place of a snapshot: the place where its log is to begin anew (index, term, entry
 * clock, members). A witness gets one when the leader's log no longer has what it needs, and in place of an entry that
 * is too large for its memory. It never gets one beyond an entry that a full voter lacks and the leader still has. */
#ifndef RQ_CONSENSUS_POSITION_H
#define RQ_CONSENSUS_POSITION_H

#include "node/consensus.h"

typedef struct positions positions;

positions *positions_new(void); /* NULL: no memory. free() ends it */

/* At the end of each turn. A leader has one with each heartbeat. */
void positions_turn(consensus *c);

/* This record is the next one for a witness, and has more than WITNESS_WRITE_BYTES_MAX. */
void positions_note_large(consensus *c, const uint8_t *record);

/* Whether this entry isn't to be sent to the witness for now: it is large, and the full voters can do without it. */
bool positions_hold_back(consensus *c, raft_id to, raft_index index);

#endif
