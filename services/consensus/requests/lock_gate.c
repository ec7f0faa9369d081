#include "requests/lock_gate.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/list.h"
#include "database_record.h"
#include "load_chunk.h"

enum {
        GATES_MAX      = 1024,
        CLOSED_US_MIN  = 1000 * 1000,
        OVERTAKE_US    = 250 * 1000, /* a held write delays its replica's other writes for at most so long */
        HELD_COUNT_MAX = 1024,
        HELD_BYTES_MAX = 64 * 1024 * 1024,
};
#define NO_DATABASE UINT64_MAX

typedef struct gate {
        uint64_t database, until_us;
        raft_id holder;
} gate;

typedef struct held {
        rq_list node;
        driver_forward forward;
        uint64_t database; /* NO_DATABASE: it only waits for earlier forwards */
        uint64_t since_us;
        uint8_t body[];
} held;

struct lock_gate {
        node_context *node;
        struct requests *requests;

        raft_term term;
        gate closed[GATES_MAX];
        uint32_t closed_count;
        rq_list held; /* in their order of arrival */
        size_t held_count, held_bytes;
        uint64_t due_us; /* of the next review, if anything is held */
        raft_index passed_index;
};

static held *held_of(rq_list *node) { return RQ_LIST_ENTRY(node, held, node); }

/* The database whose rows the forward changes. A load changes them with its last chunk. */
static uint64_t database_of(const driver_forward *forward) {
        database_record inner = { .database = DEFAULT_DATABASE, .kind = forward->kind, .body = forward->body };
        load_chunk chunk;
        rq_bytes data;
        if (forward->kind == RECORD_DATABASE && database_record_decode(forward->body, &inner) < 0)
                return NO_DATABASE;
        const bool ends_load =
                inner.kind == RECORD_LOAD_CHUNK && load_chunk_decode(inner.body, &chunk, &data) >= 0 && chunk.last;
        return inner.kind == RECORD_SQL || ends_load ? inner.database : NO_DATABASE;
}

/* Until when the gate stops this member's writes. */
static uint64_t closed_until_us(const struct lock_gate *g, uint64_t database, raft_id from) {
        for (const gate *one = g->closed; one < g->closed + g->closed_count; one++)
                if (one->database == database)
                        return one->holder != from && g->term == node_term(g->node) ? one->until_us : 0;
        return 0;
}

static void pass(struct lock_gate *g, const driver_forward *forward) {
        g->passed_index = UINT64_MAX;
        requests_on_forward(g->requests, forward);
        node_wake(g->node);
}

static void discard(struct lock_gate *g, held *h) {
        rq_list_remove(&h->node);
        g->held_count--;
        g->held_bytes -= h->forward.body.size;
        free(h);
}

/* NOLINTBEGIN(clang-analyzer-unix.Malloc): it doesn't see that a discarded forward has left the list */
/* Discards the member's forwards before `end`. */
static void overtake(struct lock_gate *g, raft_id from, const rq_list *end) {
        for (rq_list *at = g->held.next, *next; at != end; at = next) {
                next = at->next;
                if (held_of(at)->forward.to == from)
                        discard(g, held_of(at));
        }
}

/* Until when a forward must wait for the member's earlier ones, which end before `end`. */
static uint64_t queued_until_us(const struct lock_gate *g, raft_id from, const rq_list *end) {
        for (rq_list *at = g->held.next; at != end; at = at->next)
                if (held_of(at)->forward.to == from)
                        return held_of(at)->since_us + OVERTAKE_US;
        return 0;
}
/* NOLINTEND(clang-analyzer-unix.Malloc) */

static uint64_t waits_until_us(const struct lock_gate *g, uint64_t database, raft_id from, const rq_list *place,
                               uint64_t now_us) {
        const uint64_t closed_us = closed_until_us(g, database, from);
        return closed_us > now_us ? closed_us : queued_until_us(g, from, place);
}

static void review(struct lock_gate *g) {
        const uint64_t now_us = rq_clock_mono_us();
        g->due_us = UINT64_MAX;
        for (rq_list *at = g->held.next, *next; at != &g->held; at = next) {
                held *h = held_of(at);
                const uint64_t until_us = waits_until_us(g, h->database, h->forward.to, at, now_us);
                next = at->next;
                if (until_us > now_us) {
                        g->due_us = until_us < g->due_us ? until_us : g->due_us;
                        continue;
                }
                overtake(g, h->forward.to, at);
                pass(g, &h->forward);
                discard(g, h);
        }
}

static bool hold(struct lock_gate *g, const driver_forward *forward, uint64_t database, uint64_t now_us) {
        const size_t size = forward->body.size;
        held *h = g->held_count < HELD_COUNT_MAX && g->held_bytes + size <= HELD_BYTES_MAX ? malloc(sizeof *h + size)
                                                                                           : NULL;
        if (h == NULL)
                return false;
        *h = (held) { .forward = *forward, .database = database, .since_us = now_us };
        if (size > 0)
                memcpy(h->body, forward->body.data, size);
        h->forward.body = rq_bytes_of(h->body, size);
        rq_list_append(&g->held, &h->node);
        g->held_count++;
        g->held_bytes += size;
        return true;
}

bool lock_gate_on_forward(struct lock_gate *g, const driver_forward *forward, uint64_t *ret_database) {
        const uint64_t now_us = rq_clock_mono_us();
        const bool is_replica = node_lacks_vote(g->node, forward->to);
        const uint64_t database = is_replica ? database_of(forward) : NO_DATABASE,
                       until_us = waits_until_us(g, database, forward->to, &g->held, now_us);
        if (until_us > now_us && hold(g, forward, database, now_us)) {
                g->due_us = until_us < g->due_us ? until_us : g->due_us;
                *ret_database = database;
                return closed_until_us(g, database, forward->to) > now_us;
        }
        overtake(g, forward->to, &g->held);
        if (is_replica)
                pass(g, forward);
        else
                requests_on_forward(g->requests, forward);
        return false;
}

void lock_gate_set(struct lock_gate *g, uint64_t database, raft_id holder) {
        const uint64_t now_us = rq_clock_mono_us(), closed_us = 2 * g->node->o.config.election_us;
        for (uint32_t i = g->closed_count; i-- > 0;)
                if (g->closed[i].database == database || g->closed[i].until_us <= now_us ||
                    g->term != node_term(g->node))
                        g->closed[i] = g->closed[--g->closed_count];
        g->term = node_term(g->node);
        if (holder != 0 && g->closed_count < GATES_MAX)
                g->closed[g->closed_count++] = (gate) {
                        .database = database, .holder = holder,
                        .until_us = now_us + (closed_us > CLOSED_US_MIN ? closed_us : CLOSED_US_MIN),
                };
        review(g);
}

raft_index lock_gate_passed_index(const struct lock_gate *g) { return g->passed_index; }

/* Follows the Raft step, which has appended what passed before it. */
static void step(void *arg) {
        struct lock_gate *g = arg;
        if (g->passed_index == UINT64_MAX)
                g->passed_index = raft_trail_of(node_raft(g->node))->last;
        if (!node_leads(g->node))
                g->passed_index = g->closed_count = 0;
        if (g->held_count > 0 && (g->closed_count == 0 || rq_clock_mono_us() >= g->due_us))
                review(g);
}

static uint64_t next_deadline_us(const void *arg) {
        const struct lock_gate *g = arg;
        return g->held_count > 0 ? g->due_us : UINT64_MAX;
}

rq_err lock_gate_init(struct lock_gate *g, node_context *node, struct requests *requests) {
        g->node = node;
        g->requests = requests;
        rq_list_init(&g->held);
        return RQ_OK;
}

static void release(void *arg) {
        struct lock_gate *g = arg;
        for (rq_list *at = g->held.next, *next; at != &g->held; at = next) {
                next = at->next;
                free(held_of(at));
        }
}

const part lock_gate_part = {
        .size = sizeof(struct lock_gate), .step = step, .deadline_us = next_deadline_us, .done = release,
};
