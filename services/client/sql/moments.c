#include "sql/moments.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/duration.h"
#include "base/time_text.h"
#include "show/text.h"
#include "sql/node_sql.h"

bool moment_check(session *s, const char *option, const char *text) {
        char utc[TIME_TEXT_BYTES];
        time_text time;
        int64_t ns;
        const bool is_index = text[strspn(text, "0123456789")] == '\0' && text[strspn(text, "0")] != '\0';
        if (is_index || (text[0] == '-' && rq_duration_parse(rq_bytes_text(text), &ns) == RQ_OK) ||
            time_text_from_local(text, utc) || (time_text_read(text, &time) && time.has_clock))
                return true;
        session_error(s,
                      "%s takes a request number, a local time (16:05 or 2026-12-20 16:05), a time before now (-10m, "
                      "-48h), or a time with a zone (2026-12-20T16:05:00Z), not \"%s\"",
                      option, text);
        return false;
}

bool moment_enter(session *s, const char *text) {
        RQ_CLEANUP(rq_buf_done) rq_buf escaped = {0};
        char utc[TIME_TEXT_BYTES];
        if (!moment_check(s, "--as-of", text))
                return false;
        if (rq_url_escape(&escaped, rq_bytes_text(time_text_from_local(text, utc) ? utc : text)) < 0 ||
            escaped.size >= MOMENT_BYTES) {
                session_error(s, "--as-of takes a request, a time such as 16:05, or -10m");
                return false;
        }
        (void) snprintf(s->http.view, sizeof s->http.view, "as_of=%.*s", (int) escaped.size,
                        (const char *) escaped.data);
        s->has_no_sessions = s->is_past = true;
        return true;
}

static bool is_incomplete(const json_value *state) {
        const json_value *flag = json_member(state, "incomplete");
        return flag != NULL && flag->kind == JSON_TRUE;
}

static void note_earlier_state(rq_bytes index) {
        (void) fprintf(stderr, "The history has no state at exactly that time. The one after request %.*s lacks less "
                               "than a second of changes.\n", (int) index.size, (const char *) index.data);
}

/* second: the parameter of the second attempt, if no node has the exact state. */
static bool send_twice(http_client *http, const http_request *request, const char *second, http_answer *answer) {
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        http_request complete = *request;
        if (rq_buf_printf(&path, "%.*s&complete", (int) request->path.size, (const char *) request->path.data) >= 0)
                complete.path = rq_buf_bytes(&path);
        http_send(http, &complete, answer);
        if (!moment_is_lacking(answer))
                return true;
        http_answer_done(answer);
        path.size = 0;
        if (rq_buf_printf(&path, "%.*s%s", (int) request->path.size, (const char *) request->path.data, second) >= 0)
                complete.path = rq_buf_bytes(&path);
        http_send(http, &complete, answer);
        return false;
}

bool moment_send(http_client *http, const http_request *request, http_answer *answer) {
        return send_twice(http, request, "&complete=false", answer);
}

static bool settle(session *s, bool accepts_earlier) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        const http_request request = { .method = "GET", .path = rq_bytes_text("db/query?q=SELECT+1") };
        (void) send_twice(&s->http, &request, "", &answer); /* a node accepts a time that is a little off */
        if (answer.status != 200) {
                session_refused(s, &answer, false);
                return false;
        }
        (void) answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root);
        const json_value *seen = json_member(root, "as_of"), *index = json_member(seen, "index"),
                         *time = json_member(seen, "time");
        if (index == NULL || index->kind != JSON_NUMBER || time == NULL) {
                session_error(s, "this node's version does not support --as-of");
                return false;
        }
        if (is_incomplete(seen) && !accepts_earlier)
                return true;
        (void) snprintf(s->http.view, sizeof s->http.view, "as_of=%.*s", (int) index->text.size,
                        (const char *) index->text.data);
        (void) fprintf(stderr, "The database as it was after request %.*s, at ", (int) index->text.size,
                       (const char *) index->text.data);
        text_put_shown(stderr, time->text, false);
        (void) fputs(".\n", stderr);
        if (is_incomplete(seen))
                note_earlier_state(index->text);
        return true;
}

bool moment_settle(session *s) { return settle(s, true); }
bool moment_settle_if_complete(session *s) { return settle(s, false); }

void moment_check_copy(const session *s, const http_answer *answer) {
        if (s->is_past && answer->index > 0 && answer->index < strtoull(strchr(s->http.view, '=') + 1, NULL, 10))
                (void) fprintf(stderr, "Warning: the copy came from a node that has only the state after request %llu. "
                                       "Later changes may be missing.\n", answer->index);
}

static bool use_branch(session *s, rq_bytes id) {
        RQ_CLEANUP(rq_buf_done) rq_buf escaped = {0};
        if (rq_url_escape(&escaped, id) < 0 || escaped.size == 0 || escaped.size >= MOMENT_BYTES) {
                session_error(s, "--branch takes the id of a branch, or new");
                return false;
        }
        (void) snprintf(s->http.view, sizeof s->http.view, "branch=%.*s", (int) escaped.size,
                        (const char *) escaped.data);
        s->is_branch = true;
        s->has_no_sessions = s->is_past = false;
        return true;
}

/* A node of an older version would take the parameter for nothing, and write to the database. */
static bool has_branch(session *s) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        char path[128];
        (void) snprintf(path, sizeof path, "db/branches/%s/changes?from=999999999999", strchr(s->http.view, '=') + 1);
        http_send(&s->http, &(http_request) { .method = "GET", .path = rq_bytes_text(path) }, &answer);
        if (answer.status != 200)
                session_refused(s, &answer, false);
        return answer.status == 200;
}

static bool make_branch(session *s) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        http_send(&s->http, &(http_request) { .method = "POST", .path = rq_bytes_text("db/branches") }, &answer);
        if (answer.status == 200)
                (void) answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root);
        const json_value *id = json_member(root, "branch");
        if (id == NULL) {
                session_refused(s, &answer, false);
                return false;
        }
        if (!use_branch(s, id->text))
                return false;
        const json_value *seen = json_member(root, "as_of"), *index = json_member(seen, "index");
        if (index != NULL && is_incomplete(seen))
                note_earlier_state(index->text);
        session_advise(s, stderr, "Changes stay in this branch. To return to it: rqsql --branch ");
        (void) fprintf(stderr, "%s\n", strchr(s->http.view, '=') + 1);
        return true;
}

bool moment_enter_branch(session *s, const char *id, const char *as_of) {
        const bool is_new = strcmp(id, "new") == 0;
        if (!is_new && as_of != NULL) {
                session_error(s, "--as-of requires --branch new: an existing branch already has its point in time");
                return false;
        }
        if (is_new ? (as_of != NULL && !moment_enter(s, as_of)) || !make_branch(s)
                   : !use_branch(s, rq_bytes_text(id)) || !has_branch(s))
                return false;
        s->http.hosts[0] = s->http.hosts[s->http.host]; /* no other node has it */
        s->http.host = 0;
        s->http.host_count = 1;
        return true;
}
