/* The database as it is at one moment, for one connection that may change it. What the connection
 * writes is seen by nobody else, goes into a file without a name, and is gone at the end. A view
 * holds up neither the writer nor checkpoints (pin.h). It may be begun again and again.
 * One thread at a time. */
#ifndef RQ_STORE_VIEW_H
#define RQ_STORE_VIEW_H

#include <sqlite3.h>
#include <stdint.h>

#include "storage/files.h"

typedef struct view view;

/* The new view is begun already. Errors: RQ_ENOMEM, RQ_EIO, RQ_ENOSPC, RQ_ECORRUPT. */
rq_err view_new(files *f, view **ret_view);
view *view_free(view *v); /* the connection's statements must be finalized */

/* Errors: RQ_EAGAIN (commits come too fast for it), RQ_ENOMEM. */
rq_err view_begin(view *v);
void view_end(view *v); /* no transaction may be open */

sqlite3 *view_connection(const view *v);
void view_set_clock(view *v, uint64_t clock_us);
/* Whether storage or memory has failed since view_forgive(): RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, or RQ_ETOOBIG
 * (vfs_limit_views()). */
rq_err view_failure(view *v);
void view_forgive(view *v);
void view_leave_free(view *v, uint64_t bytes); /* as vfs_leave_free() */
uint64_t view_bytes(const view *v); /* what it has written */

#endif
