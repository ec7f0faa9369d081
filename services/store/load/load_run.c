#include "load/load_run.h"

#include <stdio.h>
#include <string.h>

#include "base/checksum.h"
#include "changes/capture_schema.h"
#include "core/sql_start.h"
#include "core/sql_text.h"
#include "execute/alter_column.h"
#include "sqlite/connection.h"
#include "sqlite/insert_values.h"

enum { SCHEMA_CACHE_KIB = 5 * 1024 }; /* while an index is made, which takes as much again for sorting */

static void judge_vectors(load_run *run, bool done) {
        vector_guard *guard = &run->c->vectors;
        if (!done) {
                (void) vector_guard_cancel(guard);
                return;
        }
        const int code = vector_guard_end(guard);
        if (code != SQLITE_OK)
                load_judge(run->problem, code, guard->problem);
}

static void run_prepared(load_run *run, statement *st) {
        entry_context *c = run->c;
        int code;
        const bool recorded = c->capture != NULL && st->changes_schema && !st->writes_temporary;
        const int64_t schema = recorded ? capture_schema_number(c->db) : 0;
        const bool records_header = st->sets_header && c->capture != NULL;
        const header_values header = records_header ? capture_header_values(c->db) : (header_values) {0};
        c->functions.steps = 0; /* each statement has the whole budget */
        vector_guard_begin(&c->vectors, vector_watch_of(st));
        writer_functions_begin_statement(&c->functions, st->stmt, st->uses_changes);
        do
                code = sqlite3_step(st->stmt);
        while (code == SQLITE_ROW);
        writer_functions_end_statement(&c->functions);
        judge_vectors(run, code == SQLITE_DONE);
        if (recorded && code == SQLITE_DONE)
                capture_statement(c->capture, st->stmt, schema);
        if (records_header && code == SQLITE_DONE)
                capture_header(c->capture, c->db, header);
        if (code != SQLITE_DONE && c->functions.budget_exhausted)
                load_judge(run->problem, SQLITE_INTERRUPT,
                           "statement exceeded the step budget of a write (-write-step-budget)");
        else if (code != SQLITE_DONE && c->functions.bytes.is_exceeded)
                load_judge(run->problem, SQLITE_FULL, write_budget_text);
        else if (code != SQLITE_DONE)
                load_judge_last(run->problem, st->changes_schema);
        else if (c->functions.rowid_max_used)
                load_fail(run->problem,
                          "rowid 9223372036854775807 needs a table with AUTOINCREMENT: ids after it would be random");
        run->changes = code == SQLITE_DONE && st->changes_rows ? sqlite3_changes64(c->db) : 0;
        if (st->changes_rows)
                writer_functions_changed(&c->functions, run->changes);
        run->inserted = writer_functions_inserted(&c->functions, &run->last_id) && st->inserts;
        if (sqlite3_get_autocommit(c->db) != 0 && load_goes_on(run->problem))
                load_fail(run->problem, "the statement ended the transaction of the load");
        c->analyzed |= st->analyzes;
}

/* Runs a statement that changes the schema, with a smaller cache. An index is made in three steps.
 * Its table is read once. What the index holds is sorted, in pieces as large as the cache may be.
 * Then it is written in order. Only the sorting gains by memory, and a little is enough. So the
 * pages of the rows that were loaded leave the cache first. */
static void run_change_of_schema(load_run *run, statement *st) {
        sqlite3 *db = run->c->db;
        int code = connection_cache_used(db) > SCHEMA_CACHE_KIB * 1024 ? connection_empty_cache(db) : SQLITE_OK;
        if (code != SQLITE_OK && code != SQLITE_BUSY) { /* SQLITE_BUSY: a page is in use, and stays */
                if (!load_is_trouble(run->problem, code))
                        run->problem->error = RQ_EIO; /* no statement is the reason */
                return;
        }
        int cache = connection_lower_cache(db, SCHEMA_CACHE_KIB);
        run_prepared(run, st);
        connection_set_cache(db, cache);
}

/* Runs SAVEPOINT and the like, inside the load's own transaction. */
static void run_control(load_run *run, statement *st) {
        bool undoes = st->control == CONTROL_ROLLBACK_TO;
        if (sqlite3_step(st->stmt) != SQLITE_DONE)
                load_judge_last(run->problem, false);
        statements_release(run->c->statements, st);
        if (!undoes)
                return;
        statements_forget(run->c->statements); /* a change of schema may be undone */
        entry_rolled_back(run->c);
}

/* Carries out a PRAGMA that sets something for the statements behind it. */
static void run_setting(load_run *run, statement *st) {
        entry_context *c = run->c;
        const request_setting setting = st->setting;
        const bool on = st->setting_on;
        statements_release(c->statements, st);
        rq_err r = request_settings_set(&c->settings, setting, on, false);
        if (r < 0)
                run->problem->error = r;
        statements_forget(c->statements); /* they were prepared without this setting */
}

static void run_and_release(load_run *run, statement *st) {
        entry_context *c = run->c;
        c->has_temporary |= st->writes_temporary;
        const bool changes_schema = st->changes_schema;
        if (changes_schema)
                run_change_of_schema(run, st);
        else
                run_prepared(run, st);
        statements_release(c->statements, st);
        if (changes_schema)
                statements_forget(c->statements);
        run->hash = rq_hash_mix(rq_hash_mix(run->hash, (uint64_t) run->changes),
                                run->inserted ? (uint64_t) run->last_id : 0);
}

bool load_run_row(load_run *run, rq_bytes sql) {
        statement st;
        rq_bytes rest;
        if (run->c->level < SQL_RULES_0_2 || !sql_insert_split(&run->row, sql))
                return false;
        rq_err r = statements_prepare(run->c->statements, rq_buf_bytes(&run->row.sql), &st, &rest);
        if (r < 0)
                run->problem->error = r;
        if (r < 0 || st.problem != NULL) /* which is told of the statement itself */
                return r < 0;
        const int code = insert_values_bind(st.stmt, &run->row);
        if (code == SQLITE_OK)
                run_and_release(run, &st);
        else
                statements_release(run->c->statements, &st);
        return code == SQLITE_OK;
}

/* Refuses a statement with parameters, which SQLite would take for NULL. at: where it begins. */
static void refuse_parameters(load_run *run, size_t at) {
        const rq_bytes sql = run->problem->sql;
        char text[LOAD_CAUSE_BYTES];
        while ((at = sql_scan_skip_blanks(sql, at)) < sql.size && strchr("?:@$#", sql.data[at]) == NULL)
                (void) sql_text_next_token(sql, &at);
        size_t end = at;
        while (end < sql.size && end - at < LOAD_SHOWN_BYTES && (end == at || sql_scan_is_word(sql.data[end])))
                end++;
        run->problem->error_at = (int) at;
        (void) snprintf(text, sizeof text,
                        "the parameter %.*s has no value: a load needs literal values, with strings in quotes",
                        (int) (end - at), (const char *) sql.data + at);
        load_fail(run->problem, text);
}

static void run_alter(load_run *run, const sql_alter *alter) {
        char cause[ALTER_PROBLEM_BYTES];
        statements_forget(run->c->statements);
        const int code = alter_column(run->c, alter, cause);
        statements_forget(run->c->statements);
        if (code != SQLITE_OK)
                load_judge(run->problem, code, cause);
}

void load_run_sql(load_run *run, rq_bytes sql) {
        entry_context *c = run->c;
        load_problem *problem = run->problem;
        const bool has_old_rules = c->level < SQL_RULES_0_2;
        while (load_goes_on(problem) && !sql_text_blank(sql)) {
                statement st;
                rq_bytes rest;
                if (!has_old_rules)
                        sql = sql_start(sql); /* SQLite counts the places of errors from here */
                if (sql_text_is_vacuum(sql, &rest)) {
                        load_fail(problem, "VACUUM is not available in a load, which is one transaction: send it to "
                                  "/db/execute afterwards");
                        return;
                }
                int begins_at = (int) (sql.data - problem->sql.data);
                sql_alter alter;
                if (c->level >= SQL_RULES_0_3 && sql_alter_read(sql, &alter, &sql)) {
                        run_alter(run, &alter);
                        continue;
                }
                rq_err r = statements_prepare(c->statements, sql, &st, &sql);
                if (r < 0) {
                        problem->error = r;
                        return;
                }
                if (st.problem != NULL) {
                        int error_at = sqlite3_error_offset(c->db);
                        problem->error_at = error_at >= 0 ? begins_at + error_at : -1;
                        load_judge(problem, st.extended_code, st.problem);
                        return;
                }
                if (st.control != CONTROL_NONE && !has_old_rules) {
                        run_control(run, &st);
                        continue;
                }
                if (st.control != CONTROL_NONE) {
                        load_fail(problem, "ROLLBACK, SAVEPOINT and RELEASE are not available in a load, which is one "
                                  "transaction: remove them from the file");
                        statements_release(c->statements, &st);
                        return;
                }
                if (st.stmt == NULL)
                        continue;
                if (st.setting != SETTING_NONE) {
                        run_setting(run, &st);
                } else if (sqlite3_bind_parameter_count(st.stmt) > 0 && !has_old_rules) {
                        statements_release(c->statements, &st);
                        refuse_parameters(run, (size_t) begins_at);
                } else {
                        run_and_release(run, &st);
                }
        }
}
