/* The conflict rules, for undo and branch apply alike. A step takes one row from one version to another: the inverse of
 * a recorded change for an undo, the change itself for a branch. A step, or a value of it, is left out and reported
 * unless the same row is still there with the values that the step starts from.
 *
 * One rule differs. If a value already is as the step would leave it, or a row to delete is gone, an undo is satisfied.
 * For a branch, both sides have made that change, which is a conflict. */
#ifndef RQ_STORE_PATCH_STEP_H
#define RQ_STORE_PATCH_STEP_H

#include "undo_released/patch.h"

void patch_step_take(patch *p, patch_table *table, const row_change *change);

#endif
