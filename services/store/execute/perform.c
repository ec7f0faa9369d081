#include "execute/perform.h"

#include <stdio.h>
#include <string.h>

#include "execute/alter_column.h"
#include "execute/answer_digest.h"
#include "execute/atomic_request.h"
#include "core/sql_text.h"
#include "execute/cascade_guard.h"
#include "execute/sql_outcome.h"
#include "execute/temporaries.h"
#include "execute/unit.h"
#include "base/checksum.h"
#include "base/clock.h"
#include "changes/capture_schema.h"
#include "changes/sqlite_rows.h"
#include "sqlite/sql_error.h"
#include "sqlite/insert_values.h"
#include "sqlite/statement_ran.h"
#include "sqlite/temporary_image.h"
#include "transfer/db_copy.h"

enum { SAVEPOINTS_PER_STEP = 256 };

/* What a single statement came to. */
typedef struct step_result {
        int code;            /* SQLite's primary code; SQLITE_DONE: well */
        int extended_code;   /* for the client, if it refines code */
        const char *problem; /* text for the client; NULL: none */
        bool against_rules;  /* ours: nothing of it stays, whatever SQLite would keep */
        bool aborted;        /* SQLite has failed it, and means to keep nothing of it */
        bool keeps;          /* though it failed, what it did before that stays (OR FAIL) */
        bool rows_begun;
        bool inserted;
        int64_t changes, last_id;
        uint64_t elapsed_ns;
} step_result;

/* Called after each row, on which the statement still stands. */
static bool on_row(void *arg, json_writer *w) {
        request_run *r = arg;
        r->rows++;
        answer_digest_row(r, r->shown);
        return r->flush(r, w);
}

static int step_to_end(request_run *r, const statement *st, bool shows) {
        int rc;
        for (; (rc = sqlite3_step(st->stmt)) == SQLITE_ROW; r->rows++)
                if (shows)
                        answer_digest_row(r, st);
        return rc;
}

static bool answers_rows(const request_run *r, const statement *st) {
        /* ALTER TABLE looks for rows that break a new constraint, and SQLite doesn't hide that
         * query's column. */
        if (sqlite3_column_count(st->stmt) == 0 || (st->changes_schema && !st->readonly))
                return false;
        return r->entry->mode == RQ__SQL_MODE__SQL_REQUEST || !st->readonly;
}

/* How long the entry at hand was on its way from the leader's log to here, if its statement took so long that somebody
 * asks. */
static uint64_t waited_us(const entry_context *c, uint64_t took_us) {
        if (c->clock_us == 0 || c->figures == NULL || took_us < statement_figures_slow_us(c->figures))
                return 0;
        const uint64_t began_us = rq_clock_wall_us() - took_us;
        return began_us > c->clock_us ? began_us - c->clock_us : 0;
}

static void count_run(const request_run *r, const statement *st, int rc, const step_result *result) {
        const entry_context *c = r->c;
        const bool done = rc == SQLITE_DONE;
        const bool is_entry = !c->home.is_view && !c->home.is_branch;
        const statement_run run = {
                .took_ns = result->elapsed_ns,
                .waited_us = is_entry ? waited_us(c, result->elapsed_ns / 1000) : 0,
                .rows = st->readonly ? r->rows : done && st->changes_rows ? (uint64_t) sqlite3_changes64(c->db) : 0,
                .index = is_entry ? r->index : 0,
                .writes = is_entry || !st->readonly,
                .failed = !done,
                .is_repeat = r->counting == COUNT_REPEAT || (r->counting == COUNT_TRY && !done),
                .rights = statements_rights(c->statements),
                .user = r->user,
        };
        statement_ran(c->figures, st->figure, &run, st->stmt);
}

static const char budget_text[] = "statement exceeded the step budget of a write (-write-step-budget)";

static error_code cause_of(const char *problem) {
        return problem == budget_text         ? ERROR_STEP_BUDGET_EXCEEDED
               : problem == write_budget_text ? ERROR_WRITE_TOO_LARGE
                                              : ERROR_NONE;
}

static void step(request_run *r, statement *st, bool show_rows, step_result *ret) {
        entry_context *c = r->c;
        uint64_t started = rq_clock_mono_ns();
        int rc;
        writer_functions_begin_statement(&c->functions, st->stmt, st->uses_changes);
        if (c->exhausted_index == r->index && c->exhausted_group == r->group &&
            c->exhausted_statement == c->functions.statement_number) {
                /* This statement has exceeded its budget once, in a batch whose transaction ended by it. It
                 * isn't run again, since it would end in the same way. Its transaction ends here, too, as
                 * it did there (hazard 1); by the rules of version 0.1 it goes on. */
                writer_functions_exhaust(&c->functions);
                if (c->level >= SQL_RULES_0_2)
                        unit_roll_back(r);
                ret->code = SQLITE_INTERRUPT;
                ret->problem = budget_text;
                return;
        }
        /* SQLite notes each page that a statement writes in each open savepoint. */
        c->functions.step_surcharge = st->readonly ? 0 : c->open.sqlite_depth / SAVEPOINTS_PER_STEP;
        const bool shows = show_rows && answers_rows(r, st);
        r->rows = 0;
        if (r->json != NULL && shows) {
                r->shown = st;
                bool qualify = r->entry->render != NULL && r->entry->render->qualify_columns;
                rc = stmt_rows_run(st->stmt, r->json, qualify, on_row, r, &ret->rows_begun);
        } else {
                rc = step_to_end(r, st, shows);
        }
        writer_functions_end_statement(&c->functions);
        ret->elapsed_ns = rq_clock_mono_ns() - started;
        if (!c->yielded)
                count_run(r, st, rc, ret);
        ret->code = rc == SQLITE_DONE ? SQLITE_DONE : rc & 0xff;
        if (rc == SQLITE_DONE)
                return;
        int said = sql_outcome_last(c->db, st->changes_schema);
        if (r->error >= 0 && (said == SQLITE_ROW || said == SQLITE_OK))
                /* This is not the statement's fault. There was no room for its answer, which other
                 * nodes don't make. */
                r->error = RQ_ENOMEM;
        if (r->error < 0 || unit_blames_machine(r, said))
                return;
        ret->extended_code = said;
        ret->problem = sqlite3_errmsg(c->db);
        if (ret->code == SQLITE_CORRUPT && said == SQLITE_ERROR) {
                /* SQLite writes nothing more in a transaction that has met this code. So the
                 * transaction ends here, as by OR ROLLBACK. */
                (void) snprintf(r->kept_problem, sizeof r->kept_problem, "%s", ret->problem);
                ret->problem = r->kept_problem;
                unit_roll_back(r);
        }
        if (ret->code == SQLITE_TOOBIG && c->functions.bytes.is_exceeded) {
                ret->code = ret->extended_code = SQLITE_FULL;
                ret->problem = write_budget_text;
        }
        if (ret->code == SQLITE_INTERRUPT && c->functions.budget_exhausted) {
                ret->problem = budget_text;
                writer_functions_exhaust(&c->functions);
                if (sqlite3_get_autocommit(c->db) == 0)
                        return; /* it was a read: it ends no transaction, and its rows are wanted again */
                c->exhausted_index = r->index;
                c->exhausted_group = r->group;
                c->exhausted_statement = c->functions.statement_number;
        }
}

/* --- transactions of the request's own: BEGIN, SAVEPOINT... ------------------------ */

const char *perform_end_open(request_run *r, bool keep, int *ret_code) {
        *ret_code = SQLITE_DONE;
        const char *problem = keep ? unit_keys_problem(r) : NULL;
        if (problem != NULL) { /* the transaction stays open, as in SQLite */
                *ret_code = SQLITE_CONSTRAINT;
                return problem;
        }
        if (unit_end(r, keep) || !keep || r->error < 0 || r->again_alone)
                return NULL;
        *ret_code = SQLITE_ERROR;
        return unit_end_failed;
}

/* Does what the move says. Returns a problem, or NULL. */
static const char *carry_out(request_run *r, const transaction_move *move, int *ret_code) {
        const char *problem = atomic_request_before_control(r, ret_code);
        if (problem != NULL)
                return problem;
        *ret_code = SQLITE_DONE;
        if (move->closes)
                return perform_end_open(r, !move->undoes, ret_code);
        if (move->opens && !unit_begin(r))
                return unit_end_failed;
        if (move->kind == CONTROL_ROLLBACK_TO)
                unit_revert_keys(r, move->keys);
        if (move->savepoint == 0)
                return NULL;
        if (move->kind != CONTROL_SAVEPOINT)
                dropped_parents_end_savepoint(&r->c->dropped, move->savepoint, move->undoes);
        if (move->kind == CONTROL_SAVEPOINT)
                (void) unit_at_savepoint(r, "SAVEPOINT", move->savepoint);
        else if (move->kind == CONTROL_RELEASE)
                (void) unit_at_savepoint(r, "RELEASE", move->savepoint);
        else if (move->kind == CONTROL_ROLLBACK_TO)
                unit_undo_to_savepoint(r, move->savepoint);
        return NULL;
}

/* A statement that controls transactions. */
static run_next run_control(request_run *r, statement *st, bool last) {
        entry_context *c = r->c;
        char said[MOVE_PROBLEM_BYTES];
        int code = SQLITE_ERROR;
        transaction_move move = transaction_stack_move(&c->open, st->control, st->savepoint, said);
        if (move.kind == CONTROL_SAVEPOINT)
                move.keys = request_settings_keys(&c->settings);
        const char *problem = said[0] != '\0' ? said : carry_out(r, &move, &code);

        atomic_fetch_add_explicit(&c->statement_count, 1, memory_order_relaxed);
        if (problem == NULL && transaction_stack_moved(&c->open, &move, st->savepoint) < 0)
                r->error = RQ_ENOMEM;
        r->savepoint_moves += problem == NULL && st->control >= CONTROL_SAVEPOINT;
        /* To SQLite, libSQL's READONLY is only the name of the transaction. */
        if (problem == NULL && st->control == CONTROL_BEGIN && c->level >= SQL_RULES_0_6)
                c->open.reads_only = sql_text_has_word(rq_bytes_text(sqlite3_sql(st->stmt)), "readonly");
        statements_release(c->statements, st);
        unit_follow_deferral(r, request_settings_defer_keys(&c->settings), true);
        if (r->error < 0 || r->again_alone)
                return run_next_of(r, true);
        request_run_count(r, code, 0, 0);
        if (problem != NULL) {
                request_run_answer_problem(r, sql_error_refine(code, SQLITE_CONSTRAINT_FOREIGNKEY), ERROR_NONE, false,
                                           problem, false);
                r->failed = true;
        } else if (r->json != NULL && last) {
                json_empty_result(r->json, false);
        }
        return run_next_of(r, problem != NULL);
}

/* A statement has ended the transaction that the request had begun. The entry runs alone, so no
 * other entry is concerned, and the next statement stands for itself. */
static void lose_open(request_run *r) {
        transaction_stack_ended(&r->c->open);
        r->ended = false;
        if (!r->c->settings.has_old_rules)
                unit_end_settings(r, false);
        if (r->c->analyzed)
                entry_reload_schema(r->c);
}

/* --- what the request sets for itself: PRAGMA foreign_keys... ------------------------ */

static bool anything_follows(const request_run *r, rq_bytes rest) {
        bool only = pragmas_only(rest);
        for (size_t i = r->number + 1; i < r->count && only; i++)
                only = pragmas_only(rq_bytes_of(r->entry->statements[r->first + i]->sql.data,
                                                r->entry->statements[r->first + i]->sql.len));
        return !only;
}

/* Refuses what SQLite itself would do. The client is told the authorizer's code. The outcome, which nodes compare, has
 * the code that older versions give it. */
static run_next refuse(request_run *r, const char *problem) {
        request_run_count(r, SQLITE_ERROR, 0, 0);
        request_run_answer_problem(r, SQLITE_AUTH, ERROR_NONE, false, problem, false);
        r->failed = true;
        return RUN_TEXT_ENDS;
}

/* Checks a setting. problem: gets the reason if it is refused. A setting that no later statement of its
 * request can heed would be lost in silence. A client that sends each statement by itself believes
 * that it holds for the next one. */
static void judge_setting(const request_run *r, const statement *st, rq_bytes rest,
                          char problem[static RUN_PROBLEM_BYTES]) {
        const request_settings *s = &r->c->settings;
        const char *name = pragma_of_setting(st->setting), *value = st->setting_on ? "ON" : "OFF";
        if (!request_settings_changes(s, st->setting, st->setting_on) || st->setting == SETTING_DEFER_FOREIGN_KEYS)
                return;
        if (st->setting == SETTING_FOREIGN_KEYS && unit_misses_keys(r->c))
                (void) snprintf(problem, RUN_PROBLEM_BYTES,
                                "PRAGMA foreign_keys=%s can't be done while a row misses the one that it refers to",
                                value);
        else if ((s->said & 1u << st->setting) == 0 && !r->c->open.in_steps && r->notes == NULL &&
                 sqlite3_stmt_isexplain(st->stmt) == 0 && !anything_follows(r, rest) &&
                 !(r->no_writes != NULL && st->setting_on)) /* reads don't miss it */
                (void) snprintf(problem, RUN_PROBLEM_BYTES,
                                "PRAGMA %s=%s holds until its request ends: send it in one request with the statements "
                                "that it is for, or use the parameter 'session'%s",
                                name, value,
                                st->setting != SETTING_FOREIGN_KEYS || !st->setting_on ? ""
                                : r->c->level >= SQL_RULES_0_4 ? "; or run rqctl foreign-keys on"
                                                               : "; or start the cluster's first node with -fk");
}

/* A PRAGMA that makes a setting. rest: what follows it in the text. */
static run_next run_setting(request_run *r, statement *st, rq_bytes rest) {
        entry_context *c = r->c;
        char problem[RUN_PROBLEM_BYTES] = "";
        const request_setting setting = st->setting;
        const bool is_implicit = r->is_atomic && r->transaction; /* the client knows of no transaction */
        const bool on = st->setting_on, in_transaction = request_run_in_transaction(r) && !is_implicit,
                   is_ignored = request_settings_ignore(&c->settings, setting, st->stmt, in_transaction);
        if (!is_ignored)
                judge_setting(r, st, rest, problem);
        statements_release(c->statements, st);
        if (setting == SETTING_FOREIGN_KEYS && !is_ignored && (problem[0] == '\0' || r->entry->n_groups > 0)) {
                cascade_guard_note_pragma(r, on);
                r->is_pragma_dropped = problem[0] != '\0';
        }
        if (problem[0] == '\0' && !is_ignored) {
                r->error = request_settings_set(&c->settings, setting, on, in_transaction);
                statements_forget(c->statements); /* they were prepared without this setting */
        }
        if (r->error < 0)
                return RUN_FAILED;
        atomic_fetch_add_explicit(&c->statement_count, 1, memory_order_relaxed);
        if (problem[0] != '\0')
                return refuse(r, problem);
        request_run_count(r, SQLITE_DONE, 0, 0);
        if (r->json != NULL && statements_blank(rest))
                json_empty_result(r->json, false);
        return RUN_GOES_ON;
}

/* Prepares for a statement on the temporary schema, which belongs to the request. The entry must
 * run alone: only outside a transaction can temporary tables be ended, with everything that belongs
 * to them. */
static run_next begin_temporary(request_run *r, statement *st, rq_bytes rest) {
        if (!r->alone && !r->is_nested) {
                r->again_alone = true;
                return RUN_AGAIN_ALONE;
        }
        r->c->has_temporary = true;
        if (!st->makes_temporary || !statements_blank(rest) || r->number + 1 < r->count || r->c->open.in_steps ||
            r->temporary != NULL || (r->is_nested && r->notes != NULL))
                return RUN_GOES_ON;
        statements_release(r->c->statements, st);
        return refuse(r, "what is temporary lasts until its request ends: send it in one request with the statements "
                         "that use it, or in a session");
}

/* --- statements of the request ------------------------------------------------------ */

/* What SQLite allows, and we don't. */
static void judge_by_our_rules(const request_run *r, const statement *st, step_result *result) {
        const entry_context *c = r->c;
        if (result->problem != NULL)
                return;
        if (c->functions.rowid_max_used)
                result->problem = "rowid 9223372036854775807 needs a table with AUTOINCREMENT: ids after it would be "
                                  "random";
        else if (r->notes != NULL && st->writes_temporary && temporary_image_bytes(c->db) > TEMPORARY_BYTES_MAX)
                result->problem = "the temporary tables of a session may take 16 MiB: use an ordinary table";
        result->against_rules = result->problem != NULL;
        if (result->against_rules)
                result->code = SQLITE_FULL;
}

static void note_changes(request_run *r, const statement *st, step_result *result) {
        entry_context *c = r->c;
        const bool done = result->code == SQLITE_DONE;
        if (st->changes_rows) {
                const int64_t changes = sqlite3_changes64(c->db);
                result->changes = done ? changes : 0;
                writer_functions_changed(&c->functions, c->level < SQL_RULES_0_2 || result->problem == budget_text
                                                                ? result->changes
                                                                : changes);
        }
        result->inserted = writer_functions_inserted(&c->functions, &result->last_id) && st->inserts;
}

/* A statement that leaves a wrong vector in an indexed column is undone as a whole, also with OR FAIL. */
static void judge_vectors(request_run *r, step_result *result) {
        vector_guard *guard = &r->c->vectors;
        if (r->error < 0 || result->code != SQLITE_DONE) {
                result->against_rules = vector_guard_cancel(guard);
                return;
        }
        const int code = vector_guard_end(guard);
        if (code == SQLITE_OK || unit_blames_machine(r, code))
                return;
        result->code = code & 0xff;
        result->extended_code = code;
        result->problem = guard->problem;
        result->against_rules = true;
}

static void refuse_for_keys(step_result *result, const char *problem) {
        result->problem = problem;
        result->code = SQLITE_CONSTRAINT;
        result->extended_code = SQLITE_CONSTRAINT_FOREIGNKEY;
}

/* A statement that has cascaded although its user may believe foreign keys to be off is undone as a whole. */
static void judge_cascade(request_run *r, const statement *st, step_result *result) {
        const bool stays = result->code == SQLITE_DONE ||
                           (result->code == SQLITE_CONSTRAINT && rq_sqlite_ended_by_fail(st->stmt));
        if (r->c->level < SQL_RULES_0_6 || r->error < 0 || !stays || result->against_rules)
                return;
        if (result->problem != NULL && result->problem != r->kept_problem) { /* the guard runs SQL */
                (void) snprintf(r->kept_problem, sizeof r->kept_problem, "%s", result->problem);
                result->problem = r->kept_problem;
        }
        const char *refusal = cascade_guard_refusal(r);
        if (refusal == NULL)
                return;
        refuse_for_keys(result, refusal);
        result->against_rules = true;
}

/* A statement that has changed the schema of a read-only database is undone. */
static void judge_read_only(const request_run *r, int64_t schema_before, step_result *result) {
        result->against_rules |= result->code != SQLITE_DONE; /* OR FAIL keeps nothing */
        if (r->error < 0 || result->code != SQLITE_DONE || capture_schema_number(r->c->db) == schema_before)
                return;
        result->code = result->extended_code = write_to_read_only.code;
        result->problem = write_to_read_only.text;
        result->against_rules = true;
}

static void judge_added_column(request_run *r, const statement *st, step_result *result) {
        if (!r->c->rules.defaults_are_exact || r->error < 0 || result->problem != NULL || st->readonly)
                return;
        static_assert(sizeof r->kept_problem >= ALTER_PROBLEM_BYTES);
        const int code = alter_check_added_column(r->c, rq_bytes_text(sqlite3_sql(st->stmt)), r->kept_problem);
        if (code == SQLITE_OK || unit_blames_machine(r, code))
                return;
        result->code = result->extended_code = SQLITE_ERROR;
        result->problem = r->kept_problem;
        result->against_rules = true;
}

/* Runs it, whose values are bound, in a unit that has begun. Behind r->error or r->again_alone it has no result. */
static void run_in_unit(request_run *r, statement *st, bool own_unit, bool last, step_result *result) {
        entry_context *c = r->c;
        const bool recorded = c->capture != NULL && st->changes_schema && !st->writes_temporary;
        const bool is_on_trial = r->is_read_only && !st->readonly && !st->writes_temporary;
        const int64_t schema = recorded || is_on_trial ? capture_schema_number(c->db) : 0;
        const bool records_header = st->sets_header && c->capture != NULL;
        const header_values header = records_header ? capture_header_values(c->db) : (header_values) {0};
        const uint64_t cascaded_rows = rq_sqlite_cascaded_rows(c->db);
        const size_t noted_count = c->dropped.count;
        const char *unchecked = st->changes_schema ? dropped_parents_note(r, st) : NULL;
        if (unchecked != NULL) {
                refuse_for_keys(result, unchecked);
                return;
        }
        vector_guard_begin(&c->vectors, vector_watch_of(st));
        step(r, st, last, result);
        judge_vectors(r, result);
        if (st->changes_schema)
                judge_added_column(r, st, result);
        if (is_on_trial)
                judge_read_only(r, schema, result);
        if (rq_sqlite_cascaded_rows(c->db) != cascaded_rows)
                judge_cascade(r, st, result);
        if (r->error < 0)
                return;
        const bool done = result->code == SQLITE_DONE;
        if (r->schema_index != 0 && done && !rq_sqlite_writes_virtual(c->db)) /* transactions/quick_steps.c */
                statements_ran(c->statements, st, result->elapsed_ns / 1000, r->schema_index);
        if (recorded && done)
                capture_statement(c->capture, st->stmt, schema);
        if (records_header && done)
                capture_header(c->capture, c->db, header);
        note_changes(r, st, result);
        if (result->against_rules && st->changes_rows)
                writer_functions_undone(&c->functions);
        r->ended = sqlite3_get_autocommit(c->db) != 0;
        r->again_alone = r->ended && !r->alone && !r->is_nested;
        judge_by_our_rules(r, st, result);
        /* Only for a constraint does OR FAIL keep what came before. Whatever else ends a statement undoes all of it, by
         * our savepoint: SQLite keeps no journal for an end that it takes for impossible, such as a wrong type in a
         * STRICT table, or a foreign key that a cascade leaves violated. */
        result->aborted = c->level >= SQL_RULES_0_5 && !done && !st->readonly && !rq_sqlite_ended_by_fail(st->stmt);
        result->keeps = result->code == SQLITE_CONSTRAINT && c->level >= SQL_RULES_0_2 && !result->against_rules &&
                        !result->aborted && !r->is_atomic && !unit_misses_keys(c);
        if (result->problem != NULL)
                dropped_parents_keep(&c->dropped, noted_count);
        /* A key that is missed undoes the statement, OR FAIL or not, and is what SQLite names then. */
        const bool is_checked = own_unit && (result->problem == NULL || result->code == SQLITE_CONSTRAINT);
        const char *missed = is_checked ? unit_keys_problem(r) : NULL;
        if (missed != NULL) {
                if (st->changes_rows && c->level >= SQL_RULES_0_3)
                        writer_functions_undone(&c->functions);
                refuse_for_keys(result, missed);
        }
        if (done && result->problem == NULL && r->error >= 0)
                cascade_guard_note_statement(r, st);
}

static bool met_duplicate_key(const request_run *r, const step_result *result) {
        return r->error >= 0 && !r->again_alone && result->code == SQLITE_CONSTRAINT &&
               error_code_is_duplicate_key(sql_error_code(result->extended_code));
}

/* At a commit, a write that had succeeded has met a duplicate key. If a floor has raised its ids, a serial run would
 * have had others, as would the rows that its triggers derive from them. So it must also fail without floors. */
static void confirm_duplicate_key(request_run *r, statement *st, bool last, step_result *result) {
        r->duplicates.is_found = true;
        if (r->duplicates.floors->has_raised && !r->ended) {
                (void) sqlite3_reset(st->stmt);
                unit_end_statement(r, false);
                id_floors_end(r->c->db);
                unit_begin_statement(r);
                *result = (step_result) { .code = SQLITE_DONE };
                if (r->error >= 0)
                        run_in_unit(r, st, false, last, result);
        }
        if (met_duplicate_key(r, result))
                r->error = duplicate_keys_keep_error(&r->duplicates, r->c->arena, sql_error_code(result->extended_code),
                                                     result->problem);
}

/* run_in_unit() for a write in a step of a transaction. */
static void write_in_step(request_run *r, statement *st, bool last, step_result *result) {
        const uint64_t digest = r->answers;
        const bool had_succeeded = duplicate_keys_expect_success(&r->duplicates, digest);
        run_in_unit(r, st, false, last, result);
        if (had_succeeded && met_duplicate_key(r, result))
                confirm_duplicate_key(r, st, last, result);
        else if (r->error >= 0 && result->problem == NULL)
                r->error = duplicate_keys_record(&r->duplicates, digest);
}

static void answer_done(const request_run *r, const step_result *result, bool last) {
        if (result->rows_begun) {
                json_note_changes(r->json, result->changes, result->inserted, result->last_id);
                json_rows_end(r->json, result->elapsed_ns);
        } else if (r->json != NULL && last) {
                json_write_result(r->json, result->inserted, result->last_id, result->changes, result->elapsed_ns);
        }
}

/* Runs one statement, as a unit or a part of one. Writes its answer if it is the last of its text. cursor: NULL: its
 * values are those of c->row. */
static run_next run_ordinary(request_run *r, statement *st, parameter_cursor *cursor, bool last) {
        entry_context *c = r->c;
        const bool in_open = c->open.open, own_unit = !r->transaction && !in_open,
                   of_query = r->entry->mode == RQ__SQL_MODE__SQL_REQUEST && st->readonly;
        char unbound[PARAMETER_PROBLEM_BYTES] = "";
        step_result result = { .code = SQLITE_DONE };

        atomic_fetch_add_explicit(&c->statement_count, 1, memory_order_relaxed);
        if (last && !answer_digest_sources(r, st, cursor))
                return RUN_FAILED;
        if (cursor != NULL)
                cursor->is_last = last;
        const rq_err e = cursor != NULL ? parameters_bind(st->stmt, cursor, c->rules, unbound)
                         : insert_values_bind(st->stmt, &c->row) == SQLITE_OK ? RQ_OK
                                                                              : RQ_ENOMEM;
        if (e < 0) {
                r->error = e;
                return RUN_FAILED;
        }
        const bool runs = unbound[0] == '\0', was_deferred = request_settings_defer_keys(&c->settings),
                   uses_database = runs && was_deferred && rq_sqlite_uses_database(st->stmt);
        if (runs) {
                if (own_unit && !unit_begin(r))
                        return run_next_of(r, true);
                if (in_open)
                        unit_begin_statement(r);
                if (r->error >= 0 && in_open && r->digests && !st->readonly)
                        write_in_step(r, st, last, &result);
                else if (r->error >= 0)
                        run_in_unit(r, st, own_unit, last, &result);
                if (r->error < 0 || r->again_alone)
                        return run_next_of(r, true);
        } else {
                result.problem = unbound;
                result.code = SQLITE_ERROR;
        }

        bool failed = result.problem != NULL;
        if (failed) /* before the release, since the text belongs to the statement */
                request_run_answer_problem(r, sql_error_refine(result.code, result.extended_code),
                                           cause_of(result.problem), result.rows_begun, result.problem, of_query);
        c->analyzed |= st->analyzes;
        statements_release(c->statements, st);
        if (in_open && runs)
                unit_end_statement(r, !result.against_rules && !result.aborted && !(failed && r->is_atomic_step));
        if (own_unit && runs && !unit_end(r, !failed || result.keeps) && !failed) {
                if (r->error < 0 || r->again_alone)
                        return run_next_of(r, true);
                failed = true;
                result.code = SQLITE_ERROR;
                request_run_answer_problem(r, result.code, ERROR_NONE, result.rows_begun, unit_end_failed, of_query);
        }
        if (r->ended && in_open)
                lose_open(r);
        unit_follow_deferral(r, was_deferred, uses_database);
        request_run_count(r, result.code, failed ? 0 : result.changes, failed || !result.inserted ? 0 : result.last_id);
        if (!failed)
                answer_done(r, &result, last);
        r->failed |= failed;
        return run_next_of(r, failed);
}

run_next perform_statement(request_run *r, statement *st, parameter_cursor *cursor, rq_bytes rest) {
        const bool last = statements_blank(rest);
        const run_next begun = st->writes_temporary ? begin_temporary(r, st, rest) : RUN_GOES_ON;
        if (begun != RUN_GOES_ON)
                return begun;
        if (st->setting != SETTING_NONE)
                return run_setting(r, st, rest);
        if (st->control != CONTROL_NONE)
                return run_control(r, st, last);
        return st->readonly || atomic_request_before_write(r, last) ? run_ordinary(r, st, cursor, last)
                                                                    : run_next_of(r, true);
}

/* VACUUM never works in place, which would give rows other ids than on a node that got the database
 * by a copy (hazard 9). A vacuumed copy replaces the database, in a transaction of its own. */
run_next perform_vacuum(request_run *r, bool last) {
        const bool refused = (r->transaction && !r->is_atomic) || r->c->open.open || r->c->home.is_branch ||
                             r->is_nested;
        char problem[DB_COPY_PROBLEM_BYTES] = "cannot VACUUM from within a transaction";
        if (r->c->home.is_branch) /* it would copy the whole database, three times */
                (void) strcpy(problem, "cannot VACUUM a branch");
        atomic_fetch_add_explicit(&r->c->statement_count, 1, memory_order_relaxed);
        if (!refused && !r->alone) {
                r->again_alone = true; /* the batch's transaction is in the way */
                return RUN_AGAIN_ALONE;
        }
        int code = SQLITE_ERROR;
        const char *unkept = refused ? NULL : atomic_request_before_vacuum(r, &code);
        if (r->error < 0)
                return RUN_FAILED;
        if (unkept != NULL) {
                (void) snprintf(problem, sizeof problem, "%s", unkept);
        } else if (!refused) {
                code = SQLITE_ERROR;
                statements_forget(r->c->statements);
                const db_copy_hook hook = entry_announcer(r->c);
                atomic_store_explicit(&r->c->may_take_long, true, memory_order_relaxed);
                rq_err e = db_copy_vacuum(r->c->db, entry_extensions(r->c), &hook, problem);
                atomic_store_explicit(&r->c->may_take_long, false, memory_order_relaxed);
                r->error = e < 0 && e != RQ_ECORRUPT ? files_io_may_pass(e) : e;
                atomic_store(&r->c->schema_index, r->index);
                unit_follow_deferral(r, request_settings_defer_keys(&r->c->settings), true);
                if (r->error < 0)
                        return RUN_FAILED;
        }
        bool failed = problem[0] != '\0';
        request_run_count(r, failed ? code : SQLITE_DONE, 0, 0);
        if (failed)
                request_run_answer_problem(r, sql_error_refine(code, SQLITE_CONSTRAINT_FOREIGNKEY), ERROR_NONE, false,
                                           problem, false);
        else if (r->json != NULL && last)
                json_empty_result(r->json, false);
        r->failed |= failed;
        return run_next_of(r, failed);
}

run_next perform_alter(request_run *r, const sql_alter *alter, bool last) {
        entry_context *c = r->c;
        if (!atomic_request_before_write(r, last))
                return run_next_of(r, true);
        const bool in_open = c->open.open, own_unit = !r->transaction && !in_open;
        char problem[ALTER_PROBLEM_BYTES];
        atomic_fetch_add_explicit(&c->statement_count, 1, memory_order_relaxed);
        atomic_store(&c->schema_index, r->index);
        r->schema_changed = r->writes = true;
        c->open.is_unwritten = false;
        statements_forget(c->statements);
        if (own_unit && !unit_begin(r))
                return run_next_of(r, true);
        if (in_open)
                unit_begin_statement(r);
        if (r->error < 0)
                return RUN_FAILED;
        atomic_store_explicit(&c->may_take_long, true, memory_order_relaxed);
        c->functions.pulse = &c->pulse;
        pulse_begin(&c->pulse);
        int code = alter_column(c, alter, problem);
        pulse_end(&c->pulse);
        c->functions.pulse = NULL;
        atomic_store_explicit(&c->may_take_long, false, memory_order_relaxed);
        if (code != SQLITE_OK && unit_blames_machine(r, code))
                return RUN_FAILED;
        if (in_open)
                unit_end_statement(r, code == SQLITE_OK);
        if (own_unit && !unit_end(r, code == SQLITE_OK) && code == SQLITE_OK) {
                if (r->error < 0 || r->again_alone)
                        return run_next_of(r, true);
                code = SQLITE_ERROR;
                (void) strcpy(problem, unit_end_failed);
        }
        statements_forget(c->statements);
        request_run_count(r, code == SQLITE_OK ? SQLITE_DONE : code & 0xff, 0, 0);
        if (code != SQLITE_OK)
                request_run_answer_problem(r, code, c->functions.bytes.is_exceeded ? ERROR_WRITE_TOO_LARGE : ERROR_NONE,
                                           false, problem, false);
        else if (r->json != NULL && last)
                json_empty_result(r->json, false);
        r->failed |= code != SQLITE_OK;
        return run_next_of(r, code != SQLITE_OK);
}
