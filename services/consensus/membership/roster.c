#include "membership/roster.h"

struct roster {
        node_context *node;
        struct left_behind *left_behind;
        struct old_copies *old_copies;
};

uint32_t roster_lowest_level(const struct roster *r, const char **ret_oldest) {
        const membership *m = node_members(r->node);
        uint32_t level = PEER_FEATURE_LEVEL;
        *ret_oldest = r->node->identity.node_id;
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const uint32_t said = old_copies_level_of(r->old_copies, &m->members[i].disk_uuid);
                if (said == 0 || said >= level || m->members[i].witness) /* it runs no SQL */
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

void roster_update_level(struct roster *r) {
        const char *oldest;
        const uint32_t level = roster_lowest_level(r, &oldest);
        r->node->state_dirty |= level != driver_feature_level(r->node->driver); /* the gateways are to know */
        driver_set_feature_level(r->node->driver, level);
}

void roster_update(struct roster *r) {
        const membership *m = node_members(r->node);
        if (m != NULL && peers_set_members(r->node->peers, m) < 0)
                rq_log_error(RQ_ENOMEM, "Cannot connect to all members");
        old_copies_note_members(r->old_copies);
        roster_update_level(r);
        left_behind_seek(r->left_behind);
}

rq_err roster_init(struct roster *r, node_context *node, struct left_behind *left_behind,
                   struct old_copies *old_copies) {
        r->node = node;
        r->left_behind = left_behind;
        r->old_copies = old_copies;
        return RQ_OK;
}

const part roster_part = { .size = sizeof(struct roster) };
