/* rqctl access enable|disable|status|check|export|diff|import, and whoami */
#include "access/tasks.h"
#include "base/cleanup.h"
#include "task/reply.h"

const char *control_misused_access_option(const control *c, control_run run) {
        const access_options *a = &c->access;
        const bool grants = run == control_grant || run == control_revoke;
        if (a->load_mode != NULL && strcmp(a->load_mode, "replace") != 0 && strcmp(a->load_mode, "skip") != 0)
                return "--access must be replace or skip";
        if (a->expires != NULL && run != control_token_create && a->owner == NULL)
                return "--expires applies only to token create, and to database create with --owner";
        if (a->token_file != NULL && run != control_token_create && a->owner == NULL)
                return "--save-token needs --owner USER, whose token it saves";
        if (a->token_file != NULL && c->s.style.form == ROWS_JSON)
                return "pass either --save-token, or --json, which prints the token";
        if (a->repeats_list && (grants || a->roles != NULL))
                return "give --role, --claims or --table only once, with commas between the names";
        if (run == control_token_create && a->expires == NULL)
                return "token create needs --expires, such as 30d, or never";
        if (run == control_key_add && a->roles == NULL)
                return "jwt-key add needs --role: the most that the key's JWTs may do";
        return NULL;
}

void control_access_status(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count, (void) words;
        if (reply_ask(c, "GET", "access", "", &r))
                control_done(c, "Access control is %s. Users: %.*s, roles: %.*s, tokens: %.*s, JWT keys: %.*s.",
                             document_is_true(json_member(r.root, "enabled")) ? "enabled" : "disabled",
                             TEXT_OF(document_text(r.root, "users")), TEXT_OF(document_text(r.root, "roles")),
                             TEXT_OF(document_text(r.root, "tokens")), TEXT_OF(document_text(r.root, "jwt_keys")));
}

/* The status shows credentials that were created earlier, and are valid from now on. */
void control_access_enable(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        if (reply_ask(c, "PUT", "access", "", &r) && document_first(r.root, "unconfirmed") == NULL)
                control_access_status(c, count, words);
        else
                reply_report(c, &r, "Access control is enabled.");
}

void control_access_disable(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count, (void) words;
        (void) reply_ask(c, "DELETE", "access", "", &r);
        reply_report(c, &r, "Access control is disabled. Users, roles and tokens are kept.");
}

void control_access_check(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count, (void) words;
        const bool describes = reply_ask(c, "GET", "access/check", "", &r);
        const json_value *first = document_first(r.root, "problems");
        c->s.failed |= first != NULL;
        if (!describes)
                return;
        for (const json_value *problem = first; problem != NULL; problem = problem->next)
                control_done(c, "%.*s", TEXT_OF(document_text(problem, "message")));
        if (first == NULL)
                control_done(c, "No problems found.");
        if (!document_is_true(json_member(r.root, "enabled")))
                control_done(c, "Access control is disabled.");
}

void control_access_export(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count, (void) words;
        if (reply_fetch(c, "GET", "access/export?pretty", "", &r))
                (void) fwrite(r.json.data, 1, r.json.size, c->s.out);
}

void control_access_diff(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        (void) count;
        if (!body_read_file(c, words[1], &text) || !reply_ask(c, "POST", "access/diff", (const char *) text.data, &r))
                return;
        if (!reply_show_changes(c, &r))
                control_done(c, "An import would change nothing.");
        reply_show_warnings(c, &r);
}

void control_access_import(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        (void) count;
        if (body_read_file(c, words[1], &text))
                (void) reply_ask(c, "POST", "access/import", (const char *) text.data, &r);
        reply_report(c, &r, "Imported. Users that did not exist before have no password and no tokens.");
        if (document_first(r.root, "added") != NULL)
                session_warning(&c->s, "the import has added rights. If the export is old, they may have been revoked "
                                       "since: review them, and repeat those revocations");
}

void control_whoami(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count, (void) words;
        if (!reply_ask(c, "GET", "access/me", "", &r))
                return;
        const bool is_anonymous = document_is(json_member(r.root, "source"), "anonymous");
        const rq_bytes user = is_anonymous ? rq_bytes_text("") : document_text(r.root, "user"),
                       source = document_text(r.root, "source");
        control_done(c, "%.*s%s(%.*s)", TEXT_OF(user), user.size > 0 ? " " : "", TEXT_OF(source));
        control_show_rights(c, r.root, false);
}
