/* Above a database's size limit, a write that may add data is first tried on a view at this node's store, and is
 * proposed if the view hasn't grown (docs/decisions/0357). A database has one such write at a time, from its trial to
 * its result, unless it must wait for a transaction. So each trial sees the previous write, and a database occupies one
 * thread of the store. */
#ifndef RQ_GATEWAY_SIZE_TRIALS_H
#define RQ_GATEWAY_SIZE_TRIALS_H

#include "cluster/operation.h"

rq_err size_trials_init(gateway *gw);
void size_trials_done(gateway *gw);

/* Holds the write until its trial has ended, and then calls done. A trial that fails, or ends after the write's
 * deadline, has not passed. False: out of memory. */
bool size_trials_enter(exchange *ex, void (*done)(exchange *ex, bool has_passed));

void size_trials_remove(exchange *ex);

/* The write has an outcome, waits for a transaction, or ends. A trial that still runs is cancelled. */
static inline void size_trials_leave(exchange *ex) {
        if (ex->op->trial != NULL)
                size_trials_remove(ex);
}

#endif
