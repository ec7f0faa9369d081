/* What every part may use: the node's identity and lifecycle, the Raft driver, and the connections. It leads to no
 * part: a part gets those that it needs from its row in node/parts.h. */
#ifndef RQ_CONSENSUS_CONTEXT_H
#define RQ_CONSENSUS_CONTEXT_H

#include "arena.h"
#include "context/config.h"
#include "context/gateways.h"
#include "context/lifecycle.h"
#include "core/driver.h"
#include "core/membership.h"
#include "core/repair_report.h"
#include "io/identity.h"
#include "io/log_io.h"
#include "ipc/ipc_endpoint.h"
#include "log/log.h"
#include "peer/peers.h"

typedef struct consensus_options {
        rq_loop *loop;
        const log_io *io;
        int dir_fd, run_dir_fd;
        const char *dir_path;
        rq_uuid incarnation;
        consensus_config config;
        void (*on_stopped)(void *arg);  /* after consensus_stop() */
        /* The disk has failed and all requests were answered, or the directory could not be
         * reopened. The service must restart. May be NULL. */
        void (*on_failed)(void *arg);
        void (*on_misconfigured)(void *arg); /* the service must exit, and a restart can't help. May be NULL */
        const char *(*next_refusal)(void *arg); /* why the next start would be refused; "": it wouldn't. May be NULL */
        void *arg;
} consensus_options;

/* The link to this node's store, and what is known of its databases. */
typedef struct node_store {
        ipc_handlers handlers;
        ipc_connector *connector;  /* NULL: in no cluster yet, or a witness */
        stream_fetch last_fetch;   /* on the current link; from 0: there was none */
        rq_log_limit misfit_limit; /* for lines about a store that doesn't match the log */
        uint32_t origin;           /* context/origin.h */
        repair_report report;      /* context/own_report.h */
        bool out;                  /* it has diverged again: it applies the log, but serves nothing */
        bool refuted;              /* a majority has another database: this one is neither served nor copied */
        bool damaged;              /* only a snapshot can repair a database; the others are served until then */
        bool blocked;              /* it cannot copy or open one yet; its snapshots and backups wait for that */
        bool full;                 /* it cannot apply entries for lack of space */
} node_store;

/* Lets a part replace the log's files. close() responds to all waiting requests, and frees the driver. */
typedef struct node_reopener {
        void (*close)(void *arg, const char *why);
        void (*open)(void *arg);
        void *arg;
} node_reopener;

typedef struct node_context {
        consensus_options o;
        lifecycle lifecycle;
        identity identity;
        rq_uuid cluster_id; /* the database ID, until a recovery */
        raft_id raft_id;
        bool not_a_voter;   /* according to the hard state */

        driver *driver;     /* replaced when the directory is reopened, and NULL while it is closed */
        node_reopener reopener;
        peers *peers;
        rq_tls *tls;        /* between nodes; NULL: none */
        node_store store;
        gateways *gateways;
        rq_arena *arena;    /* for the message that is being decoded */

        rq_task iteration;  /* see node_wake() */
        bool state_dirty;   /* gateways get a NODE_STATE in this or the next iteration */
} node_context;

/* Requests a loop iteration, which runs once all ready input is handled. */
void node_wake(node_context *node);

/* Acknowledges nothing more. The next iteration responds to waiting requests, and the service restarts. The caller
 * logs why. Not while node_is_restarting(). */
void node_restart(node_context *node);

/* driver_propose() for the database with this number. proposal->kind is that of the inner record. Errors: also
 * RQ_EINVAL (no named database takes that kind). */
rq_err node_propose(node_context *node, uint64_t database, const driver_proposal *proposal, rq_bytes body);

/* NULL: not a member. Borrowed until the next iteration, like the name, which is "?" then. */
const member *node_find_member(const node_context *node, raft_id id);
const char *node_member_name(const node_context *node, raft_id id);

static inline const raft *node_raft(const node_context *node) { return driver_raft(node->driver); }
static inline raft_term node_term(const node_context *node) { return raft_term_of(node_raft(node)); }
static inline raft_id node_leader(const node_context *node) { return raft_leader_of(node_raft(node)); } /* or 0 */
static inline bool node_leads(const node_context *node) { return raft_role_of(node_raft(node)) == RAFT_LEADER; }
/* NULL: none are known yet. */
static inline const membership *node_members(const node_context *node) { return driver_membership(node->driver, NULL); }
/* NULL: the store is not connected. */
static inline ipc_link *node_store_link(const node_context *node) { return ipc_connector_link(node->store.connector); }

/* Whether this is a member without a vote. It may be catching up to become a voter. */
static inline bool node_lacks_vote(const node_context *node, raft_id id) {
        const member *m = node_find_member(node, id);
        return m != NULL && !m->voter && !m->outgoing;
}

static inline bool node_is_unformed(const node_context *node) {
        return node->lifecycle.membership == LIFECYCLE_UNFORMED;
}

static inline bool node_is_member(const node_context *node) { return node->lifecycle.membership == LIFECYCLE_MEMBER; }

static inline bool node_is_left_behind(const node_context *node) {
        return node->lifecycle.membership == LIFECYCLE_LEFT_BEHIND;
}

/* A node that was left behind counts as removed. */
static inline bool node_is_removed(const node_context *node) {
        return node->lifecycle.membership == LIFECYCLE_REMOVED || node_is_left_behind(node);
}

static inline bool node_is_stopping(const node_context *node) {
        return node->lifecycle.process == LIFECYCLE_STOPPING || node->lifecycle.process == LIFECYCLE_ABORTING;
}

static inline bool node_is_restarting(const node_context *node) {
        return node->lifecycle.process == LIFECYCLE_RESTARTING || node->lifecycle.process == LIFECYCLE_ABORTING;
}

/* Whether the node has a log, and is not stopping. Periodic work usually requires this. */
static inline bool node_is_active(const node_context *node) {
        return !node_is_unformed(node) && !node_is_stopping(node);
}

static inline bool node_is_active_member(const node_context *node) {
        return node_is_member(node) && !node_is_stopping(node);
}

static inline bool node_is_replica(const node_context *node) {
        const member *self = node_find_member(node, node->raft_id);
        return self != NULL && self->stays;
}

/* Whether the node has a log that it can still write. */
static inline bool node_has_writable_log(const node_context *node) {
        return !node_is_unformed(node) && !node_is_restarting(node);
}

/* Whether the node may begin a change to its directory. */
static inline bool node_is_running(const node_context *node) {
        return !node_is_unformed(node) && node->lifecycle.process == LIFECYCLE_RUNNING;
}

#endif
