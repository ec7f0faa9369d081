#include "load/rows_load.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/csv_number.h"
#include "base/csv_text.h"
#include "base/hex.h"
#include "changes/capture_schema.h"
#include "load/rtree_values.h"
#include "load_rows.h"

enum {
        READ_BYTES   = 256 * 1024,
        FRAME_BYTES  = 5,  /* u32 size, u8 kind */
        FOOTER_BYTES = 8,
        NAME_BYTES_MAX = 1000,
};

/* The part of a record that wasn't read yet. */
typedef struct cursor { const uint8_t *at; size_t left; bool is_broken; } cursor;

typedef struct column_needs {
        bool empty_text; /* for an empty field, instead of NULL */
        bool numbers;    /* it turns text into a number where that says the same */
        bool truths, bytes, dates; /* it is declared for these, and other databases write them as texts */
        bool is_computed; /* the table has its own values; those of the file are passed over */
        bool is_numeric;  /* it is declared for quantities, unlike DATE or JSON, which have the same affinity */
        bool is_known;    /* the table has it */
        bool has_default;
        bool is_omitted;  /* the prepared INSERT leaves it to its default */
        char decimal;     /* the decimal sign of its texts; 0: SQLite reads them as they are */
        rtree_role role;
} column_needs;

typedef struct rows_load {
        entry_context *c;
        int fd;
        load_problem *problem;
        rows_load_outcome *outcome;
        rq_buf text;      /* bytes that were read from the file and not used yet */
        uint64_t read_at, end;
        /* of the table */
        char *table;
        bool skips;
        bool is_untyped;  /* LOAD_ROWS_UNTYPED */
        bool has_vectors; /* the database has a vector index */
        bool is_named;    /* LOAD_ROWS_NAMED */
        bool takes_defaults; /* LOAD_ROWS_DEFAULTS, and one of the columns has a default */
        uint32_t count;
        char **names;        /* of each column, and then NULL */
        column_needs *needs; /* of each column */
        statement st;
        bool is_rtree;
        sqlite3_stmt *echo;    /* for an R*Tree: returns the values of a row as they are bound */
        uint64_t line;
        rq_buf bytes;     /* of the value at hand */
} rows_load;

/* --- the file ---------------------------------------------------------------------- */

static uint64_t take(cursor *c, size_t size) {
        uint64_t v = 0;
        if (c->left < size) {
                c->is_broken = true;
                return 0;
        }
        for (size_t i = size; i-- > 0;)
                v = v << 8 | c->at[i];
        c->at += size;
        c->left -= size;
        return v;
}

static rq_bytes take_bytes(cursor *c) {
        size_t size = (size_t) take(c, 4);
        if (c->is_broken || size > c->left) {
                c->is_broken = true;
                return (rq_bytes) {0};
        }
        rq_bytes bytes = rq_bytes_of(c->at, size);
        c->at += size;
        c->left -= size;
        return bytes;
}

bool rows_load_is_for(const files_io *io, int fd) {
        uint8_t begin[LOAD_ROWS_MAGIC_BYTES];
        size_t size;
        return files_io_read_at(io, fd, begin, sizeof begin, 0, &size) >= 0 && size == sizeof begin &&
               memcmp(begin, LOAD_ROWS_MAGIC, sizeof begin) == 0;
}

static void read_more(rows_load *l, size_t wanted) {
        while (l->problem->error >= 0 && l->text.size < wanted) {
                size_t size, ask = wanted - l->text.size > READ_BYTES ? wanted - l->text.size : READ_BYTES;
                l->problem->error = rq_buf_reserve(&l->text, ask);
                if (l->problem->error >= 0 &&
                    files_io_read_at(l->c->io, l->fd, l->text.data + l->text.size, ask, l->read_at, &size) < 0)
                        l->problem->error = RQ_EIO;
                if (l->problem->error < 0 || size == 0)
                        return;
                l->text.size += size;
                l->read_at += size;
        }
}

/* Gives the record at the front of text, without its frame. */
static bool next_record(rows_load *l, size_t *used, uint8_t *ret_kind, cursor *ret_record) {
        for (int i = 0; i < 3; i++) { /* first the frame has to be there, then the whole record */
                size_t left = l->text.size - *used, size = left >= FRAME_BYTES ? rq_get_u32(l->text.data + *used) : 0;
                if (left >= FRAME_BYTES && (size == 0 || size > LOAD_ROWS_RECORD_MAX))
                        break;
                if (left >= FRAME_BYTES && left - 4 >= size) {
                        *ret_kind = l->text.data[*used + 4];
                        *ret_record = (cursor) { .at = l->text.data + *used + FRAME_BYTES, .left = size - 1 };
                        *used += 4 + size;
                        return true;
                }
                if (i == 2)
                        break;
                rq_buf_consume(&l->text, *used);
                *used = 0;
                read_more(l, size + FRAME_BYTES);
        }
        load_refuse(l->problem, "the rows arrived damaged");
        return false;
}

/* --- the table --------------------------------------------------------------------- */

static void judge(rows_load *l, int code, const char *text) {
        if (!load_is_trouble(l->problem, code))
                load_refuse(l->problem, "%s", text);
}

static bool prepare(rows_load *l, sqlite3_str *sql) {
        rq_bytes rest;
        char *text = sqlite3_str_finish(sql);
        rq_err r = text != NULL ? statements_prepare(l->c->statements, rq_bytes_text(text), &l->st, &rest) : RQ_ENOMEM;
        sqlite3_free(text);
        if (r < 0)
                l->problem->error = r;
        else if (l->st.problem != NULL)
                judge(l, l->st.extended_code, l->st.problem);
        return load_goes_on(l->problem);
}

/* name NULL: whether the table exists. With a name, a virtual table must be connected first, as columns_of() does:
 * SQLite does not check that, and would dereference its missing list of columns. */
static bool has_column(const rows_load *l, const char *name) {
        return sqlite3_table_column_metadata(l->c->db, "main", l->table, name, NULL, NULL, NULL, NULL, NULL) ==
               SQLITE_OK;
}

/* Whether the query returns a row. Its parameter is the table's name. */
static bool schema_has(rows_load *l, const char *sql) {
        sqlite3_stmt *stmt = NULL;
        int code = sqlite3_prepare_v2(l->c->db, sql, -1, &stmt, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_bind_text(stmt, 1, l->table, -1, SQLITE_STATIC);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        if (code != SQLITE_ROW && code != SQLITE_DONE)
                judge(l, code, sqlite3_errstr(code));
        (void) sqlite3_finalize(stmt);
        return code == SQLITE_ROW;
}

/* Before version 0.4 a view was taken for a missing table, which then could not be created. */
static bool is_view(rows_load *l) {
        return l->c->level >= SQL_RULES_0_4 &&
               schema_has(l, "SELECT 1 FROM main.sqlite_schema WHERE type = 'view' AND name = ? COLLATE NOCASE");
}

static bool has_triggers(rows_load *l) {
        return schema_has(l, "SELECT 1 FROM main.sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE");
}

static void make_table(rows_load *l, const uint8_t *types) {
        static const char *const words[] = { "TEXT", "INTEGER", "REAL", "" };
        sqlite3_str *sql = sqlite3_str_new(NULL);
        sqlite3_str_appendf(sql, "CREATE TABLE main.\"%w\"(", l->table);
        for (uint32_t i = 0; i < l->count; i++)
                sqlite3_str_appendf(sql, "%s\"%w\" %s", i > 0 ? ", " : "", l->names[i], words[types[i] & 3]);
        sqlite3_str_appendall(sql, ")");
        if (!prepare(l, sql))
                return;
        /* Nodes of all versions must number the changes of an entry alike. */
        const bool recorded = l->c->capture != NULL && l->c->level >= SQL_RULES_0_4;
        const int64_t schema = recorded ? capture_schema_number(l->c->db) : 0;
        if (sqlite3_step(l->st.stmt) != SQLITE_DONE)
                judge(l, sqlite3_extended_errcode(l->c->db), sqlite3_errmsg(l->c->db));
        else if (recorded)
                capture_statement(l->c->capture, l->st.stmt, schema);
        statements_release(l->c->statements, &l->st);
        statements_forget(l->c->statements);
}

static bool is_numeric_type(const char *type) {
        static const char *const words[] = { "int", "real", "floa", "doub", "num", "dec", "money" };
        bool found = false;
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
                found |= strcasestr(type, words[i]) != NULL;
        return found && strcasestr(type, "point") == NULL;
}

/* An empty field is '' only in a column that can't be NULL and takes text. Elsewhere it is NULL. The
 * type of a column says what it takes: sqlite.org/datatype3.html, 3.1. */
static column_needs needs_of(const char *type, bool not_null) {
        const bool is_integer = strcasestr(type, "int") != NULL,
                   is_text = !is_integer && (strcasestr(type, "char") != NULL || strcasestr(type, "text") != NULL ||
                                             strcasestr(type, "clob") != NULL),
                   is_any = !is_integer && !is_text && (type[0] == '\0' || strcasestr(type, "blob") != NULL);
        return (column_needs) {
                .empty_text = not_null && is_text,
                .numbers = !is_text && !is_any,
                .is_numeric = !is_text && !is_any && is_numeric_type(type),
                .is_known = true,
                .truths = strncasecmp(type, "bool", 4) == 0,
                .bytes = strcasestr(type, "blob") != NULL || strcasecmp(type, "bytea") == 0,
                .dates = !not_null && (strncasecmp(type, "date", 4) == 0 || strncasecmp(type, "timestamp", 9) == 0),
        };
}

/* Of PRAGMA table_xinfo. */
enum { COLUMN_POSITION, COLUMN_NAME, COLUMN_TYPE, COLUMN_NOT_NULL, COLUMN_DEFAULT, COLUMN_HIDDEN = 6 };
enum { HIDDEN_OF_MODULE = 1 }; /* above it are generated ones */

static sqlite3_stmt *columns_of(rows_load *l) {
        sqlite3_stmt *columns = NULL;
        char *sql = sqlite3_mprintf("PRAGMA main.table_xinfo(%Q)", l->table);
        const int code = sql != NULL ? sqlite3_prepare_v2(l->c->db, sql, -1, &columns, NULL) : SQLITE_NOMEM;
        if (code != SQLITE_OK)
                judge(l, code, sql != NULL && l->c->level >= SQL_RULES_0_4 ? sqlite3_errmsg(l->c->db)
                                                                           : sqlite3_errstr(code));
        sqlite3_free(sql);
        return columns;
}

static bool next_column(rows_load *l, sqlite3_stmt *columns) {
        const int code = sqlite3_step(columns);
        if (code != SQLITE_ROW && code != SQLITE_DONE)
                judge(l, code, sqlite3_errstr(code));
        return code == SQLITE_ROW;
}

static bool is_generated(sqlite3_stmt *column) { return sqlite3_column_int(column, COLUMN_HIDDEN) > HIDDEN_OF_MODULE; }

static rtree_role role_of(const rows_load *l, sqlite3_stmt *column) {
        return !l->is_rtree ? RTREE_ANY_VALUE
                            : rtree_role_of(sqlite3_column_int(column, COLUMN_POSITION),
                                            (const char *) sqlite3_column_text(column, COLUMN_TYPE) ?: "");
}

static column_needs needs_of_column(const rows_load *l, sqlite3_stmt *column) {
        column_needs needs = needs_of((const char *) sqlite3_column_text(column, COLUMN_TYPE) ?: "",
                                      sqlite3_column_int(column, COLUMN_NOT_NULL) != 0);
        needs.role = role_of(l, column);
        return needs;
}

/* A full-text table discards a value for rank, and runs one for the column with its own name as a command. */
static bool stores_nothing(const rows_load *l, sqlite3_stmt *column, const char *name) {
        return l->c->level >= SQL_RULES_0_4 && sqlite3_column_int(column, COLUMN_HIDDEN) == HIDDEN_OF_MODULE &&
               (strcasecmp(name, "rank") == 0 || strcasecmp(name, l->table) == 0);
}

static void look_at_named_columns(rows_load *l) {
        sqlite3_stmt *columns = columns_of(l);
        while (columns != NULL && next_column(l, columns)) {
                const char *name = (const char *) sqlite3_column_text(columns, COLUMN_NAME) ?: "";
                bool is_given = false;
                for (uint32_t i = 0; i < l->count; i++) {
                        if (strcasecmp(l->names[i], name) != 0)
                                continue;
                        is_given = true;
                        if (stores_nothing(l, columns, name))
                                load_refuse(l->problem, "table %.100s has no column %.100s", l->table, name);
                        l->needs[i] = needs_of_column(l, columns);
                        /* What SELECT * gave comes back with its generated columns. Version 0.2 refuses them. */
                        l->needs[i].is_computed = l->c->level >= SQL_RULES_0_3 && is_generated(columns);
                        l->needs[i].has_default = sqlite3_column_type(columns, COLUMN_DEFAULT) != SQLITE_NULL;
                }
                if (!is_given && role_of(l, columns) > RTREE_ID)
                        load_refuse(l->problem, "the file lacks the coordinate %.100s of table %.100s", name, l->table);
        }
        (void) sqlite3_finalize(columns);
        for (uint32_t i = 0; i < l->count && load_goes_on(l->problem); i++) {
                if (l->needs[i].is_known)
                        continue;
                if (has_column(l, l->names[i])) /* a name of the rowid */
                        l->needs[i] = needs_of("INTEGER", false);
                else
                        load_refuse(l->problem,
                                    "table %.100s has no column %.100s: correct the header, or pass header=no if the "
                                    "first line is data",
                                    l->table, l->names[i]);
        }
}

/* The values go to the columns by their places. Generated ones have a place if there are as many values as columns. */
static void look_at_columns(rows_load *l) {
        sqlite3_stmt *columns = columns_of(l);
        uint32_t count = 0, i = 0;
        while (columns != NULL && next_column(l, columns))
                count += sqlite3_column_int(columns, COLUMN_HIDDEN) != HIDDEN_OF_MODULE;
        const bool has_all = l->c->level >= SQL_RULES_0_3 && l->count == count;
        while (load_goes_on(l->problem) && next_column(l, columns)) {
                if (sqlite3_column_int(columns, COLUMN_HIDDEN) == HIDDEN_OF_MODULE ||
                    (is_generated(columns) && !has_all))
                        continue;
                if (i < l->count) {
                        l->needs[i] = needs_of_column(l, columns);
                        l->needs[i].is_computed = is_generated(columns);
                }
                i++;
        }
        (void) sqlite3_finalize(columns);
}

/* The value of column i is parameter i + 1. */
static void prepare_insert(rows_load *l) {
        sqlite3_str *sql = sqlite3_str_new(NULL), *values = sqlite3_str_new(NULL);
        sqlite3_str_appendf(sql, "INSERT INTO main.\"%w\"", l->table);
        uint32_t count = 0, omitted = 0;
        for (uint32_t i = 0; i < l->count; i++) {
                omitted += l->needs[i].is_omitted;
                if (l->needs[i].is_computed || l->needs[i].is_omitted)
                        continue;
                if (l->is_named)
                        sqlite3_str_appendf(sql, "%s\"%w\"", count > 0 ? "," : "(", l->names[i]);
                sqlite3_str_appendf(values, "%s?%u", count++ > 0 ? "," : "(", i + 1);
        }
        char *text = sqlite3_str_finish(values);
        if (count > 0)
                sqlite3_str_appendf(sql, "%s VALUES%s)", l->is_named ? ")" : "", text != NULL ? text : "");
        else
                sqlite3_str_appendall(sql, " DEFAULT VALUES");
        if (text == NULL && count > 0)
                l->problem->error = RQ_ENOMEM;
        sqlite3_free(text);
        if (count == 0 && omitted == 0)
                load_refuse(l->problem, "table %.100s computes all of these columns", l->table);
        if (load_goes_on(l->problem))
                (void) prepare(l, sql);
        else
                sqlite3_free(sqlite3_str_finish(sql));
}

static void free_names(char **names) {
        for (size_t i = 0; names != NULL && names[i] != NULL; i++)
                free(names[i]);
        free(names);
}

static char *name_of(cursor *r) {
        rq_bytes name = take_bytes(r);
        bool is_good = !r->is_broken && name.size > 0 && name.size <= NAME_BYTES_MAX &&
                       memchr(name.data, 0, name.size) == NULL;
        return is_good ? strndup((const char *) name.data, name.size) : strdup("");
}

/* A value as somebody is shown it. */
static rq_bytes text_in(cursor *r) {
        rq_bytes text;
        switch (r->left > 0 ? (uint8_t) take(r, 1) : LOAD_ROWS_NULL) {
        case LOAD_ROWS_TEXT:
                return take_bytes(r);
        case LOAD_ROWS_NUMBER:
                text = take_bytes(r);
                (void) take_bytes(r);
                return text;
        case LOAD_ROWS_BLOB:
                (void) take_bytes(r);
                return rq_bytes_text("a BLOB");
        case LOAD_ROWS_INTEGER:
        case LOAD_ROWS_REAL:
                (void) take(r, 8);
                return rq_bytes_text("a number");
        default:
                return (rq_bytes) {0};
        }
}

/* Asks whether the first line is the header, and shows the first row both ways. */
static void ask_for_names(rows_load *l) {
        enum { COLUMNS = 3 };
        char answers[CSV_TEXT_ANSWERS_BYTES] = "";
        rq_bytes line[COLUMNS], row[COLUMNS];
        const uint32_t count = l->count < COLUMNS ? l->count : COLUMNS;
        size_t used = 0;
        uint8_t kind;
        cursor r;
        l->text.size = 0;
        l->read_at = LOAD_ROWS_MAGIC_BYTES;
        if (l->c->level >= SQL_RULES_0_3 && next_record(l, &used, &kind, &r) && kind == LOAD_ROWS_ROW) {
                (void) take(&r, 8); /* its line */
                for (uint32_t i = 0; i < count; i++) {
                        line[i] = rq_bytes_text(l->names[i]);
                        row[i] = text_in(&r);
                }
                csv_text_show_answers(line, row, count, answers);
        }
        load_refuse(l->problem,
                    "the first line may be the names of the columns or a row: pass header=yes or header=no%s", answers);
}

/* r: the optional part of the last record. */
static void take_types_by_notation(cursor r, uint32_t count, uint8_t *types) {
        for (uint32_t i = 0; i < count && r.left > 0 && !r.is_broken; i++) {
                (void) take(&r, 1);
                types[i] = (uint8_t) take(&r, 1);
                (void) take_bytes(&r);
        }
}

/* The notation of the file's numbers matters only for numeric columns. The others store the text. */
static void take_notations(rows_load *l, cursor r) {
        for (uint32_t i = 0; i < l->count && r.left > 0 && load_goes_on(l->problem); i++) {
                const uint8_t notation = (uint8_t) take(&r, 1);
                (void) take(&r, 1);
                const rq_bytes example = take_bytes(&r);
                if (r.is_broken || example.size >= CSV_NUMBER_BYTES)
                        load_refuse(l->problem, "the rows arrived damaged");
                else if (!l->needs[i].is_numeric || l->needs[i].is_computed)
                        continue;
                else if (notation == LOAD_ROWS_COMMA || notation == LOAD_ROWS_POINT)
                        l->needs[i].decimal = (char) notation;
                else if (notation == LOAD_ROWS_AMBIGUOUS)
                        load_refuse(l->problem,
                                    "column %.100s: numbers such as %.*s can be read in more than one way: pass "
                                    "decimal=comma or decimal=point, or ask=no to keep them as text",
                                    l->names[i], (int) example.size, (const char *) example.data);
        }
}

static void look_for_rtree(rows_load *l) {
        int code = l->c->level >= SQL_RULES_0_4 ? rtree_values_apply_to(l->c->db, l->table, &l->is_rtree) : SQLITE_OK;
        if (code == SQLITE_OK && l->is_rtree) {
                sqlite3_str *sql = sqlite3_str_new(NULL);
                for (uint32_t i = 0; i < l->count; i++)
                        sqlite3_str_appendall(sql, i == 0 ? "SELECT ?" : ", ?");
                char *text = sqlite3_str_finish(sql);
                code = text != NULL ? sqlite3_prepare_v2(l->c->db, text, -1, &l->echo, NULL) : SQLITE_NOMEM;
                sqlite3_free(text);
        }
        if (code != SQLITE_OK)
                judge(l, code, sqlite3_errstr(code));
}

/* Creates the table if it is missing, and prepares the INSERT. notations: the optional part of the last record. */
static void prepare_table(rows_load *l, uint8_t flags, uint8_t *types, cursor notations) {
        const bool is_new = !has_column(l, NULL) && !is_view(l);
        take_types_by_notation(notations, l->count, types);
        if (is_new && (flags & LOAD_ROWS_UNSURE) != 0)
                ask_for_names(l);
        else if (is_new && load_goes_on(l->problem))
                make_table(l, types);
        if (load_goes_on(l->problem))
                look_for_rtree(l);
        if (load_goes_on(l->problem) && l->is_named)
                look_at_named_columns(l);
        else if (load_goes_on(l->problem))
                look_at_columns(l);
        take_notations(l, notations);
        for (uint32_t i = 0; i < l->count && (flags & LOAD_ROWS_DEFAULTS) != 0; i++)
                l->takes_defaults |= l->needs[i].has_default && l->c->level >= SQL_RULES_0_4;
        if (load_goes_on(l->problem))
                prepare_insert(l);
}

/* Reads what the file says of the table. That is the last record of the file, so it is read first. */
static void open_table(rows_load *l, uint64_t file_bytes) {
        RQ_CLEANUP(rq_freep) uint8_t *types = NULL;
        uint8_t footer[FOOTER_BYTES], kind;
        size_t size, used = 0;
        cursor r;
        if (file_bytes < LOAD_ROWS_MAGIC_BYTES + FRAME_BYTES + FOOTER_BYTES ||
            files_io_read_at(l->c->io, l->fd, footer, sizeof footer, file_bytes - FOOTER_BYTES, &size) < 0 ||
            size != FOOTER_BYTES) {
                load_refuse(l->problem, "the rows arrived damaged");
                return;
        }
        l->end = l->read_at = rq_get_u64(footer);
        if (l->end >= file_bytes || !next_record(l, &used, &kind, &r) || kind != LOAD_ROWS_TABLE) {
                load_refuse(l->problem, "the rows arrived damaged");
                return;
        }
        uint8_t flags = (uint8_t) take(&r, 1);
        l->skips = (flags & LOAD_ROWS_SKIPS) != 0;
        l->is_untyped = (flags & LOAD_ROWS_UNTYPED) != 0 && l->c->level >= SQL_RULES_0_3;
        l->is_named = (flags & LOAD_ROWS_NAMED) != 0;
        l->count = (uint32_t) take(&r, 2);
        l->table = name_of(&r);
        if (l->count > LOAD_ROWS_COLUMNS_MAX) {
                load_refuse(l->problem, "more than %d columns", LOAD_ROWS_COLUMNS_MAX);
                return;
        }
        l->names = calloc(l->count + 1, sizeof *l->names);
        types = calloc(l->count + 1, sizeof *types);
        l->needs = calloc(l->count + 1, sizeof *l->needs);
        bool has_memory = l->table != NULL && l->names != NULL && types != NULL && l->needs != NULL;
        for (uint32_t i = 0; has_memory && i < l->count; i++) {
                types[i] = (uint8_t) take(&r, 1);
                l->names[i] = name_of(&r);
                has_memory = l->names[i] != NULL;
        }
        if (!has_memory) {
                l->problem->error = RQ_ENOMEM;
                return;
        }
        if (r.is_broken || l->count == 0 || l->table[0] == '\0') {
                load_refuse(l->problem,
                            l->count == 0 ? "there is no row in the file"
                                          : "the table needs a name of at most %d bytes",
                            NAME_BYTES_MAX);
                return;
        }
        prepare_table(l, flags, types, l->c->level >= SQL_RULES_0_4 ? r : (cursor) {0});
}

/* --- rows -------------------------------------------------------------------------- */

static void leave_out(rows_load *l, const char *why) {
        rows_load_outcome *o = l->outcome;
        if (!l->skips) {
                load_refuse(l->problem, "line %llu: %s", (unsigned long long) l->line, why);
                return;
        }
        if (o->left_out == NULL)
                o->left_out = calloc(ROWS_LOAD_LISTED_MAX, sizeof *o->left_out);
        if (o->left_out == NULL) {
                l->problem->error = RQ_ENOMEM;
                return;
        }
        if (o->left_out_count < ROWS_LOAD_LISTED_MAX) {
                rows_left_out *one = &o->left_out[o->left_out_count];
                one->line = l->line;
                (void) snprintf(one->why, sizeof one->why, "%s", why);
        }
        o->left_out_count++;
}

static bool is_one_of(rq_bytes text, const char *a, const char *b) {
        return (text.size == strlen(a) && strncasecmp((const char *) text.data, a, text.size) == 0) ||
               (text.size == strlen(b) && strncasecmp((const char *) text.data, b, text.size) == 0);
}

/* \x00ff, as PostgreSQL writes bytes. */
static bool are_bytes(rq_bytes text) {
        if (text.size < 2 || text.size % 2 != 0 || memcmp(text.data, "\\x", 2) != 0)
                return false;
        size_t i = 2;
        while (i < text.size && rq_hex_digit(text.data[i]) >= 0)
                i++;
        return i == text.size;
}

static int bind_bytes(rows_load *l, sqlite3_stmt *stmt, int i, rq_bytes text) {
        const size_t size = text.size / 2 - 1;
        l->bytes.size = 0;
        if (rq_buf_reserve(&l->bytes, size + 1) < 0)
                return SQLITE_NOMEM;
        for (size_t at = 2; at < text.size; at += 2)
                l->bytes.data[l->bytes.size++] =
                        (uint8_t) (rq_hex_digit(text.data[at]) << 4 | rq_hex_digit(text.data[at + 1]));
        return sqlite3_bind_blob64(stmt, i + 1, l->bytes.data, size, SQLITE_TRANSIENT);
}

/* Binds a text of CSV, which may be what another database has written for a value of the column's type: t and f of
 * PostgreSQL, TRUE of spreadsheets, and MySQL's 0000-00-00 for a date that isn't known. */
static int bind_text(rows_load *l, sqlite3_stmt *stmt, int i, rq_bytes text) {
        static const char no_date[] = "0000-00-00", no_time[] = " 00:00:00";
        const column_needs *needs = &l->needs[i];
        char number[CSV_NUMBER_BYTES];
        if (needs->decimal != '\0' && csv_number_read_padded(text, needs->decimal, number) &&
            (l->c->level >= SQL_RULES_0_5 || !csv_number_has_exponent(number)))
                return sqlite3_bind_text(stmt, i + 1, number, -1, SQLITE_TRANSIENT);
        if (l->is_untyped && needs->truths && (is_one_of(text, "t", "true") || is_one_of(text, "f", "false")))
                return sqlite3_bind_int(stmt, i + 1, (text.data[0] | 0x20) == 't');
        if (l->is_untyped && needs->dates && text.size >= sizeof no_date - 1 &&
            memcmp(text.data, no_date, sizeof no_date - 1) == 0 &&
            (text.size == sizeof no_date - 1 ||
             (text.size >= sizeof no_date + sizeof no_time - 2 &&
              memcmp(text.data + sizeof no_date - 1, no_time, sizeof no_time - 1) == 0)))
                return sqlite3_bind_null(stmt, i + 1);
        if (l->is_untyped && needs->bytes && are_bytes(text))
                return bind_bytes(l, stmt, i, text);
        return sqlite3_bind_text64(stmt, i + 1, text.size > 0 ? (const char *) text.data : "", text.size,
                                   SQLITE_STATIC, SQLITE_UTF8);
}

static int bind(rows_load *l, sqlite3_stmt *stmt, int i, cursor *r) {
        uint8_t tag = r->left > 0 ? (uint8_t) take(r, 1) : LOAD_ROWS_NULL;
        uint64_t bits;
        rq_bytes text, number;
        double real;
        switch (tag) {
        case LOAD_ROWS_NULL:
                return sqlite3_bind_null(stmt, i + 1);
        case LOAD_ROWS_EMPTY:
                return l->needs[i].empty_text ? sqlite3_bind_text(stmt, i + 1, "", 0, SQLITE_STATIC)
                                         : sqlite3_bind_null(stmt, i + 1);
        case LOAD_ROWS_NO_TEXT:
                return l->needs[i].numbers ? sqlite3_bind_null(stmt, i + 1)
                                           : sqlite3_bind_text(stmt, i + 1, "", 0, SQLITE_STATIC);
        case LOAD_ROWS_TEXT:
                return bind_text(l, stmt, i, take_bytes(r));
        case LOAD_ROWS_NUMBER:
                text = take_bytes(r);
                number = take_bytes(r);
                text = l->needs[i].numbers ? number : text;
                return sqlite3_bind_text64(stmt, i + 1, text.size > 0 ? (const char *) text.data : "", text.size,
                                           SQLITE_STATIC, SQLITE_UTF8);
        case LOAD_ROWS_BLOB:
                text = take_bytes(r);
                return text.size > 0 ? sqlite3_bind_blob64(stmt, i + 1, text.data, text.size, SQLITE_STATIC)
                                     : sqlite3_bind_zeroblob(stmt, i + 1, 0);
        case LOAD_ROWS_INTEGER:
                return sqlite3_bind_int64(stmt, i + 1, (int64_t) take(r, 8));
        case LOAD_ROWS_REAL:
                bits = take(r, 8);
                memcpy(&real, &bits, sizeof real);
                return sqlite3_bind_double(stmt, i + 1, real);
        default:
                r->is_broken = true;
                return SQLITE_OK;
        }
}

/* Switches to the INSERT that omits the columns with a default for which this row has no value. */
static void omit_missing(rows_load *l, cursor row) {
        bool differs = false;
        for (uint32_t i = 0; i < l->count; i++) {
                const bool omits = l->needs[i].has_default && (row.left == 0 || row.at[0] == LOAD_ROWS_NULL);
                differs |= omits != l->needs[i].is_omitted;
                l->needs[i].is_omitted = omits;
                (void) text_in(&row);
        }
        if (!differs)
                return;
        statements_release(l->c->statements, &l->st);
        prepare_insert(l);
}

/* False: the row that was just inserted has a wrong vector. The caller undoes it, or the whole load. */
static bool passes_guard(rows_load *l) {
        vector_guard *guard = &l->c->vectors;
        const int code = vector_guard_end(guard);
        if (code != SQLITE_OK && !load_is_trouble(l->problem, code))
                leave_out(l, guard->problem);
        return code == SQLITE_OK;
}

/* False: an R*Tree would store another value than the row has, so the row is left out. */
static bool fits_rtree(rows_load *l, cursor row) {
        const char *needed = NULL;
        int code = SQLITE_OK;
        for (uint32_t i = 0; i < l->count && code == SQLITE_OK; i++)
                code = bind(l, l->echo, (int) i, &row);
        if (code == SQLITE_OK)
                code = sqlite3_step(l->echo);
        for (uint32_t i = 0; i < l->count && code == SQLITE_ROW && needed == NULL; i++) {
                char why[160];
                needed = rtree_value_problem(l->needs[i].role, l->echo, (int) i);
                if (needed == NULL)
                        continue;
                (void) snprintf(why, sizeof why, "column %.80s of an R*Tree needs %s", l->names[i], needed);
                leave_out(l, why);
        }
        (void) sqlite3_reset(l->echo);
        if (code != SQLITE_ROW)
                judge(l, code, sqlite3_errstr(code));
        return needed == NULL;
}

/* Returns false if the row has left something in the database that must not stay. */
static bool insert(rows_load *l, cursor *r) {
        entry_context *c = l->c;
        int code = SQLITE_OK;
        bool keeps = true;
        const int64_t changes = sqlite3_total_changes64(c->db);
        if (l->takes_defaults)
                omit_missing(l, *r);
        if ((l->is_rtree && !fits_rtree(l, *r)) || !load_goes_on(l->problem))
                return true;
        for (uint32_t i = 0; i < l->count && code == SQLITE_OK; i++) {
                code = bind(l, l->st.stmt, (int) i, r);
                if ((l->needs[i].is_computed || l->needs[i].is_omitted) && code == SQLITE_RANGE)
                        code = SQLITE_OK; /* no parameter has its number */
        }
        if (r->is_broken) {
                load_refuse(l->problem, "the rows arrived damaged");
                return true;
        }
        if (code == SQLITE_OK) {
                vector_guard_begin(&c->vectors, l->has_vectors ? VECTOR_WATCH_ROWS : VECTOR_WATCH_NOTHING);
                c->functions.steps = 0; /* each row has the whole budget */
                writer_functions_begin_statement(&c->functions, l->st.stmt, l->st.uses_changes);
                code = sqlite3_step(l->st.stmt);
                writer_functions_end_statement(&c->functions);
        }
        if (code == SQLITE_DONE) {
                keeps = passes_guard(l);
                /* ON CONFLICT IGNORE drops the row. A view counts no change, but its triggers do. */
                l->outcome->loaded += keeps && (c->level < SQL_RULES_0_4 || sqlite3_total_changes64(c->db) != changes);
                if (c->functions.rowid_max_used)
                        load_refuse(l->problem,
                                    "line %llu: rowid 9223372036854775807 needs a table with AUTOINCREMENT: ids after "
                                    "it would be random",
                                    (unsigned long long) l->line);
        } else {
                keeps = !vector_guard_cancel(&c->vectors) && c->level < SQL_RULES_0_5;
                code = sqlite3_extended_errcode(c->db);
                const bool exhausted = c->functions.budget_exhausted,
                           all_gone = sqlite3_get_autocommit(c->db) != 0; /* the rows before, too */
                if (!load_is_trouble(l->problem, exhausted ? SQLITE_INTERRUPT : code)) {
                        if (all_gone || exhausted)
                                load_refuse(l->problem, "line %llu: %s", (unsigned long long) l->line,
                                            sqlite3_errmsg(c->db));
                        else
                                leave_out(l, sqlite3_errmsg(c->db));
                }
        }
        (void) sqlite3_reset(l->st.stmt);
        return keeps;
}

static bool run_own(rows_load *l, sqlite3_stmt *stmt) {
        (void) sqlite3_step(stmt);
        const int code = sqlite3_reset(stmt);
        if (code != SQLITE_OK)
                judge(l, code, sqlite3_errstr(code));
        return code == SQLITE_OK;
}

/* A row that breaks a constraint is never written. One with a wrong vector, or whose trigger fails, needs a savepoint
 * to be skipped. */
static void insert_in_savepoint(rows_load *l, cursor *r) {
        if (!run_own(l, l->c->savepoint))
                return;
        const bool keeps = insert(l, r);
        if (load_goes_on(l->problem) && (keeps || run_own(l, l->c->rollback_to)))
                (void) run_own(l, l->c->release);
}

static void run_rows(rows_load *l) {
        size_t used = 0;
        uint8_t kind;
        cursor r;
        l->text.size = 0;
        l->read_at = LOAD_ROWS_MAGIC_BYTES;
        l->has_vectors = vector_guard_is_needed(&l->c->vectors);
        const bool needs_savepoints = l->skips && (l->has_vectors || (l->c->level >= SQL_RULES_0_5 && has_triggers(l)));
        while (load_goes_on(l->problem) && next_record(l, &used, &kind, &r) && kind != LOAD_ROWS_TABLE) {
                l->line = take(&r, 8);
                if (kind == LOAD_ROWS_ROW && needs_savepoints) {
                        insert_in_savepoint(l, &r);
                } else if (kind == LOAD_ROWS_ROW) {
                        (void) insert(l, &r);
                } else {
                        char why[160];
                        (void) snprintf(why, sizeof why, "%.*s", (int) r.left, (const char *) r.at);
                        leave_out(l, why);
                }
        }
}

void rows_load_run(entry_context *c, int fd, load_problem *problem, rows_load_outcome *ret_outcome) {
        rows_load l = { .c = c, .fd = fd, .problem = problem, .outcome = ret_outcome };
        struct stat st;
        *ret_outcome = (rows_load_outcome) {0};
        if (fstat(fd, &st) < 0) {
                problem->error = files_io_error(errno);
                return;
        }
        open_table(&l, (uint64_t) st.st_size);
        if (load_goes_on(problem))
                run_rows(&l);
        if (l.st.stmt != NULL)
                statements_release(c->statements, &l.st);
        (void) sqlite3_finalize(l.echo);
        free(l.table);
        free_names(l.names);
        free(l.needs);
        rq_buf_done(&l.text);
        rq_buf_done(&l.bytes);
        ret_outcome->hash = rq_hash_mix(rq_hash_mix(0, ret_outcome->loaded), ret_outcome->left_out_count);
}
