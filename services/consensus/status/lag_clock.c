#include "status/lag_clock.h"

#include <string.h>

void lag_clock_note(lag_clock *c, raft_index commit, uint64_t now_us) {
        if (commit == c->samples[0].commit || now_us - c->samples[0].at_us < LAG_CLOCK_STEP_US)
                return;
        memmove(&c->samples[1], &c->samples[0], LAG_CLOCK_STEPS * sizeof c->samples[0]);
        c->samples[0].commit = commit;
        c->samples[0].at_us = now_us;
}

raft_index lag_clock_overdue(const lag_clock *c, uint64_t now_us) {
        for (size_t i = 0; i <= LAG_CLOCK_STEPS; i++)
                if (now_us - c->samples[i].at_us >= (uint64_t) LAG_CLOCK_STEPS * LAG_CLOCK_STEP_US)
                        return c->samples[i].commit;
        return 0;
}
