#include "node.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "ports/ports.h"
#include "world.h"

enum {
        RESTART_US      = 20000,
        JOIN_ATTEMPTS   = 5,
        INSTALL_EFFECTS = 40, /* of the longest change to a directory */
};

static sim_node *current;

sim_node *node_current(void) { return current; }

/* --- the machine ------------------------------------------------------------ */

sim_node *node_new(world *w, unsigned number) {
        sim_node *n = calloc(1, sizeof *n);
        rq_assert(n != NULL);
        n->number = number;
        n->name[0] = (char) ('0' + number);
        net_address_of(number, n->address);
        n->witness = w->tuning.witness && number == 2;
        n->installed_level = n->level = RECORD_FEATURE_LEVEL;
        n->disk = disk_new(&w->rng);
        rq_assert(n->disk != NULL);
        n->gateway = 1;
        n->clock_base_us = 1000000 + world_random(w, 1000000000);
        n->clock_ppm = 1000000 - w->tuning.drift_ppm + world_random(w, 2 * w->tuning.drift_ppm + 1);
        n->wall_offset_us = 1700000000000000 + (int64_t) world_random(w, 1000000);
        return n;
}

sim_node *node_free(sim_node *n) {
        rq_assert(!n->up);
        rq_buf_done(&n->writes);
        rq_buf_done(&n->shadow);
        store_done(&n->store);
        n->disk = disk_free(n->disk);
        free(n);
        return NULL;
}

uint64_t node_now_us(const world *w, const sim_node *n) {
        const uint64_t us = w->now_us * w->tuning.pace;
        return n->clock_base_us + us / 1000000 * n->clock_ppm + us % 1000000 * n->clock_ppm / 1000000;
}

uint64_t node_wall_us(const world *w, const sim_node *n) {
        return (uint64_t) ((int64_t) (w->now_us * w->tuning.pace) + n->wall_offset_us);
}

member node_member(const sim_node *n) {
        member m = { .disk_uuid = n->disk_uuid, .witness = n->witness };
        memcpy(m.node_id, n->name, sizeof n->name);
        memcpy(m.raft_addr, n->address, sizeof n->address);
        return m;
}

bool node_runs(const sim_node *n) { return n->up && n->writer != NULL && !node_is_restarting(node_parts(n)->node); }

bool node_is_refuted(const sim_node *n) { return n->consensus != NULL && node_parts(n)->node->store.refuted; }

void node_describe(const world *w, const sim_node *n, FILE *out) {
        const store *s = &n->store;
        (void) fprintf(out, "node %u%s%s%s%s%s: durable %lu, store %s at %lu (stuck %lu, wanted %lu%s)", n->number,
                       n->witness ? " witness" : "", n->broken ? " broken" : "", n->held ? " held" : "",
                       n->outside ? " outside" : "", checks_is_member(w, n->id) ? "" : " unlisted",
                       (unsigned long) n->durable, s->up ? "up" : "down", (unsigned long) s->now.applied,
                       (unsigned long) s->stuck, (unsigned long) s->wanted,
                       store_differs(w, &s->now) ? ", differs" : "");
        if (s->tenant.is_stopped || s->tenant.source != 0)
                (void) fprintf(out, ", tenant %s", s->tenant.is_stopped ? "stopped" : "unconfirmed");
        if (!node_runs(n)) {
                (void) fprintf(out, ", %s\n", n->up ? "in no cluster, or restarting" : "down");
                return;
        }
        const node_context *c = node_parts(n)->node;
        (void) fprintf(out, ", term %lu, leader %s, commit %lu, %s%s%s%s\n", (unsigned long) node_term(c),
                       node_member_name(c, node_leader(c)), (unsigned long) raft_commit_of(node_raft(c)),
                       raft_is_voter(node_raft(c)) ? "voter" : "learner", node_is_removed(c) ? ", removed" : "",
                       driver_stream(n->driver)->state == STREAM_OPEN ? "" : ", no stream",
                       c->store.refuted ? ", refuted" : "");
}

/* --- the process ends ------------------------------------------------------- */

/* With n->dying, nothing that it still does has an effect. */
static void end_process(world *w, sim_node *n) {
        current = n;
        if (n->dying)
                disk_die_after(n->disk, 0);
        (void) consensus_free(RQ_TAKE(n->consensus, NULL));
        n->loop = port_loop_free(n->loop);
        rq_assert(n->driver == NULL && n->writer == NULL && n->listener == NULL && n->connector == NULL);
        current = NULL;
        disk_revive(n->disk);
        n->up = n->stopping = n->exits = n->dying = false;
        n->seen_role = RAFT_FOLLOWER;
        n->disturbed_us = w->now_us;
        n->incarnation++;
        clients_gateway_gone(w, n);
}

void node_die(world *w, sim_node *n, node_death how) {
        rq_assert(current == NULL);
        n->paused_until_us = 0;
        n->disturbed_us = w->now_us;
        if (how == NODE_POWER_CUT)
                net_unplug(w, n);
        if (n->up) {
                n->dying = true;
                end_process(w, n);
        }
        if (how != NODE_POWER_CUT)
                return;
        disk_power_cut(n->disk);
        store_die(w, n, true);
        faults_kill_gateway(w, n);
}

void node_stop(world *w, sim_node *n) {
        if (!n->up || n->stopping)
                return;
        n->stopping = true;
        n->disturbed_us = w->now_us;
        node_enter(w, n);
        consensus_stop(n->consensus);
        node_leave(w, n);
}

/* --- calls into the process ------------------------------------------------- */

/* Whether the directory may soon change in several steps, between which a crash is most instructive. */
static bool changes_directory(const sim_node *n) {
        uint64_t offset, bytes;
        if (n->consensus == NULL)
                return n->recovering || n->rebasing || n->outside || n->id == 0;
        const struct snapshot_receipt *receipt = node_parts(n)->snapshot_receipt;
        return n->writer == NULL || snapshot_receipt_base(receipt)->index != 0 ||
               snapshot_receipt_view(receipt, &offset, &bytes)[0] != '\0';
}

void node_enter(world *w, sim_node *n) {
        rq_assert(current == NULL && process_current() == NULL);
        current = n;
        if (!w->healed && w->faults.weights[FAULT_KILL_IN_TURN] > 0 && world_chance(w, changes_directory(n) ? 250 : 20))
                disk_die_after(n->disk, 1 + (uint32_t) world_random(w, world_chance(w, 500) ? 8 : INSTALL_EFFECTS));
}

bool node_effect(sim_node *n) {
        n->dying |= n->effects_left == 0 || disk_is_dead(n->disk);
        if (n->dying)
                disk_die_after(n->disk, 0);
        else if (n->effects_left != UINT32_MAX)
                n->effects_left--;
        return !n->dying;
}

void node_leave(world *w, sim_node *n) {
        rq_assert(current == n);
        current = NULL;
        if (n->dying || disk_is_dead(n->disk)) {
                const bool loses_power = w->faults.weights[FAULT_POWER_CUT] > 0 && world_chance(w, 500);
                world_note(w, n, loses_power ? "power cut between two effects" : "kill between two effects");
                faults_die(w, n, loses_power ? NODE_POWER_CUT : NODE_KILLED);
                return;
        }
        disk_revive(n->disk);
        if (n->exits) {
                world_trace(w, (trace_record) { .event = TRACE_RESTART, .node = (uint8_t) n->number,
                                                .peer = TRACE_NOBODY });
                end_process(w, n);
                node_start_later(w, n, 1000 + world_random(w, RESTART_US));
                return;
        }
        if (!node_runs(n))
                n->disturbed_us = w->now_us;
        port_writer_plan(w, n);
        port_loop_plan(w, n->loop);
}

/* --- the process starts ----------------------------------------------------- */

static void on_exit_wanted(void *arg) {
        sim_node *n = arg;
        n->exits = true;
}

static consensus_config config_of(const world *w, const sim_node *n) {
        const world_tuning *t = &w->tuning;
        return (consensus_config) {
                .node_id = n->name, .node_id_given = true,
                .raft_addr = n->address, .raft_listen_addr = n->address, .api_addr = "",
                .bootstrap_expect = n->bootstraps ? w->founder_count : 0,
                .join = n->join, .joins = n->join[0] != '\0' && !n->bootstraps,
                .join_attempts = JOIN_ATTEMPTS, .join_interval_us = 3000000, .forming_timeout_us = 120000000,
                .stays_learner = n->replica, .witness = n->witness, .witness_bytes = t->witness_bytes,
                .auth_file = "", .join_as = "", .step_down = true,
                .priority = w->gateways.has_priority && n->number == 0,
                .heartbeat_us = t->heartbeat_us * t->pace, .election_us = t->election_us * t->pace,
                .lease_us = t->lease_us * t->pace, .lease_min_us = t->lease_min_us * t->pace,
                .disk_stall_us = t->disk_stall_us * t->pace,
                .contact_interval_us = n->uplink.contact_interval_us * t->pace, .segment_bytes = t->segment_bytes,
                .log_kept_bytes = t->snapshots ? t->log_kept_bytes : UINT64_MAX,
                /* While faults continue, a snapshot may be too old when it arrives. In the end it must suffice. */
                .log_held_bytes = w->healed ? UINT64_MAX : t->log_held_bytes,
        };
}

static void refuse_to_start(world *w, sim_node *n, rq_err cause) {
        world_trace(w, (trace_record) { .event = TRACE_REFUSED_TO_START, .node = (uint8_t) n->number,
                                        .peer = TRACE_NOBODY, .note = rq_err_text(cause) });
        if (!n->rotten || w->o.mode == WORLD_LIFE)
                world_fail(w, "durability", "node %u refuses to start: %s", n->number, rq_err_text(cause));
        n->broken = true;
        faults_broke(w, n);
}

void node_start(world *w, sim_node *n) {
        if (n->up || n->broken || n->held)
                return;
        n->held = n->starts_left > 0 && --n->starts_left == 0;
        disk_collect(n->disk);
        n->unplugged = false;
        n->up = true;
        n->up_since_us = w->now_us;
        n->level = n->installed_level;
        n->effects_left = UINT32_MAX;
        n->incarnation++;
        n->loop = port_loop_new(n, LOOP_OF_CONSENSUS);
        node_enter(w, n);
        const consensus_options options = {
                .loop = n->loop, .io = disk_io(n->disk), .dir_fd = DISK_DIRECTORY_FD, .dir_path = "its directory",
                .incarnation = rq_uuid_random(), .config = config_of(w, n),
                .on_stopped = on_exit_wanted, .on_failed = on_exit_wanted, .on_misconfigured = on_exit_wanted, .arg = n,
        };
        const rq_err r = consensus_new(&options, &n->consensus);
        const bool is_refused = r < 0 && r != RQ_EIO && r != RQ_ENOSPC && !n->dying && !disk_is_dead(n->disk);
        if (r >= 0 && !world_has_gateways(w))
                port_gateway_connect(n);
        n->exits |= r < 0;
        node_leave(w, n);
        if (is_refused)
                refuse_to_start(w, n, r);
}

void node_start_later(world *w, sim_node *n, uint64_t after_us) {
        world_plan(w, after_us, (event) { .type = EVENT_START, .node = (uint8_t) n->number, .tag = n->incarnation });
}
