#include "node/backups.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/duration.h"
#include "consensus.pb-c.h"
#include "log/log_fields.h"
#include "node/consensus.h"
#include "peer/peer_backups.h"

enum {
        TELL_US    = 5 * 1000 * 1000,
        FRESH_US   = 3 * TELL_US,      /* who has said nothing for longer may be gone */
        LACKS_US   = 10 * 1000 * 1000, /* a node that has just started, or just leads, may need a moment */
        LATE_US    = 20 * 1000 * 1000, /* no alarm before, however short the interval is */
        WAY_US     = 5 * 1000 * 1000,  /* so long a word may be on its way, by which its time seems later */
};
#define UNKNOWN_INTERVAL_US (UINT64_C(12) * 3600 * 1000 * 1000) /* rq-backup can't even read its file */

backups *backups_new(void) {
        backups *b = calloc(1, sizeof *b);
        if (b == NULL)
                return NULL;
        b->made_us = b->since_us = b->changed_us = INT64_MIN;
        b->away_us = rq_clock_mono_us();
        return b;
}

/* --- what is known ---------------------------------------------------------- */

/* What was said of the interval stays known while rq-backup is away. */
static void note_word(backups_word *known, const backups_word *word) {
        const uint64_t interval_us = known->interval_us;
        *known = *word;
        if (word->wanted && word->interval_us == 0)
                known->interval_us = interval_us;
}

void backups_take(backups *b, raft_id from, const backups_word *word, uint64_t now_us) {
        size_t place = 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                if (b->said[i].id == from) {
                        place = i;
                        break;
                }
                /* A free place, or that of the member that hasn't spoken for longest. */
                if (b->said[i].heard_us < b->said[place].heard_us)
                        place = i;
        }
        if (b->said[place].id != from)
                b->said[place].word = (backups_word) {0};
        b->said[place].id = from;
        b->said[place].heard_us = now_us;
        note_word(&b->said[place].word, word);
}

/* Members repeat what they have heard. A time that is hardly later is the one that is known: else it would grow with
 * each word, and the alarm would come late or never. */
void backups_made(backups *b, int64_t at_us) {
        if (at_us > b->made_us + WAY_US)
                b->made_us = at_us;
}

bool backups_expected(backups *b, uint64_t now_us) {
        bool wanted = b->own.wanted;
        uint64_t interval_us = b->own.wanted ? b->own.interval_us : 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++) {
                const backups_word *word = &b->said[i].word;
                if (b->said[i].id == 0 || !word->wanted)
                        continue;
                wanted = true;
                interval_us = word->interval_us > interval_us ? word->interval_us : interval_us;
        }
        if (!wanted) {
                b->made_us = b->since_us = b->changed_us = INT64_MIN;
        } else {
                if (b->since_us == INT64_MIN)
                        b->since_us = (int64_t) now_us;
                if (b->interval_us != 0 && interval_us != b->interval_us)
                        b->changed_us = (int64_t) now_us;
        }
        b->interval_us = interval_us;
        return wanted;
}

uint64_t backups_late_us(const backups *b, uint64_t now_us) {
        const uint64_t interval_us = b->interval_us > 0 ? b->interval_us : UNKNOWN_INTERVAL_US;
        int64_t from_us = b->made_us != INT64_MIN ? b->made_us : b->since_us;
        if (b->since_us == INT64_MIN)
                return 0;
        if (b->changed_us > from_us)
                from_us = b->changed_us;
        const uint64_t age_us = (int64_t) now_us > from_us ? (uint64_t) ((int64_t) now_us - from_us) : 0;
        return age_us > 2 * interval_us && age_us > LATE_US ? age_us : 0;
}

/* --- who makes them --------------------------------------------------------- */

static const backups_word *word_of(const backups *b, raft_id id) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (b->said[i].id == id && id != 0)
                        return &b->said[i].word;
        return NULL;
}

static bool can_make(const consensus *c, raft_id id, uint64_t now_us) {
        const backups *b = c->backups;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (b->said[i].id == id && id != 0)
                        return b->said[i].word.able && now_us - b->said[i].heard_us < FRESH_US &&
                               peers_is_up(c->peers, id);
        return false;
}

/* By the leader: itself, else who did so far, else the first that can. An rq-backup that starts anew is waited for. */
static raft_id choose_maker(const consensus *c, const membership *m, uint64_t now_us) {
        if (c->backups->own.able || (c->backups->own.wanted && now_us - c->backups->away_us < LACKS_US))
                return c->raft_id;
        if (can_make(c, c->backups->maker, now_us))
                return c->backups->maker;
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (can_make(c, id, now_us))
                        return id;
        }
        return 0;
}

static void look_who_makes(consensus *c, const membership *m, uint64_t now_us) {
        backups *b = c->backups;
        if (raft_role_of(driver_raft(c->driver)) == RAFT_LEADER) {
                b->maker = choose_maker(c, m, now_us);
                b->maker_by = c->raft_id;
                b->maker_us = now_us;
        } else if (b->maker_by != raft_leader_of(driver_raft(c->driver)) || now_us - b->maker_us >= FRESH_US) {
                b->maker = b->maker_by = 0;
        }
}

bool backups_stands_in(const consensus *c) {
        const backups *b = c->backups;
        return b->maker != 0 && b->maker == c->raft_id && b->maker_by != c->raft_id &&
               b->maker_by == raft_leader_of(driver_raft(c->driver));
}

/* --- what people are told --------------------------------------------------- */

static const char *name_of(const consensus *c, raft_id id) {
        const member *m = members_find(c, id);
        return m != NULL ? m->node_id : "another node";
}

static bool somebody_is_able(const backups *b) {
        bool able = b->own.able;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                able = able || (b->said[i].id != 0 && b->said[i].word.able);
        return able;
}

/* A cluster without any rq-backup that is ready may be one whose backup is being restored. */
static void tell_lack(const consensus *c, raft_id leader, const backups_word *word, uint64_t now_us) {
        backups *b = c->backups;
        const bool lacks = leader != 0 && word != NULL && !word->able && (!word->wanted || somebody_is_able(b));
        if (!lacks) {
                b->lacks_since_us = 0;
                b->lack_told = false;
                return;
        }
        if (b->lacks_since_us == 0)
                b->lacks_since_us = now_us;
        if (b->lack_told || now_us - b->lacks_since_us < LACKS_US)
                return;
        b->lack_told = true;
        const char *who = name_of(c, leader);
        rq_log_event(b->maker != 0 ? LOG_WARNING : LOG_ERR, RQ_MSG_BACKUPS_LATE,
                     "%s leads, and %s. Meanwhile %s makes the automatic backups. %s", who,
                     word->wanted ? "its rq-backup isn't ready" : "has no auto-backup",
                     b->maker != 0 ? name_of(c, b->maker) : "nobody",
                     word->wanted ? "Its journal says why (journalctl -t rq-backup)"
                                  : "Set auto-backup there, too, with the file that the others have");
}

static void tell_late(const consensus *c, uint64_t now_us) {
        backups *b = c->backups;
        const uint64_t late_us = backups_late_us(b, now_us);
        char age[32], interval[32];
        if (late_us == 0 && b->late_told)
                rq_log_notice("Automatic backups are made again");
        if (late_us > 0 && !b->late_told)
                rq_log_event(LOG_ERR, RQ_MSG_BACKUPS_LATE,
                             "No automatic backup was made for %s%s%s. The journal says why (journalctl -t rq-backup), "
                             "on %s",
                             rq_duration_text((int64_t) (late_us / 1000000) * 1000000000, age, sizeof age),
                             b->interval_us > 0 ? ", and one is due every " : "",
                             b->interval_us > 0
                                     ? rq_duration_text((int64_t) b->interval_us * 1000, interval, sizeof interval)
                                     : "",
                             b->maker != 0 ? name_of(c, b->maker) : "the node that leads");
        b->late_told = late_us > 0;
}

/* --- what members are told -------------------------------------------------- */

static void tell_members(const consensus *c, const membership *m, uint64_t now_us) {
        const backups *b = c->backups;
        peers_view view;
        peer_backups word = {
                .from = c->raft_id, .wanted = b->own.wanted, .able = b->own.able, .interval_us = b->own.interval_us,
                .made_us_ago = b->made_us != INT64_MIN ? (uint64_t) ((int64_t) now_us - b->made_us)
                                                       : PEER_BACKUPS_NEVER,
                .maker = raft_role_of(driver_raft(c->driver)) == RAFT_LEADER ? b->maker : 0,
        };
        for (uint32_t i = 0; i < m->count; i++) {
                word.to = membership_raft_id(&m->members[i].disk_uuid);
                if (word.to != c->raft_id && peers_view_of(c->peers, word.to, &view) && view.up &&
                    view.protocol_minor >= PEER_MINOR_BACKUPS)
                        (void) peers_send_backups(c->peers, &word);
        }
}

void backups_on_peer(void *arg, const peer_backups *said) {
        consensus *c = arg;
        backups *b = c->backups;
        const uint64_t now_us = rq_clock_mono_us();
        const backups_word word = { .wanted = said->wanted, .able = said->able, .interval_us = said->interval_us };
        backups_take(b, said->from, &word, now_us);
        if (said->made_us_ago < INT64_MAX / 2)
                backups_made(b, (int64_t) now_us - (int64_t) said->made_us_ago);
        if (said->from != raft_leader_of(driver_raft(c->driver)))
                return;
        if (b->maker != said->maker)
                b->next_us = 0;
        b->maker = said->maker;
        b->maker_by = said->from;
        b->maker_us = now_us;
}

/* --- this node's rq-backup -------------------------------------------------- */

rq_err backups_on_state(void *arg, ipc_link *link, const ipc_frame *frame) {
        consensus *c = arg;
        backups *b = c->backups;
        Rq__BackupState *body = rq__backup_state__unpack(rq_arena_allocator(c->arena), frame->body.size,
                                                         frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const backups_word word = { .wanted = true, .able = true, .interval_us = body->interval_us };
        const bool made = body->made;
        rq_arena_reset(c->arena);
        if (word.interval_us > INT64_MAX / 4)
                return RQ_EPROTO;
        b->link = link;
        note_word(&b->own, &word);
        if (made)
                backups_made(b, (int64_t) rq_clock_mono_us());
        b->next_us = 0;
        return RQ_OK;
}

void backups_down(consensus *c, const ipc_link *link) {
        if (c->backups->link != link)
                return;
        c->backups->link = NULL;
        c->backups->own.able = false;
        c->backups->away_us = rq_clock_mono_us();
        c->backups->next_us = 0;
}

/* --- the turn --------------------------------------------------------------- */

static void forget_strangers(backups *b, const membership *m) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (b->said[i].id != 0 && membership_find(m, b->said[i].id) == NULL)
                        b->said[i].id = b->said[i].heard_us = 0;
}

/* NULL: there is nothing to do. */
static const membership *members_of(const consensus *c) {
        const membership *m = c->unformed || c->stopping || c->removed ? NULL : driver_membership(c->driver, NULL);
        return m != NULL && (m->count > 1 || c->backups->own.wanted || c->o.config.backs_up) ? m : NULL;
}

void backups_on_hello(consensus *c) { c->backups->next_us = 0; }

void backups_turn(consensus *c) {
        backups *b = c->backups;
        const uint64_t now_us = rq_clock_mono_us();
        const membership *m = members_of(c);
        peers_view view;
        if (m == NULL || now_us < b->next_us)
                return;
        b->next_us = now_us + TELL_US;
        b->own.wanted = b->own.wanted || c->o.config.backs_up;
        forget_strangers(b, m);
        look_who_makes(c, m, now_us);
        tell_members(c, m, now_us);
        if (!backups_expected(b, now_us))
                return;
        const raft_id leader = raft_leader_of(driver_raft(c->driver));
        if (leader != 0 && leader != c->raft_id && peers_view_of(c->peers, leader, &view) && view.up &&
            view.protocol_minor < PEER_MINOR_BACKUPS)
                backups_made(b, (int64_t) now_us); /* nobody can tell */
        tell_lack(c, leader, leader == c->raft_id ? &b->own : word_of(b, leader), now_us);
        tell_late(c, now_us);
}

uint64_t backups_deadline_us(const consensus *c) { return members_of(c) != NULL ? c->backups->next_us : UINT64_MAX; }
