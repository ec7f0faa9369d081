#include "hrana/idle_transactions.h"

#include "base/cleanup.h"

enum { SCOPE_BYTES_MAX = 16 * 1024 };

typedef struct entry {
        fair_entry order;
        uint64_t key;
        quota_hold share, memory;
        holding holding;
        stream_scope scope;
        stream_position position;
} entry;

static entry *entry_of(fair_entry *order) { return order != NULL ? RQ_LIST_ENTRY(order, entry, order) : NULL; }

static bool key_of(const stream_position *position, uint64_t *ret_key) {
        return baton_has_transaction(position->baton) &&
               traffic_state_of_session(rq_bytes_text(position->baton), ret_key) == STATE_SESSION_TRANSACTION;
}

static void drop(hrana_proxy *h, entry *e) {
        if (e == NULL)
                return;
        (void) rq_table_remove(&h->idle_by_key, e->key);
        fair_queue_remove(&h->idle_by_age, &e->order);
        quota_release(&e->share);
        holding_release(&e->holding);
        budget_release(&h->proxy->buffers.memory, &e->memory);
        scope_done(&e->scope);
        free(e);
}

static void on_client_lost(holding *h, const holding_loss *loss) {
        (void) loss;
        drop(h->arg, RQ_LIST_ENTRY(h, entry, holding));
}

void idle_transactions_add(hrana_proxy *h, stream_scope *scope, const stream_position *position) {
        static const holding_kind of_transaction = { .end = on_client_lost, .needs_query = true };
        uint64_t key;
        if (!key_of(position, &key) || scope_size(scope) > SCOPE_BYTES_MAX)
                return;
        entry *replaced = rq_table_get(&h->idle_by_key, key);
        if (replaced == NULL && !quota_allows(&h->idle_shares, scope->account, 1)) {
                replaced = entry_of(fair_queue_oldest(&h->idle_by_age, scope->account));
                if (replaced == NULL)
                        return;
        }
        drop(h, replaced);
        entry *e = malloc(sizeof *e);
        if (e == NULL || rq_table_put(&h->idle_by_key, key, e) < 0) {
                free(e);
                return;
        }
        *e = (entry) { .key = key, .scope = *scope, .position = *position };
        *scope = (stream_scope) {0};
        fair_queue_push(&h->idle_by_age, &e->order, e->scope.account);
        quota_charge(&h->idle_shares, &e->share, e->scope.account, 1);
        budget_charge(&h->proxy->buffers.memory, &e->memory, e->scope.account, sizeof *e + scope_size(&e->scope));
        const holder by = scope_holder(&e->scope, h->proxy);
        holding_take(&e->holding, &of_transaction, h, &by);
}

void idle_transactions_remove(hrana_proxy *h, const stream_position *position) {
        uint64_t key;
        if (key_of(position, &key))
                drop(h, rq_table_get(&h->idle_by_key, key));
}

void idle_transactions_init(hrana_proxy *h) {
        fair_queue_init(&h->idle_by_age);
        quota_init(&h->idle_shares, RESOURCE_PROXY_IDLE_TRANSACTIONS, 0);
}

void idle_transactions_roll_back(hrana_proxy *h) {
        for (fair_entry *at = NULL; (at = fair_queue_next(&h->idle_by_age, at)) != NULL;)
                stream_call_discard(h, &entry_of(at)->scope, &entry_of(at)->position,
                                    rq_bytes_text(STREAM_CLOSE_MEMBERS));
}

void idle_transactions_done(hrana_proxy *h) {
        while (h->idle_by_age.count > 0)
                drop(h, entry_of(fair_queue_next(&h->idle_by_age, NULL)));
        rq_table_done(&h->idle_by_key);
        fair_queue_done(&h->idle_by_age);
        quota_done(&h->idle_shares);
}
