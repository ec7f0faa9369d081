#include "transfer/db_dump.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/table_list.h"
#include "base/utf8.h"
#include "core/real_digits.h"
#include "core/sql_ddl.h"
#include "core/sql_dump.h"
#include "sqlite/connection.h"
#include "sqlite/own_tables.h"

enum {
        FLUSH_BYTES      = 60 * 1024, /* a piece is sent when there is so much */
        NUMBER_BYTES_MAX = 64,
        COLUMNS_MAX      = 2000,
        NAME_BYTES_MAX   = 1024,
        MARK_BYTES       = 16,
        PART_BYTES       = 1024 * 1024, /* of a value in a row that is too large for one statement */
        INLINE_BYTES     = 2048,        /* smaller values of such a row stay in the statement */
};

#define PARTS_TABLE "temp.\"rq dump parts\""

typedef struct dump {
        sqlite3 *db;
        const db_dump_ask *ask;
        own_tables *own;
        bool has_virtual_tables;
        rq_buf text;
        rq_err error;
} dump;

static void finalize(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }
static void free_sql(char **sql) { sqlite3_free(*sql); }

/* --- text ---------------------------------------------------------------------- */

static void fail(dump *d, rq_err r) {
        if (d->error >= 0)
                d->error = r;
}

static void fail_sql(dump *d, int code) {
        fail(d, (code & 0xff) == SQLITE_INTERRUPT ? RQ_ECANCELED : connection_error(code));
}

static void flush(dump *d, size_t above) {
        if (d->error < 0 || d->text.size <= above)
                return;
        if (!d->ask->send(d->ask->arg, rq_buf_bytes(&d->text)))
                fail(d, RQ_ECANCELED);
        d->text.size = 0;
}

static bool has_room(dump *d, size_t size) {
        if (d->error >= 0 && size > d->text.capacity - d->text.size && rq_buf_reserve(&d->text, size) < 0)
                fail(d, RQ_ENOMEM);
        return d->error >= 0;
}

static inline void put(dump *d, const void *data, size_t size) {
        if (!has_room(d, size))
                return;
        memcpy(d->text.data + d->text.size, data, size);
        d->text.size += size;
}

static void put_text(dump *d, const char *text) { put(d, text, strlen(text)); }

/* Writes the text in quotes, with each quote in it doubled. */
static void put_quoted(dump *d, const char *data, size_t size, char quote) {
        put(d, &quote, 1);
        while (size > 0) {
                const char *at = memchr(data, quote, size);
                size_t n = at != NULL ? (size_t) (at - data) + 1 : size;
                put(d, data, n);
                if (at != NULL)
                        put(d, &quote, 1);
                data += n;
                size -= n;
        }
        put(d, &quote, 1);
}

static void put_hex(dump *d, const uint8_t *data, size_t size) {
        static const char digits[] = "0123456789ABCDEF";
        put_text(d, "X'");
        if (!has_room(d, 2 * size))
                return;
        uint8_t *to = d->text.data + d->text.size;
        for (size_t i = 0; i < size; i++) {
                *to++ = (uint8_t) digits[data[i] >> 4];
                *to++ = (uint8_t) digits[data[i] & 15];
        }
        d->text.size += 2 * size;
        put_text(d, "'");
}

static void put_integer(dump *d, int64_t v) {
        char digits[NUMBER_BYTES_MAX], *p = digits + sizeof digits;
        uint64_t rest = v < 0 ? 0 - (uint64_t) v : (uint64_t) v;
        do
                *--p = (char) ('0' + rest % 10);
        while ((rest /= 10) > 0);
        if (v < 0)
                *--p = '-';
        put(d, p, (size_t) (digits + sizeof digits - p));
}

/* Writes a number as SQLite's quote() does, except that an infinite one can be read again. */
static void put_real(dump *d, double v) {
        char number[NUMBER_BYTES_MAX];
        if (isinf(v)) {
                put_text(d, v > 0 ? "1e999" : "-1e999");
                return;
        }
        if (v == 0 && signbit(v)) {
                put_text(d, "-0.0");
                return;
        }
        double size = fabs(v);
        if (real_digits_possible(size)) {
                real_digits digits;
                if (!real_digits_round(size, 15, &digits))
                        (void) real_digits_round(size, 17, &digits);
                number[0] = '-';
                const uint8_t *end = real_digits_put((uint8_t *) number + 1, &digits, true);
                const char *begin = v < 0 ? number : number + 1;
                put(d, begin, (size_t) ((const char *) end - begin));
                return;
        }
        (void) sqlite3_snprintf(sizeof number, number, "%!.15g", v);
        if (strtod(number, NULL) != v) { /* SQLite's own digits aren't exact enough; these are */
                (void) snprintf(number, sizeof number, "%.17g", v);
                if (strpbrk(number, ".e") == NULL)
                        (void) strcat(number, ".0");
        }
        put_text(d, number);
}

/* Writes a text with carriage returns. sqlite3 reads its input by lines, and loses a carriage
 * return at the end of a line. So a word that the text doesn't have stands for it. */
static void put_with_returns(dump *d, const char *text, size_t size) {
        char mark[MARK_BYTES] = "\\r";
        for (unsigned n = 1; memmem(text, size, mark, strlen(mark)) != NULL; n++)
                (void) snprintf(mark, sizeof mark, "\\r%u", n);
        put_text(d, "replace('");
        while (size > 0) {
                const char *at = text;
                while (at < text + size && *at != '\r' && *at != '\'')
                        at++;
                size_t n = (size_t) (at - text), used = n < size;
                put(d, text, n);
                if (used > 0)
                        put_text(d, *at == '\r' ? mark : "''");
                text += n + used;
                size -= n + used;
        }
        put_text(d, "','");
        put_text(d, mark);
        put_text(d, "',char(13))");
}

/* Writes a text. Two kinds need a special form. A NUL would end the text for its reader. Bytes that
 * aren't UTF-8 would be replaced by programs. */
static void put_string(dump *d, const char *text, size_t size) {
        if (size > 0 && (memchr(text, 0, size) != NULL || utf8_valid_prefix(rq_bytes_of(text, size)) < size)) {
                put_text(d, "CAST(");
                put_hex(d, (const uint8_t *) text, size);
                put_text(d, " AS TEXT)");
        } else if (size > 0 && memchr(text, '\r', size) != NULL) {
                put_with_returns(d, text, size);
        } else {
                put_quoted(d, text, size, '\'');
        }
}

static void put_value(dump *d, sqlite3_stmt *row, int i) {
        switch (sqlite3_column_type(row, i)) {
        case SQLITE_INTEGER:
                put_integer(d, sqlite3_column_int64(row, i));
                return;
        case SQLITE_FLOAT:
                put_real(d, sqlite3_column_double(row, i));
                return;
        case SQLITE_TEXT: {
                const char *text = (const char *) sqlite3_column_text(row, i);
                if (text == NULL)
                        fail(d, RQ_ENOMEM);
                else
                        put_string(d, text, (size_t) sqlite3_column_bytes(row, i));
                return;
        }
        case SQLITE_BLOB:
                put_hex(d, sqlite3_column_blob(row, i), (size_t) sqlite3_column_bytes(row, i));
                return;
        default:
                put_text(d, "NULL");
        }
}

/* --- rows ---------------------------------------------------------------------- */

static sqlite3_stmt *prepare(dump *d, const char *sql) {
        sqlite3_stmt *stmt = NULL;
        int code = d->error < 0 ? SQLITE_OK : sqlite3_prepare_v2(d->db, sql, -1, &stmt, NULL);
        if (code != SQLITE_OK)
                fail_sql(d, code);
        return stmt;
}

static bool next_row(dump *d, sqlite3_stmt *stmt) {
        if (d->error < 0 || stmt == NULL)
                return false;
        int code = sqlite3_step(stmt);
        if (code != SQLITE_ROW && code != SQLITE_DONE)
                fail_sql(d, code);
        return code == SQLITE_ROW;
}

/* The columns that an INSERT without a list of columns fills, in the table's own order. Generated
 * columns aren't among them. rowid: comes before them, if it isn't NULL. */
static char *columns_of(dump *d, const char *table, const char *rowid) {
        RQ_CLEANUP(free_sql) char *columns_sql = sqlite3_mprintf("SELECT name FROM pragma_table_info(%Q)", table);
        RQ_CLEANUP(finalize) sqlite3_stmt *columns = columns_sql != NULL ? prepare(d, columns_sql) : NULL;
        sqlite3_str *list = sqlite3_str_new(d->db);
        if (rowid != NULL)
                sqlite3_str_appendall(list, rowid);
        for (int count = rowid != NULL; next_row(d, columns) && count < COLUMNS_MAX; count++)
                sqlite3_str_appendf(list, "%s\"%w\"", count == 0 ? "" : ",",
                                    (const char *) sqlite3_column_text(columns, 0));
        if (columns_sql == NULL || sqlite3_str_errcode(list) != SQLITE_OK)
                fail(d, RQ_ENOMEM);
        return sqlite3_str_finish(list); /* NULL: there are none */
}

static bool is_there(dump *d, const char *sql, const char *name) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = prepare(d, sql);
        if (stmt != NULL)
                (void) sqlite3_bind_text(stmt, 1, name, -1, SQLITE_STATIC);
        return next_row(d, stmt);
}

static bool is_sqlites(const char *name) { return strncasecmp(name, "sqlite_", 7) == 0; }

/* The name of the table's rowids if they must be written, though no column shows them. Virtual tables find rows by
 * them: an index for full-text search those of the table that it is for, and sqlite-vec its own. NULL: they needn't be
 * written, columns have all of their names, or there are as many columns as a query may have. */
static char *hidden_rowid_of(dump *d, const char *table) {
        if (!(d->has_virtual_tables || d->ask->rowids) || is_sqlites(table))
                return NULL;
        RQ_CLEANUP(finalize)
        sqlite3_stmt *name = prepare(
                d, "SELECT column1 FROM (VALUES('_rowid_'), ('rowid'), ('oid')) WHERE"
                   " EXISTS (SELECT 1 FROM pragma_table_list(?1) WHERE schema = 'main' AND wr = 0)"
                   /* An INTEGER PRIMARY KEY, which is the rowid, has no index. */
                   " AND (EXISTS (SELECT 1 FROM pragma_index_list(?1) WHERE origin = 'pk')"
                   " OR NOT EXISTS (SELECT 1 FROM pragma_table_info(?1) WHERE pk > 0))"
                   " AND NOT EXISTS (SELECT 1 FROM pragma_table_xinfo(?1) AS c WHERE c.name = column1 COLLATE NOCASE)"
                   " AND (SELECT count(*) FROM pragma_table_info(?1)) < ?2 LIMIT 1");
        if (name != NULL) {
                (void) sqlite3_bind_text(name, 1, table, -1, SQLITE_STATIC);
                (void) sqlite3_bind_int(name, 2, COLUMNS_MAX);
        }
        if (!next_row(d, name))
                return NULL;
        char *copy = sqlite3_mprintf("%s", (const char *) sqlite3_column_text(name, 0));
        if (copy == NULL)
                fail(d, RQ_ENOMEM);
        return copy;
}

static size_t string_bytes(sqlite3_stmt *row, int i) {
        const int type = sqlite3_column_type(row, i);
        return type == SQLITE_TEXT || type == SQLITE_BLOB ? (size_t) sqlite3_column_bytes(row, i) : 0;
}

/* False: the statement would be larger than a load accepts, and nothing is written. */
static bool put_row(dump *d, rq_bytes head, sqlite3_stmt *row, int count) {
        enum { LIMIT = SQL_LOAD_STATEMENT_BYTES_MAX };
        const size_t start = d->text.size;
        int i = 0;
        put(d, head.data, head.size);
        for (; i < count && d->text.size - start + string_bytes(row, i) < LIMIT; i++) {
                if (i > 0)
                        put(d, ",", 1);
                put_value(d, row, i);
        }
        put(d, ");\n", 3);
        const bool fits = i == count && d->text.size - start < LIMIT;
        if (!fits)
                d->text.size = start;
        return fits;
}

static void put_parts(dump *d, sqlite3_stmt *row, int i) {
        const size_t size = string_bytes(row, i);
        const uint8_t *data = sqlite3_column_type(row, i) == SQLITE_TEXT ? sqlite3_column_text(row, i)
                                                                         : sqlite3_column_blob(row, i);
        if (data == NULL)
                fail(d, RQ_ENOMEM);
        for (size_t at = 0; at < size && d->error >= 0; at += PART_BYTES) {
                put_text(d, "INSERT INTO " PARTS_TABLE " VALUES(");
                put_integer(d, i);
                put_text(d, ",");
                put_hex(d, data + at, size - at < PART_BYTES ? size - at : PART_BYTES);
                put_text(d, ");\n");
                flush(d, FLUSH_BYTES);
        }
}

/* The large values pass through a temporary table in parts. The row is still inserted by one statement, so its
 * constraints never see half a value. */
static void put_large_row(dump *d, rq_bytes head, sqlite3_stmt *row, int count) {
        put_text(d, "CREATE TABLE " PARTS_TABLE "(field, part);\n");
        for (int i = 0; i < count; i++)
                if (string_bytes(row, i) > INLINE_BYTES)
                        put_parts(d, row, i);
        put(d, head.data, head.size);
        for (int i = 0; i < count; i++) {
                put_text(d, i > 0 ? "," : "");
                if (string_bytes(row, i) <= INLINE_BYTES) {
                        put_value(d, row, i);
                        continue;
                }
                put_text(d, "(SELECT CAST(group_concat(part,'') AS ");
                put_text(d, sqlite3_column_type(row, i) == SQLITE_TEXT ? "TEXT" : "BLOB");
                put_text(d, ") FROM (SELECT part FROM " PARTS_TABLE " WHERE field=");
                put_integer(d, i);
                put_text(d, " ORDER BY rowid))");
        }
        put_text(d, ");\nDROP TABLE " PARTS_TABLE ";\n");
}

/* Writes the rows in the order that a table without ids of its own has. An index with all of its
 * columns would give another order. */
static void put_rows(dump *d, const char *table) {
        RQ_CLEANUP(free_sql) char *rowid = hidden_rowid_of(d, table);
        RQ_CLEANUP(free_sql) char *columns = columns_of(d, table, rowid);
        RQ_CLEANUP(free_sql)
        char *sql = columns != NULL ? sqlite3_mprintf("SELECT %s FROM \"%w\" NOT INDEXED", columns, table) : NULL;
        RQ_CLEANUP(finalize) sqlite3_stmt *rows = sql != NULL ? prepare(d, sql) : NULL;
        int count = rows != NULL ? sqlite3_column_count(rows) : 0;

        RQ_CLEANUP(free_sql) char *head = rowid != NULL
                                                  ? sqlite3_mprintf("INSERT INTO \"%w\"(%s) VALUES(", table, columns)
                                                  : sqlite3_mprintf("INSERT INTO \"%w\" VALUES(", table);
        size_t head_size = head != NULL ? strlen(head) : 0;
        if (head == NULL)
                fail(d, RQ_ENOMEM);
        while (next_row(d, rows)) {
                if (!put_row(d, rq_bytes_of(head, head_size), rows, count))
                        put_large_row(d, rq_bytes_of(head, head_size), rows, count);
                flush(d, FLUSH_BYTES);
        }
}

/* --- schema -------------------------------------------------------------------- */

static bool is_asked_for(const dump *d, const char *table) {
        const db_dump_ask *ask = d->ask;
        for (size_t i = 0; i < ask->table_count; i++)
                if (table_list_item_is(ask->tables[i], rq_bytes_text(table)))
                        return true;
        return ask->table_count == 0;
}

/* Whether the virtual table that owns this shadow table is asked for. A virtual table called x
 * keeps its content in tables called x_… */
static bool owner_is_asked_for(const dump *d, const char *shadow) {
        char owner[NAME_BYTES_MAX];
        const char *made_by = own_tables_owner(d->own, shadow);
        if (made_by != NULL)
                return is_asked_for(d, made_by);
        const char *end = strrchr(shadow, '_');
        size_t size = end != NULL ? (size_t) (end - shadow) : 0;
        if (size == 0 || size >= sizeof owner)
                return d->ask->table_count == 0;
        memcpy(owner, shadow, size);
        owner[size] = '\0';
        return is_asked_for(d, owner);
}

/* Whether it is a shadow table. Virtual tables keep their content in tables of their own. CREATE
 * VIRTUAL TABLE makes them, with something in them. */
static bool is_shadow(dump *d, const char *table) {
        return own_tables_owner(d->own, table) != NULL ||
               is_there(d, "SELECT 1 FROM pragma_table_list(?1) WHERE schema = 'main' AND type = 'shadow'", table);
}

static bool is_virtual(const char *sql) { return strncasecmp(sql, "CREATE VIRTUAL TABLE", 20) == 0; }

static void put_table(dump *d, const char *name, const char *sql, bool shadow) {
        if (shadow) {
                put_text(d, "DELETE FROM ");
                put_quoted(d, name, strlen(name), '"');
        } else if (d->ask->as_of != 0 && strncasecmp(sql, "CREATE ", 7) == 0) {
                put_text(d, SQL_DDL_AS_OF);
                put_integer(d, (int64_t) d->ask->as_of);
                put_text(d, " */");
                put_text(d, sql + strlen("CREATE"));
        } else {
                put_text(d, sql);
        }
        put_text(d, ";\n");
        if (!is_virtual(sql))
                put_rows(d, name);
}

/* Writes the shadow tables, or all other tables. */
static void put_tables(dump *d, bool shadows) {
        RQ_CLEANUP(finalize) sqlite3_stmt *tables =
                prepare(d, "SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND sql NOT NULL ORDER BY name");
        while (next_row(d, tables)) {
                const char *name = (const char *) sqlite3_column_text(tables, 0);
                const char *sql = (const char *) sqlite3_column_text(tables, 1);
                if (name == NULL || sql == NULL)
                        fail(d, RQ_ENOMEM);
                else if (!is_sqlites(name) && is_shadow(d, name) == shadows &&
                         (is_asked_for(d, name) || (shadows && owner_is_asked_for(d, name))))
                        put_table(d, name, sql, shadows);
        }
}

/* Writes SQLite's own tables, behind all others: sqlite_sequence is there once a table with
 * AUTOINCREMENT is. A loaded file may have sqlite_stat4, which rq doesn't maintain and most builds cannot load. */
static void put_sqlites_own(dump *d) {
        static const struct { const char *name, *before; } own[] = {
                { "sqlite_sequence", "DELETE FROM \"sqlite_sequence\";\n" },
                { "sqlite_stat1", "ANALYZE \"sqlite_master\";\n" },
        };
        for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) {
                RQ_CLEANUP(finalize)
                sqlite3_stmt *there = prepare(d, "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?1");
                if (there != NULL)
                        (void) sqlite3_bind_text(there, 1, own[i].name, -1, SQLITE_STATIC);
                if (!is_asked_for(d, own[i].name) || !next_row(d, there))
                        continue;
                put_text(d, own[i].before);
                put_rows(d, own[i].name);
        }
}

static void put_others(dump *d) {
        RQ_CLEANUP(finalize)
        sqlite3_stmt *others = prepare(d, "SELECT sql, tbl_name, type, name FROM sqlite_schema WHERE type IN ('index', "
                                          "'trigger', 'view') AND sql NOT NULL");
        while (next_row(d, others)) {
                const char *sql = (const char *) sqlite3_column_text(others, 0),
                           *table = (const char *) sqlite3_column_text(others, 1);
                const char *type = (const char *) sqlite3_column_text(others, 2),
                           *name = (const char *) sqlite3_column_text(others, 3);
                if (sql == NULL || table == NULL || type == NULL || name == NULL) {
                        fail(d, RQ_ENOMEM);
                } else if (((strcmp(type, "view") == 0 && !d->ask->only) || is_asked_for(d, table)) &&
                           own_tables_owner(d->own, name) == NULL) {
                        put_text(d, sql);
                        put_text(d, ";\n");
                        flush(d, FLUSH_BYTES);
                }
        }
}

/* Writes the numbers that programs keep in the file's header, often that of the last migration. SQLite's shell leaves
 * them out. */
static void put_numbers_of_programs(dump *d) {
        static const char *const names[] = { "user_version", "application_id" };
        for (size_t i = 0; i < sizeof names / sizeof names[0] && d->ask->table_count == 0; i++) {
                char sql[NUMBER_BYTES_MAX];
                (void) snprintf(sql, sizeof sql, "PRAGMA %s", names[i]);
                RQ_CLEANUP(finalize) sqlite3_stmt *number = prepare(d, sql);
                if (!next_row(d, number) || sqlite3_column_int(number, 0) == 0)
                        continue;
                (void) snprintf(sql, sizeof sql, "PRAGMA %s=%d;\n", names[i], sqlite3_column_int(number, 0));
                put_text(d, sql);
        }
}

rq_err db_dump(sqlite3 *db, const db_dump_ask *ask) {
        dump d = { .db = db, .ask = ask };
        rq_err r = own_tables_new(db, ask->extensions, &d.own);
        if (r < 0)
                return r;
        d.has_virtual_tables = is_there(
                &d, "SELECT 1 FROM sqlite_schema WHERE type = ?1 AND sql LIKE 'CREATE VIRTUAL TABLE%'", "table");
        put_text(&d, "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n");
        put_tables(&d, false);
        put_tables(&d, true);
        put_sqlites_own(&d);
        put_others(&d);
        put_numbers_of_programs(&d);
        put_text(&d, "COMMIT;\n");
        flush(&d, 0);
        rq_buf_done(&d.text);
        (void) own_tables_free(d.own);
        return d.error;
}
