/* Which node holds a transaction, a session or a branch, by traffic's state keys. */
#ifndef RQ_PROXY_AFFINITY_H
#define RQ_PROXY_AFFINITY_H

#include "core/holdings.h"
#include "core/roster.h"
#include "share/fair_queue.h"
#include "share/quota.h"

/* A transaction's mark never returns to an earlier one. */
typedef enum affinity_mark {
        AFFINITY_OPEN,
        AFFINITY_COMMITTING, /* a commit was sent, so only the cluster knows whether it has failed */
        AFFINITY_LOST,       /* the client was told that it has failed, so it must never commit */
} affinity_mark;

typedef struct affinity {
        rq_table entries;
        /* Each has the limit of RESOURCE_PROXY_ROUTES. There, an owner's least recently used entry is forgotten. */
        struct affinity_kind { fair_queue order; quota shares; } live, lost;
} affinity;

void affinity_init(affinity *a);
void affinity_done(affinity *a);

/* An entry keeps its first owner. Errors, only for a new key: RQ_ENOMEM, RQ_EFULL (others have the whole reserve). */
rq_err affinity_put(affinity *a, uint64_t owner, uint64_t key, node_id node, affinity_mark mark);

/* NODE_ANY: not known. ret_mark may be NULL. */
node_id affinity_get(affinity *a, uint64_t key, affinity_mark *ret_mark);

/* From now on the entry, if there is one, is forgotten when this client loses its database or its credentials. A lost
 * transaction never is. */
void affinity_hold(affinity *a, uint64_t key, const holder *by);

void affinity_forget(affinity *a, uint64_t key);

#endif
