#include "status/condition.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "witness/witness_log.h"

enum { SYNC_ENTRIES = 1000 }; /* a member that is at most so far behind the commit index counts as in sync */

struct condition {
        node_context *node;
        const struct log_release *log_release;
        const struct safety *safety;
        const struct shutdown *shutdown;
        const struct storage *storage;
};

/* Counts the members, without this one, that the leader has heard from lately and that have nearly
 * all entries. */
static uint32_t peers_in_sync(const node_context *node, const membership *m) {
        const raft *r = node_raft(node);
        uint64_t now_us = rq_clock_mono_us();
        uint32_t count = 0;
        for (uint32_t i = 0; i < m->count; i++) {
                raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                raft_progress_view p;
                if (id == node->raft_id || !raft_progress_of(r, id, &p))
                        continue;
                count += p.contact_us != 0 && now_us - p.contact_us < node->o.config.election_us &&
                         p.match + SYNC_ENTRIES >= raft_commit_of(r);
        }
        return count;
}

static void describe_witness(const struct condition *c, const member *leader, char text[static CONDITION_BYTES]) {
        char writes[SAFETY_TEXT_BYTES];
        if (leader == NULL)
                (void) snprintf(text, CONDITION_BYTES, "witness, no leader%s",
                                witness_log_is_full(c->log_release)
                                        ? "; its log is full, and can't bring a full node up to date"
                                        : "");
        else if (leader->witness)
                (void) snprintf(text, CONDITION_BYTES, "witness, leads until a full node has caught up");
        else
                (void) snprintf(text, CONDITION_BYTES, "witness, follows %.60s; writes are %.200s", leader->node_id,
                                safety_text(c->safety, writes));
}

const char *condition_text(const struct condition *c, char text[static CONDITION_BYTES]) {
        const raft *r = node_raft(c->node);
        const membership *m = node_members(c->node);
        const member *leader = node_find_member(c->node, raft_leader_of(r));
        uint32_t count = m != NULL ? m->count : 0;
        uint64_t term = raft_term_of(r), index = raft_commit_of(r);
        if (node_is_restarting(c->node))
                (void) snprintf(text, CONDITION_BYTES, "%sstarting anew",
                                storage_has_failed(c->storage) ? "the log's disk failed, " : "");
        else if (node_is_stopping(c->node))
                (void) snprintf(text, CONDITION_BYTES, "stopping%s",
                                shutdown_is_handing_over(c->shutdown) ? ", handing leadership over" : "");
        else if (node_is_left_behind(c->node))
                (void) snprintf(text, CONDITION_BYTES, "the cluster was recovered without this node: see its journal");
        else if (node_is_removed(c->node))
                (void) snprintf(text, CONDITION_BYTES, "removed from the cluster, term %" PRIu64 ", index %" PRIu64,
                                term, index);
        else if (node_is_unformed(c->node) && c->node->o.config.joins)
                (void) snprintf(text, CONDITION_BYTES, "in no cluster yet: joining the one at %.200s",
                                c->node->o.config.join);
        else if (node_is_unformed(c->node))
                (void) snprintf(text, CONDITION_BYTES, "in no cluster yet: waiting for %" PRIu32 " nodes to be there",
                                c->node->o.config.bootstrap_expect);
        else if (c->node->o.config.witness)
                describe_witness(c, leader, text);
        else if (raft_role_of(r) == RAFT_LEADER && count > 1)
                (void) snprintf(text, CONDITION_BYTES,
                                "leader of %" PRIu32 ", term %" PRIu64 ", index %" PRIu64 ", %" PRIu32 " of %" PRIu32
                                " peers in sync",
                                count, term, index, peers_in_sync(c->node, m), count - 1);
        else if (raft_role_of(r) == RAFT_LEADER)
                (void) snprintf(text, CONDITION_BYTES, "leader of 1, term %" PRIu64 ", index %" PRIu64, term, index);
        else if (leader != NULL)
                (void) snprintf(text, CONDITION_BYTES,
                                "follower of %s, one of %" PRIu32 ", term %" PRIu64 ", index %" PRIu64, leader->node_id,
                                count, term, index);
        else
                (void) snprintf(text, CONDITION_BYTES,
                                "no leader, one of %" PRIu32 ", term %" PRIu64 ", index %" PRIu64, count, term, index);
        return text;
}

rq_err condition_init(struct condition *c, node_context *node, const struct log_release *log_release,
                      const struct safety *safety, const struct shutdown *shutdown, const struct storage *storage) {
        c->node = node;
        c->log_release = log_release;
        c->safety = safety;
        c->shutdown = shutdown;
        c->storage = storage;
        return RQ_OK;
}

const part condition_part = { .size = sizeof(struct condition) };
