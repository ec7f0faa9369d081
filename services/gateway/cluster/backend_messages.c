#include "cluster/backend_messages.h"

#include "access_record.h"
#include "cluster/idempotency.h"
#include "cluster/progress.h"
#include "cluster/restore_wait.h"
#include "feature_levels.h"
#include "record.h"
#include "request/permit.h"
#include "user_hash.h"

enum { ANSWER_MARGIN_US = 50 * 1000 };

static bool store_has_past(const gateway *gw) {
        const ipc_link *store = ipc_connector_link(gw->store);
        return store != NULL && ipc_link_protocol_minor(store) >= IPC_MINOR_HISTORY;
}

/* Whether the request waits for an automatic restore (restore_wait.h). Loads and the gateway's own reads do not. */
static bool restore_wait_holds(const exchange *ex) {
        const operation_request *request = &ex->op->request;
        const bool is_load = request->send != NULL;
        const bool is_own_read = ex->conn == NULL && request->kind != EXCHANGE_CALL && request->way != WAY_PROPOSE;
        return ex->gw->restore.holds && !is_load && (!is_own_read || request->awaits_restore);
}

static bool knows_databases(const ipc_connector *service) {
        const ipc_link *link = ipc_connector_link(service);
        return link != NULL && ipc_link_protocol_minor(link) >= IPC_MINOR_DATABASES;
}

static bool can_name_database(const exchange *ex) {
        return knows_databases(ex->gw->store) &&
               (ex->op->request.way == WAY_QUERY || knows_databases(ex->gw->consensus));
}

bool backend_uses_access(const exchange *ex) {
        const operation_request *request = &ex->op->request;
        return ex->identity != NULL || (request->of_catalog && operation_is_write(ex) &&
                                        record_uses_access(RECORD_CATALOG, rq_buf_bytes(&request->more)));
}

static bool ignores_access(const ipc_connector *service) {
        const ipc_link *link = ipc_connector_link(service);
        return link != NULL && ipc_link_protocol_minor(link) < IPC_MINOR_ACCESS;
}

/* Every result comes from this node's store. Without it, a read would be dropped, and a client's write would be
 * committed, but end in a timeout. The gateway's own writes don't wait: the store keeps their results for a while. */
bool backend_lacks_store(const exchange *ex) {
        return ipc_connector_link(ex->gw->store) == NULL && !(operation_is_write(ex) && operation_is_own(ex));
}

ipc_link *backend_link_of(const exchange *ex) {
        if (backend_uses_access(ex) && (ignores_access(ex->gw->store) || ignores_access(ex->gw->consensus)))
                return NULL; /* it is about to be restarted, too */
        if ((ex->params.database != 0 || ex->op->request.of_catalog) && !can_name_database(ex))
                return NULL;
        if (ex->params.has_min_epoch && ex->gw->node.epoch == 0 && (!ex->gw->node.known || ex->params.min_epoch != 0))
                return NULL; /* it isn't known yet of which epoch this node is */
        if (restore_wait_holds(ex))
                return NULL;
        if ((ex->params.has_as_of || ex->params.has_branch) && !store_has_past(ex->gw))
                return NULL; /* it is about to be restarted, too */
        if (backend_lacks_store(ex))
                return NULL;
        if (ex->op->request.way == WAY_QUERY)
                return ipc_connector_link(ex->gw->store);
        return ex->gw->node.known ? ipc_connector_link(ex->gw->consensus) : NULL;
}

/* Whether the store answers this read by itself, as on the only node of a cluster. A message of consensus that is
 * still unread may end that, and counts before any request that came after it. */
static bool goes_past_consensus(const exchange *ex) {
        const operation_request *request = &ex->op->request;
        const gateway *gw = ex->gw;
        const ipc_link *store = ipc_connector_link(gw->store), *consensus = ipc_connector_link(gw->consensus);
        const message_step step = request->interactive.step;
        const bool may = request->way == WAY_READ && request->level == READ_WEAK && !request->is_file &&
                         !operation_is_own(ex) &&
                         (step == STEP_NONE || (step == STEP_BEGIN && request->horizon != HORIZON_COMMITTED));
        return may && store != NULL && consensus != NULL && gw->node.known &&
               rq_uuid_equal(&gw->node.weak_store, ipc_link_incarnation(store)) && !ipc_link_has_unread(consensus);
}

const char *backend_why_unlinked(const exchange *ex) {
        if (restore_wait_holds(ex))
                return RESTORE_WAIT_TEXT;
        return ex->op->request.way == WAY_QUERY || backend_lacks_store(ex) ? "rq-store does not answer"
                                                                   : "rq-consensus does not answer";
}

static message_render render_of(const exchange *ex) {
        const params *p = &ex->params;
        return (message_render) {
                .associative = p->associative,
                .timings = p->timings,
                .pretty = p->pretty,
                .blob_array = p->blob_array,
                .qualify_columns = p->qualify_columns,
                .raft_index = p->raft_index,
                .typed = ex->op->request.typed || p->typed,
                .describe = ex->op->request.describe,
        };
}

/* The time limit that consensus gets. Consensus knows what became of a request and the gateway
 * doesn't, so consensus gives up first. */
static uint64_t before_ours_us(uint64_t left_us) {
        return left_us - (left_us / 8 < ANSWER_MARGIN_US ? left_us / 8 : ANSWER_MARGIN_US);
}

uint64_t backend_file_user(const exchange *ex) {
        return ex->identity == NULL ? user_hash_of(rq_buf_bytes(&ex->user)) : 0;
}

static inline message_entry entry_of(const exchange *ex, uint64_t left_us) {
        const operation_request *request = &ex->op->request;
        const gateway *gw = ex->gw;
        return (message_entry) {
                .incarnation = gw->incarnation,
                .request_id = ex->id,
                .database = ex->params.database,
                .node = rq_bytes_text(gw->node.node_id),
                .disk_uuid = rq_bytes_of(gw->node.disk_uuid, gw->node.disk_uuid_size),
                .timeout_us = before_ours_us(left_us),
                .step_budget = gw->config->write_step_budget,
                .statements = rq_buf_bytes(&request->statements),
                .scope = params_scope(&ex->params),
                .request_mode = request->request_mode,
                .render = render_of(ex),
                .more = rq_buf_bytes(&request->more),
                .rights = permit_rights(ex),
                .user = gw->node.feature_level >= SQL_RULES_0_6 ? backend_file_user(ex) : 0,
                .session = rq_bytes_text(ex->op->session),
                .passed_trial = ex->op->passed_trial,
        };
}

rq_err backend_put_entry(const exchange *ex, rq_buf *out) {
        const message_entry entry = entry_of(ex, 0);
        return message_put_entry(out, &entry);
}

static rq_err send_write(exchange *ex, ipc_link *link, uint64_t left_us) {
        if (ex->op->request.send != NULL)
                return ex->op->request.send(ex, link, before_ours_us(left_us));
        const message_entry entry = entry_of(ex, left_us);
        return ex->op->request.of_catalog ? message_send_catalog_change(link, &entry)
                                          : message_send_propose(link, &entry);
}

static uint64_t positive_us(int64_t ns) { return ns > 0 ? ((uint64_t) ns + 999) / 1000 : 0; }

bool backend_write_is_too_late(const exchange *ex, uint64_t now) {
        uint64_t limit_us = positive_us(ex->params.db_timeout_ns);
        return operation_is_write(ex) && limit_us > 0 && now > ex->started_ns / 1000 + limit_us;
}

bool backend_may_be_stale(const exchange *ex) {
        return ex->params.has_freshness && ex->params.freshness_ns > 0 && ex->op->request.level == READ_LINEARIZABLE &&
               read_level_of(ex->params.level) != READ_LINEARIZABLE;
}

/* Chooses what the read waits for during a long write (docs/internals/reads.md#horizon). A query is ordered before a
 * write that nobody can have seen. Backups, past states and the gateway's own reads refer to positions in the log, and
 * wait for it. */
static message_wait wait_of(const exchange *ex) {
        const operation_horizon horizon = ex->op->request.horizon;
        const params *p = &ex->params;
        if (horizon == HORIZON_READINESS)
                return p->sync ? WAIT_SYNC : WAIT_READINESS;
        if (horizon == HORIZON_VISIBLE)
                return WAIT_VISIBLE;
        if (horizon == HORIZON_BARRIER && knows_databases(ex->gw->store))
                return WAIT_EVERY_DATABASE;
        const bool is_current = p->as_of_index == 0 && p->as_of_us == 0 && p->branch.size == 0;
        const bool is_query = !operation_is_own(ex) && !ex->op->request.is_file && horizon == HORIZON_USUAL &&
                              is_current;
        const bool is_strict = backend_may_be_stale(ex) && p->freshness_strict;
        return is_query && ex->op->request.level != READ_STRONG && !is_strict ? WAIT_VISIBLE : WAIT_COMMITTED;
}

static bool reads_only(const exchange *ex) {
        const operation_request *request = &ex->op->request;
        if (request->kind == EXCHANGE_CALL)
                return !ex->may_write;
        return request->as_query ||
               (ex->identity != NULL && !ex->may_write && request->request_mode && !ex->params.has_branch);
}

static rq_err send_read(exchange *ex, ipc_link *link, uint64_t left_us, bool is_for_store) {
        const operation_request *request = &ex->op->request;
        const params *p = &ex->params;
        message_query query = {
                .statements = rq_buf_bytes(&request->statements),
                .scope = params_scope(p),
                .request_mode = request->request_mode,
                .render = render_of(ex),
                .db_timeout_us = positive_us(p->db_timeout_ns),
                .min_index = p->min_index,
                .credit_bytes = request->is_file ? FILE_CREDIT_BYTES : RESULT_CREDIT_BYTES,
                .max_rows = operation_is_own(ex) ? 0 : ex->gw->config->max_answer_rows,
                .max_bytes = operation_is_own(ex) ? 0 : ex->gw->config->max_answer_bytes,
                .timeout_us = left_us,
                .for_0_3 = ipc_link_protocol_minor(ipc_connector_link(ex->gw->store)) < IPC_MINOR_TYPED_REQUESTS,
                .database = p->database, .of_catalog = request->of_catalog,
                .export = request->is_file || request->of_catalog ? rq_buf_bytes(&request->more) : (rq_bytes) {0},
                .interactive = request->interactive,
                .reads_only = reads_only(ex),
                .as_query = request->as_query,
                .in_read_transaction = request->in_read_transaction,
                .rights = request->has_own_sql ? (rq_bytes) {0} : permit_rights(ex),
                .as_of_index = p->as_of_index, .as_of_us = p->as_of_us, .as_of_is_complete = p->complete,
                .as_of_tolerance_us = p->as_of_tolerance_us,
                .branch = p->branch, .branch_step = p->branch_step,
                .branch_step_budget = ex->gw->config->write_step_budget,
                .session = rq_bytes_text(ex->op->session),
        };
        if (query.rights.size == 0) { /* rights name their user, and never cover the idempotency records */
                query.hides_answers = !ex->may_read_answers;
                query.user = rq_buf_bytes(&ex->user);
        }
        query.interactive.clock_start_us = ex->gw->node.clock_start_us;
        query.interactive.feature_level = ex->gw->node.feature_level;
        if (query.interactive.step != STEP_NONE) {
                query.interactive.cluster_time_us = idempotency_clock_us(ex->gw);
                if (query.interactive.step == STEP_TRIAL)
                        query.export = rq_buf_bytes(&request->more);
        }
        if (is_for_store)
                return message_send_query(link, ex->id, &query);
        query.timeout_us = before_ours_us(left_us);
        query.wait = wait_of(ex);
        if (backend_may_be_stale(ex)) {
                query.freshness_us = positive_us(p->freshness_ns);
                query.freshness_strict = p->freshness_strict;
        }
        if (request->level == READ_LINEARIZABLE && p->has_linearizable_timeout && p->linearizable_timeout_ns > 0) {
                uint64_t limit_us = positive_us(p->linearizable_timeout_ns);
                query.timeout_us = limit_us < query.timeout_us ? limit_us : query.timeout_us;
        }
        return message_send_read(link, ex->id, (unsigned) request->level, &query);
}

rq_err backend_send_message(exchange *ex, ipc_link *link, uint64_t left_us, operation_attempt *ret_attempt) {
        operation_settle_session(ex);
        *ret_attempt = (operation_attempt) {
                .skips_consensus = goes_past_consensus(ex),
                .is_at_leader = operation_is_write(ex) && ex->gw->node.role == ROLE_LEADER,
                .term = ex->gw->node.term,
                .rights_index = ex->rights != NULL ? ex->rights->now.catalog_index : 0,
        };
        const bool is_for_store = ex->op->request.way == WAY_QUERY || ret_attempt->skips_consensus;
        if (is_for_store)
                link = ipc_connector_link(ex->gw->store);
        const rq_err r = operation_is_write(ex) ? send_write(ex, link, left_us)
                                                : send_read(ex, link, left_us, is_for_store);
        if (r >= 0 && !is_for_store)
                ret_attempt->frame_number = ipc_link_sent_count(link);
        return r;
}
