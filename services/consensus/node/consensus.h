/* The object that all parts of the service share: who this node is, its present state, the core and the connections.
 * State of a single part is a struct in that part's source, behind a pointer here. */
#ifndef RQ_CONSENSUS_CONSENSUS_H
#define RQ_CONSENSUS_CONSENSUS_H

#include "arena.h"
#include "core/driver.h"
#include "core/membership.h"
#include "io/identity.h"
#include "io/log_io.h"
#include "ipc/ipc_endpoint.h"
#include "log/log.h"
#include "node/config.h"
#include "node/gateways.h"
#include "node/stages.h"
#include "peer/peers.h"

typedef struct consensus_options {
        rq_loop *loop;
        const log_io *io;
        int dir_fd, run_dir_fd;
        const char *dir_path;
        rq_uuid incarnation;
        consensus_config config;
        void (*on_stopped)(void *arg);  /* after consensus_stop() */
        /* The disk has failed and all requests were answered, or the folder could not be opened
         * again. The service must start anew. May be NULL. */
        void (*on_failed)(void *arg);
        void (*on_misconfigured)(void *arg); /* the service must exit, and a restart can't help. May be NULL */
        const char *(*next_refusal)(void *arg); /* why the next start would be refused; "": it wouldn't. May be NULL */
        void *arg;
} consensus_options;

/* Requests since the start, for status. */
typedef struct requests_counts {
        uint64_t proposals, reads, refused; /* of gateways */
        uint64_t forwarded_in;              /* proposals that other nodes have forwarded to this one */
} requests_counts;

typedef struct consensus {
        consensus_options o;
        rq_task turn;               /* see consensus_wake() */
        driver *driver;             /* the core; folder_reopen() makes another one */
        peers *peers;               /* the other nodes */
        gateways *gateways;
        ipc_connector *store;       /* NULL: in no cluster yet */
        rq_tls *tls;                /* between nodes; NULL: none */
        rq_arena *arena;            /* for a message that is being read */

        /* The identity of this node. */
        identity identity;
        rq_uuid cluster_id;         /* by which members know each other; it is the database id, until a recovery */
        raft_id raft_id;

        /* Its present state. */
        bool unformed;              /* in no cluster yet: the log isn't written, and the driver never does anything */
        bool not_a_voter;           /* the hard state says so */
        bool removed;               /* a member has said that this node isn't a member any more */
        bool left_behind;           /* the cluster was recovered without this node; then it counts as removed, too */
        raft_index ahead_index;     /* the log's end when late_node.h raised its alarm; 0: it didn't */
        uint64_t votes_deferred_us; /* when late_node.h first deferred a vote; 0: it didn't */
        bool stopping;
        bool storage_failed;        /* nothing is acknowledged any more, until the service has started anew: */
        bool log_failed;            /* since the disk of the log has failed */
        bool state_dirty;           /* gateways are to be told of a new state */
        requests_counts counts;
        rq_log_limit misfit_limit;  /* for lines about a store that doesn't fit the log */

        /* The last words of its store. */
        stream_fetch last_fetch;    /* valid as long as the store's link stands; from 0: it has said nothing */
        bool store_out;             /* it serves nothing but applies the log, since it has diverged again */
        /* A majority has another database: nothing is served from this one, and no node gets a copy
         * of it. */
        bool store_refuted;
        bool snapshots_held;        /* no snapshot is begun: the database is being verified, or is disputed */
        bool snapshots_unverified;  /* no independent database has confirmed this one, although one exists */
        uint32_t origin;            /* node/origin.h */
        bool store_damaged;         /* it cannot use a named database; it serves the others until a snapshot comes */
        bool store_blocked;         /* it cannot copy or open one yet; its snapshots and backups wait for that */
        bool store_full;            /* it can't apply entries for lack of space */

        /* The parts, each with a state of its own: the service's own files, ... */
        struct service *service;
        struct folder *folder;
        struct storage *storage;
        struct told *told;          /* node_state.h */
        struct members *members;
        struct feed *feed;
        struct handover *handover;
        struct probes *probes;
        struct shipping *shipping;
        struct purge *purge;
        /* ... membership/, ... */
        struct forming *forming;    /* NULL: forming is over */
        struct joining *joining;    /* NULL: this node looks for nobody */
        struct admission *admission;
        struct old_copies *copies;
        struct twins *twins;
        struct former_address *former;
        struct left_behind *behind;
        struct steering *steering;
        struct removals *removals;
        struct apart *apart;
        /* ... compare/, ... */
        struct divergence *divergence;
        struct digests *digests;
        struct comparison *comparison;
        struct source_check *source_check;
        struct copy_check *copy_check;
        struct stuck *stuck;
        /* ... snapshot/, ... */
        struct snapshot_sends *sends;
        struct snapshot_receipt *receipt;
        struct positions *positions;
        /* ... and node/. */
        struct leader_record *leader;
        stages stages;
        struct clocks *clocks;
        struct backups *backups;
        struct member_alarms *alarms;
        struct disk_pace *pace;
        struct log_release *release;
        struct safety *safety;
        struct horizon *horizon;
        struct full_databases *full_databases;
} consensus;

/* To be called when something has come in. All of it is worked through at the end of the loop's turn. */
void consensus_wake(consensus *c);

/* Acknowledges nothing more. The next turn answers the requests that wait, and starts the service
 * anew. The caller logs why. */
void consensus_start_anew(consensus *c);

/* How far the log is certainly committed, and can certainly be found again. */
uint64_t consensus_commit_hint(const consensus *c);

/* NULL: not a member. Borrowed until the next turn. */
const member *members_find(const consensus *c, raft_id id);

#endif
