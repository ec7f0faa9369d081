#include "time/restore_time.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/clock.h"
#include "base/duration.h"
#include "base/time_text.h"

enum { SECOND_US = 1000000, DAY_S = 24 * 3600 };

const char *utc_text(uint64_t us, char text[static UTC_TEXT_BYTES]) {
        const time_t seconds = (time_t) (us / SECOND_US);
        struct tm utc;
        if (gmtime_r(&seconds, &utc) == NULL || strftime(text, UTC_TEXT_BYTES, "%Y-%m-%dT%H:%M:%SZ", &utc) == 0)
                (void) snprintf(text, UTC_TEXT_BYTES, "an unknown time");
        return text;
}

static long offset_at(time_t seconds) {
        struct tm local;
        return localtime_r(&seconds, &local) != NULL ? local.tm_gmtoff : 0;
}

/* The UTC offsets with which local clocks show this time: two if they are set back over it, none if they skip it. */
static size_t find_offsets(time_t shown, long offsets_s[static 2]) {
        const long before = offset_at(shown - DAY_S), after = offset_at(shown + DAY_S);
        size_t count = 0;
        if (offset_at(shown - before) == before)
                offsets_s[count++] = before;
        if (after != before && offset_at(shown - after) == after)
                offsets_s[count++] = after;
        return count;
}

/* In a form that --to-time accepts. */
static void put_local(rq_buf *out, uint64_t shown_us, long offset_s) {
        char text[UTC_TEXT_BYTES];
        (void) rq_buf_printf(out, "%.19s", utc_text(shown_us, text));
        if (shown_us % SECOND_US != 0)
                (void) rq_buf_printf(out, ".%06u", (unsigned) (shown_us % SECOND_US));
        (void) rq_buf_printf(out, "%c%02ld:%02ld", offset_s < 0 ? '-' : '+', labs(offset_s) / 3600,
                             labs(offset_s) / 60 % 60);
}

static void warn_of_zone(const char *text, uint64_t us, rq_buf *warning) {
        const time_t seconds = (time_t) (us / SECOND_US);
        char utc[UTC_TEXT_BYTES];
        long offsets_s[2];
        tzset();
        const size_t count = find_offsets(seconds, offsets_s);
        if (count == 1 && offsets_s[0] == 0)
                return;
        (void) rq_buf_printf(warning, "--to-time \"%s\" has no time zone, so it is read as UTC: %s (locally ", text,
                             utc_text(us, utc));
        put_local(warning, us + (uint64_t) offset_at(seconds) * SECOND_US, offset_at(seconds));
        (void) rq_buf_printf(warning, "). %s", count == 0 ? "Local clocks skipped that time"
                                                          : "If you meant local time, pass ");
        for (size_t i = 0; i < count; i++) {
                put_local(warning, us, offsets_s[i]);
                (void) rq_buf_printf(warning, " (%s)%s", utc_text(us - (uint64_t) offsets_s[i] * SECOND_US, utc),
                                     i + 1 < count ? " or, after the clocks were set back, " : "");
        }
}

bool restore_time_read(const char *text, uint64_t *ret_us, rq_buf *warning) {
        char utc[TIME_TEXT_BYTES];
        time_text time;
        int64_t ns;
        if (text[0] == '-' && rq_duration_parse(rq_bytes_text(text), &ns) == RQ_OK) {
                const uint64_t now_us = rq_clock_wall_us(), ago_us = (uint64_t) -(ns / 1000);
                *ret_us = ago_us < now_us ? now_us - ago_us : 0;
                return true;
        }
        if (!time_text_read(text, &time) && !(time_text_from_local(text, utc) && time_text_read(utc, &time)))
                return false;
        if (!time.has_zone)
                warn_of_zone(text, time.us, warning);
        *ret_us = time.us;
        return true;
}
