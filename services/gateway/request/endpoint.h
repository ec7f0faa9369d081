/* An endpoint is a row of proto/http_routes.h, and functions in a file of api/. dispatch.c calls them. An
 * endpoint never calls another one: what several need belongs in a lower layer. */
#ifndef RQ_GATEWAY_ENDPOINT_H
#define RQ_GATEWAY_ENDPOINT_H

#include "core/route.h"
#include "request/answers.h"
#include "state/gateway.h"

/* A function that is NULL has nothing to do. After each call the exchange may be gone. */
typedef struct endpoint_functions {
        /* Answers at once, without an exchange, if neither a body nor another service is needed.
         * All other functions are NULL then. path: decoded. */
        void (*answer)(gateway *gw, http_conn *conn, rq_bytes path);
        void (*begin)(exchange *ex);                /* the headers are complete */
        void (*body)(exchange *ex, rq_bytes piece); /* NULL: the body is gathered in ex->body, */
        void (*gathered)(exchange *ex, rq_bytes piece); /* and this may refuse it early */
        void (*complete)(exchange *ex);             /* the body is complete, and what the row waits for has come */
        void (*drained)(exchange *ex);              /* little of the answer is queued. NULL: backend_give_credit() */
        void (*gone)(exchange *ex); /* the client is gone: frees the exchange. NULL: backend_on_gone() */
        void (*sent)(exchange *ex);                 /* an answer that is a file is about to end, and was sent whole */
        /* As request_end() of api/recheck.h. NULL: the request has only statements, or is short. */
        bool (*end)(exchange *ex, const failure_answer *why);
        /* For a request that may last without limit: permit_check() has passed, but its rights may have changed. NULL:
         * backend_recheck() */
        void (*recheck)(exchange *ex, uint64_t now_us);
} endpoint_functions;

/* The body that a row takes: its limit in bytes, or one of these. */
#define BODY_NONE       UINT64_C(0)        /* a body with any content is refused */
/* SQL, up to -max-body-size. Refused while too many requests are in work (-max-inflight). */
#define BODY_SQL (UINT64_MAX - 1)
#define BODY_ANY   UINT64_MAX

typedef enum refusal_form {
        REFUSAL_TEXT,
        REFUSAL_JSON,  /* an empty refusal has the JSON content type */
        REFUSAL_HRANA, /* the same, and its clients are libSQL's, over HTTP */
} refusal_form;

/* What an endpoint does with a request that names a database. */
typedef enum endpoint_scope {
        SCOPE_CLUSTER,    /* refuses it */
        SCOPE_CATALOG,    /* finds the names in its own path */
        SCOPE_NODE,       /* touches no data, and needs the name to exist. Only /status and /readyz get its number */
        SCOPE_DATABASE,   /* gets a confirmed number in params.database */
        SCOPE_STATEMENTS, /* may get a hint (cluster/database_names.h) */
} endpoint_scope;

typedef enum endpoint_trait {
        TRAIT_ONLY_READS        = 1 << 0, /* whatever the method */
        TRAIT_IGNORES_FILE_NAME = 1 << 1, /* as in rqlite: curl -T and -O append one to the path */
        TRAIT_FREES             = 1 << 2, /* ends a session, branch or request, so it is admitted above the limits */
        TRAIT_NEEDS_NAME        = 1 << 3, /* writes, loads or copies: see database_refusal_of_unnamed() */
} endpoint_trait;

struct endpoint {
        route route;
        refusal_form refusal;
        uint64_t body_bytes_max;
        unsigned waits_for;       /* whose documents must have come before complete() is called: documents.h */
        endpoint_scope scope;
        unsigned traits;
        param_set parameters;     /* dispatch.c refuses all others */
        const endpoint_functions *functions;
};

static inline bool endpoint_has(const endpoint *e, endpoint_trait trait) { return (e->traits & trait) != 0; }

static inline bool endpoint_takes(const endpoint *e, param_id id) { return (e->parameters & PARAM_BIT(id)) != 0; }

/* @libsql/client shows the text of a refusal only if its type has no charset. */
#define LIBSQL_TEXT "text/plain"

/* The content type of a refusal's text. */
static inline const char *endpoint_text_type(const endpoint *e, unsigned status) {
        return e->refusal == REFUSAL_HRANA && (status == 401 || status == 404) ? LIBSQL_TEXT : API_TEXT;
}

#endif
