/* When the next backup is due. Pure: the time comes with each call. */
#ifndef RQ_BACKUP_SCHEDULE_H
#define RQ_BACKUP_SCHEDULE_H

#include <stdint.h>

typedef struct schedule {
        uint64_t interval_us;
        uint64_t due_us;   /* monotonic */
        uint32_t failures; /* since the last success */
} schedule;

/* As rqlite's: the first one is due an interval after the start. */
schedule schedule_begin(uint64_t interval_us, uint64_t now_us);

/* There is one of that date, made by another run or node: the next is due an interval after it. So restarts and
 * changes of leader neither put it off nor double it. If the date is far in the future, a clock is or was wrong and the
 * age is unknown, so the next one is due now. */
void schedule_last_was(schedule *s, uint64_t made_wall_us, uint64_t wall_us, uint64_t now_us);
/* There is none: no reason to wait for long, however long the interval is. */
void schedule_never_was(schedule *s, uint64_t now_us);

/* It was made, or there was nothing to do. */
void schedule_done(schedule *s, uint64_t now_us);
/* Again after a pause that grows, an interval at most. */
void schedule_failed(schedule *s, uint64_t now_us);

#endif
