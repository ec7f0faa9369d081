/* What the probes have shown about each node, and which node gets a request. Times are monotonic. */
#ifndef RQ_PROXY_ROSTER_H
#define RQ_PROXY_ROSTER_H

#include <stdbool.h>
#include <stdint.h>

/* Names a node for the life of the process; never reused. */
typedef uint32_t node_id;
enum { NODE_ANY = 0 };

enum { ROSTER_SLOTS = 64 };
typedef uint64_t slot_set; /* one bit for each slot */

/* Only healthy, draining and unready nodes are known to belong to the cluster. */
typedef enum node_state {
        NODE_UNVERIFIED, /* not probed yet, or in no cluster yet */
        NODE_HEALTHY,
        NODE_DRAINING,
        NODE_UNREADY,    /* responds, but has no leader or no database */
        NODE_SILENT,     /* did not respond in time */
        NODE_DOWN,       /* cannot be connected to */
        NODE_REJECTED,   /* of another cluster, with a wrong certificate, or removed */
        NODE_STANDBY,    /* a discovered read replica, which is not probed while other nodes serve */
} node_state;

typedef struct roster_node {
        node_id id;         /* NODE_ANY: the slot is free */
        node_state state;
        bool leads;
        bool is_near;       /* at the proxy's own site. The prober sets this, and the next */
        bool serves_reads;  /* at level none: it is healthy, or lacks only a leader */
        bool is_in_grace;   /* it has only just fallen silent, so its state is not lost yet. The prober sets this */
        uint64_t since_us;  /* start of the first probe in the current series of successes or failures */
        uint64_t probed_us; /* start of the last probe that has a result */
        uint64_t superseded_us; /* when another node first passed a probe during these failures; 0: none has */
} roster_node;

/* Zero-initialize. */
typedef struct roster {
        roster_node nodes[ROSTER_SLOTS];
        unsigned slot_count; /* no slot from here on was ever used */
        node_id last_id;
        node_id current;     /* gets the requests while no healthy node leads */
} roster;

const char *node_state_name(node_state state);
/* Whether the last probe has shown that the node responds, and belongs to the cluster. */
bool node_state_is_usable(node_state state);

/* Returns the slot of a new node, or -1 if there is none. */
int roster_add(roster *r);
void roster_remove(roster *r, int slot);
/* -1: the node was removed. */
int roster_slot(const roster *r, node_id id);

/* Records the result of the probe that started at probed_us. */
void roster_report(roster *r, int slot, node_state state, bool leads, uint64_t probed_us, uint64_t now_us);

/* Whether the node fails its probes, and another one has passed a probe since then. Requests that can be retried
 * leave such a node. */
bool roster_is_superseded(const roster *r, int slot);

/* Whether the state on this node counts as lost. This takes more evidence, because an election makes all nodes unready
 * for a moment, and they do not recover at the same instant. */
bool roster_is_lost(const roster *r, int slot);

slot_set roster_all(const roster *r);
/* The nodes that may get requests now, or as soon as they pass a probe. */
slot_set roster_candidates(const roster *r);
/* The nodes that may get requests. */
slot_set roster_usable(const roster *r);
unsigned roster_healthy_count(const roster *r);

enum { ROSTER_WAIT = -1, ROSTER_LOST = -2 };

/* Returns the slot for an attempt, ROSTER_WAIT, or ROSTER_LOST if `pinned` and that node is lost. The order is:
 * `preferred`, the leader, the current node, any healthy node. If no node is healthy, one that responds is used,
 * because status and reads at level none need no leader. */
int roster_choose(roster *r, node_id preferred, bool pinned, slot_set excluded);

/* The first near node that serves reads, or ROSTER_WAIT. */
int roster_choose_near(const roster *r, slot_set excluded);

/* Whether any request can be served. */
static inline bool roster_is_ready(const roster *r) {
        return roster_healthy_count(r) > 0 || roster_choose_near(r, 0) >= 0;
}

#endif
