/* One quota for each resource of a process with several threads: rq-store. The functions correspond to those of
 * quota.h. Any thread may call them, under any mutex; a hold belongs to one thread at a time. */
#ifndef RQ_SHARE_GLOBAL_QUOTA_H
#define RQ_SHARE_GLOBAL_QUOTA_H

#include "share/quota.h"

/* For a row without a limit, which is unlimited until then. Nothing may be held. */
void global_quota_set_limit(resource_id id, uint64_t limit);

bool global_quota_allows(resource_id id, uint64_t owner, uint64_t more);
bool global_quota_take(resource_id id, quota_hold *hold, uint64_t owner, uint64_t amount);
void global_quota_release(quota_hold *hold);

typedef struct quota_usage { uint64_t limit, reserve, used; } quota_usage;
quota_usage global_quota_usage(resource_id id);
void global_quota_summarize(resource_id id, quota_summary *ret_summary);

/* database: its name, or QUOTA_UNNAMED. The text is valid until this thread's next call. */
const char *global_quota_refusal(resource_id id, uint64_t owner, const char *database);

#endif
