#include "storage/plan_writes.h"

bool plan_next_write(const driver *d, const driver_plan *plan, const log_write *hard, log_write *write) {
        const bool is_first = write->first_index == 0;
        const raft_index first = is_first ? plan->first : write->last_index + 1;
        if (plan->first == 0 || first > plan->last)
                return false;
        *write = is_first ? *hard : (log_write) {0};
        write->first_index = first;
        write->previous_term = is_first ? plan->previous_term
                                        : raft_trail_term_at(raft_trail_of(driver_raft(d)), first - 1);
        write->records = driver_entry_piece(d, first, plan->last, SIZE_MAX, &write->last_index);
        return true;
}
