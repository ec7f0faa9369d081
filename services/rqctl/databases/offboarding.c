/* rqctl database drop|purge */
#include "base/cleanup.h"
#include "databases/databases.h"
#include "databases/tasks.h"
#include "task/documents.h"

static void hint_if_missing(const control *c, const reply *r, const char *hint) {
        if (r->answer.error == ERROR_NO_DATABASE && !c->s.json_errors)
                (void) fprintf(stderr, "Hint: %s\n", hint);
}

static void report_removed(control *c, const json_value *removed) {
        const json_value *users = document_first(removed, "users"), *roles = document_first(removed, "roles");
        for (const json_value *user = users; user != NULL; user = user->next)
                control_done(c, "Removed the user %.*s and its tokens.", TEXT_OF(user->text));
        for (const json_value *role = roles; role != NULL; role = role->next)
                control_done(c, "Removed the role %.*s.", TEXT_OF(role->text));
        if (removed == NULL)
                control_done(c, "Removed the users and roles that existed only for it.");
        else if (users == NULL || roles == NULL)
                control_done(c, "Removed no %s: none exists only for this database. See rqctl role list.",
                             users != NULL ? "role" : roles != NULL ? "user" : "user or role");
}

void control_database_drop(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        (void) count;
        (void) database_fetch(c, "DELETE", words[1], "", c->databases.with_owner ? "{\"with_owner\":true}" : "", &r);
        if (c->databases.with_owner)
                hint_if_missing(c, &r, "if it is dropped, undrop it first, or use rqctl user drop and role drop");
        if (r.root == NULL || !reply_needs_words(c, &r))
                return;
        control_done(c, "Dropped the database %s. To restore it within 24 hours, run rqctl database undrop %s.",
                     words[1], words[1]);
        if (c->databases.with_owner)
                report_removed(c, json_member(r.root, "removed"));
}

static void report_delay(control *c, const json_value *delay) {
        static const struct { const char *cause, *text; } all[] = {
                { "absent_member", "is absent. It keeps the rows until it returns, and the others keep the log that "
                                   "it lacks. Start it, or remove it and erase its disk" },
                { "witness", "is a witness, which erases its encrypted log within about an hour" },
                { "upgrade", "A member is older than version 0.6, so this purge leaves the rows in the log. rqctl "
                             "history forget erases them, and the history of all databases" },
                { "snapshot", "A member is receiving a snapshot, and needs the log until it has caught up" },
                { "disk_full", "The disk is full, and erasing needs space for a new log segment" },
                { "blocked_database", "Another database is blocked or damaged, and needs the log: see rqctl status" },
                { "continuous_backup", "The log stays until the continuous backup has copied it" },
                { "backups", "Automatic backups keep the rows until they expire, or you delete them" },
        };
        const rq_bytes node = document_text(delay, "node");
        rq_bytes text = document_text(delay, "cause");
        for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
                if (document_is(json_member(delay, "cause"), all[i].cause))
                        text = rq_bytes_text(all[i].text);
        if (node.size > 0)
                control_done(c, "Delay: Node %.*s %.*s.", TEXT_OF(node), TEXT_OF(text));
        else
                control_done(c, "Delay: %.*s.", TEXT_OF(text));
}

void control_database_purge(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0}, delays = {0};
        const http_request request = { .method = "GET", .path = rq_bytes_text("status?key=store.erasure.delays") };
        (void) count;
        if (!database_fetch(c, "POST", words[1], "/purge", NULL, &r)) {
                hint_if_missing(c, &r, "a live database needs rqctl database drop first");
                return;
        }
        http_send(&c->s.http, &request, &delays.answer);
        const bool is_known = delays.answer.status == 200 && delays.answer.body.size > 0 &&
                              delays.answer.body.data[0] == '[' && reply_read(c, &request, &delays);
        if (c->s.style.form == ROWS_JSON) {
                const rq_bytes list = is_known ? rq_buf_bytes(&delays.json) : rq_bytes_text("null");
                (void) fprintf(c->s.out, "{\"delays\":%.*s}\n", TEXT_OF(list));
                return;
        }
        control_done(c, "The dropped database %s can no longer be restored.", words[1]);
        if (!is_known) {
                control_done(c, "Its rows may remain in the Raft log: see store.erasure in each node's /status.");
                return;
        }
        control_done(c, "Each node now erases it from its files and its Raft log, normally within a minute. Its forks, "
                        "mirrors and downloaded backups remain, and so do its users without drop --with-owner.");
        for (const json_value *delay = delays.root->first; delay != NULL; delay = delay->next)
                report_delay(c, delay);
}
