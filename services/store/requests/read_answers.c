/* The frames that answer reads. */
#include "requests/read_request.h"

#include <stdio.h>

#include "base/cleanup.h"

void reads_send_refusal(reads *r, gateway *gw, uint64_t id, Rq__RequestFailed__Reason reason, const char *text) {
        r->stats.refused++;
        send_failed(gw->link, id, RQ__REQUEST_FAILED__OUTCOME__REFUSED, reason, 0, text);
}

void read_refuse(reads *r, read_request *q, Rq__RequestFailed__Reason reason, const char *text) {
        reads_send_refusal(r, q->base.gateway, q->base.id, reason, text);
        read_free(r, q);
}

const char *read_damage_text(const reads *r, const read_request *q, const char *cause,
                             char text[static READ_DAMAGE_TEXT_BYTES]) {
        const catalog_entry *entry = registry_entry(r->registry, q->database);
        (void) snprintf(text, READ_DAMAGE_TEXT_BYTES, "the database \"%s\" is damaged on this node (%.180s)",
                        entry != NULL ? entry->name : "", cause);
        return text;
}

static void send_damage(reads *r, const read_request *q, const read_event *e) {
        char cause[READ_DAMAGE_TEXT_BYTES], text[READ_DAMAGE_TEXT_BYTES];
        (void) snprintf(cause, sizeof cause, "%.*s", (int) e->size, (const char *) e->bytes);
        r->stats.failed++;
        reads_send_refusal(r, q->base.gateway, q->base.id, RQ__REQUEST_FAILED__REASON__DATABASE_DAMAGED,
                           read_damage_text(r, q, cause, text));
}

static void send_window_piece(reads *r, read_request *q, read_event *e) {
        gateway *gw = q->base.gateway;
        const result_header piece = { .index = e->index, .window = e->window_fd >= 0, .window_at = e->window_at,
                                      .window_bytes = e->size };
        if (piece.window && ipc_link_pass_fd(gw->link, RQ_TAKE(e->window_fd, -1)) < 0) {
                reads_send_refusal(r, gw, q->base.id, RQ__REQUEST_FAILED__REASON__OVERLOADED,
                                   "too many backups begin at a time");
                reads_cancel(r, &q->base);
                return;
        }
        r->stats.sent_bytes += e->size;
        send_result(gw->link, q->base.id, &piece, (rq_bytes) {0});
}

void read_send_piece(reads *r, const read_request *q, const result_header *header, rq_bytes json) {
        r->stats.sent_bytes += json.size;
        send_result(q->base.gateway->link, q->base.id, header, json);
}

/* Sends a document of bounded size without waiting for credit. end: the header of its last chunk. */
void read_send_whole(reads *r, const read_request *q, const result_header *end, rq_bytes bytes) {
        while (bytes.size > READ_PIECE_BYTES_MAX) {
                read_send_piece(r, q, &(result_header) { .index = end->index },
                                rq_bytes_of(bytes.data, READ_PIECE_BYTES_MAX));
                bytes = rq_bytes_of(bytes.data + READ_PIECE_BYTES_MAX, bytes.size - READ_PIECE_BYTES_MAX);
        }
        if (bytes.size > 0 || end->last)
                read_send_piece(r, q, end, bytes);
}

void read_answer_catalog(reads *r, read_request *q) {
        RQ_CLEANUP(rq_buf_done) rq_buf packed = {0};
        const database_catalog *c = router_catalog(r->router);
        if (catalog_pack_query(c, q->job.query->catalog, &packed) < 0) {
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__OVERLOADED, "out of memory");
                return;
        }
        read_send_whole(r, q, &(result_header) { .index = c->index, .last = true }, rq_buf_bytes(&packed));
        r->stats.started++;
        read_free(r, q);
}

void read_send_event(reads *r, read_request *q, read_event *e) {
        gateway *gw = q->base.gateway;
        if (e->in_window) {
                send_window_piece(r, q, e);
                return;
        }
        switch (e->kind) {
        case READ_PIECE:
        case READ_LAST:
                read_send_whole(r, q,
                                &(result_header) { .index = e->index, .last = e->kind == READ_LAST,
                                                   .status = e->status },
                                rq_bytes_of(e->bytes, e->size));
                break;
        case READ_NEEDS_LOG:
                reads_send_refusal(r, gw, q->base.id, RQ__REQUEST_FAILED__REASON__NEEDS_LOG,
                                   "the request holds a write");
                break;
        case READ_NEEDS_LOCK:
                reads_send_refusal(r, gw, q->base.id, RQ__REQUEST_FAILED__REASON__NEEDS_LOCK,
                                   "the step needs the write lock");
                break;
        case READ_STARVED:
                r->stats.starved++;
                reads_send_refusal(r, gw, q->base.id, RQ__REQUEST_FAILED__REASON__TIMEOUT,
                                   e->job->crowded ? "the client takes its answer too slowly, and other reads wait"
                                                   : "the client is too slow");
                break;
        case READ_STOPPED:
                reads_send_refusal(r, gw, q->base.id, RQ__REQUEST_FAILED__REASON__STOPPING,
                                   r->stopping ? READ_STOPPING_TEXT : READ_REPLACED_TEXT);
                break;
        case READ_DAMAGED:
                send_damage(r, q, e);
                break;
        case READ_FAILED:
        case READ_INVALID:
        case READ_DENIED:
        case READ_BUSY:
        case READ_NOT_FOUND:
        case READ_GONE:
        case READ_FULL:
        case READ_NO_TRANSACTION: {
                static const Rq__RequestFailed__Reason reasons[] = {
                        [READ_FAILED] = RQ__REQUEST_FAILED__REASON__STORE_FAILED,
                        [READ_INVALID] = RQ__REQUEST_FAILED__REASON__INVALID,
                        [READ_DENIED] = RQ__REQUEST_FAILED__REASON__DENIED,
                        [READ_BUSY] = RQ__REQUEST_FAILED__REASON__OVERLOADED,
                        [READ_NOT_FOUND] = RQ__REQUEST_FAILED__REASON__NOT_FOUND,
                        [READ_GONE] = RQ__REQUEST_FAILED__REASON__GONE,
                        [READ_FULL] = RQ__REQUEST_FAILED__REASON__DATABASE_FULL,
                        [READ_NO_TRANSACTION] = RQ__REQUEST_FAILED__REASON__NO_TRANSACTION,
                };
                char text[300];
                (void) snprintf(text, sizeof text, "%.*s", (int) e->size, (const char *) e->bytes);
                r->stats.failed++;
                reads_send_refusal(r, gw, q->base.id, reasons[e->kind], text);
                break;
        }
        }
}
