/* Limits the log records of denials for each user or client address separately, so that a flood by one hides no
 * other's. When a window ends, the number of its suppressed records is logged. Only the loop's thread may call. */
#ifndef RQ_GATEWAY_DENIAL_QUOTA_H
#define RQ_GATEWAY_DENIAL_QUOTA_H

#include <stdbool.h>

#include "base/bytes.h"
#include "loop/loop.h"

enum {
        DENIAL_QUOTA_RECORDS       = 30,
        DENIAL_QUOTA_WINDOW_US     = 10 * 1000 * 1000,
        DENIAL_QUOTA_USERS_MAX     = 16384, /* then the further subjects of a JWT key share one quota */
        DENIAL_QUOTA_ADDRESSES_MAX = 128,   /* then further ones share one; few, as they need no credentials */
};

typedef enum denial_kind { DENIALS_OF_USERS, DENIALS_OF_LOGINS } denial_kind;

typedef struct denial_quota denial_quota;

/* NULL: out of memory. */
denial_quota *denial_quota_new(rq_loop *loop, denial_kind kind);
/* Logs the outstanding counts. Accepts NULL, returns it. */
denial_quota *denial_quota_free(denial_quota *q);

/* Whether a denial may be logged now; otherwise it is counted. key: identifies the user or address. label: as the log
 * shows it. group: whose quota counts if there are too many keys; the number of groups must be limited. */
bool denial_quota_take(denial_quota *q, rq_bytes key, const char *label, const char *group);

#endif
