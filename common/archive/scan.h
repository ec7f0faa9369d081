/* Reads and verifies an uncompressed archive as a stream, in bounded memory. A plain SQLite file counts as an archive
 * that has only the default database, as in automatic backups. No I/O. */
#ifndef RQ_ARCHIVE_SCAN_H
#define RQ_ARCHIVE_SCAN_H

#include "archive/archive.h"
#include "base/table.h"
#include "archive/tar.h"

/* {0} is at the beginning. To read a single archive, and no other kind, the owner sets content.is_single. */
typedef struct archive_scan {
        archive content;    /* the databases so far; their settings are known at the end */
        uint64_t offset;
        char problem[256];  /* after an error: the cause and a remedy, about "it" */

        enum { SCAN_HEADER, SCAN_DATABASE, SCAN_ACCESS, SCAN_PADDING, SCAN_MANIFEST, SCAN_END, SCAN_PLAIN } part;
        uint64_t left;      /* bytes of that part; for a header, `gathered` tells */
        rq_buf gathered;    /* a header or the manifest */
        rq_table names;     /* its keys are the checksums of the names so far */
        bool has_skipped;
} archive_scan;

void archive_scan_done(archive_scan *s);

/* Errors of both: RQ_ECORRUPT, RQ_EVERSION, RQ_ENOMEM. */
rq_err archive_scan_add(archive_scan *s, rq_bytes chunk);
rq_err archive_scan_end(archive_scan *s);

/* Moves `offset` past the rest of the current database, but not beyond `end`. No checksum is verified after that. */
void archive_scan_skip(archive_scan *s, uint64_t end);

#endif
