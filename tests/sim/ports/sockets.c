/* peer/peer_socket.h and peer/peer_transport.h on the simulated network (net.h), without TLS. A descriptor names one
 * end of a connection. */
#include <arpa/inet.h>
#include <errno.h>
#include <event2/buffer.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "peer/peer_socket.h"
#include "peer/peer_transport.h"
#include "ports/ports.h"

enum { FD_BASE = 1 << 27 /* no descriptor of the kernel */ };

static int fd_of(const connection *c, net_side side) {
        return FD_BASE + 2 * (int) (c - world_running()->net.connections) + (int) side;
}

static connection *connection_of(int fd) { return &world_running()->net.connections[(fd - FD_BASE) / 2]; }
static net_side side_of(int fd) { return (net_side) (fd % 2); }

void peer_socket_close(int fd) { net_close(world_running(), connection_of(fd), side_of(fd)); }

void peer_socket_address(int fd, char ret_text[static PEER_SOCKET_ADDRESS_BYTES]) {
        net_address_of(connection_of(fd)->ends[!side_of(fd)].node, ret_text);
}

void peer_socket_set_patience(int fd, uint64_t quiet_us, uint64_t probe_us) {
        (void) fd;
        (void) quiet_us;
        (void) probe_us;
}

uint32_t peer_socket_rtt_us(int fd) {
        (void) fd;
        return 0;
}

/* --- connecting and listening ----------------------------------------------- */

struct peer_connect {
        connection *c;
        peer_connect_fn on_done;
        void *arg;
};

int peer_connect_begin(rq_loop *loop, const struct sockaddr *to, socklen_t size, peer_connect_fn on_done, void *arg,
                       peer_connect **ret_attempt) {
        struct sockaddr_in address;
        peer_connect *attempt = malloc(sizeof *attempt);
        (void) loop;
        rq_assert(attempt != NULL && size == sizeof address);
        memcpy(&address, to, sizeof address);
        connection *c = net_connect(world_running(), node_current()->number, ntohl(address.sin_addr.s_addr) - NET_HOST);
        *attempt = (peer_connect) { .c = c, .on_done = on_done, .arg = arg };
        *ret_attempt = c->attempt = attempt;
        return 0;
}

peer_connect *peer_connect_cancel(peer_connect *attempt) {
        if (attempt == NULL)
                return NULL;
        attempt->c->attempt = NULL;
        net_close(world_running(), attempt->c, NET_DIALER);
        free(attempt);
        return NULL;
}

static void end_attempt(connection *c, packet_kind result) {
        const peer_connect done = *c->attempt;
        if (result == PACKET_CONNECTED)
                free(RQ_TAKE(c->attempt, NULL));
        else
                (void) peer_connect_cancel(c->attempt);
        done.on_done(done.arg, result == PACKET_CONNECTED ? fd_of(c, NET_DIALER)
                               : result == PACKET_REFUSED ? -ECONNREFUSED : -ECONNRESET);
}

struct peer_listener {
        peer_accept_fn on_accept;
        void *arg;
};

rq_err peer_listener_new(rq_loop *loop, const char *address, peer_accept_fn on_accept, void *arg,
                         peer_listener **ret_listener) {
        sim_node *n = node_current();
        (void) loop, (void) address;
        *ret_listener = n->listener = malloc(sizeof *n->listener);
        rq_assert(n->listener != NULL);
        *n->listener = (peer_listener) { on_accept, arg };
        return RQ_OK;
}

peer_listener *peer_listener_free(peer_listener *listener) {
        node_current()->listener = NULL;
        free(listener);
        return NULL;
}

uint16_t peer_listener_port(const peer_listener *listener) {
        (void) listener;
        return NET_PORT;
}

void port_socket_accept(world *w, connection *c) {
        sim_node *n = w->nodes[c->ends[NET_ACCEPTOR].node];
        const struct sockaddr_in from = { .sin_family = AF_INET,
                                          .sin_addr.s_addr = htonl(NET_HOST + c->ends[NET_DIALER].node) };
        node_enter(w, n);
        n->listener->on_accept(n->listener->arg, fd_of(c, NET_ACCEPTOR), (const struct sockaddr *) &from);
        node_leave(w, n);
}

/* --- bytes ------------------------------------------------------------------ */

struct peer_transport {
        int fd;
        const peer_transport_handlers *handlers;
        void *owner;
        struct evbuffer *input;
        bool deaf;
};

rq_err peer_transport_new(rq_loop *loop, int take_fd, const peer_transport_options *options,
                          const peer_transport_handlers *handlers, void *owner, size_t drained_bytes,
                          peer_transport **ret_transport) {
        peer_transport *t = malloc(sizeof *t);
        (void) loop, (void) options, (void) drained_bytes;
        rq_assert(t != NULL);
        *t = (peer_transport) { .fd = take_fd, .handlers = handlers, .owner = owner, .input = evbuffer_new() };
        rq_assert(t->input != NULL);
        *ret_transport = connection_of(take_fd)->ends[side_of(take_fd)].transport = t;
        return RQ_OK;
}

peer_transport *peer_transport_free(peer_transport *t) {
        if (t == NULL)
                return NULL;
        connection_of(t->fd)->ends[side_of(t->fd)].transport = NULL;
        peer_socket_close(t->fd);
        evbuffer_free(t->input);
        free(t);
        return NULL;
}

/* The link sends whole frames. Each one is an effect of its own, and meets its own faults. */
rq_err peer_transport_send(peer_transport *t, rq_bytes bytes) {
        for (size_t at = 0; at < bytes.size && node_effect(node_current());) {
                peer_header header;
                rq_assert(peer_header_decode(bytes.data + at, &header) >= 0);
                const size_t size = PEER_HEADER_BYTES + (size_t) header.body_bytes + header.payload_bytes;
                net_send(world_running(), connection_of(t->fd), side_of(t->fd), &header,
                         rq_bytes_of(bytes.data + at, size));
                at += size;
        }
        return RQ_OK;
}

/* A bulk connection seems to be nearly full at all times, so that its window is the one that the seed has chosen. */
size_t peer_transport_queued_bytes(const peer_transport *t) {
        const connection *c = connection_of(t->fd);
        if (!net_is_bulk(c, side_of(t->fd)))
                return 0;
        return PEERS_BULK_WINDOW_BYTES - world_running()->tuning.link_bytes + c->ends[NET_DIALER].queued_bytes;
}

void port_socket_drained(world *w, connection *c, net_side side) {
        sim_node *n = w->nodes[c->ends[side].node];
        const peer_transport *t = c->ends[side].transport;
        node_enter(w, n);
        t->handlers->on_drained(t->owner);
        node_leave(w, n);
}

void port_socket_receive(world *w, connection *c, net_side side, const packet *p) {
        sim_node *n = w->nodes[c->ends[side].node];
        peer_transport *t = c->ends[side].transport;
        if (t != NULL && t->deaf)
                return;
        node_enter(w, n);
        if (t == NULL) {
                end_attempt(c, p->kind);
        } else if (p->kind == PACKET_FRAME) {
                if (p->type == PEER_OLD_COPY)
                        check_told_old_copy(w, n, c->ends[!side].node);
                rq_assert(evbuffer_add(t->input, p->data, p->size) == 0);
                t->handlers->on_readable(t->owner);
        } else {
                t->handlers->on_end(t->owner, p->kind == PACKET_CLOSED ? RQ_OK : RQ_EPIPE);
        }
        node_leave(w, n);
}

struct evbuffer *peer_transport_input(peer_transport *t) { return t->input; }
void peer_transport_want(peer_transport *t, size_t wanted, size_t ahead) { (void) t, (void) wanted, (void) ahead; }
void peer_transport_stop_reading(peer_transport *t) { t->deaf = true; }
int peer_transport_fd(const peer_transport *t) { return t->fd; }

/* It is open from the start, and has no handshake that could fail. */
bool peer_transport_is_open(const peer_transport *t) { return t != NULL; }
bool peer_transport_is_tls(const peer_transport *t) { return (void) t, false; }
bool peer_transport_met_plain(const peer_transport *t) { return (void) t, false; }
const char *peer_transport_problem(const peer_transport *t) { return (void) t, ""; }
