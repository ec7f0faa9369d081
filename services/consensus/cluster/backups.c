#include "cluster/backups.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/duration.h"
#include "consensus.pb-c.h"
#include "log/log_fields.h"
#include "peer/peer_backups.h"

enum {
        TELL_US    = 5 * 1000 * 1000,
        FRESH_US   = 3 * TELL_US,      /* who has said nothing for longer may be gone */
        LACKS_US   = 10 * 1000 * 1000, /* a node that has just started, or just leads, may need a moment */
        LATE_US    = 20 * 1000 * 1000, /* no alarm before, however short the interval is */
        WAY_US     = 5 * 1000 * 1000,  /* so long a word may be on its way, by which its time seems later */
};
#define UNKNOWN_INTERVAL_US (UINT64_C(12) * 3600 * 1000 * 1000) /* rq-backup can't even read its file */

/* --- what is known ---------------------------------------------------------- */

/* What was said of the interval stays known while rq-backup is away. */
static void note_word(backups_word *known, const backups_word *word) {
        const uint64_t interval_us = known->interval_us;
        *known = *word;
        if (word->wanted && word->interval_us == 0)
                known->interval_us = interval_us;
}

void backups_take(struct backups *b, raft_id from, const backups_word *word, uint64_t now_us) {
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
void backups_made(struct backups *b, int64_t at_us) {
        if (at_us > b->made_us + WAY_US)
                b->made_us = at_us;
}

bool backups_expected(struct backups *b, uint64_t now_us) {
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

uint64_t backups_late_us(const struct backups *b, uint64_t now_us) {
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

static const backups_word *word_of(const struct backups *b, raft_id id) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (b->said[i].id == id && id != 0)
                        return &b->said[i].word;
        return NULL;
}

static bool is_fresh(const struct backups *b, raft_id from, uint64_t heard_us, uint64_t now_us) {
        return now_us - heard_us < FRESH_US + peers_report_interval_us(b->node->peers, from);
}

static bool can_make(const struct backups *b, raft_id id, uint64_t now_us) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (b->said[i].id == id && id != 0)
                        return b->said[i].word.able && is_fresh(b, id, b->said[i].heard_us, now_us) &&
                               peers_is_up(b->node->peers, id);
        return false;
}

/* By the leader: itself, else who did so far, else the first that can. An rq-backup that starts anew is waited for. */
static raft_id choose_maker(const struct backups *b, const membership *m, uint64_t now_us) {
        if (b->own.able || (b->own.wanted && now_us - b->away_us < LACKS_US))
                return b->node->raft_id;
        if (can_make(b, b->maker, now_us))
                return b->maker;
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (can_make(b, id, now_us))
                        return id;
        }
        return 0;
}

static void look_who_makes(struct backups *b, const membership *m, uint64_t now_us) {
        if (node_leads(b->node)) {
                b->maker = choose_maker(b, m, now_us);
                b->maker_by = b->node->raft_id;
                b->maker_us = now_us;
        } else if (b->maker_by != node_leader(b->node) || !is_fresh(b, b->maker_by, b->maker_us, now_us)) {
                b->maker = b->maker_by = 0;
        }
}

bool backups_stands_in(const struct backups *b) {
        return b->maker != 0 && b->maker == b->node->raft_id && b->maker_by != b->node->raft_id &&
               b->maker_by == node_leader(b->node);
}

/* --- what people are told --------------------------------------------------- */

static const char *name_of(const node_context *node, raft_id id) {
        const member *m = node_find_member(node, id);
        return m != NULL ? m->node_id : "another node";
}

static bool somebody_is_able(const struct backups *b) {
        bool able = b->own.able;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                able = able || (b->said[i].id != 0 && b->said[i].word.able);
        return able;
}

/* A cluster without any rq-backup that is ready may be one whose backup is being restored. */
static void tell_lack(struct backups *b, raft_id leader, const backups_word *word, uint64_t now_us) {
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
        const char *who = name_of(b->node, leader);
        rq_log_event(b->maker != 0 ? LOG_WARNING : LOG_ERR, RQ_MSG_BACKUPS_LATE,
                     "%s leads, and %s. Meanwhile %s makes the automatic backups. %s", who,
                     word->wanted ? "its rq-backup isn't ready" : "has no auto-backup",
                     b->maker != 0 ? name_of(b->node, b->maker) : "nobody",
                     word->wanted ? "Its journal says why (journalctl -t rq-backup)"
                                  : "Set auto-backup there, too, with the file that the others have");
}

static void tell_late(struct backups *b, uint64_t now_us) {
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
                             b->maker != 0 ? name_of(b->node, b->maker) : "the node that leads");
        b->late_told = late_us > 0;
}

/* --- what members are told -------------------------------------------------- */

static void tell_members(const struct backups *b, const membership *m, uint64_t now_us) {
        peers_view view;
        peer_backups word = {
                .from = b->node->raft_id,
                .wanted = b->own.wanted,
                .able = b->own.able,
                .interval_us = b->own.interval_us,
                .made_us_ago = b->made_us != INT64_MIN ? (uint64_t) ((int64_t) now_us - b->made_us)
                                                       : PEER_BACKUPS_NEVER,
                .maker = node_leads(b->node) ? b->maker : 0,
        };
        for (uint32_t i = 0; i < m->count; i++) {
                word.to = membership_raft_id(&m->members[i].disk_uuid);
                if (word.to == b->node->raft_id || !peers_view_of(b->node->peers, word.to, &view) || !view.up ||
                    view.protocol_minor < PEER_MINOR_BACKUPS)
                        continue;
                word.times = view.protocol_minor >= PEER_MINOR_BACKUP_TIMES ? b->times : (last_backups) {0};
                (void) peers_send_backups(b->node->peers, &word);
        }
}

/* NODE_STATE passes them on to rq-backup. */
static void take_times(struct backups *b, last_backups heard) {
        if (last_backups_merge(&b->times, heard, rq_clock_wall_us()))
                b->node->state_dirty = true;
}

void backups_on_peer(struct backups *b, const peer_backups *said) {
        const uint64_t now_us = rq_clock_mono_us();
        const backups_word word = { .wanted = said->wanted, .able = said->able, .interval_us = said->interval_us };
        backups_take(b, said->from, &word, now_us);
        take_times(b, said->times);
        if (said->made_us_ago < INT64_MAX / 2)
                backups_made(b, (int64_t) now_us - (int64_t) said->made_us_ago);
        if (said->from != node_leader(b->node))
                return;
        if (b->maker != said->maker)
                b->next_us = 0;
        b->maker = said->maker;
        b->maker_by = said->from;
        b->maker_us = now_us;
}

/* --- this node's rq-backup -------------------------------------------------- */

rq_err backups_on_state(struct backups *b, ipc_link *link, const ipc_frame *frame) {
        Rq__BackupState *body = rq__backup_state__unpack(rq_arena_allocator(b->node->arena), frame->body.size,
                                                         frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const backups_word word = { .wanted = true, .able = true, .interval_us = body->interval_us };
        const bool made = body->made;
        take_times(b, (last_backups) { body->last_backup_us, body->last_verified_us });
        rq_arena_reset(b->node->arena);
        if (word.interval_us > INT64_MAX / 4)
                return RQ_EPROTO;
        b->link = link;
        note_word(&b->own, &word);
        if (made)
                backups_made(b, (int64_t) rq_clock_mono_us());
        b->next_us = 0;
        return RQ_OK;
}

void backups_down(struct backups *b, const ipc_link *link) {
        if (b->link != link)
                return;
        b->link = NULL;
        b->own.able = false;
        b->away_us = rq_clock_mono_us();
        b->next_us = 0;
}

/* --- the step --------------------------------------------------------------- */

static void forget_strangers(struct backups *b, const membership *m) {
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX; i++)
                if (b->said[i].id != 0 && membership_find(m, b->said[i].id) == NULL)
                        b->said[i].id = b->said[i].heard_us = 0;
}

/* NULL: there is nothing to do. */
static const membership *members_of(const struct backups *b) {
        const membership *m = node_is_active_member(b->node) ? node_members(b->node) : NULL;
        return m != NULL && (m->count > 1 || b->own.wanted || b->node->o.config.backs_up) ? m : NULL;
}

void backups_on_hello(struct backups *b) { b->next_us = 0; }

static void step(void *arg) {
        struct backups *b = arg;
        const uint64_t now_us = rq_clock_mono_us();
        const membership *m = members_of(b);
        peers_view view;
        if (m == NULL || now_us < b->next_us)
                return;
        b->next_us = now_us + TELL_US;
        b->own.wanted = b->own.wanted || b->node->o.config.backs_up;
        forget_strangers(b, m);
        look_who_makes(b, m, now_us);
        tell_members(b, m, now_us);
        if (!backups_expected(b, now_us))
                return;
        const raft_id leader = node_leader(b->node);
        if (leader != 0 && leader != b->node->raft_id && peers_view_of(b->node->peers, leader, &view) && view.up &&
            view.protocol_minor < PEER_MINOR_BACKUPS)
                backups_made(b, (int64_t) now_us); /* nobody can tell */
        tell_lack(b, leader, leader == b->node->raft_id ? &b->own : word_of(b, leader), now_us);
        tell_late(b, now_us);
}

static uint64_t next_deadline_us(const void *arg) {
        const struct backups *b = arg;
        return members_of(b) != NULL ? b->next_us : UINT64_MAX;
}

rq_err backups_init(struct backups *b, node_context *node) {
        b->node = node;
        b->made_us = b->since_us = b->changed_us = INT64_MIN;
        b->away_us = rq_clock_mono_us();
        return RQ_OK;
}

const part backups_part = { .size = sizeof(struct backups), .step = step, .deadline_us = next_deadline_us };
