#include "ipc/ipc_link.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/rng.h"
#include "ipc/ipc_framing.h"
#include "ipc/ipc_report.h"

enum {
        READ_BYTES         = 128 * 1024,        /* asked of the kernel at a time */
        IN_IDLE_BYTES_MAX  = 256 * 1024,        /* kept between frames */
        OUT_IDLE_BYTES_MAX = 256 * 1024,
        WARM_BYTES_MAX     = 2 * 1024 * 1024,   /* kept while frames of that size are to be expected */
        WARM_TURNS         = 16,                /* so many turns without one, and they aren't */
        QUEUE_BYTES_MAX    = 128 * 1024 * 1024, /* above it a send is refused, */
        RESERVE_BYTES      = 16 * 1024 * 1024,  /* except that two large frames must not keep small ones out */
        SMALL_FRAME_BYTES  = 256 * 1024,
        TURN_READS_MAX     = 4,                 /* then other sockets get their turn */
        TOOL_QUEUE_BYTES   = 1024 * 1024,       /* above it a tool must read before it is heard again */
        TOOL_QUEUE_US      = 20 * 1000,         /* so often is looked whether it has */
        TOOLS_US           = 2000,              /* after so much work for tools ... */
        TOOLS_REST         = 3,                 /* ... none is heard for so many times as long: they get a quarter at
                                                 * most */
        HELLO_US           = 10 * 1000 * 1000,  /* who connects says who it is within this time */
        FDS_MAX            = 253,               /* the kernel takes no more with one message */
};

_Static_assert(QUEUE_BYTES_MAX > IPC_BODY_BYTES_MAX + IPC_PAYLOAD_BYTES_MAX + 1024 * 1024,
               "the largest message fits an empty queue");

struct ipc_link {
        int fd;
        rq_loop *loop;
        struct event *readable, *writable;
        rq_task flush, dispose;
        ipc_handlers handlers;
        void (*on_closed)(void *owner, ipc_link *link);
        void *owner, *data;
        rq_buf in, out;
        size_t out_sent;          /* bytes of out that the kernel has */
        rq_buf fds;               /* int, the oldest first: to be handed over to the peer, or by it */
        unsigned in_warm, out_warm; /* turns that the buffer is kept, larger than an idle link's */
        const ipc_framing *framing; /* NULL: not known before the peer's first byte */
        size_t pass_bytes;        /* still to come of a message of an unknown type */
        bool passing;             /* and then more frames of it */
        rq_buf path;              /* what a tool's last request began with: so does all that is sent to it */
        ipc_identity self;
        ipc_hello peer;
        ipc_side side;
        rq_timer due;             /* of HELLO; then of a tool that is held */
        uint64_t skipped_count, sent_count, taken_count;
        bool up, was_up, closing, wants_write;
        bool heard;               /* a byte of the peer has come */
        bool declined;
        bool held;                /* a tool has asked for much, or doesn't read: nothing is taken from it for now */
        bool unheard;             /* the peer reads no more; it may have last words */
};

/* --- descriptors --------------------------------------------------------------- */

static void close_fds(rq_buf *fds) {
        for (int fd; fds->size > 0; fds->size -= sizeof fd) {
                memcpy(&fd, fds->data + fds->size - sizeof fd, sizeof fd);
                (void) close(fd);
        }
}

static rq_err keep_fd(ipc_link *link, int fd) {
        rq_err r = rq_buf_append(&link->fds, &fd, sizeof fd);
        if (r < 0)
                (void) close(fd);
        return r;
}

static void flush(void *arg);

rq_err ipc_link_pass_fd(ipc_link *link, int take_fd) {
        rq_assert(!link->handlers.takes_fds);
        if (link->fds.size == FDS_MAX * sizeof take_fd)
                flush(link); /* the messages of those before are in the output already */
        const rq_err r = link->closing || link->unheard || !link->up     ? RQ_EPIPE
                         : link->fds.size == FDS_MAX * sizeof take_fd ? RQ_EFULL
                                                                         : RQ_OK;
        if (r >= 0)
                return keep_fd(link, take_fd);
        (void) close(take_fd);
        return r;
}

int ipc_link_take_fd(ipc_link *link) {
        int fd;
        if (link->fds.size == 0)
                return -1;
        memcpy(&fd, link->fds.data, sizeof fd);
        rq_buf_consume(&link->fds, sizeof fd);
        return fd;
}

typedef union fd_words {
        struct cmsghdr head; /* for its alignment */
        char bytes[CMSG_SPACE(FDS_MAX * sizeof(int))];
} fd_words;

/* send(), with the descriptors that wait. They arrive with the first of these bytes, so before the whole message that
 * announces them. */
static ssize_t send_with_fds(ipc_link *link, const uint8_t *data, size_t size) {
        fd_words words = {0};
        struct iovec bytes = { .iov_base = (void *) (uintptr_t) data, .iov_len = size };
        struct msghdr message = { .msg_iov = &bytes, .msg_iovlen = 1, .msg_control = words.bytes,
                                  .msg_controllen = CMSG_SPACE(link->fds.size) };
        struct cmsghdr *head = CMSG_FIRSTHDR(&message);
        *head = (struct cmsghdr) { .cmsg_len = CMSG_LEN(link->fds.size), .cmsg_level = SOL_SOCKET,
                                   .cmsg_type = SCM_RIGHTS };
        memcpy(CMSG_DATA(head), link->fds.data, link->fds.size);
        const ssize_t n = sendmsg(link->fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n > 0)
                close_fds(&link->fds);
        return n;
}

/* recv(), which keeps the descriptors that come along. If one is lost, this fails: the next message that announces one
 * would get another's. */
static ssize_t receive_with_fds(ipc_link *link, uint8_t *room, size_t size) {
        fd_words words;
        struct iovec bytes = { .iov_base = room, .iov_len = size };
        struct msghdr message = { .msg_iov = &bytes, .msg_iovlen = 1, .msg_control = words.bytes,
                                  .msg_controllen = sizeof words.bytes };
        const ssize_t n = recvmsg(link->fd, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
        bool lost = n > 0 && (message.msg_flags & MSG_CTRUNC) != 0;
        for (struct cmsghdr *head = n > 0 ? CMSG_FIRSTHDR(&message) : NULL; head != NULL;
             head = CMSG_NXTHDR(&message, head)) {
                if (head->cmsg_level != SOL_SOCKET || head->cmsg_type != SCM_RIGHTS)
                        continue;
                for (size_t at = 0; at + sizeof(int) <= head->cmsg_len - CMSG_LEN(0); at += sizeof(int)) {
                        int fd;
                        memcpy(&fd, CMSG_DATA(head) + at, sizeof fd);
                        lost |= keep_fd(link, fd) < 0;
                }
        }
        errno = lost ? EMFILE : errno;
        return lost ? -1 : n;
}

static ssize_t receive(ipc_link *link, size_t size) {
        uint8_t *room = link->in.data + link->in.size;
        return link->handlers.takes_fds ? receive_with_fds(link, room, size) : recv(link->fd, room, size, MSG_DONTWAIT);
}

static void dispose(void *arg) {
        ipc_link *link = arg;
        if (link->up) {
                link->up = false;
                link->handlers.on_down(link->handlers.arg, link);
        }
        if (link->on_closed != NULL)
                link->on_closed(link->owner, link);
        event_free(link->readable);
        event_free(link->writable);
        rq_task_done(&link->flush);
        rq_task_done(&link->dispose);
        rq_timer_done(&link->due);
        (void) close(link->fd);
        rq_buf_done(&link->in);
        rq_buf_done(&link->out);
        rq_buf_done(&link->path);
        close_fds(&link->fds);
        rq_buf_done(&link->fds);
        free(link);
}

ipc_link *ipc_link_free(ipc_link *link) {
        if (link != NULL)
                dispose(link);
        return NULL;
}

void ipc_link_close(ipc_link *link) {
        if (link == NULL || link->closing)
                return;
        link->closing = true;
        (void) event_del(link->readable);
        (void) event_del(link->writable);
        rq_task_post(&link->dispose);
}

/* An empty buffer goes back, unless it is going to be as large again soon: one that grows anew with each piece of a
 * load costs more than copying the piece, and leaves holes in the heap. */
static void cool(rq_buf *buf, bool was_large, size_t idle_bytes_max, unsigned *warm) {
        if (was_large)
                *warm = WARM_TURNS;
        else if (*warm > 0)
                --*warm;
        if (buf->size == 0 && buf->capacity > idle_bytes_max && (*warm == 0 || buf->capacity > WARM_BYTES_MAX))
                rq_buf_done(buf);
}

static void flush(void *arg) {
        ipc_link *link = arg;
        if (link->closing)
                return;

        while (link->out_sent < link->out.size) {
                const uint8_t *data = link->out.data + link->out_sent;
                const size_t size = link->out.size - link->out_sent;
                const bool with_fds = link->fds.size > 0 && !link->handlers.takes_fds;
                ssize_t n = with_fds ? send_with_fds(link, data, size)
                                     : send(link->fd, data, size, MSG_NOSIGNAL | MSG_DONTWAIT);
                if (n < 0 && errno == EINTR)
                        continue;
                if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK))
                        break;
                if (n < 0 && errno == EPIPE) { /* the end is seen when all was read that the peer has said */
                        link->unheard = true;
                        link->out_sent = link->out.size;
                        break;
                }
                if (n < 0) {
                        ipc_link_close(link);
                        return;
                }
                link->out_sent += (size_t) n;
        }

        const bool is_written = link->out_sent == link->out.size;
        if (is_written) {
                bool was_large = link->out.size > OUT_IDLE_BYTES_MAX;
                link->out.size = link->out_sent = 0;
                cool(&link->out, was_large, OUT_IDLE_BYTES_MAX, &link->out_warm);
        }
        bool wants_write = link->out.size > 0;
        if (wants_write != link->wants_write) {
                link->wants_write = wants_write;
                if (wants_write)
                        (void) event_add(link->writable, NULL);
                else
                        (void) event_del(link->writable);
        }
        if (is_written && link->up && link->peer.by_topic && link->handlers.on_written != NULL)
                link->handlers.on_written(link->handlers.arg, link);
}

static void on_writable(evutil_socket_t fd, short what, void *arg) {
        (void) fd;
        (void) what;
        flush(arg);
}

static rq_err make_room(ipc_link *link, size_t total) {
        if (link->out.size - link->out_sent + total >
            QUEUE_BYTES_MAX + (total <= SMALL_FRAME_BYTES ? RESERVE_BYTES : 0))
                return RQ_EFULL;
        /* Reclaim what was sent before growing. */
        if (link->out_sent > 0 && link->out.capacity - link->out.size < total) {
                rq_buf_consume(&link->out, link->out_sent);
                link->out_sent = 0;
        }
        return rq_buf_reserve(&link->out, total);
}

static void sent(ipc_link *link, size_t bytes) {
        link->out.size += bytes;
        if (!link->wants_write)
                rq_task_post(&link->flush);
}

/* Sends the framing's own bytes, which are no message. */
static rq_err say(ipc_link *link, const uint8_t *words, size_t size) {
        if (size == 0)
                return RQ_OK;
        rq_err r = make_room(link, size);
        if (r < 0)
                return r;
        memcpy(link->out.data + link->out.size, words, size);
        sent(link, size);
        return RQ_OK;
}

rq_err ipc_link_reserve(ipc_link *link, size_t body_bytes, size_t payload_bytes, uint8_t **ret_space) {
        if (link->closing || link->unheard || !link->up)
                return RQ_EPIPE;
        if (body_bytes > IPC_BODY_BYTES_MAX || payload_bytes > IPC_PAYLOAD_BYTES_MAX)
                return RQ_ETOOBIG;

        const size_t head = link->path.size + link->framing->head_bytes;
        rq_err r = make_room(link, head + body_bytes + payload_bytes);
        if (r < 0)
                return r;
        *ret_space = link->out.data + link->out.size + head;
        return RQ_OK;
}

void ipc_link_commit(ipc_link *link, ipc_type type, uint64_t request_id, size_t body_bytes, size_t payload_bytes) {
        const size_t path = link->path.size;
        uint8_t *message = link->out.data + link->out.size;
        rq_assert(path + link->framing->head_bytes + body_bytes + payload_bytes <= link->out.capacity - link->out.size);
        if (path > 0)
                memcpy(message, link->path.data, path);
        link->sent_count++;
        sent(link, path + link->framing->seal(message + path, (uint16_t) type, request_id, body_bytes, payload_bytes));
}

rq_err ipc_link_send(ipc_link *link, ipc_type type, uint64_t request_id, rq_bytes body, rq_bytes payload) {
        uint8_t *space;
        rq_err r = ipc_link_reserve(link, body.size, payload.size, &space);
        if (r < 0)
                return r;
        if (body.size > 0)
                memcpy(space, body.data, body.size);
        if (payload.size > 0)
                memcpy(space + body.size, payload.data, payload.size);
        ipc_link_commit(link, type, request_id, body.size, payload.size);
        return RQ_OK;
}

static rq_err say_greeting(ipc_link *link) {
        uint8_t greeting[IPC_GREETING_BYTES_MAX];
        return say(link, greeting, link->framing->put_greeting(greeting));
}

static rq_err say_hello(ipc_link *link) {
        uint8_t words[IPC_HELLO_BYTES_MAX];
        const ipc_hello hello = {
                .role = link->self.role,
                .incarnation = link->self.incarnation,
                .protocol_minor = IPC_PROTOCOL_MINOR,
                .feature_level = IPC_FEATURE_LEVEL,
                .by_topic = link->peer.by_topic,
        };
        link->sent_count++; /* version 0.1 counts it as a message */
        return say(link, words, link->framing->put_hello(words, &hello, link->side != IPC_ACCEPTS));
}

static rq_err shake_hands(ipc_link *link, rq_bytes in, size_t *ret_taken) {
        rq_err r = RQ_OK;
        *ret_taken = 0;
        if (link->framing == NULL) {
                link->framing = ipc_framing_of(in.data[0]);
                r = link->framing == NULL ? RQ_EPROTO : say_greeting(link);
        }
        if (r >= 0)
                r = link->framing->take_hello(in, link->side != IPC_ACCEPTS, &link->peer, ret_taken);
        if (r < 0 || *ret_taken == 0)
                return r;
        link->taken_count++;
        if (link->side == IPC_ACCEPTS)
                r = say_hello(link);
        if (r < 0)
                return r;
        if (link->peer.by_topic)
                link->framing = &ipc_zmtp_pub;
        rq_timer_cancel(&link->due);
        link->up = link->was_up = true;
        link->handlers.on_up(link->handlers.arg, link);
        return RQ_OK;
}

static const ipc_rule *rule_of(const ipc_link *link, uint16_t type) {
        for (size_t i = 0; i < link->handlers.rule_count; i++)
                if (link->handlers.rules[i].type == type)
                        return &link->handlers.rules[i];
        return NULL;
}

/* Sizes are checked before a byte of the body is waited for. *ret_rule: NULL if the message is to be skipped. */
static rq_err check_message(const ipc_link *link, const ipc_scan *scan, const ipc_rule **ret_rule) {
        const ipc_rule *rule = *ret_rule = rule_of(link, scan->type);
        const rq_err refusal = link->peer.role == IPC_TOOL ? RQ_EACCES : RQ_EPROTO;
        if (rule == NULL)
                return ipc_type_is_known(scan->type) ? refusal : RQ_OK;
        const bool is_topic = scan->type == IPC_SUBSCRIBE || scan->type == IPC_UNSUBSCRIBE;
        if ((rule->from & link->peer.role) == 0 || is_topic != link->peer.by_topic)
                return refusal;
        if (scan->path.size > 0 && link->peer.role != IPC_TOOL)
                return RQ_EPROTO;
        return scan->body.size > rule->body_bytes_max || scan->payload.size > rule->payload_bytes_max ? RQ_ETOOBIG
                                                                                                      : RQ_OK;
}

/* The time that tools have taken, of the loop's thread, for all links. */
static struct {
        uint64_t used_us, from_us;
        rq_rng order;
} tools;

/* However many there are, and however often they ask: the services come first. Which of those that wait is heard next
 * is left to chance, or it would be the same one each time. */
static bool tool_must_wait(const ipc_link *link, uint64_t *ret_us) {
        const uint64_t now_us = rq_clock_mono_us();
        *ret_us = now_us < tools.from_us ? tools.from_us - now_us + rq_rng_below(&tools.order, TOOLS_US)
                                         : TOOL_QUEUE_US;
        return now_us < tools.from_us || ipc_link_queued_bytes(link) >= TOOL_QUEUE_BYTES;
}

static rq_err handle_tool(ipc_link *link, const ipc_rule *rule, const ipc_scan *scan, const ipc_frame *frame) {
        const uint64_t begin_us = rq_clock_mono_us();
        link->path.size = 0;
        rq_err r = rq_buf_append_bytes(&link->path, scan->path);
        if (r >= 0)
                r = rule->handler(link->handlers.arg, link, frame);
        const uint64_t now_us = rq_clock_mono_us();
        tools.used_us += now_us - begin_us;
        if (tools.used_us >= TOOLS_US) {
                tools.from_us = now_us + TOOLS_REST * tools.used_us;
                tools.used_us = 0;
        }
        return r;
}

static rq_err handle(ipc_link *link, const ipc_rule *rule, const ipc_scan *scan) {
        const ipc_frame frame = {
                .type = scan->type, .request_id = scan->request_id, .body = scan->body, .payload = scan->payload
        };
        link->taken_count++;
        return link->peer.role == IPC_TOOL ? handle_tool(link, rule, scan, &frame)
                                           : rule->handler(link->handlers.arg, link, &frame);
}

/* Of what begins at `at` of the buffer. *ret_taken: 0 if more must come first. */
static rq_err take_message(ipc_link *link, size_t at, size_t *ret_taken, size_t *ret_missing) {
        uint8_t *data = link->in.data + at;
        const ipc_rule *rule = NULL;
        ipc_scan scan;
        *ret_taken = 0;
        rq_err r = link->framing->scan(rq_bytes_of(data, link->in.size - at), link->passing, &scan);
        if (scan.begun) {
                const rq_err allowed = check_message(link, &scan, &rule);
                if (allowed < 0)
                        return allowed;
                if (rule == NULL) {
                        link->taken_count++;
                        link->skipped_count++;
                        ipc_report_skipped(&link->peer, scan.type);
                }
        }
        if (r >= 0 && scan.cut_bytes > 0 && (rule != NULL || !scan.begun)) {
                uint8_t words[IPC_ANSWER_BYTES_MAX];
                size_t size;
                r = link->framing->answer(rq_bytes_of(data + scan.cut_at, scan.cut_bytes), words, &size);
                if (r >= 0)
                        r = say(link, words, size);
                memmove(data + scan.cut_bytes, data, scan.cut_at);
                *ret_taken = scan.cut_bytes;
                return r;
        }
        if (scan.pass_bytes > 0 && rule == NULL && (scan.begun || r >= 0)) {
                const size_t there = link->in.size - at;
                *ret_taken = scan.pass_bytes < there ? scan.pass_bytes : there;
                link->pass_bytes = scan.pass_bytes - *ret_taken;
                link->passing = scan.pass_more;
                return RQ_OK;
        }
        *ret_missing = scan.missing;
        if (r < 0 || scan.total == 0)
                return r;
        *ret_taken = scan.total;
        return handle(link, rule, &scan);
}

/* Handles all that is whole in the buffer. *ret_missing: bytes still to come of
 * what has begun, 0 if nothing has. */
static rq_err take_messages(ipc_link *link, size_t *ret_missing) {
        size_t at = link->pass_bytes < link->in.size ? link->pass_bytes : link->in.size;
        rq_err r = RQ_OK;
        *ret_missing = link->pass_bytes -= at;
        while (r >= 0 && !link->closing && at < link->in.size) {
                size_t taken;
                uint64_t wait_us;
                if (link->peer.role == IPC_TOOL && tool_must_wait(link, &wait_us)) {
                        link->held = true;
                        (void) event_del(link->readable);
                        rq_timer_set(&link->due, wait_us);
                        break;
                }
                if (link->up)
                        r = take_message(link, at, &taken, ret_missing);
                else
                        r = shake_hands(link, rq_bytes_of(link->in.data + at, link->in.size - at), &taken);
                if (taken == 0)
                        break;
                at += taken;
        }
        if (link->pass_bytes > 0)
                *ret_missing = link->pass_bytes;
        rq_buf_consume(&link->in, at);
        return r;
}

static void log_broken(const ipc_link *link, rq_err err) {
        ipc_report_broken(link->up ? ipc_role_text(link->peer.role) : "a peer", err);
}

static void take(ipc_link *link, size_t *ret_missing) {
        rq_err r = take_messages(link, ret_missing);
        if (r < 0) {
                log_broken(link, r);
                ipc_link_close(link);
        }
}

static void on_readable(evutil_socket_t fd, short what, void *arg) {
        ipc_link *link = arg;
        size_t missing;
        bool frames = link->in.size > 0 && link->peer.role == IPC_TOOL, large = false;
        (void) fd;
        (void) what;

        if (frames) /* it was held */
                take(link, &missing);
        for (int i = 0; i < TURN_READS_MAX && !link->closing && !link->held; i++) {
                /* The buffer grows with what has come, never with what a header
                 * claims. */
                if (rq_buf_reserve(&link->in, READ_BYTES) < 0) {
                        ipc_link_close(link);
                        break;
                }
                size_t room = link->in.capacity - link->in.size;
                ssize_t n = receive(link, room);
                if (n < 0 && errno == EINTR)
                        continue;
                if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK))
                        break;
                if (n <= 0) {
                        link->declined = n == 0 && !link->heard; /* else it was killed, or has no place: an error */
                        ipc_link_close(link);
                        break;
                }
                link->heard = true;
                link->in.size += (size_t) n;
                large |= link->in.size > IN_IDLE_BYTES_MAX;

                take(link, &missing);
                frames = true;
                if ((size_t) n < room && missing == 0)
                        break; /* all that was there */
        }
        if (frames && link->up && link->handlers.on_turn_end != NULL)
                link->handlers.on_turn_end(link->handlers.arg, link);
        if (!link->closing)
                cool(&link->in, large, IN_IDLE_BYTES_MAX, &link->in_warm);
}

static void on_due(void *arg) {
        ipc_link *link = arg;
        if (link->closing)
                return;
        if (link->held) {
                link->held = false;
                (void) event_add(link->readable, NULL);
                on_readable(link->fd, EV_READ, link); /* some of it is here already */
        } else {
                log_broken(link, RQ_ETIMEOUT);
                ipc_link_close(link);
        }
}

void ipc_link_hear_out(ipc_link *link) {
        size_t missing;
        (void) shutdown(link->fd,
                        SHUT_RD); /* who sends from now on is told so; what was sent before can still be read */
        while (!link->closing && rq_buf_reserve(&link->in, READ_BYTES) >= 0) {
                ssize_t n = receive(link, link->in.capacity - link->in.size);
                if (n < 0 && errno == EINTR)
                        continue;
                if (n <= 0)
                        break;
                link->in.size += (size_t) n;
                if (take_messages(link, &missing) < 0)
                        break;
        }
        if (!link->closing)
                (void) event_del(link->readable); /* it would see an end that isn't the peer's */
}

void ipc_link_write_out(ipc_link *link, int wait_ms) {
        const uint64_t until_us = rq_clock_mono_us() + (uint64_t) wait_ms * 1000;
        for (flush(link); !link->closing && !link->unheard && link->out.size > 0 && rq_clock_mono_us() < until_us;
             flush(link)) {
                struct pollfd place = { .fd = link->fd, .events = POLLOUT };
                (void) poll(&place, 1, wait_ms);
        }
}

rq_err ipc_link_new(rq_loop *loop, int take_fd, ipc_side side, const ipc_identity *self, const ipc_handlers *handlers,
                    void (*on_closed)(void *owner, ipc_link *link), void *owner, ipc_link **ret_link) {
        RQ_CLEANUP(rq_closep) int fd = take_fd;
        ipc_link *link = calloc(1, sizeof *link);
        if (link == NULL)
                return RQ_ENOMEM;
        link->fd = fd;
        link->loop = loop;
        link->side = side;
        link->self = *self;
        link->handlers = *handlers;
        link->on_closed = on_closed;
        link->owner = owner;
        link->readable = event_new(rq_loop_base(loop), fd, EV_READ | EV_PERSIST, on_readable, link);
        link->writable = event_new(rq_loop_base(loop), fd, EV_WRITE | EV_PERSIST, on_writable, link);
        if (link->readable == NULL || link->writable == NULL ||
            rq_task_init(&link->flush, loop, flush, link) < 0 ||
            rq_task_init(&link->dispose, loop, dispose, link) < 0 ||
            rq_timer_init(&link->due, loop, on_due, link) < 0 ||
            event_add(link->readable, NULL) != 0) {
                if (link->readable != NULL)
                        event_free(link->readable);
                if (link->writable != NULL)
                        event_free(link->writable);
                rq_task_done(&link->flush);
                rq_task_done(&link->dispose);
                rq_timer_done(&link->due);
                free(link);
                return RQ_ENOMEM;
        }
        (void) RQ_TAKE(fd, -1);

        rq_err r = RQ_OK;
        if (side == IPC_ACCEPTS) {
                rq_timer_set(&link->due, HELLO_US);
        } else {
                link->framing = side == IPC_CONNECTS ? &ipc_zmtp : &ipc_rqi1;
                r = say_greeting(link);
                if (r >= 0)
                        r = say_hello(link);
        }
        if (r < 0) {
                ipc_link_close(link);
                return r;
        }
        *ret_link = link;
        return RQ_OK;
}

size_t ipc_link_queued_bytes(const ipc_link *link) { return link->out.size - link->out_sent; }
bool ipc_link_has_unread(const ipc_link *link) {
        uint8_t byte;
        return link->in.size > 0 || recv(link->fd, &byte, sizeof byte, MSG_PEEK | MSG_DONTWAIT) >= 0 ||
               (errno != EAGAIN && errno != EWOULDBLOCK);
}
bool ipc_link_is_up(const ipc_link *link) { return link->up && !link->closing; }
bool ipc_link_was_up(const ipc_link *link) { return link->was_up; }
bool ipc_link_declined(const ipc_link *link) { return link->declined; }
ipc_role ipc_link_role(const ipc_link *link) { return link->peer.role; }
const rq_uuid *ipc_link_incarnation(const ipc_link *link) { return &link->peer.incarnation; }
uint16_t ipc_link_protocol_minor(const ipc_link *link) { return link->peer.protocol_minor; }
uint32_t ipc_link_feature_level(const ipc_link *link) { return link->peer.feature_level; }
uint64_t ipc_link_skipped_count(const ipc_link *link) { return link->skipped_count; }
uint64_t ipc_link_sent_count(const ipc_link *link) { return link->sent_count; }
uint64_t ipc_link_taken_count(const ipc_link *link) { return link->taken_count; }
void ipc_link_set_data(ipc_link *link, void *data) { link->data = data; }
void *ipc_link_data(const ipc_link *link) { return link->data; }
