#include "undo_released/released.h"

#include "feature_levels.h"
#include "undo_released/patch_run.h"
#include "undo_released/plan_file.h"
#include "undo_released/undo_run.h"

bool undo_released_is_for(const files_io *io, int fd, uint32_t level) {
        return (level >= SQL_RULES_0_3 && undo_is_for(io, fd)) || (level >= SQL_RULES_0_4 && plan_file_is_plan(io, fd));
}

void undo_released_run(const plan_input *in, uint32_t level, undo_outcome *ret_outcome) {
        if (level < SQL_RULES_0_4)
                undo_run(in->functions->db, in->functions, in->io, in->fd, in->foreign_keys, ret_outcome);
        else if (level < SQL_RULES_0_6 && plan_file_is_plan(in->io, in->fd))
                patch_run(in, level >= SQL_RULES_0_5, ret_outcome);
        else
                *ret_outcome = (undo_outcome) { .problem = "the cluster was upgraded meanwhile, try again",
                                                .is_transient = true };
}
