#include "membership/old_copies.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "log/log_fields.h"
#include "membership/twins.h"
#include "node/starts.h"

struct old_copies {
        starts starts;                  /* of this folder, and of the other members */
        bool unwritten;                 /* the disk lacks a start of a member */
        /* Of lines about members, about copies of them elsewhere, and about this node's disk. */
        rq_log_limit limit, limit_elsewhere, limit_disk;
};

old_copies *old_copies_new(void) {
        old_copies *o = calloc(1, sizeof *o);
        if (o != NULL) {
                o->limit = o->limit_disk = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
                o->limit_elsewhere = (rq_log_limit) { .interval_ms = 3600000, .burst = 1 };
        }
        return o;
}

const peer_start *old_copies_own_start(const consensus *c) { return &c->copies->starts.self; }
const char *old_copies_join(const consensus *c) { return c->copies->starts.file.join; }
bool old_copies_is_one(const consensus *c) { return c->copies->starts.file.is_old_copy; }
bool old_copies_is_elsewhere(const consensus *c) { return starts_file_is_copy(&c->copies->starts.file); }
bool old_copies_may_vote(const consensus *c) { return !c->not_a_voter && !old_copies_is_one(c); }

/* --- this node's folder ----------------------------------------------------- */

/* Loads what this node knows of starts, once in each run. A damaged file is no harm by itself: the
 * other members know this node's starts, and say so. */
rq_err old_copies_load(consensus *c) {
        if (c->copies->starts.counted)
                return RQ_OK;
        rq_err r = starts_file_load(c->o.io, c->o.dir_fd, &c->copies->starts.file);
        if (r == RQ_ECORRUPT)
                rq_log_warning("%s/" STARTS_NAME
                               " is damaged: what this node knew of the starts of other members is lost",
                               c->o.dir_path);
        if (r == RQ_ECORRUPT || r == RQ_ENOENT)
                c->copies->starts.file = (starts_file) {0};
        else if (r < 0)
                return rq_log_error(r, "Cannot read %s/" STARTS_NAME, c->o.dir_path);
        return RQ_OK;
}

/* Counts this start. It is durable before any other node hears of it: otherwise the next start
 * would be taken for an old copy's. */
void old_copies_count_start(consensus *c, const founding *f) {
        starts *s = &c->copies->starts;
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
        rq_err r = starts_file_store(c->o.io, c->o.dir_fd, &s->file);
        if (r < 0) {
                s->self = (peer_start) {0}; /* this node seems to be a build that doesn't count */
                rq_log_warning("Cannot write %s/" STARTS_NAME
                               " (%s): other members can't tell this run from one of an older copy of the folder",
                               c->o.dir_path, rq_err_text(r));
        }
}

/* Whether this folder is to be set aside: a member has said that it is an old copy, or it is what
 * is left of one. */
bool old_copies_sets_aside(const consensus *c) {
        identity self;
        if (c->copies->starts.counted)
                return false; /* a member said so in this run: the next run sets it aside */
        const rq_err r = identity_load(c->o.io, c->o.dir_fd, &self);
        return c->copies->starts.file.set_aside && r >= 0 &&
               rq_uuid_equal(&self.disk_uuid, &c->copies->starts.file.disk_uuid);
}

/* Loads the promises of the members, once in each run, when the cluster is known. Without them an
 * older copy of a member's folder is noticed by its starts alone. */
void old_copies_recall_promises(consensus *c) {
        starts *s = &c->copies->starts;
        if (s->recalled || c->unformed)
                return;
        s->recalled = true;
        rq_err r = promises_file_load(c->o.io, c->o.dir_fd, &c->cluster_id, s->promises,
                                      sizeof s->promises / sizeof s->promises[0]);
        if (r < 0 && r != RQ_ENOENT)
                rq_log_warning("Cannot read %s/" PROMISES_NAME
                               " (%s): what other members had promised before this start isn't known",
                               c->o.dir_path, rq_err_text(r));
}

/* Writes down the starts. If the disk is full they are in memory alone, and this run remembers
 * them. */
static void store_starts(const consensus *c) {
        uint32_t more;
        rq_err r = starts_file_store(c->o.io, c->o.dir_fd, &c->copies->starts.file);
        c->copies->unwritten = r < 0;
        if (r < 0 && rq_log_allowed(&c->copies->limit_disk, &more))
                (void) rq_log_error(r, "Cannot write down what a member said of itself in %s/" STARTS_NAME,
                                    c->o.dir_path);
}

/* Promises are written only behind the starts that gave them. Otherwise the next run would take a member's
 * run for a new one, which had less at its start than it has promised since. */
void old_copies_keep_promises(const consensus *c) {
        const starts *s = &c->copies->starts;
        if (c->unformed || c->storage_failed)
                return;
        if (c->copies->unwritten)
                store_starts(c);
        if (c->copies->unwritten)
                return;
        rq_err r = promises_file_store(c->o.io, c->o.dir_fd, &c->cluster_id, s->promises,
                                       sizeof s->promises / sizeof s->promises[0]);
        if (r < 0)
                rq_log_warning("Cannot write %s/" PROMISES_NAME
                               " (%s): after the next start an older copy of a member's folder may not be noticed",
                               c->o.dir_path, rq_err_text(r));
}

/* --- what members say of themselves ------------------------------------------ */

/* From ACCESS_LEVEL on, a downgraded member must not lower the cluster's level again: that would block revocations,
 * and let nodes join that cannot read the log. Its own store stops instead. */
static bool is_new_level(const consensus *c, const rq_uuid *disk_uuid, uint32_t level) {
        const uint32_t known = old_copies_level_of(c, disk_uuid), of_cluster = driver_feature_level(c->driver);
        if (of_cluster >= ACCESS_LEVEL && known >= ACCESS_LEVEL && level < known && level < of_cluster)
                return false;
        return level != 0 && level != known;
}

/* Notes the feature level of a node. False: it isn't new. */
static bool note_level(consensus *c, const rq_uuid *disk_uuid, uint32_t level) {
        if (!is_new_level(c, disk_uuid, level))
                return false;
        starts_note_level(&c->copies->starts.file, disk_uuid, level, driver_membership(c->driver, NULL));
        return true;
}

/* Notes the start of a node that was listened to before it was known as a member: what it said of
 * itself counts now. False: it isn't new. */
static bool note_said(consensus *c, const membership *m, const member *one) {
        peers_view view;
        if (!peers_view_of(c->peers, membership_raft_id(&one->disk_uuid), &view))
                return false;
        const bool is_new = starts_judge(&c->copies->starts.file, &one->disk_uuid, &view.start) == STARTS_NEW;
        if (is_new)
                starts_note(&c->copies->starts.file, &one->disk_uuid,
                            &(start_mark) { view.start.number, view.start.nonce }, m);
        return note_level(c, &one->disk_uuid, view.feature_level) || is_new;
}

void old_copies_note_members(consensus *c) {
        const membership *m = driver_membership(c->driver, NULL);
        bool noted = false;
        for (uint32_t i = 0; m != NULL && i < m->count; i++)
                noted |= note_said(c, m, &m->members[i]);
        if (noted)
                store_starts(c);
}

void old_copies_take_promise(consensus *c, const raft_message *message) {
        starts_take_promise(&c->copies->starts, message, driver_membership(c->driver, NULL));
}

uint32_t old_copies_level_of(const consensus *c, const rq_uuid *disk_uuid) {
        const starts_seen *seen = starts_find(&c->copies->starts.file, disk_uuid);
        return seen != NULL ? seen->level : 0;
}

/* --- who is an old copy ----------------------------------------------------- */

/* Judges the start of a node that isn't a member. It is kept in memory only, and compared with what
 * this run has heard of that node. Whoever knows this cluster's id can come with one disk uuid
 * after the other, and is to cost neither fsyncs nor places in the file. */
static peers_start judge_stranger(const consensus *c, const peer_hello *from, start_mark *ret_known) {
        const raft_id id = membership_raft_id(&from->disk_uuid);
        peers_view view;
        if (peers_view_of(c->peers, id, &view) && view.start.number > ret_known->number)
                *ret_known = (start_mark) { view.start.number, view.start.nonce };
        const starts_verdict verdict = starts_compare(ret_known, &from->start);
        if (verdict == STARTS_OLD_COPY)
                return PEERS_START_OLD_COPY;
        if (verdict == STARTS_SAME || ret_known->number == 0 ||
            starts_keeps_promise(&c->copies->starts, id, &from->start))
                return PEERS_START_GOOD;
        *ret_known = starts_never;
        return PEERS_START_OLD_COPY;
}

/* Whether something new of this member may be written down now. */
static bool may_note(consensus *c, const peer_hello *from) {
        uint32_t more;
        if (starts_may_note(&c->copies->starts, membership_raft_id(&from->disk_uuid), rq_clock_mono_us()))
                return true;
        if (rq_log_allowed(&c->copies->limit, &more))
                rq_log_warning("Node \"%s\" at %s comes with a new start more often than once a second: it has to wait "
                               "(%u more)",
                               from->node_id, from->raft_addr, more);
        return false;
}

/* A copy that has come back in place of its node is to be the node again. One that stands elsewhere isn't to take
 * the node's place, which may only be away for a moment. */
static bool is_elsewhere(const consensus *c, const peer_hello *from) {
        const raft_id id = membership_raft_id(&from->disk_uuid);
        const member *m = members_find(c, id);
        return peers_is_up(c->peers, id) || (m != NULL && strcmp(m->raft_addr, from->raft_addr) != 0);
}

/* Refuses this start, and all that follow it. Those of the node that is known stay good: it may only
 * be away for a moment, while this one is a copy of its folder elsewhere. */
static peers_start refuse(consensus *c, const peer_hello *from) {
        const starts_seen *seen = starts_find(&c->copies->starts.file, &from->disk_uuid);
        if (seen != NULL && seen->refused == (uint32_t) from->start.nonce)
                return PEERS_START_OLD_COPY;
        if (!may_note(c, from))
                return PEERS_START_LATER;
        starts_refuse(&c->copies->starts.file, &from->disk_uuid, &from->start, driver_membership(c->driver, NULL));
        store_starts(c);
        return PEERS_START_OLD_COPY;
}

/* Judges the start of a member. What is new of it is on disk before its connection counts. */
static peers_start judge_member(consensus *c, const peer_hello *from, start_mark *ret_known) {
        const raft_id id = membership_raft_id(&from->disk_uuid);
        const starts_verdict verdict = starts_compare(ret_known, &from->start);
        const bool levels = is_new_level(c, &from->disk_uuid, from->feature_level);
        /* Noted where it stands elsewhere: after some more starts of its own, the comparison wouldn't tell any more. */
        if (verdict == STARTS_OLD_COPY)
                return is_elsewhere(c, from) ? refuse(c, from) : PEERS_START_OLD_COPY;
        if (verdict == STARTS_SAME && !levels)
                return PEERS_START_GOOD;
        if (verdict == STARTS_NEW && ret_known->number != 0 && twins_may_return(c, from))
                return PEERS_START_LATER;
        /* If no start is known, this may be the very run that gave the promise. */
        if (verdict == STARTS_NEW && ret_known->number != 0 &&
            !starts_keeps_promise(&c->copies->starts, id, &from->start)) {
                *ret_known = starts_never;
                return refuse(c, from);
        }
        if (!may_note(c, from))
                return PEERS_START_LATER;
        if (verdict == STARTS_NEW)
                starts_note(&c->copies->starts.file, &from->disk_uuid,
                            &(start_mark) { from->start.number, from->start.nonce },
                            driver_membership(c->driver, NULL));
        (void) note_level(c, &from->disk_uuid, from->feature_level);
        store_starts(c);
        return PEERS_START_GOOD;
}

static peers_start judge(consensus *c, const peer_hello *from, start_mark *ret_known) {
        const member *m = members_find(c, membership_raft_id(&from->disk_uuid));
        const peers_start twin = twins_judge(c, from);
        const bool was_refused = starts_is_refused(&c->copies->starts.file, &from->disk_uuid, &from->start);
        /* HELLO lists only the last few starts, so a refusal must follow a copy that restarts while it waits. */
        if (twin == PEERS_START_LATER && was_refused && m != NULL)
                (void) refuse(c, from);
        if (twin != PEERS_START_GOOD || was_refused) {
                *ret_known = starts_never;
                return twin == PEERS_START_LATER ? twin : m != NULL ? refuse(c, from) : PEERS_START_OLD_COPY;
        }
        return m != NULL ? judge_member(c, from, ret_known) : judge_stranger(c, from, ret_known);
}

/* Says that somebody isn't let in: of a copy that stands elsewhere once an hour, since it changes nothing here. */
static void say_refused(consensus *c, const peer_hello *from, bool elsewhere) {
        uint32_t more;
        if (elsewhere && rq_log_allowed(&c->copies->limit_elsewhere, &more))
                rq_log_event(LOG_NOTICE, RQ_MSG_NODE_FOREIGN,
                             "Rejected the node at %s, which runs on a copy of the data directory of node \"%s\" (%u "
                             "more)",
                             from->raft_addr, from->node_id, more);
        else if (!elsewhere && rq_log_allowed(&c->copies->limit, &more))
                rq_log_event(
                        LOG_WARNING, RQ_MSG_NOT_VOTING,
                        "Node \"%s\" at %s comes with an older copy of its data folder, and may have forgotten what it "
                        "promised: it isn't let in "
                        "before it joins again as a new node, which it does by itself once there is a leader (%u more)",
                        from->node_id, from->raft_addr, more);
}

peers_start old_copies_on_start(void *arg, const peer_hello *from, peer_old_copy *ret_told) {
        consensus *c = arg;
        const raft_id id = membership_raft_id(&from->disk_uuid);
        const starts_seen *seen = starts_find(&c->copies->starts.file, &from->disk_uuid);
        start_mark known = seen != NULL ? seen->mark : (start_mark) {0};
        const peers_start verdict = judge(c, from, &known);
        if (verdict != PEERS_START_OLD_COPY)
                return verdict;
        const bool elsewhere = is_elsewhere(c, from);
        const raft_id leader = raft_leader_of(driver_raft(c->driver));
        if (elsewhere)
                known = starts_never; /* an older build takes the start that is known for one of its own */
        *ret_told = (peer_old_copy) { .number = known.number, .nonce = known.nonce, .elsewhere = elsewhere,
                                      .led = !elsewhere && leader != 0 && leader != id };
        say_refused(c, from, elsewhere);
        return PEERS_START_OLD_COPY;
}

/* Lists the members that this node knows of. A node without -join learns from it where to ask to be
 * taken in. */
static void list_members(const consensus *c, const peer_hello *first, char *out, size_t size) {
        const membership *m = driver_membership(c->driver, NULL);
        size_t at = (size_t) snprintf(out, size, "%s", first->raft_addr);
        for (uint32_t i = 0; m != NULL && i < m->count && at < size; i++)
                if (membership_raft_id(&m->members[i].disk_uuid) != c->raft_id &&
                    strcmp(m->members[i].raft_addr, first->raft_addr) != 0 &&
                    at + strlen(m->members[i].raft_addr) + 2 < size)
                        at += (size_t) snprintf(out + at, size - at, "%s%s", at > 0 ? "," : "",
                                                m->members[i].raft_addr);
}

/* Writes down that this folder is a copy, and starts this node anew: as one that doesn't vote. False: it couldn't be
 * written, and the other node will say it again. */
static bool begin_as_copy(consensus *c, const starts_file *changed) {
        rq_err r = starts_file_store(c->o.io, c->o.dir_fd, changed);
        if (r < 0) {
                (void) rq_log_error(r, "Cannot write %s/" STARTS_NAME, c->o.dir_path);
                return false;
        }
        c->copies->starts.file = *changed;
        consensus_start_anew(c);
        return true;
}

/* A lone voter leads wherever it is started: that says nothing. */
bool old_copies_are_led(const consensus *c) {
        const membership *m = driver_membership(c->driver, NULL);
        return m != NULL && membership_voter_count(m) > 1 && raft_leader_of(driver_raft(c->driver)) != 0;
}

void old_copies_on_elsewhere(consensus *c, const start_mark *node, const char *where) {
        starts_file file = c->copies->starts.file;
        if (c->unformed || c->storage_failed || c->stopping || old_copies_are_led(c) || starts_file_is_copy(&file))
                return;
        file.is_old_copy = true;
        file.set_aside = false;
        file.join[0] = '\0';
        starts_note(&file, &file.disk_uuid, node, driver_membership(c->driver, NULL));
        if (begin_as_copy(c, &file))
                old_copies_say_elsewhere(c, where);
}

void old_copies_say_elsewhere(const consensus *c, const char *where) {
        rq_log_event(LOG_ERR, RQ_MSG_NOT_VOTING,
                     "%s is a copy of the data folder of node \"%s\", which goes on without this copy%s%s: this "
                     "node takes no part in its cluster, and has no leader. To make the copies a cluster of their own, "
                     "put a raft/peers.json with their addresses into each data folder. To move the node, stop it "
                     "first, and copy its folder then",
                     c->o.dir_path, c->identity.node_id, where[0] != '\0' ? ", says " : "", where);
}

/* A member says that this folder is an old copy. From now on this node doesn't vote. Once there is
 * a leader, its files are set aside and it comes back as a new node. Until then they stay where
 * they are, for an operator who has nothing better. */
void old_copies_on_told(void *arg, const peer_hello *from, const peer_old_copy *told) {
        consensus *c = arg;
        starts_file file = c->copies->starts.file;
        const start_mark known = { told->number, told->nonce };
        char who[MEMBERSHIP_NODE_MAX + MEMBERSHIP_ADDRESS_MAX + 16];
        if (told->elsewhere) {
                (void) snprintf(who, sizeof who, "node \"%s\" at %s", from->node_id, from->raft_addr);
                old_copies_on_elsewhere(c, &known, who);
                return;
        }
        if (c->unformed || c->storage_failed || c->stopping || c->copies->starts.self.number == 0 ||
            starts_is_ours(&file, &known) || starts_file_is_copy(&file) ||
            (file.is_old_copy && (file.set_aside || !told->led)))
                return;
        file.is_old_copy = true;
        file.set_aside = told->led;
        list_members(c, from, file.join, sizeof file.join);
        if (begin_as_copy(c, &file))
                rq_log_event(LOG_ERR, RQ_MSG_NOT_VOTING,
                             "%s is an older copy of this node's data folder, says node \"%s\" at %s: what was "
                             "promised since is forgotten, so this node doesn't vote. %s",
                             c->o.dir_path, from->node_id, from->raft_addr,
                             told->led ? "It starts anew and joins again as a new node"
                                       : "Once there is a leader, it joins again as a new node");
}
