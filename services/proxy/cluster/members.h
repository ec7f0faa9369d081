/* Keeps the discovered nodes in step with the cluster's /nodes. Listed nodes are never removed. Loop thread only. */
#ifndef RQ_PROXY_MEMBERS_H
#define RQ_PROXY_MEMBERS_H

#include <jansson.h>

#include "cluster/nodes.h"

typedef struct members members;

/* Errors: RQ_ENOMEM. */
rq_err members_new(nodes *all, members **ret_members);
/* Before nodes_free(). Accepts NULL, returns NULL. */
members *members_free(members *m);

/* For the status: why members cannot be discovered or used, as an array of texts. Borrowed. */
json_t *members_problems(const members *m);

#endif
