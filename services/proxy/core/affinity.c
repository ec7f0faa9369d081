#include "core/affinity.h"

#include <stdlib.h>

typedef struct entry {
        rq_list order;
        uint64_t key;
        node_id node;
        affinity_mark mark;
} entry;

static struct affinity_order *order_of(affinity *a, const entry *e) {
        return e->mark == AFFINITY_LOST ? &a->lost : &a->live;
}

static void unlist(affinity *a, entry *e) {
        rq_list_remove(&e->order);
        order_of(a, e)->count--;
}

static void enlist(affinity *a, entry *e) {
        rq_list_append(&order_of(a, e)->list, &e->order);
        order_of(a, e)->count++;
}

void affinity_init(affinity *a) {
        *a = (affinity) {0};
        rq_list_init(&a->live.list);
        rq_list_init(&a->lost.list);
}

void affinity_done(affinity *a) {
        uint64_t key;
        size_t cursor = 0;
        for (entry *e; (e = rq_table_next(&a->entries, &cursor, &key)) != NULL;)
                free(e);
        rq_table_done(&a->entries);
}

void affinity_forget(affinity *a, uint64_t key) {
        entry *e = rq_table_remove(&a->entries, key);
        if (e != NULL)
                unlist(a, e);
        free(e);
}

rq_err affinity_put(affinity *a, uint64_t key, node_id node, affinity_mark mark) {
        entry *e = rq_table_get(&a->entries, key);
        if (e != NULL) {
                unlist(a, e);
        } else if ((e = calloc(1, sizeof *e)) == NULL || rq_table_put(&a->entries, key, e) < 0) {
                free(e);
                return RQ_ENOMEM;
        }
        e->key = key;
        e->node = node;
        e->mark = mark > e->mark ? mark : e->mark;
        enlist(a, e);
        const struct affinity_order *order = order_of(a, e);
        if (order->count > AFFINITY_ENTRIES_MAX)
                affinity_forget(a, RQ_LIST_ENTRY(order->list.next, entry, order)->key);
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
