#include "archive/load_access.h"

#include "access.h"
#include "base/base64.h"
#include "base/cleanup.h"
#include "catalog.h"
#include "client/session/other_databases.h"
#include "rights.h"
#include "task/reply.h"

#define NOT_RESTORED "the archive's users, roles and tokens were not restored"

static bool has_mode(const control *c, const char *mode) {
        return c->access.load_mode != NULL && strcmp(c->access.load_mode, mode) == 0;
}

bool load_access_replaces(const control *c) { return has_mode(c, "replace"); }

const char *load_access_question(const control *c, const archive *a) {
        if (a->access.size == 0 || has_mode(c, "skip"))
                return "";
        if (a->is_single)
                return " It also adds that database's users, roles and tokens.";
        return load_access_replaces(c) ? " It also replaces all users, roles and tokens, and undoes later revocations."
                                       : " If the cluster has never had users, it gets those of the archive.";
}

/* Whether the archived role, which may be NULL, has all that this grant of GET /access/roles gives. */
static bool covers(const Rq__AccessRole *role, uint64_t database, const json_value *grant) {
        unsigned had = 0, has = 0;
        for (size_t i = 0; role != NULL && i < role->n_grants; i++) {
                const Rq__AccessGrant *g = role->grants[i];
                const rq_bytes table = rq_bytes_text(g->table);
                if (g->database == database &&
                    (table.size == 0 || table_name_compare(table, document_text(grant, "table")) == 0))
                        had |= g->privileges;
        }
        for (const json_value *p = document_first(grant, "privileges"); p != NULL; p = p->next)
                has |= privilege_by_name(p->text);
        return (has & ~(had | privileges_effective(had))) == 0;
}

/* Grants in the archive count by the database's number, because another database may have had the same name. */
static name_list list_new_grantees(const json_value *roles, const database_catalog *archived, const char *name) {
        const Rq__AccessCatalog *access = access_catalog_content(archived->access);
        const catalog_entry *e = catalog_find_live(archived, name);
        const bool is_known = access != NULL && (e != NULL || strcmp(name, ARCHIVE_DEFAULT_NAME) == 0);
        name_list grantees = {0};
        for (const json_value *role = roles; role != NULL; role = role->next) {
                const rq_bytes role_name = document_text(role, "name");
                for (const json_value *g = document_first(role, "grants"); g != NULL; g = g->next) {
                        if (!document_is(json_member(g, "database"), name) || json_member(g, "dropped") != NULL ||
                            covers(is_known ? access_find_role(access, role_name) : NULL,
                                   e != NULL ? e->number : DEFAULT_DATABASE, g))
                                continue;
                        name_list_add(&grantees, role_name);
                        break;
                }
        }
        return grantees;
}

void load_access_warn_of_grants(control *c, const archive *a) {
        RQ_CLEANUP(catalog_done) database_catalog archived = {0};
        RQ_CLEANUP(reply_done) reply r = {0};
        if (a->access.size == 0 || load_access_replaces(c))
                return;
        if (!document_ask(&c->s.http, "GET", "access/roles", &r.answer, &r.tree, &r.root) ||
            catalog_decode(rq_buf_bytes(&a->access), &archived) < 0) {
                session_warning(&c->s, "cannot compare the cluster's grants with the archive's. Check rqctl role list");
                return;
        }
        for (const archive_database *d = a->databases; d < a->databases + a->count; d++) {
                const name_list grantees = list_new_grantees(document_first(r.root, "roles"), &archived, d->name);
                if (d->error[0] == '\0' && grantees.count > 0)
                        session_warning(&c->s, "the database \"%s\" may have changed owners. These roles have grants "
                                        "on it that they lack in the archive, and that will apply to the loaded data: "
                                        "%s", d->name, grantees.text);
        }
}

static rq_err write_body(const control *c, const archive *a, rq_buf *body) {
        const rq_bytes catalog = rq_buf_bytes(&a->access);
        const rq_err r = rq_buf_append_text(body, "{\"catalog\":\"") ?: rq_buf_reserve(body, BASE64_SIZE(catalog.size));
        if (r < 0)
                return r;
        body->size += base64_encode(catalog, body->data + body->size);
        if (a->is_single)
                return rq_buf_printf(body, "\",\"database\":\"%s\"}", a->databases[0].name);
        return rq_buf_printf(body, "\",\"replace\":%s}", load_access_replaces(c) ? "true" : "false");
}

static void report(control *c, const reply *r) {
        if (c->s.style.form == ROWS_JSON) /* the response is not printed, so its warnings would be lost */
                for (const json_value *w = document_first(r->root, "warnings"); w != NULL; w = w->next)
                        session_warning(&c->s, "%.*s", TEXT_OF(w->text));
        reply_report(c, r, "Restored the users, roles and tokens.");
}

/* False after a message. Sets r->root if the request has succeeded. */
static bool send_catalog(control *c, const char *path, const archive *a, reply *r) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        if (write_body(c, a, &body) < 0) {
                session_error(&c->s, NOT_RESTORED ": out of memory");
                return false;
        }
        http_send(&c->s.http, &(http_request) { .method = "POST", .path = rq_bytes_text(path),
                                                .type = "application/json", .body = rq_buf_bytes(&body) }, &r->answer);
        if (r->answer.status == 200)
                (void) answer_tree_read(&r->tree, &r->answer.body, JSON_NO_BLOBS, &r->root);
        return true;
}

static rq_bytes cause_of(const reply *r) {
        rq_bytes cause = rq_buf_bytes(&r->answer.body);
        cause.size -= cause.size > 0 && cause.data[cause.size - 1] == '\n';
        return cause;
}

static void restore(control *c, const archive *a) {
        RQ_CLEANUP(reply_done) reply r = {0};
        if (!send_catalog(c, "access/restore", a, &r))
                return;
        if (r.answer.error == ERROR_CONFLICT && !load_access_replaces(c)) {
                const rq_bytes cause = cause_of(&r);
                session_warning(&c->s, NOT_RESTORED ": %.*s. Databases that this load created have no grants. To "
                                "restore the users anyway, pass --access replace", TEXT_OF(cause));
        } else if (r.root != NULL) {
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
                restore(c, a);
}

static bool mentions(rq_bytes cause, const char *text) {
        return cause.size > 0 && memmem(cause.data, cause.size, text, strlen(text)) != NULL;
}

static const char *remedy_for(rq_bytes cause) {
        if (mentions(cause, "is in use here"))
                return ". If an earlier load of this archive added that role, that load is complete. Otherwise choose "
                       "another name with --database";
        if (mentions(cause, "already exists") || mentions(cause, "same public key"))
                return ". Remove it from this cluster, or replace it in the source cluster, and take another backup";
        return "";
}

bool load_access_may_add(control *c, const archive *a) {
        RQ_CLEANUP(reply_done) reply r = {0};
        if (!send_catalog(c, "access/diff", a, &r) || r.root != NULL)
                return r.root != NULL;
        const rq_bytes cause = cause_of(&r);
        if (r.answer.status != 400)
                session_refused(&c->s, &r.answer, false);
        else if (mentions(cause, "must be an export"))
                session_error(&c->s, "nothing was loaded: upgrade this cluster to rq 0.7 or later first");
        else
                session_error(&c->s, "nothing was loaded: %.*s%s", TEXT_OF(cause), remedy_for(cause));
        return false;
}

bool load_access_add(control *c, const archive *a) {
        RQ_CLEANUP(reply_done) reply r = {0};
        if (!send_catalog(c, "access/restore", a, &r))
                return false;
        if (r.root != NULL) {
                report(c, &r);
                return true;
        }
        session_refused(&c->s, &r.answer, true);
        session_error(&c->s, "the database \"%s\" is loaded, but %s. Repeat the command with --replace",
                      a->databases[0].name, reply_is_in_doubt(&r) ? "may lack its users" : "lacks its users");
        return false;
}
