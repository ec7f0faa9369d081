/* Shows the checkers and the trace what a node does. The linker puts each function here in front of production's
 * (--wrap), so production needs no hook. Only those of driver_forwarded() and rebase_now() inject faults, and
 * that of index_jump_skipped() shortens the jumps. */
#include "base/assert.h"
#include "index_jump.h"
#include "snapshot/rebase.h"
#include "witness/witness_log.h"
#include "world.h"

/* Declares both names of a tapped function, and begins the definition of the tap. CMakeLists.txt finds these lines. */
#define TAP(name, type, ...)             \
        type __real_##name(__VA_ARGS__); \
        type __wrap_##name(__VA_ARGS__); \
        type __wrap_##name(__VA_ARGS__)

static void trace_with(raft_id peer, trace_record record) {
        const sim_node *other = world_node_of(world_running(), peer);
        record.node = (uint8_t) node_current()->number;
        record.peer = (uint8_t) (other != NULL ? other->number : TRACE_NOBODY);
        world_trace(world_running(), record);
}

static void trace_message(raft_id peer, const raft_message *m, bool received) {
        static const uint8_t names[] = {
                [RAFT_MSG_VOTE] = TRACE_SEND_VOTE_REQUEST,       [RAFT_MSG_VOTE_REPLY] = TRACE_SEND_VOTE_RESPONSE,
                [RAFT_MSG_APPEND] = TRACE_SEND_APPEND_REQUEST,   [RAFT_MSG_APPEND_REPLY] = TRACE_SEND_APPEND_RESPONSE,
                [RAFT_MSG_HEARTBEAT] = TRACE_SEND_HEARTBEAT,     [RAFT_MSG_TIMEOUT_NOW] = TRACE_SEND_TIMEOUT_NOW,
                [RAFT_MSG_READ] = TRACE_SEND_READ,               [RAFT_MSG_READ_REPLY] = TRACE_SEND_READ_RESPONSE,
                [RAFT_MSG_TRANSFER] = TRACE_SEND_TRANSFER,
                [RAFT_MSG_HEARTBEAT_REPLY] = TRACE_SEND_HEARTBEAT_RESPONSE,
        };
        trace_record r = { .event = names[m->type], .term = m->term };
        if (received)
                r.event += TRACE_RECEIVE_VOTE_REQUEST - TRACE_SEND_VOTE_REQUEST;
        switch (m->type) {
        case RAFT_MSG_VOTE:
                r.flag = m->vote.pre;
                r.index = m->vote.last_index;
                r.count = m->vote.campaign_term;
                break;
        case RAFT_MSG_VOTE_REPLY:
                r.flag = m->vote_reply.granted;
                r.index = m->vote_reply.pre;
                r.count = m->vote_reply.campaign_term;
                break;
        case RAFT_MSG_APPEND:
                r.index = m->append.previous_index;
                r.count = m->append.count;
                break;
        case RAFT_MSG_APPEND_REPLY:
                r.flag = m->append_reply.rejected;
                r.index = m->append_reply.index;
                r.count = m->append_reply.hint_index;
                break;
        case RAFT_MSG_HEARTBEAT:
                r.index = m->heartbeat.commit;
                r.count = m->heartbeat.round;
                break;
        case RAFT_MSG_HEARTBEAT_REPLY:
                r.index = m->heartbeat_reply.index;
                r.count = m->heartbeat_reply.round;
                break;
        case RAFT_MSG_READ:
                r.flag = m->read.weak;
                r.count = m->read.round;
                break;
        case RAFT_MSG_READ_REPLY:
                r.flag = m->read_reply.refused;
                r.index = m->read_reply.index;
                r.count = m->read_reply.round;
                break;
        case RAFT_MSG_TRANSFER:
        case RAFT_MSG_TIMEOUT_NOW:
                break;
        }
        trace_with(peer, r);
}

/* The node in which production's code runs. NULL: the checkers don't watch it, or what it does has no effect. */
static sim_node *watched(void) {
        sim_node *n = node_current();
        return shadow_watches(n) && !n->dying && !disk_is_dead(n->disk) && !world_running()->failed ? n : NULL;
}

/* --- the driver ------------------------------------------------------------- */

TAP(driver_restored, rq_err, driver *d) {
        node_current()->driver = d;
        return __real_driver_restored(d);
}

TAP(driver_free, driver *, driver *d) {
        node_current()->driver = NULL;
        memset(&node_current()->heard, 0, sizeof node_current()->heard);
        return __real_driver_free(d);
}

TAP(driver_turn, void, driver *d, uint64_t now_us, uint64_t wall_us, driver_plan *plan) {
        __real_driver_turn(d, now_us, wall_us, plan);
        if (watched() != NULL)
                shadow_on_plan(world_running(), watched(), plan);
}

TAP(driver_receive, rq_err, driver *d, const raft_message *message, rq_bytes records, uint64_t now_us) {
        trace_message(message->from, message, true);
        const rq_err r = __real_driver_receive(d, message, records, now_us);
        if (watched() != NULL)
                check_received(world_running(), watched(), message, r);
        if (watched() != NULL && r >= 0)
                check_arrived(world_running(), watched(), message, records);
        return r;
}

TAP(driver_forwarded, rq_err, driver *d, const driver_forward *forward) {
        world *w = world_running();
        trace_with(forward->to,
                   (trace_record) { .event = TRACE_RECEIVE_FORWARD, .term = forward->term, .index = forward->seed });
        if (!w->healed && world_chance(w, w->tuning.refusals))
                return world_chance(w, 500) ? RQ_EFULL : RQ_ENOTLEADER;
        return __real_driver_forwarded(d, forward);
}

TAP(driver_forward_refused, void, driver *d, raft_id from, raft_term term, uint64_t seed, rq_err err) {
        trace_with(from, (trace_record) { .event = TRACE_RECEIVE_FORWARD_REFUSED, .term = term, .index = seed,
                                          .note = rq_err_text(err) });
        __real_driver_forward_refused(d, from, term, seed, err);
}

TAP(driver_peer_down, void, driver *d, raft_id id, bool refused) {
        trace_with(id, (trace_record) { .event = TRACE_PEER_DOWN, .flag = refused });
        __real_driver_peer_down(d, id, refused);
}

TAP(driver_compacted, void, driver *d, raft_index last) {
        const sim_node *n = watched();
        trace_with(0, (trace_record) { .event = TRACE_COMPACT, .index = last });
        if (n != NULL && n->witness && n->consensus != NULL)
                check_witness_drops(world_running(), n, last, witness_log_is_full(node_parts(n)->log_release));
        __real_driver_compacted(d, last);
}

TAP(driver_configure, rq_err, driver *d, const membership *target) {
        raft_index previous = 0;
        (void) driver_membership(d, &previous);
        const rq_err r = __real_driver_configure(d, target);
        if (r >= 0 && watched() != NULL)
                check_change_begun(world_running(), watched(), previous);
        return r;
}

/* The directory is opened next, which must be able to fail. */
TAP(rebase_now, rq_err, const log_io *io, int dir_fd, const char *dir_path, const rq_uuid *disk_uuid,
    base_file *base, uint64_t segment_bytes) {
        world *w = world_running();
        const rq_err r = __real_rebase_now(io, dir_fd, dir_path, disk_uuid, base, segment_bytes);
        if (!w->healed && w->faults.weights[FAULT_SYNC_FAILS] > 0 && world_chance(w, 200))
                disk_fail_next_sync(node_current()->disk);
        return r;
}

TAP(index_jump_skipped, uint64_t, uint64_t last_index, uint64_t wall_us, uint64_t random) {
        rq_assert(__real_index_jump_skipped(last_index, wall_us, random) > 0);
        return jumps_skipped(world_running(), random);
}

/* --- what is sent ----------------------------------------------------------- */

TAP(peers_send, rq_err, peers *p, const raft_message *message) {
        trace_message(message->to, message, false);
        if (watched() != NULL)
                check_sent(world_running(), watched(), message);
        if (watched() != NULL && message->type == RAFT_MSG_HEARTBEAT)
                check_heartbeat_sent(world_running(), watched(), message);
        return __real_peers_send(p, message);
}

TAP(peers_send_append, rq_err, peers *p, const raft_message *message, const rq_bytes *pieces, size_t count) {
        trace_message(message->to, message, false);
        if (watched() != NULL)
                check_append_sent(world_running(), watched(), message);
        return __real_peers_send_append(p, message, pieces, count);
}

TAP(peers_send_forward, rq_err, peers *p, const driver_forward *forward) {
        const rq_err r = __real_peers_send_forward(p, forward);
        if (r >= 0)
                trace_with(forward->to, (trace_record) { .event = TRACE_SEND_FORWARD, .term = forward->term,
                                                         .index = forward->seed });
        return r;
}

static void trace_offer(const peer_snapshot_offer *offer) {
        if (watched() != NULL)
                check_not_skipped(world_running(), watched(), "the snapshot index", offer->index);
        trace_with(offer->to, (trace_record) { .event = TRACE_SNAPSHOT_OFFER, .term = offer->term,
                                               .index = offer->index, .count = offer->session });
}

TAP(peers_send_snapshot_offer, rq_err, peers *p, const peer_snapshot_offer *offer, const rq_bytes pieces[static 2]) {
        store_state image;
        trace_offer(offer);
        rq_assert(pieces[1].size == sizeof image);
        memcpy(&image, pieces[1].data, sizeof image);
        if (watched() != NULL)
                check_database_offered(world_running(), watched(), &image, offer->verified);
        return __real_peers_send_snapshot_offer(p, offer, pieces);
}

TAP(peers_send_position, rq_err, peers *p, const peer_snapshot_offer *offer, rq_bytes members) {
        trace_offer(offer);
        if (watched() != NULL)
                check_position_offered(world_running(), watched(), offer->index);
        return __real_peers_send_position(p, offer, members);
}

TAP(peers_send_snapshot_reply, rq_err, peers *p, const peer_snapshot_reply *reply) {
        const bool is_done = reply->phase == PEER_SNAPSHOT_DONE;
        if (reply->phase != PEER_SNAPSHOT_STAGING)
                trace_with(reply->to, (trace_record) { .event = TRACE_SNAPSHOT_REPLY, .term = reply->term,
                                                       .index = reply->index, .count = reply->session,
                                                       .flag = is_done });
        if (is_done && watched() != NULL)
                check_snapshot_done(world_running(), watched(), reply->index);
        return __real_peers_send_snapshot_reply(p, reply);
}

TAP(peers_send_snapshot_wanted, rq_err, peers *p, const peer_snapshot_wanted *wanted) {
        trace_with(wanted->to,
                   (trace_record) { .event = TRACE_SNAPSHOT_WANTED, .term = wanted->term, .index = wanted->min_index });
        return __real_peers_send_snapshot_wanted(p, wanted);
}

TAP(peers_send_obstacle, rq_err, peers *p, const peer_obstacle *obstacle) {
        if (watched() != NULL)
                check_obstacle_sent(world_running(), watched(), obstacle);
        return __real_peers_send_obstacle(p, obstacle);
}
