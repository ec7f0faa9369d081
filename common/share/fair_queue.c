#include "share/fair_queue.h"

#include <stdlib.h>

#include "base/assert.h"

static fair_lane *lane_at(rq_list *turn) { return RQ_LIST_ENTRY(turn, fair_lane, turn); }
static fair_entry *entry_at(rq_list *node) { return RQ_LIST_ENTRY(node, fair_entry, node); }

void fair_queue_init(fair_queue *q) {
        *q = (fair_queue) {0};
        rq_list_init(&q->turns);
        rq_list_init(&q->builtin.entries);
}

void fair_queue_done(fair_queue *q) {
        rq_assert(q->count == 0 && q->lanes.count == 0);
        rq_table_done(&q->lanes);
}

static fair_lane *open_lane(fair_queue *q, uint64_t owner) {
        const bool builtin_is_free = rq_list_empty(&q->builtin.entries);
        fair_lane *lane = !builtin_is_free && q->builtin.owner == owner ? &q->builtin : rq_table_get(&q->lanes, owner);
        if (lane != NULL)
                return lane;
        lane = builtin_is_free ? &q->builtin : malloc(sizeof *lane);
        if (!builtin_is_free && (lane == NULL || rq_table_put(&q->lanes, owner, lane) < 0)) {
                free(lane);
                return &q->builtin;
        }
        lane->owner = owner;
        rq_list_init(&lane->entries);
        rq_list_append(&q->turns, &lane->turn);
        return lane;
}

void fair_queue_push(fair_queue *q, fair_entry *e, uint64_t owner) {
        rq_assert(!fair_entry_is_queued(e));
        e->lane = open_lane(q, owner);
        rq_list_append(&e->lane->entries, &e->node);
        q->count++;
}

void fair_queue_remove(fair_queue *q, fair_entry *e) {
        fair_lane *lane = e->lane;
        if (lane == NULL)
                return;
        rq_assert(q->count > 0);
        rq_list_remove(&e->node);
        e->lane = NULL;
        q->count--;
        if (!rq_list_empty(&lane->entries))
                return;
        rq_list_remove(&lane->turn);
        if (lane != &q->builtin)
                free(rq_table_remove(&q->lanes, lane->owner));
}

fair_entry *fair_queue_peek(const fair_queue *q, fair_filter *filter, void *arg) {
        for (rq_list *turn = q->turns.next; turn != &q->turns; turn = turn->next) {
                fair_entry *oldest = entry_at(lane_at(turn)->entries.next);
                if (filter == NULL || filter(arg, oldest))
                        return oldest;
        }
        return NULL;
}

fair_entry *fair_queue_pop(fair_queue *q, fair_filter *filter, void *arg) {
        fair_entry *e = fair_queue_peek(q, filter, arg);
        if (e == NULL)
                return NULL;
        rq_list_remove(&e->lane->turn);
        rq_list_append(&q->turns, &e->lane->turn);
        fair_queue_remove(q, e);
        return e;
}

fair_entry *fair_queue_oldest(const fair_queue *q, uint64_t owner) {
        const bool is_builtin = !rq_list_empty(&q->builtin.entries) && q->builtin.owner == owner;
        const fair_lane *lane = is_builtin ? &q->builtin : rq_table_get(&q->lanes, owner);
        return lane != NULL ? entry_at(lane->entries.next) : NULL;
}

fair_entry *fair_queue_next(const fair_queue *q, const fair_entry *after) {
        if (after != NULL && after->node.next != &after->lane->entries)
                return entry_at(after->node.next);
        rq_list *turn = after != NULL ? after->lane->turn.next : q->turns.next;
        return turn != &q->turns ? entry_at(lane_at(turn)->entries.next) : NULL;
}
