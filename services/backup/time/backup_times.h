/* When the cluster last made a backup, and last verified one. The members tell each other through rq-consensus, and
 * each rq-backup keeps the times in a file, so that they survive a restart. */
#ifndef RQ_BACKUP_BACKUP_TIMES_H
#define RQ_BACKUP_BACKUP_TIMES_H

#include <jansson.h>

#include "last_backups.h"

/* directory: of the service. A missing or damaged file gives no times. */
last_backups backup_times_read(const char *directory);
/* A failure is ignored: the other members have the times too. */
void backup_times_write(const char *directory, last_backups times);

/* Adds last_backup_time and last_verification_time, as far as they are known. */
void backup_times_put_status(last_backups times, json_t *to);

#endif
