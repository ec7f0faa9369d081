/* Decides what a reply of consensus or the store leads to. Some refusals have a cause that the gateway can remove, and
 * the operation is then sent again. */
#include "cluster/backend_private.h"

#include <stdio.h>

#include "cluster/backend_results.h"
#include "cluster/database_names.h"
#include "cluster/idempotency.h"
#include "cluster/size_trials.h"
#include "cluster/write_locks.h"
#include "cluster/writers.h"
#include "log/log_fields.h"
#include "log/log_record.h"
#include "request/audit.h"
#include "request/tally.h"

enum { STALE_RIGHTS_MAX = 16 }; /* refusals of one request, after which it is not sent again */

/* --- refusals that a result can carry, too ----------------------------------------------------------------------- */

void backend_on_no_database(exchange *ex, retry_cause cause) {
        database_forget(ex->gw, ex->params.database);
        if (!ex->params.database_is_hint || !progress_may_retry(ex)) {
                backend_fail_with(ex, FAILED_REFUSED, FAILED_NO_DATABASE, "");
                return;
        }
        progress_retry(ex, cause);
        writers_end(ex->gw, ex->params.database, operation_transaction(ex), WRITER_ENDED);
        write_locks_look_soon(ex->gw);
        backend_confirm_name(ex);
}

/* The request is checked against the newer catalog, and then denied or sent again. */
static void on_stale_rights(exchange *ex) {
        if (ex->identity == NULL || !progress_may_retry(ex) ||
            progress_of(ex)->retries[RETRY_STALE_RIGHTS] >= STALE_RIGHTS_MAX) {
                backend_fail_with(ex, FAILED_REFUSED, FAILED_STALE_RIGHTS, "");
                return;
        }
        progress_retry(ex, RETRY_STALE_RIGHTS);
        write_locks_look_soon(ex->gw);
        backend_refresh_rights(ex);
}

/* --- results ----------------------------------------------------------------------------------------------------- */

/* The store logs such a write too, but an entry doesn't name a user of the -auth file. */
static void log_if_too_large(exchange *ex, const result_header *result) {
        const error_code error = result->status.error;
        if (!result->last || ex->identity != NULL || ex->user.size == 0 ||
            (error != ERROR_WRITE_TOO_LARGE && error != ERROR_WRITE_SKIPPED && error != ERROR_DISK_FULL))
                return;
        const char *name = ex->database_name.text[0] != '\0' ? ex->database_name.text : DEFAULT_DATABASE_NAME;
        char text[512];
        rq_log_fields fields;
        rq_log_fields_begin(&fields, error == ERROR_WRITE_TOO_LARGE ? RQ_MSG_WRITE_TOO_LARGE : RQ_MSG_ENTRY_OBSTACLE);
        rq_log_fields_number(&fields, RQ_FIELD_INDEX, result->index);
        rq_log_fields_text(&fields, RQ_FIELD_DATABASE, rq_bytes_text(name));
        rq_log_fields_text(&fields, RQ_FIELD_USER, rq_buf_bytes(&ex->user));
        (void) snprintf(text, sizeof text, "A write has failed with %s (database \"%s\", user \"%.*s\")",
                        error_code_name(error), name, (int) ex->user.size, (const char *) ex->user.data);
        gateway_log_fields(ex->gw, fields.list, text);
}

static void take_result(exchange *ex, const result_header *result, rq_bytes chunk) {
        const operation_request *request = &ex->op->request;
        const error_code error = result->status.error, request_error = result->status.request_error;
        const bool was_purged = error == ERROR_NO_DATABASE && request_error == ERROR_GONE;
        writers_end_write(ex);
        size_trials_leave(ex);
        if (!request->of_catalog && (was_purged || request_error == ERROR_NO_DATABASE)) {
                ex->params.database_is_hint &= !was_purged; /* its database took it first: never repeat it */
                backend_on_no_database(ex, RETRY_REFUSED);
                return;
        }
        if (request_error == ERROR_STALE_RIGHTS && request->send == NULL) { /* a load is aborted instead */
                on_stale_rights(ex);
                return;
        }
        if (error != ERROR_NONE) {
                tally_failure(ex, error);
                log_if_too_large(ex, result);
                if (ex->identity != NULL)
                        audit_denied_statements(ex, chunk);
        }
        if (idempotency_is_refusal(request_error))
                backend_refuse(ex, FAILED_TIMEOUT, idempotency_refusal(request_error));
        else if (backend_deliver(ex, result, chunk) < 0)
                backend_fail_with(ex, FAILED_REFUSED, FAILED_OVERLOADED, "");
}

rq_err backend_on_result(exchange *ex, const result_header *result, rq_bytes payload, ipc_window *window) {
        rq_err r = RQ_OK;
        if (result->window)
                progress_set_window(ex, window);
        if (result->window_bytes > 0)
                r = ipc_window_look(&progress_of(ex)->window, result->window_at, result->window_bytes, &payload);
        if (r >= 0)
                take_result(ex, result, payload);
        return r;
}

/* --- failures ---------------------------------------------------------------------------------------------------- */

/* Consensus has refused the statements for their first words, because the database is above its size limit. */
static bool needs_trial(const exchange *ex) {
        return operation_is_write(ex) && !operation_is_own(ex) && !ex->op->passed_trial;
}

static void try_first(exchange *ex) {
        write_locks_look_soon(ex->gw); /* it is no longer in progress */
        backend_enter_trial(ex);
}

/* The next process of that service takes it, as if it had come a moment later. */
static bool can_wait_for_restart(const exchange *ex) { return !operation_is_own(ex) && !ex->gw->stopping; }

/* Its first words had made it a read. The store has seen that it has a write, and has run none of it. */
static bool may_move_to_log(const exchange *ex) {
        const operation_request *request = &ex->op->request;
        return !operation_is_own(ex) && !operation_is_write(ex) && request->request_mode &&
               request->interactive.step == STEP_NONE;
}

static void move_to_log(exchange *ex) {
        ex->gw->metrics.gateway.reads_moved_to_log++;
        progress_redraft(ex);
        operation_prepare(ex)->way = WAY_PROPOSE;
        backend_start(ex);
}

static bool offers_lock(const exchange *ex) { return ex->op->request.interactive.lock == STEP_OFFERS_LOCK; }

static void run_locked(exchange *ex) {
        progress_redraft(ex);
        writers_run_locked(ex);
}

static const struct remedy {
        failure_reason reason;
        bool (*applies)(const exchange *ex);
        void (*resume)(exchange *ex); /* gets the operation in OP_PENDING */
} remedies[] = {
        { FAILED_DATABASE_FULL, needs_trial,          try_first },
        { FAILED_STOPPING,      can_wait_for_restart, backend_wait_for_link },
        { FAILED_NEEDS_LOG,     may_move_to_log,      move_to_log },
        { FAILED_NEEDS_LOCK,    offers_lock,          run_locked },
};

/* NULL: the refusal is final. */
static const struct remedy *remedy_for(const exchange *ex, failure_reason reason) {
        for (size_t i = 0; i < sizeof remedies / sizeof remedies[0]; i++)
                if (remedies[i].reason == reason && progress_may_retry(ex) && remedies[i].applies(ex))
                        return &remedies[i];
        return NULL;
}

void backend_on_failed(exchange *ex, const failure *f) {
        const bool is_refused = f->outcome == FAILED_REFUSED;
        const struct remedy *remedy = is_refused ? remedy_for(ex, f->reason) : NULL;
        if (remedy != NULL) {
                progress_retry(ex, RETRY_REFUSED);
                remedy->resume(ex);
        } else if (is_refused && f->reason == FAILED_NO_DATABASE) {
                backend_on_no_database(ex, RETRY_REFUSED);
        } else if (is_refused && f->reason == FAILED_STALE_RIGHTS) {
                on_stale_rights(ex);
        } else {
                backend_fail(ex, f);
        }
}
