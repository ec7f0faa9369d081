/* Why a request was refused. A refused request has had no effect. */
#ifndef RQ_CONSENSUS_REFUSAL_H
#define RQ_CONSENSUS_REFUSAL_H

#include <stdbool.h>

#include "core/answers.h"

typedef enum refusal_kind {
        REFUSAL_UNKNOWN_KIND,
        REFUSAL_NO_LEADER,       /* also: this node is no member */
        REFUSAL_STOPPING,
        REFUSAL_OVERLOADED,
        REFUSAL_FEATURE_LEVEL,   /* some member's build could not apply the entry */
        REFUSAL_DISK_FULL,
        REFUSAL_LOG_FAILED,
        REFUSAL_STORE_MISMATCH,
        REFUSAL_DATABASE_FULL,   /* a named database is above its size limit */
        REFUSAL_DATABASE_DAMAGED,
        REFUSAL_TOO_LARGE,       /* for a log entry, or for the witness */
        REFUSAL_WITNESS_LIMITED, /* the witness cannot take the write for now */
        REFUSAL_OTHER,
        REFUSAL_KINDS,
} refusal_kind;

enum { REFUSAL_TEXT_BYTES = 400 };

typedef struct refusal {
        refusal_kind kind;
        char text[REFUSAL_TEXT_BYTES]; /* for the client */
} refusal;

/* Fills in the refusal, and returns false, so that a check can end with `return refusal_set(...)`. */
bool refusal_set(refusal *ret_refusal, refusal_kind kind, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

answer_reason refusal_reason(refusal_kind kind); /* for a gateway */
rq_err refusal_forward_error(refusal_kind kind); /* for the member that forwarded the write */

#endif
