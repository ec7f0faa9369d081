/* ReadIndex (thesis 6.4): rounds are numbered by the core, never by a client's
 * id, so that an acknowledgement can't be counted for a later attempt. A reader
 * gets a ticket: the number of a round that begins after it came. At most one
 * round for reads is on its way; who comes meanwhile shares the next one.
 *
 * A follower's tickets are the numbers of its questions to the leader. A reply answers all questions up to its own,
 * however late it comes. A nearby follower has one question on its way. A distant one spreads several over the round
 * trip, so that a read doesn't first wait for the reply to an earlier one.
 *
 * A weak read needs no round while the leader has a lease (thesis 6.4.1). Each round asks the voters for one. A voter
 * that grants it neither votes nor campaigns until it has ended, even if the leader seems to have crashed. The lease
 * therefore delays a failover, and is only a few round trips long. Reads renew it before it ends. */
#include "raft/raft_members.h"
#include "raft/raft_state.h"

enum { QUESTIONS_MAX = 8 }; /* on their way, apart from those that follow a timeout */
enum { LEASE_ROUND_TRIPS = 4 }; /* a renewal begins after half of a lease, and may take twice as long as usual */

static uint64_t confirmed_round(const raft *r) { return raft_majority(r, RAFT_MEASURE_ROUND, r->round); }

static uint64_t lease_to_ask_us(const raft *r) {
        if (r->o.lease_min_us == 0)
                return r->o.lease_us;
        const uint64_t round_trip_us = UINT64_MAX - raft_majority(r, RAFT_MEASURE_NEARNESS, UINT64_MAX);
        return raft_min(raft_max(LEASE_ROUND_TRIPS * round_trip_us, r->o.lease_min_us), r->o.lease_us);
}

/* A leader of 0.7 asks for nothing, and assumes the longest lease. */
uint64_t raft_lease_grant(raft *r, uint64_t asked_us) {
        const uint64_t honored_us = asked_us != 0 ? raft_min(asked_us, r->o.lease_us) : r->o.lease_us;
        r->granted_until_us = raft_max(r->granted_until_us, r->now_us + raft_promise_us(honored_us));
        return asked_us != 0 ? honored_us : 0;
}

void raft_round_begin(raft *r, bool learners_too) {
        const raft_configuration *c = raft_configuration_in_use(r);
        r->lease_asked_us = lease_to_ask_us(r);
        r->round++;
        r->round_sent_us[r->round % RAFT_ROUNDS_KEPT] = r->now_us;
        for (uint32_t i = 0; c != NULL && i < c->count; i++) {
                const raft_member *member = &c->members[i];
                if (member->id == r->o.id || !(learners_too || member->voter || member->outgoing))
                        continue;
                raft_pace_send_heartbeat(r, raft_peer_of(r, member->id));
        }
        if (learners_too)
                r->heartbeat_deadline_us = r->now_us + r->o.heartbeat_us;
        if (r->ticket >= r->round)
                r->read_round = r->round;
}

/* A lease counts from when its round was sent, never from when the replies came. */
bool raft_lease_holds(const raft *r) {
        if (r->o.lease_us == 0 || r->lease_void || r->transfer_to != 0 || !raft_commit_is_current(r))
                return false;
        /* A leader that removes itself is confirmed by voters alone: one that is the last of them and has
         * restarted asks nobody for a vote, and waits for nothing. */
        if (!raft_is_voter(r))
                return false;
        return r->now_us < raft_majority(r, RAFT_MEASURE_LEASE, UINT64_MAX);
}

/* The end of the step begins the round, unless another one is on its way. */
static uint64_t take_ticket(raft *r) {
        r->ticket = r->round + 1;
        return r->ticket;
}

/* Whether the lease covers a weak read. If so, it is renewed in time for the next one. */
static bool use_lease(raft *r) {
        if (!raft_lease_holds(r))
                return false;
        if (r->now_us >= r->round_sent_us[r->round % RAFT_ROUNDS_KEPT] + r->lease_asked_us / 2)
                (void) take_ticket(r);
        return true;
}

static void ask_leader(raft *r) {
        raft_message *m = raft_send(r, RAFT_MSG_READ, r->leader);
        r->round++;
        if (r->asked_round == 0)
                r->asked_first = r->round;
        r->asked_round = r->round;
        r->asked_us = r->now_us;
        r->ticket = raft_max(r->ticket, r->round);
        m->read.weak = r->linearizable_ticket <= r->answered;
        m->read.round = r->asked_round;
}

uint64_t raft_read_deadline_us(const raft *r) {
        if (r->asked_round == 0)
                return UINT64_MAX;
        const uint64_t gap_us = r->leader_round_trip_us / QUESTIONS_MAX;
        const bool is_distant = gap_us >= r->o.heartbeat_us / 20;
        if (r->ticket > r->round && is_distant && r->asked_round - r->asked_first + 1 < QUESTIONS_MAX)
                return r->asked_us + gap_us;
        return r->asked_us + r->o.election_us + raft_round_trip_allowance_us(r); /* a question or a reply was lost */
}

void raft_read_continue(raft *r) {
        if (r->asked_round == 0 ? r->role == RAFT_FOLLOWER && r->ticket > r->round
                                : r->now_us >= raft_read_deadline_us(r))
                ask_leader(r);
}

static void give_ticket(raft *r, uint64_t ticket) {
        if (r->answered == r->own_ticket)
                r->answered = ticket - 1; /* nobody here waits for an earlier one */
        r->own_ticket = ticket;
        r->out->read_round = ticket;
}

rq_err raft_read(raft *r, bool weak) {
        if (r->storage_failed || r->leader == 0)
                return RQ_ENOTLEADER;
        if (r->role == RAFT_LEADER) {
                if (weak && use_lease(r))
                        r->out->read_index = r->commit;
                else
                        give_ticket(r, take_ticket(r));
                return RQ_OK;
        }
        give_ticket(r, take_ticket(r));
        if (!weak)
                r->linearizable_ticket = r->ticket;
        raft_read_continue(r);
        return RQ_OK;
}

static void answer_members(raft *r, uint64_t confirmed) {
        for (uint32_t i = 0; i < RAFT_MEMBERS_MAX; i++) {
                raft_peer *p = &r->peers[i];
                if (p->oldest.ticket == 0 || p->oldest.ticket > confirmed)
                        continue;
                const bool both = p->newest.ticket <= confirmed;
                raft_message *m = raft_send(r, RAFT_MSG_READ_REPLY, p->id);
                m->read_reply.round = both ? p->newest.round : p->oldest.round;
                m->read_reply.index = r->commit;
                if (both)
                        p->newest = (raft_question) {0};
                p->oldest = p->newest;
        }
}

static void ready(raft *r, uint64_t up_to, raft_index index) {
        if (up_to <= r->answered)
                return;
        r->answered = up_to;
        r->out->reads_ready_round = up_to;
        r->out->reads_ready_index = index;
}

void raft_read_answer(raft *r) {
        uint64_t confirmed = confirmed_round(r);
        if (confirmed >= r->read_round && r->ticket > r->round) {
                raft_round_begin(r, false);
                confirmed = confirmed_round(r);
        }
        /* A new leader doesn't know what its predecessor has committed until an
         * entry of its own term is: the read waits, it is not dropped. */
        if (!raft_commit_is_current(r))
                return;
        answer_members(r, confirmed);
        ready(r, raft_min(confirmed, r->own_ticket), r->commit);
}

static void refuse(raft *r, raft_id to, uint64_t round) {
        raft_message *m = raft_send(r, RAFT_MSG_READ_REPLY, to);
        m->read_reply.refused = true;
        m->read_reply.round = round;
}

void raft_read_fail(raft *r) {
        for (uint32_t i = 0; i < RAFT_MEMBERS_MAX; i++) {
                raft_peer *p = &r->peers[i];
                if (p->newest.ticket != 0)
                        refuse(r, p->id, p->newest.round);
                p->oldest = p->newest = (raft_question) {0};
        }
        r->asked_round = 0;
        r->round = raft_max(r->round, r->ticket); /* no number twice */
        if (r->own_ticket > r->answered) {
                r->answered = r->own_ticket;
                r->out->reads_failed_round = r->own_ticket;
        }
}

void raft_on_read(raft *r, const raft_message *m) {
        raft_peer *p = raft_peer_of(r, m->from);
        if (r->role != RAFT_LEADER || p == NULL) {
                refuse(r, m->from, m->read.round);
                return;
        }
        if (m->read.weak && use_lease(r)) {
                raft_message *reply = raft_send(r, RAFT_MSG_READ_REPLY, m->from);
                reply->read_reply.round = m->read.round;
                reply->read_reply.index = r->commit;
                /* No round tells it that this index is committed, so it would wait for the next heartbeat. */
                p->commit_wanted = raft_max(p->commit_wanted, r->commit);
                return;
        }
        if (p->newest.ticket != 0 && p->newest.round == m->read.round)
                return; /* a doubled one keeps its ticket */
        p->newest = (raft_question) { .round = m->read.round, .ticket = take_ticket(r) };
        /* The oldest one keeps its place, or a steady flow of questions would never get a reply. */
        if (p->oldest.ticket == 0 || p->oldest.ticket == p->newest.ticket)
                p->oldest = p->newest;
}

void raft_on_read_reply(raft *r, const raft_message *m) {
        const uint64_t round = m->read_reply.round;
        if (m->term != r->term || m->from != r->leader || round < r->asked_first || round > r->asked_round ||
            r->asked_round == 0)
                return;
        if (m->read_reply.refused) {
                raft_read_fail(r);
                return;
        }
        ready(r, raft_min(round, r->own_ticket), m->read_reply.index);
        r->asked_first = round + 1;
        if (round == r->asked_round || r->answered == r->own_ticket)
                r->asked_round = 0;
        raft_read_continue(r);
}
