#include <stdlib.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "commands.h"
#include "document.h"
#include "show/text.h"

/* Sends, and says what went wrong. Returns whether the node agreed. */
static bool ask(session *s, const char *method, rq_bytes path, rq_bytes body, http_answer *answer) {
        const http_request request = {
                .method = method, .path = path, .type = body.size > 0 ? "application/json" : NULL, .body = body
        };
        http_send(&s->http, &request, answer);
        if (answer->status >= 200 && answer->status < 300)
                return true;
        if (http_answer_error(answer) == ERROR_NO_OTHER_VOTER && !s->as_rqlite)
                session_error_with_code(s, ERROR_NO_OTHER_VOTER,
                                        "no other node can lead: this is the only voter. Start another one with -join, "
                                        "or make a read replica a voter (rqctl node promote)");
        else
                session_refused(s, answer, false);
        return false;
}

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
        if (!ask(s, "GET", rq_buf_bytes(&path), rq_bytes_of(NULL, 0), &answer))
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
        if (!ask(s, "GET", rq_bytes_text("status?key=extensions"), rq_bytes_of(NULL, 0), &answer) ||
            answer.body.size == 0 || answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root) < 0)
                return;
        const json_value *names = json_member(root, "names");
        put_document(s->out, names != NULL ? names : root, 0);
}

static void ask_about(session *s, const char *method, const char *path, const char *id) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        if (id != NULL && (rq_buf_append_text(&body, "{\"id\":") < 0 ||
                           json_text_append(&body, rq_bytes_text(id)) < 0 || rq_buf_append_text(&body, "}") < 0))
                session_error(s, "%s", rq_err_text(RQ_ENOMEM));
        else if (ask(s, method, rq_bytes_text(path), rq_buf_bytes(&body), &answer) && s->interactive)
                (void) fputs("OK\n", s->out);
}

void command_remove(session *s, int count, char **words) {
        (void) count;
        ask_about(s, "DELETE", "remove", words[1]);
}

void command_stepdown(session *s, int count, char **words) {
        ask_about(s, "POST", "leader?wait", count > 1 ? words[1] : NULL);
}

void command_snapshot(session *s, int count, char **words) {
        (void) count, (void) words;
        ask_about(s, "POST", "snapshot", NULL);
}

void command_reap(session *s, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root;
        (void) count, (void) words;
        if (ask(s, "POST", rq_bytes_text("reap"), rq_bytes_of(NULL, 0), &answer) &&
            answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root) == RQ_OK)
                put_document(s->out, root, 0);
}

/* Writes one node's documents, or why it doesn't answer. */
static void dump_node(session *s, FILE *file, const char *address) {
        static const char *const paths[] = { "status?pretty", "nodes?pretty", "readyz", "debug/vars" };
        http_client other = http_to_node(&s->http, address);
        for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
                RQ_CLEANUP(http_answer_done) http_answer answer = {0};
                const http_request request = { .method = "GET", .path = rq_bytes_text(paths[i]) };
                http_send(&other, &request, &answer);
                (void) fprintf(file, "%s\nURL: %s/%s\n",
                               "--------------------------------------------------------------------------------",
                               address, paths[i]);
                if (answer.status == 0)
                        (void) fprintf(file, "Error: %s\n", answer.problem);
                else
                        (void) fprintf(file, "Status: %ld\n\n%.*s\n", answer.status, (int) answer.body.size,
                                       (const char *) answer.body.data);
        }
}

void command_sysdump(session *s, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0}, status = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0}, status_tree = {0};
        const json_value *root;
        (void) count;
        if (!ask(s, "GET", rq_bytes_text("nodes"), rq_bytes_of(NULL, 0), &answer))
                return;
        if (!document_ask(&s->http, "GET", "status", &status, &status_tree, &root) && status.status == 403) {
                session_refused(s, &status, false);
                return;
        }
        if (answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root) < 0) {
                session_error(s, "the server is not an rq node: its response is not the expected JSON");
                return;
        }
        FILE *file = fopen(words[1], "we");
        for (const json_value *node = root->first; file != NULL && node != NULL; node = node->next) {
                const json_value *place = json_member(node, "api_addr");
                RQ_CLEANUP(rq_freep)
                char *address = place != NULL ? strndup((const char *) place->text.data, place->text.size) : NULL;
                if (address != NULL && address[0] != '\0')
                        dump_node(s, file, address);
        }
        if (file == NULL || fclose(file) != 0)
                session_error(s, "%s: %s", words[1], strerror(errno));
}
