#include "membership/former_address.h"

#include <stdio.h>

#include "base/address.h"
#include "base/clock.h"
#include "log/log.h"

enum { RETURN_US = 10000000 /* a service that is restarted is back by then */ };

struct former_address {
        node_context *node;
        struct old_copies *old_copies;

        bool looks;        /* who answers there may still change what this node does */
        bool all_moved;    /* -join names no address of the log */
        uint64_t until_us; /* so long nobody else is called, unless somebody answers; 0: it is over */
};

static bool lists(const membership *m, const char *address) {
        for (uint32_t i = 0; i < m->count; i++)
                if (strcmp(m->members[i].raft_addr, address) == 0)
                        return true;
        return false;
}

/* Whether -join names other nodes, and all of them where the log has none. */
static bool have_all_moved(const node_context *node, const membership *m) {
        char address[RQ_ADDRESS_BYTES_MAX];
        bool names_others = false;
        for (size_t at = 0; rq_address_next(node->o.config.join, &at, address);) {
                if (address[0] == '\0' || strcmp(address, node->o.config.raft_addr) == 0)
                        continue;
                if (lists(m, address))
                        return false;
                names_others = true;
        }
        return names_others;
}

static void stop_looking(struct former_address *f) {
        f->looks = f->all_moved = false;
        f->until_us = 0;
}

static void end(struct former_address *f) {
        peers_set_calls(f->node->peers, PEERS_CALLS_ALL);
        (void) peers_look_at(f->node->peers, NULL);
        stop_looking(f);
}

void former_address_begin(struct former_address *f) {
        const membership *m = node_members(f->node);
        const member *self = node_find_member(f->node, f->node->raft_id);
        end(f);
        if (old_copies_is_elsewhere(f->old_copies)) {
                old_copies_say_elsewhere(f->node, "");
                peers_set_calls(f->node->peers, PEERS_CALLS_NOBODY);
                return;
        }
        if (m == NULL || self == NULL || m->count < 2 || strcmp(self->raft_addr, f->node->o.config.raft_addr) == 0 ||
            peers_look_at(f->node->peers, self->raft_addr) < 0)
                return;
        f->looks = true;
        f->all_moved = membership_voter_count(m) > 1 && have_all_moved(f->node, m);
        f->until_us = f->all_moved ? 0 : rq_clock_mono_us() + RETURN_US;
        peers_set_calls(f->node->peers, f->all_moved ? PEERS_CALLS_SEEDS : PEERS_CALLS_NOBODY);
        rq_log_notice("Node \"%s\" has moved from %s to %s: %s", f->node->identity.node_id, self->raft_addr,
                      f->node->o.config.raft_addr,
                      f->all_moved ? "it finds the others by -join alone, which names no address that its log has"
                                   : "it looks for 10 s whether the node is still there, and this one a copy");
}

static void step(void *arg) {
        struct former_address *f = arg;
        if (!f->looks || node_is_unformed(f->node))
                return;
        if (old_copies_are_led(f->node)) {
                end(f);
        } else if (f->until_us != 0 && (peers_has_looked(f->node->peers) || rq_clock_mono_us() >= f->until_us)) {
                f->until_us = 0;
                peers_set_calls(f->node->peers, PEERS_CALLS_ALL);
        }
}

static uint64_t next_deadline_us(const void *arg) {
        const struct former_address *f = arg;
        return f->until_us != 0 ? f->until_us : UINT64_MAX;
}

void former_address_on_twin(struct former_address *f, const peer_hello *twin) {
        char who[MEMBERSHIP_ADDRESS_MAX + 32];
        /* Else this node is where its log has it, or in a cluster that works: the other one is the copy. */
        if (!f->looks || old_copies_are_led(f->node))
                return;
        stop_looking(f);
        peers_set_calls(f->node->peers, PEERS_CALLS_NOBODY);
        (void) snprintf(who, sizeof who, "that node at %s", twin->raft_addr);
        old_copies_on_elsewhere(f->old_copies, &(start_mark) { twin->start.number, twin->start.nonce }, who);
}

rq_err former_address_init(struct former_address *f, node_context *node, struct old_copies *old_copies) {
        f->node = node;
        f->old_copies = old_copies;
        return RQ_OK;
}

const part former_address_part = {
        .size = sizeof(struct former_address), .step = step, .deadline_us = next_deadline_us,
};
