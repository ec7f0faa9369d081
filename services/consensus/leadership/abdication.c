#include "leadership/abdication.h"

#include "base/clock.h"

enum {
        OFFER_US       = 30000000,  /* from one offer of an unfit leader to the next, when it got the role back */
        OFFER_AGAIN_US = 1000000,   /* while nobody takes it */
        OFFER_RARE_US  = 300000000, /* between all offers of a leader that still accepts writes */
};

struct abdication {
        node_context *node;
        const struct feed *feed;
        const struct priority *priority;
        const struct replication *replication;
        struct storage *storage;

        uint64_t offered_us;          /* when this node, an unfit leader, offered its role last; 0: never */
        bool has_begun;               /* that offer: a new leader cannot make one at once */
        bool was_taken;               /* another node has led since */
        bool is_told;                 /* the log says that it is offered */
};

static void step(void *arg) {
        struct abdication *a = arg;
        const char *urgent = feed_has_failed(a->feed) || replication_lacks_entries(a->replication)
                                     ? "The log can't be read"
                             : storage_is_full(a->storage) ? "The disk is full"
                                                           : NULL;
        const char *why = urgent == NULL && a->node->store.blocked ? "A named database is blocked" : urgent;
        const raft *r = node_raft(a->node);
        const raft_id leader = raft_leader_of(r);
        a->was_taken |= leader != 0 && leader != a->node->raft_id;
        a->is_told &= why != NULL && !a->was_taken;
        if (why == NULL || node_is_stopping(a->node) || raft_role_of(r) != RAFT_LEADER || raft_transfer_is_under_way(r))
                return;
        const uint64_t now_us = rq_clock_mono_us();
        const uint64_t pause_us = urgent == NULL && a->has_begun ? OFFER_RARE_US
                                  : a->was_taken                 ? OFFER_US
                                                                 : OFFER_AGAIN_US;
        if (a->offered_us != 0 && now_us < a->offered_us + pause_us)
                return;
        const bool begun = driver_transfer(a->node->driver, priority_successor(a->priority)) >= 0;
        if (begun && !a->is_told)
                rq_log_notice("%s: offering leadership to another node", why);
        a->is_told |= begun;
        a->has_begun = begun;
        a->offered_us = now_us;
        a->was_taken = false;
}

rq_err abdication_init(struct abdication *a, node_context *node, const struct feed *feed,
                       const struct priority *priority, const struct replication *replication,
                       struct storage *storage) {
        a->node = node;
        a->feed = feed;
        a->priority = priority;
        a->replication = replication;
        a->storage = storage;
        return RQ_OK;
}

const part abdication_part = { .size = sizeof(struct abdication), .step = step };
