/* Body of the frame by which members tell each other of automatic backups: fixed fields, little-endian, strictly
 * decoded; docs/internals/wire.md. Pure. */
#ifndef RQ_CONSENSUS_PEER_BACKUPS_H
#define RQ_CONSENSUS_PEER_BACKUPS_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "last_backups.h"
#include "raft/raft_types.h"

enum { PEER_BACKUPS_BYTES = 48 };
#define PEER_BACKUPS_NEVER UINT64_MAX

typedef struct peer_backups {
        raft_id from, to;
        bool wanted;               /* the sender has -auto-backup */
        bool able;                 /* and its rq-backup is there, and knows what to do */
        uint64_t interval_us;      /* 0: not known */
        uint64_t made_us_ago;      /* when all was known to be backed up, as far as the sender has heard of it */
        raft_id maker;             /* who makes them, if the sender leads; else 0 */
        last_backups times;        /* the payload, unless both are 0 */
} peer_backups;
void peer_backups_encode(const peer_backups *backups, uint8_t out[static PEER_BACKUPS_BYTES]);
rq_err peer_backups_decode(rq_bytes body, peer_backups *ret_backups);

#endif
