#include "sqlite/text_functions.h"

#include <string.h>

#include "base/bytes.h"
#include "database/sql_watch.h"

enum { BYTES_PER_STEP = 64, WORK_PER_MATCH = 16 };

static void charge(sqlite3_context *context, uint64_t bytes) {
        text_functions *t = sqlite3_user_data(context);
        if (t != NULL)
                *t->steps += bytes / BYTES_PER_STEP;
}

static bool has_old_rules(sqlite3_context *context) {
        const text_functions *t = sqlite3_user_data(context);
        return t != NULL && t->old_rules;
}

/* Where wanted is in `in`; 0: nowhere. Texts are counted in characters. */
static int64_t place_of(rq_bytes wanted, rq_bytes in, bool text) {
        const uint8_t *found;
        if (wanted.size > in.size)
                return 0;
        /* No character begins so, and SQLite finds it only at the very start. */
        if (text && (wanted.data[0] & 0xc0) == 0x80)
                found = memcmp(in.data, wanted.data, wanted.size) == 0 ? in.data : NULL;
        else
                found = memmem(in.data, in.size, wanted.data, wanted.size);
        int64_t place = 1;
        for (const uint8_t *p = in.data + 1; found != NULL && p <= found; p++)
                place += !text || (*p & 0xc0) != 0x80;
        return found == NULL ? 0 : place;
}

/* Finds a text in a BLOB, or the other way round. Asking a BLOB for its text turns it into a text
 * for everybody who looks at it next: a constant of the statement, or a column of the row. So a
 * copy is asked. */
static void find_mixed(sqlite3_context *context, sqlite3_value **values) {
        sqlite3_value *in = sqlite3_value_dup(values[0]), *wanted = sqlite3_value_dup(values[1]);
        const uint8_t *in_text = sqlite3_value_text(in), *wanted_text = sqlite3_value_text(wanted);
        if (in_text != NULL && wanted_text != NULL)
                sqlite3_result_int64(context, place_of(rq_bytes_of(wanted_text, (size_t) sqlite3_value_bytes(wanted)),
                                                       rq_bytes_of(in_text, (size_t) sqlite3_value_bytes(in)), true));
        else
                sqlite3_result_error_nomem(context);
        sqlite3_value_free(in);
        sqlite3_value_free(wanted);
}

static void on_instr(sqlite3_context *context, int count, sqlite3_value **values) {
        int type = sqlite3_value_type(values[0]), wanted_type = sqlite3_value_type(values[1]);
        (void) count;
        if (type == SQLITE_NULL || wanted_type == SQLITE_NULL)
                return;
        size_t size = (size_t) sqlite3_value_bytes(values[0]), wanted_size = (size_t) sqlite3_value_bytes(values[1]);
        charge(context, size + wanted_size);
        if (wanted_size == 0) {
                sqlite3_result_int(context, 1);
                return;
        }
        if ((type == SQLITE_BLOB) != (wanted_type == SQLITE_BLOB) && !has_old_rules(context)) {
                find_mixed(context, values);
                return;
        }
        bool text = type != SQLITE_BLOB || wanted_type != SQLITE_BLOB;
        const uint8_t *in = text ? sqlite3_value_text(values[0]) : sqlite3_value_blob(values[0]);
        const uint8_t *wanted = text ? sqlite3_value_text(values[1]) : sqlite3_value_blob(values[1]);
        if (wanted == NULL || (size > 0 && in == NULL))
                sqlite3_result_error_nomem(context);
        else
                sqlite3_result_int64(context, place_of(rq_bytes_of(wanted, wanted_size), rq_bytes_of(in, size), text));
}

static void on_replace(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        const char *in = (const char *) sqlite3_value_text(values[0]);
        const char *pattern = (const char *) sqlite3_value_text(values[1]);
        if (in == NULL || pattern == NULL)
                return;
        size_t size = (size_t) sqlite3_value_bytes(values[0]), pattern_size = (size_t) sqlite3_value_bytes(values[1]);
        if (pattern[0] == '\0') {
                if (has_old_rules(context))
                        sqlite3_result_value(context, values[0]);
                else
                        sqlite3_result_text64(context, in, size, SQLITE_TRANSIENT, SQLITE_UTF8);
                return;
        }
        const char *by = (const char *) sqlite3_value_text(values[2]);
        if (by == NULL)
                return;
        size_t by_size = (size_t) sqlite3_value_bytes(values[2]);
        uint64_t total = size,
                 limit = (uint64_t) sqlite3_limit(sqlite3_context_db_handle(context), SQLITE_LIMIT_LENGTH, -1);
        const char *end = in + size, *found;
        for (const char *p = in; (found = memmem(p, (size_t) (end - p), pattern, pattern_size)) != NULL;
             p = found + pattern_size) {
                if (rq_sqlite_stops(WORK_PER_MATCH))
                        return;
                total = total + by_size - pattern_size;
        }
        charge(context, size + total);
        if (total > limit) {
                sqlite3_result_error_toobig(context);
                return;
        }
        char *out = sqlite3_malloc64(total + 1), *to = out;
        if (out == NULL) {
                sqlite3_result_error_nomem(context);
                return;
        }
        for (const char *p = in;; p = found + pattern_size) {
                found = memmem(p, (size_t) (end - p), pattern, pattern_size);
                size_t kept = (size_t) ((found != NULL ? found : end) - p);
                memcpy(to, p, kept);
                to += kept;
                if (found == NULL)
                        break;
                if (rq_sqlite_stops(WORK_PER_MATCH)) {
                        sqlite3_free(out);
                        return;
                }
                memcpy(to, by, by_size);
                to += by_size;
        }
        sqlite3_result_text64(context, out, total, sqlite3_free, SQLITE_UTF8);
}

rq_err text_functions_install(sqlite3 *db, text_functions *t) {
        const int flags = SQLITE_UTF8 | SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC;
        if (sqlite3_create_function_v2(db, "instr", 2, flags, t, on_instr, NULL, NULL, NULL) != SQLITE_OK ||
            sqlite3_create_function_v2(db, "replace", 3, flags, t, on_replace, NULL, NULL, NULL) != SQLITE_OK)
                return RQ_ENOMEM;
        return RQ_OK;
}
