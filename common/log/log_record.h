/* Collects the fields of a record whose fields vary, for rq_log_write() and rq_log_always(). */
#ifndef RQ_LOG_RECORD_H
#define RQ_LOG_RECORD_H

#include "base/bytes.h"

enum { RQ_LOG_FIELDS_MAX = 12 };

/* It points into itself, so it must not be copied. */
typedef struct rq_log_fields {
        const char *list[RQ_LOG_FIELDS_MAX + 1]; /* ends with NULL */
        size_t count, used;
        char texts[2048];
} rq_log_fields;

/* message_id: one of the RQ_MSG_ of log_fields.h. */
void rq_log_fields_begin(rq_log_fields *f, const char *message_id);
/* Each copies the value. A field is left out if its value is empty, or doesn't fit. */
void rq_log_fields_text(rq_log_fields *f, const char *name, rq_bytes value);
void rq_log_fields_number(rq_log_fields *f, const char *name, uint64_t value);

#endif
