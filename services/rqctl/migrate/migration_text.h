/* Reduces a migration file to the SQL that runs: without its down sections, with a semicolon wherever its tool ends a
 * statement, and with its placeholders replaced. Every line keeps its number. */
#ifndef RQ_RQCTL_MIGRATE_MIGRATION_TEXT_H
#define RQ_RQCTL_MIGRATE_MIGRATION_TEXT_H

#include "migrate/convention.h"

typedef struct migration_rules {
        const convention *convention;
        const char *name;                /* of the file, for messages */
        const char *const *placeholders; /* each NAME=VALUE; NULL ends them */
        bool keeps_keys_off;             /* as in the convention */
        bool is_allowed;                 /* --allow names the file */
} migration_rules;

typedef struct migration_text {
        rq_buf up;
        rq_buf checks;   /* queries that must be true before it runs */
        rq_buf warnings; /* each ends in a NUL */
        char *problem;   /* why the file cannot run; owned, or NULL */
        size_t line;     /* of the problem, or 0 */
} migration_text;

/* file: followed by a NUL. Errors: RQ_ENOMEM. */
rq_err migration_text_read(migration_text *text, const migration_rules *rules, rq_bytes file);

/* Sets the problem, unless it has one. Errors: RQ_ENOMEM. */
rq_err migration_text_refuse(migration_text *text, size_t line, const char *format, ...)
        __attribute__((format(printf, 3, 4)));
/* Errors: RQ_ENOMEM. */
rq_err migration_text_warn(migration_text *text, const char *format, ...) __attribute__((format(printf, 2, 3)));

void migration_text_done(migration_text *text);

/* Counted from 1. */
size_t migration_line_at(rq_bytes text, size_t offset);

#endif
