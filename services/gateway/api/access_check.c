/* GET /access/check: grants that have no effect, credentials that don't work, and members that weaken the rules. */
#include <stdio.h>
#include <stdlib.h>

#include "api/access_documents.h"
#include "api/access_members.h"
#include "api/access_request.h"
#include "base/cleanup.h"
#include "cluster/backend.h"
#include "json/json_results.h"
#include "messages/statement.h"
#include "request/endpoint.h"

enum { MEMBERS_WAIT_US = 2000000 };

/* The positions, in its parameter, of the grants without a table. */
static const char missing_sql[] = "SELECT key FROM json_each(?) WHERE (value ->> 'table') COLLATE NOCASE NOT IN "
                                  "(SELECT name FROM main.sqlite_master WHERE type IN ('table', 'view'))";

typedef struct check {
        access_request_then *then; /* for access_request_load() */
        json_t *problems;          /* NULL: out of memory */
        json_t *table_grants;      /* for each database's number in decimal, an array of {role, database, table} */
        void *next;                /* iterates over table_grants */
        uint64_t index;
        bool is_enabled;
} check;

_Static_assert(sizeof(check) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

static void on_free(exchange *ex) {
        check *c = exchange_own(ex);
        json_decref(c->problems);
        json_decref(c->table_grants);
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

/* --- tables ---------------------------------------------------------------------------- */

static void on_late(exchange *ex) { exchange_hold(ex, ex->wait, exchange_timeout_us(ex)); } /* the read has a limit */
static const exchange_wait for_tables = { .on_deadline = on_late };

static void read_next_database(exchange *ex);

/* False: the result has no rows, but an error. */
static bool report_missing(check *c, rq_bytes result) {
        const json_t *grants = json_object_iter_value(c->next);
        rq_bytes only, error;
        json_results_split(result, &only, &error);
        json_auto_t *document = json_loadb((const char *) only.data, only.size, 0, NULL);
        const json_t *rows = json_object_get(document, "values");
        for (size_t i = 0; i < json_array_size(rows); i++) {
                const json_int_t position = json_integer_value(json_array_get(json_array_get(rows, i), 0));
                const json_t *grant = json_array_get(grants, (size_t) position);
                report(c, json_deep_copy(grant), "no_table",
                       json_sprintf("role \"%s\" has a grant on \"%s\", but the database %s has no such table or view. "
                                    "A future table of that name would be covered",
                                    json_string_value(json_object_get(grant, "role")),
                                    json_string_value(json_object_get(grant, "table")),
                                    json_string_value(json_object_get(grant, "database"))));
        }
        return json_object_get(document, "columns") != NULL && json_object_get(document, "error") == NULL;
}

static void on_tables_read(exchange *read, unsigned status, rq_bytes result) {
        exchange *ex = exchange_find(&read->gw->exchanges, *(const uint64_t *) exchange_own(read));
        if (ex == NULL || !exchange_waits_for(ex, &for_tables)) {
                exchange_free(read);
                return;
        }
        check *c = exchange_own(ex);
        const json_t *name = json_object_get(json_array_get(json_object_iter_value(c->next), 0), "database");
        if (status != 200 || read->op->result_cut || !report_missing(c, result))
                report(c, json_pack("{s:O}", "database", name), "unchecked",
                       json_sprintf("the tables of the database %s could not be read", json_string_value(name)));
        exchange_free(read);
        exchange_end_wait(ex);
        c->next = json_object_iter_next(c->table_grants, c->next);
        read_next_database(ex);
}

static rq_err put_question(operation *op, const json_t *grants) {
        RQ_CLEANUP(rq_freep) char *text = json_dumps(grants, JSON_COMPACT);
        size_t start = 0;
        rq_err r = text != NULL ? statement_begin(&op->statements, &start) : RQ_ENOMEM;
        if (r >= 0)
                r = statement_put_sql(&op->statements, rq_bytes_text(missing_sql));
        if (r >= 0)
                r = statement_put_parameter(&op->statements, (rq_bytes) {0},
                                            &(value) { .kind = VALUE_TEXT, .bytes = rq_bytes_text(text) });
        op->statement_count = 1;
        return r < 0 ? r : statement_end(&op->statements, start);
}

static void read_next_database(exchange *ex) {
        const check *c = exchange_own(ex);
        if (c->next == NULL) {
                roll_call_start(ex, (roll_question) { .index = c->index, .wait_us = MEMBERS_WAIT_US },
                                on_members_known);
                return;
        }
        exchange *read = exchange_open_internal(ex->gw, exchange_time_left_us(ex));
        if (read == NULL || put_question(read->op, json_object_iter_value(c->next)) < 0) {
                if (read != NULL)
                        exchange_free(read);
                api_refuse_busy(ex);
                return;
        }
        *(uint64_t *) exchange_own(read) = ex->id;
        read->params.database = strtoull(json_object_iter_key(c->next), NULL, 10);
        read->op->kind = EXCHANGE_OWN;
        operation_read_committed(read->op, READ_LINEARIZABLE);
        exchange_hold(ex, &for_tables, exchange_timeout_us(ex));
        backend_start_call(read, on_tables_read);
}

static void note_table(check *c, const char *role, const Rq__AccessGrant *g, const char *database) {
        char number[24];
        (void) snprintf(number, sizeof number, "%llu", (unsigned long long) g->database);
        if (json_object_get(c->table_grants, number) == NULL)
                (void) json_object_set_new(c->table_grants, number, json_array());
        if (json_array_append_new(json_object_get(c->table_grants, number),
                                  json_pack("{s:s,s:s,s:s}", "role", role, "database", database, "table", g->table)))
                c->problems = document_append(c->problems, NULL);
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
                note_table(c, role, g, database);
        else if (idle != 0)
                report(c, json_pack("{s:s,s:s}", "role", role, "database", database), "no_effect",
                       json_sprintf("role \"%s\" has %s on the database %s, which has no effect without %s there", role,
                                    privilege_name(first), database, first == PRIVILEGE_LOAD ? "schema" : "select"));
}

static void on_loaded(exchange *ex, const Rq__AccessCatalog *access, const database_catalog *databases) {
        check *c = exchange_own(ex);
        const uint64_t now_us = gateway_date_us(ex->gw);
        *c = (check) { .problems = json_array(), .table_grants = json_object(), .index = access->index,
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
        c->next = json_object_iter(c->table_grants);
        read_next_database(ex);
}

static void complete(exchange *ex) {
        if (access_request_read(ex, &(access_path) {0}))
                access_request_load(ex, exchange_own(ex), on_loaded);
}

const endpoint_functions access_check_endpoint = { .complete = complete };
