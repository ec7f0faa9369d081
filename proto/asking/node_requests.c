#include "asking/node_requests.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "compat_0_3.h"
#include "consensus.pb-c.h"
#include "ipc/ipc_dealer.h"
#include "record.h"
#include "store.pb-c.h"

enum {
        SMALL_BODY_BYTES   = 16 * 1024,
        ANSWER_BYTES_MAX   = 16 * 1024 * 1024, /* the list of all databases fits */
        TEXT_BYTES         = 512,
        STEP_BUDGET        = 1000000,       /* of a write: it is a small one */
};
#define READ_US  (UINT64_C(10) * 1000 * 1000)
#define WRITE_US (UINT64_C(60) * 1000 * 1000)
#define LAST_US  (UINT64_C(3600) * 1000 * 1000) /* the last piece of a load: it becomes the database */

struct node_requests {
        node_requests_options o;
        rq_uuid incarnation;      /* of its own: answers come on these links */
        ipc_dealer *consensus, *store;
        bool ready, leads;
        rq_uuid cluster_id;
        uint64_t request_id;      /* the last one */
        uint64_t database;
        bool busy;
        rq_buf answer;
        rq_timer patience;
};

/* --- answers ------------------------------------------------------------------- */

static void end(node_requests *n, node_answer answer) {
        if (!n->busy)
                return;
        n->busy = false;
        rq_timer_cancel(&n->patience);
        RQ_CLEANUP(rq_buf_done) rq_buf data = RQ_TAKE(n->answer, (rq_buf) {0});
        answer.data = rq_buf_bytes(&data);
        n->o.on_answer(n->o.arg, &answer);
}

static void end_as(node_requests *n, node_outcome outcome, const char *text) {
        end(n, (node_answer) { .outcome = outcome, .text = text });
}

static void on_late(void *arg) { end_as(arg, NODE_UNKNOWN, "no answer came in time"); }

static rq_err on_result(void *arg, const ipc_frame *frame) {
        node_requests *n = arg;
        result_header result;
        if (result_header_decode(frame->body, &result) < 0)
                return RQ_EPROTO;
        if (!n->busy || frame->request_id != n->request_id)
                return RQ_OK;
        if (n->answer.size + frame->payload.size > ANSWER_BYTES_MAX ||
            rq_buf_append_bytes(&n->answer, frame->payload) < 0) {
                end_as(n, NODE_UNKNOWN, "the answer is too long");
        } else if (result.last) {
                if (!result.has_status)
                        result.status = compat_0_3_status(&result, rq_buf_bytes(&n->answer), COMPAT_NO_STEP);
                end(n, (node_answer) { .outcome = NODE_ANSWERED, .error = result.status.error, .text = "" });
        }
        return RQ_OK;
}

static rq_err on_request_failed(void *arg, const ipc_frame *frame) {
        node_requests *n = arg;
        char text[TEXT_BYTES];
        Rq__RequestFailed *failed = rq__request_failed__unpack(NULL, frame->body.size, frame->body.data);
        if (failed == NULL)
                return RQ_EPROTO;
        const bool nothing = failed->outcome == RQ__REQUEST_FAILED__OUTCOME__REFUSED ||
                             failed->outcome == RQ__REQUEST_FAILED__OUTCOME__DROPPED;
        (void) snprintf(text, sizeof text, "%s", failed->text[0] != '\0' ? failed->text : "it was refused");
        rq__request_failed__free_unpacked(failed, NULL);
        if (n->busy && frame->request_id == n->request_id)
                end_as(n, nothing ? NODE_REFUSED : NODE_UNKNOWN, text);
        return RQ_OK;
}

static void tell_state(const node_requests *n) {
        if (n->o.on_state != NULL)
                n->o.on_state(n->o.arg);
}

static rq_err on_node_state(void *arg, const ipc_frame *frame) {
        node_requests *n = arg;
        Rq__NodeState *state = rq__node_state__unpack(NULL, frame->body.size, frame->body.data);
        if (state == NULL)
                return RQ_EPROTO;
        n->ready = state->ready;
        n->leads = state->role == RQ__NODE_STATE__ROLE__LEADER;
        if (state->cluster_id.len == RQ_UUID_BYTES)
                memcpy(n->cluster_id.bytes, state->cluster_id.data, RQ_UUID_BYTES);
        rq__node_state__free_unpacked(state, NULL);
        tell_state(n);
        return RQ_OK;
}

static void on_up(void *arg, ipc_role peer) {
        (void) peer;
        tell_state(arg);
}

static void on_down(void *arg, ipc_role peer) {
        node_requests *n = arg;
        if (peer == IPC_CONSENSUS)
                n->ready = n->leads = false;
        end_as(n, NODE_UNKNOWN, "a service of this node was restarted");
        tell_state(n);
}

/* --- requests ------------------------------------------------------------------- */

static rq_err begin(node_requests *n, ipc_dealer *to, ipc_type type, rq_bytes body, rq_bytes payload,
                    uint64_t patience_us) {
        rq_assert(!n->busy);
        rq_err r = ipc_dealer_send(to, type, n->request_id, body, payload);
        if (r < 0)
                return r == RQ_EPIPE ? RQ_EAGAIN : r;
        n->busy = true;
        n->answer.size = 0;
        rq_timer_set(&n->patience, patience_us);
        return RQ_OK;
}

static rq_err propose(node_requests *n, record_kind kind, rq_bytes payload, uint64_t patience_us) {
        uint8_t packed[64];
        Rq__Propose body = RQ__PROPOSE__INIT;
        if (!node_requests_is_ready(n) ||
            ((kind == RECORD_CATALOG || n->database != 0) && !node_requests_knows_databases(n)))
                return RQ_EAGAIN;
        body.kind = kind;
        body.database = kind == RECORD_CATALOG ? 0 : n->database;
        body.timeout_us = patience_us / 2; /* consensus knows what became of it: it has the first word */
        body.step_budget = STEP_BUDGET;
        rq_assert(rq__propose__get_packed_size(&body) <= sizeof packed);
        const size_t size = rq__propose__pack(&body, packed);
        return begin(n, n->consensus, IPC_PROPOSE, rq_bytes_of(packed, size), payload, patience_us);
}

static Rq__Statement statement_of(const char *sql) {
        Rq__Statement statement = RQ__STATEMENT__INIT;
        statement.sql = (ProtobufCBinaryData) { .data = (uint8_t *) (uintptr_t) sql, .len = strlen(sql) };
        return statement;
}

static rq_err ask_store(node_requests *n, Rq__Request *query) {
        query->credit_bytes = ANSWER_BYTES_MAX;
        RQ_CLEANUP(rq_freep) uint8_t *packed = malloc(rq__request__get_packed_size(query));
        if (packed == NULL)
                return RQ_ENOMEM;
        const size_t size = rq__request__pack(query, packed);
        n->request_id++;
        return begin(n, n->store, IPC_QUERY, (rq_bytes) {0}, rq_bytes_of(packed, size), READ_US);
}

void node_requests_use(node_requests *n, uint64_t database) { n->database = database; }

bool node_requests_knows_databases(const node_requests *n) {
        return ipc_dealer_protocol_minor(n->store) >= IPC_MINOR_DATABASES &&
               ipc_dealer_protocol_minor(n->consensus) >= IPC_MINOR_DATABASES;
}

rq_err node_requests_catalog(node_requests *n, const char *name) {
        Rq__CatalogQuery catalog = RQ__CATALOG_QUERY__INIT;
        Rq__Request query = RQ__REQUEST__INIT;
        if (name != NULL)
                catalog.name = (char *) (uintptr_t) name;
        query.kind = RQ__REQUEST__KIND__CATALOG;
        query.catalog = &catalog;
        return ask_store(n, &query);
}

rq_err node_requests_read(node_requests *n, const char *sql) {
        Rq__Statement statement = statement_of(sql), *statements = &statement;
        Rq__Request query = RQ__REQUEST__INIT;
        query.kind = RQ__REQUEST__KIND__READ; /* a store of version 0.3 reads this request alike */
        query.n_statements = 1;
        query.statements = &statements;
        query.database = n->database;
        return n->database == 0 || node_requests_knows_databases(n) ? ask_store(n, &query) : RQ_EAGAIN;
}

static Rq__Origin next_origin(node_requests *n) {
        Rq__Origin origin = RQ__ORIGIN__INIT;
        origin.incarnation = (ProtobufCBinaryData) { .data = n->incarnation.bytes, .len = RQ_UUID_BYTES };
        origin.request_id = ++n->request_id;
        return origin;
}

rq_err node_requests_change(node_requests *n, Rq__CatalogChange *change) {
        Rq__Origin origin = next_origin(n);
        change->origin = &origin;
        RQ_CLEANUP(rq_freep) uint8_t *packed = malloc(rq__catalog_change__get_packed_size(change));
        const size_t size = packed != NULL ? rq__catalog_change__pack(change, packed) : 0;
        change->origin = NULL;
        return packed == NULL ? RQ_ENOMEM : propose(n, RECORD_CATALOG, rq_bytes_of(packed, size), WRITE_US);
}

rq_err node_requests_entry(node_requests *n, Rq__SqlEntry *entry) {
        Rq__Origin origin = next_origin(n);
        entry->origin = &origin;
        RQ_CLEANUP(rq_freep) uint8_t *packed = malloc(rq__sql_entry__get_packed_size(entry));
        const size_t size = packed != NULL ? rq__sql_entry__pack(entry, packed) : 0;
        entry->origin = NULL;
        return packed == NULL ? RQ_ENOMEM : propose(n, RECORD_SQL, rq_bytes_of(packed, size), WRITE_US);
}

rq_err node_requests_write(node_requests *n, const char *sql) {
        Rq__Statement statement = statement_of(sql), *statements = &statement;
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        entry.n_statements = 1;
        entry.statements = &statements;
        return node_requests_entry(n, &entry);
}

static rq_err send_chunk(node_requests *n, record_kind kind, load_chunk chunk, rq_bytes data) {
        chunk.incarnation = n->incarnation;
        chunk.request_id = ++n->request_id;
        RQ_CLEANUP(rq_freep) uint8_t *payload = malloc(LOAD_CHUNK_HEADER_BYTES + data.size);
        if (payload == NULL)
                return RQ_ENOMEM;
        load_chunk_encode(payload, &chunk);
        if (data.size > 0)
                memcpy(payload + LOAD_CHUNK_HEADER_BYTES, data.data, data.size);
        return propose(n, kind, rq_bytes_of(payload, LOAD_CHUNK_HEADER_BYTES + data.size),
                       chunk.last ? LAST_US : WRITE_US);
}

rq_err node_requests_load(node_requests *n, const load_chunk *chunk, rq_bytes data) {
        return send_chunk(n, RECORD_LOAD_CHUNK, *chunk, data);
}

rq_err node_requests_abort_load(node_requests *n, uint64_t group) {
        return send_chunk(n, RECORD_ABORT_GROUP, (load_chunk) { .group = group }, (rq_bytes) {0});
}

rq_err node_requests_status(node_requests *n) {
        n->request_id++;
        return begin(n, n->consensus, IPC_STATUS_GET, (rq_bytes) {0}, (rq_bytes) {0}, READ_US);
}

void node_requests_step_down(node_requests *n, const char *node_id) {
        uint8_t packed[512];
        Rq__Transfer body = RQ__TRANSFER__INIT;
        body.node_id = (char *) (uintptr_t) node_id;
        if (rq__transfer__get_packed_size(&body) <= sizeof packed)
                (void) ipc_dealer_send(n->consensus, IPC_TRANSFER, 0,
                                       rq_bytes_of(packed, rq__transfer__pack(&body, packed)), (rq_bytes) {0});
}

static rq_err on_status(void *arg, const ipc_frame *frame) {
        node_requests *n = arg;
        if (!n->busy || frame->request_id != n->request_id)
                return RQ_OK;
        const rq_err r = rq_buf_append_bytes(&n->answer, frame->payload);
        end_as(n, r < 0 ? NODE_UNKNOWN : NODE_ANSWERED, "");
        return RQ_OK;
}

static rq_err on_transfer_done(void *arg, const ipc_frame *frame) {
        (void) arg;
        (void) frame;
        return RQ_OK;
}

/* --- life ------------------------------------------------------------------------ */

static const ipc_dealer_rule consensus_rules[] = {
        { IPC_REQUEST_FAILED, IPC_CONSENSUS, SMALL_BODY_BYTES, 0, on_request_failed },
        { IPC_NODE_STATE, IPC_CONSENSUS, SMALL_BODY_BYTES, 0, on_node_state },
        { IPC_TRANSFER_DONE, IPC_CONSENSUS, SMALL_BODY_BYTES, 0, on_transfer_done },
        { IPC_STATUS, IPC_CONSENSUS, 0, ANSWER_BYTES_MAX, on_status },
};

static const ipc_dealer_rule store_rules[] = {
        { IPC_RESULT, IPC_STORE, SMALL_BODY_BYTES, IPC_PAYLOAD_BYTES_MAX, on_result },
        { IPC_REQUEST_FAILED, IPC_STORE, SMALL_BODY_BYTES, 0, on_request_failed },
};

rq_err node_requests_new(const node_requests_options *options, node_requests **ret_link) {
        node_requests *n = calloc(1, sizeof *n);
        if (n == NULL)
                return RQ_ENOMEM;
        n->o = *options;
        n->incarnation = rq_uuid_random();
        const ipc_identity self = { .role = n->o.role, .incarnation = n->incarnation };
        const ipc_dealer_handlers consensus = {
                .rules = consensus_rules, .rule_count = sizeof consensus_rules / sizeof consensus_rules[0],
                .on_up = on_up, .on_down = on_down, .arg = n,
        };
        const ipc_dealer_handlers store = {
                .rules = store_rules, .rule_count = sizeof store_rules / sizeof store_rules[0],
                .on_up = on_up, .on_down = on_down, .arg = n,
        };
        rq_err r = rq_timer_init(&n->patience, options->loop, on_late, n);
        if (r >= 0)
                r = ipc_dealer_new(options->loop, options->run_dir_fd, IPC_STORE, &self, &store, &n->store);
        if (r >= 0)
                r = ipc_dealer_new(options->loop, options->run_dir_fd, IPC_CONSENSUS, &self, &consensus,
                                   &n->consensus);
        if (r < 0) {
                (void) node_requests_free(n);
                return r;
        }
        *ret_link = n;
        return RQ_OK;
}

node_requests *node_requests_free(node_requests *n) {
        if (n == NULL)
                return NULL;
        n->busy = false; /* nobody is told */
        n->o.on_state = NULL;
        (void) ipc_dealer_free(n->consensus);
        (void) ipc_dealer_free(n->store);
        if (n->patience.event != NULL)
                rq_timer_done(&n->patience);
        rq_buf_done(&n->answer);
        free(n);
        return NULL;
}

bool node_requests_is_ready(const node_requests *n) {
        return n->ready && ipc_dealer_is_up(n->consensus) && ipc_dealer_is_up(n->store);
}

bool node_requests_leads(const node_requests *n) { return n->leads; }
const rq_uuid *node_requests_cluster(const node_requests *n) { return &n->cluster_id; }
