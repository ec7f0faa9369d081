#include "task/reply.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "client/io/text_file.h"
#include "client/show/text.h"

enum { NAME_BYTES_MAX = 64 };

void reply_done(reply *r) {
        http_answer_done(&r->answer);
        rq_buf_done(&r->json);
        answer_tree_done(&r->tree);
}

bool reply_fetch(control *c, const char *method, const char *path, const char *body, reply *r) {
        const http_request request = { .method = method, .path = rq_bytes_text(path), .body = rq_bytes_text(body),
                                       .type = body[0] != '\0' ? "application/json" : NULL };
        http_send(&c->s.http, &request, &r->answer);
        return reply_read(c, &request, r);
}

bool reply_read(control *c, const http_request *request, reply *r) {
        const char *method = request->method, *path = (const char *) request->path.data;
        if (r->answer.status == 404 && r->answer.error == ERROR_NONE)
                session_error(&c->s, "the node has no /%.*s: upgrade all nodes to rq %s or later",
                              (int) strcspn(path, "/"), path,
                              strncmp(path, "access", 6) == 0 ? "0.5" : strncmp(path, "data", 4) == 0 ? "0.4"
                              : strstr(path, "mirrors") != NULL ? "0.7" : "0.6");
        else if (r->answer.status != 200 && r->answer.status != 201)
                session_refused(&c->s, &r->answer, strcmp(method, "GET") != 0);
        else if (rq_buf_append_bytes(&r->json, rq_buf_bytes(&r->answer.body)) < 0 ||
                 answer_tree_read(&r->tree, &r->answer.body, JSON_NO_BLOBS, &r->root) < 0)
                session_error(&c->s, "the server is not an rq node: its response is not the expected JSON");
        return r->root != NULL;
}

bool reply_ask(control *c, const char *method, const char *path, const char *body, reply *r) {
        return reply_fetch(c, method, path, body, r) && reply_needs_words(c, r);
}

bool reply_needs_words(control *c, const reply *r) {
        if (c->s.style.form != ROWS_JSON)
                return true;
        (void) fprintf(c->s.out, "%.*s\n", (int) r->json.size - (r->json.data[r->json.size - 1] == '\n'),
                       (const char *) r->json.data);
        return false;
}

/* The node has the same rule. Here it keeps a name such as ".." from leading to another path. */
static bool is_name(const char *name) {
        size_t size = 0;
        while ((unsigned char) name[size] < 0x80 &&
               (isalnum((unsigned char) name[size]) || (size > 0 && name[size] != '\0' && strchr("_.@-", name[size]))))
                size++;
        return size > 0 && size <= NAME_BYTES_MAX && name[size] == '\0';
}

bool reply_ask_named(control *c, const char *method, const char *collection, const char *name, const char *action,
                     const char *body, reply *r) {
        char path[NAME_BYTES_MAX + 64];
        if (body == NULL)
                return false;
        if (!is_name(name)) {
                session_error(&c->s, "invalid name: a name has 1 to %d of A-Z, a-z, 0-9, '_', '.', '@' and '-', and "
                              "begins with a letter or digit", NAME_BYTES_MAX);
                return false;
        }
        (void) snprintf(path, sizeof path, "access/%s/%s%s", collection, name, action);
        return reply_ask(c, method, path, body, r);
}

bool reply_show_changes(control *c, const reply *r) {
        const json_value *removed = document_first(r->root, "removed"), *added = document_first(r->root, "added");
        for (const json_value *line = removed; line != NULL; line = line->next)
                control_done(c, "- %.*s", TEXT_OF(line->text));
        for (const json_value *line = added; line != NULL; line = line->next)
                control_done(c, "+ %.*s", TEXT_OF(line->text));
        return removed != NULL || added != NULL;
}

void reply_show_warnings(control *c, const reply *r) {
        (void) fflush(c->s.out);
        for (const json_value *w = document_first(r->root, "warnings"); w != NULL; w = w->next) {
                (void) fputs("Warning: ", stderr);
                text_put_shown(stderr, w->text, false);
                (void) fputc('\n', stderr);
        }
}

void reply_report(control *c, const reply *r, const char *format, ...) {
        RQ_CLEANUP(rq_freep) char *text = NULL;
        RQ_CLEANUP(rq_buf_done) rq_buf silent = {0};
        va_list args;
        if (r->root == NULL)
                return;
        va_start(args, format);
        if (vasprintf(&text, format, args) < 0)
                text = NULL;
        va_end(args);
        if (c->s.style.form != ROWS_JSON) {
                (void) reply_show_changes(c, r);
                control_done(c, "%s", text != NULL ? text : "Done.");
                reply_show_warnings(c, r);
        }
        const json_value *first = document_first(r->root, "unconfirmed");
        for (const json_value *node = first; node != NULL; node = node->next)
                (void) rq_buf_printf(&silent, "%s%.*s", node != first ? ", " : "", TEXT_OF(node->text));
        if (first != NULL)
                session_error(&c->s, "the change is committed, but these nodes have not confirmed it: %.*s. Until they "
                              "catch up, they may serve reads at level none with the old rights for -access-staleness. "
                              "rqctl access check shows their state", TEXT_OF(silent));
}

bool reply_may_have_lost_token(control *c, const reply *r) {
        return r->root != NULL ? fflush(c->s.out) != 0 || ferror(c->s.out) : reply_is_in_doubt(r);
}

bool reply_is_in_doubt(const reply *r) {
        const http_answer *a = &r->answer;
        if (a->status == 0)
                return a->sent || a->cancelled;
        if (a->error == ERROR_NONE) /* a proxy's failure, or an unreadable success */
                return a->status < 300 || a->status >= 500;
        return error_code_effect(a->error) == EFFECT_UNKNOWN || error_code_effect(a->error) == EFFECT_APPLIED;
}

static rq_err put_name(rq_buf *body, const char *name) {
        const char *before = body->size == 0 ? "{" : body->data[body->size - 1] == '{' ? "" : ",";
        return rq_buf_printf(body, "%s\"%s\":", before, name);
}

rq_err body_put_text(rq_buf *body, const char *name, const char *text) {
        if (text == NULL)
                return RQ_OK;
        const rq_err r = put_name(body, name);
        return r < 0 ? r : json_text_append(body, rq_bytes_text(text));
}

rq_err body_put_list(rq_buf *body, const char *name, const char *list) {
        if (list == NULL)
                return RQ_OK;
        rq_err r = put_name(body, name);
        if (r >= 0)
                r = rq_buf_append_text(body, "[");
        for (bool has_more = list[0] != '\0'; r >= 0 && has_more;) {
                const size_t size = strcspn(list, ",");
                has_more = list[size] == ',';
                r = json_text_append(body, rq_bytes_of(list, size));
                if (r >= 0 && has_more)
                        r = rq_buf_append_text(body, ",");
                list += size + has_more;
        }
        return r < 0 ? r : rq_buf_append_text(body, "]");
}

const char *body_end(control *c, rq_buf *body, rq_err built) {
        if (built >= 0 && rq_buf_printf(body, "%s}", body->size == 0 ? "{" : "") >= 0)
                return (const char *) body->data;
        session_error(&c->s, "out of memory");
        return NULL;
}

bool body_read_file(control *c, const char *name, rq_buf *text) {
        const char *problem = text_file_read(name, text) ?: text->size == 0 ? "it is empty" : NULL;
        if (problem != NULL)
                session_error(&c->s, "%s: %s", name, problem);
        return problem == NULL;
}
