#include "sql/node_sql.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/json_text.h"
#include "base/utf8.h"
#include "core/result_stream.h"
#include "io/pager.h"
#include "result_outline.h"
#include "session/advice.h"
#include "show/place.h"
#include "show/value.h"
#include "sql/transaction.h"

static double now_s(void) {
        struct timespec t;
        (void) clock_gettime(CLOCK_MONOTONIC, &t);
        return (double) t.tv_sec + (double) t.tv_nsec / 1e9;
}

rq_err node_sql_quote(rq_buf *sql, rq_bytes text) { return value_append_quoted(sql, text, '\''); }

rq_err node_sql_add(rq_buf *statements, const session *s, rq_bytes sql) {
        const size_t before = statements->size;
        const bool has_parameters = s != NULL && s->parameters != NULL;
        rq_err r = before > 0 ? rq_buf_append_text(statements, ",") : RQ_OK;
        if (r == RQ_OK && has_parameters)
                r = rq_buf_append_text(statements, "[");
        if (r == RQ_OK)
                r = json_text_append(statements, sql);
        if (r == RQ_OK && has_parameters)
                r = rq_buf_append_text(statements, ",");
        if (r == RQ_OK && has_parameters)
                r = parameters_put(s->parameters, statements);
        if (r == RQ_OK && has_parameters)
                r = rq_buf_append_text(statements, "]");
        if (r < 0)
                statements->size = before;
        return r;
}

rq_err statement_list_add(statement_list *list, const session *s, rq_bytes sql) {
        if (list->count % 1024 == 0) {
                size_t *lines = realloc(list->lines, (list->count + 1024) * sizeof *lines);
                if (lines == NULL)
                        return RQ_ENOMEM;
                list->lines = lines;
                size_t *ends = realloc(list->ends, (list->count + 1024) * sizeof *ends);
                if (ends == NULL)
                        return RQ_ENOMEM;
                list->ends = ends;
        }
        const rq_err r = node_sql_add(&list->json, s, sql);
        if (r < 0)
                return r;
        list->ends[list->count] = list->json.size;
        list->lines[list->count++] = s->line;
        return RQ_OK;
}

rq_bytes statement_list_part(const statement_list *list, size_t first, size_t count) {
        rq_assert(count > 0 && first + count <= list->count);
        const size_t start = first > 0 ? list->ends[first - 1] + 1 : 0;
        return rq_bytes_of(list->json.data + start, list->ends[first + count - 1] - start);
}

void statement_list_done(statement_list *list) {
        rq_buf_done(&list->json);
        free(list->lines);
        free(list->ends);
        *list = (statement_list) {0};
}

static rq_err put_request(const session *s, const char *path, rq_bytes statements, rq_buf *target, rq_buf *body) {
        rq_err r = rq_buf_printf(target, "%s%s%s%s%s", path, s->level != NULL ? "&level=" : "",
                                 s->level != NULL ? s->level : "", s->timeout != NULL ? "&timeout=" : "",
                                 s->timeout != NULL ? s->timeout : "");
        if (r == RQ_OK)
                r = rq_buf_append_text(body, "[");
        if (r == RQ_OK)
                r = rq_buf_append_bytes(body, statements);
        return r == RQ_OK ? rq_buf_append_text(body, "]") : r;
}

/* Sends a request. If the answer has the status 200, take gets its text. Returns whether it has that status. */
static bool send(session *s, const char *path, rq_bytes statements, bool in_session,
                 rq_err (*take)(void *arg, rq_bytes piece), void *arg, http_answer *answer) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0}, target = {0};
        const rq_err r = put_request(s, path, statements, &target, &body);
        if (r < 0) {
                (void) snprintf(answer->problem, sizeof answer->problem, "%s", rq_err_text(r));
                return false;
        }
        const http_request request = { .method = "POST",
                                       .path = rq_buf_bytes(&target),
                                       .type = "application/json",
                                       .body = rq_buf_bytes(&body),
                                       .take = take,
                                       .take_arg = arg,
                                       .one_host = in_session && transaction_is_at_node(s) };
        if (request.one_host) /* requests in between, such as that of .nodes, may have gone to another host */
                s->http.host = s->at_host;
        http_send(&s->http, &request, answer);
        return answer->status == 200;
}

static void say_no_json(session *s, rq_err r) {
        session_error(s, "%s",
                      r == RQ_ENOMEM ? "the result is too large for this machine's memory"
                                     : "what answers there is no node: its answer isn't JSON as it should be");
}

/* Finds the number of changed rows and the last id, in an answer with or without types. With types, a statement that
 * changes no rows has a number, too. */
static void find_changes(const json_value *result, const json_value **ret_rows, const json_value **ret_id) {
        const json_value *rows = json_member(result, "affected_row_count"),
                         *id = json_member(result, "last_insert_rowid");
        const bool is_typed = rows != NULL, has_id = id != NULL && id->kind != JSON_NULL;
        *ret_id = is_typed ? has_id ? id : NULL : json_member(result, "last_insert_id");
        *ret_rows = !is_typed ? json_member(result, "rows_affected")
                    : has_id || !rq_bytes_equal(rows->text, rq_bytes_text("0")) ? rows
                                                                                : NULL;
}

static void say_changes(session *s, const json_value *result) {
        const json_value *rows, *id;
        find_changes(result, &rows, &id);
        if (!row_form_is_for_people(s->style.form))
                return;
        if (rows != NULL)
                (void) fprintf(s->out, "%.*s row%s affected\n", (int) rows->text.size, (const char *) rows->text.data,
                               rq_bytes_equal(rows->text, rq_bytes_text("1")) ? "" : "s");
        else if (s->interactive)
                (void) fputs("OK\n", s->out);
        if (s->changes && id != NULL)
                (void) fprintf(s->out, "last insert ID: %.*s\n", (int) id->text.size, (const char *) id->text.data);
}

/* --- results, as they come ------------------------------------------------------ */

enum {
        LOOK_AHEAD_BYTES = 2 * 1024 * 1024, /* of a table, for the widths of its columns */
        PIECE_BYTES      = 64 * 1024,       /* of other rows */
        VALUES_IN_PIECES = 2,               /* JSON_BLOBS_IN_ROWS, in an array of rows */
};

typedef struct showing {
        session *s;
        const node_sql *sql;
        result_stream stream;
        size_t line, result;    /* where the request began, and which result is at hand */
        rq_buf head;            /* what columns lie in */
        answer_tree columns;
        rows_writer writer;
        bool open;              /* the writer has begun */
        FILE *paged;            /* where it writes, if a pager follows */
        bool failed;            /* a statement has */
        char missing_table[ADVICE_TABLE_BYTES];
} showing;

static void end_rows(showing *v, bool complete) {
        if (v->open)
                rows_end(&v->writer, complete);
        if (v->paged != NULL) {
                (void) fputs("\r\033[K", stderr);
                pager_show(v->paged);
                (void) fclose(v->paged);
        }
        v->open = false;
        v->paged = NULL;
        answer_tree_done(&v->columns);
        rq_buf_done(&v->head);
}

/* An answer may come from a program that is no node, and have more results than there are lines. */
static void begin_result(showing *v) {
        v->s->line = v->result < v->sql->line_count ? v->sql->lines[v->result] : v->line;
}

static rq_err begin_rows(showing *v, rq_buf *head, const json_value *rows) {
        session *s = v->s;
        const json_value *root = NULL, *columns = NULL;
        const bool paged = s->interactive && s->style.terminal && s->source == NULL && !s->unpaged;
        v->head = *head;
        *head = (rq_buf) {0};
        rq_err r = answer_tree_read(&v->columns, &v->head, JSON_NO_BLOBS, &root);
        if (r >= 0)
                r = answer_tree_columns(&v->columns, root, &columns);
        if (r < 0 || columns == NULL)
                return r < 0 ? r : RQ_EPROTO;
        v->paged = paged ? pager_file() : NULL;
        v->open = true;
        return rows_begin(&v->writer, v->paged != NULL ? v->paged : s->out, &s->style, columns, rows);
}

static rq_err on_rows(void *arg, rq_buf *head, rq_buf *rows) {
        showing *v = arg;
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        begin_result(v);
        rq_err r = answer_tree_read(&tree, rows, VALUES_IN_PIECES, &root);
        if (r == RQ_OK)
                r = head != NULL ? begin_rows(v, head, root->first) : rows_more(&v->writer, root->first);
        if (v->paged != NULL && head == NULL) /* the pager shows nothing yet */
                (void) fprintf(stderr, "\r%llu rows\033[K", (unsigned long long) v->writer.count);
        return r == RQ_OK && ferror(v->writer.out) ? RQ_EIO : r;
}

static void set_look_ahead(showing *v) {
        v->stream.rows_bytes = v->s->style.form <= ROWS_MARKDOWN ? LOOK_AHEAD_BYTES : PIECE_BYTES;
}

/* Shows where in its text the statement at hand is wrong, if the node says so, and a hint. */
static void explain_error(showing *v, rq_bytes error, const json_value *offset) {
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf copy = {0};
        const json_value *root = NULL, *statement;
        if (offset == NULL || offset->kind != JSON_NUMBER || offset->text.size > 10) {
                advice_on_statement(v->s, error, (rq_bytes) {0}, v->missing_table);
                return;
        }
        if (rq_buf_printf(&copy, "[%.*s]", (int) v->sql->statements.size, (const char *) v->sql->statements.data) < 0 ||
            answer_tree_read(&tree, &copy, JSON_NO_BLOBS, &root) < 0)
                return;
        statement = root->first;
        for (size_t i = 0; i < v->result && statement != NULL; i++)
                statement = statement->next;
        if (statement != NULL && statement->kind == JSON_ARRAY) /* with parameters */
                statement = statement->first;
        if (statement == NULL)
                return;
        place_put(stderr, statement->text, strtoul((const char *) offset->text.data, NULL, 10));
        advice_on_statement(v->s, error, statement->text, v->missing_table);
}

/* Whether the node's own rules, its limits or other clients are in the way, where sqlite3 has none. */
static bool is_refusal(const json_value *result) {
        static const char *const codes[] = { "SQLITE_AUTH",  "SQLITE_INTERRUPT", "SQLITE_FULL",  "SQLITE_TOOBIG",
                                             "SQLITE_ABORT", "SQLITE_BUSY",      "SQLITE_NOMEM", "OUTCOME_UNKNOWN" };
        const json_value *code = json_member(result, "code");
        for (size_t i = 0; code != NULL && i < sizeof codes / sizeof codes[0]; i++)
                if (rq_bytes_equal(code->text, rq_bytes_text(codes[i])))
                        return true;
        return false;
}

static const char *remedy_for(const session *s, rq_bytes error) {
        if (!rq_bytes_equal(error, rq_bytes_text("attempt to change database via query operation")))
                return "";
        if (s->is_past)
                return ": history is read-only. Omit --as-of, or add --branch new to write to a copy";
        return s->transaction.is_read_only ? ": the transaction is read-only. Begin it without READONLY" : "";
}

static rq_err on_end(void *arg, rq_buf *text) {
        showing *v = arg;
        session *s = v->s;
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *result = NULL, *columns = NULL;
        rq_err r = answer_tree_read(&tree, text, JSON_NO_BLOBS, &result);
        if (r >= 0)
                r = answer_tree_columns(&tree, result, &columns);
        if (r < 0)
                return r;
        const json_value *error = json_member(result, "error");
        begin_result(v);
        if (!v->open && error == NULL && columns == NULL)
                say_changes(s, result);
        else if (!v->open && error == NULL)
                rows_put_none(s->out, &s->style, columns);
        end_rows(v, error == NULL);
        v->failed = v->failed || error != NULL;
        if (error != NULL)
                session_error(s, "%.*s%s", (int) error->text.size, (const char *) error->text.data,
                              remedy_for(s, error->text));
        if (error != NULL)
                explain_error(v, error->text, json_member(result, "offset"));
        if (is_refusal(result) && !v->sql->tunes)
                session_stop_script(s);
        v->result++;
        set_look_ahead(v);
        return RQ_OK;
}

static rq_err take(void *arg, rq_bytes piece) { return result_stream_take(&((showing *) arg)->stream, piece); }

/* Looks at the output, too: a full disk must not pass for success. */
static void flush_output(session *s) {
        if (fflush(s->out) == 0 && !ferror(s->out))
                return;
        const int error = errno;
        clearerr(s->out);
        s->stop = s->stop || s->out == stdout; /* the reader is gone, or the disk is full */
        s->failed = true;
        if (error != EPIPE) /* as with "| head" */
                session_error(s, "the output can't be written: %s", strerror(error));
}

static void say_time(session *s, const json_value *root, double seconds) {
        const json_value *time = json_member(root, "time");
        (void) fprintf(s->interactive ? s->out : stderr, "Run Time: %.6f seconds", seconds);
        if (time != NULL)
                (void) fprintf(s->interactive ? s->out : stderr, ", %.*s of them on the node", (int) time->text.size,
                               (const char *) time->text.data);
        (void) fputc('\n', s->interactive ? s->out : stderr);
}

/* Keeps what the node's answer says of the session, for the next request. */
static void take_session(session *s, const json_value *text) {
        if (text == NULL || text->kind != JSON_STRING || text->text.size >= sizeof s->at_node)
                return;
        memcpy(s->at_node, text->text.data, text->text.size);
        s->at_node[text->text.size] = '\0';
        s->at_host = s->http.host;
        s->has_sessions = true;
}

/* Reads the end of the document, and shows what concerns the whole answer. */
static void say_rest(session *s, showing *v, double begun) {
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        const rq_err r = answer_tree_read(&tree, &v->stream.text, JSON_NO_BLOBS, &root);
        const json_value *error = json_member(root, "error");
        if (r < 0)
                say_no_json(s, r);
        take_session(s, json_member(root, "session"));
        if (error != NULL)
                session_error(s, "%.*s", (int) error->text.size, (const char *) error->text.data);
        if (error != NULL && v->sql->may_write && !v->sql->transaction && !v->sql->tunes)
                session_stop_script(s);
        if (s->timer && r == RQ_OK)
                say_time(s, root, now_s() - begun);
}

/* Whether the same request may be answered otherwise a moment later. */
static bool is_passing(const http_answer *answer) {
        return !answer->cancelled && (answer->status == 0 || answer->status == 503 || answer->status == 504);
}

/* The answer of a write was lost, and the write may have been done. So last_insert_rowid() and the like are an error
 * until the next write. The eighth number of the text says so (proto/session_notes.h). */
static void lose_numbers(session *s) {
        char *at = s->at_node;
        for (int i = 1; i < 8 && at != NULL && *at == '-'; i++)
                at = strchr(at + 1, '-');
        if (s->at_node[0] == '-' && at != NULL)
                at[1] = '7';
        else if (s->at_node[0] == '\0' && !s->has_no_sessions)
                (void) strcpy(s->at_node, "-0-0-0-0-0-0-0-7");
}

/* The text of a session with a transaction ends with a dot and the notes. */
void node_sql_leave_transaction(session *s) {
        if (!transaction_is_at_node(s))
                return;
        const char *dot = strchr(s->at_node, '.'), *notes = dot != NULL ? dot + 1 : "";
        memmove(s->at_node, notes, strlen(notes) + 1);
        lose_numbers(s);
}

/* Whether the node has refused a request since it, or a member of its cluster, is of an older version. Then nothing was
 * done, and the shell goes on without a session. A statement of a transaction never does. */
static bool lacks_sessions(session *s, const http_answer *answer) {
        const bool on_branch = s->is_branch && answer->status == 400;
        if (s->has_no_sessions || transaction_is_at_node(s) || (!on_branch && answer->status != 503) ||
            http_answer_error(answer) != ERROR_UPGRADE_PENDING)
                return false;
        if (on_branch)
                (void) fputs("Warning: before version 0.4 a branch has no sessions: last_insert_rowid(), pragmas and "
                             "temporary tables last for one statement only.\n", stderr);
        s->has_no_sessions = true;
        s->has_sessions = false;
        return true;
}

/* A named database of 0.7 refuses atomic=false, which is its default anyway. */
static bool lacks_atomic(session *s, const http_answer *answer) {
        if (s->has_no_atomic || answer->status != 400 || answer->body.size == 0)
                return false;
        s->has_no_atomic = memmem(answer->body.data, answer->body.size, "'atomic'", strlen("'atomic'")) != NULL;
        return s->has_no_atomic;
}

/* rqlite and rq 0.7 would take transaction=false as true. */
static rq_err put_path(rq_buf *path, const session *s, const node_sql *sql) {
        const bool says_independent = sql->line_count > 0 && !s->has_no_atomic;
        const char *mode = sql->transaction ? "&transaction" : says_independent ? "&atomic=false" : "";
        const rq_err r = rq_buf_printf(path, "%s?timings&typed&blob_array%s", sql->path, mode);
        return r < 0 || s->as_rqlite || s->has_no_sessions ? r : rq_buf_printf(path, "&session=%s", s->at_node);
}

static void begin_showing(showing *v, session *s, const node_sql *sql) {
        *v = (showing) { .s = s, .sql = sql, .line = s->line };
        v->stream.events = (result_events) { .on_rows = on_rows, .on_end = on_end, .arg = v };
        set_look_ahead(v);
}

/* Shows the end of an answer, or why there is none. answered: the results that came were shown. */
/* NOLINTNEXTLINE(misc-no-recursion): once more, without a session */
static long end_showing(showing *v, const http_answer *answer, bool answered, double begun) {
        session *s = v->s;
        const node_sql *sql = v->sql;
        end_rows(v, false); /* if their end hasn't come */
        s->line = v->line;
        if (!answered && (lacks_sessions(s, answer) || lacks_atomic(s, answer))) {
                result_stream_done(&v->stream);
                return node_sql_run(s, sql);
        }
        if (!answered && sql->may_write && (answer->status == 0 || answer->status >= 500) && answer->status != 503)
                lose_numbers(s);
        if (answered)
                say_rest(s, v, begun);
        else if (!ferror(s->out) && !(sql->again && is_passing(answer))) /* else nobody reads the output any more */
                session_refused(s, answer, sql->may_write);
        if (answered && sql->transaction && v->failed)
                session_error(s, "nothing of the transaction was done");
        advice_on_table(s, v->missing_table); /* after an error, no other request is under way */
        result_stream_done(&v->stream);
        flush_output(s);
        return answer->status;
}

/* NOLINTNEXTLINE(misc-no-recursion): once more, without a session */
long node_sql_run(session *s, const node_sql *sql) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        showing v;
        const double begun = now_s();
        begin_showing(&v, s, sql);
        if (put_path(&path, s, sql) < 0) {
                session_error(s, "out of memory");
                return 0;
        }
        const bool answered = send(s, (const char *) path.data, sql->statements, true, take, &v, &answer);
        return end_showing(&v, &answer, answered, begun);
}

/* Returns the first error of an answer, or NULL. */
static const json_value *first_error(const json_value *root) {
        const json_value *results = json_member(root, "results");
        for (const json_value *r = results != NULL ? results->first : NULL; r != NULL; r = r->next)
                if (json_member(r, "error") != NULL)
                        return json_member(r, "error");
        return json_member(root, "error");
}

/* Reads an answer whose results aren't shown. Returns its document; NULL after a message, or without one if quiet. */
static const json_value *read_answer(session *s, bool answered, bool quiet, http_answer *answer, answer_tree *tree,
                                     bool in_session) {
        const json_value *root = NULL;
        if (!answered) {
                if (!quiet)
                        session_refused(s, answer, false);
                return NULL;
        }
        const rq_err r = answer_tree_read(tree, &answer->body, in_session ? JSON_NO_BLOBS : JSON_BLOBS_IN_ROWS, &root);
        if (r < 0 && !quiet)
                say_no_json(s, r);
        if (in_session)
                take_session(s, json_member(root, "session"));
        const json_value *error = first_error(root);
        if (error != NULL && !quiet)
                session_error(s, "%.*s", (int) error->text.size, (const char *) error->text.data);
        return error == NULL ? root : NULL;
}

bool node_sql_run_own(session *s, const char *path, const char *statements, bool quiet) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf target = {0};
        if (put_path(&target, s, &(node_sql) { .path = path }) < 0) {
                session_error(s, "out of memory");
                return false;
        }
        const bool answered = send(s, (const char *) target.data, rq_bytes_text(statements), true, NULL, NULL, &answer);
        return lacks_sessions(s, &answer) || read_answer(s, answered, quiet, &answer, &tree, true) != NULL;
}

bool node_sql_open_session(session *s, bool quiet) { return node_sql_run_own(s, "db/query", "\"SELECT 1\"", quiet); }

/* --- one that is under way while the shell reads on ------------------------------- */

struct node_sql_ahead {
        session *session;
        http_client client;      /* the session's, lent to the thread */
        node_sql sql;
        rq_buf target, body;
        http_answer answer;
        double begun;
        pthread_t thread;
        bool has_thread, waited;
        result_outline outline;  /* of a response with status 200 */
};

static void *send_ahead(void *arg) {
        node_sql_ahead *a = arg;
        http_send(&a->client,
                  &(http_request) { .method = "POST",
                                    .path = rq_buf_bytes(&a->target),
                                    .type = "application/json",
                                    .body = rq_buf_bytes(&a->body) },
                  &a->answer);
        return NULL;
}

node_sql_ahead *node_sql_start(session *s, const node_sql *sql) {
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        sigset_t cancel, before;
        node_sql_ahead *a = calloc(1, sizeof *a);
        if (a == NULL || put_path(&path, s, sql) < 0 ||
            put_request(s, (const char *) path.data, sql->statements, &a->target, &a->body) < 0) {
                session_error(s, "out of memory");
                if (a != NULL)
                        rq_buf_done(&a->target);
                free(a);
                return NULL;
        }
        a->session = s;
        a->client = s->http;
        a->sql = *sql;
        a->begun = now_s();
        (void) sigemptyset(&cancel);
        (void) sigaddset(&cancel, SIGINT); /* Ctrl-C is for the main thread, and ends the file that it reads, too */
        (void) pthread_sigmask(SIG_BLOCK, &cancel, &before);
        a->has_thread = pthread_create(&a->thread, NULL, send_ahead, a) == 0;
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
        if (!a->has_thread)
                (void) send_ahead(a);
        return a;
}

static void wait_for_answer(node_sql_ahead *a) {
        if (a->waited)
                return;
        if (a->has_thread)
                (void) pthread_join(a->thread, NULL);
        a->session->http = a->client;
        a->waited = true;
        if (a->answer.status == 200)
                a->outline = result_outline_of(rq_buf_bytes(&a->answer.body));
}

static bool has_error(const node_sql_ahead *a) { return a->outline.statement.failed || a->outline.request.failed; }

static void free_ahead(node_sql_ahead *a) {
        http_answer_done(&a->answer);
        rq_buf_done(&a->target);
        rq_buf_done(&a->body);
        free(a);
}

bool node_sql_wait(node_sql_ahead *a) {
        wait_for_answer(a);
        if (has_error(a) || a->outline.session.data == NULL)
                return false;
        take_session(a->session, &(json_value) { .kind = JSON_STRING, .text = a->outline.session });
        return true;
}

/* Whether the error may be about the result of a transaction that was committed. */
static bool may_follow_commit(const error_members *error) {
        const error_effect effect = error_code_effect(error_code_parse(error->code));
        return error->failed && (effect == EFFECT_UNKNOWN || effect == EFFECT_APPLIED);
}

bool node_sql_drop_if_undone(node_sql_ahead *a) {
        wait_for_answer(a);
        if (!has_error(a) || may_follow_commit(&a->outline.statement) || may_follow_commit(&a->outline.request))
                return false;
        free_ahead(a);
        return true;
}

void node_sql_end(node_sql_ahead *a) {
        http_answer *answer = &a->answer;
        showing v;
        (void) node_sql_wait(a);
        begin_showing(&v, a->session, &a->sql);
        const rq_err r = answer->status == 200 ? take(&v, rq_buf_bytes(&answer->body)) : RQ_OK;
        if (r < 0) {
                (void) snprintf(answer->problem, sizeof answer->problem, "%s", rq_err_text(r));
                answer->status = 0;
                answer->sent = true;
        }
        (void) end_showing(&v, answer, answer->status == 200, a->begun);
        free_ahead(a);
}

static const json_value *read_by(session *s, const char *path, rq_bytes sql, bool quiet, http_answer *answer,
                                 answer_tree *tree) {
        RQ_CLEANUP(rq_buf_done) rq_buf statements = {0};
        if (node_sql_add(&statements, NULL, sql) < 0)
                return NULL;
        const bool answered = send(s, path, rq_buf_bytes(&statements), false, NULL, NULL, answer);
        const json_value *results = json_member(read_answer(s, answered, quiet, answer, tree, false), "results");
        return results != NULL ? results->first : NULL;
}

const json_value *node_sql_read(session *s, rq_bytes sql, bool quiet, http_answer *answer, answer_tree *tree) {
        return read_by(s, "db/query?blob_array", sql, quiet, answer, tree);
}

/* The notes have a ninth number then (proto/session_notes.h). */
static bool has_temporary(const session *s) {
        size_t numbers = 0;
        for (const char *at = s->at_node; *at != '\0'; at++)
                numbers += *at == '-';
        return s->at_node[0] == '-' && numbers > 8;
}

const json_value *node_sql_read_with_temporary(session *s, rq_bytes sql, bool quiet, http_answer *answer,
                                               answer_tree *tree) {
        char path[sizeof s->at_node + 32];
        if (!has_temporary(s))
                return node_sql_read(s, sql, quiet, answer, tree);
        (void) snprintf(path, sizeof path, "db/query?blob_array&session=%s", s->at_node);
        return read_by(s, path, sql, quiet, answer, tree);
}

bool node_sql_may_load_into(session *s, rq_bytes table) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        const json_value *result = NULL;
        if (!has_temporary(s))
                return true;
        if (rq_buf_append_text(&sql, "SELECT 1 FROM temp.sqlite_schema WHERE ") < 0 ||
            node_sql_quote(&sql, table) < 0 ||
            rq_buf_append_text(&sql, " COLLATE NOCASE IN (tbl_name, 'temp.' || tbl_name)") < 0)
                session_error(s, "out of memory");
        else
                result = node_sql_read_with_temporary(s, rq_buf_bytes(&sql), false, &answer, &tree);
        if (result != NULL && rows_count(result) == 0)
                return true;
        if (result != NULL)
                session_error(s, "cannot load into %.*s: it is temporary or has a temporary trigger, and a load runs "
                                 "outside the session. Load into an ordinary table, and drop it afterwards",
                              (int) table.size, (const char *) table.data);
        session_stop_script(s);
        return false;
}
