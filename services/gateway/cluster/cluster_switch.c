#include "cluster/cluster_switch.h"

#include <stdio.h>

#include "cluster/backend.h"
#include "request/answers.h"

typedef struct switch_request {
        const char *version;
} switch_request;

/* The store returns one result if the setting holds now, and none if a member is too old. */
static bool was_switched(const exchange *ex, rq_bytes result) {
        json_t *results = backend_parse_results(result);
        const bool switched = ex->op->outcome.status.error == ERROR_NONE && json_array_size(results) > 0;
        json_decref(results);
        return switched;
}

static void on_switched(exchange *ex, unsigned status, rq_bytes result) {
        const switch_request *r = exchange_own(ex);
        char text[FAILURE_TEXT_BYTES];
        http_head head = { .status = status, .error = ex->op->outcome.error, .content_type = API_TEXT,
                           .served_by = true };
        if (status != 200) {
                (void) snprintf(text, sizeof text, "%.*s", (int) result.size, (const char *) result.data);
        } else if (was_switched(ex, result)) {
                (void) snprintf(text, sizeof text, "{\"index\":%llu}", (unsigned long long) ex->op->outcome.index);
                head.content_type = API_JSON;
        } else {
                (void) snprintf(text, sizeof text,
                                "not all members of the cluster are of version %s yet: nothing was switched",
                                r->version);
                head.status = 409;
                head.error = ERROR_UPGRADE_PENDING;
        }
        api_respond(ex, &head, rq_bytes_text(text), rq_bytes_text("\n"));
}

void cluster_switch(exchange *ex, rq_bytes field, const char *version) {
        if (rq_buf_append_bytes(&operation_prepare(ex)->more, field) < 0) {
                api_refuse(ex, 503, ERROR_OVERLOADED, "out of memory, nothing was done");
                return;
        }
        ((switch_request *) exchange_own(ex))->version = version;
        ex->params.pretty = false;
        operation_prepare(ex)->way = WAY_PROPOSE;
        operation_prepare(ex)->request_mode = true;
        operation_prepare(ex)->kind = EXCHANGE_OWN;
        backend_start_call(ex, on_switched);
}
