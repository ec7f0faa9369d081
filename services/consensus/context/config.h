/* The part of the configuration that rq-consensus uses. */
#ifndef RQ_CONSENSUS_CONFIG_H
#define RQ_CONSENSUS_CONFIG_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "config/config.h"
#include "record.h"
#include "tls/tls.h"

typedef struct consensus_config {
        const char *node_id;       /* borrowed from the rq_config, like all text here */
        bool node_id_given;        /* by the operator, not the default */
        const char *raft_addr;     /* advertised */
        const char *raft_listen_addr;
        const char *api_addr;      /* likewise */
        uint32_t bootstrap_expect; /* 0 or 1: an empty folder founds a cluster of this node alone */
        record_keys keys;          /* -fk, for a cluster that this node bootstraps */
        const char *join;          /* addresses, separated by commas; "" */
        bool offline;              /* a temporary node of rqd restore: it opens no port */
        bool discovers;            /* -disco-mode: rq-discovery tells the addresses */
        bool joins;                /* an empty folder asks to become a member of the cluster there */
        uint32_t join_attempts;
        uint64_t join_interval_us;
        bool stays_learner;        /* -raft-non-voter */
        uint64_t contact_interval_us; /* -raft-contact-interval, which counts only while the node is a read replica */
        uint32_t priority;         /* -raft-priority */
        bool witness;              /* -witness, and on such a node: ... */
        bool witness_stops;        /* ... -witness-full stop */
        uint64_t witness_bytes;    /* ... -witness-log-size */
        const char *auth_file, *join_as; /* ... it has no gateway that reads them */
        bool leaves;               /* leaves the cluster when stopping */
        bool users;                /* -auth: a node that joins must show a user that may do so */
        bool joins_as_user;        /* -join-as, with -auth: the gateway tells the credentials to show */
        uint64_t reap_voter_us, reap_learner_us; /* members that were silent for so long are removed; 0: never */
        uint64_t forming_timeout_us;
        uint64_t heartbeat_us, election_us, lease_us, lease_min_us, disk_stall_us; /* see raft/raft.h */
        uint64_t log_kept_bytes;   /* how much of the log is kept for members that are away */
        uint64_t log_held_bytes;   /* and for members that are getting a snapshot */
        uint64_t segment_bytes;    /* of a new segment */
        uint64_t history_us;       /* -history-time */
        bool backs_up;             /* -auto-backup: rq-backup may want the log */
        bool step_down;            /* hand leadership over before stopping */
        bool tls;                  /* TLS between nodes */
        bool tls_transition;       /* see peer/peer_transport.h */
        rq_tls_options tls_options;
} consensus_config;

/* The TLS between nodes that the configuration asks for; *ret_tls NULL: none. Errors: RQ_ECONFIG
 * (problem says why), RQ_ENOMEM. */
rq_err consensus_config_tls(const consensus_config *c, rq_tls **ret_tls, rq_buf *problem);

/* Errors: RQ_ECONFIG (logged). */
rq_err consensus_config_read(const rq_config *config, consensus_config *ret_config);

#endif
