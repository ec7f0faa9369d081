/* Finds the rights in a record that were computed before their subject lost a right (docs/internals/access.md). Only
 * the router knows the catalog at each position of the log, so it marks them in its copy of the record, and the
 * database's writer refuses the record. No I/O. */
#ifndef RQ_STORE_STALE_RIGHTS_H
#define RQ_STORE_STALE_RIGHTS_H

#include "access.h"

/* If any rights in this body of a record are stale, *body becomes a marked copy, which is kept in `copy`.
 * Errors: RQ_ENOMEM. */
rq_err stale_rights_mark(const Rq__AccessCatalog *access, uint8_t kind, rq_bytes *body, rq_buf *copy);

#endif
