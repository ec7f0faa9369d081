/* Translates a migration file into the body of one atomic request, which also records it in rq_migrations. Pure. */
#ifndef RQ_RQCTL_MIGRATE_MIGRATION_SCRIPT_H
#define RQ_RQCTL_MIGRATE_MIGRATION_SCRIPT_H

#include "migrate/migration_text.h"

enum { MIGRATION_NAME_BYTES = 256 + 16 };

/* A row of rq_migrations. */
typedef struct migration_record {
        char version[MIGRATION_VERSION_BYTES], name[MIGRATION_NAME_BYTES], sha256[65]; /* "": not read */
} migration_record;

typedef enum step_kind {
        STEP_OF_FILE,
        STEP_OWN,
        /* Assertions: */
        STEP_IS_NEXT,       /* rq_migrations has no new rows */
        STEP_CHECK,         /* a query of the file's checks is true */
        STEP_NO_VIOLATIONS, /* PRAGMA foreign_key_check finds nothing */
        STEP_NO_DANGLING,   /* no foreign key names a table that was dropped after a rename */
} step_kind;

/* A statement of the request, and so one of its results. */
typedef struct migration_step {
        step_kind kind;
        size_t offset; /* in the file's text or checks; SIZE_MAX: no statement of the file has caused it */
} migration_step;

typedef struct migration_script {
        rq_buf body;  /* a JSON array */
        rq_buf steps;
        rq_buf leftovers; /* a query for triggers and views that name a dropped table, as a C string; or empty */
} migration_script;

/* Refuses a text that has a statement which cannot run in a migration. Errors: RQ_ENOMEM. */
rq_err migration_script_check(const migration_rules *rules, migration_text *text);

/* A script has a beginning, at most one file, and the rows to record. Errors: RQ_ENOMEM.
 * row_count: of rq_migrations. enforces: the database's foreign key setting. */
rq_err migration_script_begin(migration_script *script, size_t row_count);
rq_err migration_script_add(migration_script *script, const migration_rules *rules, const migration_text *text,
                            bool enforces);
rq_err migration_script_record(migration_script *script, const migration_record *record);
void migration_script_done(migration_script *script);

/* index may be out of range. */
migration_step migration_script_step(const migration_script *script, size_t index);

/* If an assertion has raised this error, returns true and the table that it names. */
bool migration_assertion_failed(migration_step step, rq_bytes error, rq_bytes *ret_table);

#endif
