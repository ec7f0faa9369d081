/* rq's programs find each other by their own location, so that a build directory or an unpacked tarball works. */
#ifndef RQ_BASE_SIBLING_H
#define RQ_BASE_SIBLING_H

#include <stddef.h>
#include <sys/types.h>

#include "base/err.h"

/* The path of a program, given relative to this program's directory. It need not exist. Errors: RQ_ETOOBIG, what errno
 * names. */
rq_err rq_sibling_path(const char *program, char *path, size_t size);

/* One that runs as a child, and whose standard output is read. */
typedef struct rq_sibling {
        pid_t pid;
        int output_fd; /* -1: it could not be started */
} rq_sibling;

#define RQ_SIBLING_NONE ((rq_sibling) { .output_fd = -1 })

/* words: the program and its arguments, up to NULL. */
rq_sibling rq_sibling_start(const char *const *words);
/* Closes its output, which ends a child that still writes, and waits for it. */
void rq_sibling_done(rq_sibling *child);

#endif
