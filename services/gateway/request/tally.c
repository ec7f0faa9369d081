#include "request/tally.h"

void tally_statements(exchange *ex, uint32_t count) {
        /* A WebSocket's stream has no connection of its own. */
        const exchange *client = ex->conn != NULL ? ex : exchange_find(&ex->gw->exchanges, ex->admitted_id);
        ex->tally.statements += count;
        if (client != NULL)
                ex->gw->metrics.statements[http_conn_request(client->conn)->counted_as] += count;
}

/* The users of a database are shown to its tenant, who must not learn the name of a stranger that was denied. */
static bool may_name_user(const exchange *ex) {
        return ex->identity == NULL ||
               (ex->rights != NULL && ex->rights->number == ex->params.database && rights_have_any(&ex->rights->now));
}

void tally_settle(exchange *ex) {
        if (ex->tally.requests == 0)
                ex->tally = (usage_counts) { .ns = ex->tally.ns };
        database_usage *d = ex->tally.requests + ex->tally.ns > 0 ? usage_of(&ex->gw->usage, ex->params.database)
                                                                  : NULL;
        if (d != NULL)
                usage_add(d, may_name_user(ex) ? rq_buf_bytes(&ex->user) : (rq_bytes) {0}, &ex->tally);
        ex->tally = (usage_counts) {0};
}
