/* Shared by the endpoints about changes of rows: the parameter tables (names with commas between them), and
 * the question to the store. */
#ifndef RQ_GATEWAY_CHANGE_TABLES_H
#define RQ_GATEWAY_CHANGE_TABLES_H

#include "changes.pb-c.h"
#include "request/exchange.h"

enum {
        CHANGE_TABLES_MAX       = 256,
        CHANGE_TABLES_BYTES_MAX = 32 * 1024, /* the store refuses a question above 64 KiB, and hangs up */
};

#define CHANGE_TABLES_TOO_MANY \
        "tables has at most 256 names, and 32 KiB: name fewer tables, or omit the parameter to select all tables"

bool change_tables_fit(rq_bytes text);

/* Sends the question under the exchange's id, with its rights, for the tables and the branch of its parameters.
 * Errors: RQ_ENOMEM, those of ipc_link_send(). */
rq_err change_tables_ask(const exchange *ex, ipc_link *store, Rq__ChangesRead question);

#endif
