/* The full backup of a cluster that has named databases: a tar file with default.sqlite, NAME.sqlite for each live
 * database, and last manifest.json (docs/internals/disk-format-backup.md). Any thread may call. */
#ifndef RQ_BACKUP_ARCHIVE_H
#define RQ_BACKUP_ARCHIVE_H

#include "restore/database_settings.h"

#define ARCHIVE_SUFFIX       ".sqlite"
#define ARCHIVE_FIRST_MEMBER DEFAULT_DATABASE_NAME ARCHIVE_SUFFIX /* an archive begins with this text and a NUL */

/* --- writing. Each appends to out. Errors: RQ_ENOMEM. ----------------------------------------- */

rq_err archive_begin_member(const char *database, uint64_t bytes, rq_buf *out);
rq_err archive_end_member(uint64_t bytes, rq_buf *out);
/* named: in the order of their members. */
rq_err archive_end(const database_settings *named, size_t count, rq_buf *out);

/* --- reading ---------------------------------------------------------------------------------- */

typedef struct archive_member { uint64_t offset, bytes; } archive_member;

/* The databases of a backup file. A plain SQLite file has only the default database. {0} is empty. */
typedef struct archive {
        archive_member main;
        size_t count;                /* of the named ones */
        database_settings *settings;
        archive_member *members;
} archive;

/* Reads either kind of file. Errors, with a cause appended to *problem: RQ_ECORRUPT, RQ_EVERSION; also RQ_EIO and
 * RQ_ENOMEM. */
rq_err archive_read(int fd, archive *ret_archive, rq_buf *problem);
void archive_done(archive *a);

/* Copies a member to the beginning of an empty file. Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM. */
rq_err archive_extract(int fd, archive_member member, int to_fd);

/* For whoever restores a cluster from a full backup. */
#define RESTORED_WITHOUT_ACCESS_TEXT                                                                                   \
        "A full backup has no users, roles or tokens. If the cluster used access control, that is now disabled: run "  \
        "the node with -auth, then rqctl access enable and rqctl access import"

#endif
