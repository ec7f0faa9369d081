/* /db/history: whether all nodes keep their past (docs/undo.md).
 *
 *   PUT     they do from now on
 *   DELETE  they delete it, and keep none
 *   POST /db/history/forget  they delete what they have */
#include "cluster/cluster_switch.h"
#include "log_entry.pb-c.h"
#include "request/endpoint.h"

static void propose(exchange *ex, Rq__HistorySwitch what) {
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        uint8_t field[16];
        entry.history = what;
        /* A request that names no database forgets in all of them. */
        entry.only_default = !ex->params.is_unnamed;
        cluster_switch(ex, rq_bytes_of(field, rq__sql_entry__pack(&entry, field)), "0.3");
}

static void turn(exchange *ex) {
        const bool on = http_conn_request(ex->conn)->method == METHOD_PUT;
        propose(ex, on ? RQ__HISTORY_SWITCH__HISTORY_ON : RQ__HISTORY_SWITCH__HISTORY_OFF);
}

static void forget(exchange *ex) { propose(ex, RQ__HISTORY_SWITCH__HISTORY_FORGET); }

const endpoint_functions history_endpoint = { .complete = turn }, forget_endpoint = { .complete = forget };
