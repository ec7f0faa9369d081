#include "operator.h"

#include "base/assert.h"
#include "ports/ports.h"

enum { TICK_HEARTBEATS = 2, ASK_ELECTIONS = 3, TARGETS_TRIED = 8 };

static void plan_tick(world *w) {
        world_plan(w, 1 + world_random(w, 2 * TICK_HEARTBEATS * w->tuning.heartbeat_us),
                   (event) { .type = EVENT_OPERATOR, .node = TRACE_NOBODY });
}

/* --- machines --------------------------------------------------------------- */

void operator_switch_off(world *w, sim_node *n) {
        n->held = true;
        node_die(w, n, NODE_POWER_CUT);
}

void operator_switch_on(world *w, sim_node *n) {
        n->held = false;
        n->replica = w->operator.wanted[n->number] == ROLE_REPLICA;
        node_start_later(w, n, world_random(w, w->tuning.election_us));
        world_plan(w, world_random(w, w->tuning.election_us),
                   (event) { .type = EVENT_STORE_START, .node = (uint8_t) n->number });
}

void operator_wipe(world *w, sim_node *n) {
        rq_assert(n->held && !n->up && !n->store.up);
        shadow_retire(w, n);
        n->id = n->starts_left = 0;
        n->outside = n->rotten = false;
        disk_wipe(n->disk);
        store_lose(w, n, 0, "the operator replaces its disk");
}

/* --- members ---------------------------------------------------------------- */

static operator_role role_in(const raft_configuration *c, raft_id id) {
        for (uint32_t i = 0; i < c->count; i++)
                if (c->members[i].id == id)
                        return c->members[i].voter ? ROLE_VOTER : ROLE_REPLICA;
        return ROLE_NONE;
}

bool operator_is_settled(const world *w) {
        const raft_configuration *c = checks_configuration(w);
        uint32_t count = 0;
        if (c == NULL || c->joint || w->checks.is_recovering)
                return false;
        for (unsigned i = 0; i < w->node_count; i++) {
                const sim_node *n = w->nodes[i];
                const operator_role wanted = w->operator.wanted[i];
                if (wanted == ROLE_NONE)
                        continue;
                if (role_in(c, n->id) != wanted || n->outside || node_holds(w, n) < w->checks.configuration_index)
                        return false;
                count++;
        }
        return count == c->count;
}

static void ask(world *w, ipc_type type, sim_node *about) {
        sim_node *n = w->nodes[world_random(w, w->node_count)];
        Rq__Remove body = RQ__REMOVE__INIT;
        if (!node_runs(n) || n->witness || n->outside)
                return;
        body.node_id = about->name;
        body.timeout_us = ASK_ELECTIONS * w->tuning.election_us * w->tuning.pace;
        w->operator.ask_us = w->now_us + ASK_ELECTIONS * w->tuning.election_us;
        world_note(w, about, type == IPC_REMOVE   ? "the operator asks to remove it"
                             : type == IPC_DEMOTE ? "the operator asks to demote it"
                                                : "the operator asks to promote it");
        port_gateway_send(w, n, type, CLIENTS_UNTRACKED, &body.base, (rq_bytes) {0});
}

/* Whether a member has this machine's name, perhaps with a disk that it had earlier. */
static bool lists_machine(const world *w, const raft_configuration *c, const sim_node *n) {
        for (uint32_t i = 0; i < c->count; i++) {
                const sim_node *listed = checks_holder(w, c->members[i].id);
                if (listed != NULL && listed->number == n->number)
                        return true;
        }
        return false;
}

static void reconcile(world *w, const raft_configuration *c, sim_node *n) {
        const operator_role wanted = w->operator.wanted[n->number], role = role_in(c, n->id);
        if (wanted == ROLE_NONE && lists_machine(w, c, n))
                ask(w, IPC_REMOVE, n);
        else if (wanted != ROLE_NONE && node_runs(n) && node_is_removed(node_parts(n)->node) && !n->outside)
                node_stop(w, n); /* a late request has removed it: it asks to join when it starts */
        else if (wanted != ROLE_NONE && role != ROLE_NONE && role != wanted && !n->outside && world_chance(w, 300))
                ask(w, wanted == ROLE_VOTER ? IPC_PROMOTE : IPC_DEMOTE, n);
}

/* --- the ticks -------------------------------------------------------------- */

/* An upgrade comes first, since a node of the older level could not join afterwards. An operation is tried on several
 * targets before another is chosen, or those that need a particular target would hardly ever run. */
static void begin_operation(world *w) {
        operator *o = &w->operator;
        const bool upgrades = w->nodes[0]->installed_level < RECORD_FEATURE_LEVEL;
        const operation *chosen = &operations[upgrades ? 0 : 1 + world_random(w, OPERATIONS_COUNT - 1)];
        if (!operator_is_settled(w) || !faults_stores_are_whole(w))
                return;
        o->step = 0;
        for (unsigned i = 0; i < TARGETS_TRIED && o->current == NULL; i++) {
                o->target = w->nodes[world_random(w, w->node_count)];
                o->other = w->nodes[world_random(w, w->node_count)];
                o->current = chosen->begin(w) ? chosen : NULL;
        }
        if (o->current != NULL)
                world_note(w, o->target, chosen->name);
}

void operator_on_tick(world *w) {
        operator *o = &w->operator;
        const raft_configuration *c = checks_configuration(w);
        if (c == NULL && o->may_wipe_a_founder && world_chance(w, 200)) {
                sim_node *n = w->nodes[world_random(w, w->founder_count)];
                o->may_wipe_a_founder = false;
                operator_switch_off(w, n);
                operator_wipe(w, n);
                operator_switch_on(w, n);
        }
        for (unsigned i = 0; i < w->node_count && c != NULL && !w->checks.is_recovering && w->now_us >= o->ask_us; i++)
                reconcile(w, checks_configuration(w), w->nodes[i]);
        if (o->current == NULL && o->left > 0) {
                begin_operation(w);
        } else if (o->current != NULL && o->current->advance(w)) {
                o->counts[o->current - operations]++;
                o->current = NULL;
                o->finished++;
                o->left--;
        }
        plan_tick(w);
}

bool operator_has_finished(const world *w) {
        return w->o.mode != WORLD_LIFE || (w->operator.left == 0 && operator_is_settled(w));
}

void operator_start(world *w) {
        operator *o = &w->operator;
        const bool is_older = world_chance(w, 150);
        o->left = 1 + (unsigned) world_random(w, 6);
        /* A witness cannot pass entry 1 on. If it alone had heard of the bootstrap, it would have to be wiped, too. */
        o->may_wipe_a_founder = !w->tuning.witness && world_chance(w, 300);
        for (unsigned i = 0; i < w->node_count; i++) {
                sim_node *n = w->nodes[i];
                n->bootstraps = i < w->founder_count;
                n->held = !n->bootstraps;
                if (is_older && n->bootstraps) /* it lacks the latest feature that a leader can refuse */
                        n->installed_level = ID_FLOORS_LEVEL - 1;
                o->wanted[i] = n->bootstraps ? ROLE_VOTER : ROLE_NONE;
                for (unsigned k = 0, at = 0; k < w->node_count; k++)
                        at += (unsigned) snprintf(n->join + at, sizeof n->join - at, "%s%s", k > 0 ? "," : "",
                                                  w->nodes[k]->address);
        }
        plan_tick(w);
}

void operator_done(operator *o) { o->copy = disk_free(o->copy); }
