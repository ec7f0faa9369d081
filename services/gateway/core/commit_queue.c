#include "core/commit_queue.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/table.h"
#include "core/insert_history.h"

struct commit_queue {
        rq_table members; /* by key */
        rq_list proposed; /* in log order */
        rq_list queued;   /* in the order of their places */
        rq_list unplaced;
        insert_history history;
};

#define TO(state) (1U << MEMBER_##state)

static const unsigned transitions[MEMBER_STATES] = {
        [MEMBER_OPEN]       = TO(PLACED),
        [MEMBER_PLACED]     = TO(OPEN) | TO(COMMITTING) | TO(OVERTAKEN), /* OPEN: its inserts have generated no id */
        [MEMBER_COMMITTING] = TO(PROPOSED),
};

static void move(queue_member *m, member_state to, rq_list *list) {
        rq_assert((transitions[m->state] & 1U << to) != 0);
        m->state = to;
        if (list == NULL)
                return;
        rq_list_remove(&m->node);
        rq_list_append(list, &m->node);
}

/* The member after m in the list, or the first one after NULL. NULL at the end. */
static queue_member *next_in(const rq_list *list, const queue_member *m) {
        rq_list *node = m != NULL ? m->node.next : list->next;
        return node != list ? RQ_LIST_ENTRY(node, queue_member, node) : NULL;
}

commit_queue *commit_queue_new(void) {
        commit_queue *q = calloc(1, sizeof *q);
        if (q == NULL)
                return NULL;
        rq_list_init(&q->proposed);
        rq_list_init(&q->queued);
        rq_list_init(&q->unplaced);
        return q;
}

commit_queue *commit_queue_free(commit_queue *q) {
        if (q == NULL)
                return NULL;
        uint64_t key;
        queue_member *m;
        for (size_t cursor = 0; (m = rq_table_next(&q->members, &cursor, &key)) != NULL;)
                free(m);
        rq_table_done(&q->members);
        free(q);
        return NULL;
}

/* --- members ---------------------------------------------------------------------------- */

queue_member *commit_queue_admit(commit_queue *q, uint64_t key, uint64_t now_us) {
        rq_assert(commit_queue_find(q, key) == NULL);
        queue_member *m = calloc(1, sizeof *m);
        if (m == NULL || rq_table_put(&q->members, key, m) < 0) {
                free(m);
                return NULL;
        }
        m->key = key;
        m->since_us = now_us;
        rq_list_append(&q->unplaced, &m->node);
        return m;
}

queue_member *commit_queue_find(const commit_queue *q, uint64_t key) {
        return q != NULL ? rq_table_get(&q->members, key) : NULL;
}

void commit_queue_end(commit_queue *q, queue_member *m, member_outcome outcome) {
        if (outcome == MEMBER_FINISHED && m->table_count > 0) {
                insert_size sizes[MEMBER_TABLES_MAX];
                for (size_t i = 0; i < m->table_count; i++)
                        sizes[i] = (insert_size) { m->tables[i].table, m->tables[i].generated.count };
                insert_history_note_finished(&q->history, sizes, m->table_count);
        }
        (void) rq_table_remove(&q->members, m->key);
        rq_list_remove(&m->node);
        free(m);
}

bool commit_queue_sweep(commit_queue *q, uint64_t before_us) {
        for (queue_member *m = next_in(&q->unplaced, NULL), *next; m != NULL; m = next) {
                next = next_in(&q->unplaced, m);
                if (m->since_us < before_us)
                        commit_queue_end(q, m, MEMBER_ABORTED);
        }
        return q->members.count == 0;
}

/* --- ids -------------------------------------------------------------------------------- */

/* m->table_count if it has none. */
static size_t index_of(const queue_member *m, uint32_t table) {
        size_t i = 0;
        while (i < m->table_count && m->tables[i].table != table)
                i++;
        return i;
}

/* NULL: it has too many tables. */
static member_table *find_or_add(queue_member *m, uint32_t table) {
        const size_t i = index_of(m, table);
        if (i == MEMBER_TABLES_MAX)
                return NULL;
        if (i == m->table_count)
                m->tables[m->table_count++] = (member_table) { .table = table };
        return &m->tables[i];
}

/* The ids of the table that a member with a place has generated, or is expected to. */
static id_range share_of(const commit_queue *q, const queue_member *m, uint32_t table) {
        const size_t i = index_of(m, table);
        const member_table own = i < m->table_count ? m->tables[i] : (member_table) {0};
        id_range share = { own.generated.first, own.generated.count + own.planned };
        const uint32_t usual = m->state == MEMBER_PLACED ? insert_history_rows(&q->history, m->tables[0].table, table)
                                                         : 0;
        share.count = usual > share.count ? usual : share.count;
        return share;
}

/* The end of the known ids, or 0, and how many further ids are expected. */
typedef struct id_tally { int64_t end, unknown; } id_tally;

/* A member's own floor has left room for the members before it. */
static void add_share(id_tally *tally, id_range share) {
        if (share.first <= 0 || share.first > INT64_MAX / 2) {
                tally->unknown += share.count;
                return;
        }
        const int64_t end = share.first + share.count, before = tally->end != 0 ? tally->end + tally->unknown : 0;
        *tally = (id_tally) { .end = end > before ? end : before };
}

static id_floor floor_of(const commit_queue *q, const queue_member *m, uint32_t table) {
        id_tally tally = {0};
        for (const queue_member *other = NULL; (other = next_in(&q->proposed, other)) != NULL;)
                add_share(&tally, share_of(q, other, table));
        for (const queue_member *other = NULL; (other = next_in(&q->queued, other)) != m;)
                add_share(&tally, share_of(q, other, table));
        if (tally.end != 0)
                return (id_floor) { .table = table, .id = tally.end + tally.unknown };
        const uint32_t skip = tally.unknown < ID_GAP_MAX ? (uint32_t) tally.unknown : ID_GAP_MAX;
        return (id_floor) { .table = table, .skip = skip };
}

void commit_queue_place(commit_queue *q, queue_member *m, const insert_plan *plan, uint64_t now_us) {
        rq_assert(plan->count > 0);
        if (m->state != MEMBER_PLACED) {
                move(m, MEMBER_PLACED, &q->queued);
                m->since_us = now_us;
        }
        for (size_t i = 0; i < plan->count; i++) {
                member_table *t = find_or_add(m, plan->inserts[i].table);
                if (t != NULL)
                        t->planned = plan->inserts[i].rows;
        }
}

bool commit_queue_reserve(commit_queue *q, queue_member *m, const insert_plan *plan, uint64_t now_us,
                          id_floor ret_floors[static ID_FLOORS_MAX]) {
        bool needs_current = false;
        commit_queue_place(q, m, plan, now_us);
        for (size_t i = 0; i < plan->count; i++) {
                const uint32_t table = plan->inserts[i].table;
                member_table spare = {0}, *t = find_or_add(m, table) ?: &spare;
                const id_range so_far = t->generated;
                /* Earlier members that have not reached this table probably will. */
                insert_history_note_open(&q->history, m->tables[0].table,
                                         (insert_size) { table, so_far.count + plan->inserts[i].rows });
                ret_floors[i] = so_far.count > 0 ? (id_floor) { .table = table, .id = t->has_floor ? so_far.first : 0 }
                                                 : floor_of(q, m, table);
                t->has_floor = ret_floors[i].id != 0 || ret_floors[i].skip != 0;
                needs_current |= so_far.count == 0 && ret_floors[i].id == 0 &&
                                 !insert_history_has_client_keys(&q->history, table);
        }
        return needs_current;
}

static void extend(id_range *range, id_range more) {
        uint64_t count = (uint64_t) range->count + more.count;
        if (range->count == 0)
                range->first = more.first;
        else if (range->first > 0 && more.first >= range->first)
                count = (uint64_t) (more.first - range->first) + more.count;
        if (count > range->count)
                range->count = count < ID_GAP_MAX ? (uint32_t) count : ID_GAP_MAX;
}

void commit_queue_note(commit_queue *q, queue_member *m, const id_floor *floors, const id_range *generated,
                       size_t count) {
        if (m->state != MEMBER_PLACED)
                return;
        for (size_t i = 0; generated != NULL && i < count; i++) {
                member_table *t = find_or_add(m, floors[i].table);
                insert_history_note_keys(&q->history, floors[i].table,
                                         generated[i].count > 0 || generated[i].first != 0);
                if (t == NULL || generated[i].count == 0)
                        continue;
                extend(&t->generated, generated[i]);
                insert_history_note_open(&q->history, m->tables[0].table,
                                         (insert_size) { t->table, t->generated.count });
        }
        size_t kept = 0;
        for (size_t i = 0; i < m->table_count; i++) {
                m->tables[i].planned = 0;
                if (m->tables[i].generated.count > 0)
                        m->tables[kept++] = m->tables[i];
        }
        m->table_count = kept;
        if (kept == 0)
                move(m, MEMBER_OPEN, &q->unplaced);
}

/* --- order ------------------------------------------------------------------------------ */

static bool must_wait(const commit_queue *q, const queue_member *m) {
        for (const queue_member *other = NULL; (other = next_in(&q->queued, other)) != m;)
                for (size_t i = 0; i < m->table_count; i++)
                        if (share_of(q, other, m->tables[i].table).count > 0)
                                return true;
        return false;
}

bool commit_queue_propose(commit_queue *q, queue_member *m) {
        if (m->state != MEMBER_COMMITTING)
                move(m, MEMBER_COMMITTING, NULL);
        if (must_wait(q, m))
                return false;
        move(m, MEMBER_PROPOSED, &q->proposed);
        return true;
}

queue_member *commit_queue_next_ready(const commit_queue *q) {
        queue_member *m = next_in(&q->queued, NULL);
        while (m != NULL && (m->waiter == 0 || must_wait(q, m)))
                m = next_in(&q->queued, m);
        return m;
}

queue_member *commit_queue_first(const commit_queue *q) { return q != NULL ? next_in(&q->queued, NULL) : NULL; }

queue_member *commit_queue_next_due(const commit_queue *q) {
        queue_member *due = NULL;
        for (queue_member *m = NULL; (m = next_in(&q->queued, m)) != NULL;)
                if (m->state == MEMBER_PLACED &&
                    (due == NULL || m->since_us + m->patience_us < due->since_us + due->patience_us))
                        due = m;
        return due;
}

void commit_queue_overtake(commit_queue *q, queue_member *m) { move(m, MEMBER_OVERTAKEN, &q->unplaced); }
