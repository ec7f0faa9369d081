/* The savepoints of a transaction that one of them began: its release commits. Names are compared as SQLite does,
 * without their quotes and whatever their case. */
#ifndef RQ_GATEWAY_SESSION_SAVEPOINTS_H
#define RQ_GATEWAY_SESSION_SAVEPOINTS_H

#include <stdbool.h>

#include "base/bytes.h"

/* open: their names, the oldest first, each with a NUL behind it. name: as it stands in SQL. */

rq_err savepoints_add(rq_buf *open, rq_bytes name); /* Errors: RQ_ENOMEM */

/* Does the name mean the oldest? */
bool savepoints_is_oldest(const rq_buf *open, rq_bytes name);

/* Those after it end, and without stays it, too.
 * False: none has this name. */
bool savepoints_end(rq_buf *open, rq_bytes name, bool stays);

#endif
