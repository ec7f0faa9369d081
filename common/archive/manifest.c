#include "archive/manifest.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/checksum.h"
#include "base/json_text.h"

/* Release 0.4 knows neither "error" nor users, so an archive with either gets a version which that release refuses.
 * A single archive has a version of its own, and no "default". */
enum { VERSION_0_4 = 1, VERSION_0_5 = 2, VERSION_SINGLE = 3 };

static int version_of(const archive *a) {
        if (a->is_single)
                return VERSION_SINGLE;
        return archive_first_failed(a) != NULL || a->access.size > 0 ? VERSION_0_5 : VERSION_0_4;
}

static size_t first_named(const archive *a) { return a->is_single ? 0 : 1; }

static uint32_t access_checksum(const archive *a) { return rq_crc32c(0, a->access.data, a->access.size); }

/* A limit is a string, since JSON numbers end below its range. */
static rq_err write_setting(const database_settings *s, setting_id id, rq_buf *out) {
        if (setting_table[id].type == SETTING_TYPE_LIMIT)
                return rq_buf_printf(out, ",\"%s\":\"%" PRIu64 "\"", setting_table[id].name, settings_get(s, id));
        return settings_have(s, id) ? settings_put_json(s, id, out) : RQ_OK;
}

static rq_err write_database(const char *before, const archive_database *d, rq_buf *out) {
        rq_err r = rq_buf_printf(out, "%s\n{\"name\":\"%s\",\"crc32c\":%" PRIu32 "%s", before, d->name, d->checksum,
                                 d->is_namespace ? ",\"namespace\":true" : "");
        for (setting_id id = 0; id < DB_SETTING_COUNT && r >= 0; id++)
                r = write_setting(&d->settings, id, out);
        if (r >= 0 && d->error[0] != '\0')
                r = rq_buf_append_text(out, ",\"error\":") ?: json_text_append(out, rq_bytes_text(d->error));
        return r < 0 ? r : rq_buf_append_text(out, "}");
}

rq_err manifest_write(const archive *a, rq_buf *out) {
        rq_err r = rq_buf_printf(out, "{\"version\":%d,\"index\":%" PRIu64 ",\"access_control\":%s",
                                 version_of(a), a->index, a->access_enabled ? "true" : "false");
        if (r >= 0 && a->access.size > 0)
                r = rq_buf_printf(out, ",\"access_crc32c\":%" PRIu32, access_checksum(a));
        if (r >= 0 && a->omits_users)
                r = rq_buf_append_text(out, ",\"users_omitted\":true");
        if (r >= 0 && !a->is_single)
                r = write_database(",\"default\":", &a->databases[0], out);
        if (r >= 0)
                r = rq_buf_append_text(out, ",\n\"databases\":[");
        for (size_t i = first_named(a); i < a->count && r >= 0; i++)
                r = write_database(i > first_named(a) ? "," : "", &a->databases[i], out);
        return r < 0 ? r : rq_buf_append_text(out, "\n]}\n");
}

/* False: it is malformed. */
static bool read_setting(const json_t *entry, setting_id id, database_settings *s) {
        const json_t *value = json_object_get(entry, setting_table[id].name);
        const char *digits = json_string_value(value) ?: "";
        char *end = NULL;
        if (value == NULL)
                return true;
        if (setting_table[id].type == SETTING_TYPE_MODE)
                return settings_set_transaction_mode(s, json_string_value(value));
        if (setting_table[id].type == SETTING_TYPE_SWITCH) {
                settings_set(s, id, json_is_true(value));
                return json_is_boolean(value);
        }
        settings_set(s, id, strtoull(digits, &end, 10));
        return end != digits && *end == '\0';
}

static bool read_database(json_t *entry, archive_database *d, const archive_database **altered) {
        const char *name = "", *error = "";
        int is_namespace = 0;
        json_int_t checksum = d->checksum;
        if (json_unpack(entry, "{s:s, s?b, s?I, s?s}", "name", &name, "namespace", &is_namespace, "crc32c", &checksum,
                        "error", &error) != 0)
                return false;
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++)
                if (!read_setting(entry, id, &d->settings))
                        return false;
        d->is_namespace = is_namespace != 0;
        (void) snprintf(d->error, sizeof d->error, "%s", error);
        if (checksum != d->checksum && *altered == NULL)
                *altered = d;
        return strcmp(name, d->name) == 0 && settings_have(&d->settings, DB_SETTING_SIZE_LIMIT) &&
               (settings_have(&d->settings, DB_SETTING_FOREIGN_KEYS) || error[0] != '\0');
}

rq_err manifest_read(rq_bytes text, archive *a, const archive_database **ret_altered) {
        json_auto_t *manifest = json_loadb((const char *) text.data, text.size, 0, NULL);
        json_t *named = json_object_get(manifest, "databases"), *first = json_object_get(manifest, "default");
        const json_int_t version = json_integer_value(json_object_get(manifest, "version"));
        *ret_altered = NULL;
        if (version > VERSION_SINGLE)
                return RQ_EVERSION;
        a->index = (uint64_t) json_integer_value(json_object_get(manifest, "index"));
        a->access_enabled = json_is_true(json_object_get(manifest, "access_control"));
        a->omits_users = json_is_true(json_object_get(manifest, "users_omitted"));
        const json_t *checksum = json_object_get(manifest, "access_crc32c");
        if (a->access.size > 0 ? json_integer_value(checksum) != access_checksum(a) : checksum != NULL)
                return RQ_ECORRUPT;
        bool is_good = version >= VERSION_0_4 && (version == VERSION_SINGLE) == a->is_single &&
                       json_array_size(named) + first_named(a) == a->count &&
                       (first == NULL || read_database(first, &a->databases[0], ret_altered));
        for (size_t i = first_named(a); i < a->count && is_good; i++)
                is_good = read_database(json_array_get(named, i - first_named(a)), &a->databases[i], ret_altered);
        return is_good ? RQ_OK : RQ_ECORRUPT;
}
