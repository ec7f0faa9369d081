/* Above a database's size limit, a write that may add data is first tried on a view at this node's store, and is
 * proposed if the view hasn't grown (docs/internals/databases.md#size-limits). A database has one such write at a time,
 * from its trial to its result, unless it must wait for a transaction. So each trial sees the previous write, and a
 * database occupies one thread of the store. */
#ifndef RQ_GATEWAY_SIZE_TRIALS_H
#define RQ_GATEWAY_SIZE_TRIALS_H

#include "cluster/operation.h"

rq_err size_trials_init(gateway *gw);
void size_trials_done(gateway *gw);

#define TRIAL_UNFINISHED_TEXT                                                                                          \
        "the database is above its size limit, and the check whether this write fits did not finish"

/* refusal: NULL if the write has passed, which also sets op->passed_trial. */
typedef void trial_done(exchange *ex, const failure *refusal);

/* Holds the write until the trial of its statements has ended, and then calls done. Without memory, that is at once. */
void size_trials_enter(exchange *ex, trial_done *done);

void size_trials_remove(exchange *ex);

/* The write has an outcome, waits for a transaction, or ends. A trial that still runs is cancelled. */
static inline void size_trials_leave(exchange *ex) {
        if (ex->op->trial != NULL)
                size_trials_remove(ex);
}

#endif
