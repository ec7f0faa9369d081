/* The log lines that say what has become of a write, and whose it is. */
#include <inttypes.h>
#include <stdio.h>

#include "apply/applier_parts.h"
#include "catalog.h"
#include "log/log_fields.h"
#include "log/log_record.h"

void applier_log_write(applier *a, const record *rec, int priority, const char *event, const char *what) {
        const char *name = a->options.name != NULL ? a->options.name : DEFAULT_DATABASE_NAME;
        entry_summary about;
        char by[sizeof about.user + 16] = "";
        rq_log_fields fields;
        entry_summarize(&a->entry, rec->header.kind, rec->body, &about);
        rq_log_fields_begin(&fields, event);
        rq_log_fields_number(&fields, RQ_FIELD_INDEX, rec->header.index);
        rq_log_fields_text(&fields, RQ_FIELD_DATABASE, rq_bytes_text(name));
        rq_log_fields_text(&fields, RQ_FIELD_USER, rq_bytes_text(about.user));
        rq_log_fields_text(&fields, RQ_FIELD_STATEMENT, rq_bytes_text(about.shape));
        if (about.user[0] != '\0')
                (void) snprintf(by, sizeof by, ", user \"%s\"", about.user);
        rq_log_write(priority, fields.list, "The write at index %" PRIu64 " %s (database \"%s\"%s): %s",
                     rec->header.index, what, name, by, about.shape[0] != '\0' ? about.shape : "a load");
}
