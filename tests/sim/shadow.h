/* The checkers' own account of each node's log and hard state: what it holds in memory, and what is on its disk. It
 * follows the driver's plans and the log writer's batches, and is read from the disk whenever the directory is opened.
 * */
#ifndef RQ_SIM_SHADOW_H
#define RQ_SIM_SHADOW_H

#include "core/driver.h"
#include "io/log_writer.h"

typedef struct world world;
typedef struct sim_node sim_node;

enum { SHADOW_FILLER = UINT8_MAX }; /* the kind of an entry that stands for an index that a jump has skipped */

typedef struct shadow_entry {
        raft_term term;
        uint64_t chain;   /* hash of this entry and all before it */
        uint64_t request; /* 0: none */
        uint64_t clock_us;
        uint32_t level;   /* the feature level that a store needs for it */
        uint8_t kind;
} shadow_entry;

/* Handed to the log writer, and not durable yet. */
typedef struct shadow_write {
        uint64_t sequence;
        bool hard;
        raft_term term;
        raft_id vote;
        raft_index first, last;
} shadow_write;

/* Whether the checkers follow the node now. */
bool shadow_watches(const sim_node *n);

void shadow_on_open(world *w, sim_node *n);
void shadow_on_plan(world *w, sim_node *n, const driver_plan *plan); /* also checks the state after the Raft step */
void shadow_on_submit(sim_node *n, const log_write *write, uint64_t sequence);
void shadow_on_durable(world *w, sim_node *n, uint64_t sequence);

/* The node's disk is gone or outdated. What it had acknowledged still counts for the entries of that time. */
void shadow_retire(world *w, sim_node *n);

raft_index node_shadow_last(const sim_node *n);
const shadow_entry *node_shadow(const sim_node *n, raft_index index); /* NULL: not held */
uint64_t node_chain(const sim_node *n, raft_index index);             /* 0: not held */
raft_index node_holds(const world *w, const sim_node *n);             /* of the committed log, on its disk */

#endif
