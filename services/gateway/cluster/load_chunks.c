/* Sends the chunks of a load, one at a time, and decides what follows the outcome of each. */
#include "cluster/load_private.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "base/cleanup.h"
#include "cluster/backend.h"
#include "feature_levels.h"
#include "load_chunk.h"
#include "messages/statement.h"
#include "request/permit.h"
#include "request/reasons.h"
#include "sql_rules.h"

enum { CHUNK_PATIENCE_US = 60 * 1000 * 1000 };
enum { POLL_FIRST_MS = 20, POLL_MAX_MS = 1000 };
/* Time for the file to be verified, or run, and made the database, on this node. */
#define LAST_PATIENCE_US (UINT64_C(3600) * 1000 * 1000)

#define BUSY_TEXT "too many requests are under way"

/* --- the message ------------------------------------------------------------------------------------------------- */

static rq_err send_message(exchange *ex, ipc_link *link, uint64_t timeout_us) {
        const load *l = load_of(ex);
        const bool is_last = l->phase == LOAD_COMMITTING || l->phase == LOAD_ASKING_KEY;
        message_chunk message = {
                .request_id = ex->id,
                .database = l->database,
                .timeout_us = timeout_us,
                .step_budget = l->gw->config->write_step_budget,
                .abort = l->phase == LOAD_ABORTING,
                .chunk = { .group = l->group,
                           .number = l->number,
                           .text = l->kind == LOAD_TEXT || l->too_full[0] != '\0',
                           .incarnation = l->gw->incarnation,
                           .request_id = ex->id },
        };
        if (!message.abort) {
                message.data = rq_buf_bytes(&l->sent);
                message.chunk.last = is_last;
                message.chunk.ignores_read_only = l->mode == LOAD_FORCED;
                message.chunk.as_is = (l->has_force || l->is_fed) &&
                                      sql_rules_at(l->gw->node.feature_level).loads_check_foreign_keys;
                message.chunk.principal = permit_rights(ex);
                if (l->number == 0 || is_last)
                        message.chunk.key = rq_buf_bytes(&l->key);
                if (l->gw->node.feature_level >= SQL_RULES_0_4) /* older members cannot decode such a chunk */
                        message.chunk.use = (key_use) { .user = l->user, .request = fingerprint_value(&l->request) };
                message.chunk.hash = is_last ? l->crc : 0;
                message.chunk.bytes = is_last ? l->bytes : l->number == 0 ? l->expected_bytes : 0;
        }
        return message_send_chunk(link, &message);
}

/* Returns the load, which has no chunk in progress from then on. */
static load *detach(exchange *ex) {
        load *l = load_of(ex);
        rq_assert(l->chunk == ex);
        load_attach(ex, NULL);
        l->chunk = NULL;
        return l;
}

/* If the gateway ends before the outcome, nobody else has the load. */
static void on_chunk_free(exchange *ex) {
        if (load_of(ex) != NULL)
                load_free(detach(ex));
}

/* Enters the phase, and sends its chunk. Errors: RQ_ENOMEM; `done` is not called then. */
static rq_err send_chunk(load *l, load_phase phase, operation_done *done) {
        const bool has_data = phase == LOAD_SENDING || phase == LOAD_COMMITTING,
                   needs_trial = has_data && load_limit_needs_trial(&l->limit);
        load_move(l, phase);
        exchange *ex = exchange_open_internal(l->gw, phase == LOAD_COMMITTING ? LAST_PATIENCE_US : CHUNK_PATIENCE_US);
        if (ex == NULL)
                return RQ_ENOMEM;
        operation_request *request = operation_prepare(ex);
        if (needs_trial && statement_put(&request->statements, rq_buf_bytes(&l->sent)) < 0) {
                exchange_free(ex);
                return RQ_ENOMEM;
        }
        request->kind = EXCHANGE_OWN;
        request->send = send_message;
        request->is_audited = needs_trial; /* by the input */
        ex->params.database = l->database;
        if (l->client != NULL) {
                exchange_permit_as(ex, l->client);
                request->interactive.id = *operation_transaction(l->client); /* for its write lock */
        }
        ex->on_free = on_chunk_free;
        load_attach(ex, l);
        l->chunk = ex;
        (needs_trial ? backend_start_tried : backend_start_write)(ex, done);
        return RQ_OK;
}

/* --- aborting ---------------------------------------------------------------------------------------------------- */

/* If the abort is lost, the store discards the load after a while. */
static void on_aborted(exchange *ex, unsigned status, rq_bytes result) {
        (void) status;
        (void) result;
        exchange_free(ex); /* and with it the load */
}

void load_abort(load *l) {
        rq_assert(l->client == NULL);
        if (l->number == 0 || send_chunk(l, LOAD_ABORTING, on_aborted) < 0)
                load_free(l);
}

/* --- the size limit ---------------------------------------------------------------------------------------------- */

static void fail_full(load *l) {
        char text[LOAD_LIMIT_PROBLEM_BYTES + 64];
        (void) snprintf(text, sizeof text, "%.48s: %s", l->nothing_done, l->too_full);
        if (l->client != NULL && load_limit_needs_trial(&l->limit))
                reason_add(l->client->conn, "above the limit, a load must need no further page, and none of its "
                                            "statements may fail. /db/execute shows a statement's error");
        load_fail_with(l, 507, ERROR_DATABASE_FULL, text);
}

static void begin_skipping(load *l) {
        load_move(l, LOAD_SKIPPING);
        l->input->pump(l);
}

/* Only a first result that has arrived whole is a success: the question itself has loaded nothing. */
static void on_key_asked(exchange *ex, unsigned status, rq_bytes result) {
        load *l = detach(ex);
        const bool is_whole = status == 200 && !ex->op->outcome.is_cut && result.size > 0;
        const bool is_new = is_whole && result.data[0] == LOAD_BAD,
                   is_known = is_whole && result.data[0] == LOAD_RAN && l->client != NULL &&
                              rq_buf_append(&l->recorded, result.data + 1, result.size - 1) >= 0;
        l->first_request = ex->op->outcome.status.first_request;
        exchange_free(ex);
        if (is_known)
                begin_skipping(l);
        else if (is_new)
                fail_full(l);
        else
                load_fail_with(l, 503, ERROR_UNAVAILABLE,
                               "the size limit refuses this load, and the check for an earlier one with its key did "
                               "not finish: try again with the same key");
}

/* A retry must not be told that nothing was loaded. So if its key may be known, a load without statements asks for the
 * first result. The store refuses that one, and doesn't keep its key. */
static void refuse_for_size(load *l) {
        if (l->key.size == 0 || l->number > 0 || l->client == NULL || l->client->key.attempt == 1) {
                fail_full(l);
                return;
        }
        l->sent.size = 0;
        l->bytes = 1;
        l->crc = rq_crc32c(0, " ", 1);
        if (rq_buf_append_text(&l->sent, " ") < 0 || send_chunk(l, LOAD_ASKING_KEY, on_key_asked) < 0)
                load_fail_busy(l, BUSY_TEXT);
}

bool load_fits(load *l) {
        if (l->limit.limit_bytes == 0)
                return true;
        if (l->kind == LOAD_DATABASE)
                load_limit_take_file(&l->limit, l->bytes, rq_buf_bytes(&l->data),
                                     l->number == 0 ? l->expected_bytes : 0);
        if (!load_limit_refuses(&l->limit, l->too_full))
                return true;
        refuse_for_size(l);
        return false;
}

/* --- outcomes ---------------------------------------------------------------------------------------------------- */

/* A chunk's unknown outcome doesn't concern a client whose load has failed. Only the cause does. */
static const char *cause_of(const char *text) {
        static const char unknown[] = FAILURE_UNKNOWN_TEXT ": ";
        return strncmp(text, unknown, strlen(unknown)) == 0 ? text + strlen(unknown) : text;
}

/* Only the last chunk commits: if any other fails, the load as a whole is known to have failed. */
static void on_failed(load *l, unsigned status, error_code error, const char *text) {
        const bool may_be_logged = error == ERROR_OUTCOME_UNKNOWN || error == ERROR_RESULT_LOST;
        if (error == ERROR_DATABASE_FULL) {
                (void) snprintf(l->too_full, sizeof l->too_full, SIZE_LIMIT_EXCEEDED_TEXT);
                refuse_for_size(l);
        } else if (l->phase == LOAD_COMMITTING && (may_be_logged || l->number == 0)) {
                load_send_error(l, status, error, text);
                load_free(l);
        } else {
                l->number += may_be_logged; /* the store may then have a load to discard, even after the first chunk */
                load_break_off(l, status == 504 ? 503 : status, may_be_logged ? ERROR_LOAD_ABORTED : error,
                               cause_of(text));
        }
}

/* The store has ended the load by itself. */
static void on_rejected(load *l, uint8_t kind, error_code error, rq_bytes why) {
        char text[FAILURE_TEXT_BYTES];
        (void) snprintf(text, sizeof text, "%s: %.*s", l->nothing_done, (int) why.size, (const char *) why.data);
        if (kind == LOAD_REFUSED)
                load_send_error(l, 503, error == ERROR_WRITE_SKIPPED ? error : ERROR_LOAD_ABORTED, text);
        else if (error == ERROR_READ_ONLY)
                load_send_error(l, 409, error, text);
        else
                load_send_error(l, 400, error != ERROR_NONE ? error : ERROR_INVALID_REQUEST, text);
        load_free(l);
}

/* Before the last chunk, a result is that of an earlier load with the same key. */
static void on_ran(load *l, rq_bytes results) {
        if (l->phase == LOAD_COMMITTING || l->client == NULL)
                load_succeed(l, results);
        else if (rq_buf_append_bytes(&l->recorded, results) < 0)
                load_fail_busy(l, "out of memory, nothing was loaded");
        else
                begin_skipping(l);
}

/* The result is larger than the gateway collects, or memory was short. */
static void on_result_cut(load *l, uint64_t index) {
        char text[128];
        (void) snprintf(text, sizeof text,
                        "committed at index %llu, but the result is too large to return; do not send it again",
                        (unsigned long long) index);
        load_send_error(l, 500, ERROR_RESULT_LOST, text);
        load_free(l);
}

/* The store expects another chunk. is_checking: it is still checking the file, and is asked again later. */
static void on_accepted(load *l, bool is_checking) {
        if (l->client == NULL) {
                load_abort(l);
                return;
        }
        load_move(l, LOAD_GATHERING);
        if (!is_checking) {
                l->input->pump(l);
                return;
        }
        l->poll_ms = l->poll_ms == 0 ? POLL_FIRST_MS : l->poll_ms < POLL_MAX_MS / 2 ? l->poll_ms * 2 : POLL_MAX_MS;
        rq_timer_set(&l->timer, (uint64_t) l->poll_ms * 1000);
}

/* A result is empty, or begins with a load_answer (proto/load_chunk.h). */
static void on_result(load *l, const operation_outcome *outcome) {
        const rq_buf *result = &outcome->result;
        const uint8_t kind = result->size > 0 ? result->data[0] : LOAD_WENT_ON;
        const rq_bytes rest = result->size > 0 ? rq_bytes_of(result->data + 1, result->size - 1) : (rq_bytes) {0};
        const bool is_poll = l->phase == LOAD_SENDING && l->sent.size == 0;
        l->number++;
        if (l->client != NULL)
                l->client->op->outcome.index = outcome->index;
        if (is_poll && kind == LOAD_IS_CHECKED) {
                on_accepted(l, true);
                return;
        }
        l->is_verified |= is_poll;
        if (outcome->is_cut && (result->size == 0 || kind == LOAD_RAN))
                on_result_cut(l, outcome->index);
        else if (kind == LOAD_RAN)
                on_ran(l, rest);
        else if (result->size > 0)
                on_rejected(l, kind, outcome->status.request_error, rest);
        else if (l->phase == LOAD_COMMITTING)
                load_succeed(l, (rq_bytes) {0});
        else
                on_accepted(l, false);
}

/* The exchange is freed first, so that its place in a queue or among the trials is free for the next chunk. */
static void on_chunk_done(exchange *ex, unsigned status, rq_bytes result) {
        load *l = detach(ex);
        operation_outcome outcome = ex->op->outcome;
        char text[FAILURE_TEXT_BYTES];
        (void) snprintf(text, sizeof text, "%.*s", (int) result.size, (const char *) result.data);
        ex->op->outcome.result = (rq_buf) {0};
        exchange_free(ex);
        l->first_request = outcome.status.first_request;
        if (status == 200)
                on_result(l, &outcome);
        else
                on_failed(l, status, outcome.error, text);
        rq_buf_done(&outcome.result);
}

/* --- the next chunk ---------------------------------------------------------------------------------------------- */

bool load_is_due(load *l, bool flushes) {
        if (l->phase != LOAD_GATHERING || !(l->is_gathered || l->data.size >= LOAD_CHUNK_DATA_BYTES || flushes))
                return false;
        if (!l->is_gathered || l->bytes + l->data.size > 0)
                return true;
        load_fail_invalid(l, "nothing was loaded: the file is empty");
        return false;
}

/* The store checks a file of more than one chunk before the last chunk, which is empty: others can write meanwhile. */
static bool next_is_last(const load *l) {
        const bool needs_check = l->number > 0 && l->kind == LOAD_DATABASE;
        return l->is_gathered && (!needs_check || (l->is_verified && l->data.size == 0));
}

void load_send_next(load *l) {
        const load_phase phase = next_is_last(l) ? LOAD_COMMITTING : LOAD_SENDING;
        const rq_buf spare = l->sent;
        l->sent = l->data;
        l->data = spare;
        l->data.size = 0;
        l->bytes += l->sent.size;
        l->crc = rq_crc32c(l->crc, l->sent.data, l->sent.size);
        if (send_chunk(l, phase, on_chunk_done) < 0)
                on_failed(l, 503, ERROR_OVERLOADED, BUSY_TEXT);
}
