#include "witness/safety.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "base/assert.h"
#include "base/clock.h"
#include "witness/witness_log.h"
#include "witness/witness_memory.h"

enum {
        LOOK_US  = 250 * 1000,
        TELL_US  = 2 * 1000 * 1000,  /* also if nothing is new */
        FRESH_US = 10 * 1000 * 1000, /* so long the leader's word counts */
        LOOKS    = 4,                /* a follower keeps up if it has what was committed so many looks ago */
};

struct safety {
        node_context *node;
        const struct log_release *log_release;

        peer_safety now;             /* as this leader judges, or as the leader has said at ... */
        uint64_t heard_us;           /* ... this time */
        peer_safety log;             /* what the witness has said last; on a witness: what it has told */
        raft_id write_mib_of;        /* the witness whose limit is known, from itself or from any leader */
        uint16_t write_mib;
        witness_memory memory;       /* on a witness */
        raft_term term;              /* in which this node judged last */
        raft_index commits[LOOKS];   /* at the last looks, the oldest first */
        uint64_t look_us, tell_us;
        bool seal_failed;            /* at the last attempt */
        rq_log_limit seal_limit;
};

const member *safety_witness(const node_context *node) {
        return !node_is_member(node) ? NULL : membership_witness(node_members(node));
}

static bool is_on_one_disk(safety_level level) { return level == SAFETY_ALONE || level == SAFETY_STOPPED; }

peer_safety safety_of(const struct safety *s) {
        const bool holds = safety_witness(s->node) != NULL && s->now.from != 0 &&
                           s->now.from == node_leader(s->node) &&
                           rq_clock_mono_us() - s->heard_us < FRESH_US;
        return holds ? s->now : (peer_safety) {0};
}

/* --- words ------------------------------------------------------------------ */

const char *safety_text(const struct safety *s, char text[static SAFETY_TEXT_BYTES]) {
        const peer_safety now = safety_of(s);
        const char *leader = node_member_name(s->node, now.from), *other = node_member_name(s->node, now.other),
                   *is = now.other_away ? "away" : "behind";
        const time_t seconds = (time_t) (now.since_us / 1000000);
        char since[32] = "?";
        struct tm tm;
        if (gmtime_r(&seconds, &tm) != NULL)
                (void) strftime(since, sizeof since, "%Y-%m-%dT%H:%M:%SZ", &tm);
        if (now.level == SAFETY_UNKNOWN)
                (void) snprintf(text, SAFETY_TEXT_BYTES, "not known: no full node leads");
        else if (now.level == SAFETY_FULL_NODES)
                (void) snprintf(text, SAFETY_TEXT_BYTES, "on %.60s and %.60s%s", leader, other,
                                now.witness_away ? " (the witness is away, so neither may fail)" : "");
        else if (now.level == SAFETY_WITNESS)
                (void) snprintf(text, SAFETY_TEXT_BYTES, "on %.60s and the witness (%.60s is %s)", leader, other, is);
        else if (now.level == SAFETY_STOPPED)
                (void) snprintf(text, SAFETY_TEXT_BYTES, "refused since %s: the witness is full (%.60s is %s)", since,
                                other, is);
        else if (now.other == 0)
                (void) snprintf(text, SAFETY_TEXT_BYTES, "on %.60s alone since %s: there is no other full voter",
                                leader, since);
        else
                (void) snprintf(text, SAFETY_TEXT_BYTES, "on %.60s alone since %s: the witness is full (%.60s is %s)",
                                leader, since, other, is);
        return text;
}

static void log_change(const struct safety *s, safety_level before) {
        const safety_level level = s->now.level;
        char text[SAFETY_TEXT_BYTES];
        if (level == before || (before == SAFETY_UNKNOWN && level == SAFETY_FULL_NODES))
                return;
        if (is_on_one_disk(level))
                rq_log_warning("Writes are %s", safety_text(s, text));
        else
                rq_log_notice("Writes are %s", safety_text(s, text));
}

/* --- the leader ------------------------------------------------------------- */

static bool is_heard(const node_context *node, raft_id id, uint64_t now_us, raft_progress_view *ret_progress) {
        return raft_progress_of(node_raft(node), id, ret_progress) && peers_is_up(node->peers, id) &&
               ret_progress->contact_us != 0 && now_us - ret_progress->contact_us < node->o.config.election_us;
}

/* Finds the full voter that is furthest, among those that answer if one does. */
static void find_other(const node_context *node, uint64_t now_us, peer_safety *s, raft_progress_view *ret_progress) {
        const membership *m = node_members(node);
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                raft_progress_view p = {0};
                if (!m->members[i].voter || m->members[i].witness || id == node->raft_id)
                        continue;
                const bool away = !is_heard(node, id, now_us, &p);
                if (s->other != 0 && (away != s->other_away ? away : p.match <= ret_progress->match))
                        continue;
                s->other = id;
                s->other_away = away;
                *ret_progress = p;
        }
}

static uint16_t known_write_mib(const struct safety *s) {
        return s->write_mib_of == membership_raft_id(&safety_witness(s->node)->disk_uuid) ? s->write_mib
                                                                                          : WRITE_MIB_UNHEARD;
}

static void note_write_mib(struct safety *s, uint16_t write_mib) {
        const member *witness = safety_witness(s->node);
        if (witness == NULL || write_mib == WRITE_MIB_UNHEARD)
                return;
        s->write_mib_of = membership_raft_id(&witness->disk_uuid);
        s->write_mib = write_mib;
}

static peer_safety judge(const struct safety *s, const member *witness, uint64_t now_us) {
        const raft_id id = membership_raft_id(&witness->disk_uuid);
        const peer_safety log = s->log.from == id ? s->log : (peer_safety) {0};
        raft_progress_view other = {0}, ignored;
        peer_safety now = {
                .from = s->node->raft_id, .witness_away = !is_heard(s->node, id, now_us, &ignored), .full = log.full,
                .stops = log.stops, .base_index = log.base_index, .bytes = log.bytes, .bytes_max = log.bytes_max,
                .write_mib = known_write_mib(s),
        };
        find_other(s->node, now_us, &now, &other);
        /* Of a voter that hasn't answered in this term, only the witness knows whether it can be completed. */
        const bool gap = other.contact_us != 0 && other.next <= log.base_index;
        if (now.other == 0)
                now.level = SAFETY_ALONE;
        else if ((!now.other_away && other.match >= s->commits[0]) || now.witness_away || !witness->voter)
                now.level = SAFETY_FULL_NODES; /* without the witness nothing else is committed */
        else if (log.from == 0)
                now.level = SAFETY_UNKNOWN;
        else
                now.level = !log.full && !gap ? SAFETY_WITNESS : log.stops ? SAFETY_STOPPED : SAFETY_ALONE;
        now.since_us = now.level == s->now.level && s->now.since_us != 0 ? s->now.since_us
                       : is_on_one_disk(now.level) && now.level == log.level ? log.since_us
                                                                             : rq_clock_wall_us();
        /* A witness that falls silent takes nothing back of what it has said. */
        if (now.other_away && now.witness_away && s->now.from == s->node->raft_id) {
                now.level = s->now.level;
                now.since_us = s->now.since_us;
        }
        return now;
}

static bool differ(const peer_safety *a, const peer_safety *b) {
        return a->from != b->from || a->level != b->level || a->other != b->other || a->other_away != b->other_away ||
               a->witness_away != b->witness_away || a->write_mib != b->write_mib;
}

static void lead(struct safety *s, const member *witness, uint64_t now_us) {
        const raft *r = node_raft(s->node);
        const membership *m = node_members(s->node);
        const peer_safety before = s->now;
        if (!raft_commit_is_current(r))
                return;
        for (size_t i = 0; i < LOOKS; i++)
                s->commits[i] = i + 1 < LOOKS && s->term == raft_term_of(r) ? s->commits[i + 1] : raft_commit_of(r);
        s->term = raft_term_of(r);
        s->now = judge(s, witness, now_us);
        s->heard_us = now_us;
        if (s->now.level != SAFETY_UNKNOWN)
                log_change(s, before.level);
        if (!differ(&before, &s->now) && now_us < s->tell_us)
                return;
        s->tell_us = now_us + TELL_US;
        for (uint32_t i = 0; i < m->count; i++) {
                peer_safety said = s->now;
                said.to = membership_raft_id(&m->members[i].disk_uuid);
                if (said.to != s->node->raft_id)
                        (void) peers_send_safety(s->node->peers, &said);
        }
}

/* --- the witness ------------------------------------------------------------ */

static void report(struct safety *s, uint64_t now_us) {
        const raft *r = node_raft(s->node);
        const peer_safety log = {
                .from = s->node->raft_id, .to = raft_leader_of(r), .level = s->now.level, .since_us = s->now.since_us,
                .full = witness_log_is_full(s->log_release), .stops = s->node->o.config.witness_stops,
                .base_index = raft_trail_of(r)->base_index, .bytes = s->log_release->held_bytes,
                .bytes_max = s->node->o.config.witness_bytes, .write_mib = witness_memory_write_mib(&s->memory, now_us),
        };
        const bool is_new = log.to != s->log.to || log.full != s->log.full || log.bytes > s->log.bytes;
        if (log.to == 0 || log.to == s->node->raft_id || (!is_new && now_us < s->tell_us) ||
            peers_send_safety(s->node->peers, &log) < 0)
                return;
        s->log = log;
        s->tell_us = now_us + TELL_US;
}

/* --- all -------------------------------------------------------------------- */

void safety_on_peer(struct safety *s, const peer_safety *said) {
        if (node_is_unformed(s->node))
                return;
        if (membership_is_witness(node_members(s->node), said->from)) {
                if (node_find_member(s->node, said->from) == safety_witness(s->node) && !s->node->o.config.witness) {
                        s->log = *said;
                        note_write_mib(s, said->write_mib);
                }
        } else if (said->from == node_leader(s->node) && said->level != SAFETY_UNKNOWN) {
                const safety_level before = s->now.level;
                s->now = *said;
                s->heard_us = rq_clock_mono_us();
                note_write_mib(s, said->write_mib);
                log_change(s, before);
        }
}

static void step(void *arg) {
        struct safety *s = arg;
        const member *witness = safety_witness(s->node);
        if (witness == NULL)
                return;
        const uint64_t now_us = rq_clock_mono_us();
        if (s->node->o.config.witness) {
                report(s, now_us);
        } else if (node_leads(s->node) && now_us >= s->look_us) {
                s->look_us = now_us + LOOK_US;
                lead(s, witness, now_us);
        }
}

static uint64_t next_deadline_us(const void *arg) {
        const struct safety *s = arg;
        return node_leads(s->node) && !s->node->o.config.witness && safety_witness(s->node) != NULL ? s->look_us
                                                                                                    : UINT64_MAX;
}

uint16_t safety_write_mib(const struct safety *s) {
        rq_assert(safety_witness(s->node) != NULL);
        return node_leads(s->node) ? known_write_mib(s) : safety_of(s).write_mib;
}

bool safety_would_overflow(const struct safety *s) {
        const raft *r = node_raft(s->node);
        const peer_safety *log = &s->log;
        const uint64_t coming = raft_trail_bytes_behind(raft_trail_of(r), raft_commit_of(r));
        return node_leads(s->node) && log->stops &&
               (log->full || log->bytes + coming + driver_staged_bytes(s->node->driver) >= log->bytes_max);
}

void safety_note_seal(struct safety *s, raft_index index, rq_err result) {
        s->seal_failed = result < 0;
        if (result < 0 && rq_log_allowed(&s->seal_limit, &(uint32_t) {0}))
                (void) rq_log_error(result, "Cannot encrypt entry %" PRIu64 " for the witness, which gets no more "
                                            "writes", index);
}

bool safety_seal_failed(const struct safety *s) {
        return s->seal_failed && node_leads(s->node) && safety_witness(s->node) != NULL;
}

rq_err safety_init(struct safety *s, node_context *node, const struct log_release *log_release) {
        s->node = node;
        s->log_release = log_release;
        s->seal_limit = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        return RQ_OK;
}

const part safety_part = { .size = sizeof(struct safety), .step = step, .deadline_us = next_deadline_us };
