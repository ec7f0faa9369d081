#include "undo/trial.h"

#include <stdio.h>
#include <stdlib.h>

#include "execute/entry_context.h"
#include "record.h"
#include "sqlite/connection.h"
#include "storage/view.h"
#include "undo/step_runner.h"

enum { CACHE_KIBIBYTES = 8192, SEVERAL_CONTENTS = 1 };

struct trial {
        effects *effects;
        view *view;
        obstacle nothing; /* no entry is left out here */
        entry_context context;
        plan_writer writer;
        rq_buf records;
        step_runner runner;
        sqlite3_stmt *parent_queries[]; /* one for each link of the catalog */
};

static rq_err failure(void *arg) { return view_failure(arg); }
static void set_clock(void *arg, uint64_t clock_us) { view_set_clock(arg, clock_us); }

static void check(trial *t, int code) {
        if (code != SQLITE_OK)
                planning_note(t->effects->planning, view_failure(t->view) ?: connection_error(code));
}

/* A loaded file may have rows that violate a CHECK. */
static int note_checks(void *p, int count, char **values, char **names) {
        const catalog_table *table = catalog_named(&((planning *) p)->now, rq_bytes_text(values[0]));
        (void) count;
        (void) names;
        if (table != NULL)
                subject_of(p, table)->needs_trial = true;
        return 0;
}

/* The connection is set up as for a load. */
trial *trial_new(files *f, effects *e) {
        static const int options[][2] = {
                { SQLITE_DBCONFIG_ENABLE_TRIGGER, 0 }, { SQLITE_DBCONFIG_ENABLE_FKEY, 0 },
                { SQLITE_DBCONFIG_DEFENSIVE, 0 }, { SQLITE_DBCONFIG_DQS_DDL, 1 }, { SQLITE_DBCONFIG_DQS_DML, 1 },
        };
        trial *t = calloc(1, sizeof *t + e->planning->now.link_count * sizeof(sqlite3_stmt *));
        rq_err r = t != NULL ? view_new(f, &t->view) : RQ_ENOMEM;
        if (r >= 0) {
                const entry_home home = { .failure = failure, .set_clock = set_clock, .arg = t->view, .is_view = true,
                                          .extensions = files_extensions(f) };
                r = entry_context_init_at(&t->context, view_connection(t->view), &home, &t->nothing,
                                          &(entry_options) { .spill_dir_fd = -1 });
        }
        if (r >= 0)
                r = entry_set_level(&t->context, RECORD_FEATURE_LEVEL);
        planning_note(e->planning, r);
        if (r < 0)
                return trial_free(t);
        t->effects = e;
        t->writer = (plan_writer) { .planning = e->planning, .out = &t->records };
        t->runner.functions = &t->context.functions;
        for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
                (void) sqlite3_db_config(t->context.db, options[i][0], options[i][1], NULL);
        connection_set_cache(t->context.db, -CACHE_KIBIBYTES);
        writer_functions_begin_entry(&t->context.functions, 0, 0);
        check(t, sqlite3_exec(t->context.db, "SELECT name FROM main.sqlite_schema WHERE instr(upper(sql), 'CHECK')",
                              note_checks, e->planning, NULL));
        return t;
}

trial *trial_free(trial *t) {
        if (t == NULL)
                return NULL;
        step_runner_done(&t->runner);
        for (uint32_t i = 0; t->effects != NULL && i < t->effects->planning->now.link_count; i++)
                (void) sqlite3_finalize(t->parent_queries[i]);
        if (t->context.db != NULL)
                entry_context_done(&t->context);
        (void) view_free(t->view);
        rq_buf_done(&t->records);
        free(t);
        return NULL;
}

sqlite3 *trial_connection(const trial *t) { return t->context.db; }

void trial_restart(trial *t) {
        sqlite3 *db = t->context.db;
        check(t, sqlite3_exec(db, sqlite3_get_autocommit(db) ? "BEGIN" : "ROLLBACK; BEGIN", NULL, NULL, NULL));
}

int trial_make(trial *t, const step *s) {
        int code = SQLITE_OK;
        t->records.size = 0;
        plan_put_step(&t->writer, s);
        for (size_t at = 0, size; at < t->records.size && code == SQLITE_OK; at += PLAN_SIZE_BYTES + size) {
                size = rq_get_u32(t->records.data + at);
                code = step_runner_take(&t->runner, rq_bytes_of(t->records.data + at + PLAN_SIZE_BYTES, size));
        }
        if (code != SQLITE_OK && (view_failure(t->view) < 0 || sqlite3_get_autocommit(t->context.db)))
                check(t, code);
        return code;
}

void trial_run_plan(trial *t, int fd, undo_outcome *ret_outcome) {
        const plan_input input = { .functions = &t->context.functions, .io = &files_io_kernel, .fd = fd,
                                   .foreign_keys = t->effects->planning->foreign_keys };
        vector_guard *guard = &t->context.vectors;
        trial_restart(t);
        vector_guard_begin(guard, VECTOR_WATCH_ROWS);
        plan_run(&input, ret_outcome);
        if (ret_outcome->error < 0 || ret_outcome->problem[0] != '\0')
                (void) vector_guard_cancel(guard);
        else if (vector_guard_end(guard) != SQLITE_OK)
                (void) snprintf(ret_outcome->problem, sizeof ret_outcome->problem, "%.400s" PLAN_VECTOR_ADVICE,
                                guard->problem);
        planning_note(t->effects->planning, view_failure(t->view));
}

bool trial_has_parent(trial *t, const catalog_link *link, const change_cell *child) {
        sqlite3_stmt **query = &t->parent_queries[link - t->effects->planning->now.links];
        if (*query == NULL) {
                sqlite3_str *sql = sqlite3_str_new(NULL);
                sqlite3_str_appendf(sql, "SELECT 1 FROM main.\"%w\" WHERE 1", link->parent->name);
                for (uint32_t i = 0; i < link->column_count; i++)
                        sqlite3_str_appendf(sql, " AND \"%w\" = ?",
                                            link->parent->columns[link->columns[i].parent].name);
                char *text = sqlite3_str_finish(sql);
                check(t, text != NULL ? sqlite3_prepare_v2(t->context.db, text, -1, query, NULL) : SQLITE_NOMEM);
                sqlite3_free(text);
        }
        for (uint32_t i = 0; *query != NULL && i < link->column_count; i++)
                check(t, step_bind(*query, (int) i + 1, child[link->columns[i].child]));
        const bool is_found = *query != NULL && sqlite3_step(*query) == SQLITE_ROW;
        check(t, sqlite3_reset(*query));
        return is_found;
}

/* --- equal rows without a key: a list of rowids for each content in the patch ------------------------------------- */

void trial_add_equal(trial *t, const catalog_table *table, uint64_t identity, int64_t rowid) {
        effects *e = t->effects;
        if (!subject_of(e->planning, table)->attempt.is_indexed)
                return;
        effects_set(e, NEXT_EQUAL, identity, (uint64_t) rowid, effects_get(e, FIRST_EQUAL, identity, 0));
        effects_set(e, FIRST_EQUAL, identity, 0, stored_rowid(rowid));
}

change_cell trial_read_cell(sqlite3_stmt *row, int at) {
        const int type = sqlite3_column_type(row, at);
        if (type == SQLITE_INTEGER)
                return (change_cell) { .kind = VALUE_INTEGER, .integer = sqlite3_column_int64(row, at) };
        if (type == SQLITE_FLOAT)
                return (change_cell) { .kind = VALUE_REAL, .real = sqlite3_column_double(row, at) };
        const void *data = sqlite3_column_blob(row, at);
        return (change_cell) { .kind = type == SQLITE_NULL ? VALUE_NULL : type == SQLITE_TEXT ? VALUE_TEXT : VALUE_BLOB,
                               .bytes = rq_bytes_of(data, data != NULL ? (size_t) sqlite3_column_bytes(row, at) : 0) };
}

static void index_row(trial *t, const row_layout *layout, sqlite3_stmt *row, change_cell *cells) {
        uint64_t whole = 0;
        for (uint32_t i = 0; i < layout->table->column_count; i++) {
                cells[i] = trial_read_cell(row, (int) i + 1);
                whole = row_cell_hash(whole, &cells[i]);
        }
        const uint64_t identity = row_content_hash(layout, cells);
        if (!effects_is_watched(t->effects, identity))
                return;
        const uint64_t known = effects_get(t->effects, WHOLE_CONTENT, identity, 0);
        effects_set(t->effects, WHOLE_CONTENT, identity, 0, known == 0 || known == whole ? whole : SEVERAL_CONTENTS);
        trial_add_equal(t, layout->table, identity, sqlite3_column_int64(row, 0));
}

/* Generated columns aren't read: computing one may fail. */
static void index_table(trial *t, const row_layout *layout) {
        const catalog_table *table = layout->table;
        change_cell *cells = calloc((size_t) table->column_count + 1, sizeof *cells);
        sqlite3_str *sql = sqlite3_str_new(NULL);
        sqlite3_stmt *row = NULL;
        sqlite3_str_appendf(sql, "SELECT %s", table->rowid_name);
        for (const catalog_column *c = table->columns; c < table->columns + table->column_count; c++)
                sqlite3_str_appendf(sql, c->generated ? ", NULL" : ", \"%w\"", c->name);
        sqlite3_str_appendf(sql, " FROM main.\"%w\" ORDER BY 1", table->name);
        char *text = sqlite3_str_finish(sql);
        int code = text != NULL && cells != NULL ? sqlite3_prepare_v2(t->context.db, text, -1, &row, NULL)
                                                 : SQLITE_NOMEM;
        while (code == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW)
                index_row(t, layout, row, cells);
        check(t, sqlite3_finalize(row) ?: code);
        sqlite3_free(text);
        free(cells);
}

equal_search trial_find_equal(trial *t, const row_change *c, int64_t *ret_rowid) {
        effects *e = t->effects;
        if (!RQ_TAKE(subject_of(e->planning, c->layout->table)->attempt.is_indexed, true))
                index_table(t, c->layout);
        const uint64_t first = effects_get(e, FIRST_EQUAL, c->from.identity, 0);
        if (first == 0 || effects_get(e, WHOLE_CONTENT, c->from.identity, 0) == SEVERAL_CONTENTS)
                return first == 0 ? EQUAL_NONE : EQUAL_AMBIGUOUS;
        *ret_rowid = (int64_t) stored_rowid((int64_t) first);
        effects_set(e, FIRST_EQUAL, c->from.identity, 0,
                    effects_get(e, NEXT_EQUAL, c->from.identity, (uint64_t) *ret_rowid));
        effects_set(e, NEXT_EQUAL, c->from.identity, (uint64_t) *ret_rowid, 0);
        return EQUAL_FOUND;
}
