#include "admission/size_limits.h"

#include "catalog.h"
#include "log_entry.pb-c.h"
#include "size_limit.h"

struct size_limits {
        node_context *node;

        uint64_t numbers[DATABASES_MAX];
        size_t count;
};

rq_err size_limits_on_full(struct size_limits *s, const ipc_frame *frame) {
        const Rq__DatabasesFull *body =
                rq__databases_full__unpack(rq_arena_allocator(s->node->arena), frame->body.size, frame->body.data);
        const bool is_valid = body != NULL && body->n_numbers <= DATABASES_MAX;
        if (is_valid) {
                s->count = body->n_numbers;
                for (size_t i = 0; i < body->n_numbers; i++)
                        s->numbers[i] = body->numbers[i];
        }
        rq_arena_reset(s->node->arena);
        return is_valid ? RQ_OK : RQ_EPROTO;
}

static bool entry_may_grow(node_context *node, rq_bytes body) {
        const Rq__SqlEntry *entry = rq__sql_entry__unpack(rq_arena_allocator(node->arena), body.size, body.data);
        bool grows = entry == NULL;
        /* Groups are queued writes. The gateway applied the limit before it acknowledged them. */
        for (size_t i = 0; !grows && entry->n_groups == 0 && i < entry->n_statements; i++)
                grows = size_limit_refuses(rq_bytes_of(entry->statements[i]->sql.data, entry->statements[i]->sql.len));
        rq_arena_reset(node->arena);
        return grows;
}

/* The gateway applies the limit to loads, because it sees all of their chunks. */
bool size_limits_admit(const struct size_limits *s, uint64_t database, uint8_t kind, rq_bytes body,
                       refusal *ret_refusal) {
        for (size_t i = 0; i < s->count; i++)
                if (s->numbers[i] == database && kind == RECORD_SQL && entry_may_grow(s->node, body))
                        return refusal_set(ret_refusal, REFUSAL_DATABASE_FULL, SIZE_LIMIT_EXCEEDED_TEXT);
        return true;
}

rq_err size_limits_init(struct size_limits *s, node_context *node) {
        s->node = node;
        return RQ_OK;
}

const part size_limits_part = { .size = sizeof(struct size_limits) };
