/* What holds on a link of any speed: no entry arrives twice, and a read with freshness_strict sees all that was
 * committed when the last heartbeat that its node has heard was sent. */
#include "base/assert.h"
#include "base/checksum.h"
#include "world.h"

static uint64_t key_of(const raft_message *m) {
        return rq_hash_mix(rq_hash_mix(m->from ^ m->to, m->term), m->heartbeat.round);
}

static void hear(world *w, sim_node *n, raft_index commit) {
        n->heard.at_us = w->now_us;
        n->heard.commit = commit > n->heard.commit ? commit : n->heard.commit;
}

void check_heartbeat_sent(world *w, sim_node *n, const raft_message *m) {
        const raft *r = driver_raft(n->driver);
        n->heard.sent_us = w->now_us;
        if (raft_trail_term_at(raft_trail_of(r), raft_commit_of(r)) != m->term)
                return; /* a new leader doesn't know yet what is committed */
        rq_assert(rq_table_put(&w->checks.heartbeats, key_of(m), (void *) (uintptr_t) raft_commit_of(r)) >= 0);
        n->heard.at_us = w->now_us;
}

/* A leader's first commit includes all that was committed when it sent its earlier heartbeats. */
void check_leader_committed(sim_node *n) {
        if (n->heard.sent_us > n->heard.at_us)
                n->heard.at_us = n->heard.sent_us;
}

static void check_append_arrived(world *w, sim_node *n, const raft_message *m, rq_bytes records) {
        const raft_index last = record_peek_index(records_last(records));
        if (n->heard.append_term == m->term && m->append.previous_index < n->heard.append_last &&
            w->o.mode != WORLD_WILD)
                world_fail(w, "links", "node %u gets entry %lu twice in term %lu", n->number,
                           (unsigned long) m->append.previous_index + 1, (unsigned long) m->term);
        if (raft_trail_term_at(raft_trail_of(driver_raft(n->driver)), last) == m->term) { /* it has taken them */
                n->heard.append_term = m->term;
                n->heard.append_last = last;
        }
}

void check_arrived(world *w, sim_node *n, const raft_message *m, rq_bytes records) {
        if (m->term != raft_term_of(driver_raft(n->driver)) || raft_storage_failed(driver_raft(n->driver)))
                return;
        if (m->type == RAFT_MSG_APPEND && m->append.count > 0)
                check_append_arrived(w, n, m, records);
        const void *commit = m->type == RAFT_MSG_HEARTBEAT ? rq_table_get(&w->checks.heartbeats, key_of(m)) : NULL;
        if (commit != NULL)
                hear(w, n, (raft_index) (uintptr_t) commit);
}

raft_index check_strict_floor(const world *w, const sim_node *n, uint64_t freshness_us) {
        const bool may_be_fresh = w->now_us - n->heard.at_us <= freshness_us + freshness_us / 8; /* clocks drift */
        if (n->seen_role == RAFT_LEADER || n->heard.at_us == 0)
                return n->heard.commit;
        return may_be_fresh ? n->heard.commit : w->clients.seen;
}
