#include "service.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "node/from_peers.h"
#include "node/from_services.h"
#include "node/from_store.h"
#include "node/iteration.h"
#include "service/advertised.h"
#include "tls/tls_watch.h"

struct consensus {
        node_context node;
        parts parts;
        iteration iteration;
        ipc_listener *listener;
        rq_tls_watch *tls_watch;
};

static rq_err open_tls(consensus *c) {
        const consensus_config *config = &c->node.o.config;
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        char text[4096];
        rq_err r = consensus_config_tls(config, &c->node.tls, &problem);
        if (r == RQ_ECONFIG)
                return rq_log_error(r, "TLS between nodes: %.*s", (int) problem.size,
                                    problem.size > 0 ? (const char *) problem.data : "");
        if (r >= 0 && c->node.tls != NULL)
                r = rq_tls_watch_new(c->node.o.loop, c->node.tls, "TLS between nodes", NULL, NULL, &c->tls_watch);
        if (r < 0)
                return rq_log_error(r, "Cannot prepare TLS between nodes");
        if (c->node.tls != NULL)
                rq_log_info("Enabling node-to-node encryption with %s%s",
                            rq_tls_describe(c->node.tls, text, sizeof text),
                            config->tls_transition ? "; nodes without it are let in, too (-node-tls-transition)" : "");
        return RQ_OK;
}

void consensus_reload(consensus *c) {
        if (c->tls_watch != NULL)
                rq_tls_watch_now(c->tls_watch);
}

static void warn_of_passwords(const consensus *c) {
        const consensus_config *config = &c->node.o.config;
        if (config->joins_as_user &&
            (config->joins || config->discovers || enrollment_forming(c->parts.enrollment) != NULL) &&
            node_is_unformed(&c->node) && c->node.tls == NULL)
                rq_log_warning("-join-as: the password goes over the network unencrypted, to whoever answers at the "
                               "addresses of -join; use TLS between nodes (-node-cert)");
}

static rq_err open_peers(consensus *c) {
        const consensus_config *config = &c->node.o.config;
        const bool bootstraps = node_is_unformed(&c->node) && !config->joins;
        peers_options options = {
                .loop = c->node.o.loop, .listen_addr = config->raft_listen_addr,
                .tls = c->node.tls, .tls_transition = config->tls_transition,
                .self = {
                        .cluster_id = c->node.cluster_id, .disk_uuid = c->node.identity.disk_uuid,
                        .witness = config->witness, .priority = config->priority, .dials_only = config->stays_learner,
                        .contact_interval_ms = (uint32_t) (config->contact_interval_us / 1000),
                        .expect = bootstraps ? (uint16_t) config->bootstrap_expect : 0,
                },
        };
        (void) snprintf(options.self.node_id, sizeof options.self.node_id, "%s", c->node.identity.node_id);
        (void) snprintf(options.self.raft_addr, sizeof options.self.raft_addr, "%s", config->raft_addr);
        (void) snprintf(options.self.api_addr, sizeof options.self.api_addr, "%s", config->api_addr);
        options.self.start = *old_copies_own_start(c->parts.old_copies);
        from_peers_route(&c->parts, &options);
        rq_err r = peers_new(&options, &c->node.peers);
        if (r < 0)
                return rq_log_error(r, "Cannot prepare the connections to other nodes");
        if (config->offline)
                return RQ_OK;
        rq_advertised_check("raft", config->raft_listen_addr, config->raft_addr);
        return peers_listen(c->node.peers); /* logs */
}

static rq_err open_sockets(consensus *c) {
        const ipc_identity self = { .role = IPC_CONSENSUS, .incarnation = c->node.o.incarnation };
        const ipc_handlers handlers = from_services_handlers(&c->parts);
        rq_err r = ipc_listen(c->node.o.loop, c->node.o.run_dir_fd, IPC_SOCKET_CONSENSUS, &self, &handlers,
                              &c->listener);
        return r < 0 ? rq_log_error(r, "Cannot listen on %s", IPC_SOCKET_CONSENSUS) : RQ_OK;
}

static rq_err start(consensus *c) {
        node_context *node = &c->node;
        node->store.handlers = from_store_handlers(&c->parts);
        node->store.misfit_limit = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        node->arena = rq_arena_new();
        node->gateways = gateways_new();
        rq_err r = node->arena != NULL && node->gateways != NULL ? iteration_init(&c->iteration, &c->parts) : RQ_ENOMEM;
        if (r >= 0)
                r = open_tls(c); /* before a cluster is bootstrapped with an unusable configuration */
        if (r >= 0)
                r = directory_open(c->parts.directory);
        if (r >= 0)
                r = open_peers(c);
        if (r >= 0)
                r = open_sockets(c);
        return r < 0 ? r : enrollment_begin(c->parts.enrollment);
}

rq_err consensus_new(const consensus_options *options, consensus **ret_consensus) {
        consensus *c = calloc(1, sizeof *c);
        if (c == NULL)
                return RQ_ENOMEM;
        c->node = (node_context) { .o = *options, .lifecycle = LIFECYCLE_INITIAL };
        rq_err r = parts_init(&c->parts, &c->node);
        if (r < 0) {
                free(c);
                return r;
        }
        r = start(c);
        if (r < 0) {
                (void) consensus_free(c);
                return r;
        }
        warn_of_passwords(c);
        leader_look(c->parts.leader);
        iteration_run(&c->iteration); /* a lone voter campaigns at once */
        *ret_consensus = c;
        return RQ_OK;
}

void consensus_stop(consensus *c) { shutdown_begin(c->parts.shutdown); }

const parts *consensus_parts(const consensus *c) { return &c->parts; }

/* The connections close before the parts are freed, because closing a link calls them. */
consensus *consensus_free(consensus *c) {
        if (c == NULL)
                return NULL;
        node_context *node = &c->node;
        enrollment_end(c->parts.enrollment);
        if (node_is_stopping(node))
                old_copies_keep_promises(c->parts.old_copies);
        c->listener = ipc_listener_free(c->listener);
        directory_close(c->parts.directory);
        node->peers = peers_free(node->peers);
        c->tls_watch = rq_tls_watch_free(c->tls_watch);
        node->tls = rq_tls_free(node->tls);
        iteration_done(&c->iteration);
        parts_done(&c->parts);
        repair_report_done(&node->store.report);
        free(node->gateways);
        if (node->arena != NULL)
                node->arena = rq_arena_free(node->arena);
        free(c);
        return NULL;
}
