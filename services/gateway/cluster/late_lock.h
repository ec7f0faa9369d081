/* Takes the write lock in the middle of a deferred transaction, when the store expects that a step would conflict over
 * a new rowid (docs/decisions/0180). The step has not run then. It is sent again under the lock, once the store has
 * applied all earlier writes. If the lock or those writes can't be had, the step is sent all the same. */
#ifndef RQ_GATEWAY_LATE_LOCK_H
#define RQ_GATEWAY_LATE_LOCK_H

#include "cluster/operation.h"

/* Lets the store ask for the lock instead of running this RUN step, unless the transaction has the lock already. */
void late_lock_offer(exchange *ex);

/* The store has asked. */
void late_lock_take(exchange *ex);

#endif
