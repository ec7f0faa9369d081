#include "execute/statement.h"

#include "base/cleanup.h"
#include "base/sql_pragma.h"
#include "base/sql_scan.h"
#include "base/sql_split.h"
#include "base/utf8.h"
#include "client/core/statements.h"
#include "client/sql/node_sql.h"
#include "client/sql/transaction.h"
#include "execute/row_group.h"

/* For .eqp. Shows nothing for a statement that has no plan, or is wrong. */
static void show_plan(session *s, rq_bytes sql) {
        RQ_CLEANUP(rq_buf_done) rq_buf question = {0};
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        if (rq_buf_append_text(&question, "EXPLAIN QUERY PLAN ") < 0 ||
            rq_buf_append_bytes(&question, sql) < 0)
                return;
        const json_value *result = node_sql_read_with_temporary(s, rq_buf_bytes(&question), true, &answer, &tree);
        if (result != NULL && rows_count(result) > 0)
                (void) rows_put(s->out, &s->style, result);
}

static void run(session *s, rq_bytes sql) {
        RQ_CLEANUP(rq_buf_done) rq_buf statements = {0};
        const bool may_write = !s->is_past && statement_may_write(sql); /* the node says so if it does */
        s->last.size = 0;
        if (rq_buf_append_bytes(&s->last, sql) < 0 || node_sql_add(&statements, s, sql) < 0) {
                session_error(s, "out of memory");
                return;
        }
        const node_sql request = { .path = transaction_path(s, may_write),
                                   .statements = rq_buf_bytes(&statements),
                                   .may_write = may_write && !s->transaction.open, /* else COMMIT decides */
                                   .tunes = statement_tunes(sql) };
        (void) node_sql_run(s, &request);
}

/* The shell runs BEGIN, COMMIT and ROLLBACK itself, so no node would see the syntax error. sqlite3 carries out a
 * pragma before it reports that error. */
static bool refuse_missing_semicolon(session *s, statement_kind kind, rq_bytes sql) {
        const size_t start = sql_scan_skip_space(sql, 0), end = sql_scan_skip_word(sql, start);
        const rq_bytes word = rq_bytes_of(sql.data + start, end - start);
        const bool is_control = kind == STATEMENT_BEGIN || kind == STATEMENT_COMMIT || kind == STATEMENT_ROLLBACK,
                   is_bad_pragma = sql_word_is(word, "pragma") && !sql_pragma_read(sql, &(sql_pragma) {0});
        if (!(is_control || is_bad_pragma) || !sql_hides_statement(rq_bytes_of(sql.data + end, sql.size - end)))
                return false;
        transaction_spoil(s);
        session_error(s, "syntax error: unexpected text after %.*s. Is a semicolon missing?", (int) word.size,
                      (const char *) word.data);
        if (is_bad_pragma)
                session_stop_script(s);
        return true;
}

/* Only a write needs the session's state beforehand. Asking earlier would make local reads wait for a leader. Asking
 * again could disturb rows that are under way. */
static void prepare_first_write(session *s, rq_bytes sql) {
        if (s->has_written || !statement_may_write(sql))
                return;
        s->has_written = true;
        if (s->http.database.name[0] != '\0' && s->at_node[0] == '\0' && !s->is_branch && !s->is_past)
                (void) node_sql_open_session(s, true); /* the statement reports a failure */
}

void statement_run(session *s, rq_bytes sql) {
        const statement_kind kind = statement_kind_of(sql);
        const size_t valid = utf8_valid_prefix(sql);
        if (kind == STATEMENT_EMPTY)
                return;
        prepare_first_write(s, sql);
        if (valid == sql.size && row_group_take(s, sql))
                return;
        row_group_send(s);
        if (s->stop || s->abandon) /* one of these rows has ended the script */
                return;
        if (refuse_missing_semicolon(s, kind, sql))
                return;
        if (s->explain && kind == STATEMENT_OTHER && valid == sql.size && !transaction_waits_here(s))
                show_plan(s, sql);
        if (valid < sql.size) {
                char bytes[UTF8_SHOWN_BYTES];
                utf8_show(rq_bytes_of(sql.data + valid, sql.size - valid), bytes);
                transaction_spoil(s);
                session_error(s, "the statement isn't UTF-8 (%s ): convert it, as iconv -f LATIN1 -t UTF-8 does",
                              bytes);
        } else if (kind == STATEMENT_BEGIN && !transaction_is_open(s)) {
                transaction_begin(s, sql);
        } else if (kind == STATEMENT_COMMIT && transaction_is_open(s)) {
                transaction_commit(s);
        } else if (kind == STATEMENT_ROLLBACK && transaction_is_open(s)) {
                transaction_roll_back(s);
        } else if (transaction_waits_here(s)) {
                transaction_take(s, sql);
        } else {
                run(s, sql);
                transaction_note_statement(s);
        }
        if (kind == STATEMENT_SCHEMA || kind == STATEMENT_COMMIT)
                s->schema_version++;
}
