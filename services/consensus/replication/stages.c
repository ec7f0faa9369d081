#include "replication/stages.h"

#include "base/clock.h"

void stages_asked(struct stages *s) {
        if (s->asked_ns == 0)
                s->asked_ns = rq_clock_mono_ns();
}

void stages_advance(struct stages *s) {
        const raft *r = node_raft(s->node);
        const raft_index last = raft_role_of(r) == RAFT_LEADER ? raft_trail_of(r)->last : 0, commit = raft_commit_of(r);
        const bool committed = s->watched != 0 && commit >= s->watched;
        if (last == 0)
                s->watched = 0;
        if (s->asked_ns == 0 && !committed)
                return;
        const uint64_t now_ns = rq_clock_mono_ns();
        if (committed && last != 0)
                rq_histogram_add(&s->replicate, now_ns - s->watched_ns);
        if (committed)
                s->watched = 0;
        if (s->asked_ns == 0)
                return;
        rq_histogram_add(&s->propose, now_ns - s->asked_ns);
        s->asked_ns = 0;
        if (s->watched == 0 && last > commit) {
                s->watched = last;
                s->watched_ns = now_ns;
        }
}

rq_err stages_init(struct stages *s, node_context *node) {
        s->node = node;
        return RQ_OK;
}

const part stages_part = { .size = sizeof(struct stages) };
