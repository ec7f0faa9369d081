/* The versions of the protocol between nodes. Compare a peer's minor only with these names.
 *
 * Releases 0.1 to 0.7 have the minors 3, 6, 7, 8, 9, 9 and 10. docs/internals/wire.md describes the messages. */
#ifndef RQ_CONSENSUS_PEER_VERSIONS_H
#define RQ_CONSENSUS_PEER_VERSIONS_H

#include <stdint.h>

#include "feature_levels.h"

enum {
        PEER_VERSION        = 1,
        PEER_PROTOCOL_MINOR = 11, /* of this build; an older receiver can ignore what a minor adds */
        PEER_FEATURE_LEVEL  = RECORD_FEATURE_LEVEL, /* for additions that all members must know before they are used */
};

/* PEER_FEATURE_LEVEL, as the node announces it. A port: the simulator gives some nodes an older level. */
uint32_t peer_build_level(void);

/* The minor that introduced each feature. */
enum {
        PEER_MINOR_JOIN             = 2,
        PEER_MINOR_REMOVE           = 2,
        PEER_MINOR_JOIN_CREDENTIALS = 3,
        PEER_MINOR_PING             = 3,
        PEER_MINOR_OUTCOMES         = 3,
        PEER_MINOR_DIGESTS          = 4,
        PEER_MINOR_CLOCK            = 4,
        PEER_MINOR_JOIN_BOOTSTRAP   = 4, /* JOIN may go to nodes that are in no cluster */
        PEER_MINOR_PROMOTE          = 5,
        PEER_MINOR_RELEASED         = 5,
        PEER_MINOR_TURN             = 6,
        PEER_MINOR_ALARMS           = 7,
        PEER_MINOR_BACKUPS          = 7,
        PEER_MINOR_SUCCEEDED        = 7,
        PEER_MINOR_COPY             = 7, /* peer_old_copy.elsewhere */
        PEER_MINOR_LAGS             = 8, /* a PONG may have a payload */
        PEER_MINOR_HORIZON          = 8,
        PEER_MINOR_NAMED_HORIZON    = 9, /* for a named database, an older node counts as unreachable */
        PEER_MINOR_DATABASE_MARKS   = 9,
        PEER_MINOR_DEMOTE           = 9,
        PEER_MINOR_WITNESS_CLOCK    = 9, /* an older node would trust it like a full node's */
        PEER_MINOR_PREFERENCES      = 10, /* HELLO has a priority and a contact interval */
        PEER_MINOR_PACE             = 10, /* the long form of HEARTBEAT */
        PEER_MINOR_TWO_WAY          = 10, /* a voter sends on the connections that a read replica has made */
        PEER_MINOR_COMPRESSION      = 10,
        PEER_MINOR_BACKUP_TIMES     = 10, /* BACKUPS may have a payload */
        PEER_MINOR_REPAIR           = 10, /* RELAY and REPAIRS */
        PEER_MINOR_LEASE            = 11, /* HEARTBEAT asks for a lease, and its reply grants one */
};

#endif
