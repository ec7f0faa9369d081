/* Access operations as text, for the journal. The text has no secret and no control character. Both functions append.
 * Errors: RQ_ENOMEM. */
#ifndef RQ_STORE_ACCESS_TEXT_H
#define RQ_STORE_ACCESS_TEXT_H

#include "access.h"

/* Such as: grant select on table "t" of database "shop" to role "app" */
rq_err access_describe(const Rq__AccessOperation *operation, rq_buf *out);
rq_err access_quote(const char *text, rq_buf *out);

#endif
