/* Entries that nobody can apply (docs/internals/repair.md#poison-entries). A record behind such an entry says so, and
 * no store may get the entry before its node knows the record. */
#include "base/assert.h"
#include "core/driver_state.h"

rq_err driver_restore_left_out(driver *d, const left_outs *list) {
        rq_err r = left_outs_reserve(&d->left_out, list->count);
        for (size_t i = 0; r >= 0 && i < list->count; i++)
                d->left_out.v[d->left_out.count++] = list->v[i];
        return r;
}

const left_outs *driver_left_out(const driver *d) { return &d->left_out; }

void driver_note_control(driver *d, raft_index index) {
        raft_index last;
        left_outs_add_record(&d->left_out, entries_piece(d->entries, index, index, SIZE_MAX, &last).data);
}

rq_err driver_leave_out(driver *d, raft_index index, bool for_room) {
        uint8_t body[LEFT_OUT_BYTES];
        for (size_t i = 0; i < d->left_out.count; i++)
                if (d->left_out.v[i].index == index)
                        return RQ_EEXIST;
        if (!driver_can_append(d) || !raft_commit_is_current(d->raft))
                return RQ_ENOTLEADER;
        if (index == 0 || index > raft_commit_of(d->raft)) /* another node may have named any index */
                return RQ_EINVAL;
        rq_err r = left_outs_reserve(&d->left_out, 1);
        if (r < 0)
                return r;
        left_out_encode(body, index, for_room);
        const staged s = { .from = d->id, .seed = driver_new_seed(d), .kind = RECORD_CONTROL };
        r = driver_stage(d, &s, rq_bytes_of(body, sizeof body));
        if (r >= 0)
                driver_append_staged(d);
        return r;
}

/* --- who may know that it is committed -------------------------------------------- */

/* Returns the commit index that a member may be told. A member takes no more of a commit index than
 * it has of the log. So the index stays below an entry that is left out, until the member has the
 * record and the record is committed. This node has forgotten the records before its log's base, so a
 * member that lacks some of that part is told nothing: it gets a snapshot.
 *
 * A leader whose own store is stuck, or hasn't come yet to say so, may follow a leader that has
 * proposed the record, without having the record itself. Before an entry of its own term is
 * committed, that record may still win (thesis, figure 3.7). Until then nobody is led to apply what
 * this leader's store hasn't.
 *
 * The same holds while a configuration isn't committed. It may be replaced, and no later leader would
 * know to ask the nodes that it added what they have applied (docs/internals/reads.md#horizon). */
raft_index driver_commit_for(const driver *d, raft_index commit, raft_index known) {
        if (known < raft_trail_of(d->raft)->base_index)
                return 0;
        for (size_t i = 0; i < d->left_out.count; i++) {
                const left_out *one = &d->left_out.v[i];
                if (commit >= one->index && (commit < one->by_index || known < one->by_index))
                        commit = one->index - 1;
        }
        if (commit <= d->stream.applied)
                return commit;
        raft_index configuration_index = 0;
        (void) raft_configuration_of(d->raft, &configuration_index);
        const bool settled = raft_commit_is_current(d->raft) && configuration_index <= raft_commit_of(d->raft);
        return settled ? commit : d->stream.applied;
}

raft_index driver_feed_limit(const driver *d, raft_index last) {
        const raft_index appliable = raft_appliable_of(d->raft);
        for (size_t i = 0; i < d->left_out.count; i++)
                if (d->left_out.v[i].by_index > appliable && d->left_out.v[i].index <= last)
                        last = d->left_out.v[i].index - 1;
        return last;
}

/* --- who has it --------------------------------------------------------------------- */

void driver_note_sent(driver *d, raft_id to, uint64_t count) {
        raft_progress_view progress;
        size_t place = 0;
        if (!raft_progress_of(d->raft, to, &progress))
                return;
        if (d->sent_term != raft_term_of(d->raft))
                for (size_t i = 0; i < RAFT_MEMBERS_MAX; i++)
                        d->sent[i].id = d->sent[i].last = 0;
        d->sent_term = raft_term_of(d->raft);
        while (place < RAFT_MEMBERS_MAX && d->sent[place].id != 0 && d->sent[place].id != to)
                place++;
        if (place == RAFT_MEMBERS_MAX) { /* members have come and gone: nothing is certain any more in this term */
                for (size_t i = 0; i < RAFT_MEMBERS_MAX; i++)
                        d->sent[i].last = UINT64_MAX;
                return;
        }
        const raft_index last = progress.next - 1 + count;
        if (d->sent[place].id != to || d->sent[place].last < last)
                d->sent[place].last = last;
        d->sent[place].id = to;
}

raft_index driver_before_term(const driver *d) {
        const raft_trail *trail = raft_trail_of(d->raft);
        if (trail->run_count == 0 || trail->runs[trail->run_count - 1].first <= trail->base_index)
                return trail->base_index; /* the term may have begun earlier */
        return trail->runs[trail->run_count - 1].first - 1;
}

raft_index driver_sent_until(const driver *d, raft_id to) {
        const raft_index before = driver_before_term(d);
        for (size_t i = 0; i < RAFT_MEMBERS_MAX && d->sent_term == raft_term_of(d->raft); i++)
                if (d->sent[i].id == to || d->sent[i].last == UINT64_MAX)
                        return d->sent[i].last > before ? d->sent[i].last : before;
        return before;
}

bool driver_never_sent(const driver *d, raft_id to, raft_index index) {
        const raft *r = d->raft;
        if (raft_role_of(r) != RAFT_LEADER || index > raft_trail_of(r)->last || index <= raft_trail_of(r)->base_index ||
            raft_trail_term_at(raft_trail_of(r), index) != raft_term_of(r))
                return false;
        return driver_sent_until(d, to) < index;
}
