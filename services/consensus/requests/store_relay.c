#include "requests/store_relay.h"

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus.pb-c.h"

enum {
        REVIEW_US      = 100 * 1000,       /* the list of peers is rebuilt at most this often */
        LINK_BYTES_MAX = 48 * 1024 * 1024, /* queued to the store; log entries alone may take 32 MiB */
};

/* The order of sources for a repair. */
typedef enum rank { RANK_FOLLOWER, RANK_LEADER, RANK_REPLICA, RANK_DIFFERS, RANK_UNUSABLE } rank;

struct store_relay {
        node_context *node;
        const struct divergence *divergence;

        bool has_sent;
        rq_buf sent; /* the last RELAY_PEERS on this link */
        uint64_t review_us;
};

static ipc_link *link_to_store(const node_context *node) {
        ipc_link *link = node_store_link(node);
        return link != NULL && ipc_link_protocol_minor(link) >= IPC_MINOR_REPAIR ? link : NULL;
}

static bool has_database(const node_context *node, raft_id id) {
        const member *m = node_is_active_member(node) ? node_find_member(node, id) : NULL;
        return m != NULL && !m->witness;
}

rq_err store_relay_on_store(struct store_relay *r, const ipc_frame *frame) {
        const Rq__Relay *body =
                rq__relay__unpack(rq_arena_allocator(r->node->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const raft_id to = body->peer;
        rq_arena_reset(r->node->arena);
        if (has_database(r->node, to))
                (void) peers_send_relay(r->node->peers, to, frame->payload);
        return RQ_OK;
}

void store_relay_on_peer(struct store_relay *r, raft_id from, rq_bytes message) {
        ipc_link *link = link_to_store(r->node);
        Rq__Relay body = RQ__RELAY__INIT;
        uint8_t packed[16];
        if (link == NULL || !has_database(r->node, from) || ipc_link_queued_bytes(link) > LINK_BYTES_MAX)
                return;
        body.peer = from;
        rq_assert(rq__relay__get_packed_size(&body) <= sizeof packed);
        (void) ipc_link_send(link, IPC_RELAY, 0, rq_bytes_of(packed, rq__relay__pack(&body, packed)), message);
}

/* A member that differs in one database is still a source for the others. Leaving it out could leave no source. */
static rank rank_of(const struct store_relay *r, const member *m, raft_id id) {
        peers_view peer;
        divergence_view store;
        if (!peers_view_of(r->node->peers, id, &peer) || !peer.up || peer.protocol_minor < PEER_MINOR_REPAIR ||
            !divergence_view_of(r->divergence, id, &store) || store.generation == 0)
                return RANK_UNUSABLE;
        if (divergence_has_differed(r->divergence, id))
                return RANK_DIFFERS;
        if (!m->voter)
                return RANK_REPLICA;
        return id == node_leader(r->node) ? RANK_LEADER : RANK_FOLLOWER;
}

static rq_err encode_peers(const struct store_relay *r, const membership *m, rq_buf *ret_body) {
        Rq__RelayPeers__Peer listed[MEMBERSHIP_COUNT_MAX], *pointers[MEMBERSHIP_COUNT_MAX];
        rank ranks[MEMBERSHIP_COUNT_MAX];
        Rq__RelayPeers body = RQ__RELAY_PEERS__INIT;
        for (uint32_t i = 0; i < m->count; i++) {
                listed[i] = (Rq__RelayPeers__Peer) RQ__RELAY_PEERS__PEER__INIT;
                listed[i].id = membership_raft_id(&m->members[i].disk_uuid);
                listed[i].node_id = (char *) (uintptr_t) m->members[i].node_id;
                const bool counts = listed[i].id != r->node->raft_id && !m->members[i].witness;
                body.members += counts;
                ranks[i] = counts ? rank_of(r, &m->members[i], listed[i].id) : RANK_UNUSABLE;
        }
        for (rank wanted = RANK_FOLLOWER; wanted < RANK_UNUSABLE; wanted++)
                for (uint32_t i = 0; i < m->count; i++)
                        if (ranks[i] == wanted)
                                pointers[body.n_peers++] = &listed[i];
        body.peers = pointers;
        const rq_err err = rq_buf_reserve(ret_body, rq__relay_peers__get_packed_size(&body) + 1);
        if (err >= 0)
                ret_body->size = rq__relay_peers__pack(&body, ret_body->data);
        return err;
}

static void step(void *arg) {
        struct store_relay *r = arg;
        const uint64_t now_us = rq_clock_mono_us();
        if (now_us < r->review_us)
                return;
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        ipc_link *link = link_to_store(r->node);
        const membership *m = node_is_active_member(r->node) ? node_members(r->node) : NULL;
        if (link == NULL || m == NULL || encode_peers(r, m, &body) < 0)
                return;
        r->review_us = now_us + REVIEW_US;
        if ((r->has_sent && rq_bytes_equal(rq_buf_bytes(&body), rq_buf_bytes(&r->sent))) ||
            ipc_link_send(link, IPC_RELAY_PEERS, 0, rq_buf_bytes(&body), (rq_bytes) {0}) < 0)
                return;
        r->has_sent = true;
        rq_buf_done(&r->sent);
        r->sent = RQ_TAKE(body, (rq_buf) {0});
}

void store_relay_on_hello(struct store_relay *r) { r->review_us = 0; }

void store_relay_store_gone(struct store_relay *r) {
        r->has_sent = false;
        r->review_us = 0;
}

rq_err store_relay_init(struct store_relay *r, node_context *node, const struct divergence *divergence) {
        r->node = node;
        r->divergence = divergence;
        return RQ_OK;
}

static void release(void *arg) { rq_buf_done(&((struct store_relay *) arg)->sent); }

const part store_relay_part = { .size = sizeof(struct store_relay), .step = step, .done = release };
