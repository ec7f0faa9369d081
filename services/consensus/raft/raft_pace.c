/* How often a leader and a member talk, and how long each waits for the other.
 *
 * The leader times one heartbeat per member at a time, and tells the member the result. The time includes every queue
 * on the way, which the kernel's estimate doesn't. It decides when a question or a probe is repeated, when a
 * learner counts as silent, and how long a lease the leader asks for. Election timeouts and check-quorum ignore it.
 *
 * A read replica gets every heartbeat, because reads with `freshness` depend on them, but is asked for a reply only
 * about once a second. With a contact interval it gets one heartbeat per interval, and one whenever it can learn a new
 * commit index. Each heartbeat says which of these applies, so the leader alone decides. */
#include "raft/raft_state.h"

enum {
        REPLY_ELECTIONS      = 2,  /* between two replies of a read replica */
        ROUND_TRIP_ELECTIONS = 20, /* the highest estimate */
        PATIENT_ROUND_TRIPS  = 4,  /* enough for TCP to repeat a lost packet twice */
};

/* --- the leader ------------------------------------------------------------- */

void raft_set_replica(raft *r, raft_id id, bool is_replica, uint64_t interval_us) {
        raft_peer *p = raft_peer_of(r, id);
        if (r->role != RAFT_LEADER || p == NULL)
                return;
        if (!is_replica || interval_us <= r->o.heartbeat_us)
                interval_us = 0;
        if (is_replica != p->pace.is_replica || interval_us != p->pace.interval_us)
                p->pace.reply_due_us = 0;
        p->pace.is_replica = is_replica;
        p->pace.interval_us = interval_us;
}

void raft_pace_reset(raft_peer *p) { p->pace = (raft_pace) { .round_trip_us = p->pace.round_trip_us }; }

static bool is_replica(const raft_peer *p) { return p->pace.is_replica && !p->votes; }

static uint64_t reply_interval_us(const raft *r, const raft_peer *p) {
        return is_replica(p) ? raft_max(p->pace.interval_us, REPLY_ELECTIONS * r->o.election_us) : 0;
}

/* A heartbeat may overtake the entries that it commits, so the member gets another one when it has them. */
static bool has_news(const raft *r, const raft_peer *p) {
        return (p->state == RAFT_STREAM && r->commit > p->pace.commit_told) ||
               raft_min(r->commit, p->match) > p->pace.match_told;
}

void raft_pace_send_heartbeat(raft *r, raft_peer *p) {
        raft_pace *pace = &p->pace;
        const uint64_t interval_us = is_replica(p) ? pace->interval_us : 0, reply_us = reply_interval_us(r, p);
        const bool wants_reply = reply_us == 0 || r->now_us >= pace->reply_due_us;
        if (!wants_reply && r->now_us < pace->sent_us + interval_us && !has_news(r, p))
                return;
        raft_message *m = raft_send(r, RAFT_MSG_HEARTBEAT, p->id);
        m->heartbeat.commit = r->commit;
        m->heartbeat.round = r->round;
        m->heartbeat.round_trip_us = pace->round_trip_us;
        m->heartbeat.interval_us = interval_us;
        m->heartbeat.no_reply = !wants_reply;
        m->heartbeat.lease_us = is_replica(p) ? 0 : r->lease_asked_us;
        pace->sent_us = r->now_us;
        pace->commit_told = r->commit;
        pace->match_told = raft_min(r->commit, p->match);
        /* Replicas reply to the same round, so that the leader wakes up once for many. */
        if (wants_reply && reply_us != 0)
                pace->reply_due_us = r->now_us - r->now_us % reply_us + reply_us;
        if (wants_reply && pace->timed_round == 0) {
                pace->timed_round = r->round;
                pace->timed_us = r->now_us;
        }
}

/* Rises fast, since a queue fills within seconds. One long pause of a nearby member adds little. */
static uint64_t estimate(const raft *r, uint64_t before_us, uint64_t sample_us) {
        sample_us = raft_min(sample_us, ROUND_TRIP_ELECTIONS * r->o.election_us);
        if (before_us == 0)
                return raft_max(sample_us, 1);
        if (sample_us >= before_us)
                return raft_min(sample_us, 2 * before_us + r->o.election_us / 2);
        return before_us - (before_us - sample_us) / 4;
}

void raft_pace_replied(raft *r, raft_peer *p, uint64_t round) {
        raft_pace *pace = &p->pace;
        if (pace->timed_round == 0 || round < pace->timed_round)
                return;
        if (round == pace->timed_round) { /* otherwise that one was lost */
                const uint64_t sample_us = r->now_us - pace->timed_us;
                pace->distance_us = raft_min(sample_us, pace->round_trip_us);
                pace->round_trip_us = estimate(r, pace->round_trip_us, sample_us);
        }
        pace->timed_round = 0;
}

uint64_t raft_pace_contact_us(const raft *r, const raft_peer *p) {
        if (p->votes || p->contact_us == 0)
                return p->contact_us;
        return raft_min(r->now_us, p->contact_us + reply_interval_us(r, p) + p->pace.round_trip_us);
}

/* --- the follower ----------------------------------------------------------- */

uint64_t raft_round_trip_allowance_us(const raft *r) { return PATIENT_ROUND_TRIPS * r->leader_round_trip_us; }

uint64_t raft_pace_extra_silence_us(const raft *r) {
        if (r->leader == 0 || raft_may_campaign(r))
                return 0;
        return r->leader_interval_us + r->leader_interval_us / 2 + raft_round_trip_allowance_us(r);
}

bool raft_hears_leader(const raft *r, uint64_t now_us) {
        const uint64_t contact_us = raft_contact_us(r);
        return r->leader != 0 && contact_us != 0 &&
               now_us < contact_us + r->o.election_us + (r->role == RAFT_LEADER ? 0 : raft_pace_extra_silence_us(r));
}
