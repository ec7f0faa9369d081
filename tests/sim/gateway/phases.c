/* After the faults are healed, the gateways must recover, and then work as if there had been none. */
#include "gateway/jobs.h"
#include "world.h"

enum {
        CALM_JOBS   = 40,
        LAG_ENTRIES = 4,
        /* By the nodes' clocks. A lock whose holder has left lasts for its timeout, at each node from its own start. */
        STUCK_US    = 2 * LOCK_TIMEOUT_US,
        REST_US     = 6 * 1000 * 1000, /* a gateway uses a local lock for 5 s after a fault */
        KEPT_US     = 500 * 1000,      /* a node may keep the lock for 100 ms between its transactions */
};

static bool is_probed(const world *w, const sim_node *n) { return !n->witness && checks_is_member(w, n->id); }

static embedded_view sum_of_views(const world *w) {
        embedded_view sum = {0};
        for (unsigned i = 0; i < w->node_count; i++) {
                const gateway_process *p = &w->nodes[i]->process;
                if (!is_probed(w, w->nodes[i]))
                        continue;
                if (p->service == NULL)
                        continue;
                const embedded_view view = embedded_look(p->service);
                sum.uses_lock |= view.uses_lock;
                sum.lock_timeouts += view.lock_timeouts;
                sum.requests += view.requests;
        }
        return sum;
}

/* A pause can outlast the healing, and so can the catching up after it. */
static bool is_disturbed(const world *w, const sim_node *n) {
        const gateway_process *p = &n->process;
        if (n->paused_until_us > w->now_us || node_holds(w, n) + LAG_ENTRIES < checks_commit(w))
                return true;
        return !n->witness && (p->service == NULL || p->stopping || p->paused_until_us > w->now_us ||
                               n->requests.paused_until_us > w->now_us ||
                               n->store.now.applied + LAG_ENTRIES < checks_commit(w));
}

/* True: nothing has happened for rest_us, and the gateways are idle. The lock must be free within stuck_us. */
static bool has_rested(world *w, uint64_t stuck_us, uint64_t rest_us) {
        gateway_mode *g = &w->gateways;
        const embedded_view all = sum_of_views(w);
        bool is_busy = g->active > 0;
        for (unsigned i = 0; i < w->node_count; i++)
                is_busy |= checks_is_member(w, w->nodes[i]->id) && is_disturbed(w, w->nodes[i]);
        if (is_busy || g->idle_since_us == 0)
                g->idle_since_us = w->now_us;
        const uint64_t idle_us = (w->now_us - g->idle_since_us) * w->tuning.pace;
        if (all.uses_lock && idle_us > stuck_us)
                world_fail(w, "lock", "it is still in use %lu ms after the last request",
                           (unsigned long) (idle_us / 1000));
        return !is_busy && !all.uses_lock && all.requests == 0 && idle_us >= rest_us;
}

/* One probe at a time. True: each node has served all of them. */
static bool probe(world *w) {
        static const job_kind kinds[] = { JOB_WRITE, JOB_TRANSACTION, JOB_READ };
        enum { KINDS = sizeof kinds / sizeof *kinds };
        gateway_mode *g = &w->gateways;
        if (g->active > 0)
                return false;
        g->probes_done += g->probe != NULL && g->probe->has_succeeded;
        g->probe = NULL;
        while (g->probes_done < KINDS * w->node_count && !is_probed(w, w->nodes[g->probes_done / KINDS]))
                g->probes_done++;
        if (g->probes_done == KINDS * w->node_count)
                return true;
        g->probe = jobs_probe(w, kinds[g->probes_done % KINDS], g->probes_done / KINDS);
        return false;
}

bool gateways_are_calm(const world *w) {
        return w->gateways.phase >= PHASE_ALONE && w->checks.leader_changes == w->gateways.calm_leaders;
}

static bool is_over(world *w) {
        switch (w->gateways.phase) {
        case PHASE_FAULTS:
        case PHASE_CALM: return w->gateways.active == 0;
        case PHASE_PROBING:
        case PHASE_ALONE: return probe(w);
        case PHASE_FREEING: return has_rested(w, STUCK_US, 0);
        case PHASE_RESTING: return has_rested(w, STUCK_US, REST_US);
        case PHASE_ENDING: return has_rested(w, gateways_are_calm(w) ? KEPT_US : STUCK_US, 0);
        case PHASE_DONE: break;
        }
        return false;
}

static void begin(world *w, gateway_phase phase) {
        gateway_mode *g = &w->gateways;
        g->phase = phase;
        g->idle_since_us = g->probes_done = 0;
        world_trace(w, (trace_record) { .event = TRACE_PHASE, .node = TRACE_NOBODY, .peer = TRACE_NOBODY,
                                        .count = phase });
        if (phase == PHASE_ALONE) {
                g->calm_leaders = w->checks.leader_changes;
                g->calm_timeouts = sum_of_views(w).lock_timeouts;
        } else if (phase == PHASE_CALM) {
                g->jobs_max = g->jobs + CALM_JOBS;
                jobs_start_clients(w);
        } else if (phase == PHASE_DONE) {
                check_calls_at_end(w);
                if (gateways_are_calm(w) && sum_of_views(w).lock_timeouts != g->calm_timeouts)
                        world_fail(w, "lock", "a transaction has lost it, or its place, although nothing went wrong");
        }
}

bool gateways_advance(world *w) {
        while (!w->failed && is_over(w))
                begin(w, w->gateways.phase + 1);
        return w->gateways.phase == PHASE_DONE;
}
