/* The HTTP requests of gateway mode, and what their responses have said. Each insert has the number of its request as
 * its value, so every row names the request that wrote it. */
#ifndef RQ_SIM_CALLS_H
#define RQ_SIM_CALLS_H

#include "gateway/database.h"
#include "gateway/socket.h"

typedef enum job_kind { JOB_WRITE, JOB_QUEUED, JOB_LOAD, JOB_READ, JOB_TRANSACTION, JOB_KINDS } job_kind;
typedef enum begin_mode { BEGIN_DEFERRED, BEGIN_IMMEDIATE, BEGIN_CONCURRENT } begin_mode;

enum { TRANSACTION_NAME_BYTES = 64 };

/* What a client wants done: one write with all its attempts, one read, or one transaction. */
typedef struct sim_job {
        job_kind kind;
        uint32_t client;           /* CLIENT_NONE: a probe */
        unsigned node, table, attempts;
        uint64_t first_call;       /* also its Idempotency-Key */
        bool has_key;
        bool waits;                /* of a queued write */
        bool is_large;             /* of a load: it has several chunks */
        bool is_calm;              /* it began in the calm phase */
        bool has_succeeded;
        uint64_t applied_call;     /* the last of its requests that has added a row; 0: none has */

        begin_mode mode;
        char name[TRANSACTION_NAME_BYTES];
        unsigned steps_left;
        bool may_conflict;         /* even if nothing goes wrong */
        unsigned open_commits;     /* that were sent, and not refused */
        bool is_aborted;           /* a commit has said that it never will be applied */
} sim_job;

typedef enum call_role { CALL_ALONE, CALL_BEGIN, CALL_STEP, CALL_COMMIT, CALL_ROLLBACK } call_role;

typedef enum call_state {
        CALL_PENDING,
        CALL_SUCCEEDED,
        CALL_REFUSED,     /* the error's effect is RETRY or REFUSED, or the connection was refused */
        CALL_RESULT_LOST, /* the effect is APPLIED */
        CALL_UNKNOWN,     /* so is the effect, or no whole response has arrived */
} call_state;

typedef struct sim_call {
        sim_job *job;              /* its first call owns it */
        call_role role;
        sql_statement statement;
        bool may_be_stale;         /* of a read */
        int64_t floor;             /* the rows of its table that clients knew of when it was sent */
        int64_t rows_before;       /* and those that it had */
        uint64_t sent_us;
        uint64_t timeout_us;       /* by the node's clock */
        http_socket_pair socket;

        call_state state;
        error_code error;
        int64_t value;             /* the count or the id in its result; -1: none */
        int64_t row_id, row_count; /* of its row, and of its table with that row; 0: it has added none */
} sim_call;

typedef struct call_request {
        const char *method, *path, *parameters;
        rq_bytes body;
} call_request;

sim_call *calls_find(const world *w, uint64_t number); /* the first is 1; NULL: none has this number */
sim_call *calls_add(world *w, sim_job *job, call_role role);
void calls_send(world *w, sim_call *c, unsigned node, const call_request *request);
void calls_done(rq_buf *calls);

/* These return true if the call has ended now. */
bool calls_on_response(world *w, sim_call *c);
bool calls_abandon(world *w, sim_call *c); /* closes the connection */

#endif
