/* An archive of all databases of a cluster: a tar file with default.sqlite, NAME.sqlite for each live database,
 * possibly access.catalog, and last manifest.json (docs/internals/disk-format-backup.md). This file describes and
 * writes one; scan.h reads one. A *single* archive has one named database instead, and only its own users.
 * No I/O. Any thread may call. */
#ifndef RQ_ARCHIVE_H
#define RQ_ARCHIVE_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/database_settings.h"

#define ARCHIVE_DEFAULT_NAME  "default"
#define ARCHIVE_SUFFIX        ".sqlite"
#define ARCHIVE_FIRST_MEMBER  ARCHIVE_DEFAULT_NAME ARCHIVE_SUFFIX /* an archive begins with this text and a NUL */
#define ARCHIVE_ACCESS_NAME   "access.catalog"
#define ARCHIVE_MANIFEST_NAME "manifest.json"

enum { ARCHIVE_DATABASES_MAX = 20001, ARCHIVE_NAME_BYTES = 64, ARCHIVE_ERROR_BYTES = 200 };
enum { ARCHIVE_ACCESS_BYTES_MAX = 84 * 1024 * 1024 };

typedef struct archive_database {
        char name[ARCHIVE_NAME_BYTES];
        database_settings settings;      /* a plain SQLite file has none, and an older archive only some */
        bool is_namespace;               /* libSQL's create call has made it */
        uint64_t offset, bytes;          /* of its file in the archive; a writer needs no offset */
        uint32_t checksum;               /* CRC-32C of that file */
        char error[ARCHIVE_ERROR_BYTES]; /* why the file must not be restored; "": it is sound */
} archive_database;

/* {0} is empty. The default database is the first, unless is_single. */
typedef struct archive {
        archive_database *databases;
        size_t count;
        uint64_t index;      /* all databases are as of this log entry; 0: not known */
        rq_buf access;       /* users, roles and tokens, with their hashes (proto/access_archive.h); may be empty */
        bool is_single;
        bool omits_users;    /* the cluster had some, but the client was not allowed to read them */
        bool access_enabled; /* the cluster had access control enabled */
} archive;

void archive_done(archive *a);

/* NULL: there is none. */
const archive_database *archive_find(const archive *a, const char *name);
const archive_database *archive_first_failed(const archive *a);

/* Each appends to out. A database's file goes between the first two. Errors: RQ_ENOMEM. */
rq_err archive_begin_member(const archive_database *d, rq_buf *out);
rq_err archive_end_member(const archive_database *d, rq_buf *out);
rq_err archive_end(const archive *a, rq_buf *out);

#endif
