/* The last member of an archive: each database's settings and checksum, as JSON. */
#ifndef RQ_ARCHIVE_MANIFEST_H
#define RQ_ARCHIVE_MANIFEST_H

#include "archive/archive.h"

enum { MANIFEST_BYTES_MAX = ARCHIVE_DATABASES_MAX * 2048 };

/* Errors: RQ_ENOMEM. */
rq_err manifest_write(const archive *a, rq_buf *out);

/* Completes the databases that a scan has found. *ret_altered: the first one whose checksum differs from the
 * manifest's, or NULL. Errors: RQ_ECORRUPT (it is malformed, or lists other databases or users), RQ_EVERSION. */
rq_err manifest_read(rq_bytes text, archive *a, const archive_database **ret_altered);

#endif
