/* The gateway's parts and how they are joined: links, HTTP port, clock. */
#include "service.h"

#include <stdlib.h>
#include <string.h>

#include "alarms/alarm_watch.h"
#include "api/drain.h"
#include "api/endpoints.h"
#include "api/hrana_socket.h"
#include "api/pages.h"
#include "api/recheck.h"
#include "auth/password_thread.h"
#include "base/cleanup.h"
#include "auth/denial_quota.h"
#include "base/clock.h"
#include "cluster/access_refresh.h"
#include "cluster/backend.h"
#include "cluster/database_names.h"
#include "cluster/join_users.h"
#include "cluster/queue.h"
#include "cluster/restore_wait.h"
#include "cluster/size_trials.h"
#include "cluster/write_locks.h"
#include "dispatch.h"
#include "figures/otlp.h"
#include "figures/past_watch.h"
#include "hrana/streams.h"
#include "links.h"
#include "log/log_fields.h"
#include "request/shares.h"
#include "service/advertised.h"
#include "session/idle_transactions.h"
#include "session/named.h"
#include "session/response_budget.h"

/* One allocation for the gateway and the state that it only points to. */
typedef struct service {
        gateway gw; /* first: freeing it frees all */
        write_queues queues;
        write_locks locks;
        rq_timer stop_timer;
        void (*on_stopped)(void *arg);
        void *on_stopped_arg;
        bool http_stopped, stopped; /* no connection is left; on_stopped was called */
} service;

static service *service_of(gateway *gw) { return (service *) gw; }

void gateway_watch_node(gateway *gw, void (*on_node)(void *arg), void *arg) {
        gw->on_node = on_node;
        gw->on_node_arg = arg;
}

static rq_err open_tls(gateway *gw) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        char text[1024];
        if (gw->config->tls.cert_file[0] == '\0')
                return RQ_OK;
        rq_err r = rq_tls_new(&gw->config->tls, &gw->tls, &problem);
        if (r == RQ_ECONFIG)
                rq_log_event(LOG_ERR, RQ_MSG_BAD_CONFIG, "%.*s", (int) problem.size, (const char *) problem.data);
        if (r >= 0)
                r = rq_tls_watch_new(gw->loop, gw->tls, "HTTPS", NULL, NULL, &gw->tls_watch);
        if (r >= 0)
                rq_log_info("HTTPS: %s", rq_tls_describe(gw->tls, text, sizeof text));
        return r;
}

static rq_err check_join_as(const gateway *gw) {
        RQ_CLEANUP(rq_buf_done) rq_buf credentials = {0}, problem = {0};
        if (gw->config->join_as[0] == '\0' || !access_has_file(gw->access))
                return RQ_OK;
        rq_err r = access_credentials_of(gw->access, gw->config->join_as, &credentials, &problem);
        if (r == RQ_ECONFIG)
                rq_log_event(LOG_ERR, RQ_MSG_BAD_CONFIG, "%.*s", (int) problem.size, (const char *) problem.data);
        if (credentials.data != NULL)
                explicit_bzero(credentials.data, credentials.capacity);
        return r;
}

static void on_users_changed(void *arg) {
        join_users_tell(arg);
        hrana_socket_on_users(arg);
        pages_on_users(arg);
}

static rq_err open_http(gateway *gw) {
        http_handlers handlers = gateway_http_handlers;
        handlers.arg = gw;
        const http_limits limits = {
                .idle_timeout_us = gw->config->http_idle_timeout_us,
                .body_bytes_max = gw->config->max_body_bytes,
                .files_max = gw->config->max_connections + gw->config->spare_connections,
                .connections = &gw->quotas[RESOURCE_CONNECTIONS],
                .tls = gw->tls,
                .credentials = true,
        };
        const access_hooks hooks = { .on_checked = gateway_on_access, .read_catalog = access_refresh_read_catalog,
                                     .arg = gw };
        rq_err r = access_new(gw->loop, gw->config->auth_file, &gw->access_copy, &gw->metrics, &hooks, &gw->access);
        if (r < 0)
                return r;
        r = check_join_as(gw);
        if (r < 0)
                return r;
        access_watch(gw->access, on_users_changed);
        r = http_server_new(gw->loop, &limits, &handlers, gw->config->http_allow_origin, gw->config->http_adv_addr,
                                   &gw->metrics.server, &gw->http);
        if (r < 0)
                return r;
        http_server_allow_credentials(gw->http, access_is_on(gw->access));
        r = http_server_listen(gw->http, &gw->config->http_place);
        const char *listened = gw->config->http_place.addresses;
        if (r >= 0 && strstr(listened, http_server_address(gw->http)) != NULL) /* a socket unit may listen elsewhere */
                rq_advertised_check("http", listened, gw->config->http_adv_addr);
        return r;
}

static rq_err open_links(gateway *gw) {
        const ipc_identity self = { .role = IPC_GATEWAY, .incarnation = gw->incarnation };
        ipc_handlers consensus = gateway_consensus_handlers, store = gateway_store_handlers,
                     backup = gateway_backup_handlers;
        consensus.arg = store.arg = backup.arg = gw;
        gw->store_gone_us = rq_clock_mono_us();
        rq_err r = ipc_connect(gw->loop, gw->run_dir_fd, IPC_SOCKET_STORE, &self, &store, &gw->store);
        if (r >= 0)
                r = ipc_connect(gw->loop, gw->run_dir_fd, IPC_SOCKET_CONSENSUS, &self, &consensus, &gw->consensus);
        if (r >= 0 && (gw->config->has_backups || gw->config->restores || gw->config->pushes_metrics))
                r = ipc_connect(gw->loop, gw->run_dir_fd, IPC_SOCKET_BACKUP, &self, &backup, &gw->backup);
        return r;
}

static void on_stop_timeout(void *arg) {
        gateway *gw = arg;
        service *s = service_of(gw);
        if (!gw->gave_up) {
                gw->gave_up = true;
                if (queue_give_up(gw)) {
                        rq_timer_set(&s->stop_timer, STOP_LAST_WORDS_MS * 1000);
                        return;
                }
        }
        rq_log_warning("Stopping with %u requests unanswered", gw->exchanges.used_count);
        s->on_stopped(s->on_stopped_arg);
}

rq_err gateway_new(rq_loop *loop, const gateway_config *config, int run_dir_fd, const rq_uuid *incarnation,
                   gateway **ret_gateway) {
        service *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        gateway *gw = &s->gw;
        gw->queues = &s->queues;
        gw->locks = &s->locks;
        gw->loop = loop;
        gw->config = config;
        gw->run_dir_fd = run_dir_fd;
        gw->incarnation = *incarnation;
        gw->started_mono_us = rq_clock_mono_us();
        gw->started_wall_us = rq_clock_wall_us();
        gw->error_log = gw->warning_log = (rq_log_limit) { .interval_ms = 10000, .burst = 5 };
        rq_list_init(&gw->waiting);
        rq_list_init(&gw->arriving);
        rq_list_init(&gw->node_waits);
        rq_list_init(&gw->holdings);
        usage_init(&gw->usage);
        mirror_table_init(&gw->mirrors);
        gw->leaderless_since_us = gw->started_mono_us;
        endpoints_name_metrics(&gw->metrics);
        rq_list_init(&s->locks.all);
        shares_init(gw);

        rq_err r = queue_init(gw);
        if (r >= 0)
                r = write_locks_init(gw);
        if (r >= 0)
                r = size_trials_init(gw);
        if (r >= 0)
                r = restore_wait_init(gw);
        if (r >= 0)
                r = drain_init(gw);
        if (r >= 0)
                r = pages_init(gw);
        if (r >= 0 && (gw->hrana = hrana_streams_new()) == NULL)
                r = RQ_ENOMEM;
        if (r >= 0 && (gw->idle_transactions = idle_transactions_new(call_discard)) == NULL)
                r = RQ_ENOMEM;
        if (r >= 0)
                r = rq_timer_init(&gw->recheck_timer, loop, recheck_all, gw);
        if (r >= 0 && (gw->denials = denial_quota_new(loop, DENIALS_OF_USERS)) == NULL)
                r = RQ_ENOMEM;
        if (r >= 0 && (gw->names = database_names_new()) == NULL)
                r = RQ_ENOMEM;
        if (r >= 0)
                r = named_sessions_new(loop, &gw->named);
        if (r >= 0)
                r = response_budget_init(gw);
        if (r >= 0)
                r = rq_background_new(loop, "parser", &gw->parser);
        if (r >= 0)
                r = exchange_pool_init(gw, &backend_exchange_hooks);
        if (r >= 0)
                r = rq_timer_init(&s->stop_timer, loop, on_stop_timeout, gw);
        if (r >= 0)
                r = access_refresh_init(gw, gateway_on_access, recheck_all);
        if (r >= 0)
                r = open_tls(gw);
        if (r >= 0)
                r = open_http(gw);
        if (r >= 0)
                r = open_links(gw);
        if (r >= 0)
                r = otlp_init(gw);
        if (r >= 0)
                r = alarm_watch_init(gw);
        if (r >= 0)
                r = past_watch_init(gw);
        if (r < 0) {
                (void) gateway_free(gw);
                return r;
        }
        *ret_gateway = gw;
        return RQ_OK;
}

gateway *gateway_free(gateway *gw) {
        if (gw == NULL)
                return NULL;
        gw->stopping = true;
        (void) http_server_free(gw->http); /* gives up every exchange of a client */
        /* Closing a link ends the requests that wait on it, so their parts must still exist. */
        gw->consensus = ipc_connector_free(gw->consensus);
        gw->store = ipc_connector_free(gw->store);
        gw->backup = ipc_connector_free(gw->backup);
        queue_done(gw);
        write_locks_done(gw);
        size_trials_done(gw);
        rq_timer_done(&gw->restore.timer);
        rq_timer_done(&gw->otlp_timer);
        alarm_watch_done(gw);
        past_watch_done(gw);
        rq_timer_done(&gw->drain.look);
        gw->hrana = hrana_streams_free(gw->hrana);
        gw->named = named_sessions_free(gw->named);
        (void) rq_tls_watch_free(gw->tls_watch);
        (void) rq_tls_free(gw->tls);
        exchange_pool_done(&gw->exchanges);
        gw->parser = rq_background_free(gw->parser);
        gw->idle_transactions = idle_transactions_free(gw->idle_transactions);
        rq_timer_done(&gw->recheck_timer);
        usage_done(&gw->usage);
        pages_done(gw);
        response_budget_done(gw);
        shares_done(gw);
        (void) access_free(gw->access);
        (void) denial_quota_free(gw->denials);
        (void) password_thread_free(gw->hashing);
        access_refresh_done(gw);
        gw->names = database_names_free(gw->names);
        while (gw->body_count > 0)
                (void) json_body_free(gw->bodies[--gw->body_count]);
        rq_timer_done(&service_of(gw)->stop_timer);
        free(gw);
        return NULL;
}

void gateway_reload(gateway *gw) {
        access_reload(gw->access);
        if (gw->tls_watch != NULL)
                rq_tls_watch_now(gw->tls_watch);
}

/* The gateway has stopped when nobody is left to answer, and every write that was answered before
 * it was made has been made. */
static void look_stopped(gateway *gw) {
        service *s = service_of(gw);
        if (!gw->stopping || s->stopped || !s->http_stopped || queue_total(gw).count > 0)
                return;
        s->stopped = true;
        s->on_stopped(s->on_stopped_arg);
}

static void on_http_stopped(void *arg) {
        gateway *gw = arg;
        service_of(gw)->http_stopped = true;
        look_stopped(gw);
}

void gateway_stop(gateway *gw, void (*on_stopped)(void *arg), void *arg) {
        service *s = service_of(gw);
        gw->stopping = true;
        s->on_stopped = on_stopped;
        s->on_stopped_arg = arg;
        rq_timer_set(&s->stop_timer, STOP_WAIT_MS * 1000);
        http_server_stop(gw->http, on_http_stopped, gw);
        drain_stop(gw);
        queue_stop(gw, look_stopped);
        write_locks_stop(gw);
        exchange_tell_node_state(gw);
}
