#include "branches/branch.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/list.h"
#include "disk/damage.h"
#include "disk/free_room.h"
#include "execute/crash.h"
#include "execute/request_run.h"
#include "record.h"
#include "request.h"
#include "size_limit.h"
#include "sqlite/connection.h"
#include "sqlite/cpu_slots.h"
#include "sqlite/sqlite_memory.h"
#include "sqlite/stmt_rows.h"
#include "sqlite/temporary_image.h"

enum { CACHE_KIBIBYTES = 2048, FLUSH_BYTES = 32 * 1024, HELD_BYTES_MAX = 64 * 1024 * 1024 };
enum { TEMPORARY_EXTRA_BYTES = 32 * 1024 * 1024 }; /* a session's temporary tables, and their journal */

static const char *const header_pragmas[] = { "PRAGMA user_version", "PRAGMA application_id" };
enum { HEADER_PRAGMAS = sizeof header_pragmas / sizeof header_pragmas[0] };

struct branch {
        past_db *db;
        int folder_fd;
        change_log *changes;
        capture *capture;
        obstacle nothing; /* no entry is left out here */
        entry_context context;
        uint64_t index, clock_us; /* of its last request */
        int header_values[HEADER_PRAGMAS];
        uint64_t first_bytes;     /* of the state that it began with */
        uint64_t size_limit, own_bytes_max;

        /* For the request at hand. */
        request_run run;
        session_notes notes;
        Rq__Temporary temporary;
        const Rq__Request *query;
        const atomic_bool *stop;
        branch_send send;
        void *send_arg;
        uint64_t deadline_us, rows, bytes_sent, memory_failures;
        const char *problem;
        bool gave_up;
};

static rq_err failure(void *arg) {
        const branch *b = arg;
        if (past_db_failure(b->db) < 0)
                return RQ_EIO;
        return sqlite_memory_failures() != b->memory_failures ? RQ_ENOMEM : RQ_OK;
}

static void set_clock(void *arg, uint64_t clock_us) { past_db_set_clock(((branch *) arg)->db, clock_us); }

static int stops(void *arg) {
        branch *b = arg;
        if (b->stop == NULL)
                return false;
        const bool must_stop = cpu_job_must_stop(b->stop, b->deadline_us);
        if (must_stop && rq_clock_mono_us() >= b->deadline_us)
                b->problem = "the request took longer than db_timeout";
        return must_stop || b->problem != NULL;
}

/* --- life ------------------------------------------------------------------------------------ */

static rq_err record_changes(branch *b, const files *f) {
        const change_log_options options = { .io = &files_io_kernel, .store_fd = files_folder_fd(f), .unnamed = true };
        rq_err r = change_log_new(&options, &b->changes);
        if (r < 0)
                return r;
        change_log_use(b->changes, 0, UINT64_MAX);
        r = change_log_begin(b->changes, &(rq_uuid) {0}, 0);
        if (r >= 0)
                r = capture_new(b->changes, &b->capture);
        if (r >= 0)
                capture_attach(b->capture, past_db_connection(b->db));
        b->context.capture = b->capture;
        return r;
}

/* These values are in no row, so apply would drop them silently. As schema changes, they make it refuse. */
static rq_err watch_header(branch *b, bool is_first) {
        for (size_t i = 0; i < HEADER_PRAGMAS && b->capture != NULL; i++) {
                sqlite3_stmt *stmt = NULL;
                char sql[64];
                int code = sqlite3_prepare_v2(past_db_connection(b->db), header_pragmas[i], -1, &stmt, NULL);
                if (code == SQLITE_OK)
                        code = sqlite3_step(stmt);
                const int value = code == SQLITE_ROW ? sqlite3_column_int(stmt, 0) : 0;
                (void) sqlite3_finalize(stmt);
                if (code != SQLITE_ROW)
                        return connection_error(code);
                (void) snprintf(sql, sizeof sql, "%s = %d", header_pragmas[i], value);
                if (!is_first && value != b->header_values[i])
                        capture_schema(b->capture, sql);
                b->header_values[i] = value;
        }
        return RQ_OK;
}

static void branch_freep(branch **b) { *b = branch_free(*b); }

rq_err branch_new(files *f, const applier *a, past_db *take_db, branch **ret_branch) {
        const entry_options options = { .spill_dir_fd = -1, .figures = applier_figures(a),
                                        .temporaries = applier_temporaries(a), .database = applier_database(a) };
        RQ_CLEANUP(branch_freep) branch *b = calloc(1, sizeof *b);
        if (b == NULL) {
                (void) past_db_close(take_db);
                return RQ_ENOMEM;
        }
        b->db = take_db;
        b->first_bytes = past_db_bytes(b->db);
        b->own_bytes_max = BRANCH_OWN_BYTES_MAX;
        b->folder_fd = files_folder_fd(f);
        b->memory_failures = sqlite_memory_failures();
        sqlite3 *db = past_db_connection(b->db);
        const entry_home home = { .failure = failure, .set_clock = set_clock, .arg = b, .is_branch = true,
                                  .extensions = files_extensions(f) };
        connection_set_cache(db, -CACHE_KIBIBYTES);
        rq_err r = record_changes(b, f);
        if (r >= 0)
                r = watch_header(b, true);
        if (r >= 0)
                r = entry_context_init_at(&b->context, db, &home, &b->nothing, &options);
        if (r >= 0)
                r = entry_set_level(&b->context, RECORD_FEATURE_LEVEL);
        if (r < 0)
                return r;
        b->context.functions.stops = stops;
        b->context.functions.stops_arg = b;
        b->context.functions.is_watched = true;
        *ret_branch = RQ_TAKE(b, NULL);
        return RQ_OK;
}

branch *branch_free(branch *b) {
        if (b == NULL)
                return NULL;
        entry_context_done(&b->context);
        (void) capture_free(b->capture);
        (void) change_log_free(b->changes);
        (void) past_db_close(b->db);
        free(b);
        return NULL;
}

void branch_set_foreign_keys(branch *b, bool enforced) { entry_set_foreign_keys(&b->context, enforced); }

static uint64_t lower(uint64_t a, uint64_t b) { return a < b ? a : b; }

void branch_set_size_limit(branch *b, uint64_t limit) {
        if (limit == b->size_limit)
                return;
        b->size_limit = limit;
        b->own_bytes_max = lower(size_limit_private_bytes(limit, b->first_bytes), BRANCH_OWN_BYTES_MAX);
        past_db_limit(b->db, b->own_bytes_max, lower(b->own_bytes_max + TEMPORARY_EXTRA_BYTES, BRANCH_OWN_BYTES_MAX));
        change_log_limit(b->changes, 2 * b->own_bytes_max); /* an update records the old row and the new one */
}

past_db *branch_db(const branch *b) { return b->db; }
uint64_t branch_index(const branch *b) { return b->index; }

uint64_t branch_bytes(const branch *b) { return past_db_own_bytes(b->db) + change_log_span_get(b->changes).bytes; }
change_log *branch_changes(const branch *b) { return b->changes; }
rq_bytes branch_answer(const branch *b) { return json_bytes(b->context.json); }
const result_status *branch_status(const branch *b) { return json_status(b->context.json); }
const char *branch_problem(const branch *b) { return b->problem; }

/* --- requests ------------------------------------------------------------------------------------ */

static bool has_outgrown_limit(const branch *b, rq_err r) {
        return r == RQ_ETOOBIG && b->own_bytes_max < BRANCH_OWN_BYTES_MAX;
}

static const char *why_broken(const branch *b, rq_err r) {
        if (has_outgrown_limit(b, r))
                return "it has changed more than twice the database's size limit, or needed as much for temporary "
                       "files";
        switch (r) {
        case RQ_ECANCELED: return "this node's history no longer has the state that it was created from";
        case RQ_ETOOBIG: return "it has changed more than 4 GiB, or needed as much for temporary files";
        case RQ_ENOSPC: return "the disk is low on free space";
        case RQ_ENOMEM: return "the node is out of memory";
        default: return "its files can't be read or written";
        }
}

const char *branch_why_overdue(const branch *b) {
        if (past_is_gone(past_db_past(b->db)))
                return why_broken(b, RQ_ECANCELED);
        if (past_db_own_bytes(b->db) > b->own_bytes_max) /* the limit was lowered */
                return why_broken(b, RQ_ETOOBIG);
        const bool gives_way = branch_bytes(b) > FREE_ROOM_TRIFLE_BYTES && free_room_ends_branches(b->folder_fd);
        return gives_way ? why_broken(b, RQ_ENOSPC) : NULL;
}

const char *branch_wake(branch *b, const Rq__Request *query) {
        const uint64_t start_us = query->branch->clock_start_us,
                       now_us = start_us == 0 ? rq_clock_wall_us() : start_us + rq_clock_mono_us();
        const rq_err r = past_db_failure(b->db) ?: past_check(past_db_past(b->db));
        b->clock_us = now_us > b->clock_us ? now_us : b->clock_us + 1;
        set_clock(b, b->clock_us);
        return r < 0 ? why_broken(b, r) : branch_why_overdue(b);
}

static bool flush(void *arg, json_writer *w) {
        branch *b = RQ_LIST_ENTRY(arg, branch, run);
        const Rq__Request *q = b->query;
        const rq_bytes bytes = json_bytes(w);
        b->rows++;
        if ((q->max_rows > 0 && b->rows > q->max_rows) ||
            (q->max_bytes > 0 && b->bytes_sent + bytes.size > q->max_bytes)) {
                b->problem = "the answer is larger than -max-answer-rows and -max-answer-size allow: use LIMIT";
        } else if (b->run.is_atomic && b->run.count > 1) { /* an error would replace the results so far */
                if (bytes.size > HELD_BYTES_MAX)
                        b->problem = "the results of an atomic request on a branch are larger than 64 MiB: use LIMIT, "
                                     "or send the queries to /db/query";
        } else if (bytes.size >= FLUSH_BYTES) {
                b->bytes_sent += bytes.size;
                b->gave_up = !b->send(b->send_arg, 0, bytes);
                json_reset_bytes(w);
        }
        return b->problem == NULL && !b->gave_up && !json_failed(w);
}

/* Restores the state of the request's session. Returns a problem, or NULL. */
static const char *enter_session(branch *b, const Rq__Session *session) {
        RQ_CLEANUP(rq_buf_done) rq_buf image = {0};
        entry_context *c = &b->context;
        if (!session_notes_read(rq_bytes_of(session->notes.data, session->notes.len), &b->notes))
                return request_run_fail(&b->run, ERROR_INVALID_REQUEST, SESSION_NOTES_UNREADABLE);
        rq__temporary__init(&b->temporary);
        b->temporary.id = b->notes.temporary;
        b->run.notes = &b->notes;
        b->run.temporary = &b->temporary;
        if (b->temporary.id == 0)
                return NULL;
        rq_err r = temporaries_are_foreign(c->temporaries, b->temporary.id, statements_rights(c->statements))
                           ? RQ_ENOENT
                           : temporaries_get(c->temporaries, b->temporary.id, &image, &b->temporary.version);
        if (r >= 0 && image.size > 0) {
                statements_forget(c->statements); /* a name may mean another table now */
                r = temporary_image_put(c->db, rq_buf_bytes(&image));
                c->has_temporary = r >= 0;
        }
        if (r == RQ_ENOENT)
                return request_run_fail(&b->run, ERROR_SESSION_EXPIRED, TEMPORARIES_GONE_TEXT);
        return r >= 0 ? NULL
                      : request_run_fail(&b->run, ERROR_OVERLOADED,
                                         "cannot restore the temporary tables of this session: nothing was done, "
                                         "try again");
}

static void put_session(const branch *b) {
        char text[SESSION_NOTES_BYTES];
        if (b->run.notes == NULL)
                return;
        session_notes_write(b->run.notes, text);
        json_put_session(b->context.json, text);
}

/* Returns a problem of the request as a whole, or NULL. A trial has no answer, and leaves its transaction open. */
static const char *run(branch *b, const Rq__Request *query, uint64_t seed, bool is_trial) {
        entry_context *c = &b->context;
        const json_options options = stmt_rows_options(query->render, query->error_codes);
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        entry.n_statements = query->n_statements;
        entry.statements = query->statements;
        entry.mode = query->request_mode ? RQ__SQL_MODE__SQL_REQUEST : RQ__SQL_MODE__SQL_EXECUTE;
        entry.render = query->render;
        statements_set_changed_index(c->statements, b->index);
        b->index += !request_reads_only(query);
        b->run = (request_run) { .c = c, .entry = &entry, .json = is_trial ? NULL : c->json, .flush = flush,
                                 .alone = !is_trial, .is_nested = is_trial,
                                 .counting = is_trial ? COUNT_REPEAT : COUNT_ALL,
                                 .spill_fd = -1, .index = b->index, .count = query->n_statements,
                                 .transaction = query->transaction, .no_writes = write_refusal_of(query),
                                 .asks_atomic = query->atomic, .user = request_user(query) };
        statements_set_rights(c->statements, request_rights(query));
        c->index = b->index;
        c->clock_us = b->clock_us;
        if (b->capture != NULL)
                capture_entry(b->capture, b->index, b->clock_us);
        writer_functions_begin_entry(&c->functions, seed, query->branch_operation->step_budget);
        json_begin(c->json, &options);
        crash_reading(query->n_statements > 0 ? query : NULL);
        const char *problem = query->session != NULL ? enter_session(b, query->session) : NULL;
        if (problem == NULL && (!is_trial || sqlite3_exec(c->db, "BEGIN", NULL, NULL, NULL) == SQLITE_OK))
                problem = request_run_all(&b->run);
        crash_reading(NULL);
        b->run.entry = NULL;
        return problem;
}

/* Undoes what a request has left open that was broken off, and tells the changes of what it has committed. */
static rq_err settle(branch *b) {
        entry_context *c = &b->context;
        if (b->run.error < 0 || b->run.schema_changed)
                statements_forget(c->statements);
        if (!sqlite3_get_autocommit(c->db) && sqlite3_exec(c->db, "ROLLBACK", NULL, NULL, NULL) != SQLITE_OK)
                return RQ_EIO;
        entry_rolled_back(c);
        entry_ended(c);
        rq_err r = entry_end_temporary(c);
        if (r >= 0)
                r = watch_header(b, false);
        if (r >= 0 && b->capture != NULL)
                r = capture_write(b->capture, false);
        if (r >= 0 && b->capture != NULL)
                capture_publish(b->capture, b->index);
        return r;
}

/* As for the database, free pages don't count. If SQLite cannot tell their number, they do. */
static bool is_above_limit(const branch *b) {
        const uint64_t bytes = past_db_bytes(b->db);
        if (b->size_limit == 0 || bytes <= b->size_limit)
                return false;
        const int free_pages = connection_get_number(b->context.db, "PRAGMA freelist_count");
        const uint64_t unused = free_pages > 0 ? (uint64_t) free_pages * past_page_size(past_db_past(b->db)) : 0;
        return bytes > b->size_limit + unused;
}

static bool may_grow(const Rq__Request *query) {
        for (size_t i = 0; i < query->n_statements && !request_reads_only(query); i++)
                if (size_limit_refuses(rq_bytes_of(query->statements[i]->sql.data, query->statements[i]->sql.len)))
                        return true;
        return false;
}

/* Runs the request, and undoes it. *ret_fits: it has needed no further page. */
static rq_err try_request(branch *b, const Rq__Request *query, uint64_t seed, bool *ret_fits) {
        if (!entry_forbid_growth(&b->context, true))
                return RQ_ENOMEM;
        (void) run(b, query, seed, true);
        *ret_fits = request_run_has_fit(&b->run) && b->problem == NULL;
        const rq_err r = past_db_failure(b->db) ?: failure(b) ?: settle(b);
        return r < 0 || entry_forbid_growth(&b->context, false) ? r : RQ_ENOMEM;
}

branch_outcome branch_write(branch *b, const Rq__Request *query, const atomic_bool *stop, branch_send send, void *arg) {
        uint64_t seed;
        bool fits = true;
        rq_random_bytes(&seed, sizeof seed);
        b->query = query;
        b->stop = stop;
        b->send = send;
        b->send_arg = arg;
        b->deadline_us = query->db_timeout_us == 0 ? UINT64_MAX : rq_clock_mono_us() + query->db_timeout_us;
        b->rows = b->bytes_sent = 0;
        b->problem = NULL;
        b->gave_up = false;
        b->memory_failures = sqlite_memory_failures();
        sqlite_memory_read_begin(); /* no other node runs it, so it may fail for what this node's reads hold */
        rq_err r = is_above_limit(b) && may_grow(query) ? try_request(b, query, seed, &fits) : RQ_OK;
        const char *problem = r >= 0 && fits ? run(b, query, seed, false) : NULL;
        sqlite_memory_read_end();
        const bool stopped = b->gave_up || atomic_load(stop);
        b->stop = NULL;

        if (r >= 0 && !fits && !damage_was_met(false))
                return BRANCH_FULL;
        r = damage_was_met(false) ? RQ_ECORRUPT : r ?: past_db_failure(b->db) ?: failure(b) ?: settle(b);
        if (r >= 0 && !stopped && b->problem == NULL) {
                json_note_cause(b->context.json, b->run.request_code);
                json_end(b->context.json, problem);
                put_session(b);
                r = b->run.error < 0 ? b->run.error : json_failed(b->context.json) ? RQ_ENOMEM : RQ_OK;
        }
        if (r < 0) {
                b->problem = why_broken(b, r);
                return has_outgrown_limit(b, r) ? BRANCH_OUTGREW : BRANCH_BROKEN;
        }
        return stopped ? BRANCH_STOPPED : b->problem != NULL ? BRANCH_REFUSED : BRANCH_DONE;
}
