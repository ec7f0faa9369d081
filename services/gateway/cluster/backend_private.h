/* What the backend's files (backend.h) need of each other. */
#ifndef RQ_GATEWAY_BACKEND_PRIVATE_H
#define RQ_GATEWAY_BACKEND_PRIVATE_H

#include "cluster/backend.h"
#include "cluster/progress.h"

/* --- backend.c: each of these continues a pending operation ------------------------------------------------------ */

/* Sends it, makes it wait, or fails it. */
void backend_try_send(exchange *ex);
void backend_wait_for_link(exchange *ex);
void backend_refresh_rights(exchange *ex);
void backend_confirm_name(exchange *ex);
void backend_enter_trial(exchange *ex);

bool backend_waits_for_link(const exchange *ex);

/* --- backend_links.c --------------------------------------------------------------------------------------------- */

/* A write has had no result since the store's link broke. The store may have applied it, told consensus, and ended
 * before the result left. The write ends once a barrier shows that the store has caught up. */
void backend_seek_result(exchange *ex);

/* --- backend_replies.c ------------------------------------------------------------------------------------------- */

/* Its database doesn't exist, and nothing was done. If the number was only a hint, the name is confirmed. */
void backend_on_no_database(exchange *ex, retry_cause cause);

/* --- backend_failures.c: each of these ends the operation -------------------------------------------------------- */

/* A failure that the gateway has found itself. */
void backend_fail_with(exchange *ex, failure_outcome effect, failure_reason reason, const char *text);
/* Nothing was done, and this is the response. */
void backend_refuse(exchange *ex, failure_reason reason, const failure_answer *answer);

/* --- what a read may change outside the log ---------------------------------------------------------------------- */

static inline bool backend_changes_branch(const exchange *ex) {
        return ex->params.has_branch && ex->params.branch_step != BRANCH_READ && ex->params.branch_step != BRANCH_MAKE;
}

static inline bool backend_step_is_repeatable(const exchange *ex) {
        const message_step step = ex->op->request.interactive.step;
        return step == STEP_NONE || step == STEP_BEGIN || step == STEP_TRIAL;
}

/* A new transaction or branch whose name the client never learns does not count. */
static inline bool backend_is_private_write(const exchange *ex) {
        return backend_changes_branch(ex) ||
               (ex->op->request.interactive.step == STEP_ONCE ? ex->may_write : !backend_step_is_repeatable(ex));
}

#endif
