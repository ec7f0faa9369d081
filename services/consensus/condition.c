#include "condition.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "handover.h"
#include "members.h"
#include "node/safety.h"
#include "node/witness_log.h"

enum { SYNC_ENTRIES = 1000 }; /* a member that is at most so far behind the commit index counts as in sync */

/* Counts the members, without this one, that the leader has heard from lately and that have nearly
 * all entries. */
static uint32_t peers_in_sync(const consensus *c, const membership *m) {
        const raft *r = driver_raft(c->driver);
        uint64_t now_us = rq_clock_mono_us();
        uint32_t count = 0;
        for (uint32_t i = 0; i < m->count; i++) {
                raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                raft_progress_view p;
                if (id == c->raft_id || !raft_progress_of(r, id, &p))
                        continue;
                count += p.contact_us != 0 && now_us - p.contact_us < c->o.config.election_us &&
                         p.match + SYNC_ENTRIES >= raft_commit_of(r);
        }
        return count;
}

static void describe_witness(const consensus *c, const member *leader, char text[static CONDITION_BYTES]) {
        char writes[SAFETY_TEXT_BYTES];
        if (leader == NULL)
                (void) snprintf(text, CONDITION_BYTES, "witness, no leader%s",
                                witness_log_is_full(c) ? "; its log is full, and can't bring a full node up to date"
                                                       : "");
        else if (leader->witness)
                (void) snprintf(text, CONDITION_BYTES, "witness, leads until a full node has caught up");
        else
                (void) snprintf(text, CONDITION_BYTES, "witness, follows %.60s; writes are %.200s", leader->node_id,
                                safety_text(c, writes));
}

bool consensus_knows_leader(const consensus *c) { return raft_leader_of(driver_raft(c->driver)) != 0; }

const char *consensus_condition(const consensus *c, char text[static CONDITION_BYTES]) {
        const raft *r = driver_raft(c->driver);
        const membership *m = driver_membership(c->driver, NULL);
        const member *leader = members_find(c, raft_leader_of(r));
        uint32_t count = m != NULL ? m->count : 0;
        uint64_t term = raft_term_of(r), index = raft_commit_of(r);
        if (c->storage_failed)
                (void) snprintf(text, CONDITION_BYTES, "%sstarting anew",
                                c->log_failed ? "the log's disk failed, " : "");
        else if (c->stopping)
                (void) snprintf(text, CONDITION_BYTES, "stopping%s",
                                handover_is_wanted(c) ? ", handing leadership over" : "");
        else if (c->left_behind)
                (void) snprintf(text, CONDITION_BYTES, "the cluster was recovered without this node: see its journal");
        else if (c->removed)
                (void) snprintf(text, CONDITION_BYTES, "removed from the cluster, term %" PRIu64 ", index %" PRIu64,
                                term, index);
        else if (c->unformed && c->o.config.joins)
                (void) snprintf(text, CONDITION_BYTES, "in no cluster yet: joining the one at %.200s",
                                c->o.config.join);
        else if (c->unformed)
                (void) snprintf(text, CONDITION_BYTES, "in no cluster yet: waiting for %" PRIu32 " nodes to be there",
                                c->o.config.bootstrap_expect);
        else if (c->o.config.witness)
                describe_witness(c, leader, text);
        else if (raft_role_of(r) == RAFT_LEADER && count > 1)
                (void) snprintf(text, CONDITION_BYTES,
                                "leader of %" PRIu32 ", term %" PRIu64 ", index %" PRIu64 ", %" PRIu32 " of %" PRIu32
                                " peers in sync",
                                count, term, index, peers_in_sync(c, m), count - 1);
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
