#include "execute/request_run.h"

#include <stdio.h>
#include <string.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "core/sql_start.h"
#include "core/sql_text.h"
#include "execute/answer_digest.h"
#include "execute/atomic_request.h"
#include "execute/local_statements.h"
#include "execute/perform.h"
#include "execute/temporaries.h"
#include "execute/unit.h"
#include "rights.h"
#include "sqlite/sql_error.h"
#include "sqlite/temporary_image.h"

void request_run_count(request_run *r, int code, int64_t changes, int64_t last_id) {
        r->inserted |= last_id != 0;
        if (r->digests)
                r->answers = answer_digest_outcome(r->answers, code, changes, last_id);
        r->hash = rq_hash_mix(r->hash, (uint64_t) (uint32_t) code);
        r->hash = rq_hash_mix(r->hash, (uint64_t) changes);
        r->hash = rq_hash_mix(r->hash, (uint64_t) last_id);
}

void request_run_problem(request_run *r, error_code code, const char *problem) {
        if (r->first_problem == NULL || r->first_problem[0] != '\0')
                return;
        (void) snprintf(r->first_problem, RUN_PROBLEM_BYTES, "%s", problem);
        r->first_code = code;
}

void request_run_answer_problem(request_run *r, int code, error_code cause, bool rows_begun, const char *problem,
                                bool of_query) {
        request_run_problem(r, cause != ERROR_NONE ? cause : sql_error_code(code), problem);
        r->met_full |= code == SQLITE_FULL;
        r->met_write_budget |= cause == ERROR_WRITE_TOO_LARGE;
        if (r->counting == COUNT_ALL)
                statement_figures_note_error(r->c->figures, true, code);
        if (r->json == NULL)
                return;
        r->failure = (statement_failure) { .code = sql_error_code(code), .cause = cause, .of_query = of_query };
        r->c->failure_text.size = 0;
        if (rq_buf_append(&r->c->failure_text, problem, strlen(problem) + 1) < 0)
                r->error = RQ_ENOMEM;
        json_note_code(r->json, sql_error_code(code));
        json_note_cause(r->json, cause);
        if (rows_begun)
                json_rows_failed(r->json, problem);
        else
                json_error_result(r->json, problem, of_query);
}

/* At the end of the request, undoes a transaction that is still open. Returns a problem, or NULL. */
static const char *end_left_open(request_run *r) {
        int code;
        if (!r->c->open.open || r->error < 0 || r->again_alone)
                return NULL;
        (void) perform_end_open(r, false, &code);
        transaction_stack_ended(&r->c->open);
        if (r->is_atomic && r->failed) /* it has stopped before its COMMIT */
                return NULL;
        request_run_count(r, SQLITE_MISUSE, 0, 0);
        r->failed = true;
        return request_run_fail(r, ERROR_TRANSACTION_LEFT_OPEN, transaction_left_open);
}

/* NULL: the next statement may write. */
static const write_refusal *refusal_of_writes(const request_run *r) {
        return r->no_writes != NULL    ? r->no_writes
               : r->c->open.reads_only ? &write_in_read_transaction
               : r->bars_writes        ? &write_after_local_read
               : r->is_read_only       ? &write_to_read_only
                                       : NULL;
}

/* CREATE … IF NOT EXISTS or DROP … IF EXISTS, as applications send them at startup. Replicas cache different
 * statements, so only the run can show that it changes nothing: see judge_read_only(). */
static bool may_change_nothing(const statement *st) {
        const rq_bytes sql = rq_bytes_text(sqlite3_sql(st->stmt));
        size_t at = 0;
        const sql_token verb = sql_text_next_token(sql, &at);
        return (sql_token_is(verb, "create") || sql_token_is(verb, "drop")) && sql_text_has_word(sql, "if") &&
               !st->writes_temporary;
}

/* Temporary tables need no right to write. If such a statement reaches the database through a temporary trigger, it
 * changes only the view, which cannot be committed. */
static bool may_write(const request_run *r, const statement *st) {
        const write_refusal *refusal = refusal_of_writes(r);
        if (refusal == NULL || (refusal == &write_to_read_only && may_change_nothing(st)))
                return true;
        return refusal != &write_in_query && refusal != &write_in_read_transaction && r->c->home.is_view &&
               !r->c->open.reads_only && (st->writes_temporary || st->is_void);
}

static run_next refuse_write(request_run *r) {
        const write_refusal *refusal = refusal_of_writes(r);
        request_run_count(r, refusal->code, 0, 0);
        request_run_answer_problem(r, refusal->code, refusal->cause, false, refusal->text, false);
        r->failed = true;
        return RUN_TEXT_ENDS;
}

static run_next deny(request_run *r, const char *denial) {
        request_run_count(r, SQLITE_AUTH, 0, 0);
        request_run_answer_problem(r, SQLITE_AUTH, ERROR_NONE, false, denial, false);
        r->denials++;
        r->denial = denial;
        r->failed = true;
        return RUN_TEXT_ENDS;
}

/* A client can write session state itself, and may have lost its right to a setting. So each write is checked. */
static const char *denial_of_settings(const entry_context *c) {
        return c->settings.said != 0 && request_settings_relax_constraints(&c->settings)
                       ? statements_denial_of_relaxing(c->statements)
                       : NULL;
}

/* Whether the request must become an entry of the log: only temporary tables may be written here, and this statement
 * writes to the database, or may, or ends a cascade guard. st: NULL: SQLite doesn't know it. */
static bool stops_for_log(request_run *r, const statement *st) {
        if (!r->only_temporary)
                return false;
        r->needs_log = st == NULL || st->control != CONTROL_NONE || (!st->readonly && !st->writes_temporary) ||
                       (st->setting == SETTING_FOREIGN_KEYS && st->setting_on && r->notes != NULL &&
                        r->notes->guard != 0);
        r->stopped_at_rows = r->needs_log && st != NULL && st->changes_rows && !st->finds_tables;
        return r->needs_log;
}

/* Prepares an INSERT of literals as one with parameters. Most of them are alike but for their values, and share a
 * statement in this way: to prepare each takes more than half of its time. False: the text is no such INSERT, and
 * runs as it stands. */
static bool prepare_row(entry_context *c, const Rq__Statement *text, rq_bytes sql, statement *st) {
        rq_bytes rest;
        if (c->level < SQL_RULES_0_3 || text->n_parameters > 0 || !sql_insert_split(&c->row, sql) ||
            statements_prepare(c->statements, rq_buf_bytes(&c->row.sql), st, &rest) < 0)
                return false;
        const bool good = st->problem == NULL && st->stmt != NULL; /* else the message is about the text as it stands */
        if (!good)
                statements_release(c->statements, st);
        return good;
}

/* Answers a statement that couldn't be prepared. */
static run_next answer_unprepared(request_run *r, const statement *st, const Rq__Statement *text) {
        if (st->denied)
                return deny(r, st->problem);
        if (unit_blames_machine(r, st->extended_code))
                return RUN_FAILED;
        request_run_count(r, st->code, 0, 0);
        const size_t offset = st->place != NULL ? (size_t) (st->place - text->sql.data) : 0;
        if (st->place != NULL && r->json != NULL)
                json_note_offset(r->json, offset);
        request_run_answer_problem(r, st->extended_code, ERROR_NONE, false, st->problem, false);
        r->failure.has_offset = st->place != NULL;
        r->failure.offset = offset;
        r->failed = true;
        return RUN_TEXT_ENDS;
}

static run_next run_prepared(request_run *r, statement *st, parameter_cursor *cursor, rq_bytes rest) {
        entry_context *c = r->c;
        const char *denial = st->readonly ? NULL : denial_of_settings(c);
        if (denial != NULL) {
                statements_release(c->statements, st);
                return deny(r, denial);
        }
        if (stops_for_log(r, st)) {
                statements_release(c->statements, st);
                return RUN_NEEDS_LOG;
        }
        if (st->changes_schema)
                atomic_store(&c->schema_index, r->index);
        r->schema_changed |= st->changes_schema;
        r->writes |= !st->readonly;
        r->changes_rows |= st->changes_rows;
        r->prepared_count++;
        if (c->open.is_unwritten)
                c->open.is_unwritten = st->readonly && !st->calls && st->setting == SETTING_NONE;
        const bool writes = !st->readonly && st->control == CONTROL_NONE && st->setting == SETTING_NONE;
        run_next next = writes && !may_write(r, st) ? refuse_write(r) : perform_statement(r, st, cursor, rest);
        /* A view checks deferred keys only at its end. In an entry, this statement's own end checks them. */
        if (next == RUN_GOES_ON && writes && r->only_temporary && (unit_misses_keys(c) || c->dropped.count > 0)) {
                r->needs_log = true;
                next = RUN_NEEDS_LOG;
        }
        statements_release(c->statements, st);
        if (r->schema_changed)
                statements_forget(c->statements);
        return next;
}

static run_next run_vacuum(request_run *r, bool last) {
        const char *denial = statements_denial(r->c->statements, NULL, PRIVILEGE_SCHEMA);
        return denial != NULL ? deny(r, denial) : stops_for_log(r, NULL) ? RUN_NEEDS_LOG : perform_vacuum(r, last);
}

static run_next run_alter(request_run *r, const sql_alter *alter, bool last) {
        RQ_CLEANUP(rq_buf_done) rq_buf table = {0};
        if (sql_alter_name(alter->table, &table) < 0) {
                r->error = RQ_ENOMEM;
                return RUN_FAILED;
        }
        const char *scope = sql_text_has_word(alter->definition, "references") ? NULL : (const char *) table.data;
        const char *denial = denial_of_settings(r->c) ?: statements_denial(r->c->statements, scope, PRIVILEGE_SCHEMA);
        return denial != NULL                 ? deny(r, denial)
               : stops_for_log(r, NULL)       ? RUN_NEEDS_LOG
               : refusal_of_writes(r) != NULL ? refuse_write(r)
                                              : perform_alter(r, alter, last);
}

static rq_err prepare(entry_context *c, rq_bytes sql, bool is_local, statement *st, rq_bytes *ret_rest) {
        writer_functions_watch(&c->functions, true);
        const rq_err e = is_local ? statements_prepare_local(c->statements, sql, st, ret_rest)
                                  : statements_prepare(c->statements, sql, st, ret_rest);
        writer_functions_watch(&c->functions, false);
        return e;
}

/* Runs a statement that was refused for what differs between nodes, unless replicated data could depend on it. */
static run_next run_local(request_run *r, const Rq__Statement *text, rq_bytes sql, parameter_cursor *cursor,
                          bool is_first, rq_bytes *ret_rest) {
        entry_context *c = r->c;
        statement st;
        r->error = prepare(c, sql, true, &st, ret_rest);
        if (r->error < 0 || st.problem != NULL)
                return r->error < 0 ? RUN_FAILED : answer_unprepared(r, &st, text);
        const bool last = statements_blank(*ret_rest);
        const local_use use = local_admit(r, &st, is_first, last);
        if (use == LOCAL_REFUSED) {
                statements_release(c->statements, &st);
                r->error = prepare(c, sql, false, &st, ret_rest); /* for its message */
                return r->error < 0         ? RUN_FAILED
                       : st.problem != NULL ? answer_unprepared(r, &st, text)
                                            : run_prepared(r, &st, cursor, *ret_rest);
        }
        c->functions.allows_local = true;
        const run_next next = use == LOCAL_PRIVATE ? run_prepared(r, &st, cursor, *ret_rest)
                                                   : local_read(r, &st, cursor, last);
        statements_release(c->statements, &st); /* this may call an aggregate's last function */
        c->functions.allows_local = false;
        return next;
}

/* Runs the first statement of *rest, and makes *rest what follows it. *ret_any: there was one. */
static run_next run_first(request_run *r, const Rq__Statement *text, parameter_cursor *cursor, rq_bytes *rest,
                          bool *ret_any) {
        entry_context *c = r->c;
        statement st;
        sql_alter alter;
        if (c->level >= SQL_RULES_0_2)
                *rest = sql_start(*rest);
        if (prepare_row(c, text, *rest, &st)) {
                *ret_any = true;
                rest->size = 0;
                return run_prepared(r, &st, NULL, *rest);
        }
        if (sql_text_is_vacuum(*rest, rest)) {
                *ret_any = true;
                return run_vacuum(r, statements_blank(*rest));
        }
        if (c->level >= SQL_RULES_0_3 && sql_alter_read(*rest, &alter, rest)) {
                *ret_any = true;
                return run_alter(r, &alter, statements_blank(*rest));
        }
        const rq_bytes sql = *rest;
        const bool is_first = !*ret_any;
        const rq_err e = prepare(c, sql, false, &st, rest);
        if (e < 0) {
                r->error = e;
                return RUN_FAILED;
        }
        *ret_any |= st.problem != NULL || st.stmt != NULL;
        if (st.problem != NULL)
                return st.needs_local ? run_local(r, text, sql, cursor, is_first, rest)
                                      : answer_unprepared(r, &st, text);
        return st.stmt == NULL ? RUN_GOES_ON : run_prepared(r, &st, cursor, *rest);
}

/* Runs one statement of the request, as the client counts them: a text that may hold several. */
static run_next run_text(request_run *r, const Rq__Statement *text) {
        rq_bytes rest = rq_bytes_of(text->sql.data, text->sql.len);
        parameter_cursor cursor = { .parameters = text->parameters, .count = text->n_parameters };
        run_next next = RUN_GOES_ON;
        bool any = false;

        if (rest.size == 0)
                return next; /* no slot among the results (docs/reference/http-api.md#responses) */
        while (next == RUN_GOES_ON && rest.size > 0)
                next = run_first(r, text, &cursor, &rest, &any);
        if (next != RUN_GOES_ON && next != RUN_TEXT_ENDS)
                return next;
        if (!any && r->json != NULL)
                json_empty_result(r->json, false);
        if (next == RUN_TEXT_ENDS)
                atomic_fetch_add_explicit(&r->c->error_count, 1, memory_order_relaxed);
        return next;
}

static void run_texts(request_run *r) {
        const bool in_steps = r->c->open.in_steps;
        const bool stops = r->transaction || r->is_atomic || r->is_atomic_step;
        run_next next = RUN_GOES_ON;
        for (size_t i = 0; i < r->count && (next == RUN_GOES_ON || (next == RUN_TEXT_ENDS && !stops)); i++) {
                /* A statement has ended the transaction, and the next one would be kept without it. */
                if (r->ended || (in_steps && !r->c->open.open))
                        return;
                r->number = i;
                next = run_text(r, r->entry->statements[r->first + i]);
        }
}

const char *request_run_fail_end(request_run *r, int code, const char *problem) {
        request_run_count(r, code, 0, 0);
        r->failed = true;
        return request_run_fail(r, code == SQLITE_CONSTRAINT ? ERROR_SQLITE_CONSTRAINT_FOREIGNKEY : ERROR_SQLITE_ERROR,
                                problem);
}

static const char *run_transaction(request_run *r) {
        atomic_fetch_add_explicit(&r->c->transaction_count, 1, memory_order_relaxed);
        if (unit_begin(r))
                run_texts(r);
        const char *problem = r->error < 0 || r->failed || r->ended || r->again_alone ? NULL : unit_keys_problem(r);
        if (r->error < 0)
                return NULL;
        if (problem != NULL)
                (void) request_run_fail_end(r, SQLITE_CONSTRAINT, problem);
        if (!r->again_alone && !unit_end(r, !r->failed) && !r->failed && r->error >= 0 && !r->again_alone)
                return request_run_fail_end(r, SQLITE_ERROR, unit_end_failed);
        return problem;
}

/* --- groups: one client's request each ------------------------------------------------ */

static bool disallowed(const request_run *r) {
        for (size_t i = r->first; i < r->first + r->count; i++) {
                const Rq__Statement *text = r->entry->statements[i];
                if (statements_pragma_disallowed(r->c->statements, rq_bytes_of(text->sql.data, text->sql.len)))
                        return true;
        }
        return false;
}

static const char *run_statements(request_run *r) {
        if (disallowed(r)) {
                request_run_count(r, SQLITE_AUTH, 0, 0);
                return request_run_fail(r, ERROR_SQLITE_AUTH, "disallowed pragma");
        }
        if (r->transaction)
                return run_transaction(r);
        run_texts(r);
        const char *left_open = end_left_open(r);
        return atomic_request_end(r) ?: left_open;
}

static const char *run_one(request_run *r) {
        const bool has_rule = r->c->rules.requests_are_atomic, stops = has_rule && r->asks_atomic && !r->transaction;
        transaction_stack_begin(&r->c->open, r->transaction);
        r->failed = r->is_enclosed = false;
        r->is_atomic = stops;
        const char *problem = run_statements(r);
        const bool has_failed = (r->failed || problem != NULL) && r->error >= 0 && !r->again_alone;
        r->is_rolled_back = has_rule && has_failed && (r->is_atomic || r->transaction);
        if (stops && has_failed && r->json != NULL)
                atomic_request_answer_failure(r, problem);
        r->is_atomic = false;
        return problem;
}

/* Notes what became of the session's temporary tables. The store that has them keeps them for the next request. */
static rq_err keep_temporary(request_run *r) {
        const Rq__Temporary *t = r->temporary;
        const bool none = !r->c->has_temporary || temporary_image_is_empty(r->c->db);
        RQ_CLEANUP(rq_buf_done) rq_buf image = {0};
        uint64_t id = t->id, version = t->version;
        /* An entry of the log always brings an id. On a branch it is assigned when the first table exists. */
        if (!none && id == 0 && r->c->home.is_branch &&
            (id = temporaries_add(r->c->temporaries, r->c->database, statements_rights(r->c->statements),
                                  &version)) == 0)
                return RQ_ENOMEM;
        r->notes->temporary = none ? 0 : id;
        if (none || r->c->temporaries == NULL || !temporaries_has(r->c->temporaries, id))
                return RQ_OK;
        rq_err e = temporary_image_take(r->c->db, &image);
        /* If anything fails from here on, the entry comes again, with the same version. */
        if (e >= 0)
                e = temporaries_set(r->c->temporaries, id, version, rq_hash_mix(version, r->index),
                                    rq_buf_bytes(&image));
        return e;
}

/* Ends what belonged to the request alone. */
static void end_request(request_run *r) {
        if (r->error >= 0 && r->temporary != NULL && !r->is_nested)
                r->error = keep_temporary(r);
        if (r->error >= 0 && !r->is_nested) /* otherwise the caller does, after its transaction */
                r->error = entry_end_temporary(r->c);
        if (r->c->settings.said != 0) {
                if (!request_settings_are_plain(&r->c->settings))
                        statements_forget(r->c->statements);
                rq_err e = request_settings_end(&r->c->settings);
                if (r->error >= 0)
                        r->error = e;
        }
}

void request_run_enter_session(request_run *r) {
        if (r->notes == NULL)
                return;
        writer_functions_go_on_from(&r->c->functions, r->notes);
        if (r->error >= 0)
                r->error = request_settings_enter(&r->c->settings, r->notes);
        if (!request_settings_are_plain(&r->c->settings))
                statements_forget(r->c->statements); /* they were prepared without these settings */
}

void request_run_note_session(request_run *r, bool is_kept) {
        if (r->notes == NULL)
                return;
        const settings_view after = is_kept ? SETTINGS_AFTER_COMMIT : SETTINGS_AFTER_ROLLBACK;
        writer_functions_note(&r->c->functions, r->notes);
        request_settings_note(&r->c->settings, request_run_in_transaction(r) ? after : SETTINGS_NOW, r->notes);
}

const char *request_run_all(request_run *r) {
        request_run_enter_session(r);
        const session_notes before = r->notes != NULL ? *r->notes : (session_notes) {0};
        const char *problem = run_one(r);
        request_run_note_session(r, true);
        if (r->is_rolled_back && r->asks_atomic && r->notes != NULL) { /* the pragma that undoes one has not run */
                r->notes->said = before.said;
                r->notes->on = before.on;
                r->has_unused_keys_off = r->ends_guard = false;
        }
        end_request(r);
        return problem;
}

const char *request_run_nested(request_run *r) {
        r->alone = false;
        r->is_nested = true;
        const char *problem = run_one(r);
        r->alone = true;
        r->is_nested = false;
        return problem;
}

/* --- a transaction of several requests -------------------------------------------- */

bool request_run_begin(request_run *r) {
        char said[MOVE_PROBLEM_BYTES];
        transaction_stack_begin(&r->c->open, false);
        transaction_move move = transaction_stack_move(&r->c->open, CONTROL_BEGIN, "", said);
        if (!unit_begin(r))
                return false;
        (void) transaction_stack_moved(&r->c->open, &move, ""); /* BEGIN needs no memory */
        r->c->open.in_steps = true;
        return true;
}

void request_run_step(request_run *r) {
        r->denials = r->savepoint_moves = 0;
        r->local_steps = 0;
        r->failed = r->is_local_step = false;
        if (disallowed(r)) {
                request_run_count(r, SQLITE_AUTH, 0, 0);
                request_run_answer_problem(r, SQLITE_AUTH, ERROR_NONE, false, "disallowed pragma", false);
                return;
        }
        run_texts(r);
        atomic_request_end_step(r);
}

const char *request_run_keys_problem(request_run *r) { return unit_keys_problem(r); }

void request_run_abandon(request_run *r) {
        transaction_stack_ended(&r->c->open);
        end_request(r);
}

const char *request_run_end(request_run *r, bool keep) {
        int code;
        if (r->c->open.open) {
                const char *problem = perform_end_open(r, keep, &code);
                if (problem != NULL && code == SQLITE_CONSTRAINT)
                        return problem;
                transaction_stack_ended(&r->c->open);
                end_request(r);
                return problem;
        }
        end_request(r);
        return NULL;
}
