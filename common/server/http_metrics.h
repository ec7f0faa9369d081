/* Counters of the HTTP server. Plain numbers of one thread. */
#ifndef RQ_HTTP_METRICS_H
#define RQ_HTTP_METRICS_H

#include <stdint.h>

#include "base/histogram.h"

#define SERVER_COUNTERS(X)                                                      \
        X(connections_accepted) X(connections_open) X(connections_evicted)      \
        X(tls_handshakes) X(tls_failed) X(requests_received)                    \
        X(bad_requests) X(header_limit) X(body_limit) X(slow_clients)           \
        X(clients_gone) X(answers_4xx) X(answers_5xx) X(answers_cut)            \
        X(body_bytes_received) X(result_bytes_sent)

/* Answers by endpoint and status. Place 0 is for requests that belong to no endpoint. */
enum { METRICS_ENDPOINTS_MAX = 96, METRICS_STATUS_COUNT = 25 };
typedef struct endpoint_metrics {
        const char *path;  /* several entries may have the same; NULL: this entry and all after it are unused */
        uint64_t answers[METRICS_STATUS_COUNT]; /* metrics_status_at() */
        rq_histogram took; /* from complete headers to the end of the answer */
} endpoint_metrics;

typedef struct http_metrics {
#define X(name) uint64_t name;
        SERVER_COUNTERS(X)
#undef X
        endpoint_metrics endpoints[METRICS_ENDPOINTS_MAX];
} http_metrics;

/* The place of a status in endpoint_metrics.answers, and the status of a place; 0: the place is for all others. */
unsigned metrics_status_place(unsigned status);
unsigned metrics_status_at(unsigned place);

#endif
