/* One transaction whose client sends it in several requests. It runs on a view of the database that
 * nobody else sees, by the same rules as an entry of the log. What its client was told is noted. At
 * its commit the statements become an entry. Every node runs that entry, and keeps it only if it
 * comes to the same answers (docs/internals/transactions.md#commit). One thread at a time. */
#ifndef RQ_STORE_OPEN_TRANSACTION_H
#define RQ_STORE_OPEN_TRANSACTION_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "apply/applier.h"
#include "base/bytes.h"
#include "result.h"
#include "storage/files.h"
#include "store.pb-c.h"

enum {
        TRANSACTION_STATEMENTS_BYTES_MAX = 64 * 1024 * 1024, /* of one transaction: it becomes one entry */
        TRANSACTION_PROBLEM_BYTES        = 300,
};
#define TRANSACTION_CHANGES_BYTES_MAX (UINT64_C(4) * 1024 * 1024 * 1024) /* pages that one transaction has written */

typedef struct open_transaction open_transaction;

/* a: tells which index the transaction sees. The object may be begun again and again, and keeps its
 * connection. held_count: the node's (session_tables.h). Errors: as view_new(). */
rq_err open_transaction_new(files *f, const applier *a, atomic_uint *held_count, open_transaction **ret);
open_transaction *open_transaction_free(open_transaction *t);

/* Begins on the database as it is now. Errors: RQ_EAGAIN, RQ_ENOMEM, RQ_EIO, RQ_ENOSPC. */
rq_err open_transaction_begin(open_transaction *t);

/* Gets a piece of the answer, in borrowed bytes. It may block. False: stop. */
typedef bool (*transaction_send)(void *arg, uint64_t index, rq_bytes json);

typedef enum transaction_outcome {
        TRANSACTION_GOES_ON, /* the rest of the answer is in open_transaction_answer() */
        /* Likewise, but the transaction is over: a statement has ended it, or it was committed and
         * the answer is the entry. */
        TRANSACTION_OVER,
        TRANSACTION_BROKEN,  /* it is over, without an answer; open_transaction_problem() says why */
        TRANSACTION_STOPPED, /* likewise, since send or *stop said so */
} transaction_outcome;

/* Whether this step may be tried on the loop's thread. For a first step, ask before the transaction begins. */
bool open_transaction_runs_quickly(open_transaction *t, const Rq__Request *query);
/* Whether its end is no work. */
bool open_transaction_ends_quickly(const open_transaction *t);

/* Runs the query's statements. If their session has temporary tables, they are there. */
transaction_outcome open_transaction_run(open_transaction *t, const Rq__Request *query, const atomic_bool *stop,
                                         transaction_send send, void *arg);
/* Instead, behind open_transaction_begin(): runs statements that stand for themselves, with their session's
 * temporary tables, and keeps what becomes of those. TRANSACTION_OVER: they must run as an entry, mostly because they
 * write to the database, and nothing was done. The answer is the field temporary of that entry, or
 * empty if it needs none. */
transaction_outcome open_transaction_once(open_transaction *t, const Rq__Request *query, const atomic_bool *stop);
typedef struct size_verdict {
        bool passes;
        uint64_t file_bytes; /* of the database, with its free pages */
} size_verdict;

/* Instead, after open_transaction_begin(): runs query->trial_entry, and rolls back. It passes if it has needed no
 * further page. If the data has more than data_bytes_max, it must also be certain to need none elsewhere: it writes no
 * rows, and has left the schema as it was. */
size_verdict open_transaction_trial(open_transaction *t, const Rq__Request *query, uint64_t data_bytes_max,
                                    const atomic_bool *stop);

/* As open_transaction_run(), without waiting. False: the step was abandoned, and has no effect. If it was the first
 * one, roll the transaction back. */
bool open_transaction_try(open_transaction *t, const Rq__Request *query, transaction_outcome *ret_outcome);

/* Whether the query would probably conflict over a new rowid, and the steps so far are cheap to repeat. */
bool open_transaction_wants_lock(const open_transaction *t, const Rq__Request *query);
/* Whether nothing was committed since it began. */
bool open_transaction_is_current(const open_transaction *t);
/* Runs the steps of `old` on t, which has just begun, with the limits of query. True: all had the same results, and t
 * can take the place of `old`. False: t is to be rolled back. */
bool open_transaction_repeat(open_transaction *t, const open_transaction *old, const Rq__Request *query,
                             const atomic_bool *stop);

/* TRANSACTION_OVER: the answer is the body of an entry, which lacks only its origin. It is empty if
 * nothing was changed. TRANSACTION_GOES_ON: something is in the way of the commit, and the answer
 * says what. */
transaction_outcome open_transaction_commit(open_transaction *t, const Rq__Request *query);
void open_transaction_roll_back(open_transaction *t); /* whether it was begun or not */
/* To be called when nobody needs it for now. It rolls back. false: it is to be freed, because a failure
 * has struck its connection (docs/internals/storage.md#failures), or because it takes much memory. */
bool open_transaction_rest(open_transaction *t);
/* The number of the temporary tables that its connection still has, or 0. Only their session may use it next. */
uint64_t open_transaction_held_temporary(const open_transaction *t);

rq_bytes open_transaction_answer(const open_transaction *t);
result_status open_transaction_status(const open_transaction *t); /* of that answer; TX_PREPARED if it is an entry */
const char *open_transaction_problem(const open_transaction *t);
uint64_t open_transaction_index(const open_transaction *t); /* an upper bound of the index that it sees */

#endif
