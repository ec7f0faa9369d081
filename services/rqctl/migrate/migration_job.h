/* Migrates one database. Runs on a thread of fleet_run(). */
#ifndef RQ_RQCTL_MIGRATE_MIGRATION_JOB_H
#define RQ_RQCTL_MIGRATE_MIGRATION_JOB_H

#include "migrate/migration_files.h"
#include "task/control.h"

typedef struct migration_outcome {
        bool is_known;              /* rq_migrations was read */
        bool has_failed;
        size_t present_count;       /* the database has so many of the first files */
        size_t applied_count;       /* by this run; in a dry run, those that have passed */
        char *version;              /* its last row, if that is not of the last present file; owned, or NULL */
        char *error;                /* owned, or NULL */
        error_code code;
        const migration_file *file; /* of the error, or NULL */
        size_t line;                /* or 0 */
} migration_outcome;

typedef struct migration_run {
        migrate_mode mode;
        migration_files list;
        size_t baseline_count;       /* of MIGRATE_BASELINE: the files that its script records */
        migration_script baseline;
        migration_outcome *outcomes; /* one for each job, which changes nothing else */
} migration_run;

/* arg: a migration_run. */
void migration_job_run(fleet_job *job, void *arg);

#endif
