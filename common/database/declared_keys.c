#include "database/declared_keys.h"

#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"

int declared_keys_count_tables(sqlite3 *db) {
        sqlite3_stmt *stmt = NULL;
        int count = -1;
        if (sqlite3_prepare_v2(db, "SELECT count(*) FROM (" DECLARED_KEYS_TABLES_SQL ")", -1, &stmt, NULL) ==
                    SQLITE_OK &&
            sqlite3_step(stmt) == SQLITE_ROW)
                count = sqlite3_column_int(stmt, 0);
        (void) sqlite3_finalize(stmt);
        return count;
}

static void finalize(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }

/* Copies the first value that a query about the table yields, or "". */
static int ask(sqlite3 *db, const char *sql, const char *table, char ret_text[static DECLARED_KEYS_TEXT_BYTES]) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        int code = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_bind_text(stmt, 1, table, -1, SQLITE_STATIC);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        if (code != SQLITE_ROW && code != SQLITE_DONE)
                return code & 0xff;
        const char *text = code == SQLITE_ROW ? (const char *) sqlite3_column_text(stmt, 0) : "";
        if (text == NULL)
                return SQLITE_NOMEM;
        (void) snprintf(ret_text, DECLARED_KEYS_TEXT_BYTES, "%s", text);
        return SQLITE_OK;
}

int declared_keys_find_fault(sqlite3 *db, const char *table, char ret_fault[static DECLARED_KEYS_TEXT_BYTES]) {
        static const char missing_parent[] =
                "SELECT printf('\"%.60s\" references the table \"%.60s\", which does not exist', ?1, k.\"table\") "
                "FROM pragma_foreign_key_list(?1, 'main') k WHERE NOT EXISTS (SELECT 1 FROM main.sqlite_schema s "
                "WHERE s.type IN ('table', 'view') AND s.name = k.\"table\" COLLATE NOCASE)";
        RQ_CLEANUP(finalize) sqlite3_stmt *check = NULL;
        /* SQLite finds a mismatch when it compiles the check. */
        char *sql = sqlite3_mprintf("PRAGMA main.foreign_key_check(%Q)", table);
        const int code = (sql != NULL ? sqlite3_prepare_v2(db, sql, -1, &check, NULL) : SQLITE_NOMEM) & 0xff;
        sqlite3_free(sql);
        if (code != SQLITE_OK && code != SQLITE_ERROR)
                return code;
        if (code == SQLITE_OK || strstr(sqlite3_errmsg(db), "foreign key mismatch") == NULL)
                return ask(db, missing_parent, table, ret_fault);
        (void) snprintf(ret_fault, DECLARED_KEYS_TEXT_BYTES,
                        "%.140s: the parent key must exist, and have a unique index", sqlite3_errmsg(db));
        return SQLITE_OK;
}

static int survey_table(sqlite3 *db, const char *table, declared_keys *keys) {
        static const char cascades[] = "SELECT 1 FROM pragma_foreign_key_list(?1, 'main') WHERE "
                                       "on_delete NOT IN ('NO ACTION', 'RESTRICT') OR "
                                       "on_update NOT IN ('NO ACTION', 'RESTRICT')";
        char found[DECLARED_KEYS_TEXT_BYTES];
        int code = ask(db, cascades, table, found);
        if (code == SQLITE_OK && found[0] != '\0') {
                keys->cascading_count++;
                (void) snprintf(keys->cascading_table, sizeof keys->cascading_table, "%s", table);
        }
        if (code == SQLITE_OK)
                code = declared_keys_find_fault(db, table, found);
        if (code == SQLITE_OK && found[0] != '\0') {
                keys->faulty_count++;
                memcpy(keys->fault, found, strlen(found) + 1);
        }
        return code;
}

int declared_keys_survey(sqlite3 *db, declared_keys *ret_keys) {
        RQ_CLEANUP(finalize) sqlite3_stmt *tables = NULL;
        declared_keys keys = {0};
        int code = sqlite3_prepare_v2(db, DECLARED_KEYS_TABLES_SQL " ORDER BY s.rowid", -1, &tables, NULL);
        while (code == SQLITE_OK && (code = sqlite3_step(tables)) == SQLITE_ROW) {
                const char *table = (const char *) sqlite3_column_text(tables, 0);
                code = table != NULL ? survey_table(db, table, &keys) : SQLITE_NOMEM;
        }
        if (code != SQLITE_DONE)
                return code & 0xff;
        *ret_keys = keys;
        return SQLITE_OK;
}
