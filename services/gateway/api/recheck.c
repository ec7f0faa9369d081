#include "api/recheck.h"

#include "base/clock.h"
#include "cluster/backend.h"
#include "request/endpoint.h"
#include "request/permit.h"

void recheck_all(gateway *gw) {
        const uint64_t now_us = rq_clock_mono_us();
        exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;) {
                if (!permit_is_revocable(ex))
                        continue;
                if (ex->endpoint != NULL && ex->endpoint->functions->recheck != NULL)
                        ex->endpoint->functions->recheck(ex, now_us);
                else
                        backend_recheck(ex, now_us);
        }
}
