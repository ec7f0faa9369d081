/* The audit trail in the journal: administrative requests and their outcomes, what the catalog's users were denied, and
 * the requests and statements of audited roles. Each record names who acted, and on what. */
#ifndef RQ_GATEWAY_AUDIT_H
#define RQ_GATEWAY_AUDIT_H

#include "messages/message.h"
#include "request/exchange.h"

/* A request that may have no exchange yet. */
typedef struct audit_request {
        http_conn *conn;
        const endpoint *endpoint;
        const params *params;
        rq_bytes path;           /* decoded, without the base URL */
} audit_request;

/* What a request acts on. */
typedef struct audit_target {
        database_name database;  /* empty: none */
        char request[1024];      /* "POST /databases/shop/db/undo?from=7" */
} audit_target;

void audit_describe(const audit_request *request, audit_target *ret_target);

/* The request may be served. If it is audited, its response is logged. who: NULL unless it is a user of the catalog. */
void audit_begin(const gateway *gw, const audit_request *request, const identity *who);

/* The same request's body, where it says what is to be done (gathered in ex->body). */
void audit_body(const exchange *ex);
/* Adds what the request has found to act on, if its path doesn't say. */
void audit_detail(const exchange *ex, const char *text);

void audit_on_answer(void *arg, http_conn *conn, unsigned status); /* of http_handlers */
/* Call before a response whose status is 200 although the request failed. */
void audit_failure(http_conn *conn);

/* These journal a denial, at a limited rate. The exchange has an identity. */
void audit_denial(const exchange *ex, rq_bytes text);
void audit_denied_request(gateway *gw, const audit_request *request, const identity *who, rq_bytes text);
void audit_denied_queued_write(gateway *gw, const identity *who, const database_rights *there, rq_bytes text);
/* The same for each statement that failed with SQLITE_AUTH in this part of a result. */
void audit_denied_statements(const exchange *ex, rq_bytes result);

/* Journals all statements of a run (messages/statement.h) without their values, and a step that begins or ends a
 * transaction. The exchange has rights. */
void audit_statements(const exchange *ex, rq_bytes run, message_step step);

/* Journals the SQL of a load as it is sent: each distinct statement once, up to a limit. */
typedef struct audit_load audit_load;
audit_load *audit_load_new(const exchange *client); /* which has rights. NULL: out of memory */
void audit_load_take(audit_load *l, rq_bytes chunk, bool is_last);
/* Logs how many statements there were. Accepts NULL, returns it. */
audit_load *audit_load_free(audit_load *l);

#endif
