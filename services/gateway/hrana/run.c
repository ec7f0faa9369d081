#include "hrana/run.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/sql_scan.h"
#include "cluster/idempotency.h"
#include "feature_levels.h"
#include "hrana/look_ahead.h"
#include "hrana/lost_transaction.h"
#include "hrana/results.h"
#include "messages/statement.h"
#include "request/tally.h"

enum { BUSY_US_MAX = 5000, SCANNED_BYTES_MAX = 128 * 1024 * 1024 };

typedef enum outcome { SKIPPED, DONE, FAILED } outcome;

static void check(hrana_run *run, rq_err r) { run->work.no_memory |= r < 0; }

static const hrana_statement *statement_at(const hrana_run *run, uint32_t i) {
        return run->request->steps != NULL ? &run->request->steps[i].statement : &run->request->statement;
}

/* --- what steps came to --------------------------------------------------------- */

static bool is_batch(const hrana_run *run) {
        return run->request->kind == HRANA_BATCH || run->request->kind == HRANA_OPEN_CURSOR;
}
static bool has_lists(const hrana_run *run) { return is_batch(run) && !run->as_entries; }

/* Begins the next element of both lists of a batch's result. In one of them it is null. */
static void begin_element(hrana_run *run, bool in_errors) {
        const char *separator = run->step == 0 ? "" : ",";
        check(run, rq_buf_append_text(&run->answer, separator));
        check(run, rq_buf_append_text(&run->errors, separator));
        check(run, rq_buf_append_text(in_errors ? &run->answer : &run->errors, "null"));
}

static void step_came_to(hrana_run *run, outcome o) {
        if (is_batch(run))
                run->outcomes[run->step] = (uint8_t) o;
        if (o == FAILED)
                tally_failure(run->work.client, ERROR_UNCLASSIFIED);
        run->failed |= o == FAILED && !is_batch(run);
        run->step++;
}

static void skip_step(hrana_run *run) {
        if (has_lists(run)) {
                begin_element(run, false);
                check(run, rq_buf_append_text(&run->answer, "null"));
        }
        step_came_to(run, SKIPPED);
}

/* Notes that the step is done. result: NULL: it has none. */
static void step_done(hrana_run *run, const hrana_result *result) {
        const bool drops_rows = statement_at(run, run->step)->drops_rows;
        if (has_lists(run))
                begin_element(run, false);
        if (run->as_entries)
                check(run, hrana_entries_append(&run->answer, run->step, result, drops_rows));
        else if (run->request->kind != HRANA_SEQUENCE)
                check(run, result != NULL ? hrana_result_append(&run->answer, result, drops_rows)
                                          : rq_buf_append_text(&run->answer, hrana_empty_result));
        step_came_to(run, DONE);
}

/* Returns the buffer for the step's error. end_error() is to follow. */
static rq_buf *begin_error(hrana_run *run) {
        if (run->as_entries)
                check(run, rq_buf_printf(&run->answer,
                                         "{\"type\":\"step_error\",\"step\":%u,\"error\":", (unsigned) run->step));
        if (!has_lists(run))
                return &run->answer;
        begin_element(run, true);
        return &run->errors;
}

static void end_error(hrana_run *run) {
        if (run->as_entries)
                check(run, rq_buf_append_text(&run->answer, "}\n"));
        step_came_to(run, FAILED);
}

static void step_failed(hrana_run *run, rq_bytes error) {
        check(run, hrana_error_append(begin_error(run), error));
        end_error(run);
}

static void step_refused(hrana_run *run, const char *text, error_code code, error_code error) {
        run->error = error;
        check(run, hrana_error_append_text(begin_error(run), rq_bytes_text(text), error_code_name(code), error));
        end_error(run);
}

/* --- conditions ------------------------------------------------------------------ */

/* NOLINTNEXTLINE(misc-no-recursion): as deep as conditions may be */
static bool holds(const hrana_run *run, const hrana_condition *c) {
        switch (c->kind) {
        case HRANA_OK:
                return c->step < run->step && run->outcomes[c->step] == DONE;
        case HRANA_ERROR:
                return c->step < run->step && run->outcomes[c->step] == FAILED;
        case HRANA_NOT:
                return !holds(run, c->first);
        case HRANA_AND:
        case HRANA_OR:
                for (const hrana_condition *part = c->first; part != NULL; part = part->next)
                        if (holds(run, part) == (c->kind == HRANA_OR))
                                return c->kind == HRANA_OR;
                return c->kind == HRANA_AND;
        case HRANA_IS_AUTOCOMMIT:
                return !session_in_transaction(run->work.session) && !run->undone;
        }
        return false;
}

/* Can't hold unless that step is done. NOLINTNEXTLINE(misc-no-recursion) */
static bool needs(const hrana_condition *c, uint32_t step) {
        if (c == NULL || c->kind != HRANA_AND)
                return c != NULL && c->kind == HRANA_OK && c->step == step;
        for (const hrana_condition *part = c->first; part != NULL; part = part->next)
                if (needs(part, step))
                        return true;
        return false;
}

/* Python's drivers bind an integer beyond 32 bits as a float. From 2^53 on, that may be another integer. */
static bool may_be_rounded(const hrana_run *run, uint32_t i) {
        const hrana_statement *s = statement_at(run, i);
        for (uint32_t k = 0; run->rounds_integers && k < s->argument_count; k++) {
                const value *v = &s->arguments[k].value;
                if (v->kind == VALUE_REAL && fabs(v->real) >= 0x1p53 && fabs(v->real) <= 0x1p63)
                        return true;
        }
        return false;
}

/* --- a batch that is a transaction ------------------------------------------------ */

static rq_bytes sql_at(const hrana_run *run, uint32_t i) {
        rq_bytes sql;
        return hrana_stream_sql(run->stream, &statement_at(run, i)->sql, &sql) ? sql : (rq_bytes) {0};
}

/* As sql_move_of(). A long text counts as a savepoint, and so runs alone, unless its first word excludes any move. */
static sql_move move_of(rq_bytes sql) {
        rq_bytes first, name;
        if (sql.size <= SCANNING_LOOP_BYTES_MAX)
                return sql_move_of(sql, &name);
        sql_walk walk = { .rest = rq_bytes_of(sql.data, SCANNING_LOOP_BYTES_MAX) };
        sql_move move;
        const bool has_word = sql_next_statement(&walk, &first, &move, &name) && first.size >= sizeof "savepoint";
        return has_word && move == SQL_STAYS ? SQL_STAYS : SQL_SAVEPOINT;
}

/* A long text is not scanned on the loop. */
static bool may_hide_sql(rq_bytes sql) {
        if (sql.size <= SCANNING_LOOP_BYTES_MAX)
                return sql_scan_find_hidden(sql) != NULL;
        return memchr(sql.data, '\0', sql.size) != NULL || memchr(sql.data, '\r', sql.size) != NULL ||
               memmem(sql.data, sql.size, "/*", 2) != NULL;
}

/* A text that may be refused runs alone, too. */
static sql_move move_at(const hrana_run *run, uint32_t i) {
        const rq_bytes sql = sql_at(run, i);
        return sql.size > 0 && !may_hide_sql(sql) ? move_of(sql) : SQL_SAVEPOINT;
}

/* Whether the condition would hold if the steps before i were done, and step i came to o. */
static bool would_hold(hrana_run *run, const hrana_condition *c, uint32_t i, outcome o) {
        const uint32_t step = run->step;
        run->outcomes[i] = (uint8_t) o;
        run->step = i + 1;
        run->undone = true; /* it would be in a transaction */
        const bool answer = c == NULL || holds(run, c);
        run->step = step;
        run->undone = false;
        return answer;
}

/* Finds a whole transaction in the batch: BEGIN, statements that each need the one before, COMMIT, and a ROLLBACK
 * for the case that it fails. The client looks at no answer in between. So all of it runs as one request, all or
 * nothing, and can't clash with others. Returns the place of COMMIT; 0: the steps from run->step on are no such
 * transaction. */
static uint32_t find_commit(hrana_run *run) {
        const hrana_request *request = run->request;
        uint32_t i = run->step + 1;
        run->outcomes[run->step] = DONE;
        /* A stored text may be used a million times. No request has room for that, so the rest isn't looked at. */
        for (uint64_t bytes = 0; i < request->step_count && bytes <= SCANNED_BYTES_MAX; bytes += sql_at(run, i++).size)
                if (!needs(request->steps[i].condition, i - 1) || may_be_rounded(run, i) ||
                    !would_hold(run, request->steps[i].condition, i - 1, DONE) || move_at(run, i) != SQL_STAYS)
                        break;
        if (i + 1 >= request->step_count || !needs(request->steps[i].condition, i - 1) ||
            !would_hold(run, request->steps[i].condition, i - 1, DONE) || move_at(run, i) != SQL_COMMIT ||
            move_at(run, i + 1) != SQL_ROLLBACK)
                return 0;
        const hrana_condition *undoes = request->steps[i + 1].condition;
        const bool fits = !would_hold(run, undoes, i, DONE) && would_hold(run, undoes, i, SKIPPED) &&
                          would_hold(run, undoes, i, FAILED);
        return fits ? i : 0;
}

/* --- statements ------------------------------------------------------------------- */

/* Whether the prefixes may matter, as for :a next to $a. Otherwise they are left out, as older versions expect. */
static bool needs_prefixes(const hrana_statement *s) {
        int first = -1;
        for (uint32_t k = 0; k < s->argument_count; k++) {
                const rq_bytes name = s->arguments[k].name, bare = parameter_name_bare(name);
                if (name.size == 0)
                        continue;
                const int prefix = bare.size < name.size ? name.data[0] : 0;
                if (!parameter_name_begins_with_letter(bare) || (first >= 0 && prefix != first))
                        return true;
                first = prefix;
        }
        return false;
}

static rq_err put_statement(hrana_run *run, uint32_t i) {
        const hrana_statement *s = statement_at(run, i);
        const uint32_t level = run->work.client->gw->node.feature_level;
        if (level == 0 && needs_prefixes(s)) /* the wrong form would bind other values */
                return RQ_EAGAIN;
        const bool keeps_prefixes = level >= SQL_RULES_0_7 && needs_prefixes(s);
        rq_buf *statements = &run->work.statements;
        rq_bytes sql;
        size_t start;
        (void) hrana_stream_sql(run->stream, &s->sql, &sql);
        rq_err r = statement_begin(statements, &start);
        if (r >= 0)
                r = statement_put_sql(statements, sql);
        for (uint32_t k = 0; k < s->argument_count && r >= 0; k++) {
                const hrana_argument *a = &s->arguments[k];
                r = statement_put_parameter(statements, keeps_prefixes ? a->name : parameter_name_bare(a->name),
                                            &a->value);
        }
        return r < 0 ? r : statement_finish(statements, start);
}

static rq_err put(session_work *work) {
        hrana_run *run = (hrana_run *) work;
        rq_err r = RQ_OK;
        if (run->until == 0)
                return put_statement(run, run->step);
        for (uint32_t i = run->step + 1; i < run->until && r >= 0; i++)
                r = put_statement(run, i);
        return r;
}

static void skip_settings(const hrana_run *run, rq_bytes document, size_t *at) {
        hrana_result result;
        for (uint32_t i = 0; i < run->work.settings; i++)
                (void) hrana_results_next(document, at, &result);
}

static void take_transaction(hrana_run *run, rq_bytes document) {
        hrana_result result;
        size_t at = 0;
        bool failed = false;
        step_done(run, NULL); /* BEGIN */
        skip_settings(run, document, &at);
        while (!failed && run->step < run->until && hrana_results_next(document, &at, &result)) {
                failed = result.failed;
                if (failed)
                        step_failed(run, result.error);
                else
                        step_done(run, &result);
        }
        if (!failed && run->step == run->until) {
                (void) hrana_results_next(document, &at, &result);
                failed = result.error.size > 0;
                if (failed)
                        step_failed(run, result.error);
                else
                        step_done(run, NULL);
        } else if (!failed) {
                failed = true;
                if (result.error.size > 0)
                        step_failed(run, result.error);
                else
                        step_refused(run, "the statement has no answer", ERROR_SQLITE_ERROR, ERROR_INTERNAL);
        }
        run->undone = failed;
}

/* Takes the first result of the statement, or the first error, which may stand behind that. */
static void take_result(hrana_run *run, rq_bytes document) {
        hrana_result result, next;
        size_t at = 0;
        skip_settings(run, document, &at);
        const bool any = hrana_results_next(document, &at, &result);
        rq_bytes error = result.error;
        for (bool more = any; more && error.size == 0;) {
                more = hrana_results_next(document, &at, &next);
                error = next.error;
        }
        if (error.size > 0)
                step_failed(run, error);
        else
                step_done(run, any ? &result : NULL);
}

static void on_result(session_work *work, const session_result *result) {
        hrana_run *run = (hrana_run *) work;
        if (result->status != 0)
                run->refusal = result->status;
        if (result->call != NULL) {
                run->error = result->call->fields.error;
                run->has_written |= result->call->via_log;
        }
        if (run->request->kind == HRANA_SEQUENCE && run->memory != NULL && hrana_memory_skips_write(run->memory))
                step_refused(run, "an earlier attempt has applied a part of this text, and the rest is unknown",
                             ERROR_OUTCOME_UNKNOWN, ERROR_OUTCOME_UNKNOWN);
        else if (result->code == ERROR_SQLITE_ABORT && !rq_uuid_is_zero(&run->lost) &&
            rq_uuid_equal(&run->lost, &work->session->transaction))
                step_refused(run, LOST_TRANSACTION_TEXT, ERROR_SQLITE_BUSY, ERROR_NOT_COMMITTED);
        else if (result->refusal != NULL)
                step_refused(run, result->refusal, result->code, result->error);
        else if (result->document.size == 0)
                step_done(run, NULL);
        else if (run->until > 0)
                take_transaction(run, result->document);
        else
                take_result(run, result->document);
}

/* The earlier attempt may have changed the temporary tables after its last write, and no record says so. Under a number
 * that no store knows, they are reported as lost. */
static void disown_temporary(session *s, call *c) {
        session_notes notes;
        if (!session_notes_read(rq_bytes_text(s->state), &notes) || notes.temporary == 0)
                return;
        rq_random_bytes(&notes.temporary, sizeof notes.temporary);
        notes.temporary |= 1;
        session_notes_write(&notes, s->state);
        c->session = rq_bytes_text(s->state);
}

static int before_call(session_work *work, call *c, call_result *ret_result) {
        hrana_run *run = (hrana_run *) work;
        run->work.share.gathered_bytes = run->gathered + run->answer.size + run->errors.size;
        if (run->memory == NULL || c->kind == CALL_RESOLVE)
                return 0;
        /* A sequence has one step, and each of its parts may be a write. No other request has parts. */
        const int r = hrana_memory_replay(run->memory, run->step + work->part, session_in_transaction(work->session), c,
                                          ret_result);
        if (r == 0 && run->has_replayed && run->is_retried)
                disown_temporary(work->session, c);
        run->has_replayed = r > 0;
        return r;
}

/* Whether another attempt may get a different result for this call. */
static bool is_transient(call_kind kind, const call_result *result) {
        const error_code error = result->fields.error;
        const error_effect effect = error_code_effect(error);
        if (result->status == 504 && !result->via_log && !result->unknown &&
            (error == ERROR_TIMEOUT || kind == CALL_BEGIN || kind == CALL_RUN))
                return false; /* the statement has used up the request's time */
        return result->unknown || (result->status != 200 && (effect == EFFECT_RETRY || effect == EFFECT_UNKNOWN ||
                                                             error == ERROR_RESULT_LOST || error == ERROR_WRONG_EPOCH));
}

/* The call's own code stands for the whole request only if no attempt is known to have written. */
static void stop(hrana_run *run, const call_result *result) {
        const error_code error = result->fields.error;
        const bool has_written = run->has_written || (run->memory != NULL && !hrana_memory_is_empty(run->memory)),
                   did_nothing = !has_written && !result->unknown &&
                                 (error_code_effect(error) == EFFECT_RETRY || error == ERROR_WRONG_EPOCH),
                   is_exact = did_nothing || idempotency_is_refusal(error);
        char cause[FAILURE_TEXT_BYTES] = "the result of a commit was lost";
        if (result->status != 200)
                (void) call_failure_text(result, cause, sizeof cause);
        run->stop.status = is_exact ? result->status : 504;
        run->stop.error = is_exact ? error : ERROR_OUTCOME_UNKNOWN;
        const rq_err r = is_exact ? rq_buf_append_text(&run->stop.text, cause)
                                  : rq_buf_printf(&run->stop.text, "a part of the request may have been applied: send "
                                                  "it again with the same key. It stopped at this error: %s", cause);
        if (r < 0 || rq_buf_append(&run->stop.text, "", 1) < 0)
                run->stop.text.size = 0;
}

/* Whether the refusal has ended the transaction of an earlier request. Another attempt would only find it gone, and
 * could not tell why. */
static bool is_refused_commit(const hrana_run *run, const call_result *result) {
        return run->work.kind == CALL_COMMIT && result->ended && !result->unknown &&
               result->fields.error == ERROR_OVERLOADED && run->memory != NULL &&
               rq_uuid_equal(&run->memory->inherited, &run->work.session->transaction);
}

static rq_err after_call(session_work *work, const call_result *result) {
        hrana_run *run = (hrana_run *) work;
        const bool may_differ = is_transient(work->kind, result) && !is_refused_commit(run, result);
        if (run->is_retried ? may_differ || result->fields.error == ERROR_SUPERSEDED
                            : idempotency_is_refusal(result->fields.error))
                stop(run, result);
        return run->memory == NULL || work->kind == CALL_RESOLVE ? RQ_OK : hrana_memory_note(run->memory, result);
}

static bool is_followed(const session_work *work) {
        const hrana_run *run = (const hrana_run *) work;
        return hrana_is_followed(run, run->until > 0 ? run->until + 2 : run->step + 1);
}

static bool is_self_contained(session_work *work) {
        hrana_run *run = (hrana_run *) work;
        return run->ends_stream != NULL && run->ends_stream(run);
}

/* --- steps ------------------------------------------------------------------------ */

static void start_batch_transaction(hrana_run *run, rq_bytes begin) {
        const bool reads_only = sql_begin_mode_of(begin) == SQL_BEGINS_READ_ONLY;
        bool may_be_read = true;
        for (uint32_t i = run->step + 1; i < run->until; i++) {
                rq_bytes sql;
                may_be_read &= hrana_stream_sql(run->stream, &statement_at(run, i)->sql, &sql) && sql_may_be_read(sql);
        }
        if (run->until > run->step + 1) {
                session_run_together(&run->work, (call) { .may_be_read = may_be_read, .all_or_nothing = true,
                                                          .reads_only = reads_only });
                return;
        }
        session_end_deferral(run->work.session);
        step_done(run, NULL); /* nothing is to be done */
        step_done(run, NULL);
}

/* A ROLLBACK succeeds without a transaction as the first statement of a new stream: some drivers close the stream with
 * a COMMIT, and their ORM stays in its transaction unless it can roll back after that has failed. Any later one must
 * fail, because its success tells a client that nothing was committed. */
static void start_step(hrana_run *run) {
        const bool is_first = run->request->kind != HRANA_DESCRIBE && RQ_TAKE(run->is_new, false);
        rq_bytes sql;
        run->until = 0;
        if (!hrana_stream_sql(run->stream, &statement_at(run, run->step)->sql, &sql)) {
                step_refused(run, "a statement needs its text as \"sql\", or the \"sql_id\" of a stored one",
                             ERROR_SQLITE_ERROR, ERROR_INVALID_REQUEST);
                return;
        }
        if (may_be_rounded(run, run->step)) {
                step_refused(run, "a parameter is at least 2^53, and this driver rounds such integers: pass it as a "
                             "string, and write CAST(? AS INTEGER) or CAST(? AS REAL)",
                             ERROR_SQLITE_ERROR, ERROR_INVALID_REQUEST);
                return;
        }
        const sql_move move = move_of(sql);
        if (run->gathered + run->answer.size > SESSION_RESULTS_BYTES_MAX && move != SQL_ROLLBACK) {
                step_refused(run,
                             "not done: the answers before it are larger than 64 MiB together; use LIMIT, or send "
                             "fewer statements at a time",
                             ERROR_SQLITE_TOOBIG, ERROR_SQLITE_TOOBIG);
                return;
        }
        if (!session_in_transaction(run->work.session) && move == SQL_BEGIN && is_batch(run))
                run->until = find_commit(run);
        if (run->request->kind != HRANA_DESCRIBE)
                tally_statements(run->work.client, run->until > 0 ? run->until - run->step + 1 : 1);
        if (run->until > 0) {
                start_batch_transaction(run, sql);
        } else if ((run->undone || is_first) && move == SQL_ROLLBACK) {
                run->undone = false;
                step_done(run, NULL);
        } else if (run->request->kind == HRANA_DESCRIBE) {
                session_command(&run->work, ON_DESCRIBE);
        } else {
                session_run(&run->work, sql, run->request->kind == HRANA_SEQUENCE);
        }
}

static void finish(hrana_run *run) {
        if (has_lists(run)) {
                check(run, rq_buf_append_text(&run->answer, "],\"step_errors\":["));
                check(run, rq_buf_append_bytes(&run->answer, rq_buf_bytes(&run->errors)));
                check(run, rq_buf_append_text(&run->answer, "]}"));
        }
        run->done(run);
}

static void on_pause_over(void *arg) {
        hrana_run *run = arg;
        void (*resume)(hrana_run *) = RQ_TAKE(run->after_pause, NULL);
        resume(run);
}

bool hrana_run_pauses(hrana_run *run, uint64_t *since_us, void (*resume)(hrana_run *run)) {
        const uint64_t now_us = rq_clock_mono_us();
        *since_us = *since_us ?: now_us;
        if (now_us - *since_us < BUSY_US_MAX)
                return false;
        if (run->pause.event == NULL && rq_timer_init(&run->pause, run->work.client->gw->loop, on_pause_over, run) < 0)
                return false;
        run->after_pause = resume;
        rq_timer_set(&run->pause, 0); /* a timer, so that the loop looks at all sockets first */
        return true;
}

static void go_on(hrana_run *run) {
        uint64_t since_us = 0;
        const hrana_request *request = run->request;
        const uint32_t count = is_batch(run) ? request->step_count : 1;
        while (run->step < count && run->stop.status == 0) {
                const hrana_condition *c = is_batch(run) ? request->steps[run->step].condition : NULL;
                if (c != NULL && !holds(run, c))
                        skip_step(run);
                else
                        start_step(run);
                if (run->work.waiting || (run->step < count && hrana_run_pauses(run, &since_us, go_on)))
                        return;
        }
        finish(run);
}

static void on_step(session_work *work) { go_on((hrana_run *) work); }

/* --- requests ---------------------------------------------------------------------- */

static void refuse(hrana_run *run, const char *text, const char *code, error_code error) {
        run->error = error;
        run->failed = true;
        run->answer.size = 0;
        check(run, hrana_error_append_text(&run->answer, rq_bytes_text(text), code, error));
}

void hrana_run_refuse(hrana_run *run, const char *problem, const char *code, error_code error) {
        refuse(run, problem, code, error);
        run->done(run);
}

static void store_text(hrana_run *run) {
        const hrana_texts_refusal *no = hrana_texts_store_request(&run->stream->texts, &run->request->statement.sql);
        if (no != NULL)
                refuse(run, no->text, no->code, no->error);
}

static bool begin_batch(hrana_run *run) {
        const uint32_t count = run->request->step_count;
        if (count > run->outcome_room) {
                uint8_t *larger = realloc(run->outcomes, count);
                if (larger == NULL)
                        return false;
                run->outcomes = larger;
                run->outcome_room = count;
        }
        return run->as_entries || rq_buf_append_text(&run->answer, "{\"step_results\":[") >= 0;
}

void hrana_run_init(hrana_run *run, hrana_stream *stream, exchange *client, void (*done)(hrana_run *run)) {
        static const session_protocol protocol = {
                .put = put, .on_result = on_result, .resume = on_step, .is_followed = is_followed,
                .before_call = before_call, .after_call = after_call, .is_self_contained = is_self_contained,
                .typed = true, .awaits_rollback = true,
        };
        *run = (hrana_run) { .stream = stream, .done = done };
        run->rounds_integers = client->conn != NULL && http_conn_request(client->conn)->rounds_integers;
        session_work_init(&run->work, &protocol, &stream->session, client);
}

void hrana_run_start(hrana_run *run, const hrana_request *request) {
        run->request = request;
        if (run->memory != NULL)
                run->memory->request++;
        run->failed = run->undone = run->work.no_memory = false;
        run->work.only_reads = run->work.client->params.read_default.is_set &&
                               !hrana_request_writes(run->stream, request);
        run->refusal = 0;
        run->step = 0;
        run->answer.size = run->errors.size = 0;
        switch (request->kind) {
        case HRANA_BATCH:
        case HRANA_OPEN_CURSOR:
                if (!begin_batch(run)) {
                        refuse(run, "out of memory", "SQLITE_NOMEM", ERROR_OVERLOADED);
                        break;
                }
                go_on(run);
                return;
        case HRANA_EXECUTE:
        case HRANA_SEQUENCE:
        case HRANA_DESCRIBE:
                go_on(run);
                return;
        case HRANA_STORE_SQL:
                store_text(run);
                break;
        case HRANA_CLOSE_SQL:
                hrana_texts_forget(&run->stream->texts, request->statement.sql.id);
                break;
        case HRANA_GET_AUTOCOMMIT:
                check(run, rq_buf_append_text(&run->answer,
                                              session_in_transaction(run->work.session) ? "false" : "true"));
                break;
        case HRANA_CLOSE:
                /* A client that opens a stream for each statement of a named session closes it behind BEGIN, too. */
                if (run->lock.named != NULL)
                        named_close_stream(&run->lock, !run->is_continued);
                hrana_stream_end(run->stream);
                break;
        default:
                refuse(run, "this request isn't known here", "SQLITE_ERROR", ERROR_INVALID_REQUEST);
        }
        run->done(run);
}

void hrana_run_drop_answer(hrana_run *run) {
        exchange_trim(&run->answer);
        exchange_trim(&run->errors);
}

void hrana_run_done(hrana_run *run) {
        rq_timer_done(&run->pause);
        session_work_done(&run->work);
        named_unlock(&run->lock);
        rq_buf_done(&run->answer);
        rq_buf_done(&run->errors);
        rq_buf_done(&run->stop.text);
        free(run->outcomes);
        run->outcomes = NULL;
        run->outcome_room = 0;
}
