#include "gateway/store_requests.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "consensus.pb-c.h"
#include "gateway/transactions.h"
#include "world.h"

enum { KEPT_US = 10 * 1000 * 1000, SPLIT_PER_MILLE = 100 };

typedef struct waiting_read { uint64_t id; raft_index index; Rq__Request *request; } waiting_read;
typedef struct kept_result { const entry_result *result; raft_index index; uint64_t until_us; } kept_result;

static channel_end *end_of(sim_node *n) { return &n->channels[CHANNEL_STORE].ends[SIDE_SERVICE]; }

static bool is_linked_to(sim_node *n, const rq_uuid *gateway) {
        return n->requests.is_linked && rq_uuid_equal(&channel_peer(end_of(n))->incarnation, gateway);
}

/* --- sending ----------------------------------------------------------------- */

static void send_chunk(world *w, sim_node *n, uint64_t id, const result_header *header, rq_bytes chunk) {
        uint8_t body[RESULT_HEADER_BYTES_MAX];
        channel_send(w, end_of(n), &(ipc_frame) { .type = IPC_RESULT, .request_id = id, .payload = chunk,
                                                  .body = rq_bytes_of(body, result_header_encode(header, body)) });
}

/* Some results come in two chunks, as large ones do. */
static void send_result(world *w, sim_node *n, uint64_t id, result_header header, rq_bytes payload) {
        if (header.status.error == ERROR_NONE && payload.size > 1 && world_chance(w, SPLIT_PER_MILLE)) {
                const size_t half = payload.size / 2;
                send_chunk(w, n, id, &header, rq_bytes_of(payload.data, half));
                payload = rq_bytes_of(payload.data + half, payload.size - half);
        }
        header.last = true;
        send_chunk(w, n, id, &header, payload);
}

static void refuse(world *w, sim_node *n, uint64_t id, Rq__RequestFailed__Reason reason) {
        uint8_t packed[16];
        Rq__RequestFailed body = RQ__REQUEST_FAILED__INIT;
        body.reason = reason;
        const size_t size = rq__request_failed__pack(&body, packed);
        channel_send(w, end_of(n), &(ipc_frame) { .type = IPC_REQUEST_FAILED, .request_id = id,
                                                  .body = rq_bytes_of(packed, size) });
}

/* --- writes ------------------------------------------------------------------ */

static void send_entry_result(world *w, sim_node *n, const entry_result *result, raft_index index) {
        const result_header header = { .index = index, .via_log = true,
                                       .status = { .error = result->error, .request_error = result->error } };
        send_result(w, n, result->request_id, header, rq_buf_bytes(&result->payload));
}

void store_requests_on_entry(world *w, sim_node *n, const record_header *header, rq_bytes body) {
        const kept_result kept = { database_apply(w, header, body), header->index, node_now_us(w, n) + KEPT_US };
        if (kept.result == NULL)
                return;
        if (is_linked_to(n, &kept.result->gateway))
                send_entry_result(w, n, kept.result, kept.index);
        else if (!n->requests.is_linked)
                rq_assert(rq_buf_append(&n->requests.kept, &kept, sizeof kept) >= 0);
}

static void send_kept(world *w, sim_node *n) {
        const kept_result *kept = (const kept_result *) (const void *) n->requests.kept.data;
        for (size_t i = 0; i < n->requests.kept.size / sizeof *kept; i++)
                if (is_linked_to(n, &kept[i].result->gateway) && kept[i].until_us > node_now_us(w, n))
                        send_entry_result(w, n, kept[i].result, kept[i].index);
        n->requests.kept.size = 0;
}

/* --- reads ------------------------------------------------------------------- */

static store_reply run_read(world *w, sim_node *n, const Rq__Request *request) {
        store_reply reply = { .header.index = n->store.now.applied };
        if (request->kind == RQ__REQUEST__KIND__CATALOG) /* an empty one: no named databases, and no users */
                return reply;
        rq_assert(request->kind == RQ__REQUEST__KIND__READ && request->n_statements == 1);
        const ProtobufCBinaryData *sql = &request->statements[0]->sql;
        const sql_statement s = statement_parse(rq_bytes_of(sql->data, sql->len));
        if (s.kind == SQL_INSERT) {
                rq_assert(request->request_mode);
                return (store_reply) { .refusal = RQ__REQUEST_FAILED__REASON__NEEDS_LOG };
        }
        database_view view = database_view_at(&w->gateways.database, n->store.now.applied);
        database_put_result(&reply.payload, s, database_view_run(&view, s, 0));
        return reply;
}

static void run(world *w, sim_node *n, const waiting_read *read) {
        store_reply reply = n->requests.is_stopping ? (store_reply) { .refusal = RQ__REQUEST_FAILED__REASON__STOPPING }
                            : read->request->interactive != NULL ? transactions_step(w, n, read->request)
                                                                 : run_read(w, n, read->request);
        if (reply.refusal != 0)
                refuse(w, n, read->id, reply.refusal);
        else
                send_result(w, n, read->id, reply.header, rq_buf_bytes(&reply.payload));
        rq_buf_done(&reply.payload);
}

static waiting_read *waiting_of(const sim_node *n) { return (waiting_read *) (void *) n->requests.waiting.data; }
static size_t waiting_count(const sim_node *n) { return n->requests.waiting.size / sizeof(waiting_read); }

static void forget(sim_node *n, size_t i) {
        rq__request__free_unpacked(waiting_of(n)[i].request, NULL);
        memmove(&waiting_of(n)[i], &waiting_of(n)[i + 1], (waiting_count(n) - i - 1) * sizeof(waiting_read));
        n->requests.waiting.size -= sizeof(waiting_read);
}

void store_requests_serve(world *w, sim_node *n) {
        for (size_t i = 0; i < waiting_count(n);) {
                if (waiting_of(n)[i].index > n->store.now.applied && !n->requests.is_stopping) {
                        i++;
                        continue;
                }
                run(w, n, &waiting_of(n)[i]);
                forget(n, i);
        }
}

static void take_read(world *w, sim_node *n, const ipc_frame *frame, raft_index index) {
        waiting_read read = { frame->request_id, index,
                              rq__request__unpack(NULL, frame->payload.size, frame->payload.data) };
        rq_assert(read.request != NULL && read.request->min_index == 0);
        rq_assert(rq_buf_append(&n->requests.waiting, &read, sizeof read) >= 0);
        store_requests_serve(w, n);
}

void store_requests_on_read_at(world *w, sim_node *n, const ipc_frame *frame) {
        rq_uuid gateway;
        Rq__ReadAt *body = rq__read_at__unpack(NULL, frame->body.size, frame->body.data);
        rq_assert(body != NULL && body->gateway.len == RQ_UUID_BYTES);
        memcpy(gateway.bytes, body->gateway.data, RQ_UUID_BYTES);
        if (is_linked_to(n, &gateway))
                take_read(w, n, frame, body->index);
        rq__read_at__free_unpacked(body, NULL);
}

/* --- the link ---------------------------------------------------------------- */

void store_requests_unlink(sim_node *n) {
        n->requests.is_linked = false;
        while (waiting_count(n) > 0)
                forget(n, 0);
}

void store_requests_take(world *w, channel_end *end, const ipc_frame *frame) {
        sim_node *n = end->n;
        if (frame == NULL) {
                store_requests_unlink(n);
                return;
        }
        switch (frame->type) {
        case IPC_HELLO:
                n->requests.is_linked = true;
                channel_send(w, end, frame);
                channel_send(w, end, &(ipc_frame) { .type = IPC_ACCESS_STATE });
                send_kept(w, n);
                break;
        case IPC_QUERY:
                take_read(w, n, frame, 0);
                break;
        case IPC_CANCEL:
                for (size_t i = waiting_count(n); i-- > 0;)
                        if (waiting_of(n)[i].id == frame->request_id)
                                forget(n, i);
                break;
        case IPC_STATUS_GET:
                channel_send(w, end, &(ipc_frame) { .type = IPC_STATUS, .request_id = frame->request_id,
                                                    .payload = rq_bytes_text("{}") });
                break;
        default:
                rq_assert(frame->type == IPC_CREDIT); /* the first credit covers every result */
        }
}

void store_requests_stop(world *w, sim_node *n) {
        n->requests.is_stopping = true;
        store_requests_serve(w, n);
}

void store_requests_end(world *w, sim_node *n) {
        if (n->requests.is_linked && !n->requests.is_stopping && world_chance(w, 500))
                n->store.link.number++; /* what it has not yet written to consensus is lost, too */
        channel_close(w, end_of(n), !n->requests.is_stopping);
        store_requests_unlink(n);
        rq_buf_done(&n->requests.waiting);
        rq_buf_done(&n->requests.kept);
        rq_buf_done(&n->requests.transactions);
        n->requests = (store_requests) {0};
}
