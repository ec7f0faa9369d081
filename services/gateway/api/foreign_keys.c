/* /db/foreign-keys: whether the database enforces foreign keys (docs/sql.md).
 *
 *   GET     reports the setting
 *   PUT     enforces them, without looking at existing rows
 *   DELETE  stops enforcing them
 *   GET /db/foreign-keys/check  also reports the violations */
#include "cluster/backend.h"
#include "cluster/cluster_switch.h"
#include "compat_0_3.h"
#include "log_entry.pb-c.h"
#include "request/endpoint.h"
#include "store.pb-c.h"

#define CHECK_PATIENCE_US (UINT64_C(24) * 3600 * 1000 * 1000) /* without `timeout`: it may read the whole database */

static void ask_store(exchange *ex, bool check) {
        const ipc_link *store = ipc_connector_link(ex->gw->store);
        Rq__ForeignKeys question = RQ__FOREIGN_KEYS__INIT;
        question.check = check;
        if (store != NULL && ipc_link_protocol_minor(store) < IPC_MINOR_TYPED_REQUESTS) {
                api_refuse(ex, 501, ERROR_UPGRADE_PENDING, "rq-store runs an older version: restart it");
                return;
        }
        operation_prepare(ex)->more.size = 0;
        if (message_put_export(&operation_prepare(ex)->more, RQ__EXPORT__CONTENT_FOREIGN_KEYS, &question.base) < 0) {
                api_refuse_busy(ex);
                return;
        }
        operation_expect_file(ex, API_JSON);
        if (check && !ex->params.has_timeout)
                ex->deadline_us = ex->started_ns / 1000 + CHECK_PATIENCE_US;
        operation_route(ex, false, false);
        backend_start(ex);
}

static void show(exchange *ex) { ask_store(ex, false); }
static void check(exchange *ex) { ask_store(ex, true); }

static void propose(exchange *ex) {
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        uint8_t field[8];
        entry.foreign_keys = http_conn_request(ex->conn)->method == METHOD_PUT
                                     ? RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_ON
                                     : RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_OFF;
        cluster_switch(ex, rq_bytes_of(field, rq__sql_entry__pack(&entry, field)), "0.4");
}

const endpoint_functions foreign_keys_endpoint = { .complete = show },
                         foreign_keys_check_endpoint = { .complete = check },
                         foreign_keys_switch_endpoint = { .complete = propose };
