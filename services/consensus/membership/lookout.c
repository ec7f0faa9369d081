#include "membership/lookout.h"

#include "base/clock.h"
#include "membership/old_copies.h"

enum {
        START_HEARTBEATS = 2,       /* a leader has spoken by then, and no election has begun */
        STRANDED_US      = 5000000,
        LOOK_US          = 1000000, /* from one look of a replica to its next, unless its link is metered */
};

struct lookout {
        node_context *node;

        uint64_t next_us;  /* 0: it has not begun */
        uint64_t heard_us; /* when a replica last reached a voter */
        bool has_started;  /* the look at the start is over */
        bool is_stranded;
        uint32_t turn;     /* the place in the membership at which the next look begins */
};

bool lookout_is_stranded(const struct lookout *l) { return l->is_stranded; }

static bool look_at(node_context *node, const member *m) {
        const raft_id id = membership_raft_id(&m->disk_uuid);
        const char *problem;
        peers_view view;
        return peers_view_of(node->peers, id, &view) && !view.is_called && !view.up &&
               peers_look_at_member(node->peers, id, &problem) == PEERS_SIGHT_PENDING;
}

static bool reaches_a_voter(const node_context *node, const membership *m) {
        for (uint32_t i = 0; i < m->count; i++)
                if (!m->members[i].stays && peers_is_up(node->peers, membership_raft_id(&m->members[i].disk_uuid)))
                        return true;
        return node_leader(node) != 0;
}

static void look_as_replica(struct lookout *l, const membership *m, uint64_t now_us) {
        if (reaches_a_voter(l->node, m))
                l->heard_us = now_us;
        l->is_stranded = now_us - l->heard_us >= STRANDED_US;
        for (uint32_t i = 0; l->is_stranded && i < m->count; i++)
                if (look_at(l->node, &m->members[l->turn++ % m->count]))
                        return;
}

static const membership *members_to_watch(const struct lookout *l) {
        const membership *m = node_is_active_member(l->node) ? node_members(l->node) : NULL;
        return m != NULL && (!l->has_started || node_is_replica(l->node)) ? m : NULL;
}

static void step(void *arg) {
        struct lookout *l = arg;
        const consensus_config *config = &l->node->o.config;
        const uint64_t now_us = rq_clock_mono_us();
        const membership *m = now_us >= l->next_us ? members_to_watch(l) : NULL;
        if (m == NULL)
                return;
        if (l->next_us == 0) {
                l->heard_us = now_us;
                l->next_us = now_us + (membership_voter_count(m) > 1 ? START_HEARTBEATS * config->heartbeat_us : 1);
                return;
        }
        l->next_us = now_us + (config->contact_interval_us > LOOK_US ? config->contact_interval_us : LOOK_US);
        l->has_started = true;
        if (node_is_replica(l->node))
                look_as_replica(l, m, now_us);
        else if (!old_copies_are_led(l->node))
                for (uint32_t i = 0; i < m->count; i++)
                        (void) look_at(l->node, &m->members[i]);
}

static uint64_t next_deadline_us(const void *arg) {
        const struct lookout *l = arg;
        return members_to_watch(l) != NULL ? l->next_us : UINT64_MAX;
}

rq_err lookout_init(struct lookout *l, node_context *node) {
        l->node = node;
        return RQ_OK;
}

const part lookout_part = { .size = sizeof(struct lookout), .step = step, .deadline_us = next_deadline_us };
