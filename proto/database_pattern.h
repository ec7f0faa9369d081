/* The shell-style pattern that selects the databases of a change stream, for fnmatch(3). */
#ifndef RQ_PROTO_DATABASE_PATTERN_H
#define RQ_PROTO_DATABASE_PATTERN_H

#include <stdbool.h>
#include <string.h>

#include "base/bytes.h"

enum { DATABASE_PATTERN_BYTES_MAX = 128 };

#define DATABASE_PATTERN_RULE                                                                                          \
        "must be one pattern such as shop-*, with 1 to 128 of a-z, 0-9, - and _, and the wildcards *, ? and [...]"

/* Refuses what could never match, because such a stream would be silent for ever. */
static inline bool database_pattern_is_valid(rq_bytes pattern) {
        bool in_set = false;
        for (size_t i = 0; i < pattern.size; i++) {
                const uint8_t c = pattern.data[i];
                if (c == (in_set ? ']' : '['))
                        in_set = !in_set;
                else if ((c < 'a' || c > 'z') && (c < '0' || c > '9') &&
                         (c == '\0' || strchr(in_set ? "-_!^" : "-_*?", c) == NULL))
                        return false;
        }
        return !in_set && pattern.size > 0 && pattern.size <= DATABASE_PATTERN_BYTES_MAX;
}

#endif
