/* Shares one limited resource between owners: databases, or client addresses before authentication.
 *
 * Any owner may take while the total stays within the limit, so one that is alone can use all of it. Above the limit
 * lies a reserve. An owner may draw on it as long as it then holds no more than what remains free: the first neighbor
 * can get half of the reserve, the next one half of the rest, and the last unit goes to an owner that has none. No
 * owner is granted more than the limit, and nothing is evicted. This is the dynamic threshold of Choudhury and
 * Hahne (IEEE/ACM Transactions on Networking, 1998), applied to the reserve alone.
 *
 * A quota and its holds belong to one thread, or to one mutex. A quota must not move while anything is held. */
#ifndef RQ_SHARE_QUOTA_H
#define RQ_SHARE_QUOTA_H

#include "base/bytes.h"
#include "base/table.h"
#include "share/resources.h"

typedef struct quota quota;

/* Private. */
typedef struct quota_account {
        quota *quota;
        uint64_t owner, held;
} quota_account;

struct quota {
        resource_id resource;
        uint64_t limit, reserve;
        uint64_t used;           /* by all owners */
        uint64_t refusals;       /* by quota_take(); a caller that refuses after quota_allows() adds its own */

        /* Private. */
        uint64_t counted;        /* without what quota_charge() gave an owner above the limit */
        rq_table accounts;
        quota_account *recent;   /* stays when it is empty, so that a single owner causes no allocations */
        quota_account unlisted;  /* for owners whose account could not be allocated */
};

/* What one request, session or buffer holds. Zero-initialize, and end with quota_release(). It may be moved. */
typedef struct quota_hold {
        quota_account *account;  /* NULL if amount is 0 */
        uint64_t amount;
} quota_hold;

/* limit: 0 for the one in the table. */
void quota_init(quota *q, resource_id id, uint64_t limit);
/* All holds must have been released. Accepts a zeroed quota. */
void quota_done(quota *q);

uint64_t quota_held(const quota *q, uint64_t owner);

/* Whether the owner may take so much in addition to what it holds. With more = 0: whether what it holds is within
 * its share. */
bool quota_allows(const quota *q, uint64_t owner, uint64_t more);

/* Sets a hold to this amount and owner. False: the owner's share doesn't allow that, and nothing has changed. A hold
 * may always shrink. */
bool quota_take(quota *q, quota_hold *hold, uint64_t owner, uint64_t amount);
/* The same without a check, for what is in use already. An owner's excess over the limit costs its neighbors
 * nothing. */
void quota_charge(quota *q, quota_hold *hold, uint64_t owner, uint64_t amount);

void quota_release_held(quota_hold *hold);
static inline void quota_release(quota_hold *hold) {
        if (hold->account != NULL)
                quota_release_held(hold);
}

/* What the largest holder has; 0: nothing is held, and *ret_owner is unchanged. */
uint64_t quota_largest(const quota *q, uint64_t *ret_owner);

enum { QUOTA_HOLDERS_MAX = 5 };

typedef struct quota_holder { uint64_t owner, held; } quota_holder;

typedef struct quota_summary {
        resource_id resource;
        uint64_t limit, reserve, used, refusals;
        quota_holder holders[QUOTA_HOLDERS_MAX]; /* the largest first */
        size_t holder_count;
} quota_summary;

/* For a status (report.h). Visits every owner. */
void quota_summarize(const quota *q, quota_summary *ret_summary);

/* The owner for a name or an address, which differs from the numbers of databases. */
uint64_t quota_owner_of(rq_bytes name);

/* Whether others hold most of the resource, so that a refusal is not this owner's fault. */
bool quota_is_neighbor(const quota *q, uint64_t owner);

enum { QUOTA_REFUSAL_BYTES = 384 };

/* Why the owner was refused, with the resource, the database and the remedy. database: its name; empty for the default
 * database, which gets the released text alone while it has no neighbors. Returns text. */
const char *quota_refusal(const quota *q, uint64_t owner, rq_bytes database, char text[static QUOTA_REFUSAL_BYTES]);

/* The name in the refusal of a service that knows only numbers. The gateway replaces it (core/failure.c). */
#define QUOTA_UNNAMED "in use"
/* The offset of that name, if the text begins with such a refusal; else 0. Text that is quoted later never matches. */
size_t quota_refusal_find_unnamed(rq_bytes text);

#endif
