#include "gateway/process.h"

#include "base/assert.h"
#include "ports/ports.h"

static sim_node *current;

sim_node *process_current(void) { return current; }

void process_start_later(world *w, sim_node *n, uint64_t after_us) {
        world_plan(w, after_us, (event) { .type = EVENT_GATEWAY_START, .node = (uint8_t) n->number,
                                          .tag = n->process.incarnation });
}

void process_start(world *w, sim_node *n) {
        gateway_process *p = &n->process;
        if (p->service != NULL || n->witness)
                return;
        *p = (gateway_process) { .incarnation = p->incarnation + 1, .effects_left = UINT32_MAX,
                                 .loop = port_loop_new(n, LOOP_OF_GATEWAY) };
        world_note(w, n, "gateway starts");
        process_enter(n);
        p->service = embedded_new(&(embedded_options) {
                .loop = p->loop, .incarnation = rq_uuid_random(), .node_id = n->name,
                .election_us = w->tuning.election_us * w->tuning.pace, .lock_timeout_us = LOCK_TIMEOUT_US,
                .queue_capacity = w->gateways.queue_capacity,
        });
        process_leave(w, n);
}

static void end(sim_node *n) {
        gateway_process *p = &n->process;
        process_enter(n);
        p->service = embedded_free(p->service);
        p->loop = port_loop_free(p->loop);
        current = NULL;
        *p = (gateway_process) { .incarnation = p->incarnation + 1 };
}

void process_kill(world *w, sim_node *n) {
        if (n->process.service == NULL)
                return;
        world_note(w, n, "gateway dies");
        n->process.dying = true;
        end(n);
}

static void on_stopped(void *arg) {
        gateway_process *p = arg;
        p->exits = true;
}

void process_stop(world *w, sim_node *n) {
        gateway_process *p = &n->process;
        if (p->service == NULL || p->stopping || p->paused_until_us > w->now_us)
                return;
        p->stopping = true;
        process_enter(n);
        embedded_stop(p->service, on_stopped, p);
        process_leave(w, n);
}

void process_enter(sim_node *n) {
        rq_assert(current == NULL && node_current() == NULL);
        current = n;
}

bool process_effect(sim_node *n) {
        gateway_process *p = &n->process;
        p->dying |= p->effects_left == 0;
        if (!p->dying && p->effects_left != UINT32_MAX)
                p->effects_left--;
        return !p->dying;
}

void process_leave(world *w, sim_node *n) {
        gateway_process *p = &n->process;
        rq_assert(current == n);
        current = NULL;
        if (!p->dying && !p->exits) {
                port_loop_plan(w, p->loop);
                return;
        }
        world_note(w, n, p->dying ? "gateway dies between two effects" : "gateway has stopped");
        end(n);
        process_start_later(w, n, faults_downtime_us(w));
}

void process_describe(const sim_node *n, FILE *out) {
        if (n->process.service == NULL) {
                (void) fprintf(out, "gateway %u: down\n", n->number);
                return;
        }
        const embedded_view view = embedded_look(n->process.service);
        (void) fprintf(out, "gateway %u: %u requests, lock in state %u%s\n", n->number, view.requests, view.lock_state,
                       view.uses_lock ? ", in use" : "");
}
