/* Translates a migration file into the body of one atomic request, which also records it in rq_migrations. Pure. */
#ifndef RQ_RQCTL_MIGRATE_MIGRATION_SCRIPT_H
#define RQ_RQCTL_MIGRATE_MIGRATION_SCRIPT_H

#include "base/bytes.h"

enum { MIGRATION_VERSION_BYTES = 256, MIGRATION_NAME_BYTES = 256 + 16 };

/* A row of rq_migrations. */
typedef struct migration_record {
        size_t position; /* from 1 */
        char version[MIGRATION_VERSION_BYTES], name[MIGRATION_NAME_BYTES], sha256[65];
} migration_record;

typedef enum step_kind {
        STEP_OF_FILE,
        STEP_OWN,
        /* Assertions: */
        STEP_IS_NEXT,       /* rq_migrations has exactly the earlier files */
        STEP_NO_CHILDREN,   /* DROP TABLE changes no child rows */
        STEP_NO_VIOLATIONS, /* PRAGMA foreign_key_check finds nothing */
        STEP_NO_DANGLING,   /* no foreign key names a table that was dropped after a rename */
} step_kind;

/* A statement of the request, and so one of its results. */
typedef struct migration_step {
        step_kind kind;
        size_t offset; /* in the file; SIZE_MAX: no statement of the file has caused it */
} migration_step;

typedef struct migration_script {
        rq_buf body;  /* a JSON array */
        rq_buf steps;
} migration_script;

/* Appends a file. enforces: the database's foreign key setting. Returns NULL, or why the file is refused at *line. */
const char *migration_script_build(migration_script *script, const migration_record *record, rq_bytes text,
                                   bool enforces, size_t *line);
/* Appends only a file's row. Errors: RQ_ENOMEM. */
rq_err migration_script_record(migration_script *script, const migration_record *record);
void migration_script_done(migration_script *script);

/* index may be out of range. */
migration_step migration_script_step(const migration_script *script, size_t index);

/* If an assertion has raised this error, returns true and the table that it names. */
bool migration_assertion_failed(migration_step step, rq_bytes error, rq_bytes *ret_table);

/* Counted from 1. */
size_t migration_line_at(rq_bytes text, size_t offset);

#endif
