/* .databases and .use */
#include "base/cleanup.h"
#include "client/core/answer_tree.h"
#include "client/sql/node_sql.h"
#include "client/sql/transaction.h"
#include "interpreter/commands.h"

static const char *current_name(const session *s) {
        return s->http.database.name[0] != '\0' ? s->http.database.name : "default";
}

/* The lines have the format of sqlite3. A node that has only one database, or lists none, gets its name "main". */
void command_databases(session *s, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        char place[HTTP_PLACE_BYTES];
        (void) count, (void) words;
        http_send(&s->http, &(http_request) { .method = "GET", .path = rq_bytes_text("databases") }, &answer);
        if (answer.status == 200) {
                (void) answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root);
        } else if (answer.status != 404) {
                session_refused(s, &answer, false);
                return;
        }
        const json_value *list = json_member(root, "databases");
        if (list == NULL || list->first == NULL || list->first->next == NULL) {
                (void) fprintf(s->out, "main: %s r/w\n", http_place(&s->http, place, sizeof place));
                return;
        }
        for (const json_value *entry = list->first; entry != NULL; entry = entry->next) {
                const json_value *name = json_member(entry, "name");
                http_client other = s->http;
                if (name != NULL && database_choice_read(name->text, &other.database))
                        (void) fprintf(s->out, "%s: %s%s r/w%s\n", other.database.name,
                                       http_place(&other, place, sizeof place), other.socket == NULL ? "/" : "",
                                       strcmp(other.database.name, current_name(s)) == 0 ? " (current)" : "");
        }
}

/* False after a message, with the session unchanged. */
static bool switch_to(session *s, const char *name) {
        const database_choice before = s->http.database;
        const size_t host_before = s->at_host;
        char state_before[sizeof s->at_node];
        if (!database_choice_read(rq_bytes_text(name), &s->http.database)) {
                session_error(s, "cannot use %s: " DATABASE_CHOICE_RULE, name);
                return false;
        }
        memcpy(state_before, s->at_node, sizeof state_before);
        s->at_node[0] = '\0';
        if (node_sql_open_session(s, false)) {
                s->schema_version++;
                return true;
        }
        s->http.database = before;
        s->at_host = host_before;
        memcpy(s->at_node, state_before, sizeof state_before);
        return false;
}

void database_stop_script(session *s) {
        s->abandon = true;
        s->stop = s->stop || !s->interactive;
}

void command_use(session *s, int count, char **words) {
        if (count == 1) {
                (void) fprintf(s->out, "%s\n", current_name(s));
                return;
        }
        if (count > 2)
                session_error(s, "usage: .use [NAME]");
        else if (transaction_is_open(s))
                session_error(s, "cannot switch databases inside a transaction: COMMIT or ROLLBACK first");
        else if (s->is_past || s->is_branch)
                session_error(s, "cannot switch databases with --as-of or --branch: start rqsql with --database");
        else if (switch_to(s, words[1]))
                return;
        database_stop_script(s);
}
