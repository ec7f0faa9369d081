/* A copy of the database to write to, at this node only: a past state with pages of its own (storage/past_db.h).
 * Requests run on it by the rules of an entry of the log, and their changes of rows are recorded. One thread at a
 * time. */
#ifndef RQ_STORE_BRANCH_H
#define RQ_STORE_BRANCH_H

#include <stdatomic.h>

#include "apply/applier.h"
#include "changes/change_log.h"
#include "execute/temporaries.h"
#include "result.h"
#include "storage/past_db.h"
#include "store.pb-c.h"

#define BRANCH_OWN_BYTES_MAX (UINT64_C(4) * 1024 * 1024 * 1024)

typedef struct branch branch;

/* Takes the past state, which may write, also if it fails. Errors: RQ_ENOMEM, RQ_EIO, RQ_ENOSPC. */
rq_err branch_new(files *f, const applier *a, past_db *take_db, branch **ret_branch);
branch *branch_free(branch *b);

/* For the writes that follow. */
void branch_set_foreign_keys(branch *b, bool enforced);

/* The database's limit; 0: none. It bounds the branch's pages, temporary files and recorded changes. */
void branch_set_size_limit(branch *b, uint64_t limit);

past_db *branch_db(const branch *b);
uint64_t branch_index(const branch *b); /* of its last request that could write */
uint64_t branch_bytes(const branch *b); /* of its own pages and its recorded changes */

/* The branch's requests that write are its entries, and count from 1. Any thread. */
change_log *branch_changes(const branch *b);

/* Gets a piece of the answer, in borrowed bytes. It may block. False: stop. */
typedef bool (*branch_send)(void *arg, uint64_t index, rq_bytes json);

typedef enum branch_outcome {
        BRANCH_DONE,    /* the rest of the answer is in branch_answer() */
        BRANCH_STOPPED, /* by send or by *stop. Statements before that one may be done */
        BRANCH_REFUSED, /* likewise, by a limit of the request: branch_problem() */
        BRANCH_BROKEN,  /* the branch is of no use any more: branch_problem() */
        BRANCH_FULL,    /* nothing has run: the branch is above the size limit, and the request may add data */
        BRANCH_OUTGREW, /* as BRANCH_BROKEN, by a bound that follows from the size limit */
} branch_outcome;

/* Runs the statements of /db/execute, or with request_mode those of /db/request. A session has its notes and
 * temporary tables as on the database, but a transaction ends with its request. */
branch_outcome branch_write(branch *b, const Rq__Request *query, const atomic_bool *stop, branch_send send, void *arg);
rq_bytes branch_answer(const branch *b);
const result_status *branch_status(const branch *b);
const char *branch_problem(const branch *b);

/* Why a branch that no request uses has to end, as static text, or NULL. */
const char *branch_why_overdue(const branch *b);

/* To be called before each request. Returns why the branch can't go on, as static text, or NULL. */
const char *branch_wake(branch *b, const Rq__Request *query);

#endif
