#include "compare/divergence.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/rng.h"
#include "consensus.pb-c.h"
#include "context/store_stream.h"
#include "log/log_fields.h"
#include "snapshot/reseed.h"

enum {
        LOOK_US        = 1000 * 1000,
        FRAMES_MAX     = 16,                     /* of marks, to one member at a time; */
        MORE_US        = 50 * 1000,              /* the rest follows after this pause */
        /* A comparison that is undecided for so long is reported: before, a mark may be on its way. */
        UNDECIDED_US   = 10 * 1000 * 1000,
        TRANSFER_US    = 10 * 1000 * 1000,       /* from one attempt to hand over leadership to the next */
        ASK_STORE_US   = 5 * 1000 * 1000,
        ANEW_US        = 15 * 60 * 1000 * 1000,  /* time for one member to begin anew, before another one may */
        PROFILES_US    = 5 * 1000 * 1000,        /* how long an empty store waits for the others' profiles */
        REPORT_US      = 10 * 1000 * 1000,       /* a member that is joining discards the repair report */
        FOUNDING_INDEX = 2,                      /* the members, and the first leader's empty entry */
};

/* What another member was told, and what the journal said of it. */
typedef struct told {
        raft_id id;                 /* 0: free */
        uint64_t since_us;          /* when the connection began on which the member was told */
        uint64_t profile, generation;
        uint32_t origin;
        uint32_t foreign_keys;      /* of that profile */
        uint16_t report_version;
        uint64_t report_us;         /* when it was last sent */
        mark_cursor marks;
        raft_index digest_index;    /* of the last digest that it was told */
        uint64_t its_generation;    /* as of the last marks that it was told */
        uint64_t logged_profile;
        outcomes_verdict logged;
        bool by_content;            /* the member differs by its content: only more digests can take that back */
        uint64_t undecided_us;      /* since when the comparison is undecided; 0: it isn't */
} told;

struct divergence {
        node_context *node;

        outcomes_table outcomes;
        told told[MEMBERSHIP_COUNT_MAX]; /* this node among them */
        peer_profile profile;       /* of this node's store; digest 0: not known */
        /* Of this node's marks; 0: there are none yet. A repair changes only the lower half. */
        uint64_t generation;
        rq_buf report;              /* this node's repair report, encoded, if the table has it */
        mark_table early_marks;     /* of its store, until the log lists this node as a member */
        uint64_t next_us;
        bool has_news;              /* a digest or a repair report, which the others get before next_us */
        raft_id anew;               /* the member that is to begin anew, as this leader says; 0: none */
        uint64_t anew_us, transfer_us;
        raft_index asked_index;     /* up to where this node's store was asked to compare; 0: it wasn't */
        uint64_t asked_us;
        bool holds_feed; /* this node's store gets no entries for now, though it asks for those from held_index on */
        raft_index held_index;
        bool replay_unchecked; /* the store began empty, and its -fk wasn't compared with the cluster's yet */
        uint64_t replay_from_us; /* until then it waits for that; 0: it doesn't */
        raft_id content_id; /* another member, which differs by the piece of content at content_index; 0: none */
        raft_index content_index;
        struct {
                raft_id id;          /* a member that disagreed with this node, without a majority; 0: none did */
                uint64_t generation; /* of that member's marks */
                uint64_t database;
                outcome_mark own;
        } dispute;
};

/* --- who is there ----------------------------------------------------------- */

static outcomes_member *member_of(struct divergence *d, raft_id id) {
        outcomes_member *m = outcomes_find(&d->outcomes, id);
        const membership *now = m == NULL && !node_is_unformed(d->node) ? node_members(d->node) : NULL;
        if (now == NULL)
                return m;
        outcomes_set_members(&d->outcomes, now);
        return outcomes_find(&d->outcomes, id);
}

static told *told_of(struct divergence *d, raft_id id) {
        told *unused = NULL;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                told *t = &d->told[i];
                if (t->id == id)
                        return t;
                /* A free place, or that of a member that has left. */
                if (unused == NULL && outcomes_find(&d->outcomes, t->id) == NULL)
                        unused = t;
        }
        if (unused != NULL)
                *unused = (told) { .id = id };
        return unused;
}

static const membership *others(const struct divergence *d) {
        const membership *now = node_is_active_member(d->node) ? node_members(d->node) : NULL;
        return now != NULL && now->count > 1 ? now : NULL;
}

/* --- our own store ---------------------------------------------------------- */

static void adopt_early_marks(struct divergence *d, outcomes_member *self) {
        outcomes_take(&d->outcomes, self, d->generation, NULL, 0);
        self->marks = RQ_TAKE(d->early_marks, (mark_table) {0});
        mark_table_seal(&self->marks);
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                d->told[i].marks = (mark_cursor) {0};
}

/* Without memory the table's version stays behind, which keeps this node out of all majorities. */
static void adopt_report(struct divergence *d, outcomes_member *self) {
        const repair_report *report = &d->node->store.report;
        const uint16_t version = repair_report_version(report);
        outcomes_expect_report(self, version);
        if (repair_report_version(&self->report) == version)
                return;
        d->report.size = 0;
        if (repair_report_encode(report, &d->report) >= 0)
                (void) outcomes_take_report(self, d->generation, version, rq_buf_bytes(&d->report));
}

static outcomes_member *myself(struct divergence *d) {
        outcomes_member *m = member_of(d, d->node->raft_id);
        if (m != NULL && d->generation != 0) {
                m->origin = d->node->store.origin;
                m->profile = d->profile.digest;
                m->extensions = d->profile.extensions;
                m->foreign_keys = d->profile.foreign_keys;
                memcpy(m->sqlite_version, d->profile.sqlite_version, sizeof m->sqlite_version);
                if (m->generation != d->generation)
                        adopt_early_marks(d, m);
                adopt_report(d, m);
        }
        return m;
}

static void begin_generation(struct divergence *d, uint64_t generation) {
        d->asked_index = 0;
        d->node->store.refuted = false;
        d->node->state_dirty = true;
        d->dispute.id = 0;
        d->generation = generation;
        mark_table_done(&d->early_marks);
        (void) myself(d);
}

void divergence_on_fetch(struct divergence *d, const peer_profile *profile) {
        uint64_t generation = 0;
        while (generation >> 32 == 0)
                rq_random_bytes(&generation, sizeof generation);
        d->profile = *profile;
        begin_generation(d, generation);
}

void divergence_withdraw(struct divergence *d) {
        if (d->generation != 0)
                begin_generation(d, d->generation >> 32 << 32 | (uint32_t) (d->generation + 1));
}

void divergence_on_report(struct divergence *d) { d->has_news |= myself(d) != NULL; }

void divergence_on_switch(struct divergence *d, uint64_t profile) {
        d->profile.digest = profile;
        d->profile.foreign_keys |= PROFILE_KEYS_SWITCHED;
}

void divergence_on_marks(struct divergence *d, const database_mark *marks, size_t count) {
        if (count == 0 || d->generation == 0)
                return;
        outcomes_member *m = myself(d);
        if (m != NULL)
                outcomes_take(&d->outcomes, m, d->generation, marks, count);
        for (size_t i = 0; m == NULL && i < count; i++)
                mark_table_add(&d->early_marks, marks[i]);
}

/* A node that differs must stop serving, so a contradiction is judged at once. Further equal digests wait for the next
 * periodic check: that visits every database, and a comparison has a digest for each of their tables. */
static void take_digests(struct divergence *d, outcomes_member *m, uint64_t generation, const outcome_mark *digests,
                         size_t count) {
        bool is_urgent = count == 0 || generation != m->generation || m->digests.count == 0;
        outcomes_take_digests(m, generation, digests, count);
        for (size_t i = 0; i < count; i++)
                is_urgent |= outcomes_contradict(&d->outcomes, digests[i]);
        if (is_urgent)
                d->next_us = 0;
        node_wake(d->node);
}

void divergence_on_digest(struct divergence *d, uint64_t database, outcome_mark digest) {
        outcomes_member *m = myself(d);
        if (m == NULL || d->generation == 0)
                return;
        outcome_marks_insert(&d->outcomes.digested, (outcome_mark) { digest.index, database });
        d->has_news |= digest.hash != 0 || m->report_version != 0;
        if (digest.hash == 0)
                return;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) /* another database may have overtaken this one */
                if (d->told[i].digest_index >= digest.index)
                        d->told[i].digest_index = digest.index - 1;
        take_digests(d, m, d->generation, &digest, 1);
}

raft_id divergence_by_content(const struct divergence *d, raft_index *ret_index) {
        *ret_index = d->content_index;
        return d->content_id;
}

bool divergence_digest_of(const struct divergence *d, raft_id id, raft_index index, uint64_t *ret_hash) {
        const outcomes_member *m = outcomes_find((outcomes_table *) (uintptr_t) &d->outcomes, id);
        return m != NULL && outcome_marks_find(&m->digests, index, ret_hash);
}

const outcomes_table *divergence_outcomes(const struct divergence *d) { return &d->outcomes; }

bool divergence_wants_digests(const struct divergence *d) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                const outcomes_member *m = &d->outcomes.members[i];
                if (m->id != 0 && m->generation != 0 && m->digests.count == 0 &&
                    (m->id == d->node->raft_id || peers_is_up(d->node->peers, m->id)))
                        return true;
        }
        return false;
}

/* --- from the others -------------------------------------------------------- */

static void log_profile(struct divergence *d, const outcomes_member *m) {
        told *t = told_of(d, m->id);
        char peer[MEMBERSHIP_NODE_MAX + 32];
        if (t == NULL || d->profile.digest == 0 || m->profile == 0 || t->logged_profile == m->profile)
                return;
        if (((m->foreign_keys ^ d->profile.foreign_keys) & PROFILE_KEYS_SWITCHED) != 0 &&
            m->extensions == d->profile.extensions && strcmp(m->sqlite_version, d->profile.sqlite_version) == 0)
                return; /* one of the two hasn't reached the switch yet */
        t->logged_profile = m->profile;
        if (m->profile == d->profile.digest)
                return;
        const char *name = node_member_name(d->node, m->id),
                   *advice = "writes may have other results there. Install the same on all nodes, one after the other";
        const char *fields[] = { RQ_MSG_PROFILES_DIFFER, rq_log_field_text(peer, sizeof peer, RQ_FIELD_PEER, name),
                                 NULL };
        if (strcmp(m->sqlite_version, d->profile.sqlite_version) != 0)
                rq_log_write(LOG_WARNING, fields, "Node \"%s\" has SQLite %s, this node %s: %s", name,
                             m->sqlite_version, d->profile.sqlite_version, advice);
        else if (m->extensions != d->profile.extensions)
                rq_log_write(LOG_WARNING, fields,
                             "Node \"%s\" has other extensions than this node (-extensions-path; checksum %08" PRIx32
                             ", here %08" PRIx32 "): %s",
                             name, m->extensions, d->profile.extensions,
                             d->holds_feed ? "this node gets no data until it has the same files" : advice);
        else
                rq_log_write(LOG_WARNING, fields,
                             "Node \"%s\" has another build of SQLite %s than this node, another processor, or another "
                             "-fk: %s",
                             name, m->sqlite_version, advice);
}

static void feed_again(struct divergence *d);

void divergence_on_profile(struct divergence *d, const peer_profile *profile) {
        outcomes_member *m = member_of(d, profile->from);
        if (m == NULL)
                return;
        m->profile = profile->digest;
        m->extensions = profile->extensions;
        m->foreign_keys = profile->foreign_keys;
        memcpy(m->sqlite_version, profile->sqlite_version, sizeof m->sqlite_version);
        log_profile(d, m);
        feed_again(d);
}

void divergence_on_outcomes(struct divergence *d, const peer_outcomes *said) {
        outcomes_member *m = member_of(d, said->from);
        if (m == NULL)
                return;
        m->origin = said->origin;
        if (said->content) {
                outcome_mark pieces[PEER_OUTCOMES_MARKS_MAX];
                for (uint32_t i = 0; i < said->count; i++)
                        pieces[i] = (outcome_mark) { said->marks[i].index, said->marks[i].hash };
                take_digests(d, m, said->generation, pieces, said->count);
        } else {
                outcomes_take(&d->outcomes, m, said->generation, said->marks, said->count);
        }
        outcomes_expect_report(m, said->report_version);
}

rq_err divergence_on_repairs(struct divergence *d, const peer_repairs *said) {
        outcomes_member *m = member_of(d, said->from);
        return m != NULL ? outcomes_take_report(m, said->generation, said->version, said->report) : RQ_OK;
}

static void ask_store_to_give_up(struct divergence *d, raft_index index, uint64_t own, uint64_t majority) {
        ipc_link *store = node_store_link(d->node);
        Rq__SetAside body = RQ__SET_ASIDE__INIT;
        uint8_t packed[64];
        body.index = index;
        body.own_hash = own;
        body.majority_hash = majority;
        rq_assert(rq__set_aside__get_packed_size(&body) <= sizeof packed);
        const size_t size = rq__set_aside__pack(&body, packed);
        if (store == NULL || ipc_link_send(store, IPC_SET_ASIDE, 0, rq_bytes_of(packed, size), (rq_bytes) {0}) < 0)
                return;
        d->asked_index = index;
        d->asked_us = rq_clock_mono_us();
}

/* The leader says that this node's store differs. The leader's word isn't enough: all that the
 * other members have said must say so, too. */
void divergence_on_refuted(struct divergence *d, const peer_refuted *said) {
        const raft *r = node_raft(d->node);
        if (!node_is_active(d->node) || d->node->store.out || said->from != raft_leader_of(r) ||
            said->term != raft_term_of(r) ||
            !outcomes_confirms(&d->outcomes, d->node->raft_id, said->from, said->index, said->own, said->majority))
                return;
        if (d->asked_index == 0 || rq_clock_mono_us() - d->asked_us >= ASK_STORE_US)
                ask_store_to_give_up(d, said->index, said->own, said->majority);
}

/* A store that repairs single databases is asked at once: it keeps its files until it has a better copy, and needs no
 * leader. Returns whether it may still be acting on that, so that the node's other databases stay in service. */
static bool repairs_by_itself(struct divergence *d, const outcomes_judgement *own, uint64_t now_us) {
        const ipc_link *store = node_store_link(d->node);
        if (!outcomes_is_refuted(own) || d->node->store.out || store == NULL ||
            ipc_link_protocol_minor(store) < IPC_MINOR_REPAIR || !driver_stream(d->node->driver)->has_databases ||
            driver_feature_level(d->node->driver) < REPAIR_LEVEL)
                return false;
        if (d->asked_index == 0 || d->asked_us + ASK_STORE_US <= now_us)
                ask_store_to_give_up(d, own->index, own->own, own->majority);
        return d->asked_index != 0 && !d->node->store.refuted && d->asked_us + LOOK_US > now_us;
}

/* --- to the others ---------------------------------------------------------- */

/* Finds out whether a member can be told something now, and what it was told before. */
static bool reach(struct divergence *d, raft_id id, told **ret_told) {
        peers_view view;
        told *t = told_of(d, id);
        if (t == NULL || !peers_view_of(d->node->peers, id, &view) || !view.up ||
            view.protocol_minor < PEER_MINOR_OUTCOMES)
                return false;
        if (t->since_us != view.since_us) { /* behind a new connection may be another process */
                t->since_us = view.since_us;
                t->profile = t->generation = 0;
        }
        *ret_told = t;
        return true;
}

static peer_outcomes message_to(const struct divergence *d, const told *t, bool content) {
        return (peer_outcomes) { .from = d->node->raft_id,
                                 .to = t->id,
                                 .generation = d->generation,
                                 .origin = t->origin,
                                 .report_version = t->report_version,
                                 .content = content };
}

/* A member of version 0.4 gets only the marks of the default database. */
static void tell_marks(struct divergence *d, told *t, const mark_table *marks, bool of_all_databases) {
        const uint64_t its_generation = outcomes_find(&d->outcomes, t->id)->generation;
        peer_outcomes message = message_to(d, t, false);
        /* A node that joins discards marks until it knows the members. One that repairs a database keeps them. */
        if (t->its_generation >> 32 != its_generation >> 32)
                t->marks = (mark_cursor) {0};
        t->its_generation = its_generation;
        for (int frames = 0; frames < FRAMES_MAX && mark_table_has_unread(marks, &t->marks); frames++) {
                mark_cursor next = t->marks;
                message.count = (uint32_t) mark_table_read(marks, &next, message.marks, PEER_OUTCOMES_MARKS_MAX);
                while (!of_all_databases && message.count > 0 && message.marks[message.count - 1].database != 0)
                        message.count--;
                if (message.count > 0 && peers_send_outcomes(d->node->peers, &message) < 0)
                        return; /* sent at the next look */
                t->marks = next;
        }
        const uint64_t more_us = rq_clock_mono_us() + MORE_US;
        if (mark_table_has_unread(marks, &t->marks) && more_us < d->next_us)
                d->next_us = more_us;
}

static void tell_digests(struct divergence *d, told *t, const outcome_marks *pieces) {
        peer_outcomes message = message_to(d, t, true);
        size_t i = 0;
        while (i < pieces->count && pieces->v[i].index <= t->digest_index)
                i++;
        while (i < pieces->count) {
                for (message.count = 0; i < pieces->count && message.count < PEER_OUTCOMES_MARKS_MAX; i++)
                        message.marks[message.count++] = (database_mark) { 0, pieces->v[i].index, pieces->v[i].hash };
                if (peers_send_outcomes(d->node->peers, &message) < 0)
                        return; /* sent at the next look */
                t->digest_index = message.marks[message.count - 1].index;
        }
}

/* False: the member must not get marks yet. */
static bool tell_report(struct divergence *d, told *t, const outcomes_member *self) {
        static const uint8_t empty[4];
        const uint64_t now_us = rq_clock_mono_us(), metered_us = peers_report_interval_us(d->node->peers, t->id);
        const uint16_t version = self->report_version;
        const peer_repairs message = {
                .from = self->id, .to = t->id, .generation = d->generation, .version = version,
                .report = version != 0 ? rq_buf_bytes(&d->report) : rq_bytes_of(empty, sizeof empty),
        };
        if (t->report_version == version && (version == 0 || now_us - t->report_us < REPORT_US + metered_us))
                return true;
        if (repair_report_version(&self->report) != version || peers_send_repairs(d->node->peers, &message) < 0)
                return false;
        t->report_version = version;
        t->report_us = now_us;
        return true;
}

static void tell(struct divergence *d, raft_id id, const outcomes_member *self) {
        peers_view view;
        told *t;
        if (d->generation == 0 || d->profile.digest == 0 || !reach(d, id, &t))
                return;
        if (t->profile != d->profile.digest || t->foreign_keys != d->profile.foreign_keys) {
                peer_profile profile = d->profile;
                profile.from = d->node->raft_id;
                profile.to = id;
                if (peers_send_profile(d->node->peers, &profile) < 0)
                        return;
                t->profile = d->profile.digest;
                t->foreign_keys = d->profile.foreign_keys;
        }
        const bool knows_digests = peers_view_of(d->node->peers, id, &view) &&
                                   view.protocol_minor >= PEER_MINOR_DIGESTS;
        const bool knows_reports = knows_digests && view.protocol_minor >= PEER_MINOR_REPAIR;
        if (t->generation != d->generation || t->origin != self->origin) {
                /* It may be long until there is something to say, and what was said before is of
                 * another database. */
                const peer_outcomes nothing = { .from = d->node->raft_id,
                                                .to = id,
                                                .generation = d->generation,
                                                .origin = self->origin,
                                                .report_version = knows_reports ? self->report_version : 0,
                                                .content = true };
                if (knows_digests && peers_send_outcomes(d->node->peers, &nothing) < 0)
                        return;
                t->marks = (mark_cursor) {0};
                t->digest_index = 0;
                t->report_version = 0;
        }
        t->generation = d->generation;
        t->origin = self->origin;
        if (knows_reports && !tell_report(d, t, self))
                return;
        tell_marks(d, t, &self->marks, knows_digests && view.protocol_minor >= PEER_MINOR_DATABASE_MARKS);
        if (knows_digests)
                tell_digests(d, t, &self->digests);
}

/* --- what is said of it ----------------------------------------------------- */

static void log_verdict(struct divergence *d, told *t, const outcomes_judgement *j) {
        const char *self = t->id == d->node->raft_id ? " (this one)" : "";
        char peer[MEMBERSHIP_NODE_MAX + 32], index[48], outcomes[96] = "outcomes of the log's entries up to";
        if (j->database != 0)
                (void) snprintf(outcomes, sizeof outcomes, "outcomes in the database with ID %" PRIu64 " up to",
                                j->database);
        const char *what = j->content ? "content as of" : outcomes;
        const char *fields[] = { RQ_MSG_DIVERGED,
                                 rq_log_field_text(peer, sizeof peer, RQ_FIELD_PEER, node_member_name(d->node, t->id)),
                                 rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, j->index), NULL };
        if (j->verdict == OUTCOMES_DIFFERENT && !outcomes_is_refuted(j))
                rq_log_write(LOG_ERR, fields,
                             "Node \"%s\"%s has other %s index %" PRIu64 " than a majority of the nodes (%016" PRIx64
                             ", not %016" PRIx64 "), but not the same SQLite, extensions, -fk and kind of processor as "
                                                 "these: make them equal, then it is seeded anew by itself",
                             node_member_name(d->node, t->id), self, what, j->index, j->own, j->majority);
        else if (j->verdict == OUTCOMES_DIFFERENT)
                rq_log_write(LOG_ERR, fields,
                             "Node \"%s\"%s has other %s index %" PRIu64 " than a majority of the nodes (%016" PRIx64
                             ", not %016" PRIx64 "): its database is to be kept aside, and seeded anew",
                             node_member_name(d->node, t->id), self, what, j->index, j->own, j->majority);
        else if (j->verdict == OUTCOMES_UNDECIDED)
                rq_log_write(LOG_ERR, fields,
                             "The nodes have different %s index %" PRIu64 ", node \"%s\"%s %016" PRIx64
                             ", and no majority agrees: "
                             "nothing is done about it. Compare the databases, and remove the nodes whose is wrong",
                             what, j->index, node_member_name(d->node, t->id), self, j->own);
        else
                rq_log_write(LOG_NOTICE, fields,
                             "Node \"%s\"%s agrees with a majority of the nodes again, at index %" PRIu64,
                             node_member_name(d->node, t->id), self, j->index);
}

static void note_content(struct divergence *d, raft_id id, const outcomes_judgement *j) {
        if (j->verdict != OUTCOMES_DIFFERENT || !j->content || id == d->node->raft_id ||
            !peers_is_up(d->node->peers, id))
                return;
        d->content_id = id;
        d->content_index = j->index;
}

/* Logs each change of what is known of a member, in one line. Not knowing is no news: that is so
 * between beginning anew and the next mark. */
static void say(struct divergence *d, raft_id id, uint64_t now_us) {
        const outcomes_judgement j = outcomes_judge(&d->outcomes, id);
        const outcomes_member *m = outcomes_find(&d->outcomes, id);
        told *t = told_of(d, id);
        note_content(d, id, &j);
        if (t == NULL || j.verdict == OUTCOMES_UNKNOWN ||
            (j.verdict == OUTCOMES_EQUAL && t->by_content && m->digests.count == 0) ||
            (j.verdict == OUTCOMES_EQUAL && t->logged == OUTCOMES_DIFFERENT && repair_report_has_stopped(&m->report)))
                return;
        if (j.verdict != OUTCOMES_UNDECIDED)
                t->undecided_us = 0;
        else if (t->undecided_us == 0)
                t->undecided_us = now_us;
        if (j.verdict == t->logged || (j.verdict == OUTCOMES_UNDECIDED && now_us - t->undecided_us < UNDECIDED_US))
                return;
        if (j.verdict != OUTCOMES_EQUAL || t->logged != OUTCOMES_UNKNOWN)
                log_verdict(d, t, &j);
        t->logged = j.verdict;
        t->by_content = j.verdict != OUTCOMES_EQUAL && j.content;
}

/* Remembers a dispute beyond the few marks that are kept. It ends when a majority confirms this node, or when one of
 * the two stores starts again. */
static void note_dispute(struct divergence *d, const outcomes_judgement *own) {
        outcomes_set confirming = 0;
        bool is_open = false;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                const outcomes_member *m = &d->outcomes.members[i];
                uint64_t hash;
                if (m->id != 0 && d->dispute.id == 0 && own->verdict == OUTCOMES_UNDECIDED &&
                    outcomes_hash_at(m, own, &hash) && hash != own->own) {
                        d->dispute.id = m->id;
                        d->dispute.generation = m->generation;
                        d->dispute.database = own->database;
                        d->dispute.own = (outcome_mark) { .index = own->index, .hash = own->own };
                }
        }
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX && d->dispute.id != 0; i++) {
                const outcomes_member *m = &d->outcomes.members[i];
                is_open |= m->id == d->dispute.id && m->generation == d->dispute.generation;
                if (outcomes_has(&d->outcomes, m->id, d->dispute.own.index, d->dispute.own.hash))
                        confirming |= outcomes_set_of(&d->outcomes, m->id);
        }
        if (!is_open || outcomes_is_majority(&d->outcomes, confirming, d->dispute.database))
                d->dispute.id = 0;
}

bool divergence_is_disputed(const struct divergence *d) { return d->dispute.id != 0; }

/* --- the leader ------------------------------------------------------------- */

/* Hands leadership over. This leader's store lacks the outcomes of the majority, and a member that
 * has them is to lead: best one that agrees in all else, too, and then the one whose log is
 * furthest. Another may need a snapshot first, and this store can't give one. */
static void hand_over(struct divergence *d, const outcomes_judgement *j, uint64_t now_us) {
        peers_view view;
        raft_progress_view progress;
        raft_id next = 0;
        raft_index furthest = 0;
        bool next_agrees = false;
        if (d->transfer_us != 0 && now_us - d->transfer_us < TRANSFER_US)
                return;
        d->transfer_us = now_us;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                const outcomes_member *m = &d->outcomes.members[i];
                if (m->id == 0 || !m->voter || m->id == d->node->raft_id ||
                    !outcomes_has(&d->outcomes, m->id, j->index, j->majority) ||
                    !peers_view_of(d->node->peers, m->id, &view) || !view.up ||
                    !raft_progress_of(node_raft(d->node), m->id, &progress))
                        continue;
                const bool agrees = outcomes_judge(&d->outcomes, m->id).verdict != OUTCOMES_DIFFERENT;
                if (next != 0 && (agrees != next_agrees ? next_agrees : progress.match <= furthest))
                        continue;
                next = m->id;
                next_agrees = agrees;
                furthest = progress.match;
        }
        if (next == 0 || driver_transfer(d->node->driver, next) < 0)
                return;
        rq_log_event(LOG_WARNING, RQ_MSG_DIVERGED,
                     "This node leads, but its outcomes are not those of a majority: handing leadership over "
                     "to node \"%s\"",
                     node_member_name(d->node, next));
        node_wake(d->node);
}

/* Whether a member is still beginning anew. As long as it isn't equal again, no other member may
 * begin. */
static bool is_busy(struct divergence *d, uint64_t now_us) {
        if (d->anew == 0 || outcomes_find(&d->outcomes, d->anew) == NULL || now_us - d->anew_us >= ANEW_US)
                return false;
        return outcomes_judge(&d->outcomes, d->anew).verdict != OUTCOMES_EQUAL;
}

static void refute(struct divergence *d, raft_id id, uint64_t now_us) {
        const outcomes_judgement j = outcomes_judge(&d->outcomes, id);
        told *t;
        if (id == d->node->raft_id || !outcomes_is_refuted(&j) ||
            !outcomes_has(&d->outcomes, d->node->raft_id, j.index, j.majority) || !reach(d, id, &t))
                return;
        if (d->anew != id && is_busy(d, now_us))
                return;
        if (d->anew != id)
                d->anew_us = now_us;
        d->anew = id;
        const peer_refuted message = {
                .from = d->node->raft_id,
                .to = id,
                .term = node_term(d->node),
                .index = j.index,
                .own = j.own,
                .majority = j.majority,
        };
        (void) peers_send_refuted(d->node->peers, &message);
}

static void lead(struct divergence *d, const membership *now, uint64_t now_us) {
        const raft *r = node_raft(d->node);
        if (raft_role_of(r) != RAFT_LEADER || !raft_commit_is_current(r) || raft_transfer_is_under_way(r) ||
            now->joint) {
                d->anew = 0;
                return;
        }
        const outcomes_judgement own = outcomes_judge(&d->outcomes, d->node->raft_id);
        if (own.verdict == OUTCOMES_DIFFERENT) {
                hand_over(d, &own, now_us);
                return;
        }
        if (d->node->store.out &&
            now_us - d->transfer_us >= TRANSFER_US) { /* the store has started anew, and nothing is compared yet */
                d->transfer_us = now_us;
                (void) driver_transfer(d->node->driver, 0);
        }
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (d->outcomes.members[i].id != 0)
                        refute(d, d->outcomes.members[i].id, now_us);
}

/* --- learners with other extensions ------------------------------------------ */

/* Whether this node's store is to get no entries until its extensions are the leader's. This
 * concerns learners only: voters are changed one by one while writes go on. A learner that is new
 * waits until it knows the leader's extensions; any other learner has been fed before. */
static bool must_hold(const struct divergence *d, raft_index index) {
        const raft *r = node_raft(d->node);
        divergence_view leader;
        if (node_is_unformed(d->node) || d->profile.digest == 0 || raft_is_voter(r))
                return false;
        if (!divergence_view_of(d, raft_leader_of(r), &leader) || leader.profile == 0)
                return index == 0;
        return leader.extensions != d->profile.extensions;
}

/* After a switch of foreign keys, a node may have any -fk. But the entries before the switch must run with the
 * cluster's initial value, so an empty store with another one needs a snapshot. This is decided once, by the first
 * profiles that are heard: a later switch must not discard a database that has been serving. Returns whether a
 * snapshot was requested. */
static bool reseeds_instead_of_replay(struct divergence *d) {
        const raft *r = node_raft(d->node);
        bool differs = false, heard = false;
        if (!d->replay_unchecked || node_is_unformed(d->node))
                return false;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                const outcomes_member *m = &d->outcomes.members[i];
                if (m->id == 0 || m->id == d->node->raft_id || m->profile == 0)
                        continue;
                const bool switched = (m->foreign_keys & PROFILE_KEYS_SWITCHED) != 0;
                heard |= switched || m->id == raft_leader_of(r) || raft_role_of(r) == RAFT_LEADER;
                differs |= switched && ((m->foreign_keys ^ d->profile.foreign_keys) & PROFILE_KEYS_INITIALLY) != 0;
        }
        if (!differs) {
                d->replay_unchecked = !heard;
                return false;
        }
        if (reseed_store(d->node, raft_commit_of(r) ?: 1, "the log begins with another -fk than this node has") < 0)
                return true; /* the store is gone, and will send FETCH again */
        d->replay_unchecked = d->holds_feed = false;
        return true;
}

/* Whether the replay waits for that decision. Not for long: the other stores may be down. */
static bool awaits_profiles(struct divergence *d) {
        const uint64_t now_us = rq_clock_mono_us();
        if (!d->replay_unchecked || d->replay_from_us == 0 || others(d) == NULL)
                return false;
        if (node_leader(d->node) == 0)
                d->replay_from_us = now_us + PROFILES_US;
        return now_us < d->replay_from_us;
}

bool divergence_holds_feed(struct divergence *d, raft_index index) {
        const bool has_log = !node_is_unformed(d->node) && raft_trail_of(node_raft(d->node))->last > FOUNDING_INDEX;
        d->replay_from_us = has_log ? rq_clock_mono_us() + PROFILES_US : 0;
        d->replay_unchecked = index == 0 && d->node->store.last_fetch.wanted == 0 && d->profile.digest != 0;
        d->holds_feed = false;
        d->held_index = index;
        if (reseeds_instead_of_replay(d))
                return true;
        d->holds_feed = must_hold(d, index) || awaits_profiles(d);
        return d->holds_feed;
}

static void feed_again(struct divergence *d) {
        if (d->node->store.last_fetch.from == 0) /* the store has gone, and will ask again */
                return;
        if (reseeds_instead_of_replay(d) || !d->holds_feed || must_hold(d, d->held_index) || awaits_profiles(d))
                return;
        d->holds_feed = false;
        store_stream_open(d->node, &d->node->store.last_fetch);
}

/* --- the step --------------------------------------------------------------- */

static uint64_t next_deadline_us(const void *arg) {
        const struct divergence *d = arg;
        return others(d) != NULL ? d->next_us : UINT64_MAX;
}

static void step(void *arg) {
        struct divergence *d = arg;
        const membership *now = others(d);
        const uint64_t now_us = rq_clock_mono_us();
        d->node->store.refuted = d->node->store.refuted && now != NULL;
        if (now == NULL && d->holds_feed && !node_is_stopping(d->node)) /* the last other member has left */
                feed_again(d);
        const bool is_due = now_us >= d->next_us;
        if (now == NULL || (!RQ_TAKE(d->has_news, false) && !is_due))
                return;
        if (is_due)
                d->next_us = now_us + LOOK_US;
        outcomes_set_members(&d->outcomes, now);
        const outcomes_member *self = myself(d);
        if (self == NULL)
                return;
        for (const outcomes_member *m = d->outcomes.members; m < d->outcomes.members + MEMBERSHIP_COUNT_MAX; m++)
                if (m->id != 0 && m != self)
                        tell(d, m->id, self);
        if (!is_due)
                return;
        d->content_id = 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                const outcomes_member *m = &d->outcomes.members[i];
                if (m->id == 0)
                        continue;
                if (m != self)
                        log_profile(d, m);
                say(d, m->id, now_us);
        }
        const outcomes_judgement own = outcomes_judge(&d->outcomes, d->node->raft_id);
        const bool awaits_store = repairs_by_itself(d, &own, now_us);
        if (!awaits_store && d->node->store.refuted != outcomes_is_refuted(&own)) {
                d->node->store.refuted = !d->node->store.refuted;
                store_stream_refuted(d->node);
        }
        note_dispute(d, &own);
        feed_again(d);
        if (!awaits_store)
                lead(d, now, now_us);
}

/* --- status ----------------------------------------------------------------- */

bool divergence_view_of(const struct divergence *d, raft_id id, divergence_view *ret_view) {
        const outcomes_member *m = outcomes_find((outcomes_table *) (uintptr_t) &d->outcomes, id);
        if (m == NULL)
                return false;
        *ret_view = (divergence_view) {
                .generation = m->generation,
                .origin = m->origin,
                .report = &m->report,
                .profile = m->profile,
                .extensions = m->extensions,
                .sqlite_version = m->sqlite_version,
        };
        return true;
}

bool divergence_has_differed(const struct divergence *d, raft_id id) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (d->told[i].id == id)
                        return d->told[i].logged == OUTCOMES_DIFFERENT;
        return false;
}

outcomes_judgement divergence_summary_of(const struct divergence *d, raft_id id) {
        outcomes_judgement j = outcomes_summarize(&d->outcomes, d->node->raft_id, id);
        const raft_index applied = driver_stream(d->node->driver)->applied;
        if (j.verdict == OUTCOMES_EQUAL && j.index > applied) /* a database is still running an earlier write */
                j.index = applied;
        return j;
}

bool divergence_same_extensions(const struct divergence *d, raft_id id) {
        divergence_view view;
        if (d->profile.digest == 0 || !divergence_view_of(d, id, &view) ||
            (view.profile == 0 && d->profile.extensions == 0))
                return true;
        return view.profile != 0 && view.extensions == d->profile.extensions;
}

const char *divergence_verdict_text(outcomes_verdict verdict) {
        switch (verdict) {
        case OUTCOMES_UNKNOWN: return "unknown";
        case OUTCOMES_EQUAL: return "equal";
        case OUTCOMES_DIFFERENT: return "different";
        case OUTCOMES_UNDECIDED: return "undecided";
        }
        return "unknown";
}

rq_err divergence_init(struct divergence *d, node_context *node) {
        d->node = node;
        return RQ_OK;
}

static void release(void *arg) {
        struct divergence *d = arg;
        outcomes_done(&d->outcomes);
        rq_buf_done(&d->report);
        mark_table_done(&d->early_marks);
}

const part divergence_part = {
        .size = sizeof(struct divergence), .step = step, .deadline_us = next_deadline_us, .done = release,
};
