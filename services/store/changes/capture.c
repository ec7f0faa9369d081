#include "changes/capture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "changes/change_items.h"
#include "changes/sqlite_rows.h"

enum {
        PIECE_BYTES     = 256 * 1024,  /* then the next change begins another piece */
        PIECE_BYTES_KEPT = 1024 * 1024, /* of memory, after a large row */
        PIECE_BYTES_IDLE = 64 * 1024,   /* of memory, between transactions: each open database keeps it */
        TABLES_MAX      = 64,          /* that are remembered; others are named again */
        COLUMNS_MAX     = 32767,
};
#define NONE UINT32_MAX /* in the enum, it would make the others unsigned */

/* A table that the piece at hand has named. */
typedef struct known_table {
        const void *id[3];
        uint32_t number;   /* in the piece; NONE: it isn't named there */
        size_t at;         /* where it is named */
        int flags, columns, capacity;
        uint8_t *column_flags;
} known_table;

/* How far the recording was at some moment of the transaction. */
typedef struct mark {
        size_t frames, bytes;
        uint64_t sequence, last_index;
        uint32_t tables;
} mark;

struct capture {
        change_log *log;
        sqlite3 *db;
        row_hook hook;
        rq_err error;
        bool skips_rows, has_skipped, records_state;
        uint64_t index, clock_us, sequence;
        change_origin origin;   /* of that entry */
        uint64_t crossing;
        uint64_t first_index, last_index; /* the first and the last entry that the piece has changes of */
        rq_buf piece;           /* not written yet */
        size_t entry_at;        /* where the piece names the entry at hand; SIZE_MAX: it doesn't */
        uint32_t table_count;   /* named in the piece */
        known_table tables[TABLES_MAX];
        uint32_t table_next;    /* the place to use next */
        mark floor;             /* at the last COMMIT, or at the beginning */
        rq_buf savepoints;      /* mark: those that SQLite has open */
};

rq_err capture_new(change_log *log, capture **ret_capture) {
        capture *c = calloc(1, sizeof *c);
        if (c == NULL)
                return RQ_ENOMEM;
        c->log = log;
        c->entry_at = SIZE_MAX;
        for (size_t i = 0; i < TABLES_MAX; i++)
                c->tables[i].number = NONE;
        *ret_capture = c;
        return RQ_OK;
}

capture *capture_free(capture *c) {
        if (c == NULL)
                return NULL;
        capture_attach(c, NULL);
        for (size_t i = 0; i < TABLES_MAX; i++)
                free(c->tables[i].column_flags);
        rq_buf_done(&c->piece);
        rq_buf_done(&c->savepoints);
        free(c);
        return NULL;
}

static void note(capture *c, rq_err r) {
        if (r < 0 && c->error >= 0)
                c->error = r;
}

/* --- pieces ---------------------------------------------------------------------------- */

static void begin_piece(capture *c) {
        c->piece.size = 0;
        if (c->piece.capacity > PIECE_BYTES_KEPT)
                rq_buf_done(&c->piece);
        c->entry_at = SIZE_MAX;
        c->table_count = 0;
        for (size_t i = 0; i < TABLES_MAX && i < c->table_next; i++)
                c->tables[i].number = NONE;
}

rq_err capture_write(capture *c, bool goes_on) {
        if (c->error >= 0 && c->piece.size > 0) {
                const change_span span = { .first = c->first_index, .last = c->last_index, .goes_on = goes_on };
                note(c, change_log_append(c->log, rq_buf_bytes(&c->piece), &span));
                if (c->error >= 0)
                        begin_piece(c);
        }
        if (c->error >= 0)
                note(c, change_log_settle(c->log));
        return c->error;
}

static void put_origin(capture *c) {
        note(c, change_put_kind(&c->piece, CHANGE_ORIGIN));
        note(c, change_put_number(&c->piece, c->origin.first));
        note(c, change_put_number(&c->piece, c->origin.last));
        note(c, change_put_number(&c->piece, c->origin.branch));
}

/* Names the entry, if the piece doesn't yet. False: nothing can be recorded. */
static bool begin_change(capture *c) {
        if (c->piece.size >= PIECE_BYTES)
                (void) capture_write(c, c->sequence > 0 || c->last_index == c->index);
        if (c->error >= 0 && c->entry_at == SIZE_MAX) {
                if (c->piece.size == 0)
                        c->first_index = c->index;
                c->last_index = c->index;
                c->entry_at = c->piece.size;
                note(c, change_put_kind(&c->piece, CHANGE_ENTRY));
                note(c, change_put_number(&c->piece, c->index));
                note(c, change_put_number(&c->piece, c->clock_us));
                note(c, change_put_number(&c->piece, c->sequence));
                if (c->origin.last != 0)
                        put_origin(c);
        }
        return c->error >= 0;
}

void capture_entry(capture *c, uint64_t index, uint64_t clock_us) {
        if (c->index == index)
                return;
        c->index = index;
        c->clock_us = clock_us;
        c->sequence = 0;
        c->origin = (change_origin) {0};
        c->entry_at = SIZE_MAX;
}

void capture_origin(capture *c, const change_origin *origin) { c->origin = *origin; }
void capture_crossing(capture *c, uint64_t name) { c->crossing = name; }

/* --- what is taken back ------------------------------------------------------------------ */

static mark mark_now(const capture *c) {
        return (mark) { .frames = change_log_frames(c->log), .bytes = c->piece.size, .sequence = c->sequence,
                        .last_index = c->last_index, .tables = c->table_count };
}

static void go_back(capture *c, const mark *to) {
        if (c->error < 0)
                return;
        if (to->frames < change_log_frames(c->log)) {
                change_span span = {0};
                begin_piece(c);
                note(c, change_log_take_back(c->log, to->frames, &c->piece, &span));
                c->first_index = span.first;
        }
        if (c->piece.size > to->bytes)
                c->piece.size = to->bytes;
        if (c->entry_at != SIZE_MAX && c->entry_at >= to->bytes)
                c->entry_at = SIZE_MAX;
        for (size_t i = 0; i < TABLES_MAX; i++)
                if (c->tables[i].number != NONE && c->tables[i].at >= to->bytes)
                        c->tables[i].number = NONE;
        c->table_count = to->tables;
        c->sequence = to->sequence;
        c->last_index = to->last_index;
}

/* SQLite's savepoints, as its pager has them. */
static void on_savepoint(void *arg, int op, int n) {
        capture *c = arg;
        const size_t count = c->savepoints.size / sizeof(mark);
        if (op == SQLITE_ROWS_BEGIN) {
                const mark now = mark_now(c);
                for (size_t i = count; i < (size_t) n; i++)
                        note(c, rq_buf_append(&c->savepoints, &now, sizeof now));
        } else if (n < 0) {
                go_back(c, &c->floor);
                c->savepoints.size = 0;
        } else if ((size_t) n < count) {
                const size_t left = (size_t) n + (op == SQLITE_ROWS_ROLLBACK ? 1 : 0);
                if (op == SQLITE_ROWS_ROLLBACK) {
                        mark to;
                        memcpy(&to, c->savepoints.data + (size_t) n * sizeof to, sizeof to);
                        go_back(c, &to);
                }
                c->savepoints.size = left * sizeof(mark);
        }
}

static void on_rollback(void *arg) { on_savepoint(arg, SQLITE_ROWS_ROLLBACK, -1); }

void capture_commits(capture *c) { c->savepoints.size = 0; }

void capture_committed(capture *c) { c->floor = mark_now(c); }

rq_err capture_failure(const capture *c) { return c->error; }

void capture_skip_rows(capture *c, bool skip) { c->skips_rows = skip; }
bool capture_has_skipped(const capture *c) { return c->has_skipped; }

/* Like begin_change(), for a row. */
static bool begin_row(capture *c) {
        c->has_skipped |= c->skips_rows;
        return !c->skips_rows && begin_change(c);
}

void capture_publish(capture *c, uint64_t index) {
        change_log_publish(c->log, index);
        if (c->piece.capacity > PIECE_BYTES_IDLE)
                rq_buf_done(&c->piece);
        begin_piece(c);
        c->floor = (mark) {0};
}

void capture_abandon(capture *c) {
        change_log_abandon(c->log);
        begin_piece(c);
        c->error = RQ_OK;
        c->has_skipped = false;
        c->index = 0;
        c->savepoints.size = 0;
        c->floor = (mark) {0};
}

/* --- tables ------------------------------------------------------------------------------- */

static rq_err learn_columns(capture *c, known_table *t) {
        int flags;
        t->columns = 0;
        while (t->columns < COLUMNS_MAX && rq_sqlite_changed_column(c->db, t->columns, &flags) != NULL) {
                if (t->columns == t->capacity) {
                        const int capacity = t->capacity == 0 ? 16 : 2 * t->capacity;
                        uint8_t *column_flags = realloc(t->column_flags, (size_t) capacity);
                        if (column_flags == NULL)
                                return RQ_ENOMEM;
                        t->column_flags = column_flags;
                        t->capacity = capacity;
                }
                t->column_flags[t->columns++] = (uint8_t) flags;
        }
        return RQ_OK;
}

static void name_table(capture *c, known_table *t, const char *name) {
        int flags;
        t->at = c->piece.size;
        t->number = c->table_count++;
        note(c, change_put_kind(&c->piece, CHANGE_TABLE));
        note(c, change_put_number(&c->piece, (uint64_t) t->flags));
        note(c, change_put_bytes(&c->piece, rq_bytes_text(name)));
        note(c, change_put_number(&c->piece, (uint64_t) t->columns));
        for (int i = 0; i < t->columns; i++)
                note(c, change_put_bytes(&c->piece, rq_bytes_text(rq_sqlite_changed_column(c->db, i, &flags))));
}

/* The table of the change at hand, which the piece names from now on. */
static const known_table *table_of_change(capture *c, const char *name) {
        const void *id[3];
        int flags;
        known_table *t = NULL;
        rq_sqlite_changed_table(c->db, id, &flags);
        for (size_t i = 0; i < TABLES_MAX && t == NULL; i++)
                if (memcmp(c->tables[i].id, id, sizeof id) == 0)
                        t = &c->tables[i];
        if (t == NULL) {
                t = &c->tables[c->table_next++ % TABLES_MAX];
                memcpy(t->id, id, sizeof id);
                t->number = NONE;
                t->flags = flags;
                note(c, learn_columns(c, t));
        }
        if (t->number == NONE)
                name_table(c, t, name);
        return t;
}

/* --- rows ------------------------------------------------------------------------------------ */

static void put_value_kind(capture *c, change_value kind) { note(c, change_put_number(&c->piece, kind)); }

static void put_real(capture *c, double value) {
        uint64_t bits;
        memcpy(&bits, &value, sizeof bits);
        put_value_kind(c, VALUE_REAL);
        note(c, change_put_word(&c->piece, bits));
}

static void put_value(capture *c, sqlite3_value *value, bool is_real) {
        const void *data;
        switch (sqlite3_value_type(value)) {
        case SQLITE_INTEGER:
                if (is_real) {
                        put_real(c, sqlite3_value_double(value));
                        return;
                }
                put_value_kind(c, VALUE_INTEGER);
                note(c, change_put_signed(&c->piece, sqlite3_value_int64(value)));
                return;
        case SQLITE_FLOAT:
                put_real(c, sqlite3_value_double(value));
                return;
        case SQLITE_TEXT:
                put_value_kind(c, VALUE_TEXT);
                data = sqlite3_value_text(value);
                break;
        case SQLITE_BLOB:
                put_value_kind(c, VALUE_BLOB);
                data = sqlite3_value_blob(value);
                break;
        default:
                put_value_kind(c, VALUE_NULL);
                return;
        }
        const size_t size = (size_t) sqlite3_value_bytes(value);
        note(c, data == NULL && size > 0 ? RQ_ENOMEM : change_put_bytes(&c->piece, rq_bytes_of(data, size)));
}

/* Whether a value of the new row is that of the old one. Only what is large is worth the look. */
static bool is_same(sqlite3_value *a, sqlite3_value *b) {
        const int type = sqlite3_value_type(a);
        if ((type != SQLITE_TEXT && type != SQLITE_BLOB) || type != sqlite3_value_type(b))
                return false;
        const int size = sqlite3_value_bytes(a);
        if (size < 16 || size != sqlite3_value_bytes(b))
                return false;
        const void *x = sqlite3_value_blob(a), *y = sqlite3_value_blob(b);
        return x != NULL && y != NULL && memcmp(x, y, (size_t) size) == 0;
}

typedef int (*get_value)(sqlite3 *db, int i, sqlite3_value **ret_value);

static void put_row(capture *c, const known_table *t, get_value get, bool after_old) {
        for (int i = 0; i < t->columns && c->error >= 0; i++) {
                sqlite3_value *value = NULL, *old = NULL;
                if ((t->column_flags[i] & SQLITE_COLUMN_VIRTUAL) != 0) {
                        put_value_kind(c, VALUE_ABSENT);
                        continue;
                }
                const int code = get(c->db, i, &value);
                if (code != SQLITE_OK || value == NULL)
                        note(c, code == SQLITE_NOMEM || code == SQLITE_OK ? RQ_ENOMEM : RQ_EIO);
                else if (after_old && sqlite3_preupdate_old(c->db, i, &old) == SQLITE_OK && is_same(value, old))
                        put_value_kind(c, VALUE_SAME);
                else
                        put_value(c, value, (t->column_flags[i] & SQLITE_COLUMN_REAL) != 0);
        }
}

/* The hook sees statements that write to sqlite_sequence, but not what AUTOINCREMENT and DROP TABLE do there. */
static void put_sequence(capture *c, int op) {
        const get_value get = op == SQLITE_INSERT ? sqlite3_preupdate_new : sqlite3_preupdate_old;
        sqlite3_value *table = NULL, *counter = NULL;
        char before[24] = "absent";
        int code = get(c->db, 0, &table);
        if (code == SQLITE_OK)
                code = get(c->db, 1, &counter);
        if (code != SQLITE_OK) { /* in a loaded file, the table may lack columns */
                note(c, code == SQLITE_RANGE ? RQ_OK : code == SQLITE_NOMEM ? RQ_ENOMEM : RQ_EIO);
                return;
        }
        if (op != SQLITE_INSERT)
                (void) snprintf(before, sizeof before, "%lld", sqlite3_value_int64(counter));
        const char *name = sqlite3_value_type(table) == SQLITE_TEXT ? (const char *) sqlite3_value_text(table) : NULL;
        capture_state(c, OMITTED_SEQUENCE, name != NULL ? name : "?", before);
}

static void on_system_change(capture *c, int op, const char *table) {
        if (c->records_state && strcmp(table, "sqlite_sequence") == 0)
                put_sequence(c, op);
        else if (strncmp(table, "sqlite_stat", strlen("sqlite_stat")) == 0)
                capture_state(c, OMITTED_STATISTICS, table, "");
}

static void on_change(void *arg, sqlite3 *db, int op, const char *schema, const char *name, sqlite3_int64 old_id,
                      sqlite3_int64 new_id) {
        capture *c = arg;
        if (c->error < 0 || strcmp(schema, "main") != 0)
                return;
        if (sqlite3_strnicmp(name, "sqlite_", 7) == 0) {
                on_system_change(c, op, name);
                return;
        }
        if (sqlite3_preupdate_blobwrite(db) >= 0) { /* a function writes to a value in place: nobody tells what */
                capture_reload(c, name);
                return;
        }
        if (!begin_row(c))
                return;
        const known_table *t = table_of_change(c, name);
        if (c->crossing != 0)
                note(c, change_put_kind(&c->piece, CHANGE_CROSSING) ?: change_put_word(&c->piece, c->crossing));
        note(c, change_put_kind(&c->piece, op == SQLITE_INSERT   ? CHANGE_INSERT
                                           : op == SQLITE_UPDATE ? CHANGE_UPDATE
                                                                 : CHANGE_DELETE));
        note(c, change_put_number(&c->piece, t->number));
        if ((t->flags & SQLITE_TABLE_NO_ROWID) == 0 && op != SQLITE_INSERT)
                note(c, change_put_signed(&c->piece, old_id));
        if ((t->flags & SQLITE_TABLE_NO_ROWID) == 0 && op != SQLITE_DELETE)
                note(c, change_put_signed(&c->piece, new_id));
        if (op != SQLITE_INSERT)
                put_row(c, t, sqlite3_preupdate_old, false);
        if (op != SQLITE_DELETE)
                put_row(c, t, sqlite3_preupdate_new, op == SQLITE_UPDATE);
        c->sequence++;
}

static int wants_row(void *listeners) {
        const capture *c = row_hook_find(listeners, on_change);
        return c != NULL && c->error >= 0 && !change_log_is_too_large(c->log);
}

void capture_clear_at_once(sqlite3 *db, bool at_once) {
        rq_sqlite_clear_hook(db, at_once ? wants_row : NULL);
}

void capture_attach(capture *c, sqlite3 *db) {
        if (c->db != NULL) {
                row_hook_remove(c->db, &c->hook);
                (void) sqlite3_rollback_hook(c->db, NULL, NULL);
                rq_sqlite_savepoint_hook(c->db, NULL, NULL);
        }
        c->db = db;
        for (size_t i = 0; i < TABLES_MAX; i++) /* their ids are those of a connection */
                memset(c->tables[i].id, 0, sizeof c->tables[i].id);
        if (db == NULL)
                return;
        c->hook = (row_hook) { .call = on_change, .arg = c };
        row_hook_add(db, &c->hook);
        (void) sqlite3_rollback_hook(db, on_rollback, c);
        rq_sqlite_savepoint_hook(db, on_savepoint, c);
}

/* --- what isn't told row by row ------------------------------------------------------------------ */

static void put_text(capture *c, change_kind kind, const char *text) {
        if (!begin_change(c))
                return;
        note(c, change_put_kind(&c->piece, kind));
        note(c, change_put_bytes(&c->piece, rq_bytes_text(text)));
        c->sequence++;
}

void capture_schema(capture *c, const char *sql) { put_text(c, CHANGE_SCHEMA, sql); }
void capture_reload(capture *c, const char *table) { put_text(c, CHANGE_RELOAD, table); }

void capture_enable_state(capture *c, bool enabled) { c->records_state = enabled; }

void capture_state(capture *c, omission_kind kind, const char *name, const char *detail) {
        if (!c->records_state || !begin_change(c))
                return;
        note(c, change_put_kind(&c->piece, CHANGE_STATE));
        note(c, change_put_state(&c->piece, rq_bytes_text(name), (change_state) { kind, rq_bytes_text(detail) }));
}

/* A query of the rows with their ids: by the name that no column has taken. *ret_stmt NULL: all are taken. */
static int prepare_rows(sqlite3 *db, const char *table, sqlite3_stmt **ret_stmt) {
        static const char *const names[] = { "_rowid_", "rowid", "oid" };
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
                char *sql = sqlite3_mprintf("SELECT %s, * FROM main.\"%w\"", names[i], table);
                const int code = sql == NULL ? SQLITE_NOMEM : sqlite3_prepare_v2(db, sql, -1, ret_stmt, NULL);
                bool taken = false;
                sqlite3_free(sql);
                if (code != SQLITE_OK)
                        return code;
                for (int column = 1; column < sqlite3_column_count(*ret_stmt) && !taken; column++)
                        taken = sqlite3_stricmp(sqlite3_column_name(*ret_stmt, column), names[i]) == 0;
                if (!taken)
                        return SQLITE_OK;
                (void) sqlite3_finalize(*ret_stmt);
                *ret_stmt = NULL;
        }
        return SQLITE_ERROR;
}

/* CREATE TABLE ... AS SELECT fills the table without a word. Such a table has no generated columns, and has rowids. */
void capture_rows(capture *c, const char *table) {
        sqlite3_stmt *stmt = NULL;
        uint32_t number = NONE;
        int code = prepare_rows(c->db, table, &stmt);
        while (code == SQLITE_OK && sqlite3_step(stmt) == SQLITE_ROW && begin_row(c)) {
                const int columns = sqlite3_column_count(stmt);
                if (number == NONE || c->table_count == 0) { /* another piece has begun */
                        number = c->table_count++;
                        note(c, change_put_kind(&c->piece, CHANGE_TABLE));
                        note(c, change_put_number(&c->piece, 0));
                        note(c, change_put_bytes(&c->piece, rq_bytes_text(table)));
                        note(c, change_put_number(&c->piece, (uint64_t) columns - 1));
                        for (int i = 1; i < columns; i++)
                                note(c, change_put_bytes(&c->piece, rq_bytes_text(sqlite3_column_name(stmt, i))));
                }
                note(c, change_put_kind(&c->piece, CHANGE_INSERT));
                note(c, change_put_number(&c->piece, number));
                note(c, change_put_signed(&c->piece, sqlite3_column_int64(stmt, 0)));
                for (int i = 1; i < columns; i++)
                        put_value(c, sqlite3_column_value(stmt, i), false);
                c->sequence++;
        }
        code = code == SQLITE_OK ? sqlite3_finalize(stmt) : code;
        if ((code & 0xff) == SQLITE_ERROR) /* no name for the rowid, or as many columns as a query may have */
                capture_reload(c, table);
        else if (code != SQLITE_OK)
                note(c, (code & 0xff) == SQLITE_NOMEM ? RQ_ENOMEM : RQ_EIO);
}
