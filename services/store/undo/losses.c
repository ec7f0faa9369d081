#include "undo/losses.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "storage/past_db.h"
#include "undo/migration_records.h"
#include "undo/trial.h"

enum {
        SAMPLE_SLOTS     = 16384,
        SAMPLE_MAX       = SAMPLE_SLOTS / 2,
        SAMPLED_ROWS_MAX = 20000,           /* of one table */
        SCANNED_ROWS_MAX = 2 * 1000 * 1000, /* of past states, in all */
        EVIDENCE         = 3,               /* numbers are often equal by chance, so it takes this many, or one text */
        CAUSE_BYTES      = 170,
};

/* A value that the undo removes, and the first place where it does. */
typedef struct sample {
        uint64_t hash; /* 0: the slot is free */
        uint32_t table, column;
        bool is_gone;           /* elsewhere */
        bool is_in_many_tables;
} sample;

typedef struct tally { uint32_t sampled, gone, evidence; } tally;

/* A table of the catalog, as the possible holder of a last copy. */
typedef struct holder {
        uint64_t first_write; /* the first entry whose values the undo removes from it; 0: none */
        uint32_t sampled_rows;
        bool is_new_place;
        bool is_filled;       /* an update gave a blank column a value */
        loss loss;
        char cause[CAUSE_BYTES];
        tally *columns;
} holder;

/* A place that has lost values. */
typedef struct source {
        loss loss;
        char cause[CAUSE_BYTES];
} source;

struct losses {
        planning *planning;
        holder *holders;
        uint32_t count;
        uint64_t scanned_rows;
        sample samples[SAMPLE_SLOTS];
};

losses *losses_new(planning *p) {
        losses *l = calloc(1, sizeof *l);
        if (l == NULL)
                return NULL;
        l->planning = p;
        l->holders = calloc((size_t) p->now.table_count + 1, sizeof *l->holders);
        return l->holders != NULL ? l : losses_free(l);
}

losses *losses_free(losses *l) {
        if (l == NULL)
                return NULL;
        for (uint32_t i = 0; l->holders != NULL && i < l->planning->now.table_count; i++)
                free(l->holders[i].columns);
        free(l->holders);
        free(l);
        return NULL;
}

static uint32_t number_of(const losses *l, const catalog_table *t) { return (uint32_t) (t - l->planning->now.tables); }

static void suspect(holder *h, const source *from) {
        if (from->loss <= h->loss)
                return;
        h->loss = from->loss;
        memcpy(h->cause, from->cause, sizeof h->cause);
}

/* --- the sample ----------------------------------------------------------------------------------- */

static bool is_blank(const change_cell *cell) {
        return cell->kind == VALUE_INTEGER ? cell->integer == 0
               : cell->kind == VALUE_REAL  ? cell->real == 0
                                           : cell->kind == VALUE_NULL || cell->bytes.size == 0;
}

static bool is_default(const catalog_column *column, const change_cell *cell) {
        const char *literal = column->default_literal ?: "";
        if (cell->kind == VALUE_TEXT && strlen(literal) == cell->bytes.size + 2 && literal[0] == '\'')
                return memcmp(literal + 1, cell->bytes.data, cell->bytes.size) == 0;
        if (cell->kind == VALUE_INTEGER || cell->kind == VALUE_REAL)
                return strtod(literal, NULL) == (cell->kind == VALUE_REAL ? cell->real : (double) cell->integer);
        return false;
}

static uint32_t evidence_of(const change_cell *cell) {
        return (cell->kind == VALUE_TEXT || cell->kind == VALUE_BLOB) && cell->bytes.size > 1 ? EVIDENCE : 1;
}

/* Its slot, which is free if the value is not in the sample. */
static sample *find(losses *l, const change_cell *cell, uint64_t *ret_hash) {
        const uint64_t hash = *ret_hash = row_cell_hash(0, cell) | 1;
        size_t at = (hash >> 1) % SAMPLE_SLOTS;
        while (l->samples[at].hash != 0 && l->samples[at].hash != hash)
                at = (at + 1) % SAMPLE_SLOTS;
        return &l->samples[at];
}

static sample *lookup(losses *l, const change_cell *cell) {
        sample *s = is_blank(cell) ? NULL : find(l, cell, &(uint64_t) {0});
        return s != NULL && s->hash != 0 ? s : NULL;
}

/* An INTEGER PRIMARY KEY says nothing about where a row came from. */
static bool is_content(const catalog_table *t, const change_cell *cells, uint32_t column) {
        return row_has_value(t, cells, column) && !(t->columns[column].in_key && t->rowid_is_key) &&
               !is_blank(&cells[column]);
}

/* Of a virtual table's shadow tables, only that of a full-text table's content has values of its users. */
static bool holds_user_values(const catalog_table *t) {
        return t->owner != NULL ? sqlite3_stricmp(t->name + strlen(t->owner->name), "_content") == 0
                                : !is_migration_table(t);
}

bool step_removes_values(const row_change *c, const bool *columns) {
        const catalog_table *t = c->layout->table;
        if (c->from.cells == NULL || c->to.cells == NULL)
                return c->from.cells != NULL;
        for (uint32_t i = 0; i < t->column_count; i++)
                if ((columns != NULL ? columns[i] : row_change_writes(c, i)) && c->from.cells[i].kind != VALUE_NULL)
                        return true;
        return false;
}

static void add_sample(losses *l, uint32_t table, uint32_t column, const change_cell *cell) {
        uint64_t hash;
        sample *s = find(l, cell, &hash);
        if (s->hash != 0) {
                s->is_in_many_tables |= s->table != table;
        } else if (l->count < SAMPLE_MAX) {
                *s = (sample) { .hash = hash, .table = table, .column = column };
                l->count++;
                l->holders[table].columns[column].sampled++;
        }
}

void losses_watch(losses *l, const crossing *planned, bool is_new_place) {
        const row_change *c = &planned->change;
        const catalog_table *t = c->layout->table;
        holder *h = &l->holders[number_of(l, t)];
        if (!holds_user_values(t) || !step_removes_values(c, NULL))
                return;
        if (h->columns == NULL && (h->columns = calloc(t->column_count, sizeof *h->columns)) == NULL) {
                planning_note(l->planning, RQ_ENOMEM);
                return;
        }
        if (h->first_write == 0 || planned->index < h->first_write)
                h->first_write = planned->index;
        h->is_new_place |= is_new_place;
        if (h->sampled_rows == SAMPLED_ROWS_MAX)
                return;
        h->sampled_rows++;
        for (uint32_t i = 0; i < t->column_count; i++) {
                if (!is_content(t, c->from.cells, i) || (c->to.cells != NULL && !row_change_writes(c, i)))
                        continue;
                h->is_filled |= c->to.cells != NULL &&
                                (is_blank(&c->to.cells[i]) || is_default(&t->columns[i], &c->to.cells[i]));
                add_sample(l, number_of(l, t), i, &c->from.cells[i]);
        }
}

bool losses_have_sample(const losses *l) { return l->count > 0; }

/* Returns the value's holder if half of its column's sample is now gone elsewhere, which is no coincidence. */
static holder *note_gone(losses *l, sample *s, const change_cell *cell) {
        tally *column = &l->holders[s->table].columns[s->column];
        if (!RQ_TAKE(s->is_gone, true)) {
                column->gone++;
                column->evidence += evidence_of(cell);
        }
        return column->evidence >= EVIDENCE && 2 * column->gone >= column->sampled ? &l->holders[s->table] : NULL;
}

/* --- rows that were deleted, and values that were cleared --------------------------------------------------------- */

/* Returns the other table that has all of the row's values, or NULL. Values that the chosen requests wrote to several
 * tables, as triggers do, came with these requests. */
static holder *find_copy_of_row(losses *l, const catalog_table *t, const change_cell *cells) {
        uint32_t evidence = 0, table = 0;
        for (uint32_t i = 0; i < t->column_count; i++) {
                if (!is_content(t, cells, i))
                        continue;
                const sample *s = lookup(l, &cells[i]);
                if (s == NULL || s->is_in_many_tables || s->table == number_of(l, t))
                        return NULL;
                evidence += evidence_of(&cells[i]);
                table = s->table;
        }
        return evidence >= EVIDENCE ? &l->holders[table] : NULL;
}

void losses_check_change(losses *l, const row_change *kept, uint64_t index) {
        const catalog_table *t = kept->layout->table;
        if (kept->from.cells == NULL || !holds_user_values(t))
                return;
        holder *h = kept->to.cells == NULL ? find_copy_of_row(l, t, kept->from.cells) : NULL;
        for (uint32_t i = 0; kept->to.cells != NULL && i < t->column_count; i++) {
                const bool is_cleared = row_change_writes(kept, i) && is_blank(&kept->to.cells[i]);
                sample *s = is_cleared ? lookup(l, &kept->from.cells[i]) : NULL;
                if (s != NULL && !s->is_in_many_tables && (s->table != number_of(l, t) || s->column != i))
                        h = note_gone(l, s, &kept->from.cells[i]) ?: h;
        }
        if (h == NULL || h->loss == LOSS_FINAL)
                return;
        source from = { .loss = LOSS_FINAL };
        (void) snprintf(from.cause, sizeof from.cause, "request %" PRIu64 " removed the same values from %.60s, and "
                        "the undo doesn't restore them", index, (t->owner ?: t)->name);
        suspect(h, &from);
}

/* --- columns and tables that were dropped ------------------------------------------------------------------------- */

typedef enum contents { CONTENTS_NONE, CONTENTS_SOME, CONTENTS_UNKNOWN } contents;

static bool is_lost(const lineage_removal *r, const char *column) {
        return r->column != NULL ? sqlite3_stricmp(r->column, column) == 0
                                 : r->successor == NULL || catalog_column_of(r->successor, column) < 0;
}

/* Each column to compare follows a flag that says whether it is lost. */
static contents scan(losses *l, const source *from, sqlite3_stmt *rows) {
        contents found = CONTENTS_NONE;
        int code;
        while ((code = sqlite3_step(rows)) == SQLITE_ROW && l->scanned_rows++ < SCANNED_ROWS_MAX) {
                for (int i = 0; i < sqlite3_column_count(rows); i += 2) {
                        const change_cell cell = trial_read_cell(rows, i + 1);
                        sample *s = lookup(l, &cell);
                        holder *h = s != NULL ? note_gone(l, s, &cell) : NULL;
                        if (cell.kind != VALUE_NULL && sqlite3_column_int(rows, i) != 0)
                                found = CONTENTS_SOME;
                        if (h != NULL)
                                suspect(h, from);
                }
        }
        return code == SQLITE_DONE ? found : CONTENTS_UNKNOWN;
}

/* A rebuild by the chosen requests may also have left rows out, so the columns that it has kept are compared, too. */
static contents scan_table(losses *l, const lineage_removal *r, const source *from, sqlite3 *db) {
        sqlite3_stmt *columns = NULL, *rows = NULL;
        sqlite3_str *list = sqlite3_str_new(NULL);
        char *sql = sqlite3_mprintf("PRAGMA main.table_info(%Q)", r->name);
        int code = sql != NULL ? sqlite3_prepare_v2(db, sql, -1, &columns, NULL) : SQLITE_NOMEM;
        while (code == SQLITE_OK && sqlite3_step(columns) == SQLITE_ROW) {
                const char *name = (const char *) sqlite3_column_text(columns, 1) ?: "";
                if (is_lost(r, name) || (r->column == NULL && r->in_patch))
                        sqlite3_str_appendf(list, ", %d, \"%w\"", is_lost(r, name), name);
        }
        code = sqlite3_finalize(columns) ?: code ?: sqlite3_str_errcode(list);
        sqlite3_free(sql);
        /* A column that is missing was renamed by the same request. */
        contents found = code == SQLITE_OK && r->successor != NULL && r->column == NULL ? CONTENTS_NONE
                                                                                        : CONTENTS_UNKNOWN;
        if (code == SQLITE_OK && sqlite3_str_length(list) > 0) {
                sql = sqlite3_mprintf("SELECT %s FROM main.\"%w\"", sqlite3_str_value(list) + 1, r->name);
                const bool is_prepared = sql != NULL && sqlite3_prepare_v2(db, sql, -1, &rows, NULL) == SQLITE_OK;
                found = is_prepared ? scan(l, from, rows) : CONTENTS_UNKNOWN;
                (void) sqlite3_finalize(rows);
                sqlite3_free(sql);
        }
        sqlite3_free(sqlite3_str_finish(list));
        return found;
}

static contents read_removed(losses *l, const lineage_removal *r, const source *from, files *f) {
        past_db *state = NULL;
        sqlite3 *db = NULL;
        contents found = CONTENTS_UNKNOWN;
        if (past_db_open(f, &(history_moment) { .index = r->index - 1 }, 0, &state) >= 0 &&
            past_db_open_reader(state, &db) >= 0)
                found = scan_table(l, r, from, db);
        /* An earlier state, as after a crash, may lack the values. */
        if (found == CONTENTS_NONE && r->successor == NULL &&
            past_commit(past_db_past(state))->last_index < r->written_at)
                found = CONTENTS_UNKNOWN;
        (void) sqlite3_close(db);
        (void) past_db_close(state);
        return r->keeps_columns ? CONTENTS_NONE : found;
}

static source source_of(const lineage_removal *r) {
        const bool is_table = r->column == NULL && r->successor == NULL;
        source from = { .loss = is_table && r->in_patch ? LOSS_UNLESS_RESTORED : LOSS_FINAL };
        (void) snprintf(from.cause, sizeof from.cause, "request %" PRIu64 " %s %.50s%s%.50s", r->index,
                        r->column != NULL ? "dropped the column" : is_table ? "dropped the table" : "rebuilt the table",
                        r->name, r->column != NULL ? "." : "", r->column ?: "");
        return from;
}

/* A migration may convert what it moves, so where the schema changes suggest a move, the values need not be equal. */
void losses_check_schema(losses *l, const lineage *tables, files *f) {
        const catalog *now = &l->planning->now;
        bool removes_values = false;
        for (uint32_t i = 0; i < now->table_count; i++)
                removes_values |= l->holders[i].first_write != 0;
        for (lineage_removal r = {0}; removes_values && lineage_next_removal(tables, &r);) {
                const source from = source_of(&r);
                const contents found = read_removed(l, &r, &from, f);
                for (uint32_t i = 0; found != CONTENTS_NONE && i < now->table_count; i++) {
                        holder *h = &l->holders[i];
                        if (h->first_write != 0 && h->first_write <= r.index &&
                            (found == CONTENTS_UNKNOWN || r.in_patch || h->is_new_place ||
                             (h->is_filled && r.successor == &now->tables[i])))
                                suspect(h, &from);
                }
        }
}

/* --- the verdict ---------------------------------------------------------------------------------- */

loss losses_conclude(losses *l, uint64_t before, char ret_problem[static UNDO_PROBLEM_BYTES]) {
        const planning *p = l->planning;
        loss worst = LOSS_NONE;
        for (uint32_t i = 0; i < p->now.table_count; i++) {
                const catalog_table *t = &p->now.tables[i];
                const holder *h = &l->holders[i];
                if (h->loss <= worst || !p->subjects[i].attempt.removes_values)
                        continue;
                worst = h->loss;
                (void) snprintf(ret_problem, UNDO_PROBLEM_BYTES, "the undo would remove values from %.60s that may be "
                                "the last copy: %s. Restore the database in place instead (rqctl database restore "
                                "NAME --as-of %" PRIu64 "), which discards all later writes. To undo anyway, pass "
                                "--force (over HTTP: force)", (t->owner ?: t)->name, h->cause, before);
        }
        return worst;
}
