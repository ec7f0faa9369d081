/* A GET request of the proxy itself. This is the only code that sends the proxy's own credentials. */
#ifndef RQ_PROXY_FETCH_H
#define RQ_PROXY_FETCH_H

#include "state/config.h"
#include "upstream/upstream.h"

/* Lets a proxy recognize that another one takes it for a node. */
#define FETCH_USER_AGENT "rq-proxy"

typedef struct fetch fetch;

/* Set on_done and arg, and zero the rest. The response stays valid until the next start. */
struct fetch {
        void (*on_done)(void *arg, const upstream_failure *failure); /* failure is NULL if a response came */
        void *arg;
        upstream *upstream; /* not NULL while the request is in progress */
        unsigned status;
        rq_buf lines, body;
        bool is_truncated;
};

/* Errors: RQ_ENOMEM, RQ_EMFILE. */
rq_err fetch_start(fetch *f, const proxy_config *config, upstream_pool *pool, const node_url *url, const char *target);
void fetch_cancel(fetch *f);
void fetch_done(fetch *f);

#endif
