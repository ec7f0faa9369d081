/* The outcome of checking a client's credentials. */
#ifndef RQ_GATEWAY_ACCESS_ANSWER_H
#define RQ_GATEWAY_ACCESS_ANSWER_H

#include <stdint.h>

#include "users/permissions.h"

typedef enum access_verdict {
        ACCESS_GRANTED,
        ACCESS_DENIED,           /* credentials are missing, wrong, or not enough for this */
        ACCESS_LATER,            /* on_checked() will tell */
        ACCESS_SLOWED,           /* too many wrong passwords came lately: this one isn't looked at */
        ACCESS_BUSY,             /* too many passwords wait to be checked */
        ACCESS_UNAVAILABLE,      /* this node cannot tell now */
} access_verdict;

typedef struct access_answer {
        access_verdict verdict;
        rq_permissions may;      /* for ACCESS_GRANTED: all that it may do; with an identity, only in the cluster */
        /* For ACCESS_GRANTED: a user of the catalog, whose rights are yet to be checked (request/permit.h). Borrowed
         * until the next check. */
        struct identity *identity;
        bool is_unchecked;       /* for ACCESS_GRANTED: this node has no users */
        uint32_t wait_s;         /* for ACCESS_SLOWED */
        uint64_t check;          /* for ACCESS_LATER: the number that on_checked() will name */
        const char *problem;     /* for ACCESS_UNAVAILABLE, and perhaps ACCESS_DENIED; borrowed until the next check */
} access_answer;

/* What a check has waited for. */
typedef enum access_stage {
        STAGE_FIRST,             /* nothing */
        STAGE_DECIDED,           /* the password of a user of the file; no further check follows */
        STAGE_LOADED,            /* a read of this node's catalog */
        STAGE_CONFIRMED,         /* a linearizable read of the catalog, and perhaps a password after it */
        STAGE_FAILED,            /* a read of the catalog that failed */
} access_stage;

/* Tells the requests that wait for `check`. With STAGE_DECIDED, `may` is what they are allowed. Otherwise they are
 * checked again, with this stage. */
typedef void access_checked(void *arg, uint64_t check, access_stage stage, rq_permissions may);

#endif
