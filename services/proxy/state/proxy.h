/* What all parts of the proxy share. service.c creates and frees the members. Loop thread only. */
#ifndef RQ_PROXY_PROXY_H
#define RQ_PROXY_PROXY_H

#include "core/affinity.h"
#include "core/holdings.h"
#include "core/tenants.h"
#include "loop/loop.h"
#include "server/http_metrics.h"
#include "state/config.h"
#include "state/spool.h"

/* Shown by /proxy/status. */
#define PROXY_COUNTERS(X)                                                                                              \
        X(requests)          /* sent to the cluster for clients */                                                     \
        X(retries)           /* attempts after a request's first */                                                    \
        X(failed)            /* given up, certainly without effect */                                                  \
        X(outcome_unknown)                                                                                             \
        X(refused)           /* too large, or the buffers were full */                                                 \
        X(transactions_lost)                                                                                           \
        X(streams_resumed)

typedef struct proxy {
        rq_loop *loop;
        const proxy_config *config;
        spool_budget buffers;
        affinity owners;
        tenants tenants;
        holdings holdings;
        quota connections; /* of clients */
        const quota *hrana_quotas[3]; /* for /proxy/status */
        struct http_server *http;
        struct nodes *nodes;
        struct members *members;
        struct calls *calls;
        struct recheck *recheck;
        struct hrana_proxy *hrana;
        http_metrics server;
        rq_list change_streams;
        size_t cleanups; /* calls in progress that no client waits for */
        bool stopping;
        struct {
#define X(name) uint64_t name;
                PROXY_COUNTERS(X)
#undef X
        } counters;
} proxy;

#endif
