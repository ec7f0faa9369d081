#include "service.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "compare/comparison.h"
#include "compare/copy_check.h"
#include "compare/digests.h"
#include "compare/divergence.h"
#include "compare/source_check.h"
#include "compare/stuck.h"
#include "dispatch.h"
#include "feed.h"
#include "folder.h"
#include "handover.h"
#include "log/log.h"
#include "members.h"
#include "membership/admission.h"
#include "membership/apart.h"
#include "membership/forming.h"
#include "membership/former_address.h"
#include "membership/joining.h"
#include "membership/left_behind.h"
#include "membership/old_copies.h"
#include "membership/removals.h"
#include "membership/roster.h"
#include "membership/steering.h"
#include "membership/twins.h"
#include "node/backups.h"
#include "node/disk_pace.h"
#include "node/clocks.h"
#include "node/databases.h"
#include "node/horizon.h"
#include "node/log_release.h"
#include "node/leader.h"
#include "node/member_alarms.h"
#include "node/replies.h"
#include "node/safety.h"
#include "node_state.h"
#include "probes.h"
#include "purge.h"
#include "service/advertised.h"
#include "shipping.h"
#include "snapshot/position.h"
#include "snapshot/snapshot_in.h"
#include "snapshot/snapshot_out.h"
#include "storage.h"
#include "tls/tls_watch.h"

enum {
        STOP_WAIT_US    = 3000000,
        FAILURE_WAIT_US = 500000,  /* for the answers to go out */
        LEAVE_WAIT_US   = 4000000, /* to be removed, when stopping: behind the gateway, and before a container is
                                    * killed */
        TIMER_US_MIN    = 1000,
};

struct service {
        ipc_listener *gateways;
        rq_tls_watch *tls_watch;
        rq_timer later;            /* the next turn, if nothing wakes the service before */
        uint64_t later_us;         /* UINT64_MAX: not set */
        rq_timer failure;          /* until on_failed() */
        bool failed;               /* the timer is set */
        uint64_t stop_deadline_us; /* c->stopping */
};

static void on_failure_told(void *arg) {
        consensus *c = arg;
        if (c->o.on_failed != NULL)
                c->o.on_failed(c->o.arg);
}

/* --- the turn --------------------------------------------------------------- */

static void set_timer(consensus *c) {
        struct service *s = c->service;
        const uint64_t parts_us[] = {
                driver_deadline_us(c->driver),
                feed_deadline_us(c),
                handover_deadline_us(c),
                probes_deadline_us(c),
                shipping_deadline_us(c),
                purge_deadline_us(c),
                removals_deadline_us(c),
                snapshot_sends_deadline_us(c->sends),
                snapshot_receipt_deadline_us(c->receipt),
                stuck_deadline_us(c),
                horizon_deadline_us(c),
                divergence_deadline_us(c->divergence),
                digests_deadline_us(c),
                comparison_deadline_us(c),
                clocks_deadline_us(c),
                former_address_deadline_us(c),
                backups_deadline_us(c), safety_deadline_us(c),
        };
        uint64_t due_us = c->stopping ? s->stop_deadline_us : UINT64_MAX;
        for (size_t i = 0; i < sizeof parts_us / sizeof parts_us[0]; i++)
                if (parts_us[i] < due_us)
                        due_us = parts_us[i];
        if (due_us >= s->later_us)
                return; /* a timer that fires early costs less than setting it each turn */
        const uint64_t now_us = rq_clock_mono_us();
        const uint64_t after_us = due_us > now_us + TIMER_US_MIN ? due_us - now_us : TIMER_US_MIN;
        s->later_us = now_us + after_us;
        rq_timer_set(&s->later, after_us);
}

/* After consensus_start_anew(), gives the answers time to go out. */
static void await_new_start(consensus *c) {
        struct service *s = c->service;
        if (!c->storage_failed || s->failed)
                return;
        s->failed = true;
        rq_timer_set(&s->failure, FAILURE_WAIT_US);
}

static void finish_stop(consensus *c) {
        if (!c->stopping || c->o.on_stopped == NULL)
                return;
        const bool late = rq_clock_mono_us() >= c->service->stop_deadline_us;
        if ((removals_is_leaving(c) && !late) || handover_holds_stop(c))
                return;
        if (storage_is_idle(c->storage))
                storage_write_hint(c, true);
        if (!storage_is_idle(c->storage) && !late && !c->storage_failed)
                return;
        void (*on_stopped)(void *arg) = c->o.on_stopped;
        c->o.on_stopped = NULL;
        dispatch_say_goodbye(c);
        on_stopped(c->o.arg);
}

static void turn(consensus *c) {
        driver_plan plan;
        leader_note_contact(c);
        if (storage_may_compact(c))
                shipping_on_dropped(c, storage_compact(c, shipping_held(c)));
        purge_turn(c);
        handover_if_unfit(c);
        steering_turn(c);
        removals_turn(c);
        digests_turn(c);
        comparison_turn(c);
        log_release_turn(c);
        backups_turn(c);
        safety_turn(c);
        const uint64_t wall_us = clocks_turn(c);
        driver_turn(c->driver, rq_clock_mono_us(), wall_us, &plan);
        const raft *r = driver_raft(c->driver);
        stages_turn(&c->stages, raft_role_of(r) == RAFT_LEADER ? raft_trail_of(r)->last : 0, raft_commit_of(r));
        /* Messages go out in parallel with this node's own disk (thesis 10.2.1). Messages that promise something
         * wait in the core until it is durable. */
        members_send(c);
        storage_write(c, &plan);
        if (plan.membership_changed) {
                roster_update(c);
                c->state_dirty = true;
        }
        members_look(c);
        feed_store(c);
        shipping_turn(c);
        replies_send(c);
        if (plan.state_changed || c->state_dirty || node_state_has_changed(c)) {
                c->state_dirty = false;
                node_state_send(c, NULL);
                leader_look(c);
        }
        handover_turn(c);
        dispatch_send_statuses(c);
        source_check_turn(c);
        snapshot_sends_turn(c->sends);
        positions_turn(c);
        snapshot_receipt_turn(c->receipt);
        divergence_turn(c->divergence);
        copy_check_turn(c);
        stuck_turn(c);
        horizon_turn(c);
        storage_write_hint(c, false);
        await_new_start(c);
        finish_stop(c);
        set_timer(c);
}

static void on_timer(void *arg) {
        consensus *c = arg;
        c->service->later_us = UINT64_MAX;
        turn(c);
}

/* --- life ------------------------------------------------------------------- */

static rq_err open_tls(consensus *c) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        char text[4096];
        rq_err r = consensus_config_tls(&c->o.config, &c->tls, &problem);
        if (r == RQ_ECONFIG)
                return rq_log_error(r, "TLS between nodes: %.*s", (int) problem.size,
                                    problem.size > 0 ? (const char *) problem.data : "");
        if (r >= 0 && c->tls != NULL)
                r = rq_tls_watch_new(c->o.loop, c->tls, "TLS between nodes", NULL, NULL, &c->service->tls_watch);
        if (r < 0)
                return rq_log_error(r, "Cannot prepare TLS between nodes");
        if (c->tls != NULL)
                rq_log_info("Enabling node-to-node encryption with %s%s", rq_tls_describe(c->tls, text, sizeof text),
                            c->o.config.tls_transition ? "; nodes without it are let in, too (-node-tls-transition)"
                                                       : "");
        return RQ_OK;
}

void consensus_reload(consensus *c) {
        if (c->service->tls_watch != NULL)
                rq_tls_watch_now(c->service->tls_watch);
}

static void warn_of_passwords(const consensus *c) {
        if (c->o.config.joins_as_user && (c->o.config.joins || c->o.config.discovers || c->forming != NULL) &&
            c->unformed && c->tls == NULL)
                rq_log_warning("-join-as: the password goes over the network unencrypted, to whoever answers at the "
                               "addresses of -join; use TLS between nodes (-node-cert)");
}

static rq_err open_peers(consensus *c) {
        peers_options options = {
                .loop = c->o.loop, .listen_addr = c->o.config.raft_listen_addr, .callbacks = members_callbacks(c),
                .snapshots = members_snapshots(c),
                .outcomes = divergence_peers(c),
                .tls = c->tls, .tls_transition = c->o.config.tls_transition,
                .changes = members_changes(c),
                .self = {
                        .cluster_id = c->cluster_id, .disk_uuid = c->identity.disk_uuid, .witness = c->o.config.witness,
                        .expect = c->unformed && !c->o.config.joins
                                          ? (uint16_t) c->o.config.bootstrap_expect
                                          : 0,
                },
        };
        (void) snprintf(options.self.node_id, sizeof options.self.node_id, "%s", c->identity.node_id);
        (void) snprintf(options.self.raft_addr, sizeof options.self.raft_addr, "%s", c->o.config.raft_addr);
        (void) snprintf(options.self.api_addr, sizeof options.self.api_addr, "%s", c->o.config.api_addr);
        options.self.start = *old_copies_own_start(c);
        rq_err r = peers_new(&options, &c->peers);
        if (r < 0)
                return rq_log_error(r, "Cannot prepare the connections to other nodes");
        if (c->o.config.offline)
                return RQ_OK;
        rq_advertised_check("raft", c->o.config.raft_listen_addr, c->o.config.raft_addr);
        return peers_listen(c->peers); /* logs */
}

static rq_err open_sockets(consensus *c) {
        const ipc_identity self = { .role = IPC_CONSENSUS, .incarnation = c->o.incarnation };
        const ipc_handlers handlers = dispatch_gateway_handlers(c);
        rq_err r = ipc_listen(c->o.loop, c->o.run_dir_fd, IPC_SOCKET_CONSENSUS, &self, &handlers,
                              &c->service->gateways);
        return r < 0 ? rq_log_error(r, "Cannot listen on %s", IPC_SOCKET_CONSENSUS) : RQ_OK;
}

static void on_turn(void *arg) { turn(arg); }

static rq_err service_new(consensus *c) {
        struct service *s = c->service = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        s->later_us = UINT64_MAX;
        rq_err r = rq_timer_init(&s->later, c->o.loop, on_timer, c);
        if (r >= 0)
                r = rq_timer_init(&s->failure, c->o.loop, on_failure_told, c);
        return r < 0 ? r : rq_task_init(&c->turn, c->o.loop, on_turn, c);
}

static struct service *service_free(struct service *s) {
        if (s == NULL)
                return NULL;
        if (s->later.event != NULL)
                rq_timer_done(&s->later);
        if (s->failure.event != NULL)
                rq_timer_done(&s->failure);
        free(s);
        return NULL;
}

/* Makes the parts that need nothing but memory. */
static bool make_parts(consensus *c) {
        c->arena = rq_arena_new();
        c->gateways = gateways_new();
        c->clocks = calloc(1, sizeof *c->clocks);
        c->release = calloc(1, sizeof *c->release);
        c->safety = safety_new();
        c->horizon = horizon_new();
        c->full_databases = full_databases_new();
        c->source_check = source_check_new();
        c->copy_check = copy_check_new();
        c->positions = positions_new();
        c->backups = backups_new();
        c->alarms = member_alarms_new();
        c->pace = calloc(1, sizeof *c->pace);
        c->copies = old_copies_new();
        c->twins = twins_new();
        c->former = former_address_new();
        c->behind = left_behind_new();
        c->removals = removals_new();
        c->told = told_new();
        c->members = members_new();
        c->feed = feed_new();
        c->handover = handover_new();
        c->probes = probes_new();
        c->purge = purge_new();
        c->shipping = shipping_new(c->o.config.backs_up);
        c->comparison = comparison_new();
        return c->arena != NULL && c->gateways != NULL && c->clocks != NULL && c->release != NULL &&
               c->backups != NULL && c->alarms != NULL && c->pace != NULL && c->copies != NULL &&
               c->twins != NULL && c->former != NULL &&
               c->behind != NULL && c->removals != NULL && c->told != NULL && c->members != NULL &&
               c->feed != NULL && c->handover != NULL && c->probes != NULL && c->shipping != NULL &&
               c->comparison != NULL && c->safety != NULL && c->positions != NULL && c->purge != NULL &&
               c->horizon != NULL && c->full_databases != NULL && c->source_check != NULL && c->copy_check != NULL;
}

static void free_parts(consensus *c) {
        void *const parts[] = {
                c->gateways, c->clocks, c->copies,   c->removals, c->told,
                c->members,  c->feed,   c->handover, c->probes,   c->shipping, c->release, c->backups,
                c->twins,    c->former, c->behind,   c->pace, c->safety,
                c->positions, c->purge, c->horizon, c->full_databases, c->source_check, c->copy_check,
        };
        for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
                free(parts[i]);
        c->alarms = member_alarms_free(c->alarms);
        if (c->arena != NULL)
                c->arena = rq_arena_free(c->arena);
}

rq_err consensus_new(const consensus_options *options, consensus **ret_consensus) {
        consensus *c = calloc(1, sizeof *c);
        if (c == NULL)
                return RQ_ENOMEM;
        c->o = *options;
        c->misfit_limit = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        const ipc_handlers store = dispatch_store_handlers(c);
        const snapshot_folder folder = { .leave = folder_leave, .reopen = folder_reopen };
        rq_err r = make_parts(c) ? service_new(c) : RQ_ENOMEM;
        if (r >= 0)
                r = storage_new(c, &c->storage);
        if (r >= 0)
                r = leader_record_new(c->o.loop, &c->leader);
        if (r >= 0)
                r = folder_new(c, &store, &c->folder);
        if (r >= 0)
                r = admission_new(&c->admission);
        if (r >= 0)
                r = admission_read_own(c);
        if (r >= 0)
                r = steering_new(&c->steering);
        if (r >= 0)
                r = apart_new(c, &c->apart);
        if (r >= 0)
                r = digests_new(&c->digests);
        if (r >= 0)
                r = stuck_new(&c->stuck);
        if (r >= 0)
                r = snapshot_sends_new(c, &c->sends);
        if (r >= 0)
                r = snapshot_receipt_new(c, &folder, &c->receipt);
        if (r >= 0)
                r = divergence_new(c, &c->divergence);
        if (r >= 0)
                r = open_tls(c); /* before a folder is founded with a configuration that is no good */
        if (r >= 0)
                r = folder_open(c);
        if (r >= 0)
                r = open_peers(c);
        if (r >= 0)
                r = open_sockets(c);
        if (r >= 0)
                r = folder_announce(c);
        if (r < 0) {
                (void) consensus_free(c);
                return r;
        }
        warn_of_passwords(c);
        leader_look(c);
        turn(c); /* a lone voter campaigns at once */
        *ret_consensus = c;
        return RQ_OK;
}

void consensus_stop(consensus *c) {
        const uint64_t now_us = rq_clock_mono_us();
        c->stopping = true;
        c->service->stop_deadline_us = now_us + STOP_WAIT_US;
        driver_stop(c->driver);
        const membership *members = driver_membership(c->driver, NULL);
        if (c->o.config.leaves && !c->unformed && members != NULL && members->count > 1) {
                c->service->stop_deadline_us = now_us + LEAVE_WAIT_US;
                removals_leave(c, c->service->stop_deadline_us);
        }
        handover_before_stop(c);
        consensus_wake(c);
}

consensus *consensus_free(consensus *c) {
        if (c == NULL)
                return NULL;
        c->joining = joining_free(c->joining);
        c->forming = forming_free(c->forming);
        if (c->stopping)
                old_copies_keep_promises(c);
        if (c->service != NULL)
                c->service->gateways = ipc_listener_free(c->service->gateways);
        folder_close(c);
        c->storage = storage_free(c->storage);
        c->peers = peers_free(c->peers);
        if (c->service != NULL)
                c->service->tls_watch = rq_tls_watch_free(c->service->tls_watch);
        c->tls = rq_tls_free(c->tls);
        c->sends = snapshot_sends_free(c->sends);
        c->receipt = snapshot_receipt_free(c->receipt);
        c->divergence = divergence_free(c->divergence);
        c->leader = leader_record_free(c->leader);
        c->folder = folder_free(c->folder);
        c->stuck = stuck_free(c->stuck);
        c->digests = digests_free(c->digests);
        c->comparison = comparison_free(c->comparison);
        c->apart = apart_free(c->apart);
        c->steering = steering_free(c->steering);
        c->admission = admission_free(c->admission);
        c->service = service_free(c->service);
        rq_task_done(&c->turn);
        free_parts(c);
        free(c);
        return NULL;
}
