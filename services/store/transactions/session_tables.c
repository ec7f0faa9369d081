#include "transactions/session_tables.h"

#include <string.h>
#include <strings.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "base/cleanup.h"
#include "core/sql_text.h"
#include "execute/entry_context.h"
#include "sqlite/temporary_image.h"

enum { SCANNED_BYTES_MAX = 4 * 1024 * 1024 }; /* a text is scanned once for each temporary object */

static void let_go(session_tables *s) {
        if (s->held_id != 0)
                (void) atomic_fetch_sub(s->held_count, 1);
        s->held_id = 0;
}

static void hold(session_tables *s, uint64_t id) {
        if (atomic_fetch_add(s->held_count, 1) >= SESSION_TABLES_HELD_MAX) {
                (void) atomic_fetch_sub(s->held_count, 1);
                return;
        }
        s->held_id = id;
        s->held_version = s->version;
}

void session_tables_done(session_tables *s) {
        let_go(s);
        rq_buf_done(&s->image);
}

rq_err session_tables_enter(session_tables *s, uint64_t id) {
        rq_assert(s->held_id == 0 || s->held_id == id);
        if (id == 0)
                return RQ_OK;
        if (s->all == NULL || temporaries_are_foreign(s->all, id, statements_rights(s->context->statements)))
                return RQ_ENOENT;
        rq_err r = temporaries_get(s->all, id, &s->image, &s->version);
        if (r < 0 || (s->image.size == 0 && s->held_id == 0))
                return r;
        s->context->has_temporary = true;
        if (s->held_id == id && s->held_version == s->version)
                return RQ_OK;
        let_go(s);
        statements_forget(s->context->statements); /* a name may mean another table now */
        r = temporary_image_put(s->context->db, rq_buf_bytes(&s->image));
        if (r >= 0)
                hold(s, id);
        return r;
}

rq_err session_tables_save(session_tables *s, uint64_t id, uint64_t clock_us) {
        RQ_CLEANUP(rq_buf_done) rq_buf image = {0};
        const uint64_t version = rq_hash_mix(s->version, clock_us);
        if (id == 0 || sqlite3_txn_state(s->context->db, "temp") != SQLITE_TXN_WRITE)
                return RQ_OK;
        rq_err r = temporary_image_take(s->context->db, &image);
        if (r >= 0)
                r = temporaries_set(s->all, id, s->version, version, rq_buf_bytes(&image));
        if (r >= 0)
                s->saved_version = version;
        return r;
}

void session_tables_leave(session_tables *s, bool may_hold) {
        if (s->held_id != 0) {
                /* Tables are saved only if the database is unchanged, so this commits nothing but them. */
                if (may_hold && s->saved_version != 0) {
                        may_hold = entry_commit(s->context) == SQLITE_OK;
                        s->held_version = s->saved_version;
                }
                s->context->has_temporary = !may_hold;
                if (!may_hold)
                        let_go(s);
        }
        s->saved_version = 0;
        rq_buf_done(&s->image);
}

static bool begins_with(rq_bytes word, const char *start) {
        return word.size >= strlen(start) && strncasecmp((const char *) word.data, start, strlen(start)) == 0;
}

/* Also true if the text has several statements, or names one of SQLite's tables, of which temp has its own. */
static bool may_mention(rq_bytes sql, const char *name) {
        size_t at = 0;
        for (sql_token t; (t = sql_text_next_token(sql, &at)).kind != SQL_TOKEN_END;) {
                if (t.kind == SQL_TOKEN_SEMICOLON)
                        return !sql_text_blank(rq_bytes_of(sql.data + at, sql.size - at));
                if (t.kind == SQL_TOKEN_WORD &&
                    ((t.text.size == strlen(name) && begins_with(t.text, name)) || begins_with(t.text, "sqlite_")))
                        return true;
        }
        return false;
}

bool session_tables_may_concern(const session_tables *s, const Rq__Statement *text) {
        static const char sql[] = "SELECT name, type = 'trigger' FROM temp.sqlite_schema";
        sqlite3_stmt *objects = NULL;
        size_t scanned = 0;
        int code = sqlite3_prepare_v2(s->context->db, sql, -1, &objects, NULL);
        while (objects != NULL && (code = sqlite3_step(objects)) == SQLITE_ROW) {
                const char *name = (const char *) sqlite3_column_text(objects, 0);
                scanned += text->sql.len;
                /* A name with a quote has several spellings. */
                if (name == NULL || sqlite3_column_int(objects, 1) != 0 || strpbrk(name, "\"'`") != NULL ||
                    scanned > SCANNED_BYTES_MAX || may_mention(rq_bytes_of(text->sql.data, text->sql.len), name))
                        break;
        }
        (void) sqlite3_finalize(objects);
        return code != SQLITE_DONE || scanned == 0;
}
