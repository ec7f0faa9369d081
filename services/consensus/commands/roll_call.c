#include "commands/roll_call.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/address.h"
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
        bool connected;
        size_t size;
        uint8_t data[GREETING_BYTES_MAX];
} call;

typedef struct calls {
        const rq_uuid *cluster_id;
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
                c->v[c->count] = (call) { .place = place };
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
        (void) close(c->fds[i].fd);
        c->fds[i].fd = -1;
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
                return;
        }
        const ssize_t n = recv(c->fds[i].fd, one->data + one->size, sizeof one->data - one->size, 0);
        if (n < 0 && (errno == EAGAIN || errno == EINTR))
                return;
        if (n <= 0) {
                hang_up(c, i, ROLL_ABSENT);
                return;
        }
        one->size += (size_t) n;
        if (read_greeting(c, one, &said) >= 0)
                hang_up(c, i, said);
}

void roll_call(const membership *members, const rq_uuid *cluster_id,
               roll_answer ret_roll[static MEMBERSHIP_COUNT_MAX], roll_witness *ret_witness) {
        calls c = { .cluster_id = cluster_id, .roll = ret_roll };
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
