/* Admits the requests that end what a database holds, although it has used up its requests or connections. Those may
 * all be waiting for the write lock, which only a commit or a rollback releases.
 *
 * Such a request takes one of RESOURCE_ENDING_REQUESTS. Its head may not show whether it ends anything, so its endpoint
 * confirms that when it has read the body. */
#ifndef RQ_GATEWAY_ENDING_H
#define RQ_GATEWAY_ENDING_H

#include "request/exchange.h"

/* For a request whose database has no share left of `exceeded`. False: it was refused. */
bool ending_admit(exchange *ex, resource_id exceeded);

static inline bool ending_is_unconfirmed(const exchange *ex) { return ex->exceeded != NULL; }

/* For an unconfirmed request. Statements of the transaction with the write lock are admitted too, since it could not
 * reach its commit otherwise. transaction: the request's; NULL: none. False: the request was refused. */
bool ending_confirm(exchange *ex, bool only_ends, const rq_uuid *transaction);

/* Refuses a request for lack of this resource. closes: the rest of its body is not waited for. */
void ending_refuse(exchange *ex, resource_id id, bool closes);

#endif
