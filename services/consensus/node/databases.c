#include "node/databases.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "catalog.h"
#include "log_entry.pb-c.h"
#include "size_limit.h"

struct full_databases {
        uint64_t numbers[DATABASES_MAX];
        size_t count;
};

full_databases *full_databases_new(void) { return calloc(1, sizeof(full_databases)); }

rq_err databases_on_full(void *arg, ipc_link *link, const ipc_frame *frame) {
        consensus *c = arg;
        (void) link;
        const Rq__DatabasesFull *body =
                rq__databases_full__unpack(rq_arena_allocator(c->arena), frame->body.size, frame->body.data);
        const bool is_valid = body != NULL && body->n_numbers <= DATABASES_MAX;
        if (is_valid) {
                c->full_databases->count = body->n_numbers;
                for (size_t i = 0; i < body->n_numbers; i++)
                        c->full_databases->numbers[i] = body->numbers[i];
        }
        rq_arena_reset(c->arena);
        return is_valid ? RQ_OK : RQ_EPROTO;
}

static bool entry_may_grow(consensus *c, rq_bytes body) {
        const Rq__SqlEntry *entry = rq__sql_entry__unpack(rq_arena_allocator(c->arena), body.size, body.data);
        bool grows = entry == NULL;
        /* Groups are queued writes. The gateway applied the limit before it acknowledged them. */
        for (size_t i = 0; !grows && entry->n_groups == 0 && i < entry->n_statements; i++)
                grows = size_limit_refuses(rq_bytes_of(entry->statements[i]->sql.data, entry->statements[i]->sql.len));
        rq_arena_reset(c->arena);
        return grows;
}

/* The gateway applies the limit to loads, because it sees all of their chunks. */
bool databases_is_too_full(consensus *c, uint64_t database, uint8_t kind, rq_bytes body) {
        const full_databases *full = c->full_databases;
        for (size_t i = 0; i < full->count; i++)
                if (full->numbers[i] == database)
                        return kind == RECORD_SQL && entry_may_grow(c, body);
        return false;
}

rq_err databases_propose(consensus *c, uint64_t database, const driver_proposal *proposal, rq_bytes body) {
        RQ_CLEANUP(rq_buf_done) rq_buf wrapped = {0};
        database_record inner = { .database = database, .kind = proposal->kind, .body = body };
        driver_proposal outer = *proposal;
        outer.kind = RECORD_DATABASE;
        const rq_err r = database_record_encode(&inner, &wrapped);
        if (r < 0)
                return r;
        if (database_record_decode(rq_buf_bytes(&wrapped), &inner) < 0)
                return RQ_EINVAL;
        return driver_propose(c->driver, &outer, rq_buf_bytes(&wrapped));
}
