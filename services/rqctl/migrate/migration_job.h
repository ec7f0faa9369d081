/* Migrates one database. Runs on a thread of fleet_run(). */
#ifndef RQ_RQCTL_MIGRATE_MIGRATION_JOB_H
#define RQ_RQCTL_MIGRATE_MIGRATION_JOB_H

#include <stdatomic.h>

#include "migrate/migration_plan.h"
#include "task/reply.h"

enum { MIGRATION_BRANCH_BYTES = 40 };

typedef struct migration_outcome {
        bool is_known;              /* its history agrees with the directory */
        bool has_failed;
        bool lacks_refused_file;    /* the failure is that file's problem */
        size_t pending_count;
        size_t applied_count;       /* by this run; in a dry run, those that have passed */
        char *version;              /* owned, or NULL */
        char *error;                /* owned, or NULL */
        error_code code;
        const migration_file *file; /* of the error, or NULL */
        size_t line;                /* or 0 */
} migration_outcome;

typedef struct migration_run {
        const migrate_options *options;
        const char *directory;
        bool is_forced, is_single;   /* --force; one database is selected */
        bool ignores_keys;           /* --no-foreign-keys */
        migration_files list;
        size_t baseline_count;       /* of MIGRATE_BASELINE: the files up to that version */
        /* A job changes only these: */
        atomic_bool *is_needed;      /* for each file: a database lacks it */
        migration_outcome *outcomes; /* one for each job */
} migration_run;

/* arg: a migration_run. */
void migration_job_run(fleet_job *job, void *arg);

/* The rest is shared by migration_job.c and migration_survey.c. */

typedef struct migration_job {
        fleet_job *job;
        const migration_run *run;
        migration_outcome *outcome;
        migration_plan plan;
        bool has_spoken;              /* an earlier survey has printed its warnings */
        /* Of the database: */
        bool enforces;                /* foreign keys */
        bool has_own_table;           /* rq_migrations */
        bool has_schema;              /* besides history tables */
        size_t row_count;             /* of rq_migrations */
        /* If a request without a response was applied, row_count and the outcome's applied_count are these; or 0. */
        size_t uncertain_row_count, uncertain_applied_count;
        char branch[MIGRATION_BRANCH_BYTES]; /* of a dry run, or "" */
} migration_job;

/* Runs a query, and returns its first row or NULL in *ret_rows. False after a failure. */
bool migration_job_query(migration_job *m, const char *sql, reply *r, const json_value **ret_rows);

void migration_job_warn(const migration_job *m, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Reads the database's schema and histories, and makes the plan. False after a failure or a refusal. */
bool migration_survey(migration_job *m);

#endif
