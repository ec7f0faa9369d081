/* The value that the database keeps for the key of a write (services/store/apply/kept_answers.h), as a gateway reads it
 * again: the answer's JSON, or
 *
 *   0  u8 1, u32 size, the bytes of IdempotencyKey.before; then the answer's JSON
 *
 * Either JSON is empty if it was too large. */
#ifndef RQ_PROTO_KEPT_ANSWER_H
#define RQ_PROTO_KEPT_ANSWER_H

#include "base/bytes.h"
#include "base/err.h"

enum { KEPT_ANSWER_BYTES_MAX = 64 * 1024 /* of a larger one only its existence is kept */ };
#define KEPT_ANSWER_US (UINT64_C(24) * 3600 * 1000 * 1000) /* how long an answer is kept, by the clock of the log */

#define KEPT_TOO_LARGE_TEXT "done before under this key; the answer was too large to be kept"

/* Appends both, as far as they fit. Errors: RQ_ENOMEM. */
rq_err kept_answer_join(rq_buf *out, rq_bytes before, rq_bytes answer);
/* Both are borrowed from `kept`. */
void kept_answer_split(rq_bytes kept, rq_bytes *ret_before, rq_bytes *ret_answer);

#endif
