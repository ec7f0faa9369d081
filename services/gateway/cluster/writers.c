#include "cluster/writers.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/backend.h"
#include "cluster/database_names.h"
#include "cluster/write_locks.h"
#include "feature_levels.h"
#include "messages/statement.h"

enum {
        SCANNED_BYTES_MAX = 256 * 1024, /* of a request's SQL */
        STALL_US          = LOCK_TICK_MS * 1000,
};

static const exchange_wait for_barrier = { .on_deadline = exchange_go_on };

static write_lock *lock_of(const exchange *ex) { return write_locks_find(ex->gw, ex->params.database); }
static bool holds_lock(const exchange *ex) { return write_lock_is_held_by(lock_of(ex), operation_transaction(ex)); }

/* Whatever sends the exchange will see that it is too late. */
static bool may_not_wait(const exchange *ex) { return rq_clock_mono_us() >= ex->deadline_us || ex->gw->stopping; }

static void send_step(exchange *ex) { backend_start_call(ex, ex->op->request.done); }

static writer *writer_of(const exchange *ex) { return contention_find(ex->gw, operation_transaction(ex)); }

static queue_member *member_of(const write_lock *lock, const rq_uuid *transaction) {
        return lock != NULL ? commit_queue_find(lock->queue, transaction_hash(transaction)) : NULL;
}

static void end_member(write_lock *lock, queue_member *m, member_outcome outcome) {
        if (member_is_queued(m))
                write_lock_advance_soon(lock);
        commit_queue_end(lock->queue, m, outcome);
}

static insert_plan plan_of(const exchange *ex) {
        insert_plan plan = {0};
        size_t left = SCANNED_BYTES_MAX;
        rq_bytes sql;
        for (size_t at = 0; left > 0 && statements_next(rq_buf_bytes(&ex->op->request.statements), &at, &sql);) {
                sql.size = sql.size < left ? sql.size : left;
                left -= sql.size;
                insert_plan_add(&plan, sql);
        }
        return plan;
}

/* --- steps that need the current state -------------------------------------------------- */

static void on_barrier(exchange *barrier, unsigned status, rq_bytes result) {
        exchange *ex = exchange_find(&barrier->gw->exchanges, *(const uint64_t *) exchange_own(barrier));
        write_lock *lock = lock_of(barrier);
        (void) result;
        exchange_free(barrier);
        if (ex == NULL || !exchange_waits_for(ex, &for_barrier))
                return;
        if (status == 200 && lock != NULL)
                lock->store_may_lag = false;
        exchange_go_on(ex);
}

/* A read of its own waits for the earlier writes. The step itself must not pass through consensus, where it could
 * outlast its timeout and be overtaken by the next one. */
static void send_after_barrier(exchange *ex, read_level level) {
        const uint64_t left_us = exchange_time_left_us(ex), limit_us = write_lock_brief_us(ex->gw);
        exchange *barrier = exchange_open_internal(ex->gw, left_us < limit_us ? left_us : limit_us);
        if (barrier == NULL) {
                send_step(ex);
                return;
        }
        *(uint64_t *) exchange_own(barrier) = ex->id;
        barrier->params.database = ex->params.database;
        ex->go_on = send_step;
        exchange_hold(ex, &for_barrier, left_us);
        backend_start_internal(barrier, WAY_READ, level, "SELECT 1", on_barrier);
}

/* --- transactions with the lock --------------------------------------------------------- */

bool writers_take_lock(exchange *ex, void (*again)(exchange *ex)) {
        write_lock *lock = may_not_wait(ex) ? NULL : write_locks_find_or_add(ex->gw, ex->params.database);
        if (lock != NULL && !write_lock_take(lock, ex, again))
                return false;
        if (lock != NULL && ex->op->writer.locks_briefly)
                write_lock_make_brief(lock);
        writer *w = lock != NULL ? writer_of(ex) : NULL;
        if (w != NULL) {
                w->had_lock = true;
                w->held_us = rq_clock_mono_us();
        }
        return true;
}

void writers_prolong_lock(const exchange *ex) {
        if (holds_lock(ex) && lock_of(ex)->state == LOCK_HELD)
                write_lock_prolong(lock_of(ex));
}

/* Right after the lock was taken: whether the store is known to have applied all earlier writes. */
static bool is_caught_up(const exchange *ex, bool is_contended) {
        return !is_contended && holds_lock(ex) && lock_of(ex)->follows_commit;
}

/* The transaction must see all writes from before it got the lock. If writes of this node are still in progress, it
 * begins with a strong read, which is ordered after them. */
static void begin_locked(exchange *ex) {
        if (backend_confirms_name(ex) || !writers_take_lock(ex, begin_locked))
                return;
        const bool is_contended = writes_are_in_progress(ex->gw, ex->params.database);
        operation_read_committed(ex, is_contended ? READ_STRONG : READ_WEAK);
        if (is_caught_up(ex, is_contended))
                operation_prepare(ex)->horizon = HORIZON_USUAL;
        send_step(ex);
}

static void run_locked(exchange *ex) {
        if (ex->op->writer.locks_briefly && !write_lock_allows_brief(lock_of(ex))) {
                write_lock_release(lock_of(ex), operation_transaction(ex), false);
                send_step(ex);
        } else if (writers_take_lock(ex, run_locked)) {
                const bool is_contended = writes_are_in_progress(ex->gw, ex->params.database);
                operation_prepare(ex)->interactive.lock = STEP_CATCHES_UP;
                if (is_caught_up(ex, is_contended))
                        send_step(ex);
                else
                        send_after_barrier(ex, is_contended ? READ_STRONG : READ_WEAK);
        }
}

/* A slow transaction gets the whole time limit at a contended insert, but only once. */
static bool locks_briefly(const exchange *ex) {
        const writer *w = writer_of(ex);
        return w == NULL || !w->is_slow || w->had_lock;
}

void writers_run_locked(exchange *ex) {
        operation_prepare(ex)->interactive.lock = STEP_AS_IT_IS;
        ex->op->writer.locks_briefly = locks_briefly(ex);
        ex->params.database_is_hint = false; /* the transaction was found in this database */
        exchange_renew_id(ex);
        run_locked(ex);
}

/* --- concurrent transactions ------------------------------------------------------------ */

static void run_member(exchange *ex, write_lock *lock, queue_member *m, const insert_plan *plan,
                       writer_resume *again) {
        message_interactive *step = &operation_prepare(ex)->interactive;
        if (plan->count > 0 && !may_not_wait(ex)) {
                if (m->state == MEMBER_OPEN && (backend_confirms_name(ex) || write_lock_holds_back(lock, ex, again)))
                        return;
                writer *w = m->state == MEMBER_OPEN ? writer_of(ex) : NULL;
                if (w != NULL)
                        w->held_us = rq_clock_mono_us();
                const bool needs_current = commit_queue_reserve(lock->queue, m, plan, rq_clock_mono_us(), step->floors);
                step->floor_count = (uint8_t) plan->count;
                step->lock = needs_current && step->step == STEP_RUN ? STEP_CATCHES_UP : STEP_AS_IT_IS;
                write_lock_note_place(lock, m);
        }
        if (step->lock == STEP_CATCHES_UP && lock->store_may_lag)
                send_after_barrier(ex, READ_WEAK);
        else
                send_step(ex);
}

static bool has_concurrent_mode(const exchange *ex) {
        const sql_begin_mode mode = ex->op->request.begin_mode;
        return mode == SQL_BEGINS_CONCURRENT ||
               (mode != SQL_BEGINS_EXCLUSIVE &&
                database_transaction_mode(ex->gw, ex->params.database) == TRANSACTIONS_CONCURRENT);
}

static bool may_be_concurrent(const exchange *ex) {
        const node_view *node = &ex->gw->node;
        return node->role == ROLE_LEADER && node->feature_level >= ID_FLOORS_LEVEL && has_concurrent_mode(ex);
}

/* A member keeps its place for as long as it would have kept the lock. Without memory, it gets none. */
static void admit(exchange *ex, const writer *w) {
        write_lock *lock = write_locks_find_or_add(ex->gw, ex->params.database);
        if (lock == NULL || (lock->queue == NULL && (lock->queue = commit_queue_new()) == NULL))
                return;
        lock->queue_used_us = rq_clock_mono_us();
        write_locks_start_ticking(ex->gw);
        queue_member *m = w->falls_back ? NULL : commit_queue_admit(lock->queue, transaction_hash(&w->id), w->held_us);
        ex->gw->metrics.gateway.concurrent_fallbacks += w->falls_back;
        ex->gw->metrics.gateway.concurrent_begun += m != NULL;
        if (m != NULL)
                m->patience_us = ex->op->request.writes || w->is_slow ? ex->gw->config->turn_us
                                                                      : write_lock_patience_us(lock);
}

/* It starts here again after a wait for a place, and when its database's name has got another number. */
void writers_begin(exchange *ex) {
        operation_request *request = operation_prepare(ex);
        request->restart = writers_begin;
        request->interactive.is_concurrent = has_concurrent_mode(ex);
        request->interactive.floor_count = 0;
        if (!ex->may_write && !request->may_write_later) {
                send_step(ex);
                return;
        }
        request->writes |= database_transaction_mode(ex->gw, ex->params.database) == TRANSACTIONS_IMMEDIATE;
        queue_member *m = member_of(lock_of(ex), operation_transaction(ex));
        const bool may_join = m == NULL && may_be_concurrent(ex);
        const insert_plan plan = m != NULL || may_join ? plan_of(ex) : (insert_plan) {0};
        const writer *w = writer_of(ex);
        if (w == NULL && m == NULL) {
                const bool is_concurrent = may_join && !plan.changes_schema && !ex->gw->locks->pause.is_on;
                if ((w = contention_begin(ex, is_concurrent)) != NULL && is_concurrent)
                        admit(ex, w);
                m = member_of(lock_of(ex), operation_transaction(ex));
        }
        if (m != NULL && m->state != MEMBER_OVERTAKEN) {
                if (request->writes && request->level == READ_NONE)
                        operation_read_committed(ex, READ_WEAK);
                run_member(ex, lock_of(ex), m, &plan, writers_begin);
        } else if (request->writes || (w != NULL && w->falls_back)) {
                ex->op->writer.locks_briefly = !request->writes && locks_briefly(ex);
                begin_locked(ex);
        } else {
                send_step(ex);
        }
}

void writers_run(exchange *ex) {
        operation_request *request = operation_prepare(ex);
        write_lock *lock = lock_of(ex);
        queue_member *m = member_of(lock, operation_transaction(ex));
        if (!request->writes && !request->describe)
                contention_note_read(ex);
        if (m == NULL || (m->state != MEMBER_OPEN && m->state != MEMBER_PLACED)) {
                if (request->writes && ex->may_write && !holds_lock(ex) &&
                    (write_lock_allows_brief(lock) || !locks_briefly(ex)))
                        request->interactive.lock = STEP_OFFERS_LOCK;
                send_step(ex);
                return;
        }
        const insert_plan plan = request->describe ? (insert_plan) {0} : plan_of(ex);
        if (plan.changes_schema && m->state == MEMBER_OPEN) {
                ex->op->writer.locks_briefly = m->patience_us < ex->gw->config->turn_us;
                end_member(lock, m, MEMBER_ABORTED);
                run_locked(ex);
        } else {
                run_member(ex, lock, m, &plan, writers_run);
        }
}

void writers_note_step(const exchange *ex, const result_status *status) {
        const message_interactive *step = &ex->op->request.interactive;
        write_lock *lock = step->floor_count > 0 ? lock_of(ex) : NULL;
        queue_member *m = member_of(lock, &step->id);
        if (m == NULL)
                return;
        const bool has_run = status != NULL && status->floor_count == step->floor_count;
        commit_queue_note(lock->queue, m, step->floors, has_run ? status->generated : NULL, step->floor_count);
        write_lock_advance_soon(lock);
}

void writers_note_commit(const exchange *ex) {
        writer *w = writer_of(ex);
        if (w == NULL)
                return;
        w->commit_us = rq_clock_mono_us();
        w->has_lost_lock = w->had_lock && !holds_lock(ex);
}

const char *writers_advice(const exchange *ex) { return contention_advice(ex); }

bool writers_was_overtaken(const exchange *ex) {
        const queue_member *m = member_of(lock_of(ex), operation_transaction(ex));
        return m != NULL && m->state == MEMBER_OVERTAKEN;
}

void writers_end(gateway *gw, uint64_t database, const rq_uuid *transaction, writer_end how) {
        const bool is_applied = how == WRITER_COMMITTED || how == WRITER_CONFLICTED;
        writer *w = contention_find(gw, transaction);
        if (w != NULL && is_applied)
                contention_learn(gw, database, w, how == WRITER_CONFLICTED);
        if (w != NULL)
                contention_forget(gw, w);
        write_lock *lock = write_locks_find(gw, database);
        if (lock == NULL)
                return;
        queue_member *m = member_of(lock, transaction);
        const bool is_committing = m != NULL && (m->state == MEMBER_COMMITTING || m->state == MEMBER_PROPOSED);
        gw->metrics.gateway.concurrent_conflicts += m != NULL && how == WRITER_CONFLICTED;
        if (m != NULL && !(how == WRITER_ROLLED_BACK && is_committing))
                end_member(lock, m, is_applied ? MEMBER_FINISHED : MEMBER_ABORTED);
        exchange *step = how == WRITER_ROLLED_BACK ? write_lock_waiter_of(lock, transaction) : NULL;
        const uint64_t step_id = step != NULL && !operation_is_write(step) ? step->id : 0;
        if (step_id != 0)
                exchange_end_wait(step);
        write_lock_release(lock, transaction, is_applied);
        if (step_id != 0 && (step = exchange_find(&gw->exchanges, step_id)) != NULL)
                send_step(step); /* the store tells it that its transaction is over */
}

/* --- entries ---------------------------------------------------------------------------- */

static queue_member *member_of_entry(const exchange *ex, const write_lock *lock) {
        const operation *op = ex->op;
        const uint64_t key = op->writer.queue_key;
        if (key != 0)
                return op->writer.queue_database == lock->database ? commit_queue_find(lock->queue, key) : NULL;
        return op->request.statements.size == 0 ? member_of(lock, operation_transaction(ex)) : NULL;
}

/* NULL: it inserts nothing, or memory is short. */
static queue_member *admit_plain(exchange *ex, write_lock *lock) {
        operation *op = ex->op;
        const insert_plan plan = plan_of(ex);
        const uint64_t now_us = rq_clock_mono_us(), key = ++ex->gw->locks->last_key;
        writers_end_write(ex);
        queue_member *m = plan.count > 0 && commit_queue_find(lock->queue, key) == NULL
                                  ? commit_queue_admit(lock->queue, key, now_us)
                                  : NULL;
        if (m == NULL)
                return NULL;
        op->writer.queue_key = key;
        op->writer.queue_database = lock->database;
        commit_queue_place(lock->queue, m, &plan, now_us);
        return m;
}

bool writers_hold_back(exchange *ex, void (*again)(exchange *ex)) {
        const operation_request *request = &ex->op->request;
        write_lock *lock = request->of_catalog || request->changes_no_rows ? NULL : lock_of(ex);
        if (lock == NULL || (lock->queue == NULL && !lock_blocks_writes(lock->state)) || may_not_wait(ex))
                return false;
        queue_member *m = member_of_entry(ex, lock);
        if (!member_is_queued(m) && write_lock_holds_back(lock, ex, again))
                return true;
        if (m == NULL && lock->queue != NULL && request->send == NULL && !holds_lock(ex))
                m = admit_plain(ex, lock);
        if (!member_is_queued(m))
                return false;
        const uint64_t left_us = exchange_time_left_us(ex);
        return write_lock_queues(lock, m, ex, ex->params.database_is_hint && left_us > STALL_US ? STALL_US : left_us,
                                 again);
}

bool writers_may_stall(const exchange *ex) {
        const write_lock *lock = lock_of(ex);
        if (lock == NULL)
                return false;
        const queue_member *m = ex->op->writer.queue_key != 0 ? member_of_entry(ex, lock) : NULL;
        return member_is_queued(m) ? rq_clock_mono_us() >= m->since_us + STALL_US : lock_blocks_writes(lock->state);
}

void writers_leave_queue(exchange *ex) {
        write_lock *lock = write_locks_find(ex->gw, ex->op->writer.queue_database);
        const uint64_t key = RQ_TAKE(ex->op->writer.queue_key, 0);
        queue_member *m = lock != NULL ? commit_queue_find(lock->queue, key) : NULL;
        if (m != NULL)
                end_member(lock, m, MEMBER_ABORTED);
}
