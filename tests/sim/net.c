#include "net.h"

#include <stdlib.h>

#include "base/assert.h"
#include "ports/ports.h"

enum {
        RETRY_US  = 20000,  /* until the kernel repeats an attempt to connect */
        NOTICE_US = 300000, /* until it gives up a connection that gets no acknowledgement, at most */
        RESET_US  = 800,    /* until a reset arrives, at most */
};

void net_address_of(unsigned node, char ret_text[static NODE_ADDRESS_BYTES]) {
        (void) snprintf(ret_text, NODE_ADDRESS_BYTES, "10.0.0.%u:%d", node % NET_NODES_MAX + 1, NET_PORT);
}

bool net_is_bulk(const connection *c, net_side side) {
        return side == NET_DIALER && c->is_of_member && c->class == PEER_BULK;
}

static packet *packet_new(packet_kind kind, uint16_t type, rq_bytes frame) {
        packet *p = malloc(sizeof *p + frame.size);
        rq_assert(p != NULL);
        *p = (packet) { .kind = kind, .type = type, .size = frame.size };
        if (frame.size > 0)
                memcpy(p->data, frame.data, frame.size);
        return p;
}

static packet *signal_new(packet_kind kind) { return packet_new(kind, 0, (rq_bytes) {0}); }

static uint64_t latency(world *w, const connection *c) {
        return w->tuning.latency_us + world_random(w, w->tuning.latency_more_us) + w->net.slow_us[c->ends[0].node] +
               w->net.slow_us[c->ends[1].node];
}

static uint64_t notice_us(world *w) { return RETRY_US + world_random(w, NOTICE_US); }

/* An event at one end of a connection. */
static void plan(world *w, uint64_t after_us, event_type type, const connection *c, net_side at, packet *take) {
        world_plan(w, after_us, (event) { .type = type, .node = (uint8_t) c->ends[at].node, .class_ = (uint8_t) at,
                                          .tag = c->number, .number = (uint64_t) (c - w->net.connections),
                                          .data = take });
}

/* NULL: both ends have closed it since. */
static connection *connection_of(world *w, const event *e) {
        connection *c = &w->net.connections[e->number];
        return c->number == e->tag ? c : NULL;
}

static bool is_cut(const world *w, const connection *c, net_side from) {
        return w->net.cut[c->ends[from].node][c->ends[!from].node];
}

/* --- a connection breaks ---------------------------------------------------- */

static void drop_held(net_end *end) {
        packet **held = (packet **) (void *) end->held.data;
        for (size_t i = 0; i < end->held.size / sizeof(packet *); i++)
                free(held[i]);
        rq_buf_done(&end->held);
}

/* Each end learns of it after its own time. */
static void break_after(world *w, connection *c, uint64_t dialer_us, uint64_t acceptor_us) {
        if (c->is_broken)
                return;
        c->is_broken = true;
        for (net_side side = NET_DIALER; side <= NET_ACCEPTOR; side++) {
                drop_held(&c->ends[side]);
                if (c->ends[side].is_open)
                        plan(w, side == NET_DIALER ? dialer_us : acceptor_us, EVENT_PACKET, c, side,
                             signal_new(PACKET_RESET));
        }
}

static void reset(world *w, connection *c) {
        const uint64_t dialer_us = world_random(w, RESET_US);
        break_after(w, c, dialer_us, world_random(w, RESET_US));
}

void net_on_timeout(world *w, const event *e) {
        connection *c = connection_of(w, e);
        if (c == NULL || c->ends[e->class_].held.size == 0)
                return;
        const uint64_t other_us = notice_us(w);
        break_after(w, c, e->class_ == NET_DIALER ? 0 : other_us, e->class_ == NET_DIALER ? other_us : 0);
}

void net_break(world *w, unsigned from, unsigned to, peer_class class) {
        for (connection *c = w->net.connections; c < w->net.connections + w->net.slot_count; c++)
                if (c->number != 0 && c->ends[NET_DIALER].node == from && c->ends[NET_ACCEPTOR].node == to &&
                    c->class == class)
                        reset(w, c);
}

void net_set_rejecting(world *w, unsigned node, bool rejects) {
        w->net.rejects[node] = rejects;
        for (connection *c = w->net.connections; rejects && c < w->net.connections + w->net.slot_count; c++)
                if (c->number != 0 && (c->ends[0].node == node || c->ends[1].node == node))
                        reset(w, c);
}

void net_unplug(world *w, sim_node *n) {
        n->unplugged = true;
        for (connection *c = w->net.connections; c < w->net.connections + w->net.slot_count; c++) {
                if (c->number == 0 || (c->ends[0].node != n->number && c->ends[1].node != n->number))
                        continue;
                const uint64_t after_us = notice_us(w);
                break_after(w, c, after_us, after_us);
        }
}

/* --- sending ---------------------------------------------------------------- */

static void deliver_in_order(world *w, connection *c, net_side from, packet *take) {
        net_end *end = &c->ends[from];
        const uint64_t at_us = w->now_us + latency(w, c) + take->size / 100 + /* 100 MB/s */
                               sites_transit_us(w, end->node, c->ends[!from].node, take->size);
        if (end->last_at_us < at_us)
                end->last_at_us = at_us;
        plan(w, end->last_at_us - w->now_us, EVENT_PACKET, c, !from, take);
}

static void transmit(world *w, connection *c, net_side from, packet *take) {
        net_end *end = &c->ends[from];
        end->queued_bytes += take->size;
        if (c->is_broken) {
                free(take);
        } else if (!is_cut(w, c, from)) {
                deliver_in_order(w, c, from, take);
        } else {
                if (end->held.size == 0)
                        plan(w, notice_us(w), EVENT_TIMEOUT, c, from, NULL);
                rq_assert(rq_buf_append(&end->held, &take, sizeof(packet *)) >= 0);
        }
}

/* Half of the connections outlive a cut, and bring what was sent meanwhile. */
static void release_held(world *w, connection *c, net_side from) {
        net_end *end = &c->ends[from];
        packet **held = (packet **) (void *) end->held.data;
        if (world_chance(w, 500)) {
                reset(w, c);
                return;
        }
        for (size_t i = 0; i < end->held.size / sizeof(packet *); i++)
                deliver_in_order(w, c, from, held[i]);
        end->held.size = 0;
}

void net_set_cut(world *w, unsigned from, unsigned to, bool cut) {
        if (w->net.cut[from][to] == cut)
                return;
        w->net.cut[from][to] = cut;
        for (connection *c = w->net.connections; c < w->net.connections + w->net.slot_count; c++)
                for (net_side side = NET_DIALER; side <= NET_ACCEPTOR; side++)
                        if (c->ends[side].held.size > 0 && !is_cut(w, c, side))
                                release_held(w, c, side);
}

/* The frame arrives on whichever connection of this class the two nodes have by then. */
static void plan_stray(world *w, const connection *c, uint16_t type, rq_bytes frame, uint64_t after_us) {
        world_plan(w, after_us, (event) { .type = EVENT_STRAY, .node = (uint8_t) c->ends[NET_ACCEPTOR].node,
                                          .peer = (uint8_t) c->ends[NET_DIALER].node, .class_ = (uint8_t) c->class,
                                          .data = packet_new(PACKET_FRAME, type, frame) });
}

/* The other frames are sent once per connection, and rely on TCP. */
static bool is_repeated_by_sender(uint16_t type) {
        return (type >= PEER_RAFT_FIRST && type <= PEER_RAFT_LAST) || type == PEER_OBSTACLE || type == PEER_RELEASED ||
               (type >= PEER_SNAPSHOT_OFFER && type <= PEER_SNAPSHOT_WANTED);
}

/* True: the frame doesn't travel in order. Forwards are never doubled, and never overtake each other. */
static bool mistreat(world *w, const connection *c, uint16_t type, rq_bytes frame) {
        const net *n = &w->net;
        const bool doubles = is_repeated_by_sender(type);
        if (n->loss + n->duplication + n->delay + n->replay == 0 ||
            (!doubles && type != PEER_FORWARD && type != PEER_FORWARD_REFUSED))
                return false;
        if (w->healed) /* a lost message or two must not hinder progress */
                return n->loss > 0 && doubles && world_chance(w, 10);
        if (doubles && world_chance(w, n->duplication))
                plan_stray(w, c, type, frame, latency(w, c) + world_random(w, 20000));
        if (doubles && world_chance(w, n->replay))
                plan_stray(w, c, type, frame, world_random(w, 3000000));
        if (world_chance(w, n->loss))
                return true;
        if (type == PEER_FORWARD || !world_chance(w, n->delay))
                return false;
        plan_stray(w, c, type, frame, latency(w, c) + world_random(w, 100000));
        return true;
}

void net_send(world *w, connection *c, net_side side, const peer_header *header, rq_bytes frame) {
        if (header->type == PEER_HELLO && side == NET_DIALER) {
                peer_hello hello;
                const rq_bytes body = rq_bytes_of(frame.data + PEER_HEADER_BYTES, header->body_bytes);
                rq_assert(peer_hello_decode(body, &hello) >= 0);
                c->class = hello.class;
                c->is_of_member = !hello.visitor;
        }
        w->net.messages++;
        w->net.bytes += frame.size;
        if (!mistreat(w, c, header->type, frame))
                transmit(w, c, side, packet_new(PACKET_FRAME, header->type, frame));
}

/* --- opening and closing ---------------------------------------------------- */

connection *net_connect(world *w, unsigned from, unsigned to) {
        connection *c = w->net.connections;
        while (c->number != 0)
                rq_assert(++c < w->net.connections + NET_CONNECTIONS_MAX);
        if (c == w->net.connections + w->net.slot_count)
                w->net.slot_count++;
        rq_assert(to < w->node_count);
        *c = (connection) { .number = ++w->net.last_number,
                            .ends = { { .node = from, .is_open = true }, { .node = to } } };
        plan(w, latency(w, c) + sites_transit_us(w, from, to, 0), EVENT_CONNECT, c, NET_ACCEPTOR, NULL);
        return c;
}

void net_on_connect(world *w, const event *e) {
        connection *c = connection_of(w, e);
        const sim_node *target = w->nodes[e->node];
        if (c == NULL || c->is_broken)
                return;
        if (is_cut(w, c, NET_DIALER) || is_cut(w, c, NET_ACCEPTOR) || target->unplugged || target->uplink.has_nat) {
                plan(w, RETRY_US / 2 + world_random(w, RETRY_US), EVENT_CONNECT, c, NET_ACCEPTOR, NULL);
                return;
        }
        const bool is_rejected = !w->healed && (w->net.rejects[c->ends[0].node] || w->net.rejects[c->ends[1].node]);
        const bool is_refused = is_rejected || target->listener == NULL;
        transmit(w, c, NET_ACCEPTOR, signal_new(is_refused ? PACKET_REFUSED : PACKET_CONNECTED));
        if (is_refused)
                return;
        c->ends[NET_ACCEPTOR].is_open = true;
        port_socket_accept(w, c);
}

void net_close(world *w, connection *c, net_side side) {
        c->ends[side].is_open = false;
        if (!c->ends[!side].is_open) {
                drop_held(&c->ends[0]);
                drop_held(&c->ends[1]);
                c->number = 0;
        } else if (w->nodes[c->ends[side].node]->dying && !is_cut(w, c, side) && world_chance(w, 500)) {
                reset(w, c); /* otherwise what the kernel has still arrives */
        } else {
                transmit(w, c, side, signal_new(PACKET_CLOSED));
        }
}

/* --- arriving --------------------------------------------------------------- */

void net_on_packet(world *w, const event *e) {
        const packet *p = e->data;
        const net_side at = (net_side) e->class_;
        connection *c = connection_of(w, e);
        if (c == NULL || (c->is_broken && p->kind != PACKET_RESET))
                return;
        net_end *sender = &c->ends[!at];
        sender->queued_bytes -= p->size;
        c->is_greeted |= at == NET_ACCEPTOR;
        if (c->ends[at].is_open)
                port_socket_receive(w, c, at, p);
        if (connection_of(w, e) != NULL && p->size > 0 && sender->queued_bytes == 0 && sender->transport != NULL &&
            net_is_bulk(c, !at))
                port_socket_drained(w, c, !at);
}

void net_on_stray(world *w, const event *e) {
        for (connection *c = w->net.connections; c < w->net.connections + w->net.slot_count; c++)
                if (c->number != 0 && c->ends[NET_DIALER].node == e->peer && c->ends[NET_ACCEPTOR].node == e->node &&
                    c->class == e->class_ && c->is_of_member && c->is_greeted && c->ends[NET_ACCEPTOR].is_open) {
                        port_socket_receive(w, c, NET_ACCEPTOR, e->data);
                        return;
                }
}
