#include "session/machine.h"

#include <stddef.h>

/* Sets of phases. */
enum {
        IDLE               = 1 << PHASE_IDLE,
        COMMIT_FAILED      = 1 << PHASE_COMMIT_FAILED,
        DEFERRED           = 1 << PHASE_DEFERRED,
        IMMEDIATE          = 1 << PHASE_IMMEDIATE,
        OPEN               = 1 << PHASE_OPEN,
        ABORTED            = 1 << PHASE_ABORTED,
        IN_DOUBT           = 1 << PHASE_IN_DOUBT,
        STARTING           = 1 << PHASE_STARTING,
        BY_SAVEPOINT       = 1 << PHASE_STARTING_BY_SAVEPOINT,
        RUNNING            = 1 << PHASE_RUNNING,
        COMMITTING         = 1 << PHASE_COMMITTING,
        ROLLING_BACK       = 1 << PHASE_ROLLING_BACK,
        RESOLVING_COMMIT   = 1 << PHASE_RESOLVING_COMMIT,
        RESOLVING_ROLLBACK = 1 << PHASE_RESOLVING_ROLLBACK,

        AUTOCOMMIT = IDLE | COMMIT_FAILED,
        PENDING    = DEFERRED | IMMEDIATE,
        AT_STORE   = OPEN | STARTING | RUNNING | COMMITTING | ROLLING_BACK,
        LOST       = ABORTED | IN_DOUBT,
        RESOLVING  = RESOLVING_COMMIT | RESOLVING_ROLLBACK,
        ANY_PHASE  = (1 << PHASE_COUNT) - 1,
};

/* Sets of events. */
#define ON(event) (1u << ON_##event)
enum {
        ANY_SQL     = ON(STATEMENT) | ON(SETTING) | ON(SAVEPOINT),
        ANY_BEGIN   = ON(BEGIN) | ON(BEGIN_IMMEDIATE),
        STAYS_OPEN  = ON(OK) | ON(FAILED) | ON(REFUSED),
        ENDED       = ON(ENDED_OK) | ON(ENDED_FAILED),
        GONE        = ON(NOT_FOUND) | ON(BROKEN),
        NOT_KEPT    = ON(ENDED_FAILED) | ON(NOT_FOUND),
        NO_RESPONSE = ON(TIMEOUT) | ON(UNKNOWN),
};

#define SAME PHASE_COUNT

/* The first row that matches applies. Only the last two rows overlap with others. */
static const struct {
        unsigned phases, events;
        session_transition to;
} rules[] = {
        /* Commands */
        { AUTOCOMMIT, ON(STATEMENT) | ON(DESCRIBE),     { PHASE_IDLE, DO_AUTOCOMMIT, false } },
        { AUTOCOMMIT, ON(SETTING),                      { PHASE_IDLE, DO_SUCCEED, false } },
        { AUTOCOMMIT, ON(SAVEPOINT),                    { PHASE_STARTING_BY_SAVEPOINT, DO_START_NEW, false } },
        { AUTOCOMMIT, ON(COMMIT),                       { PHASE_IDLE, DO_FAIL_NO_COMMIT, false } },
        { IDLE, ON(ROLLBACK),                           { PHASE_IDLE, DO_FAIL_NO_ROLLBACK, false } },
        /* Some clients, such as Go's database/sql, take any COMMIT for the end, and go on with BEGIN. */
        { AUTOCOMMIT | IN_DOUBT, ON(BEGIN),             { PHASE_DEFERRED, DO_DEFER, false } },
        { AUTOCOMMIT | IN_DOUBT, ON(BEGIN_IMMEDIATE),   { PHASE_IMMEDIATE, DO_DEFER, false } },
        { DEFERRED, ANY_SQL,                            { PHASE_STARTING, DO_START, false } },
        { IMMEDIATE, ANY_SQL,                           { PHASE_STARTING, DO_START_LOCKED, false } },
        { PENDING, ON(COMMIT) | ON(ROLLBACK),           { PHASE_IDLE, DO_SUCCEED, false } },
        { OPEN, ANY_SQL | ON(DESCRIBE),                 { PHASE_RUNNING, DO_RUN, false } },
        { OPEN, ON(COMMIT),                             { PHASE_COMMITTING, DO_COMMIT, false } },
        { OPEN, ON(ROLLBACK),                           { PHASE_ROLLING_BACK, DO_ROLLBACK, false } },
        { PENDING | OPEN, ANY_BEGIN,                    { SAME, DO_FAIL_NESTED, false } },
        { PENDING | LOST, ON(DESCRIBE),                 { SAME, DO_AUTOCOMMIT, false } },
        { LOST, ANY_SQL,                                { SAME, DO_FAIL_ABORTED, false } },
        { ABORTED, ANY_BEGIN,                           { SAME, DO_FAIL_ABORTED, false } },
        { ABORTED, ON(COMMIT),                          { PHASE_COMMIT_FAILED, DO_FAIL_NOT_COMMITTED, false } },
        { ABORTED | COMMIT_FAILED, ON(ROLLBACK),        { PHASE_IDLE, DO_SUCCEED, false } },
        { IN_DOUBT, ON(COMMIT),                         { PHASE_RESOLVING_COMMIT, DO_RESOLVE, false } },
        { IN_DOUBT, ON(ROLLBACK),                       { PHASE_RESOLVING_ROLLBACK, DO_RESOLVE, false } },

        /* Outcomes. As in SQLite, a statement may end its transaction (OR ROLLBACK). */
        { RUNNING, STAYS_OPEN,                          { PHASE_OPEN, DO_REPORT, false } },
        { STARTING, ON(OK) | ON(FAILED),                { PHASE_OPEN, DO_REPORT, false } },
        { STARTING, ON(REFUSED),                        { PHASE_ABORTED, DO_REPORT, false } },
        { STARTING | RUNNING, ENDED,                    { PHASE_IDLE, DO_REPORT, false } },
        { STARTING | RUNNING, GONE,                     { PHASE_ABORTED, DO_REPORT, false } },
        { STARTING | RUNNING, NO_RESPONSE,              { PHASE_ABORTED, DO_REPORT, true } },
        { BY_SAVEPOINT, ON(OK),                         { PHASE_OPEN, DO_REPORT, false } },
        { BY_SAVEPOINT, ON(FAILED) | NO_RESPONSE,       { PHASE_IDLE, DO_REPORT, true } },
        { BY_SAVEPOINT | PENDING, ON(REFUSED),          { PHASE_IDLE, DO_REPORT, false } },
        { BY_SAVEPOINT, ENDED | GONE,                   { PHASE_IDLE, DO_REPORT, false } },
        /* In SQLite that transaction would still be open, so the next statements must not commit by themselves. */
        { IDLE, ON(LEFT_OPEN),                          { PHASE_ABORTED, DO_REPORT, false } },
        /* A deferred foreign key is violated, or the COMMIT may be sent again. */
        { COMMITTING, STAYS_OPEN,                       { PHASE_OPEN, DO_REPORT, false } },
        { COMMITTING | RESOLVING_COMMIT, ON(ENDED_OK),  { PHASE_IDLE, DO_SUCCEED, false } },
        { COMMITTING, ON(ENDED_FAILED) | GONE,          { PHASE_COMMIT_FAILED, DO_REPORT, false } },
        { COMMITTING, ON(TIMEOUT),                      { PHASE_IN_DOUBT, DO_FAIL_UNKNOWN, true } },
        { COMMITTING, ON(UNKNOWN),                      { PHASE_IN_DOUBT, DO_FAIL_UNKNOWN, false } },
        { ROLLING_BACK, ON(OK) | ENDED | GONE,          { PHASE_IDLE, DO_SUCCEED, false } },
        { ROLLING_BACK, ON(FAILED) | ON(REFUSED),       { PHASE_IDLE, DO_REPORT, false } },
        { ROLLING_BACK, NO_RESPONSE,                    { PHASE_IDLE, DO_REPORT, true } },
        { RESOLVING_COMMIT, NOT_KEPT,                   { PHASE_COMMIT_FAILED, DO_FAIL_NOT_COMMITTED, false } },
        { RESOLVING_ROLLBACK, ON(ENDED_OK),             { PHASE_IDLE, DO_FAIL_COMMITTED, false } },
        { RESOLVING_ROLLBACK, NOT_KEPT,                 { PHASE_IDLE, DO_SUCCEED, false } },
        { RESOLVING, STAYS_OPEN,                        { PHASE_IN_DOUBT, DO_REPORT, false } },
        /* A failed query of the log says nothing about the commit. */
        { RESOLVING, NO_RESPONSE | ON(BROKEN),          { PHASE_IN_DOUBT, DO_FAIL_UNKNOWN, false } },

        /* Events of the gateway */
        { STARTING | BY_SAVEPOINT | RUNNING, ON(ABANDON), { PHASE_ABORTED, DO_NOTHING, false } },
        { COMMITTING | RESOLVING, ON(ABANDON),          { PHASE_IN_DOUBT, DO_NOTHING, false } },
        { ROLLING_BACK, ON(ABANDON),                    { PHASE_IDLE, DO_NOTHING, false } },
        { IN_DOUBT, ON(READ_ONLY),                      { PHASE_ABORTED, DO_NOTHING, false } },
        { AT_STORE, ON(RESET),                          { PHASE_IDLE, DO_NOTHING, true } },
        { ANY_PHASE & ~AUTOCOMMIT, ON(RESET),           { PHASE_IDLE, DO_NOTHING, false } },
        { ANY_PHASE, ON(ABANDON) | ON(RESET) | ON(READ_ONLY), { SAME, DO_NOTHING, false } },
};

session_transition session_transition_of(session_phase phase, session_event event) {
        for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
                if ((rules[i].phases & 1u << phase) == 0 || (rules[i].events & 1u << event) == 0)
                        continue;
                session_transition to = rules[i].to;
                to.next = to.next == SAME ? phase : to.next;
                return to;
        }
        return (session_transition) { .next = phase, .action = DO_INVALID };
}

bool phase_has_transaction(session_phase phase) { return ((AUTOCOMMIT | BY_SAVEPOINT) & 1u << phase) == 0; }
bool phase_is_active(session_phase phase) { return ((PENDING | AT_STORE) & 1u << phase) != 0; }
