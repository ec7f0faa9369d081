/* The faults of gateway mode, in addition to those of faults.c: each service of a node dies, stops or pauses by itself,
 * and the links between them break. Faults often come in quick succession at one node. */
#include "ports/ports.h"

enum { STOP_US = 2000, SOON_US = 3000 };

static const char *const names[SERVICE_FAULTS] = {
        [GATEWAY_KILL] = "gateway killed", [GATEWAY_KILL_IN_TURN] = "gateway killed between two effects",
        [GATEWAY_STOP] = "gateway stopped", [GATEWAY_PAUSE] = "gateway paused", [CONSENSUS_KILL] = "consensus killed",
        [CONSENSUS_STOP] = "consensus stopped", [CONSENSUS_LINK_BREAKS] = "link to consensus breaks",
        [STORE_KILL] = "store killed", [STORE_STOP] = "store stopped", [STORE_PAUSE] = "store paused",
        [STORE_LINK_BREAKS] = "link to the store breaks",
};

static void plan_fault(world *w, uint64_t longest_us, bool is_at_victim) {
        world_plan(w, 1 + world_random(w, longest_us), (event) { .type = EVENT_SERVICE_FAULT, .node = TRACE_NOBODY });
        if (!is_at_victim)
                w->gateways.victim = WORLD_NODES_MAX;
}

void service_faults_start(world *w) {
        gateway_mode *g = &w->gateways;
        for (int i = 0; i < SERVICE_FAULTS; i++)
                if (world_chance(w, 400))
                        g->faults[g->fault_count++] = (service_fault) i;
        g->fault_every_us = 10000 + world_random(w, 150000);
        if (g->fault_count > 0)
                plan_fault(w, 2 * g->fault_every_us, false);
}

/* From a moment to longer than a process may be silent. */
static uint64_t end_of_pause_us(world *w) {
        return w->now_us + world_random(w, world_chance(w, 500) ? 10000 : LOCK_TIMEOUT_US / w->tuning.pace);
}

static void pause_store(world *w, sim_node *n) {
        if (!n->store.up || n->requests.paused_until_us > w->now_us)
                return;
        n->requests.paused_until_us = end_of_pause_us(w);
        if (n->store.busy_until_us < n->requests.paused_until_us)
                n->store.busy_until_us = n->requests.paused_until_us;
}

static void stop_store(world *w, sim_node *n) {
        if (!n->store.up || n->requests.is_stopping || n->requests.paused_until_us > w->now_us)
                return;
        store_requests_stop(w, n);
        world_plan(w, world_random(w, STOP_US), (event) { .type = EVENT_STORE_EXIT, .node = (uint8_t) n->number,
                                                          .tag = n->store.incarnation });
}

void service_faults_on_store_exit(world *w, const event *e) {
        if (e->tag == w->nodes[e->node]->store.incarnation)
                faults_kill_store(w, w->nodes[e->node]);
}

/* The service closes it, as it does if the gateway reads too slowly. */
static void break_link(world *w, sim_node *n, channel_kind kind) {
        channel_end *end = &n->channels[kind].ends[SIDE_SERVICE];
        if (!end->is_open || (kind == CHANNEL_STORE ? n->requests.paused_until_us : n->paused_until_us) > w->now_us)
                return;
        channel_close(w, end, true);
        (kind == CHANNEL_STORE ? store_requests_take : port_link_take)(w, end, NULL);
}

static void inflict(world *w, sim_node *n, service_fault kind) {
        gateway_process *p = &n->process;
        world_note(w, n, names[kind]);
        switch (kind) {
        case GATEWAY_KILL: faults_kill_gateway(w, n); break;
        case GATEWAY_KILL_IN_TURN: p->effects_left = (uint32_t) world_random(w, 12); break;
        case GATEWAY_STOP: process_stop(w, n); break;
        case GATEWAY_PAUSE:
                if (p->service != NULL && p->paused_until_us <= w->now_us)
                        p->paused_until_us = end_of_pause_us(w);
                break;
        case CONSENSUS_KILL: faults_die(w, n, NODE_KILLED); break;
        case CONSENSUS_STOP: node_stop(w, n); break;
        case CONSENSUS_LINK_BREAKS: break_link(w, n, CHANNEL_CONSENSUS); break;
        case STORE_KILL: faults_kill_store(w, n); break;
        case STORE_STOP: stop_store(w, n); break;
        case STORE_PAUSE: pause_store(w, n); break;
        case STORE_LINK_BREAKS: break_link(w, n, CHANNEL_STORE); break;
        case SERVICE_FAULTS: break;
        }
}

void service_faults_on_fault(world *w) {
        gateway_mode *g = &w->gateways;
        if (w->healed)
                return;
        if (g->victim == WORLD_NODES_MAX)
                g->victim = faults_victim(w)->number;
        inflict(w, w->nodes[g->victim], g->faults[world_random(w, g->fault_count)]);
        const bool is_at_victim = world_chance(w, 400);
        plan_fault(w, !is_at_victim ? 2 * g->fault_every_us : world_chance(w, 500) ? SOON_US : 10 * SOON_US,
                   is_at_victim);
}
