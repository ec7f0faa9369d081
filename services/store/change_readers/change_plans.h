/* The plans (undo/planner.h) that gateways are fetching. A plan takes several asks (changes/change_asks.h), one at a
 * time, and does its work on their thread. All calls are the loop's. */
#ifndef RQ_STORE_CHANGE_PLANS_H
#define RQ_STORE_CHANGE_PLANS_H

#include "changes.pb-c.h"
#include "changes/change_asks.h"
#include "state/store.h"

typedef struct change_plans {
        rq_list all;
} change_plans;

void change_plans_init(change_plans *plans);

/* Makes the ask one for the plan that the message begins or continues. A failure becomes its answer. */
void change_plans_ask(change_plans *plans, database *d, const ipc_link *link, uint64_t request_id,
                      const Rq__ChangesRead *message, uint64_t branch_base, change_ask *ask);
/* For such an ask, once it is answered: completes the response; then ends the ask's use of the plan. */
void change_plans_answer(const change_ask *ask, Rq__Changes *response);
void change_plans_release(change_ask *ask);

/* A plan that an ask uses ends with that ask. */
void change_plans_cancel(change_plans *plans, const ipc_link *link, uint64_t request_id);
void change_plans_link_down(change_plans *plans, const ipc_link *link);
void change_plans_cancel_all(change_plans *plans, const database *d);
bool change_plans_exist(const change_plans *plans, const database *d);

#endif
