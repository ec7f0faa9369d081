#include "cluster/backend.h"

#include <stdio.h>

#include "access_record.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/access_refresh.h"
#include "cluster/database_names.h"
#include "cluster/idempotency.h"
#include "cluster/write_locks.h"
#include "cluster/writers.h"
#include "compat_0_3.h"
#include "json/json_seconds.h"
#include "messages/statement.h"
#include "record.h"
#include "request/audit.h"
#include "request/endpoint.h"
#include "request/permit.h"
#include "request/warnings.h"
#include "user_hash.h"

static const http_head result_head = { .status = 200,
                                       .content_type = "application/json; charset=utf-8",
                                       .served_by = true };

enum { COLLECTED_BYTES_MAX = 16 * 1024 * 1024, ANSWER_MARGIN_US = 50 * 1000 };
enum { STALE_RIGHTS_MAX = 16 }; /* refusals of one request, after which it is not sent again */
enum { TAIL_BYTES_MAX = 192 + WARNINGS_JSON_BYTES };

static bool is_write(const exchange *ex) { return ex->op->way == WAY_PROPOSE; }

static bool changes_branch(const exchange *ex) {
        return ex->params.has_branch && ex->params.branch_step != BRANCH_READ && ex->params.branch_step != BRANCH_MAKE;
}

/* Whether the request changes state outside the log. A new transaction or branch whose name the client never learns
 * does not count. */
static bool is_private_write(const exchange *ex) {
        const message_step step = ex->op->interactive.step;
        return changes_branch(ex) || (step == STEP_ONCE ? ex->may_write : step != STEP_NONE && step != STEP_BEGIN);
}

/* Whether this is a request of the gateway's own, for which no client waits. */
static bool is_own(const exchange *ex) { return ex->op->kind == EXCHANGE_OWN || ex->op->kind == EXCHANGE_BATCH; }

static uint64_t now_us(void) { return rq_clock_mono_us(); }

/* --- the end of an exchange ------------------------------------------------- */

static void finish_failed(exchange *ex, const failure_answer *answer) {
        gateway *gw = ex->gw;
        http_conn *conn = ex->conn;
        writers_end_write(ex);
        ex->op->done_status = (result_status) {0};
        if (ex->op->waits_for_news && ex->state != EX_STREAMING &&
            (ex->op->failed_for == FAILED_TIMEOUT || ex->op->failed_for == FAILED_ENDED)) {
                api_answer_empty(ex, 204);
                return;
        }
        if (answer->server_error)
                exchange_log_error(ex, answer->text);
        if (answer->status == 504 && is_write(ex))
                gw->metrics.gateway.answers_unknown++;
        if (!is_own(ex))
                gw->metrics.failures[failure_place(is_write(ex) ? ex->op->failed_how : FAILED_REFUSED,
                                                   ex->op->failed_for)]++;

        if (ex->op->kind != EXCHANGE_ANSWERS) {
                ex->op->error = answer->error;
                ex->op->done(ex, answer->status, rq_bytes_text(answer->text));
                return;
        }
        if (ex->state == EX_STREAMING) {
                exchange_free(ex);
                http_answer_cut(conn);
                return;
        }
        api_refuse_failed(ex, answer);
}

static void finish_with(exchange *ex, failure_outcome outcome, failure_reason reason, const char *text) {
        failure_answer answer;
        ex->op->failed_for = reason;
        ex->op->failed_how = outcome;
        failure f = { .outcome = outcome, .reason = reason, .text = rq_bytes_text(text), .write = is_write(ex),
                      .private_write = is_private_write(ex) };
        failure_answer_of(&f, &answer);
        finish_failed(ex, &answer);
}

static void finish_refused(exchange *ex, const failure_answer *refusal) {
        ex->op->failed_for = refusal->status == 503 ? FAILED_OTHER : FAILED_INVALID;
        ex->op->failed_how = FAILED_REFUSED;
        if (refusal->status == 403)
                audit_denial(ex, rq_bytes_text(refusal->text));
        finish_failed(ex, refusal);
}

/* --- sending ---------------------------------------------------------------- */

static bool store_has_past(const gateway *gw) {
        const ipc_link *store = ipc_connector_link(gw->store);
        return store != NULL && ipc_link_protocol_minor(store) >= IPC_MINOR_HISTORY;
}

/* Whether the request waits for an automatic restore (restore_wait.h). Loads and the gateway's own reads do not. */
static bool restore_wait_holds(const exchange *ex) {
        const bool is_load = ex->op->send != NULL;
        const bool is_own_read = ex->conn == NULL && ex->op->kind != EXCHANGE_CALL && ex->op->way != WAY_PROPOSE;
        return ex->gw->restore.holds && !is_load && (!is_own_read || ex->op->awaits_restore);
}

static bool knows_databases(const ipc_connector *service) {
        const ipc_link *link = ipc_connector_link(service);
        return link != NULL && ipc_link_protocol_minor(link) >= IPC_MINOR_DATABASES;
}

static bool can_name_database(const exchange *ex) {
        return knows_databases(ex->gw->store) && (ex->op->way == WAY_QUERY || knows_databases(ex->gw->consensus));
}

bool backend_uses_access(const exchange *ex) {
        const operation *op = ex->op;
        return ex->identity != NULL ||
               (op->of_catalog && is_write(ex) && record_uses_access(RECORD_CATALOG, rq_buf_bytes(&op->more)));
}

static bool ignores_access(const ipc_connector *service) {
        const ipc_link *link = ipc_connector_link(service);
        return link != NULL && ipc_link_protocol_minor(link) < IPC_MINOR_ACCESS;
}

static ipc_link *link_of(const exchange *ex) {
        if (backend_uses_access(ex) && (ignores_access(ex->gw->store) || ignores_access(ex->gw->consensus)))
                return NULL; /* it is about to be restarted, too */
        if ((ex->params.database != 0 || ex->op->of_catalog) && !can_name_database(ex))
                return NULL;
        if (ex->params.has_min_epoch && ex->gw->node.epoch == 0 && (!ex->gw->node.known || ex->params.min_epoch != 0))
                return NULL; /* it isn't known yet of which epoch this node is */
        if (restore_wait_holds(ex))
                return NULL;
        if ((ex->params.has_as_of || ex->params.has_branch) && !store_has_past(ex->gw))
                return NULL; /* it is about to be restarted, too */
        if (ex->op->way == WAY_QUERY)
                return ipc_connector_link(ex->gw->store);
        /* The store answers this read. If the read reaches the store before the gateway's link
         * does, it finds nobody to answer, and is dropped. The result of a write is kept for the
         * gateway. */
        if (ex->op->way == WAY_READ && ipc_connector_link(ex->gw->store) == NULL)
                return NULL;
        return ex->gw->node.known ? ipc_connector_link(ex->gw->consensus) : NULL;
}

/* Whether the store answers this read by itself, as on the only node of a cluster. A message of consensus that is
 * still unread may end that, and counts before any request that came after it. */
static bool goes_past_consensus(const exchange *ex) {
        const gateway *gw = ex->gw;
        const ipc_link *store = ipc_connector_link(gw->store), *consensus = ipc_connector_link(gw->consensus);
        const message_step step = ex->op->interactive.step;
        const bool may = ex->op->way == WAY_READ && ex->op->level == READ_WEAK && !ex->op->is_file && !is_own(ex) &&
                         (step == STEP_NONE || (step == STEP_BEGIN && !ex->op->needs_committed));
        return may && store != NULL && consensus != NULL && gw->node.known &&
               rq_uuid_equal(&gw->node.weak_store, ipc_link_incarnation(store)) && !ipc_link_has_unread(consensus);
}

/* The service that the exchange waits for. */
static const char *service_of(const exchange *ex) {
        bool store = ex->op->way == WAY_QUERY || (ex->op->way == WAY_READ && ipc_connector_link(ex->gw->store) == NULL);
        return store ? "rq-store" : "rq-consensus";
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
                .typed = ex->op->typed || p->typed,
                .describe = ex->op->describe,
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

static rq_err send_write(exchange *ex, ipc_link *link, uint64_t left_us) {
        const gateway *gw = ex->gw;
        if (ex->op->send != NULL)
                return ex->op->send(ex, link, before_ours_us(left_us));
        message_entry entry = {
                .incarnation = gw->incarnation,
                .request_id = ex->id,
                .database = ex->params.database,
                .node = rq_bytes_text(gw->node.node_id),
                .disk_uuid = rq_bytes_of(gw->node.disk_uuid, gw->node.disk_uuid_size),
                .timeout_us = before_ours_us(left_us),
                .step_budget = gw->config->write_step_budget,
                .statements = rq_buf_bytes(&ex->op->statements),
                .transaction = ex->params.transaction,
                .request_mode = ex->op->request_mode,
                .render = render_of(ex),
                .more = rq_buf_bytes(&ex->op->more),
                .rights = permit_rights(ex),
                .user = gw->node.feature_level >= SQL_RULES_0_6 ? backend_file_user(ex) : 0,
                .session = rq_bytes_text(ex->op->session),
        };
        return ex->op->of_catalog ? message_send_catalog_change(link, &entry) : message_send_propose(link, &entry);
}

static uint64_t positive_us(int64_t ns) { return ns > 0 ? ((uint64_t) ns + 999) / 1000 : 0; }

/* Whether the client asked for level none with a bound on staleness, and the level was raised for it
 * (core/consistency.h). */
static bool may_be_stale(const exchange *ex) {
        return ex->params.has_freshness && ex->params.freshness_ns > 0 && ex->op->level == READ_LINEARIZABLE &&
               read_level_of(ex->params.level) != READ_LINEARIZABLE;
}

/* Chooses what the read waits for during a long write (decision 0122). A query is ordered before a write that nobody
 * can have seen. Backups, past states and the gateway's own reads refer to positions in the log, and wait for it. */
static message_wait wait_of(const exchange *ex) {
        const params *p = &ex->params;
        if (ex->op->checks_readiness)
                return p->sync ? WAIT_SYNC : WAIT_READINESS;
        if (ex->op->reads_users)
                return WAIT_VISIBLE;
        if (ex->op->is_barrier && knows_databases(ex->gw->store))
                return WAIT_EVERY_DATABASE;
        const bool is_current = p->as_of_index == 0 && p->as_of_us == 0 && p->branch.size == 0;
        const bool is_query = !is_own(ex) && !ex->op->is_file && !ex->op->needs_committed && is_current;
        return is_query && ex->op->level != READ_STRONG && !(may_be_stale(ex) && p->freshness_strict) ? WAIT_VISIBLE
                                                                                                 : WAIT_COMMITTED;
}

static bool reads_only(const exchange *ex) {
        if (ex->op->kind == EXCHANGE_CALL)
                return !ex->may_write;
        return ex->op->as_query ||
               (ex->identity != NULL && !ex->may_write && ex->op->request_mode && !ex->params.has_branch);
}

static rq_err send_read(exchange *ex, ipc_link *link, uint64_t left_us) {
        const params *p = &ex->params;
        message_query query = {
                .statements = rq_buf_bytes(&ex->op->statements),
                .transaction = p->transaction,
                .request_mode = ex->op->request_mode,
                .render = render_of(ex),
                .db_timeout_us = positive_us(p->db_timeout_ns),
                .min_index = p->min_index,
                .credit_bytes = ex->op->is_file ? FILE_CREDIT_BYTES : RESULT_CREDIT_BYTES,
                .max_rows = is_own(ex) ? 0 : ex->gw->config->max_answer_rows,
                .max_bytes = is_own(ex) ? 0 : ex->gw->config->max_answer_bytes,
                .timeout_us = left_us,
                .for_0_3 = ipc_link_protocol_minor(ipc_connector_link(ex->gw->store)) < IPC_MINOR_TYPED_REQUESTS,
                .database = p->database, .of_catalog = ex->op->of_catalog,
                .export = ex->op->is_file || ex->op->of_catalog ? rq_buf_bytes(&ex->op->more) : (rq_bytes) {0},
                .interactive = ex->op->interactive,
                .reads_only = reads_only(ex),
                .as_query = ex->op->as_query,
                .in_read_transaction = ex->op->in_read_transaction,
                .rights = ex->op->has_own_sql ? (rq_bytes) {0} : permit_rights(ex),
                .as_of_index = p->as_of_index, .as_of_us = p->as_of_us,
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
        if (query.interactive.step != STEP_NONE)
                query.interactive.cluster_time_us = idempotency_clock_us(ex->gw);
        if (ex->op->way == WAY_QUERY || ex->op->trip.past_consensus)
                return message_send_query(link, ex->id, &query);
        query.timeout_us = before_ours_us(left_us);
        query.wait = wait_of(ex);
        if (may_be_stale(ex)) {
                query.freshness_us = positive_us(p->freshness_ns);
                query.freshness_strict = p->freshness_strict;
        }
        if (ex->op->level == READ_LINEARIZABLE && p->has_linearizable_timeout && p->linearizable_timeout_ns > 0) {
                uint64_t limit_us = positive_us(p->linearizable_timeout_ns);
                query.timeout_us = limit_us < query.timeout_us ? limit_us : query.timeout_us;
        }
        return message_send_read(link, ex->id, (unsigned) ex->op->level, &query);
}

/* Whether db_timeout of a write has passed. This limit counts only until the write is sent: its outcome must not
 * depend on any node's clock (hazard 3). */
static bool write_is_too_late(const exchange *ex, uint64_t now) {
        uint64_t limit_us = positive_us(ex->params.db_timeout_ns);
        return is_write(ex) && limit_us > 0 && now > ex->started_ns / 1000 + limit_us;
}

/* Refuses a min_index of another epoch (hazard 33): what the index meant may have been lost, and it
 * may mean something else now. */
static void refuse_foreign_epoch(exchange *ex) {
        static const failure_answer answer = {
                .status = 409, .error = ERROR_WRONG_EPOCH,
                .text = "min_index is of another epoch: the cluster was recovered by force since, and may have lost it"
        };
        finish_failed(ex, &answer);
}

static void wait_for_link(exchange *ex, uint64_t left_us) {
        if (ex->state != EX_WAITING) {
                ex->state = EX_WAITING;
                uint64_t limit_us = LINK_WAIT_MS * 1000;
                exchange_set_deadline(ex, left_us < limit_us ? left_us : limit_us);
        }
        rq_list_remove(&ex->waiting);
        rq_list_append(&ex->gw->waiting, &ex->waiting);
}

static void try_send(exchange *ex);

static void on_users_read(exchange *ex, const failure_answer *refusal) {
        if (refusal == NULL || (refusal->error == ERROR_TIMEOUT && exchange_time_left_us(ex) > 0))
                try_send(ex);
        else
                finish_refused(ex, refusal);
}

/* False: it was refused, or waits until this node knows whether it may be sent. */
static bool is_permitted(exchange *ex, uint64_t now) {
        failure_answer refusal;
        if (permit_is_revocable(ex) && !permit_check(ex, now, &refusal)) {
                finish_refused(ex, &refusal);
                return false;
        }
        if (ex->is_unchecked && is_write(ex) && access_refresh_doubts_off(ex->gw)) {
                access_refresh(ex, true, on_users_read);
                return false;
        }
        if (ex->rights == NULL)
                return true;
        ex->op->trip.rights_index = ex->rights->now.catalog_index;
        if (ex->identity->is_audited && !ex->op->has_own_sql && !RQ_TAKE(ex->op->trip.was_audited, true))
                audit_statements(ex, rq_buf_bytes(&ex->op->statements));
        return true;
}

static void try_send(exchange *ex) {
        ex->op->error = ERROR_NONE;
        if (is_write(ex) && (backend_confirms_name(ex) || writers_hold_back(ex, try_send)))
                return;
        uint64_t now = now_us();
        if (now >= ex->deadline_us || write_is_too_late(ex, now)) {
                finish_with(ex, FAILED_REFUSED, FAILED_TIMEOUT, "");
                return;
        }
        uint64_t left_us = ex->deadline_us - now;
        ipc_link *link = link_of(ex);
        if (link == NULL) {
                wait_for_link(ex, left_us);
                return;
        }
        if (ex->params.has_min_epoch && ex->params.min_epoch != ex->gw->node.epoch) {
                refuse_foreign_epoch(ex);
                return;
        }

        if (!is_permitted(ex, now))
                return;
        operation_settle_session(ex);
        ex->op->trip.past_consensus = goes_past_consensus(ex);
        if (ex->op->trip.past_consensus)
                link = ipc_connector_link(ex->gw->store);
        rq_err r = is_write(ex) ? send_write(ex, link, left_us) : send_read(ex, link, left_us);
        if (r == RQ_EPIPE) {
                wait_for_link(ex, left_us);
        } else if (r == RQ_ETOOBIG) {
                ex->op->failed_for = FAILED_INVALID;
                finish_failed(ex, &(failure_answer) { .status = 413, .error = ERROR_REQUEST_TOO_LARGE,
                                                      .text = STATEMENTS_TOO_LARGE });
        } else if (r < 0) {
                finish_with(ex, FAILED_REFUSED, FAILED_OVERLOADED, "");
        } else {
                bool was_waiting = ex->state == EX_WAITING;
                *(is_write(ex) ? &ex->gw->metrics.gateway.writes_sent : &ex->gw->metrics.gateway.reads_sent) +=
                        ex->op->statement_count;
                if (ex->state == EX_RECEIVING && !is_own(ex) && now * 1000 > ex->started_ns)
                        rq_histogram_add(&ex->gw->metrics.parse, now * 1000 - ex->started_ns);
                ex->state = EX_SENT;
                ex->op->trip.proposed_here = is_write(ex) && ex->gw->node.role == ROLE_LEADER;
                ex->op->trip.store_lost = false;
                ex->op->trip.sent_as =
                        ex->op->way == WAY_QUERY || ex->op->trip.past_consensus ? 0 : ipc_link_sent_count(link);
                if (was_waiting || !ex->deadline.set)
                        exchange_set_deadline(ex, left_us);
        }
}

void backend_start(exchange *ex) {
        if (is_write(ex) && ex->conn != NULL)
                http_conn_keep_on_eof(ex->conn); /* its client hears the outcome even if it has ended its side */
        try_send(ex);
}

void backend_start_internal(exchange *ex, operation_way way, read_level level, const char *sql, operation_done *done) {
        ex->op->way = way;
        ex->op->level = level;
        ex->op->kind = EXCHANGE_OWN;
        ex->op->has_own_sql = true;
        ex->op->done = done;
        ex->op->statements.size = 0;
        ex->op->result.size = 0;
        if (statement_put(&ex->op->statements, rq_bytes_text(sql)) < 0) {
                finish_with(ex, FAILED_REFUSED, FAILED_OVERLOADED, "");
                return;
        }
        try_send(ex);
}

json_t *backend_parse_results(rq_bytes result) {
        static const size_t skip = sizeof "{\"results\":" - 1;
        return result.size <= skip ? NULL : json_loadb((const char *) result.data + skip, result.size - skip,
                                                       JSON_DISABLE_EOF_CHECK, NULL);
}

void backend_start_write(exchange *ex, operation_done *done) {
        ex->op->way = WAY_PROPOSE;
        ex->op->done = done;
        ex->op->result.size = 0;
        try_send(ex);
}

void backend_start_call(exchange *ex, operation_done *done) {
        ex->op->done = done;
        try_send(ex);
}

/* Prepares another attempt. Pieces of the last one that still come find nobody, and those that have come are
 * forgotten. */
static void begin_anew(exchange *ex) {
        exchange_renew_id(ex);
        if (ex->op->kind == EXCHANGE_ANSWERS)
                return;
        ex->op->result.size = 0; /* where collect() puts them */
        ex->op->result_cut = false;
}

/* Sends a read again. This is done only so often: a service that dies of a read must not get it again and again.
 * A private write is never resent: the store may have outlived its link, and run it. */
static void send_read_again(exchange *ex) {
        if (changes_branch(ex)) {
                finish_with(ex, FAILED_UNKNOWN, FAILED_OTHER, "the connection to rq-store broke");
                return;
        }
        if (ex->op->interactive.step != STEP_NONE && ex->op->interactive.step != STEP_BEGIN) {
                finish_with(ex, FAILED_UNKNOWN, FAILED_NO_TRANSACTION,
                            "rq-store was restarted, or the connection to it broke");
                return;
        }
        if (++ex->op->trip.links_lost >= LINKS_LOST_MAX) {
                finish_with(ex, FAILED_REFUSED, FAILED_CRASHED,
                            "the connection to rq-consensus or rq-store broke twice");
                return;
        }
        ex->gw->metrics.gateway.reads_sent_again++;
        begin_anew(ex);
        try_send(ex);
}

/* --- a database that is not live --------------------------------------------- */

static void on_name_checked(exchange *ex, const failure_answer *refusal) {
        if (refusal != NULL) {
                ex->op->failed_for = refusal->error == ERROR_NO_DATABASE ? FAILED_NO_DATABASE : FAILED_OTHER;
                ex->op->failed_how = FAILED_REFUSED;
                finish_failed(ex, refusal);
                return;
        }
        begin_anew(ex);
        (ex->op->restart != NULL ? ex->op->restart : try_send)(ex);
}

bool backend_confirms_name(exchange *ex) {
        if (!ex->params.database_is_hint || !writers_may_stall(ex))
                return false;
        rq_list_remove(&ex->waiting);
        database_confirm(ex, on_name_checked);
        return true;
}

/* Nothing was done. If the number was only a hint, the name may belong to a newer database. */
static void on_no_database(exchange *ex) {
        database_forget(ex->gw, ex->params.database);
        if (!ex->params.database_is_hint || ex->state != EX_SENT) {
                finish_with(ex, FAILED_REFUSED, FAILED_NO_DATABASE, "");
                return;
        }
        ex->op->trip.link_lost = false;
        writers_end(ex->gw, ex->params.database, &ex->op->interactive.id, WRITER_ENDED);
        write_locks_look_soon(ex->gw);
        database_confirm(ex, on_name_checked);
}

/* Nothing was done. The request is checked against the newer catalog, and then denied or sent again. */
static void on_stale_rights(exchange *ex) {
        if (ex->identity == NULL || ex->state != EX_SENT || ++ex->op->trip.stale_count > STALE_RIGHTS_MAX) {
                finish_with(ex, FAILED_REFUSED, FAILED_STALE_RIGHTS, "");
                return;
        }
        ex->op->trip.link_lost = false;
        begin_anew(ex);
        write_locks_look_soon(ex->gw);
        access_refresh(ex, false, on_users_read);
}

/* --- results ---------------------------------------------------------------- */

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
        bool via_log = result->via_log || (ex->op->way == WAY_READ && ex->op->level == READ_STRONG);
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

/* Whether a part of a collected result has come. A part of a write's result proves that the write is done. */
static bool has_part(const exchange *ex) {
        return ex->op->kind != EXCHANGE_ANSWERS && (ex->op->result.size > 0 || ex->op->result_cut);
}

void backend_send_credit(const exchange *ex, uint64_t bytes) {
        ipc_link *store = ipc_connector_link(ex->gw->store);
        if (store != NULL)
                (void) message_send_credit(store, ex->id, bytes);
}

static void collect(exchange *ex, const result_header *result, rq_bytes piece) {
        /* Nothing is taken behind a gap, so that the text stays the beginning of the result. */
        const size_t limit = ex->op->kind == EXCHANGE_CALL ? RECORD_BODY_BYTES_MAX : COLLECTED_BYTES_MAX;
        if (ex->op->result.size + piece.size > limit || ex->op->result_cut ||
            rq_buf_append_bytes(&ex->op->result, piece) < 0)
                ex->op->result_cut = true;
        ex->op->done_index = result->index;
        ex->op->done_status = result->status;
        if (result->last && !result->has_status && !ex->op->result_cut) {
                const int step = (int) ex->op->interactive.step - STEP_RUN;
                ex->op->done_status = compat_0_3_status(result, rq_buf_bytes(&ex->op->result), step);
        }
        if (ex->op->trip.link_lost && !result->last) { /* no longer in doubt: the store has the rest, too */
                ex->op->trip.link_lost = false;
                exchange_set_deadline(ex, exchange_time_left_us(ex));
        }
        if (!result->last && ex->op->result_cut) /* the rest would be discarded */
                backend_cancel(ex->gw, ex->id);
        else if (!result->last && (ex->op->withholds_credit == NULL || !ex->op->withholds_credit(ex, piece.size)))
                backend_send_credit(ex, piece.size);
        if (result->last || ex->op->result_cut)
                ex->op->done(ex, 200, rq_buf_bytes(&ex->op->result));
}

static void hand_over(exchange *ex, const result_header *result, rq_bytes piece) {
        ex->state = EX_STREAMING;
        ex->op->trip.credit_due += piece.size;
        exchange_set_deadline(ex, exchange_timeout_us(ex));
        ex->op->on_chunk(ex, piece, result->last);
}

/* Ends with the beginning of the result: no more will come. */
static void end_collected(exchange *ex) {
        ex->op->result_cut = true;
        ex->op->done(ex, 200, rq_buf_bytes(&ex->op->result));
}

static void begin_streaming(exchange *ex, const http_head *head) {
        if (ex->state == EX_STREAMING)
                return;
        ex->state = EX_STREAMING;
        http_answer_begin(ex->conn, head);
}

/* Passes a piece of the result on to the client. The store gets its bytes back as credit when the
 * client has taken them. */
static void pass_on(exchange *ex, size_t result_bytes, rq_bytes piece) {
        ex->op->trip.credit_due += result_bytes;
        /* From here on the time limit is for the next piece. */
        exchange_set_deadline(ex, exchange_timeout_us(ex));
        http_answer_piece(ex->conn, piece);
}

/* Passes on a piece of a file, whatever is in it. */
static void on_file_result(exchange *ex, const result_header *result, rq_bytes piece) {
        char token[OPERATION_TOKEN_BYTES];
        const http_head head = { .status = 200, .content_type = ex->op->file_type, .served_by = true,
                                 .index = result->index, .fields = operation_token(ex, result->index, token) };
        RQ_CLEANUP(rq_buf_done) rq_buf packed = {0};
        size_t size = piece.size;
        bool packed_all = ex->op->gzip == NULL;
        if (!packed_all) {
                if (gzip_run(ex->op->gzip, &piece, result->last, &packed, SIZE_MAX, &packed_all) < 0) {
                        finish_with(ex, FAILED_REFUSED, FAILED_OVERLOADED, "");
                        return;
                }
                piece = rq_buf_bytes(&packed);
        }
        begin_streaming(ex, &head);
        if (!result->last) {
                pass_on(ex, size, piece);
                return;
        }
        http_conn *conn = ex->conn;
        if (ex->endpoint->functions->sent != NULL && result->status.error == ERROR_NONE)
                ex->endpoint->functions->sent(ex);
        exchange_free(ex);
        http_answer_end(conn, piece, (rq_bytes) {0});
}

void backend_on_result(exchange *ex, const result_header *result, rq_bytes piece) {
        writers_end_write(ex);
        if (result->status.request_error == ERROR_NO_DATABASE && !ex->op->of_catalog) {
                on_no_database(ex);
                return;
        }
        if (result->status.request_error == ERROR_STALE_RIGHTS && ex->op->send == NULL) { /* a load is aborted */
                on_stale_rights(ex);
                return;
        }
        if (ex->identity != NULL && result->status.error != ERROR_NONE)
                audit_denied_statement(ex, piece);
        if (idempotency_is_refusal(result->status.request_error)) {
                ex->op->failed_for = FAILED_TIMEOUT;
                ex->op->failed_how = FAILED_REFUSED;
                finish_failed(ex, idempotency_refusal(result->status.request_error));
                return;
        }
        if (ex->op->kind != EXCHANGE_ANSWERS) {
                (ex->op->on_chunk != NULL ? hand_over : collect)(ex, result, piece);
                return;
        }
        if (ex->op->is_file) {
                on_file_result(ex, result, piece);
                return;
        }
        http_conn *conn = ex->conn;
        char token[OPERATION_TOKEN_BYTES];
        http_head head = result_head;
        head.fields = operation_token(ex, result->index, token);
        idempotency_check_replay(ex, result->status.first_request);
        if (result->last) {
                char tail[TAIL_BYTES_MAX];
                size_t tail_size = write_tail(ex, result, tail);
                bool streaming = ex->state == EX_STREAMING;
                head.error = result->status.request_error;
                exchange_free(ex);
                if (streaming)
                        http_answer_end(conn, piece, rq_bytes_of(tail, tail_size));
                else
                        http_answer(conn, &head, piece, rq_bytes_of(tail, tail_size));
                return;
        }
        begin_streaming(ex, &head);
        pass_on(ex, piece.size, piece);
}

void backend_give_credit(exchange *ex) {
        ipc_link *store = ipc_connector_link(ex->gw->store);
        if (ex->state != EX_STREAMING || ex->op->trip.credit_due < CREDIT_BYTES_MIN || store == NULL)
                return;
        if (message_send_credit(store, ex->id, ex->op->trip.credit_due) >= 0)
                ex->op->trip.credit_due = 0;
}

void backend_on_drained(exchange *ex) { backend_give_credit(ex); }

/* Real credit follows only when the client has read nearly all that is queued, which the store may not wait for. */
void backend_on_progress(const exchange *ex) {
        if (ex->state == EX_STREAMING)
                backend_send_credit(ex, 0);
}

/* Sends a request to the log that its first words had made a read. The store has seen that it holds
 * a write, and has run nothing of it. */
static void move_to_log(exchange *ex) {
        ex->gw->metrics.gateway.reads_moved_to_log++;
        ex->op->trip.tried_log = true;
        ex->op->way = WAY_PROPOSE;
        exchange_renew_id(ex);
        backend_start(ex);
}

/* Whether a request was refused only because a service is restarting. Nothing has happened, and the
 * next process takes it: the request waits for that one's link, as if it had come a moment later. */
static bool can_wait_for_restart(const exchange *ex, const failure *f) {
        return f->outcome == FAILED_REFUSED && f->reason == FAILED_STOPPING && !is_own(ex) && ex->state == EX_SENT &&
               !ex->gw->stopping;
}

static void wait_for_restart(exchange *ex) {
        begin_anew(ex);
        wait_for_link(ex, exchange_time_left_us(ex));
}

void backend_on_failed(exchange *ex, const failure *f) {
        if (can_wait_for_restart(ex, f)) {
                wait_for_restart(ex);
                return;
        }
        if (f->reason == FAILED_NO_DATABASE && f->outcome == FAILED_REFUSED) {
                on_no_database(ex);
                return;
        }
        if (f->reason == FAILED_STALE_RIGHTS && f->outcome == FAILED_REFUSED) {
                on_stale_rights(ex);
                return;
        }
        if (f->reason == FAILED_NEEDS_LOG && !is_own(ex) && ex->op->interactive.step == STEP_NONE &&
            ex->op->request_mode && !is_write(ex) && !ex->op->trip.tried_log && ex->state == EX_SENT) {
                move_to_log(ex);
                return;
        }
        if (f->reason == FAILED_NEEDS_LOCK && ex->op->interactive.lock == STEP_OFFERS_LOCK && ex->state == EX_SENT) {
                writers_run_locked(ex);
                return;
        }
        failure whole = *f;
        whole.write = is_write(ex);
        whole.typed = render_of(ex).typed;
        /* For lack of a leader the bound on staleness can't be met. */
        if (!whole.write && may_be_stale(ex) && (f->reason == FAILED_NO_LEADER || f->reason == FAILED_NOT_LEADER))
                whole.reason = FAILED_STALE;
        if (f->reason == FAILED_NO_LEADER || f->reason == FAILED_NOT_LEADER)
                ex->gw->metrics.http.leader_not_found++;

        failure_answer answer;
        ex->op->failed_for = whole.reason;
        ex->op->failed_how = whole.outcome;
        ex->op->done_index = whole.index;
        if (ex->gw->node.left_behind[0] != '\0')
                whole.no_leader = ex->gw->node.left_behind;
        failure_answer_of(&whole, &answer);
        if (ex->identity != NULL && answer.error == ERROR_SQLITE_AUTH)
                audit_denial(ex, rq_bytes_text(answer.text));
        finish_failed(ex, &answer);
}

/* --- links ------------------------------------------------------------------ */

static void send_waiting(gateway *gw) {
        rq_list again;
        rq_list_init(&again);
        exchange_move_all(&gw->waiting, &again);
        while (!rq_list_empty(&again)) {
                exchange *ex = RQ_LIST_ENTRY(again.next, exchange, waiting);
                rq_list_remove(&ex->waiting);
                try_send(ex);
        }
}

/* --- writes whose link to consensus broke (docs/decisions/0007) ---------------- */

/* The answer of a strong read has come. Writes from before its break of the link have their answers
 * by now, or never were in the log. */
static void on_barrier_passed(exchange *barrier, unsigned status, rq_bytes result) {
        gateway *gw = barrier->gw;
        uint64_t breaks = barrier->op->trip.lost_at;
        exchange *ex;
        (void) result;
        exchange_free(barrier);
        if (status != 200) { /* the writes wait on, for another barrier or their deadline */
                gw->barriers = 0;
                return;
        }
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;) {
                if (ex->state != EX_SENT || !ex->op->trip.link_lost || ex->op->trip.lost_at > breaks ||
                    !ex->op->trip.proposed_here)
                        continue;
                if (ex->op->trip.store_lost)
                        finish_with(ex, FAILED_UNKNOWN, FAILED_OTHER, "rq-consensus and rq-store were restarted");
                else
                        finish_with(ex, FAILED_REFUSED, FAILED_OTHER,
                                    "rq-consensus was restarted before the request was logged, try again");
        }
}

static void send_barrier(gateway *gw) {
        exchange *ex, *barrier;
        bool wanted = false;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;)
                wanted |= ex->state == EX_SENT && ex->op->trip.link_lost && ex->op->trip.proposed_here &&
                          ex->op->trip.lost_at > gw->barriers;
        if (!wanted || gw->node.role != ROLE_LEADER ||
            (barrier = exchange_open_internal(gw, LOST_LINK_WAIT_MS * UINT64_C(1000))) == NULL)
                return;
        gw->barriers = barrier->op->trip.lost_at = gw->breaks;
        barrier->op->is_barrier = true;
        backend_start_internal(barrier, WAY_READ, READ_STRONG, "SELECT 1", on_barrier_passed);
}

void backend_consensus_ready(gateway *gw) {
        send_barrier(gw);
        send_waiting(gw);
}
void backend_store_up(gateway *gw) { send_waiting(gw); }
void backend_restored(gateway *gw) { send_waiting(gw); }

void backend_consensus_stops(gateway *gw, uint64_t taken) {
        const failure f = { .outcome = FAILED_REFUSED,
                            .reason = FAILED_STOPPING,
                            .text = rq_bytes_text("the node is stopping") };
        exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;)
                if (ex->state == EX_SENT && !ex->op->trip.link_lost && ex->op->send == NULL &&
                    ex->op->trip.sent_as > taken)
                        backend_on_failed(ex, &f);
}

void backend_consensus_down(gateway *gw) {
        exchange *ex;
        gw->breaks++;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;) {
                if (ex->state != EX_SENT)
                        continue;
                if (ex->op->way == WAY_READ && !ex->op->trip.past_consensus) {
                        send_read_again(ex);
                } else if (is_write(ex) && !ex->op->trip.link_lost && !has_part(ex)) {
                        /* The write may have been logged: its result may still come from the store. */
                        uint64_t left_us = exchange_time_left_us(ex), limit_us = LOST_LINK_WAIT_MS * 1000;
                        ex->op->trip.link_lost = true;
                        ex->op->trip.lost_at = gw->breaks;
                        exchange_set_deadline(ex, left_us < limit_us ? left_us : limit_us);
                }
        }
}

/* Writes wait on: the store keeps their results, or consensus tells that they are lost. But if a part of a result has
 * come, the write is done, and nobody tells the rest. */
void backend_store_down(gateway *gw) {
        write_locks_on_store_gone(gw);
        exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;) {
                if (ex->state == EX_STREAMING)
                        finish_with(ex, FAILED_REFUSED, FAILED_STORE_FAILED, "rq-store is gone, an answer was cut");
                else if (ex->state == EX_SENT && !is_write(ex))
                        send_read_again(ex);
                else if (ex->state == EX_SENT && has_part(ex))
                        end_collected(ex);
                else if (ex->state == EX_SENT)
                        ex->op->trip.store_lost = true;
        }
}

/* --- nobody waits, or not any longer ---------------------------------------- */

void backend_cancel(gateway *gw, uint64_t request_id) {
        ipc_link *store = ipc_connector_link(gw->store);
        if (store != NULL)
                (void) ipc_link_send(store, IPC_CANCEL, request_id, (rq_bytes) {0}, (rq_bytes) {0});
}

void backend_on_gone(exchange *ex) {
        gateway *gw = ex->gw;
        if (ex->state == EX_SENT || ex->state == EX_STREAMING) {
                gw->metrics.gateway.reads_cancelled += !is_write(ex);
                backend_cancel(gw, ex->id);
        }
        exchange_free(ex);
}

bool backend_end(exchange *ex) {
        const bool sent = ex->state == EX_SENT || ex->state == EX_STREAMING;
        if (!(ex->state == EX_WAITING || (sent && !is_write(ex))))
                return false;
        if (sent)
                backend_cancel(ex->gw, ex->id);
        finish_with(ex, sent && changes_branch(ex) ? FAILED_UNKNOWN : FAILED_REFUSED, FAILED_ENDED, "");
        return true;
}

/* The gateway doesn't know which tables a response has, so any loss in its database cuts it. A user's read that has not
 * begun to respond is left to the store, which compares its rights at the read's position. */
void backend_recheck(exchange *ex, uint64_t now) {
        const bool is_under_way = ex->state == EX_STREAMING || (ex->state == EX_SENT && ex->identity == NULL);
        failure_answer refusal;
        if (!is_under_way || is_write(ex) || is_private_write(ex))
                return;
        if (permit_check(ex, now, &refusal)) {
                if (ex->rights == NULL || ex->rights->narrowed_index <= ex->op->trip.rights_index)
                        return;
                refusal = permit_deny(ex->identity, "a privilege in the database %s that this response needed",
                                      ex->rights->name.text);
        }
        backend_cancel(ex->gw, ex->id);
        finish_refused(ex, &refusal);
}

static void on_deadline(exchange *ex) {
        gateway *gw = ex->gw;
        char text[96];
        if (ex->state == EX_STREAMING && ex->conn != NULL && http_conn_queued(ex->conn) > 0) {
                /* The client is what is slow: its connection has a limit of its own. */
                exchange_set_deadline(ex, TIMEOUT_DEFAULT_S * UINT64_C(1000000));
                return;
        }
        gw->metrics.gateway.deadlines_passed++;
        switch (ex->state) {
        case EX_WAITING:
                (void) snprintf(text, sizeof text, "%s does not answer", service_of(ex));
                finish_with(ex, FAILED_REFUSED, FAILED_STORE_FAILED, restore_wait_holds(ex) ? RESTORE_WAIT_TEXT : text);
                return;
        case EX_SENT:
                backend_cancel(gw, ex->id);
                if (is_write(ex) && has_part(ex)) {
                        end_collected(ex);
                        return;
                }
                finish_with(ex, FAILED_UNKNOWN, FAILED_TIMEOUT,
                            ex->op->trip.link_lost ? "rq-consensus was restarted" : "timed out");
                return;
        case EX_STREAMING:
                backend_cancel(gw, ex->id);
                finish_with(ex, FAILED_REFUSED, FAILED_TIMEOUT, "");
                return;
        case EX_RECEIVING:
        case EX_HELD:
                break;
        }
}

static void on_exchange_end(exchange *ex) {
        writers_end_write(ex);
        operation_reset(ex->op);
        write_locks_look_soon(ex->gw);
}

const exchange_hooks backend_exchange_hooks = { .operation_bytes = sizeof(operation), .reset = on_exchange_end,
                                                .destroy = operation_destroy, .on_deadline = on_deadline };
