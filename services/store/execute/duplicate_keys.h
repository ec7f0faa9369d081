/* Finds the statement of a concurrent transaction that has lost a race for a unique key
 * (docs/internals/transactions.md#commit). Its client gets that statement's error in place of a conflict.
 *
 * A step has one digest for all its statements. So for each write that succeeds, the view also records the digest up to
 * that statement. If the commit arrives at the same digest, all earlier statements still have their results. */
#ifndef RQ_STORE_DUPLICATE_KEYS_H
#define RQ_STORE_DUPLICATE_KEYS_H

#include "arena.h"
#include "base/bytes.h"
#include "error_code.h"
#include "log_entry.pb-c.h"
#include "sqlite/id_floors.h"

/* Of one step. A zeroed one does nothing. */
typedef struct duplicate_keys {
        rq_buf *recorded;        /* on a view: gets the digests, as uint64_t */
        const uint64_t *expected; /* at the commit: those that are still to come */
        size_t expected_count;
        const id_floors *floors;
        bool is_found;           /* a write that had succeeded now meets a duplicate key */
        const char *message;     /* its error; NULL: only a floor has caused it */
        error_code code;
} duplicate_keys;

/* For the commit's run of a step. Both arguments are borrowed. */
duplicate_keys duplicate_keys_of_step(const Rq__TransactionStep *step, const id_floors *floors);

/* On a view, after a write has succeeded. digest: of the step before that statement. Errors: RQ_ENOMEM. */
rq_err duplicate_keys_record(duplicate_keys *d, uint64_t digest);

/* At the commit, before a write: whether it had succeeded after the same results. */
bool duplicate_keys_expect_success(duplicate_keys *d, uint64_t digest);

/* Keeps that write's error, with a copy of its message in the arena. Errors: RQ_ENOMEM. */
rq_err duplicate_keys_keep_error(duplicate_keys *d, rq_arena *arena, error_code code, const char *message);

#endif
