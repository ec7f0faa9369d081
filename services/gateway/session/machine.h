/* The state machine of a session: which phase follows an event, and what the gateway must do. It has no I/O and knows
 * no protocol. work.c turns statements and results into events, and performs the actions. */
#ifndef RQ_GATEWAY_SESSION_MACHINE_H
#define RQ_GATEWAY_SESSION_MACHINE_H

#include <stdbool.h>

typedef enum session_phase {
        PHASE_IDLE,          /* autocommit */
        PHASE_COMMIT_FAILED, /* autocommit, but a ROLLBACK that follows the failed COMMIT is not an error */
        PHASE_DEFERRED,      /* after BEGIN; the store opens the transaction with its first statement */
        PHASE_IMMEDIATE,     /* likewise, and the transaction is meant to write */
        PHASE_OPEN,          /* the transaction is open at the store */
        PHASE_ABORTED,       /* it is lost, and statements fail until the client ends it */
        PHASE_IN_DOUBT,      /* likewise, but it may have been committed: COMMIT and ROLLBACK ask the log */
        /* A step of the transaction is in progress. */
        PHASE_STARTING,
        PHASE_STARTING_BY_SAVEPOINT,
        PHASE_RUNNING,
        PHASE_COMMITTING,
        PHASE_ROLLING_BACK,
        PHASE_RESOLVING_COMMIT,
        PHASE_RESOLVING_ROLLBACK,
        PHASE_COUNT,
} session_phase;

typedef enum session_event {
        /* Commands of the client, valid unless a step is in progress. */
        ON_STATEMENT,
        ON_SETTING,          /* a PRAGMA that the session remembers */
        ON_DESCRIBE,
        ON_SAVEPOINT,
        ON_BEGIN,
        ON_BEGIN_IMMEDIATE,
        ON_COMMIT,           /* also the RELEASE of a savepoint that began the transaction */
        ON_ROLLBACK,
        /* Outcomes of a step, valid while one is in progress. The transaction is still open after the first three. */
        ON_OK,
        ON_FAILED,           /* the result contains an error */
        ON_REFUSED,          /* nothing was done. Also valid right after BEGIN */
        ON_ENDED_OK,
        ON_ENDED_FAILED,
        ON_NOT_FOUND,        /* there is no such transaction */
        ON_BROKEN,           /* the step has ended the transaction without a result */
        ON_TIMEOUT,          /* the store has not responded */
        ON_UNKNOWN,          /* the log entry may or may not be committed */
        /* Valid in every phase. */
        ON_ABANDON,          /* nobody will receive the outcome of the step in progress */
        ON_RESET,            /* the gateway ends the transaction */
        ON_READ_ONLY,        /* a user who may not write, and so cannot ask the log, is about to end the transaction */
        /* Valid right after DO_AUTOCOMMIT outside of a transaction. */
        ON_LEFT_OPEN,        /* a script has failed inside a transaction of its own, which the store has rolled back */
        SESSION_EVENT_COUNT,
} session_event;

typedef enum session_action {
        DO_INVALID,          /* the event is not valid in this phase */
        DO_NOTHING,
        DO_DEFER,            /* name a new transaction, and report success */
        /* Make a call (calls.h). */
        DO_AUTOCOMMIT,
        DO_START,
        DO_START_LOCKED,
        DO_START_NEW,        /* name a new transaction first */
        DO_RUN,
        DO_COMMIT,
        DO_ROLLBACK,
        DO_RESOLVE,
        /* Respond. */
        DO_SUCCEED,
        DO_REPORT,           /* the outcome of the call, as it is */
        DO_FAIL_NO_COMMIT,
        DO_FAIL_NO_ROLLBACK,
        DO_FAIL_NESTED,
        DO_FAIL_ABORTED,
        DO_FAIL_NOT_COMMITTED,
        DO_FAIL_COMMITTED,
        DO_FAIL_UNKNOWN,
} session_action;

typedef struct session_transition {
        session_phase next;
        session_action action;
        bool discards;       /* the store may still hold the transaction, and must roll it back */
} session_transition;

session_transition session_transition_of(session_phase phase, session_event event);

/* Whether the client sees a transaction, even a lost one. */
bool phase_has_transaction(session_phase phase);
/* Whether it has one that is not lost. */
bool phase_is_active(session_phase phase);

#endif
