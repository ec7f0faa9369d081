/* A call is one request to the cluster that the gateway makes for a client: statements in autocommit mode, or a step of
 * a transaction. It has an exchange of its own, and the client's exchange is held meanwhile.
 *
 * A transaction is at this node's store. Its changes are private until COMMIT, which proposes all of its statements as
 * one log entry (docs/internals/transactions.md#commit). */
#ifndef RQ_GATEWAY_CALLS_H
#define RQ_GATEWAY_CALLS_H

#include "cluster/operation.h"

typedef enum call_kind {
        CALL_REQUEST,   /* statements in autocommit mode, as /db/request */
        CALL_TEMPORARY, /* likewise, in a session that has or creates temporary tables */
        CALL_BEGIN,     /* begins a transaction, and runs its first statements, if there are any */
        CALL_RUN,
        CALL_COMMIT,
        CALL_ROLLBACK,
        /* Asks the log for the outcome of a transaction's commit. If it has not been committed, it never will be.
         * Only for a user who may write. */
        CALL_RESOLVE,
} call_kind;

static inline bool call_is_step(call_kind kind) { return kind >= CALL_BEGIN; }

/* All bytes are copied. */
typedef struct call {
        call_kind kind;
        rq_uuid transaction;
        rq_bytes statements;   /* messages/statement.h */
        rq_buf *buffer;        /* has exactly those, and is taken if it is large; NULL: they are copied */
        sql_begin_mode mode;   /* of the BEGIN that has started its transaction */
        bool writes;           /* CALL_BEGIN: the transaction is meant to write (cluster/writers.h) */
        bool may_be_read;      /* CALL_REQUEST: by the first words of all statements (core/sql_hint.h) */
        bool is_plain_read;    /* CALL_REQUEST: the default consistency level of reads applies */
        bool describe;         /* describes the statements, and runs none of them */
        bool reads_only;       /* writes are refused, as in a read-only transaction */
        bool is_setting;       /* CALL_REQUEST: its only statement is a PRAGMA that makes a setting */
        bool all_or_nothing;   /* CALL_REQUEST: the statements are one transaction */
        bool typed;            /* Render.typed, whatever the client's parameters say */
        bool reads_records;    /* the gateway's own linearizable read of idempotency records */
        bool fences;           /* CALL_REQUEST without statements: its entry is the fence of the client's attempt */
        rq_bytes key, before;  /* for its log entry: IdempotencyKey.key and .before; empty: none */
        bool in_session;       /* its result has the new session state, and so have those of its transaction */
        rq_bytes session;      /* the state that it begins with; empty: the initial one */
} call;

typedef struct call_result {
        unsigned status;       /* HTTP status */
        /* Borrowed. With status 200: JSON without its closing brace (proto/README.md, Results). Else the message. */
        rq_bytes document;
        result_status fields;  /* the error code, with any status, and the session state */
        bool ended;            /* the transaction is over, by this call or before */
        bool may_live;         /* it counts as ended, but its rollback may never reach the store (call_discard()) */
        bool unknown;          /* CALL_COMMIT, CALL_RESOLVE: it may or may not be committed */
        bool via_log;          /* it was proposed as a log entry */
        uint64_t index;        /* of that entry, or the last one that a read saw; 0: unknown */
        unsigned retry_after_s;
        const char *advice;    /* for a conflict: a constant that says how to avoid it, or NULL */
} call_result;

/* Copies the message of a failed call, cut to fit. Returns text. */
const char *call_failure_text(const call_result *result, char *text, size_t size);

typedef void call_done(void *arg, const call_result *result);

/* done is called once, at once or later, unless the client's exchange ends first. Parameters (level, timeout,
 * db_timeout) are the client's. */
void session_call_start(exchange *client, const call *c, call_done *done, void *arg);

/* The client's exchange is about to end. A read is cancelled. With `steps` so are CALL_BEGIN and CALL_RUN, and their
 * transaction is rolled back. false: the call continues, as does whatever may be in the log. */
bool session_call_cancel(const exchange *client, bool steps);

/* Fails the call with this response, and rolls back its transaction. false: it may be in the log already. */
bool call_end(const exchange *client, const failure_answer *why);

/* The exchange that works for the client. NULL: there is none, or it has reached its commit. */
exchange *call_of(const exchange *client);

/* Rolls back a transaction, without waiting for the outcome. True: the store gets the rollback, even if this process
 * dies now. Only then may a client of /db/tx be told so, because it can still send a commit. Otherwise this process
 * sends no further step of the transaction before it has repeated the rollback. */
bool call_discard(gateway *gw, uint64_t database, const rq_uuid *transaction);

#endif
