#include "storage/plan_writes.h"

#include "record.h"

bool plan_next_write(const driver *d, const driver_plan *plan, const log_write *hard, log_write *write) {
        const bool is_first = write->first_index == 0;
        const raft_index first = is_first ? plan->first : write->last_index + 1;
        const raft_term previous_term = is_first ? plan->previous_term : write->last_term;
        raft_index last;
        if (plan->first == 0 || first > plan->last)
                return false;
        *write = is_first ? *hard : (log_write) {0};
        write->first_index = first;
        write->previous_term = previous_term;
        write->records = driver_entry_piece(d, first, plan->last, SIZE_MAX, &write->last_index);
        /* Term and clock are those of the last entry itself. They become the base of a segment, and
         * may be a leader's of long ago, if the entries came from one. */
        const rq_bytes last_record = driver_entry_piece(d, write->last_index, write->last_index, SIZE_MAX, &last);
        write->last_term = raft_trail_term_at(raft_trail_of(driver_raft(d)), write->last_index);
        write->last_clock_us = record_peek_clock_us(last_record.data);
        return true;
}
