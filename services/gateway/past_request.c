#include "past_request.h"

#include "base/clock.h"
#include "moment.h"

const char *past_request_read(const endpoint *e, params *p) {
        moment m;
        if (!p->has_as_of)
                return NULL;
        if (!endpoint_reads_past(e))
                return "as_of is for /db/query and /db/backup: nothing can be written to the past";
        if (p->has_session || p->named.size > 0)
                return "a read of the past belongs to no session: leave out as_of, or the session";
        if (!moment_read(p->as_of, rq_clock_wall_us(), &m))
                return "as_of is the index of a request, a time before now as in -10m, or one in UTC as in "
                       "2026-12-20T16:05:00Z";
        p->as_of_index = m.index;
        p->as_of_us = m.index > 0 || m.clock_us > 0 ? m.clock_us : 1;
        return NULL;
}

route past_request_route(const endpoint *e, const params *p) {
        route r = e->route;
        if (p->has_as_of)
                r.needs |= RQ_MAY_PAST;
        return r;
}
