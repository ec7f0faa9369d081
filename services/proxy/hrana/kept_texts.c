#include "hrana/kept_texts.h"

#include "base/cleanup.h"

enum { TEXT_OVERHEAD_BYTES = 32 }; /* so that empty texts count, too */

typedef struct entry {
        rq_list node;
        fair_entry of_owner;
        quota_hold stream, bytes, memory;
        holding holding;
        uint64_t name, since_us;
        bool in_transaction;
        hrana_texts texts;
} entry;

size_t kept_texts_size(const hrana_texts *texts) { return texts->bytes + (size_t) texts->count * TEXT_OVERHEAD_BYTES; }

static hrana_texts remove_entry(kept_texts *kept, entry *e) {
        const hrana_texts texts = e->texts;
        (void) rq_table_remove(&kept->by_name, e->name);
        rq_list_remove(&e->node);
        fair_queue_remove(&kept->by_owner[e->in_transaction], &e->of_owner);
        holding_release(&e->holding);
        quota_release(&e->stream);
        quota_release(&e->bytes);
        budget_release(kept->budget, &e->memory);
        free(e);
        return texts;
}

static void drop(kept_texts *kept, entry *e) {
        hrana_texts texts = remove_entry(kept, e);
        hrana_texts_done(&texts);
}

static void expire(kept_texts *kept, uint64_t now_us) {
        for (rq_list *node = kept->by_age.next, *next; node != &kept->by_age; node = next) {
                entry *e = RQ_LIST_ENTRY(node, entry, node);
                next = node->next;
                if (now_us - e->since_us < KEPT_IDLE_S * UINT64_C(1000000))
                        return;
                drop(kept, e);
        }
}

/* An owner gives up no more than it adds. One that has nothing to give up is still within the budget.
 * False: the new stream must yield to transactions. */
static bool make_space(kept_texts *kept, uint64_t owner, size_t size, bool in_transaction) {
        bool lacks_stream = !quota_allows(&kept->streams, owner, 1);
        size_t freed = 0;
        while (lacks_stream || (freed < size && !quota_allows(&kept->bytes, owner, size))) {
                fair_entry *oldest = fair_queue_oldest(&kept->by_owner[false], owner)
                                             ?: fair_queue_oldest(&kept->by_owner[true], owner);
                if (oldest == NULL)
                        break;
                entry *e = RQ_LIST_ENTRY(oldest, entry, of_owner);
                if (e->in_transaction && !in_transaction)
                        return false;
                freed += e->bytes.amount;
                lacks_stream = false;
                drop(kept, e);
        }
        return true;
}

void kept_texts_init(kept_texts *kept, client_budget *budget) {
        *kept = (kept_texts) { .budget = budget };
        rq_list_init(&kept->by_age);
        fair_queue_init(&kept->by_owner[false]);
        fair_queue_init(&kept->by_owner[true]);
        quota_init(&kept->streams, RESOURCE_PROXY_STREAMS, 0);
        quota_init(&kept->bytes, RESOURCE_PROXY_STORED_SQL, 0);
}

void kept_texts_done(kept_texts *kept) {
        expire(kept, UINT64_MAX);
        rq_table_done(&kept->by_name);
        fair_queue_done(&kept->by_owner[false]);
        fair_queue_done(&kept->by_owner[true]);
        quota_done(&kept->streams);
        quota_done(&kept->bytes);
}

static void on_client_lost(holding *h, const holding_loss *loss) {
        (void) loss;
        drop(h->arg, RQ_LIST_ENTRY(h, entry, holding));
}

rq_err kept_texts_put(kept_texts *kept, const holder *by, bool in_transaction, hrana_texts *take_texts, uint64_t now_us,
                      uint64_t *ret_name) {
        static const holding_kind of_texts = { .end = on_client_lost, .needs_query = true };
        entry *e = malloc(sizeof *e);
        const uint64_t name = ++kept->last_name, owner = by->owner;
        const size_t size = kept_texts_size(take_texts);
        if (e == NULL || rq_table_put(&kept->by_name, name, e) < 0) {
                free(e);
                return RQ_ENOMEM;
        }
        expire(kept, now_us);
        const bool is_kept = make_space(kept, owner, size, in_transaction);
        *e = (entry) { .name = name, .since_us = now_us, .in_transaction = in_transaction,
                       .texts = RQ_TAKE(*take_texts, (hrana_texts) {0}) };
        rq_list_append(&kept->by_age, &e->node);
        fair_queue_push(&kept->by_owner[in_transaction], &e->of_owner, owner);
        quota_charge(&kept->streams, &e->stream, owner, 1);
        quota_charge(&kept->bytes, &e->bytes, owner, size);
        budget_charge(kept->budget, &e->memory, owner, size);
        holding_take(&e->holding, &of_texts, kept, by);
        if (!is_kept)
                drop(kept, e);
        *ret_name = name;
        return RQ_OK;
}

bool kept_texts_take(kept_texts *kept, uint64_t name, uint64_t now_us, hrana_texts *ret_texts) {
        expire(kept, now_us);
        entry *e = rq_table_get(&kept->by_name, name);
        if (e == NULL)
                return false;
        *ret_texts = remove_entry(kept, e);
        return true;
}
