#include "admission/refusal.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"

static const struct {
        answer_reason reason;
        rq_err forward_error; /* RQ_OK: only the node that the client asked refuses for this cause */
} codes[] = {
        [REFUSAL_UNKNOWN_KIND]    = { REASON_INVALID,       RQ_EINVAL },
        [REFUSAL_NO_LEADER]       = { REASON_NO_LEADER,     RQ_ENOTLEADER },
        [REFUSAL_STOPPING]        = { REASON_STOPPING,      RQ_ECANCELED },
        [REFUSAL_OVERLOADED]      = { REASON_OVERLOADED,    RQ_EFULL },
        [REFUSAL_FEATURE_LEVEL]   = { REASON_OTHER,         RQ_EVERSION },
        [REFUSAL_DISK_FULL]       = { REASON_DISK_FULL,     RQ_ENOSPC },
        [REFUSAL_LOG_FAILED]      = { REASON_NO_LEADER,     RQ_EIO },
        [REFUSAL_STORE_MISMATCH]  = { REASON_STORE_FAILED,  RQ_EDIVERGED },
        [REFUSAL_DATABASE_FULL]   = { REASON_DATABASE_FULL, RQ_OK },
        [REFUSAL_DATABASE_DAMAGED] = { REASON_DATABASE_DAMAGED, RQ_OK },
        [REFUSAL_TOO_LARGE]       = { REASON_INVALID,       RQ_ETOOBIG },
        [REFUSAL_WITNESS_LIMITED] = { REASON_OTHER,         RQ_EBUSY },
        [REFUSAL_OTHER]           = { REASON_OTHER,         RQ_OK },
};

_Static_assert(sizeof codes / sizeof codes[0] == REFUSAL_KINDS, "each kind has a row");

bool refusal_set(refusal *ret_refusal, refusal_kind kind, const char *format, ...) {
        va_list args;
        ret_refusal->kind = kind;
        va_start(args, format);
        (void) vsnprintf(ret_refusal->text, sizeof ret_refusal->text, format, args);
        va_end(args);
        return false;
}

answer_reason refusal_reason(refusal_kind kind) { return codes[kind].reason; }

rq_err refusal_forward_error(refusal_kind kind) {
        rq_assert(codes[kind].forward_error < 0);
        return codes[kind].forward_error;
}
