/* What goes into the log with an Idempotency-Key. Its deadline and attempt keep a late copy of the request from writing
 * (docs/internals/retries.md#deadlines). Its fingerprint comes back with the stored response, and reveals a key that is
 * sent again with a different request (proto/key_use.h). */
#ifndef RQ_GATEWAY_IDEMPOTENCY_H
#define RQ_GATEWAY_IDEMPOTENCY_H

#include "cluster/operation.h"

/* An estimate of the next log entry's cluster time (base/steady_clock.h). Unlike that time, it can fall. */
uint64_t idempotency_clock_us(const gateway *gw);
/* The same for clients, which keep it for a while. It leaves out a jump that isn't in the log yet, so it is too early
 * on a node that is far behind. */
uint64_t idempotency_published_clock_us(const gateway *gw);
/* Whether all members enforce deadlines and fences. */
bool idempotency_has_deadlines(const gateway *gw);

/* Reads the headers of a request that has a key or an attempt into ex->key. Returns the text of a 400, or NULL. */
const char *idempotency_begin(exchange *ex);

/* The fields of a log entry that writes under `key` for this client, without the attempt. */
message_key idempotency_key_fields(const exchange *client, rq_bytes key);

/* For a request with a key whose entries carry no deadline: a queued write or a load. True: the deadline has passed
 * already, and the client was answered. */
bool idempotency_refuse_late(exchange *ex);

/* The response to a write that the log has refused with DEADLINE_PASSED or SUPERSEDED. */
const failure_answer *idempotency_refusal(error_code code);
static inline bool idempotency_is_refusal(error_code code) {
        return code == ERROR_DEADLINE_PASSED || code == ERROR_SUPERSEDED;
}

/* The value depends on the bytes only, not on how they were split. It is not cryptographic: a collision lets a reused
 * key pass for a retry. Zero-initialize. */
typedef struct fingerprint {
        uint64_t size;
        uint32_t crc;
} fingerprint;

void fingerprint_add(fingerprint *f, rq_bytes bytes);
/* The same, preceded by their size, so that adjacent fields stay distinct. */
void fingerprint_add_field(fingerprint *f, rq_bytes bytes);
/* 0 if nothing was added, and only then. */
uint64_t fingerprint_value(const fingerprint *f);

/* Sets ex->key.use.request from its statements, if the request has a key. */
void idempotency_note_statements(exchange *ex);

#define IDEMPOTENCY_REUSED_TEXT                                                                                        \
        "nothing was done: this Idempotency-Key was first used with a different request. Use a new key for each "      \
        "write, and the same body for its retries"

/* What the client gets instead of a stored response that belongs to a different request. NULL: the two fingerprints
 * agree, or one is 0. */
const failure_answer *idempotency_refusal_of_reuse(uint64_t first_request, uint64_t request);

#endif
