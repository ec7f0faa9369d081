#include "archive/left_behind.h"

#include "base/cleanup.h"
#include "catalog.h"
#include "client/session/other_databases.h"
#include "task/reply.h"

typedef struct survey {
        const json_value *exported; /* GET /access/export */
        const Rq__AccessCatalog *archived;
        rq_buf reaching;            /* the names of the roles with a grant on the database, as rq_bytes */
        name_list roles, users, keys;
} survey;

static void survey_done(survey *s) { rq_buf_done(&s->reaching); }

static bool has_grant(const json_value *role, const char *database) {
        const json_value *g = document_first(role, "grants");
        while (g != NULL && !document_is(json_member(g, "database"), database))
                g = g->next;
        return g != NULL;
}

static bool reaches(const survey *s, rq_bytes role) {
        rq_bytes name;
        for (size_t at = 0; at < s->reaching.size; at += sizeof name) {
                memcpy(&name, s->reaching.data + at, sizeof name);
                if (rq_bytes_equal(name, role))
                        return true;
        }
        return false;
}

static rq_err list_roles(survey *s, const char *database) {
        for (const json_value *role = document_first(s->exported, "roles"); role != NULL; role = role->next) {
                const rq_bytes name = document_text(role, "name");
                if (!has_grant(role, database))
                        continue;
                if (rq_buf_append(&s->reaching, &name, sizeof name) < 0)
                        return RQ_ENOMEM;
                if (access_find_role(s->archived, name) == NULL)
                        name_list_add(&s->roles, name);
        }
        return RQ_OK;
}

static void list_holders(survey *s) {
        for (const json_value *user = document_first(s->exported, "users"); user != NULL; user = user->next) {
                const json_value *role = document_first(user, "roles");
                while (role != NULL && !reaches(s, role->text))
                        role = role->next;
                if (role != NULL && access_find_user(s->archived, document_text(user, "name")) == NULL)
                        name_list_add(&s->users, document_text(user, "name"));
        }
        for (const json_value *key = document_first(s->exported, "jwt_keys"); key != NULL; key = key->next)
                if (reaches(s, document_text(key, "role")) &&
                    access_find_key(s->archived, document_text(key, "name")) == NULL)
                        name_list_add(&s->keys, document_text(key, "name"));
}

static void warn(control *c, const char *what, const name_list *names) {
        if (names->count > 0)
                session_warning(&c->s, "these %s are not in the archive, because they also have rights outside this "
                                "database: %s. If they need it, give them access at the destination", what,
                                names->text);
}

void left_behind_warn(control *c, const archive *a) {
        RQ_CLEANUP(catalog_done) database_catalog archived = {0};
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(survey_done) survey s = {0};
        const bool is_known = document_ask(&c->s.http, "GET", "access/export", &r.answer, &r.tree, &s.exported) &&
                              catalog_decode(rq_buf_bytes(&a->access), &archived) >= 0;
        s.archived = access_catalog_content(archived.access);
        if (!is_known || list_roles(&s, a->databases[0].name) < 0) {
                session_warning(&c->s, "cannot tell which users of this database are not in the archive. Check rqctl "
                                       "role list");
                return;
        }
        list_holders(&s);
        warn(c, "roles", &s.roles);
        warn(c, "users", &s.users);
        warn(c, "JWT keys", &s.keys);
}
