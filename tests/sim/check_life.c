/* What must hold while members come and go: who bootstraps, who is made a voter, whom a quorum may depend on, which
 * entries an older build may get, and who must not be listened to. */
#include "base/assert.h"
#include "world.h"

const sim_node *checks_holder(const world *w, raft_id id) {
        const sim_node *retired = (const sim_node *) (const void *) w->checks.retired.data;
        for (size_t i = 0; i < w->checks.retired.size / sizeof *retired; i++)
                if (retired[i].id == id)
                        return &retired[i];
        return world_node_of(w, id);
}

static bool is_voter(const raft_configuration *c, raft_id id) {
        for (uint32_t i = 0; i < c->count; i++)
                if (c->members[i].id == id)
                        return c->members[i].voter;
        return false;
}

/* A learner must have the log up to the entry that added it, and so know the cluster, before it votes. */
static void check_promotion(world *w, raft_id id) {
        const sim_node *n = checks_holder(w, id);
        if (n == NULL || n->durable < checks_listed_since(w, id))
                world_fail(w, "steering", "a learner becomes a voter before it has caught up");
}

static uint64_t is_present(void *arg, raft_id id) {
        const sim_node *absent = arg;
        return id != absent->id;
}

void check_new_configuration(world *w, raft_index index, const raft_configuration *c) {
        const raft_configuration *before = checks_configuration(w);
        if (w->o.mode != WORLD_LIFE || w->checks.is_recovering)
                return;
        if (index == 1 && c->count != w->founder_count)
                world_fail(w, "forming", "%u nodes bootstrap a cluster, and %u were expected", c->count,
                           w->founder_count);
        if (w->operator.absent != NULL && check_is_quorum(before, is_present, w->operator.absent) &&
            !check_is_quorum(c, is_present, w->operator.absent))
                world_fail(w, "steering", "a new configuration has no quorum without node %u, which is off",
                           w->operator.absent->number);
        for (uint32_t i = 0; before != NULL && index > w->checks.configuration_index && i < c->count; i++)
                if (c->members[i].voter && !is_voter(before, c->members[i].id))
                        check_promotion(w, c->members[i].id);
}

void check_feature_level(world *w, const sim_node *n, raft_index index) {
        const uint32_t level = node_shadow(n, index)->level;
        for (unsigned i = 0; i < w->node_count && level >= ID_FLOORS_LEVEL; i++)
                if (w->nodes[i]->level < level && !w->nodes[i]->witness)
                        world_fail(w, "upgrade", "node %u appends entry %lu of feature level %u, which node %u lacks",
                                   n->number, (unsigned long) index, level, i);
}

void check_received(world *w, const sim_node *n, const raft_message *m, rq_err result) {
        if (result == RQ_EPROTO || result == RQ_ECORRUPT)
                world_fail(w, "protocol", "node %u refuses a message of type %d: %s", n->number, m->type,
                           rq_err_text(result));
        for (unsigned i = 0; i < w->node_count; i++)
                if (w->nodes[i]->outside && w->nodes[i]->id == m->from)
                        world_fail(w, w->checks.is_recovering ? "recovery" : "copies",
                                   "node %u listens to node %u, which is an old copy or was left behind", n->number, i);
}

void check_told_old_copy(world *w, const sim_node *n, unsigned by) {
        if (!n->outside && !w->nodes[by]->outside)
                world_fail(w, "copies", "node %u tells node %u that it has an older copy of its directory", by,
                           n->number);
}

void checks_recover(world *w, const sim_node *survivor) {
        const raft_index kept = node_holds(w, survivor);
        for (raft_index i = kept + 1; i <= checks_commit(w); i++)
                w->checks.skipped -= checks_committed(w, i)->kind == SHADOW_FILLER;
        w->checks.committed.size = kept * sizeof(committed_entry);
        w->checks.is_recovering = true;
        w->checks.recovered_index = survivor->durable;
        clients_forget_after(w, kept);
}
