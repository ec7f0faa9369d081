/* The envelope of everything between members, over TCP. docs/internals/wire.md has the
 * types and their bodies.
 *
 *   0 u32 magic "rqP1"    4 u16 version    6 u16 type
 *   8 u32 flags          12 u32 body_bytes  16 u32 payload_bytes
 *  20 u32 CRC-32C of the body               24 u32 CRC-32C of bytes 0..23
 *  28 body, then payload: opaque here; records carry their own checksums
 * All little-endian. Flag bit 0: the payload is compressed (peer_compress.h).
 *
 * The wire is hostile (hazard 37): what a frame may cost follows from
 * its header alone, which is checked before any memory is taken for it. */
#ifndef RQ_CONSENSUS_PEER_FRAME_H
#define RQ_CONSENSUS_PEER_FRAME_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "peer/peer_versions.h"

enum {
        PEER_MAGIC             = 0x31507172, /* "rqP1" */
        PEER_HEADER_BYTES      = 28,
        PEER_BODY_BYTES_MAX    = 1024 * 1024,      /* for any type, also for future ones */
        PEER_PAYLOAD_BYTES_MAX = 80 * 1024 * 1024, /* one log entry of 64 MiB fits, with its frame */
};

/* Numbers are never reused. Reserved: 80-95 snapshots, 104-111 changes of
 * membership. */
typedef enum peer_type {
        PEER_HELLO           = 1,  /* first, from both sides */
        PEER_FOUND           = 2,  /* to a member that isn't in the cluster yet */
        PEER_RAFT_FIRST      = 32, /* + raft_message_type */
        PEER_RAFT_LAST       = 63,
        PEER_FORWARD         = 64, /* to the leader; the payload is the body of the future record */
        PEER_FORWARD_REFUSED = 65,
        PEER_SNAPSHOT_OFFER  = 80, /* on a connection of their own */
        PEER_SNAPSHOT_CHUNK  = 81, /* likewise */
        PEER_SNAPSHOT_REPLY  = 82, /* on the control connection */
        PEER_SNAPSHOT_WANTED = 83, /* likewise */
        /* From a node that wants to be a member; answered on the same connection (minor 2). */
        PEER_JOIN            = 96,
        PEER_JOIN_REPLY      = 97,
        PEER_REMOVE          = 98, /* to the leader: this node is to leave the cluster (minor 2) */
        PEER_REMOVE_REPLY    = 99,
        /* To a node that comes with an older copy of its folder, on the connection that the node
         * has made (minor 3). */
        PEER_OLD_COPY        = 101,
        /* To a node that isn't a member any more, on the connection that the node has made (minor
         * 2). */
        PEER_REMOVED         = 100,
        PEER_PROMOTE         = 102, /* to the leader: this read replica is to become a voter (minor 5) */
        PEER_SUCCEEDED       = 103, /* the receiver's cluster was recovered as another one (minor 7) */
        PEER_DEMOTE          = 104, /* to the leader: this voter is to become a read replica (minor 9) */
        PEER_VOTERS          = 105, /* to a read replica: whom it is to call (minor 10) */
        PEER_REPLICAS        = 106, /* to a read replica: which others are connected (minor 10) */
        PEER_PING            = 120, /* from a member; answered on the same connection (minor 3) */
        PEER_PONG            = 121,
        PEER_TURN            = 122, /* what the sender's gateway says to the receiver's (minor 6) */
        PEER_BACKUPS         = 123, /* what the sender knows of automatic backups (minor 7) */
        PEER_ALARMS          = 124, /* asks what is wrong with the receiver, or says it of the sender (minor 7) */
        PEER_HORIZON         = 125, /* asks or tells what stores have made visible (minor 8) */
        PEER_PREFERENCE      = 130, /* whether the sender could lead, or why leadership moves (minor 10) */
        PEER_RELAY           = 131, /* from the sender's store to the receiver's (minor 10) */
        PEER_REPAIRS         = 132, /* the sender's damaged and repaired databases (minor 10) */
        PEER_SAFETY          = 119, /* with a witness: on which disks the last writes are (minor 7) */
        PEER_PROFILE         = 112, /* what the sender's outcomes depend on (minor 3, like the next two) */
        PEER_OUTCOMES        = 113, /* the sender's marks of its running hash of outcomes */
        PEER_OBSTACLE        = 117, /* asks or tells about an entry that a store can't get past (minor 4) */
        PEER_REFUTED         = 114, /* from the leader to a member whose outcomes are not a majority's: begin anew */
        PEER_DIGESTS         = 115, /* the sender's digests of pieces of its content (minor 4) */
        PEER_CLOCK           = 116, /* the sender's clock (minor 4) */
        PEER_RELEASED        = 118, /* from the leader: nobody needs the log up to here (minor 5) */
} peer_type;

typedef struct peer_header {
        uint16_t type;
        uint32_t body_bytes, payload_bytes;
        uint32_t body_crc;
        bool compressed; /* minor 10 */
} peer_header;

/* Fills body_bytes and body_crc from body. */
void peer_header_encode(uint8_t out[static PEER_HEADER_BYTES], peer_header *header, rq_bytes body);

/* Errors: RQ_EPROTO (magic: something else talks here; checksum), RQ_EVERSION
 * (version, or flags that this build doesn't know), RQ_ETOOBIG (above the
 * envelope's own limits). */
rq_err peer_header_decode(const uint8_t in[static PEER_HEADER_BYTES], peer_header *ret_header);

#endif
