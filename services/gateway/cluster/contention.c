#include "cluster/contention.h"

#include <stdlib.h>

#include "base/checksum.h"
#include "base/clock.h"
#include "cluster/write_locks.h"
#include "messages/statement.h"

enum {
        WRITERS_MAX      = 16 * 1024, /* the store ends an idle transaction without a message, so records remain */
        HASHED_BYTES_MAX = 4096,      /* of a step's statements and their parameters */
        QUICK_PART       = 50,        /* of -transaction-turn-timeout; a quicker one succeeds by retrying alone */
};

/* --- records ---------------------------------------------------------------------------- */

static void forget(open_writers *all, writer *w) {
        rq_list_remove(&w->node);
        free(rq_table_remove(&all->by_id, transaction_hash(&w->id)));
}

static writer *oldest(const open_writers *all) { return RQ_LIST_ENTRY(all->by_age.next, writer, node); }

void contention_init(open_writers *all) { rq_list_init(&all->by_age); }

void contention_done(open_writers *all) {
        while (all->by_id.count > 0)
                forget(all, oldest(all));
        rq_table_done(&all->by_id);
        all->by_id = (rq_table) {0};
}

writer *contention_find(const gateway *gw, const rq_uuid *transaction) {
        return rq_table_get(&gw->locks->writers.by_id, transaction_hash(transaction));
}

void contention_forget(gateway *gw, writer *w) { forget(&gw->locks->writers, w); }

/* --- learning --------------------------------------------------------------------------- */

static void hash_first_statement(const operation *op, transaction_run *run) {
        rq_bytes sql = {0};
        size_t size = 0;
        (void) statements_next(rq_buf_bytes(&op->request.statements), &size, &sql);
        size = size < HASHED_BYTES_MAX ? size : HASHED_BYTES_MAX;
        run->shape = sql_shape_hash(sql);
        run->statement = size > 0 ? rq_crc32c(0, op->request.statements.data, size) : 0;
        run->reads = run->shape ^ (sql_may_be_read(sql) ? run->statement : 0);
}

void contention_note_read(const exchange *ex) {
        const rq_buf *sql = &ex->op->request.statements;
        writer *w = contention_find(ex->gw, operation_transaction(ex));
        if (w != NULL && !w->asks_for_lock && sql->size > 0)
                w->run.reads = rq_crc32c(w->run.reads, sql->data,
                                         sql->size < HASHED_BYTES_MAX ? sql->size : HASHED_BYTES_MAX);
}

writer *contention_begin(const exchange *ex, bool is_concurrent) {
        open_writers *all = &ex->gw->locks->writers;
        const operation *op = ex->op;
        if (all->by_id.count == WRITERS_MAX)
                forget(all, oldest(all));
        writer *w = malloc(sizeof *w);
        if (w == NULL || rq_table_put(&all->by_id, transaction_hash(operation_transaction(ex)), w) < 0) {
                free(w);
                return NULL;
        }
        const uint64_t now_us = rq_clock_mono_us();
        *w = (writer) { .id = *operation_transaction(ex), .held_us = now_us,
                        .asks_for_lock = op->request.writes && !is_concurrent,
                        .ignores_mode = op->request.begin_mode == SQL_BEGINS_CONCURRENT,
                        .run = { .begun_us = now_us, .is_concurrent = is_concurrent } };
        rq_list_append(&all->by_age, &w->node);
        if (w->asks_for_lock)
                return w;
        hash_first_statement(op, &w->run);
        const write_lock *lock = write_locks_find(ex->gw, ex->params.database);
        if (lock != NULL && lock->conflicts != NULL) {
                const conflict_advice advice = conflict_history_advise(lock->conflicts, &w->run);
                w->is_slow = advice.is_slow;
                w->falls_back = advice.takes_lock &&
                                (op->request.writes || w->is_slow || write_lock_allows_brief(lock));
        }
        return w;
}

/* Only a conflict creates a history. NULL: there is none. */
static write_lock *lock_with_history(gateway *gw, uint64_t database, bool has_conflicted) {
        write_lock *lock = has_conflicted ? write_locks_find_or_add(gw, database) : write_locks_find(gw, database);
        if (lock != NULL && has_conflicted && lock->conflicts == NULL) {
                lock->conflicts = calloc(1, sizeof *lock->conflicts);
                write_locks_start_ticking(gw);
        }
        return lock != NULL && lock->conflicts != NULL ? lock : NULL;
}

void contention_learn(gateway *gw, uint64_t database, const writer *w, bool has_conflicted) {
        if (w->asks_for_lock || w->commit_us == 0)
                return;
        const uint64_t timeout_us = gw->config->turn_us, took_us = w->commit_us - w->run.begun_us;
        if (has_conflicted && !w->run.is_concurrent && took_us < timeout_us / QUICK_PART)
                return;
        write_lock *lock = lock_with_history(gw, database, has_conflicted);
        if (lock == NULL)
                return;
        if (has_conflicted && w->commit_us - w->held_us >= timeout_us) { /* its retries would only block the others */
                conflict_history_give_up(lock->conflicts, &w->run);
                return;
        }
        const uint64_t now_us = rq_clock_mono_us();
        const bool is_slow = (has_conflicted || w->is_slow) && took_us >= write_lock_patience_us(lock) / 2;
        if (is_slow || has_conflicted)
                lock->conflicts_used_us = now_us;
        if (is_slow)
                conflict_history_note_slow(lock->conflicts, w->run.shape, now_us);
        if (!w->falls_back)
                conflict_history_note(lock->conflicts, &w->run, has_conflicted, now_us);
}

const char *contention_advice(const exchange *commit) {
        const gateway *gw = commit->gw;
        const writer *w = contention_find(gw, operation_transaction(commit));
        if (w == NULL)
                return NULL;
        if (w->has_lost_lock && (w->asks_for_lock || w->commit_us - w->held_us > 2 * write_lock_brief_us(gw)))
                return "It had lost the write lock, because it took longer than -transaction-turn-timeout or a node "
                       "failed. Move slow work out of the transaction, or raise that limit";
        if (w->asks_for_lock || w->ignores_mode)
                return NULL;
        return "To make transactions wait for each other instead, run: rqctl database transactions NAME immediate";
}
