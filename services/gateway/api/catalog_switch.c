/* The routes of the switches that the catalog stores (base/database_settings.h), such as /db/concurrent.
 *
 *   PUT     switches it on
 *   DELETE  switches it off */
#include <stdio.h>

#include "api/database_request.h"
#include "api/endpoints.h"
#include "base/assert.h"
#include "cluster/lifecycle.h"
#include "request/answers.h"

static void complete(exchange *ex) {
        lifecycle_order order = { .operation = RQ__CATALOG_CHANGE__OPERATION__SET_SWITCHES,
                                  .number = ex->params.database };
        if (ex->body.size > 0) {
                api_refuse_invalid(ex, "this request takes no body: PUT switches the setting on, and DELETE off");
                return;
        }
        (void) snprintf(order.name.text, sizeof order.name.text, "%s", database_request_name(ex));
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++)
                if (strcmp(setting_table[id].route, ex->endpoint->route.path) == 0)
                        settings_set(&order.settings, id, http_conn_request(ex->conn)->method == METHOD_PUT);
        rq_assert(order.settings.known != 0);
        lifecycle_start(ex, &order, catalog_respond_with_index);
}

const endpoint_functions catalog_switch_endpoint = { .complete = complete, .gone = lifecycle_gone };
