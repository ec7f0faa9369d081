#include "compare/comparison.h"

#include <stdio.h>

#include "base/clock.h"
#include "catalog.h"
#include "compare/damage_list.h"
#include "compare/digest_cursor.h"
#include "digest_entry.h"
#include "log/log.h"

enum {
        PIECE_BYTES     = 2 * 1024 * 1024,
        PIECE_US        = 200 * 1000,       /* that one is to take */
        PIECE_BYTES_MIN = 64 * 1024,
        PIECE_BYTES_MAX = 64 * 1024 * 1024,
        LOOK_US         = 20 * 1000,        /* between two looks at who has answered */
        /* A store that is busy with another piece leaves this one out. So the piece is asked for
         * again, after a pause that doubles: a fixed one could meet the leader's own pieces again
         * and again, which are asked for every ten seconds. */
        PAUSE_US        = 500 * 1000,
        PAUSE_DOUBLED   = 3,                /* times at the most */
        TRIES           = 4,                /* of a piece that another member leaves out */
        OWN_ANSWER_US   = 40 * 1000 * 1000, /* for this node's store */
        DIFFERENCES_MAX = 100,              /* tables that are named */
        NAME_MAX_BYTES  = 200,
};

static const char schema[] = "sqlite_schema"; /* its piece is of no table */

typedef enum comparison_state { COMPARISON_NONE, COMPARISON_RUNS, COMPARISON_DONE, COMPARISON_FAILED } comparison_state;

typedef struct table_name {
        uint64_t number;                /* of its database */
        char database[DATABASE_NAME_BYTES_MAX + 1]; /* empty: the default one */
        char table[NAME_MAX_BYTES];
} table_name;

typedef struct difference {
        table_name name;
        bool decided;                   /* a majority of the voters agrees, and who differs from it is wrong */
        size_t count;
        raft_id nodes[MEMBERSHIP_COUNT_MAX];
} difference;

typedef struct run {
        node_context *node;
        const struct divergence *divergence;

        comparison_scope scope;
        comparison_state state;
        const char *problem;            /* with FAILED */
        uint64_t tag, began_us, ended_us;
        /* The piece at hand. */
        rq_buf from, next;              /* cursors (digest_cursor.h) */
        uint32_t bytes_max;
        unsigned tries, left_out_tries; /* left out by others */
        uint64_t asked_us, first_us;    /* for the last time, and the first; 0: it isn't asked for yet */
        raft_index index;               /* of its entry, from this node's store; 0: not known yet */
        uint64_t hash, rows, bytes, took_us;
        bool is_lost;                   /* the store doesn't know where its database continues */
        bool is_damaged;                /* this node's database, by its digest */
        table_name name;
        /* The database at hand. */
        outcomes_set damaged;
        outcomes_set doubtful;          /* these members are damaged, or have left out a piece */
        /* What came out so far. */
        table_name last_name;
        uint64_t databases, tables, all_rows, all_bytes, unread;
        bool disputed, partial;         /* see comparison_result */
        size_t silent_count, difference_count, more_differences;
        raft_id silent[MEMBERSHIP_COUNT_MAX];
        difference differences[DIFFERENCES_MAX];
        damage_list damage;
        raft_id better_copy;            /* see comparison_better_copy() */
} run;

struct comparison {
        run runs[COMPARISON_SCOPES];
};

static void end(run *p, const char *problem) {
        p->state = problem == NULL ? COMPARISON_DONE : COMPARISON_FAILED;
        p->problem = problem;
        p->ended_us = rq_clock_mono_us();
}

static void restart(run *p, comparison_scope scope) {
        rq_buf_done(&p->from);
        rq_buf_done(&p->next);
        *p = (run) { .node = p->node, .divergence = p->divergence, .scope = scope, .state = COMPARISON_RUNS,
                     .bytes_max = PIECE_BYTES, .began_us = rq_clock_mono_us() };
        do
                rq_random_bytes(&p->tag, sizeof p->tag);
        while (p->tag == 0);
        const membership *m = node_is_member(p->node) ? node_members(p->node) : NULL;
        if (m == NULL)
                end(p, "this node is in no cluster");
        else if (m->count > 1 && driver_feature_level(p->node->driver) < DIGESTS_LEVEL)
                end(p, "some node is of version 0.1, which can't compare: upgrade it first");
        node_wake(p->node);
}

void comparison_restart(struct comparison *c) { restart(&c->runs[COMPARISON_OF_ALL], COMPARISON_OF_ALL); }

void comparison_begin(struct comparison *c) {
        if (c->runs[COMPARISON_OF_ALL].state != COMPARISON_RUNS)
                comparison_restart(c);
}

void comparison_restart_one(struct comparison *c, uint64_t database) {
        run *p = &c->runs[COMPARISON_OF_ONE];
        restart(p, COMPARISON_OF_ONE);
        if (digest_cursor_set(&p->from, database) < 0)
                end(p, "out of memory");
}

static void take_digest(run *p, const Rq__Digest *said, rq_bytes next) {
        if (p->state != COMPARISON_RUNS || said->tag != p->tag || p->asked_us == 0 || p->index != 0)
                return;
        if (digest_cursor_advance(&p->next, said, next) < 0) {
                end(p, "out of memory");
                return;
        }
        p->index = said->index;
        p->hash = said->hash;
        p->rows = said->rows;
        p->bytes = said->bytes;
        p->took_us = said->took_us;
        p->is_damaged = said->damage[0] != '\0';
        p->is_lost = !said->end && next.size == 0 && !p->is_damaged;
        p->name.number = said->database;
        (void) snprintf(p->name.database, sizeof p->name.database, "%s", said->database_name);
        (void) snprintf(p->name.table, sizeof p->name.table, "%s", said->table[0] != '\0' ? said->table : schema);
        node_wake(p->node);
}

void comparison_on_digest(struct comparison *c, const Rq__Digest *said, rq_bytes next) {
        for (size_t i = 0; i < COMPARISON_SCOPES; i++)
                take_digest(&c->runs[i], said, next);
}

/* --- who says what ------------------------------------------------------------ */

typedef struct answers_of_piece {
        size_t count;
        struct {
                raft_id id;
                uint64_t hash;
                bool voter;
        } v[MEMBERSHIP_COUNT_MAX];
        size_t databases; /* members that have one */
        size_t missing_count;
        raft_id missing[MEMBERSHIP_COUNT_MAX]; /* those that may still respond */
} answers_of_piece;

static bool is_silent(const run *p, raft_id id) {
        for (size_t i = 0; i < p->silent_count; i++)
                if (p->silent[i] == id)
                        return true;
        return false;
}

static void pass_over(run *p, raft_id id) {
        if (p->state == COMPARISON_RUNS && !is_silent(p, id) && p->silent_count < MEMBERSHIP_COUNT_MAX)
                p->silent[p->silent_count++] = id;
}

void comparison_pass_over(struct comparison *c, comparison_scope scope, raft_id id) { pass_over(&c->runs[scope], id); }

bool comparison_ignores(const node_context *node, raft_id id) {
        peers_view view;
        return peers_view_of(node->peers, id, &view) && view.is_apart &&
               membership_full_voter_count(node_members(node)) == 1;
}

static const repair_report *report_of(const run *p, raft_id id) {
        static const repair_report empty;
        divergence_view view;
        if (id == p->node->raft_id)
                return &p->node->store.report;
        return peers_is_up(p->node->peers, id) && divergence_view_of(p->divergence, id, &view) ? view.report : &empty;
}

/* Whether damage keeps this member from sending a digest of the piece. */
static bool cannot_respond(const run *p, raft_id id) {
        const repair_report *report = report_of(p, id);
        const report_cause *cause = repair_report_cause(report, p->name.number);
        return repair_report_state(report, p->name.number) != REPORT_RUNNING ||
               (cause != NULL && cause->index == p->index);
}

static void gather(const run *p, const membership *m, answers_of_piece *ret) {
        *ret = (answers_of_piece) {0};
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                uint64_t hash = p->hash;
                if (m->members[i].witness)
                        continue;
                ret->databases += !comparison_ignores(p->node, id);
                if (id == p->node->raft_id || divergence_digest_of(p->divergence, id, p->index, &hash)) {
                        ret->v[ret->count].id = id;
                        ret->v[ret->count].hash = hash;
                        ret->v[ret->count++].voter = m->members[i].voter;
                } else if (!is_silent(p, id) && !cannot_respond(p, id)) {
                        ret->missing[ret->missing_count++] = id;
                }
        }
}

static bool is_same(const table_name *a, const table_name *b) {
        return a->number == b->number && strcmp(a->table, b->table) == 0;
}

static difference *difference_of(run *p) {
        difference *last = p->difference_count > 0 ? &p->differences[p->difference_count - 1] : NULL;
        if (last != NULL && is_same(&last->name, &p->name))
                return last;
        if (p->difference_count == DIFFERENCES_MAX) {
                p->more_differences++;
                return NULL;
        }
        last = &p->differences[p->difference_count++];
        *last = (difference) { .name = p->name, .decided = true };
        return last;
}

static void add_node(difference *d, raft_id id) {
        for (size_t i = 0; i < d->count; i++)
                if (d->nodes[i] == id)
                        return;
        if (d->count < MEMBERSHIP_COUNT_MAX) /* members may have come and gone meanwhile */
                d->nodes[d->count++] = id;
}

static outcomes_set members_with(const outcomes_table *table, const answers_of_piece *a, uint64_t hash) {
        outcomes_set set = 0;
        for (size_t i = 0; i < a->count; i++)
                if (a->v[i].hash == hash)
                        set |= outcomes_set_of(table, a->v[i].id);
        return set;
}

/* Whose digest isn't that of most voters. If no majority agrees, nobody knows who is right: all are named that differ
 * from the largest group. */
static void judge(run *p, const outcomes_table *table, const answers_of_piece *a) {
        uint64_t best = p->hash;
        uint32_t best_voters = 0, alike = 0;
        for (size_t i = 0; i < a->count; i++) {
                uint32_t voters = 0;
                for (size_t k = 0; k < a->count; k++)
                        voters += a->v[k].voter && a->v[k].hash == a->v[i].hash;
                alike += a->v[i].hash == a->v[0].hash;
                if (voters > best_voters) {
                        best_voters = voters;
                        best = a->v[i].hash;
                }
        }
        const bool decided = outcomes_is_majority(table, members_with(table, a, best), p->name.number);
        p->partial |= alike < a->databases &&
                      outcomes_count_independent(table, members_with(table, a, p->hash), p->name.number) < 2;
        p->disputed |= alike != a->count && (best != p->hash || !decided);
        difference *d = alike == a->count ? NULL : difference_of(p);
        for (size_t i = 0; d != NULL && i < a->count; i++)
                if (a->v[i].hash != best)
                        add_node(d, a->v[i].id);
        if (d != NULL)
                d->decided = d->decided && decided;
}

/* --- damage ------------------------------------------------------------------- */

/* a: NULL if no piece was asked for, so that only the members' reports count. */
static void note_damage(run *p, const membership *m, const answers_of_piece *a) {
        const outcomes_table *table = divergence_outcomes(p->divergence);
        outcomes_set responded = 0;
        for (size_t i = 0; a != NULL && i < a->count; i++)
                responded |= outcomes_set_of(table, a->v[i].id);
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                const outcomes_set one = outcomes_set_of(table, id);
                const repair_report *report = report_of(p, id);
                const bool is_damaged = repair_report_state(report, p->name.number) != REPORT_RUNNING ||
                                        repair_report_cause(report, p->name.number) != NULL;
                if (is_damaged && (p->damaged & one) == 0)
                        damage_list_add(&p->damage, id, p->name.number, p->name.database, report);
                p->damaged |= is_damaged ? one : 0;
                const bool has_left_out = a != NULL ? (responded & one) == 0 : is_silent(p, id);
                if (is_damaged || has_left_out || (id == p->node->raft_id && p->hash == 0))
                        p->doubtful |= one;
        }
}

/* A member whose copy of the database is intact, if possible a voter; 0: there is none. Older versions don't report
 * damage. */
static raft_id find_intact(const run *p, const membership *m) {
        const outcomes_table *table = divergence_outcomes(p->divergence);
        raft_id found = 0;
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                peers_view view;
                const bool reports = id == p->node->raft_id || (peers_view_of(p->node->peers, id, &view) && view.up &&
                                                                view.protocol_minor >= PEER_MINOR_REPAIR);
                if (reports && (outcomes_set_of(table, id) & ~p->doubtful) != 0 && (found == 0 || m->members[i].voter))
                        found = id;
        }
        return found;
}

static void leave_database(run *p, const membership *m) {
        const raft_id intact = p->damaged != 0 ? find_intact(p, m) : 0;
        if (intact != 0)
                damage_list_note_source(&p->damage, p->name.number);
        if (intact != 0 && (p->damaged & outcomes_set_of(divergence_outcomes(p->divergence), p->node->raft_id)) != 0)
                p->better_copy = intact;
        p->damaged = p->doubtful = 0;
}

/* --- the step ----------------------------------------------------------------- */

/* Asks for the piece, or again for a smaller one: it may have taken a store too long. An answer to
 * an earlier try is as good. */
static void ask(run *p, uint64_t now_us) {
        if (p->tries > 1 && p->bytes_max / 4 >= PIECE_BYTES_MIN)
                p->bytes_max /= 4;
        if (p->tries == 0)
                p->first_us = now_us;
        const digest_entry entry = { .rows_max = UINT32_MAX, .bytes_max = p->bytes_max, .tag = p->tag };
        p->index = 0;
        p->asked_us = now_us;
        p->tries++;
        (void) digest_cursor_propose(p->node, rq_buf_bytes(&p->from), &entry,
                                     now_us + OWN_ANSWER_US); /* or the next try */
        node_wake(p->node);
}

/* p->from is the next piece. */
static void end_piece(run *p, const membership *m) {
        const bool leaves = p->from.size == 0 || digest_cursor_database(rq_buf_bytes(&p->from)) != p->name.number;
        p->asked_us = 0;
        p->tries = p->left_out_tries = 0;
        p->tag += p->tag == UINT64_MAX ? 2 : 1; /* a late answer about this piece is none about the next */
        if (leaves)
                leave_database(p, m);
        if (p->is_lost)
                end(p, "the database of this node can't be read");
        else if (p->from.size == 0 || (leaves && p->scope == COMPARISON_OF_ONE))
                end(p, NULL);
        node_wake(p->node);
}

/* This node's store would never respond for a stopped database. The catalog may have gaps, which yield empty pieces. */
static void skip_stopped(run *p, const membership *m, uint64_t database) {
        const report_cause *cause = repair_report_cause(&p->node->store.report, database);
        p->name = (table_name) { .number = database };
        if (cause != NULL)
                memcpy(p->name.database, cause->name, sizeof p->name.database);
        p->partial = true;
        note_damage(p, m, NULL);
        p->is_lost = digest_cursor_set(&p->from, database + 1) < 0;
        end_piece(p, m);
}

static void go_on(run *p, const membership *m) {
        p->unread += p->hash == 0;
        p->all_rows += p->rows;
        p->all_bytes += p->bytes;
        p->databases += p->name.number != p->last_name.number && p->name.database[0] != '\0';
        p->tables += !is_same(&p->last_name, &p->name) && strcmp(p->name.table, schema) != 0;
        p->last_name = p->name;
        if (p->took_us > PIECE_US && p->bytes_max / 2 >= PIECE_BYTES_MIN)
                p->bytes_max /= 2;
        else if (p->took_us < PIECE_US / 4 && p->bytes_max <= PIECE_BYTES_MAX / 2)
                p->bytes_max *= 2;
        const rq_buf from = p->from;
        p->from = p->next;
        p->next = from;
        end_piece(p, m);
}

/* Whether this node would leave the database while a member is still checking its indexes. */
static bool awaits_check(const run *p, const answers_of_piece *a) {
        if (p->next.size > 0 && digest_cursor_database(rq_buf_bytes(&p->next)) == p->name.number)
                return false;
        for (size_t i = 0; i < a->count; i++)
                if (!is_silent(p, a->v[i].id) && repair_report_is_checking(report_of(p, a->v[i].id), p->name.number))
                        return true;
        return false;
}

static uint64_t pause_us(const run *p) {
        return (uint64_t) PAUSE_US << (p->tries <= PAUSE_DOUBLED ? p->tries - 1 : PAUSE_DOUBLED);
}

static void step_run(run *p) {
        const uint64_t now_us = rq_clock_mono_us(), database = digest_cursor_database(rq_buf_bytes(&p->from));
        const membership *m = node_is_active(p->node) ? node_members(p->node) : NULL;
        answers_of_piece a;
        if (m == NULL)
                return;
        if (repair_report_state(&p->node->store.report, database) != REPORT_RUNNING) {
                skip_stopped(p, m, database);
                return;
        }
        if (p->asked_us == 0) {
                ask(p, now_us);
                return;
        }
        const bool waits = now_us - p->asked_us < pause_us(p), is_unread = p->hash == 0 && !p->is_damaged;
        if (p->index == 0 || (is_unread && p->tries < TRIES)) {
                if (now_us - p->first_us >= OWN_ANSWER_US)
                        end(p, "no majority of the nodes answers, or the database of this node can't be read");
                else if (!waits)
                        ask(p, now_us);
                return;
        }
        gather(p, m, &a);
        if (a.missing_count > 0 && waits)
                return;
        if (a.missing_count > 0 && !is_unread && ++p->left_out_tries < TRIES) {
                ask(p, now_us);
                return;
        }
        for (size_t i = 0; i < a.missing_count && !is_unread; i++)
                pass_over(p, a.missing[i]);
        if (awaits_check(p, &a)) { /* that member's store paces the repetitions */
                p->tries = p->left_out_tries = 0;
                ask(p, now_us);
                return;
        }
        note_damage(p, m, &a);
        if (p->hash != 0)
                judge(p, divergence_outcomes(p->divergence), &a);
        else
                p->partial |= a.count > 1 || p->is_damaged; /* another node can read it */
        go_on(p, m);
}

static void step(void *arg) {
        struct comparison *c = arg;
        for (size_t i = 0; i < COMPARISON_SCOPES; i++)
                if (c->runs[i].state == COMPARISON_RUNS)
                        step_run(&c->runs[i]);
}

comparison_result comparison_result_of(const struct comparison *c, comparison_scope scope) {
        const run *p = &c->runs[scope];
        if (p->state == COMPARISON_RUNS)
                return COMPARISON_PENDING;
        if (p->disputed)
                return COMPARISON_DISPUTED;
        if (p->better_copy != 0)
                return COMPARISON_DAMAGED;
        return p->state == COMPARISON_DONE && !p->partial ? COMPARISON_CONFIRMED : COMPARISON_PARTIAL;
}

raft_id comparison_better_copy(const struct comparison *c) { return c->runs[COMPARISON_OF_ALL].better_copy; }

static uint64_t next_deadline_us(const void *arg) {
        const struct comparison *c = arg;
        for (const run *p = c->runs; p < c->runs + COMPARISON_SCOPES; p++)
                if (p->state == COMPARISON_RUNS && !node_is_stopping(p->node))
                        return rq_clock_mono_us() + LOOK_US;
        return UINT64_MAX;
}

/* --- status ------------------------------------------------------------------- */

static json_t *names(const node_context *node, const raft_id *ids, size_t count) {
        json_t *list = json_array();
        for (size_t i = 0; i < count; i++) {
                const member *m = node_find_member(node, ids[i]);
                (void) json_array_append_new(list, json_string(m != NULL ? m->node_id : "?"));
        }
        return list;
}

json_t *comparison_describe(const struct comparison *c) {
        const run *p = &c->runs[COMPARISON_OF_ALL];
        static const char *const states[] = { "none", "running", "done", "failed" };
        json_t *o = json_object(), *list = json_array();
        const uint64_t until_us = p->state == COMPARISON_RUNS ? rq_clock_mono_us() : p->ended_us;
        (void) json_object_set_new(o, "state", json_string(states[p->state]));
        if (p->state == COMPARISON_FAILED)
                (void) json_object_set_new(o, "problem", json_string(p->problem));
        (void) json_object_set_new(o, "seconds", json_real((double) (until_us - p->began_us) / 1e6));
        if (p->databases > 0)
                (void) json_object_set_new(o, "databases", json_integer((json_int_t) p->databases + 1));
        (void) json_object_set_new(o, "tables", json_integer((json_int_t) p->tables));
        (void) json_object_set_new(o, "rows", json_integer((json_int_t) p->all_rows));
        (void) json_object_set_new(o, "bytes", json_integer((json_int_t) p->all_bytes));
        (void) json_object_set_new(o, "unread", json_integer((json_int_t) p->unread));
        (void) json_object_set_new(o, "silent", names(p->node, p->silent, p->silent_count));
        for (size_t i = 0; i < p->difference_count; i++) {
                const difference *d = &p->differences[i];
                json_t *one = json_object();
                if (d->name.number != DEFAULT_DATABASE)
                        (void) json_object_set_new(one, "database", json_string(d->name.database));
                (void) json_object_set_new(one, "table", json_string(d->name.table));
                (void) json_object_set_new(one, "nodes", names(p->node, d->nodes, d->count));
                (void) json_object_set_new(one, "majority", json_boolean(d->decided));
                (void) json_array_append_new(list, one);
        }
        (void) json_object_set_new(o, "differences", list);
        (void) json_object_set_new(o, "more_differences", json_integer((json_int_t) p->more_differences));
        (void) json_object_set_new(o, "damaged", damage_list_describe(&p->damage, p->node));
        (void) json_object_set_new(o, "more_damaged", json_integer((json_int_t) p->damage.more_count));
        return o;
}

rq_err comparison_init(struct comparison *c, node_context *node, const struct divergence *divergence) {
        for (size_t i = 0; i < COMPARISON_SCOPES; i++) {
                c->runs[i].node = node;
                c->runs[i].divergence = divergence;
        }
        return RQ_OK;
}

static void release(void *arg) {
        struct comparison *c = arg;
        for (size_t i = 0; i < COMPARISON_SCOPES; i++) {
                rq_buf_done(&c->runs[i].from);
                rq_buf_done(&c->runs[i].next);
        }
}

const part comparison_part = {
        .size = sizeof(struct comparison), .step = step, .deadline_us = next_deadline_us, .done = release,
};
