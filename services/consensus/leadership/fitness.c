#include "leadership/fitness.h"

#include "base/clock.h"
#include "consensus.pb-c.h"
#include "context/store_stream.h"
#include "core/preference.h"

enum { GATEWAY_SILENT_US = 3 * FITNESS_REPORT_US, AFTER_FAULT_US = 300 * 1000 * 1000 };

struct fitness {
        node_context *node;
        const struct clocks *clocks;
        const struct divergence *divergence;
        const struct feed *feed;
        const struct replication *replication;
        struct storage *storage;
        const struct stuck *stuck;

        uint64_t next_us, gateway_us, fault_until_us;
        raft_index commit; /* at the last report */
        bool is_drained;
        bool has_lacked_entries; /* only a leader finds that out, so it counts until the next start */
};

void fitness_ask_gateway(const node_context *node, uint64_t request_id, uint64_t pause_us) {
        uint8_t packed[16];
        Rq__Handover body = RQ__HANDOVER__INIT;
        body.pause_us = pause_us;
        const rq_bytes bytes = rq_bytes_of(packed, rq__handover__pack(&body, packed));
        ipc_link *link;
        for (size_t cursor = 0; (link = gateways_next(node->gateways, &cursor)) != NULL;)
                if (ipc_link_role(link) == IPC_GATEWAY && ipc_link_protocol_minor(link) >= IPC_MINOR_HANDOVER)
                        (void) ipc_link_send(link, IPC_HANDOVER, request_id, bytes, (rq_bytes) {0});
}

static bool reports(const node_context *node) {
        return node->o.config.priority > 0 && !node->o.config.witness && node_is_member(node) &&
               raft_is_voter(node_raft(node)) && node_leader(node) != 0 && !node_leads(node);
}

static bool has_good_store(const struct fitness *f) {
        const node_context *node = f->node;
        return driver_stream(node->driver)->state == STREAM_OPEN && !store_stream_misfits(node) && !node->store.out &&
               !node->store.refuted && !node->store.damaged && !node->store.blocked && !stuck_is_here(f->stuck) &&
               divergence_summary_of(f->divergence, node->raft_id).verdict != OUTCOMES_DIFFERENT;
}

static bool reaches_majority(const node_context *node) {
        const membership *m = node_members(node);
        uint32_t reached = 1;
        for (uint32_t i = 0; i < m->count; i++)
                reached += m->members[i].voter &&
                           peers_is_up(node->peers, membership_raft_id(&m->members[i].disk_uuid));
        return 2 * reached > membership_voter_count(m);
}

static voter_fitness judge(const struct fitness *f, uint64_t now_us) {
        const node_context *node = f->node;
        if (f->is_drained || !node_is_running(node))
                return VOTER_DRAINED;
        if (storage_is_full(f->storage) || node->store.full)
                return VOTER_DISK_FULL;
        if (storage_has_failed(f->storage) || feed_has_failed(f->feed) || f->has_lacked_entries)
                return VOTER_BAD_LOG;
        if (!has_good_store(f))
                return VOTER_BAD_STORE;
        if (f->clocks->off_us != 0)
                return VOTER_CLOCK_OFF;
        if (now_us < f->fault_until_us)
                return VOTER_AFTER_FAULT;
        if (f->gateway_us == 0 || now_us - f->gateway_us > GATEWAY_SILENT_US)
                return VOTER_NO_GATEWAY;
        if (!reaches_majority(node))
                return VOTER_ISOLATED;
        return driver_stream(node->driver)->applied < f->commit ? VOTER_BEHIND : VOTER_FIT;
}

static void report(const struct fitness *f, uint64_t now_us) {
        const peer_preference message = { .from = f->node->raft_id, .to = node_leader(f->node),
                                          .term = node_term(f->node), .kind = PEER_PREFERENCE_FITNESS,
                                          .fitness = judge(f, now_us) };
        (void) peers_send_preference(f->node->peers, &message);
}

void fitness_on_gateway(struct fitness *f, bool is_drained) {
        const bool is_news = is_drained && !f->is_drained;
        f->gateway_us = rq_clock_mono_us();
        f->is_drained = is_drained;
        if (is_news && reports(f->node))
                report(f, f->gateway_us);
}

void fitness_note_fault(struct fitness *f) {
        f->fault_until_us = rq_clock_mono_us() + AFTER_FAULT_US;
        f->has_lacked_entries |= replication_lacks_entries(f->replication);
}

static void step(void *arg) {
        struct fitness *f = arg;
        if (!reports(f->node))
                return;
        const uint64_t now_us = rq_clock_mono_us();
        if (now_us < f->next_us)
                return;
        f->next_us = now_us + FITNESS_REPORT_US;
        report(f, now_us);
        f->commit = raft_commit_of(node_raft(f->node));
        fitness_ask_gateway(f->node, 0, 0);
}

static uint64_t next_deadline_us(const void *arg) {
        const struct fitness *f = arg;
        return reports(f->node) ? f->next_us : UINT64_MAX;
}

rq_err fitness_init(struct fitness *f, node_context *node, const struct clocks *clocks,
                    const struct divergence *divergence, const struct feed *feed,
                    const struct replication *replication, struct storage *storage, const struct stuck *stuck) {
        *f = (struct fitness) { .node = node, .clocks = clocks, .divergence = divergence, .feed = feed,
                                .replication = replication, .storage = storage, .stuck = stuck };
        return RQ_OK;
}

const part fitness_part = { .size = sizeof(struct fitness), .step = step, .deadline_us = next_deadline_us };
