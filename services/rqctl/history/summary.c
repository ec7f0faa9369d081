#include "history/summary.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/table_list.h"
#include "client/core/statements.h"
#include "client/options/suggestion.h"
#include "client/show/text.h"
#include "client/sql/moments.h"
#include "client/sql/node_sql.h"

enum { MS_PER_S = 1000, NAME_BYTES_MAX = 1024 };

/* A follower may lag behind requests that were acknowledged. It responds to a read only once it has applied them. */
#define CATCH_UP "db/query?q=SELECT+1"

const char *time_of(const json_value *object, const char *name, char text[static TIME_TEXT_BYTES]) {
        return time_text_write_local((int64_t) (number_of(object, name) / MS_PER_S), text);
}

static rq_err put_param(rq_buf *path, const char *name, const char *value) {
        if (value == NULL)
                return RQ_OK;
        rq_err r = rq_buf_printf(path, "%s%s=", memchr(path->data, '?', path->size) != NULL ? "&" : "?", name);
        return r < 0 ? r : rq_url_escape(path, rq_bytes_text(value));
}

static rq_err put_moment(rq_buf *path, const char *name, const char *value) {
        char utc[TIME_TEXT_BYTES];
        return put_param(path, name, value != NULL && time_text_from_local(value, utc) ? utc : value);
}

rq_err undo_query_put(rq_buf *path, const undo_query *query) {
        return rq_buf_append_text(path, "db/undo")
                       ?: put_moment(path, "from", query->from)
                       ?: put_moment(path, "to", query->to)
                       ?: put_param(path, "tables", query->tables)
                       ?: put_param(path, "strict", query->is_strict ? "true" : NULL)
                       ?: put_param(path, "force", query->is_forced ? "true" : NULL)
                       ?: put_param(path, query->flag, query->flag != NULL ? "true" : NULL);
}

bool undo_query_send(control *c, const char *method, undo_query query, http_answer *answer) {
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        query.tables = c->tables;
        query.is_strict = c->strict;
        query.is_forced = c->databases.force;
        http_answer_done(answer);
        if (undo_query_put(&path, &query) < 0) {
                *answer = (http_answer) { .problem = "out of memory" };
                return false;
        }
        http_send(&c->s.http, &(http_request) { .method = method, .path = rq_buf_bytes(&path), .endless = true },
                  answer);
        return answer->status == 200;
}

const json_value *undo_query_read(control *c, http_answer *answer, answer_tree *tree) {
        const json_value *root = NULL;
        if (answer->status == 200 && answer_tree_read(tree, &answer->body, JSON_NO_BLOBS, &root) == RQ_OK)
                return root;
        document_refused(c, answer);
        return NULL;
}

/* An empty value is passed on, and means the default. */
bool summary_check_range(control *c) {
        return (c->from == NULL || c->from[0] == '\0' || moment_check(&c->s, "--from", c->from)) &&
               (c->to == NULL || c->to[0] == '\0' || moment_check(&c->s, "--to", c->to));
}

/* With "complete", a node that lacks the start of the period responds with 410, so the next one is asked. */
static const json_value *ask(control *c, const char *from, http_answer *answer, answer_tree *tree) {
        http_send(&c->s.http, &(http_request) { .method = "GET", .path = rq_bytes_text(CATCH_UP) }, answer);
        if (!undo_query_send(c, "GET", (undo_query) { .from = from, .to = c->to, .flag = "complete" }, answer) &&
            moment_is_lacking(answer))
                (void) undo_query_send(c, "GET", (undo_query) { .from = from, .to = c->to }, answer);
        return undo_query_read(c, answer, tree);
}

bool job_get(fleet_job *job, rq_bytes path, http_answer *answer) {
        do
                http_answer_done(answer);
        while (!fleet_send(job, (http_request) { .method = "GET", .path = path, .endless = true }, NULL, answer) &&
               fleet_retry(job));
        return answer->status == 200;
}

const json_value *summary_ask_for_job(fleet_job *job, undo_query query, http_answer *answer, answer_tree *tree) {
        RQ_CLEANUP(rq_buf_done) rq_buf partial = {0}, complete = {0};
        const json_value *root = NULL;
        const rq_err r = undo_query_put(&partial, &query);
        query.flag = "complete";
        if (r < 0 || undo_query_put(&complete, &query) < 0) {
                (void) fleet_fail(job, ERROR_NONE, "out of memory");
                return NULL;
        }
        (void) job_get(job, rq_bytes_text(CATCH_UP), answer);
        job->error = (fleet_error) {0};
        if (!job_get(job, rq_buf_bytes(&complete), answer) && moment_is_lacking(answer)) {
                job->error = (fleet_error) {0};
                (void) job_get(job, rq_buf_bytes(&partial), answer);
        }
        if (answer->status == 200 && answer_tree_read(tree, &answer->body, JSON_NO_BLOBS, &root) != RQ_OK)
                (void) fleet_fail(job, ERROR_NONE, "the response is not the expected JSON");
        return root;
}

bool summary_is_incomplete(const json_value *root, char ret_time[static TIME_TEXT_BYTES]) {
        (void) time_of(root, "oldest_timestamp", ret_time);
        return document_is_true(json_member(root, "incomplete"));
}

static bool is_name(rq_bytes text, const char *item) { return table_list_item_is(rq_bytes_text(item), text); }

const json_value *summary_find_table(const json_value *object, const char *name) {
        const json_value *t = document_first(object, "tables");
        while (t != NULL && !is_name(document_text(t, "table"), name))
                t = t->next;
        return t;
}

/* Whether the response mentions the table, which may have been dropped or renamed since. */
static bool is_in_history(const json_value *root, const char *name) {
        for (const json_value *s = document_first(root, "schema"); s != NULL; s = s->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf dropped = {0};
                if (statement_drops_table(document_text(s, "sql"), &dropped) && is_name(rq_buf_bytes(&dropped), name))
                        return true;
        }
        return summary_find_table(root, name) != NULL;
}

const json_value *summary_ask(control *c, const char *from, rq_buf *item, http_answer *answer, answer_tree *tree) {
        const char *list = c->tables;
        const bool may_be_name = list != NULL && strchr(list, ',') != NULL && strlen(list) <= NAME_BYTES_MAX &&
                                 table_list_put_item(item, list) >= 0;
        if (may_be_name) {
                RQ_CLEANUP(http_answer_done) http_answer probe = {0};
                RQ_CLEANUP(answer_tree_done) answer_tree probe_tree = {0};
                c->tables = (const char *) item->data;
                const json_value *root = ask(c, from, &probe, &probe_tree);
                if (root == NULL)
                        return NULL;
                if (!is_in_history(root, c->tables))
                        c->tables = list;
        }
        return ask(c, from, answer, tree);
}

/* rows: the names of all tables, one in each row. With --json, stderr holds only errors. */
static bool warn_if_missing(control *c, const json_value *rows, const char *name) {
        RQ_CLEANUP(rq_freep) char *best = NULL;
        size_t distance = 0;
        for (const json_value *row = rows != NULL ? rows->first : NULL; row != NULL; row = row->next) {
                if (row->first == NULL || row->first->kind != JSON_STRING)
                        continue;
                if (is_name(row->first->text, name))
                        return false;
                RQ_CLEANUP(rq_freep) char *table = strndup((const char *) row->first->text.data, row->first->text.size);
                suggestion one = { .typed = name };
                if (table != NULL)
                        suggestion_offer(&one, table);
                if (one.best != NULL && (best == NULL || one.distance < distance)) {
                        free(best);
                        best = RQ_TAKE(table, NULL);
                        distance = one.distance;
                }
        }
        if (c->s.json_errors)
                return true;
        FILE *notes = session_notes(&c->s);
        (void) fputs("The table ", notes);
        text_put_shown(notes, rq_bytes_text(name), false);
        (void) fputs(" does not exist.", notes);
        if (best != NULL) {
                (void) fputs(" Did you mean ", notes);
                text_put_shown(notes, rq_bytes_text(best), false);
                (void) fputc('?', notes);
        }
        (void) fputc('\n', notes);
        return true;
}

bool summary_check_tables(control *c, const json_value *root) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_freep) char *names = c->tables != NULL ? strdup(c->tables) : NULL;
        if (names == NULL)
                return true;
        const json_value *result = node_sql_read(
                &c->s, rq_bytes_text("SELECT name FROM sqlite_schema WHERE type IN ('table', 'view')"), true, &answer,
                &tree);
        char *rest = names;
        for (const char *name; (name = strsep(&rest, ",")) != NULL;) {
                if (name[0] == '\0' || is_in_history(root, name))
                        continue;
                const bool is_unknown = result == NULL || warn_if_missing(c, json_member(result, "values"), name);
                if (is_unknown && c->strict) {
                        session_error_with_code(&c->s, ERROR_NOT_FOUND, "nothing was undone: the table %s was not "
                                                "found. Correct its name, or remove it from --table", name);
                        return false;
                }
        }
        return true; /* NOLINT(clang-analyzer-unix.Malloc): RQ_CLEANUP frees the names */
}
