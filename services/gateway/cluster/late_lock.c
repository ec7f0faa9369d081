#include "cluster/late_lock.h"

#include "cluster/backend.h"
#include "cluster/turn.h"

static const exchange_wait for_barrier = { .on_deadline = exchange_go_on };

void late_lock_offer(exchange *ex) {
        if (ex->may_write && !turn_is_held_by(ex) && turn_allows_brief(ex))
                ex->op->interactive.lock = LOCK_OFFERED;
}

static void send_step(exchange *ex) { backend_start_call(ex, ex->op->done); }

static void on_barrier(exchange *barrier, unsigned status, rq_bytes result) {
        exchange *ex = exchange_find(&barrier->gw->exchanges, *(const uint64_t *) exchange_own(barrier));
        (void) status;
        (void) result;
        exchange_free(barrier);
        if (ex != NULL && exchange_waits_for(ex, &for_barrier))
                exchange_go_on(ex);
}

/* A read of its own waits for the earlier writes. The step itself must not pass through consensus, where it could
 * outlast its timeout and be overtaken by the next one. */
static void wait_for_writes(exchange *ex, uint64_t limit_us) {
        const uint64_t left_us = exchange_time_left_us(ex);
        exchange *barrier = NULL;
        if (!turn_is_caught_up(ex))
                barrier = exchange_open_internal(ex->gw, left_us < limit_us ? left_us : limit_us);
        if (barrier == NULL) {
                send_step(ex);
                return;
        }
        *(uint64_t *) exchange_own(barrier) = ex->id;
        barrier->params.database = ex->params.database;
        ex->go_on = send_step;
        exchange_hold(ex, &for_barrier, left_us);
        const bool is_contended = turn_writes_are_under_way(ex->gw, ex->params.database);
        backend_start_internal(barrier, WAY_READ, is_contended ? READ_STRONG : READ_WEAK, "SELECT 1", on_barrier);
}

static void take(exchange *ex) {
        if (!turn_allows_brief(ex)) {
                turn_give_back(ex->gw, ex->params.database, &ex->op->interactive.id);
                send_step(ex);
        } else if (turn_take(ex, take)) {
                ex->op->interactive.lock = LOCK_TAKEN;
                wait_for_writes(ex, turn_make_brief(ex));
        }
}

void late_lock_take(exchange *ex) {
        ex->op->interactive.lock = LOCK_UNSTATED;
        ex->params.database_is_hint = false; /* the transaction was found in this database */
        exchange_renew_id(ex);
        take(ex);
}
