/* The member `resources` of a status document (docs/monitoring.md, Shared resources).
 *
 * A report is built in two steps, because a node's other services know neither the client nor all names: each service
 * adds its own quotas, and the one that responds names the holders. A report that lacks memory lacks members. */
#ifndef RQ_SHARE_REPORT_H
#define RQ_SHARE_REPORT_H

#include <jansson.h>

#include "share/quota.h"

/* Adds a resource to the object `report`. Its holders have their owner's number. */
void share_report_add(json_t *report, const quota_summary *summary);

/* False: the client may not see this owner. Otherwise *ret_name is its database, or NULL if none is known. */
typedef bool share_report_namer(const void *arg, uint64_t owner, const char **ret_name);

/* Replaces each holder's number with a name, or removes the holder. Accepts NULL, and a report from another service. */
void share_report_name_holders(json_t *report, share_report_namer *name_of, const void *arg);

#endif
