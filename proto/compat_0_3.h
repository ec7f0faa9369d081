/* Everything that services need to work with those of version 0.3 and earlier on the same node, and to read the
 * idempotency records that these versions wrote. No other code derives anything from the text of a message. */
#ifndef RQ_PROTO_COMPAT_0_3_H
#define RQ_PROTO_COMPAT_0_3_H

#include "result.h"
#include "store.pb-c.h"

/* The code of an error that has none, by its message. ERROR_UNCLASSIFIED unless a service depends on it. */
error_code compat_0_3_error(rq_bytes message);

/* Whether another node makes the backups, by auto_backups.state of a status that lacks "standby". Accepts NULL. */
bool compat_0_3_is_backup_standby(const char *state);

enum { COMPAT_NO_STEP = -1 };

/* The status of a complete result that came without one. step: the request's Interactive.Step, or COMPAT_NO_STEP. */
result_status compat_0_3_status(const result_header *last, rq_bytes payload, int step);

/* Appends a typed result as version 0.3 would have written it: without the codes that its gateway can't convert to
 * Protobuf. Errors: RQ_ENOMEM. */
rq_err compat_0_3_append_typed(rq_buf *out, rq_bytes document);

/* Gives a request without a kind the members of this version, in memory of the arena. False: memory is out. */
bool compat_0_3_upgrade(Rq__Request *request, ProtobufCAllocator *arena);

/* Rewrites an encoded request in place, for a store of version 0.3. It never grows.
 * Errors: RQ_ENOMEM, RQ_EVERSION (that store would run it on the wrong database, or ignore its rights). */
rq_err compat_0_3_downgrade(uint8_t *request, size_t *size);

#endif
