#include "execute/local_statements.h"

#include <stdio.h>

#include "base/clock.h"
#include "execute/sql_outcome.h"
#include "execute/unit.h"

/* If such a request becomes an entry after all, the entry refuses the statement on every node. A step of /db/query is
 * not private: its transaction may write. */
static bool is_private(const request_run *r) {
        return r->c->home.is_branch || r->only_temporary ||
               (r->no_writes != NULL && (r->is_nested || r->no_writes != &write_in_query));
}

local_use local_use_of(const request_run *r, const statement *st, bool is_whole_text) {
        if (is_private(r))
                return st->readonly || st->writes_temporary ? LOCAL_PRIVATE : LOCAL_REFUSED;
        /* A commit can't check that the rows of a local read are still the same. */
        if (!st->readonly || st->may_flush || (r->digests && st->reads_rows))
                return LOCAL_REFUSED;
        return !st->uses_private_module || (r->digests && r->count == 1 && is_whole_text) ? LOCAL_READ : LOCAL_REFUSED;
}

/* The client of a request with `transaction` would conclude from an ordinary error that nothing was committed. */
static void answer_failure(request_run *r, int code, bool rows_begun, const char *problem) {
        char text[RUN_PROBLEM_BYTES];
        (void) snprintf(text, sizeof text, "%.300s%s", problem,
                        r->transaction ? ". The request was not rolled back, since only this node ran this read" : "");
        request_run_answer_problem(r, code, r->transaction ? ERROR_RESULT_LOST : ERROR_NONE, rows_begun, text, true);
}

static void answer_rows(request_run *r, const statement *st) {
        entry_context *c = r->c;
        const writer_functions before = c->functions;
        const bool qualify = r->entry->render != NULL && r->entry->render->qualify_columns;
        const int was_autocommit = sqlite3_get_autocommit(c->db);
        const uint64_t started_ns = rq_clock_mono_ns();
        bool rows_begun = false;
        c->functions.steps = r->local_steps;
        c->functions.budget_exhausted = false;
        writer_functions_begin_statement(&c->functions, st->stmt, st->uses_changes);
        const int rc = stmt_rows_run(st->stmt, r->json, qualify, r->flush, r, &rows_begun);
        writer_functions_end_statement(&c->functions);
        const bool is_exhausted = c->functions.budget_exhausted;
        r->local_steps = c->functions.steps;
        c->functions = before;
        if (rc == SQLITE_DONE) {
                json_note_changes(r->json, 0, false, 0);
                json_rows_end(r->json, rq_clock_mono_ns() - started_ns);
                return;
        }
        const int code = sql_outcome_last(c->db, false);
        const bool has_ended = sqlite3_get_autocommit(c->db) != was_autocommit;
        if (has_ended) /* other nodes still have the transaction, so this one repeats the entry without the read */
                c->skips_local_index = r->index;
        if (r->error >= 0 && (has_ended || code == SQLITE_ROW || code == SQLITE_OK))
                r->error = RQ_ENOMEM;
        if (r->error >= 0 && !unit_blames_machine(r, code))
                answer_failure(r, code, rows_begun,
                               is_exhausted ? "the read exceeded -write-step-budget: send it to /db/query"
                                            : sqlite3_errmsg(c->db));
}

run_next local_read(request_run *r, const statement *st, parameter_cursor *cursor, bool last) {
        char unbound[PARAMETER_PROBLEM_BYTES] = "";
        r->error = parameters_bind(st->stmt, cursor, r->c->level, unbound);
        if (r->error < 0)
                return RUN_FAILED;
        const bool fails = unbound[0] != '\0';
        r->is_local_step = st->uses_private_module;
        r->failed |= fails;
        request_run_count(r, fails ? SQLITE_ERROR : SQLITE_DONE, 0, 0);
        if (fails)
                request_run_answer_problem(r, SQLITE_ERROR, ERROR_NONE, false, unbound, true);
        else if (r->json == NULL || !last)
                return RUN_GOES_ON;
        else if (r->entry->mode != RQ__SQL_MODE__SQL_REQUEST)
                json_write_result(r->json, false, 0, 0, 0);
        else if (r->index != 0 && r->index == r->c->skips_local_index)
                answer_failure(r, SQLITE_ERROR, false, "the read needs too much memory: send it to /db/query");
        else
                answer_rows(r, st);
        return run_next_of(r, fails);
}
