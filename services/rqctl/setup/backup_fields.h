/* What rqctl needs to know of a backup.json. It is parsed as rq-backup does it, with Jansson, whose names clash with
 * the client library's. */
#ifndef RQ_RQCTL_SETUP_BACKUP_FIELDS_H
#define RQ_RQCTL_SETUP_BACKUP_FIELDS_H

#include <limits.h>
#include <stdbool.h>

#include "base/bytes.h"

enum { BACKUP_KEYS_MAX = 3 };

/* A text is empty if the file lacks it. */
typedef struct backup_fields {
        bool is_directory;
        char directory[PATH_MAX];
        char key_files[BACKUP_KEYS_MAX][PATH_MAX]; /* the encryption key, the credentials and the CA */
} backup_fields;

/* name: of the file, for messages. Errors: RQ_ECONFIG (problem has one line), RQ_ENOMEM. */
rq_err backup_fields_read(const char *name, rq_bytes text, backup_fields *ret_fields, rq_buf *problem);

#endif
