/* The gateway's limited resources, which databases share (common/share/quota.h). The owner is the number of the
 * request's database. */
#ifndef RQ_GATEWAY_SHARES_H
#define RQ_GATEWAY_SHARES_H

#include "request/exchange.h"

void shares_init(gateway *gw);
void shares_done(gateway *gw); /* after all holders */

/* As quota_take(). */
static inline bool share_take(const exchange *ex, resource_id id, quota_hold *hold, uint64_t amount) {
        return quota_take(&ex->gw->quotas[id], hold, ex->params.database, amount);
}

/* Sets how much memory the request's input takes now. False: its database has used up RESOURCE_BODY_BYTES. */
bool share_take_body(exchange *ex, uint64_t bytes);

/* As quota_refusal(). */
const char *share_refusal(const exchange *ex, resource_id id, char text[static QUOTA_REFUSAL_BYTES]);
/* Ends the request with that text, as api_refuse_for_now() does. */
void share_refuse(exchange *ex, resource_id id);

/* Why a request that the store has not answered is late: it may be waiting behind its database's other reads. */
const char *share_timeout(const exchange *ex, char text[static QUOTA_REFUSAL_BYTES]);

#endif
