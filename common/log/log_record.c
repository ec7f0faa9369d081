#include "log/log_record.h"

#include <inttypes.h>
#include <stdio.h>

void rq_log_fields_begin(rq_log_fields *f, const char *message_id) {
        f->list[0] = message_id;
        f->list[1] = NULL;
        f->count = 1;
        f->used = 0;
}

void rq_log_fields_text(rq_log_fields *f, const char *name, rq_bytes value) {
        const size_t size = strlen(name) + value.size + 2;
        if (value.size == 0 || f->count == RQ_LOG_FIELDS_MAX || size > sizeof f->texts - f->used)
                return;
        (void) snprintf(f->texts + f->used, size, "%s=%.*s", name, (int) value.size, (const char *) value.data);
        f->list[f->count++] = f->texts + f->used;
        f->list[f->count] = NULL;
        f->used += size;
}

void rq_log_fields_number(rq_log_fields *f, const char *name, uint64_t value) {
        char text[24];
        (void) snprintf(text, sizeof text, "%" PRIu64, value);
        rq_log_fields_text(f, name, rq_bytes_text(text));
}
