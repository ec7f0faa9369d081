#include "server/budget.h"

#include <malloc.h>

enum { TRIM_BYTES = 16 * 1024 * 1024 };

/* A neighbor on the reserve holds too little to leave anything free. */
bool budget_allows(const client_budget *b, uint64_t owner, size_t more_bytes, size_t size) {
        const quota *q = &b->quota;
        const uint64_t free_mib = size <= BUDGET_TINY_BYTES     ? 0
                                  : size <= BUDGET_SMALL_BYTES  ? 8
                                  : size <= BUDGET_MEDIUM_BYTES ? 16
                                                                : 32;
        return quota_allows(q, owner, more_bytes + free_mib * RESOURCE_MIB) ||
               (quota_held(q, owner) + more_bytes <= q->reserve / 2 && quota_allows(q, owner, more_bytes));
}

bool budget_admits(client_budget *b, uint64_t owner, size_t more_bytes, size_t size) {
        const bool allows = budget_allows(b, owner, more_bytes, size);
        b->quota.refusals += !allows;
        return allows;
}

bool budget_take(client_budget *b, quota_hold *hold, uint64_t owner, size_t size) {
        if (size > hold->amount && !budget_admits(b, owner, size - hold->amount, size))
                return false;
        budget_charge(b, hold, owner, size);
        return true;
}

void budget_charge(client_budget *b, quota_hold *hold, uint64_t owner, size_t size) {
        quota_charge(&b->quota, hold, owner, size);
        if (b->quota.used > b->high_bytes) {
                b->high_bytes = b->quota.used;
        } else if (b->high_bytes - b->quota.used > TRIM_BYTES) {
                /* The next holder may use a file or a mapping, in addition to the holes in the heap. */
                b->high_bytes = b->quota.used;
                (void) malloc_trim(0);
        }
}
