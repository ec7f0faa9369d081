#include "request/tally.h"

void tally_statements(exchange *ex, uint32_t count) {
        /* A WebSocket's stream has no connection of its own. */
        const exchange *client = ex->conn != NULL ? ex : exchange_find(&ex->gw->exchanges, ex->admitted_id);
        ex->tally.statements += count;
        if (client != NULL)
                ex->gw->metrics.statements[http_conn_request(client->conn)->counted_as] += count;
}

void tally_failure(exchange *ex, error_code error) {
        static const bool refuses[ERROR_CODE_COUNT] = {
                [ERROR_DATABASE_FULL] = true, [ERROR_DISK_FULL] = true, [ERROR_FORBIDDEN] = true,
                [ERROR_OVERLOADED] = true, [ERROR_RATE_LIMITED] = true, [ERROR_READ_MEMORY_EXCEEDED] = true,
                [ERROR_READ_ONLY] = true, [ERROR_REQUEST_TOO_LARGE] = true, [ERROR_RESULT_TOO_LARGE] = true,
                [ERROR_SQLITE_AUTH] = true, [ERROR_SQLITE_READONLY] = true, [ERROR_STEP_BUDGET_EXCEEDED] = true,
                [ERROR_WRITE_TOO_LARGE] = true,
        };
        ex->tally.errors = 1;
        ex->tally.refusals |= refuses[error];
}

/* The users of a database are shown to its tenant, who must not learn the name of a stranger that was denied. */
static bool may_name_user(const exchange *ex) {
        return ex->identity == NULL ||
               (ex->rights != NULL && ex->rights->number == ex->params.database && rights_have_any(&ex->rights->now));
}

void tally_settle(exchange *ex) {
        ex->tally.writes &= ~ex->tally.refusals;
        if (ex->tally.requests == 0)
                ex->tally = (usage_counts) { .ns = ex->tally.ns };
        database_usage *d = ex->tally.requests + ex->tally.ns > 0 ? usage_of(&ex->gw->usage, ex->params.database)
                                                                  : NULL;
        if (d != NULL)
                usage_add(d, may_name_user(ex) ? rq_buf_bytes(&ex->user) : (rq_bytes) {0}, &ex->tally);
        ex->tally = (usage_counts) {0};
}
