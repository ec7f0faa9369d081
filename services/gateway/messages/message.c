#include "messages/message.h"

#include "base/assert.h"
#include "compat_0_3.h"
#include "messages/statement.h"
#include "wire.h"
#include "record.h"
#include "session_notes.h"

enum {
        FIXED_BYTES_MAX = 256, /* numbers and flags of any message here, with tags */
        FLOOR_BYTES_MAX = 2 + 3 * (1 + WIRE_VARINT_BYTES_MAX),
};

_Static_assert((int) STATEMENTS_BYTES_MAX < (int) RECORD_BODY_BYTES_MAX &&
                       (int) RECORD_BODY_BYTES_MAX <= (int) IPC_PAYLOAD_BYTES_MAX,
               "what the parser lets pass fits a record, and a record fits a frame");

static rq_err reserve(ipc_link *link, size_t body_bytes, size_t payload_bytes, uint8_t **ret_space) {
        if (payload_bytes > RECORD_BODY_BYTES_MAX)
                return RQ_ETOOBIG;
        return ipc_link_reserve(link, body_bytes, payload_bytes, ret_space);
}

/* --- fields of both Request and SqlEntry -------------------------------------- */

static size_t render_size(const message_render *r) {
        return 2u * ((unsigned) r->associative + r->timings + r->pretty + r->blob_array + r->qualify_columns +
                     r->raft_index + r->typed + r->describe);
}

/* Writes a Render. An empty one is left out: it is the receiver's default. */
static uint8_t *put_render(uint8_t *p, uint32_t field, const message_render *r) {
        size_t size = render_size(r);
        if (size == 0)
                return p;
        p = wire_put_varint(p, wire_tag(field, WIRE_BYTES));
        p = wire_put_varint(p, size);
        p = wire_put_number(p, 1, r->associative);
        p = wire_put_number(p, 2, r->timings);
        p = wire_put_number(p, 3, r->pretty);
        p = wire_put_number(p, 4, r->blob_array);
        p = wire_put_number(p, 5, r->qualify_columns);
        p = wire_put_number(p, 6, r->raft_index);
        p = wire_put_number(p, 7, r->typed);
        return wire_put_number(p, 8, r->describe);
}

/* Session: notes 1. */
static uint8_t *put_session(uint8_t *p, uint32_t field, rq_bytes notes) {
        if (notes.size == 0)
                return p;
        p = wire_put_varint(p, wire_tag(field, WIRE_BYTES));
        p = wire_put_varint(p, 1 + wire_varint_bytes(notes.size) + notes.size);
        return wire_put_bytes(p, 1, notes.data, notes.size);
}

/* --- PROPOSE ---------------------------------------------------------------- */

static size_t origin_size(const message_entry *e) {
        return 2 + RQ_UUID_BYTES + 1 + wire_varint_bytes(e->request_id) +
               (e->node.size == 0 ? 0 : 1 + wire_varint_bytes(e->node.size) + e->node.size) +
               (e->disk_uuid.size == 0 ? 0 : 1 + wire_varint_bytes(e->disk_uuid.size) + e->disk_uuid.size);
}

static uint8_t *put_origin(uint8_t *p, const message_entry *e) {
        p = wire_put_varint(p, wire_tag(1, WIRE_BYTES));
        p = wire_put_varint(p, origin_size(e));
        p = wire_put_bytes(p, 1, e->incarnation.bytes, RQ_UUID_BYTES);
        p = wire_put_number(p, 2, e->request_id);
        p = wire_put_bytes(p, 3, e->node.data, e->node.size);
        return wire_put_bytes(p, 4, e->disk_uuid.data, e->disk_uuid.size);
}

/* Of a field with a number below 16. */
static size_t field_size(rq_bytes bytes) {
        return bytes.size == 0 ? 0 : 1 + wire_varint_bytes(bytes.size) + bytes.size;
}

static rq_err put_bytes(rq_buf *out, uint32_t field, rq_bytes bytes) {
        if (bytes.size == 0)
                return RQ_OK;
        const rq_err r = rq_buf_reserve(out, 2 * WIRE_VARINT_BYTES_MAX + bytes.size);
        if (r >= 0)
                out->size = (size_t) (wire_put_bytes(out->data + out->size, field, bytes.data, bytes.size) - out->data);
        return r;
}

/* SqlGroup: statements 1, transaction 2, key 3, keep_s 4, user 5, request 6, principal 7, atomic 8. */
rq_err message_put_group(rq_buf *out, uint32_t statement_count, request_scope scope, const message_key *k,
                         rq_bytes rights) {
        uint8_t head[4 * WIRE_VARINT_BYTES_MAX], numbers[5 * (1 + WIRE_VARINT_BYTES_MAX)], *p = numbers;
        const rq_bytes key = k->key;
        p = wire_put_number(p, 1, statement_count);
        p = wire_put_number(p, scope == SCOPE_ATOMIC ? 8 : 2, scope != SCOPE_STATEMENT);
        p = wire_put_number(p, 4, k->keep_s);
        p = wire_put_number(p, 5, k->use.user);
        p = wire_put_number(p, 6, k->use.request);
        const size_t size = (size_t) (p - numbers);
        p = wire_put_varint(wire_put_varint(head, wire_tag(20, WIRE_BYTES)),
                            size + field_size(key) + field_size(rights));
        rq_err r = rq_buf_append(out, head, (size_t) (p - head));
        if (r >= 0)
                r = rq_buf_append(out, numbers, size);
        if (r >= 0)
                r = put_bytes(out, 3, key);
        return r < 0 ? r : put_bytes(out, 7, rights);
}

/* IdempotencyKey: session 1, before 3, transaction 4, keep_s 5, user 6, request 7, deadline_us 8,
 * ends_at_deadline 9, attempt 10, fences 11. */
rq_err message_put_key(rq_buf *out, const message_key *k) {
        uint8_t tag[2 * WIRE_VARINT_BYTES_MAX], numbers[7 * (1 + WIRE_VARINT_BYTES_MAX)], *p = numbers;
        size_t start;
        rq_err r = rq_buf_append(out, tag, (size_t) (wire_put_varint(tag, wire_tag(2, WIRE_BYTES)) - tag));
        if (r >= 0)
                r = wire_begin(out, &start);
        if (r < 0)
                return r;
        p = wire_put_number(p, 5, k->keep_s);
        p = wire_put_number(p, 6, k->use.user);
        p = wire_put_number(p, 7, k->use.request);
        p = wire_put_number(p, 8, k->deadline_us);
        p = wire_put_number(p, 9, k->ends_at_deadline);
        p = wire_put_number(p, 10, k->attempt);
        p = wire_put_number(p, 11, k->fences);
        r = put_bytes(out, 1, k->key);
        if (r >= 0)
                r = put_bytes(out, 3, k->before);
        if (r >= 0)
                r = put_bytes(out, 4, k->transaction);
        if (r >= 0)
                r = rq_buf_append(out, numbers, (size_t) (p - numbers));
        return r < 0 ? r : wire_end(out, start);
}

static inline size_t entry_room(const message_entry *e) {
        return FIXED_BYTES_MAX + origin_size(e) + statements_size(e->statements, STATEMENTS_OF_ENTRY) + e->more.size +
               e->session.size + e->rights.size;
}

/* SqlEntry: origin 1, principal 4, statements 16, transaction 17, mode 18, render 19, session 23, error_codes 26,
 * user 28, atomic 29. */
static inline uint8_t *put_entry(uint8_t *p, const message_entry *e) {
        const bool more_first = session_is_of(e->more);
        if (more_first)
                p = (uint8_t *) memcpy(p, e->more.data, e->more.size) + e->more.size;
        p = put_session(p, 23, e->session);
        p = put_origin(p, e);
        p = statements_copy(p, e->statements, STATEMENTS_OF_ENTRY);
        p = wire_put_number(p, 17, e->scope == SCOPE_TRANSACTION);
        p = wire_put_number(p, 18, e->request_mode);
        p = put_render(p, 19, &e->render);
        p = wire_put_number(p, 26, true);
        p = wire_put_number(p, 28, e->user);
        p = wire_put_number(p, 29, e->scope == SCOPE_ATOMIC);
        if (e->more.size > 0 && !more_first)
                p = (uint8_t *) memcpy(p, e->more.data, e->more.size) + e->more.size;
        return wire_put_bytes(p, 4, e->rights.data, e->rights.size); /* last: it replaces that of a prepared commit */
}

rq_err message_put_entry(rq_buf *out, const message_entry *e) {
        const rq_err r = rq_buf_reserve(out, entry_room(e));
        if (r >= 0)
                out->size = (size_t) (put_entry(out->data + out->size, e) - out->data);
        return r;
}

/* Propose: kind 1, timeout_us 2, step_budget 3, database 4, passed_trial 5. */
rq_err message_send_propose(ipc_link *link, const message_entry *e) {
        uint8_t *body;
        rq_err r = reserve(link, FIXED_BYTES_MAX, entry_room(e), &body);
        if (r < 0)
                return r;

        uint8_t *p = wire_put_number(body, 1, RECORD_SQL);
        p = wire_put_number(p, 2, e->timeout_us);
        p = wire_put_number(p, 3, e->step_budget);
        p = wire_put_number(p, 4, e->database);
        uint8_t *payload = wire_put_number(p, 5, e->passed_trial);
        p = put_entry(payload, e);
        ipc_link_commit(link, IPC_PROPOSE, e->request_id, (size_t) (payload - body), (size_t) (p - payload));
        return RQ_OK;
}

rq_err message_send_catalog_change(ipc_link *link, const message_entry *e) {
        uint8_t *body;
        const size_t room = FIXED_BYTES_MAX + origin_size(e) + e->more.size + e->rights.size;
        const rq_err r = reserve(link, FIXED_BYTES_MAX, room, &body);
        if (r < 0)
                return r;
        uint8_t *payload = wire_put_number(wire_put_number(body, 1, RECORD_CATALOG), 2, e->timeout_us);
        uint8_t *end = (uint8_t *) memcpy(put_origin(payload, e), e->more.data, e->more.size) + e->more.size;
        end = wire_put_bytes(end, 12, e->rights.data, e->rights.size); /* CatalogChange.principal */
        ipc_link_commit(link, IPC_PROPOSE, e->request_id, (size_t) (payload - body), (size_t) (end - payload));
        return RQ_OK;
}

rq_err message_send_chunk(ipc_link *link, const message_chunk *c) {
        uint8_t *body;
        const size_t head = load_chunk_head_bytes(&c->chunk), size = head + c->data.size;
        rq_err r = reserve(link, FIXED_BYTES_MAX, size, &body);
        if (r < 0)
                return r;
        uint8_t *p = wire_put_number(body, 1, c->abort ? RECORD_ABORT_GROUP : RECORD_LOAD_CHUNK);
        p = wire_put_number(p, 2, c->timeout_us);
        p = wire_put_number(p, 3, c->step_budget);
        p = wire_put_number(p, 4, c->database);
        load_chunk_encode(p, &c->chunk);
        if (c->data.size > 0)
                memcpy(p + head, c->data.data, c->data.size);
        ipc_link_commit(link, IPC_PROPOSE, c->request_id, (size_t) (p - body), size);
        return RQ_OK;
}

/* --- READ, QUERY ------------------------------------------------------------ */

static size_t query_room(const message_query *q) {
        return FIXED_BYTES_MAX + statements_size(q->statements, STATEMENTS_OF_QUERY) + q->export.size +
               q->session.size + q->user.size + q->rights.size + 14 * WIRE_VARINT_BYTES_MAX +
               q->interactive.floor_count * (size_t) FLOOR_BYTES_MAX;
}

/* IdFloor: table 1, id 2, skip 3. */
static uint8_t *put_floor(uint8_t *p, uint32_t field, const id_floor *floor) {
        uint8_t fields[FLOOR_BYTES_MAX], *end = wire_put_number(fields, 1, floor->table);
        end = wire_put_number(wire_put_number(end, 2, (uint64_t) floor->id), 3, floor->skip);
        return wire_put_message(p, field, rq_bytes_of(fields, (size_t) (end - fields)));
}

/* Interactive: id 1, step 2, step_budget 3, clock_start_us 4, write_lock 5, feature_level 6, cluster_time_us 7,
 * floors 8, is_concurrent 9. */
static uint8_t *put_interactive(uint8_t *p, const message_interactive *i) {
        uint8_t fields[2 + RQ_UUID_BYTES + 7 * (1 + WIRE_VARINT_BYTES_MAX) + ID_FLOORS_MAX * FLOOR_BYTES_MAX], *end;
        end = wire_put_bytes(fields, 1, i->id.bytes, RQ_UUID_BYTES);
        end = wire_put_number(end, 2, (uint64_t) (i->step - STEP_RUN));
        end = wire_put_number(end, 3, i->step_budget);
        end = wire_put_number(end, 4, i->clock_start_us);
        end = wire_put_number(end, 5, i->lock);
        end = wire_put_number(end, 6, i->feature_level);
        end = wire_put_number(end, 7, i->cluster_time_us);
        for (size_t n = 0; n < i->floor_count; n++)
                end = put_floor(end, 8, &i->floors[n]);
        end = wire_put_number(end, 9, i->is_concurrent);
        return wire_put_message(p, 12, rq_bytes_of(fields, (size_t) (end - fields)));
}

/* A message whose fields 1 and 2 are numbers: Moment, BranchOperation. It is left out if both are 0. */
static uint8_t *put_pair(uint8_t *p, uint32_t field, uint64_t first, uint64_t second) {
        uint8_t fields[2 * (1 + WIRE_VARINT_BYTES_MAX)];
        const uint8_t *end = wire_put_number(wire_put_number(fields, 1, first), 2, second);
        return wire_put_bytes(p, field, fields, (size_t) (end - fields));
}

/* Moment: index 1, clock_us 2, complete 3, tolerance_us 4. It is left out for the current state. */
static uint8_t *put_moment(uint8_t *p, const message_query *q) {
        uint8_t fields[4 * (1 + WIRE_VARINT_BYTES_MAX)];
        uint8_t *end = wire_put_number(wire_put_number(fields, 1, q->as_of_index), 2, q->as_of_us);
        end = wire_put_number(end, 3, end != fields && q->as_of_is_complete);
        end = wire_put_number(end, 4, q->as_of_tolerance_us);
        return wire_put_bytes(p, 15, fields, (size_t) (end - fields));
}

/* Principal: reads_only 1, hides_answers 2, user 3, rights 4. It is left out if it is empty. */
static uint8_t *put_principal(uint8_t *p, const message_query *q) {
        const size_t size = 2u * ((unsigned) q->reads_only + q->hides_answers) + field_size(q->user) +
                            field_size(q->rights);
        if (size == 0)
                return p;
        p = wire_put_varint(wire_put_varint(p, wire_tag(23, WIRE_BYTES)), size);
        p = wire_put_number(wire_put_number(p, 1, q->reads_only), 2, q->hides_answers);
        return wire_put_bytes(wire_put_bytes(p, 3, q->user.data, q->user.size), 4, q->rights.data, q->rights.size);
}

/* Branch: id 1, clock_start_us 4. */
static uint8_t *put_branch(uint8_t *p, const message_query *q) {
        uint8_t fields[2 + RQ_UUID_TEXT_BYTES + 1 + WIRE_VARINT_BYTES_MAX], *end;
        rq_assert(q->branch.size < RQ_UUID_TEXT_BYTES);
        end = wire_put_bytes(fields, 1, q->branch.data, q->branch.size);
        end = wire_put_number(end, 4, q->interactive.clock_start_us);
        return wire_put_message(p, 16, rq_bytes_of(fields, (size_t) (end - fields)));
}

rq_err message_put_export(rq_buf *out, Rq__Export__ContentCase what, const ProtobufCMessage *content) {
        const size_t size = protobuf_c_message_get_packed_size(content);
        const rq_err r = rq_buf_reserve(out, 2 * WIRE_VARINT_BYTES_MAX + size);
        if (r < 0)
                return r;
        uint8_t *p = wire_put_varint(wire_put_varint(out->data + out->size, wire_tag(what, WIRE_BYTES)), size);
        out->size = (size_t) (p - out->data) + protobuf_c_message_pack(content, p);
        return RQ_OK;
}

static Rq__Request__Kind kind_of(const message_query *q) {
        if (q->of_catalog)
                return RQ__REQUEST__KIND__CATALOG;
        if (q->interactive.step != STEP_NONE)
                return RQ__REQUEST__KIND__TRANSACTION_STEP;
        if (q->branch.size > 0 && q->branch_step != BRANCH_READ)
                return RQ__REQUEST__KIND__BRANCH_OPERATION;
        return q->export.size > 0 ? RQ__REQUEST__KIND__EXPORT : RQ__REQUEST__KIND__READ;
}

/* The fields of store.proto, in the order of their numbers. */
static uint8_t *put_query(uint8_t *p, const message_query *q) {
        const Rq__Request__Kind kind = kind_of(q);
        p = statements_copy(p, q->statements, STATEMENTS_OF_QUERY);
        p = wire_put_number(p, 2, q->scope == SCOPE_TRANSACTION);
        p = put_render(p, 3, &q->render);
        p = wire_put_number(p, 4, q->db_timeout_us);
        p = wire_put_number(p, 5, q->request_mode);
        p = wire_put_number(p, 6, q->min_index);
        p = wire_put_number(p, 7, q->credit_bytes);
        p = wire_put_number(p, 8, q->timeout_us);
        p = wire_put_number(p, 9, q->max_rows);
        p = wire_put_number(p, 10, q->max_bytes);
        if (kind == RQ__REQUEST__KIND__TRANSACTION_STEP)
                p = put_interactive(p, &q->interactive);
        p = put_session(p, 14, q->session);
        p = put_moment(p, q);
        if (q->branch.size > 0)
                p = put_branch(p, q);
        p = wire_put_number(p, 17, q->as_query);
        p = wire_put_number(p, 18, q->wait);
        p = wire_put_number(p, 20, true);
        p = wire_put_number(p, 21, kind);
        p = wire_put_number(p, 22, q->database);
        p = put_principal(p, q);
        if (kind == RQ__REQUEST__KIND__BRANCH_OPERATION)
                p = put_pair(p, 24, q->branch_step, q->branch_step_budget);
        p = wire_put_number(p, 31, q->in_read_transaction); /* never with 25 or 30 */
        p = wire_put_number(p, 33, q->scope == SCOPE_ATOMIC); /* likewise */
        if (kind == RQ__REQUEST__KIND__CATALOG)
                return wire_put_message(p, 30, q->export);
        return q->export.size > 0 && kind != RQ__REQUEST__KIND__BRANCH_OPERATION
                       ? wire_put_message(p, kind == RQ__REQUEST__KIND__EXPORT ? 25 : 32, q->export) : p;
}

/* Writes the payload after a body in reserved space, and sends both. */
static rq_err send_query(ipc_link *link, ipc_type type, uint64_t request_id, const uint8_t *body, uint8_t *payload,
                         const message_query *q) {
        size_t size = (size_t) (put_query(payload, q) - payload);
        const rq_err r = q->for_0_3 ? compat_0_3_downgrade(payload, &size) : RQ_OK;
        if (r >= 0)
                ipc_link_commit(link, type, request_id, (size_t) (payload - body), size);
        return r;
}

/* Read: level 1, timeout_us 2, min_index 3, freshness_us 4, freshness_strict 5. */
rq_err message_send_read(ipc_link *link, uint64_t request_id, unsigned level, const message_query *q) {
        uint8_t *body;
        rq_err r = reserve(link, FIXED_BYTES_MAX, query_room(q), &body);
        if (r < 0)
                return r;
        uint8_t *p = wire_put_number(body, 1, level);
        p = wire_put_number(p, 2, q->timeout_us);
        p = wire_put_number(p, 3, q->min_index);
        p = wire_put_number(p, 4, q->freshness_us);
        p = wire_put_number(p, 5, q->freshness_strict);
        return send_query(link, IPC_READ, request_id, body, p, q);
}

rq_err message_send_query(ipc_link *link, uint64_t request_id, const message_query *q) {
        uint8_t *payload;
        rq_err r = reserve(link, 0, query_room(q), &payload);
        return r < 0 ? r : send_query(link, IPC_QUERY, request_id, payload, payload, q);
}

rq_err message_send_credit(ipc_link *link, uint64_t request_id, uint64_t bytes) {
        uint8_t *body;
        rq_err r = ipc_link_reserve(link, 1 + WIRE_VARINT_BYTES_MAX, 0, &body);
        if (r < 0)
                return r;
        ipc_link_commit(link, IPC_CREDIT, request_id, (size_t) (wire_put_number(body, 1, bytes) - body), 0);
        return RQ_OK;
}
