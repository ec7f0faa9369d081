/* The cluster's clock (docs/clocks.md).
 *
 *   POST /clock/reset    sets it to the leader's time, also backward
 *   POST /clock/confirm  lets its jumps count as time that has passed */
#include "cluster/backend.h"
#include "cluster/catalog_requests.h"
#include "request/endpoint.h"

static void reset(exchange *ex) { catalog_operate(ex, RQ__CATALOG_CHANGE__OPERATION__SET_CLOCK, CLOCK_LEVEL, "0.6"); }

static void confirm(exchange *ex) {
        catalog_operate(ex, RQ__CATALOG_CHANGE__OPERATION__CONFIRM_CLOCK, CLOCK_LEVEL, "0.6");
}

const endpoint_functions clock_reset_endpoint = { .complete = reset, .gone = backend_on_gone },
                         clock_confirm_endpoint = { .complete = confirm, .gone = backend_on_gone };
