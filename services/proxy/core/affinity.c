#include "core/affinity.h"

#include <stdlib.h>

#include "base/cleanup.h"

typedef struct entry {
        fair_entry order;
        quota_hold hold;
        holding holding;
        uint64_t key, owner;
        node_id node;
        affinity_mark mark;
} entry;

static struct affinity_kind *kind_of(affinity *a, affinity_mark mark) {
        return mark == AFFINITY_LOST ? &a->lost : &a->live;
}

static void unlist(affinity *a, entry *e) {
        fair_queue_remove(&kind_of(a, e->mark)->order, &e->order);
        quota_release(&e->hold);
}

static void free_entry(affinity *a, entry *e) {
        unlist(a, e);
        holding_release(&e->holding);
        free(e);
}

static void enlist(affinity *a, entry *e) {
        fair_queue_push(&kind_of(a, e->mark)->order, &e->order, e->owner);
        quota_charge(&kind_of(a, e->mark)->shares, &e->hold, e->owner, 1);
}

void affinity_init(affinity *a) {
        *a = (affinity) {0};
        for (affinity_mark mark = AFFINITY_COMMITTING; mark <= AFFINITY_LOST; mark++) {
                fair_queue_init(&kind_of(a, mark)->order);
                quota_init(&kind_of(a, mark)->shares, RESOURCE_PROXY_ROUTES, 0);
        }
}

void affinity_done(affinity *a) {
        size_t cursor = 0;
        for (entry *e; (e = rq_table_next(&a->entries, &cursor, NULL)) != NULL;) {
                free_entry(a, e);
        }
        rq_table_done(&a->entries);
        for (affinity_mark mark = AFFINITY_COMMITTING; mark <= AFFINITY_LOST; mark++) {
                fair_queue_done(&kind_of(a, mark)->order);
                quota_done(&kind_of(a, mark)->shares);
        }
}

void affinity_forget(affinity *a, uint64_t key) {
        entry *e = rq_table_remove(&a->entries, key);
        if (e != NULL)
                free_entry(a, e);
}

/* A session outlives a JWT, since its client is expected to return with the next one. */
static void on_client_lost(holding *h, const holding_loss *loss) {
        const entry *e = RQ_LIST_ENTRY(h, entry, holding);
        if (!loss->is_expired && e->mark != AFFINITY_LOST)
                affinity_forget(h->arg, e->key);
}

void affinity_hold(affinity *a, uint64_t key, const holder *by) {
        static const holding_kind of_route = { .end = on_client_lost };
        entry *e = rq_table_get(&a->entries, key);
        if (e != NULL)
                holding_take(&e->holding, &of_route, a, by);
}

/* False: the owner has no space, and nothing to forget. */
static bool make_space(affinity *a, struct affinity_kind *kind, uint64_t owner) {
        if (quota_allows(&kind->shares, owner, 1))
                return true;
        fair_entry *oldest = fair_queue_oldest(&kind->order, owner);
        if (oldest != NULL)
                affinity_forget(a, RQ_LIST_ENTRY(oldest, entry, order)->key);
        return oldest != NULL;
}

static rq_err add(affinity *a, const entry *wanted) {
        if (!make_space(a, kind_of(a, wanted->mark), wanted->owner))
                return RQ_EFULL;
        RQ_CLEANUP(rq_freep) entry *e = malloc(sizeof *e);
        if (e == NULL || rq_table_put(&a->entries, wanted->key, e) < 0)
                return RQ_ENOMEM;
        *e = *wanted;
        enlist(a, RQ_TAKE(e, NULL));
        return RQ_OK;
}

rq_err affinity_put(affinity *a, uint64_t owner, uint64_t key, node_id node, affinity_mark mark) {
        entry *e = rq_table_get(&a->entries, key);
        if (e == NULL)
                return add(a, &(entry) { .key = key, .owner = owner, .node = node, .mark = mark });
        unlist(a, e);
        if (mark == AFFINITY_LOST && e->mark != AFFINITY_LOST)
                (void) make_space(a, &a->lost, e->owner); /* it is kept in any case, because it must never commit */
        e->node = node;
        e->mark = mark > e->mark ? mark : e->mark;
        enlist(a, e);
        return RQ_OK;
}

node_id affinity_get(affinity *a, uint64_t key, affinity_mark *ret_mark) {
        entry *e = rq_table_get(&a->entries, key);
        if (ret_mark != NULL)
                *ret_mark = e != NULL ? e->mark : AFFINITY_OPEN;
        if (e == NULL)
                return NODE_ANY;
        unlist(a, e);
        enlist(a, e);
        return e->node;
}
