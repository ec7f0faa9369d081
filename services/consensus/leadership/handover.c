#include "leadership/handover.h"

#include "base/assert.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "context/waiters.h"
#include "log/log.h"

struct handover {
        node_context *node;
        struct priority *priority;

        waiters waiting;
        raft_id leaders[WAITERS_MAX]; /* the leader when the client asked: another node is to lead */
};

static void send_transfer_done(node_context *node, uint32_t gateway, uint64_t request_id,
                               Rq__TransferDone__Outcome outcome, const char *text) {
        ipc_link *link = gateways_find(node->gateways, gateway);
        if (link == NULL)
                return;
        uint8_t packed[512];
        Rq__TransferDone body = RQ__TRANSFER_DONE__INIT;
        body.outcome = outcome;
        body.text = (char *) (uintptr_t) text;
        rq_assert(rq__transfer_done__get_packed_size(&body) <= sizeof packed);
        size_t size = rq__transfer_done__pack(&body, packed);
        (void) ipc_link_send(link, IPC_TRANSFER_DONE, request_id, rq_bytes_of(packed, size), (rq_bytes) {0});
}

/* Whether a transfer of leadership can begin, and to which node. *ret_to 0: to the best one. */
static Rq__TransferDone__Outcome transfer_target(const node_context *node, const char *node_id, raft_id *ret_to) {
        const raft *r = node_raft(node);
        const membership *m = node_members(node);
        *ret_to = 0;
        raft_id leader = raft_leader_of(r);
        if (leader == 0 || m == NULL)
                return RQ__TRANSFER_DONE__OUTCOME__NO_LEADER;
        uint32_t others = 0;
        for (uint32_t i = 0; i < m->count; i++) {
                raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                others += m->members[i].voter && !m->members[i].witness && id != leader;
                if (node_id[0] == '\0' || strcmp(m->members[i].node_id, node_id) != 0)
                        continue;
                if (id == leader)
                        return RQ__TRANSFER_DONE__OUTCOME__ALREADY_LEADER;
                if (!m->members[i].voter)
                        return RQ__TRANSFER_DONE__OUTCOME__NOT_A_VOTER;
                if (m->members[i].witness)
                        return RQ__TRANSFER_DONE__OUTCOME__FAILED;
                *ret_to = id;
        }
        if (others == 0 && node_id[0] == '\0')
                return RQ__TRANSFER_DONE__OUTCOME__NO_PEER;
        return node_id[0] == '\0' || *ret_to != 0 ? RQ__TRANSFER_DONE__OUTCOME__DONE
                                                  : RQ__TRANSFER_DONE__OUTCOME__NOT_FOUND;
}

static rq_err begin(struct handover *h, raft_id to, bool is_manual) {
        priority_note_transfer(h->priority, is_manual);
        return driver_transfer(h->node->driver, to != 0 ? to : priority_successor(h->priority));
}

void handover_add(struct handover *h, uint32_t gateway, uint64_t request_id, const transfer_request *request,
                  uint64_t deadline_us) {
        const raft_id leader = node_leader(h->node);
        raft_id to;
        Rq__TransferDone__Outcome outcome = transfer_target(h->node, request->node_id, &to);
        const char *text = outcome == RQ__TRANSFER_DONE__OUTCOME__FAILED ? "it is a witness, and has no database" : "";
        int place = -1;
        if (outcome == RQ__TRANSFER_DONE__OUTCOME__DONE && request->waits) {
                place = waiters_add(&h->waiting, gateway, request_id, deadline_us);
                if (place < 0) {
                        outcome = RQ__TRANSFER_DONE__OUTCOME__FAILED;
                        text = "too many of these requests at a time";
                }
        }
        if (outcome == RQ__TRANSFER_DONE__OUTCOME__DONE && begin(h, to, request->is_manual) < 0) {
                outcome = RQ__TRANSFER_DONE__OUTCOME__FAILED;
                text = "no member is ready to take over";
        }
        if (place >= 0 && outcome == RQ__TRANSFER_DONE__OUTCOME__DONE) {
                h->leaders[place] = leader;
                return;
        }
        if (place >= 0)
                h->waiting.v[place].waits = false;
        send_transfer_done(h->node, gateway, request_id, outcome, text);
}

static void step(void *arg) {
        struct handover *h = arg;
        const raft *r = node_raft(h->node);
        const raft_id leader = raft_leader_of(r);
        uint64_t now_us = 0;
        for (int i = 0; i < WAITERS_MAX; i++) {
                waiter *w = &h->waiting.v[i];
                if (!w->waits)
                        continue;
                if (now_us == 0)
                        now_us = rq_clock_mono_us();
                Rq__TransferDone__Outcome outcome;
                const char *text = "";
                if (leader != 0 && leader != h->leaders[i] && !driver_witness_leads(h->node->driver)) {
                        outcome = RQ__TRANSFER_DONE__OUTCOME__DONE;
                } else if (raft_role_of(r) == RAFT_LEADER && !raft_transfer_is_under_way(r)) {
                        outcome = RQ__TRANSFER_DONE__OUTCOME__FAILED;
                        text = "the other node did not take over in time";
                } else if (w->deadline_us <= now_us) {
                        outcome = RQ__TRANSFER_DONE__OUTCOME__TIMEOUT;
                } else {
                        continue;
                }
                w->waits = false;
                send_transfer_done(h->node, w->gateway, w->request_id, outcome, text);
        }
}

static uint64_t next_deadline_us(const void *arg) {
        const struct handover *h = arg;
        return waiters_look_us(&h->waiting);
}

rq_err handover_init(struct handover *h, node_context *node, struct priority *priority) {
        h->node = node;
        h->priority = priority;
        return RQ_OK;
}

const part handover_part = { .size = sizeof(struct handover), .step = step, .deadline_us = next_deadline_us };
