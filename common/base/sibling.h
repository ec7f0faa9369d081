/* How one of rq's programs starts another. Separate programs find each other by their own location, so that a build
 * directory works. The one file (packaging/one-file) executes itself again under the other name: it needs no links, and
 * never starts another version, even if the file was replaced on disk. */
#ifndef RQ_BASE_SIBLING_H
#define RQ_BASE_SIBLING_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/err.h"

/* Whether this process runs the one file, which contains all programs. */
bool rq_is_one_file(void);

/* The file that rq_sibling_exec() would execute. Errors: what errno names, such as RQ_ENOENT; path is then where the
 * program belongs, or empty. */
rq_err rq_sibling_path(const char *program, char *path, size_t size);

/* Replaces this process with the program, such as "rq-store". argv[0] is ignored: the program gets its own name there.
 * Returns only on failure, with errno set. Allocates nothing, so it is safe after fork(). */
void rq_sibling_exec(const char *program, char *const *argv);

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
