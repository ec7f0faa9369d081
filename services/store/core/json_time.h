/* Times of DATE, DATETIME and TIMESTAMP columns as RFC 3339, as rqlite shows them. Knows no clock,
 * and no time zone but UTC and the offset in the text. */
#ifndef RQ_STORE_JSON_TIME_H
#define RQ_STORE_JSON_TIME_H

#include "base/bytes.h"

enum { JSON_TIME_ROOM = 40 }; /* 2006-01-02T15:04:05.999999999+07:00 takes 35 */

/* Whether the integer is a plausible time in exactly one unit, seconds or milliseconds. 157766400000 is not: it is the
 * year 1975 in milliseconds, and 6969 in seconds. Nor is 20240115, or a Julian day. */
bool json_time_has_clear_unit(int64_t value);

/* Both write the time at p, without quotes, and return the end of it. p has room for JSON_TIME_ROOM
 * bytes. NULL: RFC 3339 can't show this time, and the room at p may have been written to. */

/* value: seconds since 1970, or milliseconds if |value| > 1e12. */
uint8_t *json_time_put_integer(uint8_t *p, int64_t value);
/* text: YYYY-MM-DD, which HH:MM, HH:MM:SS[.f] and ±HH:MM may follow; ' ' or 'T' between date and
 * time. may_truncate: digits after the nanoseconds are dropped. */
uint8_t *json_time_put_text(uint8_t *p, rq_bytes text, bool may_truncate);

#endif
