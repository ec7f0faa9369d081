/* Keeps a copy of an access catalog current by sending only the items that have changed. A catalog remembers the names
 * of its last ACCESS_DELTA_ITEMS changed items at least, but none from before it was read from a file. Receipts are not
 * sent. No I/O. */
#ifndef RQ_PROTO_ACCESS_DELTA_H
#define RQ_PROTO_ACCESS_DELTA_H

#include "access_catalog.h"

enum { ACCESS_DELTA_ITEMS = 1024 };

/* Appends a Catalog with only access_delta, which fits every copy from known_index on.
 * Errors: RQ_ENOENT (the catalog doesn't remember that far back), RQ_ENOMEM. */
rq_err access_delta_pack(const access_catalog *a, uint64_t known_index, rq_buf *out);

/* Errors, which leave the content unchanged: RQ_EDIVERGED (the delta doesn't fit this copy), RQ_ENOMEM. */
rq_err access_delta_apply(access_catalog **a, const Rq__AccessDelta *delta);

#endif
