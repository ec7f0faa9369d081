/* The transactions that are open at this node's store between two steps, so that a drop or a revocation can roll them
 * back (request/holding.h). For /db/tx nothing else in the gateway knows of them. */
#ifndef RQ_GATEWAY_IDLE_TRANSACTIONS_H
#define RQ_GATEWAY_IDLE_TRANSACTIONS_H

#include "request/exchange.h"

typedef struct idle_transactions idle_transactions;
typedef bool idle_transaction_end(gateway *gw, uint64_t database, const rq_uuid *id);

idle_transactions *idle_transactions_new(idle_transaction_end *roll_back); /* NULL: out of memory */
idle_transactions *idle_transactions_free(idle_transactions *all);         /* accepts NULL, returns it */

/* The step has left the transaction open. Without memory, only the store's timeouts end it. */
void idle_transactions_watch(const exchange *step, const rq_uuid *id);
/* Returns whether it was there. */
bool idle_transactions_unwatch(gateway *gw, uint64_t database, const rq_uuid *id);

/* Notes a transaction whose rollback may not have reached the store. */
void idle_transactions_owe(gateway *gw, uint64_t database, const rq_uuid *id);
/* Repeats those rollbacks, if the store takes messages again. True: that of this transaction is still owed, so none of
 * its steps may be sent. */
bool idle_transactions_is_owed(gateway *gw, const rq_uuid *id);

#endif
