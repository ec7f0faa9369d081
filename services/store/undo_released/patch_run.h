/* Executes a plan (plan_format.h) in the current transaction: an undo, or the changes of a branch.
 *
 * An undo takes the inverse of each change, from the last to the first. Every step thus leads to a state that existed
 * before, and unique values never collide. It reports what it leaves out. A branch is applied in order, and refused if
 * anything would be left out. Triggers and foreign key actions don't run, since their effects were recorded.
 *
 * The outcome depends only on the plan, the database and last_write. */
#ifndef RQ_STORE_PATCH_RUN_H
#define RQ_STORE_PATCH_RUN_H

#include "undo/plan_run.h"

/* knows_rules: the entry runs at SQL_RULES_0_5. */
void patch_run(const plan_input *input, bool knows_rules, undo_outcome *ret_outcome);

#endif
