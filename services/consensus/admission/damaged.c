#include "admission/damaged.h"

#include "log_entry.pb-c.h"

static bool has_queued_writes(node_context *node, rq_bytes body) {
        const Rq__SqlEntry *entry = rq__sql_entry__unpack(rq_arena_allocator(node->arena), body.size, body.data);
        const bool has_groups = entry != NULL && entry->n_groups > 0;
        rq_arena_reset(node->arena);
        return has_groups;
}

/* Queued writes pass, because the gateway has acknowledged them. So do catalog changes, and the abort of a load. */
bool damaged_admits(node_context *node, uint64_t database, uint8_t kind, rq_bytes body, refusal *ret_refusal) {
        if (repair_report_state(&node->store.report, database) == REPORT_RUNNING ||
            (kind != RECORD_SQL && kind != RECORD_LOAD_CHUNK) || (kind == RECORD_SQL && has_queued_writes(node, body)))
                return true;
        return refusal_set(ret_refusal, REFUSAL_DATABASE_DAMAGED,
                           "this node's copy of the database is damaged, and accepts no writes until it is repaired");
}
