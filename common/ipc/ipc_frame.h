/* What the processes of a node say to each other: a message has a type, the id of
 * the request that it belongs to, a body (a protobuf message of proto/, decoded by
 * the receiver) and a payload (opaque to who passes it on: a log entry, a query, a
 * piece of JSON). proto/README.md lists them all; how they look on a socket is the
 * business of ipc_framing.h.
 *
 * Each side first says who it is and what its build knows, so that a message
 * can't be taken for one of an earlier run, and a newer build can do without. */
#ifndef RQ_IPC_FRAME_H
#define RQ_IPC_FRAME_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/rng.h"
#include "ipc/ipc_versions.h"

enum {
        IPC_BODY_BYTES_MAX    = 1024 * 1024,
        IPC_PAYLOAD_BYTES_MAX = 80 * 1024 * 1024, /* one log entry of 64 MiB fits, with its frame */
};

/* Who is at the other end; bits, so that a rule can allow several. */
typedef enum ipc_role {
        IPC_GATEWAY   = 1 << 0,
        IPC_CONSENSUS = 1 << 1,
        IPC_STORE     = 1 << 2,
        IPC_BACKUP    = 1 << 3,
        IPC_TOOL      = 1 << 4, /* none of our services: a person's program, by ZeroMQ */
        IPC_DISCOVERY = 1 << 5,
        IPC_CDC       = 1 << 6,
} ipc_role;

const char *ipc_role_text(ipc_role role);

typedef struct ipc_hello {
        ipc_role role;
        rq_uuid incarnation;     /* zero: a tool */
        uint16_t protocol_minor; /* 0: it didn't say */
        uint32_t feature_level;  /* likewise */
        bool by_topic;           /* a tool that subscribes to topics, and asks nothing; our own: the answer to such a
                                  * one */
} ipc_hello;

/* Numbers are never reused. proto/README.md lists body and payload of each.
 * Reserved: 36 WAITING (store -> consensus: what it waits for). */
typedef enum ipc_type {
        IPC_HELLO          = 1,  /* of version 0.1's framing only */
        IPC_STATUS_GET     = 2,  /* any -> any: asks for the STATUS document */
        IPC_STATUS         = 3,  /* payload: JSON object */

        IPC_PROPOSE        = 16, /* gateway -> consensus */
        IPC_READ           = 17, /* gateway -> consensus: a read that needs an index */
        IPC_REQUEST_FAILED = 18, /* consensus, store -> gateway: no result will come */
        IPC_NODE_STATE     = 19, /* consensus -> gateway: identity, role, leader */
        IPC_TRANSFER       = 20, /* gateway -> consensus: hand leadership over (minor 2) */
        IPC_TRANSFER_DONE  = 21, /* consensus -> gateway: the answer */
        IPC_ADDRESSES      = 22, /* discovery -> consensus: where other nodes are (minor 10) */
        IPC_REMOVE         = 24, /* gateway -> consensus: a node is to leave the cluster (minor 3) */
        IPC_REMOVE_DONE    = 25, /* consensus -> gateway: the answer */
        IPC_JOIN_CREDENTIALS = 26, /* gateway -> consensus: what this node shows when it joins a cluster (minor 5) */
        IPC_JOIN_CHECK     = 27, /* consensus -> gateway: may who shows this join? (minor 5) */
        IPC_JOIN_CHECKED   = 28, /* gateway -> consensus: the answer */
        IPC_PROMOTE        = 29, /* gateway -> consensus: a read replica becomes a voter (minor 11, as the next) */
        IPC_COMPARE        = 30, /* gateway -> consensus: compare the content of all nodes now; STATUS tells */
        IPC_TURN           = 31, /* gateway <-> consensus: what gateways say to each other (minor 12) */

        IPC_COMMITTED      = 32, /* consensus -> store: a batch of log records */
        IPC_READ_AT        = 33, /* consensus -> store: run this read once index is applied */
        IPC_FETCH          = 34, /* store -> consensus: (re)start the stream at an index */
        IPC_APPLIED        = 35, /* store -> consensus: how far it is */
        IPC_SET_ASIDE      = 37, /* consensus -> store: your database has diverged (minor 5) */
        IPC_MISFIT         = 38, /* consensus -> store: the answer to a FETCH of a database that isn't of this log
                                  * (minor 6) */
        IPC_RESEED         = 39, /* consensus -> store: get another node's database (minor 7) */
        IPC_DIGEST         = 40, /* store -> consensus: of a piece of the content (minor 7) */
        IPC_STUCK          = 41, /* store -> consensus: an entry that it can't get past (minor 8) */
        IPC_LEAVE_OUT      = 42, /* consensus -> store: entries that nobody applies (minor 8) */
        IPC_HORIZON        = 43, /* store <-> consensus: what any node has made visible (minor 16, with the next) */
        IPC_VISIBLE        = 44, /* consensus <-> store: what this store has made visible */
        IPC_DATABASES_FULL = 45, /* store -> consensus: the databases that are above their size limit (minor 17) */
        IPC_RELAY          = 46, /* store <-> consensus: to or from another node's store (minor 20, with the next) */
        IPC_RELAY_PEERS    = 47, /* consensus -> store: the members whose stores it can reach */

        IPC_QUERY          = 48, /* gateway -> store: a read that needs no index */
        IPC_CREDIT         = 49, /* gateway -> store: more bytes of a result may be sent */
        IPC_CANCEL         = 50, /* gateway -> store: the client is gone */
        IPC_RESULT         = 51, /* store -> gateway: piece of the answer */
        IPC_CHECKPOINT     = 52, /* gateway -> store: make one soon; STATUS tells when (minor 4) */
        IPC_ACCESS_STATE   = 53, /* store -> gateway: the access catalog's index (minor 18) */

        IPC_REPAIR_STATE   = 54, /* store -> consensus: damaged and repaired databases (minor 20, with the next) */
        IPC_COPY_CONFIRMED = 55, /* consensus -> store: a repaired database no longer depends on its source */

        IPC_SNAPSHOT_OPEN   = 80, /* consensus -> store: an image of the database (minor 3, with all that follow) */
        IPC_SNAPSHOT_HEAD   = 81, /* store -> consensus: what it is */
        IPC_SNAPSHOT_READ   = 82, /* consensus -> store: these bytes may be sent */
        IPC_SNAPSHOT_CHUNK  = 83, /* store -> consensus */
        IPC_SNAPSHOT_CLOSE  = 84, /* consensus -> store */
        IPC_SNAPSHOT_FAILED = 85, /* store -> consensus */
        IPC_INSTALL_BEGIN   = 86, /* consensus -> store: stage an image */
        IPC_INSTALL_CHUNK   = 87, /* consensus -> store */
        IPC_INSTALL_COMMIT  = 88, /* consensus -> store: it becomes the database */
        IPC_INSTALL_STATE   = 89, /* store -> consensus */

        IPC_LOG_FETCH      = 90, /* backup -> consensus: committed entries from an index on (minor 9, with the next) */
        IPC_LOG_RECORDS    = 91, /* consensus -> backup */
        IPC_LOG_SHIPPED    = 92, /* backup -> consensus: they are safe up to an index */
        IPC_LOG_LOST       = 93, /* consensus -> backup: the log doesn't have them */
        IPC_BACKUP_DONE    = 94, /* backup -> rqd backup-now: the answer (minor 9, with the next) */
        IPC_BACKUP_NOW     = 95, /* rqd backup-now -> backup */

        IPC_CHANGES_READ   = 96, /* gateway, backup, tool -> store: changes of rows (minor 13, with the next) */
        IPC_CHANGES        = 97, /* the answer; by topic: what is published */
        IPC_SUBSCRIBE      = 98, /* tool -> store: it wants the topic in the body (minor 13, as the next) */
        IPC_UNSUBSCRIBE    = 99, /* tool -> store: it doesn't any more */
        IPC_METRICS        = 100, /* gateway -> backup: figures to be pushed */
        IPC_BACKUP_STATE   = 101, /* backup -> consensus: how often a backup is due, and that one was made (minor 14) */
        IPC_ALARMS         = 102, /* consensus -> gateway: asks what is wrong with this node; the answer (minor 14) */
        IPC_DEMOTE         = 103, /* gateway -> consensus: a voter becomes a read replica (minor 18) */
        IPC_HANDOVER       = 104, /* consensus <-> gateway: prepares a return of leadership (minor 20) */
        IPC_BACKUP_VERIFIED = 105, /* rqctl backups verify -> backup: it has passed (minor 20) */
} ipc_type;

/* A message of an unknown type is skipped. One of a known type without a rule is a protocol error. */
bool ipc_type_is_known(uint16_t type);

typedef struct ipc_frame {
        uint16_t type;
        uint64_t request_id;
        rq_bytes body;    /* borrowed until the handler returns */
        rq_bytes payload; /* likewise */
} ipc_frame;

#endif
