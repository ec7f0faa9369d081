#include "copies.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/clock.h"
#include "membership/starts.h"
#include "world.h"

enum {
        EVERY_US = 20000,
        RESTART_US = 1200000, /* between the starts of a crash loop, by the nodes' clocks */
        /* Who is away for longer may have moved: then a copy can't be told from the node
         * (docs/internals/membership.md#copies). By the clock of production's functions. */
        AWAY_US = 9000000,
};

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
        *copy = (folder_copy) { .of = of, .term = n->durable_term, .index = n->durable,
                                .restart_us = world_chance(w, 400) ? 0 : UINT64_MAX };
        if (starts_file_load(disk_io(n->disk), DISK_DIRECTORY_FD, &copy->starts) < 0)
                return; /* its node wasn't started yet */
        w->copies.count++;
        begin_again(w, copy);
        world_trace(w, (trace_record) { .event = TRACE_FAULT, .node = (uint8_t) of, .peer = TRACE_NOBODY,
                .note = "its disk is copied" });
}

/* Whether this node may take the copy for its node, which has moved. */
static bool may_have_moved(const world *w, const folder_copy *copy, const sim_node *at) {
        const sim_node *original = w->nodes[copy->of];
        const peers *p = node_parts(at)->node->peers;
        starts_file known;
        peers_view view;
        if (starts_file_load(disk_io(at->disk), DISK_DIRECTORY_FD, &known) < 0 ||
            starts_find(&known, &original->disk_uuid) == NULL)
                return true; /* they have never met */
        rq_assert(peers_view_of(p, original->id, &view));
        const uint64_t away_us = node_now_us(w, at) - view.since_us,
                       running_us = (w->now_us - at->up_since_us) * w->tuning.pace;
        return !copy->refused[at->number] && !peers_is_up(p, original->id) && away_us >= AWAY_US &&
               running_us >= AWAY_US;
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
        sim_node *n = w->nodes[at];
        /* HELLO lists only the last few starts: a node that has missed more cannot recognise the copy. */
        const bool is_lost = copy->refused[at] && hello.start.number - copy->heard[at] > PEER_START_EARLIER;
        if (at == copy->of || !node_runs(n) || is_lost || may_have_moved(w, copy, n))
                return;
        node_enter(w, n);
        const peers_start verdict = old_copies_on_start(node_parts(n)->old_copies, &hello, &told);
        const bool survives = !n->dying && !disk_is_dead(n->disk);
        node_leave(w, n);
        /* The starts of the node and of its copy are recorded at a limited rate, which they share. */
        const bool is_crowded = (w->now_us - w->nodes[copy->of]->up_since_us) * w->tuning.pace < AWAY_US;
        if (survives && (verdict == PEERS_START_OLD_COPY || !is_crowded))
                copy->heard[at] = hello.start.number;
        switch (survives ? verdict : PEERS_START_LATER) {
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
                if (w->now_us >= copy->restart_us) {
                        copy->restart_us = w->now_us + RESTART_US / w->tuning.pace;
                        begin_again(w, copy);
                        for (unsigned at = 0; at < w->node_count; at++)
                                call(w, copy, at);
                } else if (copy->restart_us == UINT64_MAX && world_chance(w, 50)) {
                        begin_again(w, copy);
                }
                call(w, copy, (unsigned) world_random(w, w->node_count));
        }
        plan_copy(w);
}
