#include "requests/requests.h"

#include "admission/refusal.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "context/replies.h"
#include "context/waiters.h"
#include "replication/feed.h"

struct requests {
        node_context *node;
        struct admission *admission;
        const struct leader *leader;
        struct stages *stages;

        requests_counts counts;
};

const requests_counts *requests_counts_of(const struct requests *q) { return &q->counts; }

static rq_err refuse(struct requests *q, ipc_link *link, uint64_t request_id, const refusal *why) {
        const answer a = { .to = { .request_id = request_id }, .outcome = OUTCOME_REFUSED,
                           .reason = refusal_reason(why->kind), .text = why->text };
        q->counts.refused++;
        replies_send_one(link, &a);
        return RQ_OK;
}

static rq_err refuse_for_error(struct requests *q, ipc_link *link, uint64_t request_id, rq_err err) {
        refusal why;
        (void) admission_refuse(q->admission, err, &why);
        return refuse(q, link, request_id, &why);
}

rq_err requests_on_propose(struct requests *q, ipc_link *link, const ipc_frame *frame) {
        Rq__Propose *body = rq__propose__unpack(rq_arena_allocator(q->node->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const admission_write write = { .kind = body->kind, .database = body->database,
                                        .passed_trial = body->passed_trial, .body = frame->payload };
        const driver_proposal proposal = {
                .from = { .gateway = gateways_number(link), .request_id = frame->request_id },
                .kind = (uint8_t) body->kind,
                .deadline_us = request_deadline_us(body->timeout_us),
                .step_budget = body->step_budget,
        };
        rq_arena_reset(q->node->arena);

        refusal why;
        if (!admission_admits_write(q->admission, &write, &why))
                return refuse(q, link, frame->request_id, &why);
        const rq_err r = node_propose(q->node, write.database, &proposal, write.body);
        if (r < 0)
                return refuse_for_error(q, link, frame->request_id, r);
        q->counts.proposals++;
        stages_asked(q->stages);
        return RQ_OK;
}

void requests_on_forward(struct requests *q, const driver_forward *forward) {
        refusal why;
        const bool is_admitted = admission_admits_forwarded(q->admission, forward, &why);
        const rq_err r = is_admitted ? driver_forwarded(q->node->driver, forward) : refusal_forward_error(why.kind);
        if (r >= 0)
                q->counts.forwarded_in++;
        else
                (void) peers_send_forward_refused(q->node->peers, forward->to, forward->term, forward->seed, r);
}

/* Whether this node has heard its leader recently enough to serve the read by itself. A strict read waits for what
 * the leader announced then, which only a leader can still supply. A clock that has gone back, as on a machine that
 * slept, proves nothing. */
static bool is_fresh(const struct requests *q, const Rq__Read *read) {
        const raft *r = node_raft(q->node);
        const raft_announcement announced = raft_announcement_of(r);
        const uint64_t at_us = read->freshness_strict ? announced.at_us : leader_heard_us(q->leader),
                       now_us = rq_clock_mono_us();
        if (read->freshness_strict && announced.commit > raft_commit_of(r) && raft_leader_of(r) == 0)
                return false;
        return read->freshness_us > 0 && at_us != 0 && raft_commit_is_known(r) && now_us >= at_us &&
               now_us - at_us <= read->freshness_us;
}

static raft_index strict_index(const raft *r) {
        const raft_index announced = raft_announcement_of(r).commit;
        return announced > raft_commit_of(r) ? announced : raft_commit_of(r);
}

/* False: the consistency level is unknown. */
static bool choose_level(const struct requests *q, const Rq__Read *read, driver_read_level *ret_level) {
        switch (read->level) {
        case RQ__READ_LEVEL__LEVEL_WEAK:
                *ret_level = DRIVER_READ_WEAK;
                return true;
        case RQ__READ_LEVEL__LEVEL_STRONG:
                *ret_level = DRIVER_READ_STRONG;
                return true;
        case RQ__READ_LEVEL__LEVEL_LINEARIZABLE:
                *ret_level = is_fresh(q, read) ? DRIVER_READ_LOCAL : DRIVER_READ_LINEARIZABLE;
                return true;
        default:
                return false;
        }
}

rq_err requests_on_read(struct requests *q, ipc_link *link, const ipc_frame *frame) {
        Rq__Read *read = rq__read__unpack(rq_arena_allocator(q->node->arena), frame->body.size, frame->body.data);
        if (read == NULL)
                return RQ_EPROTO;
        driver_read_level level;
        const bool is_known = choose_level(q, read, &level), is_strict = read->freshness_strict;
        const uint64_t deadline_us = request_deadline_us(read->timeout_us);
        raft_index min_index = read->min_index;
        rq_arena_reset(q->node->arena);

        refusal why;
        if (!is_known)
                return refuse_for_error(q, link, frame->request_id, RQ_EINVAL);
        if (!admission_admits_read(q->admission, level, &why))
                return refuse(q, link, frame->request_id, &why);
        if (level == DRIVER_READ_LOCAL && is_strict && min_index < strict_index(node_raft(q->node)))
                min_index = strict_index(node_raft(q->node));
        const request_origin from = { .gateway = gateways_number(link), .request_id = frame->request_id };
        rq_err r = driver_read(q->node->driver, from, level, deadline_us, min_index, frame->payload);
        /* The driver refuses every read while it has no leader, but a read that is fresh enough needs none. */
        if (r == RQ_ENOTLEADER && level == DRIVER_READ_LOCAL)
                r = feed_local_read(q->node, from, min_index, deadline_us, frame->payload);
        if (r < 0)
                return refuse_for_error(q, link, frame->request_id, r);
        q->counts.reads++;
        return RQ_OK;
}

static void step(void *arg) {
        struct requests *q = arg;
        replies_send(q->node);
}

rq_err requests_init(struct requests *q, node_context *node, struct admission *admission, const struct leader *leader,
                     struct stages *stages) {
        q->node = node;
        q->admission = admission;
        q->leader = leader;
        q->stages = stages;
        return RQ_OK;
}

const part requests_part = { .size = sizeof(struct requests), .step = step };
