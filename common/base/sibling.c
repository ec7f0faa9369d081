#include "base/sibling.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

rq_err rq_sibling_path(const char *program, char *path, size_t size) {
        const ssize_t got = readlink("/proc/self/exe", path, size - 1);
        if (got < 0)
                return rq_err_from_errno(errno);
        path[got] = '\0';
        char *name = strrchr(path, '/') + 1;
        const size_t space = size - (size_t) (name - path);
        return (size_t) snprintf(name, space, "%s", program) < space ? RQ_OK : RQ_ETOOBIG;
}
