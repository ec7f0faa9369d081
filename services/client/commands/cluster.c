#include "commands/cluster.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "io/document.h"

bool cluster_request(session *s, const char *method, rq_bytes path, rq_bytes body, http_answer *answer) {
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

static void ask_about(session *s, const char *method, const char *path, const char *id) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        if (id != NULL && (rq_buf_append_text(&body, "{\"id\":") < 0 ||
                           json_text_append(&body, rq_bytes_text(id)) < 0 || rq_buf_append_text(&body, "}") < 0))
                session_error(s, "%s", rq_err_text(RQ_ENOMEM));
        else if (cluster_request(s, method, rq_bytes_text(path), rq_buf_bytes(&body), &answer) && s->interactive)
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
        if (!cluster_request(s, "GET", rq_bytes_text("nodes"), rq_bytes_of(NULL, 0), &answer))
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
