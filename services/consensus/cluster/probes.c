#include "cluster/probes.h"

#include "base/clock.h"
#include "context/waiters.h"

enum { PROBE_WAIT_US = 700000 /* the gateway waits a second for a STATUS */ };

typedef struct probed {
        raft_id id;
        uint32_t rtt_us;
        bool over, answered;
} probed;
struct consensus_probe {
        uint64_t begin_us;
        uint32_t count, open_count; /* members that were asked, and those of them that have not answered yet */
        probed asked[MEMBERSHIP_COUNT_MAX];
        peer_lags lags;             /* from the leader */
};

struct probes {
        node_context *node;

        waiters waiting;
        consensus_probe list[WAITERS_MAX];
};

/* Read replicas are not asked: they may be many, far away or metered, and their connections tell enough. */
static void ask_members(node_context *node, consensus_probe *probe, uint64_t number) {
        const membership *m = node_members(node);
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id == node->raft_id || m->members[i].stays || peers_send_ping(node->peers, id, number) < 0)
                        continue; /* not connected, or an older build, which doesn't answer */
                probe->asked[probe->count++] = (probed) { .id = id };
                probe->open_count++;
        }
}

bool probes_add(struct probes *p, uint32_t gateway, uint64_t request_id) {
        const uint64_t now_us = rq_clock_mono_us();
        const int place = waiters_add(&p->waiting, gateway, request_id, now_us + PROBE_WAIT_US);
        if (place < 0)
                return false;
        p->list[place] = (consensus_probe) { .begin_us = now_us };
        ask_members(p->node, &p->list[place], p->waiting.v[place].number);
        node_wake(p->node);
        return true;
}

static void settle(consensus_probe *probe, raft_id id, bool answered) {
        for (uint32_t i = 0; i < probe->count; i++) {
                probed *one = &probe->asked[i];
                if (one->id != id || one->over)
                        continue;
                one->over = true;
                one->answered = answered;
                one->rtt_us = (uint32_t) (rq_clock_mono_us() - probe->begin_us);
                probe->open_count--;
        }
}

void probes_on_pong(struct probes *p, raft_id from, uint64_t number, const peer_lags *lags) {
        const waiter *v = p->waiting.v;
        for (int i = 0; i < WAITERS_MAX; i++) {
                if (!v[i].waits || v[i].number != number)
                        continue;
                settle(&p->list[i], from, true);
                if (from == node_leader(p->node))
                        p->list[i].lags = *lags;
        }
        node_wake(p->node);
}

void probes_on_down(struct probes *p, raft_id id) {
        for (int i = 0; i < WAITERS_MAX; i++)
                if (p->waiting.v[i].waits)
                        settle(&p->list[i], id, false);
}

const consensus_probe *probes_next(struct probes *p, uint32_t *ret_gateway, uint64_t *ret_request_id) {
        uint64_t now_us = 0;
        for (int i = 0; i < WAITERS_MAX; i++) {
                waiter *w = &p->waiting.v[i];
                if (!w->waits)
                        continue;
                if (now_us == 0)
                        now_us = rq_clock_mono_us();
                if (p->list[i].open_count > 0 && now_us < w->deadline_us)
                        continue;
                w->waits = false;
                *ret_gateway = w->gateway;
                *ret_request_id = w->request_id;
                return &p->list[i];
        }
        return NULL;
}

static uint64_t next_deadline_us(const void *arg) {
        const struct probes *p = arg;
        return waiters_look_us(&p->waiting);
}

peer_lags probes_lags(const node_context *node, const consensus_probe *probe) {
        const membership *m = node_members(node);
        const raft *r = node_raft(node);
        const uint64_t last = raft_trail_of(r)->last;
        peer_lags lags = {0};
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                raft_progress_view progress;
                if (!raft_progress_of(r, id, &progress))
                        continue;
                lags.members[lags.count].id = id;
                lags.members[lags.count++].entries = last > progress.match ? last - progress.match : 0;
        }
        return lags.count == 0 && probe != NULL ? probe->lags : lags;
}

bool probes_view(const consensus_probe *probe, raft_id id, bool *ret_answered, uint32_t *ret_rtt_us) {
        for (uint32_t i = 0; i < probe->count; i++)
                if (probe->asked[i].id == id) {
                        *ret_answered = probe->asked[i].answered;
                        *ret_rtt_us = probe->asked[i].rtt_us;
                        return true;
                }
        return false;
}

rq_err probes_init(struct probes *p, node_context *node) {
        p->node = node;
        return RQ_OK;
}

const part probes_part = { .size = sizeof(struct probes), .deadline_us = next_deadline_us };
