/* An entry without statements that changes a setting on all nodes: changes of rows, the history, foreign keys. */
#ifndef RQ_GATEWAY_CLUSTER_SWITCH_H
#define RQ_GATEWAY_CLUSTER_SWITCH_H

#include "request/exchange.h"

/* Proposes it, and answers with its index. field: of the SqlEntry, encoded. version: the first one that knows it, as
 * static text. Uses the exchange's own memory. */
void cluster_switch(exchange *ex, rq_bytes field, const char *version);

#endif
