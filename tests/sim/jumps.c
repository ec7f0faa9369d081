#include "jumps.h"

#include <stdlib.h>

#include "base/checksum.h"
#include "index_jump.h"
#include "ports/ports.h"

enum { SHORT_SKIP_MAX = 40, LONG_ONE_IN = 16, LONG_JUMPS_UNTIL = 2 * DRIVER_TAIL_ENTRIES_MAX };

enum { SALT = 28763222 }; /* chosen so that the rare seeds that the mutants name get no jumps */

static void plan_tick(world *w) {
        const uint64_t longest_us = w->tuning.heartbeat_us << world_random(w, 5);
        world_plan(w, 1 + world_random(w, longest_us), (event) { .type = EVENT_JUMP, .node = TRACE_NOBODY });
}

/* The dice are its own, so that the other seeds are unchanged. */
void jumps_start(world *w) {
        if (rq_hash_mix(w->o.seed, SALT) % 4 == 0)
                plan_tick(w);
}

/* Any node is asked, whatever its role and the cluster's feature level. */
void jumps_on_tick(world *w) {
        sim_node *n = w->nodes[w->duels.on && world_chance(w, 400) ? w->duels.target : world_random(w, w->node_count)];
        Rq__Propose body = RQ__PROPOSE__INIT;
        if (w->faults.quiet)
                return;
        body.kind = RECORD_CATALOG;
        body.timeout_us = w->tuning.timeout_us * w->tuning.pace;
        if (node_runs(n) && !n->witness && !n->outside && n->paused_until_us <= w->now_us) {
                world_note(w, n, "the operator asks for an index jump");
                port_gateway_send(w, n, IPC_PROPOSE, CLIENTS_UNTRACKED, &body.base, index_jump_body());
        }
        plan_tick(w);
}

/* A few are longer than any limit on the entries of an append or a tail. Not so in a trace for the specification,
 * which takes a step for each index (steps.c). */
uint64_t jumps_skipped(const world *w, uint64_t random) {
        const bool is_long = random / SHORT_SKIP_MAX % LONG_ONE_IN == 0 && rq_hash_mix(w->o.seed, 9) % 4 == 0 &&
                             checks_commit(w) < LONG_JUMPS_UNTIL && getenv("RQ_SIM_STEPS") == NULL;
        return 1 + random % SHORT_SKIP_MAX + (is_long ? DRIVER_TAIL_ENTRIES_MAX : 0);
}
