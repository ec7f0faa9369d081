/* Runs statements on a session, one after the other, for any protocol. Each statement and each outcome of a call is an
 * event of the session's state machine (machine.h), and this module performs the resulting actions. */
#ifndef RQ_GATEWAY_SESSION_WORK_H
#define RQ_GATEWAY_SESSION_WORK_H

#include "request/scanning.h"
#include "session/calls.h"
#include "session/response_budget.h"
#include "session/session.h"

/* The outcome of a statement. Everything in it is borrowed. */
typedef struct session_result {
        const char *refusal;        /* the message of its error; NULL: it wasn't refused */
        error_code code, error;     /* of a refusal: the coarse code of typed results, and the exact one */
        unsigned status;            /* of a refusal whose call has failed; else 0 */
        bool is_partial;            /* an earlier part of its text has run */
        rq_bytes document;          /* the store's results, without the session state; empty: there are none to show */
        const call_result *call;    /* NULL: no call was made */
} session_result;

typedef struct session_work session_work;

/* What a protocol provides. */
typedef struct session_protocol {
        /* Appends the current statements to work->statements. Errors: RQ_ENOMEM; RQ_EAGAIN: their form depends on
         * the feature level, which is not known yet. */
        rq_err (*put)(session_work *work);
        /* Called once for each statement that is started, before the starting function returns or later. */
        void (*on_result)(session_work *work, const session_result *result);
        /* Called after on_result(), if that was later. It may free the work. */
        void (*resume)(session_work *work);
        /* Optional: whether another statement may follow the current ones on this session. By default it may. */
        bool (*is_followed)(const session_work *work);
        /* Optional: whether the client's request also ends the session, and so leaves no transaction open. */
        bool (*is_self_contained)(session_work *work);
        /* Optional: may give a call its key. Returns 1 to supply its outcome in place of making it, else 0.
         * Errors: RQ_ENOMEM. */
        int (*before_call)(session_work *work, call *c, call_result *ret_result);
        /* Optional: sees the outcome of each call that was made. Errors: RQ_ENOMEM. */
        rq_err (*after_call)(session_work *work, const call_result *result);
        bool typed;              /* call.typed */
        bool awaits_rollback;    /* a script that fails inside its own transaction leaves that lost, not ended */
        bool is_stateless;       /* the session ends with each request, and leaves its transaction to the store */
} session_protocol;

/* What the last statement has prepared for the next one. */
typedef enum session_sequel {
        SEQUEL_NONE,
        SEQUEL_SETTING,          /* it changed a setting */
        SEQUEL_TRANSACTION,      /* it was a text of several statements that began a transaction and didn't end it */
} session_sequel;

struct session_work {
        /* Set by the protocol, and valid until session_work_done(). */
        const session_protocol *protocol;
        session *session;
        exchange *client;
        rq_bytes key;            /* the idempotency key of its only call; empty: none */
        bool has_url;            /* the session outlives its client's streams; named.c sets it */
        bool only_reads;         /* the current request writes nothing, so the default level of reads may apply */
        response_share share;    /* its public fields */

        /* The protocol may read these. */
        rq_buf statements;
        uint32_t settings;       /* number of PRAGMAs that were put before them, whose results come first */
        const char *reason;      /* for reason_add(): the first hint for a failed statement; NULL: none */
        session_sequel sequel;
        call_kind kind;          /* of the current call */
        uint32_t part;           /* of a text that is cut, from 0 */
        bool waiting;            /* on_result() is still to come, after a call or a scan */
        bool no_memory;          /* the protocol sets it, too */

        /* Private. */
        rq_bytes sql;            /* of the current statement, or of the current part of its text */
        sql_move move;           /* of that */
        rq_bytes text, rest;     /* SQL that replaces put(), and what is left of a text that was cut */
        bool in_call_start, is_scanning;
};

/* With more results than this waiting to be sent, no further statement is started. */
enum { SESSION_RESULTS_BYTES_MAX = 64 * 1024 * 1024 };

/* Until session_work_done(), the client's calls count toward the response budget, and the work must not move. */
void session_work_init(session_work *work, const session_protocol *protocol, session *s, exchange *client);

/* Runs the current statement, which may be a text of several. sql: its text, borrowed until on_result(). may_cut: it
 * has no parameters, and may be cut where a transaction begins or ends. */
void session_run(session_work *work, rq_bytes sql, bool may_cut);

/* Runs several statements as one call, outside of a transaction. Of the options, may_be_read, all_or_nothing and
 * reads_only count. */
void session_run_together(session_work *work, call options);

/* Issues a command without looking at any SQL: ON_STATEMENT, ON_DESCRIBE, ON_COMMIT or ON_ROLLBACK. */
void session_command(session_work *work, session_event command);

/* Waits for a scan as for a step: if the work ends meanwhile, its transaction is lost. The session keeps its phase,
 * because only its work fires events. s->done must call session_scan_done() first. False: out of memory. */
bool session_scan(session_work *work, const scanning *s);
void session_scan_done(session_work *work);

/* Fails the current statement. */
void session_refuse(session_work *work, const char *text, error_code code);

/* Frees its memory. A call in progress is cancelled unless it may be in the log, and the session is told. */
void session_work_done(session_work *work);

#endif
