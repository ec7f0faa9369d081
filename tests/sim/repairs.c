#include "repairs.h"

#include "base/assert.h"
#include "ports/ports.h"

enum {
        TICK_HEARTBEATS = 4,
        STALEMATE_US    = 20000000, /* by the nodes' clocks, until the operator corrects the rows */
        WRONG_PER_MILLE = 300,      /* of the ticks */
        DAMAGE_PER_MILLE = 150,
        IMAGE_BYTES     = 16,       /* u64 corruption, u64 source. A request is empty */
};

static bool is_on(const world *w) { return w->o.mode == WORLD_REPAIR; }

uint64_t repairs_corruption(const world *w, const store_state *state) {
        return !is_on(w) || state->corruption == w->repairs.wrong ? state->corruption : 0;
}

static bool is_wrong(const world *w, const sim_node *n) { return repairs_corruption(w, &n->store.now) != 0; }

/* --- the store -------------------------------------------------------------- */

static void tell_state(world *w, sim_node *n, bool withdraws_marks) {
        store *s = &n->store;
        uint64_t tenant = TENANT;
        Rq__RepairedCopy copy = RQ__REPAIRED_COPY__INIT, *list = &copy;
        Rq__RepairState body = RQ__REPAIR_STATE__INIT;
        copy.database = TENANT;
        copy.source = s->tenant.source;
        copy.index = s->tenant.index;
        body.unwritable = &tenant;
        body.n_unwritable = s->tenant.is_stopped;
        body.copies = &list;
        body.n_copies = copy.source != 0;
        body.withdraws_marks = withdraws_marks;
        if (withdraws_marks)
                s->marks.count = s->digests.count = 0;
        if (s->up && s->asked)
                port_store_send(w, n, IPC_REPAIR_STATE, 0, &body.base, (rq_bytes) {0});
}

void repairs_after_fetch(world *w, sim_node *n) {
        if (is_on(w))
                tell_state(w, n, false);
}

void repairs_stop_tenant(world *w, sim_node *n, bool differs) {
        world_note(w, n, "its tenant is stopped for a repair");
        n->store.tenant.is_stopped = true;
        tell_state(w, n, differs);
}

void repairs_on_peers(world *w, sim_node *n, rq_bytes body) {
        Rq__RelayPeers *m = rq__relay_peers__unpack(NULL, body.size, body.data);
        store_tenant *t = &n->store.tenant;
        rq_assert(m != NULL && m->n_peers <= m->members && m->n_peers <= WORLD_NODES_MAX);
        for (t->peer_count = 0; t->peer_count < m->n_peers && is_on(w); t->peer_count++)
                t->peers[t->peer_count] = m->peers[t->peer_count]->id;
        rq__relay_peers__free_unpacked(m, NULL);
}

static void relay(world *w, sim_node *n, raft_id to, rq_bytes message) {
        Rq__Relay body = RQ__RELAY__INIT;
        body.peer = to;
        port_store_send(w, n, IPC_RELAY, 0, &body.base, message);
}

static bool can_serve(const store *s) {
        return !s->tenant.is_stopped && !s->reopening && s->now.applied > 0 && s->wanted <= s->now.applied;
}

static void install(world *w, sim_node *n, rq_bytes image) {
        store *s = &n->store;
        s->now.corruption = s->checkpoint.corruption = rq_get_u64(image.data);
        s->tenant.is_stopped = false;
        s->tenant.source = rq_get_u64(image.data + 8);
        s->tenant.index = ++w->repairs.repaired;
        w->repairs.wrong_copies += is_wrong(w, n);
        world_note(w, n, is_wrong(w, n) ? "its tenant is repaired, with wrong rows" : "its tenant is repaired");
        tell_state(w, n, true);
}

void repairs_on_relay(world *w, sim_node *n, rq_bytes body, rq_bytes payload) {
        Rq__Relay *m = rq__relay__unpack(NULL, body.size, body.data);
        const store *s = &n->store;
        uint8_t image[IMAGE_BYTES];
        rq_assert(m != NULL && (payload.size == 0 || payload.size == IMAGE_BYTES));
        rq_put_u64(image, s->now.corruption);
        rq_put_u64(image + 8, s->tenant.source ?: n->id);
        if (payload.size == 0 && can_serve(s))
                relay(w, n, m->peer, rq_bytes_of(image, sizeof image));
        else if (payload.size > 0 && s->tenant.is_stopped && !s->in.committing && !s->reopening)
                install(w, n, payload);
        rq__relay__free_unpacked(m, NULL);
}

static bool has_right_rows(const world *w, const sim_node *n) {
        return !n->witness && can_serve(&n->store) && !is_wrong(w, n);
}

void repairs_on_confirmed(world *w, sim_node *n, rq_bytes body) {
        Rq__RepairedCopy *m = rq__repaired_copy__unpack(NULL, body.size, body.data);
        store_tenant *t = &n->store.tenant;
        rq_assert(m != NULL && m->database == TENANT);
        const bool is_current = m->source == t->source && m->index == t->index;
        rq__repaired_copy__free_unpacked(m, NULL);
        if (!is_current)
                return;
        for (unsigned i = 0; i < w->founder_count && is_wrong(w, n) && !w->checks.has_sole_source; i++)
                if (has_right_rows(w, w->nodes[i]))
                        world_fail(w, "repair", "node %u: its copy is confirmed, although node %u has the right rows",
                                   n->number, i);
        w->repairs.confirmed++;
        t->source = 0;
        tell_state(w, n, false);
}

/* --- faults, and the operator ----------------------------------------------- */

static bool is_copy(const sim_node *n) {
        return n->store.tenant.source != 0 || (node_runs(n) && node_parts(n)->node->store.origin != ORIGIN_NONE);
}

bool repairs_are_finished(const world *w) {
        for (unsigned i = 0; i < w->node_count && is_on(w); i++)
                if (w->nodes[i]->store.tenant.is_stopped || w->nodes[i]->store.tenant.source != 0)
                        return false;
        return true;
}

/* One wrong copy at a time, which no comparison under way can have missed. */
static bool may_go_wrong(const world *w) {
        for (unsigned i = 0; i < w->node_count; i++)
                if (!node_runs(w->nodes[i]) || is_copy(w->nodes[i]) || is_wrong(w, w->nodes[i]))
                        return false;
        return repairs_are_finished(w) && faults_stores_are_whole(w) && !faults_snapshot_is_due(w);
}

static void make_wrong(world *w, sim_node *n) {
        world_note(w, n, "the rows of its tenant change");
        w->repairs.wrong = n->store.now.corruption = n->store.checkpoint.corruption = 1 + w->now_us;
}

/* Another voter keeps the right rows. */
static void damage(world *w, sim_node *n) {
        for (unsigned i = 0; i < w->founder_count; i++)
                if (w->nodes[i] != n && has_right_rows(w, w->nodes[i]) && can_serve(&n->store)) {
                        repairs_stop_tenant(w, n, false);
                        return;
                }
}

/* The cluster must repair a wrong database by itself, unless copies, losses or a witness leave no majority. */
static void resolve_stalemate(world *w) {
        bool has_wrong = false, has_right = false, lacks_majority = w->tuning.witness || w->checks.has_sole_source;
        for (unsigned i = 0; i < w->node_count; i++) {
                has_wrong |= is_wrong(w, w->nodes[i]);
                has_right |= has_right_rows(w, w->nodes[i]);
                lacks_majority |= is_copy(w->nodes[i]) || w->nodes[i]->store.tenant.is_stopped ||
                                  w->nodes[i]->store.wanted != 0;
        }
        if (!has_wrong || !(lacks_majority || !has_right || faults_snapshot_is_due(w)))
                w->repairs.stalemate_us = 0;
        else if (w->repairs.stalemate_us == 0)
                w->repairs.stalemate_us = w->now_us;
        if (w->repairs.stalemate_us == 0 || w->now_us - w->repairs.stalemate_us < STALEMATE_US / w->tuning.pace)
                return;
        for (unsigned i = 0; i < w->node_count; i++)
                if (is_wrong(w, w->nodes[i])) {
                        world_note(w, w->nodes[i], "the operator corrects its tenant");
                        tell_state(w, w->nodes[i], true);
                }
        w->repairs.wrong = 0;
}

void repairs_start(world *w) {
        if (is_on(w))
                world_plan(w, 1 + world_random(w, 2 * TICK_HEARTBEATS * w->tuning.heartbeat_us),
                           (event) { .type = EVENT_REPAIR, .node = TRACE_NOBODY });
}

void repairs_on_tick(world *w) {
        sim_node *victim = w->nodes[world_random(w, w->node_count)];
        for (unsigned i = 0; i < w->node_count; i++) {
                const store_tenant *t = &w->nodes[i]->store.tenant;
                if (w->nodes[i]->store.up && t->is_stopped && t->peer_count > 0)
                        relay(w, w->nodes[i], t->peers[world_random(w, t->peer_count)], (rq_bytes) {0});
        }
        resolve_stalemate(w);
        if (!w->healed && !victim->witness && can_serve(&victim->store)) {
                if (may_go_wrong(w) && world_chance(w, WRONG_PER_MILLE))
                        make_wrong(w, victim);
                /* Often just after the rows of another node went wrong, before anybody knows. */
                victim = w->nodes[world_random(w, w->node_count)];
                if (!victim->witness && world_chance(w, w->repairs.wrong == 1 + w->now_us ? 700 : DAMAGE_PER_MILLE))
                        damage(w, victim);
        }
        repairs_start(w);
}
