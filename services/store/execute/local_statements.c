#include "execute/local_statements.h"

#include "base/clock.h"
#include "execute/answer_digest.h"
#include "execute/sql_outcome.h"
#include "execute/unit.h"

/* If such a request becomes an entry after all, the entry refuses the statement on every node. A step of /db/query is
 * not private: its transaction may write. */
static bool is_private(const request_run *r) {
        return r->c->home.is_branch || r->only_temporary ||
               (r->no_writes != NULL && (r->is_nested || r->no_writes != &write_in_query));
}

/* Whether other nodes can skip the statement. A commit can't check that the rows of such a read are still the same. */
static bool may_be_skipped(const request_run *r, const statement *st, bool is_whole_text) {
        const bool is_own_step = r->c->home.is_view && r->digests && r->count == 1 && is_whole_text;
        return st->readonly && !st->may_flush && !(r->digests && st->reads_rows) && (!st->is_private || is_own_step);
}

static bool is_unwritten_transaction(const request_run *r) {
        return r->c->home.is_view && !r->is_nested && sqlite3_txn_state(r->c->db, "main") != SQLITE_TXN_WRITE;
}

static bool is_answered(const request_run *r, bool last) { return last && r->entry->mode == RQ__SQL_MODE__SQL_REQUEST; }

local_use local_admit(request_run *r, const statement *st, bool first, bool last) {
        if (!st->readonly && !st->writes_temporary)
                return LOCAL_REFUSED;
        if (is_private(r))
                return LOCAL_PRIVATE;
        if (!may_be_skipped(r, st, first && last)) {
                if (!is_unwritten_transaction(r))
                        return LOCAL_REFUSED;
                r->bars_writes = true;
                return LOCAL_PRIVATE;
        }
        /* Its failure on one node could not roll the request back on the others. */
        if (r->transaction && !r->is_atomic && is_answered(r, last)) {
                if (r->writes)
                        return LOCAL_REFUSED;
                r->bars_writes = true;
        }
        return LOCAL_READ;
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
                request_run_answer_problem(r, code, ERROR_NONE, rows_begun,
                                           is_exhausted ? "the read exceeded -write-step-budget: send it to /db/query"
                                                        : sqlite3_errmsg(c->db), true);
}

static void answer(request_run *r, const statement *st) {
        if (!is_answered(r, true))
                json_write_result(r->json, false, 0, 0, 0);
        else if (r->index != 0 && r->index == r->c->skips_local_index)
                request_run_answer_problem(r, SQLITE_ERROR, ERROR_NONE, false,
                                           "the read needs too much memory: send it to /db/query", true);
        else
                answer_rows(r, st);
}

run_next local_read(request_run *r, const statement *st, parameter_cursor *cursor, bool last) {
        char unbound[PARAMETER_PROBLEM_BYTES] = "";
        if (last && !answer_digest_sources(r, st, cursor))
                return RUN_FAILED;
        cursor->is_last = last;
        r->error = parameters_bind(st->stmt, cursor, r->c->rules, unbound);
        if (r->error < 0)
                return RUN_FAILED;
        const bool fails = unbound[0] != '\0', uses_database = rq_sqlite_uses_database(st->stmt);
        r->is_local_step = st->is_private;
        r->failed |= fails;
        request_run_count(r, fails ? SQLITE_ERROR : SQLITE_DONE, 0, 0);
        if (fails)
                request_run_answer_problem(r, SQLITE_ERROR, ERROR_NONE, false, unbound, true);
        else if (r->json != NULL && last)
                answer(r, st);
        unit_follow_deferral(r, request_settings_defer_keys(&r->c->settings), !fails && uses_database);
        return run_next_of(r, fails);
}
