/* Gives the result of rqd restore --to its final name and form. Blocks. */
#ifndef RQ_BACKUP_OUTPUT_FILE_H
#define RQ_BACKUP_OUTPUT_FILE_H

#include "restore/options.h"

/* Checks that neither the file nor a WAL or journal of that name is in the way. Errors, with a sentence: RQ_EEXIST. */
rq_err output_check_absent(const char *to, rq_buf *problem);

/* Renames the file `part` to o->to, or deletes it on an error. An archive is gzipped if the name ends in .gz or .tgz.
 * One that lacks a database is published too: *ret_is_complete is then false, and *problem says what is missing.
 * Errors, with a sentence: RQ_EEXIST, those of archive_read(), what errno names. */
rq_err output_publish(const char *part, const restore_options *o, bool *ret_is_complete, rq_buf *problem);

#endif
