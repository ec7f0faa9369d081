/* A voter without a database (docs/internals/raft.md, "A witness"). Nothing here changes who may vote for whom,
 * or what is committed. It only decides when a witness stands, how long it leads, and when it is sent entries. */
#include "raft/raft_members.h"
#include "raft/raft_state.h"

enum { HOPELESS_ELECTIONS = 10 }; /* a member that can't be completed isn't tried again for so many timeouts */

static bool is_full_voter(const raft_member *m) { return m->voter && !m->witness; }

static bool has_witness(const raft_configuration *c) {
        for (uint32_t i = 0; i < c->count; i++)
                if (c->members[i].witness)
                        return true;
        return false;
}

/* --- on a witness ----------------------------------------------------------- */

static void give_up_on(raft *r, raft_peer *p) {
        p->hopeless_until_us = r->now_us + HOPELESS_ELECTIONS * r->o.election_us;
}

void raft_witness_on_vote(raft *r, const raft_message *m, bool lacks_entries) {
        raft_peer *p = raft_peer_of(r, m->from);
        if (!r->o.witness || p == NULL)
                return;
        p->hopeless_until_us = 0;
        if (m->vote.last_index < r->trail.base_index || m->vote.last_term < r->trail.base_term)
                give_up_on(r, p);
        else if (lacks_entries && r->role == RAFT_FOLLOWER)
                r->election_deadline_us = r->now_us;
}

bool raft_witness_may_stand(const raft *r) {
        bool may = !r->o.witness;
        for (uint32_t i = 0; i < RAFT_MEMBERS_MAX && !may; i++)
                may = r->peers[i].granted && r->now_us >= r->peers[i].hopeless_until_us;
        return may;
}

/* Whether the log can still complete a voter that answers, or that hasn't had the time to. */
static bool may_complete_one(raft *r, const raft_configuration *c) {
        bool may = false;
        for (uint32_t i = 0; i < c->count; i++) {
                raft_peer *p = raft_peer_of(r, c->members[i].id);
                if (p == NULL || c->members[i].witness || !(c->members[i].voter || c->members[i].outgoing))
                        continue;
                if (p->state == RAFT_SNAPSHOT)
                        give_up_on(r, p);
                else
                        may |= r->now_us < raft_max(p->contact_us, r->grace_us) + r->o.election_us;
        }
        return may;
}

static bool a_voter_needs_a_snapshot(raft *r, const raft_configuration *c) {
        for (uint32_t i = 0; i < c->count; i++) {
                const raft_peer *p = raft_peer_of(r, c->members[i].id);
                if (p != NULL && (c->members[i].voter || c->members[i].outgoing) && p->state == RAFT_SNAPSHOT)
                        return true;
        }
        return false;
}

/* A full voter that has all that is committed. If there are several, not the one that was asked last.
 * A commit may need a voter that waits for a snapshot, which no witness sends. Then the whole log stands in for it,
 * and an outgoing voter qualifies too: it may be the only node that can send the snapshot. */
static raft_id successor(raft *r, const raft_configuration *c) {
        const bool settled = raft_commit_is_current(r) && !c->joint;
        if (!settled && !a_voter_needs_a_snapshot(r, c))
                return 0;
        const raft_index needed = settled ? r->commit : r->trail.last;
        raft_id found = 0;
        for (uint32_t i = 0; i < c->count; i++) {
                const raft_member *m = &c->members[i];
                const raft_peer *p = raft_peer_of(r, m->id);
                if (p != NULL && !m->witness && (m->voter || m->outgoing) && p->match >= needed &&
                    r->now_us - p->contact_us < r->o.election_us && (found == 0 || found == r->offered_to))
                        found = p->id;
        }
        return found;
}

static void pass_on(raft *r, const raft_configuration *c) {
        if (!may_complete_one(r, c)) {
                raft_follow(r, r->term, 0);
                return;
        }
        const raft_id to = r->transfer_to == 0 ? successor(r, c) : 0;
        if (to != 0 && raft_transfer(r, to) == RQ_OK)
                r->offered_to = to;
}

/* --- on a full leader ------------------------------------------------------- */

/* How far all full voters have the log on disk. 0: they aren't a majority, or one of them doesn't stream. */
static raft_index full_voters_have(raft *r, const raft_configuration *c) {
        raft_index all = r->durable;
        uint32_t count = 0;
        for (uint32_t i = 0; i < c->count; i++) {
                const raft_peer *p = raft_peer_of(r, c->members[i].id);
                if (!is_full_voter(&c->members[i]))
                        continue;
                count++;
                if (p != NULL)
                        all = raft_min(all, p->state == RAFT_STREAM ? p->match : 0);
        }
        return count >= 2 && !c->joint ? all : 0;
}

/* While the full voters keep up, they commit by themselves, and the witness gets what has gathered once in quiet_us.
 * If one of them lets an entry wait for half a heartbeat, the witness gets each entry at once. */
static void set_pace(raft *r, const raft_configuration *c) {
        const raft_index have = full_voters_have(r, c);
        if (have >= r->pace_index) {
                r->pace_index = r->trail.last;
                r->pace_us = r->now_us;
        }
        if (have == 0 || r->now_us - r->pace_us >= r->o.heartbeat_us / 2)
                r->eager_until_us = r->now_us + r->o.quiet_us;
        if (r->now_us < r->eager_until_us || r->now_us >= r->quiet_until_us) {
                r->witness_last = r->trail.last;
                r->quiet_until_us = r->now_us + r->o.quiet_us;
        }
}

raft_index raft_witness_last(const raft *r, const raft_peer *p) {
        const raft_member *m = raft_members_find(raft_configuration_in_use(r), p->id);
        return m != NULL && m->witness && m->voter ? raft_min(r->witness_last, r->trail.last) : r->trail.last;
}

bool raft_witness_is(const raft *r, const raft_peer *p) {
        const raft_member *m = raft_members_find(raft_configuration_in_use(r), p->id);
        return m != NULL && m->witness;
}

bool raft_witness_allows(raft *r, const raft_configuration *target) {
        if (!has_witness(target))
                return true;
        for (uint32_t i = 0; i < target->count; i++) {
                const raft_peer *p = raft_peer_of(r, target->members[i].id);
                if (is_full_voter(&target->members[i]) &&
                    (target->members[i].id == r->o.id || (p != NULL && p->match >= r->commit)))
                        return true;
        }
        return false;
}

void raft_witness_settle(raft *r) {
        const raft_configuration *c = raft_configuration_in_use(r);
        if (r->o.witness)
                pass_on(r, c);
        else if (has_witness(c))
                set_pace(r, c);
}
