#include "gateway/mode.h"

#include "base/assert.h"
#include "gateway/jobs.h"
#include "ports/ports.h"

static uint64_t either(world *w, uint64_t first, uint64_t second) { return world_chance(w, 500) ? first : second; }

/* The gateway's times are fixed. Multiplied by the pace, a round trip and a sync must stay well below them. */
static void tune_world(world *w) {
        world_tuning *t = &w->tuning;
        t->pace = either(w, 10, 20);
        t->heartbeat_us = 10000;
        t->election_us = t->heartbeat_us * (5 + world_random(w, 6));
        t->lease_us = t->lease_us > 0 ? t->election_us * 3 / 4 : 0;
        t->disk_stall_us = 6 * t->election_us;
        t->latency_us = t->latency_more_us = either(w, 30, 200);
        t->disk_us = t->disk_more_us = either(w, 20, 400);
        t->think_us = either(w, 2000, 10000);
        t->clients = 2 + (unsigned) world_random(w, 8);
        t->link_bytes = 1048576;
        t->obstacles = t->long_writes = t->compares = t->differing = false;
        t->snapshots = t->compaction;
        t->log_kept_bytes = either(w, 1, 16384);
        t->segment_bytes = t->snapshots ? 16384 : t->segment_bytes;
        t->image_chunks = either(w, 1, 8);
        t->chunk_us = either(w, 20, 500);
        t->checkpoints = (unsigned) either(w, 100, 700);
}

void gateways_tune(world *w) {
        gateway_mode *g = &w->gateways;
        uint32_t *weights = w->faults.weights;
        tune_world(w);
        weights[FAULT_ROT] = weights[FAULT_WIPE] = weights[FAULT_COMPARE] = weights[FAULT_GATEWAY_GONE] = 0;
        w->faults.every_us *= either(w, 2, 8);
        g->is_orderly = world_chance(w, 300);
        g->job_weights[JOB_WRITE] = (uint32_t) either(w, 10, 40);
        g->job_weights[JOB_QUEUED] = (uint32_t) either(w, 0, either(w, 20, 100));
        g->job_weights[JOB_LOAD] = (uint32_t) either(w, 0, either(w, 5, 30));
        g->job_weights[JOB_READ] = 15;
        g->job_weights[JOB_TRANSACTION] = g->is_orderly ? 80 : (uint32_t) either(w, either(w, 0, 10), 60);
        g->has_large_loads = world_chance(w, 200);
        g->padding_bytes = w->tuning.snapshots ? PADDING_BYTES_MAX : 0;
        g->apply_us = either(w, 0, 1500);
        g->has_priority = world_chance(w, 250);
        g->keys = (unsigned) either(w, either(w, 0, 1000), 400);
        g->misbehavior = (unsigned) either(w, 0, either(w, 5, 40));
        g->late_frames = (unsigned) either(w, 0, 50);
        g->queue_capacity = (uint32_t) either(w, 2, 1024);
}

void gateways_start(world *w) {
        enum { UPLINK_US = 1500 };
        for (unsigned i = 0; i < w->node_count; i++) {
                uplink *link = &w->nodes[i]->uplink;
                if (link->one_way_us != 0)
                        *link = (uplink) { .one_way_us = 1 + link->one_way_us % UPLINK_US, .bytes_per_s = 50000000,
                                           .has_nat = link->has_nat };
                process_start_later(w, w->nodes[i], world_random(w, 20000));
        }
        jobs_start_clients(w);
        service_faults_start(w);
}

void gateways_done(world *w) {
        calls_done(&w->gateways.calls);
        database_done(&w->gateways.database);
}

/* --- events ------------------------------------------------------------------ */

static uint64_t paused_until_us(world *w, const event *e) {
        if (e->node == TRACE_NOBODY || e->type == EVENT_RESPONSE)
                return 0;
        const sim_node *n = w->nodes[e->node];
        if (e->type == EVENT_STORE_EXIT)
                return n->requests.paused_until_us;
        if (e->type != EVENT_CHANNEL || e->peer == SIDE_GATEWAY)
                return n->process.paused_until_us;
        return e->class_ == CHANNEL_STORE ? n->requests.paused_until_us : n->paused_until_us;
}

static void handle_in_process(world *w, const event *e, sim_node *n) {
        if (e->tag != n->process.incarnation)
                return;
        if (e->type == EVENT_GATEWAY_START)
                process_start(w, n);
        else if (e->type == EVENT_GATEWAY_TASKS)
                port_loop_on_tasks(w, n->process.loop);
        else
                port_loop_on_timer(w, n->process.loop, e->number);
}

static void read_channel(world *w, channel_end *end) {
        const bool is_store = end->kind == CHANNEL_STORE && end->side == SIDE_SERVICE;
        channel_read(w, end, is_store ? store_requests_take : port_link_take);
}

bool gateways_handle(world *w, const event *e) {
        const uint64_t until_us = paused_until_us(w, e);
        if (until_us > w->now_us) {
                world_plan(w, until_us - w->now_us, *e);
                return false;
        }
        switch (e->type) {
        case EVENT_GATEWAY_START:
        case EVENT_GATEWAY_TASKS:
        case EVENT_GATEWAY_TIMER: handle_in_process(w, e, w->nodes[e->node]); break;
        case EVENT_CHANNEL: read_channel(w, channel_end_of(w, e)); break;
        case EVENT_SOCKET: socket_on_event(w, &calls_find(w, e->number)->socket); break;
        case EVENT_RESPONSE: jobs_on_response(w, calls_find(w, e->number)); break;
        case EVENT_JOB: jobs_on_client(w, e); break;
        case EVENT_CONTINUE: jobs_on_continue(w, calls_find(w, e->number)); break;
        case EVENT_IMPATIENCE: jobs_on_impatience(w, calls_find(w, e->number)); break;
        case EVENT_CALL_OVERDUE: jobs_on_overdue(w, calls_find(w, e->number)); break;
        case EVENT_SERVICE_FAULT: service_faults_on_fault(w, e); break;
        case EVENT_RETURN: service_faults_on_return(w, e); break;
        case EVENT_STORE_EXIT: service_faults_on_store_exit(w, e); break;
        default: rq_assert(false);
        }
        return true;
}
