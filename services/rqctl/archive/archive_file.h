/* An archive of databases in a file or a pipe, plain or gzipped. Opening reads and verifies all of it. */
#ifndef RQ_RQCTL_ARCHIVE_ARCHIVE_FILE_H
#define RQ_RQCTL_ARCHIVE_ARCHIVE_FILE_H

#include <stdio.h>
#include <zlib.h>

#include "archive/scan.h"
#include "client/io/progress.h"

/* The owner sets `progress` and scan.content.is_single, and zeroes the rest. */
typedef struct archive_file {
        progress progress;
        archive_scan scan;              /* has the content, or the problem */
        gzFile input;
        const archive_database *member; /* the one that is open, */
        uint64_t position;              /* and the offset in it */
} archive_file;

/* name: "-" is stdin. A pipe is first copied to an unlinked temporary file. */
bool archive_file_open(archive_file *f, const char *name);
bool archive_file_take(archive_file *f, int take_fd); /* the same for an open file; -1: errno says why not */
void archive_file_done(archive_file *f);

/* A stream of one database's file, one at a time. It is fastest in the order of the archive. NULL: memory is out. */
FILE *archive_file_member(archive_file *f, const archive_database *member);

#endif
