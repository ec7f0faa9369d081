#include "upstream/resolver.h"

#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/eventfd.h>

#include "base/cleanup.h"

struct resolver {
        atomic_int owners; /* the loop and the thread; the last one frees it */
        atomic_bool is_done;
        int fd;
        node_url url;
        resolved result;
        struct event *event;
        void (*on_done)(void *arg, const resolved *result);
        void *arg;
};

static resolved resolve(const node_url *url, int flags) {
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV | flags };
        resolved result = { .problem = "it has no address" };
        struct addrinfo *list;
        const int error = getaddrinfo(url->host, url->port, &hints, &list);
        if (error != 0)
                return (resolved) { .problem = gai_strerror(error) };
        for (const struct addrinfo *a = list; a != NULL && result.count < RESOLVED_MAX; a = a->ai_next)
                if (a->ai_addrlen <= sizeof(socket_address))
                        memcpy(&result.addresses[result.count++], a->ai_addr, a->ai_addrlen);
        freeaddrinfo(list);
        return result;
}

bool resolve_literal(const node_url *url, resolved *ret_resolved) {
        const resolved result = resolve(url, AI_NUMERICHOST);
        if (result.count > 0)
                *ret_resolved = result;
        return result.count > 0;
}

static void release(resolver *r) {
        if (atomic_fetch_sub(&r->owners, 1) > 1)
                return;
        rq_closep(&r->fd);
        free(r);
}

static void *run(void *arg) {
        resolver *r = arg;
        r->result = resolve(&r->url, 0);
        atomic_store(&r->is_done, true);
        (void) eventfd_write(r->fd, 1);
        release(r);
        return NULL;
}

static void on_readable(evutil_socket_t fd, short what, void *arg) {
        resolver *r = arg;
        (void) fd;
        (void) what;
        if (!atomic_load(&r->is_done))
                return;
        event_free(r->event);
        r->on_done(r->arg, &r->result);
        release(r);
}

rq_err resolver_start(rq_loop *loop, const node_url *url, void (*on_done)(void *arg, const resolved *result), void *arg,
                      resolver **ret_resolver) {
        pthread_t thread;
        resolver *r = malloc(sizeof *r);
        if (r == NULL)
                return RQ_ENOMEM;
        *r = (resolver) { .owners = 2, .url = *url, .on_done = on_done, .arg = arg,
                          .fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK) };
        rq_err e = r->fd < 0 ? rq_err_from_errno(errno) : rq_loop_watch_fd(loop, r->fd, on_readable, r, &r->event);
        if (e >= 0 && pthread_create(&thread, NULL, run, r) == 0) {
                (void) pthread_detach(thread);
                *ret_resolver = r;
                return RQ_OK;
        }
        atomic_store(&r->owners, 1);
        (void) resolver_cancel(r);
        return e < 0 ? e : RQ_ENOMEM;
}

resolver *resolver_cancel(resolver *r) {
        if (r == NULL)
                return NULL;
        if (r->event != NULL)
                event_free(r->event);
        release(r);
        return NULL;
}
