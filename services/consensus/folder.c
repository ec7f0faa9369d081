#include "folder.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "io/folder_aside.h"
#include "log/log_fields.h"
#include "membership/admission.h"
#include "membership/apart.h"
#include "membership/feature_level.h"
#include "membership/forming.h"
#include "membership/former_address.h"
#include "membership/founding.h"
#include "membership/join_check.h"
#include "membership/joining.h"
#include "membership/left_behind.h"
#include "membership/old_copies.h"
#include "membership/recovery.h"
#include "membership/roster.h"
#include "node/leader.h"
#include "node/origin.h"
#include "node/replies.h"
#include "snapshot/snapshot_in.h"
#include "snapshot/snapshot_out.h"
#include "storage.h"

enum {
        CLOCK_BACK_US = 5000000,       /* a clock that went back so far is worth a warning */
        FORMING_PATIENCE_US = 2000000, /* how long a founder may take to tell this node of the cluster */
        QUIET_US = 1000000,            /* between two appends to a witness that isn't needed */
        START_US = 10000000,           /* how long the start of a node takes, with a log to read */
};

struct folder {
        ipc_handlers store; /* for the link to the store */
        bool joined;     /* the log doesn't begin with this node's own founding */
        rq_buf record;   /* the founding, for members that don't know it; empty: not known any more */
        rq_buf adopting; /* a founding that this node is to adopt */
        rq_task adopt;
        char *addresses; /* of other nodes, as rq-discovery says; NULL: it has named none */
};

static rq_err restore_log(consensus *c, const founding *f) {
        const log_recovered *log = &f->log;
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < log->run_count; i++) {
                const log_run *run = &log->runs[i];
                uint64_t last = i + 1 < log->run_count ? run[1].first_index - 1 : log->last_index;
                r = driver_restore(c->driver, run->term, last, run->uncommitted_bytes);
        }
        for (size_t i = 0; r >= 0 && i < log->configurations.count; i++) {
                const log_configuration *one = &log->configurations.v[i];
                if (one->index > log->base_index)
                        r = driver_restore_membership(c->driver, one->index, one->body);
        }
        if (r >= 0)
                r = driver_restore_left_out(c->driver, &log->left_out);
        return r < 0 ? r : driver_restored(c->driver);
}

/* The time from which the entry clock goes on. A recovery sets it back if it is ahead (hazard 12). */
static uint64_t entry_clock_us(const founding *f) {
        const bool recovered = !rq_uuid_is_zero(&f->cluster.previous_id) && f->cluster.index == f->log.last_index;
        return recovered && f->log.clock_us > rq_clock_wall_us() ? 0 : f->log.clock_us;
}

static rq_err make_driver(consensus *c, const founding *f) {
        const log_configuration base = founding_configuration_at(f, f->log.base_index);
        driver_options options = {
                .id = c->raft_id,
                .learner = !old_copies_may_vote(c) || c->left_behind,
                .term = f->hardstate.term,
                .vote = f->hardstate.vote,
                .commit = f->hardstate.commit,
                .witness = c->o.config.witness, .quiet_us = QUIET_US,
                .base_index = f->log.base_index,
                .base_term = f->log.base_term,
                .base_membership = base.body,
                .base_membership_index = base.index,
                .members_known = f->cluster.members.size > 0 ? f->cluster.index : 0,
                .last_index = f->log.last_index,
                .database_id = f->identity.database_id,
                .clock_us = entry_clock_us(f),
                .now_us = rq_clock_mono_us(),
                .heartbeat_us = c->o.config.heartbeat_us,
                .election_us = c->o.config.election_us,
                .lease_us = c->o.config.lease_us,
                .disk_stall_us = c->o.config.disk_stall_us,
        };
        rq_random_bytes(&options.random_seed, sizeof options.random_seed);
        rq_random_bytes(&options.seed_key, sizeof options.seed_key);
        rq_err r = driver_new(&options, &c->driver);
        if (r >= 0)
                r = restore_log(c, f);
        return r < 0 ? rq_log_error(r, "Cannot begin with the log in %s", c->o.dir_path) : RQ_OK;
}

/* Warns if the flag says something else than the log. A member's role was decided when it was taken in, and the flag
 * doesn't change it. */
static void compare_role(const consensus *c, const founding *f) {
        const member *self = membership_find(&f->membership, membership_raft_id(&c->identity.disk_uuid));
        if (f->unformed || f->founded || self == NULL || self->stays == c->o.config.stays_learner)
                return;
        if (self->stays)
                rq_log_warning("Node \"%s\" is a read replica, as its log says, and stays one without -raft-non-voter, "
                               "unless it was removed meanwhile: rqctl node promote makes it a voter",
                               c->identity.node_id);
        else
                rq_log_warning("Node \"%s\" is a voter, as its log says, and stays one with -raft-non-voter, unless it "
                               "was removed meanwhile: take the flag away, or run rqctl node demote",
                               c->identity.node_id);
}

static void say_what_was_found(const consensus *c, const founding *f) {
        char cluster[RQ_UUID_TEXT_BYTES];
        rq_log_set_node(c->identity.node_id);
        uint64_t now_us = rq_clock_wall_us();
        if (f->unformed && c->o.config.discovers && c->o.config.bootstrap_expect <= 1)
                rq_log_notice("Node \"%s\" is in no cluster yet: waiting for rq-discovery to find others",
                              c->identity.node_id);
        else if (f->unformed && c->o.config.joins)
                rq_log_notice("Node \"%s\" is in no cluster yet: joining the one at %s", c->identity.node_id,
                              c->o.config.join);
        else if (f->unformed)
                rq_log_notice("Node \"%s\" is in no cluster yet: waiting for %" PRIu32 " nodes to be there",
                              c->identity.node_id, c->o.config.bootstrap_expect);
        else if (f->founded)
                rq_log_event(LOG_NOTICE, RQ_MSG_FORMED, "Bootstrapped cluster %s with node \"%s\"",
                             rq_uuid_text(&c->identity.database_id, cluster), c->identity.node_id);
        else
                rq_log_info("Node \"%s\" of cluster %s, log from index %" PRIu64 " to %" PRIu64 ", term %" PRIu64,
                            c->identity.node_id, rq_uuid_text(&c->cluster_id, cluster), f->log.base_index + 1,
                            f->log.last_index, f->hardstate.term);
        compare_role(c, f);
        const uint64_t clock_us = entry_clock_us(f);
        if (clock_us > now_us + CLOCK_BACK_US && !c->o.config.witness)
                rq_log_event(LOG_WARNING, RQ_MSG_CLOCK_OFF,
                             "The clock is %" PRIu64 " s behind the last entry of the log: times in new "
                             "entries hardly advance until it has caught up. If this clock is right, run rqctl clock "
                             "reset",
                             (clock_us - now_us) / 1000000);
}

/* Refuses -join for a node that was founded alone, as rqlite does. Such a node has data of its own,
 * which no other cluster takes. */
static rq_err check_joins(const consensus *c, const founding *f) {
        if (!c->o.config.joins || f->unformed || c->folder->joined || f->configuration_index > 1 ||
            f->membership.count > 1)
                return RQ_OK;
        return rq_log_error(RQ_ECONFIG, "node is the only node in a single-node cluster, joining other clusters not "
                                        "supported: start it without "
                                        "-join, or with an empty data directory");
}

bool folder_was_always_alone(const consensus *c) {
        raft_index index = 0;
        const membership *m = driver_membership(c->driver, &index);
        return m != NULL && !c->unformed && !c->folder->joined && index <= 1 && m->count == 1;
}

/* Finishes what a snapshot had begun to change in the folder. A folder without an identity is new,
 * and has nothing to finish. */
static rq_err finish_rebase(consensus *c) {
        identity self;
        rq_err r = identity_load(c->o.io, c->o.dir_fd, &self);
        return r < 0 ? RQ_OK : snapshot_receipt_finish_rebase(c->receipt, &self.disk_uuid);
}

static rq_err move_aside(consensus *c) {
        char place[RQ_ASIDE_PLACE_BYTES];
        rq_err r = folder_aside_move(c->o.io, c->o.dir_fd, place);
        if (r < 0)
                return rq_log_error(r, "Cannot move the files of %s aside", c->o.dir_path);
        const char *fields[] = { RQ_MSG_NOT_VOTING, NULL };
        rq_log_write(
                LOG_ERR, fields,
                "What was in %s is in %s/%s now: this node joins its cluster again as a new member, and doesn't vote "
                "before it has caught up",
                c->o.dir_path, c->o.dir_path, place);
        c->o.config.joins = true;
        return RQ_OK;
}

/* Finds the cluster to join after the folder was set aside. If this node was started without -join,
 * a file says where to go. */
static void find_others(consensus *c) {
        identity self;
        const rq_err r = identity_load(c->o.io, c->o.dir_fd, &self);
        const bool unformed = r == RQ_ENOENT || (r >= 0 && rq_uuid_is_zero(&self.database_id));
        const char *successor = unformed ? left_behind_join(c) : "";
        if (successor[0] != '\0') { /* the list of -join may have nodes of the cluster before */
                c->o.config.join = successor;
                c->o.config.joins = true;
        }
        if (c->o.config.join[0] == '\0' && unformed && folder_aside_is_there(c->o.dir_fd))
                c->o.config.join = old_copies_join(c);
        if (c->o.config.join[0] != '\0' && folder_aside_is_there(c->o.dir_fd))
                c->o.config.joins = true;
}

/* Opens the folder, or founds it. Files that a voter can't use are put aside if there is a cluster
 * to join: this node joins it as a new member, a learner first. A node that knows of no other node
 * could only found another cluster, so it fails instead. */
static rq_err open_founding(consensus *c, founding *f) {
        rq_err r = old_copies_load(c);
        if (r >= 0 && old_copies_sets_aside(c))
                r = move_aside(c);
        if (r < 0)
                return r;
        find_others(c);
        r = founding_open(c->o.io, c->o.dir_fd, c->o.dir_path, &c->o.config, f);
        if (r == RQ_ECORRUPT && c->o.config.join[0] != '\0') {
                r = move_aside(c);
                if (r >= 0)
                        r = founding_open(c->o.io, c->o.dir_fd, c->o.dir_path, &c->o.config, f);
        }
        if (r >= 0)
                old_copies_count_start(c, f);
        return r;
}

rq_err folder_open(consensus *c) {
        RQ_CLEANUP(founding_done) founding f = { .hardstate_file = { .fd = -1 } };
        rq_err r = finish_rebase(c);
        if (r >= 0)
                r = recovery_by_file(c->o.io, c->o.dir_fd, c->o.dir_path);
        if (r >= 0)
                r = open_founding(c, &f);
        if (r < 0)
                return r;
        c->identity = f.identity;
        c->cluster_id = f.cluster_id;
        c->folder->joined = f.cluster.members.size > 0;
        r = check_joins(c, &f);
        if (r < 0)
                return r;
        c->unformed = f.unformed;
        c->raft_id = membership_raft_id(&f.identity.disk_uuid);
        left_behind_load(c);
        origin_load(c);
        old_copies_recall_promises(c);
        c->not_a_voter = f.hardstate.not_a_voter;
        say_what_was_found(c, &f);
        r = make_driver(c, &f);
        if (r >= 0)
                feature_level_update(c);
        if (r >= 0)
                r = storage_open(c, &f);
        if (r < 0)
                return r;
        snapshot_sends_open(c->sends, &f.log.configurations, &f.cluster.members);
        c->folder->record = RQ_TAKE(f.record, (rq_buf) {0});
        return RQ_OK;
}

void folder_close(consensus *c) {
        c->store = ipc_connector_free(c->store);
        if (c->storage != NULL)
                storage_close(c->storage);
        c->driver = driver_free(c->driver);
        if (c->sends != NULL)
                snapshot_sends_close(c->sends);
        if (c->folder != NULL)
                rq_buf_done(&c->folder->record);
}

void folder_leave(consensus *c, const char *why) {
        driver_end(c->driver, why);
        replies_send(c);
        folder_close(c);
}

/* Closes the folder, to open it as that of another cluster. Clients may have waited for a leader already: they are
 * answered. */
static void leave_cluster(consensus *c) {
        folder_leave(c, "this node went over to another cluster; the write may or may not have happened");
}

static void fail(consensus *c) {
        if (c->o.on_failed != NULL)
                c->o.on_failed(c->o.arg);
}

static void on_formed(void *arg) {
        consensus *c = arg;
        c->joining = joining_free(c->joining);
        c->forming = forming_free(c->forming);
        folder_reopen(c);
}

static void on_forming_failed(void *arg, rq_err err) {
        consensus *c = arg;
        (void) err; /* logged */
        c->joining = joining_free(c->joining);
        c->forming = forming_free(c->forming);
        fail(c);
}

static void on_accepted(void *arg, const peer_join_reply *reply, rq_bytes members) {
        consensus *c = arg;
        rq_err r = RQ_OK;
        if (c->unformed) {
                c->forming = forming_free(c->forming);
                r = founding_join(c->o.io, c->o.dir_fd, c->o.dir_path, &reply->database_id, &reply->cluster_id, members,
                                  reply->configuration);
        }
        c->joining = joining_free(c->joining);
        if (r < 0)
                fail(c);
        else if (c->unformed)
                folder_reopen(c);
}

static void on_joining_failed(void *arg, rq_err err) {
        consensus *c = arg;
        c->joining = joining_free(c->joining); /* it has logged err */
        if (c->unformed && err == RQ_ECONFIG && c->o.on_misconfigured != NULL)
                c->o.on_misconfigured(c->o.arg);
        else if (c->unformed)
                fail(c);
}

static bool has_address(const char *list) {
        char address[RQ_ADDRESS_BYTES_MAX], host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        for (size_t at = 0; rq_address_next(list, &at, address);)
                if (rq_address_split(address, host, port) == RQ_OK)
                        return true;
        return false;
}

/* Begins to ask for a place in a cluster. A node does so even while a cluster is being formed: that
 * cluster may exist already, with a node of this name whose data is lost. */
static rq_err begin_joining(consensus *c) {
        const bool is_new = c->unformed && c->o.config.joins;
        if (is_new && !has_address(c->o.config.join))
                return rq_log_error_event(RQ_ECONFIG, RQ_MSG_BAD_CONFIG, "-join %s %s. " JOIN_CHECK_REMEDY,
                                          c->o.config.join, join_check_form(c->o.config.join));
        const joining_options options = {
                .loop = c->o.loop,
                .peers = c->peers,
                .join = c->o.config.join,
                .raft_addr = c->o.config.raft_addr,
                .node_id = c->identity.node_id,
                .attempts = is_new && !c->o.config.discovers ? c->o.config.join_attempts : 0,
                .interval_us = c->o.config.join_interval_us,
                .witness = c->o.config.witness,
                .stays = c->o.config.stays_learner,
                .asks = c->unformed,
                .patience_us = c->forming != NULL && c->o.config.bootstrap_expect > 1 ? FORMING_PATIENCE_US : 0,
                .has_seeds = c->forming != NULL,
                .credentials = admission_credentials,
                .on_accepted = on_accepted,
                .on_failed = on_joining_failed,
                .arg = c,
        };
        return joining_new(&options, &c->joining);
}

/* Whether the nodes that found a cluster find each other by names (-disco-mode dns). In Consul and etcd a record says
 * who founds. */
static bool expects_names(const consensus *c) { return c->o.config.discovers && c->o.config.bootstrap_expect > 0; }

static rq_err begin_forming(consensus *c) {
        const uint32_t expect = c->o.config.bootstrap_expect;
        const forming_options options = {
                .loop = c->o.loop,
                .peers = c->peers,
                .io = c->o.io,
                .dir_fd = c->o.dir_fd,
                .dir_path = c->o.dir_path,
                .self = c->identity,
                .raft_addr = c->o.config.raft_addr,
                .expect = expect > 0 ? expect : 1,
                .join = c->o.config.join,
                .by_names = expects_names(c),
                .start_us = START_US,
                /* A node that expects nobody else may wait for a cluster to join, for as long as it takes. */
                .timeout_us = expects_names(c) && expect == 1 ? 0 : c->o.config.forming_timeout_us,
                .witness = c->o.config.witness, .asks_users = c->o.config.joins_as_user && !c->o.config.witness,

                .on_formed = on_formed,
                .on_failed = on_forming_failed,
                .arg = c,
        };
        return forming_new(&options, &c->forming);
}

rq_err folder_announce(consensus *c) {
        if (c->unformed) {
                /* A node whose files were set aside was in a cluster: it founds no other one by itself. */
                const bool waits = c->o.config.discovers &&
                                   (!expects_names(c) ||
                                    (c->o.config.bootstrap_expect == 1 && folder_aside_is_there(c->o.dir_fd)));
                rq_err r = c->o.config.joins || waits ? RQ_OK : begin_forming(c);
                return r < 0 ? r : begin_joining(c);
        }
        /* The founding that a witness has lacks the key: no full node may begin with it. */
        rq_err r = peers_set_cluster(c->peers, &c->cluster_id,
                                     c->o.config.witness ? (rq_bytes) {0} : rq_buf_bytes(&c->folder->record));
        if (r < 0)
                return rq_log_error(r, "Cannot tell the other members who this node is");
        former_address_begin(c);
        roster_update(c);
        if (c->o.config.join[0] != '\0' && c->joining == NULL && !old_copies_is_elsewhere(c) && begin_joining(c) < 0)
                rq_log_warning("Cannot look for members at the addresses of -join");
        if (c->o.config.witness)
                return RQ_OK;
        const ipc_identity self = { .role = IPC_CONSENSUS, .incarnation = c->o.incarnation };
        r = ipc_connect(c->o.loop, c->o.run_dir_fd, IPC_SOCKET_STORE, &self, &c->folder->store, &c->store);
        return r < 0 ? rq_log_error(r, "Cannot connect to the store") : RQ_OK;
}

rq_err folder_set_addresses(consensus *c, const char *addresses, bool alone) {
        char *copy = strdup(addresses);
        if (copy == NULL)
                return RQ_ENOMEM;
        free(c->folder->addresses);
        c->o.config.join = c->folder->addresses = copy;
        apart_look_soon(c->apart);
        if (c->forming != NULL && expects_names(c)) {
                rq_err r = forming_set_join(c->forming, copy);
                return r < 0 || c->joining == NULL ? r : joining_set_join(c->joining, copy);
        }
        if (c->unformed && alone && c->forming == NULL && !expects_names(c) && !c->o.config.joins &&
            !c->o.config.stays_learner && !folder_aside_is_there(c->o.dir_fd))
                return begin_forming(c);
        if (c->joining != NULL)
                return joining_set_join(c->joining, copy);
        return !c->unformed && !leader_was_known(c) && !old_copies_is_elsewhere(c) ? begin_joining(c) : RQ_OK;
}

void folder_reopen(consensus *c) {
        if (c->driver != NULL) /* else it is closed */
                leave_cluster(c);
        rq_err r = folder_open(c);
        if (r >= 0)
                r = folder_announce(c);
        if (r < 0) {
                fail(c); /* the service starts anew, and says what is wrong */
                return;
        }
        c->state_dirty = true;
        consensus_wake(c);
}

bool folder_is_virgin(const consensus *c) {
        const raft *r = driver_raft(c->driver);
        return !c->unformed && !c->folder->joined &&
               founding_values_are_virgin(raft_term_of(r), raft_vote_of(r), raft_trail_of(r)->last);
}

/* Whether this node is in a cluster that was founded and can't come to be, and knows where to look for another one. */
static bool is_lost(const consensus *c) {
        const membership *members = folder_is_virgin(c) && c->o.config.join[0] != '\0'
                                            ? driver_membership(c->driver, NULL) : NULL;
        uint32_t elsewhere = 0;
        peers_view view;
        for (uint32_t i = 0; members != NULL && i < members->count; i++)
                elsewhere += peers_view_of(c->peers, membership_raft_id(&members->members[i].disk_uuid), &view) &&
                             view.elsewhere;
        return members != NULL && elsewhere > 0 && members->count - elsewhere <= members->count / 2;
}

void folder_look(consensus *c) {
        if (!c->unformed && !c->stopping && is_lost(c))
                rq_task_post(&c->folder->adopt);
}

static void abandon(consensus *c) {
        rq_log_event(LOG_WARNING, RQ_MSG_NODE_FOREIGN,
                     "Most of the nodes with which this one was founded are in another cluster: it starts anew, and "
                     "joins them. -join and -bootstrap-expect must be the same on all nodes");
        leave_cluster(c);
        if (founding_leave(c->o.io, c->o.dir_fd, c->o.dir_path) >= 0) /* logs */
                (void) folder_open(c);
        fail(c);
}

static void on_adopt(void *arg) {
        consensus *c = arg;
        RQ_CLEANUP(rq_buf_done) rq_buf record = RQ_TAKE(c->folder->adopting, (rq_buf) {0});
        if (!c->unformed && is_lost(c)) {
                abandon(c);
                return;
        }
        if (record.size == 0 || !folder_is_virgin(c))
                return; /* this node has promised something meanwhile */
        const identity self = c->identity;
        leave_cluster(c);
        if (founding_adopt(c->o.io, c->o.dir_fd, c->o.dir_path, &self, rq_buf_bytes(&record)) < 0 ||
            folder_open(c) < 0 || folder_announce(c) < 0) {
                fail(c);
                return;
        }
        c->state_dirty = true;
        consensus_wake(c);
}

rq_err folder_adopt_later(consensus *c, rq_bytes record) {
        c->folder->adopting.size = 0;
        rq_err r = rq_buf_append_bytes(&c->folder->adopting, record);
        if (r < 0)
                return r;
        rq_task_post(&c->folder->adopt);
        return RQ_OK;
}

rq_err folder_new(consensus *c, const ipc_handlers *store, struct folder **ret_folder) {
        struct folder *f = calloc(1, sizeof *f);
        if (f == NULL)
                return RQ_ENOMEM;
        rq_err r = rq_task_init(&f->adopt, c->o.loop, on_adopt, c);
        if (r < 0) {
                free(f);
                return r;
        }
        f->store = *store;
        *ret_folder = f;
        return RQ_OK;
}

struct folder *folder_free(struct folder *f) {
        if (f == NULL)
                return NULL;
        rq_task_done(&f->adopt);
        rq_buf_done(&f->record);
        rq_buf_done(&f->adopting);
        free(f->addresses);
        free(f);
        return NULL;
}
