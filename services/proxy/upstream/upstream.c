#include "upstream/upstream.h"

#include <linux/sockios.h>
#include <llhttp.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/ioctl.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"

enum {
        HEAD_BYTES_MAX  = 64 * 1024,
        SLICE_BYTES     = 64 * 1024, /* of a request's body, copied to the connection at a time */
        SLICES_MAX      = 16,        /* in one loop iteration */
        KEEPALIVE_S     = 15,        /* TCP's, for a connection that is dropped while its node stays healthy */
        KEEPALIVE_COUNT = 3,
        FIRST_ACK_MS    = 5000,      /* a used connection that acknowledges nothing of a request for so long is dead */
        JIFFIES_MS      = 20,        /* by which the kernel's count of that time may be short */
        OWN_BYTES       = 16 * 1024, /* with the response's head */
        IDLE_MAX        = 512,       /* for each node. More stay briefly: a write ends all mirrors' waits at once */
        SURPLUS_US      = 5 * 1000 * 1000,
        OPENING_MAX     = 16,        /* likewise, for tickets */
        SPARE_COUNT     = 4,         /* an owner leaves one idle for each that it uses, up to so many */
        PROBE_BUSY      = 4,         /* with so many in use, one stays idle for the probes */
        CHOICES_MAX     = 32,        /* of the newest idle connections */
        RECENT_US       = 1000 * 1000, /* for so long, an idle connection counts as new, or as its last owner's */
};
enum { HANDSHAKE_OF_PROXY, HANDSHAKE_OF_TICKETS }; /* owners */

struct upstream {
        upstream_pool *pool;
        transport transport;
        llhttp_t parser;
        unsigned generation;
        rq_list entry;                     /* in the pool's idle or opening list */
        uint64_t listed_us;
        rq_timer first_ack;
        quota_hold share;
        uint64_t owner;                    /* of the last ticket */
        const upstream_handlers *handlers; /* NULL: listed, or closed from a handler */
        void *arg;
        rq_buf lines;
        rq_bytes body;                     /* what is not in the transport yet */
        char *tls_problem;
        int write_errno;                   /* not 0: nothing more can be written */
        bool is_opening, was_used;
        bool is_reused, was_sent, is_incomplete, is_head;
        bool has_head, has_end;
        bool is_dispatching;               /* a handler may be running */
};

static void destroy(upstream *u) {
        if (u->first_ack.event != NULL)
                rq_timer_done(&u->first_ack);
        transport_done(&u->transport);
        rq_buf_done(&u->lines);
        free(u->tls_problem);
        free(u);
}

static void enlist(upstream *u, bool is_opening) {
        u->is_opening = is_opening;
        u->listed_us = rq_clock_mono_us();
        rq_list_append(is_opening ? &u->pool->opening : &u->pool->idle, &u->entry);
        *(is_opening ? &u->pool->opening_count : &u->pool->idle_count) += 1;
}

static void unlist(upstream *u) {
        rq_list_remove(&u->entry);
        *(RQ_TAKE(u->is_opening, false) ? &u->pool->opening_count : &u->pool->idle_count) -= 1;
}

static void serve_soon(upstream_pool *pool) {
        if (pool->tickets.count > 0)
                rq_task_post(&pool->serve);
}

static void end_use(upstream *u) {
        rq_timer_cancel(&u->first_ack);
        u->pool->busy_count--;
        quota_release(&u->share);
        serve_soon(u->pool);
}

upstream *upstream_close(upstream *u) {
        if (u == NULL)
                return NULL;
        end_use(u);
        u->handlers = NULL;
        transport_cut(&u->transport); /* the kernel must not deliver the rest of the request later */
        if (!u->is_dispatching)
                destroy(u);
        return NULL;
}

/* --- the response ------------------------------------------------------------- */

static int add_to_head(llhttp_t *parser, const char *at, size_t size) {
        upstream *u = parser->data;
        if (u->has_head) /* a trailer */
                return 0;
        return u->lines.size + size > HEAD_BYTES_MAX || rq_buf_append(&u->lines, at, size) < 0 ? HPE_USER : 0;
}

static int on_name_complete(llhttp_t *parser) { return add_to_head(parser, ": ", 2); }
static int on_value_complete(llhttp_t *parser) { return add_to_head(parser, "\r\n", 2); }

static int on_headers_complete(llhttp_t *parser) {
        upstream *u = parser->data;
        if (parser->status_code >= 200) {
                u->has_head = true;
                u->handlers->on_head(u->arg, parser->status_code, rq_buf_bytes(&u->lines));
        }
        u->lines.size = 0;
        return u->handlers == NULL ? -1 : u->is_head; /* 1: no body follows */
}

static int on_body(llhttp_t *parser, const char *at, size_t size) {
        upstream *u = parser->data;
        u->handlers->on_body(u->arg, rq_bytes_of(at, size));
        return u->handlers == NULL ? HPE_USER : 0;
}

static int on_message_complete(llhttp_t *parser) {
        upstream *u = parser->data;
        u->has_end = u->has_head;
        return u->has_end ? HPE_PAUSED : 0;
}

static const llhttp_settings_t settings = {
        .on_header_field = add_to_head,
        .on_header_field_complete = on_name_complete,
        .on_header_value = add_to_head,
        .on_header_value_complete = on_value_complete,
        .on_headers_complete = on_headers_complete,
        .on_body = on_body,
        .on_message_complete = on_message_complete,
};

static const char *loss_text(int error) { return error != 0 ? strerror(error) : "the connection was closed"; }

static upstream_failure describe(const upstream *u, const char *problem, char text[static UPSTREAM_PROBLEM_BYTES]) {
        const bool is_tls = u->tls_problem != NULL;
        (void) snprintf(text, UPSTREAM_PROBLEM_BYTES, "%s%s", is_tls ? "TLS failed: " : "",
                        is_tls ? u->tls_problem : problem);
        return (upstream_failure) { .was_sent = u->was_sent, .was_reused = u->is_reused && !u->has_head,
                                    .is_tls = is_tls, .problem = text };
}

static void fail(upstream *u, const char *problem) {
        char text[UPSTREAM_PROBLEM_BYTES];
        const upstream_failure failure = describe(u, problem, text);
        const upstream_handlers *handlers = u->handlers;
        void *arg = u->arg;
        (void) upstream_close(u);
        handlers->on_failed(arg, &failure);
}

/* The connection returns to the pool first, so that the handler's next request can use it. */
static void end(upstream *u, bool is_clean) {
        const upstream_handlers *handlers = RQ_TAKE(u->handlers, NULL);
        void *arg = u->arg;
        end_use(u);
        if (is_clean && llhttp_should_keep_alive(&u->parser) && !u->is_incomplete && u->body.size == 0 &&
            u->write_errno == 0 && transport_queued(&u->transport) == 0 && u->generation == u->pool->generation) {
                enlist(u, false);
                upstream_throttle(u, false);
        } else {
                destroy(u);
        }
        handlers->on_end(arg);
}

static void receive(upstream *u, const char *data, size_t size) {
        u->is_dispatching = true;
        const llhttp_errno_t error = size > 0 ? llhttp_execute(&u->parser, data, size) : llhttp_finish(&u->parser);
        u->is_dispatching = false;
        if (u->handlers == NULL)
                destroy(u);
        else if (u->has_end)
                end(u, size > 0 && llhttp_get_error_pos(&u->parser) == data + size);
        else if (size == 0)
                fail(u, loss_text(u->write_errno));
        else if (error != HPE_OK)
                fail(u, "the response is not HTTP; check the scheme and the port");
}

/* --- tickets ------------------------------------------------------------------ */

static upstream_ticket *ticket_of(fair_entry *entry) { return RQ_LIST_ENTRY(entry, upstream_ticket, entry); }

/* The one that the node is least likely to be closing. */
static upstream *newest_idle(const upstream_pool *pool) { return RQ_LIST_ENTRY(pool->idle.prev, upstream, entry); }

static bool is_within_share(void *pool, fair_entry *entry) {
        return quota_allows(&((upstream_pool *) pool)->shares, ticket_of(entry)->owner, 1);
}

/* The idle connection for a ticket; NULL: it has to wait. The requests of an owner that uses connections already may
 * be long ones, so it leaves its neighbors what they need to avoid handshakes: a few, and those they have just used. */
static upstream *choose(const upstream_pool *pool, const upstream_ticket *ticket) {
        if (pool->idle_count <= (pool->busy_count >= PROBE_BUSY))
                return NULL;
        upstream *newest = newest_idle(pool), *other = NULL;
        if (!ticket->needs_new && newest->was_used && newest->owner == ticket->owner)
                return newest;
        const uint64_t now_us = rq_clock_mono_us(), held = quota_held(&pool->shares, ticket->owner);
        const bool leaves_enough = pool->idle_count > (held < SPARE_COUNT ? held : SPARE_COUNT);
        if (ticket->needs_new)
                return leaves_enough && !newest->was_used && now_us - newest->listed_us <= RECENT_US ? newest : NULL;
        int count = 0;
        for (rq_list *at = pool->idle.prev; at != &pool->idle && count++ < CHOICES_MAX; at = at->prev) {
                upstream *u = RQ_LIST_ENTRY(at, upstream, entry);
                if (u->was_used && u->owner == ticket->owner)
                        return u;
                if (other == NULL &&
                    (held == 0 || !u->was_used || now_us - u->listed_us > RECENT_US || count == CHOICES_MAX))
                        other = u;
        }
        return leaves_enough ? other : NULL;
}

static bool can_be_served(void *pool, fair_entry *entry) {
        return choose(pool, ticket_of(entry)) != NULL && is_within_share(pool, entry);
}

/* One ticket per failure: the others may still get a connection that is in use, or leave when a probe fails. */
static void fail_next_ticket(upstream_pool *pool, const upstream_failure *failure) {
        fair_entry *next = fair_queue_pop(&pool->tickets, is_within_share, pool);
        serve_soon(pool);
        if (next != NULL)
                ticket_of(next)->on_turn(ticket_of(next), failure);
}

static rq_err open_connection(upstream_pool *pool, uint64_t owner, upstream **ret_upstream);

static void on_serve(void *arg) {
        upstream_pool *pool = arg;
        fair_entry *next;
        while (pool->idle_count > 0 && (next = fair_queue_pop(&pool->tickets, can_be_served, pool)) != NULL)
                ticket_of(next)->on_turn(ticket_of(next), NULL);
        while (pool->opening_count < OPENING_MAX && pool->opening_count < pool->tickets.count &&
               fair_queue_peek(&pool->tickets, is_within_share, pool) != NULL) {
                upstream *u;
                const rq_err r = open_connection(pool, HANDSHAKE_OF_TICKETS, &u);
                if (r < 0) {
                        fail_next_ticket(pool, &(upstream_failure) { .problem = rq_err_text(r) });
                        return;
                }
                enlist(u, true);
                if (u->write_errno == 0)
                        transport_want_write(&u->transport);
        }
}

/* problem: NULL if the connection is established. */
static void end_opening(upstream *u, const char *problem) {
        char text[UPSTREAM_PROBLEM_BYTES];
        upstream_pool *pool = u->pool;
        unlist(u);
        if (problem == NULL) {
                enlist(u, false);
                on_serve(pool); /* at once, while it is the newest */
                return;
        }
        const upstream_failure failure = describe(u, problem, text);
        destroy(u);
        fail_next_ticket(pool, &failure);
}

bool upstream_ticket_ask(upstream_ticket *ticket, upstream_pool *pool) {
        if (pool->tickets.count == 0 && can_be_served(pool, &ticket->entry))
                return true;
        ticket->pool = pool;
        fair_queue_push(&pool->tickets, &ticket->entry, ticket->owner);
        serve_soon(pool);
        return false;
}

void upstream_ticket_cancel(upstream_ticket *ticket) {
        if (fair_entry_is_queued(&ticket->entry))
                fair_queue_remove(&ticket->pool->tickets, &ticket->entry);
}

/* --- the request -------------------------------------------------------------- */

/* A node that refuses a request may close before it has read the body, so its response is still read. */
static void stop_writing(upstream *u, int error) {
        u->write_errno = error != 0 ? error : EPIPE;
        u->transport.out.size = u->transport.out_sent = 0;
        if (u->transport.writable != NULL)
                (void) event_del(u->transport.writable);
        (void) shutdown(u->transport.fd, SHUT_RD);
        event_active(u->transport.readable, EV_READ, 0);
}

static void flush(upstream *u) {
        for (int i = 0; i < SLICES_MAX && u->write_errno == 0 && transport_is_open(&u->transport); i++) {
                const size_t room = transport_queued(&u->transport) < SLICE_BYTES ? SLICE_BYTES : 0,
                             size = u->body.size < room ? u->body.size : room;
                size_t sent = 0;
                if (size > 0 && rq_buf_append(transport_out(&u->transport), u->body.data, size) < 0) {
                        stop_writing(u, ENOMEM);
                        return;
                }
                if (size > 0)
                        u->body = rq_bytes_of(u->body.data + size, u->body.size - size);
                const rq_err r = transport_flush(&u->transport, &sent);
                u->was_sent |= u->transport.ssl != NULL || sent > 0 || u->transport.out_sent > 0;
                if (r < 0)
                        stop_writing(u, errno);
                if (r < 0 || transport_queued(&u->transport) > 0 || u->body.size == 0)
                        break;
        }
        /* The socket has room, so the event comes in the next loop iteration. */
        if (u->write_errno == 0 && transport_queued(&u->transport) == 0 && (u->body.size > 0 || u->is_incomplete))
                transport_want_write(&u->transport);
}

static const char *connect_problem(const upstream *u) {
        int error = 0;
        socklen_t size = sizeof error;
        if (getsockopt(u->transport.fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
                error = errno;
        return error != 0 ? strerror(error) : NULL;
}

static void on_writable(void *arg) {
        upstream *u = arg;
        size_t sent;
        if (u->handlers == NULL || (u->body.size == 0 && transport_queued(&u->transport) == 0)) {
                (void) transport_flush(&u->transport, &sent); /* stops these events */
                if (u->handlers != NULL && u->is_incomplete && u->write_errno == 0)
                        u->handlers->on_drained(u->arg);
                else if (u->is_opening && u->transport.ssl == NULL)
                        end_opening(u, connect_problem(u));
        } else {
                flush(u);
        }
}

static void on_readable(void *arg) {
        upstream *u = arg;
        upstream_pool *pool = u->pool;
        size_t size = 0;
        errno = 0;
        const rq_err r = transport_read(&u->transport, pool->scratch, UPSTREAM_READ_BYTES, &size);
        const int error = u->write_errno != 0 ? u->write_errno : errno;
        if (r == RQ_EAGAIN && u->write_errno == 0) {
                if (u->is_opening && u->transport.ssl != NULL && transport_is_open(&u->transport))
                        end_opening(u, NULL);
                else if (u->handlers != NULL && !u->was_sent)
                        flush(u); /* the handshake may have ended */
        } else if (u->is_opening) {
                end_opening(u, loss_text(error));
        } else if (u->handlers == NULL) {
                unlist(u);
                destroy(u);
                serve_soon(pool);
                pool->on_closed(pool->arg);
        } else if (r < 0) {
                fail(u, loss_text(error));
        } else {
                receive(u, (const char *) pool->scratch, size);
        }
}

/* OpenSSL also reports the errors of the socket, which are not about TLS. */
static void on_tls_failed(void *arg, const char *problem) {
        upstream *u = arg;
        if (u->tls_problem == NULL && (errno == 0 || errno == EAGAIN) && !u->has_head && !u->is_reused)
                u->tls_problem = strdup(problem);
}

static bool has_unacknowledged(const upstream *u) {
        int bytes = 0;
        return ioctl(u->transport.fd, SIOCOUTQ, &bytes) == 0 && bytes > 0;
}

/* After a change of this machine's address or NAT mapping, the pool's connections are dead, while probes find the node
 * healthy on new ones. TCP_USER_TIMEOUT would also end an upload that the node throttles. */
static void on_first_ack_due(void *arg) {
        upstream *u = arg;
        struct tcp_info info;
        socklen_t size = sizeof info;
        if (u->has_head || getsockopt(u->transport.fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
            info.tcpi_last_ack_recv < FIRST_ACK_MS - JIFFIES_MS || !has_unacknowledged(u))
                return;
        upstream_pool_close_idle(u->pool, rq_clock_mono_us() - (uint64_t) FIRST_ACK_MS * 1000);
        fail(u, "the connection is dead");
}

static void set_options(int fd) {
        static const struct { int level, name, value; } options[] = {
                { IPPROTO_TCP, TCP_NODELAY, 1 },
                { SOL_SOCKET, SO_KEEPALIVE, 1 },
                { IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_S },
                { IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_S },
                { IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_COUNT },
        };
        for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
                (void) setsockopt(fd, options[i].level, options[i].name, &options[i].value, sizeof options[i].value);
}

static rq_err open_connection(upstream_pool *pool, uint64_t owner, upstream **ret_upstream) {
        const socket_address *a = &pool->address;
        RQ_CLEANUP(rq_freep) upstream *u = calloc(1, sizeof *u);
        if (u == NULL)
                return RQ_ENOMEM;
        const int fd = socket(a->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0)
                return errno == EMFILE || errno == ENFILE ? RQ_EMFILE : RQ_EINVAL;
        set_options(fd);
        const bool has_failed = connect(fd, &a->any, a->any.sa_family == AF_INET ? sizeof a->v4 : sizeof a->v6) < 0 &&
                                errno != EINPROGRESS;
        const int error = errno;
        u->pool = pool;
        u->generation = pool->generation;
        rq_err r = transport_init(&u->transport, pool->loop, fd, NULL, on_readable, on_writable, u);
        if (r < 0)
                return r;
        u->transport.owner = owner;
        r = rq_timer_init(&u->first_ack, pool->loop, on_first_ack_due, u);
        if (r >= 0 && has_failed)
                stop_writing(u, error);
        else if (r >= 0 && pool->tls != NULL)
                r = transport_connect_tls(&u->transport, pool->tls, pool->host, on_tls_failed);
        if (r < 0) {
                destroy(RQ_TAKE(u, NULL));
                return r;
        }
        pool->opened_count++;
        *ret_upstream = RQ_TAKE(u, NULL);
        return RQ_OK;
}

rq_err upstream_send(upstream_pool *pool, const upstream_request *request, const upstream_handlers *handlers, void *arg,
                     upstream **ret_upstream) {
        upstream *u = NULL;
        rq_assert(request->ticket == NULL || pool->idle_count > 0);
        if (pool->idle_count > 0) {
                u = (request->ticket != NULL ? choose(pool, request->ticket) : NULL) ?: newest_idle(pool);
                unlist(u);
                u->is_reused = true;
        } else {
                const rq_err r = open_connection(pool, HANDSHAKE_OF_PROXY, &u);
                if (r < 0)
                        return r;
        }
        if (rq_buf_append_bytes(transport_out(&u->transport), request->head) < 0) {
                destroy(u);
                return RQ_ENOMEM;
        }
        llhttp_init(&u->parser, HTTP_RESPONSE, &settings);
        u->parser.data = u;
        u->handlers = handlers;
        u->arg = arg;
        u->body = request->body;
        u->is_incomplete = request->is_incomplete;
        u->is_head = request->is_head;
        u->was_sent = u->has_head = u->has_end = false;
        u->was_used = true;
        if (u->is_reused)
                rq_timer_set(&u->first_ack, (uint64_t) FIRST_ACK_MS * 1000);
        pool->busy_count++;
        if (request->ticket != NULL) {
                u->owner = request->ticket->owner;
                quota_charge(&pool->shares, &u->share, u->owner, 1);
        }
        flush(u);
        *ret_upstream = u;
        return RQ_OK;
}

rq_err upstream_write(upstream *u, rq_bytes bytes, bool is_last) {
        if (u->write_errno != 0)
                return RQ_OK;
        if (bytes.size > 0 && rq_buf_append_bytes(transport_out(&u->transport), bytes) < 0)
                return RQ_ENOMEM;
        u->is_incomplete = !is_last;
        flush(u);
        return RQ_OK;
}

bool upstream_was_sent(const upstream *u) { return u->was_sent; }

bool upstream_needs_body(const upstream *u) { return u->body.size > 0; }

size_t upstream_memory(bool is_tls, size_t head_bytes, size_t body_bytes) {
        return head_bytes + OWN_BYTES + (is_tls ? TRANSPORT_TLS_BYTES : 0) +
               (body_bytes < 3 * SLICE_BYTES ? body_bytes : 3 * SLICE_BYTES);
}

void upstream_throttle(upstream *u, bool throttled) { transport_want_read(&u->transport, !throttled); }

/* --- the pool ----------------------------------------------------------------- */

rq_err upstream_pool_init(upstream_pool *pool, size_t limit) {
        rq_list_init(&pool->idle);
        rq_list_init(&pool->opening);
        quota_init(&pool->shares, RESOURCE_PROXY_NODE_CONNECTIONS, limit);
        fair_queue_init(&pool->tickets);
        return rq_task_init(&pool->serve, pool->loop, on_serve, pool);
}

void upstream_pool_done(upstream_pool *pool) {
        upstream_pool_close_idle(pool, UINT64_MAX);
        rq_task_done(&pool->serve);
        fair_queue_done(&pool->tickets);
        quota_done(&pool->shares);
}

void upstream_pool_set_address(upstream_pool *pool, const socket_address *address) {
        pool->address = *address;
        pool->generation++;
        upstream_pool_close_idle(pool, UINT64_MAX);
}

static void close_older(rq_list *list, uint64_t before_us) {
        for (rq_list *at = list->next, *next; at != list; at = next) {
                upstream *u = RQ_LIST_ENTRY(at, upstream, entry);
                if (u->listed_us >= before_us)
                        return;
                next = at->next;
                unlist(u);
                destroy(u);
        }
}

void upstream_pool_close_idle(upstream_pool *pool, uint64_t before_us) {
        const uint64_t now_us = rq_clock_mono_us(),
                       surplus_us = pool->idle_count > IDLE_MAX && now_us > SURPLUS_US ? now_us - SURPLUS_US : 0;
        close_older(&pool->idle, surplus_us > before_us ? surplus_us : before_us);
        close_older(&pool->opening, before_us);
        serve_soon(pool);
}
