/* The gateway's table of endpoints, built from the rows of proto/http_routes.h. */
#include "api/endpoints.h"
#include "cluster/documents.h"
#include "database/page_stream.h"
#include "http_routes.h"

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

#define PLAIN      0
#define ONLY_READS TRAIT_ONLY_READS
#define FILE_NAME  TRAIT_IGNORES_FILE_NAME
#define NEEDS_NAME TRAIT_NEEDS_NAME
#define FREES      TRAIT_FREES

#define Q(name) PARAM_BIT(PARAM_##name)
/* They cannot change what a request does to the data. rq-proxy adds min_index and key_timeout. */
#define EVERY_ROUTE (Q(TIMEOUT) | Q(PRETTY) | Q(MIN_INDEX) | Q(KEY_TIMEOUT) | Q(REDIRECT) | Q(RETRIES))
/* Options that rqlite's clients set for a connection, and then send with requests that they don't apply to: its JDBC
 * driver and gorqlite with all statements, and rqlite-rs with every request. */
#define RQLITE                                                                                                         \
        (Q(LEVEL) | Q(FRESHNESS) | Q(FRESHNESS_STRICT) | Q(LINEARIZABLE_TIMEOUT) | Q(DB_TIMEOUT) | Q(TIMINGS) |        \
         Q(TRANSACTION) | Q(ATOMIC) | Q(QUEUE) | Q(WAIT) | Q(BLOB_ARRAY) | Q(VER) | Q(ERRORS) | Q(NOPARSE) |           \
         Q(NORWRANDOM) | Q(NORWTIME) | Q(BYPASS))
#define RESULTS                                                                                                        \
        (Q(TIMINGS) | Q(ASSOCIATIVE) | Q(BLOB_ARRAY) | Q(QUALIFY_COLUMNS) | Q(TYPED) | Q(RAFT_INDEX) | Q(TOKEN))
#define STATEMENT (RQLITE | RESULTS | Q(SESSION) | Q(BRANCH) | Q(NOLEADER))
#define LIBSQL    (Q(LEVEL) | Q(FRESHNESS) | Q(FRESHNESS_STRICT) | Q(LINEARIZABLE_TIMEOUT) | Q(DB_TIMEOUT) | Q(TOKEN))
#define STREAM    (Q(FROM) | Q(TABLES) | Q(ROW_IDS_ONLY) | Q(ONCE) | Q(FMT))
#define UNDO      (Q(FROM) | Q(TO) | Q(TABLES) | Q(TABLE) | Q(STRICT) | Q(PLAN) | Q(FORCE) | Q(COMPLETE))
#define COPY                                                                                                           \
        (Q(TABLES) | Q(ONLY) | Q(PRESERVE_ROW_IDS) | Q(COMPRESS) | Q(NOLEADER) | Q(AS_OF) | Q(COMPLETE) | Q(BRANCH))
#define UPLOAD    (Q(ENCODING) | Q(FORCE) | Q(TIMINGS) | Q(SESSION) | Q(CHUNK_KB))
#define ROWS                                                                                                           \
        (Q(TABLE) | Q(SEPARATOR) | Q(HEADER) | Q(DECIMAL) | Q(NUMBERS) | Q(ESCAPE) | Q(NULL) | Q(ON_ERROR) | Q(ASK) |  \
         Q(PREVIEW))
#define PAGE      PARAM_ANY

#define ROW(name, ...) extern const endpoint_functions name##_endpoint;
HTTP_ROUTES(ROW)
#undef ROW

static const endpoint endpoints[] = {
#define ROW(name, path_, match_, methods_, needs_, rule_, refusal_, body_, waits_, scope_, traits_, proxy_, ...)       \
        { .route = { .path = path_, .match = MATCH_##match_, .methods = (methods_), .needs = (needs_),                 \
                     .rule = rule_ },                                                                                  \
          .refusal = REFUSAL_##refusal_,                                                                               \
          .body_bytes_max = (body_),                                                                                   \
          .waits_for = (waits_),                                                                                       \
          .scope = SCOPE_##scope_,                                                                                     \
          .traits = (traits_),                                                                                         \
          .parameters = EVERY_ROUTE __VA_OPT__(| __VA_ARGS__),                                                         \
          .functions = &name##_endpoint },
        HTTP_ROUTES(ROW)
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

unsigned endpoint_methods(const endpoint *e) {
        unsigned methods = 0;
        for (size_t i = 0; i < ENDPOINT_COUNT; i++)
                if (same_place(&endpoints[i], e))
                        methods |= endpoints[i].route.methods;
        return methods;
}
