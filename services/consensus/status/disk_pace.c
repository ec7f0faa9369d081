#include "status/disk_pace.h"

enum { MINUTE_US = 60 * 1000 * 1000, ENOUGH = 100 };

static uint64_t count_from(const rq_histogram *h, unsigned first) {
        uint64_t count = 0;
        for (unsigned i = first; i <= RQ_HISTOGRAM_STEPS; i++)
                count += rq_histogram_read(&h->counts[i]);
        return count;
}

/* The first step in which all took so long. */
static unsigned step_of(uint64_t us) {
        unsigned step = 1;
        while (step < RQ_HISTOGRAM_STEPS && ((uint64_t) RQ_HISTOGRAM_FIRST_NS << (step - 1)) < us * 1000)
                step++;
        return step;
}

bool disk_pace_is_slow(disk_pace *p, const rq_histogram *syncs, uint64_t election_us, uint64_t now_us) {
        if (count_from(syncs, 0) < count_from(&p->latest, 0)) /* the log was opened anew */
                *p = (disk_pace) {0};
        if (p->latest_us == 0 || now_us >= p->latest_us + MINUTE_US) {
                p->before = p->latest;
                p->before_us = p->latest_us;
                p->latest = (rq_histogram) {0};
                rq_histogram_merge(&p->latest, syncs); /* the log's writer is adding to it */
                p->latest_us = now_us;
        }
        const unsigned slow = step_of(election_us / 2);
        const uint64_t count = count_from(syncs, 0) - count_from(&p->before, 0),
                       slow_count = count_from(syncs, slow) - count_from(&p->before, slow);
        return p->before_us != 0 && count >= ENOUGH && slow_count * 100 >= count;
}
