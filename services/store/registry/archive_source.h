/* The databases of an archive that is being exported: all that are live at the router's position, as of that position,
 * or one of them. The owner runs an archive_job for one after the other. All calls are the loop's. */
#ifndef RQ_STORE_ARCHIVE_SOURCE_H
#define RQ_STORE_ARCHIVE_SOURCE_H

#include "read/archive_job.h"
#include "registry/router.h"

typedef struct archive_source archive_source;

/* It must be freed before the router closes. Errors: RQ_EFULL (CUTS_MAX are under way), RQ_ENOENT (the
 * options name a database that is not live), RQ_ENOMEM. */
rq_err archive_source_new(router *r, cuts *all, const Rq__Archive *options, archive_source **ret_source);
archive_source *archive_source_free(archive_source *s);

uint64_t archive_source_index(const archive_source *s);
bool archive_source_is_partial(const archive_source *s); /* some database has failed */
/* The current database, which may have been dropped since. NULL: the archive is complete. */
const catalog_entry *archive_source_entry(const archive_source *s);
/* Its job, which stays valid until the next call. */
archive_job *archive_source_job(archive_source *s, const database *d);

/* Moves to the next database, and appends what the owner has to send now. unusable: why no job could run, or NULL.
 * Errors: RQ_ENOMEM; RQ_ECORRUPT (the database fails the export, and *out is the reason, as a C string). */
rq_err archive_source_next(archive_source *s, const char *unusable, rq_buf *out);

#endif
