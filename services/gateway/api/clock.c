/* The cluster's clock (docs/clocks.md).
 *
 *   POST /clock/reset    sets it to the leader's time, also backward
 *   POST /clock/confirm  lets its jumps count as time that has passed */
#include <stdio.h>

#include "cluster/backend.h"
#include "cluster/catalog_requests.h"
#include "request/answers.h"
#include "request/endpoint.h"

static void on_changed(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result) {
        char text[48];
        (void) result;
        if (refusal != NULL) {
                api_refuse_failed(ex, refusal);
                return;
        }
        (void) snprintf(text, sizeof text, "{\"index\":%llu}", (unsigned long long) ex->op->done_index);
        api_respond(ex, &(http_head) { .status = 200, .content_type = API_JSON, .served_by = true },
                    rq_bytes_text(text), rq_bytes_text("\n"));
}

static void propose(exchange *ex, Rq__CatalogChange__Operation what) {
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        change.operation = what;
        if (ex->gw->node.known && ex->gw->node.feature_level < CLOCK_LEVEL)
                api_refuse(ex, 409, ERROR_UPGRADE_PENDING, "this needs version 0.6 on all members: upgrade them first");
        else
                catalog_change(ex, &change, on_changed);
}

static void reset(exchange *ex) { propose(ex, RQ__CATALOG_CHANGE__OPERATION__SET_CLOCK); }
static void confirm(exchange *ex) { propose(ex, RQ__CATALOG_CHANGE__OPERATION__CONFIRM_CLOCK); }

const endpoint_functions clock_reset_endpoint = { .complete = reset, .gone = backend_on_gone },
                         clock_confirm_endpoint = { .complete = confirm, .gone = backend_on_gone };
