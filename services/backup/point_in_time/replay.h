/* Turns a data directory from moment_restore() into a SQLite file or an archive. Only a node can apply the log, so
 * this runs rq-consensus and rq-store on the directory, without a network port, and copies from them. Blocks. */
#ifndef RQ_BACKUP_REPLAY_H
#define RQ_BACKUP_REPLAY_H

#include "full/archive_file.h"

typedef struct replay_plan {
        const char *data_dir;   /* is modified; the caller deletes it afterwards */
        uint64_t index;         /* of the last restored entry */
        const char *extensions; /* for -extensions-path; NULL: the flag is not passed */
        const char *database;   /* as for archive_choose() */
        bool all;               /* an archive of all databases instead */
        bool as_archive;        /* a single archive of the database; for the default one, an archive of all */
        int fd;                 /* an empty file, which receives the database; borrowed */
} replay_plan;

/* The file is durable on success. The services have exited on return, and also exit if the caller is killed.
 * Errors, with a sentence in *problem: RQ_ECONFIG (an extension is missing), RQ_EIO, those of write(2) and of
 * archive_choose(). *ret_settings is empty for an archive. */
rq_err replay_to_file(const replay_plan *plan, archive_database *ret_settings, rq_buf *problem);

#endif
