/* Encodes the messages to members. peers_bulk.c sends those that carry records. */
#include "peer/peers_state.h"

#include "base/clock.h"

rq_err peers_send_on(peers *p, peer_link *link, const peer_header *header, rq_bytes body, const rq_bytes *pieces,
                     size_t piece_count) {
        const rq_err err = link != NULL ? peer_link_send_frame(link, *header, body, pieces, piece_count) : RQ_EPIPE;
        if (err < 0) {
                p->stats.dropped_count++;
                return err;
        }
        p->stats.frames_out++;
        p->stats.bytes_out += PEER_HEADER_BYTES + body.size;
        for (size_t i = 0; i < piece_count; i++)
                p->stats.bytes_out += pieces[i].size;
        return RQ_OK;
}

static rq_err send_frame(peers *p, raft_id to, peer_class class, uint16_t type, rq_bytes body, const rq_bytes *pieces,
                         size_t piece_count) {
        const remote *r = peers_member(p, to);
        return peers_send_on(p, r != NULL ? peers_link_to(r, class) : NULL, &(peer_header) { .type = type }, body,
                             pieces, piece_count);
}

/* Whether a periodic report is to be sent now. On a metered link most are left out. */
static bool is_due(peers *p, raft_id to, peers_report report) {
        remote *r = peers_member(p, to);
        const uint64_t interval_us = peers_report_interval_us(p, to), now_us = rq_clock_mono_us();
        if (interval_us == 0 || !r->up)
                return true;
        if (report == PEERS_REPORT_ALARMS && now_us - r->since_us < interval_us)
                return true; /* those of a node that has just started or returned change within seconds */
        if (r->reported_us[report] > r->since_us && now_us - r->reported_us[report] < interval_us)
                return false;
        r->reported_us[report] = now_us;
        return true;
}

rq_err peers_send(peers *p, const raft_message *message) {
        uint8_t body[PEER_RAFT_BYTES_MAX];
        size_t size = peer_raft_encode(message, body);
        remote *r = peers_member(p, message->to);
        if (r != NULL && message->type == RAFT_MSG_HEARTBEAT) {
                if (r->protocol_minor < PEER_MINOR_LEASE) { /* its reply then grants no lease */
                        raft_message older = *message;
                        older.heartbeat.lease_us = 0;
                        size = peer_raft_encode(&older, body);
                }
                size = r->protocol_minor < PEER_MINOR_PACE ? PEER_SHORT_HEARTBEAT_BYTES : size;
                peers_tell_replicas(p, r); /* this node leads */
        }
        return peers_send_on(p, r != NULL ? peers_link_to(r, PEER_CONTROL) : NULL,
                             &(peer_header) { .type = peer_raft_type(message->type) }, rq_bytes_of(body, size),
                             NULL, 0);
}

rq_err peers_send_forward_refused(peers *p, raft_id to, raft_term term, uint64_t seed, rq_err err) {
        uint8_t body[PEER_REFUSED_BYTES];
        peer_refusal_encode(&(peer_refusal) { .from = p->id, .to = to, .term = term, .seed = seed, .err = err }, body);
        return send_frame(p, to, PEER_CONTROL, PEER_FORWARD_REFUSED, rq_bytes_of(body, sizeof body), NULL, 0);
}

/* Whether the member's build is older than this minor. This node's connection to it tells, so the member needn't
 * have made one yet. */
static bool is_older(peers *p, raft_id id, uint16_t minor) {
        const remote *r = peers_member(p, id);
        return r != NULL && peers_link_to(r, PEER_CONTROL) != NULL && r->protocol_minor < minor;
}

rq_err peers_send_change(peers *p, peer_type type, raft_id to, uint64_t number, const char *node_id) {
        uint8_t body[PEER_REMOVE_BYTES];
        const rq_bytes text = rq_bytes_text(node_id);
        peer_remove_encode(&(peer_remove) { .from = p->id, .to = to, .number = number }, body);
        return send_frame(p, to, PEER_CONTROL, (uint16_t)type, rq_bytes_of(body, sizeof body), &text, 1);
}

rq_err peers_send_remove_reply(peers *p, const peer_remove *remove, peer_remove_result result, const char *text) {
        uint8_t body[PEER_REMOVE_REPLY_BYTES];
        const rq_bytes words = rq_bytes_of(text, strnlen(text, PEER_TEXT_MAX));
        const peer_remove_reply reply = { .is = { .from = p->id, .to = remove->from, .number = remove->number },
                                          .result = result };
        peer_remove_reply_encode(&reply, body);
        return send_frame(p, remove->from, PEER_CONTROL, PEER_REMOVE_REPLY, rq_bytes_of(body, sizeof body), &words, 1);
}

rq_err peers_send_ping(peers *p, raft_id to, uint64_t number) {
        uint8_t body[PEER_PING_BYTES];
        if (is_older(p, to, PEER_MINOR_PING))
                return RQ_EVERSION;
        peer_ping_encode(&(peer_ping) { .from = p->id, .to = to, .number = number }, body);
        return send_frame(p, to, PEER_CONTROL, PEER_PING, rq_bytes_of(body, sizeof body), NULL, 0);
}

rq_err peers_send_turn(peers *p, raft_id to, rq_bytes word) {
        uint8_t body[PEER_TURN_BYTES];
        if (is_older(p, to, PEER_MINOR_TURN))
                return RQ_EVERSION;
        peer_turn_encode(p->id, to, body);
        return send_frame(p, to, PEER_CONTROL, PEER_TURN, rq_bytes_of(body, sizeof body), &word, 1);
}

rq_err peers_send_alarms(peers *p, raft_id to, bool asks, rq_bytes list) {
        uint8_t body[PEER_ALARMS_BYTES];
        if (is_older(p, to, PEER_MINOR_ALARMS))
                return RQ_EVERSION;
        if (asks && !is_due(p, to, PEERS_REPORT_ALARMS))
                return RQ_OK;
        peer_alarms_encode(p->id, to, asks, body);
        return send_frame(p, to, PEER_CONTROL, PEER_ALARMS, rq_bytes_of(body, sizeof body), &list, 1);
}

rq_err peers_send_backups(peers *p, const peer_backups *backups) {
        uint8_t body[PEER_BACKUPS_BYTES], times[LAST_BACKUPS_BYTES];
        if (!is_due(p, backups->to, PEERS_REPORT_BACKUPS))
                return RQ_OK;
        peer_backups_encode(backups, body);
        last_backups_encode(backups->times, times);
        const rq_bytes payload = rq_bytes_of(times, sizeof times);
        return send_frame(p, backups->to, PEER_CONTROL, PEER_BACKUPS, rq_bytes_of(body, sizeof body), &payload,
                          backups->times.made_us != 0 || backups->times.verified_us != 0);
}

rq_err peers_send_safety(peers *p, const peer_safety *safety) {
        uint8_t body[PEER_SAFETY_BYTES];
        peer_safety_encode(safety, body);
        return send_frame(p, safety->to, PEER_CONTROL, PEER_SAFETY, rq_bytes_of(body, sizeof body), NULL, 0);
}

rq_err peers_send_preference(peers *p, const peer_preference *message) {
        uint8_t body[PEER_PREFERENCE_BYTES];
        peer_preference_encode(message, body);
        return send_frame(p, message->to, PEER_CONTROL, PEER_PREFERENCE, rq_bytes_of(body, sizeof body), NULL, 0);
}

rq_err peers_send_horizon(peers *p, const peer_horizon *message) {
        uint8_t body[PEER_HORIZON_BYTES];
        const size_t size = peer_horizon_encode(message, body);
        return send_frame(p, message->to, PEER_CONTROL, PEER_HORIZON, rq_bytes_of(body, size), NULL, 0);
}

/* --- snapshots -------------------------------------------------------------- */

rq_err peers_send_snapshot_offer(peers *p, const peer_snapshot_offer *offer, const rq_bytes pieces[static 2]) {
        uint8_t body[PEER_SNAPSHOT_OFFER_BYTES];
        peer_snapshot_offer_encode(offer, body);
        return send_frame(p, offer->to, PEER_SNAPSHOT, PEER_SNAPSHOT_OFFER, rq_bytes_of(body, sizeof body), pieces, 2);
}

rq_err peers_send_position(peers *p, const peer_snapshot_offer *offer, rq_bytes members) {
        uint8_t body[PEER_SNAPSHOT_OFFER_BYTES];
        peer_snapshot_offer_encode(offer, body);
        return send_frame(p, offer->to, PEER_CONTROL, PEER_SNAPSHOT_OFFER, rq_bytes_of(body, sizeof body), &members, 1);
}

rq_err peers_send_snapshot_chunk(peers *p, const peer_snapshot_chunk *chunk, rq_bytes data) {
        uint8_t body[PEER_SNAPSHOT_CHUNK_BYTES];
        peer_snapshot_chunk_encode(chunk, body);
        return send_frame(p, chunk->to, PEER_SNAPSHOT, PEER_SNAPSHOT_CHUNK, rq_bytes_of(body, sizeof body), &data, 1);
}

rq_err peers_send_snapshot_reply(peers *p, const peer_snapshot_reply *reply) {
        uint8_t body[PEER_SNAPSHOT_REPLY_BYTES];
        peer_snapshot_reply_encode(reply, body);
        return send_frame(p, reply->to, PEER_CONTROL, PEER_SNAPSHOT_REPLY, rq_bytes_of(body, sizeof body), NULL, 0);
}

rq_err peers_send_snapshot_wanted(peers *p, const peer_snapshot_wanted *wanted) {
        uint8_t body[PEER_SNAPSHOT_WANTED_BYTES];
        peer_snapshot_wanted_encode(wanted, body);
        return send_frame(p, wanted->to, PEER_CONTROL, PEER_SNAPSHOT_WANTED, rq_bytes_of(body, sizeof body), NULL, 0);
}

/* --- outcomes --------------------------------------------------------------- */

rq_err peers_send_profile(peers *p, const peer_profile *profile) {
        uint8_t body[PEER_PROFILE_BYTES];
        const rq_bytes version = rq_bytes_text(profile->sqlite_version);
        peer_profile_encode(profile, body);
        return send_frame(p, profile->to, PEER_CONTROL, PEER_PROFILE, rq_bytes_of(body, sizeof body), &version, 1);
}

rq_err peers_send_outcomes(peers *p, const peer_outcomes *outcomes) {
        uint8_t body[PEER_OUTCOMES_BYTES], marks[PEER_OUTCOMES_MARKS_MAX * PEER_OUTCOMES_MARK_BYTES];
        const rq_bytes payload = rq_bytes_of(marks, peer_outcomes_encode(outcomes, body, marks));
        return send_frame(p, outcomes->to, PEER_CONTROL, outcomes->content ? PEER_DIGESTS : PEER_OUTCOMES,
                          rq_bytes_of(body, sizeof body), &payload, 1);
}

rq_err peers_send_repairs(peers *p, const peer_repairs *repairs) {
        uint8_t body[PEER_REPAIRS_BYTES];
        peer_repairs_encode(repairs, body);
        return send_frame(p, repairs->to, PEER_CONTROL, PEER_REPAIRS, rq_bytes_of(body, sizeof body), &repairs->report,
                          1);
}

rq_err peers_send_obstacle(peers *p, const peer_obstacle *obstacle) {
        uint8_t body[PEER_OBSTACLE_BYTES];
        peer_obstacle_encode(obstacle, body);
        return send_frame(p, obstacle->to, PEER_CONTROL, PEER_OBSTACLE, rq_bytes_of(body, sizeof body), NULL, 0);
}

rq_err peers_send_refuted(peers *p, const peer_refuted *refuted) {
        uint8_t body[PEER_REFUTED_BYTES];
        peer_refuted_encode(refuted, body);
        return send_frame(p, refuted->to, PEER_CONTROL, PEER_REFUTED, rq_bytes_of(body, sizeof body), NULL, 0);
}

rq_err peers_send_clock(peers *p, const peer_clock *clock) {
        uint8_t body[PEER_CLOCK_BYTES];
        if (!is_due(p, clock->to, PEERS_REPORT_CLOCK))
                return RQ_OK;
        peer_clock_encode(clock, body);
        return send_frame(p, clock->to, PEER_CONTROL, PEER_CLOCK, rq_bytes_of(body, sizeof body), NULL, 0);
}

rq_err peers_send_released(peers *p, const peer_released *released) {
        uint8_t body[PEER_RELEASED_BYTES];
        peer_released_encode(released, body);
        return send_frame(p, released->to, PEER_CONTROL, PEER_RELEASED, rq_bytes_of(body, sizeof body), NULL, 0);
}
