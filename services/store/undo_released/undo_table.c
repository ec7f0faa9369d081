#include "undo_released/undo_table.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/checksum.h"
#include "changes/sqlite_rows.h"

enum { COLUMNS_MAX = 2000, SHOWN_TEXT_BYTES = 24 };
enum { COLUMN_NAME = 1, COLUMN_KEY = 5, COLUMN_HIDDEN = 6 }; /* of PRAGMA table_xinfo */

/* A column that the changes have. */
typedef struct column {
        char *name;
        bool known;   /* the table has it, and stores what it is given */
        int key;      /* its place in the primary key, from 1 on; 0: it isn't in it */
} column;

struct undo_table {
        sqlite3 *db;
        writer_functions *functions;
        char *name;
        uint64_t flags;
        uint64_t hash;              /* of the name */
        uint32_t count;
        column *columns;
        const char *rowid;          /* a name of it that no column has; NULL: rows are found by the primary key */
        bool id_is_column;          /* INTEGER PRIMARY KEY, which the changes have, too */
        uint32_t key_count;         /* values by which a row is found */
        char problem[UNDO_WHY_BYTES];
        sqlite3_stmt *get, *put, *put_anywhere, *drop, *set;
        bool *set_for, *wanted;     /* the columns that `set` writes, and those of the change at hand; */
        bool set_id, wants_id;      /* and the rowid */
        /* The change at hand: */
        change_cell *before, *after;
        const change_cell *found_by; /* its row has these values, */
        int64_t id;                 /* and this rowid */
        uint64_t key;
        int code;
        char why[UNDO_WHY_BYTES];
};

const char *undo_table_name(const undo_table *t) { return t->name; }
const char *undo_table_problem(const undo_table *t) { return t->problem[0] != '\0' ? t->problem : NULL; }
const char *undo_table_why(const undo_table *t) { return t->why; }
int undo_table_code(const undo_table *t) { return t->code; }
uint64_t undo_table_key(const undo_table *t) { return t->key; }

/* --- the table --------------------------------------------------------------------------- */

undo_table *undo_table_free(undo_table *t) {
        if (t == NULL)
                return NULL;
        sqlite3_stmt *const own[] = { t->get, t->put, t->put_anywhere, t->drop, t->set };
        for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
                (void) sqlite3_finalize(own[i]);
        for (uint32_t i = 0; i < t->count && t->columns != NULL; i++)
                free(t->columns[i].name);
        free(t->columns);
        free(t->name);
        free(t->set_for);
        free(t->wanted);
        free(t->before);
        free(t->after);
        free(t);
        return NULL;
}

static bool is_text(rq_bytes bytes, const char *text) { return rq_bytes_equal(bytes, rq_bytes_text(text)); }

bool undo_table_is_for(const undo_table *t, rq_bytes piece, const change_table *described) {
        change_reader names = { .bytes = piece, .at = described->names_at };
        rq_bytes name;
        bool same = t->flags == described->flags && t->count == described->columns && is_text(described->name, t->name);
        for (uint32_t i = 0; i < t->count && same; i++)
                same = change_get_bytes(&names, &name) && is_text(name, t->columns[i].name);
        return same;
}

static column *find_column(const undo_table *t, const char *name) {
        for (uint32_t i = 0; i < t->count; i++)
                if (strcasecmp(t->columns[i].name, name) == 0)
                        return &t->columns[i];
        return NULL;
}

static void fail(undo_table *t, const char *problem) { (void) snprintf(t->problem, sizeof t->problem, "%s", problem); }

/* Looks what the table is now. *ret_has_ids: it has rowids. */
static int look_at_kind(undo_table *t, bool *ret_has_ids) {
        sqlite3_stmt *stmt = NULL;
        int code = sqlite3_prepare_v2(t->db, "SELECT type, wr FROM pragma_table_list(?1) WHERE schema = 'main'", -1,
                                      &stmt, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_bind_text(stmt, 1, t->name, -1, SQLITE_STATIC);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        const char *type = code == SQLITE_ROW ? (const char *) sqlite3_column_text(stmt, 0) : NULL;
        *ret_has_ids = code == SQLITE_ROW && sqlite3_column_int(stmt, 1) == 0;
        if (code == SQLITE_DONE)
                fail(t, "there is no such table any more");
        else if (type != NULL && strcmp(type, "table") != 0 && strcmp(type, "shadow") != 0)
                fail(t, "it is no table any more");
        (void) sqlite3_finalize(stmt);
        return code == SQLITE_ROW || code == SQLITE_DONE ? SQLITE_OK : code;
}

/* Looks which columns are there. rowid_names: becomes NULL where a column has taken the name. */
static int look_at_columns(undo_table *t, const char *rowid_names[static 3], uint32_t *ret_keys) {
        sqlite3_stmt *stmt = NULL;
        char *sql = sqlite3_mprintf("PRAGMA main.table_xinfo(%Q)", t->name);
        int code = sql != NULL ? sqlite3_prepare_v2(t->db, sql, -1, &stmt, NULL) : SQLITE_NOMEM;
        sqlite3_free(sql);
        while (code == SQLITE_OK && (code = sqlite3_step(stmt)) == SQLITE_ROW) {
                const char *name = (const char *) sqlite3_column_text(stmt, COLUMN_NAME) ?: "";
                column *c = find_column(t, name);
                for (int i = 0; i < 3; i++)
                        if (rowid_names[i] != NULL && strcasecmp(rowid_names[i], name) == 0)
                                rowid_names[i] = NULL;
                const int key = sqlite3_column_int(stmt, COLUMN_KEY);
                *ret_keys += key > 0;
                if (c != NULL) {
                        c->known = sqlite3_column_int(stmt, COLUMN_HIDDEN) == 0;
                        c->key = key;
                }
                code = SQLITE_OK;
        }
        (void) sqlite3_finalize(stmt);
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

/* Whether the rowid is a column of the changes. SQLite names it so where a query asks for the rowid. */
static int look_at_id(undo_table *t) {
        sqlite3_stmt *stmt = NULL;
        char *sql = sqlite3_mprintf("SELECT %s FROM main.\"%w\"", t->rowid, t->name);
        const int code = sql != NULL ? sqlite3_prepare_v2(t->db, sql, -1, &stmt, NULL) : SQLITE_NOMEM;
        const char *name = code == SQLITE_OK ? sqlite3_column_name(stmt, 0) : NULL;
        const column *c = name != NULL ? find_column(t, name) : NULL;
        t->id_is_column = c != NULL && c->known && c->key == 1;
        sqlite3_free(sql);
        (void) sqlite3_finalize(stmt);
        return code;
}

static int look_at_table(undo_table *t) {
        const char *rowid_names[3] = { "_rowid_", "rowid", "oid" };
        uint32_t keys = 0, known_keys = 0, known = 0;
        bool has_ids = false;
        int code = look_at_kind(t, &has_ids);
        if (code == SQLITE_OK && t->problem[0] == '\0')
                code = look_at_columns(t, rowid_names, &keys);
        if (code != SQLITE_OK || t->problem[0] != '\0')
                return code;
        for (uint32_t i = 0; i < t->count; i++) {
                known += t->columns[i].known;
                known_keys += t->columns[i].known && t->columns[i].key > 0;
        }
        t->key_count = 1;
        if (known == 0) {
                fail(t, "it has none of these columns any more");
        } else if (has_ids && (t->flags & SQLITE_TABLE_NO_ROWID) == 0) {
                t->rowid = rowid_names[0] ?: rowid_names[1] ?: rowid_names[2];
                if (t->rowid == NULL)
                        fail(t, "it has columns named rowid, _rowid_ and oid, so that its rows can't be found");
                else
                        code = look_at_id(t);
        } else if (keys == 0 || known_keys < keys) {
                fail(t, "it has another primary key now");
        } else {
                t->key_count = keys;
        }
        return code;
}

static bool read_columns(undo_table *t, rq_bytes piece, const change_table *described) {
        change_reader names = { .bytes = piece, .at = described->names_at };
        rq_bytes name = {0};
        t->hash = rq_hash_mix(0, described->flags);
        for (size_t i = 0; i < described->name.size; i++)
                t->hash = rq_hash_mix(t->hash, described->name.data[i]);
        for (uint32_t i = 0; i < t->count; i++) {
                (void) change_get_bytes(&names, &name);
                t->columns[i].name = strndup((const char *) name.data, name.size);
                if (t->columns[i].name == NULL)
                        return false;
        }
        return true;
}

int undo_table_new(sqlite3 *db, writer_functions *functions, rq_bytes piece, const change_table *described,
                   undo_table **ret_table) {
        undo_table *t = calloc(1, sizeof *t);
        *ret_table = t;
        if (t == NULL)
                return SQLITE_NOMEM;
        const bool too_many = described->columns > COLUMNS_MAX;
        *t = (undo_table) { .db = db, .functions = functions, .flags = described->flags,
                            .count = too_many ? 0 : (uint32_t) described->columns,
                            .name = strndup((const char *) described->name.data, described->name.size) };
        t->columns = calloc(t->count + 1, sizeof *t->columns);
        t->set_for = calloc(t->count + 1, sizeof *t->set_for);
        t->wanted = calloc(t->count + 1, sizeof *t->wanted);
        t->before = calloc(t->count + 1, sizeof *t->before);
        t->after = calloc(t->count + 1, sizeof *t->after);
        if (t->name == NULL || t->columns == NULL || t->set_for == NULL || t->wanted == NULL || t->before == NULL ||
            t->after == NULL || !read_columns(t, piece, described))
                return SQLITE_NOMEM;
        if (too_many)
                fail(t, "it has more than 2000 columns");
        return too_many ? SQLITE_OK : look_at_table(t);
}

/* --- statements ------------------------------------------------------------------------------ */

/* Column i is parameter i + 1. Behind them come the values by which the row is found, and a new rowid. */
static int key_parameter(const undo_table *t) { return (int) t->count + 1; }
static int id_parameter(const undo_table *t) { return (int) (t->count + t->key_count) + 1; }

static void put_where(const undo_table *t, sqlite3_str *sql) {
        int number = key_parameter(t);
        if (t->rowid != NULL) {
                sqlite3_str_appendf(sql, " WHERE %s = ?%d", t->rowid, number);
                return;
        }
        const char *word = "WHERE";
        for (uint32_t i = 0; i < t->count; i++) {
                if (!t->columns[i].known || t->columns[i].key == 0)
                        continue;
                sqlite3_str_appendf(sql, " %s \"%w\" IS ?%d", word, t->columns[i].name, number++);
                word = "AND";
        }
}

static bool prepare(undo_table *t, sqlite3_str *text, sqlite3_stmt **ret) {
        char *sql = sqlite3_str_finish(text);
        t->code = sql != NULL ? sqlite3_prepare_v3(t->db, sql, -1, SQLITE_PREPARE_PERSISTENT, ret, NULL) : SQLITE_NOMEM;
        sqlite3_free(sql);
        return t->code == SQLITE_OK;
}

static bool prepare_get(undo_table *t) {
        if (t->get != NULL)
                return true;
        sqlite3_str *sql = sqlite3_str_new(NULL);
        for (uint32_t i = 0; i < t->count; i++)
                sqlite3_str_appendf(sql, t->columns[i].known ? "%s\"%w\"" : "%sNULL", i == 0 ? "SELECT " : ", ",
                                    t->columns[i].name);
        sqlite3_str_appendf(sql, " FROM main.\"%w\"", t->name);
        put_where(t, sql);
        return prepare(t, sql, &t->get);
}

static bool prepare_drop(undo_table *t) {
        if (t->drop != NULL)
                return true;
        sqlite3_str *sql = sqlite3_str_new(NULL);
        sqlite3_str_appendf(sql, "DELETE FROM main.\"%w\"", t->name);
        put_where(t, sql);
        return prepare(t, sql, &t->drop);
}

static bool prepare_put(undo_table *t, bool with_id, sqlite3_stmt **put) {
        if (*put != NULL)
                return true;
        sqlite3_str *sql = sqlite3_str_new(NULL);
        const char *between = "(";
        sqlite3_str_appendf(sql, "INSERT OR ABORT INTO main.\"%w\"", t->name);
        if (with_id) {
                sqlite3_str_appendf(sql, "(%s", t->rowid);
                between = ", ";
        }
        for (uint32_t i = 0; i < t->count; i++) {
                if (!t->columns[i].known)
                        continue;
                sqlite3_str_appendf(sql, "%s\"%w\"", between, t->columns[i].name);
                between = ", ";
        }
        sqlite3_str_appendall(sql, ") VALUES");
        between = "(";
        if (with_id) {
                sqlite3_str_appendf(sql, "(?%d", id_parameter(t));
                between = ", ";
        }
        for (uint32_t i = 0; i < t->count; i++) {
                if (!t->columns[i].known)
                        continue;
                sqlite3_str_appendf(sql, "%s?%u", between, i + 1);
                between = ", ";
        }
        sqlite3_str_appendall(sql, ")");
        return prepare(t, sql, put);
}

/* For the columns that are wanted. A statement that changes many rows has changed the same ones in each. */
static bool prepare_set(undo_table *t) {
        if (t->set != NULL && t->set_id == t->wants_id && memcmp(t->set_for, t->wanted, t->count) == 0)
                return true;
        (void) sqlite3_finalize(t->set);
        t->set = NULL;
        sqlite3_str *sql = sqlite3_str_new(NULL);
        const char *between = "SET";
        sqlite3_str_appendf(sql, "UPDATE OR ABORT main.\"%w\"", t->name);
        if (t->wants_id) {
                sqlite3_str_appendf(sql, " SET %s = ?%d", t->rowid, id_parameter(t));
                between = ",";
        }
        for (uint32_t i = 0; i < t->count; i++) {
                if (!t->wanted[i])
                        continue;
                sqlite3_str_appendf(sql, "%s \"%w\" = ?%u", between, t->columns[i].name, i + 1);
                between = ",";
        }
        put_where(t, sql);
        memcpy(t->set_for, t->wanted, t->count);
        t->set_id = t->wants_id;
        return prepare(t, sql, &t->set);
}

static int bind_cell(sqlite3_stmt *stmt, int number, const change_cell *cell) {
        switch (cell->kind) {
        case VALUE_INTEGER:
                return sqlite3_bind_int64(stmt, number, cell->integer);
        case VALUE_REAL:
                return sqlite3_bind_double(stmt, number, cell->real);
        case VALUE_TEXT:
                return sqlite3_bind_text64(stmt, number, cell->bytes.size > 0 ? (const char *) cell->bytes.data : "",
                                           cell->bytes.size, SQLITE_STATIC, SQLITE_UTF8);
        case VALUE_BLOB:
                return cell->bytes.size > 0
                               ? sqlite3_bind_blob64(stmt, number, cell->bytes.data, cell->bytes.size, SQLITE_STATIC)
                               : sqlite3_bind_zeroblob(stmt, number, 0);
        default:
                return sqlite3_bind_null(stmt, number);
        }
}

static bool bind_key(undo_table *t, sqlite3_stmt *stmt) {
        int number = key_parameter(t);
        if (t->rowid != NULL) {
                t->code = sqlite3_bind_int64(stmt, number, t->id);
                return t->code == SQLITE_OK;
        }
        t->code = SQLITE_OK;
        for (uint32_t i = 0; i < t->count && t->code == SQLITE_OK; i++)
                if (t->columns[i].known && t->columns[i].key > 0)
                        t->code = bind_cell(stmt, number++, &t->found_by[i]);
        return t->code == SQLITE_OK;
}

static bool bind_columns(undo_table *t, sqlite3_stmt *stmt, const change_cell *cells, const bool *wanted) {
        t->code = SQLITE_OK;
        for (uint32_t i = 0; i < t->count && t->code == SQLITE_OK; i++)
                if (t->columns[i].known && (wanted == NULL || wanted[i]))
                        t->code = bind_cell(stmt, (int) i + 1, &cells[i]);
        return t->code == SQLITE_OK;
}

/* Runs a statement that changes a row. UNDO_LEFT: the content of this row or of another one is against it. */
static undo_result run(undo_table *t, sqlite3_stmt *stmt) {
        t->functions->steps = 0; /* each row has the whole budget */
        writer_functions_begin_statement(t->functions, stmt, false);
        (void) sqlite3_step(stmt);
        writer_functions_end_statement(t->functions);
        t->code = sqlite3_reset(stmt);
        if (t->code == SQLITE_OK)
                return UNDO_DONE;
        t->code = sqlite3_extended_errcode(t->db);
        (void) snprintf(t->why, sizeof t->why, "%s", sqlite3_errmsg(t->db));
        return (t->code & 0xff) == SQLITE_CONSTRAINT && t->code != SQLITE_CONSTRAINT_COMMITHOOK ? UNDO_LEFT
                                                                                                 : UNDO_FAILED;
}

/* --- the row at hand ---------------------------------------------------------------------------- */

static uint64_t hash_cell(uint64_t hash, const change_cell *cell) {
        uint64_t bits = (uint64_t) cell->integer;
        if (cell->kind == VALUE_REAL)
                memcpy(&bits, &cell->real, sizeof bits);
        hash = rq_hash_mix(rq_hash_mix(hash, cell->kind), bits);
        for (size_t at = 0; at < cell->bytes.size; at += sizeof bits) {
                const size_t left = cell->bytes.size - at;
                bits = 0;
                memcpy(&bits, cell->bytes.data + at, left < sizeof bits ? left : sizeof bits);
                hash = rq_hash_mix(hash, bits);
        }
        return rq_hash_mix(hash, cell->bytes.size);
}

static uint64_t key_of(const undo_table *t, const change_cell *cells, int64_t id) {
        uint64_t key = t->hash;
        if (t->rowid != NULL)
                return rq_hash_mix(key, (uint64_t) id);
        for (uint32_t i = 0; i < t->count; i++)
                if (t->columns[i].known && t->columns[i].key > 0)
                        key = hash_cell(key, &cells[i]);
        return key;
}

static void choose_row(undo_table *t, const change_cell *cells, int64_t id) {
        t->found_by = cells;
        t->id = id;
        t->key = key_of(t, cells, id);
}

static size_t show_cell(const change_cell *cell, char *text, size_t size) {
        int used = 0;
        switch (cell->kind) {
        case VALUE_INTEGER:
                used = snprintf(text, size, "%" PRId64, cell->integer);
                break;
        case VALUE_REAL:
                used = snprintf(text, size, "%.15g", cell->real);
                break;
        case VALUE_TEXT: {
                size_t shown = cell->bytes.size < SHOWN_TEXT_BYTES ? cell->bytes.size : SHOWN_TEXT_BYTES;
                while (shown < cell->bytes.size && shown > 0 && (cell->bytes.data[shown] & 0xC0) == 0x80)
                        shown--; /* don't cut a character */
                used = snprintf(text, size, "'%.*s%s'", (int) shown, (const char *) cell->bytes.data,
                                shown < cell->bytes.size ? "..." : "");
                break;
        }
        default:
                used = snprintf(text, size, cell->kind == VALUE_BLOB ? "a BLOB" : "NULL");
        }
        return used > 0 && (size_t) used < size ? (size_t) used : size - 1;
}

void undo_table_row(const undo_table *t, char ret_row[static UNDO_ROW_BYTES]) {
        size_t used = 0;
        ret_row[0] = '\0';
        if (t->rowid != NULL)
                (void) snprintf(ret_row, UNDO_ROW_BYTES, "%" PRId64, t->id);
        for (uint32_t i = 0; i < t->count && t->rowid == NULL && used + 2 * SHOWN_TEXT_BYTES < UNDO_ROW_BYTES; i++) {
                if (!t->columns[i].known || t->columns[i].key == 0)
                        continue;
                if (used > 0) {
                        (void) strcpy(ret_row + used, ", ");
                        used += 2;
                }
                used += show_cell(&t->found_by[i], ret_row + used, UNDO_ROW_BYTES - used);
        }
}

static bool same_bytes(const void *data, int size, rq_bytes bytes) {
        return (size_t) size == bytes.size &&
               (size == 0 || (data != NULL && memcmp(data, bytes.data, bytes.size) == 0));
}

/* Whether the row that `get` stands on has this value. */
static bool is_now(const undo_table *t, uint32_t i, const change_cell *cell) {
        const int at = (int) i;
        switch (sqlite3_column_type(t->get, at)) {
        case SQLITE_INTEGER:
                return cell->kind == VALUE_INTEGER && sqlite3_column_int64(t->get, at) == cell->integer;
        case SQLITE_FLOAT:
                return cell->kind == VALUE_REAL && sqlite3_column_double(t->get, at) == cell->real;
        case SQLITE_TEXT: {
                const void *text = sqlite3_column_text(t->get, at);
                return cell->kind == VALUE_TEXT && same_bytes(text, sqlite3_column_bytes(t->get, at), cell->bytes);
        }
        case SQLITE_BLOB: {
                const void *blob = sqlite3_column_blob(t->get, at);
                return cell->kind == VALUE_BLOB && same_bytes(blob, sqlite3_column_bytes(t->get, at), cell->bytes);
        }
        default:
                return cell->kind == VALUE_NULL;
        }
}

static bool row_is_now(const undo_table *t, const change_cell *cells) {
        for (uint32_t i = 0; i < t->count; i++)
                if (t->columns[i].known && !is_now(t, i, &cells[i]))
                        return false;
        return true;
}

/* Looks for the row. UNDO_DONE: `get` stands on it; the caller resets it. UNDO_LEFT: there is none. */
static undo_result look(undo_table *t) {
        if (!prepare_get(t) || !bind_key(t, t->get))
                return UNDO_FAILED;
        const int step = sqlite3_step(t->get);
        if (step == SQLITE_ROW)
                return UNDO_DONE;
        t->code = sqlite3_reset(t->get);
        return step == SQLITE_DONE ? UNDO_LEFT : UNDO_FAILED;
}

static bool same_cell(const change_cell *a, const change_cell *b) {
        return a->kind == b->kind && a->integer == b->integer && rq_bytes_equal(a->bytes, b->bytes) &&
               memcmp(&a->real, &b->real, sizeof a->real) == 0;
}

/* --- what others have changed ------------------------------------------------------------------- */

static char marked;

static uint64_t column_key(const undo_table *t, uint32_t i) { return rq_hash_mix(t->key, i); }
static bool is_kept(const rq_table *kept, uint64_t key) { return rq_table_get(kept, key) != NULL; }

/* The row stays, whatever was done to it earlier. */
static undo_result leave(const undo_table *t, rq_table *kept) {
        return rq_table_put(kept, t->key, &marked) < 0 ? UNDO_NO_MEMORY : UNDO_LEFT;
}

static undo_result leave_for(undo_table *t, rq_table *kept, const char *why) {
        (void) snprintf(t->why, sizeof t->why, "%s", why);
        return leave(t, kept);
}

/* --- the three kinds of changes ------------------------------------------------------------------- */

static undo_result take_back_insert(undo_table *t, rq_table *kept) {
        undo_result r = look(t);
        if (r != UNDO_DONE)
                return r == UNDO_LEFT ? UNDO_WAS_SO : r;
        const bool same = row_is_now(t, t->after);
        (void) sqlite3_reset(t->get);
        if (!same)
                return leave_for(t, kept, "changed since");
        if (!prepare_drop(t) || !bind_key(t, t->drop))
                return UNDO_FAILED;
        r = run(t, t->drop);
        return r == UNDO_LEFT ? leave(t, kept) : r;
}

static undo_result take_back_delete(undo_table *t, rq_table *kept) {
        const bool with_id = t->rowid != NULL && !t->id_is_column;
        if (!prepare_put(t, with_id, &t->put) || !bind_columns(t, t->put, t->before, NULL))
                return UNDO_FAILED;
        if (with_id)
                (void) sqlite3_bind_int64(t->put, id_parameter(t), t->id);
        undo_result r = run(t, t->put);
        if (r != UNDO_LEFT)
                return r;
        const bool place_taken = t->code == SQLITE_CONSTRAINT_ROWID || t->code == SQLITE_CONSTRAINT_PRIMARYKEY;
        r = look(t);
        if (r != UNDO_DONE)
                return r == UNDO_LEFT ? leave(t, kept) : r;
        const bool same = row_is_now(t, t->before);
        (void) sqlite3_reset(t->get);
        if (same)
                return UNDO_WAS_SO;
        if (!with_id || !place_taken)
                return place_taken ? leave_for(t, kept, "another row has its key now") : leave(t, kept);
        if (!prepare_put(t, false, &t->put_anywhere) || !bind_columns(t, t->put_anywhere, t->before, NULL))
                return UNDO_FAILED;
        r = run(t, t->put_anywhere);
        if (r == UNDO_FAILED)
                return r;
        /* Earlier changes of it would find the other row. */
        return rq_table_put(kept, t->key, &marked) < 0 ? UNDO_NO_MEMORY : r == UNDO_DONE ? UNDO_MOVED : r;
}

/* Chooses the columns that are to have their old values. `get` stands on the row. *ret_others: others have changed one
 * of those that the change has written; *ret_any: some can be taken back. */
static undo_result choose_columns(undo_table *t, rq_table *kept, bool *ret_others, bool *ret_any) {
        for (uint32_t i = 0; i < t->count; i++) {
                t->wanted[i] = t->columns[i].known && !same_cell(&t->before[i], &t->after[i]);
                if (!t->wanted[i])
                        continue;
                const bool others = is_kept(kept, column_key(t, i));
                t->wanted[i] = !others && is_now(t, i, &t->after[i]);
                if (t->wanted[i] || others || is_now(t, i, &t->before[i])) {
                        *ret_any |= t->wanted[i];
                        continue;
                }
                if (!*ret_others)
                        (void) snprintf(t->why, sizeof t->why, "%.80s was changed since", t->columns[i].name);
                *ret_others = true;
                if (rq_table_put(kept, column_key(t, i), &marked) < 0)
                        return UNDO_NO_MEMORY;
        }
        return UNDO_DONE;
}

static undo_result take_back_update(undo_table *t, const change_item *item, rq_table *kept) {
        bool others = false, any = false;
        undo_result r = look(t);
        if (r != UNDO_DONE)
                return r == UNDO_LEFT ? leave_for(t, kept, "deleted since") : r;
        r = choose_columns(t, kept, &others, &any);
        (void) sqlite3_reset(t->get);
        t->wants_id = t->rowid != NULL && !t->id_is_column && item->old_id != item->new_id;
        if (r != UNDO_DONE || (!any && !t->wants_id))
                return r != UNDO_DONE ? r : others ? UNDO_LEFT : UNDO_WAS_SO;
        if (!prepare_set(t) || !bind_columns(t, t->set, t->before, t->wanted) || !bind_key(t, t->set))
                return UNDO_FAILED;
        if (t->wants_id)
                (void) sqlite3_bind_int64(t->set, id_parameter(t), item->old_id);
        char why[UNDO_WHY_BYTES];
        (void) strcpy(why, t->why);
        r = run(t, t->set);
        if (r == UNDO_LEFT)
                return leave(t, kept);
        if (r == UNDO_DONE && others)
                (void) strcpy(t->why, why);
        return r == UNDO_DONE && others ? UNDO_IN_PART : r;
}

static bool read_rows(undo_table *t, rq_bytes piece, const change_item *item) {
        const bool has_old = item->kind != CHANGE_INSERT, has_new = item->kind != CHANGE_DELETE;
        if (item->inverted && has_old && has_new)
                return change_cells_read(piece, item->new_at, t->count, NULL, t->after) &&
                       change_cells_read(piece, item->old_at, t->count, t->after, t->before);
        return (!has_old || change_cells_read(piece, item->old_at, t->count, NULL, t->before)) &&
               (!has_new || change_cells_read(piece, item->new_at, t->count, has_old ? t->before : NULL, t->after));
}

bool undo_table_choose(undo_table *t, rq_bytes piece, const change_item *item, uint64_t *ret_later) {
        const bool has_old = item->kind != CHANGE_INSERT, has_new = item->kind != CHANGE_DELETE;
        if (!read_rows(t, piece, item))
                return false;
        choose_row(t, has_old ? t->before : t->after, has_old ? item->old_id : item->new_id);
        *ret_later = has_new && has_old ? key_of(t, t->after, item->new_id) : t->key;
        return true;
}

undo_result undo_table_look(undo_table *t, const change_item *item) {
        const bool has_old = item->kind != CHANGE_INSERT;
        const undo_result r = look(t);
        if (r != UNDO_DONE)
                return r == UNDO_LEFT && !has_old ? UNDO_WAS_SO : r;
        const bool same = has_old && row_is_now(t, t->before);
        (void) sqlite3_reset(t->get);
        return same ? UNDO_WAS_SO : UNDO_LEFT;
}

undo_result undo_table_take_back(undo_table *t, rq_bytes piece, const change_item *item, rq_table *kept) {
        const bool has_old = item->kind != CHANGE_INSERT, has_new = item->kind != CHANGE_DELETE;
        if (!read_rows(t, piece, item))
                return UNDO_DAMAGED;
        choose_row(t, has_new ? t->after : t->before, has_new ? item->new_id : item->old_id);
        if (is_kept(kept, t->key)) { /* and under the key that it had before */
                const uint64_t old_key = has_old ? key_of(t, t->before, item->old_id) : t->key;
                return rq_table_put(kept, old_key, &marked) < 0 ? UNDO_NO_MEMORY : UNDO_LEFT;
        }
        undo_result r = !has_old   ? take_back_insert(t, kept)
                        : !has_new ? take_back_delete(t, kept)
                                   : take_back_update(t, item, kept);
        if (r == UNDO_LEFT && has_old && has_new && is_kept(kept, t->key) &&
            rq_table_put(kept, key_of(t, t->before, item->old_id), &marked) < 0)
                r = UNDO_NO_MEMORY;
        return r;
}
