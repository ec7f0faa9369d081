/* Whether the nodes keep their past, and having them forget it. */
#include "base/cleanup.h"
#include "control/control.h"

static bool ask(control *c, const char *method, const char *path, const char *body) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        const http_request request = { .method = method, .path = rq_bytes_text(path), .body = rq_bytes_text(body),
                                       .type = "application/json", .endless = true };
        http_send(&c->s.http, &request, &answer);
        if (answer.status != 200)
                session_refused(&c->s, &answer, true);
        else if (memmem(answer.body.data, answer.body.size, "\"error\":", 8) != NULL)
                session_error(&c->s, "%.*s", (int) answer.body.size, (const char *) answer.body.data);
        return !c->s.failed;
}

void control_history_on(control *c, int count, char **words) {
        (void) count;
        (void) words;
        if (ask(c, "PUT", "db/history", ""))
                control_done(c, "All nodes keep their past from now on.");
}

void control_history_off(control *c, int count, char **words) {
        (void) count;
        (void) words;
        if (ask(c, "DELETE", "db/history", ""))
                control_done(c, "The nodes keep no past any more.");
}

/* Deleted rows stay in the free pages of the database until a VACUUM. The past is forgotten also if that fails. */
void control_history_forget(control *c, int count, char **words) {
        (void) count;
        (void) words;
        const bool vacuumed = ask(c, "POST", "db/execute?timeout=24h", "[\"VACUUM\"]");
        c->s.failed = false;
        if (http_cancelled || !ask(c, "POST", "db/history/forget", ""))
                c->s.failed = true;
        else if (!vacuumed)
                session_error(&c->s, "the past is forgotten, but the VACUUM has failed: deleted rows may still be in "
                                     "free pages of the database");
        else
                control_done(c, "The past is forgotten, and leaves the nodes' logs within seconds. A node that is down "
                                "forgets it when it is back.\n"
                                "Deleted data may still be in backups, in mirrors, in full-text indexes, and in a "
                                "folder before-... of a node.");
}
