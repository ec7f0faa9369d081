#include "execute/cascade_guard.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "core/sql_text.h"
#include "rights.h"
#include "sqlite/connection.h"
#include "user_hash.h"

/* The key is NUL, "fk" and the u64 user. The value lists that user's guards, oldest first: u16 id, u64 end. */
enum { KEY_BYTES = 3 + 8, GUARD_BYTES = 2 + 8, GUARDS_MAX = 64 };
_Static_assert((int) GUARDS_MAX < (int) SESSION_GUARD_MAX, "there is always a free id");

#define SECOND_US UINT64_C(1000000)
#define GUARD_US (CASCADE_GUARD_S * SECOND_US)

typedef struct guard {
        uint32_t id; /* as in session_notes.guard; 0: no session can end it */
        uint64_t end_us;
} guard;

typedef struct guard_list {
        uint8_t key[KEY_BYTES];
        size_t count;
        guard guards[GUARDS_MAX];
} guard_list;

/* --- what a request does with the pragma ------------------------------------------------ */

void cascade_guard_note_pragma(request_run *r, bool on) {
        if (on) {
                r->has_unused_keys_off = false;
                r->ends_guard = true;
        } else if (request_settings_changes(&r->c->settings, SETTING_FOREIGN_KEYS, false)) {
                r->has_unused_keys_off = entry_foreign_keys(r->c);
        }
}

/* Without a session, the pragma ends with its request, unless that is a queued one that only consists of it. */
static bool would_start(const request_run *r) {
        return r->has_unused_keys_off && (r->notes != NULL || r->is_pragma_dropped);
}

/* The table that an INSERT, UPDATE, DELETE or DROP TABLE names, without its schema. The keywords before it are
 * reserved, so a WITH clause can't contain them. */
static sql_token target_of(rq_bytes sql) {
        size_t at = 0;
        sql_token t;
        do
                t = sql_text_next_token(sql, &at);
        while (t.kind != SQL_TOKEN_END && !sql_token_is(t, "into") && !sql_token_is(t, "update") &&
               !sql_token_is(t, "delete") && !sql_token_is(t, "table"));
        if (sql_token_is(t, "delete"))
                (void) sql_text_next_token(sql, &at); /* FROM */
        t = sql_text_next_token(sql, &at);
        if (sql_token_is(t, "or") || sql_token_is(t, "if")) { /* OR REPLACE, IF EXISTS */
                (void) sql_text_next_token(sql, &at);
                t = sql_text_next_token(sql, &at);
        }
        const sql_token next = sql_text_next_token(sql, &at);
        return next.kind == SQL_TOKEN_OTHER && next.text.data[0] == '.' ? sql_text_next_token(sql, &at) : t;
}

/* Whether a foreign key refers to the table, which may have just been dropped. May set r->error. */
static bool is_parent(request_run *r, rq_bytes table) {
        static const char sql[] = "SELECT 1 FROM main.sqlite_schema AS s, pragma_foreign_key_list(s.name, 'main') AS k "
                                  "WHERE s.type = 'table' AND instr(lower(s.sql), lower(?1)) "
                                  "AND k.\"table\" = ?1 COLLATE NOCASE";
        entry_context *c = r->c;
        sqlite3_stmt *stmt = NULL;
        statements_run_own(c->statements, true);
        int code = sqlite3_prepare_v2(c->db, sql, -1, &stmt, NULL) ?:
                   sqlite3_bind_text(stmt, 1, (const char *) table.data, (int) table.size, SQLITE_STATIC);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        (void) sqlite3_finalize(stmt);
        statements_run_own(c->statements, false);
        if (code != SQLITE_ROW && code != SQLITE_DONE && code != SQLITE_ERROR) /* the last: a table hides the pragma */
                r->error = entry_failure(c) < 0 ? entry_failure(c) : connection_error(code);
        return code == SQLITE_ROW;
}

/* INSERT ... SELECT only prepares the rebuild of a table: its DROP TABLE is still to come. */
static bool has_changed_table(const request_run *r, const statement *st, rq_bytes sql) {
        if (st->writes_temporary)
                return false;
        if (st->changes_rows)
                return sqlite3_changes64(r->c->db) > 0 && (!st->inserts || !sql_text_has_word(sql, "select"));
        return st->changes_schema && sql_word_is(sql_text_first_word(sql), "drop") && sql_text_has_word(sql, "table");
}

void cascade_guard_note_statement(request_run *r, const statement *st) {
        const bool has_guard = r->notes != NULL && r->notes->guard != 0 && !r->ends_guard;
        if (r->c->level < SQL_RULES_0_6 || (!has_guard && !would_start(r)))
                return;
        const rq_bytes sql = rq_bytes_text(sqlite3_sql(st->stmt));
        if (has_changed_table(r, st, sql) && is_parent(r, target_of(sql).text)) {
                r->has_unused_keys_off = false;
                r->ends_guard = true;
        }
}

/* --- the record -------------------------------------------------------------------------- */

static uint64_t user_of(const request_run *r) {
        const rq_bytes encoded = statements_rights(r->c->statements);
        if (encoded.size > 0)
                return user_hash_of(rights_decode(encoded).user);
        return r->entry->n_groups > 0 ? r->entry->groups[r->group]->user : r->entry->user;
}

/* An end far in the future is from another cluster's time, as after a restore. A step's time may be slightly behind. */
static bool is_active(guard g, uint64_t time_us) { return g.end_us > time_us && g.end_us - time_us <= 2 * GUARD_US; }

static rq_err read_active(const request_run *r, guard_list *list) {
        entry_context *c = r->c;
        RQ_CLEANUP(rq_buf_done) rq_buf value = {0};
        bool found;
        *list = (guard_list) { .key = "\0fk" };
        rq_put_u64(list->key + 3, user_of(r));
        const int code = kept_answers_find(&c->kept, c->db, rq_bytes_of(list->key, KEY_BYTES), r->time_us, &value,
                                           &found);
        if (code != SQLITE_OK)
                return entry_failure(c) < 0 ? entry_failure(c) : connection_error(code);
        for (size_t at = 0; at + GUARD_BYTES <= value.size && list->count < GUARDS_MAX; at += GUARD_BYTES) {
                const guard g = { .id = rq_get_u16(value.data + at), .end_us = rq_get_u64(value.data + at + 2) };
                if (is_active(g, r->time_us))
                        list->guards[list->count++] = g;
        }
        return RQ_OK;
}

static rq_err write_list(const request_run *r, const guard_list *list) {
        uint8_t value[GUARDS_MAX * GUARD_BYTES];
        for (size_t i = 0; i < list->count; i++) {
                rq_put_u16(value + i * GUARD_BYTES, (uint16_t) list->guards[i].id);
                rq_put_u64(value + i * GUARD_BYTES + 2, list->guards[i].end_us);
        }
        const kept_record record = { .key = rq_bytes_of(list->key, KEY_BYTES), .clock_us = r->time_us,
                                     .keep_s = CASCADE_GUARD_S, .index = r->index,
                                     .answer = rq_bytes_of(value, list->count * GUARD_BYTES) };
        return entry_keep(r->c, r->alone, &record);
}

/* list->count: there is none. */
static size_t find(const guard_list *list, uint32_t id) {
        size_t i = 0;
        while (i < list->count && list->guards[i].id != id)
                i++;
        return i;
}

static void remove_at(guard_list *list, size_t i) {
        if (i >= list->count)
                return;
        list->count--;
        memmove(&list->guards[i], &list->guards[i + 1], (list->count - i) * sizeof(guard));
}

/* Returns its id. In a full list, the second oldest guard also stands for the oldest, and only time can end it. */
static uint32_t add(guard_list *list, uint64_t index, uint64_t time_us) {
        if (list->count == GUARDS_MAX) {
                remove_at(list, 0);
                list->guards[0].id = 0;
        }
        uint32_t id = (uint32_t) (index % SESSION_GUARD_MAX) + 1;
        while (find(list, id) < list->count)
                id = id % SESSION_GUARD_MAX + 1;
        rq_assert(list->count < GUARDS_MAX);
        list->guards[list->count++] = (guard) { .id = id, .end_us = time_us + GUARD_US };
        return id;
}

/* --- guards ------------------------------------------------------------------------------ */

const char *cascade_guard_refusal(request_run *r) {
        entry_context *c = r->c;
        guard_list list;
        rq_assert(c->level >= SQL_RULES_0_6);
        if ((c->settings.said & 1U << SETTING_FOREIGN_KEYS) != 0)
                return NULL;
        statements_run_own(c->statements, true);
        r->error = read_active(r, &list);
        statements_run_own(c->statements, false);
        if (r->error < 0 || list.count == 0)
                return NULL;
        const uint64_t left_us = list.guards[list.count - 1].end_us - r->time_us;
        (void) snprintf(r->kept_problem, sizeof r->kept_problem,
                        "not done: this statement would cascade to other rows, and this user's PRAGMA foreign_keys=OFF "
                        "went unused on another connection, as happens in a connection pool. Cascades are refused for "
                        "%d minutes after that (%u s left), even if the migration has since been rerun correctly. Send "
                        "the pragma and the statements on one connection (in Go, db.Conn) or to a session URL. If the "
                        "cascade is intended, send PRAGMA foreign_keys=ON together with the statement",
                        CASCADE_GUARD_S / 60, (unsigned) ((left_us + SECOND_US - 1) / SECOND_US));
        return r->kept_problem;
}

rq_err cascade_guard_settle(request_run *r) {
        /* In SQLite the pragma does nothing inside a transaction, so no client expects it to outlast one. */
        const bool starts = would_start(r) && r->entry->n_steps == 0;
        const bool is_old = r->c->level < SQL_RULES_0_6;
        const bool ends = RQ_TAKE(r->ends_guard, false) || is_old;
        const uint32_t ended_id = ends && r->notes != NULL ? RQ_TAKE(r->notes->guard, 0) : 0;
        guard_list list;
        r->has_unused_keys_off = r->is_pragma_dropped = false;
        if (is_old || (!starts && ended_id == 0))
                return RQ_OK;
        const rq_err e = read_active(r, &list);
        if (e < 0)
                return e;
        if (ended_id != 0)
                remove_at(&list, find(&list, ended_id));
        const uint32_t id = starts ? add(&list, r->index, r->time_us) : 0;
        if (r->notes != NULL)
                r->notes->guard = id;
        return write_list(r, &list);
}
