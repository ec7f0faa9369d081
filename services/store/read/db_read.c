#include "read/db_read.h"

#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "disk/damage.h"
#include "execute/crash.h"
#include "execute/write_refusal.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "core/json_rows.h"
#include "database/sql_watch.h"
#include "storage/past_db.h"
#include "disk/vfs.h"
#include "read/copy_answer.h"
#include "read/past_ask.h"
#include "read/foreign_key_report.h"
#include "read/rows_text.h"
#include "record.h"
#include "request.h"
#include "session_notes.h"
#include "sqlite/cpu_slots.h"
#include "sqlite/sql_error.h"
#include "sqlite/parameters.h"
#include "sqlite/request_settings.h"
#include "sqlite/sqlite_memory.h"
#include "sqlite/statement_ran.h"
#include "sqlite/statements.h"
#include "sqlite/stmt_describe.h"
#include "sqlite/stmt_rows.h"
#include "sqlite/text_functions.h"
#include "sqlite/vector_functions.h"

enum {
        FLUSH_BYTES   = 32 * 1024, /* a piece is sent when there is so much */
        STEPS_TO_LOOK = 1000,      /* steps of SQLite's virtual machine between two looks at the clock and the flag */

        TRY_STEPS_TO_LOOK  = 100,
        TRY_FILE_READS_MAX = 32,         /* each takes some microseconds, from the kernel's memory */
        TRY_BYTES_MAX      = 256 * 1024, /* memory for a quick read; functions take time in proportion */
        TRY_QUERY_BYTES_MAX = 16 * 1024, /* of parameters; their size costs time, too */
        TRY_STATEMENTS_MAX = 4,
        EXACT_US           = 5 * 1000 * 1000,
        EXACT_PAUSE_US     = 50,
        /* A query that took so long isn't tried again at once, though it succeeded. */
        TRY_SLOW_US        = 2 * DB_TRY_US,
};

static const char timed_out_text[] = "query timeout";

struct db_reader {
        files *files;
        sqlite3 *db;
        past_db *past; /* what db reads; NULL: the database as it is */
        uint64_t past_index;
        const applier *applier;
        statements *statements;
        sqlite3_stmt *snapshot; /* the read transaction is open while this statement stands on its row */
        json_writer *json;
        char problem[256];

        /* For the run at hand. */
        const Rq__Request *query;
        const atomic_bool *stop;
        uint64_t deadline_us, index;
        db_read_send send;
        void *send_arg;
        db_read_room room;
        bool gave_up; /* send said stop, or memory is out */
        uint64_t rows, bytes_sent;
        /* What the request has begun; that changes nothing, since all of it is one read
         * transaction. */
        transaction_stack open;
        char late_problem[MOVE_PROBLEM_BYTES]; /* a problem of a statement behind the rows of its text */
        uint64_t waited_us; /* how long the request waited before it came here */
        uint64_t send_us; /* the part of the statement's time in which it waited for its reader */
        const char *over; /* why the answer is larger than the request allows; NULL: it isn't */

        bool in_session;
        session_notes notes;   /* of the request's session; else all 0 */
        request_settings settings;

        uint64_t schema_index; /* the schema in memory is that of this index, or a later one */
        bool is_skewed;        /* a refused or explained statement may have changed SQLite's estimates (hazard 7) */
        bool trying;
        uint64_t try_until_us;
};

static bool is_stopped(const db_reader *r) { return atomic_load_explicit(r->stop, memory_order_relaxed); }
static bool is_late(const db_reader *r) { return r->deadline_us != UINT64_MAX && rq_clock_mono_us() >= r->deadline_us; }

static int must_stop(void *arg) {
        const db_reader *r = arg;
        return r->trying ? rq_clock_mono_us() >= r->try_until_us : cpu_job_must_stop(r->stop, r->deadline_us);
}

static int on_progress(void *arg) {
        const db_reader *r = arg;
        /* An aggregate that found no memory would say so only at its end. */
        return r->stop != NULL && (must_stop(arg) || (!r->trying && sqlite_memory_read_met() != SQLITE_MEMORY_ENOUGH));
}

/* --- what the request's session remembers --------------------------------------- */

static void answer_number(sqlite3_context *context, int64_t number, uint32_t lost) {
        const db_reader *r = sqlite3_user_data(context);
        if ((r->notes.unknown & lost) != 0)
                sqlite3_result_error(context, SESSION_NUMBERS_LOST, -1);
        else
                sqlite3_result_int64(context, number);
}

static void on_changes(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        (void) values;
        answer_number(context, ((const db_reader *) sqlite3_user_data(context))->notes.changes,
                      SESSION_LOST_CHANGES);
}

static void on_total_changes(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        (void) values;
        answer_number(context, ((const db_reader *) sqlite3_user_data(context))->notes.total_changes,
                      SESSION_LOST_TOTAL);
}

static void on_last_insert_rowid(sqlite3_context *context, int count, sqlite3_value **values) {
        (void) count;
        (void) values;
        answer_number(context, ((const db_reader *) sqlite3_user_data(context))->notes.last_insert_id,
                      SESSION_LOST_ID);
}

static rq_err install_numbers(db_reader *r) {
        const int flags = SQLITE_UTF8 | SQLITE_INNOCUOUS;
        const bool good =
                sqlite3_create_function(r->db, "changes", 0, flags, r, on_changes, NULL, NULL) == SQLITE_OK &&
                sqlite3_create_function(r->db, "total_changes", 0, flags, r, on_total_changes, NULL, NULL) ==
                        SQLITE_OK &&
                sqlite3_create_function(r->db, "last_insert_rowid", 0, flags, r, on_last_insert_rowid, NULL, NULL) ==
                        SQLITE_OK;
        return good ? RQ_OK : RQ_ENOMEM;
}

static bool read_notes(const Rq__Request *query, session_notes *ret_notes) {
        return session_notes_read(rq_bytes_of(query->session->notes.data, query->session->notes.len), ret_notes);
}

/* Gives a problem of the request as a whole its code, and returns the problem. */
static const char *fail_request(const db_reader *r, error_code code, const char *problem) {
        json_note_cause(r->json, code);
        return problem;
}

/* Returns a problem, or NULL. */
static const char *enter_session(db_reader *r) {
        r->notes = (session_notes) {0};
        r->in_session = r->query->session != NULL;
        if (!r->in_session)
                return NULL;
        if (!read_notes(r->query, &r->notes))
                return fail_request(r, ERROR_INVALID_REQUEST, SESSION_NOTES_UNREADABLE);
        if (request_settings_enter(&r->settings, &r->notes) < 0)
                return fail_request(r, ERROR_OVERLOADED, "out of memory");
        if (!request_settings_are_plain(&r->settings))
                statements_note_settings(r->statements, true);
        return NULL;
}

static void leave_session(db_reader *r) {
        if (r->settings.said == 0)
                return;
        if (!request_settings_are_plain(&r->settings))
                statements_note_settings(r->statements, false);
        (void) request_settings_end(&r->settings);
}

/* Whether the session's settings would cost the prepared statements. */
static bool has_own_settings(const db_reader *r, const session_notes *notes) {
        const uint32_t keys = 1u << SETTING_FOREIGN_KEYS;
        return notes->said != 0 && (notes->said != keys || ((notes->on & keys) != 0) != r->settings.foreign_keys);
}

/* So that PRAGMA foreign_keys gives the right answer. */
static void follow_foreign_keys(db_reader *r) {
        request_settings_set_database(&r->settings, applier_foreign_keys(r->applier));
        statements_set_foreign_keys(r->statements, r->settings.foreign_keys);
}

static bool in_transaction(const db_reader *r) { return r->open.open || r->query->transaction; }

static void end_answer(db_reader *r, const char *problem) {
        char text[SESSION_NOTES_BYTES];
        json_end(r->json, problem);
        if (r->query->as_of != NULL) {
                char time[PAST_TIME_BYTES];
                past_ask_time(past_commit(past_db_past(r->past))->clock_us, time);
                json_put_as_of(r->json, r->past_index, time,
                               past_ask_is_complete(r->files, r->applier, r->query->as_of, r->past));
        }
        if (!r->in_session)
                return;
        r->notes.index = r->notes.index > r->index ? r->notes.index : r->index;
        const settings_view view = !in_transaction(r) ? SETTINGS_NOW
                                   : !r->open.open && json_status(r->json)->error == ERROR_NONE
                                           ? SETTINGS_AFTER_COMMIT
                                           : SETTINGS_AFTER_ROLLBACK;
        request_settings_note(&r->settings, view, &r->notes);
        session_notes_write(&r->notes, text);
        json_put_session(r->json, text);
}

rq_err db_reader_new_past(files *f, const applier *a, past_db *of, uint64_t index, db_reader **ret_reader) {
        db_reader *r = calloc(1, sizeof *r);
        if (r == NULL)
                return RQ_ENOMEM;
        r->files = f;
        r->past = of;
        r->past_index = index;
        r->open.is_unlimited = true;
        r->applier = a;
        r->deadline_us = UINT64_MAX;
        rq_err e = of != NULL ? past_db_open_reader(of, &r->db) : files_open_reader(f, &r->db);
        if (e == RQ_OK)
                e = text_functions_install(r->db, NULL);
        if (e == RQ_OK)
                e = vector_functions_install(r->db);
        if (e == RQ_OK)
                e = install_numbers(r);
        r->settings = (request_settings) { .db = r->db };
        if (e == RQ_OK)
                e = statements_new(r->db, STATEMENTS_READER, files_extensions(f), &r->statements);
        if (e == RQ_OK) {
                statements_count_in(r->statements, applier_figures(a));
                follow_foreign_keys(r);
        }
        if (e == RQ_OK && (r->json = json_writer_new()) == NULL)
                e = RQ_ENOMEM;
        /* This statement always has one row. So it stays open, and with it the read transaction,
         * until it is reset. No BEGIN and COMMIT are needed. */
        if (e == RQ_OK && sqlite3_prepare_v3(r->db, "SELECT EXISTS (SELECT 1 FROM sqlite_schema)", -1,
                                             SQLITE_PREPARE_PERSISTENT, &r->snapshot, NULL) != SQLITE_OK)
                e = sqlite3_errcode(r->db) == SQLITE_NOMEM ? RQ_ENOMEM : RQ_EIO;
        if (e < 0) {
                (void) db_reader_free(r);
                return e;
        }
        sqlite3_progress_handler(r->db, STEPS_TO_LOOK, on_progress, r);
        *ret_reader = r;
        return RQ_OK;
}

rq_err db_reader_new(files *f, const applier *a, db_reader **ret_reader) {
        return db_reader_new_past(f, a, NULL, 0, ret_reader);
}

db_reader *db_reader_free(db_reader *r) {
        if (r == NULL)
                return NULL;
        (void) sqlite3_finalize(r->snapshot);
        (void) statements_free(r->statements);
        (void) json_writer_free(r->json);
        if (r->db != NULL)
                (void) sqlite3_close(r->db);
        free(r);
        return NULL;
}

rq_bytes db_reader_json(const db_reader *r) { return json_bytes(r->json); }
const result_status *db_reader_status(const db_reader *r) { return json_status(r->json); }
const char *db_reader_problem(const db_reader *r) { return r->problem; }
void db_reader_set_room(db_reader *r, db_read_room room) { r->room = room; }
void db_reader_set_waited(db_reader *r, uint64_t waited_us) { r->waited_us = waited_us; }
void db_reader_set_changed_index(db_reader *r, uint64_t index) { statements_set_changed_index(r->statements, index); }
void db_reader_interrupt(db_reader *r) { sqlite3_interrupt(r->db); }

static rq_bytes sql_of(const Rq__Statement *s) { return rq_bytes_of(s->sql.data, s->sql.len); }

/* --- before anything runs ------------------------------------------------------ */

static bool has_disallowed_pragma(const db_reader *r, const Rq__Request *q) {
        for (size_t i = 0; i < q->n_statements; i++)
                if (statements_pragma_disallowed(r->statements, sql_of(q->statements[i])))
                        return true;
        return false;
}

typedef struct scan {
        bool changes;      /* a statement isn't readonly, or readers may not run it */
        bool needs_view;   /* that statement changes only what belongs to the connection */
        size_t rows_at;    /* the number of the last statement that has columns; SIZE_MAX: none has */
} scan;

/* Looks at all statements of a text, up to the first one that can't be prepared. */
static rq_err scan_text(db_reader *r, rq_bytes sql, scan *ret_scan) {
        scan s = { .rows_at = SIZE_MAX };
        for (size_t i = 0; sql.size > 0 && !s.changes; i++) {
                statement st;
                rq_err e = statements_prepare(r->statements, sql, &st, &sql);
                if (e < 0)
                        return e;
                if (st.problem != NULL) {
                        s.changes = st.code == SQLITE_AUTH && !st.denied;
                        s.needs_view = st.needs_view;
                        s.rows_at = SIZE_MAX; /* the answer will be the error */
                        break;
                }
                if (st.stmt != NULL) {
                        s.changes = !st.readonly;
                        s.needs_view = st.is_void;
                        if (sqlite3_column_count(st.stmt) > 0)
                                s.rows_at = i;
                }
                statements_release(r->statements, &st);
        }
        *ret_scan = s;
        return RQ_OK;
}

/* Finds out whether a request that may mix reads and writes must run elsewhere. DB_READ_DONE: it runs here. */
static db_read_outcome choose_place(db_reader *r) {
        const write_refusal *no_writes = write_refusal_of(r->query);
        if (no_writes != NULL && (no_writes != &write_without_permission || r->past != NULL))
                return DB_READ_DONE;
        for (size_t i = 0; i < r->query->n_statements; i++) {
                scan s;
                if (scan_text(r, sql_of(r->query->statements[i]), &s) < 0)
                        return DB_READ_FAILED;
                if (no_writes == NULL ? s.changes : s.needs_view)
                        return no_writes == NULL ? DB_READ_NEEDS_LOG : DB_READ_NEEDS_VIEW;
        }
        return DB_READ_DONE;
}

/* --- running ------------------------------------------------------------------- */

static bool on_piece(void *arg, json_writer *w) {
        db_reader *r = arg;
        rq_bytes bytes = json_bytes(w);
        if (json_failed(w)) {
                r->gave_up = true;
        } else if (bytes.size >= FLUSH_BYTES) {
                uint64_t begun_us = rq_clock_mono_us();
                r->bytes_sent += bytes.size;
                r->gave_up = !r->send(r->send_arg, r->index, bytes);
                r->send_us += rq_clock_mono_us() - begun_us;
                json_reset_bytes(w);
        }
        return !r->gave_up;
}

static bool on_row(void *arg, json_writer *w) {
        db_reader *r = arg;
        const Rq__Request *q = r->query;
        r->rows++;
        if (q->max_rows > 0 && r->rows > q->max_rows)
                r->over = "the answer has more rows than -max-answer-rows allows: use LIMIT";
        else if (q->max_bytes > 0 && r->bytes_sent + json_bytes(w).size > q->max_bytes)
                r->over = "the answer is larger than -max-answer-size allows: use LIMIT";
        return r->over == NULL && on_piece(r, w);
}

static const char *memory_text(void) {
        switch (sqlite_memory_read_met()) {
        case SQLITE_MEMORY_ONE_MET:
                return "the read needs more memory than half of -max-read-memory: use LIMIT, an index for its ORDER BY "
                       "or GROUP BY, or smaller values";
        case SQLITE_MEMORY_TOGETHER_MET:
                return sqlite_memory_read_refusal();
        case SQLITE_MEMORY_ENOUGH:
                break;
        }
        return NULL;
}

/* The text of an error. SQLite interrupts a statement that works long only because of the deadline. */
static const char *error_text(db_reader *r, int code) {
        const char *memory = (code & 0xff) == SQLITE_NOMEM || (code & 0xff) == SQLITE_INTERRUPT ? memory_text() : NULL;
        if (r->past != NULL && past_db_failure(r->past) == RQ_ECANCELED)
                return "this past state was deleted while it was read";
        if (r->over != NULL || memory != NULL)
                return r->over != NULL ? r->over : memory;
        return (code & 0xff) == SQLITE_INTERRUPT ? timed_out_text : sqlite3_errmsg(r->db);
}

/* rq's own code for the error of error_text(), or ERROR_NONE. */
static error_code error_cause(const db_reader *r, int code) {
        const bool interrupted = (code & 0xff) == SQLITE_INTERRUPT;
        if (r->past != NULL && past_db_failure(r->past) == RQ_ECANCELED)
                return ERROR_GONE;
        if (r->over != NULL)
                return ERROR_RESULT_TOO_LARGE;
        if ((interrupted || (code & 0xff) == SQLITE_NOMEM) && memory_text() != NULL)
                return ERROR_READ_MEMORY_EXCEEDED;
        return interrupted ? ERROR_QUERY_TIMEOUT : ERROR_NONE;
}

/* SQL can cause SQLITE_CORRUPT too, so the scrub decides. */
static void suspect_damage(const db_reader *r, int code) {
        if ((code & 0xff) == SQLITE_CORRUPT && r->past == NULL)
                damage_report(files_damage(r->files), DAMAGE_SUSPECTED, "a read has failed with SQLITE_CORRUPT");
}

/* Writes an error that was found before anything ran. On /db/request it looks the same with and
 * without rows (docs/reference/http-api.md#responses). */
static void note_code(const db_reader *r, int code) {
        suspect_damage(r, code);
        json_note_code(r->json, sql_error_code(code));
        statement_figures_note_error(applier_figures(r->applier), false, code);
}

static void prepare_error(db_reader *r, const char *text) { json_error_result(r->json, text, !r->query->request_mode); }

/* BEGIN and the like. There is nothing to do, but they must come in the right order. */
static bool run_control(db_reader *r, const statement *st, bool *ret_slot) {
        char problem[MOVE_PROBLEM_BYTES];
        transaction_move move = transaction_stack_move(&r->open, st->control, st->savepoint, problem);
        bool good = problem[0] == '\0';
        if (move.kind == CONTROL_SAVEPOINT)
                move.keys = request_settings_keys(&r->settings);
        if (good && move.undoes)
                (void) request_settings_revert_keys(&r->settings, move.closes ? r->settings.outer_keys : move.keys);
        if (good)
                r->gave_up |= transaction_stack_moved(&r->open, &move, st->savepoint) < 0;
        else if (*ret_slot)
                (void) snprintf(r->late_problem, sizeof r->late_problem, "%s", problem);
        else
                json_error_result(r->json, problem, true);
        *ret_slot |= !good;
        return good;
}

static void refuse_write(db_reader *r) {
        const write_refusal *refusal = write_refusal_of(r->query) ?: &write_in_query;
        note_code(r, refusal->code);
        json_note_cause(r->json, refusal->cause);
        prepare_error(r, refusal->text);
}

/* Binds the values of a statement that a reader may run. False: the text ends with an error. */
static bool admit(db_reader *r, const statement *st, parameter_cursor *cursor) {
        char problem[PARAMETER_PROBLEM_BYTES];
        if (!st->readonly) {
                refuse_write(r);
                return false;
        }
        if (parameters_bind(st->stmt, cursor, sql_rules_at(RECORD_FEATURE_LEVEL), problem) < 0)
                (void) snprintf(problem, sizeof problem, "out of memory");
        if (problem[0] != '\0') {
                note_code(r, SQLITE_ERROR);
                json_error_result(r->json, problem, true);
        }
        return problem[0] == '\0';
}

/* False: it has failed, and its error is the text's result. */
static bool run_query(db_reader *r, statement *st, bool answer_rows) {
        int code;
        bool begun = false;
        uint64_t start_us = rq_clock_mono_us(), took_us;
        const uint64_t rows_before = r->rows;
        r->send_us = 0;
        sqlite_memory_read_forgive();
        if (answer_rows) {
                bool qualify = r->query->render != NULL && r->query->render->qualify_columns;
                code = stmt_rows_run(st->stmt, r->json, qualify, on_row, r, &begun);
                if (code == SQLITE_DONE && begun)
                        json_rows_end(r->json, 1000 * (rq_clock_mono_us() - start_us));
        } else {
                do
                        code = sqlite3_step(st->stmt);
                while (code == SQLITE_ROW);
        }
        took_us = rq_clock_mono_us() - start_us;
        if (r->trying)
                r->gave_up |= code != SQLITE_DONE;
        else
                statements_ran(r->statements, st, took_us, r->schema_index);
        if (!r->trying || code == SQLITE_DONE) /* else a thread runs it again */
                statement_ran(applier_figures(r->applier), st->figure,
                              &(statement_run) { .took_ns = 1000 * (took_us - r->send_us),
                                                 .waited_us = r->send_us + r->waited_us,
                                                 .rows = r->rows - rows_before,
                                                 .failed = code != SQLITE_DONE,
                                                 .rights = request_rights(r->query),
                                                 .user = request_user(r->query) },
                              st->stmt);
        if (code == SQLITE_DONE || r->gave_up)
                return code == SQLITE_DONE;
        note_code(r, r->over != NULL ? SQLITE_TOOBIG : sql_error_refine(code, sqlite3_extended_errcode(r->db)));
        json_note_cause(r->json, error_cause(r, code));
        if (begun)
                json_rows_failed(r->json, error_text(r, code));
        else
                json_error_result(r->json, error_text(r, code), true);
        return false;
}

/* Gives the settings what a statement would do to them on the writer. SQLite sees none of the client's transactions
 * here, and ends defer_foreign_keys within them, too. */
static rq_err follow_settings(db_reader *r, const statement *st) {
        if (request_settings_ignore(&r->settings, st->setting, st->stmt, in_transaction(r)))
                return RQ_OK;
        if (st->setting != SETTING_NONE)
                return request_settings_set(&r->settings, st->setting, st->setting_on, in_transaction(r));
        if (r->settings.said == 0 || !rq_sqlite_uses_database(st->stmt))
                return RQ_OK;
        return in_transaction(r) ? request_settings_begin_transaction(&r->settings)
                                 : request_settings_end_transaction(&r->settings);
}

/* Runs one statement of a text. *slot: the text's result has been written. After that, a statement can only change a
 * setting, begin a transaction or end the open one. False: the text ends here. */
static bool run_statement(db_reader *r, statement *st, parameter_cursor *cursor, bool answer_rows, bool *slot) {
        const bool begins = (st->control == CONTROL_BEGIN || st->control == CONTROL_SAVEPOINT) &&
                            r->query->request_mode && !r->query->as_query;
        bool goes_on = st->readonly || r->open.open;
        if (st->control != CONTROL_NONE && (!*slot || r->open.open || begins)) {
                goes_on = run_control(r, st, slot);
        } else if (!*slot) {
                *slot = true;
                if (!admit(r, st, cursor))
                        return false;
                goes_on = run_query(r, st, answer_rows);
                *slot = answer_rows || !goes_on;
        }
        r->gave_up |= follow_settings(r, st) < 0;
        return goes_on;
}

/* Runs all statements of a text. The text's result is the rows of the last statement that has some. */
static rq_err run_text(db_reader *r, const Rq__Statement *in) {
        rq_bytes rest = sql_of(in);
        parameter_cursor cursor = { .parameters = in->parameters, .count = in->n_parameters };
        size_t rows_at = 0;
        bool go_on = true, slot = false;

        if (rest.size == 0)
                return RQ_OK;
        if (is_late(r)) {
                json_note_cause(r->json, ERROR_QUERY_TIMEOUT);
                json_error_result(r->json, timed_out_text, true);
                return RQ_OK;
        }
        for (size_t i = 0; rest.size > 0 && go_on && !(slot && statements_blank(rest)); i++) {
                statement st;
                rq_bytes sql = rest;
                rq_err e = statements_prepare(r->statements, sql, &st, &rest);
                cursor.is_last = cursor.count > 0 && statements_blank(rest);
                if (e < 0 || (slot && !r->open.open && st.problem != NULL))
                        return e;
                if (st.problem != NULL && st.code == SQLITE_INTERRUPT) {
                        note_code(r, st.code);
                        json_note_cause(r->json, error_cause(r, st.code));
                        prepare_error(r, error_text(r, st.code));
                        return RQ_OK;
                }
                if (st.problem != NULL) {
                        note_code(r, st.extended_code);
                        json_note_cause(r->json, st.is_write ? ERROR_WRITE_IN_QUERY : ERROR_NONE);
                        if (st.place != NULL)
                                json_note_offset(r->json, (size_t) (st.place - in->sql.data));
                        prepare_error(r, st.problem);
                        return RQ_OK;
                }
                if (i == 0 && st.stmt != NULL && !statements_blank(rest)) {
                        scan s;
                        statements_release(r->statements, &st);
                        e = scan_text(r, sql, &s);
                        if (e >= 0 && s.changes && r->query->in_read_transaction) { /* a later write would be skipped */
                                refuse_write(r);
                                return RQ_OK;
                        }
                        if (e >= 0)
                                e = statements_prepare(r->statements, sql, &st, &rest);
                        if (e < 0)
                                return e;
                        rows_at = s.rows_at;
                }
                if (st.stmt != NULL) {
                        bool answer_rows = i == rows_at && sqlite3_column_count(st.stmt) > 0;
                        go_on = run_statement(r, &st, &cursor, answer_rows, &slot);
                        statements_release(r->statements, &st);
                }
        }
        if (!slot)
                json_empty_result(r->json, true);
        return RQ_OK;
}

static db_read_outcome fail(db_reader *r, const char *text) {
        (void) snprintf(r->problem, sizeof r->problem, "%s", text);
        return DB_READ_FAILED;
}

/* --- answers that are files ------------------------------------------------------ */

static bool send_bytes(void *arg, rq_bytes piece) {
        db_reader *r = arg;
        r->gave_up = !r->send(r->send_arg, r->index, piece);
        return !r->gave_up;
}

static db_read_outcome refuse(db_reader *r, const char *text) {
        (void) fail(r, text);
        return DB_READ_INVALID;
}

static db_read_outcome refuse_with_code(db_reader *r, int code, const char *text) {
        const db_read_outcome outcome = refuse(r, text);
        suspect_damage(r, code);
        return code == SQLITE_AUTH && request_rights(r->query).size > 0 ? DB_READ_DENIED : outcome;
}

/* Sends the rows of one statement, which must have some, as a file. */
static db_read_outcome export_rows(db_reader *r, rows_text_form form) {
        const Rq__Statement *in = r->query->n_statements == 1 ? r->query->statements[0] : NULL;
        parameter_cursor cursor = { .parameters = in != NULL ? in->parameters : NULL,
                                    .count = in != NULL ? in->n_parameters : 0 };
        char problem[PARAMETER_PROBLEM_BYTES] = "";
        statement st = {0};
        rq_bytes rest = {0};
        if (in == NULL)
                return refuse(r, "a file has the rows of one statement");
        if (statements_prepare(r->statements, sql_of(in), &st, &rest) < 0)
                return fail(r, "out of memory");
        if (st.problem != NULL)
                return refuse_with_code(r, st.code, st.problem);
        const char *why = st.stmt == NULL || sqlite3_column_count(st.stmt) == 0 || !statements_blank(rest)
                                  ? "a file has the rows of one statement"
                          : !st.readonly ? STATEMENTS_IN_QUERY
                                         : NULL;
        if (why == NULL && parameters_bind(st.stmt, &cursor, sql_rules_at(RECORD_FEATURE_LEVEL), problem) < 0)
                why = "out of memory";
        if (why == NULL && problem[0] != '\0')
                why = problem;
        db_read_outcome outcome = why != NULL ? refuse(r, why) : DB_READ_DONE;
        if (why == NULL) {
                int code = rows_text_run(st.stmt, form, send_bytes, r);
                if (r->gave_up || is_stopped(r))
                        outcome = DB_READ_STOPPED;
                else if (code != SQLITE_DONE)
                        outcome = code == SQLITE_NOMEM ? fail(r, "out of memory")
                                                       : refuse_with_code(r, code, error_text(r, code));
        }
        if (st.stmt != NULL)
                statements_release(r->statements, &st);
        return outcome;
}

static bool is_backup(const Rq__Request *q) { return request_export_content(q) == RQ__EXPORT__CONTENT_BACKUP; }

static db_read_outcome copy_database(db_reader *r) {
        copy_answer a = { .files = r->files, .db = r->db, .past = r->past, .snapshot = r->snapshot,
                          .index = r->index, .stop = r->stop, .send = r->send, .room = r->room,
                          .arg = r->send_arg };
        const rq_err e = copy_answer_run(&a, r->query->exported->backup);
        if (e == RQ_OK)
                return DB_READ_DONE;
        if (is_stopped(r) || a.gave_up)
                return DB_READ_STOPPED;
        if (e == RQ_EINVAL)
                return refuse(r, a.problem);
        suspect_damage(r, e == RQ_ECORRUPT ? SQLITE_CORRUPT : SQLITE_OK);
        (void) snprintf(r->problem, sizeof r->problem, "the backup failed: %.200s",
                        a.problem[0] != '\0' ? a.problem : rq_err_text(e));
        return DB_READ_FAILED;
}

static db_read_outcome report_foreign_keys(db_reader *r) {
        RQ_CLEANUP(rq_buf_done) rq_buf report = {0};
        const foreign_key_question question = { .check = r->query->exported->foreign_keys->check,
                                                .enforced = applier_foreign_keys(r->applier), .index = r->index };
        const int code = foreign_key_report(r->db, &question, &report);
        if (code != SQLITE_OK)
                return is_stopped(r) ? DB_READ_STOPPED
                                     : fail(r, code == SQLITE_INTERRUPT || code == SQLITE_NOMEM
                                                       ? error_text(r, code) : sqlite3_errstr(code));
        return send_bytes(r, rq_buf_bytes(&report)) ? DB_READ_DONE : DB_READ_STOPPED;
}

static db_read_outcome answer_file(db_reader *r) {
        json_reset_bytes(r->json); /* the answer isn't JSON */
        r->problem[0] = '\0';
        if (is_backup(r->query))
                return copy_database(r);
        if (request_export_content(r->query) == RQ__EXPORT__CONTENT_FOREIGN_KEYS)
                return report_foreign_keys(r);
        switch (r->query->exported->rows->format) {
        case RQ__ROWS__FORMAT__SPREADSHEET: return export_rows(r, ROWS_TEXT_SPREADSHEET);
        case RQ__ROWS__FORMAT__NDJSON: return export_rows(r, ROWS_TEXT_NDJSON);
        default: return export_rows(r, ROWS_TEXT_CSV);
        }
}

/* --- all in one transaction ------------------------------------------------------ */

/* A write that cannot be prepared fails here, and must end its transaction as it would in the log. */
static bool has_failed_as_whole(const db_reader *r) {
        const Rq__Request *q = r->query;
        return q->transaction && q->request_mode && !q->as_query && json_status(r->json)->error != ERROR_NONE;
}

static db_read_outcome run_in_snapshot(db_reader *r) {
        if (r->query->kind == RQ__REQUEST__KIND__EXPORT)
                return answer_file(r);
        const bool describe = r->query->render != NULL && r->query->render->describe;
        const db_read_outcome place = r->query->request_mode && !describe ? choose_place(r) : DB_READ_DONE;
        if (place != DB_READ_DONE)
                return place == DB_READ_FAILED ? fail(r, "out of memory") : place;
        if (request_settings_begin_transaction(&r->settings) < 0)
                return fail(r, "out of memory");
        r->late_problem[0] = '\0';
        for (size_t i = 0; i < r->query->n_statements && r->over == NULL && !has_failed_as_whole(r); i++) {
                /* Many small results are sent before the end, too. */
                const Rq__Statement *text = r->query->statements[i];
                if ((describe ? stmt_describe(r->statements, sql_of(text), r->json) : run_text(r, text)) < 0 ||
                    json_failed(r->json))
                        return fail(r, "out of memory");
                if (is_stopped(r) || r->gave_up || !on_piece(r, r->json))
                        return DB_READ_STOPPED;
        }
        end_answer(r, r->late_problem[0] != '\0' ? r->late_problem
                      : r->open.open             ? fail_request(r, ERROR_TRANSACTION_LEFT_OPEN, transaction_left_open)
                                                 : NULL);
        return json_failed(r->json) ? fail(r, "out of memory") : DB_READ_DONE;
}

static bool begin_snapshot(db_reader *r) { return sqlite3_step(r->snapshot) == SQLITE_ROW; }

/* Reads statistics anew. SQLite itself notices that the schema has changed, but not that ANALYZE
 * has written new statistics, nor that foreign keys were switched. */
static void renew_statistics(db_reader *r) {
        if (r->trying || (applier_schema_index(r->applier) <= r->schema_index && !r->is_skewed))
                return;
        r->is_skewed = false;
        (void) sqlite3_exec(r->db, "PRAGMA writable_schema=RESET", NULL, NULL, NULL);
        follow_foreign_keys(r);
}

/* Begins the transaction again until no commit was under way meanwhile. Then the transaction sees
 * exactly one index, and not just at most one (hazard 21). Sets r->index, since the writer may move on at once. */
static bool begin_exactly(db_reader *r) {
        for (uint64_t until_us = rq_clock_mono_us() + EXACT_US; rq_clock_mono_us() < until_us && !is_stopped(r);) {
                (void) sqlite3_reset(r->snapshot);
                uint64_t index = applier_lo(r->applier);
                if (!begin_snapshot(r))
                        return false;
                if (applier_hi(r->applier) == index) {
                        r->index = index;
                        return true;
                }
                (void) usleep(EXACT_PAUSE_US);
        }
        return false;
}

db_read_outcome db_reader_run(db_reader *r, const Rq__Request *query, const atomic_bool *stop,
                              db_read_send send, void *arg, uint64_t *ret_index) {
        const json_options options = stmt_rows_options(query->render, query->error_codes);
        uint64_t applied_index = applier_lo(r->applier);
        crash_reading(query->n_statements > 0 ? query : NULL);
        r->query = query;
        r->send = send;
        r->send_arg = arg;
        r->deadline_us = query->db_timeout_us == 0 ? UINT64_MAX : rq_clock_mono_us() + query->db_timeout_us;
        r->stop = stop;
        r->gave_up = false;
        r->rows = r->bytes_sent = 0;
        r->over = NULL;

        renew_statistics(r);
        if (r->past == NULL)
                statements_set_changed_index(r->statements, applier_changed_index(r->applier));
        statements_hide_answers(r->statements, request_hides_answers(query));
        statements_set_rights(r->statements, request_rights(query));
        json_begin(r->json, &options);
        sqlite_memory_read_begin();
        db_read_outcome outcome;
        const char *problem = enter_session(r);
        const bool exact = is_backup(query) && r->past == NULL;
        if (problem != NULL || has_disallowed_pragma(r, query)) {
                r->index = applier_lo(r->applier);
                json_end(r->json, problem != NULL ? problem : fail_request(r, ERROR_SQLITE_AUTH, "disallowed pragma"));
                outcome = json_failed(r->json) ? fail(r, "out of memory") : DB_READ_DONE;
        } else if (!begin_snapshot(r)) {
                suspect_damage(r, sqlite3_errcode(r->db));
                outcome = is_stopped(r) ? DB_READ_STOPPED : fail(r, sqlite3_errmsg(r->db));
        } else if (exact && !begin_exactly(r)) {
                outcome = is_stopped(r) ? DB_READ_STOPPED
                                        : fail(r, "no moment between two writes was found for the backup, try again");
        } else {
                /* Everything that the transaction can see was about to be committed before now
                 * (hazard 21). */
                if (!exact)
                        r->index = r->past != NULL ? r->past_index : applier_hi(r->applier);
                if (!r->trying)
                        r->schema_index = applied_index;
                if (!is_backup(query))
                        rq_sqlite_watch(must_stop, r);
                outcome = run_in_snapshot(r);
                rq_sqlite_watch(NULL, NULL);
                transaction_stack_ended(&r->open);
        }
        (void) sqlite3_reset(r->snapshot);
        r->is_skewed |= statements_take_skewed(r->statements);
        leave_session(r);
        sqlite_memory_read_end();
        crash_reading(NULL);
        r->stop = NULL;
        if (outcome == DB_READ_DONE || outcome == DB_READ_NEEDS_LOG)
                *ret_index = r->index;
        return outcome;
}

/* --- in no time ------------------------------------------------------------------ */

static bool is_small(const Rq__Request *q) {
        size_t bytes = 0;
        if (q->kind == RQ__REQUEST__KIND__EXPORT || q->n_statements == 0 || q->n_statements > TRY_STATEMENTS_MAX)
                return false;
        for (size_t i = 0; i < q->n_statements; i++)
                for (size_t k = 0; k < q->statements[i]->n_parameters; k++) {
                        const Rq__Value *v = q->statements[i]->parameters[k]->value;
                        if (v != NULL && v->kind_case == RQ__VALUE__KIND_TEXT)
                                bytes += v->text.len;
                        else if (v != NULL && v->kind_case == RQ__VALUE__KIND_BLOB)
                                bytes += v->blob.len;
                        bytes += sizeof *v;
                }
        return bytes <= TRY_QUERY_BYTES_MAX;
}

static bool send_nothing(void *arg, uint64_t index, rq_bytes json) {
        (void) arg;
        (void) index;
        (void) json;
        return false;
}

bool db_reader_try(db_reader *r, const Rq__Request *query, size_t bytes_max, uint64_t *ret_index) {
        static const atomic_bool never = false;
        uint64_t schema_index = applier_schema_index(r->applier), index;
        /* If the schema has changed, it must be read again, and every statement be prepared again.
         * That is for a thread that has the time. */
        if (schema_index > r->schema_index || r->is_skewed || !is_small(query) ||
            !statements_is_trusted(r->statements, sql_of(query->statements[0]), schema_index))
                return false;
        session_notes notes = {0};
        if (query->session != NULL && (!read_notes(query, &notes) || has_own_settings(r, &notes)))
                return false; /* settings cost all prepared statements */

        uint64_t start_us = rq_clock_mono_us();
        r->trying = true;
        r->try_until_us = start_us + DB_TRY_US;
        sqlite3_progress_handler(r->db, TRY_STEPS_TO_LOOK, on_progress, r);
        statements_trusted_begin(r->statements, schema_index);
        sqlite_memory_limit(TRY_BYTES_MAX);
        vfs_hasty_begin(TRY_FILE_READS_MAX);
        db_read_outcome outcome = db_reader_run(r, query, &never, send_nothing, NULL, &index);
        (void) vfs_hasty_end();
        sqlite_memory_limit(0);
        sqlite3_progress_handler(r->db, STEPS_TO_LOOK, on_progress, r);
        r->trying = false;

        bool done = outcome == DB_READ_DONE && r->over == NULL && db_reader_json(r).size <= bytes_max &&
                    !damage_was_met(false);
        statements_trusted_end(r->statements, !done || rq_clock_mono_us() - start_us > TRY_SLOW_US);
        if (done)
                *ret_index = index;
        return done;
}
