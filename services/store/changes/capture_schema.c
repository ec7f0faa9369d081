#include "changes/capture_schema.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "core/sql_text.h"

/* Reads the next word or name. False: there is none. */
static bool next_is(rq_bytes sql, size_t *at, const char *word) {
        size_t look = *at;
        const sql_token token = sql_text_next_token(sql, &look);
        const size_t size = strlen(word);
        if (token.text.size != size || strncasecmp((const char *) token.text.data, word, size) != 0)
                return false;
        *at = look;
        return true;
}

typedef enum kind { OTHER, OF_SCHEMA, FILLS_TABLE } kind;

static kind kind_of(rq_bytes sql) {
        size_t at = 0;
        if (next_is(sql, &at, "ALTER") || next_is(sql, &at, "DROP"))
                return OF_SCHEMA;
        if (!next_is(sql, &at, "CREATE"))
                return OTHER;
        if (next_is(sql, &at, "TEMP") || next_is(sql, &at, "TEMPORARY"))
                return OTHER;
        if (!next_is(sql, &at, "TABLE"))
                return OF_SCHEMA;
        if (next_is(sql, &at, "IF")) {
                (void) next_is(sql, &at, "NOT");
                (void) next_is(sql, &at, "EXISTS");
        }
        (void) sql_text_next_token(sql, &at); /* its name, or that of the schema */
        if (next_is(sql, &at, "."))
                (void) sql_text_next_token(sql, &at);
        return next_is(sql, &at, "AS") ? FILLS_TABLE : OF_SCHEMA;
}

/* The table that was made last, as SQLite describes it. */
static void record_new_table(capture *c, sqlite3 *db, const char *sql) {
        sqlite3_stmt *stmt = NULL;
        static const char newest[] =
                "SELECT name, sql FROM main.sqlite_schema WHERE type = 'table' ORDER BY rowid DESC LIMIT 1";
        if (sqlite3_prepare_v2(db, newest, -1, &stmt, NULL) == SQLITE_OK &&
            sqlite3_step(stmt) == SQLITE_ROW) {
                capture_schema(c, (const char *) sqlite3_column_text(stmt, 1));
                capture_rows(c, (const char *) sqlite3_column_text(stmt, 0));
        } else {
                capture_schema(c, sql);
                capture_reload(c, "");
        }
        (void) sqlite3_finalize(stmt);
}

static int64_t read_number(sqlite3 *db, const char *pragma) {
        sqlite3_stmt *stmt = NULL;
        int64_t number = -1;
        if (sqlite3_prepare_v2(db, pragma, -1, &stmt, NULL) == SQLITE_OK &&
            sqlite3_step(stmt) == SQLITE_ROW)
                number = sqlite3_column_int64(stmt, 0);
        (void) sqlite3_finalize(stmt);
        return number;
}

int64_t capture_schema_number(sqlite3 *db) { return read_number(db, "PRAGMA main.schema_version"); }

header_values capture_header_values(sqlite3 *db) {
        return (header_values) { read_number(db, "PRAGMA main.user_version"),
                                 read_number(db, "PRAGMA main.application_id") };
}

static void record_pragma(capture *c, const char *name, int64_t before, int64_t now) {
        char text[24];
        (void) snprintf(text, sizeof text, "%lld", (long long) before);
        if (now != before)
                capture_state(c, OMITTED_PRAGMA, name, text);
}

void capture_header(capture *c, sqlite3 *db, header_values before) {
        const header_values now = capture_header_values(db);
        record_pragma(c, "user_version", before.user_version, now.user_version);
        record_pragma(c, "application_id", before.application_id, now.application_id);
}

void capture_statement(capture *c, sqlite3_stmt *done, int64_t before) {
        const char *sql = sqlite3_sql(done);
        if (capture_schema_number(sqlite3_db_handle(done)) == before) /* CREATE ... IF NOT EXISTS of what exists */
                return;
        const kind k = kind_of(rq_bytes_text(sql));
        if (k == OF_SCHEMA)
                capture_schema(c, sql);
        else if (k == FILLS_TABLE)
                record_new_table(c, sqlite3_db_handle(done), sql);
}
