/* The file *catalog*, and the directories of the named databases (docs/internals/databases.md). Any thread may call. */
#ifndef RQ_STORE_CATALOG_FILE_H
#define RQ_STORE_CATALOG_FILE_H

#include "base/table.h"
#include "catalog.h"
#include "core/store_state.h"
#include "disk/files_io.h"

#define CATALOG_FILE_NAME   "catalog"
#define DATABASES_DIRECTORY "databases"
#define UNFINISHED_SUFFIX   ".new"

enum { DATABASE_DIRECTORY_BYTES = 32 };

/* Errors: RQ_ENOENT, RQ_ECORRUPT, RQ_EVERSION, RQ_EIO, RQ_ENOMEM. */
rq_err catalog_file_read(const files_io *io, int folder_fd, database_catalog *ret_catalog);
/* Errors: those of files_io_replace(). */
rq_err catalog_file_write(const files_io *io, int folder_fd, const database_catalog *c);

/* Opens the directory `name`, and makes it durably if it is missing. Errors: those of files_io_error(). */
rq_err directory_make(const files_io *io, int parent_fd, const char *name, int *ret_fd);
/* Deletes a directory with all that it holds. A missing one is no error. */
rq_err directory_remove(int parent_fd, const char *name);
/* The size of the files in a directory, without subdirectories. 0 if it cannot be read. */
uint64_t directory_bytes(int parent_fd, const char *name);

void database_directory_name(uint64_t number, const char *suffix, char ret_name[static DATABASE_DIRECTORY_BYTES]);

/* Whether the store's folder has the directory of any named database. */
bool database_directories_exist(int folder_fd);
/* The lowest number above `after` that has a directory, and is a fork or is not in the catalog.
 * Errors: RQ_ENOENT (there is none), RQ_EIO. */
rq_err database_directory_next_fork(int databases_fd, const database_catalog *c, uint64_t after, uint64_t *ret_number);
/* Reads the position from a database's *state*. False: it cannot be read. */
bool database_directory_position(int databases_fd, uint64_t number, store_state *ret_position);
/* Raises the position to that of the furthest *state* among the directories. One that cannot be read is passed over. */
void database_directories_raise(int databases_fd, store_state *position);
/* Deletes the directories that belong to no database of the durable catalog, up to its index, and their
 * quarantined copies. Errors are logged. */
void database_directories_sweep(int databases_fd, const database_catalog *durable);

/* Turns the directories up to `index` into empty tombstones, except those whose numbers are keys of `kept`. That needs
 * no free space (docs/internals/databases.md#tombstones). Errors are logged. */
void database_directories_discard(const files_io *io, int databases_fd, uint64_t index, const rq_table *kept);
/* Errors: RQ_EIO, and the first one of visit. */
rq_err database_tombstones_visit(int databases_fd, rq_err (*visit)(void *arg, uint64_t number, uint64_t index),
                                 void *arg);

#endif
