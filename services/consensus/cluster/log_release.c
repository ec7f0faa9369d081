#include "cluster/log_release.h"

#include "base/clock.h"

enum {
        TELL_US    = 2 * 1000 * 1000,
        WITNESS_US = 250 * 1000,
};

static raft_index index_of_all(const node_context *node, const membership *m) {
        raft_index all = UINT64_MAX;
        for (uint32_t i = 0; i < m->count; i++) {
                raft_progress_view p;
                if (!m->members[i].witness &&
                    raft_progress_of(node_raft(node), membership_raft_id(&m->members[i].disk_uuid), &p) &&
                    p.match < all)
                        all = p.match;
        }
        return all;
}

raft_index log_release_of_full_voters(const node_context *node) {
        const membership *m = node_members(node);
        raft_index all = raft_appliable_of(node_raft(node));
        for (uint32_t i = 0; i < m->count; i++) {
                const member *one = &m->members[i];
                raft_progress_view p;
                if ((one->voter || one->outgoing) && !one->witness &&
                    raft_progress_of(node_raft(node), membership_raft_id(&one->disk_uuid), &p) && p.match < all)
                        all = p.match;
        }
        return all;
}

raft_index log_release_index(const struct log_release *l) {
        const membership *m = node_members(l->node);
        const bool leads = m != NULL && node_leads(l->node);
        return leads ? index_of_all(l->node, m) : l->heard;
}

void log_release_reset(struct log_release *l) { l->heard = l->given_up = 0; }

void log_release_on_released(struct log_release *l, const peer_released *released) {
        if (released->index > l->heard)
                l->heard = released->index;
}

/* More often than the others, since its log is small. again: also if nothing is new, as it may have started anew. */
static void tell_witness(struct log_release *l, const membership *m, uint64_t now_us, bool again) {
        if (now_us < l->witness_us && !again)
                return;
        l->witness_us = now_us + WITNESS_US;
        peer_released said = { .from = l->node->raft_id, .index = log_release_of_full_voters(l->node) };
        if (said.index == 0 || (said.index == l->witness_told && !again))
                return;
        l->witness_told = said.index;
        for (uint32_t i = 0; i < m->count; i++) {
                said.to = membership_raft_id(&m->members[i].disk_uuid);
                if (m->members[i].witness)
                        (void) peers_send_released(l->node->peers, &said);
        }
}

/* A read replica is told at most once in its contact interval, and only if the index or its connection is new. */
static bool replica_is_due(const struct log_release *l, const peers_view *view, uint64_t now_us) {
        const uint64_t period_us = view->contact_interval_us > TELL_US ? view->contact_interval_us : TELL_US,
                       news_us = view->since_us > l->changed_us ? view->since_us : l->changed_us;
        return now_us / period_us != l->told_us / period_us && now_us - news_us <= period_us + TELL_US;
}

static void step(void *arg) {
        struct log_release *l = arg;
        const uint64_t now_us = rq_clock_mono_us();
        const membership *m = node_is_active(l->node) ? node_members(l->node) : NULL;
        if (m == NULL || m->count < 2 || !node_leads(l->node) || l->node->o.config.witness)
                return;
        tell_witness(l, m, now_us, now_us >= l->next_us);
        if (now_us < l->next_us)
                return;
        l->next_us = now_us + TELL_US;
        peer_released said = { .from = l->node->raft_id, .index = index_of_all(l->node, m) };
        if (said.index == 0 || said.index == UINT64_MAX)
                return;
        if (said.index != l->told) {
                l->told = said.index;
                l->changed_us = now_us;
        }
        for (uint32_t i = 0; i < m->count; i++) {
                peers_view view;
                said.to = membership_raft_id(&m->members[i].disk_uuid);
                if (said.to != l->node->raft_id && !m->members[i].witness &&
                    peers_view_of(l->node->peers, said.to, &view) && view.up &&
                    view.protocol_minor >= PEER_MINOR_RELEASED &&
                    (m->members[i].voter || replica_is_due(l, &view, now_us)))
                        (void) peers_send_released(l->node->peers, &said);
        }
        l->told_us = now_us;
}

rq_err log_release_init(struct log_release *l, node_context *node) {
        l->node = node;
        return RQ_OK;
}

const part log_release_part = { .size = sizeof(struct log_release), .step = step };
