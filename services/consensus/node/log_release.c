#include "node/log_release.h"

#include "base/clock.h"
#include "node/consensus.h"

enum {
        TELL_US    = 2 * 1000 * 1000,
        WITNESS_US = 250 * 1000,
};

static raft_index index_of_all(const consensus *c, const membership *m) {
        raft_index all = UINT64_MAX;
        for (uint32_t i = 0; i < m->count; i++) {
                raft_progress_view p;
                if (!m->members[i].witness &&
                    raft_progress_of(driver_raft(c->driver), membership_raft_id(&m->members[i].disk_uuid), &p) &&
                    p.match < all)
                        all = p.match;
        }
        return all;
}

raft_index log_release_of_full_voters(const consensus *c) {
        const membership *m = driver_membership(c->driver, NULL);
        raft_index all = raft_appliable_of(driver_raft(c->driver));
        for (uint32_t i = 0; i < m->count; i++) {
                const member *one = &m->members[i];
                raft_progress_view p;
                if ((one->voter || one->outgoing) && !one->witness &&
                    raft_progress_of(driver_raft(c->driver), membership_raft_id(&one->disk_uuid), &p) && p.match < all)
                        all = p.match;
        }
        return all;
}

raft_index log_release_index(const consensus *c) {
        const membership *m = driver_membership(c->driver, NULL);
        const bool leads = m != NULL && raft_role_of(driver_raft(c->driver)) == RAFT_LEADER;
        return leads ? index_of_all(c, m) : c->release->heard;
}

void log_release_on_released(void *arg, const peer_released *released) {
        consensus *c = arg;
        if (released->index > c->release->heard)
                c->release->heard = released->index;
}

/* More often than the others, since its log is small. again: also if nothing is new, as it may have started anew. */
static void tell_witness(consensus *c, const membership *m, uint64_t now_us, bool again) {
        log_release *l = c->release;
        if (now_us < l->witness_us && !again)
                return;
        l->witness_us = now_us + WITNESS_US;
        peer_released said = { .from = c->raft_id, .index = log_release_of_full_voters(c) };
        if (said.index == 0 || (said.index == l->witness_told && !again))
                return;
        l->witness_told = said.index;
        for (uint32_t i = 0; i < m->count; i++) {
                said.to = membership_raft_id(&m->members[i].disk_uuid);
                if (m->members[i].witness)
                        (void) peers_send_released(c->peers, &said);
        }
}

void log_release_turn(consensus *c) {
        log_release *l = c->release;
        const uint64_t now_us = rq_clock_mono_us();
        const membership *m = c->unformed || c->stopping ? NULL : driver_membership(c->driver, NULL);
        if (m == NULL || m->count < 2 || raft_role_of(driver_raft(c->driver)) != RAFT_LEADER || c->o.config.witness)
                return;
        tell_witness(c, m, now_us, now_us >= l->next_us);
        if (now_us < l->next_us)
                return;
        l->next_us = now_us + TELL_US;
        peer_released said = { .from = c->raft_id, .index = index_of_all(c, m) };
        if (said.index == 0 || said.index == UINT64_MAX)
                return;
        for (uint32_t i = 0; i < m->count; i++) {
                peers_view view;
                said.to = membership_raft_id(&m->members[i].disk_uuid);
                if (said.to != c->raft_id && !m->members[i].witness && peers_view_of(c->peers, said.to, &view) &&
                    view.up && view.protocol_minor >= PEER_MINOR_RELEASED)
                        (void) peers_send_released(c->peers, &said);
        }
}
