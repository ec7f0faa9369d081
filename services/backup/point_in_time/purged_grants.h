/* A purge deletes the grants on its database, so the newest access catalog of a backup has none for a database that a
 * restore brings back. This finds the grants as they were at the purge (docs/internals/backups.md#users). No I/O. */
#ifndef RQ_BACKUP_PURGED_GRANTS_H
#define RQ_BACKUP_PURGED_GRANTS_H

#include "catalog.h"

typedef struct purged_database {
        const catalog_entry *entry; /* of the restored catalog */
        access_catalog *last;       /* with is_seen: the access catalog just before the purge */
        bool is_seen;
} purged_database;

typedef struct purged_grants {
        const database_catalog *restored, *newest;
        purged_database *databases; /* those that restored has and newest lacks */
        size_t count, unseen_count;
} purged_grants;

/* Borrows both catalogs. Errors: RQ_ENOMEM. */
rq_err purged_grants_init(purged_grants *p, const database_catalog *restored, const database_catalog *newest);
void purged_grants_done(purged_grants *p);

/* To be called for each record after the restored point, in log order. before: the access catalog before it. */
void purged_grants_observe(purged_grants *p, access_catalog *before, const database_catalog *after);

/* Makes the restored databases with the newest access catalog, plus the grants that are safe to bring back. Appends a
 * line to `notices` for each grant that it adds or leaves out. Errors: RQ_ENOMEM. */
rq_err purged_grants_merge(const purged_grants *p, database_catalog *ret_merged, rq_buf *notices);

#endif
