/* GET /access/me: the effective rights of the client, as this node enforces them. It needs no quorum.
 *
 * GET /console/rights gives the same document. A browser that has logged in sends its credentials unprompted only below
 * /console/, so /access/me would describe the anonymous user wherever "*" is admitted. */
#include "api/access_documents.h"
#include "api/access_request.h"
#include "auth/identity.h"
#include "request/endpoint.h"

static void respond(exchange *ex, const char *source, json_t *take_grants) {
        const rq_permissions may = (ex->may & RQ_MAY_ALL) != 0 ? ~(rq_permissions) 0 : ex->may;
        json_t *user = ex->user.size > 0 ? json_stringn((const char *) ex->user.data, ex->user.size) : json_null();
        access_request_respond(ex, 200, 0,
                               json_pack("{s:o,s:s,s:b,s:o,s:o}", "user", user, "source", source, "enabled",
                                         ex->gw->access_copy.is_enabled, "permissions", document_of_permissions(may),
                                         "grants", take_grants));
}

static json_t *with_grants(json_t *take_grants, identity *who, const database_catalog *databases, uint64_t number) {
        const char *name = document_live_name(databases, number);
        const database_rights *found = name != NULL ? identity_rights(who, number, name) : NULL;
        if (found == NULL)
                return name != NULL ? document_append(take_grants, NULL) : take_grants;
        const rights *r = &found->now;
        if (rights_on_database(r) != 0)
                take_grants = document_append(take_grants, document_of_grant(databases, number, (rq_bytes) {0},
                                                                             rights_on_database(r)));
        for (size_t i = 0; i < r->table_count; i++) {
                const rq_bytes table = rights_table_at(r, i).table;
                take_grants = document_append(take_grants, document_of_grant(databases, number, table,
                                              rights_on_table(r, table) & PRIVILEGES_OF_TABLE));
        }
        return take_grants;
}

static void on_databases(exchange *ex, const failure_answer *refusal, const database_catalog *databases) {
        if (refusal != NULL) {
                api_refuse_failed(ex, refusal);
                return;
        }
        json_t *grants = with_grants(json_array(), ex->identity, databases, DEFAULT_DATABASE);
        for (size_t i = 0; i < databases->count; i++)
                grants = with_grants(grants, ex->identity, databases, databases->entries[i].number);
        respond(ex, ex->identity->kind == IDENTITY_JWT ? "jwt" : "catalog", grants);
}

static void show(exchange *ex) {
        if (ex->identity != NULL)
                catalog_read_granted(ex, "", READ_NONE, on_databases);
        else
                respond(ex, ex->user.size > 0 ? "file" : "anonymous", json_array());
}

static void complete(exchange *ex) {
        if (access_request_read(ex, &(access_path) {0}))
                show(ex);
}

static void complete_for_console(exchange *ex) {
        if (ex->gw->config->console)
                show(ex);
        else
                api_refuse(ex, 404, ERROR_NOT_FOUND, "the console of this node is turned off (-http-console)");
}

const endpoint_functions access_me_endpoint = { .complete = complete },
                         console_rights_endpoint = { .complete = complete_for_console };
