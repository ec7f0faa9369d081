#include "undo/decision.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "undo/migration_records.h"
#include "undo/virtual_tables.h"

#define HELD_TEXT      "one of its changes conflicts with a later write"
#define GONE_TEXT      "it is no longer in the table"
#define UNEQUAL_TEXT   "no row has these values any more"
#define CONVERTED_TEXT "a migration has changed the row with this key: it may be another row"
#define AMBIGUOUS_TEXT "several rows have these values, and differ only in columns that were added since"

#define THIS_ENTRY UINT64_MAX /* the index of the undo that is being planned */
enum { PARENT_IS_THERE = 1, PARENT_IS_MISSING };

typedef struct refusal { uint64_t row, name, column; } refusal;

static uint64_t get(const decision *d, effect kind, uint64_t key) {
        return key != 0 ? effects_get(d->effects, kind, key, 0) : 0;
}

static void set(const decision *d, effect kind, uint64_t key, uint64_t value) {
        effects_set(d->effects, kind, key, 0, value);
}

static void learn(decision *d, effect kind, uint64_t key) { d->must_repeat |= effects_learn(d->effects, kind, key); }

static const catalog_table *table_of(const decision *d) { return d->step.change.layout->table; }
static bool is_update(const row_change *c) { return c->from.cells != NULL && c->to.cells != NULL; }

static bool is_changed(const decision *d, uint32_t column) {
        return effects_get(d->effects, OF_VALUE, d->row, column) != 0;
}

static bool is_crossed(const decision *d, uint32_t column) {
        const uint64_t columns = effects_get(d->effects, CROSSED, rq_hash_mix(0, d->step.name), column / 64);
        return (columns & column_bit(column)) != 0;
}

static bool any(const decision *d, const bool *columns) {
        return memchr(columns, true, table_of(d)->column_count + 1) != NULL;
}

/* The step neither sets nor compares the column. */
static void leave_column(decision *d, uint32_t column) {
        d->kept[column] |= RQ_TAKE(d->pending[column], false);
        d->step.is_altered |= (d->step.uses[column] & ~USE_KEY) != 0;
        d->step.uses[column] &= USE_KEY;
}

/* --- the rule ---------------------------------------------------------------------------------- */

/* Whether older steps can't tell this row from equal ones, because a rebuild lies in between. */
static bool is_in_doubt(const decision *d) {
        const row_change *c = &d->step.change;
        return c->to.cells != NULL && !c->to.has_key &&
               subject_of(d->planning, table_of(d))->ages >> d->planned->age % 64 > 1;
}

/* After a rebuild, a change of one of several equal rows may have been a change of any. */
static bool has_changed_equals(const decision *d) {
        for (uint32_t age = 0; age < d->planned->age; age++)
                if (effects_get(d->effects, OF_EQUALS, d->step.change.from.identity, age) != 0)
                        return true;
        return false;
}

/* Why no part of the step may be made, or NULL. "": the row is to go, and is gone. */
static const char *protection(const decision *d) {
        const row_change *c = &d->step.change;
        const catalog_table *t = table_of(d);
        const uint64_t changes = get(d, OF_ROW, d->row);
        const bool is_changed_at_all = changes != 0 && changes != get(d, WHEN_FREE, d->row);
        const bool is_gone = c->from.cells != NULL && get(d, IS_ABSENT, d->row) != 0,
                   is_exact = t->owner != NULL && subject_of(d->planning, t->owner)->is_exact;
        if (is_gone && c->to.cells == NULL && !d->planning->is_branch && !is_exact)
                return "";
        for (uint32_t i = 0; is_changed_at_all && c->from.cells != NULL && i < t->column_count; i++)
                if ((c->from.has_key ? t->columns[i].in_key : c->layout->stable[i]) && is_changed(d, i))
                        return c->from.has_key ? "its key was changed since" : "changed since";
        if (is_gone)
                return "deleted since";
        if (get(d, IS_LOST, d->row) != 0)
                return GONE_TEXT;
        if (is_changed_at_all && (!is_update(c) || t->owner != NULL))
                return "changed since";
        if (c->from.cells != NULL && !c->from.has_key && has_changed_equals(d))
                return "changed since";
        if (!step_is_possible(c))
                return "it has neither a key nor a rowid";
        if (c->from.cells == NULL && get(d, IS_UNNAMED, c->to.identity) != 0)
                return "another undo has restored an equal row since";
        const bool has_key = c->from.has_key || c->to.has_key;
        return get(d, IS_HELD, d->row) != 0 || (!has_key && get(d, IS_HELD, t->hash) != 0) ? HELD_TEXT : NULL;
}

static void leave_changed_columns(decision *d) {
        const catalog_table *t = table_of(d);
        for (uint32_t i = 0; i < t->column_count; i++) {
                if (d->step.uses[i] == 0 || !is_changed(d, i))
                        continue;
                if (d->pending[i] && d->why[0] == '\0')
                        (void) snprintf(d->why, sizeof d->why, "%.100s was changed since", t->columns[i].name);
                leave_column(d, i);
        }
}

/* Identifies what this step makes a child refer to. */
static uint64_t reference_of(const decision *d, const link_end *end) {
        return rq_hash_mix(rq_hash_mix(0, d->steps), end->cursor);
}

/* A key of several columns is reverted as a whole, since a mixture may be another row's key. */
static bool is_blocked(const decision *d, const link_end *end) {
        for (uint32_t i = 0; end->link->column_count > 1 && i < end->link->column_count; i++)
                if (d->kept[link_end_column(end, i)] || is_changed(d, link_end_column(end, i)))
                        return true;
        if (end->from == end->to)
                return false;
        if (!end->of_child)
                return get(d, IS_PINNED, end->from) != 0 || get(d, IS_PINNED, end->to) != 0;
        const bool is_replaced = end->to != 0 && subject_of(d->planning, end->link->parent)->is_replaced;
        return (is_replaced || get(d, IS_ORPHANING, end->to) != 0) && get(d, IS_PASSING, reference_of(d, end)) == 0;
}

/* Only a row's last reference needs its parent. If the step that replaces another one is skipped, so is the row. */
static void note_references(decision *d) {
        for (link_end end = {0}; link_end_next(&d->planning->now, &d->step.change, &end);) {
                if (!end.of_child || end.from == end.to)
                        continue;
                const uint64_t former = effects_get(d->effects, REFERENCE, d->row, end.cursor);
                if (former != 0 && effects_learn(d->effects, IS_PASSING, former))
                        d->must_repeat |= get(d, IS_ORPHANING, end.from) != 0;
                effects_set(d->effects, REFERENCE, d->row, end.cursor, d->continues ? reference_of(d, &end) : 0);
        }
}

/* Leaves the columns of foreign keys that must not change. Returns their column_bit(), or all bits for a whole row. */
static uint64_t leave_blocked_links(decision *d) {
        const row_change *c = &d->step.change;
        uint64_t columns = 0;
        for (link_end end = {0}; link_end_next(&d->planning->now, c, &end);) {
                if (!link_end_is_in(&end, c, d->pending) || !is_blocked(d, &end))
                        continue;
                (void) snprintf(d->why, sizeof d->why,
                                end.of_child ? "its parent in %.100s is gone, or another row has that key now"
                                             : "rows of %.100s that refer to its key would lose their parent",
                                (end.of_child ? end.link->parent : end.link->child)->name);
                if (c->from.identity != c->to.identity)
                        return UINT64_MAX;
                for (uint32_t i = 0; i < end.link->column_count; i++) {
                        columns |= column_bit(link_end_column(&end, i));
                        leave_column(d, link_end_column(&end, i));
                }
                end.cursor = 0; /* other keys may share these columns */
        }
        return columns;
}

/* --- the trial ----------------------------------------------------------------------------------- */

/* A hidden rowid is restored only if it is free. Otherwise the row may get the one that the next row wants. */
static int make_at(decision *d, int64_t rowid) {
        step *s = &d->step;
        subject *table = subject_of(d->planning, table_of(d));
        const uint32_t count = table_of(d)->column_count;
        s->is_altered |= s->change.from.cells != NULL && !s->change.from.has_key && rowid != s->change.from.rowid;
        s->change.from.rowid = rowid;
        const bool is_taken = table->only_inserts && table->attempt.has_moved_rows && s->uses[count] != 0 &&
                              s->change.to.rowid >= table->attempt.moved_first &&
                              s->change.to.rowid <= table->attempt.moved_last;
        int code = is_taken ? SQLITE_CONSTRAINT_ROWID : trial_make(d->trial, s);
        if (code != SQLITE_CONSTRAINT_ROWID)
                return code;
        table->attempt.has_moved_rows = true;
        if (s->change.from.cells != NULL) {
                leave_column(d, count);
                return any(d, d->pending) ? trial_make(d->trial, s) : SQLITE_OK;
        }
        s->uses[count] = 0;
        code = trial_make(d->trial, s);
        s->change.to.rowid = sqlite3_last_insert_rowid(trial_connection(d->trial));
        s->uses[count] = USE_SET;
        s->is_altered = true;
        if (code == SQLITE_OK && RQ_TAKE(table->attempt.moved_last, s->change.to.rowid) != s->change.to.rowid - 1)
                table->attempt.moved_first = s->change.to.rowid;
        return code;
}

/* Sets the key to the value that it has. */
static bool has_row_with_key(decision *d) {
        step probe = { .change = { d->step.change.layout, d->step.change.from, d->step.change.from },
                       .uses = d->step.uses };
        for (uint32_t i = 0; i <= table_of(d)->column_count; i++)
                probe.uses[i] = (probe.uses[i] & USE_KEY) != 0 ? USE_KEY | USE_SET : 0;
        return trial_make(d->trial, &probe) == SQLITE_OK;
}

/* place: the row's stored_rowid(), or 0. Returns why the step can't be made, or NULL. */
static const char *try_step(decision *d, uint64_t place) {
        const row_change *c = &d->step.change;
        if (!subject_of(d->planning, table_of(d))->needs_trial)
                return NULL;
        int64_t rowid = place != 0 ? (int64_t) stored_rowid((int64_t) place) : c->from.rowid;
        const bool searches = place == 0 && c->from.cells != NULL && !c->from.has_key;
        equal_search search = EQUAL_FOUND;
        int code = searches ? SQLITE_NOTFOUND : make_at(d, rowid);
        while (searches && code == SQLITE_NOTFOUND && (search = trial_find_equal(d->trial, c, &rowid)) == EQUAL_FOUND)
                code = make_at(d, rowid);
        if (code == SQLITE_NOTFOUND && !c->from.has_key)
                return search == EQUAL_AMBIGUOUS ? AMBIGUOUS_TEXT : UNEQUAL_TEXT;
        if (code == SQLITE_NOTFOUND)
                return !has_row_with_key(d) ? GONE_TEXT : c->to.cells == NULL ? "changed since" : CONVERTED_TEXT;
        if (code == SQLITE_CONSTRAINT_PRIMARYKEY)
                return table_of(d)->owner != NULL ? "changed since" : "another row has its key now";
        /* Other errors, as of a generated column that can't be computed, recur in the log and fail the plan. */
        return code % 256 == SQLITE_CONSTRAINT ? sqlite3_errmsg(trial_connection(d->trial)) : NULL;
}

/* --- results ------------------------------------------------------------------------------------- */

/* A rebuild may have left a parent out. A further step may still bring it back, or take it away. */
static void look_for_parents(const decision *d) {
        const row_change *c = &d->step.change;
        for (link_end end = {0}; link_end_next(&d->planning->now, c, &end);) {
                if (!end.of_child || end.to == 0 || end.from == end.to || !link_end_is_in(&end, c, d->pending) ||
                    !subject_of(d->planning, end.link->parent)->is_rebuilt)
                        continue;
                const bool is_there = trial_has_parent(d->trial, end.link, c->to.cells);
                if (is_there && !effects_is_link_watched(d->effects, end.to, false))
                        continue;
                effects_contest(d->effects, end.to);
                set(d, WANTED, end.to, is_there ? PARENT_IS_THERE : PARENT_IS_MISSING);
        }
}

static void pass_parent_keys(const decision *d) {
        const row_change *c = &d->step.change;
        for (link_end end = {0}; link_end_next(&d->planning->now, c, &end);) {
                if (end.of_child || end.from == end.to || !link_end_is_in(&end, c, d->pending))
                        continue;
                for (int arrives = 0; arrives < 2; arrives++) {
                        const uint64_t key = arrives ? end.to : end.from;
                        if (get(d, IS_CONTESTED, key) == 0)
                                continue;
                        set(d, PASSED, key, get(d, PASSED, key) ^ d->row);
                        set(d, FILLED, key, get(d, FILLED, key) + (arrives ? 1 : UINT64_MAX));
                        set(d, VACATED, key, get(d, VACATED, key) | !arrives);
                        if (get(d, WANTED, key) != 0)
                                set(d, WANTED, key, arrives ? PARENT_IS_THERE : PARENT_IS_MISSING);
                }
        }
}

/* Whether the step brings back a row that this plan has deleted, without the values that a rebuild has added. */
static bool loses_values(const decision *d) {
        const row_change *c = &d->step.change;
        const catalog_table *t = table_of(d);
        for (uint32_t i = 0; c->from.cells == NULL && c->layout->converts && i < t->column_count; i++)
                if (!t->columns[i].generated && !row_has_value(t, c->to.cells, i))
                        return get(d, MADE, d->row) != 0;
        return false;
}

/* Whether the step takes a row out of a restored table. Its children had no parent before, unless they are new. */
static bool only_completes_restore(const decision *d) {
        if (d->planned->index != THIS_ENTRY || d->step.change.to.cells != NULL)
                return false;
        for (link_end end = {0}; link_end_next(&d->planning->now, &d->step.change, &end);)
                if (!end.of_child && get(d, CHILDREN, end.from) != 0)
                        return false;
        return true;
}

static void note_made(const decision *d) {
        const row_change *c = &d->step.change;
        const catalog_table *t = table_of(d);
        subject *s = subject_of(d->planning, t);
        uint64_t columns = is_update(c) ? 0 : UINT64_MAX;
        for (uint32_t i = 0; is_update(c) && i < t->column_count; i++)
                columns |= d->pending[i] ? column_bit(i) : 0;
        d->planning->outcome.done += t->owner == NULL;
        s->attempt.is_written = true;
        s->attempt.restores += c->from.cells == NULL;
        s->attempt.reverts += is_update(c);
        s->attempt.deletes += c->to.cells == NULL;
        s->attempt.removes_values = s->attempt.removes_values || step_removes_values(c, d->pending);
        s->attempt.needs_key_check |= !only_completes_restore(d);
        s->attempt.has_new_rows |= d->pending[t->column_count];
        s->attempt.updated |= is_update(c) ? columns : 0;
        pass_parent_keys(d);
        look_for_parents(d);
        if (d->continues)
                set(d, MADE, d->row, get(d, MADE, d->row) | columns);
        if (c->to.cells == NULL || !has_hidden_rowid(t) || (c->from.has_key && !d->pending[t->column_count]))
                return;
        const int64_t rowid = d->pending[t->column_count] ? c->to.rowid : c->from.rowid;
        if (d->continues)
                set(d, PLACE, d->row, stored_rowid(rowid));
        if (is_in_doubt(d))
                trial_add_equal(d->trial, t, c->to.identity, rowid);
}

/* refused: the columns whose earlier steps would now stop halfway. Across a rebuild, any row without a key may be
 * this one. */
static void note_skipped(decision *d, uint64_t refused) {
        const row_change *c = &d->step.change;
        const catalog_table *t = table_of(d);
        subject *s = subject_of(d->planning, t);
        s->attempt.has_conflicts = true;
        s->attempt.lacks_rows |= refused == UINT64_MAX;
        if (d->losses != NULL && c->from.cells == NULL && d->planned->index != THIS_ENTRY) {
                const row_change deletion = row_change_inverse(c);
                losses_check_change(d->losses, &deletion, d->planned->index);
        }
        if (t->owner != NULL && RQ_TAKE(subject_of(d->planning, t->owner)->is_exact, false))
                d->must_repeat = true;
        const bool stops_halfway = (get(d, MADE, d->row) & refused) != 0;
        if (c->from.cells != NULL && !c->from.has_key && (s->ages & (column_bit(d->planned->age) - 1)) != 0)
                learn(d, IS_HELD, t->hash);
        for (uint32_t i = 0; (d->continues || stops_halfway) && i <= t->column_count; i++) {
                const refusal one = { d->row, rq_hash_mix(0, d->step.name), i };
                if (!d->kept[i] || is_crossed(d, i))
                        continue;
                effects_set(d->effects, IS_REFUSED, one.name, i, 1);
                set(d, REFUSALS, d->row, get(d, REFUSALS, d->row) + 1);
                if (stops_halfway)
                        planning_note(d->planning, rq_buf_append(&d->halfway, &one, sizeof one));
        }
}

/* A row is listed while a refusal counts, unless it is to go and is gone. */
static void update_list(const decision *d) {
        const row_change *c = &d->step.change;
        const catalog_table *t = table_of(d);
        const bool is_gone = c->to.cells == NULL && (d->pending[t->column_count] || get(d, IS_ABSENT, d->row) != 0),
                   is_listed = d->why[0] != '\0' || (!is_gone && get(d, REFUSALS, d->row) != 0);
        const row_image *row = c->from.cells != NULL ? &c->from : &c->to;
        uint64_t report = get(d, REPORT, d->row);
        if (is_listed == (report != 0))
                return;
        if (is_listed)
                report = planning_report(d->planning, (t->owner ?: t)->name, t, row,
                                         d->why[0] != '\0' ? d->why : HELD_TEXT);
        else
                planning_withdraw(d->planning, RQ_TAKE(report, 0));
        if (d->continues || !is_listed)
                set(d, REPORT, d->row, report);
}

/* --- steps ------------------------------------------------------------------------------------------ */

static void begin_step(decision *d) {
        const uint32_t count = table_of(d)->column_count;
        d->why[0] = '\0';
        for (uint32_t i = 0; i <= count; i++) {
                d->pending[i] = step_writes(&d->step.change, i);
                d->kept[i] = false;
        }
}

/* An earlier run has made that part of the step. Or this run has refused its opposite, which is then no loss. Or one
 * undo has crossed the change twice, which changed nothing and must not do so now. */
static void leave_crossed_columns(decision *d) {
        const uint64_t name = rq_hash_mix(0, d->step.name), index = d->planned->index;
        for (uint32_t i = 0; i <= table_of(d)->column_count; i++) {
                const bool is_second = d->pending[i] && effects_get(d->effects, WAS_DONE, name, i) == index;
                if (!d->pending[i] || (!is_second && !is_crossed(d, i)))
                        continue;
                if (is_second && i < table_of(d)->column_count && table_of(d)->columns[i].in_key &&
                    get(d, MADE, d->row) != 0)
                        learn(d, IS_HELD, d->row); /* so the key was changed later */
                const uint64_t was_refused = effects_get(d->effects, IS_REFUSED, name, i);
                leave_column(d, i);
                set(d, REFUSALS, d->row, get(d, REFUSALS, d->row) - was_refused);
                effects_set(d->effects, IS_REFUSED, name, i, 0);
                effects_set(d->effects, WAS_DONE, name, i, d->continues && !is_second && !was_refused ? index : 0);
        }
}

static void leave_step(decision *d) {
        for (uint32_t i = 0; i <= table_of(d)->column_count; i++)
                leave_column(d, i);
}

/* Whether a restored row lost a parent while its table was dropped, or loses a restored one now. */
static bool has_lost_parent(const decision *d, const crossing *insert) {
        const uint64_t dropped = subject_of(d->planning, table_of(d))->dropped_at;
        for (link_end end = {0}; link_end_next(&d->planning->now, &insert->change, &end);) {
                const uint64_t passed = get(d, LAST_PASSED, end.to),
                               named = subject_of(d->planning, end.link->parent)->named_at,
                               last = passed > named ? passed : named;
                if (end.of_child && is_blocked(d, &end) &&
                    (last == THIS_ENTRY || (dropped <= last && last <= insert->index)))
                        return true;
        }
        return false;
}

/* A load has restored the row unchecked, so it is removed if it lacks a parent. If an undo has removed it, it comes
 * back with its parents. */
static void check_restored_row(decision *d, const crossing *insert) {
        const catalog_table *t = insert->change.layout->table;
        crossing change = { .change = { insert->change.layout, insert->change.to, insert->change.to },
                            .name = insert->name, .index = THIS_ENTRY, .age = insert->age, .is_by_plan = true };
        d->row = effects_trace(d->effects, &change, &(bool) {0}); /* it is the row that older steps expect */
        begin_step(d);
        const bool is_removed = is_crossed(d, t->column_count),
                   is_orphan = (is_removed || has_lost_parent(d, insert)) && leave_blocked_links(d) != 0;
        look_for_parents(d);
        change.change = is_orphan ? row_change_inverse(&insert->change) : insert->change;
        (void) step_describe(&d->step, d->planned = &change);
        const char *why = is_orphan == is_removed || (is_orphan && get(d, OF_ROW, d->row) != 0)
                                  ? "" : try_step(d, insert->age == 0 ? stored_rowid(change.change.from.rowid) : 0);
        d->continues = false;
        if (why == NULL) {
                note_made(d);
                plan_put_step(&d->script, &d->step);
                effects_add(d->effects, &change, d->row, NULL);
        } else if (!is_orphan) {
                (void) snprintf(d->why, sizeof d->why, "%s", why);
        }
        if (d->why[0] == '\0')
                return;
        note_skipped(d, 0);
        set(d, REFUSALS, d->row, 1);
        d->continues = true;
        update_list(d);
}

/* Returns the columns that it has refused for another reason than a later change of their own. */
static uint64_t judge(decision *d) {
        const row_change *c = &d->step.change;
        const char *why = protection(d);
        char of_migration[UNDO_WHY_BYTES];
        if (why == NULL && migration_records_keep(d->planning, trial_connection(d->trial), d->planned, of_migration))
                why = of_migration;
        uint64_t refused = 0, place = get(d, PLACE, d->row);
        if (place == 0 && d->planned->age == 0 && c->from.cells != NULL && has_hidden_rowid(table_of(d))) {
                place = stored_rowid(c->from.rowid);
                if (d->continues)
                        set(d, PLACE, d->row, place);
        }
        if (why == NULL && c->to.cells == NULL && (int64_t) get(d, EQUALS_DELETED, c->from.identity) > 0) {
                set(d, EQUALS_DELETED, c->from.identity, get(d, EQUALS_DELETED, c->from.identity) - 1);
                why = "deleted since"; /* somebody has removed the duplicate, whichever of the two they took */
        }
        if (why == NULL && get(d, OF_ROW, d->row) != 0)
                leave_changed_columns(d);
        if (why == NULL)
                refused = leave_blocked_links(d);
        if (why == NULL && refused != UINT64_MAX && any(d, d->pending))
                why = try_step(d, place);
        if (why != NULL)
                (void) snprintf(d->why, sizeof d->why, "%s", why);
        if (why != NULL || refused == UINT64_MAX)
                leave_step(d);
        return why != NULL ? UINT64_MAX : refused;
}

void decision_take(decision *d, const crossing *planned) {
        const catalog_table *t = planned->change.layout->table;
        rq_assert(d->effects->current == &d->effects->attempt);
        d->steps++;
        if (!step_describe(&d->step, planned))
                return;
        if (planned->is_restored) {
                check_restored_row(d, planned);
                return;
        }
        const bool is_drafted = step_is_possible(&planned->change);
        if (t->owner != NULL && !virtual_tables_patch(d->planning, t)) {
                if (is_drafted)
                        plan_put_from_draft(&d->script, false);
                return;
        }
        d->planned = planned;
        begin_step(d);
        if (!subject_of(d->planning, t)->needs_trial && (!t->is_linked || d->contested == 0) && is_drafted) {
                d->continues = false; /* nothing stands in the way, so its rows need no memory */
                note_made(d);
                plan_put_from_draft(&d->script, true);
                return;
        }
        d->row = effects_trace(d->effects, planned, &d->continues);
        note_references(d);
        leave_crossed_columns(d);
        const uint64_t refused = any(d, d->pending) ? judge(d) : 0;
        const bool is_made = any(d, d->pending);
        if (is_made && loses_values(d))
                learn(d, IS_HELD, d->row);
        if (is_made)
                note_made(d);
        if (d->why[0] != '\0')
                note_skipped(d, refused);
        update_list(d);
        const crossing unmade = { .change = row_change_inverse(&planned->change), .name = planned->name,
                                  .index = planned->index, .age = planned->age, .is_by_plan = true };
        if (any(d, d->kept) && (d->continues || is_in_doubt(d)))
                effects_add(d->effects, &unmade, d->row, d->kept);
        else if (any(d, d->kept)) /* no further step looks at its row */
                effects_add_links(d->effects, &unmade, d->row, d->kept);
        if (is_drafted)
                plan_put_from_draft(&d->script, is_made && !d->step.is_altered);
        if (is_made && d->step.is_altered)
                plan_put_step(&d->script, &d->step);
}

/* --- attempts ------------------------------------------------------------------------------------------ */

void decision_begin_attempt(decision *d) {
        effects_begin_attempt(d->effects);
        trial_restart(d->trial);
        d->script = (plan_writer) { .planning = d->planning, .out = d->script.out, .first_slot = PLAN_SLOTS / 2 };
        d->must_repeat = false;
        d->steps = d->halfway.size = 0;
        d->contested = d->effects->contested.size / sizeof(uint64_t);
        d->planning->outcome.done = 0;
        for (subject *s = d->planning->subjects; s < d->planning->subjects + d->planning->now.table_count; s++)
                memset(&s->attempt, 0, sizeof s->attempt);
}

/* If foreign keys are enforced, the log refuses a plan that leaves children without a parent. */
static bool must_stay(const decision *d, uint64_t key) {
        const uint64_t passed = get(d, PASSED, key);
        if (passed == 0)
                return false;
        if ((int64_t) get(d, FILLED, key) < 0)
                return !d->planning->foreign_keys;
        return (get(d, VACATED, key) | get(d, OF_PARENT, key)) != 0 || (get(d, LATER_HOLDER, key) ?: passed) != passed;
}

bool decision_end_attempt(decision *d) {
        const refusal *refusals = (const refusal *) (const void *) d->halfway.data;
        for (size_t i = 0; i < d->halfway.size / sizeof *refusals; i++)
                if (effects_get(d->effects, IS_REFUSED, refusals[i].name, refusals[i].column) != 0)
                        learn(d, IS_HELD, refusals[i].row);
        const uint64_t *keys = (const uint64_t *) (const void *) d->effects->contested.data;
        for (size_t i = 0; i < d->effects->contested.size / sizeof *keys; i++) {
                if (get(d, WANTED, keys[i]) == PARENT_IS_MISSING ||
                    (get(d, OF_PARENT, keys[i]) != 0 && effects_is_link_watched(d->effects, keys[i], true)))
                        learn(d, IS_ORPHANING, keys[i]);
                if (get(d, CHILDREN, keys[i]) == 0)
                        continue;
                d->must_repeat |= i >= d->contested; /* steps before that have passed it unnoticed */
                if (must_stay(d, keys[i]))
                        learn(d, IS_PINNED, keys[i]);
        }
        for (subject *s = d->planning->subjects; s < d->planning->subjects + d->planning->now.table_count; s++)
                if (s->attempt.has_conflicts && !s->only_inserts) /* a skipped row may be in another's way */
                        d->must_repeat |= !RQ_TAKE(s->needs_trial, true);
        return !d->must_repeat;
}
