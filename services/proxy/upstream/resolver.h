/* Resolves a host name on a thread of its own, because getaddrinfo() blocks. */
#ifndef RQ_PROXY_RESOLVER_H
#define RQ_PROXY_RESOLVER_H

#include <netinet/in.h>

#include "core/node_url.h"
#include "loop/loop.h"

enum { RESOLVED_MAX = 8 };

typedef union socket_address {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
} socket_address;

typedef struct resolved {
        socket_address addresses[RESOLVED_MAX];
        size_t count;
        const char *problem; /* static; set if count is 0 */
} resolved;

typedef struct resolver resolver;

/* Returns false, without blocking, if the host is a name and not a literal address. */
bool resolve_literal(const node_url *url, resolved *ret_resolved);

/* on_done runs once, on the loop; the resolver is gone by then. Errors: RQ_ENOMEM, RQ_EMFILE. */
rq_err resolver_start(rq_loop *loop, const node_url *url, void (*on_done)(void *arg, const resolved *result), void *arg,
                      resolver **ret_resolver);

/* Does not wait for the thread. Accepts NULL, returns NULL. */
resolver *resolver_cancel(resolver *r);

#endif
