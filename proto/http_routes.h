/* The routes of the HTTP API, with all of their properties. The gateway (api/endpoints.c) and rq-proxy (core/traffic.c)
 * each build their table from these rows, and define the words of the columns that they use.
 *
 * Rows of the same path are adjacent, and a longer path precedes its prefixes. The most frequent requests come first,
 * because the search is linear. A row has three or four lines:
 *
 *   name      NAME_endpoint has the gateway's functions (request/endpoint.h)
 *   path
 *   match     EXACT or PREFIX
 *   methods
 *
 *   needs     what a user of the -auth file needs
 *   rule      what a user of the access catalog needs (core/route.h)
 *   refusal   the content type of a refusal: refusal_form
 *   body      the limit of the body in bytes, or BODY_NONE, BODY_SQL or BODY_ANY
 *   waits     the status documents that the gateway fetches first (cluster/documents.h)
 *
 *   scope     what a database's name in the request does: endpoint_scope. CLUSTER refuses it. Before you choose
 *             DATABASE or STATEMENTS, make sure that all of the endpoint's messages carry params.database
 *   traits    endpoint_trait, or PLAIN
 *   proxy     PROXY(traffic_kind, flags). With BY_METHOD, the proxy retries GET and HEAD on any node, and sends other
 *             requests once
 *
 *   takes     its query parameters, in addition to those of EVERY_ROUTE: Q(NAME) of the gateway's core/params.h, or a
 *             group of api/endpoints.c. The gateway refuses all others */
#ifndef RQ_PROTO_HTTP_ROUTES_H
#define RQ_PROTO_HTTP_ROUTES_H

#define HTTP_ROUTES(ROW)                                                                                     \
        ROW(execute,                     "/db/execute",            PREFIX, POST,                             \
            MAY(EXECUTE),                GRANT,                    JSON,   BODY_SQL,  NOTHING,               \
            STATEMENTS,                  FILE_NAME | NEEDS_NAME,   PROXY(WRITE, DATA),                       \
            STATEMENT)                                                                                       \
        ROW(query,                       "/db/query",              PREFIX, GET | POST,                       \
            MAY(QUERY),                  GRANT,                    JSON,   BODY_SQL,  NOTHING,               \
            STATEMENTS,                  ONLY_READS | FILE_NAME,   PROXY(READ, DATA),                        \
            STATEMENT | Q(Q) | Q(FMT) | Q(FOR) | Q(AS_OF) | Q(COMPLETE))                                     \
        ROW(request,                     "/db/request",            PREFIX, POST,                             \
            MAY(QUERY) | MAY(EXECUTE),   GRANT,                    JSON,   BODY_SQL,  NOTHING,               \
            STATEMENTS,                  FILE_NAME,                PROXY(WRITE, DATA | MIXED),               \
            STATEMENT)                                                                                       \
        ROW(tx,                          "/db/tx",                 PREFIX, POST | DELETE,                    \
            MAY(QUERY),                  GRANT,                    JSON,   BODY_SQL,  NOTHING,               \
            STATEMENTS,                  PLAIN,                    PROXY(TX_BEGIN, DATA | NAMES_STATE),      \
            RESULTS | Q(WRITE) | Q(CONCURRENT) | Q(EXCLUSIVE) | Q(SESSION) | Q(LEVEL) | Q(DB_TIMEOUT) |      \
                    Q(ATOMIC))                                                                               \
        ROW(session,                     "/session",               EXACT,  POST,                             \
            MAY(QUERY),                  GRANT,                    JSON,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    PROXY(SESSION_NEW, 0))                    \
        ROW(session_end,                 "/session",               PREFIX, DELETE,                           \
            MAY(QUERY),                  GRANT,                    TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    FREES,                    PROXY(SESSION_END, NAMES_STATE))          \
        ROW(changes,                     "/db/changes",            EXACT,  GET,                              \
            MAY(QUERY),                  GRANT,                    TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    PROXY(CHANGES, 0),                        \
            STREAM)                                                                                          \
        ROW(changes_switch,              "/db/changes",            EXACT,  PUT | DELETE,                     \
            MAY(ALL),                    CLUSTER(ALL),             TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD)                                \
        ROW(all_changes,                 "/changes",               EXACT,  GET,                              \
            MAY(QUERY) | MAY(PAST),      CLUSTER(ALL),             TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    PROXY(CHANGES, 0),                        \
            STREAM | Q(DATABASES))                                                                           \
        ROW(history,                     "/db/history",            EXACT,  PUT | DELETE,                     \
            MAY(ALL),                    CLUSTER(ALL),             TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD)                                \
        ROW(forget,                      "/db/history/forget",     EXACT,  POST,                             \
            MAY(ALL),                    CLUSTER(ALL),             TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD)                                \
        ROW(foreign_keys,                "/db/foreign-keys",       EXACT,  GET,                              \
            MAY(QUERY),                  GRANT,                    TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD,                                \
            Q(LEVEL))                                                                                        \
        ROW(foreign_keys_switch,         "/db/foreign-keys",       EXACT,  PUT | DELETE,                     \
            MAY(ALL),                    DB(P(SCHEMA)),            TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD)                                \
        ROW(foreign_keys_check,          "/db/foreign-keys/check", EXACT,  GET,                              \
            MAY(QUERY),                  DB(P(SELECT)),            TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD,                                \
            Q(LEVEL))                                                                                        \
        ROW(catalog_switch,              "/db/transactions",       EXACT,  PUT,                              \
            MAY(ALL),                    DB(P(SCHEMA)),            TEXT,   4096,      NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD)                                \
        ROW(catalog_switch,              "/db/concurrent",         EXACT,  PUT | DELETE,                     \
            MAY(ALL),                    DB(P(SCHEMA)),            TEXT,   4096,      NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD)                                \
        ROW(catalog_switch,              "/db/read-only",          EXACT,  PUT | DELETE,                     \
            MAY(ALL),                    CLUSTER(ALL),             TEXT,   4096,      NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD)                                \
        ROW(restore,                     "/db/restore",            EXACT,  POST,                             \
            MAY(LOAD) | MAY(PAST),       DB(P(LOAD) | P(PAST)),    TEXT,   4096,      NOTHING,               \
            DATABASE,                    NEEDS_NAME,               BY_METHOD,                                \
            Q(AS_OF) | Q(FORCE))                                                                             \
        ROW(branch,                      "/db/branches",           EXACT,  POST,                             \
            MAY(BRANCH),                 DB(P(BRANCH)),            TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    NEEDS_NAME,               PROXY(BRANCH_NEW, DATA),                  \
            Q(AS_OF) | Q(COMPLETE) | Q(LEVEL))                                                               \
        ROW(branch_list,                 "/db/branches",           EXACT,  GET,                              \
            MAY(BRANCH),                 DB(P(BRANCH)),            TEXT,   BODY_NONE, BRANCHES,              \
            DATABASE,                    PLAIN,                    BY_METHOD)                                \
        ROW(branch_changes,              "/db/branches/",          PREFIX, GET,                              \
            MAY(BRANCH),                 DB(P(BRANCH)),            TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD,                                \
            STREAM | Q(BRANCH))                                                                              \
        ROW(branch_apply,                "/db/branches/",          PREFIX, POST,                             \
            MAY(BRANCH) | MAY(LOAD),     DB(P(BRANCH) | P(LOAD)),  TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD,                                \
            Q(TO) | Q(STRICT) | Q(PLAN))                                                                     \
        ROW(branch_end,                  "/db/branches/",          PREFIX, DELETE,                           \
            MAY(BRANCH),                 DB(P(BRANCH)),            TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    FREES,                    BY_METHOD)                                \
        ROW(undo_look,                   "/db/undo",               EXACT,  GET,                              \
            MAY(QUERY) | MAY(PAST),      DB(P(PAST)),              TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD,                                \
            UNDO)                                                                                            \
        ROW(undo,                        "/db/undo",               EXACT,  POST,                             \
            MAY(LOAD) | MAY(PAST),       DB(P(LOAD) | P(PAST)),    TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    NEEDS_NAME,               BY_METHOD,                                \
            UNDO)                                                                                            \
        ROW(sql,                         "/db/sql",                PREFIX, GET | POST,                       \
            MAY(QUERY),                  ANYBODY,                  JSON,   BODY_SQL,  NOTHING,               \
            NODE,                        ONLY_READS,               PROXY(LOOKUP, 0),                         \
            RQLITE | Q(Q))                                                                                   \
        ROW(hrana_pipeline,              "/v2/pipeline",           EXACT,  POST,                             \
            MAY(QUERY),                  GRANT,                    HRANA,  BODY_SQL,  NOTHING,               \
            STATEMENTS,                  PLAIN,                    PROXY(HRANA_PIPELINE, DATA),              \
            LIBSQL)                                                                                          \
        ROW(hrana_pipeline,              "/v3/pipeline",           EXACT,  POST,                             \
            MAY(QUERY),                  GRANT,                    HRANA,  BODY_SQL,  NOTHING,               \
            STATEMENTS,                  PLAIN,                    PROXY(HRANA_PIPELINE, DATA),              \
            LIBSQL)                                                                                          \
        ROW(hrana_cursor,                "/v3/cursor",             EXACT,  POST,                             \
            MAY(QUERY),                  GRANT,                    HRANA,  BODY_SQL,  NOTHING,               \
            STATEMENTS,                  PLAIN,                    PROXY(HRANA_CURSOR, DATA),                \
            LIBSQL)                                                                                          \
        ROW(hrana_execute,               "/v1/execute",            EXACT,  POST,                             \
            MAY(QUERY),                  GRANT,                    HRANA,  BODY_SQL,  NOTHING,               \
            STATEMENTS,                  PLAIN,                    PROXY(WRITE, DATA | MIXED | HRANA_1),     \
            LIBSQL)                                                                                          \
        ROW(hrana_batch,                 "/v1/batch",              EXACT,  POST,                             \
            MAY(QUERY),                  GRANT,                    HRANA,  BODY_SQL,  NOTHING,               \
            STATEMENTS,                  PLAIN,                    PROXY(WRITE, DATA | MIXED | HRANA_1),     \
            LIBSQL)                                                                                          \
        ROW(hrana_protobuf_pipeline,     "/v3-protobuf/pipeline",  EXACT,  POST,                             \
            MAY(QUERY),                  GRANT,                    HRANA,  BODY_SQL,  NOTHING,               \
            STATEMENTS,                  PLAIN,                    PROXY(HRANA_PIPELINE, DATA | PROTOBUF),   \
            LIBSQL)                                                                                          \
        ROW(hrana_protobuf_cursor,       "/v3-protobuf/cursor",    EXACT,  POST,                             \
            MAY(QUERY),                  GRANT,                    HRANA,  BODY_SQL,  NOTHING,               \
            STATEMENTS,                  PLAIN,                    PROXY(HRANA_CURSOR, DATA | PROTOBUF),     \
            LIBSQL)                                                                                          \
        ROW(hrana_socket,                "/v3/socket",             EXACT,  GET,                              \
            EVERYBODY,                   ANYBODY,                  TEXT,   BODY_ANY,  NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD,                                \
            LIBSQL)                                                                                          \
        ROW(backup,                      "/db/backup",             PREFIX, GET,                              \
            MAY(BACKUP),                 DB(P(BACKUP)),            TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    FILE_NAME | NEEDS_NAME,   PROXY(DOWNLOAD, DATA),                    \
            COPY | Q(FMT) | Q(VACUUM))                                                                       \
        ROW(backup,                      "/dump",                  EXACT,  GET,                              \
            MAY(BACKUP),                 DB(P(BACKUP)),            TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    NEEDS_NAME,               PROXY(DOWNLOAD, DATA),                    \
            COPY)                                                                                            \
        ROW(archive,                     "/backup",                EXACT,  GET,                              \
            MAY(BACKUP),                 CLUSTER(ALL),             TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    PROXY(DOWNLOAD, DATA),                    \
            Q(COMPRESS) | Q(VACUUM) | Q(ON_ERROR) | Q(NOLEADER) | Q(DATABASES))                              \
        ROW(pages,                       "/db/pages",              EXACT,  POST,                             \
            MAY(BACKUP),                 DB(P(BACKUP)),            TEXT,   PAGE_SUMS, NOTHING,               \
            DATABASE,                    NEEDS_NAME,               PROXY(DOWNLOAD, MIRROR),                  \
            Q(MIRROR))                                                                                       \
        ROW(load,                        "/db/load",               PREFIX, POST | PUT,                       \
            MAY(LOAD),                   DB(P(LOAD)),              TEXT,   BODY_ANY,  NOTHING,               \
            DATABASE,                    FILE_NAME | NEEDS_NAME,   PROXY(UPLOAD, 0),                         \
            UPLOAD | ROWS)                                                                                   \
        ROW(stats,                       "/db/stats",              EXACT,  GET,                              \
            MAY(STATUS),                 STATISTICS,               JSON,   BODY_NONE, COSTS,                 \
            DATABASE,                    PLAIN,                    BY_METHOD)                                \
        ROW(stats_reset,                 "/db/stats",              EXACT,  DELETE,                           \
            MAY(ALL),                    CLUSTER(ALL),             JSON,   BODY_NONE, RESET,                 \
            DATABASE,                    PLAIN,                    PROXY(ONE_NODE, 0))                       \
        ROW(database_list,               "/databases",             EXACT,  GET,                              \
            MAY(QUERY),                  ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            CATALOG,                     PLAIN,                    BY_METHOD,                                \
            Q(LEVEL))                                                                                        \
        ROW(database_show,               "/databases/",            PREFIX, GET,                              \
            MAY(QUERY),                  ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            CATALOG,                     PLAIN,                    BY_METHOD,                                \
            Q(LEVEL))                                                                                        \
        ROW(database_change,             "/databases/",            PREFIX, PUT | POST | DELETE,              \
            MAY(ALL),                    CLUSTER(ALL),             TEXT,   4096,      NOTHING,               \
            CATALOG,                     PLAIN,                    BY_METHOD,                                \
            Q(AS_OF))                                                                                        \
        ROW(usage,                       "/usage",                 EXACT,  GET,                              \
            MAY(QUERY) | MAY(STATUS),    ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD)                                \
        ROW(mirrors,                     "/mirrors",               EXACT,  GET,                              \
            MAY(QUERY) | MAY(STATUS),    ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            DATABASE,                    PLAIN,                    BY_METHOD)                                \
        ROW(namespaces,                  "/v1/namespaces/",        PREFIX, POST | DELETE,                    \
            MAY(ALL),                    CLUSTER(ALL),             TEXT,   16384,     NOTHING,               \
            CATALOG,                     PLAIN,                    PROXY(CATALOG, 0))                        \
        ROW(access_read,                 "/access",                EXACT,  GET,                              \
            MAY(ACCESS),                 CLUSTER(ACCESS),          TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(access_change,               "/access",                EXACT,  PUT | DELETE,                     \
            MAY(ACCESS),                 CLUSTER(ACCESS),          TEXT,   4096,      NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(access_me,                   "/access/me",             EXACT,  GET,                              \
            ANY_USER,                    ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    BY_METHOD)                                \
        ROW(access_check,                "/access/check",          EXACT,  GET,                              \
            MAY(ACCESS),                 CLUSTER(ACCESS),          TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(access_change,               "/access/diff",           EXACT,  POST,                             \
            MAY(ACCESS),                 CLUSTER(ACCESS),          TEXT,   IMPORT,    NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(access_change,               "/access/import",         EXACT,  POST,                             \
            MAY(ACCESS),                 CLUSTER(ACCESS),          TEXT,   IMPORT,    NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(access_change,               "/access/restore",        EXACT,  POST,                             \
            MAY(ACCESS),                 CLUSTER(ACCESS),          TEXT,   RESTORED,  NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(access_read,                 "/access/",               PREFIX, GET,                              \
            MAY(ACCESS),                 CLUSTER(ACCESS),          TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(access_change,               "/access/",               PREFIX, PUT | POST | DELETE,              \
            MAY(ACCESS),                 CLUSTER(ACCESS),          TEXT,   65536,     NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(remove,                      "/remove",                PREFIX, DELETE,                           \
            MAY(REMOVE),                 CLUSTER(REMOVE),          TEXT,   4096,      NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD,                                \
            RQLITE)                                                                                          \
        ROW(promote,                     "/promote",               EXACT,  POST,                             \
            MAY(PROMOTE),                CLUSTER(PROMOTE),         TEXT,   4096,      NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(demote,                      "/demote",                EXACT,  POST,                             \
            MAY(DEMOTE),                 CLUSTER(DEMOTE),          TEXT,   4096,      NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(status,                      "/status",                PREFIX, GET | HEAD,                       \
            MAY(STATUS),                 TENANT(STATUS),           JSON,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    BY_METHOD,                                \
            RQLITE | Q(KEY) | Q(JS_OPTION))                                                                  \
        ROW(nodes,                       "/nodes",                 PREFIX, GET,                              \
            MAY(STATUS),                 TENANT(STATUS),           JSON,   BODY_NONE, MEMBERS,               \
            NODE,                        PLAIN,                    PROXY(LOOKUP, NODES),                     \
            RQLITE | Q(NONVOTERS) | Q(NOPROBE))                                                              \
        ROW(readyz,                      "/readyz",                PREFIX, GET | HEAD,                       \
            MAY(READY),                  CLUSTER(READY),           TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    BY_METHOD,                                \
            RQLITE | Q(LOCAL) | Q(SYNC) | Q(NOLEADER))                                                       \
        ROW(boot,                        "/boot",                  EXACT,  POST | PUT,                       \
            MAY(LOAD),                   DB(P(LOAD)),              TEXT,   BODY_ANY,  NOTHING,               \
            DATABASE,                    NEEDS_NAME,               PROXY(UPLOAD, 0),                         \
            UPLOAD)                                                                                          \
        ROW(snapshot,                    "/snapshot",              EXACT,  POST,                             \
            MAY(SNAPSHOT),               CLUSTER(SNAPSHOT),        TEXT,   BODY_NONE, STORE,                 \
            CLUSTER,                     PLAIN,                    PROXY(ONE_NODE, 0),                       \
            Q(TRAILING_LOGS))                                                                                \
        ROW(reap,                        "/reap",                  EXACT,  POST,                             \
            MAY(SNAPSHOT),               CLUSTER(SNAPSHOT),        JSON,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(leader,                      "/leader",                EXACT,  GET,                              \
            MAY(LEADER_OPS),             CLUSTER(LEADER_OPS),      JSON,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    PROXY(LOOKUP, NODES))                     \
        ROW(stepdown,                    "/leader",                EXACT,  POST,                             \
            MAY(LEADER_OPS),             CLUSTER(LEADER_OPS),      JSON,   4096,      NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD,                                \
            Q(WAIT))                                                                                         \
        ROW(clock_reset,                 "/clock/reset",           EXACT,  POST,                             \
            MAY(ALL),                    CLUSTER(ALL),             TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(clock_confirm,               "/clock/confirm",         EXACT,  POST,                             \
            MAY(ALL),                    CLUSTER(ALL),             TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(log_jump,                    "/log/jump",              EXACT,  POST,                             \
            MAY(ALL),                    CLUSTER(ALL),             TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(drain,                       "/drain",                 EXACT,  GET | POST | DELETE,              \
            MAY(LEADER_OPS),             CLUSTER(LEADER_OPS),      TEXT,   BODY_NONE, STORE,                 \
            CLUSTER,                     PLAIN,                    PROXY(ONE_NODE, 0))                       \
        ROW(comparison,                  "/consistency",           EXACT,  GET,                              \
            MAY(STATUS),                 CLUSTER(STATUS),          TEXT,   BODY_NONE, DOCUMENT_OF_CONSENSUS, \
            CLUSTER,                     PLAIN,                    PROXY(ONE_NODE, 0))                       \
        ROW(compare,                     "/consistency",           EXACT,  POST,                             \
            MAY(STATUS) | MAY(SNAPSHOT), COMPARISON,               TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    PROXY(ONE_NODE, 0))                       \
        ROW(hrana_version,               "/v2",                    EXACT,  GET | HEAD,                       \
            EVERYBODY,                   ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    PROXY(LOOKUP, VERSION),                   \
            LIBSQL)                                                                                          \
        ROW(hrana_version,               "/v3",                    EXACT,  GET | HEAD,                       \
            EVERYBODY,                   ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    PROXY(LOOKUP, VERSION),                   \
            LIBSQL)                                                                                          \
        ROW(requests,                    "/requests",              PREFIX, GET | DELETE,                     \
            MAY(ALL),                    CLUSTER(ALL),             TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     FREES,                    PROXY(ONE_NODE, 0))                       \
        ROW(hrana_version,               "/v3-protobuf",           EXACT,  GET | HEAD,                       \
            EVERYBODY,                   ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    PROXY(LOOKUP, VERSION),                   \
            LIBSQL)                                                                                          \
        ROW(licenses,                    "/licenses",              EXACT,  GET,                              \
            MAY(STATUS),                 CLUSTER(STATUS),          TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD)                                \
        ROW(vars,                        "/debug/vars",            EXACT,  ANY,                              \
            MAY(STATUS),                 CLUSTER(STATUS),          JSON,   BODY_NONE, SERVICES,              \
            CLUSTER,                     PLAIN,                    BY_METHOD,                                \
            Q(KEY))                                                                                          \
        ROW(metrics,                     "/metrics",               EXACT,  GET,                              \
            MAY(STATUS),                 CLUSTER(STATUS),          TEXT,   BODY_NONE, FIGURES,               \
            CLUSTER,                     PLAIN,                    PROXY(ONE_NODE, 0))                       \
        ROW(console_bare,                "/console",               EXACT,  ANY,                              \
            EVERYBODY,                   ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    BY_METHOD,                                \
            PAGE)                                                                                            \
        ROW(console_rights,              "/console/rights",        EXACT,  GET,                              \
            MAY(UI),                     ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    BY_METHOD)                                \
        ROW(console,                     "/console",               PREFIX, GET | HEAD,                       \
            MAY(UI),                     TENANT(UI),               TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    BY_METHOD,                                \
            PAGE)                                                                                            \
        ROW(embedded_info,               "/info",                  EXACT,  GET,                              \
            MAY(QUERY),                  ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    BY_METHOD)                                \
        ROW(embedded_export,             "/export/",               PREFIX, GET,                              \
            MAY(QUERY),                  ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    PROXY(DOWNLOAD, 0))                       \
        ROW(health,                      "/health",                EXACT,  GET | HEAD,                       \
            EVERYBODY,                   ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    PROXY(LOOKUP, VERSION))                   \
        ROW(server_version,              "/version",               EXACT,  GET | HEAD,                       \
            EVERYBODY,                   ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    PROXY(LOOKUP, VERSION))                   \
        ROW(home,                        "/",                      EXACT,  GET,                              \
            EVERYBODY,                   ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            NODE,                        PLAIN,                    BY_METHOD,                                \
            PAGE)                                                                                            \
        ROW(root,                        "/",                      EXACT,  ANY & ~(GET | POST),              \
            EVERYBODY,                   ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD,                                \
            PAGE)                                                                                            \
        ROW(hrana_statements,            "/",                      EXACT,  POST,                             \
            MAY(QUERY),                  GRANT,                    HRANA,  BODY_SQL,  NOTHING,               \
            STATEMENTS,                  PLAIN,                    PROXY(WRITE, DATA | BEFORE_HRANA),        \
            LIBSQL)                                                                                          \
        ROW(root,                        "",                       EXACT,  ANY,                              \
            EVERYBODY,                   ANYBODY,                  TEXT,   BODY_NONE, NOTHING,               \
            CLUSTER,                     PLAIN,                    BY_METHOD,                                \
            PAGE)

#endif
