/* Gives a new cluster the users of a full backup, and enables access control if the original cluster had it. */
#ifndef RQ_BACKUP_RESTORED_ACCESS_H
#define RQ_BACKUP_RESTORED_ACCESS_H

#include "archive/archive.h"
#include "catalog.h"

/* It points into itself and into the archive. */
typedef struct restored_access {
        Rq__CatalogChange change;
        Rq__AccessChange access;
        Rq__AccessOperation restore, enable, *operations[2];
} restored_access;

/* The change must follow the creation of the named databases. False: the archive has no users. */
bool restored_access_fill(restored_access *r, const archive *a);

/* What the operator has to know after a restore, as a static text; NULL: nothing. */
const char *restored_access_notice(const archive *a);

/* For a SQLite file of one database: appends a line if roles had grants on it. database: NULL for the default one.
 * Errors: RQ_ENOMEM. */
rq_err restored_access_omitted(const database_catalog *c, const char *database, rq_buf *notices);

#endif
