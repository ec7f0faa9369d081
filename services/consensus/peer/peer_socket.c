#include "peer/peer_socket.h"

#include <errno.h>
#include <event2/listener.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "peer/peer_resolve.h"

#ifndef TCP_RTO_MIN_US
#define TCP_RTO_MIN_US 45 /* since Linux 6.15 */
#endif

enum {
        UNACKNOWLEDGED_MS  = 3000,  /* then the connection is given up: after a partition a new one is faster than
                                     * the old one's back-off */
        RESEND_AFTER_US    = 50000, /* behind the round trip; above the 40 ms that a receiver delays its ACK */
        RESEND_PATIENTLY_US = 200000, /* the kernel's default */
        KEEPALIVE_IDLE_S   = 3,
        KEEPALIVE_COUNT    = 5,
        BACKLOG            = 512,
        ACCEPT_AGAIN_US    = 100000,
};

/* --- a connected socket ----------------------------------------------------- */

static void set_keep_alive(int fd, int idle_s, int interval_s) {
        const int on = 1, count = KEEPALIVE_COUNT;
        (void) setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s);
        (void) setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof interval_s);
        (void) setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof count);
        (void) setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

static int whole_seconds(uint64_t us) { return us < 3600 * UINT64_C(1000000) ? (int) ((us + 999999) / 1000000) : 3600; }

/* The kernel's short, linear retransmission timeouts protect elections. On a thin link they would only repeat what
 * waits in a queue. */
void peer_socket_set_patience(int fd, uint64_t quiet_us, uint64_t probe_us) {
        const int off = 0, resend_us = RESEND_PATIENTLY_US;
        const int idle_s = whole_seconds(quiet_us), interval_s = whole_seconds(probe_us);
        const unsigned timeout_ms = 1000 * (unsigned) (idle_s + KEEPALIVE_COUNT * interval_s);
        (void) setsockopt(fd, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, &off, sizeof off);
        (void) setsockopt(fd, IPPROTO_TCP, TCP_RTO_MIN_US, &resend_us, sizeof resend_us);
        (void) setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
        set_keep_alive(fd, idle_s, interval_s);
}

/* Lets both sides notice a dead machine. With TCP_USER_TIMEOUT, which dialled connections have,
 * one lost probe would end an idle connection. So only accepted ones have keep-alive. */
static void set_options(int fd, bool accepted) {
        const int on = 1, resend_us = RESEND_AFTER_US;
        const unsigned timeout_ms = UNACKNOWLEDGED_MS;
        /* Each option only improves something: the connection works without it. */
        (void) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        /* A heartbeat lost twice must not make the third wait twice as long: links that lose packets would cost
         * elections. */
        (void) setsockopt(fd, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, &on, sizeof on);
        /* With the kernel's own 200 ms, three losses in a row outlast an election timeout. */
        (void) setsockopt(fd, IPPROTO_TCP, TCP_RTO_MIN_US, &resend_us, sizeof resend_us);
        if (accepted)
                set_keep_alive(fd, KEEPALIVE_IDLE_S, 1);
        else
                (void) setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
}

void peer_socket_close(int fd) { (void) close(fd); }

void peer_socket_address(int fd, char ret_text[static PEER_SOCKET_ADDRESS_BYTES]) {
        struct sockaddr_storage address;
        socklen_t size = sizeof address;
        char host[NI_MAXHOST], port[NI_MAXSERV];
        if (getpeername(fd, (struct sockaddr *) &address, &size) == 0 &&
            getnameinfo((struct sockaddr *) &address, size, host, sizeof host, port, sizeof port,
                        NI_NUMERICHOST | NI_NUMERICSERV) == 0)
                (void) snprintf(ret_text, PEER_SOCKET_ADDRESS_BYTES, strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s",
                                host, port);
        else
                (void) snprintf(ret_text, PEER_SOCKET_ADDRESS_BYTES, "unknown address");
}

uint32_t peer_socket_rtt_us(int fd) {
        struct tcp_info info;
        socklen_t size = sizeof info;
        return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.tcpi_rtt : 0;
}

/* --- connecting ------------------------------------------------------------- */

struct peer_connect {
        int fd;
        struct event *writable;
        peer_connect_fn on_done;
        void *arg;
};

peer_connect *peer_connect_cancel(peer_connect *attempt) {
        if (attempt == NULL)
                return NULL;
        if (attempt->writable != NULL)
                event_free(attempt->writable);
        rq_closep(&attempt->fd);
        free(attempt);
        return NULL;
}

static void on_writable(evutil_socket_t fd, short what, void *arg) {
        peer_connect *attempt = arg;
        const peer_connect done = *attempt;
        int error = 0;
        socklen_t size = sizeof error;
        (void) what;
        if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
                error = errno;
        if (error == 0)
                attempt->fd = -1;
        (void) peer_connect_cancel(attempt);
        done.on_done(done.arg, error == 0 ? fd : -error);
}

int peer_connect_begin(rq_loop *loop, const struct sockaddr *to, socklen_t size, peer_connect_fn on_done, void *arg,
                       peer_connect **ret_attempt) {
        RQ_CLEANUP(rq_closep) int fd = socket(to->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (fd < 0)
                return errno;
        set_options(fd, false);
        if (connect(fd, to, size) != 0 && errno != EINPROGRESS)
                return errno;
        peer_connect *attempt = malloc(sizeof *attempt);
        if (attempt == NULL)
                return ENOMEM;
        *attempt = (peer_connect) { .fd = RQ_TAKE(fd, -1), .on_done = on_done, .arg = arg };
        attempt->writable = event_new(rq_loop_base(loop), attempt->fd, EV_WRITE, on_writable, attempt);
        if (attempt->writable == NULL || event_add(attempt->writable, NULL) != 0) {
                (void) peer_connect_cancel(attempt);
                return ENOMEM;
        }
        *ret_attempt = attempt;
        return 0;
}

/* --- listening -------------------------------------------------------------- */

struct peer_listener {
        rq_loop *loop;
        struct evconnlistener *sockets[PEER_ADDRESSES_MAX];
        size_t count;
        rq_timer accept_again; /* set while the system has no resources for a connection */
        rq_log_limit limit;
        peer_accept_fn on_accept;
        void *arg;
};

static void accept_one(struct evconnlistener *listener, evutil_socket_t fd, struct sockaddr *from, int size,
                       void *arg) {
        const peer_listener *l = arg;
        (void) listener;
        (void) size;
        set_options(fd, true);
        l->on_accept(l->arg, fd, from);
}

static void on_accept_again(void *arg) {
        peer_listener *l = arg;
        for (size_t i = 0; i < l->count; i++)
                (void) evconnlistener_enable(l->sockets[i]);
}

/* The connection stays in the kernel's queue, and the socket readable. To ask again at once would
 * cost all the time there is. */
static void on_accept_error(struct evconnlistener *listener, void *arg) {
        peer_listener *l = arg;
        const int error = errno;
        uint32_t more;
        (void) evconnlistener_disable(listener);
        rq_timer_set(&l->accept_again, ACCEPT_AGAIN_US);
        if (rq_log_allowed(&l->limit, &more))
                rq_log_warning("Cannot accept a connection of a node for now: %s (%" PRIu32 " more)",
                               rq_err_text(rq_err_from_errno(error)), more);
}

/* Listens on an address. early: also if this machine hasn't got the address yet. RQ_EAGAIN: this
 * kind of address isn't there on this machine. */
static rq_err listen_on(peer_listener *l, const struct addrinfo *address, bool early) {
        const int on = 1;
        RQ_CLEANUP(rq_closep) int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (fd < 0)
                return errno == EAFNOSUPPORT ? RQ_EAGAIN : rq_err_from_errno(errno);
        (void) setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
        if (address->ai_family == AF_INET6)
                (void) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
        if (early)
                (void) setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof on); /* of both families */
        if (bind(fd, address->ai_addr, address->ai_addrlen) != 0)
                return errno == EADDRNOTAVAIL ? RQ_EAGAIN : rq_err_from_errno(errno);
        struct evconnlistener *listener = evconnlistener_new(
                rq_loop_base(l->loop), accept_one, l, LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC, BACKLOG, fd);
        if (listener == NULL)
                return errno == EADDRINUSE ? RQ_EADDRINUSE : RQ_ENOMEM;
        (void) RQ_TAKE(fd, -1);
        evconnlistener_set_error_cb(listener, on_accept_error);
        l->sockets[l->count++] = listener;
        return RQ_OK;
}

static rq_err listen_on_all(peer_listener *l, const struct addrinfo *list, bool early) {
        rq_err r = RQ_OK;
        for (const struct addrinfo *a = list; a != NULL && r >= 0 && l->count < PEER_ADDRESSES_MAX; a = a->ai_next) {
                r = listen_on(l, a, early);
                if (r == RQ_EAGAIN)
                        r = RQ_OK;
        }
        return r;
}

static rq_err listen_at(peer_listener *l, const char *address) {
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        const struct addrinfo hints = { .ai_family = AF_UNSPEC,
                                        .ai_socktype = SOCK_STREAM,
                                        .ai_flags = AI_PASSIVE | AI_NUMERICSERV };
        struct addrinfo *list = NULL;
        if (rq_address_split(address, host, port) < 0)
                return rq_log_error_event(RQ_ECONFIG, RQ_MSG_BAD_CONFIG, "The Raft address %s is not host:port",
                                          address);
        int error = getaddrinfo(host[0] != '\0' ? host : NULL, port, &hints, &list);
        if (error == EAI_AGAIN) /* names may come later than we do when a machine boots: then another start helps */
                return rq_log_error(RQ_EAGAIN, "Cannot resolve the Raft address %s (%s)", address,
                                    gai_strerror(error));
        if (error != 0)
                return rq_log_error_event(RQ_ECONFIG, RQ_MSG_BAD_CONFIG, "Cannot resolve the Raft address %s (%s)",
                                          address, gai_strerror(error));
        rq_err r = listen_on_all(l, list, false);
        if (r >= 0 && l->count == 0) {
                /* DHCP, a VPN or a failover may bring the address later than this node starts. */
                r = listen_on_all(l, list, true);
                if (r >= 0 && l->count > 0)
                        rq_log_event(LOG_WARNING, RQ_MSG_CANNOT_LISTEN,
                                     "The Raft address %s is not assigned to this machine yet, so other nodes cannot "
                                     "reach this node. Check -raft-addr and -raft-adv-addr",
                                     address);
                else if (r >= 0)
                        r = RQ_EAGAIN;
        }
        freeaddrinfo(list);
        return r < 0 ? rq_log_error_event(r, RQ_MSG_CANNOT_LISTEN, "Cannot listen on the Raft address %s", address)
                     : RQ_OK;
}

rq_err peer_listener_new(rq_loop *loop, const char *address, peer_accept_fn on_accept, void *arg,
                         peer_listener **ret_listener) {
        peer_listener *l = malloc(sizeof *l);
        if (l == NULL)
                return rq_log_error(RQ_ENOMEM, "Cannot listen on the Raft address %s", address);
        *l = (peer_listener) { .loop = loop, .limit = { .interval_ms = 10000, .burst = 1 },
                               .on_accept = on_accept, .arg = arg };
        rq_err r = rq_timer_init(&l->accept_again, loop, on_accept_again, l);
        r = r < 0 ? rq_log_error(r, "Cannot listen on the Raft address %s", address) : listen_at(l, address);
        if (r < 0) {
                (void) peer_listener_free(l);
                return r;
        }
        *ret_listener = l;
        return RQ_OK;
}

peer_listener *peer_listener_free(peer_listener *l) {
        if (l == NULL)
                return NULL;
        for (size_t i = 0; i < l->count; i++)
                evconnlistener_free(l->sockets[i]);
        rq_timer_done(&l->accept_again);
        free(l);
        return NULL;
}

uint16_t peer_listener_port(const peer_listener *l) {
        union {
                struct sockaddr any;
                struct sockaddr_in four;
                struct sockaddr_in6 six;
        } address = {0};
        socklen_t size = sizeof address;
        if (getsockname(evconnlistener_get_fd(l->sockets[0]), &address.any, &size) != 0)
                return 0;
        return ntohs(address.any.sa_family == AF_INET6 ? address.six.sin6_port : address.four.sin_port);
}
