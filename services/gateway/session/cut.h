/* Where texts and lists of statements begin and end transactions, as their first words say. A savepoint outside of a
 * transaction begins one, and its release ends it. */
#ifndef RQ_GATEWAY_SESSION_CUT_H
#define RQ_GATEWAY_SESSION_CUT_H

#include <stdbool.h>

#include "base/bytes.h"

typedef struct cut_state {
        bool open;
        rq_buf savepoints;       /* as session.savepoints */
        size_t missed_bytes; /* of savepoints that were searched in vain */
} cut_state;

void cut_state_done(cut_state *state);

/* Goes over a text of any number of statements. */
void cut_pass(cut_state *state, rq_bytes text);

/* Cuts a text of several statements where it ends the transaction that is open before it; or, without such a one, where
 * it begins one that it leaves open. That statement comes alone. false: it can be run as it is. */
bool cut_text(rq_bytes text, bool open, const rq_buf *savepoints, rq_bytes *ret_first, rq_bytes *ret_later);

#endif
