#include "load/rows_table.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/csv_number.h"
#include "base/csv_text.h"
#include "base/sql_scan.h"
#include "changes/capture_schema.h"

enum { NAME_BYTES_MAX = 1000 };

void rows_table_fail(rows_table *t, int code, const char *text) {
        if (!load_is_trouble(t->problem, code))
                load_refuse(t->problem, "%s", text);
}

static bool prepare(rows_table *t, sqlite3_str *sql) {
        rq_bytes rest;
        char *text = sqlite3_str_finish(sql);
        rq_err r = text != NULL ? statements_prepare(t->c->statements, rq_bytes_text(text), &t->st, &rest) : RQ_ENOMEM;
        sqlite3_free(text);
        if (r < 0)
                t->problem->error = r;
        else if (t->st.problem != NULL)
                rows_table_fail(t, t->st.extended_code, t->st.problem);
        return load_goes_on(t->problem);
}

/* name NULL: whether the table exists. With a name, a virtual table must be connected first, as columns_of() does:
 * SQLite does not check that, and would dereference its missing list of columns. */
static bool has_column(const rows_table *t, const char *name) {
        return sqlite3_table_column_metadata(t->c->db, "main", t->name, name, NULL, NULL, NULL, NULL, NULL) ==
               SQLITE_OK;
}

/* Whether the query returns a row. Its parameter is the table's name. */
static bool schema_has(rows_table *t, const char *sql) {
        sqlite3_stmt *stmt = NULL;
        int code = sqlite3_prepare_v2(t->c->db, sql, -1, &stmt, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_bind_text(stmt, 1, t->name, -1, SQLITE_STATIC);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        if (code != SQLITE_ROW && code != SQLITE_DONE)
                rows_table_fail(t, code, sqlite3_errstr(code));
        (void) sqlite3_finalize(stmt);
        return code == SQLITE_ROW;
}

/* Before version 0.4 a view was taken for a missing table, which then could not be created. */
static bool is_view(rows_table *t) {
        return t->c->level >= SQL_RULES_0_4 &&
               schema_has(t, "SELECT 1 FROM main.sqlite_schema WHERE type = 'view' AND name = ? COLLATE NOCASE");
}

bool rows_table_has_triggers(rows_table *t) {
        return schema_has(t, "SELECT 1 FROM main.sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE");
}

bool rows_table_reads_boolean(const rows_table *t, const column_needs *needs, rq_bytes text) {
        return t->is_untyped && needs->truths &&
               (sql_word_is(text, "t") || sql_word_is(text, "true") || sql_word_is(text, "f") ||
                sql_word_is(text, "false"));
}

static void make_table(rows_table *t, const uint8_t *types) {
        static const char *const words[] = { "TEXT", "INTEGER", "REAL", "" };
        sqlite3_str *sql = sqlite3_str_new(NULL);
        sqlite3_str_appendf(sql, "CREATE TABLE main.\"%w\"(", t->name);
        for (uint32_t i = 0; i < t->count; i++)
                sqlite3_str_appendf(sql, "%s\"%w\" %s", i > 0 ? ", " : "", t->names[i], words[types[i] & 3]);
        sqlite3_str_appendall(sql, ")");
        if (!prepare(t, sql))
                return;
        /* Nodes of all versions must number the changes of an entry alike. */
        const bool recorded = t->c->capture != NULL && t->c->level >= SQL_RULES_0_4;
        const int64_t schema = recorded ? capture_schema_number(t->c->db) : 0;
        if (sqlite3_step(t->st.stmt) != SQLITE_DONE)
                rows_table_fail(t, sqlite3_extended_errcode(t->c->db), sqlite3_errmsg(t->c->db));
        else if (recorded)
                capture_statement(t->c->capture, t->st.stmt, schema);
        statements_release(t->c->statements, &t->st);
        statements_forget(t->c->statements);
}

static bool contains_any(const char *type, const char *const *words) {
        while (*words != NULL && strcasestr(type, *words) == NULL)
                words++;
        return *words != NULL;
}

static bool is_numeric_type(const char *type) {
        static const char *const words[] = { "int", "real", "floa", "doub", "num", "dec", "money", NULL };
        return contains_any(type, words) && strcasestr(type, "point") == NULL;
}

static bool is_written_as_text(const char *type) {
        static const char *const words[] = { "enum", "interval", "range", "array", "[", "date", "time", NULL };
        return contains_any(type, words);
}

/* An empty field is '' only in a column that can't be NULL and takes text. Elsewhere it is NULL. The
 * type of a column says what it takes: sqlite.org/datatype3.html, 3.1. */
static column_needs needs_of(const char *type, bool not_null) {
        static const char *const reals[] = { "real", "floa", "doub", NULL };
        const bool is_integer = strcasestr(type, "int") != NULL,
                   is_text = !is_integer && (strcasestr(type, "char") != NULL || strcasestr(type, "text") != NULL ||
                                             strcasestr(type, "clob") != NULL),
                   is_any = !is_integer && !is_text && (type[0] == '\0' || strcasestr(type, "blob") != NULL),
                   is_numeric = !is_text && !is_any && is_numeric_type(type);
        return (column_needs) {
                .empty_text = not_null && is_text,
                .numbers = !is_text && !is_any,
                .is_real = !is_integer && !is_text && !is_any && contains_any(type, reals),
                .is_numeric = is_numeric,
                .expects_numbers = is_numeric && !is_written_as_text(type),
                .is_known = true,
                .truths = strncasecmp(type, "bool", 4) == 0,
                .bytes = strcasestr(type, "blob") != NULL || strcasecmp(type, "bytea") == 0,
                .dates = !not_null && (strncasecmp(type, "date", 4) == 0 || strncasecmp(type, "timestamp", 9) == 0),
        };
}

/* Of PRAGMA table_xinfo. */
enum { COLUMN_POSITION, COLUMN_NAME, COLUMN_TYPE, COLUMN_NOT_NULL, COLUMN_DEFAULT, COLUMN_HIDDEN = 6 };
enum { HIDDEN_OF_MODULE = 1 }; /* above it are generated ones */

static sqlite3_stmt *columns_of(rows_table *t) {
        sqlite3_stmt *columns = NULL;
        char *sql = sqlite3_mprintf("PRAGMA main.table_xinfo(%Q)", t->name);
        const int code = sql != NULL ? sqlite3_prepare_v2(t->c->db, sql, -1, &columns, NULL) : SQLITE_NOMEM;
        if (code != SQLITE_OK)
                rows_table_fail(t, code, sql != NULL && t->c->level >= SQL_RULES_0_4 ? sqlite3_errmsg(t->c->db)
                                                                                     : sqlite3_errstr(code));
        sqlite3_free(sql);
        return columns;
}

static bool next_column(rows_table *t, sqlite3_stmt *columns) {
        const int code = sqlite3_step(columns);
        if (code != SQLITE_ROW && code != SQLITE_DONE)
                rows_table_fail(t, code, sqlite3_errstr(code));
        return code == SQLITE_ROW;
}

static bool is_generated(sqlite3_stmt *column) { return sqlite3_column_int(column, COLUMN_HIDDEN) > HIDDEN_OF_MODULE; }

static rtree_role role_of(const rows_table *t, sqlite3_stmt *column) {
        return !t->is_rtree ? RTREE_ANY_VALUE
                            : rtree_role_of(sqlite3_column_int(column, COLUMN_POSITION),
                                            (const char *) sqlite3_column_text(column, COLUMN_TYPE) ?: "");
}

static column_needs needs_of_column(const rows_table *t, sqlite3_stmt *column) {
        column_needs needs = needs_of((const char *) sqlite3_column_text(column, COLUMN_TYPE) ?: "",
                                      sqlite3_column_int(column, COLUMN_NOT_NULL) != 0);
        needs.role = role_of(t, column);
        return needs;
}

/* A full-text table discards a value for rank, and runs one for the column with its own name as a command. */
static bool stores_nothing(const rows_table *t, sqlite3_stmt *column, const char *name) {
        return t->c->level >= SQL_RULES_0_4 && sqlite3_column_int(column, COLUMN_HIDDEN) == HIDDEN_OF_MODULE &&
               (strcasecmp(name, "rank") == 0 || strcasecmp(name, t->name) == 0);
}

static void look_at_named_columns(rows_table *t) {
        sqlite3_stmt *columns = columns_of(t);
        while (columns != NULL && next_column(t, columns)) {
                const char *name = (const char *) sqlite3_column_text(columns, COLUMN_NAME) ?: "";
                bool is_given = false;
                for (uint32_t i = 0; i < t->count; i++) {
                        if (strcasecmp(t->names[i], name) != 0)
                                continue;
                        is_given = true;
                        if (stores_nothing(t, columns, name))
                                load_refuse(t->problem, "table %.100s has no column %.100s", t->name, name);
                        t->needs[i] = needs_of_column(t, columns);
                        /* What SELECT * gave comes back with its generated columns. Version 0.2 refuses them. */
                        t->needs[i].is_computed = t->c->level >= SQL_RULES_0_3 && is_generated(columns);
                        t->needs[i].has_default = sqlite3_column_type(columns, COLUMN_DEFAULT) != SQLITE_NULL;
                }
                if (!is_given && role_of(t, columns) > RTREE_ID)
                        load_refuse(t->problem, "the file lacks the coordinate %.100s of table %.100s", name, t->name);
        }
        (void) sqlite3_finalize(columns);
        for (uint32_t i = 0; i < t->count && load_goes_on(t->problem); i++) {
                if (t->needs[i].is_known)
                        continue;
                if (has_column(t, t->names[i])) /* a name of the rowid */
                        t->needs[i] = needs_of("INTEGER", false);
                else if (!t->is_untyped && t->c->rules.loads_refuse_wrong_data)
                        load_refuse(t->problem, "table %.100s has no column %.100s: correct the key, or add a column",
                                    t->name, t->names[i]);
                else
                        load_refuse(t->problem,
                                    "table %.100s has no column %.100s: correct the header, or pass header=no if the "
                                    "first line is data",
                                    t->name, t->names[i]);
        }
}

/* The values go to the columns by their places. Generated ones have a place if there are as many values as columns. */
static void look_at_columns(rows_table *t) {
        sqlite3_stmt *columns = columns_of(t);
        uint32_t count = 0, i = 0;
        while (columns != NULL && next_column(t, columns))
                count += sqlite3_column_int(columns, COLUMN_HIDDEN) != HIDDEN_OF_MODULE;
        const bool has_all = t->c->level >= SQL_RULES_0_3 && t->count == count;
        while (load_goes_on(t->problem) && next_column(t, columns)) {
                if (sqlite3_column_int(columns, COLUMN_HIDDEN) == HIDDEN_OF_MODULE ||
                    (is_generated(columns) && !has_all))
                        continue;
                if (i < t->count) {
                        t->needs[i] = needs_of_column(t, columns);
                        t->needs[i].is_computed = is_generated(columns);
                }
                i++;
        }
        (void) sqlite3_finalize(columns);
}

static void prepare_insert(rows_table *t) {
        sqlite3_str *sql = sqlite3_str_new(NULL), *values = sqlite3_str_new(NULL);
        sqlite3_str_appendf(sql, "INSERT INTO main.\"%w\"", t->name);
        uint32_t count = 0, omitted = 0;
        for (uint32_t i = 0; i < t->count; i++) {
                omitted += t->needs[i].is_omitted;
                if (t->needs[i].is_computed || t->needs[i].is_omitted)
                        continue;
                if (t->is_named)
                        sqlite3_str_appendf(sql, "%s\"%w\"", count > 0 ? "," : "(", t->names[i]);
                sqlite3_str_appendf(values, "%s?%u", count++ > 0 ? "," : "(", i + 1);
        }
        char *text = sqlite3_str_finish(values);
        if (count > 0)
                sqlite3_str_appendf(sql, "%s VALUES%s)", t->is_named ? ")" : "", text != NULL ? text : "");
        else
                sqlite3_str_appendall(sql, " DEFAULT VALUES");
        if (text == NULL && count > 0)
                t->problem->error = RQ_ENOMEM;
        sqlite3_free(text);
        if (count == 0 && omitted == 0)
                load_refuse(t->problem, "table %.100s computes all of these columns", t->name);
        if (load_goes_on(t->problem))
                (void) prepare(t, sql);
        else
                sqlite3_free(sqlite3_str_finish(sql));
}

static void free_names(char **names) {
        for (size_t i = 0; names != NULL && names[i] != NULL; i++)
                free(names[i]);
        free(names);
}

static char *name_of(rows_cursor *r) {
        rq_bytes name = rows_take_bytes(r);
        bool is_good = !r->is_broken && name.size > 0 && name.size <= NAME_BYTES_MAX &&
                       memchr(name.data, 0, name.size) == NULL;
        return is_good ? strndup((const char *) name.data, name.size) : strdup("");
}

static rq_bytes shown(rows_value v) {
        if (v.tag == LOAD_ROWS_INTEGER || v.tag == LOAD_ROWS_REAL)
                return rq_bytes_text("a number");
        return v.tag == LOAD_ROWS_BLOB ? rq_bytes_text("a BLOB") : v.text;
}

/* Asks whether the first line is the header, and shows the first row both ways. */
static void ask_for_names(rows_table *t, rows_file *file) {
        enum { COLUMNS = 3 };
        char answers[CSV_TEXT_ANSWERS_BYTES] = "";
        rq_bytes line[COLUMNS], row[COLUMNS];
        const uint32_t count = t->count < COLUMNS ? t->count : COLUMNS;
        uint8_t kind;
        rows_cursor r;
        rows_file_rewind(file);
        if (t->c->level >= SQL_RULES_0_3 && rows_file_next(file, &kind, &r) && kind == LOAD_ROWS_ROW) {
                (void) rows_take(&r, 8); /* its line */
                for (uint32_t i = 0; i < count; i++) {
                        line[i] = rq_bytes_text(t->names[i]);
                        row[i] = shown(rows_take_value(&r));
                }
                csv_text_show_answers(line, row, count, answers);
        }
        load_refuse(t->problem,
                    "the first line may be the names of the columns or a row: pass header=yes or header=no%s", answers);
}

/* r: the optional part of the last record. */
static void take_types_by_notation(rows_cursor r, uint32_t count, uint8_t *types) {
        for (uint32_t i = 0; i < count && r.left > 0 && !r.is_broken; i++) {
                (void) rows_take(&r, 1);
                types[i] = (uint8_t) rows_take(&r, 1);
                (void) rows_take_bytes(&r);
        }
}

/* The notation of the file's numbers matters only for numeric columns. The others store the text. */
static void take_notations(rows_table *t, rows_cursor r) {
        for (uint32_t i = 0; i < t->count && r.left > 0 && load_goes_on(t->problem); i++) {
                const uint8_t notation = (uint8_t) rows_take(&r, 1);
                (void) rows_take(&r, 1);
                const rq_bytes example = rows_take_bytes(&r);
                if (r.is_broken || example.size >= CSV_NUMBER_BYTES)
                        load_refuse(t->problem, "the rows arrived damaged");
                else if (!t->needs[i].is_numeric || t->needs[i].is_computed)
                        continue;
                else if (notation == LOAD_ROWS_COMMA || notation == LOAD_ROWS_POINT)
                        t->needs[i].decimal = (char) notation;
                else if (notation == LOAD_ROWS_AMBIGUOUS)
                        load_refuse(t->problem,
                                    "column %.100s: numbers such as %.*s can be read in more than one way: pass "
                                    "decimal=comma or decimal=point, or ask=no to keep them as text",
                                    t->names[i], (int) example.size, (const char *) example.data);
        }
}

static void look_for_rtree(rows_table *t) {
        int code = t->c->level >= SQL_RULES_0_4 ? rtree_values_apply_to(t->c->db, t->name, &t->is_rtree) : SQLITE_OK;
        if (code == SQLITE_OK && t->is_rtree) {
                sqlite3_str *sql = sqlite3_str_new(NULL);
                for (uint32_t i = 0; i < t->count; i++)
                        sqlite3_str_appendall(sql, i == 0 ? "SELECT ?" : ", ?");
                char *text = sqlite3_str_finish(sql);
                code = text != NULL ? sqlite3_prepare_v2(t->c->db, text, -1, &t->echo, NULL) : SQLITE_NOMEM;
                sqlite3_free(text);
        }
        if (code != SQLITE_OK)
                rows_table_fail(t, code, sqlite3_errstr(code));
}

/* Creates the table if it is missing, and prepares the INSERT. notations: the optional part of the last record. */
static void prepare_table(rows_table *t, rows_file *file, uint8_t flags, uint8_t *types, rows_cursor notations) {
        t->is_new = !has_column(t, NULL) && !is_view(t);
        take_types_by_notation(notations, t->count, types);
        if (t->is_new && (flags & LOAD_ROWS_UNSURE) != 0)
                ask_for_names(t, file);
        else if (t->is_new && load_goes_on(t->problem))
                make_table(t, types);
        if (load_goes_on(t->problem))
                look_for_rtree(t);
        if (load_goes_on(t->problem) && t->is_named)
                look_at_named_columns(t);
        else if (load_goes_on(t->problem))
                look_at_columns(t);
        take_notations(t, notations);
        for (uint32_t i = 0; i < t->count && (flags & LOAD_ROWS_DEFAULTS) != 0; i++)
                t->takes_defaults |= t->needs[i].has_default && t->c->level >= SQL_RULES_0_4;
        if (load_goes_on(t->problem))
                prepare_insert(t);
}

void rows_table_open(rows_table *t, rows_file *file) {
        RQ_CLEANUP(rq_freep) uint8_t *types = NULL;
        rows_cursor r;
        if (!rows_file_table(file, &r))
                return;
        uint8_t flags = (uint8_t) rows_take(&r, 1);
        t->skips = (flags & LOAD_ROWS_SKIPS) != 0;
        t->keeps_text = (flags & LOAD_ROWS_KEEPS_TEXT) != 0;
        t->is_untyped = (flags & LOAD_ROWS_UNTYPED) != 0 && t->c->level >= SQL_RULES_0_3;
        t->is_named = (flags & LOAD_ROWS_NAMED) != 0;
        t->count = (uint32_t) rows_take(&r, 2);
        t->name = name_of(&r);
        if (t->count > LOAD_ROWS_COLUMNS_MAX) {
                load_refuse(t->problem, "more than %d columns", LOAD_ROWS_COLUMNS_MAX);
                return;
        }
        t->names = calloc(t->count + 1, sizeof *t->names);
        types = calloc(t->count + 1, sizeof *types);
        t->needs = calloc(t->count + 1, sizeof *t->needs);
        bool has_memory = t->name != NULL && t->names != NULL && types != NULL && t->needs != NULL;
        for (uint32_t i = 0; has_memory && i < t->count; i++) {
                types[i] = (uint8_t) rows_take(&r, 1);
                t->names[i] = name_of(&r);
                has_memory = t->names[i] != NULL;
        }
        if (!has_memory) {
                t->problem->error = RQ_ENOMEM;
                return;
        }
        if (r.is_broken || t->count == 0 || t->name[0] == '\0') {
                load_refuse(t->problem,
                            t->count == 0 ? "there is no row in the file"
                                          : "the table needs a name of at most %d bytes",
                            NAME_BYTES_MAX);
                return;
        }
        prepare_table(t, file, flags, types, t->c->level >= SQL_RULES_0_4 ? r : (rows_cursor) {0});
}

void rows_table_omit_missing(rows_table *t, rows_cursor row) {
        bool differs = false;
        for (uint32_t i = 0; i < t->count; i++) {
                const bool omits = t->needs[i].has_default && (row.left == 0 || row.at[0] == LOAD_ROWS_NULL);
                differs |= omits != t->needs[i].is_omitted;
                t->needs[i].is_omitted = omits;
                (void) rows_take_value(&row);
        }
        if (!differs)
                return;
        statements_release(t->c->statements, &t->st);
        prepare_insert(t);
}

void rows_table_done(rows_table *t) {
        if (t->st.stmt != NULL)
                statements_release(t->c->statements, &t->st);
        (void) sqlite3_finalize(t->echo);
        free(t->name);
        free_names(t->names);
        free(t->needs);
}
