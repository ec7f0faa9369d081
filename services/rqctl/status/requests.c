/* Shows the requests that one node works on. */
#include "base/cleanup.h"
#include "task/documents.h"
#include "task/tasks.h"

/* Each request is a row. */
static void show(control *c, const json_value *requests) {
        static const char *const members[] = { "id", "seconds", "state", "path", "client", "database", "user", "sql" };
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0};
        for (const json_value *q = requests != NULL ? requests->first : NULL; q != NULL; q = q->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf row = {0};
                (void) rq_buf_append_text(&row, "[");
                for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
                        cell_put(&row, json_member(q, members[i]));
                (void) rq_buf_printf(&rows, "%s%.*s]", rows.size > 0 ? "," : "", (int) row.size,
                                     (const char *) row.data);
        }
        table_show(c, "[\"request\",\"seconds\",\"state\",\"path\",\"client\",\"database\",\"user\","
                      "\"first statement\"]",
                   rq_buf_bytes(&rows));
}

void control_requests(control *c, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        session *s = &c->s;
        (void) count, (void) words;
        if (!document_ask(&s->http, "GET", "requests", &answer, &tree, &root)) {
                document_refused(c, &answer);
                return;
        }
        show(c, json_member(root, "requests"));
        const json_value *omitted = json_member(root, "omitted");
        if (omitted != NULL)
                session_warning(s, "%.*s more requests are not listed", TEXT_OF(omitted->text));
        if (s->json_errors)
                return;
        char place[512];
        (void) fflush(s->out);
        (void) fprintf(stderr, "Only the requests at %s are listed. Select another node with -H. rq-proxy prefers "
                               "the leader, which rqctl status names.\n", http_place(&s->http, place, sizeof place));
}

void control_cancel(control *c, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        (void) count;
        if (rq_buf_append_text(&path, "requests/") < 0 || rq_url_escape(&path, rq_bytes_text(words[1])) < 0) {
                session_error(&c->s, "out of memory");
                return;
        }
        http_send(&c->s.http, &(http_request) { .method = "DELETE", .path = rq_buf_bytes(&path) }, &answer);
        if (answer.status != 200)
                session_refused(&c->s, &answer, false);
        else if (c->s.style.form == ROWS_JSON)
                control_done(c, "done");
}
