#include "store.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "database_record.h"
#include "ports/ports.h"

typedef struct batch_message {
        driver_batch batch;
        uint64_t fetch; /* the serial number that its stream answers */
        uint32_t count;
        uint8_t records[];
} batch_message;

enum { LINK_US = 30, APPLY_US = 150 };

void request_encode(uint8_t out[static REQUEST_BYTES], const request_body *body) {
        rq_put_u64(out, body->number);
        rq_put_u32(out + 8, body->node);
        rq_put_u32(out + 12, body->gateway);
        rq_put_u32(out + 16, body->place);
        rq_put_u32(out + 20, 0);
}

bool request_decode(rq_bytes bytes, request_body *ret_body) {
        if (bytes.size < REQUEST_BYTES)
                return false;
        *ret_body = (request_body) {
                .number = rq_get_u64(bytes.data), .node = rq_get_u32(bytes.data + 8),
                .gateway = rq_get_u32(bytes.data + 12),
                .place = rq_get_u32(bytes.data + 16),
        };
        return true;
}

uint64_t record_chain(uint64_t chain, const uint8_t *record) {
        /* The header's checksum covers the body's. */
        return rq_hash_mix(chain, (uint64_t) rq_get_u32(record + 100) << 32 ^ record_peek_index(record)) | 1;
}

store_frame *store_frame_new(const ipc_frame *frame) {
        const rq_bytes body = frame->body, payload = frame->payload;
        store_frame *f = malloc(sizeof *f + body.size + payload.size);
        rq_assert(f != NULL);
        *f = (store_frame) { .type = frame->type, .request_id = frame->request_id, .body_bytes = body.size,
                             .payload_bytes = payload.size };
        if (body.size > 0)
                memcpy(f->data, body.data, body.size);
        if (payload.size > 0)
                memcpy(f->data + body.size, payload.data, payload.size);
        return f;
}

ipc_frame store_frame_open(const store_frame *f) {
        return (ipc_frame) { .type = f->type, .request_id = f->request_id, .body = rq_bytes_of(f->data, f->body_bytes),
                             .payload = rq_bytes_of(f->data + f->body_bytes, f->payload_bytes) };
}

void store_done(store *s) {
        rq_buf_done(&s->reads);
        for (unsigned i = 0; i < STORE_NAMED; i++)
                rq_buf_done(&s->named[i].queue);
}

/* Some writes end the process that applies them: on all nodes, or on one. */
static bool is_deadly(const world *w, const sim_node *n, uint64_t request) {
        const uint64_t dice = rq_hash_mix(w->o.seed, request);
        if (!w->tuning.obstacles || request == 0)
                return false;
        return dice % 64 == 0 || (dice % 64 == 1 && dice / 64 % w->node_count == n->number);
}

static bool is_left_out(const store *s, raft_index index) {
        for (unsigned i = 0; i < s->left_out_count; i++)
                if (s->left_out[i] == index)
                        return true;
        return false;
}

void store_start(world *w, sim_node *n) {
        if (n->witness || n->store.up || n->held || n->outside)
                return;
        if (n->disturbed_us < w->now_us)
                n->disturbed_us = w->now_us;
        n->store.up = true;
        n->store.incarnation++;
        n->store.asked = false;
        n->store.reads.size = 0;
        n->store.busy_until_us = 0;
        n->store.reopening = false;
        n->store.stopped = false;
        n->store.left_out_count = 0;
        n->store.marks.count = n->store.digests.count = 0;
        port_store_changed(w, n);
}

void store_die(world *w, sim_node *n, bool machine) {
        store_close_named(w, n);
        store_requests_end(w, n);
        n->store.up = false;
        n->store.incarnation++;
        n->store.reads.size = 0;
        /* What was staged goes with it; what had become the database is it. */
        memset(n->store.out, 0, sizeof n->store.out);
        n->store.in = (store_in) {0};
        n->store.reopening = false;
        if (machine) {
                n->store.now = n->store.checkpoint;
                n->store.tried = 0;
        }
        port_store_changed(w, n);
        check_store_died(w, n);
}

static void fetch(world *w, sim_node *n) {
        store *s = &n->store;
        Rq__Fetch body = RQ__FETCH__INIT;
        Rq__Stuck stuck = RQ__STUCK__INIT;
        char version[] = "3";
        body.from_index = s->now.applied + 1;
        body.applied_term = s->now.term;
        body.clock_us = s->now.clock_us;
        body.checkpoint_index = w->tuning.compaction ? s->checkpoint.applied : 0;
        body.wanted_index = s->wanted > s->now.applied ? s->wanted : 0;
        body.database_id = (ProtobufCBinaryData) { s->now.applied > 0 ? RQ_UUID_BYTES : 0, s->now.database_id.bytes };
        body.profile = 1;
        body.sqlite_version = version;
        s->asked = true;
        s->stopped = false;
        s->left_out_count = 0;
        s->marks_told = 0;
        if (s->stuck <= s->now.applied)
                s->stuck = 0;
        stuck.index = s->stuck;
        world_trace(w, (trace_record) { .event = TRACE_FETCH, .node = (uint8_t) n->number, .peer = TRACE_NOBODY,
                                        .index = body.from_index, .term = body.applied_term });
        port_store_send(w, n, IPC_FETCH, ++s->link.fetch_sent, &body.base, (rq_bytes) {0});
        repairs_after_fetch(w, n);
        service_faults_on_frame(w, n, IPC_FETCH);
        if (s->stuck == 0)
                return;
        s->link.from_store_us += world_random(w, 10 * LINK_US); /* consensus may respond to FETCH first */
        port_store_send(w, n, IPC_STUCK, 0, &stuck.base, (rq_bytes) {0});
}

void store_linked(world *w, sim_node *n) {
        if (!n->store.reopening) /* else when that is done */
                fetch(w, n);
}

void store_fetch_again(world *w, sim_node *n) { fetch(w, n); }

void store_rebuild(world *w, sim_node *n) {
        const raft_index applied = n->store.now.applied;
        store_die(w, n, false);
        store_lose(w, n, applied, "its database is rebuilt");
        world_plan(w, world_random(w, w->tuning.election_us),
                   (event) { .type = EVENT_STORE_START, .node = (uint8_t) n->number });
}

static void take_batch(world *w, sim_node *n, const Rq__Committed *body, rq_bytes records) {
        store *s = &n->store;
        batch_message *message = malloc(sizeof *message + records.size);
        rq_assert(message != NULL && body->stream_id.len == RQ_UUID_BYTES);
        if (memcmp(s->link.stream_id.bytes, body->stream_id.data, RQ_UUID_BYTES) != 0)
                s->link.fetch_of_stream = s->link.fetch_handled;
        memcpy(s->link.stream_id.bytes, body->stream_id.data, RQ_UUID_BYTES);
        *message = (batch_message) {
                .batch = { .first = body->first_index, .previous = body->previous_index,
                           .previous_term = body->previous_term },
                .fetch = s->link.fetch_of_stream, .count = body->count,
        };
        if (records.size > 0)
                memcpy(message->records, records.data, records.size);
        uint64_t from_us = s->busy_until_us > w->now_us ? s->busy_until_us : w->now_us;
        if (from_us < s->link.to_store_us) /* after what was said before, on the same link */
                from_us = s->link.to_store_us;
        s->busy_until_us = from_us + LINK_US + (body->count == 0 ? 0 : world_random(w, APPLY_US) + 5ul * body->count);
        s->busy_until_us += store_long_write_us(w, n, records) + world_random(w, w->gateways.apply_us);
        store_route(w, n, records);
        world_plan(w, s->busy_until_us - w->now_us, (event) {
                .type = EVENT_STORE_BATCH, .node = (uint8_t) n->number, .tag = s->incarnation, .data = message,
        });
}

static void take_read(world *w, sim_node *n, uint64_t request, raft_index index) {
        store_read *read = malloc(sizeof *read);
        rq_assert(read != NULL);
        *read = (store_read) { .request = request, .index = index, .link_number = n->store.link.number };
        clients_request(w, request)->passed_on = true;
        world_plan(w, LINK_US, (event) {
                .type = EVENT_STORE_READ, .node = (uint8_t) n->number, .tag = n->store.incarnation, .data = read,
        });
}

bool store_take_at_once(world *w, sim_node *n, const ipc_frame *frame) {
        if (frame->type == IPC_READ_AT && world_has_gateways(w))
                return false;
        if (frame->type == IPC_COMMITTED) {
                Rq__Committed *body = rq__committed__unpack(NULL, frame->body.size, frame->body.data);
                rq_assert(body != NULL);
                take_batch(w, n, body, frame->payload);
                rq__committed__free_unpacked(body, NULL);
        } else if (frame->type == IPC_READ_AT) {
                Rq__ReadAt *body = rq__read_at__unpack(NULL, frame->body.size, frame->body.data);
                rq_assert(body != NULL);
                take_read(w, n, frame->request_id, body->index);
                rq__read_at__free_unpacked(body, NULL);
        } else if (frame->type == IPC_RELAY_PEERS) {
                repairs_on_peers(w, n, frame->body);
        } else if (frame->type == IPC_MISFIT && !node_is_refuted(n) && !n->store.may_misfit &&
                   node_parts(n)->node->store.last_fetch.wanted == 0) {
                world_fail(w, "store", "node %u: the store at index %lu of term %lu doesn't fit its log: %s", n->number,
                           (unsigned long) n->store.now.applied, (unsigned long) n->store.now.term,
                           driver_stream(n->driver)->misfit);
        }
        return frame->type == IPC_COMMITTED || frame->type == IPC_READ_AT || frame->type == IPC_RELAY_PEERS;
}

static void send_result(world *w, sim_node *n, uint64_t request, raft_index index, uint64_t value) {
        uint64_t *result = malloc(2 * sizeof *result);
        rq_assert(result != NULL);
        result[0] = index;
        result[1] = value;
        world_plan(w, LINK_US, (event) {
                .type = EVENT_RESULT, .node = (uint8_t) n->number, .tag = n->gateway, .number = request, .data = result,
        });
}

void store_serve_reads(world *w, sim_node *n) {
        store *s = &n->store;
        store_read *list = (store_read *) (void *) s->reads.data;
        size_t count = s->reads.size / sizeof *list, kept = 0;
        if (count > 0 && node_is_refuted(n)) { /* nothing is served of it */
                s->reads.size = 0;
                check_store_died(w, n);
                return;
        }
        for (size_t i = 0; i < count; i++) {
                if (list[i].index > s->now.applied) {
                        list[kept++] = list[i];
                        continue;
                }
                unsigned place = clients_place(w, list[i].request);
                send_result(w, n, list[i].request, s->now.applied, s->now.registers[place]);
        }
        s->reads.size = kept * sizeof *list;
}

/* The process ends: the next one finds what it was at. */
static void crash(world *w, sim_node *n, raft_index index) {
        store *s = &n->store;
        s->tries = s->tried == index ? s->tries + 1 : 1;
        s->tried = index;
        if (s->tries >= 2)
                s->stuck = index;
        world_trace(w, (trace_record) { .event = TRACE_FAULT,
                                       .node = (uint8_t) n->number,
                                       .peer = TRACE_NOBODY,
                                       .index = index,
                                       .note = "an entry ends the store" });
        store_die(w, n, false);
        world_plan(w, 500 + world_random(w, 5000), (event) { .type = EVENT_STORE_START, .node = (uint8_t) n->number });
}

/* False: the process has ended. */
static bool apply(world *w, sim_node *n, const uint8_t *record) {
        store *s = &n->store;
        record_header header;
        rq_bytes body;
        request_body request;
        database_record inner;
        rq_err r = record_decode(rq_bytes_of(record, record_peek_bytes(record)), &header, &body);
        rq_assert(r >= 0);
        if (record_previous_index(&header) != s->now.applied)
                world_fail(w, "store", "node %u: entry %lu comes to a store at %lu", n->number,
                           (unsigned long) header.index, (unsigned long) s->now.applied);
        const bool omitted = is_left_out(s, header.index),
                   is_write = header.kind == RECORD_SQL && !world_has_gateways(w) && request_decode(body, &request);
        if (!omitted && is_write && is_deadly(w, n, request.number)) {
                crash(w, n, header.index);
                return false;
        }
        s->now.applied = header.index;
        s->now.term = header.term;
        s->now.clock_us = header.clock_us;
        s->now.database_id = header.database_id;
        s->now.digest = record_chain(s->now.digest, record);
        check_store_applied(w, n, &header, omitted);
        if (w->tuning.long_writes) /* a read at level none may see it from now on */
                clients_see(w, header.index);
        store_come_to(w, n, &header, is_write && !omitted ? &request : NULL);
        if (header.kind == RECORD_DIGEST)
                store_digest(w, n, header.index, DEFAULT_DATABASE, body);
        else if (header.kind == RECORD_DATABASE && database_record_decode(body, &inner) >= 0 &&
                 inner.kind == RECORD_DIGEST)
                store_digest(w, n, header.index, inner.database, inner.body);
        if (is_write && request.node == n->number && request.gateway == n->gateway && header.index > s->told_before)
                send_result(w, n, request.number, header.index, 0);
        if (world_has_gateways(w))
                store_requests_on_entry(w, n, &header, body);
        return true;
}

void store_leave_out(world *w, sim_node *n, const uint64_t *indexes, size_t count) {
        store *s = &n->store;
        bool goes_on = false;
        for (size_t i = 0; i < count; i++) {
                rq_assert(s->left_out_count < STORE_LEFT_OUT_MAX);
                s->left_out[s->left_out_count++] = indexes[i];
                goes_on |= indexes[i] == s->stuck;
        }
        if (!goes_on)
                return;
        s->stuck = 0;
        if (s->stopped)
                store_fetch_again(w, n);
}

void store_reseed(world *w, sim_node *n, raft_index index) {
        store *s = &n->store;
        if (s->now.applied >= index)
                return;
        s->wanted = index;
        s->may_misfit = true;
        store_fetch_again(w, n);
}

void store_on_batch(world *w, sim_node *n, const event *e) {
        store *s = &n->store;
        const batch_message *message = e->data;
        if (!s->up || e->tag != s->incarnation || s->stopped || message->fetch != s->link.fetch_sent)
                return;
        if (message->batch.previous != s->now.applied ||
            (s->now.applied > 0 && message->batch.previous_term != s->now.term)) {
                world_fail(w, "store", "node %u: a batch after index %lu comes to a store at %lu", n->number,
                           (unsigned long) message->batch.previous, (unsigned long) s->now.applied);
                return;
        }
        if (message->count > 0 && s->wanted > s->now.applied)
                world_fail(w, "store",
                           "node %u: the log comes to a store that waits for another node's database, as of index %lu "
                           "or later",
                           n->number, (unsigned long) s->wanted);
        const uint8_t *record = message->records;
        for (uint32_t i = 0; i < message->count && !w->failed && !s->stopped; i++) {
                s->stopped = s->stuck != 0 && record_peek_index(record) == s->stuck;
                if (!s->stopped && !apply(w, n, record))
                        return;
                record += record_peek_bytes(record);
        }
        store_serve_reads(w, n);
        store_requests_serve(w, n);
        store_give_up_if_beyond(n);
        if (s->now.applied > s->checkpoint.applied && world_chance(w, w->tuning.checkpoints)) {
                s->checkpoint = s->now;
                world_trace(w, (trace_record) { .event = TRACE_CHECKPOINT, .node = (uint8_t) n->number,
                        .peer = TRACE_NOBODY, .index = s->now.applied });
        }
        store_report(w, n);
}

void store_on_read(world *w, sim_node *n, const event *e) {
        if (n->store.up && e->tag == n->store.incarnation) {
                ((store_read *) e->data)->number = ++n->store.read_count;
                rq_assert(rq_buf_append(&n->store.reads, e->data, sizeof(store_read)) >= 0);
                store_serve_reads(w, n);
                store_request_horizon(w, n);
        }
}
