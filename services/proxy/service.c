#include "service.h"

#include <inttypes.h>
#include <sys/resource.h>

#include "base/cleanup.h"
#include "base/rng.h"
#include "cluster/call.h"
#include "cluster/members.h"
#include "cluster/recheck.h"
#include "core/header_lines.h"
#include "dispatch.h"
#include "hrana/hrana.h"
#include "relay/changes.h"
#include "tls/tls_watch.h"

enum {
        CLIENT_IDLE_US      = 120 * 1000 * 1000,
        CONNECTIONS_MAX     = 16384,
        RESERVED_FILES      = 2 * ROSTER_SLOTS + 32,
        SPARE_FILES         = RESERVED_FILES - 64, /* of those, for the reserve of connections */
        REFRESH_INTERVAL_US = 1000 * 1000,
        STOP_LOOK_US        = 20 * 1000,
        CLEANUP_US          = 1000 * 1000,
};

struct proxy_service {
        proxy proxy;
        rq_tls *listen_tls, *node_tls;
        rq_tls_watch *listen_watch;
        rq_timer refresh, stop_timer;
        uint64_t stop_left_us;
        bool is_cleaning_up; /* the last phase of a stop: transactions are being rolled back */
        void (*on_stopped)(void *arg);
        void *on_stopped_arg;
};

static rq_err open_files(proxy_service *s, const proxy_config *config, rq_buf *problem) {
        RQ_CLEANUP(rq_closep) int fd = -1;
        rq_err r = spool_open_file(config->buffer_dir, &fd);
        if (r < 0)
                return rq_buf_printf(problem, "-buffer-dir: cannot create a file in %s: %s; name a writable directory",
                                     config->buffer_dir, strerror(errno)) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
        if (config->listen_tls.cert_file[0] != '\0')
                r = rq_tls_new(&config->listen_tls, &s->listen_tls, problem);
        if (r >= 0 && config->nodes[0].is_tls)
                r = rq_tls_new(&config->node_tls, &s->node_tls, problem);
        return r;
}

rq_err proxy_service_check(const proxy_config *config, rq_buf *problem) {
        proxy_service *s = calloc(1, sizeof *s);
        const rq_err r = s != NULL ? open_files(s, config, problem) : RQ_ENOMEM;
        (void) proxy_service_free(s);
        return r;
}

static void refresh_node_tls(proxy_service *s, bool forced) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const rq_err r = rq_tls_refresh(s->node_tls, forced, &problem);
        if (r >= 0)
                rq_log_notice("Reloaded the TLS files for connections to nodes");
        else if (r == RQ_ECONFIG)
                rq_log_warning("The previous TLS files stay in use: %.*s", (int) problem.size, problem.data);
}

static void on_refresh(void *arg) {
        proxy_service *s = arg;
        refresh_node_tls(s, false);
        rq_timer_set(&s->refresh, REFRESH_INTERVAL_US);
}

void proxy_service_reload(proxy_service *s) {
        if (s->listen_watch != NULL)
                rq_tls_watch_now(s->listen_watch);
        if (s->node_tls != NULL)
                refresh_node_tls(s, true);
}

/* Each client may need a connection to a node, and the probes must never run out of descriptors. */
static size_t clients_for_files(size_t reserved_files) {
        struct rlimit limit;
        if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur > SIZE_MAX / 2)
                return SIZE_MAX / 2;
        return limit.rlim_cur > 2 * reserved_files ? (limit.rlim_cur - reserved_files) / 2 : limit.rlim_cur / 4;
}

static size_t connections_allowed(void) {
        const size_t count = clients_for_files(RESERVED_FILES);
        return count < CONNECTIONS_MAX ? count : CONNECTIONS_MAX;
}

/* The proxy's own errors get the nodes' CORS fields, so that a web page can read them. */
static void on_verified(void *arg, rq_bytes lines) {
        RQ_CLEANUP(rq_buf_done) rq_buf common = {0};
        proxy_service *s = arg;
        rq_err r = RQ_OK;
        for (header_line line; r >= 0 && header_next(&lines, &line);)
                if (header_is(&line, "x-rqlite-version") || header_is(&line, "access-control-allow-origin") ||
                    header_is(&line, "access-control-allow-credentials") ||
                    header_is(&line, "access-control-allow-headers") ||
                    header_is(&line, "access-control-allow-methods"))
                        r = rq_buf_append_bytes(&common, line.text);
        if (r >= 0)
                (void) http_server_set_fields(s->proxy.http, rq_buf_bytes(&common));
}

static rq_err open_http(proxy_service *s, rq_buf *problem) {
        proxy *p = &s->proxy;
        http_handlers handlers = proxy_http_handlers;
        handlers.arg = p;
        const http_limits limits = { .idle_timeout_us = CLIENT_IDLE_US, .body_bytes_max = SPOOL_BYTES_MAX,
                                     .files_max = clients_for_files(RESERVED_FILES - SPARE_FILES),
                                     .connections = &p->connections, .tls = s->listen_tls,
                                     .relays = true, .budget = &p->buffers.memory };
        const http_place place = { .addresses = (const char *) p->config->listen.data,
                                   .unix_mode = p->config->unix_mode, .unix_group = p->config->unix_group,
                                   .address_flag = "-listen", .unix_flags = "-unix" };
        rq_err r = http_server_new(p->loop, &limits, &handlers, "", "", &p->server, &p->http);
        if (r >= 0)
                r = http_server_listen(p->http, &place);
        if (r < 0)
                return r;
        p->nodes->on_verified = on_verified;
        p->nodes->verified_arg = s;
        if (s->listen_tls != NULL)
                return rq_tls_watch_new(p->loop, s->listen_tls, "HTTPS", NULL, NULL, &s->listen_watch);
        if (http_server_is_local(p->http)) /* a socket from systemd is not among the flags */
                return RQ_OK;
        return rq_buf_printf(problem, "other machines can reach the listening socket, which requires HTTPS: add -cert "
                                      "and -key, or listen on localhost") < 0 ? RQ_ENOMEM : RQ_ECONFIG;
}

static void clean_up(void *arg) {
        proxy_service *s = arg;
        if (RQ_TAKE(s->is_cleaning_up, true))
                return;
        hrana_proxy_roll_back(s->proxy.hrana);
        s->stop_left_us = CLEANUP_US;
        rq_timer_set(&s->stop_timer, 0);
}

static void on_stop_timer(void *arg) {
        proxy_service *s = arg;
        changes_stop(&s->proxy); /* also those that have begun since */
        if (s->stop_left_us > STOP_LOOK_US && (!s->is_cleaning_up || s->proxy.cleanups > 0)) {
                s->stop_left_us -= STOP_LOOK_US;
                rq_timer_set(&s->stop_timer, STOP_LOOK_US);
        } else if (s->is_cleaning_up) {
                s->on_stopped(s->on_stopped_arg);
        } else {
                rq_log_warning("Stopping with %" PRIu64 " connections still in use", s->proxy.server.connections_open);
                clean_up(s);
        }
}

void proxy_service_stop(proxy_service *s, void (*on_stopped)(void *arg), void *arg) {
        s->proxy.stopping = true;
        s->on_stopped = on_stopped;
        s->on_stopped_arg = arg;
        s->stop_left_us = s->proxy.config->timeout_us;
        rq_timer_set(&s->stop_timer, 0);
        hrana_proxy_stop(s->proxy.hrana);
        http_server_stop(s->proxy.http, clean_up, s);
}

rq_err proxy_service_new(rq_loop *loop, const proxy_config *config, proxy_service **ret_service, rq_buf *problem) {
        proxy_service *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        proxy *p = &s->proxy;
        p->loop = loop;
        p->config = config;
        p->buffers.directory = config->buffer_dir;
        quota_init(&p->buffers.memory.quota, RESOURCE_PROXY_MEMORY, 0);
        quota_init(&p->connections, RESOURCE_PROXY_CONNECTIONS, connections_allowed());
        p->tenants.memory = &p->buffers.memory.quota;
        rq_random_bytes(&p->tenants.key, sizeof p->tenants.key);
        holdings_init(&p->holdings, &p->buffers.memory.quota);
        affinity_init(&p->owners);
        rq_list_init(&p->change_streams);

        rq_err r = open_files(s, config, problem);
        if (r >= 0)
                r = rq_timer_init(&s->refresh, loop, on_refresh, s);
        if (r >= 0)
                r = rq_timer_init(&s->stop_timer, loop, on_stop_timer, s);
        if (r >= 0)
                r = nodes_new(loop, config, s->node_tls, p->connections.limit, &p->nodes);
        if (r >= 0)
                r = members_new(p->nodes, &p->members);
        if (r >= 0)
                r = calls_new(p, &p->calls);
        if (r >= 0)
                r = recheck_new(p, &p->recheck);
        if (r >= 0)
                r = hrana_proxy_new(p, &p->hrana);
        if (r >= 0)
                r = open_http(s, problem);
        if (r < 0) {
                (void) proxy_service_free(s);
                return r;
        }
        if (s->node_tls != NULL)
                rq_timer_set(&s->refresh, REFRESH_INTERVAL_US);
        *ret_service = s;
        return RQ_OK;
}

proxy_service *proxy_service_free(proxy_service *s) {
        if (s == NULL)
                return NULL;
        proxy *p = &s->proxy;
        p->stopping = true;
        (void) http_server_free(p->http); /* ends every client's request */
        (void) hrana_proxy_free(p->hrana);
        (void) recheck_free(p->recheck);
        (void) calls_free(p->calls);
        (void) members_free(p->members);
        (void) nodes_free(p->nodes);
        affinity_done(&p->owners);
        holdings_done(&p->holdings);
        tenants_done(&p->tenants);
        quota_done(&p->connections);
        quota_done(&p->buffers.memory.quota);
        rq_timer_done(&s->refresh);
        rq_timer_done(&s->stop_timer);
        (void) rq_tls_watch_free(s->listen_watch);
        (void) rq_tls_free(s->listen_tls);
        (void) rq_tls_free(s->node_tls);
        free(s);
        return NULL;
}

const char *proxy_service_address(const proxy_service *s) { return http_server_address(s->proxy.http); }
