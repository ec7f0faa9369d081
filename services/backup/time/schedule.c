#include "time/schedule.h"

#include "base/steady_clock.h"

enum { FIRST_WAIT_S = 60, PAUSE_MIN_S = 5, PAUSE_MAX_S = 600 };

static uint64_t least(uint64_t a, uint64_t b) { return a < b ? a : b; }

schedule schedule_begin(uint64_t interval_us, uint64_t now_us) {
        return (schedule) { .interval_us = interval_us, .due_us = now_us + interval_us };
}

void schedule_last_was(schedule *s, uint64_t made_wall_us, uint64_t wall_us, uint64_t now_us) {
        const uint64_t age_us = wall_us > made_wall_us ? wall_us - made_wall_us : 0;
        const bool is_due = age_us >= s->interval_us || steady_clock_is_jump(wall_us, made_wall_us);
        s->due_us = now_us + (is_due ? 0 : s->interval_us - age_us);
}

void schedule_never_was(schedule *s, uint64_t now_us) {
        s->due_us = least(s->due_us, now_us + least(s->interval_us, FIRST_WAIT_S * UINT64_C(1000000)));
}

void schedule_done(schedule *s, uint64_t now_us) {
        s->failures = 0;
        if (s->due_us <= now_us) /* in step with the clock, also after a long one */
                s->due_us += ((now_us - s->due_us) / s->interval_us + 1) * s->interval_us;
}

void schedule_failed(schedule *s, uint64_t now_us) {
        const uint32_t doublings = s->failures < 10 ? s->failures : 10;
        const uint64_t pause_us = least((uint64_t) PAUSE_MIN_S << doublings, PAUSE_MAX_S) * 1000000;
        s->failures++;
        s->due_us = now_us + least(pause_us, s->interval_us);
}
