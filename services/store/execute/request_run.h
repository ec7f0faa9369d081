/* Runs the statements of one client's request on a connection: their units (what is undone
 * together), savepoints, settings and outcomes, and the answer. It serves an entry
 * (applier_entry.c), and an open transaction (transactions/), whose statements run in the same way
 * before they become an entry. */
#ifndef RQ_STORE_REQUEST_RUN_H
#define RQ_STORE_REQUEST_RUN_H

#include "execute/applier_entry.h"
#include "execute/duplicate_keys.h"
#include "execute/write_refusal.h"
#include "log_entry.pb-c.h"
#include "sqlite/stmt_rows.h"

enum { RUN_PROBLEM_BYTES = 512 };

/* What comes behind a statement, or a text. */
typedef enum run_next {
        RUN_GOES_ON,
        RUN_TEXT_ENDS,   /* a statement has failed: no other one of its text is run */
        RUN_NEEDS_LOG,   /* it writes to the database: the request is to be an entry */
        RUN_AGAIN_ALONE, /* the batch's transaction has ended, or is in the way: all of the batch is undone, and this
                          * entry runs by itself */
        RUN_FAILED,      /* the machine has failed, as `error` says: the entry has no outcome */
} run_next;

/* How a run shows in the statistics, in which each statement that a client has sent is one call. */
typedef enum run_counting {
        COUNT_ALL,
        COUNT_REPEAT, /* the steps of a transaction, which this node has run before */
        COUNT_TRY,    /* a failed statement will run again */
} run_counting;

/* The error of the last statement that has failed. Its message is entry_context.failure_text. */
typedef struct statement_failure {
        error_code code, cause;
        bool of_query, has_offset;
        size_t offset;
} statement_failure;

/* What an atomic step of a transaction returns to if it fails (atomic_request.h). */
typedef struct step_savepoint {
        bool is_set;
        size_t number;        /* of the step's first text that it covers */
        json_mark results;    /* before that text's result */
        size_t dropped_count; /* of entry_context.dropped */
        keys_choice keys;
} step_savepoint;

/* A group is one client's request: the whole entry, or one of its groups or steps. */
typedef struct request_run {
        entry_context *c;
        const Rq__SqlEntry *entry;
        json_writer *json;   /* NULL: nobody waits for the answers of single statements */
        json_writer *brief_answer; /* of an entry: replaces the answer in its idempotency record, or NULL */
        stmt_rows_flush flush; /* called after each row of the answer, with the run as arg */
        bool alone;
        bool is_nested;      /* it isn't alone, but the transaction around it is private: request_run_nested() */
        size_t group;        /* the number of the group at hand; */
        size_t first, count; /* its statements in the entry; */
        size_t number;       /* and the one of them that is at hand */
        size_t prepared_count; /* statements that SQLite has taken; a text may hold several */
        bool transaction;    /* the group is done as a whole or not at all */
        bool asks_atomic;    /* SqlEntry.atomic: it stops at its first error */
        bool is_atomic;      /* these two belong to atomic_request.h: an error also undoes all of it; */
        bool is_enclosed;    /* the unit for that is open */
        bool is_rolled_back; /* it has failed, and nothing of it stays. Only with sql_rules.requests_are_atomic */
        bool is_atomic_step; /* TransactionStep.atomic: it stops at its first error, */
        step_savepoint undo; /* which undoes it to here */
        statement_failure failure;
        bool writes;         /* a statement that isn't a read was prepared */
        bool changes_rows;   /* an INSERT, UPDATE or DELETE was */
        bool met_full;       /* a statement has failed with SQLITE_FULL */
        bool met_write_budget; /* one of them, because of sqlite/write_budget.h */
        const write_refusal *no_writes; /* what a statement that writes is told; NULL: it may write */
        bool is_read_only;   /* its database is */
        bool has_unused_keys_off; /* these three belong to cascade_guard.h: no statement has used the pragma yet; */
        bool ends_guard;          /* one has, or foreign keys were turned on; */
        bool is_pragma_dropped;   /* the pragma was refused in a queued write, whose client sees no errors */
        uint32_t savepoint_moves; /* of a step: result_status.savepoint_moves */
        uint32_t denials;    /* statements that lacked a privilege; */
        const char *denial;  /* the message of the last one */
        char *first_problem; /* of the group, in RUN_PROBLEM_BYTES; NULL: not asked for */
        error_code first_code;   /* its code */
        error_code request_code; /* of the last problem that was returned for the request as a whole */
        rq_buf *reused;      /* of an entry: the numbers of groups whose keys were first used with other statements */
        session_notes *notes; /* what its session remembers, and does so behind it; NULL: it has none */
        const Rq__Temporary *temporary; /* the session's temporary tables before it; NULL: they end with the request */
        bool only_temporary; /* a statement that writes to the database isn't run: */
        bool needs_log;      /* there was one, or one that violates a deferred foreign key */
        bool stopped_at_rows; /* that statement changes rows, and finds no table by a value */
        uint64_t local_steps; /* of its local reads, which have a step budget of their own */
        bool is_local_step;  /* the step is one local read that only this node can prepare: no entry has it */
        bool bars_writes;    /* its transaction has had a local statement that no write may accompany */
        uint64_t hash;
        bool inserted;       /* a statement has reported a new rowid; the caller resets it */
        bool digests;        /* what the client is told is digested, into */
        uint64_t answers;    /* this digest (execute/answer_digest.h) */
        duplicate_keys duplicates; /* of the step at hand */
        const statement *shown; /* whose rows are being answered */
        uint64_t rows;       /* that the current statement has produced */
        int spill_fd;
        size_t spilled;
        bool lost;           /* there was no room for the answer, or nobody needs more of it */
        rq_err error;        /* the machine failed, and the entry has no outcome */
        bool again_alone;    /* see RUN_AGAIN_ALONE */
        bool ended;          /* a statement has ended the unit's transaction by itself */
        uint64_t index;      /* the record's */
        uint64_t time_us;    /* cluster time (core/marker.h) of the record, or of a transaction's step; 0: unknown */
        uint64_t schema_index; /* of what the connection has read, if it is noted which statements are quick; else 0 */
        char kept_problem[RUN_PROBLEM_BYTES]; /* the text of a statement's error, where SQLite has another one since */
        run_counting counting;
        rq_bytes user;       /* of the file, for the log; empty: not known */
        bool failed;         /* a statement has failed; with `transaction` no other follows */
        bool schema_changed; /* no statement that was prepared in this entry may outlive it */
} request_run;

static inline run_next run_next_of(const request_run *r, bool failed) {
        return r->error < 0 ? RUN_FAILED : r->again_alone ? RUN_AGAIN_ALONE : failed ? RUN_TEXT_ENDS : RUN_GOES_ON;
}

/* Whether the client's statements are inside a transaction. With only_temporary, the open one is the view's own. */
static inline bool request_run_in_transaction(const request_run *r) {
        return r->transaction || (r->c->open.open && !r->only_temporary);
}

/* Runs the group at hand. Returns a problem of the group as a whole, or NULL. */
const char *request_run_all(request_run *r);

/* Runs it inside the caller's transaction, which no other request shares and which is never committed to the database.
 * The caller enters the session before, and ends the request afterwards with request_run_end(). If a statement has
 * rolled that transaction back, request_run_lost_nest() is true. */
const char *request_run_nested(request_run *r);
static inline bool request_run_lost_nest(const request_run *r) {
        return r->again_alone || sqlite3_get_autocommit(r->c->db) != 0;
}

/* Whether a nested run under entry_forbid_growth() has needed no further page, as far as that is known. */
static inline bool request_run_has_fit(const request_run *r) {
        return r->error >= 0 && !r->met_full && !request_run_lost_nest(r);
}

/* Makes the connection what the session remembers, behind writer_functions_begin_entry(); and notes what it has become.
 * request_run_all() does both. Inside a transaction, the notes have the settings that will hold after it, which depend
 * on whether it is kept. */
void request_run_enter_session(request_run *r);
void request_run_note_session(request_run *r, bool is_kept);

/* A transaction of several requests: one begin, a step for each request, one end. The connection is
 * in that transaction from begin to end. False: see run_next_of(); no other call may follow. */
bool request_run_begin(request_run *r);
void request_run_step(request_run *r);
/* Instead of an end, where the caller undoes the whole transaction: after r->error, or when the
 * batch's transaction is gone. */
void request_run_abandon(request_run *r);
/* Ends the transaction. keep: its changes stay. Returns a problem, or NULL. If a deferred foreign
 * key is violated, the transaction stays open, as in SQLite. */
const char *request_run_end(request_run *r, bool keep);
/* Why the transaction can't be kept, because a row refers to one that isn't there; or NULL. May set r->error. */
const char *request_run_keys_problem(request_run *r);
/* False: a statement has ended the transaction (OR ROLLBACK). */
static inline bool request_run_is_open(const request_run *r) { return r->c->open.open; }

void request_run_count(request_run *r, int code, int64_t changes, int64_t last_id);
void request_run_problem(request_run *r, error_code code, const char *problem);
/* As the answer of the statement at hand. code: SQLite's extended one. cause: rq's own code, or ERROR_NONE. of_query:
 * it was a read. */
void request_run_answer_problem(request_run *r, int code, error_code cause, bool rows_begun, const char *problem,
                                bool of_query);

/* Gives a problem of the request as a whole its code, and returns the problem. */
static inline const char *request_run_fail(request_run *r, error_code code, const char *problem) {
        r->request_code = code;
        return problem;
}

/* Fails the request because its commit has failed with SQLITE_CONSTRAINT or SQLITE_ERROR. Returns the problem. */
const char *request_run_fail_end(request_run *r, int code, const char *problem);

#endif
