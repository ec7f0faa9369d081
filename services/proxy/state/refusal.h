/* Tells a client that its database has used up its share of a resource. */
#ifndef RQ_PROXY_REFUSAL_H
#define RQ_PROXY_REFUSAL_H

#include "core/traffic.h"
#include "share/quota.h"

enum { REFUSAL_BYTES = 160 + QUOTA_REFUSAL_BYTES };

/* Writes `start`, which is a released text, followed by the resource, the database and the remedy. target and
 * namespace: as for traffic_database_key(). Returns text. */
const char *refusal_text(const char *start, const quota *q, uint64_t owner, rq_bytes target, rq_bytes namespace,
                         char text[static REFUSAL_BYTES]);

/* Whether a text has such a refusal, of a node or of the proxy. It is meant for a tenant, so no node's URL is added. */
bool refusal_is_of_share(rq_bytes text);

#endif
