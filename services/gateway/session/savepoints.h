/* The savepoints of a transaction that one of them began: its release commits. Names are compared as SQLite does,
 * without their quotes and whatever their case.
 *
 * The list only has to tell which RELEASE commits. So it misses what scripts do with other names, except while a newer
 * savepoint hides the oldest by having its name: then each of their savepoint statements runs alone (cut.h). */
#ifndef RQ_GATEWAY_SESSION_SAVEPOINTS_H
#define RQ_GATEWAY_SESSION_SAVEPOINTS_H

#include <stdbool.h>

#include "base/bytes.h"

/* open: their names, the oldest first, each with a NUL behind it. name: as it stands in SQL. */

rq_err savepoints_add(rq_buf *open, rq_bytes name); /* Errors: RQ_ENOMEM */

/* Does the name mean the oldest? */
bool savepoints_is_oldest(const rq_buf *open, rq_bytes name);

/* Whether it has this name, although a newer one may have it too; and whether a newer one does. */
bool savepoints_oldest_has_name(rq_bytes open, rq_bytes name);
bool savepoints_hide_oldest(rq_bytes open);

/* Ends all but the oldest. */
void savepoints_keep_oldest(rq_buf *open);

/* Those after it end, and without stays it, too.
 * False: none has this name. */
bool savepoints_end(rq_buf *open, rq_bytes name, bool stays);

#endif
