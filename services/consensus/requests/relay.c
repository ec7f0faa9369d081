#include "requests/relay.h"

#include "base/assert.h"
#include "consensus.pb-c.h"

static void say(ipc_link *link, uint64_t request_id, const Rq__Turn *body, rq_bytes word) {
        uint8_t packed[64];
        rq_assert(rq__turn__get_packed_size(body) <= sizeof packed);
        (void) ipc_link_send(link, IPC_TURN, request_id, rq_bytes_of(packed, rq__turn__pack(body, packed)), word);
}

/* false: this node has no gateway now that understands it. */
static bool tell_gateway(const node_context *node, raft_id from, rq_bytes word) {
        Rq__Turn body = RQ__TURN__INIT;
        ipc_link *link;
        bool told = false;
        body.member = from;
        for (size_t cursor = 0; (link = gateways_next(node->gateways, &cursor)) != NULL;) {
                if (ipc_link_role(link) != IPC_GATEWAY || ipc_link_protocol_minor(link) < IPC_MINOR_TURN)
                        continue;
                say(link, 0, &body, word);
                told = true;
        }
        return told;
}

/* Counts in *ret_counts whether the member is told. */
static void tell(const node_context *node, raft_id to, rq_bytes word, Rq__Turn *ret_counts) {
        if (to == node->raft_id) {
                ret_counts->told += tell_gateway(node, to, word);
                return;
        }
        const rq_err r = peers_send_turn(node->peers, to, word);
        ret_counts->told += r >= 0;
        ret_counts->older += r == RQ_EVERSION;
}

static void tell_all(const node_context *node, bool this_node, rq_bytes word, Rq__Turn *ret_counts) {
        const membership *m = node_members(node);
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (this_node || id != node->raft_id)
                        tell(node, id, word, ret_counts);
        }
}

rq_err relay_on_word(node_context *node, ipc_link *link, const ipc_frame *frame) {
        Rq__Turn counts = RQ__TURN__INIT;
        const Rq__Turn *body = rq__turn__unpack(rq_arena_allocator(node->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const Rq__Turn__To to = body->to;
        const raft_id only = to == RQ__TURN__TO__MEMBER ? body->member : node_is_unformed(node) ? 0 : node_leader(node);
        rq_arena_reset(node->arena);
        if (to == RQ__TURN__TO__ALL && !node_is_unformed(node))
                tell_all(node, true, frame->payload, &counts);
        else if (to != RQ__TURN__TO__ALL && only != 0)
                tell(node, only, frame->payload, &counts);
        if (to == RQ__TURN__TO__ALL || counts.told == 0)
                say(link, frame->request_id, &counts, (rq_bytes) {0});
        return RQ_OK;
}

void relay_gateway_gone(const node_context *node) {
        Rq__Turn nobody = RQ__TURN__INIT;
        if (!node_is_unformed(node))
                tell_all(node, false, (rq_bytes) {0}, &nobody);
}

void relay_on_peer(const node_context *node, raft_id from, rq_bytes word) {
        if (!tell_gateway(node, from, word) && word.size > 0)
                (void) peers_send_turn(node->peers, from, (rq_bytes) {0});
}
