#include "cluster/site.h"

#include "base/clock.h"
#include "cluster/local_read.h"

enum {
        FAR_TIMEOUT_US    = 3 * 1000 * 1000, /* a new TLS connection and a probe, at 600 ms per round trip */
        WAITING_US        = 1000 * 1000,     /* between the probes of a distant node while a request waits */
        SLOW_INTERVAL_US  = 5 * 1000 * 1000,
        ELECTION_US       = 3 * 1000 * 1000,
};
#define STATE_LIFETIME_US (UINT64_C(3600) * 1000 * 1000) /* of idle sessions and branches on a spare */

static uint64_t higher(uint64_t a, uint64_t b) { return a > b ? a : b; }

/* A listed node that has never responded decides nothing. */
static bool lists_only_replicas(const nodes *all) {
        bool any = false;
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++) {
                const node *n = all->at[slot];
                if (n == NULL || !n->is_listed || n->name[0] == '\0')
                        continue;
                if (!n->is_replica)
                        return false;
                any = true;
        }
        return any;
}

void site_update(nodes *all) {
        const local_reads mode = all->config->local_reads;
        const bool is_at_site = mode == LOCAL_READS_ON || (mode == LOCAL_READS_AUTO && lists_only_replicas(all));
        if (is_at_site != all->is_at_site)
                rq_log_info("Reads at the levels none and auto go to %s", is_at_site ? "the nodes in -nodes"
                                                                                     : "the leader");
        all->is_at_site = is_at_site;
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++)
                if (all->at[slot] != NULL)
                        all->roster.nodes[slot].is_near = is_at_site && all->at[slot]->is_listed;
}

bool site_takes_read(const nodes *all, rq_bytes query, rq_bytes fields) {
        if (!all->is_at_site)
                return false;
        const char *level = all->config->read_level;
        const int near = roster_choose_near(&all->roster, 0);
        return local_read_is_asked(query, fields, level[0] != '\0' ? local_read_allows(rq_bytes_text(level))
                                                                   : near >= 0 && all->at[near]->reads_locally);
}

static bool is_spare(const node *n) { return n->is_replica && !n->is_listed; }

static bool was_used_within(const node *n, uint64_t time_us) {
        return n->used_us != 0 && rq_clock_mono_us() - n->used_us < time_us;
}

/* An election is no reason to wake the spares, because they have no leader either. */
static bool are_spares_needed(const nodes *all) {
        bool any_responds = false;
        for (unsigned slot = 0; slot < all->roster.slot_count; slot++) {
                const node *n = all->at[slot];
                if (n == NULL || is_spare(n))
                        continue;
                if (node_health(n)->state == NODE_HEALTHY)
                        return false;
                any_responds |= node_health(n)->state == NODE_UNREADY;
        }
        return !any_responds || rq_clock_mono_us() - all->unhealthy_us > ELECTION_US;
}

bool site_lets_rest(const node *n) {
        return is_spare(n) && n->pool.busy_count == 0 && !was_used_within(n, STATE_LIFETIME_US) &&
               !are_spares_needed(n->all);
}

bool site_saves_probes(const node *n) {
        return is_spare(n) || (n->all->config->idle_probe_interval_us > 0 && !node_health(n)->is_near);
}

uint64_t site_probe_interval_us(const node *n, uint64_t usual_us) {
        const nodes *all = n->all;
        const uint64_t idle_us = all->config->idle_probe_interval_us;
        if (!site_saves_probes(n))
                return usual_us;
        if (is_spare(n) && was_used_within(n, SLOW_INTERVAL_US) && idle_us == 0)
                return usual_us;
        if (rq_clock_mono_us() < all->waiting_until_us)
                return higher(usual_us, WAITING_US);
        if (is_spare(n))
                return higher(idle_us, SLOW_INTERVAL_US);
        return higher(usual_us, roster_is_ready(&all->roster) || idle_us < SLOW_INTERVAL_US ? idle_us
                                                                                            : SLOW_INTERVAL_US);
}

uint64_t site_probe_timeout_us(const node *n) {
        const proxy_config *config = n->all->config;
        const bool is_far = !node_health(n)->is_near && (n->all->is_at_site || config->idle_probe_interval_us > 0);
        return is_far ? higher(config->probe_timeout_us, FAR_TIMEOUT_US) : config->probe_timeout_us;
}
