/* Methods of SQLite's files that have nothing to do here. SQLite never syncs a file of the store, and most files have
 * one user at a time, so nobody has to be locked out. */
#ifndef RQ_STORE_LONE_FILE_H
#define RQ_STORE_LONE_FILE_H

#include <sqlite3.h>

int lone_file_ignore(sqlite3_file *file, int how); /* xSync, xLock and xUnlock */
int lone_file_check_reserved(sqlite3_file *file, int *ret_reserved);
int lone_file_control(sqlite3_file *file, int op, void *argument);
int lone_file_sector_size(sqlite3_file *file);
int lone_file_characteristics(sqlite3_file *file);

#endif
