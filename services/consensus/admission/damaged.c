#include "admission/damaged.h"

#include <stdlib.h>

#include "catalog.h"
#include "log_entry.pb-c.h"

struct damaged {
        node_context *node;

        size_t count;
        uint64_t databases[DATABASES_MAX + 1]; /* ascending */
};

rq_err damaged_set(struct damaged *d, const uint64_t *databases, size_t count) {
        if (count > DATABASES_MAX + 1)
                return RQ_EPROTO;
        for (size_t i = 1; i < count; i++)
                if (databases[i] <= databases[i - 1])
                        return RQ_EPROTO;
        for (d->count = 0; d->count < count; d->count++)
                d->databases[d->count] = databases[d->count];
        return RQ_OK;
}

static int compare_numbers(const void *left, const void *right) {
        const uint64_t a = *(const uint64_t *) left, b = *(const uint64_t *) right;
        return (a > b) - (a < b);
}

static bool has_queued_writes(node_context *node, rq_bytes body) {
        const Rq__SqlEntry *entry = rq__sql_entry__unpack(rq_arena_allocator(node->arena), body.size, body.data);
        const bool has_groups = entry != NULL && entry->n_groups > 0;
        rq_arena_reset(node->arena);
        return has_groups;
}

/* Queued writes pass, because the gateway has acknowledged them. So do catalog changes, and the abort of a load. */
bool damaged_admits(const struct damaged *d, uint64_t database, uint8_t kind, rq_bytes body, refusal *ret_refusal) {
        if (d->count == 0 || (kind != RECORD_SQL && kind != RECORD_LOAD_CHUNK) ||
            bsearch(&database, d->databases, d->count, sizeof database, compare_numbers) == NULL ||
            (kind == RECORD_SQL && has_queued_writes(d->node, body)))
                return true;
        return refusal_set(ret_refusal, REFUSAL_DATABASE_DAMAGED,
                           "this node's copy of the database is damaged, and accepts no writes until it is repaired");
}

rq_err damaged_init(struct damaged *d, node_context *node) {
        d->node = node;
        return RQ_OK;
}

const part damaged_part = { .size = sizeof(struct damaged) };
