/* rq's programs find each other by their own location, so that a build directory or an unpacked tarball works. */
#ifndef RQ_BASE_SIBLING_H
#define RQ_BASE_SIBLING_H

#include <stddef.h>

#include "base/err.h"

/* The path of a program, given relative to this program's directory. It need not exist. Errors: RQ_ETOOBIG, what errno
 * names. */
rq_err rq_sibling_path(const char *program, char *path, size_t size);

#endif
