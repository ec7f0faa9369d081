/* Where texts and lists of statements begin and end transactions, as their first words say. A savepoint outside of a
 * transaction begins one, and its release ends it. */
#ifndef RQ_GATEWAY_SESSION_CUT_H
#define RQ_GATEWAY_SESSION_CUT_H

#include <stdbool.h>

#include "base/bytes.h"

/* The offset of the statement in a run (messages/statement.h) that begins a transaction which the rest of the run does
 * not end; else run.size. No transaction is open at the offset `at`. */
size_t cut_run(rq_bytes run, size_t at);

/* Cuts a text of several statements where it ends the transaction that is open before it; or, without such a one, where
 * it begins one that it leaves open. That statement comes alone. false: it can be run as it is. */
bool cut_text(rq_bytes text, bool open, rq_bytes savepoints, rq_bytes *ret_first, rq_bytes *ret_later);

/* Whether the text ends the open transaction by releasing the savepoint that began it. */
bool cut_is_at_release(rq_bytes text, rq_bytes savepoints);

#endif
