#include "control/load_access.h"

#include "base/base64.h"
#include "base/cleanup.h"
#include "control/reply.h"

#define NOT_RESTORED "the archive's users, roles and tokens were not restored"

static bool has_mode(const control *c, const char *mode) {
        return c->access.load_mode != NULL && strcmp(c->access.load_mode, mode) == 0;
}

bool load_access_replaces(const control *c) { return has_mode(c, "replace"); }

const char *load_access_question(const control *c, const archive *a) {
        if (a->access.size == 0 || has_mode(c, "skip"))
                return "";
        return load_access_replaces(c) ? " It also replaces all users, roles and tokens, and undoes later revocations."
                                       : " If the cluster has never had users, it gets those of the archive.";
}

static rq_err write_body(const control *c, rq_bytes catalog, rq_buf *body) {
        const rq_err r = rq_buf_append_text(body, "{\"catalog\":\"") ?: rq_buf_reserve(body, BASE64_SIZE(catalog.size));
        if (r < 0)
                return r;
        body->size += base64_encode(catalog, body->data + body->size);
        return rq_buf_printf(body, "\",\"replace\":%s}", load_access_replaces(c) ? "true" : "false");
}

static void report(control *c, const reply *r) {
        if (c->s.style.form == ROWS_JSON) /* the response is not printed, so its warnings would be lost */
                for (const json_value *w = document_first(r->root, "warnings"); w != NULL; w = w->next)
                        session_warning(&c->s, "%.*s", TEXT_OF(w->text));
        reply_report(c, r, "Restored the users, roles and tokens.");
}

static void restore(control *c, rq_bytes catalog) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        RQ_CLEANUP(reply_done) reply r = {0};
        if (write_body(c, catalog, &body) < 0) {
                session_error(&c->s, NOT_RESTORED ": out of memory");
                return;
        }
        http_send(&c->s.http, &(http_request) { .method = "POST", .path = rq_bytes_text("access/restore"),
                                                .type = "application/json", .body = rq_buf_bytes(&body) }, &r.answer);
        if (r.answer.error == ERROR_CONFLICT && !load_access_replaces(c)) {
                rq_bytes cause = rq_buf_bytes(&r.answer.body);
                cause.size -= cause.size > 0 && cause.data[cause.size - 1] == '\n';
                session_warning(&c->s, NOT_RESTORED ": %.*s. Databases that this load created have no grants. To "
                                "restore the users anyway, pass --access replace", TEXT_OF(cause));
        } else if (r.answer.status == 200 && answer_tree_read(&r.tree, &r.answer.body, JSON_NO_BLOBS, &r.root) >= 0) {
                report(c, &r);
        } else {
                session_refused(&c->s, &r.answer, true);
                session_error(&c->s, "the databases are loaded, but restoring the users has failed. Check rqctl user "
                                     "list, and repeat the command");
        }
}

void load_access(control *c, const archive *a, bool has_databases) {
        if (has_mode(c, "skip"))
                return;
        if (a->omits_users)
                session_warning(&c->s, "the archive has no users, roles or tokens, because it was made without the "
                                       "permission access. In a new cluster, create them, or run rqctl access import");
        else if (a->access.size > 0 && !has_databases)
                session_warning(&c->s, NOT_RESTORED ", because their grants need all databases");
        else if (a->access.size > 0)
                restore(c, rq_buf_bytes(&a->access));
}
