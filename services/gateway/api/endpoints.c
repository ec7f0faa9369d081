/* The table of all endpoints. A new one is a row here, and a file in this folder that defines NAME_endpoint, the
 * functions that do its work (endpoint.h). The build finds the file by itself. docs/http-api.md describes each for
 * users.
 *
 * Rows of the same path are next to each other, and a longer path stands before one that is its beginning. Data
 * comes first: a linear search is shortest for what is asked most. */
#include "api/endpoints.h"
#include "cluster/documents.h"
#include "database/page_stream.h"

#define GET  METHOD_GET
#define HEAD METHOD_HEAD
#define POST METHOD_POST
#define PUT  METHOD_PUT
#define DELETE METHOD_DELETE
#define ANY  METHOD_ANY

#define PAGE_SUMS (PAGE_QUESTION_BYTES + (uint64_t) PAGE_SUMS_MAX * PAGE_SUM_BYTES)
#define IMPORT    (UINT64_C(32) * 1024 * 1024)
#define RESTORED  (UINT64_C(64) * 1024 * 1024) /* the largest catalog, in base64 */

#define EVERYBODY ROUTE_OPEN
#define ANY_USER  ROUTE_ANY_USER
#define MAY(permission) RQ_MAY_##permission

/* Rules (core/route.h). GRANT: the endpoint or the store must check each table that the request reaches. */
#define ANYBODY             { .kind = RULE_ANYBODY }
#define CLUSTER(permission) { .kind = RULE_CLUSTER, .permissions = MAY(permission) }
#define TENANT(permission)  { .kind = RULE_CLUSTER, .permissions = MAY(permission), .admits_tenants = true }
#define GRANT               { .kind = RULE_DATABASE }
#define DB(privileges_)     { .kind = RULE_DATABASE, .privileges = (privileges_) }
#define P(privilege)        PRIVILEGE_##privilege
#define STATISTICS          { .kind = RULE_DATABASE, .privileges = P(SELECT), .permissions = MAY(STATUS) }
#define COMPARISON          { .kind = RULE_CLUSTER, .permissions = MAY(STATUS) | MAY(SNAPSHOT) }

#define NOTHING   0
#define STORE     (DOCUMENT_OF_STORE)
#define COSTS     (DOCUMENT_OF_STORE | DOCUMENT_STATEMENTS)
#define RESET     (COSTS | DOCUMENT_FORGET)
#define BRANCHES  (DOCUMENT_OF_STORE | DOCUMENT_BRANCHES)
#define SERVICES  (DOCUMENT_OF_CONSENSUS | DOCUMENT_OF_STORE | DOCUMENT_OF_BACKUP)
#define FIGURES   (DOCUMENTS_FOR_FIGURES)
#define MEMBERS   (DOCUMENT_OF_CONSENSUS | DOCUMENT_PROBE)

/* Each row: name, path, match, methods;
 *           what a user of the file needs, what a user of the catalog needs, type of a refusal, body, waits for. */
#define ENDPOINTS(ROW)                                                                              \
        ROW(execute,                 "/db/execute",           PREFIX, POST,                         \
            MAY(EXECUTE),                GRANT,                   JSON, BODY_SQL,  NOTHING)         \
        ROW(query,                   "/db/query",             PREFIX, GET | POST,                   \
            MAY(QUERY),                  GRANT,                   JSON, BODY_SQL,  NOTHING)         \
        ROW(request,                 "/db/request",           PREFIX, POST,                         \
            MAY(QUERY) | MAY(EXECUTE),   GRANT,                   JSON, BODY_SQL,  NOTHING)         \
        ROW(tx,                      "/db/tx",                PREFIX, POST | DELETE,                \
            MAY(QUERY),                  GRANT,                   JSON, BODY_SQL,  NOTHING)         \
        ROW(session,                 "/session",              EXACT,  POST,                         \
            MAY(QUERY),                  GRANT,                   JSON, BODY_NONE, NOTHING)         \
        ROW(session_end,             "/session",              PREFIX, DELETE,                       \
            MAY(QUERY),                  GRANT,                   TEXT, BODY_NONE, NOTHING)         \
        ROW(changes,                 "/db/changes",           EXACT,  GET,                          \
            MAY(QUERY),                  GRANT,                   TEXT, BODY_NONE, NOTHING)         \
        ROW(changes_switch,          "/db/changes",           EXACT,  PUT | DELETE,                 \
            MAY(ALL),                    CLUSTER(ALL),            TEXT, BODY_NONE, NOTHING)         \
        ROW(all_changes,             "/changes",              EXACT,  GET,                          \
            MAY(QUERY) | MAY(PAST),      CLUSTER(ALL),            TEXT, BODY_NONE, NOTHING)         \
        ROW(history,                 "/db/history",           EXACT,  PUT | DELETE,                 \
            MAY(ALL),                    CLUSTER(ALL),            TEXT, BODY_NONE, NOTHING)         \
        ROW(forget,                  "/db/history/forget",    EXACT,  POST,                         \
            MAY(ALL),                    CLUSTER(ALL),            TEXT, BODY_NONE, NOTHING)         \
        ROW(foreign_keys,            "/db/foreign-keys",      EXACT,  GET,                          \
            MAY(QUERY),                  GRANT,                   TEXT, BODY_NONE, NOTHING)         \
        ROW(foreign_keys_switch,     "/db/foreign-keys",      EXACT,  PUT | DELETE,                 \
            MAY(ALL),                    DB(P(SCHEMA)),           TEXT, BODY_NONE, NOTHING)         \
        ROW(foreign_keys_check,      "/db/foreign-keys/check", EXACT,  GET,                         \
            MAY(QUERY),                  DB(P(SELECT)),           TEXT, BODY_NONE, NOTHING)         \
        ROW(catalog_switch,          "/db/transactions",      EXACT,  PUT,                          \
            MAY(ALL),                    DB(P(SCHEMA)),           TEXT, 4096,      NOTHING)         \
        ROW(catalog_switch,          "/db/concurrent",        EXACT,  PUT | DELETE,                 \
            MAY(ALL),                    DB(P(SCHEMA)),           TEXT, 4096,      NOTHING)         \
        ROW(catalog_switch,          "/db/read-only",         EXACT,  PUT | DELETE,                 \
            MAY(ALL),                    CLUSTER(ALL),            TEXT, 4096,      NOTHING)         \
        ROW(restore,                 "/db/restore",           EXACT,  POST,                         \
            MAY(LOAD) | MAY(PAST),       DB(P(LOAD) | P(PAST)),   TEXT, 4096,      NOTHING)         \
        ROW(branch,                  "/db/branches",          EXACT,  POST,                         \
            MAY(BRANCH),                 DB(P(BRANCH)),           TEXT, BODY_NONE, NOTHING)         \
        ROW(branch_list,             "/db/branches",          EXACT,  GET,                          \
            MAY(BRANCH),                 DB(P(BRANCH)),           TEXT, BODY_NONE, BRANCHES)        \
        ROW(branch_changes,          "/db/branches/",         PREFIX, GET,                          \
            MAY(BRANCH),                 DB(P(BRANCH)),           TEXT, BODY_NONE, NOTHING)         \
        ROW(branch_apply,            "/db/branches/",         PREFIX, POST,                         \
            MAY(BRANCH) | MAY(LOAD),     DB(P(BRANCH) | P(LOAD)), TEXT, BODY_NONE, NOTHING)         \
        ROW(branch_end,              "/db/branches/",         PREFIX, DELETE,                       \
            MAY(BRANCH),                 DB(P(BRANCH)),           TEXT, BODY_NONE, NOTHING)         \
        ROW(undo_look,               "/db/undo",              EXACT,  GET,                          \
            MAY(QUERY) | MAY(PAST),      DB(P(PAST)),             TEXT, BODY_NONE, NOTHING)         \
        ROW(undo,                    "/db/undo",              EXACT,  POST,                         \
            MAY(LOAD) | MAY(PAST),       DB(P(LOAD) | P(PAST)),   TEXT, BODY_NONE, NOTHING)         \
        ROW(sql,                     "/db/sql",               PREFIX, GET | POST,                   \
            MAY(QUERY),                  ANYBODY,                 JSON, BODY_SQL,  NOTHING)         \
        ROW(hrana_pipeline,          "/v2/pipeline",          EXACT,  POST,                         \
            MAY(QUERY),                  GRANT,                   HRANA, BODY_SQL, NOTHING)         \
        ROW(hrana_pipeline,          "/v3/pipeline",          EXACT,  POST,                         \
            MAY(QUERY),                  GRANT,                   HRANA, BODY_SQL, NOTHING)         \
        ROW(hrana_cursor,            "/v3/cursor",            EXACT,  POST,                         \
            MAY(QUERY),                  GRANT,                   HRANA, BODY_SQL, NOTHING)         \
        ROW(hrana_execute,           "/v1/execute",           EXACT,  POST,                         \
            MAY(QUERY),                  GRANT,                   HRANA, BODY_SQL, NOTHING)         \
        ROW(hrana_batch,             "/v1/batch",             EXACT,  POST,                         \
            MAY(QUERY),                  GRANT,                   HRANA, BODY_SQL, NOTHING)         \
        ROW(hrana_protobuf_pipeline, "/v3-protobuf/pipeline", EXACT,  POST,                         \
            MAY(QUERY),                  GRANT,                   HRANA, BODY_SQL, NOTHING)         \
        ROW(hrana_protobuf_cursor,   "/v3-protobuf/cursor",   EXACT,  POST,                         \
            MAY(QUERY),                  GRANT,                   HRANA, BODY_SQL, NOTHING)         \
        ROW(hrana_socket,            "/v3/socket",            EXACT,  GET,                          \
            EVERYBODY,                   ANYBODY,                 TEXT, BODY_ANY,  NOTHING)         \
        ROW(backup,                  "/db/backup",            PREFIX, GET,                          \
            MAY(BACKUP),                 DB(P(BACKUP)),           TEXT, BODY_NONE, NOTHING)         \
        ROW(backup,                  "/dump",                 EXACT,  GET,                          \
            MAY(BACKUP),                 DB(P(BACKUP)),           TEXT, BODY_NONE, NOTHING)         \
        ROW(archive,                 "/backup",               EXACT,  GET,                          \
            MAY(BACKUP),                 CLUSTER(ALL),            TEXT, BODY_NONE, NOTHING)         \
        ROW(pages,                   "/db/pages",             EXACT,  POST,                         \
            MAY(BACKUP),                 DB(P(BACKUP)),           TEXT, PAGE_SUMS, NOTHING)         \
        ROW(load,                    "/db/load",              PREFIX, POST | PUT,                   \
            MAY(LOAD),                   DB(P(LOAD)),             TEXT, BODY_ANY,  NOTHING)         \
        ROW(stats,                   "/db/stats",             EXACT,  GET,                          \
            MAY(STATUS),                 STATISTICS,              JSON, BODY_NONE, COSTS)           \
        ROW(stats_reset,             "/db/stats",             EXACT,  DELETE,                       \
            MAY(ALL),                    CLUSTER(ALL),            JSON, BODY_NONE, RESET)           \
        ROW(database_list,           "/databases",            EXACT,  GET,                          \
            MAY(QUERY),                  ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(database_show,           "/databases/",           PREFIX, GET,                          \
            MAY(QUERY),                  ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(database_change,         "/databases/",           PREFIX, PUT | POST | DELETE,          \
            MAY(ALL),                    CLUSTER(ALL),            TEXT, 4096,      NOTHING)         \
        ROW(usage,                   "/usage",                EXACT,  GET,                          \
            MAY(QUERY) | MAY(STATUS),    ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(mirrors,                 "/mirrors",              EXACT,  GET,                          \
            MAY(QUERY) | MAY(STATUS),    ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(namespaces,              "/v1/namespaces/",       PREFIX, POST | DELETE,                \
            MAY(ALL),                    CLUSTER(ALL),            TEXT, 16384,     NOTHING)         \
        ROW(access_read,             "/access",               EXACT,  GET,                          \
            MAY(ACCESS),                 CLUSTER(ACCESS),         TEXT, BODY_NONE, NOTHING)         \
        ROW(access_change,           "/access",               EXACT,  PUT | DELETE,                 \
            MAY(ACCESS),                 CLUSTER(ACCESS),         TEXT, 4096,      NOTHING)         \
        ROW(access_me,               "/access/me",            EXACT,  GET,                          \
            ANY_USER,                    ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(access_check,            "/access/check",         EXACT,  GET,                          \
            MAY(ACCESS),                 CLUSTER(ACCESS),         TEXT, BODY_NONE, NOTHING)         \
        ROW(access_change,           "/access/diff",          EXACT,  POST,                         \
            MAY(ACCESS),                 CLUSTER(ACCESS),         TEXT, IMPORT,    NOTHING)         \
        ROW(access_change,           "/access/import",        EXACT,  POST,                         \
            MAY(ACCESS),                 CLUSTER(ACCESS),         TEXT, IMPORT,    NOTHING)         \
        ROW(access_change,           "/access/restore",       EXACT,  POST,                         \
            MAY(ACCESS),                 CLUSTER(ACCESS),         TEXT, RESTORED,  NOTHING)         \
        ROW(access_read,             "/access/",              PREFIX, GET,                          \
            MAY(ACCESS),                 CLUSTER(ACCESS),         TEXT, BODY_NONE, NOTHING)         \
        ROW(access_change,           "/access/",              PREFIX, PUT | POST | DELETE,          \
            MAY(ACCESS),                 CLUSTER(ACCESS),         TEXT, 65536,     NOTHING)         \
        ROW(remove,                  "/remove",               PREFIX, DELETE,                       \
            MAY(REMOVE),                 CLUSTER(REMOVE),         TEXT, 4096,      NOTHING)         \
        ROW(promote,                 "/promote",              EXACT,  POST,                         \
            MAY(PROMOTE),                CLUSTER(PROMOTE),        TEXT, 4096,      NOTHING)         \
        ROW(demote,                  "/demote",               EXACT,  POST,                         \
            MAY(DEMOTE),                 CLUSTER(DEMOTE),         TEXT, 4096,      NOTHING)         \
        ROW(status,                  "/status",               PREFIX, GET | HEAD,                   \
            MAY(STATUS),                 TENANT(STATUS),          JSON, BODY_NONE, NOTHING)         \
        ROW(nodes,                   "/nodes",                PREFIX, GET,                          \
            MAY(STATUS),                 TENANT(STATUS),          JSON, BODY_NONE, MEMBERS)         \
        ROW(readyz,                  "/readyz",               PREFIX, GET | HEAD,                   \
            MAY(READY),                  CLUSTER(READY),          TEXT, BODY_NONE, NOTHING)         \
        ROW(boot,                    "/boot",                 EXACT,  POST | PUT,                   \
            MAY(LOAD),                   DB(P(LOAD)),             TEXT, BODY_ANY,  NOTHING)         \
        ROW(snapshot,                "/snapshot",             EXACT,  POST,                         \
            MAY(SNAPSHOT),               CLUSTER(SNAPSHOT),       TEXT, BODY_NONE, STORE)           \
        ROW(reap,                    "/reap",                 EXACT,  POST,                         \
            MAY(SNAPSHOT),               CLUSTER(SNAPSHOT),       JSON, BODY_NONE, NOTHING)         \
        ROW(leader,                  "/leader",               EXACT,  GET,                          \
            MAY(LEADER_OPS),             CLUSTER(LEADER_OPS),     JSON, BODY_NONE, NOTHING)         \
        ROW(stepdown,                "/leader",               EXACT,  POST,                         \
            MAY(LEADER_OPS),             CLUSTER(LEADER_OPS),     JSON, 4096,      NOTHING)         \
        ROW(clock_reset,             "/clock/reset",          EXACT,  POST,                         \
            MAY(ALL),                    CLUSTER(ALL),            TEXT, BODY_NONE, NOTHING)         \
        ROW(clock_confirm,           "/clock/confirm",        EXACT,  POST,                         \
            MAY(ALL),                    CLUSTER(ALL),            TEXT, BODY_NONE, NOTHING)         \
        ROW(log_jump,                "/log/jump",             EXACT,  POST,                         \
            MAY(ALL),                    CLUSTER(ALL),            TEXT, BODY_NONE, NOTHING)         \
        ROW(drain,                   "/drain",                EXACT,  GET | POST | DELETE,          \
            MAY(LEADER_OPS),             CLUSTER(LEADER_OPS),     TEXT, BODY_NONE, STORE)           \
        ROW(comparison,              "/consistency",          EXACT,  GET,                          \
            MAY(STATUS),                 CLUSTER(STATUS),         TEXT, BODY_NONE, DOCUMENT_OF_CONSENSUS)\
        ROW(compare,                 "/consistency",          EXACT,  POST,                         \
            MAY(STATUS) | MAY(SNAPSHOT), COMPARISON,              TEXT, BODY_NONE, NOTHING)         \
        ROW(hrana_version,           "/v2",                   EXACT,  GET | HEAD,                   \
            EVERYBODY,                   ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(hrana_version,           "/v3",                   EXACT,  GET | HEAD,                   \
            EVERYBODY,                   ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(requests,                "/requests",             PREFIX, GET | DELETE,                 \
            MAY(ALL),                    CLUSTER(ALL),            TEXT, BODY_NONE, NOTHING)         \
        ROW(hrana_version,           "/v3-protobuf",          EXACT,  GET | HEAD,                   \
            EVERYBODY,                   ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(licenses,                "/licenses",             EXACT,  GET,                          \
            MAY(STATUS),                 CLUSTER(STATUS),         TEXT, BODY_NONE, NOTHING)         \
        ROW(vars,                    "/debug/vars",           EXACT,  ANY,                          \
            MAY(STATUS),                 CLUSTER(STATUS),         JSON, BODY_NONE, SERVICES)        \
        ROW(metrics,                 "/metrics",              EXACT,  GET,                          \
            MAY(STATUS),                 CLUSTER(STATUS),         TEXT, BODY_NONE, FIGURES)         \
        ROW(console_bare,            "/console",              EXACT,  ANY,                          \
            EVERYBODY,                   ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(console_rights,          "/console/rights",       EXACT,  GET,                          \
            MAY(UI),                     ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(console,                 "/console",              PREFIX, GET | HEAD,                   \
            MAY(UI),                     TENANT(UI),              TEXT, BODY_NONE, NOTHING)         \
        ROW(embedded_info,           "/info",                 EXACT,  GET,                          \
            MAY(QUERY),                  ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(embedded_export,         "/export/",              PREFIX, GET,                          \
            MAY(QUERY),                  ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(health,                  "/health",               EXACT,  GET | HEAD,                   \
            EVERYBODY,                   ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(server_version,          "/version",              EXACT,  GET | HEAD,                   \
            EVERYBODY,                   ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(home,                    "/",                     EXACT,  GET,                          \
            EVERYBODY,                   ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(root,                    "/",                     EXACT,  ANY & ~(GET | POST),          \
            EVERYBODY,                   ANYBODY,                 TEXT, BODY_NONE, NOTHING)         \
        ROW(hrana_statements,        "/",                     EXACT,  POST,                         \
            MAY(QUERY),                  GRANT,                   HRANA, BODY_SQL, NOTHING)         \
        ROW(root,                    "",                      EXACT,  ANY,                          \
            EVERYBODY,                   ANYBODY,                 TEXT, BODY_NONE, NOTHING)

#define ROW(name, ...) extern const endpoint_functions name##_endpoint;
ENDPOINTS(ROW)
#undef ROW

static const endpoint endpoints[] = {
#define ROW(name, path_, match_, methods_, needs_, rule_, refusal_, body_, waits_)                                     \
        { .route = { .path = path_, .match = MATCH_##match_, .methods = (methods_), .needs = (needs_),                 \
                     .rule = rule_ },                                                                                  \
          .refusal = REFUSAL_##refusal_,                                                                               \
          .body_bytes_max = (body_),                                                                                   \
          .waits_for = (waits_),                                                                                       \
          .functions = &name##_endpoint },
        ENDPOINTS(ROW)
#undef ROW
};

enum { ENDPOINT_COUNT = sizeof endpoints / sizeof endpoints[0] };

const endpoint *endpoint_at(size_t index) { return index < ENDPOINT_COUNT ? &endpoints[index] : NULL; }

size_t endpoint_index(const endpoint *e) { return (size_t) (e - endpoints); }

_Static_assert((int) ENDPOINT_COUNT + 2 <= (int) METRICS_ENDPOINTS_MAX, "one more for no endpoint, one as the end");

void endpoints_name_metrics(metrics *m) {
        m->server.endpoints[0].path = "";
        for (size_t i = 0; i < ENDPOINT_COUNT; i++)
                m->server.endpoints[i + 1].path = endpoints[i].route.path;
}

static bool same_place(const endpoint *a, const endpoint *b) {
        return a->route.match == b->route.match && strcmp(a->route.path, b->route.path) == 0;
}

const endpoint *endpoint_find(rq_bytes path, unsigned method) {
        size_t i = 0;
        while (i < ENDPOINT_COUNT && !route_matches(&endpoints[i].route, path))
                i++;
        if (i == ENDPOINT_COUNT)
                return NULL;
        for (size_t k = i; k < ENDPOINT_COUNT && same_place(&endpoints[k], &endpoints[i]); k++)
                if ((endpoints[k].route.methods & method) != 0)
                        return &endpoints[k];
        return &endpoints[i];
}

/* An endpoint that isn't listed here is refused for a named database. Before you add one, make sure that all of its
 * messages carry params.database. */
static const struct {
        const endpoint_functions *functions;
        endpoint_scope scope;
} scopes[] = {
#define SCOPE(name, scope) { &name##_endpoint, SCOPE_##scope }
        SCOPE(execute, STATEMENTS),       SCOPE(query, STATEMENTS),
        SCOPE(request, STATEMENTS),       SCOPE(tx, STATEMENTS),
        SCOPE(hrana_pipeline, STATEMENTS), SCOPE(hrana_protobuf_pipeline, STATEMENTS),
        SCOPE(hrana_cursor, STATEMENTS),  SCOPE(hrana_protobuf_cursor, STATEMENTS),
        SCOPE(hrana_execute, STATEMENTS), SCOPE(hrana_batch, STATEMENTS),
        SCOPE(hrana_statements, STATEMENTS), SCOPE(hrana_socket, DATABASE),
        SCOPE(session, DATABASE),         SCOPE(session_end, DATABASE),
        SCOPE(history, DATABASE),         SCOPE(forget, DATABASE),
        SCOPE(foreign_keys, DATABASE),    SCOPE(foreign_keys_switch, DATABASE),
        SCOPE(foreign_keys_check, DATABASE), SCOPE(changes_switch, DATABASE),
        SCOPE(branch, DATABASE),          SCOPE(branch_end, DATABASE),
        SCOPE(backup, DATABASE),          SCOPE(pages, DATABASE),
        SCOPE(load, DATABASE),            SCOPE(boot, DATABASE),
        SCOPE(stats, DATABASE),           SCOPE(stats_reset, DATABASE),
        SCOPE(changes, DATABASE),         SCOPE(branch_changes, DATABASE),
        SCOPE(undo_look, DATABASE),       SCOPE(undo, DATABASE),
        SCOPE(branch_apply, DATABASE),    SCOPE(health, NODE),
        SCOPE(sql, NODE),                 SCOPE(status, NODE),
        SCOPE(nodes, NODE),               SCOPE(readyz, NODE),
        SCOPE(leader, NODE),              SCOPE(hrana_version, NODE),
        SCOPE(server_version, NODE),      SCOPE(embedded_info, NODE),
        SCOPE(embedded_export, NODE),     SCOPE(database_list, CATALOG),
        SCOPE(database_show, CATALOG),    SCOPE(database_change, CATALOG),
        SCOPE(namespaces, CATALOG),       SCOPE(access_me, NODE),
        SCOPE(catalog_switch, DATABASE),  SCOPE(branch_list, DATABASE),
        SCOPE(home, NODE),                SCOPE(console_bare, NODE),
        SCOPE(console, NODE),             SCOPE(console_rights, NODE),
        SCOPE(restore, DATABASE),         SCOPE(usage, DATABASE),
        SCOPE(mirrors, DATABASE),
#undef SCOPE
};

endpoint_scope endpoint_scope_of(const endpoint *e) {
        for (size_t i = 0; i < sizeof scopes / sizeof scopes[0]; i++)
                if (scopes[i].functions == e->functions)
                        return scopes[i].scope;
        return SCOPE_CLUSTER;
}

bool endpoint_only_reads(const endpoint *e) {
        return e->functions == &query_endpoint || e->functions == &sql_endpoint;
}

bool endpoint_reads_past(const endpoint *e) {
        return e->functions == &query_endpoint || e->functions == &backup_endpoint ||
               e->functions == &branch_endpoint || e->functions == &database_change_endpoint ||
               e->functions == &restore_endpoint;
}

bool endpoint_takes_branch(const endpoint *e) {
        return e->functions == &query_endpoint || e->functions == &execute_endpoint ||
               e->functions == &request_endpoint || e->functions == &backup_endpoint;
}

unsigned endpoint_methods(const endpoint *e) {
        unsigned methods = 0;
        for (size_t i = 0; i < ENDPOINT_COUNT; i++)
                if (same_place(&endpoints[i], e))
                        methods |= endpoints[i].route.methods;
        return methods;
}
