#include "core/traffic.h"

#include <strings.h>

#include "base/duration.h"
#include "catalog.h"
#include "core/query.h"
#include "http_routes.h"
#include "server/fields.h"
#include "server/http_method.h"
#include "session_notes.h"

enum { NAME_BYTES = TRAFFIC_NAME_BYTES, TRANSACTION_TOKEN_BYTES = 1 + 32 /* "t" and the transaction's id */ };
enum { GET = METHOD_GET, HEAD = METHOD_HEAD, POST = METHOD_POST, PUT = METHOD_PUT, DELETE = METHOD_DELETE };
enum { ANY = METHOD_ANY, PROBE = GET | HEAD | METHOD_OPTIONS }; /* HAProxy checks with OPTIONS by default */

enum {
        UNCLASSIFIED = 1 << 0, /* never matches, so one of the last two rows does */
        NAMES_STATE  = 1 << 1, /* /NAME follows the path, except in the POST that creates the state */
        DATA         = 1 << 2, /* this and the following ones set members of struct traffic: see read_route() */
        PROTOBUF     = 1 << 3,
        NODES        = 1 << 4,
        MIXED        = 1 << 5,
        VERSION      = 1 << 6,
        HRANA_1      = 1 << 7,
        BEFORE_HRANA = 1 << 8,
        MIRROR       = 1 << 9,
};

#define PROXY(kind_, flags_) .kind = TRAFFIC_##kind_, .flags = (flags_)
#define BY_METHOD            .flags = UNCLASSIFIED

/* The first match counts. */
static const struct route {
        const char *path;
        enum { EXACT, PREFIX } match;
        unsigned methods;
        traffic_kind kind;
        unsigned flags;
} routes[] = {
#define ROW(name, path, match, methods, needs, rule, refusal, body, waits, scope, traits, proxy, ...)                  \
        { path, match, methods, proxy },
        HTTP_ROUTES(ROW)
#undef ROW
        { "/proxy/status", EXACT,  GET | HEAD, PROXY(PROXY_STATUS, 0) },
        { "/proxy/readyz", EXACT,  PROBE,      PROXY(PROXY_READY, 0) },
        { "/proxy/livez",  EXACT,  PROBE,      PROXY(PROXY_LIVE, 0) },
        { "/proxy/",       PREFIX, ANY,        PROXY(PROXY_UNKNOWN, 0) },
        { "",              PREFIX, PROBE,      PROXY(LOOKUP, 0) },
        { "",              PREFIX, ANY,        PROXY(ADMINISTRATION, 0) },
};

/* FNV-1a. Only names that a node has issued are ever stored under a key, and those are random. */
uint64_t traffic_state_key(traffic_state state, rq_bytes name) {
        uint64_t hash = UINT64_C(0xcbf29ce484222325) + (uint64_t) state;
        for (size_t i = 0; i < name.size; i++) /* a node reads hexadecimal digits in either case */
                hash = (hash ^ (name.data[i] | 0x20u)) * UINT64_C(0x100000001b3);
        return hash != 0 ? hash : 1;
}

traffic_state traffic_state_of_session(rq_bytes token, uint64_t *ret_key) {
        session_notes notes;
        if (token.size >= TRANSACTION_TOKEN_BYTES && token.data[0] == 't') {
                *ret_key = traffic_state_key(STATE_SESSION_TRANSACTION,
                                             rq_bytes_of(token.data, TRANSACTION_TOKEN_BYTES));
                return STATE_SESSION_TRANSACTION;
        }
        if (token.size == 0 || !session_notes_read(token, &notes) || notes.temporary == 0)
                return STATE_NONE;
        *ret_key = traffic_state_key(STATE_TEMPORARY_TABLES, rq_bytes_of(&notes.temporary, sizeof notes.temporary));
        return STATE_TEMPORARY_TABLES;
}

/* Takes the state's name from the start of an encoded text, up to a slash. Returns what follows the slash. */
static rq_bytes set_state(traffic *t, traffic_state state, rq_bytes text, char plain[static NAME_BYTES]) {
        rq_bytes rest = query_decode(text, plain, NAME_BYTES);
        t->state = state;
        t->state_key = traffic_state_key(state, field_take(&rest, '/'));
        return rest;
}

static rq_bytes without_authority(rq_bytes target) {
        const char *text = (const char *) target.data;
        size_t at = target.size >= 7 && strncasecmp(text, "http://", 7) == 0    ? 7
                    : target.size >= 8 && strncasecmp(text, "https://", 8) == 0 ? 8
                                                                                : 0;
        while (at > 0 && at < target.size && text[at] != '/' && text[at] != '?')
                at++;
        return rq_bytes_of(text + at, target.size - at);
}

/* Removes the bytes before the first slash, which may be encoded. */
static void skip_name(rq_bytes *path) {
        for (rq_bytes after = *path; path->size > 0 && !query_take_prefix(&after, "/"); after = *path)
                *path = rq_bytes_of(path->data + 1, path->size - 1);
}

/* Removes /databases/NAME from *path. False: it doesn't begin with that. */
static bool take_database(rq_bytes *path) {
        if (!query_take_prefix(path, "/databases/"))
                return false;
        skip_name(path);
        for (rq_bytes after = *path; query_take_prefix(&after, "//"); after = *path)
                (void) query_take_prefix(path, "/");
        return true;
}

/* rest: what follows /databases/NAME. Only these changes of the catalog honor an idempotency key. */
static bool changes_catalog(unsigned method, rq_bytes rest) {
        return method == POST ? query_take_prefix(&rest, "/fork/") : rest.size == 0 && (method & (PUT | DELETE)) != 0;
}

/* Removes an encoded name from the start of *path, and returns it decoded. */
static rq_bytes take_name(rq_bytes *path, char plain[static NAME_BYTES]) {
        const rq_bytes all = *path;
        skip_name(path);
        return query_decode(rq_bytes_of(all.data, all.size - path->size), plain, NAME_BYTES);
}

static uint64_t take_database_key(rq_bytes *path) {
        char plain[NAME_BYTES];
        return traffic_state_key(STATE_NONE, take_name(path, plain));
}

rq_bytes traffic_database_base(rq_bytes target) {
        rq_bytes path, query;
        query_split(target, &path, &query);
        const size_t size = path.size;
        (void) take_database(&path);
        return rq_bytes_of(target.data, size - path.size);
}

void traffic_database_name(rq_bytes target, rq_bytes namespace, char name[static TRAFFIC_NAME_BYTES]) {
        char plain[NAME_BYTES];
        rq_bytes path, query, found = namespace.size > 0 ? namespace : rq_bytes_text(DEFAULT_DATABASE_NAME);
        query_split(target, &path, &query);
        if (query_take_prefix(&path, "/databases/"))
                found = take_name(&path, plain);
        name[0] = '\0';
        if (found.size > 0 && found.size < NAME_BYTES) {
                memcpy(name, found.data, found.size);
                name[found.size] = '\0';
        }
        if (!database_name_is_valid(name))
                memcpy(name, "?", sizeof "?");
}

uint64_t traffic_database_key(const char *method, rq_bytes target, rq_bytes namespace) {
        rq_bytes path, query;
        uint64_t key;
        query_split(target, &path, &query);
        if (query_take_prefix(&path, "/databases/") || query_take_prefix(&path, "/v1/namespaces/")) {
                key = take_database_key(&path);
                if (query_take_prefix(&path, "/fork/"))
                        return take_database_key(&path);
                if ((path.size == 0 && strcmp(method, "GET") == 0) || query_take_prefix(&path, "/purge") ||
                    query_take_prefix(&path, "/size-limit"))
                        return 0;
        } else {
                key = traffic_state_key(STATE_NONE,
                                        namespace.size > 0 ? namespace : rq_bytes_text(DEFAULT_DATABASE_NAME));
        }
        return query_take_prefix(&path, "/access") || query_take_prefix(&path, "/databases") ? 0 : key;
}

bool traffic_is_default_database(uint64_t key) {
        return key == traffic_state_key(STATE_NONE, rq_bytes_text(DEFAULT_DATABASE_NAME));
}

/* A WebSocket may have any path, but one that misplaces a database's name must not reach the default database. */
static bool mentions_databases(rq_bytes path) {
        for (; path.size > 0; path = rq_bytes_of(path.data + 1, path.size - 1)) {
                rq_bytes rest = path;
                if (query_take_prefix(&rest, "/databases"))
                        return true;
        }
        return false;
}

/* Removes /session/NAME from *path, if a slash follows. */
static void take_session_url(traffic *t, rq_bytes *path) {
        char plain[NAME_BYTES];
        rq_bytes name = *path;
        if (!query_take_prefix(&name, "/session/"))
                return;
        rq_bytes rest = name;
        skip_name(&rest);
        if (rest.size == 0 || rest.size == name.size)
                return;
        (void) set_state(t, STATE_SESSION_URL, rq_bytes_of(name.data, name.size - rest.size), plain);
        t->is_session_url = true;
        *path = rest;
}

traffic_reach traffic_reach_of(const traffic *t, const char *database) {
        rq_bytes path, query;
        query_split(t->target, &path, &query);
        take_session_url(&(traffic) {0}, &path);
        if (query_take_prefix(&path, "/databases/") || query_take_prefix(&path, "/v1/namespaces/")) {
                const bool is_own = query_take_prefix(&path, database) &&
                                    (path.size == 0 || query_take_prefix(&path, "/"));
                return is_own && !query_take_prefix(&path, "fork/") ? REACH_OWN : REACH_OTHER;
        }
        if (query_equals(path, "/access/me") || t->kind == TRAFFIC_HRANA_SOCKET)
                return REACH_OWN;
        return query_equals(path, "/databases") || query_take_prefix(&path, "/access") ? REACH_ALL : REACH_OWN;
}

uint64_t traffic_session_url_key(rq_bytes prefix) {
        char plain[NAME_BYTES];
        traffic t = {0};
        (void) take_database(&prefix);
        if (query_take_prefix(&prefix, "/session/"))
                (void) set_state(&t, STATE_SESSION_URL, prefix, plain);
        return t.state_key;
}

/* On a match, *rest is what follows the route's path, and its slash with NAMES_STATE. */
static bool matches(const struct route *r, unsigned method, rq_bytes path, rq_bytes *rest) {
        *rest = path;
        if ((r->methods & method) == 0 || (r->flags & UNCLASSIFIED) != 0 || !query_take_prefix(rest, r->path))
                return false;
        if ((r->flags & NAMES_STATE) != 0)
                return query_take_prefix(rest, "/") || (rest->size == 0 && method == POST);
        return r->match == PREFIX || rest->size == 0;
}

static void read_route(traffic *t, unsigned method, rq_bytes path) {
        char plain[NAME_BYTES];
        const struct route *r = routes;
        rq_bytes rest;
        while (!matches(r, method, path, &rest))
                r++;
        t->errors = (r->flags & HRANA_1) != 0        ? ERRORS_HRANA
                    : (r->flags & BEFORE_HRANA) != 0 ? ERRORS_BEFORE_HRANA : ERRORS_TEXT;
        t->kind = r->kind;
        t->is_data = (r->flags & DATA) != 0;
        t->may_only_read = (r->flags & MIXED) != 0;
        t->is_version_check = (r->flags & VERSION) != 0 && method == GET;
        t->is_mirror = (r->flags & MIRROR) != 0;
        t->lists_nodes = (r->flags & NODES) != 0;
        t->is_protobuf = (r->flags & PROTOBUF) != 0;
        if (t->kind == TRAFFIC_TX_BEGIN && (method == DELETE || rest.size > 0)) {
                t->kind = method == DELETE ? TRAFFIC_TX_ROLLBACK : TRAFFIC_TX_STEP;
                t->is_data = false;
        }
        if (t->is_session_url)
                return;
        if (t->kind == TRAFFIC_TX_STEP || t->kind == TRAFFIC_TX_ROLLBACK) {
                const rq_bytes action = set_state(t, STATE_TRANSACTION, rest, plain);
                if (t->kind == TRAFFIC_TX_STEP && rq_bytes_equal(action, rq_bytes_text("commit")))
                        t->kind = TRAFFIC_TX_COMMIT;
        } else if (t->kind == TRAFFIC_SESSION_END) {
                (void) set_state(t, STATE_SESSION_URL, rest, plain);
        } else if (query_take_prefix(&path, "/db/branches/")) {
                (void) set_state(t, STATE_BRANCH, path, plain);
        }
}

static void read_query(traffic *t) {
        char plain[NAME_BYTES];
        rq_bytes value;
        int64_t ns;
        if (query_find(t->query, "timeout", &value) &&
            rq_duration_parse(query_decode(value, plain, sizeof plain), &ns) == RQ_OK && ns > 0)
                t->timeout_us = ((uint64_t) ns + 999) / 1000;
        if (t->state != STATE_NONE)
                return;
        t->has_session = t->is_data && query_find(t->query, "session", &value);
        if (t->has_session && t->kind != TRAFFIC_HRANA_PIPELINE && t->kind != TRAFFIC_HRANA_CURSOR)
                t->state = traffic_state_of_session(query_decode(value, plain, sizeof plain), &t->state_key);
        if (query_find(t->query, "branch", &value))
                (void) set_state(t, STATE_BRANCH, value, plain);
}

traffic traffic_classify(unsigned method, rq_bytes target, bool offers_hrana) {
        traffic t = { .target = without_authority(target) };
        rq_bytes path;
        query_split(t.target, &path, &t.query);
        const size_t path_size = path.size;
        const bool is_catalog = take_database(&path) && changes_catalog(method, path);
        if (method != METHOD_DELETE)
                take_session_url(&t, &path);
        t.prefix = rq_bytes_of(t.target.data, path_size - path.size);
        read_route(&t, method, path);
        if (is_catalog)
                t.kind = TRAFFIC_CATALOG;
        if (offers_hrana && !mentions_databases(path) && !query_equals(t.prefix, "/databases/"))
                t.kind = TRAFFIC_HRANA_SOCKET;
        if (t.query.size > 0)
                read_query(&t);
        return t;
}
