/* Warnings about a request that is served although it is probably a mistake. Each one becomes an X-Rq-Warning header
 * of the response, and is logged at a limited rate. JSON responses to SQL also list them in a member "warnings". */
#ifndef RQ_GATEWAY_WARNINGS_H
#define RQ_GATEWAY_WARNINGS_H

#include "request/exchange.h"

enum {
        PARAM_WARNING_BYTES = 224,
        WARNINGS_MAX        = 4, /* of one request; further ones are dropped */
        WARNINGS_JSON_BYTES = 32 + WARNINGS_MAX * (PARAM_WARNING_BYTES + 16),
};

/* Call before the response begins. text: printable UTF-8 without '"' and '\\'. conn NULL: it is only logged. */
void warnings_add(gateway *gw, http_conn *conn, const char *text);

/* Only logs it, for a response that may have begun. conn may be NULL. */
void warnings_log(rq_log_limit *limit, const http_conn *conn, const char *text);

/* Writes ,"warnings":[...] to follow another member of the response; an empty string if there are none. Returns its
 * length. */
size_t warnings_json(const exchange *ex, char out[static WARNINGS_JSON_BYTES]);

/* Appends the same. Errors: RQ_ENOMEM. */
rq_err warnings_append_json(const exchange *ex, rq_buf *document);

#endif
