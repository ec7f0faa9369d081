/* The backup.json of a cluster directory: rqctl init --backup writes it, and backup_setup.h gives it to the nodes.
 * Functions that return false have printed a message. */
#ifndef RQ_RQCTL_SETUP_BACKUP_PLAN_H
#define RQ_RQCTL_SETUP_BACKUP_PLAN_H

#include "setup/backup_fields.h"
#include "setup/cluster_directory.h"

#define BACKUP_FILE "backup.json"
/* Its presence says that rqctl manages the backups: before 0.7, people kept a mere copy of backup.json here. It has the
 * digest of the last plan with which a backup has succeeded. */
#define BACKUP_STATE_FILE ".backup-state"
#define BACKUP_NODE_DIR "/etc/rq/credentials/backup"

typedef struct backup_key_file { char name[NAME_MAX + 1]; rq_buf content; } backup_key_file;

typedef struct backup_plan {
        rq_buf text;              /* for a packaged node: it names the key files in BACKUP_NODE_DIR */
        char directory[PATH_MAX]; /* the destination; empty for an object store */
        backup_key_file keys[BACKUP_KEYS_MAX]; /* the encryption key, credentials and CA, if they are on this machine */
        size_t key_count;
} backup_plan;

void backup_plan_done(backup_plan *plan);

/* Witnesses have no data. Replicas never lead, and their sites should not hold the destination's credentials. */
static inline bool backup_plan_covers(const cluster_member *m) { return !m->is_witness && !m->is_replica; }

/* Appends the text of backup.json for the value of --backup, and checks it. is_remote: it is for other machines. */
bool backup_plan_compose(session *s, const char *destination, bool is_remote, rq_buf *text);
/* Writes it to a cluster directory, and points the local nodes at it. */
bool backup_plan_write(session *s, const char *directory, const char *destination, rq_bytes text);

bool backup_plan_is_managed(const char *directory);
bool backup_plan_read(session *s, const char *directory, bool is_remote, backup_plan *plan);

#endif
