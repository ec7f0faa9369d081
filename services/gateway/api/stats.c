/* /db/stats: what statements have cost this node, the last slow ones, and what each user has sent.
 *
 *   GET    tells it
 *   DELETE forgets it
 */
#include <jansson.h>

#include "cluster/documents.h"
#include "request/endpoint.h"

static json_t *describe_user(const char *name, const usage_counts *c) {
        return json_pack("{s:s?, s:I, s:I, s:I, s:f}", "user", name, "requests", (json_int_t) c->requests,
                         "statements", (json_int_t) c->statements, "errors", (json_int_t) c->errors, "seconds",
                         (double) c->ns / 1e9);
}

/* The one with most time comes first. */
static json_t *describe_users(const database_usage *d) {
        json_t *list = json_array();
        for (const user_usage *u = d != NULL ? d->users : NULL; u != NULL; u = u->next) {
                size_t at = 0;
                while (json_real_value(json_object_get(json_array_get(list, at), "seconds")) >
                       (double) u->counts.ns / 1e9)
                        at++;
                (void) json_array_insert_new(list, at, describe_user(u->name, &u->counts));
        }
        if (d != NULL && d->other_users.requests + d->other_users.errors + d->other_users.ns > 0)
                (void) json_array_append_new(list, describe_user(NULL, &d->other_users));
        return list;
}

static void respond(exchange *ex, json_t *document, bool resets) {
        database_usage *d = usage_of(&ex->gw->usage, ex->params.database);
        if (resets && d != NULL)
                usage_forget_users(d);
        if (resets) {
                api_answer_empty(ex, 204);
                return;
        }
        (void) json_object_set_new(document, "users", describe_users(d));
        api_answer_tree(ex, document, JSON_REAL_PRECISION(9));
}

static void complete(exchange *ex) {
        const bool resets = http_conn_request(ex->conn)->method == METHOD_DELETE;
        json_t *document = documents_of(ex, DOCUMENT_OF_STORE);
        if (document == NULL)
                api_refuse_for_now(ex, resets ? ERROR_OUTCOME_UNKNOWN : ERROR_UNAVAILABLE, "rq-store does not answer");
        else if (json_object_get(document, "statements") == NULL)
                api_refuse(ex, 501, ERROR_UPGRADE_PENDING,
                           "rq-store is of an older version, which doesn't count statements");
        else
                respond(ex, document, resets);
}

const endpoint_functions stats_endpoint = { .complete = complete }, stats_reset_endpoint = { .complete = complete };
