/* Takes an operation (operation.h) to consensus or the store, and its result back. A read may be sent again until a
 * part of its result is passed on. A write is sent again only after a service has refused it.
 *
 *   progress.c          the phase, and all else that changes on the way
 *   backend.c           starts an operation, and sends it when it may
 *   backend_messages.c  its link and its message
 *   backend_replies.c   what a service's reply leads to: a result, another attempt, or a failure
 *   backend_results.c   passes a result on, with flow control
 *   backend_failures.c  ends an operation without a result
 *   backend_links.c     what a broken or restored link means for the operations in progress
 *   backend_cancel.c    deadlines, and operations that nobody waits for any longer */
#ifndef RQ_GATEWAY_BACKEND_H
#define RQ_GATEWAY_BACKEND_H

#include <jansson.h>

#include "cluster/operation.h"
#include "ipc/ipc_window.h"

/* --- starting (backend.c) ---------------------------------------------------------------------------------------- */

/* An operation times out at ex->deadline_us. `done` is called once, possibly before these functions return. */

/* Sends the request, now or when it may. The exchange's client gets the response, whatever it is. */
void backend_start(exchange *ex);
/* The same, but `done` gets the outcome. */
void backend_start_call(exchange *ex, operation_done *done);
/* The same for a write. */
void backend_start_write(exchange *ex, operation_done *done);
/* The same, but only if its statements pass a trial first (size_trials.h). */
void backend_start_tried(exchange *ex, operation_done *done);

/* A read of the gateway's own, with a small result. */
void backend_start_internal(exchange *ex, operation_way way, read_level level, const char *sql, operation_done *done);
/* The array "results" of a collected result that is not pretty. The caller owns it. NULL: malformed, or no memory. */
json_t *backend_parse_results(rq_bytes result);

/* A hint must not make a request wait for a transaction of a database that was dropped. True: its name is being
 * confirmed, and then it starts again (operation_request.restart). */
bool backend_confirms_name(exchange *ex);

/* --- replies (backend_replies.c), for an exchange in EX_SENT ----------------------------------------------------- */

/* window: taken if the result opens one. Errors: RQ_EPROTO. */
rq_err backend_on_result(exchange *ex, const result_header *result, rq_bytes payload, ipc_window *window);
void backend_on_failed(exchange *ex, const failure *f);

/* --- failures (backend_failures.c) ------------------------------------------------------------------------------- */

/* Ends the operation as if a service had reported this. It need not have been started. */
void backend_fail(exchange *ex, const failure *f);

/* For a request that waits for a change (operation_request.waits_for_news) at a node without a leader. */
extern const failure_answer backend_wait_has_no_leader;

/* --- links (backend_links.c) ------------------------------------------------------------------------------------- */

void backend_consensus_ready(gateway *gw);   /* it has reported the node's state, which may be unchanged */
void backend_consensus_down(gateway *gw);
/* Consensus stops, and has taken so many frames. Later ones never arrived. */
void backend_consensus_stops(gateway *gw, uint64_t taken);
void backend_store_down(gateway *gw);
/* The store's link is up, or an automatic restore has ended (restore_wait.h). */
void backend_send_waiting(gateway *gw);

/* --- early ends (backend_cancel.c) ------------------------------------------------------------------------------- */

extern const exchange_hooks backend_exchange_hooks;

/* Nobody waits for the exchange any longer. Frees it. */
void backend_on_gone(exchange *ex);

/* Fails the request with this response, or cuts the one that has begun. False: it continues, since it may be in the log
 * already, or the backend doesn't have it. */
bool backend_end(exchange *ex, const failure_answer *why);

/* The database of its hint was dropped. A read that was sent is canceled, and its name is confirmed. */
void backend_doubt_database(exchange *ex);

/* After permit_check() has passed: cuts a read's response if its user has lost a privilege in the database. */
void backend_recheck(exchange *ex);

#endif
