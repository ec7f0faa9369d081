/* Sends one database of a cut as a member of an archive, and checks it. Runs on a reader thread. */
#ifndef RQ_STORE_ARCHIVE_JOB_H
#define RQ_STORE_ARCHIVE_JOB_H

#include "read/read_pool.h"
#include "transfer/cuts.h"

typedef struct archive_job {
        cut *cut;
        uint64_t index;           /* the cut's */
        bool vacuumed;
        bool is_plain;            /* only the file, and only if it is sound */
        store_state state;        /* the database's, when the job was submitted */
        archive_database *member; /* gets the size, the checksum, the database's own settings, and an error */
        bool is_damaged;          /* that error is damage */
} archive_job;

/* Returns an empty READ_LAST, also if the member has an error: it then has what could be read, and zeros for the rest.
 * NULL: the job was stopped, or memory is out. */
read_event *archive_job_run(read_worker *w, read_job *job);

#endif
