#include "compare/stuck.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "context/store_stream.h"
#include "core/obstacles.h"
#include "log/log_fields.h"
#include "snapshot/reseed.h"

enum {
        LOOK_US        = 250 * 1000,
        SAY_US         = 30 * 1000 * 1000, /* from one line about the members that are waited for to the next */
        VOTERS_WAIT_US = 30 * 1000 * 1000, /* for voters to try an entry, before a read replica is promoted */
        TOLD_AT_A_TIME = 16,
        PACKED_BYTES   = TOLD_AT_A_TIME * 11 + 32,
};

/* An entry that a store can't get past. */
struct stuck {
        node_context *node;

        raft_index own;             /* the entry that this node's store is stuck at; 0: none */
        bool held;                  /* it is so for lack of room */
        raft_index lacks;           /* the entry that needs more disk than this node has; 0: none */
        raft_index old;             /* the log's end as the store came. An earlier one, with more room, may have applied
                                     * what is up to there, and clients heard so: after a power cut it comes again */
        bool hold;                  /* the store is to be told not to try that one any more */
        obstacles members;          /* what a leader has heard of the members' stores */
        raft_index told_until;      /* the store was told which of the log's entries up to here are left out */
        raft_index asked_index;     /* the entry that this leader last asked the members about, ... */
        uint64_t asked_us;          /* ... and since when */
        uint64_t next_us, said_us;
        struct {
                raft_index index;   /* 0: none */
                Rq__Stuck__Why why;
        } early;                    /* what the store said before its stream was open; it says it only once */
};

bool stuck_is_here(const struct stuck *s) { return s->own != 0; }

/* --- the own store ---------------------------------------------------------- */

void stuck_on_fetch(struct stuck *s) {
        s->own = s->lacks = s->early.index = 0;
        s->old = raft_trail_of(node_raft(s->node))->last;
        s->hold = false;
        s->told_until = 0;
}

/* Whether the store was told to leave the entry out. It may have said that it is stuck before it read that. */
static bool was_told(const struct stuck *s, raft_index index) {
        const left_outs *list = driver_left_out(s->node->driver);
        for (size_t i = 0; i < list->count; i++)
                if (list->v[i].index == index && list->v[i].by_index <= s->told_until)
                        return true;
        return false;
}

void stuck_on_store(struct stuck *s, raft_index index, Rq__Stuck__Why why) {
        const stream *store = driver_stream(s->node->driver);
        if (store->state != STREAM_OPEN) { /* it isn't known yet whether its database belongs to this log */
                s->early.index = index;
                s->early.why = why;
                return;
        }
        if (index <= store->applied || was_told(s, index))
                return;
        if (why == RQ__STUCK__WHY__LACKS_ROOM) {
                s->lacks = index > s->old ? index : 0;
        } else {
                s->own = index;
                s->held = why == RQ__STUCK__WHY__HELD;
        }
        s->next_us = 0;
        node_wake(s->node);
}

static rq_err send_leave_out(ipc_link *store, const Rq__LeaveOut *body, uint8_t packed[static PACKED_BYTES]) {
        rq_assert(rq__leave_out__get_packed_size(body) <= PACKED_BYTES);
        const size_t size = rq__leave_out__pack(body, packed);
        return ipc_link_send(store, IPC_LEAVE_OUT, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
}

/* Has the store promise that it doesn't try the entry any more. The leader repeats that until all have. */
static rq_err hold_store(struct stuck *s, ipc_link *store) {
        uint8_t packed[PACKED_BYTES];
        Rq__LeaveOut body = RQ__LEAVE_OUT__INIT;
        if (!s->hold || ipc_link_protocol_minor(store) < IPC_MINOR_LEAVE_OUT)
                return RQ_OK;
        s->hold = false;
        body.hold = s->lacks;
        return send_leave_out(store, &body, packed);
}

/* Nobody asks a removed node, so its store may have applied what the members have left out since. */
static bool was_left_out_unasked(const struct stuck *s, const left_out *one) {
        const stream *store = driver_stream(s->node->driver);
        if (store->applied >= one->by_index || (one->index >= store->next && one->index > s->old))
                return false;
        raft_index since;
        const membership *asked = driver_membership_at(s->node->driver, one->by_index, &since);
        return asked != NULL && membership_find(asked, s->node->raft_id) == NULL;
}

/* Returns an error in any case, since the store is to get nothing more of the log. */
static rq_err replace_database(struct stuck *s, const left_out *one) {
        char reason[128];
        (void) snprintf(reason, sizeof reason,
                        "the write at index %" PRIu64 " was left out while this node was not a member", one->index);
        const rq_err r = reseed_store(s->node, one->by_index, reason);
        if (r < 0)
                return r;
        s->own = 0;
        return RQ_EAGAIN;
}

rq_err stuck_tell_store(struct stuck *s, ipc_link *store) {
        const left_outs *list = driver_left_out(s->node->driver);
        const raft_index appliable = raft_appliable_of(node_raft(s->node));
        uint64_t indexes[TOLD_AT_A_TIME];
        uint8_t packed[PACKED_BYTES];
        rq_err r = hold_store(s, store);
        for (size_t i = 0; i < list->count && r >= 0 && ipc_link_protocol_minor(store) >= IPC_MINOR_LEAVE_OUT;) {
                Rq__LeaveOut body = RQ__LEAVE_OUT__INIT;
                raft_index until = s->told_until;
                for (; i < list->count && body.n_indexes < TOLD_AT_A_TIME; i++)
                        if (list->v[i].by_index > until && list->v[i].by_index <= appliable) {
                                if (was_left_out_unasked(s, &list->v[i]))
                                        return replace_database(s, &list->v[i]);
                                until = list->v[i].by_index;
                                if (list->v[i].for_room)
                                        body.for_room |= UINT32_C(1) << body.n_indexes;
                                indexes[body.n_indexes++] = list->v[i].index;
                        }
                if (body.n_indexes == 0)
                        break;
                body.indexes = indexes;
                r = send_leave_out(store, &body, packed);
                if (r < 0)
                        break;
                s->told_until = until;
                for (size_t k = 0; k < body.n_indexes; k++)
                        if (indexes[k] == s->own)
                                s->own = 0;
        }
        return r;
}

/* How far this node's store has applied the log. Without an open stream this is 0, since it isn't
 * known whose database the store has. */
static raft_index applied_here(const node_context *node) {
        const stream *s = driver_stream(node->driver);
        return s->state == STREAM_OPEN ? s->applied : 0;
}

/* --- words ------------------------------------------------------------------ */

static void say_to(node_context *node, raft_id to, obstacle_word word, raft_index index) {
        const peer_obstacle said = {
                .from = node->raft_id,
                .to = to,
                .term = node_term(node),
                .index = index,
                .word = word,
        };
        (void) peers_send_obstacle(node->peers, &said); /* repeated as long as it matters */
}

static obstacle_word own_word(const struct stuck *s) { return s->held ? OBSTACLE_HELD : OBSTACLE_STUCK; }

/* Whether the store will never try this entry, because replace_database() has asked for a later state. No member can
 * send that state before the entry is decided. */
static bool is_given_up(const struct stuck *s, raft_index index) {
        const left_outs *list = driver_left_out(s->node->driver);
        const raft_index wanted = s->node->store.last_fetch.wanted;
        for (size_t i = 0; i < list->count && index < wanted && store_stream_misfits(s->node); i++)
                if (list->v[i].by_index == wanted)
                        return true;
        return false;
}

static void reply(struct stuck *s, const peer_obstacle *asked) {
        if (s->own != 0 && s->own <= asked->index)
                say_to(s->node, asked->from, own_word(s), s->own);
        else if (is_given_up(s, asked->index))
                say_to(s->node, asked->from, OBSTACLE_STUCK, asked->index);
        else if (applied_here(s->node) >= asked->index)
                say_to(s->node, asked->from, OBSTACLE_PASSED, applied_here(s->node));
        /* Otherwise the store is still trying the entry, and the leader asks again. */
}

/* Has this node get another member's database. The entry stands, since some client may have been
 * told that it was applied. */
static void get_another_database(struct stuck *s, raft_index index) {
        char reason[128];
        (void) snprintf(reason, sizeof reason,
                        "the write at index %" PRIu64 " %s, and another one has applied it", index,
                        s->held ? "found no room on this node's disk" : "ends the store of this node");
        if (reseed_store(s->node, index, reason) >= 0)
                s->own = 0;
}

static void hold(struct stuck *s, raft_index index) {
        s->hold = s->own == 0 && s->lacks == index;
        node_wake(s->node);
}

void stuck_on_obstacle(struct stuck *s, const peer_obstacle *said) {
        const raft *r = node_raft(s->node);
        const membership *now = node_is_unformed(s->node) ? NULL : node_members(s->node);
        if (now == NULL || node_is_stopping(s->node) || s->node->o.config.witness || said->term != raft_term_of(r))
                return;
        if (said->word == OBSTACLE_HELD && said->from == raft_leader_of(r)) {
                hold(s, said->index);
        } else if (raft_role_of(r) == RAFT_LEADER && said->word != OBSTACLE_ASKED) {
                obstacles_said(&s->members, said->term, now, said->from, said->word, said->index);
                s->next_us = 0;
                node_wake(s->node);
        } else if (said->from == raft_leader_of(r) && said->word == OBSTACLE_ASKED) {
                reply(s, said);
        } else if (said->from == raft_leader_of(r) && said->word == OBSTACLE_PASSED && said->index == s->own) {
                get_another_database(s, said->index);
        }
}

/* --- the leader ------------------------------------------------------------- */

static bool never_had(const void *arg, raft_id id, raft_index index) {
        const struct stuck *s = arg;
        return membership_is_witness(node_members(s->node), id) || /* it applies nothing */
               (id != s->node->raft_id && driver_never_sent(s->node->driver, id, index));
}

bool stuck_waits_for(const struct stuck *s, raft_id id) {
        const obstacles *o = &s->members;
        const membership *now = node_members(s->node);
        raft_index index;
        bool waits = false;
        if (s->own == 0 || now == NULL || o->term != node_term(s->node) ||
            obstacles_judge(o, now, never_had, s, &index) != OBSTACLE_OPEN)
                return false;
        for (uint32_t i = 0; i < now->count; i++) {
                const raft_id other = membership_raft_id(&now->members[i].disk_uuid);
                const bool open = obstacles_waits_for(o, other, index) && !never_had(s, other, index);
                if (obstacles_has_passed(o, other, index) || (open && peers_is_up(s->node->peers, other)))
                        return false;
                waits = waits || (open && other == id);
        }
        return waits;
}

/* Whether the voters need a read replica's database. A replica that merely responds first keeps its role. */
static bool needs_replica(const struct stuck *s, const membership *now, raft_index index, uint64_t now_us) {
        for (uint32_t i = 0; i < now->count; i++) {
                const raft_id id = membership_raft_id(&now->members[i].disk_uuid);
                if (now->members[i].voter && obstacles_waits_for(&s->members, id, index) &&
                    !never_had(s, id, index))
                        return now_us - s->asked_us >= VOTERS_WAIT_US;
        }
        return true;
}

static void ask(struct stuck *s, const membership *now, raft_index index, uint64_t now_us) {
        const bool says = now_us - s->said_us >= SAY_US;
        if (index != s->asked_index) {
                s->asked_index = index;
                s->asked_us = now_us;
        }
        const bool promotes = needs_replica(s, now, index, now_us);
        for (uint32_t i = 0; i < now->count; i++) {
                const member *m = &now->members[i];
                const raft_id id = membership_raft_id(&m->disk_uuid);
                const bool alone = promotes && obstacles_has_passed(&s->members, id, index);
                if (id == s->node->raft_id || !(alone || obstacles_waits_for(&s->members, id, index)) ||
                    never_had(s, id, index))
                        continue;
                say_to(s->node, id, OBSTACLE_ASKED, index);
                if (alone)
                        reseed_make_voter(s->node, id);
                /* A member that is connected usually responds at once, or is still running the entry. */
                const bool is_up = peers_is_up(s->node->peers, id);
                if (!says || (is_up && !alone && now_us - s->asked_us < SAY_US))
                        continue;
                char field[48];
                const char *fields[] = { RQ_MSG_ENTRY_OBSTACLE,
                                         rq_log_field_u64(field, sizeof field, RQ_FIELD_INDEX, index), NULL };
                if (alone && is_up)
                        rq_log_write(LOG_ERR, fields,
                                     "The write at index %" PRIu64 " ends the store of each voter, and read replica "
                                                                   "\"%s\" alone has applied it: it becomes "
                                     "a voter, so that the others can get its database",
                                     index, m->node_id);
                else if (is_up)
                        rq_log_write(LOG_ERR, fields,
                                     "Writes wait until node \"%s\" has tried the write at index %" PRIu64
                                     ", which other nodes cannot apply. That node is connected, but has not got there: "
                                     "see its log. If it cannot continue, stop it and remove it from the cluster",
                                     m->node_id, index);
                else
                        rq_log_write(LOG_ERR, fields,
                                     "The write at index %" PRIu64
                                     " %s, and writes wait until node \"%s\" can be asked "
                                     "whether it has applied it: start that node, or remove it from the cluster",
                                     index,
                                     obstacles_for_room(&s->members, index) ? "finds no room on the disks of the others"
                                                                            : "ends the stores that try it",
                                     m->node_id);
        }
        if (says)
                s->said_us = now_us;
}

static void leave_out(struct stuck *s, raft_index index) {
        if (driver_feature_level(s->node->driver) < LEAVE_OUT_LEVEL) /* an older member would stop at the record */
                return;
        const bool for_room = obstacles_for_room(&s->members, index);
        rq_err r = driver_leave_out(s->node->driver, index, for_room);
        if (r < 0)
                return; /* the log says so already, or it is tried again */
        char field[48];
        const char *fields[] = { RQ_MSG_ENTRY_OBSTACLE, rq_log_field_u64(field, sizeof field, RQ_FIELD_INDEX, index),
                                 NULL };
        rq_log_write(LOG_WARNING, fields,
                     "The write at index %" PRIu64 " %s: all leave it out", index,
                     for_room ? "needs more disk than any node has" : "ends the store of every node that has it");
        node_wake(s->node);
}

/* If the disk of no member has room for an entry, all are to hold it, and then to leave it out. That isn't asked for
 * while a member is away: who holds an entry doesn't go on by itself when there is room. */
static void hold_all(struct stuck *s, const membership *now) {
        const raft_index index = obstacles_all_lack(&s->members, now, never_had, s);
        if (index == 0 || driver_feature_level(s->node->driver) < LEAVE_OUT_LEVEL)
                return;
        for (uint32_t i = 0; i < now->count; i++) {
                const raft_id id = membership_raft_id(&now->members[i].disk_uuid);
                if (id != s->node->raft_id && !never_had(s, id, index) && !peers_is_up(s->node->peers, id))
                        return;
        }
        for (uint32_t i = 0; i < now->count; i++) {
                const raft_id id = membership_raft_id(&now->members[i].disk_uuid);
                if (!obstacles_still_tries(&s->members, id, index))
                        continue;
                if (id == s->node->raft_id)
                        hold(s, index);
                else
                        say_to(s->node, id, OBSTACLE_HELD, index);
        }
}

static void lead(struct stuck *s, const membership *now, uint64_t now_us) {
        const raft_term term = node_term(s->node);
        raft_index index;
        if (applied_here(s->node) >= s->lacks)
                s->lacks = 0;
        if (s->lacks != 0)
                obstacles_said(&s->members, term, now, s->node->raft_id, OBSTACLE_LACKS, s->lacks);
        if (s->own != 0)
                obstacles_said(&s->members, term, now, s->node->raft_id, own_word(s), s->own);
        else
                obstacles_said(&s->members, term, now, s->node->raft_id, OBSTACLE_PASSED, applied_here(s->node));
        /* The members' stores are told by and by. */
        const left_outs *decided = driver_left_out(s->node->driver);
        for (size_t i = 0; i < decided->count; i++)
                obstacles_decided(&s->members, decided->v[i].index);
        hold_all(s, now);
        switch (obstacles_judge(&s->members, now, never_had, s, &index)) {
        case OBSTACLE_NONE:
                break;
        case OBSTACLE_OPEN:
                ask(s, now, index, now_us);
                break;
        case OBSTACLE_STANDS:
                for (uint32_t i = 0; i < now->count; i++) {
                        const raft_id id = membership_raft_id(&now->members[i].disk_uuid);
                        if (!obstacles_tell(&s->members, id, index))
                                continue;
                        if (id == s->node->raft_id)
                                get_another_database(s, index);
                        else
                                say_to(s->node, id, OBSTACLE_PASSED, index);
                }
                break;
        case OBSTACLE_LEFT_OUT:
                leave_out(s, index);
                break;
        }
}

/* --- the step --------------------------------------------------------------- */

/* Tells the leader that the disk lacks room, or that the entry has found some after all. */
static void tell_room(struct stuck *s, raft_id leader) {
        if (applied_here(s->node) < s->lacks) {
                say_to(s->node, leader, OBSTACLE_LACKS, s->lacks);
                return;
        }
        say_to(s->node, leader, OBSTACLE_PASSED, applied_here(s->node));
        s->lacks = 0;
}

static bool any(const struct stuck *s) {
        const obstacles *o = &s->members;
        bool found = s->own != 0 || s->lacks != 0;
        for (size_t i = 0; i < MEMBERSHIP_COUNT_MAX && !found && o->term == node_term(s->node); i++)
                found = o->members[i].stuck != 0 || o->members[i].lacks > o->members[i].passed;
        return found && node_is_active(s->node);
}

static uint64_t next_deadline_us(const void *arg) {
        const struct stuck *s = arg;
        return any(s) ? s->next_us : UINT64_MAX;
}

static void step(void *arg) {
        struct stuck *s = arg;
        if (s->early.index != 0)
                stuck_on_store(s, RQ_TAKE(s->early.index, 0), s->early.why);
        if (!any(s))
                return;
        const uint64_t now_us = rq_clock_mono_us();
        const raft *r = node_raft(s->node);
        const membership *now = node_members(s->node);
        if (now == NULL || now_us < s->next_us)
                return;
        s->next_us = now_us + LOOK_US;
        if (raft_role_of(r) == RAFT_LEADER)
                lead(s, now, now_us);
        else if (s->own != 0 && raft_leader_of(r) != 0)
                say_to(s->node, raft_leader_of(r), own_word(s), s->own);
        else if (s->lacks != 0 && raft_leader_of(r) != 0 && driver_feature_level(s->node->driver) >= LEAVE_OUT_LEVEL)
                tell_room(s, raft_leader_of(r));
}

rq_err stuck_init(struct stuck *s, node_context *node) {
        s->node = node;
        return RQ_OK;
}

const part stuck_part = { .size = sizeof(struct stuck), .step = step, .deadline_us = next_deadline_us };
