/* What an error in a write request undoes (docs/sql.md#statements-and-transactions). */
#ifndef RQ_GATEWAY_REQUEST_SCOPE_H
#define RQ_GATEWAY_REQUEST_SCOPE_H

typedef enum request_scope {
        SCOPE_STATEMENT,   /* only the statement: transaction=false, Hrana, and the gateway's own requests */
        SCOPE_ATOMIC,      /* the request, which may have its own BEGIN and COMMIT. The default of the HTTP API */
        SCOPE_TRANSACTION, /* the request, which is one transaction */
} request_scope;

#endif
