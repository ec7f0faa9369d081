/* The error of a statement that writes where only reads are allowed. */
#ifndef RQ_STORE_WRITE_REFUSAL_H
#define RQ_STORE_WRITE_REFUSAL_H

#include "error_code.h"
#include "store.pb-c.h"

typedef struct write_refusal {
        int code;         /* SQLite's */
        error_code cause; /* rq's own code, or ERROR_NONE */
        const char *text;
} write_refusal;

extern const write_refusal write_in_query, write_in_read_transaction, write_without_permission, write_after_local_read,
        write_to_read_only;

/* NULL: the request may write. */
const write_refusal *write_refusal_of(const Rq__Request *request);

#endif
