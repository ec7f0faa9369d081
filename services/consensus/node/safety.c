#include "node/safety.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/clock.h"
#include "log/log_fields.h"
#include "node/log_release.h"
#include "node/witness_log.h"
#include "node/witness_memory.h"
#include "peer/peer_seal.h"

enum {
        LOOK_US  = 250 * 1000,
        TELL_US  = 2 * 1000 * 1000,  /* also if nothing is new */
        FRESH_US = 10 * 1000 * 1000, /* so long the leader's word counts */
        LOOKS    = 4,                /* a follower keeps up if it has what was committed so many looks ago */
};

struct safety {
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
        char refusal[2 * SAFETY_TEXT_BYTES];
};

safety *safety_new(void) {
        safety *s = calloc(1, sizeof *s);
        if (s != NULL)
                s->seal_limit = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        return s;
}

static const member *witness_of(const consensus *c) {
        return c->unformed || c->removed ? NULL : membership_witness(driver_membership(c->driver, NULL));
}

static bool leads(const consensus *c) { return raft_role_of(driver_raft(c->driver)) == RAFT_LEADER; }

static bool is_on_one_disk(safety_level level) { return level == SAFETY_ALONE || level == SAFETY_STOPPED; }

peer_safety safety_of(const consensus *c) {
        const safety *s = c->safety;
        const bool holds = witness_of(c) != NULL && s->now.from != 0 &&
                           s->now.from == raft_leader_of(driver_raft(c->driver)) &&
                           rq_clock_mono_us() - s->heard_us < FRESH_US;
        return holds ? s->now : (peer_safety) {0};
}

/* --- words ------------------------------------------------------------------ */

static const char *name_of(const consensus *c, raft_id id) {
        const member *m = members_find(c, id);
        return m != NULL ? m->node_id : "?";
}

const char *safety_text(const consensus *c, char text[static SAFETY_TEXT_BYTES]) {
        const peer_safety s = safety_of(c);
        const char *leader = name_of(c, s.from), *other = name_of(c, s.other), *is = s.other_away ? "away" : "behind";
        const time_t seconds = (time_t) (s.since_us / 1000000);
        char since[32] = "?";
        struct tm tm;
        if (gmtime_r(&seconds, &tm) != NULL)
                (void) strftime(since, sizeof since, "%Y-%m-%dT%H:%M:%SZ", &tm);
        if (s.level == SAFETY_UNKNOWN)
                (void) snprintf(text, SAFETY_TEXT_BYTES, "not known: no full node leads");
        else if (s.level == SAFETY_FULL_NODES)
                (void) snprintf(text, SAFETY_TEXT_BYTES, "on %.60s and %.60s%s", leader, other,
                                s.witness_away ? " (the witness is away, so neither may fail)" : "");
        else if (s.level == SAFETY_WITNESS)
                (void) snprintf(text, SAFETY_TEXT_BYTES, "on %.60s and the witness (%.60s is %s)", leader, other, is);
        else if (s.level == SAFETY_STOPPED)
                (void) snprintf(text, SAFETY_TEXT_BYTES, "refused since %s: the witness is full (%.60s is %s)", since,
                                other, is);
        else if (s.other == 0)
                (void) snprintf(text, SAFETY_TEXT_BYTES, "on %.60s alone since %s: there is no other full voter",
                                leader, since);
        else
                (void) snprintf(text, SAFETY_TEXT_BYTES, "on %.60s alone since %s: the witness is full (%.60s is %s)",
                                leader, since, other, is);
        return text;
}

static void log_change(const consensus *c, safety_level before) {
        const safety_level level = c->safety->now.level;
        char text[SAFETY_TEXT_BYTES];
        if (level == before || (before == SAFETY_UNKNOWN && level == SAFETY_FULL_NODES))
                return;
        if (is_on_one_disk(level))
                rq_log_warning("Writes are %s", safety_text(c, text));
        else
                rq_log_notice("Writes are %s", safety_text(c, text));
}

/* --- the leader ------------------------------------------------------------- */

static bool is_heard(const consensus *c, raft_id id, uint64_t now_us, raft_progress_view *ret_progress) {
        return raft_progress_of(driver_raft(c->driver), id, ret_progress) && peers_is_up(c->peers, id) &&
               ret_progress->contact_us != 0 && now_us - ret_progress->contact_us < c->o.config.election_us;
}

/* Finds the full voter that is furthest, among those that answer if one does. */
static void find_other(const consensus *c, uint64_t now_us, peer_safety *s, raft_progress_view *ret_progress) {
        const membership *m = driver_membership(c->driver, NULL);
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                raft_progress_view p = {0};
                if (!m->members[i].voter || m->members[i].witness || id == c->raft_id)
                        continue;
                const bool away = !is_heard(c, id, now_us, &p);
                if (s->other != 0 && (away != s->other_away ? away : p.match <= ret_progress->match))
                        continue;
                s->other = id;
                s->other_away = away;
                *ret_progress = p;
        }
}

static uint16_t known_write_mib(const consensus *c) {
        const safety *s = c->safety;
        return s->write_mib_of == membership_raft_id(&witness_of(c)->disk_uuid) ? s->write_mib : WRITE_MIB_UNHEARD;
}

static void note_write_mib(consensus *c, uint16_t write_mib) {
        const member *witness = witness_of(c);
        if (witness == NULL || write_mib == WRITE_MIB_UNHEARD)
                return;
        c->safety->write_mib_of = membership_raft_id(&witness->disk_uuid);
        c->safety->write_mib = write_mib;
}

static peer_safety judge(const consensus *c, const member *witness, uint64_t now_us) {
        const safety *s = c->safety;
        const raft_id id = membership_raft_id(&witness->disk_uuid);
        const peer_safety log = s->log.from == id ? s->log : (peer_safety) {0};
        raft_progress_view other = {0}, ignored;
        peer_safety now = {
                .from = c->raft_id, .witness_away = !is_heard(c, id, now_us, &ignored), .full = log.full,
                .stops = log.stops, .base_index = log.base_index, .bytes = log.bytes, .bytes_max = log.bytes_max,
                .write_mib = known_write_mib(c),
        };
        find_other(c, now_us, &now, &other);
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
        if (now.other_away && now.witness_away && s->now.from == c->raft_id) {
                now.level = s->now.level;
                now.since_us = s->now.since_us;
        }
        return now;
}

static bool differ(const peer_safety *a, const peer_safety *b) {
        return a->from != b->from || a->level != b->level || a->other != b->other || a->other_away != b->other_away ||
               a->witness_away != b->witness_away || a->write_mib != b->write_mib;
}

static void lead(consensus *c, const member *witness, uint64_t now_us) {
        safety *s = c->safety;
        const raft *r = driver_raft(c->driver);
        const membership *m = driver_membership(c->driver, NULL);
        const peer_safety before = s->now;
        if (!raft_commit_is_current(r))
                return;
        for (size_t i = 0; i < LOOKS; i++)
                s->commits[i] = i + 1 < LOOKS && s->term == raft_term_of(r) ? s->commits[i + 1] : raft_commit_of(r);
        s->term = raft_term_of(r);
        s->now = judge(c, witness, now_us);
        s->heard_us = now_us;
        if (s->now.level != SAFETY_UNKNOWN)
                log_change(c, before.level);
        if (!differ(&before, &s->now) && now_us < s->tell_us)
                return;
        s->tell_us = now_us + TELL_US;
        for (uint32_t i = 0; i < m->count; i++) {
                peer_safety said = s->now;
                said.to = membership_raft_id(&m->members[i].disk_uuid);
                if (said.to != c->raft_id)
                        (void) peers_send_safety(c->peers, &said);
        }
}

/* --- the witness ------------------------------------------------------------ */

static void report(consensus *c, uint64_t now_us) {
        safety *s = c->safety;
        const raft *r = driver_raft(c->driver);
        const peer_safety log = {
                .from = c->raft_id, .to = raft_leader_of(r), .level = s->now.level, .since_us = s->now.since_us,
                .full = witness_log_is_full(c), .stops = c->o.config.witness_stops,
                .base_index = raft_trail_of(r)->base_index, .bytes = c->release->held_bytes,
                .bytes_max = c->o.config.witness_bytes, .write_mib = witness_memory_write_mib(&s->memory, now_us),
        };
        const bool is_new = log.to != s->log.to || log.full != s->log.full || log.bytes > s->log.bytes;
        if (log.to == 0 || log.to == c->raft_id || (!is_new && now_us < s->tell_us) ||
            peers_send_safety(c->peers, &log) < 0)
                return;
        s->log = log;
        s->tell_us = now_us + TELL_US;
}

/* --- all -------------------------------------------------------------------- */

void safety_on_peer(void *arg, const peer_safety *said) {
        consensus *c = arg;
        safety *s = c->safety;
        if (c->unformed)
                return;
        if (membership_is_witness(driver_membership(c->driver, NULL), said->from)) {
                if (members_find(c, said->from) == witness_of(c) && !c->o.config.witness) {
                        s->log = *said;
                        note_write_mib(c, said->write_mib);
                }
        } else if (said->from == raft_leader_of(driver_raft(c->driver)) && said->level != SAFETY_UNKNOWN) {
                const safety_level before = s->now.level;
                s->now = *said;
                s->heard_us = rq_clock_mono_us();
                note_write_mib(c, said->write_mib);
                log_change(c, before);
        }
}

void safety_turn(consensus *c) {
        const member *witness = witness_of(c);
        if (witness == NULL)
                return;
        const uint64_t now_us = rq_clock_mono_us();
        if (c->o.config.witness) {
                report(c, now_us);
        } else if (leads(c) && now_us >= c->safety->look_us) {
                c->safety->look_us = now_us + LOOK_US;
                lead(c, witness, now_us);
        }
}

uint64_t safety_deadline_us(const consensus *c) {
        return leads(c) && !c->o.config.witness && witness_of(c) != NULL ? c->safety->look_us : UINT64_MAX;
}

/* Whether what is on its way to the witness would take its log beyond the limit. */
static bool would_overflow(const consensus *c) {
        const raft *r = driver_raft(c->driver);
        const peer_safety *log = &c->safety->log;
        const uint64_t coming = raft_trail_bytes_behind(raft_trail_of(r), raft_commit_of(r));
        return leads(c) && log->stops &&
               (log->full || log->bytes + coming + driver_staged_bytes(c->driver) >= log->bytes_max);
}

/* A full node may fail while a write is not known to be committed. Then the witness must take the write, or nothing
 * after it can be committed. So its limit applies even while both full nodes are up (docs/decisions/0156). */
static rq_err check_size(consensus *c, const member *witness, uint16_t write_mib, size_t body_bytes) {
        safety *s = c->safety;
        if (body_bytes > RECORD_BODY_BYTES_MAX - PEER_SEAL_BYTES) {
                (void) snprintf(s->refusal, sizeof s->refusal, "the write is too large to be sealed for the witness");
                return RQ_ETOOBIG;
        }
        if (write_mib == WRITE_MIB_UNHEARD && body_bytes > WITNESS_WRITE_BYTES_MAX) {
                (void) snprintf(s->refusal, sizeof s->refusal,
                                "a write may have %d MiB until witness \"%.60s\" has reported its memory, and this one "
                                "has %zu bytes: start the witness, or send the write in parts",
                                WITNESS_WRITE_BYTES_MAX >> 20, witness->node_id, body_bytes);
                return RQ_EBUSY;
        }
        if (write_mib > WRITE_MIB_UNHEARD && body_bytes > (uint64_t) write_mib << 20) {
                (void) snprintf(s->refusal, sizeof s->refusal,
                                "witness \"%.60s\" has memory for writes of %u MiB, and this one has %zu bytes: send "
                                "it in parts, or give the witness %" PRIu64 " MiB",
                                witness->node_id, (unsigned) write_mib, body_bytes,
                                witness_memory_needed_mib(body_bytes));
                return RQ_ETOOBIG;
        }
        return RQ_OK;
}

rq_err safety_admits(consensus *c, size_t body_bytes) {
        safety *s = c->safety;
        const member *witness = witness_of(c);
        if (witness == NULL)
                return RQ_OK;
        const peer_safety now = safety_of(c);
        const rq_err r = check_size(c, witness, leads(c) ? known_write_mib(c) : now.write_mib, body_bytes);
        if (r < 0)
                return r;
        const bool relies = now.level != SAFETY_UNKNOWN && now.level != SAFETY_FULL_NODES;
        if (now.level == SAFETY_STOPPED || (now.level == SAFETY_WITNESS && would_overflow(c)))
                (void) snprintf(s->refusal, sizeof s->refusal,
                                "the witness is full, and a write would be on one disk only (-witness-full stop). "
                                "Writes go on when node \"%.60s\" has caught up, or is removed", name_of(c, now.other));
        else if (relies && body_bytes > WITNESS_WRITE_BYTES_MAX)
                (void) snprintf(s->refusal, sizeof s->refusal,
                                "a write may have %d MiB while it needs the witness, and this one has %zu bytes: send "
                                "it in parts, or when both full nodes are there", WITNESS_WRITE_BYTES_MAX >> 20,
                                body_bytes);
        else
                return RQ_OK;
        return RQ_EBUSY;
}

const char *safety_refusal(const consensus *c) { return witness_of(c) != NULL ? c->safety->refusal : NULL; }

void safety_note_seal(consensus *c, raft_index index, rq_err result) {
        c->safety->seal_failed = result < 0;
        if (result < 0 && rq_log_allowed(&c->safety->seal_limit, &(uint32_t) {0}))
                (void) rq_log_error(result, "Cannot encrypt entry %" PRIu64 " for the witness, which gets no more "
                                            "writes", index);
}

bool safety_seal_failed(const consensus *c) { return c->safety->seal_failed && leads(c) && witness_of(c) != NULL; }
