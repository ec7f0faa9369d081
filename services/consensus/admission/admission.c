#include "admission/admission.h"

#include "admission/damaged.h"
#include "admission/features.h"
#include "admission/witness_limits.h"
#include "base/assert.h"
#include "context/store_stream.h"
#include "database_record.h"
#include "record.h"

enum { MEMBER_TEXT_MAX = 200 };

struct admission {
        node_context *node;
        struct disk_space *disk_space;
        const struct late_node *late_node;
        const struct left_behind *left_behind;
        const struct roster *roster;
        const struct safety *safety;
        const struct size_limits *size_limits;
        const struct storage *storage;
};

const char *admission_why_excluded(const struct admission *a) {
        return late_node_is_ahead(a->late_node)
                       ? "this node has writes that the recovered cluster lacks, and cannot follow its leader: save "
                         "them by reads at level none, then run rqctl node rebuild"
                       : left_behind_text(a->left_behind);
}

/* Raft may know a leader then, but the store would never get its entries. */
static bool cannot_follow(const struct admission *a) {
        return node_is_removed(a->node) || late_node_is_ahead(a->late_node);
}

static const char *why_no_leader(const struct admission *a) {
        if (node_is_restarting(a->node))
                return storage_has_failed(a->storage) ? "the disk of the log has failed" : "this node starts anew";
        if (admission_why_excluded(a)[0] != '\0')
                return admission_why_excluded(a);
        return node_is_unformed(a->node)  ? "this node is in no cluster yet"
               : node_is_removed(a->node) ? "this node was removed from the cluster"
                                          : "there is no leader";
}

static bool refuse_without_leader(const struct admission *a, refusal *ret_refusal) {
        return refusal_set(ret_refusal, REFUSAL_NO_LEADER, "%s", why_no_leader(a));
}

static bool refuse_unknown_kind(refusal *ret_refusal) {
        return refusal_set(ret_refusal, REFUSAL_UNKNOWN_KIND, "a request of a kind that this version doesn't know");
}

bool admission_refuse(const struct admission *a, rq_err err, refusal *ret_refusal) {
        rq_assert(err < 0);
        switch (err) {
        case RQ_ENOTLEADER:
                return refuse_without_leader(a, ret_refusal);
        case RQ_EINVAL:
                return refuse_unknown_kind(ret_refusal);
        case RQ_EFULL:
                return refusal_set(ret_refusal, REFUSAL_OVERLOADED, "%s", driver_why_full(a->node->driver));
        case RQ_ENOMEM:
                return refusal_set(ret_refusal, REFUSAL_OVERLOADED, "%s", rq_err_text(err));
        case RQ_ECANCELED:
                return refusal_set(ret_refusal, REFUSAL_STOPPING, "the node is stopping");
        case RQ_ETOOBIG:
                return refusal_set(ret_refusal, REFUSAL_TOO_LARGE, "the request is larger than a log entry may be");
        default:
                return refusal_set(ret_refusal, REFUSAL_OTHER, "%s", rq_err_text(err));
        }
}

static bool is_supported_at(const node_context *node, uint32_t level, uint8_t kind, rq_bytes body,
                            feature *ret_needed) {
        if (level >= RECORD_FEATURE_LEVEL && record_kind_level(kind) <= level) /* the body need not be decoded */
                return true;
        *ret_needed = feature_needed(kind, body, node->arena);
        rq_arena_reset(node->arena);
        return ret_needed->level <= level;
}

/* An older build stops at an entry that it doesn't know, or, worse, ignores a field of it (hazard 30). */
static bool all_support(const struct admission *a, uint8_t kind, rq_bytes body, refusal *ret_refusal) {
        feature needed;
        const char *oldest;
        if (is_supported_at(a->node, driver_feature_level(a->node->driver), kind, body, &needed))
                return true;
        if (record_kind_level(kind) == UINT32_MAX)
                return refuse_unknown_kind(ret_refusal);
        const uint32_t level = roster_lowest_level(a->roster, &oldest);
        return refusal_set(ret_refusal, REFUSAL_FEATURE_LEVEL,
                           "all members must run a version of feature level %u before %s: node \"%.*s\" "
                           "runs one of level %u, or did when it was last there",
                           needed.level, needed.what, MEMBER_TEXT_MAX, oldest, level);
}

bool admission_may_forward(const node_context *node, const driver_forward *forward) {
        peers_view leader;
        feature needed;
        return !peers_view_of(node->peers, forward->to, &leader) || leader.feature_level == 0 ||
               is_supported_at(node, leader.feature_level, forward->kind, forward->body, &needed);
}

static bool store_matches(const node_context *node, refusal *ret_refusal) {
        if (!store_stream_misfits(node))
                return true;
        const char *how = node->store.out       ? "differs from that of a majority of the nodes again: see its journal"
                          : node->store.refuted ? "differs from that of a majority of the nodes, and is to be replaced"
                                                : "does not belong to its log: see the journal of rq-consensus";
        return refusal_set(ret_refusal, REFUSAL_STORE_MISMATCH, "this node's database %s", how);
}

/* The checks that the asked node and the leader share. kind: of the inner record. */
static bool admits_entry(struct admission *a, uint8_t kind, rq_bytes body, refusal *ret_refusal) {
        if (!store_matches(a->node, ret_refusal))
                return false;
        if (driver_takes(kind) && kind != RECORD_ABORT_GROUP &&
            !witness_limits_admit(a->node, a->safety, body.size, ret_refusal))
                return false;
        return !node_leads(a->node) || disk_space_admits_append(a->disk_space, kind, body, ret_refusal);
}

static bool database_admits(const struct admission *a, const admission_write *write, refusal *ret_refusal) {
        if (!damaged_admits(a->node, write->database, (uint8_t) write->kind, write->body, ret_refusal))
                return false;
        if (write->database == DEFAULT_DATABASE)
                return true;
        if (!all_support(a, RECORD_DATABASE, (rq_bytes) {0}, ret_refusal))
                return false;
        return write->passed_trial ||
               size_limits_admit(a->size_limits, write->database, (uint8_t) write->kind, write->body, ret_refusal);
}

bool admission_admits_write(struct admission *a, const admission_write *write, refusal *ret_refusal) {
        const uint8_t kind = (uint8_t) write->kind;
        if (write->kind > UINT8_MAX || !driver_takes(kind) || kind == RECORD_DATABASE)
                return refuse_unknown_kind(ret_refusal);
        if (cannot_follow(a))
                return refuse_without_leader(a, ret_refusal);
        return disk_space_admits_write(a->disk_space, kind, write->body, ret_refusal) &&
               all_support(a, kind, write->body, ret_refusal) && database_admits(a, write, ret_refusal) &&
               admits_entry(a, kind, write->body, ret_refusal);
}

bool admission_admits_read(struct admission *a, driver_read_level level, refusal *ret_refusal) {
        if (!store_matches(a->node, ret_refusal))
                return false;
        if (level == DRIVER_READ_STRONG && (!disk_space_admits_barrier(a->disk_space, ret_refusal) ||
                                            !admits_entry(a, RECORD_BARRIER, (rq_bytes) {0}, ret_refusal)))
                return false;
        return !cannot_follow(a) || level == DRIVER_READ_LOCAL || refuse_without_leader(a, ret_refusal);
}

bool admission_admits_forwarded(struct admission *a, const driver_forward *forward, refusal *ret_refusal) {
        /* The member then sends the write to the next leader. */
        if (!node_is_active(a->node) || node_is_left_behind(a->node) || a->node->o.config.witness)
                return refuse_without_leader(a, ret_refusal);
        return all_support(a, forward->kind, forward->body, ret_refusal) &&
               admits_entry(a, database_record_inner_kind(forward->kind, forward->body), forward->body, ret_refusal);
}

rq_err admission_init(struct admission *a, node_context *node, struct disk_space *disk_space,
                      const struct late_node *late_node, const struct left_behind *left_behind,
                      const struct roster *roster, const struct safety *safety, const struct size_limits *size_limits,
                      const struct storage *storage) {
        a->node = node;
        a->disk_space = disk_space;
        a->late_node = late_node;
        a->left_behind = left_behind;
        a->roster = roster;
        a->safety = safety;
        a->size_limits = size_limits;
        a->storage = storage;
        return RQ_OK;
}

const part admission_part = { .size = sizeof(struct admission) };
