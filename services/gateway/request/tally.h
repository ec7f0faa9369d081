/* Counts a request for its endpoint, its database and its user (core/usage.h). An exchange collects its counts in
 * ex->tally, and passes them on when it ends: only then is its database certain. */
#ifndef RQ_GATEWAY_TALLY_H
#define RQ_GATEWAY_TALLY_H

#include "request/exchange.h"

/* The client has sent these statements. */
void tally_statements(exchange *ex, uint32_t count);

static inline void tally_write(exchange *ex) { ex->tally.writes = 1; }

/* It is also a refusal if the cause is a limit, a missing privilege or a read-only database. */
void tally_failure(exchange *ex, error_code error);

/* Passes the counts on, and clears them. Statements and errors count only along with a request. */
void tally_settle(exchange *ex);

#endif
