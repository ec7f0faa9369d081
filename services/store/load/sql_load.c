#include "load/sql_load.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "load/load_problem.h"
#include "load/rows_load.h"
#include "load/schema_checks.h"
#include "load/text_load.h"
#include "sqlite/connection.h"
#include "sqlite/sql_error.h"
#include "undo/plan_run.h"
#include "undo/undo_response.h"
#include "undo_released/released.h"

/* All processes together are to take no more than 32 MiB for a load; consensus takes 10 to 13 of
 * them. */
enum { CACHE_KIB = 10 * 1024 };

typedef struct sql_load {
        entry_context *c;
        load_problem problem;
        uint64_t last_write;
        const load_demands *demands;
        bool has_rows; /* the file has rows, not SQL text, */
        bool is_undo;  /* or changes that are to be taken back */
        rows_load_outcome rows;
        undo_outcome undo;
        text_load_outcome text;
        bool changed_schema;
        load_warnings *warnings; /* NULL: nobody asks */
} sql_load;

static bool has_old_rules(const entry_context *c) { return c->level < SQL_RULES_0_2; }

/* Reports a row of PRAGMA foreign_key_check. */
static void fail_for(sql_load *l, sqlite3_stmt *violation) {
        char text[LOAD_CAUSE_BYTES];
        const char *words[3]; /* table, rowid, parent */
        for (int i = 0; i < 3; i++)
                /* The row has no rowid, or memory is out. */
                words[i] = (const char *) sqlite3_column_text(violation, i) ?: "?";
        (void) snprintf(text, sizeof text,
                        "FOREIGN KEY constraint failed: table %.100s, rowid %s: no such row in %.100s%s", words[0],
                        words[1], words[2],
                        l->c->rules.loads_check_foreign_keys
                                ? ". For existing rows, run rqctl foreign-keys check" : "");
        load_fail(&l->problem, text);
}

static void check_foreign_keys(sql_load *l) {
        sqlite3_stmt *violations = NULL;
        if (!entry_foreign_keys(l->c))
                return;
        int code = sqlite3_prepare_v2(l->c->db, "PRAGMA foreign_key_check", -1, &violations, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_step(violations);
        if (code == SQLITE_ROW)
                fail_for(l, violations);
        else if (code != SQLITE_DONE)
                load_judge_last(&l->problem, false);
        (void) sqlite3_finalize(violations);
}

/* Turns foreign keys off for a load, and on again. A dump's tables come in any order, and children
 * may come before their parents. */
static void enforce_foreign_keys(const entry_context *c, bool enforced) {
        if (entry_foreign_keys(c))
                (void) sqlite3_db_config(c->db, SQLITE_DBCONFIG_ENABLE_FKEY, enforced ? 1 : 0, NULL);
}

/* Allows what a dump needs and other writes may not do. */
static void set_trust(entry_context *c, bool trusted) {
        (void) sqlite3_db_config(c->db, SQLITE_DBCONFIG_DEFENSIVE, trusted ? 0 : 1, NULL);
        statements_allow_own_tables(c->statements, trusted);
}

/* Whether a word in double quotes is a text ("open") where no column has that name. SQLite's shell
 * takes it so. Returns the setting from before. */
static int take_double_quotes(sqlite3 *db, int option, int taken) {
        int before = 0;
        (void) sqlite3_db_config(db, option, -1, &before);
        (void) sqlite3_db_config(db, option, taken, NULL);
        return before;
}

/* Answers how many rows were loaded, and lists the others. */
static void answer_rows(const rows_load_outcome *rows, json_writer *answer, uint64_t elapsed_ns) {
        static const json_column columns[] = { { .name = "line", .type = "integer" },
                                               { .name = "error", .type = "text" } };
        json_write_result(answer, false, 0, (int64_t) rows->loaded, elapsed_ns);
        if (rows->left_out_count == 0)
                return;
        json_rows_begin(answer, columns, 2, (const char *const[]) { "integer", "text" });
        for (size_t i = 0; i < rows->left_out_count && i < ROWS_LOAD_LISTED_MAX; i++) {
                json_row(answer);
                json_cell_integer(answer, (int64_t) rows->left_out[i].line);
                json_cell_text(answer, rq_bytes_text(rows->left_out[i].why));
        }
        if (rows->left_out_count > ROWS_LOAD_LISTED_MAX) {
                char more[64];
                (void) snprintf(more, sizeof more, "and %llu more",
                                (unsigned long long) (rows->left_out_count - ROWS_LOAD_LISTED_MAX));
                json_row(answer);
                json_cell_null(answer);
                json_cell_text(answer, rq_bytes_text(more));
        }
        json_rows_end(answer, elapsed_ns);
}

static rq_err answer_result(const sql_load *l, json_writer *answer, uint64_t started_ns) {
        static const json_options plain = { .codes = true };
        json_begin(answer, &plain);
        json_note_code(answer, sql_error_code(l->problem.code));
        if (l->is_undo && (l->problem.text[0] == '\0' || l->undo.is_incomplete))
                return undo_response_write(&l->undo, rq_clock_mono_ns() - started_ns, answer);
        if (l->problem.text[0] != '\0')
                json_error_result(answer, l->problem.text, false);
        else if (l->rows.loaded + l->rows.left_out_count > 0)
                answer_rows(&l->rows, answer, rq_clock_mono_ns() - started_ns);
        else if (!l->text.has_comments_only)
                json_write_result(answer, l->text.inserted, l->text.last_id, l->text.changes,
                                  rq_clock_mono_ns() - started_ns);
        json_end(answer, NULL);
        return RQ_OK;
}

static void take_changes_back(sql_load *l, int fd) {
        entry_context *c = l->c;
        const plan_input input = { .functions = &c->functions, .capture = c->capture, .io = c->io, .fd = fd,
                                   .last_write = l->last_write, .foreign_keys = entry_foreign_keys(c) };
        if (plan_is_in(c->io, fd))
                plan_run(&input, &l->undo);
        else
                undo_released_run(&input, c->level, &l->undo);
        if (l->undo.error < 0)
                l->problem.error = l->undo.error;
        else if (l->undo.code != SQLITE_OK)
                load_judge(&l->problem, l->undo.code, l->undo.problem);
        else if (l->undo.problem[0] != '\0')
                load_refuse(&l->problem, "%s", l->undo.problem);
}

/* Undo and the changes of a branch may bring vectors from before the index was created or its column was altered. */
static void take_changes_back_with_vectors(sql_load *l, int fd) {
        vector_guard *guard = &l->c->vectors;
        vector_guard_begin(guard, VECTOR_WATCH_ROWS);
        take_changes_back(l, fd);
        if (!load_goes_on(&l->problem)) {
                (void) vector_guard_cancel(guard);
                return;
        }
        const int code = vector_guard_end(guard);
        if (code != SQLITE_OK && !load_is_trouble(&l->problem, code))
                load_refuse(&l->problem, "%s" PLAN_VECTOR_ADVICE, guard->problem);
}

static void run_text(sql_load *l, int fd) {
        static const char version[] = "PRAGMA schema_version";
        const int before = connection_get_number(l->c->db, version);
        RQ_CLEANUP(load_baseline_done) load_baseline baseline = {0};
        char refusal[LOAD_REFUSAL_BYTES] = "";
        int code = load_baseline_take(l->c->db, l->demands, &baseline);
        if (code == SQLITE_OK)
                l->text = text_load_run(l->c, fd, &l->problem);
        l->changed_schema = load_goes_on(&l->problem) && connection_get_number(l->c->db, version) != before;
        if (l->changed_schema)
                code = load_judge_sql(l->c->db, l->demands, &baseline, refusal);
        if (code != SQLITE_OK && !load_is_trouble(&l->problem, code))
                load_refuse(&l->problem, "cannot check the loaded schema: %s", sqlite3_errstr(code));
        else if (refusal[0] != '\0')
                load_refuse(&l->problem, "%s", refusal);
}

static void run_file(sql_load *l, int fd) {
        if (l->is_undo)
                take_changes_back_with_vectors(l, fd);
        else if (l->has_rows)
                rows_load_run(l->c, fd, &l->problem, &l->rows);
        else
                run_text(l, fd);
}

/* Runs the load in a transaction of its own. index: of its entry. */
static void run(sql_load *l, int fd, uint64_t index) {
        entry_context *c = l->c;
        load_problem *problem = &l->problem;
        if (sqlite3_exec(c->db, "BEGIN", NULL, NULL, NULL) == SQLITE_OK)
                run_file(l, fd);
        else
                load_judge_last(problem, false);
        if (load_goes_on(problem) && !l->is_undo)
                check_foreign_keys(l);
        if (l->warnings != NULL && !l->is_undo && problem->error >= 0 && problem->text[0] != '\0')
                schema_checks_explain(c->db, problem->text, l->warnings);
        rq_err r = request_settings_end(&c->settings);
        if (r < 0 && problem->error >= 0)
                problem->error = r;
        statements_forget(c->statements);
        atomic_store(&c->schema_index, index);
        if (load_goes_on(problem) && entry_commit(c) != SQLITE_OK)
                load_judge_last(problem, false);
        if (!load_goes_on(problem) && !sqlite3_get_autocommit(c->db))
                (void) sqlite3_exec(c->db, "ROLLBACK", NULL, NULL, NULL);
}

rq_err sql_load_run(entry_context *c, const record_header *header, int fd, uint64_t last_write,
                    const load_demands *demands, json_writer *answer, sql_load_outcome *ret_outcome) {
        load_warnings warnings = {0};
        sql_load l = { .c = c, .last_write = last_write, .demands = demands, .problem = { .c = c, .fd = fd },
                       .warnings = answer != NULL ? &warnings : NULL };
        uint64_t started_ns = rq_clock_mono_ns();
        c->home.set_clock(c->home.arg, header->clock_us);
        writer_functions_begin_entry(&c->functions, header->seed, header->step_budget);
        set_trust(c, true);
        enforce_foreign_keys(c, false);
        int cache = connection_lower_cache(c->db, CACHE_KIB);
        int in_schema = has_old_rules(c) ? 0 : take_double_quotes(c->db, SQLITE_DBCONFIG_DQS_DDL, 1);
        int in_others = has_old_rules(c) ? 0 : take_double_quotes(c->db, SQLITE_DBCONFIG_DQS_DML, 1);
        l.has_rows = !has_old_rules(c) && rows_load_is_for(c->io, fd);
        l.is_undo = (c->level >= SQL_RULES_0_6 && plan_is_in(c->io, fd)) || undo_released_is_for(c->io, fd, c->level);
        if (l.is_undo) /* it writes only what was recorded, and must be able to revert any deletion */
                write_budget_set(&c->functions.bytes, 0, 0);
        run(&l, fd, header->index);
        if (!has_old_rules(c)) {
                (void) take_double_quotes(c->db, SQLITE_DBCONFIG_DQS_DDL, in_schema);
                (void) take_double_quotes(c->db, SQLITE_DBCONFIG_DQS_DML, in_others);
        }
        enforce_foreign_keys(c, true);
        set_trust(c, false);
        connection_set_cache(c->db, cache);
        /* It is full of pages that nobody may ask for, and others need its memory. */
        (void) connection_empty_cache(c->db);
        c->analyzed = true; /* the load may have written statistics, so those in memory are read anew */
        entry_rolled_back(c);
        if (l.problem.error >= 0)
                l.problem.error = entry_end_temporary(c);
        if (l.problem.error >= 0 && answer != NULL)
                l.problem.error = answer_result(&l, answer, started_ns);
        free(l.rows.left_out);
        free(l.undo.left);
        omissions_done(&l.undo.omitted);
        if (l.problem.error < 0)
                return l.problem.error;
        (void) strcpy(ret_outcome->problem, l.problem.text);
        ret_outcome->changed_schema = l.changed_schema;
        ret_outcome->warnings = warnings;
        ret_outcome->is_transient = l.undo.is_transient;
        ret_outcome->is_of_file = l.problem.is_of_file && !l.undo.is_incomplete; /* its response has the lists */
        const uint64_t hash = l.is_undo    ? rq_hash_mix(l.undo.done, l.undo.left_count)
                              : l.has_rows ? l.rows.hash
                                           : l.text.hash;
        ret_outcome->hash = rq_hash_mix(hash, l.problem.text[0] != '\0');
        return RQ_OK;
}
