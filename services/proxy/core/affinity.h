/* Which node holds a transaction, a session or a branch, by traffic's state keys. */
#ifndef RQ_PROXY_AFFINITY_H
#define RQ_PROXY_AFFINITY_H

#include "base/list.h"
#include "base/table.h"
#include "core/roster.h"

/* Of live entries, and of lost ones. At the limit, the least recently used entry of the same kind is forgotten. */
enum { AFFINITY_ENTRIES_MAX = 16384 };

/* A transaction's mark never returns to an earlier one. */
typedef enum affinity_mark {
        AFFINITY_OPEN,
        AFFINITY_COMMITTING, /* a commit was sent, so only the cluster knows whether it has failed */
        AFFINITY_LOST,       /* the client was told that it has failed, so it must never commit */
} affinity_mark;

typedef struct affinity {
        rq_table entries;
        struct affinity_order { rq_list list; size_t count; } live, lost;
} affinity;

void affinity_init(affinity *a);
void affinity_done(affinity *a);

/* Errors: RQ_ENOMEM (only for a new key). */
rq_err affinity_put(affinity *a, uint64_t key, node_id node, affinity_mark mark);

/* NODE_ANY: not known. ret_mark may be NULL. */
node_id affinity_get(affinity *a, uint64_t key, affinity_mark *ret_mark);

void affinity_forget(affinity *a, uint64_t key);

#endif
