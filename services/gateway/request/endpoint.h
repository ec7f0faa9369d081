/* An endpoint is a row of the table in api/endpoints.c, and functions in a file of api/. dispatch.c calls them. An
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
#define BODY_NONE       UINT64_C(0)        /* what comes is ignored */
/* SQL, up to -max-body-size. Refused while too many requests are in work (-max-inflight). */
#define BODY_SQL (UINT64_MAX - 1)
#define BODY_ANY   UINT64_MAX

typedef enum refusal_form {
        REFUSAL_TEXT,
        REFUSAL_JSON,  /* an empty refusal has the JSON content type */
        REFUSAL_HRANA, /* the same, and its clients are libSQL's, over HTTP */
} refusal_form;

struct endpoint {
        route route;
        refusal_form refusal;
        uint64_t body_bytes_max;
        unsigned waits_for;       /* whose documents must have come before complete() is called: documents.h */
        const endpoint_functions *functions;
};

/* @libsql/client shows the text of a refusal only if its type has no charset. */
#define LIBSQL_TEXT "text/plain"

/* The content type of a refusal's text. */
static inline const char *endpoint_text_type(const endpoint *e, unsigned status) {
        return e->refusal == REFUSAL_HRANA && (status == 401 || status == 404) ? LIBSQL_TEXT : API_TEXT;
}

#endif
