/* Commands that print a node's status documents. */
#include "base/cleanup.h"
#include "client/commands/cluster.h"
#include "client/core/answer_tree.h"
#include "client/show/text.h"
#include "interpreter/commands.h"

static void put_document(FILE *out, const json_value *value, int indent) {
        for (const json_value *member = value->first; member != NULL; member = member->next) {
                const bool nested = member->kind == JSON_OBJECT || member->kind == JSON_ARRAY;
                (void) fprintf(out, "%*s", indent, "");
                text_put_shown(out, value->kind == JSON_OBJECT ? member->name : rq_bytes_text("-"), false);
                (void) fputs(value->kind == JSON_OBJECT ? nested ? ":\n" : ": " : nested ? "\n" : " ", out);
                if (nested) {
                        put_document(out, member, indent + 2);
                        continue;
                }
                text_put_shown(out, member->text, false);
                (void) fputc('\n', out);
        }
}

void command_document(session *s, int count, char **words) {
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root;
        const bool nodes = strcmp(words[0], "nodes") == 0, keyed = !nodes && count > 1;
        rq_err r = rq_buf_printf(&path, "%s%s", strcmp(words[0], "expvar") == 0 ? "debug/vars" : words[0],
                                 keyed                ? "?key="
                                 : nodes && count > 1 ? "?nonvoters"
                                                      : "");
        if (r == RQ_OK && keyed)
                r = rq_url_escape(&path, rq_bytes_text(words[1]));
        if (r < 0) {
                session_error(s, "%s", rq_err_text(r));
                return;
        }
        if (!cluster_request(s, "GET", rq_buf_bytes(&path), rq_bytes_of(NULL, 0), &answer))
                return;
        if (answer.body.size == 0 || answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root) < 0)
                session_error(s, "the node knows no such key");
        else if (root->first != NULL)
                put_document(s->out, root, 0);
        else {
                text_put_shown(s->out, root->text, false);
                (void) fputc('\n', s->out);
        }
}

void command_ready(session *s, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        const http_request request = { .method = "GET", .path = rq_bytes_text("readyz") };
        (void) count, (void) words;
        http_send(&s->http, &request, &answer);
        if (answer.status == 200) {
                (void) fputs("ready\n", s->out);
        } else if (answer.status == 503) {
                (void) fputs("not ready\n", s->out);
                session_refused(s, &answer, false);
        } else {
                session_refused(s, &answer, false);
        }
}

void command_extensions(session *s, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root;
        (void) count, (void) words;
        if (!cluster_request(s, "GET", rq_bytes_text("status?key=extensions"), rq_bytes_of(NULL, 0), &answer) ||
            answer.body.size == 0 || answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root) < 0)
                return;
        const json_value *names = json_member(root, "names");
        put_document(s->out, names != NULL ? names : root, 0);
}

void command_reap(session *s, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root;
        (void) count, (void) words;
        if (cluster_request(s, "POST", rq_bytes_text("reap"), rq_bytes_of(NULL, 0), &answer) &&
            answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root) == RQ_OK)
                put_document(s->out, root, 0);
}
