/* Sends appends, forwards, and messages between stores. Read replicas share the memory and the time that this takes, so
 * that any number of them cannot hold up the voters. */
#include "peer/peers_state.h"

#include <stdlib.h>

#include "base/assert.h"

enum {
        FAR_US               = 10000, /* a round trip that suggests a link slower than compression */
        REPLICA_SHARE_BYTES  = 1024 * 1024,       /* may always be queued for a replica */
        REPLICAS_QUEUE_BYTES = 128 * 1024 * 1024, /* more only while all of their queues hold less than this */
        REPLICAS_TURN_BYTES  = 2 * 1024 * 1024,   /* sent to all of them before the loop pauses for other work */
        REPLICAS_PAUSE_US    = 1000,
        RELAYED_BYTES_MAX    = 10 * 1024 * 1024, /* for one member: two transfers have 4 MiB in flight each */
        RELAYED_SMALL_BYTES  = 1024,
        RELAYED_SHARE        = 8,                /* one relayed byte for so many of entries, at least */
        ALL_RELAYED_BYTES_MAX = 2 * RELAYED_BYTES_MAX,
};

typedef struct relayed {
        rq_list node;
        size_t size;
        uint8_t data[];
} relayed;

static size_t size_of(const rq_bytes *pieces, size_t count) {
        size_t size = 0;
        for (size_t i = 0; i < count; i++)
                size += pieces[i].size;
        return size;
}

/* Whether the replicas' queues have room for so many bytes beyond their shares. */
static bool has_memory_for(const peers *p, size_t size) {
        size_t queued = 0;
        for (size_t i = 0; i < p->member_count; i++) {
                const peer_link *link = peers_link_to(p->members[i], PEER_BULK);
                if (link != NULL && peers_is_replica(p->members[i]))
                        queued += peer_link_queued_bytes(link);
        }
        return queued == 0 || queued + size <= REPLICAS_QUEUE_BYTES;
}

static bool is_worth_compressing(const peers *p, const remote *r, const peer_link *link, size_t size) {
        return r->protocol_minor >= PEER_MINOR_COMPRESSION && peer_compress_accepts(size) &&
               (peers_is_replica(r) || p->o.self.dials_only || peer_link_rtt_us(link) >= FAR_US);
}

/* key: equal for equal records, so that those for several members are compressed once. NULL: they have none. */
static rq_err send_records(peers *p, raft_id to, uint16_t type, rq_bytes body, const rq_bytes *pieces,
                           size_t piece_count, const peer_compress_key *key) {
        remote *r = peers_member(p, to);
        peer_link *link = r != NULL ? peers_link_to(r, PEER_BULK) : NULL;
        const size_t size = size_of(pieces, piece_count);
        peer_header header = { .type = type };
        rq_bytes packed;
        if (link != NULL && peers_is_replica(r)) {
                r->refused_bytes = size > REPLICA_SHARE_BYTES && !has_memory_for(p, size) ? size : 0;
                if (r->refused_bytes > 0)
                        return RQ_EFULL;
                p->replicas_turn_bytes += size;
        }
        header.compressed = link != NULL && is_worth_compressing(p, r, link, size) &&
                            peer_compress(&p->compressor, key, pieces, piece_count, &packed);
        return header.compressed ? peers_send_on(p, link, &header, body, &packed, 1)
                                 : peers_send_on(p, link, &header, body, pieces, piece_count);
}

static relayed *take_relayed(remote *r) {
        relayed *first = RQ_LIST_ENTRY(r->relayed.next, relayed, node);
        rq_list_remove(&first->node);
        rq_assert(r->relayed.next != &first->node);
        r->overtaking_bytes = 0;
        r->relayed_bytes -= sizeof *first + first->size;
        return first;
}

void peers_drop_relayed(remote *r) {
        while (r->relayed_bytes > 0)
                free(take_relayed(r));
}

/* A large message waits while the connection is backed up, which guarantees a call of peers_bulk_drained(). */
static bool may_send_relayed(const remote *r, const peer_link *link) {
        const size_t size = RQ_LIST_ENTRY(r->relayed.next, relayed, node)->size;
        return size <= RELAYED_SMALL_BYTES || peer_link_queued_bytes(link) <= PEER_DRAINED_BYTES ||
               r->overtaking_bytes >= RELAYED_SHARE * size;
}

static void send_relayed(peers *p, remote *r) {
        const peer_link *link = peers_link_to(r, PEER_BULK);
        uint8_t body[PEER_TURN_BYTES];
        while (r->relayed_bytes > 0 && link != NULL && may_send_relayed(r, link)) {
                relayed *first = take_relayed(r);
                const rq_bytes message = rq_bytes_of(first->data, first->size);
                peer_turn_encode(p->id, r->id, body);
                (void) send_records(p, r->id, PEER_RELAY, rq_bytes_of(body, sizeof body), &message, 1, NULL);
                free(first);
        }
}

/* A connection that appends keep busy still carries some relayed messages. */
static rq_err send_entries(peers *p, raft_id to, uint16_t type, rq_bytes body, const rq_bytes *pieces,
                           size_t piece_count, const peer_compress_key *key) {
        const rq_err err = send_records(p, to, type, body, pieces, piece_count, key);
        remote *r = err >= 0 ? peers_member(p, to) : NULL;
        if (r != NULL && r->relayed_bytes > 0) {
                r->overtaking_bytes += size_of(pieces, piece_count);
                send_relayed(p, r);
        }
        return err;
}

rq_err peers_send_append(peers *p, const raft_message *message, const rq_bytes *pieces, size_t piece_count) {
        uint8_t body[PEER_RAFT_BYTES_MAX];
        rq_assert(message->type == RAFT_MSG_APPEND);
        const size_t size = peer_raft_encode(message, body);
        const remote *r = peers_member(p, message->to);
        const bool is_sealed = r != NULL && r->witness;
        const peer_compress_key key = { message->term, message->append.previous_index, message->append.count };
        return send_entries(p, message->to, peer_raft_type(message->type), rq_bytes_of(body, size), pieces,
                            piece_count, is_sealed ? NULL : &key);
}

rq_err peers_send_forward(peers *p, const driver_forward *forward) {
        uint8_t body[PEER_FORWARD_BYTES];
        peer_forward_encode(p->id, forward, body);
        return send_entries(p, forward->to, PEER_FORWARD, rq_bytes_of(body, sizeof body), &forward->body, 1, NULL);
}

rq_err peers_send_relay(peers *p, raft_id to, rq_bytes message) {
        remote *r = peers_member(p, to);
        const size_t size = sizeof(relayed) + message.size;
        size_t all_bytes = 0;
        rq_assert(message.size <= PEER_RELAY_BYTES_MAX);
        if (r == NULL || peers_link_to(r, PEER_BULK) == NULL)
                return RQ_EPIPE;
        if (r->protocol_minor < PEER_MINOR_REPAIR)
                return RQ_EVERSION;
        for (size_t i = 0; i < p->member_count; i++)
                all_bytes += p->members[i]->relayed_bytes;
        if (r->relayed_bytes + size > RELAYED_BYTES_MAX || all_bytes + size > ALL_RELAYED_BYTES_MAX) {
                p->stats.dropped_count++;
                return RQ_EFULL;
        }
        relayed *last = malloc(size);
        if (last == NULL)
                return RQ_ENOMEM;
        last->size = message.size;
        if (message.size > 0)
                memcpy(last->data, message.data, message.size);
        rq_list_append(&r->relayed, &last->node);
        r->relayed_bytes += size;
        send_relayed(p, r);
        return RQ_OK;
}

static size_t replica_window(peers *p, const remote *r) {
        const bool is_turn_over = p->replicas_turn_bytes >= REPLICAS_TURN_BYTES;
        if (is_turn_over && !p->replicas_pause) {
                p->replicas_pause = true;
                rq_timer_set(&p->replicas_timer, REPLICAS_PAUSE_US);
        }
        if (is_turn_over || (r->refused_bytes > 0 && !has_memory_for(p, r->refused_bytes)))
                return 0;
        const bool is_backed_up = peer_link_queued_bytes(peers_link_to(r, PEER_BULK)) >= REPLICA_SHARE_BYTES;
        return is_backed_up && has_memory_for(p, PEERS_BULK_WINDOW_BYTES) ? PEERS_BULK_WINDOW_BYTES
                                                                          : REPLICA_SHARE_BYTES;
}

size_t peers_bulk_room(peers *p, raft_id to) {
        remote *r = peers_member(p, to);
        const peer_link *link = r != NULL ? peers_link_to(r, PEER_BULK) : NULL;
        if (link == NULL || peer_link_is_closing(link))
                return 0; /* on_room() is called when the connection is up */
        const size_t queued = peer_link_queued_bytes(link);
        const size_t window = peers_is_replica(r) ? replica_window(p, r) : PEERS_BULK_WINDOW_BYTES;
        r->wants_room |= queued > PEER_DRAINED_BYTES;
        return queued < window ? window - queued : 0;
}

void peers_bulk_drained(peers *p, remote *r) {
        send_relayed(p, r);
        if (!r->wants_room)
                return;
        r->wants_room = false;
        p->o.callbacks.on_room(p->o.callbacks.arg, r->id);
        peers_touch(p, false);
}

void peers_bulk_resume(void *arg) {
        peers *p = arg;
        p->replicas_pause = false;
        p->replicas_turn_bytes = 0;
        peers_touch(p, false);
}
