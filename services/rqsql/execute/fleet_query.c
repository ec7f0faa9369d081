/* Rows are printed in the order of the databases. Each job buffers its response, so a small result is printed whole or
 * not at all, and a read can be repeated after a failover. A read that outgrows the buffer is streamed. If it is not
 * yet that job's turn, it is cancelled and repeated later, because a stalled read would hold the node's resources. */
#include "execute/fleet_query.h"

#include "base/cleanup.h"
#include "base/sql_scan.h"
#include "base/sql_split.h"
#include "base/utf8.h"
#include "client/core/result_stream.h"
#include "client/io/document.h"
#include "client/sql/node_sql.h"

enum {
        BUFFER_BYTES = 1024 * 1024,
        LOOK_AHEAD_BYTES = 2 * 1024 * 1024, /* of a table, for the widths of its columns */
        PIECE_BYTES = 64 * 1024,
        VALUES_IN_PIECES = 2,               /* JSON_BLOBS_IN_ROWS, in an array of rows */
};

/* Only the job whose turn it is changes this. */
typedef struct query {
        session *s;
        rq_buf path, body;
        bool writes;
        rq_buf head;                 /* the first result, which defines the columns */
        answer_tree head_tree;
        database_choice head_source;
        json_value columns, name_column;
        rq_buf rows;                 /* not yet printed: an array without its end */
        rows_writer writer;
        bool is_open, is_truncated;
        int output_errno;
        size_t failed_count;
} query;

/* One attempt in one database. */
typedef struct attempt {
        query *q;
        fleet_job *job;
        rq_buf buffer;
        result_stream stream;
        char first_value[sizeof(database_choice) + 4];
        bool is_streamed, is_deferred, has_rows, has_result;
        fleet_error error;           /* why a callback has ended the request */
} attempt;

static void attempt_done(attempt *a) {
        rq_buf_done(&a->buffer);
        result_stream_done(&a->stream);
}

static void query_done(query *q) {
        rq_buf_done(&q->path);
        rq_buf_done(&q->body);
        rq_buf_done(&q->head);
        rq_buf_done(&q->rows);
        answer_tree_done(&q->head_tree);
}

static bool flush_output(query *q) {
        if ((fflush(q->s->out) != 0 || ferror(q->s->out)) && q->output_errno == 0)
                q->output_errno = errno ?: EIO;
        return q->output_errno == 0;
}

static rq_err print_rows(query *q) {
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *rows = NULL;
        rq_err r = rq_buf_append_text(&q->rows, q->rows.size > 0 ? "]" : "[]");
        if (r >= 0)
                r = answer_tree_read(&tree, &q->rows, VALUES_IN_PIECES, &rows);
        if (r >= 0)
                r = RQ_TAKE(q->is_open, true) ? rows_more(&q->writer, rows->first)
                                              : rows_begin(&q->writer, q->s->out, &q->s->style, &q->columns,
                                                           rows->first);
        q->rows.size = 0;
        return flush_output(q) ? r : RQ_EIO;
}

static rq_err add_rows(attempt *a, rq_bytes array) {
        query *q = a->q;
        a->has_rows = true;
        if (rq_buf_append_text(&q->rows, q->rows.size > 0 ? "," : "[") < 0 ||
            rq_buf_append(&q->rows, array.data + 1, array.size - 2) < 0)
                return RQ_ENOMEM;
        if (q->s->style.form <= ROWS_MARKDOWN && q->rows.size < LOOK_AHEAD_BYTES)
                return RQ_OK;
        if (q->s->style.terminal)
                fleet_clear_progress(a->job);
        return print_rows(q);
}

static bool check_same_columns(attempt *a, const json_value *own) {
        const json_value *first = a->q->name_column.next;
        size_t number = 1;
        for (; own != NULL && first != NULL && rq_bytes_equal(own->text, first->text); number++)
                own = own->next, first = first->next;
        if (own == NULL && first == NULL)
                return true;
        const rq_bytes here = own != NULL ? own->text : rq_bytes_text("missing"),
                       there = first != NULL ? first->text : rq_bytes_text("missing");
        return fleet_fail(a->job, ERROR_NONE, "its columns differ: column %zu is %.*s, but %.*s in %s. Name the "
                          "columns instead of *", number, TEXT_OF(here),
                          TEXT_OF(there), a->q->head_source.name);
}

/* JSON objects and INSERT statements cannot have a name twice. */
static bool check_names(attempt *a, const json_value *column) {
        for (; column != NULL; column = column->next)
                if (sql_word_is(column->text, "database"))
                        return fleet_fail(a->job, ERROR_NONE, "the result has its own column named database. Rename it "
                                          "with AS");
        return true;
}

static rq_err take_columns(attempt *a, rq_bytes result) {
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        query *q = a->q;
        const json_value *root = NULL, *columns = NULL;
        const rq_err r = rq_buf_append_bytes(&text, result) ?: answer_tree_read(&tree, &text, JSON_NO_BLOBS, &root)
                                 ?: answer_tree_columns(&tree, root, &columns);
        if (r < 0 || columns == NULL)
                return r < 0 ? r : RQ_EPROTO;
        if (q->columns.count > 0)
                return check_same_columns(a, columns->first) ? RQ_OK : RQ_EINVAL;
        if (!check_names(a, columns->first))
                return RQ_EINVAL;
        q->name_column = (json_value) { .kind = JSON_STRING, .text = rq_bytes_text("database"),
                                        .next = columns->first };
        q->columns = (json_value) { .kind = JSON_ARRAY, .count = columns->count + 1, .first = &q->name_column };
        q->head = RQ_TAKE(text, (rq_buf) {0});
        q->head_tree = RQ_TAKE(tree, (answer_tree) {0});
        q->head_source = a->job->http.database;
        return RQ_OK;
}

static rq_err on_rows(void *arg, rq_buf *head, rq_buf *rows) {
        const rq_err r = head != NULL ? take_columns(arg, rq_buf_bytes(head)) : RQ_OK;
        return r < 0 ? r : add_rows(arg, rq_buf_bytes(rows));
}

static rq_err add_row_count(attempt *a, rq_bytes count) {
        RQ_CLEANUP(rq_buf_done) rq_buf row = {0};
        return take_columns(a, rq_bytes_text("{\"columns\":[\"rows_affected\"]}"))
                       ?: rq_buf_printf(&row, "[[%s%.*s]]", a->first_value, TEXT_OF(count))
                       ?: add_rows(a, rq_buf_bytes(&row));
}

static rq_err on_end(void *arg, rq_buf *text) {
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf copy = {0};
        attempt *a = arg;
        const json_value *result = NULL, *columns = NULL;
        const rq_err r = rq_buf_append_bytes(&copy, rq_buf_bytes(text))
                                 ?: answer_tree_read(&tree, &copy, JSON_NO_BLOBS, &result)
                                 ?: answer_tree_columns(&tree, result, &columns);
        if (r < 0 || !fleet_check(a->job, result))
                return r < 0 ? r : RQ_EINVAL;
        a->has_result = true;
        if (columns != NULL)
                return a->has_rows ? RQ_OK : take_columns(a, rq_buf_bytes(text));
        return a->q->writes ? add_row_count(a, document_text(result, "affected_row_count")) : RQ_OK;
}

static rq_err print_buffer(attempt *a) {
        const rq_err r = result_stream_take(&a->stream, rq_buf_bytes(&a->buffer));
        a->buffer.size = 0;
        if (r < 0 && a->job->error.text[0] == '\0')
                (void) fleet_fail(a->job, ERROR_NONE, "cannot print the result: %s", rq_err_text(r));
        a->error = a->job->error;
        return r;
}

static rq_err on_body(void *arg, rq_bytes piece) {
        attempt *a = arg;
        const rq_err r = rq_buf_append_bytes(&a->buffer, piece);
        if (r < 0 || a->q->writes || (!a->is_streamed && a->buffer.size < BUFFER_BYTES))
                return r;
        a->is_streamed = a->is_streamed || fleet_is_turn(a->job);
        a->is_deferred = !a->is_streamed;
        return a->is_deferred ? RQ_ECANCELED : print_buffer(a);
}

/* Looks for errors in a whole response, or in what the stream has left of one. */
static bool check_response(fleet_job *job, rq_bytes text) {
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf copy = {0};
        const json_value *root = NULL;
        if (rq_buf_append_bytes(&copy, text) < 0 || answer_tree_read(&tree, &copy, JSON_NO_BLOBS, &root) < 0)
                return fleet_fail(job, ERROR_NONE, "cannot read the response: it is not JSON, or too large");
        const json_value *results = json_member(root, "results");
        return fleet_check(job, results != NULL ? results->first : NULL) && fleet_check(job, root);
}

static bool run_attempt(attempt *a) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        fleet_job *job = a->job;
        const http_request request = { .method = "POST", .path = rq_buf_bytes(&a->q->path),
                                       .body = rq_buf_bytes(&a->q->body), .take = on_body, .take_arg = a };
        (void) snprintf(a->first_value, sizeof a->first_value, "\"%s\",", job->http.database.name);
        a->stream = (result_stream) { .events = { .on_rows = on_rows, .on_end = on_end, .arg = a },
                                      .rows_bytes = PIECE_BYTES, .row_prefix = a->first_value };
        if (!fleet_send(job, request, NULL, &answer)) {
                if (a->error.text[0] != '\0' || a->is_deferred)
                        job->error = a->error;
                return false;
        }
        if (!check_response(job, rq_buf_bytes(a->is_streamed ? &a->stream.text : &a->buffer)))
                return false;
        fleet_await_turn(job);
        if (print_buffer(a) < 0)
                return a->q->writes && fleet_fail(job, ERROR_NONE, "the write was applied, but %s", job->error.text);
        return a->has_result || fleet_fail(job, ERROR_NONE, "the response has no result");
}

static const char *remark(const attempt *a) {
        if (a->has_rows)
                return "; its rows are incomplete";
        if (a->q->writes)
                return a->job->error.is_uncertain ? "; the write may have been applied" : "";
        return a->job->error.code == ERROR_WRITE_IN_QUERY ? ". Pass --write to allow it" : "";
}

static void report(const attempt *a) {
        query *q = a->q;
        fleet_job *job = a->job;
        fleet_await_turn(job);
        q->failed_count++;
        q->is_truncated |= a->has_rows;
        if (q->s->bail || q->output_errno != 0)
                fleet_stop(job);
        if (!q->writes && (q->output_errno != 0 || http_cancelled))
                return;
        fleet_clear_progress(job);
        session_error(q->s, "database %s: %s%s", job->http.database.name, job->error.text, remark(a));
}

static void query_database(fleet_job *job, void *arg) {
        for (;;) {
                RQ_CLEANUP(attempt_done) attempt a = { .q = arg, .job = job };
                if (run_attempt(&a))
                        return;
                if (a.is_deferred) {
                        fleet_await_turn(job);
                } else if (a.has_rows || (a.q->writes && job->error.is_uncertain) || !fleet_retry(job)) {
                        report(&a);
                        return;
                }
        }
}

/* Narrows *sql to its only statement. */
static bool find_statement(session *s, rq_bytes *sql) {
        size_t count = 0;
        for (rq_bytes rest = *sql; rest.size > 0;) {
                const rq_bytes text = rq_bytes_of(rest.data, sql_split_first(rest));
                rest = rq_bytes_of(rest.data + text.size, rest.size - text.size);
                if (statement_kind_of(text) != STATEMENT_EMPTY && count++ == 0)
                        *sql = text;
        }
        if (count != 1 || strchr(".\\", sql->data[sql_scan_skip_space(*sql, 0)]) != NULL)
                session_error(s, "--databases takes one SQL statement, and no shell commands. For a script, use rqctl "
                              "migrate");
        else if (utf8_valid_prefix(*sql) < sql->size)
                session_error(s, "the statement is not UTF-8. Convert it with iconv");
        return !s->failed;
}

static bool prepare(query *q, rq_bytes sql) {
        RQ_CLEANUP(rq_buf_done) rq_buf statement = {0};
        session *s = q->s;
        if (!find_statement(s, &sql))
                return false;
        /* Only the node can tell whether WITH leads to a write. */
        const size_t start = sql_scan_skip_space(sql, 0);
        const rq_bytes word = rq_bytes_of(sql.data + start, sql_scan_skip_word(sql, start) - start);
        if (!q->writes && statement_may_write(sql) && !sql_word_is(word, "with"))
                session_error(s, "the statement is not a query. To change every selected database, pass --write, or "
                              "use rqctl migrate");
        else if (node_sql_add(&statement, NULL, sql) < 0 ||
                 rq_buf_printf(&q->body, "[%.*s]", TEXT_OF(statement)) < 0 ||
                 rq_buf_printf(&q->path, "db/%s?typed&blob_array", q->writes ? "request" : "query") < 0)
                session_error(s, "out of memory");
        return !s->failed;
}

void fleet_query(session *s, const fleet_options *o, rq_bytes sql, bool may_write) {
        RQ_CLEANUP(query_done) query q = { .s = s, .writes = may_write };
        RQ_CLEANUP(selection_done) selection chosen = {0};
        if (!prepare(&q, sql) || !selection_read(s, o->patterns, o->patience_us, &chosen))
                return;
        /* Rows that appear at once show the progress themselves, and may end within a line. */
        const bool has_progress = !s->style.terminal || s->style.form <= ROWS_MARKDOWN;
        const size_t count = fleet_run(s, o, &chosen, has_progress ? "Queried" : NULL, query_database, &q);
        if (q.columns.count > 0 && print_rows(&q) < 0 && q.output_errno == 0)
                session_error(s, "out of memory");
        if (q.is_open)
                rows_end(&q.writer, !q.is_truncated && count == chosen.count && !http_cancelled);
        if (!flush_output(&q) && q.output_errno != EPIPE)
                session_error(s, "cannot write the output: %s", strerror(q.output_errno));
        s->failed |= q.output_errno != 0;
        if (q.output_errno != 0 && !q.writes)
                return;
        if (q.failed_count > 0)
                session_error(s, "%zu of %zu databases failed", q.failed_count, chosen.count);
        if (count < chosen.count)
                session_error(s, "stopped before %s: %zu of %zu databases were skipped", chosen.databases[count].name,
                              chosen.count - count, chosen.count);
}
