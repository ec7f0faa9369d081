/* Executes the undos and branch applies that released versions have planned: undo_run.h those of 0.3, patch_run.h those
 * of 0.4 and 0.5. They come from old logs, or from members that are not upgraded yet. No outcome may ever change. */
#ifndef RQ_STORE_UNDO_RELEASED_H
#define RQ_STORE_UNDO_RELEASED_H

#include "undo/plan_run.h"

/* Whether a store at this feature level takes the file for such a plan. */
bool undo_released_is_for(const files_io *io, int fd, uint32_t level);
/* Refuses a plan that is older than the level. */
void undo_released_run(const plan_input *input, uint32_t level, undo_outcome *ret_outcome);

#endif
