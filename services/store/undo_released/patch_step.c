#include "undo_released/patch_step.h"

#include <stdio.h>

#include "undo_released/patch_equal.h"
#include "undo_released/patch_links.h"

#define FROZEN_TEXT    "one of its changes conflicts with a later write"
#define CONVERTED_TEXT "a migration has changed the row with this key: it may be another row"
#define AMBIGUOUS_TEXT "several rows have these values, and differ only in columns that were added since"

typedef struct step {
        patch *p;
        patch_table *table;
        const row_change *change;
        const catalog_table *schema;
        patch_subject *subject;
        char why[UNDO_WHY_BYTES];
        bool *wanted, *conflicts; /* of an update, by column */
        bool is_ambiguous;        /* of the row that find_source() has found */
        bool is_made;
} step;

static uint64_t fact(const step *s, unsigned kind, const row_image *row) {
        return patch_fact(s->p, kind, row->identity);
}

static void set_fact(const step *s, unsigned kind, const row_image *row, uint64_t value) {
        patch_set_fact(s->p, kind, row->identity, value);
}

/* False: it was 0 already. */
static bool decrement(patch *p, uint64_t key) {
        const uint64_t count = facts_get(&p->facts, key);
        if (count > 0)
                (void) facts_set(&p->facts, key, count - 1);
        patch_check(p, p->facts.error);
        return count > 0;
}

static bool use_fact(const step *s, unsigned kind, const row_image *row) {
        return decrement(s->p, fact_key(kind, row->identity));
}

/* --- the state of a row -------------------------------------------------------------------------- */

/* Facts about a key concern the row that has it at this point of the patch. Another row takes the key now. */
static void clear_absence(const step *s, const row_image *row) {
        static const unsigned kinds[] = { FACT_DELETED, FACT_MOVED, FACT_LEFT_OUT, FACT_MISSING, FACT_GONE };
        for (size_t i = 0; row->has_key && i < sizeof kinds / sizeof kinds[0]; i++)
                set_fact(s, kinds[i], row, 0);
}

/* from: where the row was, or NULL if it is new. */
static void arrive(const step *s, const row_image *from, const row_image *to) {
        static const unsigned kinds[] = { FACT_WRITTEN, FACT_OVERWRITTEN, FACT_BLOCKED, FACT_REPORT };
        clear_absence(s, to);
        for (size_t i = 0; to->has_key && i < sizeof kinds / sizeof kinds[0]; i++)
                set_fact(s, kinds[i], to, from != NULL ? fact(s, kinds[i], from) : 0);
}

/* Names the row, unless an earlier step has. Returns the report. */
static uint64_t report(const step *s, bool is_reported) {
        const row_change *c = s->change;
        const row_image *row = c->from.cells != NULL ? &c->from : &c->to;
        s->subject->has_conflicts = true;
        return is_reported ? fact(s, FACT_REPORT, row) : patch_report_row(s->p, s->schema, row, s->why);
}

static bool is_reported(const step *s) {
        return s->change->from.has_key && fact(s, FACT_REPORT, &s->change->from) != 0;
}

static void mark_written(const step *s, uint64_t hash) {
        const uint64_t bit = hash % WRITTEN_BITS;
        s->p->written[bit / 8] |= (uint8_t) (1U << bit % 8);
}

static bool was_written(const step *s, uint64_t hash) {
        const uint64_t bit = hash % WRITTEN_BITS;
        return s->schema->owner == NULL && !patch_is_branch(s->p) && (s->p->written[bit / 8] >> bit % 8 & 1) != 0;
}

/* A row that is left out must not stay halfway. The next attempt makes none of its steps. */
static void freeze(const step *s) { s->p->must_repeat |= patch_learn(s->p, FACT_FROZEN, s->change->from.identity); }

/* Leaves this step out, and with it the following steps of the row. how: FACT_LEFT_OUT, _MISSING or _GONE. */
static void leave_row(const step *s, unsigned how, bool already_reported) {
        const row_image *from = &s->change->from, *to = &s->change->to;
        const uint64_t number = report(s, already_reported);
        s->subject->lacks_rows = true;
        /* Of equal rows without a key, the one that counts as gone may be the one that the patch has just written. */
        const bool may_exist = how == FACT_LEFT_OUT || (how == FACT_GONE && from->cells != NULL && !from->has_key);
        if (may_exist && was_written(s, from->identity))
                freeze(s);
        if (to->cells != NULL && !s->change->layout->rechecks) {
                clear_absence(s, to);
                set_fact(s, how, to, fact(s, how, to) + 1);
                set_fact(s, FACT_REPORT, to, number);
        }
        patch_links_record(s->p, s->change, how == FACT_LEFT_OUT ? STEP_LEFT_OUT : STEP_NO_ROW, NULL);
}

static void leave_row_for(step *s, unsigned how, const char *why) {
        (void) snprintf(s->why, sizeof s->why, "%s", why);
        leave_row(s, how, is_reported(s));
}

/* False: the write has failed. A violated constraint is a conflict, whose reason is in s->why. */
static bool succeeds(step *s, int code) {
        if (code == SQLITE_CONSTRAINT_PRIMARYKEY && s->schema->owner != NULL) /* a module updates by replacing */
                (void) snprintf(s->why, sizeof s->why, "changed since");
        else if (code == SQLITE_CONSTRAINT_PRIMARYKEY)
                (void) snprintf(s->why, sizeof s->why, "another row has its key now");
        else if ((code & 0xff) == SQLITE_CONSTRAINT && code != SQLITE_CONSTRAINT_COMMITHOOK)
                (void) snprintf(s->why, sizeof s->why, "%s", sqlite3_errmsg(s->p->db));
        else
                patch_check_sqlite(s->p, code);
        return code == SQLITE_OK;
}

static void count_done(const step *s) {
        if (s->change->to.cells != NULL)
                mark_written(s, s->change->to.identity);
        s->subject->is_written = true;
        s->p->outcome->done += s->schema->owner == NULL;
}

/* code: of a search. True: the row is the current one of the table. */
static bool is_found(const step *s, int code) {
        if (code != SQLITE_ROW && code != SQLITE_NOTFOUND)
                patch_check_sqlite(s->p, code);
        return code == SQLITE_ROW;
}

static bool has_all_values(const step *s, const row_image *row) {
        for (uint32_t i = 0; i < s->schema->column_count; i++)
                if (row_has_value(s->schema, row->cells, i) && !patch_table_has(s->table, i, &row->cells[i]))
                        return false;
        return true;
}

static bool exists_unchanged(const step *s, const row_image *row) {
        const bool exists = is_found(s, patch_equal_find(s->p, s->table, row, NULL)) && has_all_values(s, row);
        patch_table_release(s->table);
        return exists;
}

static uint64_t content_of(const step *s, const row_image *row) {
        return row_content_hash(s->change->layout, row->cells);
}

static bool is_frozen(const step *s) {
        return s->change->to.cells != NULL && fact(s, FACT_FROZEN, &s->change->to) != 0;
}

/* Finds the row that an update or a delete starts from. False: the step has been dealt with. */
static bool find_source(step *s) {
        const row_change *c = s->change;
        const catalog_table *owner = s->schema->owner;
        const bool removes = c->to.cells == NULL && !patch_is_branch(s->p) &&
                             (owner == NULL || !patch_subject_of(s->p, owner)->is_exact);
        /* Equal rows were both deleted and changed. The changed one may be this one, so it must be named. */
        const bool may_be_changed = s->p->has_rules && removes && !c->from.has_key && fact(s, FACT_MOVED, &c->from) > 0;
        if (!is_frozen(s) && is_found(s, patch_equal_find_untouched(s->p, s->table, &c->from)))
                return true;
        if (use_fact(s, FACT_LEFT_OUT, &c->from)) {
                leave_row(s, FACT_LEFT_OUT, true);
        } else if (use_fact(s, FACT_GONE, &c->from)) {
                leave_row(s, FACT_GONE, true);
        } else if (use_fact(s, FACT_MISSING, &c->from)) {
                const uint64_t number = fact(s, FACT_REPORT, &c->from);
                if (!removes) {
                        leave_row(s, FACT_MISSING, true);
                } else if (number != 0) { /* the undone requests inserted the row that they deleted */
                        patch_withdraw(s->p, number);
                        set_fact(s, FACT_REPORT, &c->from, 0);
                }
                return false;
        } else if (!may_be_changed && use_fact(s, FACT_DELETED, &c->from)) {
                /* Of several equal rows, nobody knows which one was deleted. */
                if (!removes || (!c->from.has_key && exists_unchanged(s, &c->from)))
                        leave_row_for(s, FACT_GONE, "deleted since");
        } else if (use_fact(s, FACT_MOVED, &c->from)) {
                leave_row_for(s, FACT_LEFT_OUT, c->from.has_key ? "its key was changed since" : "changed since");
        } else if (is_frozen(s)) {
                leave_row_for(s, FACT_LEFT_OUT, FROZEN_TEXT);
        } else if (!is_found(s, patch_equal_find(s->p, s->table, &c->from, &s->is_ambiguous))) {
                leave_row_for(s, FACT_LEFT_OUT,
                              c->from.has_key ? "it is no longer in the table" : "no row has these values any more");
        } else {
                return true;
        }
        if (c->to.cells == NULL && s->subject->has_deletes) {
                s->subject->has_kept_rows = true;
                patch_set_fact(s->p, FACT_NOT_REMOVED, content_of(s, &c->from), 1);
        }
        return false;
}

/* An earlier run of the same patch has made this step. What it did is among the later changes. */
static void skip_repeated(const step *s) {
        const row_change *c = s->change;
        const bool moves = c->from.identity != c->to.identity;
        if (moves && c->from.cells != NULL && !use_fact(s, FACT_DELETED, &c->from))
                (void) use_fact(s, FACT_MOVED, &c->from);
        if (moves && c->to.cells != NULL)
                clear_absence(s, &c->to);
        patch_links_record_repeated(s->p, c, s->schema->is_linked && c->to.has_key && exists_unchanged(s, &c->to));
}

/* --- the three kinds of steps ------------------------------------------------------------------------ */

/* For the reason in s->why. If an earlier step has deleted this very row, the next attempt keeps it. */
static void leave_insert(const step *s) {
        const uint64_t content = content_of(s, &s->change->to);
        if (was_written(s, ~content))
                s->p->must_repeat |= patch_learn(s->p, FACT_IRREPLACEABLE, content);
        leave_row(s, FACT_MISSING, false);
}

static void take_insert(step *s) {
        const row_image *row = &s->change->to;
        bool moved = false;
        /* The patch removes a row and puts the same one back. What happened to it since stays in effect. */
        const uint64_t content = s->subject->has_kept_rows ? content_of(s, row) : 0,
                       kept = content != 0 ? patch_fact(s->p, FACT_NOT_REMOVED, content) : 0;
        if (kept != 0)
                patch_set_fact(s->p, FACT_NOT_REMOVED, content, 0);
        if (kept == 1) {
                leave_row_for(s, FACT_GONE, "changed or deleted since");
        } else if (kept > 1) {
                if (kept > 2)
                        patch_withdraw(s->p, kept - 2);
                patch_links_record_repeated(s->p, s->change, s->schema->is_linked && exists_unchanged(s, row));
        } else if (is_frozen(s)) {
                (void) snprintf(s->why, sizeof s->why, FROZEN_TEXT);
                leave_insert(s);
        } else if (use_fact(s, FACT_RESTORED, row)) {
                leave_row_for(s, FACT_MISSING, "another undo has restored an equal row since");
        } else if (!patch_links_allow(s->p, s->change, NULL, s->why)) {
                leave_insert(s);
        } else if (succeeds(s, patch_table_insert(s->table, row, &moved))) {
                count_done(s);
                s->subject->has_new_rows = true;
                s->subject->has_moved_rows |= moved;
                arrive(s, NULL, row);
                s->is_made = true;
                patch_links_record(s->p, s->change, STEP_DONE, NULL);
        } else if (patch_continues(s->p)) {
                leave_insert(s);
        }
}

static void take_delete(step *s) {
        const row_image *row = &s->change->from;
        if (!find_source(s))
                return;
        bool is_unchanged = has_all_values(s, row) &&
                            (!row->has_key || (fact(s, FACT_BLOCKED, row) | fact(s, FACT_OVERWRITTEN, row)) == 0);
        for (uint32_t i = 0; i < s->schema->column_count; i++)
                is_unchanged &= !row_lacks_value(s->schema, row->cells, i) ||
                                (fact(s, FACT_WRITTEN, row) & fact_column_bit(i)) == 0;
        patch_table_release(s->table);
        const bool may_return = s->subject->has_deletes && !patch_is_branch(s->p), was_reported = is_reported(s),
                   must_go = is_unchanged && !s->is_ambiguous &&
                             s->change->layout->rechecks; /* even if it can't be put back */
        const uint64_t content = may_return ? content_of(s, row) : 0;
        if (!is_unchanged) {
                leave_row_for(s, FACT_LEFT_OUT, "changed since");
        } else if (s->is_ambiguous) {
                leave_row_for(s, FACT_LEFT_OUT, AMBIGUOUS_TEXT);
        } else if (may_return && patch_fact(s->p, FACT_IRREPLACEABLE, content) != 0) {
                leave_row_for(s, FACT_LEFT_OUT, FROZEN_TEXT);
        } else if (patch_links_allow(s->p, s->change, NULL, s->why) && succeeds(s, patch_table_delete(s->table))) {
                count_done(s);
                s->subject->has_new_rows = true;
                if (may_return && !must_go)
                        mark_written(s, ~content);
                if (row->has_key) /* the restored row was there, so the patch may put it back */
                        set_fact(s, FACT_RESTORED, row, 0);
                s->is_made = true;
                patch_links_record(s->p, s->change, STEP_DONE, NULL);
                return;
        } else if (patch_continues(s->p)) {
                leave_row(s, FACT_LEFT_OUT, was_reported);
        }
        if (!may_return || must_go)
                return;
        s->subject->has_kept_rows = true;
        patch_set_fact(s->p, FACT_NOT_REMOVED, content, 2 + (was_reported ? 0 : s->p->reports));
}

/* A value that differs although nobody has updated it shows that a rebuild has converted or renumbered the rows. */
static bool is_same_row(const step *s) {
        const row_image *row = &s->change->from;
        const uint64_t explained = fact(s, FACT_WRITTEN, row) | fact(s, FACT_BLOCKED, row);
        for (uint32_t i = 0; i < s->schema->column_count; i++)
                if (row_has_value(s->schema, row->cells, i) && (explained & fact_column_bit(i)) == 0 &&
                    !patch_table_has(s->table, i, &row->cells[i]))
                        return false;
        return true;
}

/* A later write may produce the old value by chance, as a counter does that goes down and up. The mistake is still in
 * effect then. */
static bool is_reverted_already(const step *s, uint32_t column) {
        const bool is_overwritten = (fact(s, FACT_OVERWRITTEN, &s->change->from) & fact_column_bit(column)) != 0;
        return !patch_is_branch(s->p) && !(s->p->has_rules && is_overwritten) &&
               patch_table_has(s->table, column, &s->change->to.cells[column]);
}

/* Moves the columns that others have changed from s->wanted to s->conflicts. True: one must be reported. */
static bool find_conflicts(step *s) {
        const row_change *c = s->change;
        const uint64_t blocked = c->from.has_key ? fact(s, FACT_BLOCKED, &c->from) | fact(s, FACT_OVERWRITTEN, &c->from)
                                                 : 0;
        bool must_report = false;
        for (uint32_t i = 0; i < s->schema->column_count; i++) {
                if (!s->wanted[i] ||
                    ((blocked & fact_column_bit(i)) == 0 && patch_table_has(s->table, i, &c->from.cells[i])))
                        continue;
                s->wanted[i] = false;
                s->conflicts[i] = true;
                if (must_report || is_reverted_already(s, i))
                        continue;
                (void) snprintf(s->why, sizeof s->why, "%.100s was changed since", s->schema->columns[i].name);
                must_report = true;
        }
        return must_report;
}

/* Writes the wanted columns. Those that it doesn't write become conflicts. False: there are such. */
static bool write_columns(step *s) {
        const uint32_t count = s->schema->column_count;
        bool any = false;
        for (uint32_t i = 0; i < count; i++)
                s->conflicts[i] |= s->wanted[i];
        const bool is_allowed = patch_links_allow(s->p, s->change, s->wanted, s->why);
        for (uint32_t i = 0; i < count; i++)
                any |= s->wanted[i];
        /* A new identity comes with all of its values, or not at all. */
        if (!any || (!is_allowed && s->change->from.identity != s->change->to.identity))
                return is_allowed;
        if (!succeeds(s, patch_table_update(s->table, &s->change->to, s->wanted)))
                return false;
        count_done(s);
        for (uint32_t i = 0; i < count; i++) {
                s->conflicts[i] &= !s->wanted[i];
                s->subject->updated[i] |= s->wanted[i];
        }
        return is_allowed;
}

static bool changes_rowid(const step *s) {
        return s->schema->has_rowid && !s->schema->rowid_is_key && s->change->from.rowid != s->change->to.rowid;
}

/* Best effort: a hidden rowid is no identity, and SQLite doesn't preserve it either. */
static void follow_rowid(step *s, bool is_counted) {
        if (!changes_rowid(s) || !patch_continues(s->p))
                return;
        const int code = patch_table_set_rowid(s->table, s->change);
        const bool is_done = code != SQLITE_NOTFOUND && succeeds(s, code);
        if (is_done && !is_counted)
                count_done(s);
        s->subject->has_new_rows |= is_done;
        s->subject->has_moved_rows |= !is_done;
}

static void update_found_row(step *s) {
        const row_change *c = s->change;
        const uint64_t done = s->p->outcome->done;
        bool must_report = find_conflicts(s), keeps_identity = false;
        uint64_t blocked = 0;
        patch_table_release(s->table);
        const bool is_halfway = was_written(s, c->from.identity), is_written = write_columns(s);
        must_report |= !is_written;
        if (!is_written && is_halfway)
                freeze(s);
        for (uint32_t i = 0; i < s->schema->column_count; i++) {
                blocked |= s->conflicts[i] ? fact_column_bit(i) : 0;
                keeps_identity |= s->conflicts[i] && (s->schema->columns[i].in_key || !c->from.has_key);
        }
        if (keeps_identity) {
                leave_row(s, FACT_LEFT_OUT, is_reported(s));
                return;
        }
        s->subject->has_conflicts |= blocked != 0;
        if (must_report)
                set_fact(s, FACT_REPORT, &c->from, report(s, is_reported(s)));
        if (blocked != 0)
                set_fact(s, FACT_BLOCKED, &c->from, fact(s, FACT_BLOCKED, &c->from) | blocked);
        if (c->from.identity != c->to.identity)
                arrive(s, c->from.has_key ? &c->from : NULL, &c->to);
        patch_links_record(s->p, c, STEP_DONE, s->conflicts);
        follow_rowid(s, s->p->outcome->done != done);
        s->is_made = true;
}

static void take_update(step *s) {
        const row_change *c = s->change;
        bool any_wanted = false, any_repeated = false;
        for (uint32_t i = 0; i < s->schema->column_count; i++) {
                const bool writes = row_change_writes(c, i),
                           is_repeated = writes && decrement(s->p, fact_step(c, i, s->p->has_rules));
                s->wanted[i] = writes && !is_repeated;
                s->conflicts[i] = false;
                any_wanted |= s->wanted[i];
                any_repeated |= is_repeated;
        }
        if (any_repeated && !any_wanted) {
                skip_repeated(s);
        } else if ((any_wanted || changes_rowid(s)) && find_source(s)) {
                if (!s->is_ambiguous && is_same_row(s)) {
                        update_found_row(s);
                        return;
                }
                patch_table_release(s->table);
                leave_row_for(s, FACT_LEFT_OUT, s->is_ambiguous ? AMBIGUOUS_TEXT : CONVERTED_TEXT);
        }
}

void patch_step_take(patch *p, patch_table *table, const row_change *change) {
        const catalog_table *schema = change->layout->table;
        patch_subject *subject = patch_subject_of(p, schema);
        step s = { .p = p, .table = table, .change = change, .schema = schema, .subject = subject,
                   .wanted = subject->updated + schema->column_count,
                   .conflicts = subject->updated + 2 * (size_t) schema->column_count };
        if (change->from.cells != NULL && change->to.cells != NULL)
                take_update(&s);
        else if (decrement(p, fact_step(change, 0, p->has_rules)))
                skip_repeated(&s);
        else if (change->from.cells == NULL)
                take_insert(&s);
        else
                take_delete(&s);
        patch_equal_record(p, table, change, s.is_made);
}
