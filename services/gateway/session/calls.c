#include "session/calls.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "clash.h"
#include "cluster/backend.h"
#include "cluster/backend_results.h"
#include "cluster/idempotency.h"
#include "cluster/writers.h"
#include "core/sql_hint.h"
#include "request/audit.h"
#include "request/permit.h"
#include "result_outline.h"
#include "session/idle_transactions.h"
#include "session/response_budget.h"

enum { COPIED_BYTES_MAX = 1024 * 1024 }; /* of statements */

/* The state of a call's exchange. */
typedef struct caller {
        uint64_t client_id;    /* 0: nobody waits */
        call_done *done;
        void *arg;
        call_kind kind;
        bool was_idle;         /* its transaction was among the idle ones */
} caller;

_Static_assert(sizeof(caller) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

static call_kind kind_of(exchange *ex) { return ((const caller *) exchange_own(ex))->kind; }

/* Postpones the client's deadline: that of the call comes first. */
static void on_late(exchange *client) { exchange_hold(client, client->wait, TIMEOUT_DEFAULT_S * UINT64_C(1000000)); }
static const exchange_wait for_call = { .on_deadline = on_late };

const char *call_failure_text(const call_result *result, char *text, size_t size) {
        (void) snprintf(text, size, "%.*s", (int) (result->document.size < size ? result->document.size : size - 1),
                        (const char *) result->document.data);
        return text;
}

/* --- outcomes ------------------------------------------------------------------------- */

static void finish(exchange *ex, const call_result *result) {
        const caller own = *(caller *) exchange_own(ex);
        const rq_uuid *transaction = operation_transaction(ex);
        if (result->ended && result->via_log && result->status == 200)
                writers_end(ex->gw, ex->params.database, transaction,
                            error_code_is_lost_race(result->fields.request_error) ? WRITER_CONFLICTED
                                                                                  : WRITER_COMMITTED);
        else if (own.kind == CALL_ROLLBACK)
                writers_end(ex->gw, ex->params.database, transaction, WRITER_ROLLED_BACK);
        else if (result->ended || (own.kind == CALL_BEGIN && result->status != 200))
                writers_end(ex->gw, ex->params.database, transaction, WRITER_ENDED);
        else
                writers_note_step(ex, result->status == 200 ? &result->fields : NULL);
        if (!result->ended && own.kind != CALL_ROLLBACK &&
            (own.was_idle || (own.kind == CALL_BEGIN && result->status == 200)))
                idle_transactions_watch(ex, transaction);
        exchange *client = own.client_id != 0 ? exchange_find(&ex->gw->exchanges, own.client_id) : NULL;
        if (client != NULL && exchange_waits_for(client, &for_call)) {
                exchange_end_wait(client);
                client->params.database = ex->params.database;
                client->params.database_is_hint = false;
                client->tally.writes |= operation_is_write(ex) || ex->op->request.writes;
                if (result->fields.error == ERROR_NO_DATABASE)
                        client->op->outcome.reason = FAILED_NO_DATABASE;
                else if (result->fields.error == ERROR_DATABASE_DAMAGED)
                        client->op->outcome.reason = FAILED_DATABASE_DAMAGED;
                if (result->index > client->op->outcome.index)
                        client->op->outcome.index = result->index;
                const failure_answer *reuse = idempotency_refusal_of_reuse(result->fields.first_request,
                                                                           client->key.use.request);
                own.done(own.arg, reuse == NULL ? result
                                                : &(call_result) { .status = reuse->status, .ended = result->ended,
                                                                   .document = rq_bytes_text(reuse->text),
                                                                   .fields.error = reuse->error });
        } else if (own.client_id != 0 && own.kind == CALL_BEGIN && !result->ended) {
                call_discard(ex->gw, ex->params.database, transaction); /* nobody knows its id */
        }
        exchange_free(ex); /* last: the result lies in it */
}

static call_result result_of(const exchange *ex, unsigned status, rq_bytes document) {
        const operation_outcome *outcome = &ex->op->outcome;
        call_result result = { .status = status, .document = document, .fields = outcome->status,
                               .ended = transaction_has_ended(outcome->status.transaction),
                               .via_log = operation_is_write(ex), .index = outcome->index };
        if (outcome->error != ERROR_NONE)
                result.fields.error = result.fields.request_error = outcome->error;
        return result;
}

static void set_failure(call_result *result, unsigned status, error_code error, const char *text) {
        result->status = status;
        result->fields.error = error;
        result->document = rq_bytes_text(text);
}

static void fail(exchange *ex, unsigned status, error_code error, const char *text) {
        call_result result = result_of(ex, status, (rq_bytes) {0});
        set_failure(&result, status, error, text);
        finish(ex, &result);
}

static void roll_back(exchange *ex, call_result *result) {
        result->ended = true;
        result->may_live = !call_discard(ex->gw, ex->params.database, operation_transaction(ex));
}

/* Proposes what the store has prepared. Those fields are the result, and the request may have the entry's key. */
static void propose(exchange *ex, operation_done *done) {
        operation_request *request = operation_prepare(ex);
        rq_buf *result = &ex->op->outcome.result;
        const rq_buf key = request->more;
        request->more = *result; /* swapped, not copied: the fields may have 64 MiB */
        *result = key;
        result->size = 0;
        if (rq_buf_append_bytes(&request->more, rq_buf_bytes(&key)) < 0) {
                fail(ex, 503, ERROR_OVERLOADED, "out of memory, nothing was done, try again");
                return;
        }
        ex->params.database_is_hint = false; /* the fields were prepared on this database */
        request->interactive.step = STEP_NONE; /* the id stays: it holds the write lock */
        exchange_renew_id(ex);
        backend_start_write(ex, done);
}

static void on_done(exchange *ex, unsigned status, rq_bytes document) {
        const operation_outcome *outcome = &ex->op->outcome;
        const call_kind kind = kind_of(ex);
        if (kind == CALL_TEMPORARY && status == 200 && transaction_has_ended(outcome->status.transaction)) {
                propose(ex, on_done); /* its statements write to the database */
                return;
        }
        char lost[96];
        call_result result = result_of(ex, status, document);
        result.ended |= kind != CALL_REQUEST &&
                        (outcome->reason == FAILED_NO_TRANSACTION || outcome->reason == FAILED_ENDED ||
                         outcome->reason == FAILED_NO_DATABASE);
        result.unknown = kind == CALL_COMMIT && status == 504;
        const bool is_broken_off = outcome->reason == FAILED_DATABASE_DAMAGED || outcome->reason == FAILED_ENDED;
        if (call_is_step(kind) && (status == 200 ? outcome->is_cut && !result.via_log : is_broken_off))
                roll_back(ex, &result); /* the store may still have it */
        if (status == 200 && outcome->is_cut && result.via_log) {
                (void) snprintf(lost, sizeof lost,
                                "committed at index %llu, but the result is lost; do not send it again",
                                (unsigned long long) result.index);
                set_failure(&result, 500, ERROR_RESULT_LOST, lost);
        } else if (status == 200 && outcome->is_cut && call_is_step(kind) && !result.may_live) {
                set_failure(&result, 413, ERROR_RESULT_TOO_LARGE,
                            "the answer is larger than 64 MiB, and the transaction was rolled back: use LIMIT");
        } else if (status == 200 && outcome->is_cut) {
                set_failure(&result, 413, ERROR_RESULT_TOO_LARGE, "the answer is larger than 64 MiB: use LIMIT");
        }
        finish(ex, &result);
}

/* Only the gateway knows these causes of a conflict. They go into the store's message, so that a resent pipeline
 * repeats them. Clients of the HTTP API compare its bodies, so they get the advice only as a header. */
static void explain_conflict(exchange *ex, call_result *result) {
        rq_buf *document = &ex->op->outcome.result;
        const rq_bytes message = result_outline_of(rq_buf_bytes(document)).request.message;
        if (!rq_bytes_equal(message, rq_bytes_text(CLASH_TEXT)))
                return;
        const bool was_overtaken = writers_was_overtaken(ex);
        result->advice = was_overtaken ? NULL : writers_advice(ex);
        const char *cause = was_overtaken ? OVERTAKEN_CAUSE : ex->op->request.typed ? result->advice : NULL;
        const size_t end = (size_t) (message.data - document->data) + message.size;
        const size_t size = cause != NULL ? 2 + strlen(cause) : 0;
        if (size == 0 || rq_buf_reserve(document, size) < 0)
                return;
        memmove(document->data + end + size, document->data + end, document->size - end);
        memcpy(mempcpy(document->data + end, ". ", 2), cause, size - 2);
        document->size += size;
        result->document = rq_buf_bytes(document);
}

/* The transaction's entry has an outcome. Whatever that is, the transaction is over. */
static void on_committed(exchange *ex, unsigned status, rq_bytes document) {
        const operation_outcome *outcome = &ex->op->outcome;
        call_result result = result_of(ex, status, document);
        result.ended = true;
        if (status == 200 && result.fields.error == ERROR_TRANSACTION_CONFLICT)
                explain_conflict(ex, &result);
        result.unknown = status == 200 ? outcome->is_cut
                                       : outcome->effect == FAILED_UNKNOWN || outcome->effect == FAILED_COMMITTED;
        if (result.fields.error == ERROR_NOT_COMMITTED)
                set_failure(&result, 404, ERROR_NOT_COMMITTED,
                            "no such transaction: it has ended, and nothing of it was kept");
        else if (status != 200 && kind_of(ex) == CALL_RESOLVE) /* whatever became of the question */
                result.fields.error = ERROR_OUTCOME_UNKNOWN;
        finish(ex, &result);
}

typedef struct transaction_key { uint8_t bytes[3 + RQ_UUID_BYTES]; } transaction_key;

static transaction_key key_of(const rq_uuid *transaction) {
        transaction_key key = { "\0tx" }; /* no client's key has a NUL */
        memcpy(key.bytes + 3, transaction->bytes, RQ_UUID_BYTES);
        return key;
}

/* The entry's key is that of the call, or the transaction's id. An entry that has nothing but the key asks for the
 * outcome of an earlier commit, and prevents a later one. */
static void propose_transaction(exchange *ex) {
        const transaction_key id = key_of(operation_transaction(ex));
        const message_key field = { .key = rq_bytes_of(id.bytes, sizeof id.bytes) };
        operation_leave_session(ex); /* the prepared fields have the state */
        if (ex->op->request.more.size == 0 && message_put_key(&operation_prepare(ex)->more, &field) < 0)
                fail(ex, 503, ERROR_OVERLOADED, "out of memory, nothing was done, try again");
        else
                propose(ex, on_committed);
}

/* The transaction has written nothing, so no entry returns a result. It may have changed a setting. */
static void on_committed_without_entry(exchange *ex) {
        const char *state = ex->op->outcome.status.session;
        char document[32 + SESSION_NOTES_BYTES] = "{\"results\":[{}]";
        if (state[0] != '\0')
                (void) snprintf(document, sizeof document, "{\"results\":[{}],\"session\":\"%s\"", state);
        on_done(ex, 200, rq_bytes_text(document));
}

/* The store has responded to COMMIT. */
static void on_prepared(exchange *ex, unsigned status, rq_bytes document) {
        const operation_outcome *outcome = &ex->op->outcome;
        if (status != 200 && outcome->reason == FAILED_NO_TRANSACTION && ex->may_write &&
            ex->op->request.more.size == 0) {
                ((caller *) exchange_own(ex))->kind = CALL_RESOLVE; /* the client may be repeating its commit */
                ex->op->outcome.result.size = 0;
                propose_transaction(ex);
        } else if (status != 200 || !transaction_has_ended(outcome->status.transaction) || outcome->is_cut) {
                on_done(ex, status, document);
        } else if (outcome->status.transaction != TX_PREPARED) {
                on_committed_without_entry(ex);
        } else if (!ex->may_write && ex->identity != NULL) {
                const failure_answer denial = permit_deny(
                        ex->identity, "a privilege to write (insert, update or delete): nothing was committed");
                audit_denial(ex, rq_bytes_text(denial.text));
                fail(ex, denial.status, denial.error, denial.text);
        } else if (!ex->may_write) {
                fail(ex, 500, ERROR_FORBIDDEN, "its user may only read: nothing of it was kept");
        } else {
                propose_transaction(ex);
        }
}

/* --- the response budget -------------------------------------------------------------- */

/* A write is applied before its result arrives, so that must never be refused. */
static bool can_wait(exchange *ex) {
        const call_kind kind = kind_of(ex);
        return !operation_is_write(ex) && !ex->op->request.has_own_sql &&
               (kind == CALL_REQUEST || kind == CALL_BEGIN || kind == CALL_RUN);
}

static void refuse_for_budget(exchange *ex) {
        char why[QUOTA_REFUSAL_BYTES], text[FAILURE_TEXT_BYTES];
        (void) snprintf(text, sizeof text, "%s. The statement had no effect: try again, or use LIMIT",
                        response_budget_refusal(ex, why));
        fail(ex, 503, ERROR_OVERLOADED, text);
}

static void resume_result(exchange *ex, bool is_granted, uint64_t credit) {
        if (is_granted) {
                backend_send_credit(ex, credit);
                return;
        }
        backend_cancel(ex->gw, ex->id);
        if (!call_is_step(kind_of(ex))) {
                refuse_for_budget(ex);
                return;
        }
        char why[QUOTA_REFUSAL_BYTES];
        call_result result = {0};
        roll_back(ex, &result);
        set_failure(&result, 503, ERROR_OVERLOADED, response_budget_refusal(ex, why));
        finish(ex, &result);
}

static bool withholds_credit(exchange *ex, size_t bytes) {
        const exchange *client = exchange_find(&ex->gw->exchanges, ((const caller *) exchange_own(ex))->client_id);
        if (client == NULL || response_charge(ex, client->op->share, ex->op->outcome.result.size) || !can_wait(ex))
                return false;
        response_wait(client->op->share, ex, bytes, resume_result);
        return true;
}

/* --- starting ------------------------------------------------------------------------- */

static rq_err prepare(exchange *ex, const exchange *client, const call *c) {
        operation_request *request = operation_prepare(ex);
        static const message_step steps[] = {
                [CALL_REQUEST] = STEP_NONE,  [CALL_TEMPORARY] = STEP_ONCE,    [CALL_BEGIN] = STEP_BEGIN,
                [CALL_RUN] = STEP_RUN,       [CALL_COMMIT] = STEP_COMMIT,     [CALL_ROLLBACK] = STEP_ROLLBACK,
                [CALL_RESOLVE] = STEP_NONE,
        };
        ex->params = client->params;
        ex->params.transaction = c->all_or_nothing;
        if (c->is_plain_read)
                params_use_read_default(&ex->params);
        exchange_permit_as(ex, client);
        ex->may_read_answers |= c->reads_records;
        ex->may_write &= !c->reads_only;
        request->kind = EXCHANGE_CALL;
        request->has_own_sql = c->reads_records;
        request->typed = c->typed;
        request->describe = c->describe;
        request->request_mode = true;
        request->as_query = client->op->request.as_query;
        request->may_write_later = client->op->request.may_write_later && !c->reads_only;
        request->in_read_transaction = c->reads_only && client->may_write;
        /* Without statements it is a fence, or asks whether a commit happened: often that of the lock's holder. */
        request->changes_no_rows = c->is_setting || c->kind == CALL_RESOLVE ||
                              (c->statements.size == 0 && rq_uuid_is_zero(&c->transaction));
        request->interactive = (message_interactive) { .step = steps[c->kind], .id = c->transaction,
                                                  .step_budget = ex->gw->config->write_step_budget };
        /* After its first step a transaction has its snapshot, and needs no log position. */
        operation_route(ex, c->kind == CALL_REQUEST && !c->may_be_read && ex->may_write,
                        c->kind > CALL_BEGIN || c->describe);
        if (c->reads_records)
                operation_read_committed(ex, READ_LINEARIZABLE);
        request->begin_mode = c->mode;
        request->writes = c->kind == CALL_BEGIN ? c->writes : !c->may_be_read && ex->may_write;
        if (c->in_session)
                (void) operation_enter_session(ex, c->session);
        rq_err r = RQ_OK;
        if (c->statements.size > COPIED_BYTES_MAX && c->buffer != NULL) {
                rq_buf_done(&request->statements);
                request->statements = RQ_TAKE(*c->buffer, (rq_buf) {0});
        } else {
                r = rq_buf_append_bytes(&request->statements, c->statements);
        }
        if (r < 0 || c->key.size == 0)
                return r;
        const transaction_key id = key_of(&c->transaction);
        message_key field = idempotency_key_fields(client, c->key);
        field.before = c->before;
        field.transaction = rq_bytes_of(id.bytes, c->kind == CALL_COMMIT ? sizeof id.bytes : 0);
        field.attempt = client->key.has_deadline ? client->key.attempt : 0;
        field.fences = c->fences;
        return message_put_key(&request->more, &field);
}

/* The rollback is sent first, so that a step that has been waiting finds its transaction ended. */
static void send_rollback(exchange *ex) {
        gateway *gw = ex->gw;
        const uint64_t database = ex->params.database;
        const rq_uuid transaction = *operation_transaction(ex);
        backend_start_call(ex, on_done);
        writers_end(gw, database, &transaction, WRITER_ROLLED_BACK);
}

static void send_call(exchange *ex) {
        const call_kind kind = kind_of(ex);
        operation_prepare(ex)->done = on_done; /* call_of() finds it by this: its client may leave while it waits */
        if (kind == CALL_COMMIT)
                writers_note_commit(ex);
        if (kind == CALL_BEGIN)
                writers_begin(ex);
        else if (kind == CALL_RUN)
                writers_run(ex);
        else if (kind == CALL_ROLLBACK)
                send_rollback(ex);
        else if (kind == CALL_RESOLVE)
                propose_transaction(ex);
        else
                backend_start_call(ex, kind == CALL_COMMIT ? on_prepared : on_done);
}

static void resume_start(exchange *ex, bool is_granted, uint64_t credit) {
        (void) credit;
        exchange_end_wait(ex);
        (is_granted ? send_call : refuse_for_budget)(ex);
}

/* Many small results can make a large response, too. */
static void send_within_budget(exchange *ex, response_share *share, rq_bytes statements) {
        static const exchange_wait for_budget = { .on_deadline = refuse_for_budget };
        operation_prepare(ex)->withholds_credit = withholds_credit;
        if (!response_charge(ex, share, 0) && can_wait(ex)) {
                operation_prepare(ex)->done = on_done; /* for call_of() */
                exchange_hold(ex, &for_budget, exchange_time_left_us(ex));
                response_wait(share, ex, 0, resume_start);
        } else if (response_budget_is_overdrawn(ex) && !can_wait(ex) && !ex->op->request.has_own_sql &&
                   (sql_mentions(statements, "RETURNING") || sql_mentions(statements, "SELECT"))) {
                refuse_for_budget(ex);
        } else {
                send_call(ex);
        }
}

void session_call_start(exchange *client, const call *c, call_done *done, void *arg) {
        const bool is_doomed = (c->kind == CALL_RUN || c->kind == CALL_COMMIT) &&
                               idle_transactions_is_owed(client->gw, &c->transaction);
        exchange *ex = is_doomed ? NULL : exchange_open_internal(client->gw, exchange_timeout_us(client));
        if (ex == NULL || prepare(ex, client, c) < 0) {
                if (ex != NULL)
                        exchange_free(ex);
                done(arg, &(call_result) { .status = 503, .document = rq_bytes_text(FAILURE_BUSY_TEXT),
                                           .fields = { .error = ERROR_OVERLOADED }, .retry_after_s = 1 });
                return;
        }
        *(caller *) exchange_own(ex) = (caller) {
                .client_id = client->id, .done = done, .arg = arg, .kind = c->kind,
                .was_idle = c->kind > CALL_BEGIN && idle_transactions_unwatch(ex->gw, ex->params.database,
                                                                             &c->transaction),
        };
        client->op->call = ex;
        exchange_hold(client, &for_call, TIMEOUT_DEFAULT_S * UINT64_C(1000000));
        if (client->op->share != NULL)
                send_within_budget(ex, client->op->share, c->statements);
        else
                send_call(ex);
}

/* --- ending --------------------------------------------------------------------------- */

exchange *call_of(const exchange *client) {
        exchange *ex = client->op->call;
        const bool is_its_call = ex != NULL && ex->op->request.kind == EXCHANGE_CALL &&
                                 ex->op->request.done == on_done &&
                                 ((const caller *) exchange_own(ex))->client_id == client->id;
        return is_its_call ? ex : NULL;
}

bool session_call_cancel(const exchange *client, bool steps) {
        exchange *ex = call_of(client);
        if (ex == NULL)
                return false;
        const call_kind kind = kind_of(ex);
        const rq_uuid transaction = *operation_transaction(ex);
        const uint64_t database = ex->params.database;
        if (call_is_step(kind) ? !steps || kind > CALL_RUN : operation_is_write(ex))
                return false;
        backend_on_gone(ex);
        if (call_is_step(kind))
                call_discard(client->gw, database, &transaction);
        return true;
}

bool call_end(const exchange *client, const failure_answer *why) {
        gateway *gw = client->gw;
        exchange *ex = call_of(client);
        if (ex == NULL)
                return false;
        const call_kind kind = kind_of(ex);
        const rq_uuid transaction = *operation_transaction(ex);
        const uint64_t database = ex->params.database;
        if (kind == CALL_ROLLBACK || !backend_end(ex, why))
                return false;
        if (call_is_step(kind) && why->error == ERROR_NO_DATABASE) /* else on_done() has rolled back */
                call_discard(gw, database, &transaction);
        return true;
}

static bool discard(gateway *gw, uint64_t database, const rq_uuid *transaction) {
        exchange *ex = exchange_open_internal(gw, LINK_WAIT_MS * 1000);
        (void) idle_transactions_unwatch(gw, database, transaction);
        if (ex == NULL) { /* the store's idle timeout ends it */
                writers_end(gw, database, transaction, WRITER_ROLLED_BACK);
                return false;
        }
        ex->params.database = database;
        operation_request *request = operation_prepare(ex);
        request->kind = EXCHANGE_OWN;
        request->way = WAY_QUERY;
        request->interactive = (message_interactive) { .step = STEP_ROLLBACK, .id = *transaction };
        *(caller *) exchange_own(ex) = (caller) { .kind = CALL_ROLLBACK };
        const uint64_t id = ex->id;
        send_rollback(ex);
        const exchange *sent = exchange_find(&gw->exchanges, id); /* it is gone if it was refused */
        ipc_link *store = ipc_connector_link(gw->store);
        if (sent == NULL || sent->state != EX_SENT || store == NULL)
                return false;
        ipc_link_write_out(store, 0);
        return ipc_link_queued_bytes(store) == 0;
}

bool call_discard(gateway *gw, uint64_t database, const rq_uuid *transaction) {
        const rq_uuid id = *transaction;
        const bool is_sent = discard(gw, database, &id);
        if (!is_sent)
                idle_transactions_owe(gw, database, &id);
        return is_sent;
}
