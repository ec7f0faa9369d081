#include "membership/roster.h"

#include "base/clock.h"

struct roster {
        node_context *node;
        struct left_behind *left_behind;
        struct old_copies *old_copies;

        bool listens_in_doubt; /* to a node that a configuration has removed which is not known to be committed */
        bool role_in_doubt;    /* likewise, one has promoted this read replica */
        uint32_t logged_level; /* as infer_levels() last saw it */
};

/* A read replica never hears that another one was upgraded. One that wasn't still calls it. */
static bool is_unheard_replica(const node_context *node, const member *m) {
        return m->stays && node_is_replica(node) &&
               (node->peers == NULL || !peers_is_up(node->peers, membership_raft_id(&m->disk_uuid)));
}

uint32_t roster_lowest_level(const struct roster *r, const char **ret_oldest) {
        const membership *m = node_members(r->node);
        uint32_t level = peer_build_level();
        *ret_oldest = r->node->identity.node_id;
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const uint32_t said = old_copies_level_of(r->old_copies, &m->members[i].disk_uuid);
                if (said == 0 || said >= level || m->members[i].witness) /* it runs no SQL */
                        continue;
                if (is_unheard_replica(r->node, &m->members[i]))
                        continue;
                level = said;
                *ret_oldest = m->members[i].node_id;
        }
        return level;
}

const member *roster_lacks_witness(const struct roster *r, const membership *m) {
        for (uint32_t i = 0; i < m->count; i++)
                if (membership_raft_id(&m->members[i].disk_uuid) != r->node->raft_id && !m->members[i].witness &&
                    old_copies_level_of(r->old_copies, &m->members[i].disk_uuid) < WITNESS_LEVEL)
                        return &m->members[i];
        return NULL;
}

static bool has_witness_below(const struct roster *r, uint32_t level) {
        const membership *m = node_members(r->node);
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const uint32_t said = old_copies_level_of(r->old_copies, &m->members[i].disk_uuid);
                if (m->members[i].witness && said != 0 && said < level)
                        return true;
        }
        return false;
}

void roster_update_level(struct roster *r) {
        const char *oldest;
        const uint32_t level = roster_lowest_level(r, &oldest);
        r->node->state_dirty |= level != driver_feature_level(r->node->driver); /* the gateways are to know */
        driver_set_feature_level(r->node->driver, level);
        driver_forbid_jumps(r->node->driver, has_witness_below(r, INDEX_JUMP_LEVEL));
        if (r->node->peers != NULL) /* else the node is starting */
                peers_set_level(r->node->peers, level);
}

static bool is_configuration_committed(const node_context *node) {
        raft_index index = 0;
        (void) driver_membership(node->driver, &index);
        return raft_commit_is_known(node_raft(node)) && index <= raft_commit_of(node_raft(node));
}

/* Whether the latest configuration promotes this read replica, and no other: two that only dial would cross calls. */
static bool is_promoted_alone(const node_context *node) {
        raft_index index = 0;
        const membership *now = driver_membership(node->driver, &index);
        const membership *before = index > 0 ? driver_membership_at(node->driver, index - 1, &index) : NULL;
        bool is_promoted = false;
        for (uint32_t i = 0; before != NULL && i < now->count; i++) {
                const raft_id id = membership_raft_id(&now->members[i].disk_uuid);
                const member *was = membership_find(before, id);
                if (now->members[i].stays || was == NULL || !was->stays)
                        continue;
                if (id != node->raft_id)
                        return false;
                is_promoted = true;
        }
        return is_promoted;
}

/* A promotion may be overwritten. A replica behind NAT would never learn that if it waited for the voters' calls. */
static void update_role(struct roster *r) {
        const node_context *node = r->node;
        const member *self = node_find_member(node, node->raft_id);
        r->role_in_doubt = self != NULL && node->o.config.stays_learner && is_promoted_alone(node) &&
                           !is_configuration_committed(node);
        if (self != NULL)
                peers_set_role(node->peers, self->stays || r->role_in_doubt);
}

void roster_update(struct roster *r) {
        const membership *m = node_members(r->node);
        r->listens_in_doubt = false;
        roster_update_level(r); /* it decides whom to call */
        update_role(r);
        if (m != NULL && peers_set_members(r->node->peers, m) < 0)
                rq_log_error(RQ_ENOMEM, "Cannot connect to all members");
        old_copies_note_members(r->old_copies);
        roster_update_level(r);
        r->logged_level = 0; /* the next step looks at new members */
        left_behind_seek(r->left_behind);
}

/* --- nodes of this cluster that are not listed -------------------------------- */

raft_index roster_configuration_index(const node_context *node) {
        raft_index index = 0;
        (void) driver_membership(node->driver, &index);
        return index > driver_members_known(node->driver) ? index : driver_members_known(node->driver);
}

/* Whether this node has heard from a leader lately. It needs no other node then: what it doesn't
 * know of the members yet, its leader tells it. */
static bool has_a_leader(const node_context *node) {
        return raft_hears_leader(node_raft(node), rq_clock_mono_us());
}

/* A configuration that is not committed may be overwritten, and the node that it removes may be the next leader, or
 * the only one that can elect this node. So a node without a leader listens to that node, too. */
peers_stranger roster_judge_stranger(struct roster *r, const peer_hello *from) {
        const node_context *node = r->node;
        if (!node_is_member(node) || node_members(node) == NULL || from->configuration == UINT64_MAX /* no index */)
                return PEERS_STRANGER_REFUSE;
        const bool knows_more = from->configuration > roster_configuration_index(node);
        if (!knows_more && is_configuration_committed(node))
                return PEERS_STRANGER_REMOVED;
        if (has_a_leader(node))
                return PEERS_STRANGER_REFUSE; /* it asks again */
        r->listens_in_doubt |= !knows_more;
        return PEERS_STRANGER_ADMIT;
}

/* A read replica may be offline for months, so this node may have missed its upgrade, or never have met it. A leader's
 * writes show the level that all members had. A voter that has never met a replica is newer than that replica only if
 * it is still catching up; otherwise the replica has just joined, and is about to call. */
static void infer_levels(struct roster *r) {
        const membership *m = node_members(r->node);
        const bool is_new = node_lacks_vote(r->node, r->node->raft_id);
        const uint32_t level = r->logged_level < peer_build_level() ? r->logged_level : peer_build_level();
        bool has_changed = false;
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const member *one = &m->members[i];
                const raft_id id = membership_raft_id(&one->disk_uuid);
                const uint32_t said = old_copies_level_of(r->old_copies, &one->disk_uuid);
                if (!one->stays || id == r->node->raft_id || said >= level || (said == 0 && !is_new) ||
                    peers_is_up(r->node->peers, id))
                        continue;
                old_copies_assume_level(r->old_copies, &one->disk_uuid, level);
                has_changed = true;
        }
        if (has_changed) {
                old_copies_store(r->old_copies);
                roster_update_level(r);
        }
}

/* Once the doubt is gone, the removed node is disconnected. It learns of its removal when it connects again. */
static void step(void *arg) {
        struct roster *r = arg;
        if ((r->listens_in_doubt || r->role_in_doubt) && is_configuration_committed(r->node))
                roster_update(r);
        if (r->logged_level != driver_logged_level(r->node->driver) && node_is_member(r->node)) {
                r->logged_level = driver_logged_level(r->node->driver);
                infer_levels(r);
        }
}

rq_err roster_init(struct roster *r, node_context *node, struct left_behind *left_behind,
                   struct old_copies *old_copies) {
        r->node = node;
        r->left_behind = left_behind;
        r->old_copies = old_copies;
        return RQ_OK;
}

const part roster_part = { .size = sizeof(struct roster), .step = step };
