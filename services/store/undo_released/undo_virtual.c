#include "undo_released/undo_virtual.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "core/sql_text.h"

/* CREATE VIRTUAL TABLE name USING module(...) */
static void look_at_module(const char *sql, undo_owner *owner) {
        const rq_bytes text = rq_bytes_text(sql);
        size_t at = 0;
        sql_token t = sql_text_next_token(text, &at);
        while (t.kind != SQL_TOKEN_END && !sql_token_is(t, "using"))
                t = sql_text_next_token(text, &at);
        t = sql_text_next_token(text, &at);
        owner->is_exact = !sql_token_is(t, "fts4") && !sql_token_is(t, "fts3");
        owner->is_text = !owner->is_exact || sql_token_is(t, "fts5");
}

int undo_virtual_owner(sqlite3 *db, const char *table, undo_owner *ret_owner) {
        static const char query[] =
                "SELECT name, sql FROM main.sqlite_schema WHERE type = 'table' AND sql LIKE 'CREATE VIRTUAL %' "
                "AND lower(substr(?1, 1, length(name) + 1)) = lower(name || '_') ORDER BY length(name) DESC LIMIT 1";
        sqlite3_stmt *stmt = NULL;
        int code = sqlite3_prepare_v2(db, query, -1, &stmt, NULL);
        *ret_owner = (undo_owner) {0};
        if (code == SQLITE_OK)
                code = sqlite3_bind_text(stmt, 1, table, -1, SQLITE_STATIC);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        if (code == SQLITE_ROW) {
                const char *name = (const char *) sqlite3_column_text(stmt, 0),
                           *sql = (const char *) sqlite3_column_text(stmt, 1);
                ret_owner->name = name != NULL ? strdup(name) : NULL;
                code = ret_owner->name != NULL && sql != NULL ? SQLITE_DONE : SQLITE_NOMEM;
                if (code == SQLITE_DONE)
                        look_at_module(sql, ret_owner);
                ret_owner->is_content = ret_owner->is_text && strcasecmp(table + strlen(name), "_content") == 0;
        }
        (void) sqlite3_finalize(stmt);
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

int undo_virtual_rebuild(sqlite3 *db, const char *name) {
        char *sql = sqlite3_mprintf("INSERT INTO main.\"%w\"(\"%w\") VALUES('rebuild')", name, name);
        const int code = sql != NULL ? sqlite3_exec(db, sql, NULL, NULL, NULL) : SQLITE_NOMEM;
        sqlite3_free(sql);
        return code;
}
