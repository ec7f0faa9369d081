#include "startup/enrollment.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/address.h"
#include "base/assert.h"
#include "base/cleanup.h"
#include "io/folder_aside.h"
#include "log/log_fields.h"
#include "membership/founding.h"
#include "membership/join_check.h"
#include "membership/steering.h"

enum {
        FORMING_PATIENCE_US = 2000000, /* how long the bootstrapping node may take to tell this one of the cluster */
        START_US = 10000000,           /* how long the start of a node takes, with a log to read */
};

struct enrollment {
        node_context *node;
        struct directory *directory;
        struct former_address *former_address;
        const struct join_auth *join_auth;
        const struct leader *leader;
        const struct lookout *lookout;
        const struct old_copies *old_copies;
        struct roster *roster;

        forming *forming; /* NULL: this node is not bootstrapping */
        joining *joining; /* NULL: it looks for nobody */
        rq_buf adopting;  /* entry 1 of another bootstrap, which this node is about to adopt */
        rq_task adopt;
        char *addresses;  /* of other nodes, from rq-discovery; NULL: it has named none */
};

/* Closes the directory, to reopen it in another cluster. Clients that wait for a leader get a response. */
static void leave_cluster(struct enrollment *e) {
        directory_leave(e->directory, "this node went over to another cluster; the write may or may not have happened");
}

static void fail(node_context *node) {
        if (node->o.on_failed != NULL)
                node->o.on_failed(node->o.arg);
}

/* Opens the closed directory. After an error, which is logged, the service restarts. */
static void open_again(void *arg) {
        struct enrollment *e = arg;
        if (directory_open(e->directory) < 0 || enrollment_begin(e) < 0) {
                fail(e->node);
                return;
        }
        e->node->state_dirty = true;
        node_wake(e->node);
}

static void close_directory(void *arg, const char *why) {
        struct enrollment *e = arg;
        directory_leave(e->directory, why);
}

static void reopen(struct enrollment *e) {
        if (e->node->driver != NULL) /* else it is closed */
                leave_cluster(e);
        open_again(e);
}

/* --- bootstrapping and joining ---------------------------------------------- */

void enrollment_end(struct enrollment *e) {
        e->joining = joining_free(e->joining);
        e->forming = forming_free(e->forming);
}

static bool credentials(void *arg, rq_bytes *ret_credentials) {
        const struct enrollment *e = arg;
        return join_auth_credentials(e->join_auth, ret_credentials);
}

static void on_formed(void *arg) {
        struct enrollment *e = arg;
        enrollment_end(e);
        reopen(e);
}

static void on_forming_failed(void *arg, rq_err err) {
        struct enrollment *e = arg;
        (void) err; /* logged */
        enrollment_end(e);
        fail(e->node);
}

static void on_accepted(void *arg, const peer_join_reply *reply, rq_bytes members) {
        struct enrollment *e = arg;
        rq_err r = RQ_OK;
        if (node_is_unformed(e->node)) {
                e->forming = forming_free(e->forming);
                r = founding_join(e->node->o.io, e->node->o.dir_fd, e->node->o.dir_path, &reply->database_id,
                                  &reply->cluster_id, members, reply->configuration);
        }
        e->joining = joining_free(e->joining);
        if (r < 0)
                fail(e->node);
        else if (node_is_unformed(e->node))
                reopen(e);
}

static void on_joining_failed(void *arg, rq_err err) {
        struct enrollment *e = arg;
        e->joining = joining_free(e->joining); /* it has logged err */
        if (node_is_unformed(e->node) && err == RQ_ECONFIG && e->node->o.on_misconfigured != NULL)
                e->node->o.on_misconfigured(e->node->o.arg);
        else if (node_is_unformed(e->node))
                fail(e->node);
}

static bool has_address(const char *list) {
        char address[RQ_ADDRESS_BYTES_MAX], host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        for (size_t at = 0; rq_address_next(list, &at, address);)
                if (rq_address_split(address, host, port) == RQ_OK)
                        return true;
        return false;
}

/* Begins to ask for membership. A node does so even during a bootstrap: the cluster may exist already, with a node of
 * this name whose data is lost. */
static rq_err begin_joining(struct enrollment *e) {
        const bool is_new = node_is_unformed(e->node) && e->node->o.config.joins;
        if (is_new && !has_address(e->node->o.config.join))
                return rq_log_error_event(RQ_ECONFIG, RQ_MSG_BAD_CONFIG, "-join %s %s. " JOIN_CHECK_REMEDY,
                                          e->node->o.config.join, join_check_form(e->node->o.config.join));
        const joining_options options = {
                .loop = e->node->o.loop,
                .peers = e->node->peers,
                .join = e->node->o.config.join,
                .raft_addr = e->node->o.config.raft_addr,
                .node_id = e->node->identity.node_id,
                .attempts = is_new && !e->node->o.config.discovers ? e->node->o.config.join_attempts : 0,
                .interval_us = e->node->o.config.join_interval_us,
                .witness = e->node->o.config.witness,
                .stays = e->node->o.config.stays_learner,
                .asks = node_is_unformed(e->node),
                .patience_us = e->forming != NULL && e->node->o.config.bootstrap_expect > 1 ? FORMING_PATIENCE_US : 0,
                .has_seeds = e->forming != NULL,
                .credentials = credentials,
                .on_accepted = on_accepted,
                .on_failed = on_joining_failed,
                .arg = e,
        };
        return joining_new(&options, &e->joining);
}

/* Whether the nodes of a bootstrap find each other by name (-disco-mode dns). In Consul and etcd, a record says which
 * node bootstraps. */
static bool expects_names(const node_context *node) {
        return node->o.config.discovers && node->o.config.bootstrap_expect > 0;
}

static rq_err begin_forming(struct enrollment *e) {
        const uint32_t expect = e->node->o.config.bootstrap_expect;
        rq_assert(node_is_unformed(e->node) && e->forming == NULL);
        const forming_options options = {
                .loop = e->node->o.loop,
                .peers = e->node->peers,
                .io = e->node->o.io,
                .dir_fd = e->node->o.dir_fd,
                .dir_path = e->node->o.dir_path,
                .self = e->node->identity,
                .raft_addr = e->node->o.config.raft_addr,
                .keys = e->node->o.config.keys,
                .expect = expect > 0 ? expect : 1,
                .join = e->node->o.config.join,
                .by_names = expects_names(e->node),
                .start_us = START_US,
                /* A node that expects nobody else may wait for a cluster to join, for as long as it takes. */
                .timeout_us = expects_names(e->node) && expect == 1 ? 0 : e->node->o.config.forming_timeout_us,
                .witness = e->node->o.config.witness,
                .asks_users = e->node->o.config.joins_as_user && !e->node->o.config.witness,

                .on_formed = on_formed,
                .on_failed = on_forming_failed,
                .arg = e,
        };
        return forming_new(&options, &e->forming);
}

rq_err enrollment_begin(struct enrollment *e) {
        if (node_is_unformed(e->node)) {
                /* A node whose files were quarantined was in a cluster: it bootstraps no other one by itself. */
                const bool waits = e->node->o.config.discovers &&
                                   (!expects_names(e->node) || (e->node->o.config.bootstrap_expect == 1 &&
                                                                folder_aside_is_there(e->node->o.dir_fd)));
                rq_err r = e->node->o.config.joins || waits ? RQ_OK : begin_forming(e);
                return r < 0 ? r : begin_joining(e);
        }
        /* A witness's copy of entry 1 lacks the key: no full node may begin with it. */
        rq_err r = peers_set_cluster(e->node->peers, &e->node->cluster_id,
                                     e->node->o.config.witness ? (rq_bytes) {0} : directory_first_entry(e->directory));
        if (r < 0)
                return rq_log_error(r, "Cannot tell the other members who this node is");
        former_address_begin(e->former_address);
        roster_update(e->roster);
        if (e->node->o.config.join[0] != '\0' && e->joining == NULL && !old_copies_is_elsewhere(e->old_copies) &&
            begin_joining(e) < 0)
                rq_log_warning("Cannot look for members at the addresses of -join");
        if (e->node->o.config.witness)
                return RQ_OK;
        const ipc_identity self = { .role = IPC_CONSENSUS, .incarnation = e->node->o.incarnation };
        r = ipc_connect(e->node->o.loop, e->node->o.run_dir_fd, IPC_SOCKET_STORE, &self, &e->node->store.handlers,
                        &e->node->store.connector);
        return r < 0 ? rq_log_error(r, "Cannot connect to the store") : RQ_OK;
}

rq_err enrollment_set_addresses(struct enrollment *e, const char *addresses, bool alone) {
        char *copy = strdup(addresses);
        if (copy == NULL)
                return RQ_ENOMEM;
        free(e->addresses);
        e->node->o.config.join = e->addresses = copy;
        if (e->forming != NULL && expects_names(e->node)) {
                rq_err r = forming_set_join(e->forming, copy);
                return r < 0 || e->joining == NULL ? r : joining_set_join(e->joining, copy);
        }
        if (node_is_unformed(e->node) && alone && e->forming == NULL && !expects_names(e->node) &&
            !e->node->o.config.joins && !e->node->o.config.stays_learner && !folder_aside_is_there(e->node->o.dir_fd))
                return begin_forming(e);
        if (e->joining != NULL)
                return joining_set_join(e->joining, copy);
        return !node_is_unformed(e->node) && !leader_was_known(e->leader) && !old_copies_is_elsewhere(e->old_copies)
                       ? begin_joining(e)
                       : RQ_OK;
}

void enrollment_on_join_reply(struct enrollment *e, const peer_hello *from, const peer_join_reply *reply,
                              rq_bytes payload) {
        if (e->joining != NULL)
                joining_reply(e->joining, from, reply, payload);
}

/* Another node says that this one was removed. This is believed as long as no leader says
 * otherwise: a removed node does nothing that it would have to take back. */
void enrollment_on_removed(struct enrollment *e, const peer_hello *from, raft_index configuration) {
        if (node_is_unformed(e->node) || node_is_left_behind(e->node) || node_leads(e->node) ||
            configuration < roster_configuration_index(e->node))
                return;
        if (!node_is_removed(e->node)) {
                rq_log_event(LOG_WARNING, RQ_MSG_REMOVED,
                             "This node \"%s\" was removed from the cluster, says node \"%s\" at %s (entry %" PRIu64
                             " of the log): it takes no part in it "
                             "any more. If another machine has its name now, stop it for good. Otherwise, to bring it "
                             "back, start it again with -join",
                             e->node->identity.node_id, from->node_id, from->raft_addr, configuration);
                lifecycle_advance(&e->node->lifecycle, LIFECYCLE_REMOVE);
                e->node->state_dirty = true;
                driver_refuse_waiting(e->node->driver, REASON_NO_LEADER, "this node was removed from the cluster");
                driver_abandon(e->node->driver,
                               "this node was removed from the cluster; the write may or may not have happened");
        }
        /* A node that was removed while it ran stays out. A node that is started wants to be in. */
        if (e->joining != NULL && !leader_was_known(e->leader))
                joining_ask(e->joining);
        node_wake(e->node);
}

/* A member stops visiting the addresses of -join once it is connected to all others. A read replica goes
 * back to them when it reaches no voter: all may have been replaced. */
static void step(void *arg) {
        struct enrollment *e = arg;
        rq_assert(e->forming == NULL || node_is_unformed(e->node));
        if (e->joining != NULL && !node_is_unformed(e->node) && leader_was_known(e->leader) &&
            steering_is_complete(e->node))
                e->joining = joining_free(e->joining);
        else if (e->joining == NULL && lookout_is_stranded(e->lookout) && node_is_active_member(e->node) &&
                 node_leader(e->node) == 0 && e->node->o.config.join[0] != '\0')
                (void) begin_joining(e); /* without memory, the next step tries again */
}

const forming *enrollment_forming(const struct enrollment *e) { return e->forming; }

const joining *enrollment_joining(const struct enrollment *e) { return e->joining; }

/* --- competing bootstraps --------------------------------------------------- */

/* Whether this node is in a new cluster that can never elect a leader, and knows where to look for another one. */
static bool is_lost(const struct enrollment *e) {
        const membership *members =
                directory_is_virgin(e->directory) && e->node->o.config.join[0] != '\0' ? node_members(e->node) : NULL;
        uint32_t elsewhere = 0;
        peers_view view;
        for (uint32_t i = 0; members != NULL && i < members->count; i++)
                elsewhere += peers_view_of(e->node->peers, membership_raft_id(&members->members[i].disk_uuid), &view) &&
                             view.elsewhere;
        return members != NULL && elsewhere > 0 && members->count - elsewhere <= members->count / 2;
}

void enrollment_on_hello(struct enrollment *e) {
        if (e->forming != NULL)
                forming_look(e->forming);
        if (node_is_active(e->node) && is_lost(e))
                rq_task_post(&e->adopt);
}

static void abandon(struct enrollment *e) {
        rq_assert(directory_is_virgin(e->directory));
        rq_log_event(LOG_WARNING, RQ_MSG_NODE_FOREIGN,
                     "Most of the nodes with which this one was founded are in another cluster: it starts anew, and "
                     "joins them. -join and -bootstrap-expect must be the same on all nodes");
        leave_cluster(e);
        if (founding_leave(e->node->o.io, e->node->o.dir_fd, e->node->o.dir_path) >= 0) /* logs */
                (void) directory_open(e->directory);
        fail(e->node);
}

static void on_adopt(void *arg) {
        struct enrollment *e = arg;
        RQ_CLEANUP(rq_buf_done) rq_buf record = RQ_TAKE(e->adopting, (rq_buf) {0});
        if (!node_is_unformed(e->node) && is_lost(e)) {
                abandon(e);
                return;
        }
        if (record.size == 0 || !directory_is_virgin(e->directory))
                return; /* this node has promised something meanwhile */
        const identity self = e->node->identity;
        leave_cluster(e);
        if (founding_adopt(e->node->o.io, e->node->o.dir_fd, e->node->o.dir_path, &self, rq_buf_bytes(&record)) < 0)
                fail(e->node);
        else
                open_again(e);
}

/* Not at once: reopening the directory frees the connection that is being read. */
static rq_err adopt_later(struct enrollment *e, rq_bytes record) {
        e->adopting.size = 0;
        rq_err r = rq_buf_append_bytes(&e->adopting, record);
        if (r < 0)
                return r;
        rq_task_post(&e->adopt);
        return RQ_OK;
}

rq_err enrollment_on_found(struct enrollment *e, const peer_hello *from, bool virgin, rq_bytes record) {
        if (e->forming != NULL)
                return forming_found(e->forming, from, virgin, record);
        if (node_is_unformed(e->node))
                return RQ_ECANCELED; /* it joins a cluster, and its leader knows it */
        switch (founding_judge(&e->node->identity, directory_is_virgin(e->directory), record, virgin)) {
        case FOUNDING_ADOPT:
                return adopt_later(e, record);
        case FOUNDING_SAME:
                return RQ_OK;
        case FOUNDING_KEEP:
                return RQ_EBUSY; /* it connects again, and is told ours */
        case FOUNDING_FOREIGN:
        case FOUNDING_INVALID:
                break;
        }
        return RQ_EPROTO;
}

rq_err enrollment_init(struct enrollment *e, node_context *node, struct directory *directory,
                       struct former_address *former_address, const struct join_auth *join_auth,
                       const struct leader *leader, const struct lookout *lookout, const struct old_copies *old_copies,
                       struct roster *roster) {
        e->node = node;
        e->directory = directory;
        e->former_address = former_address;
        e->join_auth = join_auth;
        e->leader = leader;
        e->lookout = lookout;
        e->old_copies = old_copies;
        e->roster = roster;
        node->reopener = (node_reopener) { .close = close_directory, .open = open_again, .arg = e };
        return rq_task_init(&e->adopt, node->o.loop, on_adopt, e);
}

static void release(void *arg) {
        struct enrollment *e = arg;
        rq_assert(e->forming == NULL && e->joining == NULL);
        rq_task_done(&e->adopt);
        rq_buf_done(&e->adopting);
        free(e->addresses);
}

const part enrollment_part = { .size = sizeof(struct enrollment), .step = step, .done = release };
