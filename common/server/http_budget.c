/* Charges the buffers of connections to http_limits.budget. */
#include "base/cleanup.h"
#include "server/http_requests.h"
#include "server/http_state.h"

/* Estimates of what libraries allocate. */
enum { EVENTS_BYTES = 1024, INFLATER_BYTES = 48 * 1024, DEFLATER_BYTES = 270 * 1024 };

static size_t fixed_bytes(const http_conn *conn) {
        return sizeof *conn + EVENTS_BYTES + (conn->transport.shared != NULL ? TRANSPORT_TLS_BYTES : 0);
}

/* The output buffer is resident as far as it was ever filled. Handlers keep a copy of the header lines. */
static size_t held_bytes(http_conn *conn) {
        const rq_buf *out = &conn->transport.out;
        if (out->size > conn->out_high_bytes || out->capacity < conn->out_high_bytes)
                conn->out_high_bytes = out->size;
        const size_t out_bytes = conn->long_body != NULL ? conn_long_size(conn) + 2 * HTTP_SLICE_BYTES
                                                         : conn->out_high_bytes;
        return fixed_bytes(conn) + out_bytes + conn->pending.capacity + conn->in.target.capacity +
               2 * conn->in.lines.capacity + (conn->coding.deflater != NULL ? DEFLATER_BYTES : 0) +
               (conn->coding.inflater != NULL ? INFLATER_BYTES + conn->coding.deflated.size : 0);
}

/* A large response was admitted before it was queued, so it need not leave the most space free again. */
static bool exceeds_budget(const http_conn *conn) {
        const size_t size = conn->memory.amount - fixed_bytes(conn);
        return !budget_allows(conn->server->limits.budget, conn->owner, 0,
                              size < BUDGET_MEDIUM_BYTES ? size : BUDGET_MEDIUM_BYTES);
}

void conn_update_charge(http_conn *conn) {
        const size_t before = conn->memory.amount;
        budget_charge(conn->server->limits.budget, &conn->memory, conn->owner, held_bytes(conn));
        if (conn->memory.amount > before && exceeds_budget(conn)) {
                conn->has_overdrawn = true;
                server_dirty(conn->server, conn);
        }
}

void conn_enforce_budget(http_conn *conn) {
        conn_update_charge(conn);
        if (!RQ_TAKE(conn->has_overdrawn, false) || !exceeds_budget(conn) || conn->state == CONN_DEAD)
                return;
        if (conn->transport.writing || conn->pending.size > HTTP_PROGRESS_BYTES) {
                conn->server->metrics->slow_clients++;
                conn_lost(conn);
        } else if (conn->state == CONN_HEADERS || conn->state == CONN_IDLE || conn->state == CONN_LINGER) {
                requests_shed(conn);
                conn_update_charge(conn);
        }
}
