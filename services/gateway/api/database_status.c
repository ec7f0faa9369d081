#include "api/database_status.h"

#include "api/database_request.h"
#include "catalog.h"
#include "cluster/backend.h"
#include "cluster/documents.h"
#include "request/endpoint.h"
#include "request/permit.h"

enum { OPEN_WAIT_US = 2 * 1000 * 1000 };

#define NAMED "named_database"

/* Those of add_database() in the store's status.c. */
static const char *const sections[] = {
        "changed_index", "changes", "foreign_keys", "history", "opened_index", "outcome_hash", "settings", "space",
        "sqlite3",
};

/* Sizes and counts depend on every table, so they need what /db/stats needs. */
static bool may_see(const exchange *ex) {
        const access_copy *copy = &ex->gw->access_copy;
        if (ex->identity == NULL)
                return ex->user.size > 0 || !(copy->is_enabled || copy->is_damaged);
        const database_rights *r = identity_rights(ex->identity, ex->params.database, database_request_name(ex));
        return r != NULL && (r->now.database & PRIVILEGE_SELECT) != 0;
}

void database_status_ask(exchange *ex, void (*then)(exchange *ex)) {
        documents_ask(ex, DOCUMENT_OF_CONSENSUS | DOCUMENT_OF_STORE | DOCUMENT_OF_BACKUP, then);
}

static void ask_again(exchange *ex) { database_status_ask(ex, ex->go_on); }

static const exchange_wait for_opening = { .on_deadline = ask_again };

static void on_opened(exchange *read, unsigned status, rq_bytes result) {
        exchange *client = exchange_find(&read->gw->exchanges, *(const uint64_t *) exchange_own(read));
        (void) status;
        (void) result;
        exchange_free(read);
        if (client == NULL || !exchange_waits_for(client, &for_opening))
                return;
        exchange_end_wait(client);
        ask_again(client);
}

void database_status_await(exchange *ex, void (*then)(exchange *ex)) {
        const json_t *document = documents_of(ex, DOCUMENT_OF_STORE);
        const bool is_closed = ex->params.database != DEFAULT_DATABASE && document != NULL &&
                               json_object_get(document, NAMED) == NULL;
        exchange *read = is_closed && may_see(ex) ? exchange_open_internal(ex->gw, OPEN_WAIT_US) : NULL;
        if (read == NULL) {
                then(ex);
                return;
        }
        *(uint64_t *) exchange_own(read) = ex->id;
        read->params.database = ex->params.database;
        ex->go_on = then;
        exchange_hold(ex, &for_opening, OPEN_WAIT_US);
        backend_start_internal(read, WAY_QUERY, READ_NONE, "SELECT 1", on_opened);
}

bool database_status_select(const exchange *ex, json_t *store) {
        if (ex->params.database == DEFAULT_DATABASE)
                return true;
        const bool is_allowed = may_see(ex);
        const char *why = is_allowed             ? "this node has not opened the database: try again"
                          : ex->identity != NULL ? "this needs the privilege select on the database"
                                                 : "this needs a user. None is checked while * may read the status";
        json_t *named = is_allowed ? json_object_get(store, NAMED) : NULL;
        for (size_t i = 0; i < sizeof sections / sizeof sections[0]; i++)
                (void) json_object_del(store, sections[i]);
        const bool is_described = named != NULL && json_object_update(store, named) == 0;
        (void) json_object_del(store, NAMED);
        (void) json_object_del(store, "all_databases");
        (void) json_object_set_new(store, "database_name", json_string(database_request_name(ex)));
        if (!is_described)
                (void) json_object_set_new(store, "sqlite3", json_pack("{s:s}", "error", why));
        return is_described;
}
