#include "execute/atomic_request.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "execute/unit.h"

/* --- steps of a transaction ------------------------------------------------------------------ */

constexpr uint32_t SAVEPOINT_OF_STEP = UINT32_MAX; /* the client's are numbered by their depth */

static bool set_step_savepoint(request_run *r) {
        if (!unit_at_savepoint(r, "SAVEPOINT", SAVEPOINT_OF_STEP) && r->error >= 0)
                r->error = RQ_EIO;
        r->undo = (step_savepoint) { .is_set = r->error >= 0, .number = r->number,
                                     .results = r->json != NULL ? json_get_mark(r->json) : (json_mark) {0},
                                     .dropped_count = r->c->dropped.count,
                                     .keys = request_settings_keys(&r->c->settings) };
        return r->undo.is_set;
}

static void end_step_savepoint(request_run *r, bool keep) {
        if (!RQ_TAKE(r->undo.is_set, false) || r->error < 0 || sqlite3_get_autocommit(r->c->db) != 0)
                return;
        if (!keep) {
                unit_undo_to_savepoint(r, SAVEPOINT_OF_STEP);
                unit_revert_keys(r, r->undo.keys);
                dropped_parents_keep(&r->c->dropped, r->undo.dropped_count);
        }
        (void) unit_at_savepoint(r, "RELEASE", SAVEPOINT_OF_STEP);
}

/* --- whole requests -------------------------------------------------------------------------- */

static bool enclose(request_run *r) {
        if (!r->is_enclosed)
                r->is_enclosed = unit_begin(r);
        return r->is_enclosed;
}

bool atomic_request_before_write(request_run *r, bool last) {
        const bool is_only_write = !r->is_enclosed && last && r->number + 1 == r->count;
        if (r->is_atomic_step)
                return r->undo.is_set || is_only_write || set_step_savepoint(r);
        if (!r->is_atomic || r->c->open.open || is_only_write)
                return true;
        r->transaction = enclose(r);
        return r->transaction;
}

/* Ends the implicit transaction. Its changes stay in the enclosure. */
static const char *end_implicit(request_run *r) {
        if (!RQ_TAKE(r->transaction, false) || r->failed || r->ended)
                return NULL;
        const char *problem = unit_keys_problem(r);
        if (problem == NULL)
                unit_end_settings(r, true);
        return problem;
}

const char *atomic_request_before_control(request_run *r, int *ret_code) {
        end_step_savepoint(r, true); /* releasing it later would release the client's newer savepoints */
        if (!r->is_atomic)
                return NULL;
        const char *problem = end_implicit(r);
        *ret_code = problem != NULL ? SQLITE_CONSTRAINT : SQLITE_ERROR;
        return problem != NULL || enclose(r) ? problem : unit_end_failed;
}

static const char *close_enclosure(request_run *r, int *ret_code) {
        const char *problem = end_implicit(r);
        const bool keeps = problem == NULL && !r->failed, was_deferred = request_settings_defer_keys(&r->c->settings);
        *ret_code = problem != NULL ? SQLITE_CONSTRAINT : SQLITE_ERROR;
        if (!RQ_TAKE(r->is_enclosed, false) || r->error < 0)
                return problem;
        if (!unit_end(r, keeps) && keeps)
                return unit_end_failed;
        unit_follow_deferral(r, was_deferred, false); /* a pragma after the last COMMIT is for the next transaction */
        return problem;
}

const char *atomic_request_before_vacuum(request_run *r, int *ret_code) {
        if (!r->is_atomic || !r->is_enclosed)
                return NULL;
        const char *problem = close_enclosure(r, ret_code);
        r->is_atomic = problem != NULL;
        return problem;
}

const char *atomic_request_end(request_run *r) {
        int code;
        if (!r->is_atomic || r->error < 0 || r->again_alone)
                return NULL;
        const char *problem = close_enclosure(r, &code);
        return problem != NULL && r->error >= 0 && !r->again_alone ? request_run_fail_end(r, code, problem) : NULL;
}

/* --- results --------------------------------------------------------------------------------- */

static bool has_result(const request_run *r, size_t number) {
        return r->entry->statements[r->first + number]->sql.len > 0;
}

static void put_error(json_writer *json, error_code code, const char *text) {
        json_note_cause(json, code);
        json_error_result(json, text, false);
}

static void put_failure(const request_run *r) {
        const statement_failure *f = &r->failure;
        json_note_code(r->json, f->code);
        json_note_cause(r->json, f->cause);
        if (f->has_offset)
                json_note_offset(r->json, f->offset);
        json_error_result(r->json, (const char *) r->c->failure_text.data, f->of_query);
}

/* A step may be only a part of its client's request, so its statements' numbers mean nothing there. */
static void describe(const request_run *r, bool is_undone, bool with_cause, char text[static RUN_PROBLEM_BYTES]) {
        char which[32] = "another statement";
        if (!r->is_atomic_step)
                (void) snprintf(which, sizeof which, "statement %zu", r->number + 1);
        const char *outcome = !is_undone ? "not run" : r->is_atomic_step ? "not kept" : "the request was rolled back";
        (void) snprintf(text, RUN_PROBLEM_BYTES, "%s, because %s failed%s%s", outcome, which, with_cause ? ": " : "",
                        with_cause ? (const char *) r->c->failure_text.data : "");
}

void atomic_request_answer_briefly(const request_run *r, const char *problem, json_writer *json) {
        char text[RUN_PROBLEM_BYTES];
        rq_assert(r->is_rolled_back);
        if (problem == NULL)
                describe(r, true, true, text);
        put_error(json, problem != NULL ? r->request_code : ERROR_ROLLED_BACK, problem ?: text);
}

/* Writes an error for each statement from `first` on. */
static void put_errors(request_run *r, size_t first, bool is_undone, const char *problem) {
        const bool is_entry = !r->c->home.is_view && !r->c->home.is_branch;
        char text[RUN_PROBLEM_BYTES];
        bool has_cause = first > r->number; /* many clients report only the first error */
        for (size_t next = first; next < r->count; next++) {
                if (!has_result(r, next))
                        continue;
                if (problem != NULL) {
                        put_error(r->json, r->request_code, problem);
                } else if (next == r->number) {
                        put_failure(r);
                } else {
                        describe(r, is_undone, !has_cause, text);
                        put_error(r->json, ERROR_ROLLED_BACK, text);
                }
                has_cause = true;
                if (is_entry)
                        (void) r->flush(r, r->json);
        }
}

void atomic_request_answer_failure(request_run *r, const char *problem) {
        const bool replaces_results = r->is_rolled_back && (r->number > 0 || problem != NULL);
        if (replaces_results) {
                json_restart(r->json);
                rq_closep(&r->spill_fd);
                r->spilled = 0;
                r->lost = false;
        }
        put_errors(r, replaces_results ? 0 : r->number + 1, r->is_rolled_back, problem);
}

void atomic_request_end_step(request_run *r) {
        const step_savepoint undo = r->undo;
        end_step_savepoint(r, !r->failed);
        if (!r->is_atomic_step || !r->failed || r->json == NULL || r->error < 0 || json_failed(r->json))
                return;
        if (undo.is_set)
                json_rewind(r->json, undo.results);
        put_errors(r, undo.is_set ? undo.number : r->number + 1, undo.is_set, NULL);
}
