/* The migrations of a directory: which files they are, their order and their checksums. */
#ifndef RQ_RQCTL_MIGRATE_MIGRATION_FILES_H
#define RQ_RQCTL_MIGRATE_MIGRATION_FILES_H

#include "client/session/session.h"
#include "migrate/migration_script.h"

typedef struct migration_file {
        migration_record record;
        rq_buf text;
        migration_script scripts[2]; /* by whether the database enforces foreign keys */
} migration_file;

typedef struct migration_files {
        migration_file *files; /* by rising version */
        size_t count;
} migration_files;

/* Reads and checks all files. False after error messages; the caller frees the list in any case. */
bool migration_files_read(session *s, const char *directory, migration_files *list);
void migration_files_done(migration_files *list);

/* Reads the version at the start of a file name: "0012_x" has 12, and "V1_2__x" has 1.2. False: it has none. */
bool migration_version_read(const char *name, char version[static MIGRATION_VERSION_BYTES]);

/* Returns the position of the file with this version, counted from 1, or 0. */
size_t migration_files_find(const migration_files *list, rq_bytes version);

#endif
