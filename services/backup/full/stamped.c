#include "full/stamped.h"

#include <time.h>

#include "base/assert.h"
#include "base/clock.h"

enum { STAMP_BYTES = 15, STAMP_DIGITS = 14 }; /* YYYYMMDDHHMMSS_ */

static size_t folder_bytes(const char *key) {
        const char *slash = strrchr(key, '/');
        return slash != NULL ? (size_t) (slash + 1 - key) : 0;
}

rq_err stamped_name(const char *key, uint64_t wall_us, rq_buf *name) {
        const time_t seconds = (time_t) (wall_us / 1000000);
        const size_t folder = folder_bytes(key);
        char stamp[STAMP_BYTES + 1];
        struct tm utc;
        (void) gmtime_r(&seconds, &utc);
        if (strftime(stamp, sizeof stamp, "%Y%m%d%H%M%S_", &utc) != STAMP_BYTES)
                return RQ_EINVAL;
        return rq_buf_printf(name, "%.*s%s%s", (int) folder, key, stamp, key + folder);
}

rq_err stamped_prefix(const char *key, size_t which, rq_buf *prefix) {
        static const char *const years[STAMPED_PREFIX_COUNT] = { "19", "2" };
        rq_assert(which < STAMPED_PREFIX_COUNT);
        return rq_buf_printf(prefix, "%.*s%s", (int) folder_bytes(key), key, years[which]);
}

static int number_at(const char *digits, size_t count) {
        int value = 0;
        for (size_t i = 0; i < count; i++)
                value = value * 10 + (digits[i] - '0');
        return value;
}

bool stamped_is(const char *key, const char *name, uint64_t *ret_wall_us) {
        const size_t folder = folder_bytes(key);
        if (strncmp(name, key, folder) != 0)
                return false;
        const char *stamp = name + folder;
        if (strspn(stamp, "0123456789") != STAMP_DIGITS || stamp[STAMP_DIGITS] != '_' ||
            strcmp(stamp + STAMP_BYTES, key + folder) != 0)
                return false;
        struct tm utc = {
                .tm_year = number_at(stamp, 4) - 1900, .tm_mon = number_at(stamp + 4, 2) - 1,
                .tm_mday = number_at(stamp + 6, 2), .tm_hour = number_at(stamp + 8, 2),
                .tm_min = number_at(stamp + 10, 2), .tm_sec = number_at(stamp + 12, 2),
        };
        const struct tm said = utc;
        const time_t seconds = timegm(&utc);
        if (seconds < 0 || utc.tm_mon != said.tm_mon || utc.tm_mday != said.tm_mday || utc.tm_hour != said.tm_hour ||
            utc.tm_min != said.tm_min || utc.tm_sec != said.tm_sec)
                return false; /* no moment, so none of ours */
        *ret_wall_us = (uint64_t) seconds * 1000000;
        return true;
}

uint64_t stamped_true_us(uint64_t wall_us, int64_t modified_ms) {
        const uint64_t modified_us = modified_ms > 0 ? (uint64_t) modified_ms * 1000 : UINT64_MAX;
        return wall_us < modified_us ? wall_us : modified_us;
}

retention_time retention_time_now(const stamped_rule *rule, const steady_clock *clock) {
        return (retention_time) { rq_clock_wall_us(), steady_clock_cutoff_us(clock, rule->keep_age_us) };
}

retention_time retention_time_by_store(retention_time time, const stamped_rule *rule, uint64_t stored_us) {
        const uint64_t cutoff_us = stored_us > rule->keep_age_us ? stored_us - rule->keep_age_us : 0;
        if (stored_us != 0 && cutoff_us < time.cutoff_us)
                time.cutoff_us = cutoff_us;
        return time;
}

bool stamped_may_go(const stamped_rule *rule, uint64_t place, uint64_t date_us, uint64_t cutoff_us) {
        return (rule->keep_count > 0 || rule->keep_age_us > 0) && place > 0 && place >= rule->keep_count &&
               (rule->keep_age_us == 0 || (cutoff_us != 0 && date_us <= cutoff_us));
}
