/* Durations as Go writes and reads them: clients and configuration files written for rqlite must
 * mean the same here. rq also reads the unit d, for 24 hours. */
#ifndef RQ_BASE_DURATION_H
#define RQ_BASE_DURATION_H

#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

/* Reads "1h2m3.5s", "7d", "0" or "-1s". The result is in nanoseconds. Errors: RQ_EINVAL, also on overflow. */
rq_err rq_duration_parse(rq_bytes text, int64_t *ret_ns);

/* Writes "1m30s", "1.5ms" or "0s"; buf >= 32 bytes. */
char *rq_duration_text(int64_t ns, char *buf, size_t size);

#endif
