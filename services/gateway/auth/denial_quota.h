/* Limits the log records of denials for each user separately, so that a flood by one hides no other's. When a user's
 * window ends, the number of its suppressed denials is logged. Only the loop's thread may call. */
#ifndef RQ_GATEWAY_DENIAL_QUOTA_H
#define RQ_GATEWAY_DENIAL_QUOTA_H

#include <stdbool.h>

#include "loop/loop.h"

enum {
        DENIAL_QUOTA_RECORDS   = 30,
        DENIAL_QUOTA_WINDOW_US = 10 * 1000 * 1000,
        DENIAL_QUOTA_USERS_MAX = 16384, /* then the further subjects of a JWT key share one quota */
};

typedef struct denial_quota denial_quota;

/* NULL: out of memory. */
denial_quota *denial_quota_new(rq_loop *loop);
/* Logs the outstanding counts. Accepts NULL, returns it. */
denial_quota *denial_quota_free(denial_quota *q);

/* Whether a denial may be logged now; otherwise it is counted. user: as the log shows it. name: of the user or JWT key,
 * of which there is a limited number. */
bool denial_quota_take(denial_quota *q, const char *user, const char *name);

#endif
