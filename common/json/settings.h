/* A JSON object of settings that people write: its text with variables of the environment, its values, and what in it
 * looks like a mistake. Errors: RQ_ECONFIG with one line in *problem, RQ_ENOMEM. */
#ifndef RQ_JSON_SETTINGS_H
#define RQ_JSON_SETTINGS_H

#include "json/values.h"

/* The caller sets file, its name in messages, and problem, both borrowed; the rest begins as zeros. */
typedef struct settings {
        const char *file;
        rq_buf *problem;
        json_t *root;
        rq_buf unset;            /* variables that aren't set: "A, B" */
        rq_buf unknown;          /* keys that nobody asked for, likewise */
        rq_buf misspelled;       /* see values.h */
} settings;

/* flag: what named the file, such as "-cdc-config"; shape: what stands between its brackets, for people. */
rq_err settings_read(settings *s, const char *flag, const char *shape);
/* The same of a text that is there already. */
rq_err settings_parse(settings *s, rq_bytes text, const char *shape);
void settings_done(settings *s);

values settings_values(settings *s);

/* One line for the log, to be freed; it stays as it is if there is nothing to warn of. Behind values_unknown().
 * rq_reports_misspelling() tells whether it names a misspelled key. */
rq_err settings_warning(const settings *s, char **ret_warning);

#endif
