/* A backup that another cluster has made is kept before ours takes its place: as NAME.kept, which retention doesn't
 * know. It has its time in front, if it hasn't one: 20260131120000_db.sqlite.gz.kept. */
#ifndef RQ_BACKUP_KEPT_H
#define RQ_BACKUP_KEPT_H

#include "objects/object_store.h"

/* Of the object name, which was made for key at that time. Appends, with a NUL behind it. Errors: RQ_ENOMEM. */
rq_err kept_name(const char *key, const char *name, uint64_t wall_us, rq_buf *kept);

/* Whether name is such a copy for key. *ret_wall_us: when the original was made. */
bool kept_is(const char *key, const char *name, uint64_t *ret_wall_us);
/* The same for a copy of the key's partial backup. */
bool kept_is_partial(const char *key, const char *name, uint64_t *ret_wall_us);

/* Does nothing if it is there. Both stores are of one place: each does one thing at a time. For a worker thread.
 * Errors: those of object_store.h. */
rq_err kept_copy(object_store *source, object_store *store, const char *name, const char *kept, rq_buf *problem);

#endif
