#include "sites.h"

#include "base/checksum.h"
#include "preformed.h"
#include "world.h"

enum { ROUND_TRIP_ELECTIONS = 3, TIMEOUT_ROUND_TRIPS = 8 };

static bool is_site(const sim_node *n) { return n->uplink.one_way_us != 0; }

/* The dice are its own: other seeds stay what they are. */
unsigned sites_tune(world *w) {
        world_tuning *t = &w->tuning;
        uint32_t *weights = w->faults.weights;
        if (w->o.mode == WORLD_DUEL || w->o.mode == WORLD_LIFE || rq_hash_mix(w->o.seed, 20) % 4 != 0)
                return 0;
        /* The voters stay who they are, and keep their majority. */
        weights[FAULT_CONFIGURE] = weights[FAULT_ROT] = weights[FAULT_WIPE] = 0;
        t->copies = t->differing = false;
        /* A round trip must take few steps, and stay below production's timeouts for connecting. */
        t->election_us = t->election_us / t->heartbeat_us * 10000;
        t->heartbeat_us = 10000;
        t->lease_us = t->lease_us > 0 ? t->election_us * 3 / 4 : 0;
        t->disk_stall_us = 6 * t->election_us;
        t->pace = 4;
        t->think_us = t->think_us < 3000 ? 3000 : t->think_us;
        t->link_bytes = 65536;
        t->timeout_us += t->election_us * ROUND_TRIP_ELECTIONS * TIMEOUT_ROUND_TRIPS;
        return 1 + (unsigned) world_random(w, SITES_MAX);
}

void sites_build(world *w, unsigned count) {
        static const uint64_t rates[] = { 100000, 500000, 5000000 };
        const uint64_t election_us = w->tuning.election_us;
        for (unsigned i = w->node_count - count; i < w->node_count; i++) {
                sim_node *n = w->nodes[i];
                n->replica = true;
                n->uplink.one_way_us = 1 + world_random(w, election_us * ROUND_TRIP_ELECTIONS / 2);
                n->uplink.bytes_per_s = rates[world_random(w, 3)];
                n->uplink.has_nat = world_chance(w, 500);
                n->uplink.contact_interval_us = world_chance(w, 300) ? 10 * election_us : 0;
        }
}

/* A leader that needs a database may make a replica behind NAT a voter, which the others then cannot reach
 * (docs/known-issues.md). The operator opens its port. */
static void open_ports_of_voters(world *w, const membership *now) {
        for (unsigned i = 0; i < w->node_count && w->healed; i++) {
                const member *m = membership_find(now, w->nodes[i]->id);
                w->nodes[i]->uplink.has_nat &= m == NULL || !m->voter;
        }
}

void sites_enroll(world *w) {
        for (unsigned i = 0; i < w->node_count; i++) {
                sim_node *leader = w->nodes[i];
                if (!node_runs(leader) || leader->seen_role != RAFT_LEADER)
                        continue;
                const membership *now = driver_membership(leader->driver, NULL);
                membership target = *now;
                open_ports_of_voters(w, now);
                for (unsigned k = 0; k < w->node_count; k++)
                        if (is_site(w->nodes[k]) && membership_find(now, w->nodes[k]->id) == NULL) {
                                target.members[target.count] = node_member(w->nodes[k]);
                                target.members[target.count++].stays = true;
                        }
                if (target.count > now->count && faults_may_configure(w, leader, &target))
                        (void) preformed_configure(w, leader, &target);
        }
}

bool sites_are_enrolled(const world *w) {
        for (unsigned i = 0; i < w->node_count; i++)
                if (is_site(w->nodes[i]) && !checks_is_member(w, w->nodes[i]->id))
                        return false;
        return true;
}

/* What is on its way counts as queued here, so a small window would limit the rate too. */
void sites_heal(world *w) {
        if (is_site(w->nodes[w->node_count - 1]))
                w->tuning.link_bytes = PEERS_BULK_WINDOW_BYTES;
}

static uint64_t cross(const world *w, uplink *link, bool is_inward, size_t bytes) {
        uint64_t *busy_until_us = &link->busy_until_us[is_inward];
        if (link->one_way_us == 0)
                return 0;
        if (*busy_until_us < w->now_us)
                *busy_until_us = w->now_us;
        if (!w->healed)
                *busy_until_us += bytes * 1000000 / link->bytes_per_s;
        return *busy_until_us - w->now_us + link->one_way_us;
}

uint64_t sites_transit_us(world *w, unsigned from, unsigned to, size_t bytes) {
        return cross(w, &w->nodes[from]->uplink, false, bytes) + cross(w, &w->nodes[to]->uplink, true, bytes);
}
