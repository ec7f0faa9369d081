/* A restore to any point in time takes the newest access catalog of the backup, so that what was revoked stays
 * revoked (docs/internals/backups.md#users). Blocks. */
#ifndef RQ_BACKUP_NEWEST_ACCESS_H
#define RQ_BACKUP_NEWEST_ACCESS_H

#include "catalog.h"
#include "chain/chain_read.h"

typedef struct access_report {
        bool was_enabled;     /* at the restored point in time */
        bool is_enabled;      /* in the restored cluster */
        size_t users, tokens;
        uint64_t index;       /* the entry of the backup as of which it is */
        bool is_incomplete;   /* the backup has something later that cannot be read */
} access_report;

/* Applies verified records that follow the catalog's index. Errors: RQ_ENOMEM. */
rq_err newest_access_follow(database_catalog *c, rq_bytes records);

/* restored: the catalog at the restored point in time, which was reached from `base`. If the backup has a newer access
 * catalog, appends the body of the RECORD_CATALOG that adopts it. What cannot be read is passed over, and reported.
 * notices gets lines about the grants on databases that were purged later.
 * Errors: RQ_ENOMEM, those of object_list() and object_get() but for a missing or damaged object. */
rq_err newest_access_find(const chain_source *source, const chain_name *base, const rq_uuid *database_id,
                          const database_catalog *restored, rq_buf *body, access_report *ret_report, rq_buf *notices,
                          rq_buf *problem);

#endif
