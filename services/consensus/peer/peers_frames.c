/* Checks the frames that members send, and passes them to the callbacks. */
#include "peer/peers_state.h"

static bool is_believable(peers_source *in, raft_term term) {
        const peers_changes *changes = &in->p->o.changes;
        if (changes->term_max == NULL || term <= changes->term_max(changes->arg))
                return true;
        in->problem = "it sent an impossibly high term";
        return false;
}

static rq_err judged(rq_err r) { return r == RQ_ENOMEM || r == RQ_EFULL ? RQ_OK : r; }

static rq_err take_message(peers_source *in, const peer_header *header, rq_bytes body, rq_bytes payload) {
        const peers_callbacks *callbacks = &in->p->o.callbacks;
        raft_message message;
        rq_err r = peer_raft_decode(header->type, body, &message);
        if (r < 0)
                return r;
        if (message.from != in->remote->id || message.to != in->p->id)
                return RQ_EPROTO;
        if (!is_believable(in, peer_raft_highest_term(&message)))
                return RQ_EPROTO;
        /* Nobody hands leadership over to a node that isn't a member. Without this flag a live
         * leader is protected from that node's request. */
        if (in->remote->admitted && message.type == RAFT_MSG_VOTE)
                message.vote.transfer = false;
        return judged(callbacks->on_message(callbacks->arg, in->remote->id, &message, payload));
}

static rq_err take_forward(peers_source *in, rq_bytes body, rq_bytes payload) {
        const peers_callbacks *callbacks = &in->p->o.callbacks;
        driver_forward forward;
        raft_id to;
        rq_err r = peer_forward_decode(body, &to, &forward);
        if (r < 0)
                return r;
        if (forward.to != in->remote->id || to != in->p->id)
                return RQ_EPROTO;
        forward.body = payload;
        return judged(callbacks->on_forward(callbacks->arg, &forward));
}

static rq_err take_refusal(peers_source *in, rq_bytes body) {
        const peers_callbacks *callbacks = &in->p->o.callbacks;
        peer_refusal refusal;
        rq_err r = peer_refusal_decode(body, &refusal);
        if (r < 0)
                return r;
        if (refusal.from != in->remote->id || refusal.to != in->p->id)
                return RQ_EPROTO;
        callbacks->on_forward_refused(callbacks->arg, in->remote->id, refusal.term, refusal.seed, refusal.err);
        return RQ_OK;
}

static rq_err take_ping(peers_source *in, rq_bytes body) {
        peer_ping ping;
        rq_err r = peer_ping_decode(body, &ping);
        if (r < 0)
                return r;
        if (ping.from != in->remote->id || ping.to != in->p->id)
                return RQ_EPROTO;
        const peers_changes *changes = &in->p->o.changes;
        const bool with_lags = changes->lags != NULL && peer_link_hello(in->link)->protocol_minor >= PEER_MINOR_LAGS;
        const peer_lags lags = with_lags ? changes->lags(changes->arg) : (peer_lags) {0};
        uint8_t encoded[MEMBERSHIP_COUNT_MAX * PEER_LAG_BYTES];
        if (lags.count > 0) /* this node leads */
                peers_tell_replicas(in->p, in->remote);
        const rq_bytes payload = rq_bytes_of(encoded, peer_lags_encode(&lags, encoded));
        return judged(peer_link_send(in->link, PEER_PONG, body, &payload, 1));
}

static rq_err take_pong(peers_source *in, rq_bytes body, rq_bytes payload) {
        const peers_changes *changes = &in->p->o.changes;
        peer_ping ping;
        peer_lags lags;
        if (peer_ping_decode(body, &ping) < 0 || ping.from != in->p->id || ping.to != in->remote->id ||
            peer_lags_decode(payload, &lags) < 0)
                return RQ_EPROTO;
        if (changes->on_pong != NULL)
                changes->on_pong(changes->arg, in->remote->id, ping.number, &lags);
        return RQ_OK;
}

/* TURN or RELAY, whose payload only another service reads. */
static rq_err take_opaque(peers_source *in, rq_bytes body, rq_bytes payload,
                          void (*callback)(void *arg, raft_id from, rq_bytes payload)) {
        raft_id from, to;
        rq_err r = peer_turn_decode(body, &from, &to);
        if (r < 0 || from != in->remote->id || to != in->p->id)
                return RQ_EPROTO;
        if (callback != NULL)
                callback(in->p->o.changes.arg, from, payload);
        return RQ_OK;
}

static rq_err take_backups(peers_source *in, rq_bytes body, rq_bytes payload) {
        const peers_changes *changes = &in->p->o.changes;
        peer_backups said;
        rq_err r = peer_backups_decode(body, &said);
        if (r < 0 || said.from != in->remote->id || said.to != in->p->id)
                return RQ_EPROTO;
        if (payload.size == LAST_BACKUPS_BYTES)
                said.times = last_backups_decode(payload.data);
        if (changes->on_backups != NULL)
                changes->on_backups(changes->arg, &said);
        return RQ_OK;
}

static rq_err take_safety(peers_source *in, rq_bytes body) {
        const peers_changes *changes = &in->p->o.changes;
        peer_safety said;
        rq_err r = peer_safety_decode(body, &said);
        if (r < 0 || said.from != in->remote->id || said.to != in->p->id)
                return RQ_EPROTO;
        if (changes->on_safety != NULL)
                changes->on_safety(changes->arg, &said);
        return RQ_OK;
}

static rq_err take_horizon(peers_source *in, rq_bytes body) {
        const peers_changes *changes = &in->p->o.changes;
        peer_horizon message;
        rq_err r = peer_horizon_decode(body, &message);
        if (r < 0 || message.from != in->remote->id || message.to != in->p->id)
                return RQ_EPROTO;
        if (changes->on_horizon != NULL)
                changes->on_horizon(changes->arg, &message);
        return RQ_OK;
}

static rq_err take_preference(peers_source *in, rq_bytes body) {
        const peers_changes *changes = &in->p->o.changes;
        peer_preference message;
        rq_err r = peer_preference_decode(body, &message);
        if (r < 0 || message.from != in->remote->id || message.to != in->p->id)
                return RQ_EPROTO;
        if (changes->on_preference != NULL)
                changes->on_preference(changes->arg, &message);
        return RQ_OK;
}

static rq_err take_alarms(peers_source *in, rq_bytes body, rq_bytes list) {
        const peers_changes *changes = &in->p->o.changes;
        raft_id from, to;
        bool asks;
        rq_err r = peer_alarms_decode(body, &from, &to, &asks);
        if (r < 0 || from != in->remote->id || to != in->p->id)
                return RQ_EPROTO;
        if (changes->on_alarms != NULL)
                changes->on_alarms(changes->arg, from, asks, list);
        return RQ_OK;
}

static rq_err take_remove(peers_source *in, peer_type type, rq_bytes body, rq_bytes payload) {
        const peers_changes *changes = &in->p->o.changes;
        peer_remove remove;
        rq_err r = peer_remove_decode(body, payload, &remove);
        if (r < 0)
                return r;
        if (remove.from != in->remote->id || remove.to != in->p->id || changes->on_remove == NULL)
                return RQ_EPROTO;
        remove.type = type;
        changes->on_remove(changes->arg, &remove, payload);
        return RQ_OK;
}

static rq_err take_remove_reply(peers_source *in, rq_bytes body, rq_bytes payload) {
        const peers_changes *changes = &in->p->o.changes;
        peer_remove_reply reply;
        rq_err r = peer_remove_reply_decode(body, payload, &reply);
        if (r < 0)
                return r;
        if (reply.is.from != in->remote->id || reply.is.to != in->p->id || changes->on_remove_reply == NULL)
                return RQ_EPROTO;
        changes->on_remove_reply(changes->arg, &reply, payload);
        return RQ_OK;
}

static rq_err take_snapshot_frame(peers_source *in, const peer_header *header, rq_bytes body, rq_bytes payload) {
        const peers_snapshots *to = &in->p->o.snapshots;
        const raft_id from = in->remote->id, self = in->p->id;
        peer_snapshot_offer offer;
        peer_snapshot_chunk chunk;
        rq_err r;
        if (header->type == PEER_SNAPSHOT_OFFER) {
                r = peer_snapshot_offer_decode(body, payload, &offer);
                if (r < 0 || offer.from != from || offer.to != self || !is_believable(in, offer.term) ||
                    !is_believable(in, offer.index_term))
                        return RQ_EPROTO;
                return to->on_offer(to->arg, &offer, payload);
        }
        r = peer_snapshot_chunk_decode(body, payload, &chunk);
        if (r < 0 || chunk.from != from || chunk.to != self)
                return RQ_EPROTO;
        to->on_chunk(to->arg, &chunk, payload);
        return RQ_OK;
}

static rq_err take_snapshot_word(peers_source *in, const peer_header *header, rq_bytes body) {
        const peers_snapshots *to = &in->p->o.snapshots;
        const raft_id from = in->remote->id, self = in->p->id;
        peer_snapshot_reply reply;
        peer_snapshot_wanted wanted;
        rq_err r;
        if (header->type == PEER_SNAPSHOT_REPLY) {
                r = peer_snapshot_reply_decode(body, &reply);
                if (r < 0 || reply.from != from || reply.to != self)
                        return RQ_EPROTO;
                to->on_reply(to->arg, &reply);
                return RQ_OK;
        }
        r = peer_snapshot_wanted_decode(body, &wanted);
        if (r < 0 || wanted.from != from || wanted.to != self)
                return RQ_EPROTO;
        to->on_wanted(to->arg, &wanted);
        return RQ_OK;
}

static rq_err take_snapshot(peers_source *in, const peer_header *header, rq_bytes body, rq_bytes payload) {
        const bool words = header->type == PEER_SNAPSHOT_REPLY || header->type == PEER_SNAPSHOT_WANTED;
        if (in->p->o.snapshots.on_offer == NULL)
                return RQ_EPROTO;
        return words ? take_snapshot_word(in, header, body) : take_snapshot_frame(in, header, body, payload);
}

/* Whether a node may send this type of frame although it isn't a member as far as this node knows.
 * It may be a leader that this node doesn't know yet, and has to say what a leader says. A frame by
 * which a removed node could make others do something isn't among them. */
static bool may_be_unlisted(uint16_t type) {
        switch (type) {
        case PEER_RAFT_FIRST + (int) RAFT_MSG_VOTE:
        case PEER_RAFT_FIRST + (int) RAFT_MSG_VOTE_REPLY:
        case PEER_RAFT_FIRST + (int) RAFT_MSG_APPEND:
        case PEER_RAFT_FIRST + (int) RAFT_MSG_APPEND_REPLY:
        case PEER_RAFT_FIRST + (int) RAFT_MSG_HEARTBEAT:
        case PEER_RAFT_FIRST + (int) RAFT_MSG_HEARTBEAT_REPLY:
        case PEER_RAFT_FIRST + (int) RAFT_MSG_READ_REPLY: /* this node has asked */
        case PEER_FORWARD_REFUSED:                  /* likewise */
        case PEER_PROFILE:
        case PEER_OUTCOMES:
        case PEER_DIGESTS:
        case PEER_REPAIRS:
        case PEER_SNAPSHOT_OFFER:
        case PEER_SNAPSHOT_CHUNK: return true;
        default: return false;
        }
}

/* Whether a node sends this type of frame to its members unasked. From a node that isn't listed it is ignored: closing
 * the connection would cut this node off from a leader that it doesn't know yet. */
static bool is_report(uint16_t type) {
        switch (type) {
        case PEER_ALARMS:
        case PEER_BACKUPS:
        case PEER_CLOCK:
        case PEER_HORIZON:
        case PEER_OBSTACLE:
        case PEER_PREFERENCE:
        case PEER_REFUTED:
        case PEER_RELAY:
        case PEER_RELEASED:
        case PEER_SAFETY:
        case PEER_TURN: return true;
        default: return false;
        }
}

static rq_err take_outcomes(peers_source *in, const peer_header *header, rq_bytes body, rq_bytes payload) {
        const peers_outcomes *to = &in->p->o.outcomes;
        const raft_id from = in->remote->id, self = in->p->id;
        peer_profile profile;
        peer_outcomes outcomes;
        peer_refuted refuted;
        peer_clock clock;
        peer_released released;
        peer_obstacle obstacle;
        rq_err r;
        if (to->on_outcomes == NULL)
                return RQ_EPROTO;
        if (header->type == PEER_PROFILE) {
                r = peer_profile_decode(body, payload, &profile);
                if (r < 0 || profile.from != from || profile.to != self)
                        return RQ_EPROTO;
                to->on_profile(to->arg, &profile);
        } else if (header->type == PEER_OUTCOMES || header->type == PEER_DIGESTS) {
                r = peer_outcomes_decode(body, payload, &outcomes);
                if (r < 0 || outcomes.from != from || outcomes.to != self)
                        return RQ_EPROTO;
                outcomes.content = header->type == PEER_DIGESTS;
                if (outcomes.count == 0 && !outcomes.content)
                        return RQ_EPROTO;
                to->on_outcomes(to->arg, &outcomes);
        } else if (header->type == PEER_CLOCK) {
                r = peer_clock_decode(body, &clock);
                if (r < 0 || clock.from != from || clock.to != self)
                        return RQ_EPROTO;
                to->on_clock(to->arg, &clock);
        } else if (header->type == PEER_RELEASED) {
                r = peer_released_decode(body, &released);
                if (r < 0 || released.from != from || released.to != self)
                        return RQ_EPROTO;
                to->on_released(to->arg, &released);
        } else if (header->type == PEER_OBSTACLE) {
                r = peer_obstacle_decode(body, &obstacle);
                if (r < 0 || obstacle.from != from || obstacle.to != self)
                        return RQ_EPROTO;
                to->on_obstacle(to->arg, &obstacle);
        } else {
                r = peer_refuted_decode(body, &refuted);
                if (r < 0 || refuted.from != from || refuted.to != self)
                        return RQ_EPROTO;
                to->on_refuted(to->arg, &refuted);
        }
        return RQ_OK;
}

static rq_err take_repairs(peers_source *in, rq_bytes body, rq_bytes payload) {
        const peers_outcomes *to = &in->p->o.outcomes;
        peer_repairs repairs;
        if (to->on_repairs == NULL || peer_repairs_decode(body, payload, &repairs) < 0 ||
            repairs.from != in->remote->id || repairs.to != in->p->id)
                return RQ_EPROTO;
        return judged(to->on_repairs(to->arg, &repairs));
}

rq_err peers_take_frame(peers_source *in, const peer_header *header, rq_bytes body, rq_bytes payload) {
        if (header->type == PEER_PING)
                return take_ping(in, body);
        if (header->type == PEER_PONG)
                return take_pong(in, body, payload);
        if (header->type == PEER_VOTERS)
                return peers_take_voters(in->p, in->remote, body, payload);
        if (header->type == PEER_REPLICAS)
                return peers_take_replicas(in->p, in->remote, body, payload);
        if (in->remote->admitted && is_report(header->type))
                return RQ_OK;
        if (in->remote->admitted && !may_be_unlisted(header->type)) {
                in->problem = "it isn't a member as far as this node knows, and may only vote and lead";
                return RQ_EPROTO;
        }
        if (header->type == PEER_TURN)
                return take_opaque(in, body, payload, in->p->o.changes.on_turn);
        if (header->type == PEER_RELAY)
                return take_opaque(in, body, payload, in->p->o.changes.on_relay);
        if (header->type == PEER_REPAIRS)
                return take_repairs(in, body, payload);
        if (header->type == PEER_BACKUPS)
                return take_backups(in, body, payload);
        if (header->type == PEER_SAFETY)
                return take_safety(in, body);
        if (header->type == PEER_HORIZON)
                return take_horizon(in, body);
        if (header->type == PEER_PREFERENCE)
                return take_preference(in, body);
        if (header->type == PEER_ALARMS)
                return take_alarms(in, body, payload);
        if (header->type == PEER_REMOVE || header->type == PEER_PROMOTE || header->type == PEER_DEMOTE)
                return take_remove(in, (peer_type) header->type, body, payload);
        if (header->type == PEER_REMOVE_REPLY)
                return take_remove_reply(in, body, payload);
        if (header->type == PEER_FORWARD)
                return take_forward(in, body, payload);
        if (header->type == PEER_FORWARD_REFUSED)
                return take_refusal(in, body);
        if (header->type >= PEER_SNAPSHOT_OFFER && header->type <= PEER_SNAPSHOT_WANTED)
                return take_snapshot(in, header, body, payload);
        if (header->type >= PEER_PROFILE && header->type <= PEER_RELEASED)
                return take_outcomes(in, header, body, payload);
        return take_message(in, header, body, payload);
}
