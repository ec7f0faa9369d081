#include "api/ending.h"

#include "api/endpoints.h"
#include "base/cleanup.h"
#include "cluster/write_locks.h"
#include "hrana/streams.h"
#include "request/shares.h"
#include "request/tally.h"

enum { BODY_BYTES_MAX = 64 * 1024 };

extern const endpoint_functions tx_endpoint;

void ending_refuse(exchange *ex, resource_id id, bool closes) {
        const http_head head = { .status = 503, .error = ERROR_OVERLOADED, .retry_after_s = 1,
                                 .close = closes || id == RESOURCE_CONNECTIONS };
        char text[QUOTA_REFUSAL_BYTES];
        http_conn *conn = ex->conn;
        (void) share_refusal(ex, id, text);
        if (id != RESOURCE_CONNECTIONS) {
                ex->gw->metrics.gateway.requests_refused_inflight++;
                tally_failure(ex, ERROR_OVERLOADED);
        }
        exchange_free(ex);
        http_refuse_with(conn, head, text);
}

/* Each of these reaches ending_confirm(), unless it is refused before. */
static bool may_end(const exchange *ex) {
        const params *p = &ex->params;
        if (ex->endpoint->scope != SCOPE_STATEMENTS || p->has_branch ||
            http_conn_request(ex->conn)->content_length > BODY_BYTES_MAX)
                return false;
        return ex->endpoint->functions == &tx_endpoint || ex->endpoint->refusal == REFUSAL_HRANA ||
               p->named.size > 0 || hrana_baton_has_transaction(p->session);
}

bool ending_admit(exchange *ex, resource_id exceeded) {
        const bool is_certain = endpoint_has(ex->endpoint, TRAIT_FREES);
        if (!is_certain && !may_end(ex)) {
                ending_refuse(ex, exceeded, false);
                return false;
        }
        quota_release(&ex->holds.slot); /* of its user or address */
        if (!share_take(ex, RESOURCE_ENDING_REQUESTS, &ex->holds.slot, 1)) {
                ending_refuse(ex, RESOURCE_ENDING_REQUESTS, exceeded == RESOURCE_CONNECTIONS);
                return false;
        }
        ex->exceeded = is_certain ? NULL : &ex->gw->quotas[exceeded];
        return true;
}

bool ending_confirm(exchange *ex, bool only_ends, const rq_uuid *transaction) {
        const quota *exceeded = RQ_TAKE(ex->exceeded, NULL);
        if (only_ends ||
            (transaction != NULL && write_lock_is_held_by(write_locks_find(ex->gw, ex->params.database), transaction)))
                return true;
        ending_refuse(ex, exceeded->resource, false);
        return false;
}
