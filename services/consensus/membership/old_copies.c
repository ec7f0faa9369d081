#include "membership/old_copies.h"

#include <stdio.h>

#include "base/clock.h"
#include "log/log_fields.h"
#include "membership/starts.h"

struct old_copies {
        node_context *node;
        struct twins *twins;

        starts starts;                  /* of this folder, and of the other members */
        bool unwritten;                 /* the disk lacks a start of a member */
        /* Of lines about members, about copies of them elsewhere, and about this node's disk. */
        rq_log_limit limit, limit_elsewhere, limit_disk;
};

const peer_start *old_copies_own_start(const struct old_copies *o) { return &o->starts.self; }
const char *old_copies_join(const struct old_copies *o) { return o->starts.file.join; }
bool old_copies_is_one(const struct old_copies *o) { return o->starts.file.is_old_copy; }
bool old_copies_is_elsewhere(const struct old_copies *o) { return starts_file_is_copy(&o->starts.file); }
bool old_copies_may_vote(const struct old_copies *o) { return !o->node->not_a_voter && !old_copies_is_one(o); }

/* --- this node's folder ----------------------------------------------------- */

/* Loads what this node knows of starts, once in each run. A damaged file is no harm by itself: the
 * other members know this node's starts, and say so. */
rq_err old_copies_load(struct old_copies *o) {
        if (o->starts.counted)
                return RQ_OK;
        rq_err r = starts_file_load(o->node->o.io, o->node->o.dir_fd, &o->starts.file);
        if (r == RQ_ECORRUPT)
                rq_log_warning("%s/" STARTS_NAME
                               " is damaged: what this node knew of the starts of other members is lost",
                               o->node->o.dir_path);
        if (r == RQ_ECORRUPT || r == RQ_ENOENT)
                o->starts.file = (starts_file) {0};
        else if (r < 0)
                return rq_log_error(r, "Cannot read %s/" STARTS_NAME, o->node->o.dir_path);
        return RQ_OK;
}

/* Counts this start. It is durable before any other node hears of it: otherwise the next start
 * would be taken for an old copy's. */
void old_copies_count_start(struct old_copies *o, const founding *f) {
        starts *s = &o->starts;
        if (s->counted && rq_uuid_equal(&s->file.disk_uuid, &f->identity.disk_uuid))
                return;
        uint64_t nonce;
        do
                rq_random_bytes(&nonce, sizeof nonce);
        while ((uint32_t) nonce == 0);
        starts_begin(&s->file, &f->identity.disk_uuid, nonce);
        if (!f->unformed)
                s->file.join[0] = '\0';
        s->counted = true;
        s->self = (peer_start) {
                .number = s->file.own.number, .nonce = nonce, .term = f->hardstate.term, .index = f->log.last_index
        };
        for (size_t i = 0; i < PEER_START_EARLIER; i++)
                s->self.earlier[i] = (uint32_t) s->file.earlier[i];
        rq_err r = starts_file_store(o->node->o.io, o->node->o.dir_fd, &s->file);
        if (r < 0) {
                s->self = (peer_start) {0}; /* this node seems to be a build that doesn't count */
                rq_log_warning("Cannot write %s/" STARTS_NAME
                               " (%s): other members can't tell this run from one of an older copy of the folder",
                               o->node->o.dir_path, rq_err_text(r));
        }
}

/* Whether this folder is to be set aside: a member has said that it is an old copy, or it is what
 * is left of one. */
bool old_copies_sets_aside(const struct old_copies *o) {
        identity self;
        if (o->starts.counted)
                return false; /* a member said so in this run: the next run sets it aside */
        const rq_err r = identity_load(o->node->o.io, o->node->o.dir_fd, &self);
        return o->starts.file.set_aside && r >= 0 &&
               rq_uuid_equal(&self.disk_uuid, &o->starts.file.disk_uuid);
}

/* Loads the promises of the members, once in each run, when the cluster is known. Without them an
 * older copy of a member's folder is noticed by its starts alone. */
void old_copies_recall_promises(struct old_copies *o) {
        starts *s = &o->starts;
        if (s->recalled || node_is_unformed(o->node))
                return;
        s->recalled = true;
        rq_err r = promises_file_load(o->node->o.io, o->node->o.dir_fd, &o->node->cluster_id, s->promises,
                                      sizeof s->promises / sizeof s->promises[0]);
        if (r < 0 && r != RQ_ENOENT)
                rq_log_warning("Cannot read %s/" PROMISES_NAME
                               " (%s): what other members had promised before this start isn't known",
                               o->node->o.dir_path, rq_err_text(r));
}

/* Writes down the starts. If the disk is full they are in memory alone, and this run remembers
 * them. */
static void store_starts(struct old_copies *o) {
        uint32_t more;
        rq_err r = starts_file_store(o->node->o.io, o->node->o.dir_fd, &o->starts.file);
        o->unwritten = r < 0;
        if (r < 0 && rq_log_allowed(&o->limit_disk, &more))
                (void) rq_log_error(r, "Cannot write down what a member said of itself in %s/" STARTS_NAME,
                                    o->node->o.dir_path);
}

/* Promises are written only behind the starts that gave them. Otherwise the next run would take a member's
 * run for a new one, which had less at its start than it has promised since. */
void old_copies_keep_promises(struct old_copies *o) {
        const starts *s = &o->starts;
        if (!node_has_writable_log(o->node))
                return;
        if (o->unwritten)
                store_starts(o);
        if (o->unwritten)
                return;
        rq_err r = promises_file_store(o->node->o.io, o->node->o.dir_fd, &o->node->cluster_id, s->promises,
                                       sizeof s->promises / sizeof s->promises[0]);
        if (r < 0)
                rq_log_warning("Cannot write %s/" PROMISES_NAME
                               " (%s): after the next start an older copy of a member's folder may not be noticed",
                               o->node->o.dir_path, rq_err_text(r));
}

/* --- what members say of themselves ------------------------------------------ */

/* From ACCESS_LEVEL on, a downgraded member must not lower the cluster's level again: that would block revocations,
 * and let nodes join that cannot read the log. Its own store stops instead. */
static bool is_new_level(const struct old_copies *o, const rq_uuid *disk_uuid, uint32_t level) {
        const uint32_t known = old_copies_level_of(o, disk_uuid), of_cluster = driver_feature_level(o->node->driver);
        if (of_cluster >= ACCESS_LEVEL && known >= ACCESS_LEVEL && level < known && level < of_cluster)
                return false;
        return level != 0 && level != known;
}

/* Notes the feature level of a node. False: it isn't new. */
static bool note_level(struct old_copies *o, const rq_uuid *disk_uuid, uint32_t level) {
        if (!is_new_level(o, disk_uuid, level))
                return false;
        starts_note_level(&o->starts.file, disk_uuid, level, node_members(o->node));
        return true;
}

/* Notes the start of a node that was listened to before it was known as a member: what it said of
 * itself counts now. False: it isn't new. */
static bool note_said(struct old_copies *o, const membership *m, const member *one) {
        peers_view view;
        if (!peers_view_of(o->node->peers, membership_raft_id(&one->disk_uuid), &view))
                return false;
        const bool is_new = starts_judge(&o->starts.file, &one->disk_uuid, &view.start) == STARTS_NEW;
        if (is_new)
                starts_note(&o->starts.file, &one->disk_uuid,
                            &(start_mark) { view.start.number, view.start.nonce }, m);
        return note_level(o, &one->disk_uuid, view.feature_level) || is_new;
}

void old_copies_note_members(struct old_copies *o) {
        const membership *m = node_members(o->node);
        bool noted = false;
        for (uint32_t i = 0; m != NULL && i < m->count; i++)
                noted |= note_said(o, m, &m->members[i]);
        if (noted)
                store_starts(o);
}

void old_copies_take_promise(struct old_copies *o, const raft_message *message) {
        starts_take_promise(&o->starts, message, node_members(o->node));
}

void old_copies_assume_level(struct old_copies *o, const rq_uuid *disk_uuid, uint32_t level) {
        (void) note_level(o, disk_uuid, level);
}

void old_copies_store(struct old_copies *o) { store_starts(o); }

uint32_t old_copies_level_of(const struct old_copies *o, const rq_uuid *disk_uuid) {
        const starts_seen *seen = starts_find(&o->starts.file, disk_uuid);
        return seen != NULL ? seen->level : 0;
}

/* --- who is an old copy ----------------------------------------------------- */

/* Judges the start of a node that isn't a member. It is kept in memory only, and compared with what
 * this run has heard of that node. Whoever knows this cluster's id can come with one disk uuid
 * after the other, and is to cost neither fsyncs nor places in the file. */
static peers_start judge_stranger(const struct old_copies *o, const peer_hello *from, start_mark *ret_known) {
        const raft_id id = membership_raft_id(&from->disk_uuid);
        peers_view view;
        if (peers_view_of(o->node->peers, id, &view) && view.start.number > ret_known->number)
                *ret_known = (start_mark) { view.start.number, view.start.nonce };
        const starts_verdict verdict = starts_compare(ret_known, &from->start);
        if (verdict == STARTS_OLD_COPY)
                return PEERS_START_OLD_COPY;
        if (verdict == STARTS_SAME || ret_known->number == 0 ||
            starts_keeps_promise(&o->starts, id, &from->start))
                return PEERS_START_GOOD;
        *ret_known = starts_never;
        return PEERS_START_OLD_COPY;
}

/* Whether something new of this member may be written down now. */
static bool may_note(struct old_copies *o, const peer_hello *from) {
        uint32_t more;
        if (starts_may_note(&o->starts, membership_raft_id(&from->disk_uuid), rq_clock_mono_us()))
                return true;
        if (rq_log_allowed(&o->limit, &more))
                rq_log_warning("Node \"%s\" at %s comes with a new start more often than once a second: it has to wait "
                               "(%u more)",
                               from->node_id, from->raft_addr, more);
        return false;
}

/* A copy that has come back in place of its node is to be the node again. One that stands elsewhere isn't to take
 * the node's place, which may only be away for a moment. */
static bool is_elsewhere(const node_context *node, const peer_hello *from) {
        const raft_id id = membership_raft_id(&from->disk_uuid);
        const member *m = node_find_member(node, id);
        return peers_is_up(node->peers, id) || (m != NULL && strcmp(m->raft_addr, from->raft_addr) != 0);
}

/* Refuses this start, and all that follow it. Those of the node that is known stay good: it may only
 * be away for a moment, while this one is a copy of its folder elsewhere. */
static peers_start refuse(struct old_copies *o, const peer_hello *from) {
        const starts_seen *seen = starts_find(&o->starts.file, &from->disk_uuid);
        peers_view view;
        if (seen != NULL && seen->refused == (uint32_t) from->start.nonce)
                return PEERS_START_OLD_COPY;
        /* A slow link can deliver the HELLO of the node's own previous run late. The node itself follows that start. */
        if (peers_view_of(o->node->peers, membership_raft_id(&from->disk_uuid), &view) &&
            starts_follows(&view.start, &(start_mark) { from->start.number, from->start.nonce }))
                return PEERS_START_OLD_COPY;
        if (!may_note(o, from))
                return PEERS_START_LATER;
        starts_refuse(&o->starts.file, &from->disk_uuid, &from->start, node_members(o->node));
        store_starts(o);
        return PEERS_START_OLD_COPY;
}

/* Judges the start of a member. What is new of it is on disk before its connection counts. */
static peers_start judge_member(struct old_copies *o, const peer_hello *from, start_mark *ret_known) {
        const raft_id id = membership_raft_id(&from->disk_uuid);
        const starts_verdict verdict = starts_compare(ret_known, &from->start);
        const bool levels = is_new_level(o, &from->disk_uuid, from->feature_level);
        /* Noted where it stands elsewhere: after some more starts of its own, the comparison wouldn't tell any more. */
        if (verdict == STARTS_OLD_COPY)
                return is_elsewhere(o->node, from) ? refuse(o, from) : PEERS_START_OLD_COPY;
        if (verdict == STARTS_SAME && !levels)
                return PEERS_START_GOOD;
        if (verdict == STARTS_NEW && ret_known->number != 0 && twins_may_return(o->twins, from))
                return PEERS_START_LATER;
        /* If no start is known, this may be the very run that gave the promise. */
        if (verdict == STARTS_NEW && ret_known->number != 0 &&
            !starts_keeps_promise(&o->starts, id, &from->start)) {
                *ret_known = starts_never;
                return refuse(o, from);
        }
        if (!may_note(o, from))
                return PEERS_START_LATER;
        if (verdict == STARTS_NEW)
                starts_note(&o->starts.file, &from->disk_uuid,
                            &(start_mark) { from->start.number, from->start.nonce },
                            node_members(o->node));
        (void) note_level(o, &from->disk_uuid, from->feature_level);
        store_starts(o);
        return PEERS_START_GOOD;
}

static peers_start judge(struct old_copies *o, const peer_hello *from, start_mark *ret_known) {
        const member *m = node_find_member(o->node, membership_raft_id(&from->disk_uuid));
        const peers_start twin = twins_judge(o->twins, from);
        const bool was_refused = starts_is_refused(&o->starts.file, &from->disk_uuid, &from->start);
        /* HELLO lists only the last few starts, so a refusal must follow a copy that restarts while it waits. */
        if (twin == PEERS_START_LATER && was_refused && m != NULL)
                (void) refuse(o, from);
        if (twin != PEERS_START_GOOD || was_refused) {
                *ret_known = starts_never;
                return twin == PEERS_START_LATER ? twin : m != NULL ? refuse(o, from) : PEERS_START_OLD_COPY;
        }
        return m != NULL ? judge_member(o, from, ret_known) : judge_stranger(o, from, ret_known);
}

/* Says that somebody isn't let in: of a copy that stands elsewhere once an hour, since it changes nothing here. */
static void say_refused(struct old_copies *o, const peer_hello *from, bool elsewhere) {
        uint32_t more;
        if (elsewhere && rq_log_allowed(&o->limit_elsewhere, &more))
                rq_log_event(LOG_NOTICE, RQ_MSG_NODE_FOREIGN,
                             "Rejected the node at %s, which runs on a copy of the data directory of node \"%s\" (%u "
                             "more)",
                             from->raft_addr, from->node_id, more);
        else if (!elsewhere && rq_log_allowed(&o->limit, &more))
                rq_log_event(
                        LOG_WARNING, RQ_MSG_NOT_VOTING,
                        "Node \"%s\" at %s comes with an older copy of its data folder, and may have forgotten what it "
                        "promised: it isn't let in "
                        "before it joins again as a new node, which it does by itself once there is a leader (%u more)",
                        from->node_id, from->raft_addr, more);
}

peers_start old_copies_on_start(struct old_copies *o, const peer_hello *from, peer_old_copy *ret_told) {
        const raft_id id = membership_raft_id(&from->disk_uuid);
        const starts_seen *seen = starts_find(&o->starts.file, &from->disk_uuid);
        start_mark known = seen != NULL ? seen->mark : (start_mark) {0};
        const peers_start verdict = judge(o, from, &known);
        if (verdict != PEERS_START_OLD_COPY)
                return verdict;
        const bool elsewhere = is_elsewhere(o->node, from);
        const raft_id leader = node_leader(o->node);
        if (elsewhere)
                known = starts_never; /* an older build takes the start that is known for one of its own */
        *ret_told = (peer_old_copy) { .number = known.number, .nonce = known.nonce, .elsewhere = elsewhere,
                                      .led = !elsewhere && leader != 0 && leader != id };
        say_refused(o, from, elsewhere);
        return PEERS_START_OLD_COPY;
}

/* Lists the members that this node knows of. A node without -join learns from it where to ask to be
 * taken in. */
static void list_members(const node_context *node, const peer_hello *first, char *out, size_t size) {
        const membership *m = node_members(node);
        size_t at = (size_t) snprintf(out, size, "%s", first->raft_addr);
        for (uint32_t i = 0; m != NULL && i < m->count && at < size; i++)
                if (membership_raft_id(&m->members[i].disk_uuid) != node->raft_id &&
                    strcmp(m->members[i].raft_addr, first->raft_addr) != 0 &&
                    at + strlen(m->members[i].raft_addr) + 2 < size)
                        at += (size_t) snprintf(out + at, size - at, "%s%s", at > 0 ? "," : "",
                                                m->members[i].raft_addr);
}

/* Writes down that this folder is a copy, and starts this node anew: as one that doesn't vote. False: it couldn't be
 * written, and the other node will say it again. */
static bool begin_as_copy(struct old_copies *o, const starts_file *changed) {
        rq_err r = starts_file_store(o->node->o.io, o->node->o.dir_fd, changed);
        if (r < 0) {
                (void) rq_log_error(r, "Cannot write %s/" STARTS_NAME, o->node->o.dir_path);
                return false;
        }
        o->starts.file = *changed;
        node_restart(o->node);
        return true;
}

/* A lone voter leads wherever it is started: that says nothing. */
bool old_copies_are_led(const node_context *node) {
        const membership *m = node_members(node);
        return m != NULL && membership_voter_count(m) > 1 && node_leader(node) != 0;
}

void old_copies_on_elsewhere(struct old_copies *o, const start_mark *node, const char *where) {
        starts_file file = o->starts.file;
        if (!node_is_running(o->node) || old_copies_are_led(o->node) || starts_file_is_copy(&file))
                return;
        file.is_old_copy = true;
        file.set_aside = false;
        file.join[0] = '\0';
        starts_note(&file, &file.disk_uuid, node, node_members(o->node));
        if (begin_as_copy(o, &file))
                old_copies_say_elsewhere(o->node, where);
}

void old_copies_say_elsewhere(const node_context *node, const char *where) {
        rq_log_event(LOG_ERR, RQ_MSG_NOT_VOTING,
                     "%s is a copy of the data folder of node \"%s\", which goes on without this copy%s%s: this "
                     "node takes no part in its cluster, and has no leader. To make the copies a cluster of their own, "
                     "put a raft/peers.json with their addresses into each data folder. To move the node, stop it "
                     "first, and copy its folder then",
                     node->o.dir_path, node->identity.node_id, where[0] != '\0' ? ", says " : "", where);
}

/* A member says that this folder is an old copy. From now on this node doesn't vote. Once there is
 * a leader, its files are set aside and it comes back as a new node. Until then they stay where
 * they are, for an operator who has nothing better. */
void old_copies_on_told(struct old_copies *o, const peer_hello *from, const peer_old_copy *told) {
        starts_file file = o->starts.file;
        const start_mark known = { told->number, told->nonce };
        char who[MEMBERSHIP_NODE_MAX + MEMBERSHIP_ADDRESS_MAX + 16];
        if (told->elsewhere) {
                (void) snprintf(who, sizeof who, "node \"%s\" at %s", from->node_id, from->raft_addr);
                old_copies_on_elsewhere(o, &known, who);
                return;
        }
        if (!node_is_running(o->node) || o->starts.self.number == 0 ||
            starts_is_ours(&file, &known) || starts_file_is_copy(&file) ||
            (file.is_old_copy && (file.set_aside || !told->led)))
                return;
        file.is_old_copy = true;
        file.set_aside = told->led;
        list_members(o->node, from, file.join, sizeof file.join);
        if (begin_as_copy(o, &file))
                rq_log_event(LOG_ERR, RQ_MSG_NOT_VOTING,
                             "%s is an older copy of this node's data folder, says node \"%s\" at %s: what was "
                             "promised since is forgotten, so this node doesn't vote. %s",
                             o->node->o.dir_path, from->node_id, from->raft_addr,
                             told->led ? "It starts anew and joins again as a new node"
                                       : "Once there is a leader, it joins again as a new node");
}

rq_err old_copies_init(struct old_copies *o, node_context *node, struct twins *twins) {
        o->node = node;
        o->twins = twins;
        o->limit = o->limit_disk = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        o->limit_elsewhere = (rq_log_limit) { .interval_ms = 3600000, .burst = 1 };
        return RQ_OK;
}

const part old_copies_part = { .size = sizeof(struct old_copies) };
