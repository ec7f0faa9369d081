#include "session/idle_transactions.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "request/holding.h"

enum { MARGIN_US = 10 * 1000 * 1000 }; /* by then the store has applied its idle timeout */

typedef struct idle_transaction {
        holding holding;
        rq_list node;
        rq_uuid id;
        uint64_t database, since_us;
} idle_transaction;

typedef struct owed_rollback {
        rq_uuid id;
        uint64_t database;
} owed_rollback;

struct idle_transactions {
        rq_table by_id;
        rq_list by_age; /* the oldest first */
        rq_buf owed;    /* of owed_rollback */
        idle_transaction_end *roll_back;
};

static uint64_t key_of(const rq_uuid *id) { return rq_get_u64(id->bytes) ^ rq_get_u64(id->bytes + 8); }

static idle_transaction *oldest(const idle_transactions *all) {
        return RQ_LIST_ENTRY(all->by_age.next, idle_transaction, node);
}

static void forget(idle_transactions *all, idle_transaction *t) {
        holding_return(&t->holding);
        rq_list_remove(&t->node);
        free(rq_table_remove(&all->by_id, key_of(&t->id)));
}

idle_transactions *idle_transactions_new(idle_transaction_end *roll_back) {
        idle_transactions *all = calloc(1, sizeof *all);
        if (all == NULL)
                return NULL;
        rq_list_init(&all->by_age);
        all->roll_back = roll_back;
        return all;
}

idle_transactions *idle_transactions_free(idle_transactions *all) {
        if (all == NULL)
                return NULL;
        while (all->by_id.count > 0)
                forget(all, oldest(all));
        rq_table_done(&all->by_id);
        rq_buf_done(&all->owed);
        free(all);
        return NULL;
}

static void end(gateway *gw, holding *h) {
        idle_transaction *t = RQ_LIST_ENTRY(h, idle_transaction, holding);
        const rq_uuid id = t->id;
        const uint64_t database = t->database;
        forget(gw->idle_transactions, t);
        gw->idle_transactions->roll_back(gw, database, &id);
}

void idle_transactions_watch(const exchange *step, const rq_uuid *id) {
        static const holding_kind kind = { .end = end };
        idle_transactions *all = step->gw->idle_transactions;
        if (!holding_can_end(step) || rq_table_get(&all->by_id, key_of(id)) != NULL)
                return;
        const uint64_t now_us = rq_clock_mono_us();
        while (all->by_id.count > 0 &&
               now_us - oldest(all)->since_us > step->gw->config->transaction_idle_us + MARGIN_US)
                forget(all, oldest(all));
        idle_transaction *t = malloc(sizeof *t);
        if (t == NULL || rq_table_put(&all->by_id, key_of(id), t) < 0) {
                free(t);
                return;
        }
        *t = (idle_transaction) { .id = *id, .database = step->params.database, .since_us = now_us };
        rq_list_append(&all->by_age, &t->node);
        holding_acquire(&t->holding, &kind, step);
}

bool idle_transactions_unwatch(gateway *gw, uint64_t database, const rq_uuid *id) {
        idle_transactions *all = gw->idle_transactions;
        idle_transaction *t = all != NULL && all->by_id.count > 0 ? rq_table_get(&all->by_id, key_of(id)) : NULL;
        if (t == NULL || t->database != database || !rq_uuid_equal(&t->id, id))
                return false;
        forget(all, t);
        return true;
}

void idle_transactions_owe(gateway *gw, uint64_t database, const rq_uuid *id) {
        if (gw->idle_transactions != NULL)
                (void) rq_buf_append(&gw->idle_transactions->owed, &(owed_rollback) { *id, database },
                                     sizeof(owed_rollback));
}

bool idle_transactions_is_owed(gateway *gw, const rq_uuid *id) {
        idle_transactions *all = gw->idle_transactions;
        if (all->owed.size == 0)
                return false;
        ipc_link *store = ipc_connector_link(gw->store);
        if (store != NULL && ipc_link_queued_bytes(store) == 0) {
                rq_buf again = RQ_TAKE(all->owed, (rq_buf) {0});
                owed_rollback one;
                for (size_t at = 0; at < again.size; at += sizeof one) {
                        memcpy(&one, again.data + at, sizeof one);
                        all->roll_back(gw, one.database, &one.id); /* which may owe it again */
                }
                rq_buf_done(&again);
        }
        return all->owed.size > 0 && memmem(all->owed.data, all->owed.size, id, sizeof *id) != NULL;
}
