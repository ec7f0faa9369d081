#include "session/plan.h"

#include "messages/statement.h"
#include "session/cut.h"

/* --- a request as a whole ------------------------------------------------------------- */

static bool holds_for_all(rq_bytes run, bool (*holds)(rq_bytes sql)) {
        rq_bytes sql;
        bool all = true;
        for (size_t at = 0; all && statements_next(run, &at, &sql);)
                all = holds(sql);
        return all;
}

static bool is_one_setting(rq_bytes run) {
        sql_setting_act act = SQL_ASKS;
        rq_bytes sql = {0};
        size_t next = 0;
        return statements_next(run, &next, &sql) && next == run.size && sql_setting_of(sql, &act) != SQL_SETTINGS &&
               act != SQL_ASKS;
}

bool plan_may_make_temporary(rq_bytes run) {
        rq_bytes sql;
        bool may = false;
        for (size_t at = 0; !may && statements_next(run, &at, &sql);)
                may = sql_may_make_temporary(sql);
        return may;
}

void plan_request(rq_bytes run, request_plan *plan) {
        if (run.size > 0 && holds_for_all(run, sql_only_changes_rows))
                return;
        plan->only_reads = holds_for_all(run, sql_only_reads);
        if (run.size > 0 && plan->only_reads)
                return;
        plan->only_ends = holds_for_all(run, sql_ends_transaction);
        plan->is_one_setting = is_one_setting(run);
        plan->needs_session = plan->has_token &&
                              (plan->is_one_setting || cut_run(run, 0) < run.size || plan_may_make_temporary(run));
}

/* --- the next statements of a request --------------------------------------------------- */

/* Whether the text has statements, and either all or none of them begin or end transactions and savepoints. */
static bool all_statements(rq_bytes sql, bool move_or_not) {
        sql_walk walk = { .rest = sql };
        rq_bytes at, name;
        bool any = false;
        for (sql_move move; sql_next_statement(&walk, &at, &move, &name); any = true)
                if ((move != SQL_STAYS) != move_or_not)
                        return false;
        return any;
}

/* Before the cut, a call has all statements up to it. Elsewhere it has none that begins or ends anything. */
static bool find_end(rq_bytes run, size_t limit, step_plan *p) {
        const bool is_before_cut = !p->open && p->at < p->cut;
        const size_t last = is_before_cut ? p->cut : run.size;
        rq_bytes sql;
        p->writer = (rq_bytes) {0};
        p->end = p->next;
        for (size_t at = p->at; at < last && statements_next(run, &at, &sql); p->end = at) {
                if (at > limit)
                        return false;
                if (!is_before_cut && p->next < run.size && !all_statements(sql, false))
                        break;
                if (p->writer.size == 0 && !sql_may_be_read(sql))
                        p->writer = sql;
        }
        return true;
}

bool plan_step(rq_bytes run, size_t limit, step_plan *p) {
        rq_bytes name;
        p->next = p->at;
        (void) statements_next(run, &p->next, &p->sql);
        if (p->next > limit)
                return false;
        p->is_empty = p->open && sql_is_empty(p->sql);
        p->is_rollback = sql_move_of(p->sql, &name) == SQL_ROLLBACK;
        p->only_moves = p->as_query && all_statements(p->sql, true);
        if (p->only_rollback && !p->is_rollback)
                return true;
        if (!p->open && p->cut == CUT_UNKNOWN) {
                if (run.size > limit)
                        return false;
                /* The last text is run alone in any case, and session_run() cuts it. */
                p->cut = p->next == run.size && !p->needs_cut ? run.size : cut_run(run, p->at);
        }
        return find_end(run, limit, p);
}

/* --- one text ---------------------------------------------------------------------------- */

void plan_text(rq_bytes sql, text_plan *ret_plan) {
        text_plan *p = ret_plan;
        p->move = sql_move_of(sql, &p->savepoint);
        p->mode = p->move == SQL_BEGIN ? sql_begin_mode_of(sql) : SQL_BEGINS_DEFERRED;
        p->is_mistyped = p->move == SQL_BEGIN && sql_begin_has_error(sql, p->begin_error);
        p->may_be_read = sql_may_be_read(sql);
        p->is_plain_read = p->may_be_read && sql_is_plain_read(sql);
        p->act = SQL_ASKS;
        p->setting = p->may_be_read && !p->is_plain_read ? sql_setting_of(sql, &p->act) : SQL_SETTINGS;
}
