/* What goes wrong, when, and how it ends. Each seed has its own mixture: some
 * faults often, some never. */
#ifndef RQ_SIM_FAULTS_H
#define RQ_SIM_FAULTS_H

#include "events.h"
#include "node.h"

typedef struct world world;
typedef struct sim_node sim_node;

typedef enum fault {
        FAULT_KILL, FAULT_KILL_IN_TURN, FAULT_POWER_CUT, FAULT_POWER_CUT_ALL, FAULT_STOP, FAULT_PAUSE,
        FAULT_CUT_ONE_WAY, FAULT_ISOLATE, FAULT_SPLIT, FAULT_BRIDGE, FAULT_BREAK_LINK, FAULT_SLOW_NODE,
        FAULT_DISK_STALL, FAULT_SYNC_FAILS, FAULT_WRITE_FAILS, FAULT_DISK_FULL, FAULT_ROT, FAULT_WIPE,
        FAULT_STORE_KILL, FAULT_GATEWAY_GONE, FAULT_CLOCK_JUMP, FAULT_TRANSFER, FAULT_CONFIGURE,
        FAULT_STORE_WIPE, FAULT_COMPARE,
        FAULT_COUNT,
} fault;

typedef struct faults {
        uint32_t weights[FAULT_COUNT];
        uint64_t every_us;       /* about */
        uint64_t down_us;        /* how long a node is down, at most */
        unsigned broken;         /* nodes whose disk is lost for good */
        uint64_t stall_until_us[8]; /* of a node's disk */
        uint64_t healed_us;
        bool quiet;              /* clients have stopped */
        uint64_t count[FAULT_COUNT];
} faults;

void faults_choose(world *w);    /* the mixture, by mode and seed */
void faults_start(world *w);
void faults_on_fault(world *w);
void faults_on_heal_cut(world *w, const event *e);
void faults_on_heal_disk(world *w, const event *e);
/* Everything that can be repaired is, from now on. */
void faults_heal(world *w);
/* The node dies, and starts again after a while. */
void faults_die(world *w, sim_node *n, node_death how);
void faults_kill_store(world *w, sim_node *n);   /* likewise */
void faults_kill_gateway(world *w, sim_node *n); /* likewise, in gateway mode */
void faults_isolate(world *w, const sim_node *n);
uint64_t faults_downtime_us(world *w);
sim_node *faults_leader(const world *w);         /* NULL: none */
sim_node *faults_victim(world *w);               /* the leader, or any node */
void faults_transfer(world *w, sim_node *n, raft_id to); /* of leadership; 0: to any voter */
/* Breaks no node more than the rest can bear. */
bool faults_may_break(const world *w);
void faults_broke(world *w, sim_node *n);
/* Its disk is lost for good; nothing if the others can't bear that. */
void faults_wipe(world *w, sim_node *n);
/* No store has lost its database, or waits for another node's: one that is lost now may have been the only one. */
bool faults_stores_are_whole(const world *w);
/* Whether a leader may already have compared its rows for a snapshot. It would not notice later damage. */
bool faults_snapshot_is_due(const world *w);
/* Where stores get stuck, the rule of steering.c holds: a leader removes others while its own store has a database, and
 * never itself. */
bool faults_may_configure(const world *w, const sim_node *leader, const struct membership *target);
/* A node has learned that its database differs. If it leads, another one needs a database just now. */
void faults_on_refuted(world *w, const sim_node *n);

#endif
