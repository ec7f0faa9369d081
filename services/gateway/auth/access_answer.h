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

/* The rows of the table in denials.c. */
typedef enum denial_id {
        DENIAL_UNTOLD,           /* denials.c derives the reason from the form of the credentials */
        DENIAL_NO_CREDENTIALS, DENIAL_PASSWORD, DENIAL_BASIC_FORM, DENIAL_BASIC_TOKEN, DENIAL_BASIC_JWT, DENIAL_SCHEME,
        DENIAL_EMPTY_TOKEN, DENIAL_NO_TOKEN, DENIAL_TOKEN_FORM, DENIAL_TOKEN, DENIAL_DISABLED,
        DENIAL_JWT_SIZE, DENIAL_JWT_FORM, DENIAL_JWT_ALGORITHM, DENIAL_JWT_SIGNER,
        /* For credentials that are genuine: */
        DENIAL_JWT_CLAIM, DENIAL_NOT_YET_VALID, DENIAL_EXPIRED, DENIAL_REVOKED,
} denial_id;

typedef struct access_answer {
        access_verdict verdict;
        rq_permissions may;      /* for ACCESS_GRANTED: all that it may do; with an identity, only in the cluster */
        /* For ACCESS_GRANTED: a user of the catalog, whose rights are yet to be checked (request/permit.h). Borrowed
         * until the next check. */
        struct identity *identity;
        bool is_unchecked;       /* for ACCESS_GRANTED: this node has no users */
        uint8_t why;             /* for ACCESS_DENIED: a denial_id */
        uint32_t wait_s;         /* for ACCESS_SLOWED */
        uint64_t check;          /* for ACCESS_LATER: the number that on_checked() will name */
        const char *problem;     /* for ACCESS_UNAVAILABLE, and with a `why`; borrowed until the next check */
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
