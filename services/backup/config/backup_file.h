/* The files that -auto-backup and -auto-restore name: rqlite's, with additions of ours. Reads them and says what is
 * wrong, with file, key and remedy; asks nothing of the stores that they name.
 *
 *     { "version": 1, "type": "s3|gcs|file", "sub": { … },
 *       backup:  "interval": "5m", "no_compress": false, "vacuum": false, "timestamp": false,
 *                "continuous": false, "continuous_log_limit": 1073741824, "verify": true,
 *                "retention": { "count": 7, "age": "30d" },
 *       restore: "timeout": "30s", "continue_on_failure": false, "cluster": "3f2a",
 *       both:    "encryption_key_file": "/path" }
 *
 * sub, of "s3":   endpoint, region, access_key_id, secret_access_key, bucket, path, force_path_style, ca_file
 *     of "gcs":   endpoint, project_id, bucket, name, credentials_path, ca_file
 *     of "file":  dir, name */
#ifndef RQ_BACKUP_BACKUP_FILE_H
#define RQ_BACKUP_BACKUP_FILE_H

#include "objects/object_store.h"

typedef struct backup_target {
        object_place place;
        char *key;                  /* of the object, "path" or "name" in the file */
        char *encryption_key_file;  /* NULL: not encrypted */
        /* Settings that are allowed but look wrong: variables that aren't set, keys that nobody knows. One line to be
         * logged, or NULL. */
        char *warning;
} backup_target;

typedef struct backup_config {
        backup_target target;
        uint64_t interval_us;
        bool no_compress, vacuum, timestamp;
        bool continuous;
        /* Bytes that the log of rq-consensus may have while something of it isn't stored yet. */
        uint64_t continuous_log_limit;
        bool verify;                /* each backup is fetched back and proven */
        /* A backup is kept while one of both keeps it: it is among the latest keep_count, or younger than keep_age_us.
         * Both 0: all are kept, and nothing is listed or deleted. */
        uint64_t keep_count, keep_age_us;
} backup_config;

typedef struct restore_config {
        backup_target target;
        uint64_t timeout_us;        /* 0: not given */
        bool continue_on_failure;
        char *cluster;              /* for -auto-restore: a prefix of its ID; NULL: not given */
} restore_config;

/* Errors: RQ_ECONFIG with one line in *problem (a NUL follows it), RQ_ENOMEM. */
rq_err backup_config_read(const char *file, backup_config **ret_config, rq_buf *problem);
/* flag: what named the file, as messages have it. */
rq_err restore_config_read(const char *flag, const char *file, restore_config **ret_config, rq_buf *problem);

/* Secrets don't stay in memory. */
backup_config *backup_config_free(backup_config *config);
restore_config *restore_config_free(restore_config *config);

#endif
