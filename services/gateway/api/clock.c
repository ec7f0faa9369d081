/* The cluster's clock (docs/clocks.md).
 *
 *   POST /clock/reset    sets it to the leader's time, also backward
 *   POST /clock/confirm  lets its jumps count as time that has passed */
#include "cluster/backend.h"
#include "cluster/catalog_requests.h"
#include "request/answers.h"
#include "request/endpoint.h"

static void propose(exchange *ex, Rq__CatalogChange__Operation what) {
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        change.operation = what;
        if (ex->gw->node.known && ex->gw->node.feature_level < CLOCK_LEVEL)
                api_refuse(ex, 409, ERROR_UPGRADE_PENDING, "this needs version 0.6 on all members: upgrade them first");
        else
                catalog_change(ex, &change, catalog_respond_with_index);
}

static void reset(exchange *ex) { propose(ex, RQ__CATALOG_CHANGE__OPERATION__SET_CLOCK); }
static void confirm(exchange *ex) { propose(ex, RQ__CATALOG_CHANGE__OPERATION__CONFIRM_CLOCK); }

const endpoint_functions clock_reset_endpoint = { .complete = reset, .gone = backend_on_gone },
                         clock_confirm_endpoint = { .complete = confirm, .gone = backend_on_gone };
