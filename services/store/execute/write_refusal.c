#include "execute/write_refusal.h"

#include "base/database_settings.h"
#include "request.h"
#include "sqlite/statements.h"

const write_refusal write_in_query = { SQLITE_ERROR, ERROR_WRITE_IN_QUERY, STATEMENTS_IN_QUERY };
const write_refusal write_in_read_transaction = {
        SQLITE_READONLY, ERROR_NONE, "attempt to write in a read-only transaction: begin it without READONLY"
};
const write_refusal write_without_permission = { SQLITE_AUTH, ERROR_NONE, STATEMENTS_READS_ONLY };
const write_refusal write_to_read_only = { SQLITE_READONLY, ERROR_NONE, READ_ONLY_TEXT };
const write_refusal write_after_local_read = {
        SQLITE_READONLY, ERROR_NONE,
        "attempt to write in a transaction that has used a value which may differ between nodes, such as "
        "sqlite_version(): send that statement outside of the transaction"
};

const write_refusal *write_refusal_of(const Rq__Request *request) {
        if (!request_reads_only(request))
                return NULL;
        if (request->as_query)
                return &write_in_query;
        return request->in_read_transaction ? &write_in_read_transaction : &write_without_permission;
}
