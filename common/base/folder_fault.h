/* What is wrong with the folder of a service, such that its next write or its next start fails. A service that runs and
 * rqd doctor ask the same. */
#ifndef RQ_BASE_FOLDER_FAULT_H
#define RQ_BASE_FOLDER_FAULT_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

enum { RQ_FOLDER_FAULT_BYTES = 320 };

typedef struct rq_foreign_file { char name[NAME_MAX + 1]; uid_t owner; } rq_foreign_file;

/* Finds an entry of the folder that belongs to another user than the folder does, as after a start by root. A folder of
 * root has none, because root opens them all. False: there is none, or the folder can't be read. */
bool rq_folder_has_foreign(const char *path, rq_foreign_file *ret_file);

/* fd is the folder that this process has opened at path. Returns text in UTF-8; empty: nothing is wrong. */
const char *rq_folder_fault(int fd, const char *path, char text[static RQ_FOLDER_FAULT_BYTES]);

#endif
