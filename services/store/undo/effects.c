#include "undo/effects.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "undo/plan_writer.h"

enum { NUMBERS_MAX = 12 * 1000 * 1000, FILTER_WORDS_MIN = 1 << 12, FILTER_WORDS_MAX = 1 << 23 };
#define STORED_ZERO UINT64_C(0xd1b54a32d192ed03) /* a table stores no NULL */

typedef enum move { COMES = 1, LEAVES } move;

void effects_init(effects *e, planning *p, uint64_t patch_rows) {
        uint64_t words = FILTER_WORDS_MIN;
        while (words < FILTER_WORDS_MAX && words < patch_rows)
                words *= 2;
        *e = (effects) { .planning = p, .current = &e->lasting, .filter_mask = words - 1,
                         .seen = calloc(words, sizeof *e->seen), .repeated = calloc(words, sizeof *e->repeated) };
        planning_note(p, e->seen != NULL && e->repeated != NULL ? RQ_OK : RQ_ENOMEM);
}

void effects_done(effects *e) {
        rq_table_done(&e->lasting);
        rq_table_done(&e->attempt);
        rq_buf_done(&e->contested);
        free(e->seen);
        free(e->repeated);
}

static uint64_t key_of(effect kind, uint64_t key, uint64_t part) { return rq_hash_mix(rq_hash_mix(key, kind), part); }

uint64_t effects_get(const effects *e, effect kind, uint64_t key, uint64_t part) {
        if ((e->kinds >> kind & 1) == 0)
                return 0;
        key = key_of(kind, key, part);
        const void *stored = rq_table_get(&e->attempt, key) ?: rq_table_get(&e->lasting, key);
        return stored != NULL ? (uintptr_t) stored ^ STORED_ZERO : 0;
}

static void put(effects *e, rq_table *table, effect kind, uint64_t key, uint64_t part, uint64_t value) {
        e->kinds |= (uint64_t) (value != 0) << kind;
        if ((e->kinds >> kind & 1) == 0)
                return;
        key = key_of(kind, key, part);
        if (value == 0 && (table == &e->lasting || rq_table_get(&e->lasting, key) == NULL))
                (void) rq_table_remove(table, key);
        else if (e->lasting.count + e->attempt.count >= NUMBERS_MAX)
                planning_note(e->planning, RQ_EFULL);
        else /* NOLINTNEXTLINE(performance-no-int-to-ptr): the table never dereferences its values */
                planning_note(e->planning, rq_table_put(table, key, (void *) (uintptr_t) (value ^ STORED_ZERO ?: 1)));
}

void effects_set(effects *e, effect kind, uint64_t key, uint64_t part, uint64_t value) {
        put(e, e->current, kind, key, part, value);
}

bool effects_learn(effects *e, effect kind, uint64_t key) {
        const bool is_new = effects_get(e, kind, key, 0) == 0;
        put(e, &e->lasting, kind, key, 0, 1);
        return is_new;
}

static void toggle(effects *e, effect kind, uint64_t key, uint64_t part, uint64_t bits) {
        if (bits != 0)
                effects_set(e, kind, key, part, effects_get(e, kind, key, part) ^ bits);
}

/* --- what the patch touches ------------------------------------------------------------------ */

static uint64_t bits_of(uint64_t hash) {
        return column_bit(hash >> 40 & 63) | column_bit(hash >> 46 & 63) | column_bit(hash >> 52 & 63);
}

static bool has(const effects *e, const uint64_t *filter, uint64_t hash) {
        return hash != 0 && (~filter[hash & e->filter_mask] & bits_of(hash)) == 0;
}

static void watch(effects *e, uint64_t hash) {
        (has(e, e->seen, hash) ? e->repeated : e->seen)[hash & e->filter_mask] |= hash != 0 ? bits_of(hash) : 0;
}

/* What tells a row from all others at one time. A rowid is valid until the table is rebuilt. */
static uint64_t handle_of(const crossing *c, const row_image *row) {
        const bool has_place = row->cells != NULL && !row->has_key;
        return has_place ? rq_hash_mix(rq_hash_mix(row->identity, c->age), (uint64_t) row->rowid) : row->identity;
}

static uint64_t link_hash(uint64_t key, bool of_child) { return key != 0 && of_child ? rq_hash_mix(key, 1) : key; }

/* Whether a further foreign key refers to the same columns. */
static bool shares_parent_key(const catalog *now, const catalog_link *link) {
        for (const catalog_link *other = link + 1; other < now->links + now->link_count; other++) {
                bool is_same = other->parent == link->parent && other->column_count == link->column_count;
                for (uint32_t i = 0; is_same && i < link->column_count; i++)
                        is_same = other->columns[i].parent == link->columns[i].parent;
                if (is_same)
                        return true;
        }
        return false;
}

bool link_end_next(const catalog *now, const row_change *c, link_end *end) {
        while (c->layout->table->is_linked && end->cursor < 2 * now->link_count) {
                end->link = &now->links[end->cursor / 2];
                end->of_child = end->cursor++ % 2 == 1;
                if ((end->of_child ? end->link->child : end->link->parent) != c->layout->table ||
                    (!end->of_child && shares_parent_key(now, end->link)))
                        continue;
                end->from = row_link_hash(end->link, end->of_child, c->from.cells);
                end->to = row_link_hash(end->link, end->of_child, c->to.cells);
                return true;
        }
        return false;
}

bool link_end_is_in(const link_end *end, const row_change *c, const bool *columns) {
        for (uint32_t i = 0; i < end->link->column_count; i++)
                if (columns[link_end_column(end, i)])
                        return true;
        return (c->from.cells == NULL || c->to.cells == NULL) && columns[c->layout->table->column_count];
}

void effects_watch(effects *e, const crossing *planned, const uint8_t *uses) {
        const row_change *c = &planned->change;
        uint64_t *columns = &subject_of(e->planning, c->layout->table)->columns;
        const uint64_t from = handle_of(planned, &c->from), to = handle_of(planned, &c->to);
        for (uint32_t i = 0; from != 0 && i < c->layout->table->column_count; i++)
                *columns |= (uses[i] & (to != 0 ? UINT8_MAX : USE_KEY)) != 0 ? column_bit(i) : 0;
        watch(e, from);
        watch(e, to != from ? to : 0);
        watch(e, from != c->from.identity ? c->from.identity : 0);
        watch(e, to != c->to.identity ? c->to.identity : 0);
        for (link_end end = {0}; link_end_next(&e->planning->now, c, &end);) {
                for (uint32_t i = 0; i < end.link->column_count; i++)
                        *columns |= column_bit(link_end_column(&end, i));
                watch(e, end.from != end.to ? link_hash(end.from, end.of_child) : 0);
                watch(e, end.from != end.to ? link_hash(end.to, end.of_child) : 0);
        }
}

bool effects_is_watched(const effects *e, uint64_t identity) { return has(e, e->seen, identity); }

bool effects_is_link_watched(const effects *e, uint64_t parent_key, bool of_child) {
        return has(e, e->seen, link_hash(parent_key, of_child));
}

/* --- changes ------------------------------------------------------------------------------------- */

void effects_contest(effects *e, uint64_t key) {
        if (effects_learn(e, IS_CONTESTED, key))
                planning_note(e->planning, rq_buf_append(&e->contested, &key, sizeof key));
}

static bool has_come(const effects *e, uint64_t key, uint64_t child) {
        return effects_get(e, OF_CHILD, key, child) != 0 && effects_get(e, LAST_MOVE, key, child) == COMES;
}

/* Later changes are added from the oldest on, and then steps from the newest on. */
static void move_child(effects *e, const crossing *added, uint64_t key, uint64_t child, move direction) {
        if (!effects_is_link_watched(e, key, false))
                return;
        const bool before = has_come(e, key, child);
        toggle(e, OF_CHILD, key, child, rq_hash_mix(0, added->name));
        if (e->current == &e->lasting || effects_get(e, LAST_MOVE, key, child) == 0)
                effects_set(e, LAST_MOVE, key, child, direction);
        const bool after = has_come(e, key, child);
        effects_set(e, CHILDREN, key, 0, effects_get(e, CHILDREN, key, 0) + after - before);
        if (after)
                effects_contest(e, key);
}

static void pass_parent_key(effects *e, const crossing *added, uint64_t key, uint64_t row) {
        if (!effects_is_link_watched(e, key, true) && !effects_is_link_watched(e, key, false))
                return;
        toggle(e, OF_PARENT, key, 0, row);
        if (added->index > effects_get(e, LAST_PASSED, key, 0))
                put(e, &e->lasting, LAST_PASSED, key, 0, added->index);
        if (e->current == &e->lasting)
                effects_set(e, LATER_HOLDER, key, 0,
                            (effects_get(e, LATER_HOLDER, key, 0) ?: row) == row ? row : SEVERAL_ROWS);
        effects_contest(e, key);
}

void effects_add_links(effects *e, const crossing *added, uint64_t row, const bool *columns) {
        const row_change *c = &added->change;
        for (link_end end = {0}; link_end_next(&e->planning->now, c, &end);) {
                if (end.from == end.to || (columns != NULL && !link_end_is_in(&end, c, columns)))
                        continue;
                if (end.of_child) {
                        move_child(e, added, end.from, row, LEAVES);
                        move_child(e, added, end.to, row, COMES);
                } else {
                        pass_parent_key(e, added, end.from, row);
                        pass_parent_key(e, added, end.to, row);
                }
        }
}

void effects_add(effects *e, const crossing *added, uint64_t row, const bool *columns) {
        const row_change *c = &added->change;
        const uint32_t count = c->layout->table->column_count;
        const uint64_t name = rq_hash_mix(0, added->name), watched = subject_of(e->planning, c->layout->table)->columns;
        const bool is_update = c->from.cells != NULL && c->to.cells != NULL;
        uint64_t whole = 0, crossed = 0;
        effects_add_links(e, added, row, columns);
        for (uint32_t i = 0; i <= count; i++) {
                if (columns != NULL ? columns[i] : step_writes(c, i)) {
                        crossed |= column_bit(i);
                        whole ^= i < count || !is_update ? rq_hash_mix(name, i) : 0; /* a rowid is no value */
                        toggle(e, OF_VALUE, row, i, i < count && (watched & column_bit(i)) != 0 ? name : 0);
                }
                if (i % 64 == 63 || i == count) /* only a step can cancel what a step has crossed */
                        toggle(e, CROSSED, name, i / 64, added->is_by_plan ? RQ_TAKE(crossed, 0) : 0);
        }
        toggle(e, OF_ROW, row, 0, whole);
        toggle(e, IS_ABSENT, row, 0, !is_update);
        for (int i = 0; whole != 0 && c->layout->converts && i <= (c->from.identity != c->to.identity); i++) {
                const row_image *image = i == 0 ? &c->from : &c->to;
                if (!image->has_key && effects_is_watched(e, image->identity))
                        toggle(e, OF_EQUALS, image->identity, added->age, name);
        }
}

/* Returns the row that changes. A module replaces a row to update it, so there the handle is the row. */
static uint64_t trace(effects *e, const crossing *c, effect holder, effect grave, bool continues) {
        const uint64_t from = handle_of(c, &c->change.from), to = handle_of(c, &c->change.to),
                       name = rq_hash_mix(0, c->name);
        if (c->change.layout->table->owner != NULL)
                return from ?: to;
        uint64_t row = effects_get(e, from != 0 ? holder : grave, from ?: name, 0) ?: from ?: name;
        if (row == NO_ROW) /* the records miss something that a rebuild has done */
                effects_set(e, IS_LOST, row = rq_hash_mix(name, from), 0, 1);
        if (from != 0 && from != to && (holder == HOLDER || has(e, e->repeated, from)))
                effects_set(e, holder, from, 0, NO_ROW);
        if ((from != to || effects_get(e, IS_LOST, row, 0) != 0) && continues)
                effects_set(e, to != 0 ? holder : grave, to ?: name, 0, row);
        return row;
}

static bool changes_watched_link(const effects *e, const row_change *c) {
        for (link_end end = {0}; link_end_next(&e->planning->now, c, &end);)
                for (int by_child = 0; end.from != end.to && by_child <= !end.of_child; by_child++)
                        if (effects_is_link_watched(e, end.from, by_child) ||
                            effects_is_link_watched(e, end.to, by_child))
                                return true;
        return false;
}

void effects_follow(effects *e, const crossing *later, bool is_of_undo) {
        const row_change *c = &later->change;
        const uint64_t from = handle_of(later, &c->from), to = handle_of(later, &c->to);
        rq_assert(e->current == &e->lasting);
        if (!effects_is_watched(e, c->from.identity) && !effects_is_watched(e, c->to.identity) &&
            effects_get(e, from != 0 ? HOLDER : GRAVE, from ?: rq_hash_mix(0, later->name), 0) == 0) {
                if (!changes_watched_link(e, c))
                        return;
                const uint64_t row = trace(e, later, HOLDER, GRAVE, true);
                effects_add_links(e, later, row, NULL);
                if (to != 0) /* it is followed from now on, since it may get another key before its next such change */
                        effects_set(e, HOLDER, to, 0, row);
                return;
        }
        if (c->layout->converts && to != from && c->to.has_key) /* a row can't come where another one still is */
                effects_set(e, IS_LOST, effects_get(e, HOLDER, to, 0) ?: to, 0, 1);
        const uint64_t row = trace(e, later, HOLDER, GRAVE, true);
        effects_add(e, later, row, NULL);
        if (c->layout->table->owner != NULL && to == 0 && effects_get(e, IS_ABSENT, row, 0) == 0)
                effects_set(e, WHEN_FREE, row, 0, effects_get(e, OF_ROW, row, 0));
        if (row == from && to == 0 && !c->from.has_key && !effects_is_watched(e, from))
                effects_set(e, IS_BYSTANDER, row, 0, 1);
        if ((from == 0 || to == 0) && effects_get(e, IS_BYSTANDER, row, 0) != 0) {
                const uint64_t content = c->from.identity ?: c->to.identity;
                effects_set(e, EQUALS_DELETED, content, 0, effects_get(e, EQUALS_DELETED, content, 0) + !to - !from);
        }
        if (from == 0 && is_of_undo && !later->is_by_plan)
                effects_set(e, IS_UNNAMED, c->to.identity, 0, 1);
        if (to != 0 && later->age == 0 && has_hidden_rowid(c->layout->table) &&
            (from == 0 || c->from.rowid != c->to.rowid))
                effects_set(e, PLACE, row, 0, stored_rowid(c->to.rowid));
}

void effects_begin_attempt(effects *e) {
        rq_table_done(&e->attempt);
        e->current = &e->attempt;
}

/* An undo may have restored a row without a key at another rowid. */
uint64_t effects_trace(effects *e, const crossing *planned, bool *ret_continues) {
        const row_change *c = &planned->change;
        rq_assert(e->current == &e->attempt);
        *ret_continues = has(e, e->repeated, handle_of(planned, c->to.cells != NULL ? &c->to : &c->from)) ||
                         (c->to.cells == NULL && planned->is_by_plan && !c->from.has_key);
        return trace(e, planned, PLAN_HOLDER, PLAN_GRAVE, *ret_continues);
}
