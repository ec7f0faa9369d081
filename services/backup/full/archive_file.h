/* A full backup in a local, uncompressed file: an archive of databases, or one SQLite file. Any thread may call. */
#ifndef RQ_BACKUP_ARCHIVE_FILE_H
#define RQ_BACKUP_ARCHIVE_FILE_H

#include "archive/archive.h"

/* The object of an automatic backup that lacks a database has this after its configured name. */
#define PARTIAL_BACKUP_SUFFIX ".partial"

/* verifies: reads all of it, and compares the checksums. Errors, with a cause appended to *problem: RQ_ECORRUPT,
 * RQ_EVERSION; also RQ_EIO and RQ_ENOMEM. *ret_archive is empty, and has is_single set to read a single archive. */
rq_err archive_read(int fd, bool verifies, archive *ret_archive, rq_buf *problem);
static inline bool archive_is_plain(const archive *a) { return a->databases[0].offset == 0; }

/* Copies a member to the beginning of an empty file. Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM. */
rq_err archive_extract(int fd, const archive_database *member, int to_fd);

/* Chooses the database for a restore to one file. wanted: the value of --database, or NULL.
 * Errors, with a sentence: RQ_ENOENT, RQ_ECONFIG (there are several, and none is named). */
rq_err archive_choose(const archive *a, const char *wanted, const archive_database **ret_chosen, rq_buf *problem);

#endif
