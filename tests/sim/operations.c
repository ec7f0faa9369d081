/* What the operator does to a cluster (operator.h). Each operation stays within what the manual says that a cluster
 * survives, so every checker applies throughout. Only a forced recovery may lose writes, and says which. */
#include "base/assert.h"
#include "base/cleanup.h"
#include "log_entry.pb-c.h"
#include "membership/starts.h"
#include "ports/ports.h"

enum { REPAIR_US = 90000000 /* by the nodes' clocks: longer than a disputed database waits for its next comparison */ };

static operator_role *role_of(world *w, const sim_node *n) { return &w->operator.wanted[n->number]; }

static unsigned voter_count(const world *w) {
        unsigned count = 0;
        for (unsigned i = 0; i < w->node_count; i++)
                count += w->operator.wanted[i] == ROLE_VOTER;
        return count;
}

/* Whether the target is a member without which the others are still a majority. */
static bool may_lose_target(world *w) {
        const operator_role role = *role_of(w, w->operator.target);
        return role == ROLE_REPLICA || (role == ROLE_VOTER && voter_count(w) >= 3);
}

static bool until_settled(world *w) { return operator_is_settled(w); }

/* Moves on to the next step if the condition holds. Returns false: the operation continues. */
static bool next_if(world *w, bool condition) {
        w->operator.step += condition;
        return false;
}

/* What `by` has written down of the last start of `of`. Number 0: nothing. */
static starts_seen last_seen(const sim_node *by, const sim_node *of) {
        starts_file file;
        if (starts_file_load(disk_io_read_only(by->disk), DISK_DIRECTORY_FD, &file) < 0)
                return (starts_seen) {0};
        if (by == of)
                return (starts_seen) { .mark = file.own, .level = of->level };
        const starts_seen *seen = starts_find(&file, &of->disk_uuid);
        return seen != NULL ? *seen : (starts_seen) {0};
}

/* Whether all members run, and have recorded a later start of this node than the one with this number. A full disk may
 * have prevented that, so the node is restarted now and then. */
static bool all_have_met(world *w, sim_node *n, uint64_t number) {
        for (unsigned i = 0; i < w->node_count; i++) {
                const sim_node *by = w->nodes[i];
                if (*role_of(w, by) == ROLE_NONE || (node_runs(by) && last_seen(by, n).mark.number > number))
                        continue;
                if (node_runs(n) && world_chance(w, 20))
                        node_stop(w, n);
                return false;
        }
        return true;
}

/* --- a rolling upgrade ------------------------------------------------------- */

static bool begin_upgrade(world *w) {
        for (unsigned i = 0; i < w->founder_count; i++)
                if (!all_have_met(w, w->nodes[i], 0))
                        return false;
        return true;
}

/* Its body is too short to be a request of the clients. */
static void use_latest_feature(world *w, sim_node *n) {
        uint8_t packed[REQUEST_BYTES - 1];
        Rq__IdFloor floor = RQ__ID_FLOOR__INIT, *floors = &floor;
        Rq__TransactionStep step = RQ__TRANSACTION_STEP__INIT, *steps = &step;
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        Rq__Propose body = RQ__PROPOSE__INIT;
        step.n_floors = entry.n_steps = 1;
        step.floors = &floors;
        entry.steps = &steps;
        body.kind = RECORD_SQL;
        body.timeout_us = w->tuning.timeout_us * w->tuning.pace;
        rq_assert(rq__sql_entry__get_packed_size(&entry) <= sizeof packed);
        if (node_runs(n) && !n->witness)
                port_gateway_send(w, n, IPC_PROPOSE, CLIENTS_UNTRACKED, &body.base,
                                  rq_bytes_of(packed, rq__sql_entry__pack(&entry, packed)));
}

/* Step i restarts node i. All the while, an application asks for what only the new level has. */
static bool upgrade(world *w) {
        use_latest_feature(w, w->nodes[world_random(w, w->founder_count)]);
        if (w->operator.step == w->founder_count)
                return w->checks.has_latest_feature;
        sim_node *n = w->nodes[w->operator.step];
        n->installed_level = RECORD_FEATURE_LEVEL;
        if (n->level < RECORD_FEATURE_LEVEL)
                node_stop(w, n);
        /* A witness gets entries lazily, so it may never be current while clients write. */
        const bool is_back = n->witness ? node_runs(n) && raft_leader_of(driver_raft(n->driver)) != 0
                                        : node_runs(n) && n->seen_commit == checks_commit(w);
        return next_if(w, n->level == RECORD_FEATURE_LEVEL && is_back);
}

/* --- joining, promotion, demotion and removal --------------------------------- */

static bool begin_join(world *w) {
        sim_node *n = w->operator.target;
        if (*role_of(w, n) != ROLE_NONE)
                return false;
        *role_of(w, n) = world_chance(w, 300) ? ROLE_REPLICA : ROLE_VOTER;
        n->bootstraps = false;
        operator_switch_on(w, n);
        return true;
}

static bool begin_promotion(world *w) {
        sim_node *n = w->operator.target;
        if (*role_of(w, n) != ROLE_REPLICA)
                return false;
        *role_of(w, n) = ROLE_VOTER;
        n->replica = false;
        return true;
}

/* Often another voter fails just before the request. With three voters, the request must then wait for its return. */
static bool begin_retirement(world *w, operator_role role) {
        operator *o = &w->operator;
        if (!may_lose_target(w) || *role_of(w, o->target) == role ||
            (w->tuning.witness && o->target->number < w->founder_count))
                return false;
        *role_of(w, o->target) = role;
        o->target->replica = role == ROLE_REPLICA;
        o->target->bootstraps = false;
        o->ask_us = 0;
        o->until_us = w->now_us + 8 * w->tuning.election_us;
        if (*role_of(w, o->other) == ROLE_VOTER) {
                o->absent = o->other;
                operator_switch_off(w, o->absent);
        } else if (role == ROLE_NONE && world_chance(w, 500)) {
                operator_switch_off(w, o->target);
        }
        return true;
}

static bool begin_demotion(world *w) { return begin_retirement(w, ROLE_REPLICA); }
static bool begin_removal(world *w) { return begin_retirement(w, ROLE_NONE); }

static bool retire(world *w) {
        operator *o = &w->operator;
        if (o->absent != NULL && w->now_us >= o->until_us)
                operator_switch_on(w, RQ_TAKE(o->absent, NULL));
        if (o->absent != NULL || !operator_is_settled(w))
                return false;
        if (*role_of(w, o->target) == ROLE_NONE) {
                operator_switch_off(w, o->target);
                operator_wipe(w, o->target);
        }
        return true;
}

/* --- disks that are replaced, copied or damaged -------------------------------- */

static bool begin_replacement(world *w) {
        sim_node *n = w->operator.target;
        if (!may_lose_target(w))
                return false;
        operator_switch_off(w, n);
        operator_wipe(w, n);
        operator_switch_on(w, n);
        return true;
}

static bool begin_rollback(world *w) {
        operator *o = &w->operator;
        if (!may_lose_target(w))
                return false;
        operator_switch_off(w, o->target);
        o->copy = disk_copy(o->target->disk);
        o->copy_start = last_seen(o->target, o->target).mark.number;
        operator_switch_on(w, o->target);
        return true;
}

/* Once all know of a start that the copy lacks, the machine is restored from the copy. It must not vote again. */
static bool roll_back(world *w) {
        operator *o = &w->operator;
        sim_node *n = o->target;
        /* A copy that is taken for one beside its original stays out, and asks for the operator. */
        const bool stays_out = n->consensus != NULL && old_copies_is_elsewhere(node_parts(n)->old_copies);
        if (o->step > 0 && (n->up ? stays_out : n->held)) {
                operator_switch_off(w, n);
                operator_wipe(w, n);
                operator_switch_on(w, n);
        }
        if (o->step > 0)
                return operator_is_settled(w);
        if (!all_have_met(w, n, o->copy_start) || !operator_is_settled(w))
                return false;
        operator_switch_off(w, n);
        shadow_retire(w, n);
        n->outside = true;
        /* After more starts, nobody could tell (docs/internals/membership.md#copies). */
        n->starts_left = PEER_START_EARLIER;
        (void) disk_free(n->disk);
        n->disk = RQ_TAKE(o->copy, NULL);
        store_lose(w, n, 0, "its disk is restored from a copy");
        operator_switch_on(w, n);
        return next_if(w, true);
}

/* If the damage matters, the node quarantines its log and joins as a new member. Its database stays. */
static bool begin_rot(world *w) {
        sim_node *n = w->operator.target;
        if (!may_lose_target(w) || !disk_rot(n->disk))
                return false;
        n->rotten = n->store.may_misfit = true;
        faults_die(w, n, NODE_KILLED);
        return true;
}

static bool until_restarted(world *w) { return node_runs(w->operator.target) && operator_is_settled(w); }

/* --- repair of a database that is wrong ---------------------------------------- */

/* The leader's rows change by themselves, just when another node needs a copy of them. */
static bool begin_corruption(world *w) {
        operator *o = &w->operator;
        if (w->tuning.witness || w->tuning.snapshots || voter_count(w) < 3 || *role_of(w, o->other) == ROLE_NONE)
                return false;
        for (unsigned i = 0; i < w->node_count; i++) {
                sim_node *n = w->nodes[i];
                if (*role_of(w, n) != ROLE_NONE &&
                    (!node_runs(n) || n->store.checkpoint.applied == 0 || n->store.in.on ||
                     driver_stream(n->driver)->state != STREAM_OPEN))
                        return false;
                if (n->seen_role == RAFT_LEADER && *role_of(w, n) == ROLE_VOTER)
                        o->target = n;
        }
        if (o->target == o->other || *role_of(w, o->target) != ROLE_VOTER || faults_snapshot_is_due(w))
                return false;
        o->target->store.now.corruption = o->target->store.checkpoint.corruption = 1 + w->now_us;
        o->until_us = w->now_us + world_random(w, REPAIR_US / w->tuning.pace);
        store_rebuild(w, o->other);
        return true;
}

/* A majority repairs it by itself. Where there is none, the operator finds the wrong databases and rebuilds them. */
static bool repair(world *w) {
        bool is_repaired = true;
        if (w->checks.has_sole_source) /* no right copy is left */
                return faults_stores_are_whole(w);
        for (unsigned i = 0; i < w->node_count; i++) {
                sim_node *n = w->nodes[i];
                const bool is_wrong = n->store.now.corruption != 0;
                is_repaired &= !is_wrong && !(n->store.in.on && n->store.in.image.corruption != 0);
                if (is_wrong && w->now_us >= w->operator.until_us)
                        store_rebuild(w, n);
        }
        return is_repaired && faults_stores_are_whole(w);
}

/* --- forced recovery by peers.json --------------------------------------------- */

static bool can_survive(world *w, const sim_node *n) {
        return *role_of(w, n) != ROLE_NONE && node_runs(n) && n->writes.size == 0 &&
               n->durable == node_shadow_last(n) && !n->store.in.on &&
               snapshot_receipt_base(node_parts(n)->snapshot_receipt)->index == 0 &&
               driver_stream(n->driver)->state == STREAM_OPEN;
}

/* One or two survivors, of which one log begins with the other. Otherwise a survivor may refuse to follow
 * (membership/late_node.h), and the operator has to choose between their writes. */
static bool begin_recovery(world *w) {
        operator *o = &w->operator;
        const uint32_t survivors = o->target == o->other ? 1 : 2;
        if (w->tuning.witness || checks_configuration(w)->count <= survivors || !can_survive(w, o->target) ||
            !can_survive(w, o->other))
                return false;
        for (unsigned i = 0; i < w->node_count; i++)
                if (*role_of(w, w->nodes[i]) != ROLE_NONE && w->nodes[i]->durable <= 1)
                        return false; /* it has promised nothing, and would join the recovered cluster by itself */
        const raft_index shared = o->target->durable < o->other->durable ? o->target->durable : o->other->durable;
        if (node_chain(o->target, shared) != node_chain(o->other, shared))
                return false;
        RQ_CLEANUP(rq_buf_done) rq_buf list = {0};
        for (unsigned i = 0; i < w->node_count; i++) {
                sim_node *n = w->nodes[i];
                if (*role_of(w, n) == ROLE_NONE)
                        continue;
                operator_switch_off(w, n);
                n->bootstraps = false;
                n->recovering = n == o->target || n == o->other;
                if (n->recovering) {
                        *role_of(w, n) = ROLE_VOTER;
                        rq_assert(rq_buf_printf(&list, "%c{\"id\": \"%s\", \"address\": \"%s\"}",
                                                list.size == 0 ? '[' : ',', n->name, n->address) >= 0);
                        continue;
                }
                shadow_retire(w, n);
                n->outside = true;
        }
        rq_assert(rq_buf_append_text(&list, "]") >= 0);
        checks_recover(w, o->target->durable > shared ? o->target : o->other);
        for (unsigned i = 0; i < w->node_count; i++)
                if (w->nodes[i]->recovering) {
                        disk_put(w->nodes[i]->disk, "peers.json", rq_buf_bytes(&list));
                        operator_switch_on(w, w->nodes[i]);
                } else if (w->nodes[i]->outside && world_chance(w, 600)) {
                        operator_switch_on(w, w->nodes[i]); /* it wasn't lost after all */
                }
        return true;
}

/* The nodes that come back must learn that they were left behind. All the others then join with empty disks. */
static bool recover(world *w) {
        if (w->operator.step > 0)
                return operator_is_settled(w);
        for (unsigned i = 0; i < w->node_count; i++) {
                const sim_node *n = w->nodes[i];
                if (n->outside && !n->held && !(n->up && node_is_left_behind(node_parts(n)->node)))
                        return false;
        }
        for (unsigned i = 0; i < w->node_count && !w->checks.is_recovering; i++)
                if (w->nodes[i]->outside) {
                        operator_switch_off(w, w->nodes[i]);
                        operator_wipe(w, w->nodes[i]);
                        operator_switch_on(w, w->nodes[i]);
                }
        return next_if(w, !w->checks.is_recovering);
}

const operation operations[OPERATIONS_COUNT] = {
        { "upgrade",        begin_upgrade,     upgrade }, /* the first row: see operator.c */
        { "join",           begin_join,        until_settled },
        { "promotion",      begin_promotion,   until_settled },
        { "demotion",       begin_demotion,    retire },
        { "removal",        begin_removal,     retire },
        { "replaced disk",  begin_replacement, until_settled },
        { "copied disk",    begin_rollback,    roll_back },
        { "damaged log",    begin_rot,         until_restarted },
        { "wrong database", begin_corruption,  repair },
        { "recovery",       begin_recovery,    recover },
};
