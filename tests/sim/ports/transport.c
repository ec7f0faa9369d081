/* server/transport.h and server/http_listen.h: the connections of gateway/socket.h, without TLS. A descriptor is the
 * number of a request. No socket listens: connections are handed to the server directly. */
#include "server/transport.h"

#include <string.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "ports/ports.h"
#include "server/http_listen.h"

enum { DELAY_US = 20, FIRST_FD = 1 << 24 };

static http_socket_pair *socket_of(const transport *t) {
        return &calls_find(world_running(), (uint64_t) (t->fd - FIRST_FD))->socket;
}

static void plan(world *w, const http_socket_pair *s, event_type type) {
        world_plan(w, DELAY_US + world_random(w, DELAY_US),
                   (event) { .type = type, .node = (uint8_t) s->n->number, .number = s->number });
}

/* --- the client's end -------------------------------------------------------- */

void socket_connect(world *w, http_socket_pair *s) {
        s->sent_us = node_now_us(w, s->n);
        plan(w, s, EVENT_SOCKET);
}

void socket_close(world *w, http_socket_pair *s) {
        s->client_closed = true;
        plan(w, s, EVENT_SOCKET);
}

/* --- events, which are level-triggered ---------------------------------------- */

static bool is_readable(const http_socket_pair *s) {
        return s->transport != NULL && s->transport->reading && (s->to_gateway.size > 0 || s->client_closed);
}

static void hang_up(http_socket_pair *s) {
        if (!RQ_TAKE(s->gateway_closed, true))
                plan(world_running(), s, EVENT_RESPONSE);
}

void socket_on_event(world *w, http_socket_pair *s) {
        const gateway_process *p = &s->n->process;
        if (s->was_accepted ? s->transport == NULL : s->gateway_closed || p->service == NULL || p->stopping) {
                hang_up(s);
                return;
        }
        process_enter(s->n);
        if (!RQ_TAKE(s->was_accepted, true))
                embedded_accept(p->service, FIRST_FD + (int) s->number);
        transport *t = s->transport;
        if (RQ_TAKE(s->wants_write, false))
                t->on_writable(t->arg);
        else if (is_readable(s))
                t->on_readable(t->arg);
        else if (s->is_reset && t->on_reset != NULL)
                RQ_TAKE(t->on_reset, NULL)(t->arg);
        if (is_readable(s))
                plan(w, s, EVENT_SOCKET);
        process_leave(w, s->n);
}

/* --- the gateway's end ------------------------------------------------------- */

rq_err transport_init(transport *t, rq_loop *loop, int take_fd, transport_tls *shared, void (*on_readable)(void *arg),
                      void (*on_writable)(void *arg), void *arg) {
        (void) loop;
        rq_assert(shared == NULL);
        *t = (transport) { .fd = take_fd, .state = TRANSPORT_OPEN, .reading = true, .on_readable = on_readable,
                           .on_writable = on_writable, .arg = arg };
        socket_of(t)->transport = t;
        return RQ_OK;
}

void transport_done(transport *t) {
        socket_of(t)->transport = NULL;
        hang_up(socket_of(t));
        rq_buf_done(&t->out);
        *t = (transport) { .fd = -1 };
}

void transport_cut(transport *t) { t->broken = true; }
void transport_shutdown(transport *t) { hang_up(socket_of(t)); }

rq_err transport_read(transport *t, void *data, size_t size, size_t *ret_size) {
        http_socket_pair *s = socket_of(t);
        const size_t left = s->to_gateway.size - s->read_bytes;
        if (s->is_reset)
                return RQ_EPIPE;
        *ret_size = size < left ? size : left;
        if (left == 0)
                return s->client_closed ? RQ_OK : RQ_EAGAIN;
        memcpy(data, s->to_gateway.data + s->read_bytes, *ret_size);
        s->read_bytes += *ret_size;
        if (*ret_size == left) {
                rq_buf_done(&s->to_gateway);
                s->read_bytes = 0;
        }
        return RQ_OK;
}

void transport_want_read(transport *t, bool wanted) {
        if (RQ_TAKE(t->reading, wanted) != wanted && is_readable(socket_of(t)))
                plan(world_running(), socket_of(t), EVENT_SOCKET);
}

void transport_want_write(transport *t) {
        socket_of(t)->wants_write = true;
        plan(world_running(), socket_of(t), EVENT_SOCKET);
}

void transport_watch_reset(transport *t, void (*on_reset)(void *arg)) {
        t->on_reset = on_reset;
        if (socket_of(t)->is_reset)
                plan(world_running(), socket_of(t), EVENT_SOCKET);
}

rq_buf *transport_out(transport *t) { return &t->out; }
size_t transport_queued(const transport *t) { return t->out.size; }

rq_err transport_adopt(transport *t, rq_buf *take_bytes) {
        rq_assert(rq_buf_append_bytes(&t->out, rq_buf_bytes(take_bytes)) >= 0);
        rq_buf_done(take_bytes);
        return RQ_OK;
}

rq_err transport_send(transport *t, rq_bytes first, rq_bytes second, size_t *ret_sent) {
        rq_assert(rq_buf_append_bytes(&t->out, first) >= 0 && rq_buf_append_bytes(&t->out, second) >= 0);
        (void) transport_flush(t, ret_sent);
        return RQ_OK;
}

rq_err transport_flush(transport *t, size_t *ret_sent) {
        http_socket_pair *s = socket_of(t);
        *ret_sent = 0;
        s->wants_write = false;
        if (t->out.size == 0)
                return RQ_OK;
        if (s->is_reset)
                return RQ_EPIPE;
        if (s->client_closed) {
                s->is_reset = true;
                plan(world_running(), s, EVENT_SOCKET);
        } else if (process_effect(s->n)) {
                rq_assert(rq_buf_append_bytes(&s->to_client, rq_buf_bytes(&t->out)) >= 0);
                plan(world_running(), s, EVENT_RESPONSE);
        }
        *ret_sent = RQ_TAKE(t->out.size, 0);
        return RQ_OK;
}

uint64_t transport_silence_us(const transport *t) {
        return node_now_us(world_running(), socket_of(t)->n) - socket_of(t)->sent_us;
}

void transport_peer_of(const char *address, uint8_t key[static 9], char text[static 64]) {
        memset(key, 4, 9);
        (void) snprintf(text, 64, "%s", address);
}

void transport_peer(const transport *t, uint8_t key[static 9], char text[static 64]) {
        (void) t;
        transport_peer_of("client", key, text);
}

rq_err transport_tls_init(transport_tls *shared, rq_loop *loop, rq_tls *tls) {
        (void) shared, (void) loop, (void) tls;
        return RQ_ECONFIG;
}

void transport_tls_done(transport_tls *shared) { (void) shared; }

/* --- listening --------------------------------------------------------------- */

rq_err http_listen(const http_place *place, http_socket sockets[static HTTP_LISTENERS_MAX], size_t *ret_count) {
        (void) place, (void) sockets;
        *ret_count = 0;
        return RQ_OK;
}

void http_socket_close(http_socket *s) { (void) s; }

bool http_socket_is_local(const http_socket *s) {
        (void) s;
        return true;
}

void http_socket_text(const http_socket *s, char text[static HTTP_ADDRESS_BYTES]) {
        (void) s;
        (void) snprintf(text, HTTP_ADDRESS_BYTES, "simulated");
}
