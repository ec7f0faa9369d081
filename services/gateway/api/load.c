/* POST /db/load and /boot: loads.h. */
#include "api/session_request.h"
#include "cluster/leader_wait.h"
#include "cluster/loads.h"
#include "cluster/operation.h"
#include "feature_levels.h"
#include "request/endpoint.h"

static bool is_forced(const exchange *ex) {
        return ex->params.force && rq_permissions_cover(ex->may, RQ_MAY_ALL) &&
               ex->gw->node.feature_level >= OPERATOR_LEVEL;
}

/* Begins a load, or sends its client to the leader. A client that waits for a leader has sent no
 * body yet, or its body is not looked at: most of it would be for nothing. */
static void begin_or_redirect(exchange *ex) {
        http_conn *conn = ex->conn;
        const bool was_held = ex->op->leader_until_us != 0;
        if (!leader_redirect(ex, begin_or_redirect)) {
                load_begin(ex, is_forced(ex) ? LOAD_FORCED : LOAD_PLAIN);
        } else if (http_conn_data(conn) == ex) { /* it waits */
                http_conn_hold(conn);
                return;
        }
        if (was_held)
                http_conn_release(conn);
}

static void begin(exchange *ex) {
        ex->gw->metrics.http.loads++;
        /* It would write to a permanent table instead of a temporary one, and ROLLBACK would not undo it. */
        if (session_request_has_private_state(ex))
                api_refuse_invalid(ex,
                                   "nothing was loaded: a load cannot use the temporary tables or the open transaction "
                                   "of a session. Use INSERT, or send the load without the session");
        else
                begin_or_redirect(ex);
}

static void begin_boot(exchange *ex) {
        ex->gw->metrics.http.boot++;
        load_begin(ex, LOAD_BOOT);
}

const endpoint_functions load_endpoint = { .begin = begin, .body = load_take_body, .complete = load_complete,
                                           .gone = load_gone, .end = load_end },
                         boot_endpoint = { .begin = begin_boot, .body = load_take_body, .complete = load_complete,
                                           .gone = load_gone, .end = load_end };
