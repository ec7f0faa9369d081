#include "share/quota.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/keyed_hash.h"

static uint64_t lower(uint64_t a, uint64_t b) { return a < b ? a : b; }

void quota_init(quota *q, resource_id id, uint64_t limit) {
        *q = (quota) { .resource = id, .limit = limit != 0 ? limit : resource_table[id].limit, .unlisted.quota = q };
        rq_assert(q->limit > 0);
        q->limit = lower(q->limit, UINT64_MAX / 8); /* no sum below overflows */
        q->reserve = resource_reserve(id, q->limit);
}

void quota_done(quota *q) {
        rq_assert(q->used == 0 && q->counted == 0 && q->accounts.count <= 1);
        free(q->recent);
        rq_table_done(&q->accounts);
        *q = (quota) {0};
}

static quota_account *find_account(const quota *q, uint64_t owner) {
        return q->recent != NULL && q->recent->owner == owner ? q->recent : rq_table_get(&q->accounts, owner);
}

static void close_if_unused(quota *q, quota_account *a) {
        if (a != NULL && a->held == 0 && a != q->recent && a != &q->unlisted)
                free(rq_table_remove(&q->accounts, a->owner));
}

static quota_account *open_account(quota *q, uint64_t owner) {
        quota_account *a = find_account(q, owner), *before = q->recent;
        if (a == NULL) {
                a = malloc(sizeof *a);
                if (a == NULL || rq_table_put(&q->accounts, owner, a) < 0) {
                        free(a);
                        return &q->unlisted;
                }
                *a = (quota_account) { .quota = q, .owner = owner };
        }
        q->recent = a;
        close_if_unused(q, before);
        return a;
}

static void set_held(quota *q, quota_account *a, uint64_t held) {
        q->used += held - a->held;
        q->counted += lower(held, q->limit) - lower(a->held, q->limit);
        a->held = held;
}

uint64_t quota_held(const quota *q, uint64_t owner) {
        const quota_account *a = find_account(q, owner);
        return a != NULL ? a->held : 0;
}

bool quota_allows(const quota *q, uint64_t owner, uint64_t more) {
        if (more > q->limit)
                return false;
        if (q->used + more <= q->limit)
                return true;
        const uint64_t held = quota_held(q, owner) + more, total = q->counted + more;
        return held <= q->limit && (total <= q->limit || total + held <= q->limit + q->reserve + 1);
}

void quota_release_held(quota_hold *hold) {
        quota_account *a = hold->account;
        rq_assert(hold->amount > 0 && hold->amount <= a->held);
        set_held(a->quota, a, a->held - hold->amount);
        close_if_unused(a->quota, a);
        *hold = (quota_hold) {0};
}

static bool is_of(const quota_hold *hold, uint64_t owner) {
        return hold->account != NULL && hold->account->owner == owner;
}

void quota_charge(quota *q, quota_hold *hold, uint64_t owner, uint64_t amount) {
        rq_assert(hold->account == NULL || hold->account->quota == q);
        if (amount == 0 || !is_of(hold, owner))
                quota_release(hold);
        if (amount == 0)
                return;
        if (hold->account == NULL)
                hold->account = open_account(q, owner);
        set_held(q, hold->account, hold->account->held - hold->amount + amount);
        hold->amount = amount;
}

bool quota_take(quota *q, quota_hold *hold, uint64_t owner, uint64_t amount) {
        const bool moves = hold->account != NULL && !is_of(hold, owner);
        const uint64_t owner_before = moves ? hold->account->owner : 0, amount_before = hold->amount;
        if (moves)
                quota_release(hold);
        if (amount <= hold->amount || quota_allows(q, owner, amount - hold->amount)) {
                quota_charge(q, hold, owner, amount);
                return true;
        }
        if (moves)
                quota_charge(q, hold, owner_before, amount_before);
        q->refusals++;
        return false;
}

uint64_t quota_largest(const quota *q, uint64_t *ret_owner) {
        const quota_account *a;
        uint64_t most = 0;
        for (size_t cursor = 0; (a = rq_table_next(&q->accounts, &cursor, NULL)) != NULL;) {
                if (a->held > most) {
                        most = a->held;
                        *ret_owner = a->owner;
                }
        }
        return most;
}

void quota_summarize(const quota *q, quota_summary *ret_summary) {
        quota_summary s = { .resource = q->resource, .limit = q->limit, .reserve = q->reserve, .used = q->used,
                            .refusals = q->refusals };
        const quota_account *a;
        for (size_t cursor = 0; (a = rq_table_next(&q->accounts, &cursor, NULL)) != NULL;) {
                if (a->held <= s.holders[QUOTA_HOLDERS_MAX - 1].held)
                        continue;
                s.holder_count += s.holder_count < QUOTA_HOLDERS_MAX;
                size_t at = s.holder_count - 1;
                for (; at > 0 && s.holders[at - 1].held < a->held; at--)
                        s.holders[at] = s.holders[at - 1];
                s.holders[at] = (quota_holder) { a->owner, a->held };
        }
        *ret_summary = s;
}

uint64_t quota_owner_of(rq_bytes name) {
        /* The key needn't be secret: to be charged as another owner, a client would need a second preimage. */
        return rq_keyed_hash(&(rq_hash_key) {0}, name).low | UINT64_C(1) << 63;
}

bool quota_is_neighbor(const quota *q, uint64_t owner) {
        const uint64_t held = quota_held(q, owner);
        return held <= q->reserve && q->used - held > held && q->used - held > q->limit / 2;
}

const char *quota_refusal(const quota *q, uint64_t owner, rq_bytes database, char text[static QUOTA_REFUSAL_BYTES]) {
        const resource *r = &resource_table[q->resource];
        const bool in_mib = r->is_bytes && q->limit >= RESOURCE_MIB;
        if (database.size == 0 && quota_held(q, owner) == q->used) {
                (void) snprintf(text, QUOTA_REFUSAL_BYTES, "%s", r->refusal);
                return text;
        }
        if (database.size == 0)
                database = rq_bytes_text("default");
        const bool is_neighbor = quota_is_neighbor(q, owner);
        (void) snprintf(text, QUOTA_REFUSAL_BYTES, "%s (database %.*s %s %s, limit %" PRIu64 "%s%s%s; %s)", r->refusal,
                        (int) database.size, (const char *) database.data,
                        is_neighbor ? "has only a reserve while other clients use up" : "has used up its share of",
                        r->what,
                        in_mib ? q->limit / RESOURCE_MIB : q->limit, in_mib ? " MiB" : r->is_bytes ? " bytes" : "",
                        r->flag != NULL ? ", " : "", r->flag != NULL ? r->flag : "",
                        is_neighbor ? "try again later, or tell the operator" : r->remedy);
        return text;
}

size_t quota_refusal_find_unnamed(rq_bytes text) {
        static const char unnamed[] = " (database " QUOTA_UNNAMED " ";
        for (const resource *r = resource_table; r < resource_table + RESOURCE_COUNT; r++) {
                const size_t size = strlen(r->refusal);
                if (size > 0 && text.size >= size + strlen(unnamed) && memcmp(text.data, r->refusal, size) == 0 &&
                    memcmp(text.data + size, unnamed, strlen(unnamed)) == 0)
                        return size + strlen(unnamed) - strlen(QUOTA_UNNAMED " ");
        }
        return 0;
}
