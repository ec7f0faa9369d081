#include "base/time_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

enum { OFFSET_MAX_S = 14 * 3600, US_PER_S = 1000 * 1000 };

static bool is_digit(char c) { return c >= '0' && c <= '9'; }

/* strptime() accepts 31 February, and timegm() turns it into a day of March. */
static bool has_day(const struct tm *date) {
        struct tm copy = *date;
        (void) timegm(&copy);
        return copy.tm_mday == date->tm_mday;
}

/* Returns the text after the time of day, or NULL. */
static const char *read_clock(const char *at, struct tm *tm, uint64_t *us) {
        at = strptime(at, "%H:%M", tm);
        if (at == NULL || *at != ':')
                return at;
        at = strptime(at + 1, "%S", tm);
        if (at != NULL && (*at == '.' || *at == ','))
                for (uint64_t unit = US_PER_S / 10; is_digit(*++at); unit /= 10)
                        *us += unit * (uint64_t) (*at - '0');
        return at;
}

/* Returns -1 unless the text begins with two digits. */
static int two_digits(const char *at) {
        return is_digit(at[0]) && is_digit(at[1]) ? (at[0] - '0') * 10 + (at[1] - '0') : -1;
}

/* The zone must be all that is left of the text. */
static bool read_zone(const char *text, int *ret_offset_s) {
        const char *at = text + strspn(text, " ");
        if (strcasecmp(at, "Z") == 0 || strcasecmp(at, "UTC") == 0) {
                *ret_offset_s = 0;
                return true;
        }
        const int sign = *at == '-' ? -1 : 1;
        if (*at == '-' || *at == '+')
                at++;
        else if (at == text)
                return false;
        const int hours = two_digits(at);
        int minutes = 0;
        if (hours < 0)
                return false;
        at += 2;
        if (*at != '\0') {
                at += *at == ':';
                minutes = two_digits(at);
                if (minutes < 0 || minutes > 59 || at[2] != '\0')
                        return false;
        }
        const int offset_s = hours * 3600 + minutes * 60;
        if (offset_s > OFFSET_MAX_S)
                return false;
        *ret_offset_s = sign * offset_s;
        return true;
}

bool time_text_read(const char *text, time_text *ret_time) {
        struct tm tm = {0};
        time_text found = {0};
        int offset_s = 0;
        const char *at = strptime(text, "%Y-%m-%d", &tm);
        if (at == NULL || !has_day(&tm))
                return false;
        found.has_clock = *at == 'T' || *at == 't' || *at == ' ';
        if (found.has_clock)
                at = read_clock(at + 1, &tm, &found.us);
        if (at == NULL)
                return false;
        found.has_zone = *at != '\0';
        if (found.has_zone && (!found.has_clock || !read_zone(at, &offset_s)))
                return false;
        const int64_t seconds = (int64_t) timegm(&tm) - offset_s;
        if (seconds < 0)
                return false;
        found.us += (uint64_t) seconds * US_PER_S;
        *ret_time = found;
        return true;
}

bool time_text_from_local(const char *text, char utc[static TIME_TEXT_BYTES]) {
        static const char *const forms[] = { "%H:%M", "%H:%M:%S", "%Y-%m-%d %H:%M", "%Y-%m-%d %H:%M:%S" };
        for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
                const time_t now = time(NULL);
                const bool has_day = i >= 2;
                struct tm tm;
                (void) localtime_r(&now, &tm);
                tm.tm_sec = 0;
                const char *rest = strptime(text, forms[i], &tm);
                const bool has_fraction = rest != NULL && i % 2 == 1 && (*rest == '.' || *rest == ',');
                if (rest == NULL || rest[has_fraction ? 1 + strspn(rest + 1, "0123456789") : 0] != '\0')
                        continue;
                const int day = tm.tm_mday;
                tm.tm_isdst = -1;
                time_t at = mktime(&tm);
                if (has_day && tm.tm_mday != day) /* 31 February */
                        return false;
                if (!has_day && at > now) { /* of yesterday */
                        tm.tm_mday--;
                        tm.tm_isdst = -1;
                        at = mktime(&tm);
                }
                (void) gmtime_r(&at, &tm);
                const size_t size = strftime(utc, TIME_TEXT_BYTES, "%Y-%m-%dT%H:%M:%S", &tm);
                (void) snprintf(utc + size, TIME_TEXT_BYTES - size, "%.7sZ", rest);
                if (has_fraction)
                        utc[size] = '.';
                return size > 0;
        }
        return false;
}

const char *time_text_write_local(int64_t seconds, char text[static TIME_TEXT_BYTES]) {
        const time_t at = (time_t) seconds;
        struct tm tm = {0};
        const size_t size = localtime_r(&at, &tm) != NULL ? strftime(text, TIME_TEXT_BYTES, "%F %T", &tm) : 0;
        const long minutes = labs(tm.tm_gmtoff) / 60;
        (void) snprintf(text + size, TIME_TEXT_BYTES - size, "%c%02ld:%02ld", tm.tm_gmtoff < 0 ? '-' : '+',
                        minutes / 60, minutes % 60);
        return text;
}
