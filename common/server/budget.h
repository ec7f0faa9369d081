/* The memory that a process holds for its clients. The quota shares it between owners. Within an owner's share, large
 * amounts leave space free, so that they never keep its own small requests out. Loop thread only. */
#ifndef RQ_SERVER_BUDGET_H
#define RQ_SERVER_BUDGET_H

#include "share/quota.h"

enum {
        BUDGET_TINY_BYTES   = 16 * 1024,   /* an amount up to this leaves nothing free */
        BUDGET_SMALL_BYTES  = 128 * 1024,  /* 8 MiB */
        BUDGET_MEDIUM_BYTES = 1024 * 1024, /* 16 MiB; a larger one 32 MiB */
};

/* Zero-initialize, and call quota_init(). */
typedef struct client_budget {
        quota quota;
        uint64_t high_bytes; /* since free memory was last returned to the system */
} client_budget;

/* Whether an owner may take more_bytes for something of this size. */
bool budget_allows(const client_budget *b, uint64_t owner, size_t more_bytes, size_t size);
/* The same for a caller that refuses a request otherwise, which is counted. */
bool budget_admits(client_budget *b, uint64_t owner, size_t more_bytes, size_t size);

/* Sets a hold. False: the budget does not allow it, and nothing changed. A hold may always shrink. */
bool budget_take(client_budget *b, quota_hold *hold, uint64_t owner, size_t size);

/* Sets it unconditionally, for memory that is in use already. */
void budget_charge(client_budget *b, quota_hold *hold, uint64_t owner, size_t size);

static inline void budget_release(client_budget *b, quota_hold *hold) { budget_charge(b, hold, 0, 0); }

#endif
