/* Parses and writes the timestamps that users pass to as_of, from, to and --to-time. */
#ifndef RQ_BASE_TIME_TEXT_H
#define RQ_BASE_TIME_TEXT_H

#include <stdbool.h>
#include <stdint.h>

typedef struct time_text {
        uint64_t us;    /* Unix time. A text without a zone is read as UTC */
        bool has_clock; /* false: a date alone, read as its midnight */
        bool has_zone;
} time_text;

/* Accepts RFC 3339 and its common variants: a space for the T; no seconds; a fraction after a point or a comma; and as
 * the zone Z, UTC, +01:00, +0100 or +01, optionally after a space. A space may replace the plus sign, which is how an
 * unescaped one arrives in a query string. Returns false for anything else, and for times before 1970. */
bool time_text_read(const char *text, time_text *ret_time);

enum { TIME_TEXT_BYTES = 64 };

/* Converts a local time (16:05, 16:05:30.25, 2026-12-20 16:05) to RFC 3339 in UTC. A time without a date is its most
 * recent occurrence. Returns false for any other text. */
bool time_text_from_local(const char *text, char utc[static TIME_TEXT_BYTES]);

/* Writes a Unix time as local time with its offset, such as 2026-12-20 16:05:30+01:00, which time_text_read() accepts.
 * Returns text. */
const char *time_text_write_local(int64_t seconds, char text[static TIME_TEXT_BYTES]);

#endif
