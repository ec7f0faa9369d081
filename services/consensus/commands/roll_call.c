#include "commands/roll_call.h"

#include <errno.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "peer/peer_message.h"

enum {
        WAIT_MS = 2000,
        PER_MEMBER_MAX = 3, /* addresses of one name */
        CALLS_MAX = MEMBERSHIP_COUNT_MAX * PER_MEMBER_MAX,
        GREETING_BYTES_MAX = PEER_HEADER_BYTES + PEER_HELLO_BYTES_MAX,
};

typedef struct call {
        uint32_t place;
        bool connected, has_spoken;
        SSL *ssl; /* NULL: without TLS */
        size_t size;
        uint8_t data[GREETING_BYTES_MAX];
} call;

typedef struct calls {
        const rq_uuid *cluster_id;
        rq_tls *tls;
        roll_answer *roll;
        roll_witness witness;
        size_t count;
        call v[CALLS_MAX];
        struct pollfd fds[CALLS_MAX]; /* fd -1: it is over */
} calls;

static void dial(calls *c, uint32_t place, const char *address) {
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        const struct addrinfo hints = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM };
        struct addrinfo *list = NULL;
        if (rq_address_split(address, host, port) < 0 || getaddrinfo(host, port, &hints, &list) != 0)
                return;
        const size_t end = c->count + PER_MEMBER_MAX;
        for (const struct addrinfo *a = list; a != NULL && c->count < end; a = a->ai_next) {
                const int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
                if (fd < 0)
                        continue;
                if (connect(fd, a->ai_addr, a->ai_addrlen) != 0 && errno != EINPROGRESS) {
                        (void) close(fd);
                        continue;
                }
                SSL *ssl = NULL;
                if (c->tls != NULL)
                        (void) rq_tls_connect(c->tls, host, &ssl); /* without it, the member stays mute */
                c->v[c->count] = (call) { .place = place, .ssl = ssl };
                c->fds[c->count++] = (struct pollfd) { .fd = fd, .events = POLLOUT };
        }
        freeaddrinfo(list);
}

/* What the greeting says so far. RQ_EAGAIN: more has to come. */
static rq_err read_greeting(calls *c, const call *one, roll_answer *ret_said) {
        peer_header header;
        peer_hello hello;
        if (one->size < PEER_HEADER_BYTES)
                return RQ_EAGAIN;
        *ret_said = ROLL_ABSENT;
        rq_err r = peer_header_decode(one->data, &header);
        if (r < 0 || header.type != PEER_HELLO || header.body_bytes > PEER_HELLO_BYTES_MAX)
                return RQ_OK; /* something else than a node */
        if (one->size < PEER_HEADER_BYTES + header.body_bytes)
                return RQ_EAGAIN;
        r = peer_hello_decode(rq_bytes_of(one->data + PEER_HEADER_BYTES, header.body_bytes), &hello);
        if (r >= 0 && rq_uuid_equal(&hello.cluster_id, c->cluster_id))
                *ret_said = ROLL_PRESENT;
        if (*ret_said == ROLL_PRESENT && hello.witness)
                c->witness = (roll_witness) { one->place, hello.log_base, hello.log_last };
        return RQ_OK;
}

static void hang_up(calls *c, size_t i, roll_answer said) {
        roll_answer *known = &c->roll[c->v[i].place];
        if (*known == ROLL_ABSENT || said == ROLL_PRESENT)
                *known = said;
        SSL_free(RQ_TAKE(c->v[i].ssl, NULL));
        (void) close(c->fds[i].fd);
        c->fds[i].fd = -1;
}

/* Sends the ClientHello, but reads nothing yet: the first byte of the response tells whether the member has TLS. */
static void begin_handshake(SSL *ssl, int fd) {
        SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new_socket(fd, BIO_NOCLOSE));
        (void) SSL_connect(ssl);
        (void) SSL_set_rfd(ssl, fd);
}

/* Reads more of the greeting. Errors: RQ_EAGAIN, RQ_EPIPE (the connection has ended), RQ_ETLS. */
static rq_err receive(call *one, int fd) {
        uint8_t *to = one->data + one->size;
        const size_t capacity = sizeof one->data - one->size;
        if (!one->has_spoken && recv(fd, to, 1, MSG_PEEK) == 1) {
                one->has_spoken = true;
                if (*to == (PEER_MAGIC & 0xff)) /* a member without TLS, as with -node-tls-transition */
                        SSL_free(RQ_TAKE(one->ssl, NULL));
        }
        ERR_clear_error();
        const ssize_t n = one->ssl != NULL ? SSL_read(one->ssl, to, (int) capacity) : recv(fd, to, capacity, 0);
        if (n > 0) {
                one->size += (size_t) n;
                return RQ_OK;
        }
        if (one->ssl != NULL ? SSL_get_error(one->ssl, (int) n) == SSL_ERROR_WANT_READ
                             : n < 0 && (errno == EAGAIN || errno == EINTR))
                return RQ_EAGAIN;
        return one->ssl != NULL && one->has_spoken ? RQ_ETLS : RQ_EPIPE;
}

static void listen_to(calls *c, size_t i) {
        call *one = &c->v[i];
        roll_answer said;
        int error = 0;
        socklen_t error_size = sizeof error;
        if (!one->connected) {
                if (getsockopt(c->fds[i].fd, SOL_SOCKET, SO_ERROR, &error, &error_size) != 0 || error != 0) {
                        hang_up(c, i, ROLL_ABSENT);
                        return;
                }
                one->connected = true;
                c->fds[i].events = POLLIN;
                if (one->ssl != NULL)
                        begin_handshake(one->ssl, c->fds[i].fd);
                return;
        }
        rq_err r;
        while ((r = receive(one, c->fds[i].fd)) >= 0)
                if (read_greeting(c, one, &said) >= 0) {
                        hang_up(c, i, said);
                        return;
                }
        if (r != RQ_EAGAIN)
                hang_up(c, i, r == RQ_ETLS ? ROLL_MUTE : ROLL_ABSENT);
}

void roll_call(const membership *members, const rq_uuid *cluster_id, rq_tls *tls,
               roll_answer ret_roll[static MEMBERSHIP_COUNT_MAX], roll_witness *ret_witness) {
        calls c = { .cluster_id = cluster_id, .tls = tls, .roll = ret_roll };
        if (tls != NULL)
                (void) signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL */
        for (uint32_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                ret_roll[i] = ROLL_ABSENT;
        for (uint32_t i = 0; i < members->count; i++)
                dial(&c, i, members->members[i].raft_addr);
        const uint64_t end_us = rq_clock_mono_us() + WAIT_MS * 1000;
        for (uint64_t now_us; (now_us = rq_clock_mono_us()) < end_us;) {
                bool open = false;
                for (size_t i = 0; i < c.count; i++)
                        open = open || c.fds[i].fd >= 0;
                if (!open || poll(c.fds, c.count, (int) ((end_us - now_us) / 1000 + 1)) < 0)
                        break;
                for (size_t i = 0; i < c.count; i++)
                        if (c.fds[i].fd >= 0 && c.fds[i].revents != 0)
                                listen_to(&c, i);
        }
        for (size_t i = 0; i < c.count; i++)
                if (c.fds[i].fd >= 0)
                        hang_up(&c, i, c.v[i].connected ? ROLL_MUTE : ROLL_ABSENT);
        if (ret_witness != NULL)
                *ret_witness = c.witness;
}

bool roll_is_majority(const membership *members, raft_id self, const roll_answer roll[static MEMBERSHIP_COUNT_MAX]) {
        uint32_t present = 0;
        for (uint32_t i = 0; i < members->count; i++)
                present += members->members[i].voter && (roll[i] != ROLL_ABSENT ||
                                                         membership_raft_id(&members->members[i].disk_uuid) == self);
        return present > 1 && present > membership_voter_count(members) / 2;
}
