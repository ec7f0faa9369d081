#include "handover.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "feed.h"
#include "log/log.h"
#include "members.h"
#include "node/waiters.h"
#include "storage.h"

enum {
        OFFER_US       = 30000000,  /* from one offer of an unfit leader to the next, when it got the role back */
        OFFER_AGAIN_US = 1000000,   /* while nobody takes it */
        OFFER_RARE_US  = 300000000, /* between all offers of a leader that still accepts writes */
        STOP_US        = 3000000,   /* how long a stopping node waits for another leader, and for answers */
};

struct handover {
        waiters waiting;
        raft_id leaders[WAITERS_MAX]; /* the leader when the client asked: another node is to lead */
        uint64_t offered_us;          /* when this node, an unfit leader, offered its role last; 0: never */
        bool was_taken;               /* another node has led since */
        bool is_told;                 /* the log says that it is offered */
        bool stopping;                /* this node is stopping, and another one is to take over from it */
        uint64_t stop_deadline_us;
};

handover *handover_new(void) { return calloc(1, sizeof(handover)); }

/* --- because a client asks -------------------------------------------------- */

static void send_transfer_done(consensus *c, uint32_t gateway, uint64_t request_id, Rq__TransferDone__Outcome outcome,
                               const char *text) {
        ipc_link *link = gateways_find(c->gateways, gateway);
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
static Rq__TransferDone__Outcome transfer_target(const consensus *c, const char *node_id, raft_id *ret_to) {
        const raft *r = driver_raft(c->driver);
        const membership *m = driver_membership(c->driver, NULL);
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

void handover_add(consensus *c, uint32_t gateway, uint64_t request_id, const char *node_id, bool wait,
                  uint64_t deadline_us) {
        handover *h = c->handover;
        const raft_id leader = raft_leader_of(driver_raft(c->driver));
        raft_id to;
        Rq__TransferDone__Outcome outcome = transfer_target(c, node_id, &to);
        const char *text = outcome == RQ__TRANSFER_DONE__OUTCOME__FAILED ? "it is a witness, and has no database" : "";
        int place = -1;
        if (outcome == RQ__TRANSFER_DONE__OUTCOME__DONE && wait) {
                place = waiters_add(&h->waiting, gateway, request_id, deadline_us);
                if (place < 0) {
                        outcome = RQ__TRANSFER_DONE__OUTCOME__FAILED;
                        text = "too many of these requests at a time";
                }
        }
        if (outcome == RQ__TRANSFER_DONE__OUTCOME__DONE && driver_transfer(c->driver, to) < 0) {
                outcome = RQ__TRANSFER_DONE__OUTCOME__FAILED;
                text = "no member is ready to take over";
        }
        if (place >= 0 && outcome == RQ__TRANSFER_DONE__OUTCOME__DONE) {
                h->leaders[place] = leader;
                return;
        }
        if (place >= 0)
                h->waiting.v[place].waits = false;
        send_transfer_done(c, gateway, request_id, outcome, text);
}

void handover_turn(consensus *c) {
        const raft *r = driver_raft(c->driver);
        const raft_id leader = raft_leader_of(r);
        uint64_t now_us = 0;
        for (int i = 0; i < WAITERS_MAX; i++) {
                waiter *w = &c->handover->waiting.v[i];
                if (!w->waits)
                        continue;
                if (now_us == 0)
                        now_us = rq_clock_mono_us();
                Rq__TransferDone__Outcome outcome;
                const char *text = "";
                if (leader != 0 && leader != c->handover->leaders[i] && !driver_witness_leads(c->driver)) {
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
                send_transfer_done(c, w->gateway, w->request_id, outcome, text);
        }
}

/* --- because this node can't do a leader's work ------------------------------- */

void handover_if_unfit(consensus *c) {
        handover *h = c->handover;
        const char *urgent = feed_has_failed(c) || members_lack_entries(c) ? "The log can't be read"
                             : storage_is_full(c)                          ? "The disk is full"
                                                                           : NULL;
        const char *why = urgent == NULL && c->store_blocked ? "A named database is blocked" : urgent;
        const raft *r = driver_raft(c->driver);
        const raft_id leader = raft_leader_of(r);
        h->was_taken |= leader != 0 && leader != c->raft_id;
        h->is_told &= why != NULL && !h->was_taken;
        if (why == NULL || c->stopping || raft_role_of(r) != RAFT_LEADER || raft_transfer_is_under_way(r))
                return;
        const uint64_t now_us = rq_clock_mono_us();
        const uint64_t pause_us = urgent == NULL ? OFFER_RARE_US : h->was_taken ? OFFER_US : OFFER_AGAIN_US;
        if (h->offered_us != 0 && now_us < h->offered_us + pause_us)
                return;
        const bool begun = driver_transfer(c->driver, 0) >= 0;
        if (begun && !h->is_told)
                rq_log_notice("%s: offering leadership to another node", why);
        h->is_told |= begun;
        h->offered_us = now_us;
        h->was_taken = false;
}

/* --- because this node stops ------------------------------------------------ */

void handover_before_stop(consensus *c) {
        const bool leads = raft_role_of(driver_raft(c->driver)) == RAFT_LEADER;
        c->handover->stopping = c->o.config.step_down && leads && driver_transfer(c->driver, 0) >= 0;
        c->handover->stop_deadline_us = rq_clock_mono_us() + STOP_US;
}

bool handover_is_wanted(const consensus *c) { return c->handover->stopping; }

/* Whether this node has to run on before it stops: until another node leads, and until its pending
 * writes are answered. A client that waits here for a write gets its answer from the next leader's
 * commit. */
bool handover_holds_stop(consensus *c) {
        handover *h = c->handover;
        if (rq_clock_mono_us() < h->stop_deadline_us &&
            ((h->stopping && raft_role_of(driver_raft(c->driver)) == RAFT_LEADER) ||
             driver_pending_count(c->driver) > 0))
                return true;
        h->stopping = false;
        return false;
}

uint64_t handover_deadline_us(const consensus *c) {
        const uint64_t look_us = waiters_look_us(&c->handover->waiting), stop_us = c->handover->stop_deadline_us;
        return stop_us > rq_clock_mono_us() && stop_us < look_us ? stop_us : look_us;
}
