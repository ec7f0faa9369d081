/* The routes of the switches that the catalog stores (base/database_settings.h), such as /db/read-only.
 *
 *   PUT     switches it on, or chooses the transaction mode that its body names
 *   DELETE  switches it off */
#include <jansson.h>
#include <stdio.h>

#include "api/database_request.h"
#include "api/endpoints.h"
#include "base/assert.h"
#include "cluster/lifecycle.h"
#include "request/answers.h"

/* Returns the problem, or NULL. */
static const char *read_setting(const exchange *ex, setting_id id, database_settings *ret) {
        if (setting_table[id].type == SETTING_TYPE_SWITCH) {
                settings_set(ret, id, http_conn_request(ex->conn)->method == METHOD_PUT);
                return ex->body.size == 0 ? NULL
                                          : "this request takes no body: PUT switches the setting on, and DELETE off";
        }
        json_auto_t *body = json_loadb((const char *) ex->body.data, ex->body.size, JSON_REJECT_DUPLICATES, NULL);
        const char *mode = json_string_value(json_object_get(body, setting_table[id].name));
        return json_object_size(body) == 1 && settings_set_transaction_mode(ret, mode)
                       ? NULL : "the body must be {\"transactions\":\"MODE\"}, where MODE is " TRANSACTION_MODE_CHOICES;
}

static void complete(exchange *ex) {
        lifecycle_order order = { .operation = RQ__CATALOG_CHANGE__OPERATION__SET_SWITCHES,
                                  .number = ex->params.database };
        setting_id id = 0;
        while (id < DB_SETTING_COUNT && strcmp(setting_table[id].route, ex->endpoint->route.path) != 0)
                id++;
        rq_assert(id < DB_SETTING_COUNT);
        (void) snprintf(order.name.text, sizeof order.name.text, "%s", database_request_name(ex));
        const char *problem = read_setting(ex, id, &order.settings);
        if (problem != NULL)
                api_refuse_invalid(ex, problem);
        else
                lifecycle_start(ex, &order, catalog_respond_with_index);
}

const endpoint_functions catalog_switch_endpoint = { .complete = complete, .gone = lifecycle_gone };
