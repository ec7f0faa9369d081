/* The migrations of a directory: which files they are, their order and their checksums. */
#ifndef RQ_RQCTL_MIGRATE_MIGRATION_FILES_H
#define RQ_RQCTL_MIGRATE_MIGRATION_FILES_H

#include "migrate/migration_script.h"
#include "task/control.h"

#define MIGRATION_REPEATABLE "R" /* the version of a file that runs again whenever it changes */

typedef struct migration_file {
        migration_record record;
        migration_rules rules;
        migration_text text;  /* its problem matters only to a database that lacks the file */
        char order[MIGRATION_VERSION_BYTES]; /* the part of its name that the convention sorts by, or "" */
        size_t journal_position;             /* from 1, or 0 */
        char stamp[24];       /* the journal's timestamp, or "" */
        char sha384[97], crc[12]; /* the checksums of sqlx and Flyway, or "" */
        bool is_sql, is_checkpoint;
        bool is_plain;        /* version 0.6 ran it, or refused the directory */
        bool is_excluded;     /* it never runs, but a database may have it */
        bool is_skipped;      /* by --skip: it is only recorded */
} migration_file;

typedef struct migration_files {
        const convention *convention;
        migration_file *files; /* in the order in which they run */
        size_t count;
} migration_files;

/* Reads all files, and names those that look like migrations but never run. False after error messages; the caller
 * frees the list in any case. The options must outlive it. */
bool migration_files_read(session *s, const char *directory, const migrate_options *options, migration_files *list);
void migration_files_done(migration_files *list);

static inline bool migration_file_repeats(const migration_file *file) {
        return strcmp(file->record.version, MIGRATION_REPEATABLE) == 0;
}

/* Returns the position of the last file with this name or version, counted from 1, or 0. */
size_t migration_files_find(const migration_files *list, const char *text);

#endif
