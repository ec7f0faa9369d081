/* How rqctl backups has a task done where the backups can be reached. It runs, locally or through ssh:
 *
 *     rqd restore --for-rqctl REQUEST [the node's flags and data directory]
 *
 * REQUEST is a JSON object. Only "task" is required:
 *
 *     task                  "list", "now", "verify" or "extract"
 *     from, extensions      replace the node's -auto-backup and -extensions-path
 *     own_cluster, reach    the ID of the running cluster, and the log index that its continuous backup should reach
 *     wait_us               how long to wait for that
 *     cluster, object, time_us, index, database     what to verify or extract
 *
 * The standard output has the extracted SQLite file, if any, then a JSON object, then that object's size as
 * BACKUP_TASK_SIZE_BYTES decimal digits. The object has "error" if the task has failed, and may have "warnings". */
#ifndef RQ_PROTO_BACKUP_TASK_H
#define RQ_PROTO_BACKUP_TASK_H

#define BACKUP_TASK_OPTION "--for-rqctl"

enum { BACKUP_TASK_SIZE_BYTES = 16 };

#endif
