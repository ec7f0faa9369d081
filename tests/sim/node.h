/* One machine, and the process of rq-consensus on it. The process is production's consensus_new(), with all of its
 * parts and its loop iteration. What it asks of the kernel and of other services goes to ports/. */
#ifndef RQ_SIM_NODE_H
#define RQ_SIM_NODE_H

#include <stdio.h>

#include "disk.h"
#include "gateway/process.h"
#include "gateway/store_requests.h"
#include "service.h"
#include "shadow.h"
#include "sites.h"
#include "store.h"

typedef struct world world;

enum { NODE_ADDRESS_BYTES = 16 };

typedef struct sim_node {
        /* The machine. */
        unsigned number;
        char name[2], address[NODE_ADDRESS_BYTES], join[8 * NODE_ADDRESS_BYTES];
        disk *disk;
        store store;
        uint64_t clock_base_us, clock_ppm;
        int64_t wall_offset_us;
        uplink uplink;
        bool unplugged;              /* after a power cut, it doesn't even refuse connections */
        bool broken;                 /* its disk can't be used again */
        bool rotten;                 /* a bit of its disk has changed by itself */

        /* What the operator has set for the next start. */
        bool held;                   /* it doesn't start */
        unsigned starts_left;        /* then it is held; 0: no limit */
        bool witness;                /* it has no store, and no clients */
        bool bootstraps, replica;
        uint32_t installed_level;

        /* The process. A pointer is NULL while the process has no such object. */
        bool up, stopping;
        bool exits;                  /* it has asked to end */
        bool dying;                  /* it was killed in this callback, and has no more effects */
        uint32_t effects_left;       /* until it is killed; UINT32_MAX: it isn't */
        struct { raft_id to; uint64_t at_us; unsigned count; } empty_appends; /* in a row, at one instant */
        uint32_t level;              /* the feature level of its build */
        uint64_t incarnation;        /* counts starts and ends */
        uint64_t paused_until_us, up_since_us, disturbed_us;
        uint32_t gateway;            /* counts the gateway's connections */
        consensus *consensus;
        driver *driver;
        rq_loop *loop;
        log_writer *writer;
        struct peer_listener *listener;
        ipc_listener *services;
        ipc_connector *connector;

        /* Gateway mode. */
        gateway_process process;
        channel channels[CHANNEL_KINDS];
        store_requests requests;

        /* What the checkers know (shadow.h). */
        raft_id id;                  /* 0: its directory was never in a cluster */
        rq_uuid disk_uuid, database_id;
        bool outside;                /* an old copy, or left behind: not watched until it has another identity */
        bool recovering;             /* its next start sets the term anew */
        raft_index shadow_base;      /* the entry before the first one of shadow */
        uint64_t shadow_base_chain;
        rq_buf shadow;               /* shadow_entry */
        rq_buf writes;               /* shadow_write */
        raft_index durable;          /* entries up to it are on the disk */
        raft_term durable_term;      /* hard state on the disk */
        raft_id durable_vote;
        raft_index seen_commit;
        raft_role seen_role;
        raft_term seen_term;
        struct {                     /* by this driver: check_links.c */
                raft_index commit, append_last;
                raft_term append_term;
                uint64_t at_us, sent_us; /* sent_us: its own last heartbeat */
        } heard;
        bool rebasing;               /* the log was being reset to begin after ... */
        raft_index rebase_index;
        raft_term rebase_term;
} sim_node;

/* A machine with an empty disk, off. */
sim_node *node_new(world *w, unsigned number);
sim_node *node_free(sim_node *n); /* its process has ended */

void node_start(world *w, sim_node *n);
void node_start_later(world *w, sim_node *n, uint64_t after_us);
void node_stop(world *w, sim_node *n); /* SIGTERM; it then starts again */
typedef enum node_death { NODE_KILLED, NODE_POWER_CUT } node_death;
void node_die(world *w, sim_node *n, node_death how);

/* Every call into the process is between these two. The process may have ended when node_leave() returns. */
void node_enter(world *w, sim_node *n);
void node_leave(world *w, sim_node *n);
sim_node *node_current(void); /* the one that was entered; NULL: none */

/* Counts an effect that others could see. False: the process was killed before it. */
bool node_effect(sim_node *n);

uint64_t node_now_us(const world *w, const sim_node *n);
uint64_t node_wall_us(const world *w, const sim_node *n);

/* Only while it is up. */
static inline const parts *node_parts(const sim_node *n) { return consensus_parts(n->consensus); }
bool node_runs(const sim_node *n);       /* it is up and in a cluster, and its storage hasn't failed */
bool node_is_refuted(const sim_node *n); /* it knows that its database differs */

void node_describe(const world *w, const sim_node *n, FILE *out); /* one line, for the report of a failure */
member node_member(const sim_node *n); /* as a learner */

#endif
