#include "sqlite/vector_search.h"

#include <math.h>
#include <string.h>

#include "database/sql_watch.h"
#include "record.h"
#include "sqlite/statements.h"
#include "sqlite/vector_functions.h"
#include "sqlite/vector_index.h"

enum { COLUMN_INDEX, COLUMN_VECTOR, COLUMN_K, COLUMN_ID, ARGUMENTS = 3 };
enum { WORK_PER_SINK = 64 };

typedef struct found {
        double distance;
        sqlite3_int64 id;   /* the rowid; in a table without one, the position in the scan */
        sqlite3_value *key; /* the primary key in such a table, else NULL; owned */
} found;

typedef struct table {
        sqlite3_vtab base; /* first: SQLite's */
        sqlite3 *db;
        const uint32_t *level;
} table;

typedef struct cursor {
        sqlite3_vtab_cursor base; /* first: SQLite's */
        found *rows;              /* while it searches, a heap whose first is the farthest */
        size_t count, room, at, wanted;
} cursor;

/* One pass over the rows of an index. */
typedef struct scan {
        vector_query query;
        bool has_keys;       /* the first column is a primary key, not a rowid */
        sqlite3_int64 rows;
        bool has_match;      /* some row has a vector of the query's shape */
        vector_shape other;  /* of the first vector that has another one */
} scan;

/* --- the nearest ------------------------------------------------------------------------- */

static int compare(const found *x, const found *y) {
        if (x->distance != y->distance)
                return x->distance < y->distance ? -1 : 1;
        return (x->id > y->id) - (x->id < y->id);
}

static void swap(found *a, found *b) {
        const found kept = *a;
        *a = *b;
        *b = kept;
}

static void sink(cursor *c) {
        for (size_t i = 0, next; (next = 2 * i + 1) < c->count; i = next) {
                next += next + 1 < c->count && compare(&c->rows[next + 1], &c->rows[next]) > 0;
                if (compare(&c->rows[next], &c->rows[i]) <= 0)
                        return;
                swap(&c->rows[next], &c->rows[i]);
        }
}

/* Turns the heap into a list, nearest first. Unlike qsort(), this can be interrupted. */
static void sort(cursor *c) {
        const size_t count = c->count;
        while (c->count > 1 && !rq_sqlite_stops(WORK_PER_SINK)) {
                swap(&c->rows[0], &c->rows[--c->count]);
                sink(c);
        }
        c->count = count;
}

static void clear(cursor *c) {
        for (size_t i = 0; i < c->count; i++)
                sqlite3_value_free(c->rows[i].key);
        c->count = c->at = 0;
}

/* key: copied if the row is kept; may be NULL. */
static int keep(cursor *c, found one, const sqlite3_value *key) {
        if (c->count == c->wanted && compare(&one, &c->rows[0]) >= 0)
                return SQLITE_OK;
        one.key = sqlite3_value_dup(key);
        if (key != NULL && one.key == NULL)
                return SQLITE_NOMEM;
        if (c->count == c->wanted) {
                sqlite3_value_free(c->rows[0].key);
                c->rows[0] = one;
                sink(c);
                return SQLITE_OK;
        }
        if (c->count == c->room) {
                const size_t room = c->room > 0 ? 2 * c->room : 64;
                found *rows = sqlite3_realloc64(c->rows, room * sizeof *rows);
                if (rows == NULL) {
                        sqlite3_value_free(one.key);
                        return SQLITE_NOMEM;
                }
                c->rows = rows;
                c->room = room;
        }
        c->rows[c->count] = one;
        for (size_t i = c->count++; i > 0 && compare(&c->rows[i], &c->rows[(i - 1) / 2]) > 0; i = (i - 1) / 2)
                swap(&c->rows[i], &c->rows[(i - 1) / 2]);
        return SQLITE_OK;
}

/* --- the rows ------------------------------------------------------------------------------ */

/* A row without a vector of the query's type and dimensions isn't near anything. */
static int look_at_row(cursor *c, scan *s, sqlite3_stmt *stmt) {
        const vector_query *q = &s->query;
        vector_value v = {0};
        const char *problem = "none";
        int code = SQLITE_OK;
        if (sqlite3_column_type(stmt, 1) == SQLITE_BLOB) {
                const void *data = sqlite3_column_blob(stmt, 1);
                problem = vector_view_of(rq_bytes_of(data, (size_t) sqlite3_column_bytes(stmt, 1)), &v.view);
        } else if (sqlite3_column_type(stmt, 1) == SQLITE_TEXT) {
                sqlite3_value *value = sqlite3_value_dup(sqlite3_column_value(stmt, 1));
                if (value == NULL || vector_value_read(value, q->type, &v, &problem) < 0)
                        code = SQLITE_NOMEM;
                sqlite3_value_free(value);
        }
        if (code == SQLITE_OK && problem == NULL && v.view.type == q->type && v.view.count == q->count) {
                const double distance = vector_distance(q, &v.view);
                const found one = { distance, s->has_keys ? ++s->rows : sqlite3_column_int64(stmt, 0), NULL };
                s->has_match = true;
                if (!isnan(distance))
                        code = keep(c, one, s->has_keys ? sqlite3_column_value(stmt, 0) : NULL);
        } else if (code == SQLITE_OK && problem == NULL && s->other.count == 0) {
                s->other = (vector_shape) { v.view.type, v.view.count };
        }
        sqlite3_free(v.own);
        return code;
}

static int fail(cursor *c, const char *problem) {
        sqlite3_free(c->base.pVtab->zErrMsg);
        c->base.pVtab->zErrMsg = sqlite3_mprintf("%s", problem);
        return SQLITE_ERROR;
}

static const char no_vector_index[] = "vector_top_k() needs an index that was made ON table(libsql_vector_idx(column))";

/* The rows of an index, and what is known about them. */
typedef struct source {
        sqlite3_stmt *rows; /* key and vector */
        vector_metric metric;
        vector_shape shape; /* count 0: unknown */
        bool has_keys;
        bool is_strict;     /* a query of another shape is an error */
} source;

static int fail_by_sqlite(cursor *c, sqlite3 *db, int code) {
        if (code != SQLITE_NOMEM)
                (void) fail(c, sqlite3_errmsg(db));
        return code;
}

/* Before version 0.4 a search knew only rowids, and nothing about the type of the column. */
static int open_source_0_3(cursor *c, sqlite3 *db, sqlite3_stmt *schema_row, source *ret) {
        sql_vector_index index;
        const char *text = (const char *) sqlite3_column_text(schema_row, 1);
        if (text == NULL || !sql_vector_index_find(rq_bytes_text(text), &index))
                return fail(c, no_vector_index);
        const rq_bytes condition = index.condition;
        char *sql = sqlite3_mprintf("SELECT rowid, %.*s FROM main.\"%w\"%s%.*s", (int) index.column.size,
                                    (const char *) index.column.data, sqlite3_column_text(schema_row, 0),
                                    condition.size > 0 ? " WHERE " : "", (int) condition.size,
                                    (const char *) condition.data);
        const int code = sql != NULL ? sqlite3_prepare_v2(db, sql, -1, &ret->rows, NULL) : SQLITE_NOMEM;
        sqlite3_free(sql);
        ret->metric = index.metric;
        return code == SQLITE_OK ? code : fail_by_sqlite(c, db, code);
}

static int open_source(cursor *c, sqlite3 *db, sqlite3_stmt *schema_row, source *ret) {
        vector_index index;
        int code = vector_index_read(db, (const char *) sqlite3_column_text(schema_row, 2),
                                     (const char *) sqlite3_column_text(schema_row, 0),
                                     (const char *) sqlite3_column_text(schema_row, 1), &index);
        *ret = (source) {
                .metric = index.text.metric, .shape = index.shape, .has_keys = !index.has_rowid, .is_strict = true
        };
        if (code == SQLITE_NOTFOUND) {
                code = fail(c, no_vector_index);
        } else if (code == SQLITE_OK && index.key == NULL) {
                code = fail(c, "vector_top_k() needs a table with a rowid, or with a primary key of one column");
        } else {
                if (code == SQLITE_OK)
                        code = vector_index_prepare_rows(db, &index, false, &ret->rows);
                if (code != SQLITE_OK)
                        (void) fail_by_sqlite(c, db, code);
        }
        vector_index_done(&index);
        return code;
}

static int search(cursor *c, sqlite3 *db, const source *from, const vector_view *wanted, const double *elements) {
        char problem[VECTOR_INDEX_PROBLEM_BYTES];
        scan s = { .query = vector_query_of(from->metric, wanted->type, elements, wanted->count),
                   .has_keys = from->has_keys };
        int code = SQLITE_OK;
        if (from->shape.count > 0 && !vector_index_accepts(from->shape, wanted, "search", problem))
                return fail(c, problem);
        while (code == SQLITE_OK && (code = sqlite3_step(from->rows)) == SQLITE_ROW)
                code = look_at_row(c, &s, from->rows);
        if (code != SQLITE_DONE)
                return fail_by_sqlite(c, db, code);
        /* If no row could be compared, an empty result would hide that the stored vectors are of another model. */
        if (from->is_strict && !s.has_match && s.other.count > 0 &&
            !vector_index_accepts(s.other, wanted, "search", problem))
                return fail(c, problem);
        return SQLITE_OK;
}

/* A text takes the type of the column. */
static int search_for(cursor *c, sqlite3 *db, const source *from, sqlite3_value *wanted) {
        vector_value v;
        const char *problem;
        if (vector_value_read(wanted, from->shape.count > 0 ? from->shape.type : VECTOR_FLOAT32, &v, &problem) < 0)
                return SQLITE_NOMEM;
        double *elements = problem == NULL ? vector_value_elements(&v) : NULL;
        int code = problem != NULL ? fail(c, problem) : elements == NULL ? SQLITE_NOMEM : SQLITE_OK;
        if (code == SQLITE_OK)
                code = search(c, db, from, &v.view, elements);
        sqlite3_free(elements);
        sqlite3_free(v.own);
        return code;
}

/* Steps to the index's row of the schema. An index whose own name begins with "main." comes first. */
static int find_index(sqlite3_stmt *stmt, sqlite3_value *name, bool takes_schema) {
        static const char prefix[] = "main.";
        int code = sqlite3_bind_value(stmt, 1, name);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        const char *text = code == SQLITE_DONE && takes_schema ? (const char *) sqlite3_value_text(name) : NULL;
        if (text == NULL || sqlite3_strnicmp(text, prefix, sizeof prefix - 1) != 0)
                return code;
        (void) sqlite3_reset(stmt);
        code = sqlite3_bind_text(stmt, 1, text + sizeof prefix - 1, -1, SQLITE_TRANSIENT);
        return code == SQLITE_OK ? sqlite3_step(stmt) : code;
}

static int check_rights(cursor *c, sqlite3 *db, sqlite3_stmt *schema_row) {
        const char *name = (const char *) sqlite3_column_text(schema_row, 0);
        if (name == NULL)
                return SQLITE_NOMEM;
        const char *denial = statements_search_denial(db, name);
        if (denial == NULL)
                return SQLITE_ROW;
        (void) fail(c, denial);
        return SQLITE_AUTH;
}

static int search_index(cursor *c, const table *t, sqlite3_value *name, sqlite3_value *wanted) {
        static const char sql[] = "SELECT tbl_name, sql, name FROM main.sqlite_schema WHERE type = 'index' AND "
                                  "name = ? COLLATE NOCASE";
        const bool has_old_rules = t->level != NULL && *t->level < SQL_RULES_0_4;
        sqlite3_stmt *stmt = NULL;
        source from = {0};
        int code = sqlite3_prepare_v2(t->db, sql, -1, &stmt, NULL);
        if (code == SQLITE_OK)
                code = find_index(stmt, name, !has_old_rules);
        if (code == SQLITE_ROW)
                code = check_rights(c, t->db, stmt);
        if (code == SQLITE_ROW)
                code = has_old_rules ? open_source_0_3(c, t->db, stmt, &from) : open_source(c, t->db, stmt, &from);
        else if (code == SQLITE_DONE)
                code = fail(c, "vector_top_k(): there is no such index");
        if (code == SQLITE_OK)
                code = search_for(c, t->db, &from, wanted);
        (void) sqlite3_finalize(from.rows);
        (void) sqlite3_finalize(stmt);
        return code;
}

/* --- the table -------------------------------------------------------------------------------- */

static int filter(sqlite3_vtab_cursor *base, int number, const char *text, int count, sqlite3_value **values) {
        cursor *c = (cursor *) base;
        (void) number;
        (void) text;
        clear(c);
        if (count != ARGUMENTS)
                return fail(c, "vector_top_k() takes the name of an index, a vector, and how many rows are wanted");
        const sqlite3_int64 wanted = sqlite3_value_int64(values[2]);
        if (wanted <= 0)
                return wanted == 0 ? SQLITE_OK : fail(c, "vector_top_k() can't find less than no rows");
        c->wanted = (size_t) wanted;
        const int code = search_index(c, (const table *) base->pVtab, values[0], values[1]);
        if (code == SQLITE_OK)
                sort(c);
        return code;
}

static int connect(sqlite3 *db, void *arg, int count, const char *const *words, sqlite3_vtab **ret,
                   char **ret_problem) {
        table *t = sqlite3_malloc(sizeof *t);
        (void) count;
        (void) words;
        (void) ret_problem;
        if (t == NULL)
                return SQLITE_NOMEM;
        *t = (table) { .db = db, .level = arg };
        *ret = &t->base;
        (void) sqlite3_vtab_config(db, SQLITE_VTAB_INNOCUOUS);
        return sqlite3_declare_vtab(db, "CREATE TABLE x(idx HIDDEN, vector HIDDEN, k HIDDEN, id)");
}

static int disconnect(sqlite3_vtab *t) {
        sqlite3_free(t);
        return SQLITE_OK;
}

static int choose(sqlite3_vtab *t, sqlite3_index_info *info) {
        (void) t;
        info->estimatedCost = 1e6;
        info->estimatedRows = 10;
        for (int i = 0; i < info->nConstraint; i++) {
                const struct sqlite3_index_constraint *c = &info->aConstraint[i];
                if (c->op != SQLITE_INDEX_CONSTRAINT_EQ || c->iColumn < COLUMN_INDEX || c->iColumn > COLUMN_K)
                        continue;
                if (!c->usable)
                        return SQLITE_CONSTRAINT;
                info->aConstraintUsage[i].argvIndex = c->iColumn + 1;
                info->aConstraintUsage[i].omit = 1;
        }
        return SQLITE_OK;
}

static int open(sqlite3_vtab *t, sqlite3_vtab_cursor **ret) {
        cursor *c = sqlite3_malloc(sizeof *c);
        (void) t;
        if (c == NULL)
                return SQLITE_NOMEM;
        *c = (cursor) {0};
        *ret = &c->base;
        return SQLITE_OK;
}

static int close(sqlite3_vtab_cursor *base) {
        clear((cursor *) base);
        sqlite3_free(((cursor *) base)->rows);
        sqlite3_free(base);
        return SQLITE_OK;
}

static int next(sqlite3_vtab_cursor *base) {
        ((cursor *) base)->at++;
        return SQLITE_OK;
}

static int ended(sqlite3_vtab_cursor *base) { return ((cursor *) base)->at >= ((cursor *) base)->count; }

static int row_id(sqlite3_vtab_cursor *base, sqlite3_int64 *ret_id) {
        *ret_id = ((cursor *) base)->rows[((cursor *) base)->at].id;
        return SQLITE_OK;
}

static int column(sqlite3_vtab_cursor *base, sqlite3_context *context, int number) {
        const cursor *c = (const cursor *) base;
        if (number == COLUMN_ID && c->rows[c->at].key != NULL)
                sqlite3_result_value(context, c->rows[c->at].key);
        else if (number == COLUMN_ID)
                sqlite3_result_int64(context, c->rows[c->at].id);
        return SQLITE_OK;
}

rq_err vector_search_install(sqlite3 *db, const uint32_t *level) {
        static const sqlite3_module module = {
                .xConnect = connect, .xBestIndex = choose, .xDisconnect = disconnect, .xOpen = open, .xClose = close,
                .xFilter = filter, .xNext = next, .xEof = ended, .xColumn = column, .xRowid = row_id,
        };
        const union { const uint32_t *level; void *arg; } client = { level }; /* SQLite only passes it on */
        return sqlite3_create_module(db, "vector_top_k", &module, client.arg) == SQLITE_OK ? RQ_OK : RQ_ENOMEM;
}
