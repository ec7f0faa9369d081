#include "server/transport.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/address.h"
#include "base/cleanup.h"

enum {
        OUT_IDLE_BYTES_MAX = 16 * 1024, /* kept by a connection with nothing to send */
        READS_A_TURN       = 64,        /* records of one connection, however short they are */
        KEY_UPDATES_MAX    = 32,        /* without a byte of data between them: OpenSSL would take them without end */
        TLS_HANDSHAKE_BYTE = 22,        /* of the first record (RFC 8446, 5.1); no method of HTTP begins so */
};

/* --- TLS -------------------------------------------------------------------- */

rq_err transport_tls_init(transport_tls *shared, rq_loop *loop, rq_tls *tls) {
        *shared = (transport_tls) { .tls = tls };
        return rq_background_new(loop, "handshakes", &shared->handshakes);
}

void transport_tls_done(transport_tls *shared) { shared->handshakes = rq_background_free(shared->handshakes); }

static void tell_failure(transport *t, const char *problem) {
        uint8_t key[9];
        char peer[64];
        t->broken = true;
        if (t->on_tls_failed != NULL)
                t->on_tls_failed(t->arg, problem);
        if (t->state != TRANSPORT_FAILED || t->shared->on_failed == NULL)
                return;
        transport_peer(t, key, peer);
        t->shared->on_failed(t->shared->arg, peer, problem);
}

static void want_write(transport *t, bool wanted);

/* Clears OpenSSL's errors: what an earlier call left would be taken for the next one's. To look
 * costs less than to clear what is empty, which it nearly always is. */
static void forget_errors(void) {
        if (ERR_peek_error() != 0)
                ERR_clear_error();
}

/* Explains a call of OpenSSL that gave n <= 0. */
static rq_err explain(transport *t, int n) {
        char problem[256];
        switch (SSL_get_error(t->ssl, n)) {
        case SSL_ERROR_WANT_READ:
                return RQ_EAGAIN;
        case SSL_ERROR_WANT_WRITE:
                want_write(t, true);
                return RQ_EAGAIN;
        case SSL_ERROR_ZERO_RETURN:
                return RQ_OK;
        default:
                tell_failure(t, rq_tls_failure(t->ssl, problem, sizeof problem));
                return RQ_EPIPE;
        }
}

/* Counts changes of keys. With TLS 1.3 a client may change keys as it likes, and SSL_read() goes on
 * with that for as long as more comes. A client that does nothing else counts as one that has ended
 * its side. */
static void on_tls_message(int is_written, int version, int type, const void *data, size_t size, SSL *ssl, void *arg) {
        transport *t = arg;
        (void) version;
        if (is_written || type != SSL3_RT_HANDSHAKE || size == 0 || *(const uint8_t *) data != SSL3_MT_KEY_UPDATE)
                return;
        if (++t->key_updates > KEY_UPDATES_MAX)
                SSL_set_shutdown(ssl, SSL_RECEIVED_SHUTDOWN);
}

static rq_err begin_tls(transport *t) {
        /* An idle connection keeps no buffers, and output may move between two tries. */
        (void) SSL_set_mode(t->ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                            SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
        SSL_set_read_ahead(t->ssl, 1); /* a record, often a request, with one system call */
        if (SSL_set_fd(t->ssl, t->fd) != 1)
                return RQ_EPIPE;
        t->state = TRANSPORT_HANDSHAKE;
        return RQ_OK;
}

/* Finds out whether the client speaks TLS. Nothing is taken out of the socket. */
static rq_err detect(transport *t) {
        uint8_t first;
        ssize_t n = recv(t->fd, &first, 1, MSG_PEEK | MSG_DONTWAIT);
        if (n < 0)
                return errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR ? RQ_EAGAIN : RQ_EPIPE;
        if (n == 1 && first == TLS_HANDSHAKE_BYTE)
                return rq_tls_accept(t->shared->tls, &t->ssl) < 0 ? RQ_EPIPE : begin_tls(t);
        t->met_plain = n == 1;
        t->state = TRANSPORT_OPEN;
        return RQ_OK;
}

static void on_step_done(void *arg, const handshake_result *result) {
        transport *t = arg;
        t->step = NULL;
        if (t->reading)
                (void) event_add(t->readable, NULL);
        switch (result->outcome) {
        case HANDSHAKE_WANTS_READ:
                return;
        case HANDSHAKE_WANTS_WRITE:
                want_write(t, true);
                return;
        case HANDSHAKE_DONE:
                t->state = TRANSPORT_OPEN;
                SSL_set_msg_callback(t->ssl, on_tls_message);
                SSL_set_msg_callback_arg(t->ssl, t);
                want_write(t, t->out.size > 0);
                break;
        case HANDSHAKE_FAILED:
                t->state = TRANSPORT_FAILED;
                errno = t->handshake_errno = result->error;
                tell_failure(t, result->problem);
                break;
        }
        t->on_readable(t->arg);
}

/* The socket stays readable until the step has run, so it is not watched meanwhile. */
static rq_err shake_hands(transport *t) {
        if (t->step == NULL &&
            handshake_step_start(t->shared->handshakes, t->ssl, t->owner, on_step_done, t, &t->step) < 0)
                return RQ_EPIPE;
        (void) event_del(t->readable);
        return RQ_EAGAIN;
}

static rq_err read_tls(transport *t, uint8_t *data, size_t size, size_t *ret_size) {
        size_t have = 0;
        int reads = 0;
        bool more = true;
        forget_errors();
        for (; more && have < size && reads < READS_A_TURN; reads++) {
                size_t room = size - have;
                int n = SSL_read(t->ssl, data + have, room > INT_MAX ? INT_MAX : (int) room);
                if (n <= 0) {
                        rq_err r = explain(t, n);
                        if (have > 0)
                                break; /* what it was comes again with the next call */
                        *ret_size = 0;
                        return r;
                }
                have += (size_t) n;
                t->key_updates = 0;
                more = SSL_has_pending(t->ssl) != 0;
        }
        /* What OpenSSL holds already makes no socket readable. */
        if (more && (have == size || reads == READS_A_TURN) && t->reading)
                event_active(t->readable, EV_READ, 0);
        *ret_size = have;
        return RQ_OK;
}

static rq_err write_tls(transport *t, const uint8_t *data, size_t size, size_t *ret_sent) {
        forget_errors();
        int n = SSL_write(t->ssl, data, size > INT_MAX ? INT_MAX : (int) size);
        if (n > 0) {
                *ret_sent = (size_t) n;
                return RQ_OK;
        }
        rq_err r = explain(t, n);
        t->flush_wants_read = r == RQ_EAGAIN && SSL_want_read(t->ssl);
        return r == RQ_OK ? RQ_EPIPE : r;
}

/* --- events ----------------------------------------------------------------- */

static void on_read_event(evutil_socket_t fd, short what, void *arg) {
        transport *t = arg;
        (void) fd;
        (void) what;
        if (RQ_TAKE(t->flush_wants_read, false))
                t->on_writable(t->arg);
        t->on_readable(t->arg);
}

static void on_write_event(evutil_socket_t fd, short what, void *arg) {
        transport *t = arg;
        (void) fd;
        (void) what;
        if (t->state == TRANSPORT_HANDSHAKE) {
                want_write(t, false);
                t->on_readable(t->arg); /* goes on with it */
        } else {
                t->on_writable(t->arg);
        }
}

rq_err transport_init(transport *t, rq_loop *loop, int take_fd, transport_tls *shared, void (*on_readable)(void *arg),
                      void (*on_writable)(void *arg), void *arg) {
        *t = (transport) { .fd = take_fd,
                          .state = shared != NULL ? TRANSPORT_DETECT : TRANSPORT_OPEN,
                          .shared = shared,
                          .on_readable = on_readable,
                          .on_writable = on_writable,
                          .arg = arg };
        t->readable = event_new(rq_loop_base(loop), take_fd, EV_READ | EV_PERSIST, on_read_event, t);
        if (t->readable == NULL || event_priority_set(t->readable, 0) != 0 || event_add(t->readable, NULL) != 0) {
                transport_done(t);
                return RQ_ENOMEM;
        }
        t->reading = true;
        return RQ_OK;
}

rq_err transport_connect_tls(transport *t, transport_tls *shared, const char *host,
                             void (*on_failed)(void *arg, const char *problem)) {
        const rq_err r = rq_tls_connect(shared->tls, host, &t->ssl);
        if (r < 0)
                return r;
        t->shared = shared;
        t->on_tls_failed = on_failed;
        t->broken = begin_tls(t) < 0;
        want_write(t, true); /* the client speaks first, once it is connected */
        return t->broken ? RQ_ENOMEM : RQ_OK;
}

void transport_cut(transport *t) {
        t->broken = true;
        (void) setsockopt(t->fd, SOL_SOCKET, SO_LINGER, &(struct linger) { .l_onoff = 1 }, sizeof(struct linger));
}

void transport_done(transport *t) {
        if (t->readable != NULL)
                event_free(t->readable);
        if (t->writable != NULL)
                event_free(t->writable);
        if (t->reset != NULL) {
                const int duplicate = event_get_fd(t->reset);
                event_free(t->reset);
                (void) close(duplicate);
        }
        if (t->step != NULL) {
                handshake_step_abandon(t->shared->handshakes, t->step);
                t->fd = -1;
        } else if (t->ssl != NULL) {
                if (t->state == TRANSPORT_OPEN && !t->broken)
                        (void) SSL_shutdown(t->ssl); /* our word that nothing was cut off */
                forget_errors();
                SSL_free(t->ssl);
        }
        if (t->fd >= 0)
                (void) close(t->fd);
        rq_buf_done(&t->out);
        *t = (transport) { .fd = -1 };
}

rq_err transport_read(transport *t, void *data, size_t size, size_t *ret_size) {
        const rq_err r = t->state == TRANSPORT_DETECT ? detect(t) : RQ_OK;
        if (r < 0)
                return r;
        if (t->state == TRANSPORT_HANDSHAKE)
                return shake_hands(t);
        if (t->state == TRANSPORT_FAILED) {
                errno = t->handshake_errno;
                return RQ_EPIPE;
        }
        if (t->ssl != NULL)
                return read_tls(t, data, size, ret_size);
        for (;;) {
                ssize_t n = recv(t->fd, data, size, MSG_DONTWAIT);
                if (n >= 0) {
                        *ret_size = (size_t) n;
                        return RQ_OK;
                }
                if (errno == EAGAIN || errno == EWOULDBLOCK)
                        return RQ_EAGAIN;
                if (errno != EINTR)
                        return RQ_EPIPE;
        }
}

void transport_want_read(transport *t, bool wanted) {
        if (wanted == t->reading)
                return;
        t->reading = wanted;
        (void) (wanted ? event_add(t->readable, NULL) : event_del(t->readable));
        if (wanted && t->ssl != NULL && t->step == NULL && SSL_has_pending(t->ssl))
                event_active(t->readable, EV_READ, 0);
}

static void on_reset_event(evutil_socket_t fd, short what, void *arg) {
        const transport *t = arg;
        struct pollfd state = { .fd = fd }; /* only POLLHUP and POLLERR are reported */
        (void) what;
        if (poll(&state, 1, 0) > 0)
                t->on_reset(t->arg);
}

/* The end of input stays readable, so the event is edge-triggered. libevent allows only one mode per descriptor. */
void transport_watch_reset(transport *t, void (*on_reset)(void *arg)) {
        const int duplicate = t->reset == NULL ? fcntl(t->fd, F_DUPFD_CLOEXEC, 0) : -1;
        if (duplicate < 0)
                return;
        t->on_reset = on_reset;
        t->reset = event_new(event_get_base(t->readable), duplicate, EV_READ | EV_ET | EV_PERSIST, on_reset_event, t);
        if (t->reset == NULL)
                (void) close(duplicate);
        else if (event_priority_set(t->reset, 0) == 0)
                (void) event_add(t->reset, NULL);
}

typedef union socket_address {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
        struct sockaddr_storage room;
} socket_address;

static void tell_peer(const socket_address *a, uint8_t key[static 9], char text[static 64]) {
        char host[48] = "?";
        memset(key, 0, 9);
        if (a->any.sa_family != AF_INET && a->any.sa_family != AF_INET6) {
                (void) strcpy(text, "a unix socket");
                return;
        }
        bool mapped = a->any.sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&a->v6.sin6_addr);
        key[0] = a->any.sa_family == AF_INET || mapped ? 4 : 6;
        if (a->any.sa_family == AF_INET)
                memcpy(key + 1, &a->v4.sin_addr, 4);
        else /* who has one address of a network has all of its /64 */
                memcpy(key + 1, a->v6.sin6_addr.s6_addr + (mapped ? 12 : 0), mapped ? 4 : 8);
        (void) inet_ntop(a->any.sa_family,
                         a->any.sa_family == AF_INET ? (const void *) &a->v4.sin_addr : (const void *) &a->v6.sin6_addr,
                         host, sizeof host);
        (void) snprintf(text, 64, a->any.sa_family == AF_INET ? "%s:%u" : "[%s]:%u", host,
                        ntohs(a->any.sa_family == AF_INET ? a->v4.sin_port : a->v6.sin6_port));
}

/* Unlike getpeername(), SO_PEERNAME works after a reset. It fails if size is larger than the address. */
static bool read_former_peer(int fd, socket_address *a, socklen_t size) {
        return getsockopt(fd, SOL_SOCKET, SO_PEERNAME, a, &size) == 0;
}

void transport_peer(const transport *t, uint8_t key[static 9], char text[static 64]) {
        socket_address a = {0};
        socklen_t size = sizeof a;
        const bool is_known = getpeername(t->fd, &a.any, &size) == 0 || read_former_peer(t->fd, &a, sizeof a.v6) ||
                              read_former_peer(t->fd, &a, sizeof a.v4);
        tell_peer(&a, key, text);
        if (!is_known)
                (void) strcpy(text, "an unknown address");
}

uint64_t transport_silence_us(const transport *t) {
        struct tcp_info info = {0};
        socklen_t size = sizeof info;
        if (getsockopt(t->fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
                return 0;
        return info.tcpi_last_data_recv * UINT64_C(1000);
}

void transport_peer_of(const char *address, uint8_t key[static 9], char text[static 64]) {
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        socket_address a = {0};
        if (rq_address_split(address, host, port) >= 0) {
                host[strcspn(host, "%")] = '\0'; /* the interface of a link-local one */
                if (inet_pton(AF_INET, host, &a.v4.sin_addr) == 1)
                        a.any.sa_family = AF_INET;
                else if (inet_pton(AF_INET6, host, &a.v6.sin6_addr) == 1)
                        a.any.sa_family = AF_INET6;
                const uint16_t number = htons((uint16_t) strtoul(port, NULL, 10));
                if (a.any.sa_family == AF_INET)
                        a.v4.sin_port = number;
                else if (a.any.sa_family == AF_INET6)
                        a.v6.sin6_port = number;
        }
        tell_peer(&a, key, text);
}

rq_buf *transport_out(transport *t) {
        /* Reclaimed before it grows, so that a stream doesn't. */
        if (t->out_sent > 0 && t->out_sent >= t->out.size / 2) {
                rq_buf_consume(&t->out, t->out_sent);
                t->out_sent = 0;
        }
        return &t->out;
}

rq_err transport_adopt(transport *t, rq_buf *take_bytes) {
        const size_t queued = transport_queued(t);
        if (queued > 0 && rq_buf_prepend(take_bytes, rq_bytes_of(t->out.data + t->out_sent, queued)) < 0)
                return RQ_ENOMEM;
        rq_buf_done(&t->out);
        t->out = RQ_TAKE(*take_bytes, (rq_buf) {0});
        t->out_sent = 0;
        return RQ_OK;
}

size_t transport_queued(const transport *t) { return t->out.size - t->out_sent; }

static void want_write(transport *t, bool wanted) {
        if (wanted == t->writing)
                return;
        if (t->writable == NULL) {
                t->writable = event_new(event_get_base(t->readable), t->fd, EV_WRITE | EV_PERSIST, on_write_event, t);
                if (t->writable == NULL) { /* out of memory: both sides see the connection end */
                        (void) shutdown(t->fd, SHUT_RDWR);
                        return;
                }
                (void) event_priority_set(t->writable, 0);
        }
        t->writing = wanted;
        (void) (wanted ? event_add(t->writable, NULL) : event_del(t->writable));
}

void transport_want_write(transport *t) { want_write(t, true); }

static rq_err write_plain(transport *t, const uint8_t *data, size_t size, size_t *ret_sent) {
        ssize_t n;
        do
                n = send(t->fd, data, size, MSG_NOSIGNAL | MSG_DONTWAIT);
        while (n < 0 && errno == EINTR);
        if (n < 0)
                return errno == EAGAIN || errno == EWOULDBLOCK ? RQ_EAGAIN : RQ_EPIPE;
        *ret_sent = (size_t) n;
        return RQ_OK;
}

/* Takes so many bytes from the beginning, if there are so many. Returns what is left to take. */
static size_t skip(rq_bytes *bytes, size_t count) {
        const size_t n = count < bytes->size ? count : bytes->size;
        *bytes = rq_bytes_of(bytes->data + n, bytes->size - n);
        return count - n;
}

rq_err transport_send(transport *t, rq_bytes first, rq_bytes second, size_t *ret_sent) {
        const size_t queued = transport_queued(t);
        *ret_sent = 0;
        if (t->ssl == NULL && !t->writing) { /* TLS copies in any case */
                struct iovec parts[] = {
                        { .iov_base = t->out.data + t->out_sent, .iov_len = queued },
                        { .iov_base = (void *) (uintptr_t) first.data, .iov_len = first.size },
                        { .iov_base = (void *) (uintptr_t) second.data, .iov_len = second.size },
                };
                const struct msghdr message = { .msg_iov = queued > 0 ? parts : parts + 1,
                                                .msg_iovlen = queued > 0 ? 3 : 2 };
                const ssize_t n = sendmsg(t->fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
                *ret_sent = n > 0 ? (size_t) n : 0;
        }
        if (*ret_sent < queued) {
                t->out_sent += *ret_sent;
        } else {
                t->out.size = t->out_sent = 0;
                (void) skip(&second, skip(&first, *ret_sent - queued));
        }
        rq_buf *out = transport_out(t);
        rq_err r = first.size > 0 ? rq_buf_append_bytes(out, first) : RQ_OK;
        return r >= 0 && second.size > 0 ? rq_buf_append_bytes(out, second) : r;
}

rq_err transport_flush(transport *t, size_t *ret_sent) {
        size_t before = t->out_sent;
        *ret_sent = 0;
        while (t->out_sent < t->out.size) {
                size_t sent = 0;
                rq_err r = t->ssl != NULL ? write_tls(t, t->out.data + t->out_sent, t->out.size - t->out_sent, &sent)
                                          : write_plain(t, t->out.data + t->out_sent, t->out.size - t->out_sent, &sent);
                if (r == RQ_EAGAIN)
                        break;
                if (r < 0)
                        return r;
                t->out_sent += sent;
        }
        *ret_sent = t->out_sent - before;
        if (t->out_sent == t->out.size) {
                t->out.size = t->out_sent = 0;
                if (t->out.capacity > OUT_IDLE_BYTES_MAX)
                        rq_buf_done(&t->out);
        }
        want_write(t, t->out.size > 0 && !t->flush_wants_read);
        return RQ_OK;
}

void transport_shutdown(transport *t) {
        if (t->ssl != NULL && !t->broken)
                (void) SSL_shutdown(t->ssl);
        (void) shutdown(t->fd, SHUT_WR);
}
