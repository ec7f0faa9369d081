/* The typed part of a result: the body of IPC_RESULT (Result in store.proto). The payload is rendered for the client.
 * Services pass it on, and decide by these fields. Any thread may call. */
#ifndef RQ_PROTO_RESULT_H
#define RQ_PROTO_RESULT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "error_code.h"
#include "id_floor.h"
#include "session_notes.h"

/* What a transaction step has left. The numbers are those of Result.Transaction. */
typedef enum transaction_state {
        TX_NONE,      /* the request was no step, or ran by itself. A log entry reports its outcome as an error code */
        TX_OPEN,
        TX_PREPARED,  /* over at the store: the payload is fields of an SqlEntry, which the gateway proposes */
        TX_COMMITTED, /* it changed nothing in the database, and needs no entry */
        TX_ABORTED,
} transaction_state;

static inline bool transaction_has_ended(transaction_state state) { return state > TX_OPEN; }

typedef struct result_status {
        error_code error;         /* the first one, of a statement or of the request */
        error_code request_error; /* of the request as a whole */
        transaction_state transaction;
        uint64_t first_request;   /* of a replayed result: key_use.request of its idempotency record; else 0 */
        char session[SESSION_NOTES_BYTES]; /* the session's state after the request; empty: it has no session */
        uint32_t savepoint_moves; /* of a step: its SAVEPOINT, RELEASE and ROLLBACK TO statements that have succeeded */
        size_t floor_count;       /* of a step */
        id_range generated[ID_FLOORS_MAX]; /* under each floor */
} result_status;

/* One message of a result. */
typedef struct result_header {
        uint64_t index;  /* the log position: the entry of a write, or the last one that a read saw */
        bool via_log;    /* the request was that entry */
        bool last;
        bool has_status; /* set with `last`, except by a store of version 0.3 (compat_0_3.h) */
        bool ended;      /* transaction_has_ended(), as version 0.3 sends and reads it */
        bool window;     /* the descriptor of a window comes with the message */
        uint64_t window_at, window_bytes; /* the chunk is in the window, if it has bytes */
        result_status status;
} result_header;

enum { RESULT_HEADER_BYTES_MAX = 512 };

/* Returns the size. With `last` it writes the status, and derives has_status and ended. */
size_t result_header_encode(const result_header *header, uint8_t out[static RESULT_HEADER_BYTES_MAX]);

/* Errors: RQ_EPROTO; *header is then undefined. */
rq_err result_header_decode(rq_bytes body, result_header *header);

/* The status of a JSON result that exists only as bytes, such as that of an idempotency record. */
result_status result_status_of_document(rq_bytes document);

/* A JSON result without its last member, if that is the session's state. */
rq_bytes result_without_session(rq_bytes document, const result_status *status);

#endif
