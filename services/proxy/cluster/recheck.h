/* Asks a node about each credential of core/holdings.h when a probe reports a change of the users or a dropped
 * database, and when the credential expires. Loop thread only. */
#ifndef RQ_PROXY_RECHECK_H
#define RQ_PROXY_RECHECK_H

#include "cluster/call.h"

typedef struct recheck recheck;

rq_err recheck_new(proxy *p, recheck **ret_recheck);
/* Cancels the checks in progress. Accepts NULL, returns NULL. */
recheck *recheck_free(recheck *r);

/* response: a node's, to a pipeline without requests that it has accepted. Returns whether the user is one of the
 * access catalog. */
bool recheck_note_expiry(credential *c, const call_response *response);

/* refusal: has status 401, 403 or 404. */
holding_loss recheck_loss_of(const call_response *refusal);

#endif
