/* The names that clients give to the values of SQL parameters, with or without SQLite's prefix. Pure functions. */
#ifndef RQ_PARAMETER_NAME_H
#define RQ_PARAMETER_NAME_H

#include <string.h>

#include "base/bytes.h"

/* The name without its prefix, if it has one. */
static inline rq_bytes parameter_name_bare(rq_bytes name) {
        const bool has_prefix = name.size > 0 && name.data[0] != '\0' && strchr(":@$#?", name.data[0]) != NULL;
        return has_prefix ? rq_bytes_of(name.data + 1, name.size - 1) : name;
}

/* Versions before 0.7 accept no other names. */
static inline bool parameter_name_begins_with_letter(rq_bytes name) {
        const uint8_t c = name.size > 0 ? name.data[0] : 0;
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c >= 0x80;
}

#endif
