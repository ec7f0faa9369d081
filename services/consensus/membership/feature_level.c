#include "membership/feature_level.h"

#include <stdio.h>

#include "membership/old_copies.h"

enum { MEMBER_TEXT_MAX = 200 };

/* The lowest level that a member has said, this node included. *ret_oldest: the id of that member. */
static uint32_t lowest(const consensus *c, const char **ret_oldest) {
        const membership *m = driver_membership(c->driver, NULL);
        uint32_t level = PEER_FEATURE_LEVEL;
        *ret_oldest = c->identity.node_id;
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const uint32_t said = old_copies_level_of(c, &m->members[i].disk_uuid);
                if (said == 0 || said >= level || m->members[i].witness) /* it runs no SQL */
                        continue;
                level = said;
                *ret_oldest = m->members[i].node_id;
        }
        return level;
}

const member *feature_level_lacks_witness(const consensus *c, const membership *m) {
        for (uint32_t i = 0; i < m->count; i++)
                if (membership_raft_id(&m->members[i].disk_uuid) != c->raft_id && !m->members[i].witness &&
                    old_copies_level_of(c, &m->members[i].disk_uuid) < WITNESS_LEVEL)
                        return &m->members[i];
        return NULL;
}

void feature_level_update(consensus *c) {
        const char *oldest;
        const uint32_t level = lowest(c, &oldest);
        c->state_dirty |= level != driver_feature_level(c->driver); /* the gateways are to know */
        driver_set_feature_level(c->driver, level);
}

static bool is_known_at(const consensus *c, uint32_t level, uint8_t kind, rq_bytes body, feature *ret_needed) {
        if (level >= RECORD_FEATURE_LEVEL && record_kind_level(kind) <= level) /* the body need not be decoded */
                return true;
        *ret_needed = feature_needed(kind, body, c->arena);
        rq_arena_reset(c->arena);
        return ret_needed->level <= level;
}

bool feature_level_admits(const consensus *c, uint8_t kind, rq_bytes body, feature *ret_lacked) {
        return is_known_at(c, driver_feature_level(c->driver), kind, body, ret_lacked);
}

bool feature_level_may_forward(const consensus *c, const driver_forward *forward) {
        peers_view leader;
        feature needed;
        return !peers_view_of(c->peers, forward->to, &leader) || leader.feature_level == 0 ||
               is_known_at(c, leader.feature_level, forward->kind, forward->body, &needed);
}

void feature_level_say_why(const consensus *c, const feature *lacked, char *text, size_t size) {
        const char *oldest;
        const uint32_t level = lowest(c, &oldest);
        (void) snprintf(text, size,
                        "all members must run a version of feature level %u before %s: node \"%.*s\" "
                        "runs one of level %u, or did when it was last there",
                        lacked->level, lacked->what, MEMBER_TEXT_MAX, oldest, level);
}
