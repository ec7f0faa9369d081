/* GET /access/check: grants that have no effect, credentials that don't work, and members that weaken the rules. */
#include "api/access_documents.h"
#include "api/access_members.h"
#include "api/access_request.h"
#include "api/access_tables.h"
#include "request/endpoint.h"

enum { MEMBERS_WAIT_US = 2000000 };

typedef struct check {
        access_request_then *then; /* for access_request_load() */
        json_t *problems;          /* NULL: out of memory */
        table_check *tables;
        uint64_t index;
        bool is_enabled;
} check;

_Static_assert(sizeof(check) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

static void on_free(exchange *ex) {
        check *c = exchange_own(ex);
        json_decref(c->problems);
        (void) table_check_free(c->tables);
}

static void report(check *c, json_t *take_subject, const char *kind, json_t *take_message) {
        json_t *problem = document_set(take_subject, "kind", json_string(kind));
        c->problems = document_append(c->problems, document_set(problem, "message", take_message));
}

/* --- members --------------------------------------------------------------------------- */

static void on_members_known(exchange *ex, const roll *result) {
        check *c = exchange_own(ex);
        char text[FAILURE_TEXT_BYTES];
        if (result->count == 0) {
                api_refuse_for_now(ex, ERROR_UNAVAILABLE, "the members of the cluster are not known: try again");
                return;
        }
        for (const roll_member *m = result->members; m < result->members + result->count; m++) {
                const char *kind = access_member_problem(m, true, text);
                if (kind != NULL)
                        report(c, json_pack("{s:s}", "node", m->id), kind, json_string(text));
                if (m->has_replied && !m->is_confirmed)
                        report(c, json_pack("{s:s}", "node", m->id), "member_behind",
                               json_sprintf("node \"%s\" does not yet enforce the latest change", m->id));
        }
        access_request_respond(ex, 200, 0, json_pack("{s:b,s:O}", "enabled", c->is_enabled, "problems", c->problems));
}

static void on_tables_checked(exchange *ex, json_t *problems) {
        check *c = exchange_own(ex);
        if (c->problems != NULL && json_array_extend(c->problems, problems) != 0)
                c->problems = document_append(c->problems, NULL);
        roll_call_start(ex, (roll_question) { .index = c->index, .wait_us = MEMBERS_WAIT_US }, on_members_known);
}

/* --- the catalog ----------------------------------------------------------------------- */

static void check_grant(check *c, const char *role, const Rq__AccessGrant *g, const database_catalog *databases) {
        const char *database = document_live_name(databases, g->database);
        const unsigned idle = g->privileges & ~privileges_effective(g->privileges), first = idle & -idle;
        if (database == NULL)
                report(c, json_pack("{s:s,s:I}", "role", role, "database_id", (json_int_t) g->database), "no_database",
                       json_sprintf("role \"%s\" has a grant on the dropped database with id %llu. It applies again if "
                                    "that database is restored, but not to a new one of the same name", role,
                                    (unsigned long long) g->database));
        else if (g->table[0] != '\0')
                table_check_add(c->tables, role, g->database, database, g->table);
        else if (idle != 0)
                report(c, json_pack("{s:s,s:s}", "role", role, "database", database), "no_effect",
                       json_sprintf("role \"%s\" has %s on the database %s, which has no effect without %s there", role,
                                    privilege_name(first), database, first == PRIVILEGE_LOAD ? "schema" : "select"));
}

static void on_loaded(exchange *ex, const Rq__AccessCatalog *access, const database_catalog *databases) {
        check *c = exchange_own(ex);
        const uint64_t now_us = gateway_date_us(ex->gw);
        *c = (check) { .problems = json_array(), .tables = table_check_new(), .index = access->index,
                       .is_enabled = access->enabled };
        ex->on_free = on_free;
        for (size_t i = 0; i < access->n_roles; i++)
                for (size_t k = 0; k < access->roles[i]->n_grants; k++)
                        check_grant(c, access->roles[i]->name, access->roles[i]->grants[k], databases);
        for (size_t i = 0; i < access->n_users; i++) {
                const char *name = access->users[i]->name;
                if (access->users[i]->n_roles == 0)
                        report(c, json_pack("{s:s}", "user", name), "no_roles",
                               json_sprintf("user \"%s\" has no role", name));
                if (access_file_has_user(ex->gw->access, name))
                        report(c, json_pack("{s:s}", "user", name), "also_in_file",
                               json_sprintf("user \"%s\" " ACCESS_SHADOWED, name));
        }
        for (size_t i = 0; i < access->n_tokens; i++) {
                const Rq__AccessToken *t = access->tokens[i];
                if (t->expires_us != 0 && t->expires_us <= now_us)
                        report(c, json_pack("{s:s,s:s}", "user", t->user, "token", t->id), "expired_token",
                               json_sprintf("the token %s of user \"%s\" has expired", t->id, t->user));
        }
        table_check_start(c->tables, ex, exchange_time_left_us(ex), on_tables_checked);
}

static void complete(exchange *ex) {
        if (access_request_read(ex, &(access_path) {0}))
                access_request_load(ex, exchange_own(ex), on_loaded);
}

const endpoint_functions access_check_endpoint = { .complete = complete };
