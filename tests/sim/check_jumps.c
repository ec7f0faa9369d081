/* No index that a node acts on is one that a jump has skipped, and a recovered cluster begins with a jump. */
#include "index_jump.h"
#include "world.h"

void check_not_skipped(world *w, const sim_node *n, const char *what, raft_index index) {
        const shadow_entry *own = node_shadow(n, index);
        const committed_entry *committed = checks_committed(w, index);
        if (own != NULL ? own->kind == SHADOW_FILLER : committed != NULL && committed->kind == SHADOW_FILLER)
                world_fail(w, "jumps", "node %u: %s %lu is inside a gap", n->number, what, (unsigned long) index);
}

void check_positions(world *w, const sim_node *n) {
        const raft *r = driver_raft(n->driver);
        check_not_skipped(w, n, "the commit index", raft_commit_of(r));
        check_not_skipped(w, n, "the appliable index", raft_appliable_of(r));
        check_not_skipped(w, n, "the durable index", n->durable);
        check_not_skipped(w, n, "the base index", raft_trail_of(r)->base_index);
        for (unsigned i = 0; i < w->node_count; i++) {
                raft_progress_view view;
                if (raft_progress_of(r, w->nodes[i]->id, &view))
                        check_not_skipped(w, n, "a member's match index", view.match);
        }
}

/* Every recovery here follows the upgrade to the latest feature level. */
void check_jump_appended(world *w, const sim_node *n, raft_index index) {
        const shadow_entry *entry = node_shadow(n, index), *before = node_shadow(n, index - 1);
        const committed_entry *base = checks_committed(w, index - 1);
        const raft_term term_before = before != NULL ? before->term : base != NULL ? base->term : entry->term;
        const bool is_skipped = entry->kind == SHADOW_FILLER;
        if (!is_skipped && recovery_term(term_before) != recovery_term(entry->term))
                world_fail(w, "jumps", "node %u: the recovered cluster reuses index %lu", n->number,
                           (unsigned long) index);
        for (unsigned i = 0; i < w->node_count && is_skipped; i++)
                if (w->nodes[i]->level < INDEX_JUMP_LEVEL)
                        world_fail(w, "upgrade", "node %u appends a jump, which node %u cannot read", n->number, i);
}
