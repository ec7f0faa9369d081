/* Stores apply what is committed, in order, all the same: the running hash of what
 * each has applied is that of the committed log. */
#include "world.h"

/* One that ends a store is left out by all, or by none. */
static bool another_is_beyond(const world *w, const sim_node *n, raft_index index, bool of_members) {
        for (unsigned i = 0; i < w->node_count; i++)
                if (w->nodes[i] != n && checks_is_member(w, w->nodes[i]->id) == of_members &&
                    w->nodes[i]->store.now.applied >= index)
                        return true;
        return false;
}

static uint8_t removed_holders(const world *w, raft_index index) {
        _Static_assert(WORLD_NODES_MAX <= 8, "a bit for each node");
        uint8_t set = 0;
        for (unsigned i = 0; i < w->node_count; i++)
                if (!checks_is_member(w, w->nodes[i]->id) && node_shadow_last(w->nodes[i]) >= index)
                        set |= (uint8_t) (1u << i);
        return set;
}

static void check_fate(world *w, const sim_node *n, raft_index index, committed_entry *entry, bool omitted) {
        const uint8_t fate = omitted ? FATE_LEFT_OUT : FATE_APPLIED;
        const bool differs = entry->fate != FATE_OPEN && entry->fate != fate;
        if (omitted && entry->fate != fate)
                entry->removed = removed_holders(w, index);
        /* Nobody asks a removed node, so it may finish the entry after the members have left it out
         * (docs/internals/repair.md#poison-entries). */
        if (differs && !omitted && (entry->removed >> n->number & 1) != 0) {
                w->checks.spread = true;
                return;
        }
        if (differs && another_is_beyond(w, n, index, true))
                world_fail(w, "obstacles", "node %u %s entry %lu, which another one has %s", n->number,
                           omitted ? "leaves out" : "applies", (unsigned long) index, omitted ? "applied" : "left out");
        /* Whoever had applied it was removed from the cluster, with what it knew. If it comes back, it differs. */
        w->checks.spread |= differs && another_is_beyond(w, n, index, false);
        entry->fate = fate;
}

void check_store_applied(world *w, const sim_node *n, const record_header *header, bool omitted) {
        committed_entry *entry = (committed_entry *) (uintptr_t) checks_committed(w, header->index);
        if (entry == NULL)
                world_fail(w, "apply", "node %u: the store gets entry %lu, which isn't committed", n->number,
                           (unsigned long) header->index);
        else if (entry->chain != n->store.now.digest)
                world_fail(w, "apply", "node %u: the store's digest differs at entry %lu", n->number,
                           (unsigned long) header->index);
        else
                check_fate(w, n, header->index, entry, omitted);
}

/* Once an entry is left out, the leader has nobody replace a database over it, and no node stays stuck at it. */
void check_obstacle_sent(world *w, const sim_node *n, const peer_obstacle *sent) {
        const left_outs *decided = driver_left_out(n->driver);
        const bool stands = sent->word == OBSTACLE_PASSED && raft_role_of(driver_raft(n->driver)) == RAFT_LEADER;
        for (size_t i = 0; i < decided->count && stands; i++)
                if (decided->v[i].index == sent->index)
                        world_fail(w, "obstacles", "leader %u says that entry %lu stands, which its log leaves out",
                                   n->number, (unsigned long) sent->index);
        for (unsigned i = 0; i < n->store.left_out_count && sent->word == OBSTACLE_STUCK; i++)
                if (n->store.left_out[i] == sent->index)
                        world_fail(w, "obstacles", "node %u stays stuck at entry %lu, which its store leaves out",
                                   n->number, (unsigned long) sent->index);
}

/* Reads and results that it had are lost: who waits for them isn't owed an answer. */
void check_store_died(world *w, const sim_node *n) { w->nodes[n->number]->disturbed_us = w->now_us; }

/* Only what is wrong is given up; and nobody gets it who needs a database. */
void check_set_aside(world *w, const sim_node *n) {
        w->checks.set_aside++;
        if (!n->store.now.odd && repairs_corruption(w, &n->store.now) == 0 && !w->checks.spread &&
            !w->checks.has_sole_source)
                world_fail(w, "differing",
                           "node %u sets its database aside, in which every entry has come to what it should",
                           n->number);
}

/* Then the leader has nothing to compare with, and its copy can outvote nobody. */
static bool is_sole_source(const sim_node *n) {
        const membership *m = node_members(node_parts(n)->node);
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id != n->id && !m->members[i].witness &&
                    !snapshot_sends_is_needed(node_parts(n)->snapshot_sends, id))
                        return false;
        }
        return true;
}

void check_database_offered(world *w, const sim_node *n, const store_state *image, bool is_verified) {
        if (node_is_refuted(n))
                world_fail(w, "differing",
                           "node %u offers its database, which it knows to differ from that of a majority", n->number);
        if (!is_verified || repairs_corruption(w, image) == 0)
                return;
        w->checks.has_sole_source |= is_sole_source(n);
        if (!w->checks.has_sole_source)
                world_fail(w, "source check", "node %u offers a corrupt database as verified", n->number);
}
