#include "requests/relay.h"

#include "base/assert.h"
#include "consensus.pb-c.h"
#include "feature_levels.h"

enum { RECEIPTS_MAX = 256 };

/* A message on a detour has a header: u8 kind, which no gateway uses as a type, and u64 member. */
enum {
        DETOUR_TO           = 240, /* to the leader; member 0: for all other read replicas */
        DETOUR_FROM         = 241, /* from the leader */
        DETOUR_HEADER_BYTES = 9,
};

/* The reply to a message for the voters. The gateway grants no lock without it, so it is delayed until the earlier
 * writes of replicas are committed. */
typedef struct receipt {
        uint32_t gateway, told, older;
        uint64_t request_id;
        raft_index index; /* as lock_gate_passed_index() */
} receipt;

struct relay {
        node_context *node;
        struct lock_gate *lock_gate;

        receipt receipts[RECEIPTS_MAX];
        uint32_t receipt_count;
};

static void say(ipc_link *link, uint64_t request_id, const Rq__Turn *body, rq_bytes word) {
        uint8_t packed[64];
        rq_assert(rq__turn__get_packed_size(body) <= sizeof packed);
        (void) ipc_link_send(link, IPC_TURN, request_id, rq_bytes_of(packed, rq__turn__pack(body, packed)), word);
}

/* false: this node has no gateway now that understands it. */
static bool say_to_gateway(const node_context *node, const Rq__Turn *body, rq_bytes word) {
        ipc_link *link;
        bool told = false;
        for (size_t cursor = 0; (link = gateways_next(node->gateways, &cursor)) != NULL;) {
                if (ipc_link_role(link) != IPC_GATEWAY || ipc_link_protocol_minor(link) < IPC_MINOR_TURN)
                        continue;
                say(link, 0, body, word);
                told = true;
        }
        return told;
}

/* Below this level, the coordinator sends no probes that would keep the gate closed. */
static bool uses_gate(const node_context *node) {
        return !node_is_unformed(node) && driver_feature_level(node->driver) >= SQL_RULES_0_4;
}

static bool tell_gateway(const node_context *node, raft_id from, rq_bytes word) {
        Rq__Turn body = RQ__TURN__INIT;
        body.member = from;
        body.is_replica = uses_gate(node) && node_lacks_vote(node, from);
        return say_to_gateway(node, &body, word);
}

static bool takes_detour(const node_context *node, raft_id to) {
        return to != node->raft_id && driver_feature_level(node->driver) >= DETOUR_LEVEL &&
               node_lacks_vote(node, node->raft_id) && node_lacks_vote(node, to) && !peers_is_up(node->peers, to);
}

static bool send_detour(const node_context *node, raft_id via, uint8_t kind, raft_id id, rq_bytes word) {
        uint8_t message[PEER_TURN_WORD_MAX];
        if (word.size == 0 || word.size > sizeof message - DETOUR_HEADER_BYTES)
                return false;
        message[0] = kind;
        rq_put_u64(message + 1, id);
        memcpy(message + DETOUR_HEADER_BYTES, word.data, word.size);
        return peers_send_turn(node->peers, via, rq_bytes_of(message, DETOUR_HEADER_BYTES + word.size)) >= 0;
}

/* False: the message is on no detour. */
static bool take_detour(const node_context *node, raft_id from, rq_bytes message) {
        if (message.size <= DETOUR_HEADER_BYTES || (message.data[0] != DETOUR_TO && message.data[0] != DETOUR_FROM))
                return false;
        const raft_id id = rq_get_u64(message.data + 1);
        const rq_bytes word = rq_bytes_of(message.data + DETOUR_HEADER_BYTES, message.size - DETOUR_HEADER_BYTES);
        const membership *m = message.data[0] == DETOUR_TO && node_leads(node) ? node_members(node) : NULL;
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const raft_id to = membership_raft_id(&m->members[i].disk_uuid);
                if (!m->members[i].voter && to != from && (id == 0 || id == to))
                        (void) send_detour(node, to, DETOUR_FROM, from, word);
        }
        if (message.data[0] == DETOUR_FROM && from == node_leader(node) && node_lacks_vote(node, id))
                (void) tell_gateway(node, id, word);
        return true;
}

/* Counts in *ret_counts whether the member is told. */
static void tell(const node_context *node, raft_id to, rq_bytes word, Rq__Turn *ret_counts) {
        if (to == node->raft_id) {
                ret_counts->told += tell_gateway(node, to, word);
                return;
        }
        if (takes_detour(node, to)) {
                ret_counts->told += send_detour(node, node_leader(node), DETOUR_TO, to, word);
                return;
        }
        const rq_err r = peers_send_turn(node->peers, to, word);
        ret_counts->told += r >= 0;
        ret_counts->older += r == RQ_EVERSION;
}

typedef enum audience { ALL_MEMBERS, OTHER_MEMBERS, VOTERS } audience;

static void tell_all(const node_context *node, audience whom, rq_bytes word, Rq__Turn *ret_counts) {
        const membership *m = node_members(node);
        bool needs_detour = false;
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                if (whom == VOTERS && !m->members[i].voter && !m->members[i].outgoing)
                        continue;
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (!m->members[i].voter && takes_detour(node, id))
                        needs_detour = true;
                else if (whom != OTHER_MEMBERS || id != node->raft_id)
                        tell(node, id, word, ret_counts);
        }
        if (needs_detour)
                (void) send_detour(node, node_leader(node), DETOUR_TO, 0, word);
}

/* False: the reply can be sent now. */
static bool delay_receipt(struct relay *r, ipc_link *link, uint64_t request_id, const Rq__Turn *counts) {
        const raft_index index = lock_gate_passed_index(r->lock_gate);
        if (index <= raft_commit_of(node_raft(r->node)) || r->receipt_count == RECEIPTS_MAX)
                return false;
        r->receipts[r->receipt_count++] = (receipt) { .gateway = gateways_number(link), .request_id = request_id,
                                                      .told = counts->told, .older = counts->older, .index = index };
        return true;
}

rq_err relay_on_word(struct relay *r, ipc_link *link, const ipc_frame *frame) {
        node_context *node = r->node;
        Rq__Turn counts = RQ__TURN__INIT;
        const Rq__Turn *body = rq__turn__unpack(rq_arena_allocator(node->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const Rq__Turn to = *body; /* it has numbers only */
        rq_arena_reset(node->arena);
        if (to.to != RQ__TURN__TO__ALL) {
                const raft_id only = to.to == RQ__TURN__TO__MEMBER ? to.member
                                     : node_is_unformed(node)      ? 0
                                                                   : node_leader(node);
                if (only != 0)
                        tell(node, only, frame->payload, &counts);
                /* An election is not a broken link: the gateway asks again once it knows the next leader. */
                if (only == 0 || counts.told > 0)
                        return RQ_OK;
        } else if (to.voters_only && uses_gate(node)) {
                lock_gate_set(r->lock_gate, to.database, to.member);
                tell_all(node, VOTERS, frame->payload, &counts);
                if (to.member != 0 && delay_receipt(r, link, frame->request_id, &counts))
                        return RQ_OK;
        } else if (!node_is_unformed(node)) {
                tell_all(node, ALL_MEMBERS, frame->payload, &counts);
        }
        say(link, frame->request_id, &counts, (rq_bytes) {0});
        return RQ_OK;
}

void relay_gateway_gone(struct relay *r) {
        Rq__Turn nobody = RQ__TURN__INIT;
        if (!node_is_unformed(r->node))
                tell_all(r->node, OTHER_MEMBERS, (rq_bytes) {0}, &nobody);
}

void relay_on_peer(struct relay *r, raft_id from, rq_bytes word) {
        if (!take_detour(r->node, from, word) && !tell_gateway(r->node, from, word) && word.size > 0)
                (void) peers_send_turn(r->node->peers, from, (rq_bytes) {0});
}

void relay_on_forward(struct relay *r, const driver_forward *forward) {
        Rq__Turn notice = RQ__TURN__INIT;
        notice.write_waits = lock_gate_on_forward(r->lock_gate, forward, &notice.database);
        if (notice.write_waits)
                (void) say_to_gateway(r->node, &notice, (rq_bytes) {0});
}

static void step(void *arg) {
        struct relay *r = arg;
        for (uint32_t i = r->receipt_count; i-- > 0;) {
                receipt *one = &r->receipts[i];
                Rq__Turn counts = RQ__TURN__INIT;
                if (one->index == UINT64_MAX)
                        one->index = lock_gate_passed_index(r->lock_gate);
                if (node_leads(r->node) && one->index > raft_commit_of(node_raft(r->node)))
                        continue;
                counts.told = one->told;
                counts.older = one->older;
                ipc_link *link = gateways_find(r->node->gateways, one->gateway);
                if (link != NULL)
                        say(link, one->request_id, &counts, (rq_bytes) {0});
                *one = r->receipts[--r->receipt_count];
        }
}

rq_err relay_init(struct relay *r, node_context *node, struct lock_gate *lock_gate) {
        r->node = node;
        r->lock_gate = lock_gate;
        return RQ_OK;
}

const part relay_part = { .size = sizeof(struct relay), .step = step };
