/* The addresses that the proxy knows, each with its connections and its health probe. A node gets requests only after a
 * probe has shown that it belongs to the cluster. Loop thread only. */
#ifndef RQ_PROXY_NODES_H
#define RQ_PROXY_NODES_H

#include "cluster/fetch.h"
#include "core/lineage.h"
#include "core/roster.h"

enum { NODE_NAME_BYTES = 256, NODE_PROBLEM_BYTES = 384 };

typedef struct nodes nodes;

/* Other files only read it, except that they use the pool and count requests. */
typedef struct node {
        nodes *all;
        int slot;
        node_url url;
        bool is_listed;               /* in -nodes; otherwise discovered */
        bool is_retired;              /* freed when its last request has ended */
        char name[NODE_NAME_BYTES];   /* the member's id; "": not known */
        char problem[NODE_PROBLEM_BYTES]; /* why it is not healthy */
        upstream_pool pool;
        uint64_t requests, used_us;   /* used_us: when it got the last one */
        bool is_replica;
        bool tells_role;              /* it runs version 0.7 or later, and knows /readyz?local and /nodes?noprobe */
        bool reads_locally;           /* by its -read-level */
        uint64_t leader_key;          /* a hash of its leader's id; 0: it knows none */
        bool has_deadlines;           /* all members support deadlines and fences */
        bool has_all_codes;           /* it runs version 0.5 or later */
        uint64_t clock_offset_us;     /* cluster time minus monotonic time */
        uint64_t damaged_database, damaged_until_us; /* new requests for that key prefer other nodes until then */
        uint64_t users_stamp, drops_stamp; /* X-Rq-Users, X-Rq-Drops; 0: absent */

        resolved addresses;
        size_t address_index;
        resolver *resolver;
        uint64_t resolved_us;
        uint64_t useful_us;           /* when the address was chosen, or any node was last healthy */
        bool is_literal;

        fetch probe;
        rq_timer timer;
        enum probe_step { PROBE_IDLE, PROBE_READINESS, PROBE_IDENTITY, PROBE_SERVICES } step;
        uint64_t probe_started_us;
        bool is_overdue;
        bool is_probed_locally;       /* by /readyz?local */
        bool lacks_only_leader;       /* by the last readiness check */
        bool leads;                   /* by the last readiness check */
        bool was_probed;              /* at all of its addresses */
        bool has_vote;                /* since it last failed to respond */
        bool is_anonymous;            /* an older version whose status the proxy may not read */
        lineage_vote vote;
} node;

struct nodes {
        rq_loop *loop;
        const proxy_config *config;
        transport_tls tls;            /* zeroed for plain HTTP */
        size_t connections_max;       /* to one node, for one database */
        roster roster;
        lineage lineage;
        node *at[ROSTER_SLOTS];
        char leader_name[NODE_NAME_BYTES]; /* for older versions, whose probes don't say who leads */
        uint64_t changes;             /* of any node's state */
        uint64_t revised_us;          /* when credentials or databases may last have been lost; 0: never */
        uint64_t ready_clock_offset_us; /* of the last node that was ready; 0: none */
        uint64_t hurry_until_us;
        uint64_t waiting_until_us;    /* nodes_hurry() */
        uint64_t unhealthy_us;        /* when a node last stopped being healthy */
        bool is_at_site;              /* site.h */
        void (*on_probed)(void *arg); /* after each result */
        void *arg;
        void (*on_verified)(void *arg, rq_bytes lines); /* gets the header lines of a member's probe */
        void *verified_arg;
        uint8_t scratch[UPSTREAM_READ_BYTES];
};

/* Adds the listed nodes. tls: for HTTPS nodes; borrowed. Errors: those of transport_tls_init(). */
rq_err nodes_new(rq_loop *loop, const proxy_config *config, rq_tls *tls, size_t connections_max, nodes **ret_nodes);
/* No request may be in progress. Accepts NULL, returns NULL. */
nodes *nodes_free(nodes *all);

/* Adds a discovered node. Errors: RQ_EFULL, RQ_ENOMEM. */
rq_err nodes_add(nodes *all, const node_url *url, const char *name, bool is_replica);
/* For a discovered node that is no member any more. */
void node_retire(node *n);

/* A request has met a failure: probes the node without waiting for the interval. */
void node_suspect(node *n);

/* A request is kept waiting: for a moment, probes even the nodes that site.h saves probes on. */
void nodes_hurry(nodes *all);

static inline const roster_node *node_health(const node *n) { return &n->all->roster.nodes[n->slot]; }

/* Whether all nodes are rejected, which waiting does not change. */
bool nodes_are_rejected(const nodes *all);

/* The node whose problem best explains why none is usable; NULL: none has a problem. */
const node *nodes_worst(const nodes *all);

#endif
