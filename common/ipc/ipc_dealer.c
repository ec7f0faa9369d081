/* Each connection has a socket of its own, which is closed when libzmq's monitor reports the end of the connection or
 * a failed attempt. Closing it discards its queue. See docs/decisions/0040-zeromq-on-our-loop.md gives the reasons. */
#include "ipc/ipc_dealer.h"

#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <zmq.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "ipc/ipc_report.h"
#include "log/log.h"

/* libzmq has this option since 4.3.0 in all builds, but declares it only with its draft API. */
#ifndef ZMQ_METADATA
#define ZMQ_METADATA 95
#endif

enum {
        ENVELOPE_BYTES    = 10,
        PARTS_MAX         = 3,       /* envelope, body, payload */
        RETRY_US_MIN      = 5000,
        RETRY_US_MAX      = 100000,
        QUEUE_MESSAGES    = 65536,
        TURN_MESSAGES_MAX = 64,      /* then the loop serves other events */
        LINGER_MS         = 100,     /* for messages that are still queued when the link is freed */
        /* libzmq's own reconnection must never happen. Turning it off would also discard received messages. */
        NEVER_MS          = 500 * 1000 * 1000,
        END_EVENTS        = ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CONNECT_RETRIED,
};

typedef enum dealer_state {
        DEALER_WAITING,    /* no socket, until the next attempt */
        DEALER_CONNECTING,
        DEALER_UP,
        DEALER_CLOSING,    /* was up, and on_down is still to be called */
} dealer_state;

struct ipc_dealer {
        rq_loop *loop;
        ipc_role peer;
        ipc_identity self;
        ipc_dealer_handlers handlers;
        char address[64];
        rq_timer timer;    /* the next attempt, or the next poll of the socket */
        uint64_t retry_us;

        /* Of the current connection. */
        dealer_state state;
        void *socket, *monitor;
        struct event *socket_event, *monitor_event;
        bool ended;        /* the monitor has reported its end; received messages may remain */
        uint16_t peer_minor;
};

/* One context, with its two threads, serves all links of the process. Only the loop's thread uses this. */
static struct {
        void *context;
        unsigned users;
        uint64_t monitor_count;
} library;

/* Replaces the C library's function. Each thread of libzmq sets its scheduling to the values that it already has, and
 * aborts the process if that fails, as it does in the units' sandbox. No other code in these programs calls it. */
int pthread_setschedparam(pthread_t thread, int policy, const struct sched_param *param) {
        struct sched_param current;
        int current_policy;
        const int error = pthread_getschedparam(thread, &current_policy, &current);
        if (error != 0)
                return error;
        return policy == current_policy && param->sched_priority == current.sched_priority ? 0 : EPERM;
}

/* --- one connection --- */

static bool set_number(void *socket, int option, int value) {
        return zmq_setsockopt(socket, option, &value, sizeof value) == 0;
}

static bool set_property(void *socket, const char *name, const char *value) {
        char text[128];
        const int size = snprintf(text, sizeof text, "%s:%s", name, value);
        return zmq_setsockopt(socket, ZMQ_METADATA, text, (size_t) size) == 0;
}

static bool set_identity(void *socket, const ipc_identity *self) {
        char incarnation[RQ_UUID_TEXT_BYTES], minor[16], level[16];
        (void) snprintf(minor, sizeof minor, "%d", IPC_PROTOCOL_MINOR);
        (void) snprintf(level, sizeof level, "%d", IPC_FEATURE_LEVEL);
        return set_property(socket, "X-Rq-Service", ipc_role_text(self->role)) &&
               set_property(socket, "X-Rq-Incarnation", rq_uuid_text(&self->incarnation, incarnation)) &&
               set_property(socket, "X-Rq-Protocol-Minor", minor) && set_property(socket, "X-Rq-Feature-Level", level);
}

/* The input queue has no limit: at one, libzmq stops reading and drops the rest when the peer closes. Credits and
 * windows in the protocol bound it. */
static bool set_limits(void *socket) {
        const int64_t part_bytes_max = IPC_PAYLOAD_BYTES_MAX;
        return set_number(socket, ZMQ_LINGER, 0) && set_number(socket, ZMQ_RECONNECT_IVL, NEVER_MS) &&
               set_number(socket, ZMQ_SNDHWM, QUEUE_MESSAGES) && set_number(socket, ZMQ_RCVHWM, 0) &&
               zmq_setsockopt(socket, ZMQ_MAXMSGSIZE, &part_bytes_max, sizeof part_bytes_max) == 0;
}

static void on_signal(evutil_socket_t fd, short what, void *arg);

static bool watch(ipc_dealer *d, void *socket, struct event **ret_event) {
        int fd;
        size_t size = sizeof fd;
        return zmq_getsockopt(socket, ZMQ_FD, &fd, &size) == 0 &&
               rq_loop_watch_fd(d->loop, fd, on_signal, d, ret_event) >= 0;
}

static bool open_sockets(ipc_dealer *d) {
        char name[48];
        (void) snprintf(name, sizeof name, "inproc://monitor-%llu", (unsigned long long) ++library.monitor_count);
        d->socket = zmq_socket(library.context, ZMQ_DEALER);
        d->monitor = zmq_socket(library.context, ZMQ_PAIR);
        return d->socket != NULL && d->monitor != NULL && set_limits(d->socket) && set_identity(d->socket, &d->self) &&
               set_number(d->monitor, ZMQ_LINGER, 0) &&
               zmq_socket_monitor(d->socket, name, ZMQ_EVENT_HANDSHAKE_SUCCEEDED | END_EVENTS) == 0 &&
               zmq_connect(d->monitor, name) == 0 && watch(d, d->socket, &d->socket_event) &&
               watch(d, d->monitor, &d->monitor_event) && zmq_connect(d->socket, d->address) == 0;
}

static void close_socket(void **socket, struct event **event) {
        if (*event != NULL)
                event_free(RQ_TAKE(*event, NULL));
        if (*socket != NULL)
                (void) zmq_close(RQ_TAKE(*socket, NULL));
}

static void disconnect(ipc_dealer *d) {
        const bool was_up = d->state == DEALER_UP || d->state == DEALER_CLOSING;
        if (d->socket != NULL) /* first: libzmq's thread would block on an event that has no receiver */
                (void) zmq_socket_monitor(d->socket, NULL, 0);
        close_socket(&d->socket, &d->socket_event);
        close_socket(&d->monitor, &d->monitor_event);
        d->state = DEALER_WAITING;
        d->ended = false;
        d->peer_minor = 0;
        if (was_up) {
                d->retry_us = RETRY_US_MIN;
                d->handlers.on_down(d->handlers.arg, d->peer);
        }
}

static void retry_later(ipc_dealer *d) {
        disconnect(d);
        rq_timer_set(&d->timer, d->retry_us);
        d->retry_us = d->retry_us * 2 > RETRY_US_MAX ? RETRY_US_MAX : d->retry_us * 2;
}

/* --- receiving --- */

typedef struct message {
        zmq_msg_t parts[PARTS_MAX];
        size_t count; /* may exceed PARTS_MAX: the last slot then holds the last part */
} message;

static void message_done(message *m) {
        for (size_t i = 0; i < PARTS_MAX; i++)
                (void) zmq_msg_close(&m->parts[i]);
}

/* Also resets ZMQ_FD, which signals only changes. */
static bool has_input(void *socket) {
        int events = 0;
        size_t size = sizeof events;
        while (zmq_getsockopt(socket, ZMQ_EVENTS, &events, &size) != 0 && errno == EINTR)
                ;
        return (events & ZMQ_POLLIN) != 0;
}

/* After has_input(). libzmq delivers all parts of a message or none. */
static rq_err receive(void *socket, message *m) {
        for (size_t i = 0; i < PARTS_MAX; i++)
                (void) zmq_msg_init(&m->parts[i]);
        m->count = 0;
        for (bool more = true; more;) {
                zmq_msg_t *part = &m->parts[m->count < PARTS_MAX ? m->count : PARTS_MAX - 1];
                if (zmq_msg_recv(part, socket, ZMQ_DONTWAIT) >= 0) {
                        more = zmq_msg_more(part) != 0;
                        m->count++;
                } else if (errno != EINTR) {
                        return RQ_EPIPE;
                }
        }
        return RQ_OK;
}

static rq_bytes part_of(message *m, size_t index) {
        const size_t size = zmq_msg_size(&m->parts[index]);
        return rq_bytes_of(size > 0 ? zmq_msg_data(&m->parts[index]) : NULL, size);
}

static uint32_t number_of(const message *m, const char *property) {
        const char *text = zmq_msg_gets(&m->parts[0], property);
        return text != NULL ? (uint32_t) strtoul(text, NULL, 10) : 0;
}

static rq_err handle(ipc_dealer *d, message *m) {
        const rq_bytes envelope = part_of(m, 0);
        if (envelope.size != ENVELOPE_BYTES)
                return RQ_EPROTO;
        const ipc_frame frame = {
                .type = rq_get_u16(envelope.data), .request_id = rq_get_u64(envelope.data + 2),
                .body = part_of(m, 1), .payload = part_of(m, 2),
        };
        if (d->peer_minor == 0)
                d->peer_minor = (uint16_t) number_of(m, "X-Rq-Protocol-Minor");
        for (size_t i = 0; i < d->handlers.rule_count; i++) {
                const ipc_dealer_rule *rule = &d->handlers.rules[i];
                if (rule->type != frame.type)
                        continue;
                if ((rule->from & d->peer) == 0 || m->count > PARTS_MAX)
                        return RQ_EPROTO;
                if (frame.body.size > rule->body_bytes_max || frame.payload.size > rule->payload_bytes_max)
                        return RQ_ETOOBIG;
                return rule->handler(d->handlers.arg, &frame);
        }
        if (ipc_type_is_known(frame.type))
                return RQ_EPROTO;
        const ipc_hello peer = {
                .role = d->peer, .protocol_minor = d->peer_minor, .feature_level = number_of(m, "X-Rq-Feature-Level"),
        };
        ipc_report_skipped(&peer, frame.type);
        return RQ_OK;
}

static void take_message(ipc_dealer *d) {
        RQ_CLEANUP(message_done) message m;
        rq_err r = receive(d->socket, &m);
        if (r >= 0)
                r = handle(d, &m);
        if (r < 0) {
                ipc_report_broken(ipc_role_text(d->peer), r);
                d->state = DEALER_CLOSING;
        }
}

static void take_event(ipc_dealer *d) {
        RQ_CLEANUP(message_done) message m;
        uint16_t event = 0;
        if (receive(d->monitor, &m) >= 0 && zmq_msg_size(&m.parts[0]) >= sizeof event)
                memcpy(&event, zmq_msg_data(&m.parts[0]), sizeof event);
        if (event != ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
                d->ended = true;
        } else if (d->state == DEALER_CONNECTING) {
                d->state = DEALER_UP;
                d->handlers.on_up(d->handlers.arg, d->peer);
        }
}

/* Events first: the messages of a connection are all queued by the time its end is reported. */
static void poll_sockets(ipc_dealer *d) {
        while (has_input(d->monitor))
                take_event(d);
        for (unsigned count = 0; has_input(d->socket) && d->state == DEALER_UP; count++) {
                if (count == TURN_MESSAGES_MAX) {
                        rq_timer_set(&d->timer, 0);
                        return;
                }
                take_message(d);
        }
        if (d->ended || d->state == DEALER_CLOSING)
                retry_later(d);
}

static void on_signal(evutil_socket_t fd, short what, void *arg) {
        (void) fd;
        (void) what;
        poll_sockets(arg);
}

static void on_timer(void *arg) {
        ipc_dealer *d = arg;
        if (d->state == DEALER_WAITING) {
                d->state = DEALER_CONNECTING;
                if (!open_sockets(d)) { /* no descriptors or memory for now */
                        retry_later(d);
                        return;
                }
        }
        poll_sockets(d);
}

/* --- sending --- */

static rq_err send_part(void *socket, rq_bytes part, bool more) {
        while (zmq_send(socket, part.data, part.size, ZMQ_DONTWAIT | (more ? ZMQ_SNDMORE : 0)) < 0)
                if (errno != EINTR)
                        return errno == EAGAIN ? RQ_EFULL : RQ_ENOMEM;
        return RQ_OK;
}

rq_err ipc_dealer_send(ipc_dealer *d, ipc_type type, uint64_t request_id, rq_bytes body, rq_bytes payload) {
        uint8_t envelope[ENVELOPE_BYTES];
        if (!ipc_dealer_is_up(d) || d->ended)
                return RQ_EPIPE;
        if (body.size > IPC_BODY_BYTES_MAX || payload.size > IPC_PAYLOAD_BYTES_MAX)
                return RQ_ETOOBIG;
        rq_put_u16(envelope, (uint16_t) type);
        rq_put_u64(envelope + 2, request_id);
        const rq_bytes parts[PARTS_MAX] = { rq_bytes_of(envelope, sizeof envelope), body, payload };
        const size_t count = payload.size > 0 ? 3 : body.size > 0 ? 2 : 1;
        rq_err r = RQ_OK;
        for (size_t i = 0; i < count && r >= 0; i++)
                r = send_part(d->socket, parts[i], i + 1 < count);
        if (r < 0) {
                ipc_report_broken(ipc_role_text(d->peer), r);
                d->state = DEALER_CLOSING;
        }
        rq_timer_set(&d->timer, 0); /* sending may have consumed the signal for new input */
        return r;
}

/* --- life cycle --- */

/* Fails early for what no later attempt would mend. */
static rq_err check_library(const ipc_identity *self) {
        void *socket = library.context != NULL ? zmq_socket(library.context, ZMQ_DEALER) : NULL;
        if (socket == NULL)
                return errno == EMFILE ? RQ_EMFILE : RQ_ENOMEM;
        const bool has_metadata = set_identity(socket, self);
        (void) zmq_close(socket);
        return has_metadata ? RQ_OK : rq_log_error(RQ_EVERSION, "libzmq lacks ZMQ_METADATA. Install 4.3 or later");
}

rq_err ipc_dealer_new(rq_loop *loop, int run_dir_fd, ipc_role peer, const ipc_identity *self,
                      const ipc_dealer_handlers *handlers, ipc_dealer **ret_dealer) {
        rq_assert(peer == IPC_CONSENSUS || peer == IPC_STORE || peer == IPC_BACKUP);
        const char *name = peer == IPC_CONSENSUS ? IPC_SOCKET_CONSENSUS
                           : peer == IPC_STORE   ? IPC_SOCKET_STORE
                                                 : IPC_SOCKET_BACKUP;
        ipc_dealer *d = calloc(1, sizeof *d);
        if (d == NULL)
                return RQ_ENOMEM;
        *d = (ipc_dealer) {
                .loop = loop, .peer = peer, .self = *self, .handlers = *handlers, .retry_us = RETRY_US_MIN,
        };
        (void) snprintf(d->address, sizeof d->address, "ipc:///proc/self/fd/%d/%s", run_dir_fd, name);
        if (library.users++ == 0)
                library.context = zmq_ctx_new();
        rq_err r = check_library(self);
        if (r >= 0)
                r = rq_timer_init(&d->timer, loop, on_timer, d);
        if (r < 0) {
                (void) ipc_dealer_free(d);
                return r;
        }
        rq_timer_set(&d->timer, 0);
        *ret_dealer = d;
        return RQ_OK;
}

ipc_dealer *ipc_dealer_free(ipc_dealer *d) {
        if (d == NULL)
                return NULL;
        if (d->state == DEALER_UP && !d->ended)
                (void) set_number(d->socket, ZMQ_LINGER, LINGER_MS);
        disconnect(d);
        rq_timer_done(&d->timer);
        free(d);
        if (--library.users == 0 && library.context != NULL) {
                while (zmq_ctx_term(library.context) != 0 && errno == EINTR)
                        ;
                library.context = NULL;
        }
        return NULL;
}

bool ipc_dealer_is_up(const ipc_dealer *d) { return d != NULL && d->state == DEALER_UP; }
uint16_t ipc_dealer_protocol_minor(const ipc_dealer *d) { return d->peer_minor; }
