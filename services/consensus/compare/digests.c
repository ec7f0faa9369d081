#include "compare/digests.h"

#include <stdio.h>

#include "base/clock.h"
#include "compare/digest_cursor.h"
#include "consensus.pb-c.h"
#include "context/own_report.h"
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
        node_context *node;
        struct comparison *comparison;
        struct divergence *divergence;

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

static void follow(struct digests *d, const Rq__Digest *said, rq_bytes next, uint64_t now_us) {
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

bool digests_are_awaited(const struct digests *d, uint64_t now_us) { return now_us < d->awaited_until_us; }

rq_err digests_on_digest(struct digests *d, const ipc_frame *frame) {
        const uint64_t now_us = rq_clock_mono_us();
        Rq__Digest *said = rq__digest__unpack(NULL, frame->body.size, frame->body.data);
        if (said == NULL)
                return RQ_EPROTO;
        own_report_on_digest(d->node, said);
        divergence_on_digest(d->divergence, said->database, (outcome_mark) { said->index, said->hash });
        if (said->tag != 0) {
                d->awaited_until_us = now_us + NEXT_PIECE_US;
                comparison_on_digest(d->comparison, said, frame->payload);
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
        rq__digest__free_unpacked(said, NULL);
        return RQ_OK;
}

/* --- the leader ------------------------------------------------------------- */

/* Whether this node may have a piece compared: it leads, there are other members, and all of them
 * know such entries. */
static bool may_ask(const node_context *node) {
        const raft *r = node_raft(node);
        const membership *m = node_members(node);
        return node_is_active(node) && m != NULL && m->count > 1 && raft_role_of(r) == RAFT_LEADER &&
               raft_commit_is_current(r) && !raft_transfer_is_under_way(r) &&
               driver_feature_level(node->driver) >= DIGESTS_LEVEL && driver_stream(node->driver)->state == STREAM_OPEN;
}

static bool ask(struct digests *d, rq_bytes cursor, uint32_t rows_max, uint32_t bytes_max, uint64_t now_us) {
        const digest_entry entry = { .rows_max = rows_max, .bytes_max = bytes_max };
        d->asked_us = now_us;
        if (digest_cursor_propose(d->node, cursor, &entry, now_us + PATIENCE_US) < 0)
                return false; /* later */
        node_wake(d->node);
        return true;
}

/* --- the first row that differs --------------------------------------------- */

static void end_search(struct digests *d) {
        d->search.who = 0;
        d->search.asked_rows = 0;
}

/* Finds the piece by which a member differs. A member that has begun anew differs by none any more.
 * -1: there is no such piece, or it isn't remembered. */
static int wanted_piece(const struct digests *d, raft_id *ret_who) {
        raft_index index;
        *ret_who = divergence_by_content(d->divergence, &index);
        for (int i = 0; *ret_who != 0 && *ret_who != d->search.told && i < DIGESTS_RECENT; i++)
                if (d->recent[i].index == index)
                        return i;
        return -1;
}

static void begin_search(struct digests *d) {
        raft_id who;
        const int piece = wanted_piece(d, &who);
        if (who == 0)
                d->search.told = 0;
        if (piece < 0)
                return;
        d->search.who = who;
        d->search.rows = d->recent[piece].rows;
        copy(&d->search.from, rq_buf_bytes(&d->recent[piece].from));
}

static void tell_row(struct digests *d, raft_id who, raft_index at) {
        char peer[MEMBERSHIP_NODE_MAX + 32], index[48];
        const member *m = node_find_member(d->node, who);
        const char *name = m != NULL ? m->node_id : "?";
        const char *fields[] = { RQ_MSG_DIVERGED, rq_log_field_text(peer, sizeof peer, RQ_FIELD_PEER, name),
                                 rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, at), NULL };
        rq_log_write(LOG_ERR, fields, "The first row of node \"%s\" that differs from those of a majority: %s", name,
                     d->row);
}

/* Half of the remaining rows were digested: the first difference lies in that half, or behind it. */
static void narrow(struct digests *d, uint64_t now_us) {
        uint64_t own, theirs;
        if (!divergence_digest_of(d->divergence, d->node->raft_id, d->search.index, &own) ||
            !divergence_digest_of(d->divergence, d->search.who, d->search.index, &theirs)) {
                if (now_us - d->search.asked_us > ANSWER_US)
                        d->search.asked_rows = 0; /* asked again */
                return;
        }
        if (own != theirs && d->search.asked_rows == 1) {
                tell_row(d, d->search.who, d->search.index);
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

static void search(struct digests *d, uint64_t now_us) {
        raft_index index;
        if (d->search.asked_rows > 0)
                narrow(d, now_us);
        if (d->search.who == 0 || d->search.asked_rows > 0)
                return;
        /* The member has another database by now. */
        if (divergence_by_content(d->divergence, &index) != d->search.who) {
                end_search(d);
                return;
        }
        d->search.asked_rows = d->search.rows > 1 ? d->search.rows / 2 : 1;
        d->search.asked_us = now_us;
        if (!ask(d, rq_buf_bytes(&d->search.from), (uint32_t) d->search.asked_rows, UINT32_MAX, now_us))
                d->search.asked_rows = 0;
}

/* A node that stays out because of a row says in its own journal, too, which row it is. */
static void tell_own_row(struct digests *d) {
        const raft_id leader = node_leader(d->node);
        uint64_t own, theirs;
        if (!d->node->store.out || d->row_index == 0 || leader == 0 || leader == d->node->raft_id ||
            !divergence_digest_of(d->divergence, d->node->raft_id, d->row_index, &own) ||
            !divergence_digest_of(d->divergence, leader, d->row_index, &theirs))
                return;
        if (own != theirs)
                tell_row(d, d->node->raft_id, d->row_index);
        d->row_index = 0;
}

/* --- the step --------------------------------------------------------------- */

static uint64_t due_us(const struct digests *d) {
        raft_id who;
        if (d->asked_us != 0)
                return d->asked_us + PATIENCE_US;
        if (d->next.size > 0 || d->search.who != 0 || wanted_piece(d, &who) >= 0)
                return d->due_us;
        const bool changed = !d->quiet || divergence_wants_digests(d->divergence) ||
                             raft_commit_of(node_raft(d->node)) > d->last_index;
        const uint64_t again_us = d->begun_us == 0 ? 0 : d->begun_us + (changed ? PASS_US_MIN : IDLE_US);
        return again_us > d->due_us ? again_us : d->due_us;
}

static uint64_t next_deadline_us(const void *arg) {
        const struct digests *d = arg;
        return may_ask(d->node) ? due_us(d) : UINT64_MAX;
}

/* This node's store would not respond for a stopped database, and so hold up the comparison of all others. */
static void skip_stopped(struct digests *d) {
        const uint64_t first = digest_cursor_database(rq_buf_bytes(&d->next));
        uint64_t database = first;
        while (repair_report_state(&d->node->store.report, database) != REPORT_RUNNING)
                database++;
        if (database != first && digest_cursor_set(&d->next, database) >= 0 && first == DEFAULT_DATABASE)
                d->databases_until = 0;
}

static void step(void *arg) {
        struct digests *d = arg;
        const uint64_t now_us = rq_clock_mono_us();
        tell_own_row(d);
        if (!may_ask(d->node)) {
                end_search(d);
                return;
        }
        if (now_us < due_us(d))
                return;
        if (d->search.who == 0)
                begin_search(d);
        if (d->search.who != 0) {
                search(d, now_us);
                if (d->asked_us == 0)
                        d->due_us = now_us + PAUSE_US_MIN / 4; /* time for the member that differs to answer */
                return;
        }
        const bool begins_pass = d->next.size == 0;
        skip_stopped(d);
        if (!ask(d, rq_buf_bytes(&d->next), UINT32_MAX, d->bytes_max > 0 ? d->bytes_max : PIECE_BYTES_MIN, now_us) ||
            !begins_pass)
                return;
        d->begun_us = now_us;
        d->first_index = raft_trail_of(node_raft(d->node))->last + 1;
        d->pieces = 0;
}

rq_err digests_init(struct digests *d, node_context *node, struct comparison *comparison,
                    struct divergence *divergence) {
        d->node = node;
        d->comparison = comparison;
        d->divergence = divergence;
        return RQ_OK;
}

static void release(void *arg) {
        struct digests *d = arg;
        rq_buf_done(&d->next);
        rq_buf_done(&d->search.from);
        rq_buf_done(&d->search.next);
        for (size_t i = 0; i < DIGESTS_RECENT; i++)
                rq_buf_done(&d->recent[i].from);
}

const part digests_part = {
        .size = sizeof(struct digests), .step = step, .deadline_us = next_deadline_us, .done = release,
};
