/* Compares a directory with a database's histories, and decides what happens to each file there. */
#ifndef RQ_RQCTL_MIGRATE_MIGRATION_PLAN_H
#define RQ_RQCTL_MIGRATE_MIGRATION_PLAN_H

#include "migrate/migration_files.h"

typedef enum file_state {
        FILE_PENDING,
        FILE_APPLIED,     /* rq_migrations has it */
        FILE_ADOPTED,     /* it is to be recorded without running */
        FILE_UNUSED,      /* it is excluded, replaced by a checkpoint, or a checkpoint that is not needed */
        FILE_PASSED_OVER, /* version 0.6 has overlooked it, and applied later ones */
} file_state;

typedef struct migration_plan {
        const migration_files *list;
        fleet_job *job;                /* for errors */
        file_state *states;            /* one for each file */
        const migration_file *culprit; /* of an error, or NULL */
} migration_plan;

/* The functions that return false have set the job's error. Call them in this order. */

/* Begins again, with the rows of rq_migrations: version, name and sha256. */
bool migration_plan_read_own(migration_plan *p, const json_value *rows);

typedef struct adoption {
        size_t count;                /* of the files that became FILE_ADOPTED */
        size_t changed_count;        /* of those, with another checksum than their row */
        const migration_file *changed; /* the first of them, or NULL */
        const json_value *unknown;   /* the first row without a file, or NULL */
        const json_value *failed;    /* the first row of a file that the tool did not complete, or NULL */
} adoption;

/* Adopts the pending files that the rows of another tool's history name. */
adoption migration_plan_adopt(migration_plan *p, const convention_history *history, const json_value *rows);

/* Adopts the missing files among the first `count`, and no others. */
void migration_plan_baseline(migration_plan *p, size_t count);

void migration_plan_use_checkpoint(migration_plan *p);

/* Returns the first applied or adopted file that should have run after this one, or NULL. */
const migration_file *migration_plan_overtaker(const migration_plan *p, size_t index);

/* The same as migration_plan_last(), but NULL if a pending file precedes it. */
const migration_file *migration_plan_gapless_last(const migration_plan *p);

size_t migration_plan_count(const migration_plan *p, file_state state);

/* The last applied or adopted file that has a version, or NULL. */
const migration_file *migration_plan_last(const migration_plan *p);

#endif
