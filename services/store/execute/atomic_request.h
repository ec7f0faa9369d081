/* Makes a request atomic that has not asked for a transaction (docs/internals/sessions.md#atomic-requests).
 *
 * Its first write or BEGIN opens the *enclosure*, a unit around all that follows. The statements outside of its own
 * BEGIN and COMMIT are an *implicit* transaction, with r->transaction set, and its own transactions are savepoints. A
 * request whose only write is its last statement needs no enclosure.
 *
 * A step of an open transaction sets a savepoint at its first write instead, and an error leaves the transaction open.
 * A savepoint statement of the client ends that savepoint, and the next write sets a new one.
 *
 * Call on the thread that runs the request. */
#ifndef RQ_STORE_ATOMIC_REQUEST_H
#define RQ_STORE_ATOMIC_REQUEST_H

#include "execute/request_run.h"

/* Before a statement that writes. last: it ends its text. False: see run_next_of(). */
bool atomic_request_before_write(request_run *r, bool last);
/* Before BEGIN and the like. Returns the problem that fails this statement, or NULL. Sets *ret_code with a problem. */
const char *atomic_request_before_control(request_run *r, int *ret_code);
/* Before VACUUM, which cannot run in a transaction. It commits what came before, and later statements are no longer
 * undone together. Returns as above. */
const char *atomic_request_before_vacuum(request_run *r, int *ret_code);
/* After the last statement. Returns a problem of the request as a whole, or NULL. */
const char *atomic_request_end(request_run *r);

/* After the last statement of a step. Undoes it if it has failed, and writes its errors as the next function does.
 * The step's results must not be flushed while r->undo.is_set. */
void atomic_request_end_step(request_run *r);

/* After a failure. Clients check each result by itself, so every statement that was undone or not run gets an error.
 * problem: of the request as a whole, or NULL. */
void atomic_request_answer_failure(request_run *r, const char *problem);
/* Writes one result that stands for all those of a request that was rolled back. */
void atomic_request_answer_briefly(const request_run *r, const char *problem, json_writer *json);

#endif
