/* A request on its way to consensus or the store, and its answer on the way back. A read may be
 * sent again as long as nothing of its answer was passed on. A write is never sent again. */
#ifndef RQ_GATEWAY_BACKEND_H
#define RQ_GATEWAY_BACKEND_H

#include <jansson.h>

#include "cluster/operation.h"

extern const exchange_hooks backend_exchange_hooks;

/* A request times out at ex->deadline_us. `done` is called once; it frees the exchange, or sends it again. */

/* Sends ex->op->statements the way that ex->op->way says, now or when the link is up. The client gets the
 * answer, whatever it is. */
void backend_start(exchange *ex);

/* A read of the gateway's own. done is called once, with the whole (small) result. */
void backend_start_internal(exchange *ex, operation_way way, read_level level, const char *sql, operation_done *done);
/* The array "results" of a collected result that is not pretty. The caller owns it. NULL: malformed, or no memory. */
json_t *backend_parse_results(rq_bytes result);

/* A write: ex->op->statements, or what ex->op->send sends. ex->op->kind says for whom, and done is told what came of it
 * (failed_how, failed_for). */
void backend_start_write(exchange *ex, operation_done *done);
/* The same, but only if ex->op->statements pass a trial first (size_trials.h). */
void backend_start_tried(exchange *ex, operation_done *done);

/* As backend_start() for a client's request, but done gets the answer. */
void backend_start_call(exchange *ex, operation_done *done);

/* A hint must not make a request wait for a transaction of a database that was dropped. True: its name is being
 * confirmed, and then it starts again (operation.restart). */
bool backend_confirms_name(exchange *ex);

/* What the links bring. */
void backend_on_result(exchange *ex, const result_header *result, rq_bytes piece);
void backend_on_failed(exchange *ex, const failure *f);
void backend_consensus_ready(gateway *gw);   /* it has said what its node is, which may be as before */
void backend_consensus_down(gateway *gw);
/* Consensus stops, and has taken so many frames. Frames that were sent behind them never came. */
void backend_consensus_stops(gateway *gw, uint64_t taken);
void backend_store_up(gateway *gw);
void backend_restored(gateway *gw);          /* restore_wait.h: those that wait may go on */
void backend_store_down(gateway *gw);

/* The client's connection has ended. */
void backend_on_gone(exchange *ex);

/* Fails the request with this response, or cuts the one that has begun. false: it goes on, since it may be in the log
 * already, or isn't here. */
bool backend_end(exchange *ex, const failure_answer *why);

/* The database of its hint was dropped. A read that was sent is cancelled, and its name is confirmed. */
void backend_doubt_database(exchange *ex);

/* After permit_check() has passed: cuts a read's response if its user has lost a privilege in the database. */
void backend_recheck(exchange *ex);

/* For a request that waits for a change (operation.waits_for_news) at a node without a leader. */
extern const failure_answer backend_wait_has_no_leader;

#endif
