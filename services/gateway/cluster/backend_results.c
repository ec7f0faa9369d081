#include "cluster/backend_results.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/idempotency.h"
#include "cluster/progress.h"
#include "cluster/sql_reasons.h"
#include "compat_0_3.h"
#include "json/json_seconds.h"
#include "record.h"
#include "request/endpoint.h"
#include "request/warnings.h"

enum { COLLECTED_BYTES_MAX = 16 * 1024 * 1024, TAIL_BYTES_MAX = 192 + WARNINGS_JSON_BYTES };

/* Writes what follows "results" and "error": proto/README.md. */
static size_t write_tail(const exchange *ex, const result_header *result, char tail[static TAIL_BYTES_MAX]) {
        const char *before = ex->params.pretty ? ",\n    " : ",";
        const char *colon = ex->params.pretty ? ": " : ":";
        size_t n = 0;
        if (ex->params.timings) {
                char seconds[JSON_SECONDS_BYTES];
                (void) json_seconds(rq_clock_mono_ns() - ex->started_ns, seconds);
                n += (size_t) snprintf(tail + n, TAIL_BYTES_MAX - n, "%s\"time\"%s%s", before, colon, seconds);
        }
        bool via_log = result->via_log || (ex->op->request.way == WAY_READ && ex->op->request.level == READ_STRONG);
        if (ex->params.raft_index && via_log && result->index > 0)
                n += (size_t) snprintf(tail + n, TAIL_BYTES_MAX - n, "%s\"raft_index\"%s%llu", before, colon,
                                       (unsigned long long) result->index);
        if (ex->params.token && result->index > 0)
                n += (size_t) snprintf(tail + n, TAIL_BYTES_MAX - n, "%s\"token\"%s\"%016llx.%llu\"", before, colon,
                                       (unsigned long long) ex->gw->node.epoch, (unsigned long long) result->index);
        n += warnings_json(ex, tail + n);
        if (ex->params.pretty)
                tail[n++] = '\n';
        tail[n++] = '}';
        return n;
}

rq_err backend_put_tail(const exchange *ex, uint64_t index, bool via_log, rq_buf *document) {
        char tail[TAIL_BYTES_MAX];
        const result_header result = { .index = index, .via_log = via_log };
        return rq_buf_append(document, tail, write_tail(ex, &result, tail));
}

void backend_send_credit(const exchange *ex, uint64_t bytes) {
        ipc_link *store = ipc_connector_link(ex->gw->store);
        if (store != NULL)
                (void) message_send_credit(store, ex->id, bytes);
}

static void end_collecting(exchange *ex) {
        progress_end(ex);
        ex->op->request.done(ex, 200, rq_buf_bytes(&ex->op->outcome.result));
}

static void collect(exchange *ex, const result_header *result, rq_bytes chunk) {
        const operation_request *request = &ex->op->request;
        operation_outcome *outcome = &ex->op->outcome;
        const size_t limit =
                request->kind == EXCHANGE_CALL || request->of_catalog ? RECORD_BODY_BYTES_MAX : COLLECTED_BYTES_MAX;
        outcome->is_cut = outcome->result.size + chunk.size > limit || rq_buf_append_bytes(&outcome->result, chunk) < 0;
        outcome->index = result->index;
        outcome->status = result->status;
        if (result->last && !result->has_status && !outcome->is_cut) {
                const int step = (int) request->interactive.step - STEP_RUN;
                outcome->status = compat_0_3_status(result, rq_buf_bytes(&outcome->result), step);
        }
        if (result->last || outcome->is_cut) {
                if (!result->last) /* the rest would be discarded */
                        backend_cancel(ex->gw, ex->id);
                end_collecting(ex);
                return;
        }
        progress_collect(ex);
        if (request->withholds_credit == NULL || !request->withholds_credit(ex, chunk.size))
                backend_send_credit(ex, chunk.size);
}

static void hand_over(exchange *ex, const result_header *result, rq_bytes chunk) {
        ex->op->outcome.index = result->index;
        if (result->last)
                progress_end(ex);
        else
                progress_stream(ex, chunk.size);
        ex->op->request.on_chunk(ex, chunk, result->last);
}

void backend_end_with_part(exchange *ex) {
        ex->op->outcome.is_cut = true;
        end_collecting(ex);
}

static bool is_streaming(const exchange *ex) { return progress_of(ex)->phase == OP_STREAMING; }

/* To be called before a chunk is passed on. The store gets its bytes back as credit when the client has read them. */
static void stream(exchange *ex, const http_head *head, size_t result_bytes) {
        const bool is_first = !is_streaming(ex);
        progress_stream(ex, result_bytes);
        if (is_first)
                http_answer_begin(ex->conn, head);
}

/* Passes on a piece of a file, whatever is in it. */
static rq_err pass_on_file(exchange *ex, const result_header *result, rq_bytes piece) {
        char token[OPERATION_TOKEN_BYTES];
        const http_head head = { .status = 200, .content_type = ex->op->request.file_type, .served_by = true,
                                 .index = result->index, .fields = operation_token(ex, result->index, token) };
        RQ_CLEANUP(rq_buf_done) rq_buf packed = {0};
        size_t size = piece.size;
        bool packed_all = ex->op->request.gzip == NULL;
        if (!packed_all) {
                if (gzip_run(ex->op->request.gzip, &piece, result->last, &packed, SIZE_MAX, &packed_all) < 0)
                        return RQ_ENOMEM;
                piece = rq_buf_bytes(&packed);
        }
        stream(ex, &head, size);
        if (!result->last) {
                http_answer_piece(ex->conn, piece);
                return RQ_OK;
        }
        http_conn *conn = ex->conn;
        ex->op->outcome.index = result->index;
        if (ex->endpoint->functions->sent != NULL && result->status.error == ERROR_NONE)
                ex->endpoint->functions->sent(ex);
        exchange_free(ex);
        http_answer_end(conn, piece, (rq_bytes) {0});
        return RQ_OK;
}

static void pass_on_json(exchange *ex, const result_header *result, rq_bytes piece) {
        http_conn *conn = ex->conn;
        char token[OPERATION_TOKEN_BYTES];
        http_head head = { .status = 200, .content_type = API_JSON, .served_by = true,
                           .fields = operation_token(ex, result->index, token) };
        const failure_answer *reuse = idempotency_refusal_of_reuse(result->status.first_request, ex->key.use.request);
        if (reuse != NULL) { /* known from the first chunk on */
                if (!result->last)
                        backend_cancel(ex->gw, ex->id);
                api_refuse_failed(ex, reuse);
                return;
        }
        if (result->last) {
                char tail[TAIL_BYTES_MAX];
                size_t tail_size = write_tail(ex, result, tail);
                const bool streaming = is_streaming(ex);
                head.error = result->status.request_error;
                if (result->status.error != ERROR_NONE && !streaming)
                        sql_reason_add(ex, result->status.error, piece);
                exchange_free(ex);
                if (streaming)
                        http_answer_end(conn, piece, rq_bytes_of(tail, tail_size));
                else
                        http_answer(conn, &head, piece, rq_bytes_of(tail, tail_size));
                return;
        }
        stream(ex, &head, piece.size);
        http_answer_piece(ex->conn, piece);
}

rq_err backend_deliver(exchange *ex, const result_header *result, rq_bytes piece) {
        if (ex->op->request.kind != EXCHANGE_ANSWERS)
                (ex->op->request.on_chunk != NULL ? hand_over : collect)(ex, result, piece);
        else if (ex->op->request.is_file)
                return pass_on_file(ex, result, piece);
        else
                pass_on_json(ex, result, piece);
        return RQ_OK;
}

void backend_give_credit(exchange *ex) {
        ipc_link *store = ipc_connector_link(ex->gw->store);
        const uint64_t due = progress_of(ex)->credit_due;
        if (is_streaming(ex) && due >= CREDIT_BYTES_MIN && store != NULL &&
            message_send_credit(store, ex->id, due) >= 0)
                progress_clear_credit(ex);
}

/* Real credit follows only when the client has read nearly all that is queued, which the store may not wait for. */
void backend_on_progress(const exchange *ex) {
        if (is_streaming(ex))
                backend_send_credit(ex, 0);
}

void backend_cancel(gateway *gw, uint64_t request_id) {
        ipc_link *store = ipc_connector_link(gw->store);
        if (store != NULL)
                (void) ipc_link_send(store, IPC_CANCEL, request_id, (rq_bytes) {0}, (rq_bytes) {0});
}
