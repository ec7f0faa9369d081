/* Has rqd do a task where the backups can be reached (proto/backup_task.h): on this machine, or through ssh on a node
 * of the cluster directory. Functions that return false have printed a message. */
#ifndef RQ_RQCTL_BACKUPS_JOB_H
#define RQ_RQCTL_BACKUPS_JOB_H

#include "base/time_text.h"
#include "task/documents.h"

enum { JOB_ID_BYTES = 256 };

/* The owner sets `c` and `fd` = -1, and zeroes the rest. */
typedef struct backup_job {
        control *c;
        char cluster[JOB_ID_BYTES], leader[JOB_ID_BYTES]; /* IDs of the running cluster; "": unknown */
        bool is_continuous;       /* that cluster archives every write */
        uint64_t reach;           /* a log index after all acknowledged writes; 0: unknown */
        rq_buf request;           /* an open JSON object, to which the owner may add */
        int fd;                   /* an unlinked file with the extracted database */
        rq_buf json, text;        /* the response, and a copy that `result` points into */
        answer_tree tree;
        const json_value *result;
} backup_job;

void job_done(backup_job *j);

/* Sets `reach`. is_required: waits for a leader. Otherwise, a failure is silent. */
bool job_mark_log(backup_job *j, bool is_required);
/* Sets the IDs and is_continuous, if a node responds. Warns if that node cannot archive its writes. */
void job_read_status(backup_job *j);

/* Runs the task with the options of the command line, and prints its warnings. */
bool job_run(backup_job *j, const char *task);

/* Members of the result. Times are local, in a form that --to-time accepts. */
static inline uint64_t job_number(const backup_job *j, const char *path) {
        return document_number(document_find(j->result, path));
}
static inline const char *job_time(const backup_job *j, const char *path, char text[static TIME_TEXT_BYTES]) {
        return time_text_write_local((int64_t) (job_number(j, path) / 1000000), text);
}

#endif
