/* What rqd recover tells the operator, on standard output. */
#ifndef RQ_CONSENSUS_RECOVERY_PLAN_H
#define RQ_CONSENSUS_RECOVERY_PLAN_H

#include "commands/roll_call.h"
#include "commands/survivor.h"

/* Whether the witness has entries that this node lacks, and can't give them: its log no longer begins before them. */
static inline bool witness_is_beyond_reach(const survivor *s, const roll_witness *witness) {
        return witness->log_base > s->own.index;
}

/* What is kept and lost, and who the members are. changes: a recovery would follow. */
void recovery_plan_print(const survivor *s, const roll_answer *roll, const roll_witness *witness, bool changes);

void recovery_result_print(const survivor *s, const rq_uuid *cluster_id);

#endif
