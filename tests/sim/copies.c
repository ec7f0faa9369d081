#include "copies.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/clock.h"
#include "membership/old_copies.h"
#include "membership/twins.h"
#include "world.h"

enum {
        EVERY_US = 20000,
        /* Who is away for longer may have moved: then a copy can't be told from the node (decision
         * 0015). By the clock of production's functions. */
        AWAY_US = 9000000,
};

/* --- what production's functions call --------------------------------------- */

void node_restart(node_context *c) {
        (void) c;
        rq_assert(false); /* nobody is told anything */
}

rq_err peers_send_ping(peers *p, raft_id to, uint64_t number) {
        const sim_node *n = ((const shell *) (const void *) p)->n, *other = world_node_of(world_running(), to);
        world *w = world_running();
        const connection *c = &w->net.connections[n->number][other->number][NET_CONTROL];
        world_plan(w, 2 * w->tuning.latency_us + world_random(w, w->tuning.latency_more_us), (event) {
                .type = EVENT_PONG, .node = (uint8_t) n->number, .peer = (uint8_t) other->number, .tag = c->epoch,
                .number = number,
        });
        return RQ_OK;
}

/* The run at the other end of the connection answers, if it is still there. */
void copies_on_pong(world *w, const event *e) {
        sim_node *n = w->nodes[e->node], *other = w->nodes[e->peer];
        const connection *c = &w->net.connections[e->node][e->peer][NET_CONTROL];
        if (!n->up || e->tag != c->epoch || !c->up || c->peer != other->incarnation || !other->up ||
            w->net.cut[e->node][e->peer] || w->net.cut[e->peer][e->node])
                return;
        if (other->paused_until_us > w->now_us)
                world_plan(w, other->paused_until_us - w->now_us, *e);
        else
                twins_on_pong(n->shell->twins, other->id, e->number);
}

/* --- nodes ------------------------------------------------------------------- */

static void say_address(char *out, size_t size, unsigned number) {
        (void) snprintf(out, size, "node%u:1", number);
}

void copies_node_started(world *w, sim_node *n) {
        node_context *c = &n->shell->c;
        const raft *r = driver_raft(n->driver);
        const founding f = {
                .identity = c->identity, .hardstate.term = raft_term_of(r), .log.last_index = raft_trail_of(r)->last,
        };
        static char addresses[NET_NODES_MAX][16];
        if (!w->tuning.copies)
                return;
        say_address(addresses[n->number], sizeof addresses[n->number], n->number);
        c->o.config.raft_addr = addresses[n->number];
        n->shell->copies = calloc(1, old_copies_part.size);
        n->shell->twins = calloc(1, twins_part.size);
        rq_assert(n->shell->copies != NULL && n->shell->twins != NULL && twins_init(n->shell->twins, c) >= 0);
        rq_assert(old_copies_init(n->shell->copies, c, n->shell->twins) >= 0 && old_copies_load(n->shell->copies) >= 0);
        old_copies_count_start(n->shell->copies, &f);
        rq_assert(old_copies_own_start(n->shell->copies)->number > 0);
        w->copies.begun_us[n->number] = rq_clock_mono_us();
}

void copies_node_ended(sim_node *n) {
        free(n->shell->copies);
        free(n->shell->twins);
        n->shell->copies = NULL;
        n->shell->twins = NULL;
}

static peers_start judge(world *w, unsigned by, unsigned whom) {
        const sim_node *other = w->nodes[whom];
        peer_hello hello = { .disk_uuid = other->disk_uuid, .start = *old_copies_own_start(other->shell->copies) };
        peer_old_copy told;
        say_address(hello.raft_addr, sizeof hello.raft_addr, whom);
        const peers_start verdict = old_copies_on_start(w->nodes[by]->shell->copies, &hello, &told);
        if (verdict == PEERS_START_OLD_COPY)
                world_fail(w, "copies", "node %u tells node %u that it has an older copy of its folder", by, whom);
        if (verdict == PEERS_START_GOOD)
                w->copies.met[by][whom] = hello.start;
        return verdict;
}

bool copies_meet(world *w, unsigned from, unsigned to) {
        if (!w->tuning.copies)
                return true;
        if (judge(w, to, from) != PEERS_START_GOOD || judge(w, from, to) != PEERS_START_GOOD)
                return false;
        w->copies.since_us[from][to] = rq_clock_mono_us();
        return true;
}

void copies_parted(world *w, unsigned from, unsigned to) { w->copies.since_us[from][to] = rq_clock_mono_us(); }

/* --- copies ------------------------------------------------------------------ */

static void begin_again(world *w, folder_copy *copy) {
        starts_begin(&copy->starts, &w->nodes[copy->of]->disk_uuid, rq_rng_next(&w->rng) | 1);
}

/* Copies a disk, whether its node runs or not: one of each node, since only the last one that was refused is
 * remembered. */
static void copy_one(world *w) {
        const unsigned of = (unsigned) world_random(w, w->node_count);
        const sim_node *n = w->nodes[of];
        for (unsigned i = 0; i < w->copies.count; i++)
                if (w->copies.v[i].of == of)
                        return;
        folder_copy *copy = &w->copies.v[w->copies.count];
        *copy = (folder_copy) { .of = of, .term = n->durable_term, .index = n->durable };
        if (starts_file_load(disk_io(n->disk), 0, &copy->starts) < 0)
                return; /* its node wasn't started yet */
        w->copies.count++;
        begin_again(w, copy);
        world_trace(w, (trace_record) { .event = TRACE_FAULT, .node = (uint8_t) of, .peer = TRACE_NOBODY,
                .note = "its disk is copied" });
}

/* Whether this node may take the copy for its node, which has moved. */
static bool may_have_moved(const world *w, const folder_copy *copy, unsigned at) {
        const copies *c = &w->copies;
        const uint64_t since_us = c->since_us[at][copy->of], begun_us = c->begun_us[at];
        if (c->met[at][copy->of].number == 0)
                return true; /* they have never met */
        return !copy->refused[at] && !w->net.connections[at][copy->of][NET_CONTROL].up &&
               rq_clock_mono_us() - (since_us > begun_us ? since_us : begun_us) >= AWAY_US;
}

static void call(world *w, folder_copy *copy, unsigned at) {
        peer_hello hello = {
                .disk_uuid = w->nodes[copy->of]->disk_uuid, .raft_addr = "elsewhere:1",
                .start = { .number = copy->starts.own.number, .nonce = copy->starts.own.nonce,
                           .term = copy->term, .index = copy->index },
        };
        peer_old_copy told;
        for (size_t i = 0; i < PEER_START_EARLIER; i++)
                hello.start.earlier[i] = (uint32_t) copy->starts.earlier[i];
        if (at == copy->of || !w->nodes[at]->up || may_have_moved(w, copy, at))
                return;
        switch (old_copies_on_start(w->nodes[at]->shell->copies, &hello, &told)) {
        case PEERS_START_GOOD:
                world_fail(w, "copies", "node %u lets in a copy of node %u, which takes its place", at, copy->of);
                break;
        case PEERS_START_OLD_COPY:
                copy->refused[at] = true;
                if (!told.elsewhere || told.led)
                        world_fail(w, "copies", "node %u invites a copy of node %u to join in its place", at, copy->of);
                break;
        case PEERS_START_LATER:
                break;
        }
}

static void plan_copy(world *w) {
        world_plan(w, 1 + world_random(w, 2 * EVERY_US), (event) { .type = EVENT_COPY, .node = TRACE_NOBODY });
}

void copies_start(world *w) {
        if (w->tuning.copies)
                plan_copy(w);
}

void copies_on_copy(world *w) {
        copies *c = &w->copies;
        if (c->count < COPIES_MAX && world_chance(w, 50))
                copy_one(w);
        if (c->count > 0) {
                folder_copy *copy = &c->v[world_random(w, c->count)];
                if (world_chance(w, 50))
                        begin_again(w, copy);
                call(w, copy, (unsigned) world_random(w, w->node_count));
        }
        plan_copy(w);
}
