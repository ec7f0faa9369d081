/* The value that the database keeps for the key of a write (services/store/execute/kept_answers.h), as a gateway
 * reads it again: the answer's JSON, or
 *
 *   0  u8 1, u32 size, the bytes of IdempotencyKey.before; then the answer's JSON
 *
 * Either JSON is empty if it was too large. From SQL_RULES_0_4 on, this may precede both forms:
 *
 *   0  u8 2, u64 key_use.user, u64 key_use.request
 *
 * The value of a fence is the u32 number of the latest attempt. */
#ifndef RQ_PROTO_KEPT_ANSWER_H
#define RQ_PROTO_KEPT_ANSWER_H

#include "base/bytes.h"
#include "base/err.h"
#include "key_use.h"

enum { KEPT_ANSWER_BYTES_MAX = 64 * 1024 /* of a larger one only its existence is kept */ };
#define KEPT_ANSWER_US (UINT64_C(24) * 3600 * 1000 * 1000) /* how long an answer is kept, by the clock of the log */

#define KEPT_TOO_LARGE_TEXT                                                                                            \
        "done before under this key; the answer was too large to be kept. This was a retry, possibly by rq-proxy, "    \
        "of a write that has already run: do not repeat it"

/* The first user may be this client under earlier credentials, so the advice must not be to run the write again. */
#define KEPT_OF_OTHER_USER_TEXT                                                                                        \
        "this Idempotency-Key was used by another user, and nothing was done by this request. If it is a retry, the "  \
        "write may already have been applied, as by a user that was since recreated: check that before you repeat it"

#define KEPT_LATE_TEXT                                                                                                 \
        "the deadline of this Idempotency-Key has passed, and nothing more is written. An earlier attempt may have "   \
        "been applied: check that before you repeat the write"

#define KEPT_SUPERSEDED_TEXT "a later attempt with this Idempotency-Key has begun: use the response to that attempt"

enum { KEPT_KEY_BYTES_MAX = 255, KEPT_FENCE_SUFFIX_BYTES = 18, KEPT_FENCE_BYTES = 4 };

/* Writes the key of the fence that covers `key`: its part before any NUL, then NUL, 'f', the u64 deadline and the u64
 * user. So a fence affects neither another user nor a later request with the same key. Returns bytes of `room`. */
rq_bytes kept_fence_key(uint8_t room[static KEPT_KEY_BYTES_MAX], rq_bytes key, uint64_t deadline_us, uint64_t user);

/* Appends the use, and both texts as far as they fit. Errors: RQ_ENOMEM. */
rq_err kept_answer_join(rq_buf *out, key_use use, rq_bytes before, rq_bytes answer);
/* The use of the key that left this record; zeros if the record has none. */
key_use kept_answer_use(rq_bytes kept);
/* Both are borrowed from `kept`. */
void kept_answer_split(rq_bytes kept, rq_bytes *ret_before, rq_bytes *ret_answer);

/* Whether kept_answer_join() keeps the answer. */
bool kept_answer_fits(rq_bytes before, rq_bytes answer);

#endif
