/* SQLite files that people send. */
#ifndef RQ_CLIENT_IO_DATABASE_FILE_H
#define RQ_CLIENT_IO_DATABASE_FILE_H

#include <stdbool.h>

/* SQLite keeps the newest commits of a file in NAME-wal, or what undoes a half-written one in NAME-journal. The file
 * alone lacks that. Returns "-wal", "-journal", or NULL: the file is whole, or none of SQLite. */
const char *database_file_lacks(const char *name);

#endif
