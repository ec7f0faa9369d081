/* Counters for /metrics and /debug/vars. Where rqlite counts the same thing, its name is used, which monitoring
 * knows. Plain numbers of one thread. */
#ifndef RQ_GATEWAY_METRICS_H
#define RQ_GATEWAY_METRICS_H

#include <stdint.h>

#include "base/histogram.h"
#include "core/failure.h"
#include "server/http_metrics.h"

#define HTTP_COUNTERS(X)                                                        \
        X(executions) X(execute_stmts_rx) X(queries) X(query_stmts_rx)          \
        X(requests) X(request_stmts_rx) X(sql_analyze) X(leader_not_found)      \
        X(num_readyz) X(num_status) X(backups) X(loads) X(boot)                 \
        X(queued_executions) X(queued_executions_ok)                            \
        X(queued_executions_failed) X(queued_executions_wait)                   \
        X(queued_executions_wait_timeout) X(queued_executions_no_leader)        \
        X(queued_executions_unknown_error) X(queued_executions_num_stmts_rx)    \
        X(queued_executions_num_stmts_tx) X(queued_executions_retried)          \
        X(user_snapshots) X(user_reaps) X(ui)                                   \
        X(auth_ok) X(auth_fail)

#define GATEWAY_COUNTERS(X)                                                     \
        X(requests_in_flight) X(requests_refused_inflight)                      \
        X(reads_sent) X(writes_sent) X(reads_cancelled) X(reads_sent_again)     \
        X(reads_moved_to_log) X(turns_timed_out) X(answers_unknown)             \
        X(concurrent_begun) X(concurrent_conflicts) X(concurrent_fallbacks)     \
        X(write_lock_waits) X(commit_queue_waits)                               \
        X(deadlines_passed) X(results_unclaimed)                                \
        X(link_consensus_up) X(link_store_up)

/* The queue of writes. num_timeout: batches that were sent because their time had passed.
 * num_flush: batches that were sent for a mark, a hand-over or the end. */
#define QUEUE_COUNTERS(X) X(objects_rx) X(objects_tx) X(batches) X(num_timeout) X(num_flush) X(parked) X(refused)

typedef struct metrics {
#define X(name) uint64_t name;
        struct { HTTP_COUNTERS(X) } http;
        struct { GATEWAY_COUNTERS(X) } gateway;
        struct { QUEUE_COUNTERS(X) } queue;
#undef X
        uint64_t failures[FAILURE_PLACES]; /* requests of clients that weren't carried out */
        http_metrics server;
        uint64_t statements[METRICS_ENDPOINTS_MAX]; /* that clients have sent, as server.endpoints */
        rq_histogram parse; /* from a request's complete headers until its statements are sent to another service */
} metrics;

/* Walks the counters of a group in the order of their names; NULL at the end. */
const char *metrics_http_at(const metrics *m, unsigned place, uint64_t *ret_value);
const char *metrics_gateway_at(const metrics *m, unsigned place, uint64_t *ret_value);
const char *metrics_queue_at(const metrics *m, unsigned place, uint64_t *ret_value);

#endif
