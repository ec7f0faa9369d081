#include "embedded.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/clock.h"
#include "cluster/queue.h"
#include "cluster/write_locks.h"
#include "server/http_state.h"
#include "service.h"

struct embedded {
        gateway_config config;
        gateway *gw;
};

/* The defaults of the flags, without files, TLS and users. */
static gateway_config config_of(const embedded_options *o) {
        enum { SECOND_US = 1000 * 1000 };
        return (gateway_config) {
                .http_place.addresses = "", .tls.cert_file = "", .api_addr = "", .self_url = "", .auth_file = "",
                .database_domain = "", .join_as = "", .http_adv_addr = "", .http_allow_origin = "",
                .raft_adv_addr = "", .extensions_path = "", .node_id = o->node_id, .read_default.level = READ_WEAK,
                .access_staleness_us = 10 * SECOND_US, .http_idle_timeout_us = 120 * SECOND_US,
                .transaction_idle_us = 60 * SECOND_US, .turn_us = o->lock_timeout_us,
                .heartbeat_timeout_us = o->election_us, .max_body_bytes = 64 << 20, .write_step_budget = 500000000,
                .max_inflight = 256, .max_connections = 256, .spare_connections = 24,
                .queue_capacity = o->queue_capacity, .queue_batch_size = 128, .queue_timeout_us = 50 * 1000,
        };
}

embedded *embedded_new(const embedded_options *options) {
        embedded *e = malloc(sizeof *e);
        rq_assert(e != NULL);
        e->config = config_of(options);
        rq_assert(gateway_new(options->loop, &e->config, -1, &options->incarnation, &e->gw) >= 0);
        return e;
}

embedded *embedded_free(embedded *e) {
        (void) gateway_free(e->gw);
        free(e);
        return NULL;
}

void embedded_stop(embedded *e, void (*on_stopped)(void *arg), void *arg) { gateway_stop(e->gw, on_stopped, arg); }

void embedded_accept(embedded *e, int fd) {
        e->gw->http->now_ns = rq_clock_mono_ns();
        rq_assert(conn_new(e->gw->http, fd, false) >= 0);
}

embedded_view embedded_look(const embedded *e) {
        const write_lock *lock = write_locks_find(e->gw, DEFAULT_DATABASE);
        return (embedded_view) {
                .lock_state = lock->state,
                .uses_lock = lock->state != LOCK_FREE || lock->coordinator.count > 0 ||
                             commit_queue_first(lock->queue) != NULL || e->gw->locks->pause.is_on,
                .lock_timeouts = e->gw->metrics.gateway.turns_timed_out,
                .requests = e->gw->exchanges.used_count + (uint32_t) queue_total(e->gw).count,
        };
}
