#include "compare/content_digest.h"

#include <stdio.h>
#include <string.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/utf8.h"
#include "sqlite/connection.h"

enum {
        KEY_COLUMNS_MAX = 64,
        HEAD_BYTES      = 4,
        KEY_BYTES_MAX   = CONTENT_POSITION_BYTES_MAX / 2,
        LOOK_ROWS       = 256,   /* between two looks at the clock */
        TABLES_MAX      = 64,    /* tables in one piece, since each costs some statements */
};

typedef enum position_kind { FROM_START = 0, BEHIND_KEY = 1, TABLE_DONE = 2 } position_kind;

typedef struct position {
        position_kind kind;
        rq_bytes table, key;     /* borrowed; key: its encoded values */
        uint8_t key_columns;
} position;

/* The columns by which a table's rows are told apart. */
typedef struct key_column {
        char *name, *collation;  /* quoted */
        bool descending;
} key_column;

typedef struct table {
        const char *name;
        char *quoted, *columns;  /* ready to be put into SQL */
        key_column key[KEY_COLUMNS_MAX];
        uint8_t key_count;
        bool has_rowid;
} table;

typedef struct scan {
        sqlite3 *db;
        uint64_t rows_max, bytes_max, until_us;
        content_piece *piece;
        rq_buf key;              /* of the last row */
        uint8_t key_columns;
        bool one_table;
} scan;

static void finalize(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }
static void sql_free(char **text) { sqlite3_free(*text); }

static void table_done(table *t) {
        sqlite3_free(t->quoted);
        sqlite3_free(t->columns);
        for (size_t i = 0; i < t->key_count; i++) {
                sqlite3_free(t->key[i].name);
                sqlite3_free(t->key[i].collation);
        }
        *t = (table) {0};
}

/* --- positions -------------------------------------------------------------- */

static rq_err read_position(rq_bytes bytes, position *ret_position) {
        *ret_position = (position) {0};
        if (bytes.size == 0)
                return RQ_OK;
        if (bytes.size < HEAD_BYTES || bytes.size > CONTENT_POSITION_BYTES_MAX || bytes.data[0] > TABLE_DONE ||
            bytes.data[1] > KEY_COLUMNS_MAX)
                return RQ_EPROTO;
        const size_t name = rq_get_u16(bytes.data + 2);
        if (name == 0 || name > bytes.size - HEAD_BYTES || memchr(bytes.data + HEAD_BYTES, 0, name) != NULL)
                return RQ_EPROTO;
        *ret_position = (position) {
                .kind = (position_kind) bytes.data[0],
                .key_columns = bytes.data[1],
                .table = rq_bytes_of(bytes.data + HEAD_BYTES, name),
                .key = rq_bytes_of(bytes.data + HEAD_BYTES + name, bytes.size - HEAD_BYTES - name),
        };
        return RQ_OK;
}

static rq_err write_position(position_kind kind, const char *name, uint8_t key_columns, rq_bytes key,
                             rq_buf *ret_bytes) {
        uint8_t head[HEAD_BYTES] = { (uint8_t) kind, key_columns };
        const size_t size = strlen(name);
        if (size > UINT16_MAX / 2)
                return RQ_ETOOBIG;
        rq_put_u16(head + 2, (uint16_t) size);
        ret_bytes->size = 0;
        rq_err r = rq_buf_append(ret_bytes, head, sizeof head);
        if (r >= 0)
                r = rq_buf_append(ret_bytes, name, size);
        return r >= 0 ? rq_buf_append_bytes(ret_bytes, key) : r;
}

/* --- values ----------------------------------------------------------------- */

static uint64_t number_of(sqlite3_stmt *stmt, int column) {
        uint64_t bits;
        if (sqlite3_column_type(stmt, column) == SQLITE_INTEGER)
                return (uint64_t) sqlite3_column_int64(stmt, column);
        const double value = sqlite3_column_double(stmt, column);
        memcpy(&bits, &value, sizeof bits);
        return bits;
}

static uint64_t hash_value(uint64_t hash, sqlite3_stmt *stmt, int column, uint64_t *bytes) {
        const int type = sqlite3_column_type(stmt, column);
        if (type == SQLITE_NULL)
                return rq_hash_mix(hash, SQLITE_NULL);
        if (type == SQLITE_INTEGER || type == SQLITE_FLOAT) {
                *bytes += 8;
                return rq_hash_mix(hash + (uint64_t) type, number_of(stmt, column));
        }
        const void *data = sqlite3_column_blob(stmt, column); /* a text's bytes are in the database's own encoding */
        const size_t size = (size_t) sqlite3_column_bytes(stmt, column);
        *bytes += size;
        return rq_hash_mix(hash + (uint64_t) type, (uint64_t) size << 32 ^ rq_crc32c(0, data, size));
}

static rq_err keep_value(sqlite3_stmt *stmt, int column, rq_buf *key) {
        uint8_t head[5], number[8];
        const int type = sqlite3_column_type(stmt, column);
        const bool is_number = type == SQLITE_INTEGER || type == SQLITE_FLOAT;
        const void *data = number;
        size_t size = sizeof number;
        if (is_number) {
                rq_put_u64(number, number_of(stmt, column));
        } else if (type == SQLITE_NULL) {
                size = 0;
        } else {
                data = type == SQLITE_TEXT ? (const void *) sqlite3_column_text(stmt, column)
                                           : sqlite3_column_blob(stmt, column);
                size = (size_t) sqlite3_column_bytes(stmt, column);
        }
        if (size > KEY_BYTES_MAX || key->size > KEY_BYTES_MAX)
                return RQ_ETOOBIG;
        head[0] = (uint8_t) type;
        rq_put_u32(head + 1, (uint32_t) size);
        rq_err r = rq_buf_append(key, head, sizeof head);
        return r >= 0 && size > 0 ? rq_buf_append(key, data, size) : r;
}

/* Binds the first count values of the key to the parameters 1, 2, … */
static rq_err bind_key(sqlite3_stmt *stmt, rq_bytes key, int count) {
        size_t at = 0;
        for (int i = 1; i <= count; i++) {
                if (key.size - at < 5)
                        return RQ_EPROTO;
                const int type = key.data[at];
                const size_t size = rq_get_u32(key.data + at + 1);
                const uint8_t *data = key.data + at + 5;
                if (size > key.size - at - 5 || ((type == SQLITE_INTEGER || type == SQLITE_FLOAT) && size != 8))
                        return RQ_EPROTO;
                double value;
                int code = SQLITE_OK;
                if (type == SQLITE_INTEGER) {
                        code = sqlite3_bind_int64(stmt, i, (sqlite3_int64) rq_get_u64(data));
                } else if (type == SQLITE_FLOAT) {
                        const uint64_t bits = rq_get_u64(data);
                        memcpy(&value, &bits, sizeof value);
                        code = sqlite3_bind_double(stmt, i, value);
                } else if (type == SQLITE_TEXT) {
                        code = sqlite3_bind_text(stmt, i, (const char *) data, (int) size, SQLITE_STATIC);
                } else if (type == SQLITE_BLOB) {
                        code = sqlite3_bind_blob(stmt, i, data, (int) size, SQLITE_STATIC);
                }
                if (code != SQLITE_OK)
                        return RQ_ENOMEM;
                at += 5 + size;
        }
        return RQ_OK;
}

/* --- what a table is -------------------------------------------------------- */

static rq_err prepare(sqlite3 *db, char *take_sql, sqlite3_stmt **ret_stmt) {
        RQ_CLEANUP(sql_free) char *sql = take_sql;
        if (sql == NULL)
                return RQ_ENOMEM;
        return connection_error(sqlite3_prepare_v2(db, sql, -1, ret_stmt, NULL));
}

static rq_err end_of(int code) { return code == SQLITE_DONE ? RQ_OK : connection_error(code); }

/* Reads the names of the table's stored columns, and a name for the rowid. "": all names of the
 * rowid are taken by columns. */
static rq_err read_columns(sqlite3 *db, table *t, char rowid[static 8]) {
        static const char *const names[] = { "rowid", "_rowid_", "oid" };
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        bool taken[3] = {0};
        int code;
        rq_err r = prepare(db, sqlite3_mprintf("SELECT name, hidden FROM pragma_table_xinfo(%Q)", t->name), &stmt);
        while (r >= 0 && (code = sqlite3_step(stmt)) != SQLITE_DONE) {
                if (code != SQLITE_ROW)
                        return connection_error(code);
                const char *name = (const char *) sqlite3_column_text(stmt, 0);
                const int hidden = sqlite3_column_int(stmt, 1);
                for (size_t i = 0; i < 3; i++)
                        taken[i] |= sqlite3_stricmp(name, names[i]) == 0;
                if (hidden == 1 || hidden == 2) /* hidden in a virtual table, or computed when it is read */
                        continue;
                char *more = sqlite3_mprintf("%s%s\"%w\"", t->columns != NULL ? t->columns : "",
                                             t->columns != NULL ? "," : "", name);
                sqlite3_free(t->columns);
                t->columns = more;
                r = more != NULL ? RQ_OK : RQ_ENOMEM;
        }
        rowid[0] = '\0';
        for (size_t i = 3; i > 0; i--)
                if (!taken[i - 1])
                        (void) snprintf(rowid, 8, "%s", names[i - 1]);
        return r;
}

static rq_err add_key_column(table *t, char *take_name, const char *collation, bool descending) {
        key_column *k = &t->key[t->key_count++];
        *k = (key_column) { .name = take_name,
                           .collation = sqlite3_mprintf("\"%w\"", collation),
                           .descending = descending };
        return k->name != NULL && k->collation != NULL ? RQ_OK : RQ_ENOMEM;
}

/* Reads the primary key of a table WITHOUT ROWID, in the key's order. */
static rq_err read_primary_key(sqlite3 *db, table *t) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        int code;
        rq_err r = prepare(
                db,
                sqlite3_mprintf(
                        "SELECT x.name, x.coll, x.desc FROM pragma_index_list(%Q) l, pragma_index_xinfo(l.name) x "
                        "WHERE l.origin = 'pk' AND x.key ORDER BY x.seqno",
                        t->name),
                &stmt);
        while (r >= 0 && (code = sqlite3_step(stmt)) != SQLITE_DONE) {
                if (code != SQLITE_ROW)
                        return connection_error(code);
                if (t->key_count == KEY_COLUMNS_MAX || sqlite3_column_type(stmt, 0) == SQLITE_NULL)
                        return RQ_ETOOBIG;
                r = add_key_column(t, sqlite3_mprintf("\"%w\"", sqlite3_column_text(stmt, 0)),
                                   (const char *) sqlite3_column_text(stmt, 1), sqlite3_column_int(stmt, 2) != 0);
        }
        return r;
}

/* Finds out how the table's rows are told apart. RQ_ETOOBIG: that takes more than fits here. */
static rq_err describe(sqlite3 *db, const char *name, table *t) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        char rowid[8];
        *t = (table) { .name = name, .quoted = sqlite3_mprintf("\"%w\"", name) };
        if (t->quoted == NULL)
                return RQ_ENOMEM;
        rq_err r = read_columns(db, t, rowid);
        if (r < 0)
                return r;
        if (rowid[0] != '\0') {
                r = prepare(db, sqlite3_mprintf("SELECT %s FROM %s", rowid, t->quoted), &stmt);
                if (r < 0 && sqlite3_errcode(db) != SQLITE_ERROR) /* SQLite says "no such column" with this code */
                        return r;
                t->has_rowid = r >= 0;
        }
        if (t->has_rowid)
                return add_key_column(t, sqlite3_mprintf("%s", rowid), "BINARY", false);
        r = read_primary_key(db, t);
        return r >= 0 && t->key_count == 0 ? RQ_ETOOBIG : r;
}

/* --- rows ------------------------------------------------------------------- */

static bool is_full(const scan *s) { return s->piece->rows >= s->rows_max || s->piece->bytes >= s->bytes_max; }

/* Names the row, for people. */
static void name_row(const table *t, sqlite3_stmt *stmt, char text[static CONTENT_NAME_BYTES_MAX]) {
        if (t->has_rowid) {
                (void) snprintf(text, CONTENT_NAME_BYTES_MAX, "table %.120s, rowid %lld", t->quoted,
                                (long long) sqlite3_column_int64(stmt, 0));
                return;
        }
        size_t size = (size_t) snprintf(text, CONTENT_NAME_BYTES_MAX, "table %.100s, key", t->quoted);
        for (int i = 0; i < t->key_count && size < CONTENT_NAME_BYTES_MAX; i++) {
                const char *value = sqlite3_column_type(stmt, i) == SQLITE_BLOB
                                            ? "(bytes)"
                                            : (const char *) sqlite3_column_text(stmt, i);
                size += (size_t) snprintf(text + size, CONTENT_NAME_BYTES_MAX - size, " %.40s",
                                          value != NULL ? value : "NULL");
        }
}

static rq_err take_row(scan *s, sqlite3_stmt *stmt) {
        content_piece *p = s->piece;
        uint64_t bytes = 0, hash = p->hash;
        const int columns = sqlite3_column_count(stmt);
        for (int i = 0; i < columns; i++)
                hash = hash_value(hash, stmt, i, &bytes);
        if (sqlite3_errcode(s->db) == SQLITE_NOMEM)
                return RQ_ENOMEM;
        p->hash = hash;
        p->bytes += bytes + 1;
        p->rows++;
        return RQ_OK;
}

/* The order of the key, which is that of the rows in the file. */
static char *order_of(const table *t) {
        char *text = sqlite3_mprintf("");
        for (size_t i = 0; i < t->key_count && text != NULL; i++) {
                char *more = sqlite3_mprintf("%z%s%s COLLATE %s%s", text, i > 0 ? "," : "", t->key[i].name,
                                             t->key[i].collation, t->key[i].descending ? " DESC" : "");
                text = more;
        }
        return text;
}

/* The condition for rows whose first equal key columns are the position's, and whose next one is
 * behind it. */
static char *range_of(const table *t, size_t equal) {
        char *text = sqlite3_mprintf("WHERE ");
        for (size_t i = 0; i <= equal && text != NULL; i++)
                text = sqlite3_mprintf("%z%s%s COLLATE %s %s ?%d", text, i > 0 ? " AND " : "", t->key[i].name,
                                       t->key[i].collation,
                                       i < equal              ? "="
                                       : t->key[i].descending ? "<"
                                                              : ">",
                                       (int) i + 1);
        return text;
}

static char *select_of(const table *t, const char *range, const char *order) {
        char *keys = sqlite3_mprintf("");
        for (size_t i = 0; i < t->key_count && keys != NULL; i++)
                keys = sqlite3_mprintf("%z%s,", keys, t->key[i].name);
        if (keys == NULL || range == NULL || order == NULL) {
                sqlite3_free(keys);
                return NULL;
        }
        return sqlite3_mprintf("SELECT %z%s FROM %s %s ORDER BY %s", keys, t->columns != NULL ? t->columns : "NULL",
                               t->quoted, range, order);
}

static rq_err keep_key(scan *s, const table *t, sqlite3_stmt *stmt) {
        s->key.size = 0;
        s->key_columns = t->key_count;
        rq_err r = RQ_OK;
        for (int i = 0; i < t->key_count && r >= 0; i++)
                r = keep_value(stmt, i, &s->key);
        return r;
}

/* Reads the rows of a range. RQ_OK: that was all of them, or the piece is full; s->key then says
 * where. */
static rq_err read_rows(scan *s, const table *t, char *take_range, rq_bytes key, int bound) {
        RQ_CLEANUP(sql_free) char *range = take_range;
        RQ_CLEANUP(sql_free) char *order = order_of(t);
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        rq_err r = prepare(s->db, select_of(t, range, order), &stmt);
        if (r >= 0)
                r = bind_key(stmt, key, bound);
        while (r >= 0) {
                const int code = sqlite3_step(stmt);
                if (code != SQLITE_ROW)
                        return end_of(code);
                r = take_row(s, stmt);
                const bool full = r >= 0 && is_full(s);
                if (full)
                        r = keep_key(s, t, stmt);
                if (s->piece->first[0] == '\0') /* after the digest, since it may turn a number into text */
                        name_row(t, stmt, s->piece->first);
                if (full)
                        return r;
                if (s->piece->rows % LOOK_ROWS == 0 && rq_clock_mono_us() >= s->until_us)
                        return RQ_EAGAIN;
        }
        return r;
}

/* Whether the table has the index of an FTS3 or FTS4 table. These keep their index in pieces. With
 * 'automerge' the pieces depend on where transactions end, which each node decides for itself. The
 * texts are in other tables, which are compared. */
static rq_err is_search_index(sqlite3 *db, const char *name, bool *ret_is) {
        static const char *const endings[] = { "_segments", "_segdir", "_stat" };
        const size_t size = strlen(name);
        *ret_is = false;
        for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
                const size_t ending = strlen(endings[i]);
                if (size <= ending || strcmp(name + size - ending, endings[i]) != 0)
                        continue;
                RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
                rq_err r = prepare(
                        db,
                        sqlite3_mprintf(
                                "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND rootpage = 0 AND name = %.*Q",
                                (int) (size - ending), name),
                        &stmt);
                if (r < 0)
                        return r;
                const int code = sqlite3_step(stmt);
                *ret_is = code == SQLITE_ROW;
                return *ret_is ? RQ_OK : end_of(code);
        }
        return RQ_OK;
}

static rq_err read_table(scan *s, const char *name, const position *from) {
        RQ_CLEANUP(table_done) table t = {0};
        bool left_out;
        rq_err r = is_search_index(s->db, name, &left_out);
        if (r < 0 || left_out)
                return r;
        r = describe(s->db, name, &t);
        if (r == RQ_ETOOBIG) /* so it is on every node */
                return RQ_OK;
        if (r < 0)
                return r;
        s->piece->hash = rq_hash_mix(s->piece->hash, rq_crc32c(0, name, strlen(name)));
        if (from == NULL || from->kind == FROM_START)
                return read_rows(s, &t, sqlite3_mprintf(""), (rq_bytes) {0}, 0);
        if (from->key_columns != t.key_count) /* it is another table now, and so it is on every node */
                return RQ_OK;
        for (size_t equal = t.key_count; equal > 0 && r >= 0 && !is_full(s); equal--)
                r = read_rows(s, &t, range_of(&t, equal - 1), from->key, (int) equal);
        return r;
}

/* --- tables ----------------------------------------------------------------- */

static rq_err read_schema(scan *s) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        int code;
        rq_err r = prepare(s->db,
                           sqlite3_mprintf("SELECT type, name, tbl_name, sql FROM sqlite_schema WHERE name NOT LIKE "
                                           "'sqlite_stat%%' AND tbl_name NOT LIKE 'sqlite_rq%%' ORDER BY type, name"),
                           &stmt);
        while (r >= 0 && (code = sqlite3_step(stmt)) != SQLITE_DONE) {
                if (code != SQLITE_ROW)
                        return connection_error(code);
                for (int i = 0; i < 4; i++)
                        s->piece->hash = hash_value(s->piece->hash, stmt, i, &s->piece->bytes);
        }
        return r;
}

/* The first table whose name is at or behind name. *ret_name is freed by sqlite3_free(); NULL:
 * there is none. */
static rq_err next_table(sqlite3 *db, rq_bytes name, bool behind, char **ret_name) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        rq_err r = prepare(
                db,
                sqlite3_mprintf("SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage > 0 AND name NOT "
                                "LIKE 'sqlite_stat%%' AND tbl_name NOT LIKE 'sqlite_rq%%' AND name %s ?1 "
                                "ORDER BY name LIMIT 1",
                                behind ? ">" : ">="),
                &stmt);
        *ret_name = NULL;
        if (r < 0)
                return r;
        (void) sqlite3_bind_text(stmt, 1, name.size > 0 ? (const char *) name.data : "", (int) name.size,
                                 SQLITE_STATIC);
        const int code = sqlite3_step(stmt);
        if (code != SQLITE_ROW)
                return end_of(code);
        *ret_name = sqlite3_mprintf("%s", sqlite3_column_text(stmt, 0));
        return *ret_name != NULL ? RQ_OK : RQ_ENOMEM;
}

/* Cuts it off where a character ends. */
static void copy_name(char to[static CONTENT_NAME_BYTES_MAX], const char *name) {
        const size_t size = utf8_valid_prefix(rq_bytes_of(name, strnlen(name, CONTENT_NAME_BYTES_MAX - 1)));
        (void) snprintf(to, CONTENT_NAME_BYTES_MAX, "%.*s", (int) size, name);
}

/* Reads tables from a position on. *name: the table at hand, and then the last one. */
static rq_err read_tables(scan *s, const position *from, char **name) {
        rq_err r = next_table(s->db, from->table, from->kind == TABLE_DONE, name);
        bool first = true;
        if (r >= 0 && *name != NULL)
                copy_name(s->piece->table, *name);
        for (size_t i = 0; r >= 0 && *name != NULL && !is_full(s) && i < (s->one_table ? 1 : TABLES_MAX); i++) {
                const bool goes_on = first && from->kind == BEHIND_KEY && from->table.size == strlen(*name) &&
                                     memcmp(from->table.data, *name, from->table.size) == 0;
                first = false;
                r = read_table(s, *name, goes_on ? from : NULL);
                if (r < 0 || is_full(s))
                        break;
                RQ_CLEANUP(sql_free) char *last = *name;
                r = next_table(s->db, rq_bytes_text(last), true, name);
        }
        return r;
}

static rq_err digest(sqlite3 *db, rq_bytes start, uint64_t rows_max, uint64_t bytes_max, uint64_t until_us,
                     bool one_table, content_piece *ret_piece) {
        RQ_CLEANUP(sql_free) char *name = NULL;
        position from;
        scan s = { .db = db,
                   .rows_max = rows_max,
                   .bytes_max = bytes_max,
                   .until_us = until_us,
                   .piece = ret_piece,
                   .one_table = one_table };
        *ret_piece = (content_piece) { .hash = 1 };
        rq_err r = read_position(start, &from);
        if (r < 0)
                return r;
        if (start.size == 0)
                r = read_schema(&s);
        if (r >= 0 && start.size == 0 && one_table)
                r = next_table(db, (rq_bytes) {0}, false, &name);
        else if (r >= 0)
                r = read_tables(&s, &from, &name);
        /* A key was too long: the rest of that table is left out, on every node. */
        const bool too_long = r == RQ_ETOOBIG;
        ret_piece->end = name == NULL;
        rq_err written = RQ_OK;
        if (name != NULL && (r < 0 || s.key_columns == 0)) /* the table isn't begun, or can't be read further */
                written = write_position(r < 0 ? TABLE_DONE : FROM_START, name, 0, (rq_bytes) {0}, &ret_piece->next);
        else if (name != NULL)
                written = write_position(BEHIND_KEY, name, s.key_columns, rq_buf_bytes(&s.key), &ret_piece->next);
        rq_buf_done(&s.key);
        if (r >= 0 || too_long)
                r = written;
        if (r < 0)
                ret_piece->hash = 0;
        return r;
}

rq_err content_digest(sqlite3 *db, rq_bytes start, uint64_t rows_max, uint64_t bytes_max, uint64_t until_us,
                      content_piece *ret_piece) {
        return digest(db, start, rows_max, bytes_max, until_us, false, ret_piece);
}

rq_err content_digest_of_table(sqlite3 *db, rq_bytes start, uint64_t rows_max, uint64_t bytes_max, uint64_t until_us,
                               content_piece *ret_piece) {
        return digest(db, start, rows_max, bytes_max, until_us, true, ret_piece);
}

/* No name in UTF-8 sorts after that byte. */
rq_err content_piece_postpone_end(content_piece *piece) {
        const rq_err r = write_position(TABLE_DONE, "\xff", 0, (rq_bytes) {0}, &piece->next);
        piece->end = r < 0;
        return r;
}

void content_piece_done(content_piece *piece) { rq_buf_done(&piece->next); }
