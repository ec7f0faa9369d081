/* What clients hold in the proxy without a request at a node: unread responses, WebSockets, routes, idle streams. A
 * node cannot end these when their database is dropped or their credentials are revoked. So each is listed under its
 * credential, which cluster/recheck.h checks after such a change. Loop thread only. Times are monotonic. */
#ifndef RQ_PROXY_HOLDINGS_H
#define RQ_PROXY_HOLDINGS_H

#include "base/keyed_hash.h"
#include "error_code.h"
#include "share/fair_queue.h"
#include "share/quota.h"

typedef struct holding holding;

typedef struct holdings {
        rq_hash_key key;
        quota *memory;
        rq_table credentials;
        fair_queue unchecked;
} holdings;

/* One Authorization for one database. It exists while it has holdings, or is being checked. */
typedef struct credential {
        holdings *all;
        rq_list holdings;
        fair_entry turn;      /* in holdings.unchecked */
        uint64_t key, owner;
        uint64_t accepted_us; /* the earliest of its holdings, or the start of the last check */
        uint64_t expires_us;
        uint64_t check_us;    /* the start of the check in progress; 0: there is none */
        quota_hold memory;
        rq_buf base, fields;  /* /databases/NAME or nothing; the header lines that select the user and the database */
} credential;

/* The client that takes something. Borrowed. */
typedef struct holder {
        holdings *all;
        uint64_t owner;       /* core/tenants.h */
        rq_bytes target, fields; /* of its request to a node */
        uint64_t accepted_us; /* a node has accepted that request after this time; 0: not known */
} holder;

/* How a node has refused a credential. */
typedef struct holding_loss {
        unsigned status;
        error_code error;     /* ERROR_NO_DATABASE: a drop */
        bool is_expired;
} holding_loss;

typedef struct holding_kind {
        void (*end)(holding *h, const holding_loss *loss); /* h is released already */
        bool needs_query; /* the permission, which a user of the -auth file may lack and still write or back up */
} holding_kind;

/* Embedded in what is held. {0} is released. */
struct holding {
        const holding_kind *kind; /* NULL: released */
        void *arg;
        rq_list node;
        credential *of;
        uint64_t accepted_us;
        uint64_t database;        /* its number, if it must not follow the name to a newer database; otherwise 0 */
};

void holdings_init(holdings *all, quota *memory);
void holdings_done(holdings *all); /* after all holdings, and all checks */

/* Releases it first. If memory is short, it stays released, and what is held is left to its timeout. */
void holding_take(holding *h, const holding_kind *kind, void *arg, const holder *by);
void holding_release(holding *h);

/* Ends a check, and each holding that the result concerns. The credential may be gone afterwards.
 * loss: NULL if it was not refused. database: the number that the name has now; 0: not known. */
void credential_end_check(credential *c, const holding_loss *loss, uint64_t database);

#endif
