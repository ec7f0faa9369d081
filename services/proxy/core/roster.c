#include "core/roster.h"

const char *node_state_name(node_state state) {
        static const char *const names[] = {
                [NODE_UNVERIFIED] = "unverified", [NODE_HEALTHY] = "healthy", [NODE_DRAINING] = "draining",
                [NODE_UNREADY] = "unready", [NODE_SILENT] = "silent", [NODE_DOWN] = "down",
                [NODE_REJECTED] = "rejected", [NODE_STANDBY] = "standby",
        };
        return names[state];
}

static bool has_failed(node_state state) { return state != NODE_HEALTHY && state != NODE_DRAINING; }
bool node_state_is_usable(node_state state) { return !has_failed(state) || state == NODE_UNREADY; }

int roster_add(roster *r) {
        for (unsigned slot = 0; slot < ROSTER_SLOTS; slot++) {
                if (r->nodes[slot].id != NODE_ANY)
                        continue;
                r->nodes[slot] = (roster_node) { .id = ++r->last_id };
                if (slot >= r->slot_count)
                        r->slot_count = slot + 1;
                return (int) slot;
        }
        return -1;
}

void roster_remove(roster *r, int slot) { r->nodes[slot] = (roster_node) {0}; }

int roster_slot(const roster *r, node_id id) {
        for (unsigned slot = 0; slot < r->slot_count && id != NODE_ANY; slot++)
                if (r->nodes[slot].id == id)
                        return (int) slot;
        return -1;
}

void roster_report(roster *r, int slot, node_state state, bool leads, uint64_t probed_us, uint64_t now_us) {
        roster_node *n = &r->nodes[slot];
        if (has_failed(state) != has_failed(n->state) || n->probed_us == 0) {
                n->since_us = probed_us;
                n->superseded_us = 0;
        }
        n->state = state;
        n->leads = leads;
        n->probed_us = probed_us;
        for (unsigned i = 0; i < r->slot_count && state == NODE_HEALTHY; i++) {
                roster_node *other = &r->nodes[i];
                if (has_failed(other->state) && other->superseded_us == 0 && other->since_us <= probed_us)
                        other->superseded_us = now_us;
        }
}

bool roster_is_superseded(const roster *r, int slot) {
        return r->nodes[slot].superseded_us != 0 && roster_healthy_count(r) > 0;
}

bool roster_is_lost(const roster *r, int slot) {
        const roster_node *n = &r->nodes[slot];
        if (n->state == NODE_REJECTED)
                return true;
        if (n->state == NODE_SILENT && n->is_in_grace)
                return false;
        return roster_is_superseded(r, slot) && (n->state != NODE_UNREADY || n->probed_us > n->superseded_us);
}

slot_set roster_all(const roster *r) {
        slot_set set = 0;
        for (unsigned slot = 0; slot < r->slot_count; slot++)
                set |= (slot_set) (r->nodes[slot].id != NODE_ANY) << slot;
        return set;
}

slot_set roster_candidates(const roster *r) {
        slot_set set = roster_all(r);
        for (unsigned slot = 0; slot < r->slot_count; slot++)
                if (r->nodes[slot].state == NODE_REJECTED || r->nodes[slot].state == NODE_STANDBY)
                        set &= ~(UINT64_C(1) << slot);
        return set;
}

slot_set roster_usable(const roster *r) {
        slot_set set = 0;
        const bool any_healthy = roster_healthy_count(r) > 0;
        for (unsigned slot = 0; slot < r->slot_count; slot++)
                if (any_healthy ? r->nodes[slot].state == NODE_HEALTHY : node_state_is_usable(r->nodes[slot].state))
                        set |= UINT64_C(1) << slot;
        return set;
}

unsigned roster_healthy_count(const roster *r) {
        unsigned count = 0;
        for (unsigned slot = 0; slot < r->slot_count; slot++)
                count += r->nodes[slot].state == NODE_HEALTHY;
        return count;
}

int roster_choose_near(const roster *r, slot_set excluded) {
        for (unsigned slot = 0; slot < r->slot_count; slot++)
                if (r->nodes[slot].is_near && r->nodes[slot].serves_reads && (excluded >> slot & 1) == 0)
                        return (int) slot;
        return ROSTER_WAIT;
}

static int choose_any(roster *r, slot_set excluded) {
        const slot_set candidates = roster_usable(r) & ~excluded;
        int best = ROSTER_WAIT, best_rank = -1;
        for (unsigned slot = 0; slot < r->slot_count; slot++) {
                const int rank = 2 * r->nodes[slot].leads + (r->nodes[slot].id == r->current);
                if ((candidates >> slot & 1) != 0 && rank > best_rank) {
                        best = (int) slot;
                        best_rank = rank;
                }
        }
        if (best >= 0 && excluded == 0)
                r->current = r->nodes[best].id;
        return best;
}

int roster_choose(roster *r, node_id preferred, bool pinned, slot_set excluded) {
        if (preferred == NODE_ANY)
                return choose_any(r, excluded);
        const int slot = roster_slot(r, preferred);
        if (slot < 0 || r->nodes[slot].state == NODE_DOWN || roster_is_lost(r, slot))
                return pinned ? ROSTER_LOST : choose_any(r, excluded);
        if ((excluded >> slot & 1) != 0)
                return pinned ? ROSTER_WAIT : choose_any(r, excluded);
        return node_state_is_usable(r->nodes[slot].state) ? slot : ROSTER_WAIT;
}
