#include "gateway/service_faults.h"

#include <string.h>

#include "ports/ports.h"

enum { STOP_US = 2000, PATIENCE_US = 100000, SCRIPT_PATIENCE_US = 400000, RETURN_US = 30000, RETURN_ATTEMPTS = 20 };

static const char *const names[SERVICE_FAULTS] = {
        [GATEWAY_KILL] = "gateway killed", [GATEWAY_KILL_IN_TURN] = "gateway killed between two effects",
        [GATEWAY_STOP] = "gateway stopped", [GATEWAY_PAUSE] = "gateway paused", [CONSENSUS_KILL] = "consensus killed",
        [CONSENSUS_STOP] = "consensus stopped", [CONSENSUS_LINK_BREAKS] = "link to consensus breaks",
        [STORE_KILL] = "store killed", [STORE_STOP] = "store stopped", [STORE_PAUSE] = "store paused",
        [STORE_LINK_BREAKS] = "link to the store breaks", [NODE_ISOLATED] = "isolated",
};

/* Sequences that random bursts reach too rarely. */
static const burst_step scripts[][BURST_STEPS_MAX] = {
        /* A store that the gateway never reaches applies a write that is in doubt. */
        { { 0, 1, STORE_KILL }, { IPC_PROPOSE, 500, CONSENSUS_LINK_BREAKS }, { IPC_FETCH, 600, STORE_KILL },
          { 0, 400000, SERVICE_FAULT_NONE } },
        /* The others commit a write that is in doubt, and its node falls behind. */
        { { IPC_PROPOSE, 300, CONSENSUS_KILL }, { 0, 1000000, SERVICE_FAULT_NONE } },
        /* Consensus stops while a write of an earlier link has no result. */
        { { 0, 1, STORE_PAUSE }, { IPC_PROPOSE, 500, CONSENSUS_LINK_BREAKS }, { IPC_NODE_STATE, 500, CONSENSUS_STOP } },
        /* A step has run, and its result is lost. */
        { { IPC_QUERY, 120, STORE_LINK_BREAKS } },
        /* The gateway stops while a write cannot finish. */
        { { IPC_PROPOSE, 300, NODE_ISOLATED }, { 0, 5000, GATEWAY_STOP } },
};

/* --- faults ------------------------------------------------------------------ */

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

/* Its gateway then sends a barrier for the writes that are still in doubt. */
void service_faults_on_return(world *w, const event *e) {
        sim_node *leader = faults_leader(w), *former = w->nodes[e->number];
        if (w->healed || leader == former || e->tag == 0)
                return;
        if (leader != NULL && leader->paused_until_us <= w->now_us && node_runs(former))
                faults_transfer(w, leader, former->id);
        world_plan(w, RETURN_US, (event) { .type = EVENT_RETURN, .node = TRACE_NOBODY, .number = e->number,
                                           .tag = e->tag - 1 });
}

static void inflict(world *w, sim_node *n, service_fault kind) {
        gateway_process *p = &n->process;
        world_note(w, n, names[kind]);
        if (n->seen_role == RAFT_LEADER && (kind == CONSENSUS_KILL || kind == CONSENSUS_STOP))
                world_plan(w, 2 * w->tuning.election_us, (event) { .type = EVENT_RETURN, .node = TRACE_NOBODY,
                                                                   .number = n->number, .tag = RETURN_ATTEMPTS });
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
        case NODE_ISOLATED: faults_isolate(w, n); break;
        case SERVICE_FAULT_NONE:
        case SERVICE_FAULTS: break;
        }
}

/* --- bursts ------------------------------------------------------------------ */

static void plan(world *w, uint64_t after_us) {
        world_plan(w, after_us, (event) { .type = EVENT_SERVICE_FAULT, .node = TRACE_NOBODY,
                                          .tag = ++w->gateways.faults.serial });
}

static void plan_step(world *w) {
        service_faults *f = &w->gateways.faults;
        const burst_step *step = &f->burst[f->step];
        f->awaits_frame = step->after != 0;
        if (f->awaits_frame)
                plan(w, f->scripts > 0 ? SCRIPT_PATIENCE_US : PATIENCE_US);
        else
                plan(w, 1 + world_random(w, step->delay_us != 0 ? step->delay_us : 2 * f->every_us));
}

void service_faults_start(world *w) {
        service_faults *f = &w->gateways.faults;
        for (int i = SERVICE_FAULT_NONE + 1; i < SERVICE_FAULTS; i++)
                if (world_chance(w, 350))
                        f->kinds[f->kind_count++] = (service_fault) i;
        f->scripts = world_chance(w, 500) ? 0 : 700;
        f->every_us = 5000 + world_random(w, 80000);
        if (f->kind_count > 0)
                plan_step(w);
}

static void choose_burst(world *w) {
        static const ipc_type frames[] = { 0, 0, 0, IPC_PROPOSE, IPC_PROPOSE, IPC_QUERY, IPC_RESULT, IPC_TURN };
        static const uint64_t delays_us[] = { 40, 200, 2000, 20000 };
        service_faults *f = &w->gateways.faults;
        memset(f->burst, 0, sizeof f->burst);
        f->step = 0;
        f->victim = faults_victim(w)->number;
        if (world_chance(w, f->scripts)) {
                memcpy(f->burst, scripts[w->o.seed % (sizeof scripts / sizeof *scripts)], sizeof *scripts);
                f->victim = faults_leader(w) != NULL ? faults_leader(w)->number : f->victim;
                return;
        }
        for (unsigned i = 0; i < BURST_STEPS_MAX && (i == 0 || world_chance(w, 600)); i++) {
                f->burst[i].after = frames[world_random(w, sizeof frames / sizeof *frames)];
                f->burst[i].delay_us = delays_us[world_random(w, sizeof delays_us / sizeof *delays_us)];
                f->burst[i].fault = f->kinds[world_random(w, f->kind_count)];
        }
}

void service_faults_on_frame(world *w, const sim_node *n, ipc_type type) {
        service_faults *f = &w->gateways.faults;
        if (!f->awaits_frame || n->number != f->victim || type != f->burst[f->step].after)
                return;
        f->awaits_frame = false;
        plan(w, 1 + world_random(w, f->burst[f->step].delay_us));
}

/* If the frame has not come in time, the next burst begins. */
void service_faults_on_fault(world *w, const event *e) {
        service_faults *f = &w->gateways.faults;
        if (w->healed || e->tag != f->serial)
                return;
        if (f->awaits_frame || f->burst[f->step].fault == SERVICE_FAULT_NONE)
                choose_burst(w);
        else
                inflict(w, w->nodes[f->victim], f->burst[f->step++].fault);
        plan_step(w);
}
