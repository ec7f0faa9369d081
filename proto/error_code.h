/* The error codes that clients see: "code" of a failed statement or request, "extended_code" in typed results and
 * Hrana, and the header X-Rq-Error. docs/reference/errors.md and docs/openapi.yaml list them, and the lint compares
 * both with this file.
 *
 * Names are part of the API and never change. Only names are sent or stored, so a row may be added anywhere.
 * Idempotency records contain them: giving a statement of a log entry another code needs a new SQL level (record.h). */
#ifndef RQ_PROTO_ERROR_CODE_H
#define RQ_PROTO_ERROR_CODE_H

#include "base/bytes.h"

/* What an error says about the request. */
typedef enum error_effect {
        EFFECT_STATEMENT, /* one statement failed; the others have results of their own */
        EFFECT_RETRY,     /* nothing happened, and the same request may succeed later */
        EFFECT_REFUSED,   /* nothing happened, and the request must be changed first */
        EFFECT_UNKNOWN,   /* the request may or may not take effect */
        EFFECT_APPLIED,   /* the request took effect, but its result is not available */
} error_effect;

/* SQLite's codes without their prefix, each with its primary code. Other extended codes are reported as their primary
 * one, so that the names don't depend on the version of SQLite. */
#define SQLITE_ERROR_CODES(X)                                                                                          \
        X(ERROR, ERROR)                                                                                                \
        X(ERROR_MISSING_COLLSEQ, ERROR)                                                                                \
        X(INTERNAL, INTERNAL)                                                                                          \
        X(PERM, PERM)                                                                                                  \
        X(ABORT, ABORT)                                                                                                \
        X(ABORT_ROLLBACK, ABORT)                                                                                       \
        X(BUSY, BUSY)                                                                                                  \
        X(LOCKED, LOCKED)                                                                                              \
        X(LOCKED_VTAB, LOCKED)                                                                                         \
        X(NOMEM, NOMEM)                                                                                                \
        X(READONLY, READONLY)                                                                                          \
        X(INTERRUPT, INTERRUPT)                                                                                        \
        X(IOERR, IOERR)                                                                                                \
        X(CORRUPT, CORRUPT)                                                                                            \
        X(CORRUPT_INDEX, CORRUPT)                                                                                      \
        X(CORRUPT_SEQUENCE, CORRUPT)                                                                                   \
        X(CORRUPT_VTAB, CORRUPT)                                                                                       \
        X(NOTFOUND, NOTFOUND)                                                                                          \
        X(FULL, FULL)                                                                                                  \
        X(CANTOPEN, CANTOPEN)                                                                                          \
        X(PROTOCOL, PROTOCOL)                                                                                          \
        X(SCHEMA, SCHEMA)                                                                                              \
        X(TOOBIG, TOOBIG)                                                                                              \
        X(CONSTRAINT, CONSTRAINT)                                                                                      \
        X(CONSTRAINT_CHECK, CONSTRAINT)                                                                                \
        X(CONSTRAINT_DATATYPE, CONSTRAINT)                                                                             \
        X(CONSTRAINT_FOREIGNKEY, CONSTRAINT)                                                                           \
        X(CONSTRAINT_FUNCTION, CONSTRAINT)                                                                             \
        X(CONSTRAINT_NOTNULL, CONSTRAINT)                                                                              \
        X(CONSTRAINT_PINNED, CONSTRAINT)                                                                               \
        X(CONSTRAINT_PRIMARYKEY, CONSTRAINT)                                                                           \
        X(CONSTRAINT_ROWID, CONSTRAINT)                                                                                \
        X(CONSTRAINT_TRIGGER, CONSTRAINT)                                                                              \
        X(CONSTRAINT_UNIQUE, CONSTRAINT)                                                                               \
        X(CONSTRAINT_VTAB, CONSTRAINT)                                                                                 \
        X(MISMATCH, MISMATCH)                                                                                          \
        X(MISUSE, MISUSE)                                                                                              \
        X(NOLFS, NOLFS)                                                                                                \
        X(AUTH, AUTH)                                                                                                  \
        X(RANGE, RANGE)                                                                                                \
        X(NOTADB, NOTADB)

/* rq's own codes, each with its effect. */
#define RQ_ERROR_CODES(X)                                                                                              \
        X(QUERY_TIMEOUT, STATEMENT)                                                                                    \
        X(READ_MEMORY_EXCEEDED, STATEMENT)                                                                             \
        X(RESULT_TOO_LARGE, STATEMENT)                                                                                 \
        X(ROLLED_BACK, STATEMENT)                                                                                      \
        X(STEP_BUDGET_EXCEEDED, STATEMENT)                                                                             \
        X(TRANSACTION_LEFT_OPEN, STATEMENT)                                                                            \
        X(UNCLASSIFIED, STATEMENT)                                                                                     \
        X(WRITE_IN_QUERY, STATEMENT)                                                                                   \
        X(WRITE_TOO_LARGE, STATEMENT)                                                                                  \
                                                                                                                       \
        X(DATABASE_DAMAGED, RETRY)                                                                                     \
        X(DISK_FULL, RETRY)                                                                                            \
        X(LEADER_CHANGED, RETRY)                                                                                       \
        X(LOAD_ABORTED, RETRY)                                                                                         \
        X(NO_LEADER, RETRY)                                                                                            \
        X(OVERLOADED, RETRY)                                                                                           \
        X(RATE_LIMITED, RETRY)                                                                                         \
        X(STALE_READ, RETRY)                                                                                           \
        X(STALE_RIGHTS, RETRY)                                                                                         \
        X(STOPPING, RETRY)                                                                                             \
        X(TIMEOUT, RETRY)                                                                                              \
        X(TRANSACTION_CONFLICT, RETRY)                                                                                 \
        X(UNAVAILABLE, RETRY)                                                                                          \
        X(UPGRADE_PENDING, RETRY)                                                                                      \
                                                                                                                       \
        X(CANCELED, REFUSED)                                                                                           \
        X(CONFLICT, REFUSED)                                                                                           \
        X(DATABASE_EXISTS, REFUSED)                                                                                    \
        X(DATABASE_FULL, REFUSED)                                                                                      \
        X(FORBIDDEN, REFUSED)                                                                                          \
        X(GONE, REFUSED)                                                                                               \
        X(INVALID_REQUEST, REFUSED)                                                                                    \
        X(KEY_OF_OTHER_USER, REFUSED)                                                                                  \
        X(METHOD_NOT_ALLOWED, REFUSED)                                                                                 \
        X(NOT_COMMITTED, REFUSED)                                                                                      \
        X(NOT_FOUND, REFUSED)                                                                                          \
        X(NO_DATABASE, REFUSED)                                                                                        \
        X(NO_OTHER_VOTER, REFUSED)                                                                                     \
        X(NO_TRANSACTION, REFUSED)                                                                                     \
        X(READ_ONLY, REFUSED)                                                                                          \
        X(REQUEST_TOO_LARGE, REFUSED)                                                                                  \
        X(SERVICE_CRASHED, REFUSED)                                                                                    \
        X(SESSION_EXPIRED, REFUSED)                                                                                    \
        X(TOO_MANY_DATABASES, REFUSED)                                                                                 \
        X(SUPERSEDED, REFUSED)                                                                                         \
        X(UNAUTHORIZED, REFUSED)                                                                                       \
        X(UNSUPPORTED, REFUSED)                                                                                        \
        X(WRITE_SKIPPED, REFUSED)                                                                                      \
        X(WRONG_EPOCH, REFUSED)                                                                                        \
        X(WRONG_NODE, REFUSED)                                                                                         \
                                                                                                                       \
        X(DEADLINE_PASSED, UNKNOWN)                                                                                    \
        X(INTERNAL, UNKNOWN)                                                                                           \
        X(OUTCOME_UNKNOWN, UNKNOWN)                                                                                    \
                                                                                                                       \
        X(ALREADY_APPLIED, APPLIED)                                                                                    \
        X(RESULT_LOST, APPLIED)

/* ERROR_SQLITE_CONSTRAINT_UNIQUE, ERROR_NO_LEADER and so on. */
typedef enum error_code {
        ERROR_NONE,
#define X(name, primary) ERROR_SQLITE_##name,
        SQLITE_ERROR_CODES(X)
#undef X
#define X(name, effect) ERROR_##name,
        RQ_ERROR_CODES(X)
#undef X
        ERROR_CODE_COUNT
} error_code;

/* "SQLITE_CONSTRAINT_UNIQUE", "NO_LEADER"; "" for ERROR_NONE. */
const char *error_code_name(error_code code);

/* The code with this name. ERROR_NONE for an empty name, ERROR_INTERNAL for one that only a later version knows. */
error_code error_code_parse(rq_bytes name);

error_effect error_code_effect(error_code code);

/* The primary code of one of SQLite's; ERROR_SQLITE_ERROR for rq's own. */
error_code error_code_primary(error_code code);

/* Whether a UNIQUE or PRIMARY KEY constraint has failed. */
static inline bool error_code_is_duplicate_key(error_code code) {
        return code == ERROR_SQLITE_CONSTRAINT_UNIQUE || code == ERROR_SQLITE_CONSTRAINT_PRIMARYKEY ||
               code == ERROR_SQLITE_CONSTRAINT_ROWID;
}

/* For the error of a request as a whole: whether a commit has kept nothing because of another client's write. */
static inline bool error_code_is_lost_race(error_code request_error) {
        return request_error == ERROR_TRANSACTION_CONFLICT || error_code_is_duplicate_key(request_error);
}

#endif
