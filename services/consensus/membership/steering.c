#include "membership/steering.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/log_release.h"
#include "core/catch_up.h"
#include "core/member_change.h"
#include "index_jump.h"
#include "log/log_fields.h"
#include "peer/peer_seal.h"

enum { LOOK_INTERVAL_US = 20000, ROUNDS_WARN = 10, RECENT_US = 1000 * 1000 };

/* What a leader remembers between two looks at the membership. */
struct steering {
        node_context *node;
        const struct divergence *divergence;
        struct join_auth *join_auth;
        const struct roster *roster;
        const struct stuck *stuck;

        raft_term term;
        uint64_t next_us;
        uint32_t silent_count;      /* members that don't answer, and since when by this leader's own watch */
        struct { raft_id id; uint64_t since_us; } silent[MEMBERSHIP_COUNT_MAX];
        catch_up catch_up;
        quorum_trials trials;
        rq_log_limit limit;
        steering_joins joins;
        struct {
                raft_id id;
                uint64_t nonce;
        } runs[MEMBERSHIP_COUNT_MAX]; /* the runs that asked to join last, by their starts: each is counted once */
        size_t next_run;
        struct { raft_index index; uint64_t at_us; } awaited; /* the commit index that a removal waits for */
};

steering_joins steering_joins_of(const struct steering *s) { return s->joins; }

/* --- what is known ---------------------------------------------------------- */

static bool is_leader(const node_context *node) {
        const raft *r = node_raft(node);
        return !node_is_unformed(node) && raft_role_of(r) == RAFT_LEADER && !raft_transfer_is_under_way(r) &&
               !node->o.config.witness;
}

/* The membership, if it is committed and no change of it is under way. Only then may another change
 * be proposed. NULL: not now. */
static const membership *settled(const node_context *node) {
        const raft *r = node_raft(node);
        raft_index index;
        const membership *now = driver_membership(node->driver, &index);
        return now != NULL && !now->joint && index <= raft_commit_of(r) && raft_commit_is_current(r) ? now : NULL;
}

static bool is_alive(const node_context *node, const member *m, uint64_t now_us) {
        const raft_id id = membership_raft_id(&m->disk_uuid);
        raft_progress_view progress;
        peers_view view;
        if (id == node->raft_id)
                return true;
        return peers_view_of(node->peers, id, &view) && view.up &&
               raft_progress_of(node_raft(node), id, &progress) && progress.contact_us != 0 &&
               now_us - progress.contact_us < node->o.config.election_us;
}

static void look_around(const node_context *node, const membership *now, bool alive[static MEMBERSHIP_COUNT_MAX]) {
        const uint64_t now_us = rq_clock_mono_us();
        for (uint32_t i = 0; i < now->count; i++)
                alive[i] = is_alive(node, &now->members[i], now_us);
}

bool steering_is_complete(const node_context *node) {
        const membership *now = node_members(node);
        peers_view view;
        if (now == NULL || node_is_removed(node))
                return false;
        if (node_is_replica(node)) /* the voters tell it where the others are */
                return node_leader(node) != 0;
        for (uint32_t i = 0; i < now->count; i++) {
                const raft_id id = membership_raft_id(&now->members[i].disk_uuid);
                if (id != node->raft_id && !(peers_view_of(node->peers, id, &view) && (view.up || !view.is_called)))
                        return false;
        }
        return true;
}

/* --- joining ---------------------------------------------------------------- */

static void reply_with(peer_join_reply *reply, rq_buf *payload, peer_join_result result, const char *text) {
        reply->result = result;
        const size_t size = strlen(text);
        (void) rq_buf_append(payload, text, size < PEER_TEXT_MAX ? size : PEER_TEXT_MAX); /* without memory: no text */
}

/* Whether this run of a node hasn't been counted yet. A node that was just taken in asks once more,
 * as every member does at its start, and so does one whose connection is made anew. */
static bool is_new_run(struct steering *s, const peer_hello *from) {
        const raft_id id = membership_raft_id(&from->disk_uuid);
        size_t place = 0;
        while (place < MEMBERSHIP_COUNT_MAX && s->runs[place].id != id)
                place++;
        if (place < MEMBERSHIP_COUNT_MAX && s->runs[place].nonce == from->start.nonce)
                return false;
        if (place == MEMBERSHIP_COUNT_MAX)
                place = s->next_run++ % MEMBERSHIP_COUNT_MAX;
        s->runs[place].id = id;
        s->runs[place].nonce = from->start.nonce;
        return true;
}

static void accept_member(struct steering *s, const peer_hello *from, const membership *now, peer_join_reply *reply,
                          rq_buf *payload) {
        const bool witness = membership_is_witness(now, membership_raft_id(&from->disk_uuid));
        if ((witness ? peer_seal_membership(now, payload) : membership_encode(now, payload)) < 0) {
                reply_with(reply, payload, PEER_JOIN_WAIT, "the leader is out of memory");
                return;
        }
        *reply = (peer_join_reply) {
                .result = PEER_JOIN_ACCEPTED,
                .database_id = s->node->identity.database_id,
                .cluster_id = s->node->cluster_id,
                .configuration = roster_configuration_index(s->node),
        };
        if (is_new_run(s, from)) {
                s->joins.asked++;
                s->joins.taken_in++;
        }
}

void steering_visit(struct steering *s, const peer_hello *from) {
        const raft_id id = membership_raft_id(&from->disk_uuid);
        const member *m = node_find_member(s->node, id);
        if (!is_leader(s->node) || m == NULL || !is_new_run(s, from))
                return;
        s->joins.asked++;
        if (strcmp(m->raft_addr, from->raft_addr) == 0)
                s->joins.at_home++;
        else
                s->joins.moved++;
}

/* Checks what doesn't depend on who the members are. False: the node was answered. */
static bool check_newcomer(const node_context *node, const peer_hello *from, peer_join_reply *reply, rq_buf *payload) {
        char text[PEER_TEXT_MAX], uuid[RQ_UUID_TEXT_BYTES];
        if (!rq_uuid_is_zero(&from->cluster_id) && !rq_uuid_equal(&from->cluster_id, &node->cluster_id)) {
                (void) snprintf(text, sizeof text, "its data directory belongs to cluster %s: only one with an empty "
                                                   "directory can join another",
                                rq_uuid_text(&from->cluster_id, uuid));
                reply_with(reply, payload, PEER_JOIN_REFUSED, text);
                return false;
        }
        if (from->raft_addr[0] == '\0') {
                reply_with(reply, payload, PEER_JOIN_REFUSED,
                           "it doesn't say where it can be reached (-raft-adv-addr)");
                return false;
        }
        const bool has_jumped = index_has_jumped(raft_trail_of(node_raft(node))->last);
        const uint32_t of_witness = has_jumped ? INDEX_JUMP_LEVEL : WITNESS_LEVEL,
                       level = from->witness ? of_witness : driver_feature_level(node->driver);
        if (from->feature_level < level) { /* there may be entries in the log that it doesn't know */
                reply_with(reply, payload, PEER_JOIN_REFUSED, "its version is too old for this cluster");
                return false;
        }
        return true;
}

/* Checks that all members know what a witness is. False: the node was answered. */
static bool check_witness(const struct steering *s, const membership *now, peer_join_reply *reply, rq_buf *payload) {
        const member *old = roster_lacks_witness(s->roster, now);
        char text[PEER_TEXT_MAX];
        if (old == NULL)
                return true;
        (void) snprintf(text, sizeof text, "node \"%s\" is of a version before 0.3, which knows no witness, or hasn't "
                        "been seen yet: upgrade and start it first, or remove it", old->node_id);
        reply_with(reply, payload, PEER_JOIN_REFUSED, text);
        return false;
}

static void take_in(struct steering *s, const peer_hello *from, const membership *now, bool stays,
                    peer_join_reply *reply, rq_buf *payload) {
        RQ_CLEANUP(rq_freep) member_change *change = calloc(1, sizeof *change);
        bool alive[MEMBERSHIP_COUNT_MAX];
        member who = { .disk_uuid = from->disk_uuid, .stays = stays && !from->witness, .witness = from->witness };
        rq_assert(is_leader(s->node) && now == settled(s->node));
        memcpy(who.node_id, from->node_id, sizeof who.node_id);
        memcpy(who.raft_addr, from->raft_addr, sizeof who.raft_addr);
        reply->result = PEER_JOIN_WAIT;
        if (change == NULL)
                return;
        look_around(s->node, now, alive);
        member_change_join(now, alive, &who, driver_feature_level(s->node->driver), change);
        if (change->verdict == MEMBER_CHANGE_NONE) {
                accept_member(s, from, now, reply, payload);
                return;
        }
        if (who.witness && !check_witness(s, now, reply, payload))
                return;
        if (who.witness)
                peer_seal_make_key(&change->wanted);
        rq_err r = change->verdict == MEMBER_CHANGE_REFUSED ? RQ_EACCES
                                                            : driver_configure(s->node->driver, &change->wanted);
        if (r == RQ_ETOOBIG || r == RQ_EINVAL)
                reply_with(reply, payload, PEER_JOIN_REFUSED,
                           "the names and addresses of so many members don't fit a log entry");
        else if (r == RQ_EACCES)
                reply_with(reply, payload, PEER_JOIN_REFUSED, change->text);
        else
                reply_with(reply, payload, PEER_JOIN_WAIT, "it is adding this node");
        if (r >= 0)
                rq_log_event(LOG_NOTICE, RQ_MSG_MEMBERS_CHANGED, "Node \"%s\" at %s joins as a %s", who.node_id,
                             who.raft_addr,
                             who.witness ? "witness" : stays ? "read replica" : "learner, to become a voter");
        node_wake(s->node);
}

/* Checks the user that a node shows. False: the node was answered. This is done for each question,
 * so that no change of the users has to be followed. */
static bool check_user(struct steering *s, const peer_hello *from, const peers_join *join, peer_join_reply *reply,
                       rq_buf *payload) {
        const char *why;
        switch (join_auth_ask(s->join_auth, from, join, &why)) {
        case JOIN_AUTH_GRANTED: return true;
        case JOIN_AUTH_LATER: reply_with(reply, payload, PEER_JOIN_WAIT, why); return false;
        case JOIN_AUTH_DENIED: break;
        }
        reply_with(reply, payload, PEER_JOIN_REFUSED, why);
        return false;
}

void steering_meet_founder(struct steering *s, const peer_hello *from, const peers_join *join, peer_join_reply *reply,
                           rq_buf *payload) {
        rq_assert(node_is_unformed(s->node));
        *reply = (peer_join_reply) {0};
        if (!check_user(s, from, join, reply, payload))
                return;
        peers_vouch(s->node->peers, from);
        reply_with(reply, payload, PEER_JOIN_WAIT, "a cluster is being formed");
}

void steering_join(struct steering *s, const peer_hello *from, const peers_join *join, peer_join_reply *ret_reply,
                   rq_buf *ret_payload) {
        *ret_reply = (peer_join_reply) { .result = PEER_JOIN_NOT_LEADER };
        if (!node_is_active(s->node))
                return;
        if (!check_newcomer(s->node, from, ret_reply, ret_payload))
                return;
        if (!is_leader(s->node)) {
                const raft_id leader = node_leader(s->node);
                peers_view view;
                if (leader != 0 && leader != s->node->raft_id && peers_view_of(s->node->peers, leader, &view))
                        reply_with(ret_reply, ret_payload, PEER_JOIN_NOT_LEADER,
                                   view.said_addr[0] != '\0' ? view.said_addr : view.raft_addr);
                return;
        }
        if (!check_user(s, from, join, ret_reply, ret_payload))
                return;
        const membership *now = settled(s->node);
        if (now == NULL)
                reply_with(ret_reply, ret_payload, PEER_JOIN_WAIT, "another change of the members is under way");
        else
                take_in(s, from, now, join->stays, ret_reply, ret_payload);
}

/* --- leaving ---------------------------------------------------------------- */

/* Whether this leader's store waits for another node's database. Such a leader hands over to a node
 * that has one. A node that is removed meanwhile may be the only one with it. */
static bool needs_others(const struct steering *s) {
        return stuck_is_here(s->stuck) || driver_stream(s->node->driver)->state == STREAM_MISFIT;
}

/* Whether this leader's store has applied what was committed a moment ago. Until then a member may be the only one that
 * is able to apply an entry, and may have acknowledged it. Under load the store never reaches the current index. */
static bool has_caught_up(struct steering *s) {
        const stream *store = driver_stream(s->node->driver);
        const uint64_t now_us = rq_clock_mono_us();
        if (store->applied >= s->awaited.index && now_us - s->awaited.at_us > RECENT_US) {
                s->awaited.index = raft_commit_of(node_raft(s->node));
                s->awaited.at_us = now_us;
        }
        return store->applied >= s->awaited.index;
}

static bool names_living(const membership *now, const bool *alive, const char *node_id) {
        for (uint32_t i = 0; i < now->count; i++)
                if (alive[i] && strcmp(now->members[i].node_id, node_id) == 0)
                        return true;
        return false;
}

/* Whether a member may be removed now. A member that is away may have applied the entry that all
 * others are stuck at: the operator may give that one up. */
static bool may_remove(const struct steering *s, const membership *now, const char *node_id) {
        bool is_gone = true; /* then the request is done, even if writes wait for further members */
        for (uint32_t i = 0; i < now->count; i++) {
                if (strcmp(now->members[i].node_id, node_id) != 0)
                        continue;
                if (stuck_waits_for(s->stuck, membership_raft_id(&now->members[i].disk_uuid)))
                        return true;
                is_gone = false;
        }
        return is_gone || !needs_others(s);
}

static bool has_stored(const node_context *node, const member *m, raft_index index) {
        const raft *r = node_raft(node);
        const raft_id id = membership_raft_id(&m->disk_uuid);
        raft_progress_view progress;
        if (id == node->raft_id)
                return raft_durable_of(r) >= index;
        return raft_progress_of(r, id, &progress) && progress.match >= index;
}

/* Whether a change still waits for its trial (core/quorum_trial.h). If not, its verdict holds. A single remaining
 * voter needs no trial: it leads when the change is made. */
static bool awaits_trial(struct steering *s, quorum_request request, const membership *now, const bool *alive,
                         const char *node_id, member_change *change) {
        if (change->verdict != MEMBER_CHANGE_WANTED)
                return false;
        const uint32_t voters = membership_voter_count(&change->wanted);
        rq_assert(!now->joint);
        if (voters == 1 || voters == membership_voter_count(now))
                return false;
        const raft *r = node_raft(s->node);
        const raft_index last = raft_trail_of(r)->last;
        const uint64_t now_us = rq_clock_mono_us();
        const quorum_trial *trial = quorum_trial_of(&s->trials, request, raft_term_of(r), last, now_us);
        bool stored[MEMBERSHIP_COUNT_MAX];
        if (trial == NULL)
                return true;
        if (last < trial->index) {
                driver_append_barrier(s->node->driver);
                node_wake(s->node);
                return true;
        }
        for (uint32_t i = 0; i < now->count; i++)
                stored[i] = alive[i] && has_stored(s->node, &now->members[i], trial->index);
        member_change_require_stored(now, stored, node_id, change);
        return change->verdict == MEMBER_CHANGE_REFUSED && now_us - trial->begun_us < QUORUM_TRIAL_US;
}

static void log_retirement(const struct steering *s, const char *node_id, bool stays) {
        if (stays)
                rq_log_event(LOG_NOTICE, RQ_MSG_MEMBERS_CHANGED, "Node \"%s\" becomes a read replica", node_id);
        else
                rq_log_event(LOG_NOTICE, RQ_MSG_MEMBERS_CHANGED, "Node \"%s\" is being removed from the cluster%s",
                             node_id,
                             stuck_is_here(s->stuck)
                                     ? ", and with it a write that it alone may have applied: the others leave it out"
                                     : "");
}

/* Removes a member, or with `stays` only its vote. Either way it can no longer lead, and so give its database to
 * the others. */
static peer_remove_result retire(struct steering *s, quorum_request request, const char *node_id, bool stays,
                                 char *text, size_t text_size) {
        RQ_CLEANUP(rq_freep) member_change *change = calloc(1, sizeof *change);
        bool alive[MEMBERSHIP_COUNT_MAX];
        text[0] = '\0';
        if (!is_leader(s->node))
                return node_leads(s->node) ? PEER_REMOVE_WAIT : PEER_REMOVE_NOT_LEADER;
        const membership *now = settled(s->node);
        if (now == NULL || change == NULL || (stays ? needs_others(s) : !may_remove(s, now, node_id)))
                return PEER_REMOVE_WAIT;
        if (stays && driver_feature_level(s->node->driver) < DEMOTE_LEVEL) {
                (void) snprintf(text, text_size, "every member must run rq 0.5 or later: upgrade and start them first");
                return PEER_REMOVE_REFUSED;
        }
        look_around(s->node, now, alive);
        (stays ? member_change_demote : member_change_remove)(now, alive, node_id, change);
        if (change->verdict == MEMBER_CHANGE_NONE)
                return PEER_REMOVE_DONE;
        const bool is_self = strcmp(node_id, s->node->identity.node_id) == 0;
        if (change->verdict == MEMBER_CHANGE_WANTED && !is_self && names_living(now, alive, node_id) &&
            !has_caught_up(s))
                return PEER_REMOVE_WAIT;
        if (awaits_trial(s, request, now, alive, node_id, change))
                return PEER_REMOVE_WAIT;
        if (change->verdict == MEMBER_CHANGE_REFUSED) {
                (void) snprintf(text, text_size, "%s", change->text);
                return PEER_REMOVE_REFUSED;
        }
        if (is_self) {
                /* Another node is to lead first. It makes the change, and writes hardly stop. */
                if (driver_transfer(s->node->driver, 0) >= 0)
                        node_wake(s->node);
                return PEER_REMOVE_WAIT;
        }
        if (driver_configure(s->node->driver, &change->wanted) >= 0)
                log_retirement(s, node_id, stays);
        node_wake(s->node);
        return PEER_REMOVE_WAIT;
}

peer_remove_result steering_remove(struct steering *s, quorum_request request, const char *node_id, char *text,
                                   size_t text_size) {
        return retire(s, request, node_id, false, text, text_size);
}

peer_remove_result steering_demote(struct steering *s, quorum_request request, const char *node_id, char *text,
                                   size_t text_size) {
        return retire(s, request, node_id, true, text, text_size);
}

/* --- read replicas that become voters ----------------------------------------- */

static bool is_voter(const membership *now, const char *node_id) {
        for (uint32_t i = 0; i < now->count; i++)
                if (now->members[i].voter && strcmp(now->members[i].node_id, node_id) == 0)
                        return true;
        return false;
}

/* A voter is called by the others. A read replica isn't, so its address may never have been tried. */
static peers_sight look_at_replica(node_context *node, const membership *now, const char *node_id, char *text,
                                   size_t text_size) {
        for (uint32_t i = 0; i < now->count; i++) {
                const raft_id id = membership_raft_id(&now->members[i].disk_uuid);
                const char *problem;
                peers_view view;
                if (strcmp(now->members[i].node_id, node_id) != 0 || !peers_view_of(node->peers, id, &view) ||
                    view.is_called)
                        continue;
                const peers_sight sight = peers_look_at_member(node->peers, id, &problem);
                if (sight == PEERS_SIGHT_MISSING)
                        (void) snprintf(text, text_size, "a voter needs an address that the other voters can reach, "
                                        "but the leader cannot reach node \"%s\" at %s (%s): open that port, or "
                                        "restart the node with another -raft-adv-addr",
                                        node_id, view.raft_addr, problem);
                return sight;
        }
        return PEERS_SIGHT_THERE;
}

peer_remove_result steering_promote(node_context *node, const char *node_id, char *text, size_t text_size) {
        RQ_CLEANUP(rq_freep) member_change *change = calloc(1, sizeof *change);
        bool alive[MEMBERSHIP_COUNT_MAX];
        text[0] = '\0';
        if (!is_leader(node))
                return node_leads(node) ? PEER_REMOVE_WAIT : PEER_REMOVE_NOT_LEADER;
        const membership *now = settled(node);
        if (now == NULL || change == NULL)
                return PEER_REMOVE_WAIT;
        look_around(node, now, alive);
        member_change_enlist(now, alive, node_id, change);
        if (change->verdict == MEMBER_CHANGE_REFUSED) {
                (void) snprintf(text, text_size, "%s", change->text);
                return PEER_REMOVE_REFUSED;
        }
        if (change->verdict == MEMBER_CHANGE_NONE)
                return is_voter(now, node_id) ? PEER_REMOVE_DONE : PEER_REMOVE_WAIT;
        const peers_sight sight = look_at_replica(node, now, node_id, text, text_size);
        if (sight != PEERS_SIGHT_THERE)
                return sight == PEERS_SIGHT_MISSING ? PEER_REMOVE_REFUSED : PEER_REMOVE_WAIT;
        if (driver_configure(node->driver, &change->wanted) >= 0)
                rq_log_event(LOG_NOTICE, RQ_MSG_MEMBERS_CHANGED, "Read replica \"%s\" is to become a voter", node_id);
        node_wake(node);
        return PEER_REMOVE_WAIT;
}

/* --- by itself -------------------------------------------------------------- */

static bool propose(node_context *node, const membership *wanted) {
        rq_assert(membership_voter_count(wanted) > 0);
        rq_err r = driver_configure(node->driver, wanted);
        node_wake(node);
        return r >= 0;
}

/* Puts the members into the log after a recovery: so far they stand in a file of this node only. */
static bool settle_recovery(node_context *node, const membership *now) {
        raft_index index;
        (void) driver_membership(node->driver, &index);
        if (driver_members_known(node->driver) == 0 || index > driver_members_known(node->driver))
                return false;
        if (propose(node, now))
                rq_log_event(LOG_NOTICE, RQ_MSG_MEMBERS_CHANGED,
                             "The members after the recovery become part of the log");
        return true;
}

static bool follow_addresses(node_context *node, const membership *now, member_change *change) {
        for (uint32_t i = 0; i < now->count; i++) {
                const member *m = &now->members[i];
                const raft_id id = membership_raft_id(&m->disk_uuid);
                peers_view view = {0};
                if (id != node->raft_id && !(peers_view_of(node->peers, id, &view) && view.up))
                        continue;
                const char *said = id == node->raft_id ? node->o.config.raft_addr : view.said_addr;
                if (strcmp(said, m->raft_addr) == 0)
                        continue;
                member_change_move(now, id, said, change);
                if (change->verdict != MEMBER_CHANGE_WANTED ||
                    (driver_feature_level(node->driver) < REPLICAS_LEVEL && !membership_is_small(&change->wanted)))
                        continue;
                if (propose(node, &change->wanted))
                        rq_log_event(LOG_NOTICE, RQ_MSG_MEMBERS_CHANGED, "Node \"%s\" has moved from %s to %s",
                                     m->node_id, m->raft_addr, said);
                return true;
        }
        return false;
}

/* A full voter gets the witness's key with the members. Without it, it could open nothing that the witness keeps. */
static bool full_voters_have_members(const node_context *node) {
        raft_index index;
        return driver_membership(node->driver, &index) != NULL && log_release_of_full_voters(node) >= index;
}

static bool promote(struct steering *s, const membership *now, const bool *alive, uint64_t now_us,
                    member_change *change) {
        const raft *r = node_raft(s->node);
        const raft_index last = raft_trail_of(r)->last;
        for (uint32_t i = 0; i < now->count; i++) {
                const member *m = &now->members[i];
                const raft_id id = membership_raft_id(&m->disk_uuid);
                raft_progress_view progress;
                peers_view view;
                uint32_t more;
                if (m->voter || m->stays || !alive[i] || !raft_progress_of(r, id, &progress) ||
                    !peers_view_of(s->node->peers, id, &view) || !view.is_called)
                        continue;
                const uint32_t before = catch_up_rounds(&s->catch_up, id);
                if (!catch_up_look(&s->catch_up, id, progress.match, last, now_us,
                                   s->node->o.config.election_us + progress.round_trip_us)) {
                        const uint32_t rounds = catch_up_rounds(&s->catch_up, id);
                        if (rounds != before && rounds > ROUNDS_WARN && rq_log_allowed(&s->limit, &more))
                                rq_log_warning("Node \"%s\" doesn't catch up: it is no voter after %u rounds, each of "
                                               "which took more than "
                                               "-raft-heartbeat-timeout (%u more)",
                                               m->node_id, rounds - 1, more);
                        continue;
                }
                if (!divergence_same_extensions(s->divergence, id)) {
                        if (rq_log_allowed(&s->limit, &more))
                                rq_log_warning("Node \"%s\" is no voter yet: it has other extensions than this node "
                                               "(-extensions-path). Start it with the same files",
                                               m->node_id);
                        continue;
                }
                if (m->witness && !full_voters_have_members(s->node))
                        continue;
                member_change_promote(now, alive, id, change);
                if (change->verdict == MEMBER_CHANGE_WANTED && propose(s->node, &change->wanted)) {
                        rq_log_event(LOG_NOTICE, RQ_MSG_MEMBERS_CHANGED,
                                     "Node \"%s\" at %s has caught up and becomes a voter", m->node_id, m->raft_addr);
                        return true;
                }
        }
        return false;
}

/* Notes since when each member has been silent. A new leader's watch begins anew, since it hasn't
 * waited yet. So does the watch of a member that is added, or that answers. */
static void watch(struct steering *s, const membership *now, const bool *alive, uint64_t now_us,
                  uint64_t silent_us[static MEMBERSHIP_COUNT_MAX]) {
        const struct steering before = *s;
        s->silent_count = 0;
        for (uint32_t i = 0; i < now->count; i++) {
                const raft_id id = membership_raft_id(&now->members[i].disk_uuid);
                uint64_t since_us = now_us;
                silent_us[i] = 0;
                if (alive[i])
                        continue;
                for (uint32_t k = 0; k < before.silent_count; k++)
                        if (before.silent[k].id == id)
                                since_us = before.silent[k].since_us;
                s->silent[s->silent_count].id = id;
                s->silent[s->silent_count++].since_us = since_us;
                silent_us[i] = now_us - since_us;
        }
}

static bool reap(struct steering *s, const membership *now, const bool *alive, uint64_t now_us, member_change *change) {
        uint64_t silent_us[MEMBERSHIP_COUNT_MAX];
        watch(s, now, alive, now_us, silent_us);
        for (uint32_t i = 0; i < now->count && !needs_others(s); i++) {
                const member *m = &now->members[i];
                const raft_id id = membership_raft_id(&m->disk_uuid);
                const uint64_t limit_us = m->voter ? s->node->o.config.reap_voter_us
                                                   : s->node->o.config.reap_learner_us;
                uint32_t more;
                if (limit_us == 0 || alive[i] || silent_us[i] < limit_us || !has_caught_up(s))
                        continue;
                member_change_drop(now, alive, id, change);
                if (awaits_trial(s, (quorum_request) { .number = id }, now, alive, m->node_id, change))
                        return false;
                if (change->verdict == MEMBER_CHANGE_REFUSED && rq_log_allowed(&s->limit, &more))
                        rq_log_warning("Node \"%s\" should be reaped, but: %s (%u more)", m->node_id, change->text,
                                       more);
                if (change->verdict == MEMBER_CHANGE_WANTED && propose(s->node, &change->wanted)) {
                        rq_log_event(LOG_WARNING, RQ_MSG_MEMBERS_CHANGED,
                                     "Node \"%s\" at %s was silent for %" PRIu64 " s and is removed "
                                     "(-raft-reap-%snode-timeout)",
                                     m->node_id, m->raft_addr, silent_us[i] / 1000000, m->voter ? "" : "read-only-");
                        return true;
                }
        }
        return false;
}

static void look(struct steering *s, const membership *now, uint64_t now_us) {
        /* Not cleared: it has 70 kB, and a leader looks 50 times a second. */
        RQ_CLEANUP(rq_freep) member_change *change = malloc(sizeof *change);
        bool alive[MEMBERSHIP_COUNT_MAX];
        if (change == NULL)
                return;
        look_around(s->node, now, alive);
        (void) (settle_recovery(s->node, now) || follow_addresses(s->node, now, change) ||
                promote(s, now, alive, now_us, change) || reap(s, now, alive, now_us, change));
}

static void step(void *arg) {
        struct steering *s = arg;
        const uint64_t now_us = rq_clock_mono_us();
        const raft_term term = node_term(s->node);
        if (!is_leader(s->node) || node_is_stopping(s->node) || now_us < s->next_us)
                return;
        if (term != s->term) {
                s->term = term;
                s->silent_count = 0;
                s->catch_up = (catch_up) {0};
        }
        s->next_us = now_us + LOOK_INTERVAL_US;
        const membership *now = settled(s->node);
        if (now != NULL)
                look(s, now, now_us);
}

rq_err steering_init(struct steering *s, node_context *node, const struct divergence *divergence,
                     struct join_auth *join_auth, const struct roster *roster, const struct stuck *stuck) {
        s->node = node;
        s->divergence = divergence;
        s->join_auth = join_auth;
        s->roster = roster;
        s->stuck = stuck;
        s->limit = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        return RQ_OK;
}

const part steering_part = { .size = sizeof(struct steering), .step = step };
