/* Whether the nodes keep their past, and having them forget it. */
#include "base/cleanup.h"
#include "client/session/other_databases.h"
#include "result_outline.h"
#include "task/documents.h"
#include "task/tasks.h"

static bool ask(control *c, const char *method, const char *path, const char *body) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        const http_request request = { .method = method, .path = rq_bytes_text(path), .body = rq_bytes_text(body),
                                       .type = "application/json", .endless = true };
        http_send(&c->s.http, &request, &answer);
        if (answer.status != 200)
                session_refused(&c->s, &answer, true);
        else if (result_has_error(rq_buf_bytes(&answer.body)))
                session_error(&c->s, "%.*s", (int) answer.body.size, (const char *) answer.body.data);
        return !c->s.failed;
}

void control_history_on(control *c, int count, char **words) {
        (void) count;
        (void) words;
        if (ask(c, "PUT", "db/history", ""))
                control_done(c, "History is on for all nodes.");
}

void control_history_off(control *c, int count, char **words) {
        (void) count;
        (void) words;
        if (ask(c, "DELETE", "db/history", ""))
                control_done(c, "History is off, and has been deleted.");
}

/* Only the chosen database, if there is one. The list is 404 on a node of an older version. */
static bool vacuum_all(control *c) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        const char *first = is_database_selected(&c->s) ? "db/execute?timeout=24h"
                                                        : "databases/default/db/execute?timeout=24h";
        bool vacuumed = ask(c, "POST", first, "[\"VACUUM\"]");
        if (c->s.http.database.name[0] != '\0')
                return vacuumed;
        http_send(&c->s.http, &(http_request) { .method = "GET", .path = rq_bytes_text("databases") }, &answer);
        if (answer.status != 200) {
                if (answer.status != 404)
                        session_refused(&c->s, &answer, true);
                return vacuumed && answer.status == 404;
        }
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *list = NULL;
        (void) answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &list);
        const json_value *live = json_member(list, "databases");
        if (live == NULL || live->first == NULL)
                return false;
        for (const json_value *named = live->first->next; named != NULL && !http_cancelled; named = named->next) {
                const json_value *name = json_member(named, "name");
                char path[160];
                if (name == NULL)
                        return false;
                (void) snprintf(path, sizeof path, "databases/%.*s/db/execute?timeout=24h", (int) name->text.size,
                                (const char *) name->text.data);
                c->s.failed = false;
                vacuumed = ask(c, "POST", path, "[\"VACUUM\"]") && vacuumed;
        }
        return vacuumed;
}

/* Deleted rows stay in the free pages of the database until a VACUUM. The past is forgotten also if that fails. */
void control_history_forget(control *c, int count, char **words) {
        (void) count;
        (void) words;
        const bool vacuumed = vacuum_all(c);
        c->s.failed = false;
        if (http_cancelled || !ask(c, "POST", "db/history/forget", ""))
                c->s.failed = true;
        else if (!vacuumed)
                session_error(&c->s,
                              "the history was deleted, but VACUUM failed: deleted rows may still be in free pages of "
                              "the database");
        else
                control_done(c,
                             "The history is deleted, and leaves the nodes' logs within seconds. A node that is down "
                             "deletes it when it returns. Deleted data may still be in backups, mirrors, full-text "
                             "indexes, and a node's before-... directory.");
}
