/* Steps that run on the loop's thread, and their bounds (docs/internals/transactions.md#quick-steps). */
#include "transactions/open_transaction_private.h"

#include "changes/sqlite_rows.h"
#include "core/sql_start.h"
#include "disk/damage.h"
#include "disk/vfs.h"
#include "sqlite/sqlite_memory.h"

enum {
        TRY_US               = 1000,
        TRY_FILE_READS_MAX   = 32,
        TRY_MEMORY_BYTES_MAX = 512 * 1024,
        TRY_QUERY_BYTES_MAX  = 16 * 1024,
        REPLAY_US_MAX        = 10 * 1000, /* of the earlier steps, which an abandoned try repeats */
        END_VIEW_BYTES_MAX   = 1024 * 1024,
        END_ENTRY_BYTES_MAX  = 32 * 1024,
};

static bool is_known_to_be_quick(open_transaction *t, const Rq__Request *query) {
        const uint64_t schema_index = applier_schema_index(t->applier);
        const Rq__Session *session = query->session;
        if (session != NULL && session_has_temporary(rq_bytes_of(session->notes.data, session->notes.len)))
                return false;
        if (schema_index > t->schema_index || query->n_statements > 1 ||
            (query->render != NULL && query->render->describe))
                return false;
        if (query->n_statements == 0)
                return true;
        const Rq__Statement *first = query->statements[0];
        if (protobuf_c_message_get_packed_size(&first->base) > TRY_QUERY_BYTES_MAX)
                return false;
        const rq_bytes sql = sql_start(rq_bytes_of(first->sql.data, first->sql.len));
        const bool is_row = first->n_parameters == 0 && sql_insert_split(&t->context.row, sql); /* request_run.c */
        return statements_is_trusted(t->context.statements, is_row ? rq_buf_bytes(&t->context.row.sql) : sql,
                                     schema_index);
}

/* Virtual tables write what they hold back at any later statement, and may not survive its failure
 * (docs/internals/storage.md#failures). */
static bool can_be_restored(const open_transaction *t, const Rq__Request *query) {
        return t->may_try && !t->suspect && t->spent_us <= REPLAY_US_MAX && open_transaction_ends_quickly(t) &&
               !t->schema_changed && !t->context.has_temporary && !t->context.analyzed &&
               !rq_sqlite_writes_virtual(t->context.db) && open_transaction_has_rules_of(t, query);
}

bool open_transaction_runs_quickly(open_transaction *t, const Rq__Request *query) {
        return (!t->begun || can_be_restored(t, query)) && is_known_to_be_quick(t, query);
}

bool open_transaction_ends_quickly(const open_transaction *t) {
        return !t->needs_replay && view_bytes(t->view) <= END_VIEW_BYTES_MAX && t->entry.size <= END_ENTRY_BYTES_MAX &&
               t->context.dropped.count == 0;
}

static bool send_nothing(void *arg, uint64_t index, rq_bytes json) {
        (void) arg;
        (void) index;
        (void) json;
        return false;
}

/* False after any error, since the bounds may have caused it. */
static bool execute_within_bounds(open_transaction *t, const Rq__Request *query) {
        static const atomic_bool never = false;
        statements_trusted_begin(t->context.statements, applier_schema_index(t->applier));
        sqlite_memory_limit(TRY_MEMORY_BYTES_MAX);
        vfs_hasty_begin(TRY_FILE_READS_MAX);
        open_transaction_execute(t, query, &(step_io) { .stop = &never, .send = send_nothing, .timeout_us = TRY_US,
                                                        .counting = COUNT_TRY });
        const bool done = !vfs_hasty_end() && !t->run.failed && t->run.error >= 0 && !t->gave_up && t->over == NULL &&
                          !json_failed(t->context.json) && !damage_was_met(false) && request_run_is_open(&t->run);
        sqlite_memory_limit(0);
        statements_trusted_end(t->context.statements, !done);
        t->deadline_us = UINT64_MAX;
        return done;
}

bool open_transaction_try(open_transaction *t, const Rq__Request *query, transaction_outcome *ret_outcome) {
        if (open_transaction_enter(t, query) != NULL)
                return false;
        open_transaction_advance_clock(t, query);
        if (!execute_within_bounds(t, query)) {
                t->needs_replay = true;
                t->may_try = false;
                return false;
        }
        *ret_outcome = open_transaction_conclude(t);
        return true;
}
