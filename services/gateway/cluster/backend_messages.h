/* Chooses the service that gets a request, and builds its message. backend.c decides when it is sent. */
#ifndef RQ_GATEWAY_BACKEND_MESSAGES_H
#define RQ_GATEWAY_BACKEND_MESSAGES_H

#include "cluster/operation.h"

struct operation_attempt;

/* NULL: the request has to wait, for the reason that backend_why_unlinked() gives. */
ipc_link *backend_link_of(const exchange *ex);
const char *backend_why_unlinked(const exchange *ex);
bool backend_lacks_store(const exchange *ex); /* one of those reasons */

/* link: of backend_link_of(). Errors: RQ_EPIPE, RQ_ETOOBIG, and others for overload. */
rq_err backend_send_message(exchange *ex, ipc_link *link, uint64_t left_us, struct operation_attempt *ret_attempt);

/* Appends the SqlEntry of a write of statements. Errors: RQ_ENOMEM. */
rq_err backend_put_entry(const exchange *ex, rq_buf *out);

/* Whether db_timeout of a write has passed. This limit counts only until the write is sent: its outcome must not
 * depend on any node's clock (hazard 3). */
bool backend_write_is_too_late(const exchange *ex, uint64_t now);

/* Whether the client asked for level none with a bound on staleness, and the level was raised for it
 * (core/consistency.h). */
bool backend_may_be_stale(const exchange *ex);

/* Whether the request carries a user's rights, or changes the access catalog. */
bool backend_uses_access(const exchange *ex);

/* The request's user (proto/user_hash.h), if it is of the -auth file; else 0. */
uint64_t backend_file_user(const exchange *ex);

#endif
