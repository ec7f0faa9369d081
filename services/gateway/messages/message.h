/* Writes the messages of the hot path straight into the link's buffer (proto/README.md).
 * Rare messages use the generated code. */
#ifndef RQ_GATEWAY_MESSAGE_H
#define RQ_GATEWAY_MESSAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/rng.h"
#include "core/request_scope.h"
#include "ipc/ipc_link.h"
#include "load_chunk.h"
#include "result.h"
#include "store.pb-c.h"

typedef struct message_render {
        bool associative, timings, pretty, blob_array, qualify_columns, raft_index, typed, describe;
} message_render;

typedef struct message_entry {     /* PROPOSE with a SqlEntry */
        rq_uuid incarnation;
        uint64_t request_id, database;
        rq_bytes node, disk_uuid;
        uint64_t timeout_us, step_budget;
        rq_bytes statements;       /* a run of messages/statement.h */
        request_scope scope;
        bool request_mode;
        bool passed_trial;         /* of the Propose */
        message_render render;
        /* More fields of the SqlEntry, as they are: those of message_put_group(), or a transaction.
         * Empty: none. */
        rq_bytes more;
        rq_bytes rights;           /* proto/rights.h; empty: no restrictions */
        uint64_t user;             /* SqlEntry.user */
        rq_bytes session;          /* notes (session_notes.h); empty: it belongs to no session */
} message_entry;

typedef struct message_chunk {     /* PROPOSE with a piece of a load */
        uint64_t request_id, database, timeout_us, step_budget;
        bool abort;                /* ABORT_GROUP */
        load_chunk chunk;          /* has the same request_id */
        rq_bytes data;
} message_chunk;

/* The key of a write: IdempotencyKey of log_entry.proto. */
typedef struct message_key {
        rq_bytes key;              /* empty: none */
        uint32_t keep_s;           /* 0: as long as others */
        key_use use;
        rq_bytes before, transaction; /* these and the following are not of a group */
        uint64_t deadline_us;
        uint32_t attempt;
        bool ends_at_deadline, fences;
} message_key;

/* Appends a SqlGroup of an entry: so many of its statements are one client's request. key, rights: empty: none.
 * Errors: RQ_ENOMEM. */
rq_err message_put_group(rq_buf *out, uint32_t statement_count, request_scope scope, const message_key *key,
                         rq_bytes rights);

/* A step of a transaction that the store keeps open (Interactive). */
typedef enum message_step {
        STEP_NONE, STEP_RUN, STEP_BEGIN, STEP_COMMIT, STEP_ROLLBACK, STEP_ONCE, STEP_TRIAL
} message_step;
typedef enum message_lock { STEP_AS_IT_IS, STEP_OFFERS_LOCK, STEP_CATCHES_UP } message_lock; /* Interactive.WriteLock */

typedef struct message_interactive {
        message_step step;         /* STEP_NONE: the query isn't part of such a transaction */
        rq_uuid id;
        uint64_t step_budget;
        uint64_t clock_start_us;   /* 0: this machine's clock is right */
        message_lock lock;
        uint32_t feature_level;
        uint64_t cluster_time_us;
        bool is_concurrent;
        uint8_t floor_count;
        id_floor floors[ID_FLOORS_MAX];
} message_interactive;

typedef enum message_branch_step { BRANCH_READ, BRANCH_WRITE, BRANCH_MAKE, BRANCH_END } message_branch_step;

/* Request.Wait of store.proto. */
typedef enum message_wait {
        WAIT_COMMITTED = 0, WAIT_VISIBLE = 1, WAIT_READINESS = 2, WAIT_EVERY_DATABASE = 3, WAIT_SYNC = 4
} message_wait;

typedef struct message_query {     /* the Request of READ and QUERY */
        rq_bytes statements;
        request_scope scope;
        bool request_mode;
        message_render render;
        uint64_t db_timeout_us, min_index, credit_bytes, timeout_us, max_rows, max_bytes;
        uint64_t freshness_us;     /* READ only; 0: none */
        bool freshness_strict;
        message_wait wait;         /* READ only */
        bool reads_only, hides_answers; /* its Principal, with user and rights */
        rq_bytes user, rights;
        rq_bytes export;           /* from message_put_export(); empty: it is no export. Of STEP_TRIAL: its entry */
        message_interactive interactive;
        uint64_t database;
        bool as_query, in_read_transaction;
        bool of_catalog;           /* it reads the catalog; export is its CatalogQuery */
        bool for_0_3;              /* the store is of version 0.3 or earlier */
        uint64_t as_of_index, as_of_us; /* both 0: it reads the database as it is */
        bool as_of_is_complete;         /* no earlier state will do, */
        uint64_t as_of_tolerance_us;    /* except one that lacks only changes this shortly before as_of_us */
        rq_bytes branch;           /* its id; empty: none. It has interactive's clock_start_us */
        unsigned branch_step;
        uint64_t branch_step_budget;
        rq_bytes session;          /* as above */
} message_query;

/* Appends an encoded Export. content: a Backup, Rows, Pages or ForeignKeys. Errors: RQ_ENOMEM. */
rq_err message_put_export(rq_buf *out, Rq__Export__ContentCase what, const ProtobufCMessage *content);

/* Appends the SqlEntry that message_send_propose() would send. Errors: RQ_ENOMEM. */
rq_err message_put_entry(rq_buf *out, const message_entry *entry);

/* Appends the key of a write (SqlEntry.idempotency). Errors: RQ_ENOMEM. */
rq_err message_put_key(rq_buf *out, const message_key *key);

/* level: the number of a ReadLevel. Errors: as ipc_link_reserve(). RQ_ETOOBIG also comes above what
 * a record of the log holds. That is so for reads, too, since the receiver would refuse them. */
rq_err message_send_propose(ipc_link *link, const message_entry *entry);
/* Of the entry, only the origin, the timeout and the rights count. more: a CatalogChange without its origin. */
rq_err message_send_catalog_change(ipc_link *link, const message_entry *entry);
rq_err message_send_chunk(ipc_link *link, const message_chunk *chunk);
rq_err message_send_read(ipc_link *link, uint64_t request_id, unsigned level, const message_query *query);
rq_err message_send_query(ipc_link *link, uint64_t request_id, const message_query *query);
rq_err message_send_credit(ipc_link *link, uint64_t request_id, uint64_t bytes);

#endif
