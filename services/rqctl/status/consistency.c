/* Compares the databases of all nodes now, and waits for what comes out. */
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "client/show/text.h"
#include "task/documents.h"
#include "task/tasks.h"

enum { LOOK_MS = 200 };

static int size_of(const json_value *v) { return v != NULL ? (int) v->text.size : 0; }
static const char *text_of(const json_value *v) { return v != NULL ? (const char *) v->text.data : ""; }

/* "n1, n2" */
static void join(rq_buf *text, const json_value *names) {
        for (const json_value *n = names != NULL ? names->first : NULL; n != NULL; n = n->next) {
                (void) rq_buf_append_text(text, text->size > 0 ? ", " : "");
                (void) rq_buf_append_bytes(text, n->text);
        }
}

static void show_differences(control *c, const json_value *differences, bool has_databases) {
        const json_value unnamed = { .kind = JSON_STRING, .text = rq_bytes_text("default") };
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0};
        bool decided = true;
        for (const json_value *d = differences->first; d != NULL; d = d->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf row = {0}, nodes = {0};
                join(&nodes, json_member(d, "nodes"));
                (void) rq_buf_append_text(&row, "[");
                if (has_databases)
                        cell_put(&row, json_member(d, "database") ?: &unnamed);
                cell_put(&row, json_member(d, "table"));
                cell_put(&row, &(json_value) { .kind = JSON_STRING, .text = rq_buf_bytes(&nodes) });
                (void) rq_buf_printf(&rows, "%s%.*s]", rows.size > 0 ? "," : "", (int) row.size,
                                     (const char *) row.data);
                decided = decided && document_is_true(json_member(d, "majority"));
        }
        table_show(c, has_databases ? "[\"database\",\"table\",\"differs at\"]" : "[\"table\",\"differs at\"]",
                   rq_buf_bytes(&rows));
        session_error(&c->s, "%s",
                      decided ? "These nodes differ from the majority. Their databases are replaced automatically: see "
                                "\"When nodes differ\" in the manual"
                              : "No majority of the nodes agrees, so the correct content is unknown: see \"When nodes "
                                "differ\" in the manual");
}

static const char *repair_text(const json_value *repair) {
        if (document_is(repair, "running"))
                return "It is being repaired from another node";
        if (document_is(repair, "disabled"))
                return "It stays out of service on that node: see journalctl -t rq-store there";
        return "No reachable node has an intact copy to repair it from";
}

static void show_damage(control *c, const json_value *root) {
        const json_value *more = json_member(root, "more_damaged");
        for (const json_value *d = json_member(root, "damaged")->first; d != NULL; d = d->next) {
                const json_value *node = json_member(d, "node"), *name = json_member(d, "database");
                const json_value *id = json_member(d, "database_id"), *cause = json_member(d, "cause");
                RQ_CLEANUP(rq_buf_done) rq_buf database = {0};
                if (name != NULL)
                        (void) rq_buf_printf(&database, "database \"%.*s\"", size_of(name), text_of(name));
                else if (document_is(id, "0"))
                        (void) rq_buf_append_text(&database, "the default database");
                else
                        (void) rq_buf_printf(&database, "the database with ID %.*s", size_of(id), text_of(id));
                session_error(&c->s, "%.*s is damaged on node %.*s: %.*s. %s", (int) database.size,
                              (const char *) database.data, size_of(node), text_of(node), size_of(cause),
                              text_of(cause), repair_text(json_member(d, "repair")));
        }
        if (more != NULL && !document_is(more, "0"))
                session_error(&c->s, "%.*s more damaged copies are not listed", size_of(more), text_of(more));
}

static bool has_damage(const json_value *root) {
        const json_value *damaged = json_member(root, "damaged");
        return damaged != NULL && damaged->first != NULL;
}

static void tell(control *c, const json_value *root) {
        const json_value *differences = json_member(root, "differences"), *silent = json_member(root, "silent");
        const json_value *tables = json_member(root, "tables"), *rows = json_member(root, "rows");
        const json_value *databases = json_member(root, "databases");
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        join(&names, silent);
        if (differences != NULL && differences->first != NULL)
                show_differences(c, differences, databases != NULL);
        else if (!has_damage(root))
                (void) fprintf(c->s.out, "%s have the same content: %.*s%s%.*s table%s, %.*s row%s.\n",
                               names.size > 0 ? "The nodes that responded" : "All nodes", size_of(databases),
                               text_of(databases), databases != NULL ? " databases, " : "", size_of(tables),
                               text_of(tables), document_is(tables, "1") ? "" : "s", size_of(rows), text_of(rows),
                               document_is(rows, "1") ? "" : "s");
        if (has_damage(root))
                show_damage(c, root);
        if (names.size > 0)
                session_error(&c->s, "not compared, because they are unreachable or lagging: %.*s", (int) names.size,
                              (const char *) names.data);
        if (!document_is(json_member(root, "unread"), "0"))
                session_error(&c->s, "Some rows could not be read (failed attempts: %.*s): see the log of rq-store",
                              size_of(json_member(root, "unread")), text_of(json_member(root, "unread")));
}

/* The node's own words, which are still there: reading an answer changes it. */
static void put_document(control *c, const json_value *root) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        http_send(&c->s.http, &(http_request) { .method = "GET", .path = rq_bytes_text("consistency") }, &answer);
        (void) fprintf(c->s.out, "%.*s\n", (int) answer.body.size, (const char *) answer.body.data);
        const json_value *differences = json_member(root, "differences"), *silent = json_member(root, "silent");
        c->s.failed = c->s.failed || answer.status != 200 || differences == NULL || differences->first != NULL ||
                      silent == NULL || silent->first != NULL || !document_is(json_member(root, "unread"), "0") ||
                      has_damage(root);
}

void control_consistency(control *c, int count, char **words) {
        const bool shown = isatty(STDERR_FILENO) != 0;
        const char *method = "POST";
        (void) count, (void) words;
        do {
                RQ_CLEANUP(http_answer_done) http_answer answer = {0};
                RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
                const json_value *root = NULL;
                if (!document_ask(&c->s.http, method, "consistency", &answer, &tree, &root)) {
                        document_refused(c, &answer);
                        return;
                }
                method = "GET";
                const json_value *state = json_member(root, "state"), *rows = json_member(root, "rows");
                if (shown)
                        (void) fprintf(stderr, "\r\033[K%.*s%s", document_is(state, "running") ? size_of(rows) : 0,
                                       text_of(rows), document_is(state, "running") ? " rows compared" : "");
                if (document_is(state, "running"))
                        continue;
                if (document_is(state, "failed"))
                        session_error(&c->s, "%.*s", size_of(json_member(root, "problem")),
                                      text_of(json_member(root, "problem")));
                else if (c->s.style.form == ROWS_JSON)
                        put_document(c, root);
                else
                        tell(c, root);
                return;
        } while (!http_cancelled && nanosleep(&(struct timespec) { .tv_nsec = LOOK_MS * 1000000L }, NULL) == 0);
}
