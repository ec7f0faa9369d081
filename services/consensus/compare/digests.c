#include "compare/digests.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "compare/comparison.h"
#include "compare/digest_cursor.h"
#include "compare/divergence.h"
#include "consensus.pb-c.h"
#include "database_record.h"
#include "digest_entry.h"
#include "log/log_fields.h"

enum {
        PIECE_US       = 50 * 1000,         /* that one is to take, by the clock */
        PIECE_BYTES_MIN = 64 * 1024,
        PIECE_BYTES_MAX = 16 * 1024 * 1024,
        PAUSE_US_MIN   = 1000 * 1000,       /* from one piece to the next; */
        PAUSE_CPU      = 200,               /* or so many times what it took: half a percent of a CPU, */
        PAUSE_CPU_BUSY = 500,               /* and a fifth while clients write */
        PASS_US_MIN    = 10 * 1000 * 1000,  /* from one beginning to the next */
        PATIENCE_US    = 30 * 1000 * 1000,  /* for this node's own store to answer */
        AGAIN_US       = 60 * 1000 * 1000,  /* after a piece that came to nothing */
        ANSWER_US      = 5 * 1000 * 1000,   /* for the digest of the member that differs; then it is asked again */
        NEXT_PIECE_US  = 100 * 1000,        /* how long the next piece of a full comparison is expected */
};
#define IDLE_US (UINT64_C(24) * 3600 * 1000 * 1000) /* while nothing is written: a disk may change by itself */

enum { DIGESTS_RECENT = 8 };

/* Which piece of the content is compared next, and where a difference is looked for. */
struct digests {
        rq_buf next;                          /* where it begins: a cursor (digest_cursor.h) */
        uint32_t bytes_max;                   /* 0: not measured yet */
        /* When the next piece is due; since when one is under way (0: none is); when this pass
         * began. */
        uint64_t due_us, asked_us, begun_us;
        raft_index first_index, last_index;   /* of the entries that this pass has made */
        /* This pass ends before the databases that were created after this entry. If they came faster than the pieces,
         * it would otherwise never end, and the older ones would not be compared again. */
        raft_index databases_until;
        raft_index latest_index;              /* of the last piece of any kind */
        uint64_t pieces;
        uint64_t awaited_until_us;
        bool quiet;                           /* when the last pass was through, nothing else had been written */
        struct {
                raft_index index;
                uint64_t rows;
                rq_buf from;
        } recent[DIGESTS_RECENT]; /* pieces that this leader has asked for */
        /* The first row that differs, looked for by halves. who 0: no search is under way. */
        struct { raft_id who, told; rq_buf from, next; uint64_t rows, asked_rows, asked_us; raft_index index; } search;
        raft_index row_index;                 /* of the last piece that was a single row */
        char row[300];                        /* that row, as in: table "t", rowid 7 */
};

rq_err digests_new(digests **ret_digests) {
        *ret_digests = calloc(1, sizeof **ret_digests);
        return *ret_digests != NULL ? RQ_OK : RQ_ENOMEM;
}

digests *digests_free(digests *d) {
        if (d == NULL)
                return NULL;
        rq_buf_done(&d->next);
        rq_buf_done(&d->search.from);
        rq_buf_done(&d->search.next);
        for (size_t i = 0; i < DIGESTS_RECENT; i++)
                rq_buf_done(&d->recent[i].from);
        free(d);
        return NULL;
}

/* Copies the place where a piece begins. Without memory the copy is empty, which stands for the
 * beginning. */
static void copy(rq_buf *to, rq_bytes from) {
        to->size = 0;
        if (rq_buf_append_bytes(to, from) < 0)
                to->size = 0;
}

/* --- what the store says ---------------------------------------------------- */

static uint32_t next_bytes(uint32_t bytes, uint64_t took_us) {
        if (took_us > 2 * PIECE_US && bytes / 2 >= PIECE_BYTES_MIN)
                return bytes / 2;
        return took_us < PIECE_US / 2 && bytes <= PIECE_BYTES_MAX / 2 ? bytes * 2 : bytes;
}

static void follow(digests *d, const Rq__Digest *said, rq_bytes next, uint64_t now_us) {
        const size_t place = d->pieces % DIGESTS_RECENT;
        d->recent[place].index = said->index;
        d->recent[place].rows = said->rows;
        copy(&d->recent[place].from, rq_buf_bytes(&d->next));
        (void) digest_cursor_advance(&d->next, said, next);
        if (said->database == DEFAULT_DATABASE || d->databases_until == 0)
                d->databases_until = said->index;
        if (digest_cursor_database(rq_buf_bytes(&d->next)) > d->databases_until)
                d->next.size = 0;
        if (said->hash == 0 && next.size == 0)
                d->due_us = now_us + AGAIN_US;
        d->bytes_max = next_bytes(d->bytes_max > 0 ? d->bytes_max : PIECE_BYTES_MIN, said->took_us);
        d->pieces++;
        d->last_index = said->index;
        if (d->next.size > 0)
                return;
        /* This pass has reached the end. If the log has only digests since it began, nothing has
         * changed. */
        d->quiet = d->last_index + 1 - d->first_index == d->pieces;
        d->pieces = 0;
}

bool digests_are_awaited(const digests *d, uint64_t now_us) { return now_us < d->awaited_until_us; }

rq_err digests_on_digest(consensus *c, const ipc_frame *frame) {
        digests *d = c->digests;
        const uint64_t now_us = rq_clock_mono_us();
        Rq__Digest *said = rq__digest__unpack(NULL, frame->body.size, frame->body.data);
        if (said == NULL)
                return RQ_EPROTO;
        const outcome_mark mark = { .index = said->index, .hash = said->hash };
        if (said->tag != 0) {
                d->awaited_until_us = now_us + NEXT_PIECE_US;
                comparison_on_digest(c, said, frame->payload);
                if (said->hash != 0)
                        divergence_on_digest(c->divergence, mark);
                rq__digest__free_unpacked(said, NULL);
                return RQ_OK;
        }
        const bool busy = said->index > d->latest_index + 1;
        const uint64_t pause_us = said->cpu_us * (busy ? PAUSE_CPU_BUSY : PAUSE_CPU);
        d->latest_index = said->index;
        d->asked_us = 0;
        d->due_us = now_us + (pause_us > PAUSE_US_MIN ? pause_us : PAUSE_US_MIN);
        if (said->rows == 1) {
                d->row_index = said->index;
                if (said->database_name[0] != '\0')
                        (void) snprintf(d->row, sizeof d->row, "database \"%s\", %s", said->database_name, said->first);
                else
                        (void) snprintf(d->row, sizeof d->row, "%s", said->first);
        }
        if (d->search.asked_rows > 0) {
                d->search.index = said->index;
                (void) digest_cursor_advance(&d->search.next, said, frame->payload);
        } else {
                follow(d, said, frame->payload, now_us);
        }
        if (said->hash != 0)
                divergence_on_digest(c->divergence, mark);
        rq__digest__free_unpacked(said, NULL);
        return RQ_OK;
}

/* --- the leader ------------------------------------------------------------- */

/* Whether this node may have a piece compared: it leads, there are other members, and all of them
 * know such entries. */
static bool may_ask(const consensus *c) {
        const raft *r = driver_raft(c->driver);
        const membership *m = driver_membership(c->driver, NULL);
        return !c->unformed && !c->stopping && m != NULL && m->count > 1 && raft_role_of(r) == RAFT_LEADER &&
               raft_commit_is_current(r) && !raft_transfer_is_under_way(r) &&
               driver_feature_level(c->driver) >= DIGESTS_LEVEL && driver_stream(c->driver)->state == STREAM_OPEN;
}

static bool ask(consensus *c, rq_bytes cursor, uint32_t rows_max, uint32_t bytes_max, uint64_t now_us) {
        const digest_entry entry = { .rows_max = rows_max, .bytes_max = bytes_max };
        c->digests->asked_us = now_us;
        if (digest_cursor_propose(c, cursor, &entry, now_us + PATIENCE_US) < 0)
                return false; /* later */
        consensus_wake(c);
        return true;
}

/* --- the first row that differs --------------------------------------------- */

static void end_search(digests *d) {
        d->search.who = 0;
        d->search.asked_rows = 0;
}

/* Finds the piece by which a member differs. A member that has begun anew differs by none any more.
 * -1: there is no such piece, or it isn't remembered. */
static int wanted_piece(const consensus *c, raft_id *ret_who) {
        const digests *d = c->digests;
        raft_index index;
        *ret_who = divergence_by_content(c->divergence, &index);
        for (int i = 0; *ret_who != 0 && *ret_who != d->search.told && i < DIGESTS_RECENT; i++)
                if (d->recent[i].index == index)
                        return i;
        return -1;
}

static void begin_search(consensus *c) {
        digests *d = c->digests;
        raft_id who;
        const int piece = wanted_piece(c, &who);
        if (who == 0)
                d->search.told = 0;
        if (piece < 0)
                return;
        d->search.who = who;
        d->search.rows = d->recent[piece].rows;
        copy(&d->search.from, rq_buf_bytes(&d->recent[piece].from));
}

static void tell_row(consensus *c, raft_id who, raft_index at) {
        char peer[MEMBERSHIP_NODE_MAX + 32], index[48];
        const member *m = members_find(c, who);
        const char *name = m != NULL ? m->node_id : "?";
        const char *fields[] = { RQ_MSG_DIVERGED, rq_log_field_text(peer, sizeof peer, RQ_FIELD_PEER, name),
                                 rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, at), NULL };
        rq_log_write(LOG_ERR, fields, "The first row of node \"%s\" that differs from those of a majority: %s", name,
                     c->digests->row);
}

/* Half of the remaining rows were digested: the first difference lies in that half, or behind it. */
static void narrow(consensus *c, uint64_t now_us) {
        digests *d = c->digests;
        uint64_t own, theirs;
        if (!divergence_digest_of(c->divergence, c->raft_id, d->search.index, &own) ||
            !divergence_digest_of(c->divergence, d->search.who, d->search.index, &theirs)) {
                if (now_us - d->search.asked_us > ANSWER_US)
                        d->search.asked_rows = 0; /* asked again */
                return;
        }
        if (own != theirs && d->search.asked_rows == 1) {
                tell_row(c, d->search.who, d->search.index);
                d->search.told = d->search.who;
                end_search(d);
                return;
        }
        if (own != theirs) {
                d->search.rows = d->search.asked_rows;
        } else if (d->search.rows <= d->search.asked_rows || d->search.next.size == 0) {
                end_search(d); /* the row was written over meanwhile */
                return;
        } else {
                d->search.rows -= d->search.asked_rows;
                copy(&d->search.from, rq_buf_bytes(&d->search.next));
        }
        d->search.asked_rows = 0;
}

static void search(consensus *c, uint64_t now_us) {
        digests *d = c->digests;
        raft_index index;
        if (d->search.asked_rows > 0)
                narrow(c, now_us);
        if (d->search.who == 0 || d->search.asked_rows > 0)
                return;
        /* The member has another database by now. */
        if (divergence_by_content(c->divergence, &index) != d->search.who) {
                end_search(d);
                return;
        }
        d->search.asked_rows = d->search.rows > 1 ? d->search.rows / 2 : 1;
        d->search.asked_us = now_us;
        if (!ask(c, rq_buf_bytes(&d->search.from), (uint32_t) d->search.asked_rows, UINT32_MAX, now_us))
                d->search.asked_rows = 0;
}

/* A node that stays out because of a row says in its own journal, too, which row it is. */
static void tell_own_row(consensus *c) {
        digests *d = c->digests;
        const raft_id leader = raft_leader_of(driver_raft(c->driver));
        uint64_t own, theirs;
        if (!c->store_out || d->row_index == 0 || leader == 0 || leader == c->raft_id ||
            !divergence_digest_of(c->divergence, c->raft_id, d->row_index, &own) ||
            !divergence_digest_of(c->divergence, leader, d->row_index, &theirs))
                return;
        if (own != theirs)
                tell_row(c, c->raft_id, d->row_index);
        d->row_index = 0;
}

/* --- the turn --------------------------------------------------------------- */

static uint64_t due_us(const consensus *c) {
        const digests *d = c->digests;
        raft_id who;
        if (d->asked_us != 0)
                return d->asked_us + PATIENCE_US;
        if (d->next.size > 0 || d->search.who != 0 || wanted_piece(c, &who) >= 0)
                return d->due_us;
        const bool changed = !d->quiet || divergence_wants_digests(c->divergence) ||
                             raft_commit_of(driver_raft(c->driver)) > d->last_index;
        const uint64_t again_us = d->begun_us == 0 ? 0 : d->begun_us + (changed ? PASS_US_MIN : IDLE_US);
        return again_us > d->due_us ? again_us : d->due_us;
}

uint64_t digests_deadline_us(const consensus *c) { return may_ask(c) ? due_us(c) : UINT64_MAX; }

void digests_turn(consensus *c) {
        digests *d = c->digests;
        const uint64_t now_us = rq_clock_mono_us();
        tell_own_row(c);
        if (!may_ask(c)) {
                end_search(d);
                return;
        }
        if (now_us < due_us(c))
                return;
        if (d->search.who == 0)
                begin_search(c);
        if (d->search.who != 0) {
                search(c, now_us);
                if (d->asked_us == 0)
                        d->due_us = now_us + PAUSE_US_MIN / 4; /* time for the member that differs to answer */
                return;
        }
        if (!ask(c, rq_buf_bytes(&d->next), UINT32_MAX, d->bytes_max > 0 ? d->bytes_max : PIECE_BYTES_MIN, now_us) ||
            d->next.size > 0)
                return;
        d->begun_us = now_us;
        d->first_index = raft_trail_of(driver_raft(c->driver))->last + 1;
        d->pieces = 0;
}
