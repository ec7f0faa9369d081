/* A wheel of deadlines. Thousands of requests and connections have one each, which are put in and
 * taken out in constant time. Knows no clock: the caller says what time it is. An entry fires up to
 * one tick late, never early. */
#ifndef RQ_WHEEL_H
#define RQ_WHEEL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"

enum { WHEEL_SLOTS = 1024 };

/* Embedded in whatever has a deadline. {0} is not in a wheel. */
typedef struct wheel_entry {
        rq_list node;
        uint64_t deadline_us;
        bool set;
} wheel_entry;

typedef struct wheel {
        uint64_t tick_us, done_tick; /* all ticks up to done_tick were looked at */
        uint32_t count;
        rq_list slots[WHEEL_SLOTS];
} wheel;

void wheel_init(wheel *w, uint64_t tick_us, uint64_t now_us);
void wheel_set(wheel *w, wheel_entry *entry, uint64_t deadline_us); /* replaces an earlier one */
void wheel_cancel(wheel *w, wheel_entry *entry);

/* Takes out an entry whose deadline has passed; NULL: there is none left. */
wheel_entry *wheel_expired(wheel *w, uint64_t now_us);

#endif
