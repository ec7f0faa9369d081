#include "restore/database_settings.h"

#include <jansson.h>

enum { LISTED_MAX = 20 };

rq_err database_settings_read_keys(database_settings *settings, rq_bytes report) {
        json_auto_t *document = json_loadb((const char *) report.data, report.size, 0, NULL);
        const json_t *enforced = json_object_get(document, "enforced");
        if (!json_is_boolean(enforced))
                return RQ_EPROTO;
        settings->foreign_keys = json_is_true(enforced);
        return RQ_OK;
}

rq_err database_settings_choose(const database_settings *all, size_t count, const char *wanted, size_t *ret_position,
                                rq_buf *problem) {
        size_t at = 0;
        while (at < count && (wanted == NULL || strcmp(all[at].name, wanted) != 0))
                at++;
        if (at < count || (wanted == NULL ? count == 0 : strcmp(wanted, DEFAULT_DATABASE_NAME) == 0)) {
                *ret_position = at;
                return RQ_OK;
        }
        if (wanted == NULL)
                (void) rq_buf_printf(problem, "a file holds only one database: choose it with --database");
        else
                (void) rq_buf_printf(problem, "the database \"%s\" did not exist at that point in time", wanted);
        (void) rq_buf_printf(problem, ". The backup has: " DEFAULT_DATABASE_NAME);
        for (size_t i = 0; i < count && i < LISTED_MAX; i++)
                (void) rq_buf_printf(problem, ", %s", all[i].name);
        if (count > LISTED_MAX)
                (void) rq_buf_printf(problem, ", and %zu more", count - LISTED_MAX);
        return wanted == NULL ? RQ_ECONFIG : RQ_ENOENT;
}
