/* What a load tells its client about input that means something else in rq than at its source. Only the node that
 * answers collects warnings, so they are never part of an entry's outcome, its hash or an idempotency record. */
#ifndef RQ_STORE_LOAD_WARNINGS_H
#define RQ_STORE_LOAD_WARNINGS_H

#include "base/bytes.h"
#include "load_chunk.h"

enum { LOAD_WARNINGS_MAX = 4 }; /* as many as a response carries */

/* Starts as all zeros. */
typedef struct load_warnings {
        size_t count;
        char texts[LOAD_WARNINGS_MAX][LOAD_WARNING_BYTES];
} load_warnings;

/* Adds a warning, unless the list is full. Control characters, '"', '\\' and invalid UTF-8 become '?'. */
void load_warn(load_warnings *w, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Appends the list in the form that load_chunk.h describes, or nothing if it is empty. Errors: RQ_ENOMEM. */
rq_err load_warnings_append(const load_warnings *w, rq_buf *out);

#endif
