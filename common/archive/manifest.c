#include "archive/manifest.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/checksum.h"
#include "base/json_text.h"

/* Release 0.4 knows neither "error" nor users, so an archive with either gets a version which that release refuses. */
enum { VERSION_0_4 = 1, VERSION_0_5 = 2 };

static uint32_t access_checksum(const archive *a) { return rq_crc32c(0, a->access.data, a->access.size); }

static rq_err write_setting(const char *name, archive_setting setting, rq_buf *out) {
        if (setting == SETTING_UNKNOWN)
                return RQ_OK;
        return rq_buf_printf(out, ",\"%s\":%s", name, setting == SETTING_ON ? "true" : "false");
}

/* The size limit is a string, since JSON numbers end below its range. */
static rq_err write_database(const char *before, const archive_database *d, rq_buf *out) {
        rq_err r = rq_buf_printf(out, "%s\n{\"name\":\"%s\",\"size_limit\":\"%" PRIu64 "\",\"crc32c\":%" PRIu32 "%s",
                                 before, d->name, d->size_limit, d->checksum,
                                 d->is_namespace ? ",\"namespace\":true" : "");
        if (r >= 0)
                r = write_setting("foreign_keys", d->foreign_keys, out);
        if (r >= 0)
                r = write_setting("history", d->history, out);
        if (r >= 0)
                r = write_setting("changes", d->changes, out);
        if (r >= 0 && d->error[0] != '\0')
                r = rq_buf_append_text(out, ",\"error\":") ?: json_text_append(out, rq_bytes_text(d->error));
        return r < 0 ? r : rq_buf_append_text(out, "}");
}

rq_err manifest_write(const archive *a, rq_buf *out) {
        rq_err r = rq_buf_printf(out, "{\"version\":%d,\"index\":%" PRIu64 ",\"access_control\":%s",
                                 archive_first_failed(a) != NULL || a->access.size > 0 ? VERSION_0_5 : VERSION_0_4,
                                 a->index, a->access_enabled ? "true" : "false");
        if (r >= 0 && a->access.size > 0)
                r = rq_buf_printf(out, ",\"access_crc32c\":%" PRIu32, access_checksum(a));
        if (r >= 0 && a->omits_users)
                r = rq_buf_append_text(out, ",\"users_omitted\":true");
        if (r >= 0)
                r = write_database(",\"default\":", &a->databases[0], out);
        if (r >= 0)
                r = rq_buf_append_text(out, ",\n\"databases\":[");
        for (size_t i = 1; i < a->count && r >= 0; i++)
                r = write_database(i > 1 ? "," : "", &a->databases[i], out);
        return r < 0 ? r : rq_buf_append_text(out, "\n]}\n");
}

static archive_setting setting_of(int value) { return value < 0 ? SETTING_UNKNOWN : archive_setting_of(value != 0); }

static bool read_database(json_t *entry, archive_database *d, const archive_database **altered) {
        const char *name = "", *limit = "", *error = "";
        int foreign_keys = -1, history = -1, changes = -1, is_namespace = 0;
        json_int_t checksum = d->checksum;
        char *end = NULL;
        if (json_unpack(entry, "{s:s, s:s, s?b, s?b, s?b, s?b, s?I, s?s}", "name", &name, "size_limit", &limit,
                        "foreign_keys", &foreign_keys, "history", &history, "changes", &changes, "namespace",
                        &is_namespace, "crc32c", &checksum, "error", &error) != 0)
                return false;
        d->foreign_keys = setting_of(foreign_keys);
        d->history = setting_of(history);
        d->changes = setting_of(changes);
        d->is_namespace = is_namespace != 0;
        d->size_limit = strtoull(limit, &end, 10);
        (void) snprintf(d->error, sizeof d->error, "%s", error);
        if (checksum != d->checksum && *altered == NULL)
                *altered = d;
        return strcmp(name, d->name) == 0 && end != limit && *end == '\0' && (foreign_keys >= 0 || error[0] != '\0');
}

rq_err manifest_read(rq_bytes text, archive *a, const archive_database **ret_altered) {
        json_auto_t *manifest = json_loadb((const char *) text.data, text.size, 0, NULL);
        json_t *named = json_object_get(manifest, "databases"), *first = json_object_get(manifest, "default");
        const json_int_t version = json_integer_value(json_object_get(manifest, "version"));
        *ret_altered = NULL;
        if (version > VERSION_0_5)
                return RQ_EVERSION;
        a->index = (uint64_t) json_integer_value(json_object_get(manifest, "index"));
        a->access_enabled = json_is_true(json_object_get(manifest, "access_control"));
        a->omits_users = json_is_true(json_object_get(manifest, "users_omitted"));
        const json_t *checksum = json_object_get(manifest, "access_crc32c");
        if (a->access.size > 0 ? json_integer_value(checksum) != access_checksum(a) : checksum != NULL)
                return RQ_ECORRUPT;
        bool is_good = version >= VERSION_0_4 && json_array_size(named) + 1 == a->count &&
                       (first == NULL || read_database(first, &a->databases[0], ret_altered));
        for (size_t i = 1; i < a->count && is_good; i++)
                is_good = read_database(json_array_get(named, i - 1), &a->databases[i], ret_altered);
        return is_good ? RQ_OK : RQ_ECORRUPT;
}
