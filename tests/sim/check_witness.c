/* A witness keeps what a full voter lacks, or says that it doesn't, and it vouches for nothing that it could have been
 * given. That it passes leadership on is part of progress: it takes no write. */
#include "world.h"

/* Up to where both full founders have the log. UINT64_MAX if who they are may change. */
static raft_index full_voters_hold(const world *w) {
        raft_index all = UINT64_MAX;
        if (w->faults.weights[FAULT_CONFIGURE] > 0 || w->o.mode == WORLD_DUEL || w->o.mode == WORLD_LIFE)
                return all;
        for (unsigned i = 0; i < w->founder_count; i++) {
                const sim_node *n = w->nodes[i];
                /* Of one that is down or takes a snapshot, more may be on the disk than is known. */
                if (!n->witness && !n->broken && !n->rotten && !n->rebasing && node_holds(w, n) < all)
                        all = node_holds(w, n);
        }
        return all;
}

void check_witness_state(world *w, const sim_node *n) {
        const raft *r = driver_raft(n->driver);
        if (n->witness && raft_role_of(r) == RAFT_LEADER && n->seen_role != RAFT_LEADER)
                w->checks.witness_terms++;
}

void check_witness_drops(world *w, const sim_node *n, raft_index last, bool says_full) {
        if (!says_full && last > full_voters_hold(w))
                world_fail(w, "witness", "node %u drops entry %lu, which a full voter lacks, and isn't full", n->number,
                           (unsigned long) last);
}

void check_position_offered(world *w, const sim_node *leader, raft_index index) {
        if (index > raft_trail_of(driver_raft(leader->driver))->base_index && index > full_voters_hold(w))
                world_fail(w, "witness", "node %u offers the position %lu, though it has entries before it that a full "
                           "voter lacks", leader->number, (unsigned long) index);
}
