/* Classifies a request by its method, path and query. This is the only place in the proxy that knows clients' paths. */
#ifndef RQ_PROXY_TRAFFIC_H
#define RQ_PROXY_TRAFFIC_H

#include "base/bytes.h"

typedef enum traffic_kind {
        TRAFFIC_WRITE,           /* a self-contained request that may write */
        TRAFFIC_READ,
        TRAFFIC_TX_BEGIN,
        TRAFFIC_TX_STEP,
        TRAFFIC_TX_COMMIT,
        TRAFFIC_TX_ROLLBACK,
        TRAFFIC_SESSION_NEW,
        TRAFFIC_SESSION_END,
        TRAFFIC_BRANCH_NEW,
        TRAFFIC_CHANGES,
        TRAFFIC_UPLOAD,
        TRAFFIC_DOWNLOAD,
        TRAFFIC_CATALOG,         /* creates, forks or drops a database */
        TRAFFIC_LOOKUP,          /* status, the console, preflight requests */
        TRAFFIC_ADMINISTRATION,  /* and everything unknown */
        TRAFFIC_ONE_NODE,        /* concerns the node that gets it, so the proxy must not choose one */
        TRAFFIC_HRANA_PIPELINE,
        TRAFFIC_HRANA_CURSOR,
        TRAFFIC_HRANA_SOCKET,
        TRAFFIC_PROXY_STATUS,    /* from here on, the proxy itself responds */
        TRAFFIC_PROXY_READY,
        TRAFFIC_PROXY_LIVE,
        TRAFFIC_PROXY_UNKNOWN,
} traffic_kind;

/* State that exists on one node only. */
typedef enum traffic_state {
        STATE_NONE,
        STATE_TRANSACTION,         /* of /db/tx */
        STATE_SESSION_URL,
        STATE_BRANCH,
        STATE_SESSION_TRANSACTION, /* of a session token */
        STATE_TEMPORARY_TABLES,    /* likewise */
} traffic_state;

/* The format in which a client expects an error. */
typedef enum traffic_errors { ERRORS_TEXT, ERRORS_HRANA, ERRORS_BEFORE_HRANA } traffic_errors;

/* The slices point into the target. */
typedef struct traffic {
        traffic_kind kind;
        rq_bytes target;      /* path and query, without scheme and host */
        rq_bytes prefix;      /* what precedes the route: /databases/NAME, /session/NAME or both */
        rq_bytes query;       /* without the question mark */
        bool is_protobuf;
        bool is_session_url;  /* the state is on one node: use sessions_node() and pin the call */
        bool has_session;     /* the parameter */
        bool lists_nodes;     /* /nodes, /leader */
        bool may_only_read;   /* a TRAFFIC_WRITE whose body may have nothing but queries */
        bool is_version_check; /* of a libSQL client, before its first request */
        bool is_mirror;       /* it may wait for a long time, and thousands do */
        bool is_data;         /* the node accepts min_index */
        traffic_errors errors; /* of requests that hrana/ does not handle */
        traffic_state state;
        uint64_t state_key;   /* names that state; 0 with STATE_NONE */
        uint64_t timeout_us;  /* the parameter; 0: none */
} traffic;

/* method: METHOD_ of server/http_method.h. offers_hrana: the request is a WebSocket handshake for Hrana. */
traffic traffic_classify(unsigned method, rq_bytes target, bool offers_hrana);

/* The key of the database whose log position a request uses, and its response raises. For a fork that is the new
 * database. 0: none, because the request changes or shows only the catalog's metadata.
 * namespace: the value of X-Namespace; empty: none. */
uint64_t traffic_database_key(const char *method, rq_bytes target, rq_bytes namespace);
bool traffic_is_default_database(uint64_t key);

/* The beginning of a target that is /databases/NAME; empty: it has none. */
rq_bytes traffic_database_base(rq_bytes target);

/* The name of the database that a request is sent to, for a message; "?" if it is not a valid name. */
enum { TRAFFIC_NAME_BYTES = 256 };
void traffic_database_name(rq_bytes target, rq_bytes namespace, char name[static TRAFFIC_NAME_BYTES]);

/* Whether the path concerns at most this database, names or creates another one, or concerns all of them. */
typedef enum traffic_reach { REACH_OWN, REACH_OTHER, REACH_ALL } traffic_reach;
traffic_reach traffic_reach_of(const traffic *t, const char *database);

/* The key of the state with this decoded name; never 0. */
uint64_t traffic_state_key(traffic_state state, rq_bytes name);

/* The key of the session URL that a traffic's prefix names; 0: it names none. */
uint64_t traffic_session_url_key(rq_bytes prefix);

/* The state that a decoded session token refers to, and its key. */
traffic_state traffic_state_of_session(rq_bytes token, uint64_t *ret_key);

#endif
