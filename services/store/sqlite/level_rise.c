#include "sqlite/level_rise.h"

#include <stdbool.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/cleanup.h"
#include "core/sql_expressions.h"
#include "database/regexp.h"
#include "log/log.h"

/* Indexes that depend on expressions. Virtual generated columns are expressions, too. */
#define INDEXES_ON_EXPRESSIONS                                                                                         \
        "SELECT i.name, i.sql FROM main.sqlite_schema AS i WHERE i.type = 'index' AND (EXISTS (SELECT 1"               \
        " FROM pragma_index_xinfo(i.name) AS c LEFT JOIN pragma_table_xinfo(i.tbl_name) AS t ON t.cid = c.cid"         \
        " WHERE c.cid = -2 OR t.hidden = 2)"                                                                           \
        " OR EXISTS (SELECT 1 FROM pragma_index_list(i.tbl_name) AS l WHERE l.name = i.name AND l.partial))"

/* Updates that recompute stored generated columns. Every ordinary column is set to itself, so that SQLite treats all
 * that is generated from them as changed. OR IGNORE: if the new value would violate a constraint, the row keeps the old
 * one. */
#define STORED_COLUMNS                                                                                                 \
        "SELECT printf('UPDATE OR IGNORE main.\"%w\" SET %s', t.name, (SELECT group_concat(printf("                    \
        "'\"%w\" = \"%w\"', c.name, c.name)) FROM pragma_table_xinfo(t.name) AS c WHERE c.hidden = 0)), NULL"          \
        " FROM main.sqlite_schema AS t WHERE t.type = 'table' AND t.sql NOT LIKE 'CREATE VIRTUAL%'"                    \
        " AND EXISTS (SELECT 1 FROM pragma_table_xinfo(t.name) AS c WHERE c.hidden = 3)"

static const char all_indexes[] = INDEXES_ON_EXPRESSIONS " ORDER BY i.name";

static const char columns_with_math[] =
        STORED_COLUMNS " AND EXISTS (SELECT 1 FROM (VALUES ('acos'), ('asin'), ('atan'), ('cos'), ('exp'), ('ln'),"
                       " ('log'), ('pow'), ('sin'), ('tan'), ('cast'), ('format'), ('printf'), ('round'))"
                       " WHERE t.sql LIKE '%' || column1 || '%(%') ORDER BY t.name";

static const char indexes_with_regexp[] =
        INDEXES_ON_EXPRESSIONS " AND EXISTS (SELECT 1 FROM main.sqlite_schema AS s WHERE s.name IN (i.name, i.tbl_name)"
                               " AND s.sql LIKE '%regexp%') ORDER BY i.name";

static const char tables_with_regexp[] = "SELECT name, sql FROM main.sqlite_schema WHERE type = 'table' AND "
                                         "sql NOT LIKE 'CREATE VIRTUAL%' AND sql LIKE '%regexp%' ORDER BY name";

static const char temporary_objects[] = "SELECT printf('DROP %s temp.\"%w\"', type, name), NULL FROM "
                                        "temp.sqlite_schema WHERE type IN ('trigger', 'view')";

/* Whether the schema itself is the reason for an error. A function or a collation is missing, or
 * has no answer for some row. That would be so each time, on every node, and none could go on. So
 * what can't be computed anew stays as it was. */
static bool is_of_schema(int code) {
        const int primary = code & 0xff;
        return primary == SQLITE_ERROR || primary == SQLITE_CONSTRAINT || primary == SQLITE_TOOBIG ||
               primary == SQLITE_MISMATCH;
}

static int run(sqlite3 *db, const char *format, const char *name) {
        char *sql = sqlite3_mprintf(format, name);
        int code = sql == NULL ? SQLITE_NOMEM : sqlite3_exec(db, sql, NULL, NULL, NULL);
        if (code != SQLITE_OK)
                code = sqlite3_extended_errcode(db);
        if (is_of_schema(code))
                rq_log_warning("Cannot update stored results for the new SQL level: %s, in: %.300s",
                               sqlite3_errmsg(db), sql);
        sqlite3_free(sql);
        return code;
}

static int unless_of_schema(int code) { return is_of_schema(code) ? SQLITE_OK : code; }

static int run_as_it_is(sqlite3 *db, const char *sql, const char *unused) {
        (void) unused;
        return unless_of_schema(run(db, "%s", sql));
}

/* Builds an index anew. Two values that differed before may be equal now. Then a UNIQUE index can't
 * be kept, and without it writes to such rows still work. */
static int rebuild_index(sqlite3 *db, const char *name, const char *sql) {
        static const char unique[] = "CREATE UNIQUE ";
        int code = run(db, "REINDEX main.\"%w\"", name);
        if ((code & 0xff) != SQLITE_CONSTRAINT)
                return unless_of_schema(code);
        if (strncmp(sql, unique, sizeof unique - 1) != 0) { /* it belongs to a constraint of the table */
                rq_log_warning("The constraint of index %s no longer holds for all rows: the functions it calls answer "
                               "other values",
                               name);
                return SQLITE_OK;
        }
        rq_log_warning(
                "Index %s is no longer UNIQUE: the functions it calls answer other values, and two rows have the same",
                name);
        code = run(db, "DROP INDEX main.\"%w\"", name);
        return code != SQLITE_OK ? code : unless_of_schema(run(db, "CREATE %s", sql + sizeof unique - 1));
}

/* Calls act for each row of the query, but only after the query has ended: the query reads the
 * schema, which act may change. */
static int for_each(sqlite3 *db, const char *query, int (*act)(sqlite3 *, const char *, const char *)) {
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0};
        sqlite3_stmt *stmt = NULL;
        int code = sqlite3_prepare_v2(db, query, -1, &stmt, NULL);
        while (code == SQLITE_OK && (code = sqlite3_step(stmt)) == SQLITE_ROW) {
                code = SQLITE_OK;
                for (int i = 0; i < 2 && code == SQLITE_OK; i++) {
                        const char *text = (const char *) sqlite3_column_text(stmt, i);
                        if (rq_buf_append(&rows, text != NULL ? text : "", text != NULL ? strlen(text) + 1 : 1) < 0)
                                code = SQLITE_NOMEM;
                }
        }
        (void) sqlite3_finalize(stmt);
        if (code != SQLITE_DONE)
                return code;
        code = SQLITE_OK;
        for (size_t at = 0; at < rows.size && code == SQLITE_OK;) {
                const char *first = (const char *) rows.data + at, *second = first + strlen(first) + 1;
                code = act(db, first, second);
                at += strlen(first) + strlen(second) + 2;
        }
        return code;
}

/* Turns triggers, foreign keys and checks off or on. Triggers and foreign keys had their effect on
 * other tables when the rows were written. */
static int set_checks(sqlite3 *db, int triggers, int foreign_keys) {
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_TRIGGER, triggers, NULL);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, foreign_keys, NULL);
        return sqlite3_exec(db, triggers ? "PRAGMA ignore_check_constraints=OFF" : "PRAGMA ignore_check_constraints=ON",
                            NULL, NULL, NULL);
}

static int for_each_unchecked(sqlite3 *db, const char *query, int (*act)(sqlite3 *, const char *, const char *)) {
        int foreign_keys = 0;
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, -1, &foreign_keys);
        int code = set_checks(db, 0, 0);
        if (code == SQLITE_OK)
                code = for_each(db, query, act);
        const int restored = set_checks(db, 1, foreign_keys);
        return code != SQLITE_OK ? code : restored;
}

int level_rise(sqlite3 *db) {
        int code = for_each(db, temporary_objects, run_as_it_is);
        if (code == SQLITE_OK)
                code = for_each(db, all_indexes, rebuild_index);
        return code != SQLITE_OK ? code : for_each_unchecked(db, columns_with_math, run_as_it_is);
}

/* --- REGEXP ------------------------------------------------------------------------ */

/* Takes the SQL, which is NULL if memory is out. */
static int count_rows(sqlite3 *db, char *take_sql, int64_t *ret_count) {
        sqlite3_stmt *stmt = NULL;
        int code = take_sql != NULL ? sqlite3_prepare_v2(db, take_sql, -1, &stmt, NULL) : SQLITE_NOMEM;
        if (code == SQLITE_OK && (code = sqlite3_step(stmt)) == SQLITE_ROW)
                *ret_count = sqlite3_column_int64(stmt, 0);
        (void) sqlite3_finalize(stmt);
        sqlite3_free(take_sql);
        return code == SQLITE_ROW ? SQLITE_OK : code;
}

/* A pattern may be computed from the row, so only evaluating an expression shows whether it is affected. Other tables
 * are left alone, because an update would put all their rows into the change stream. */
static int correct_table(sqlite3 *db, const char *name, const char *sql) {
        regexp_rules *rules = regexp_rules_of(db);
        bool has_stale_columns = false;
        int code = SQLITE_OK;
        sql_expression e;
        rq_assert(rules != NULL && !atomic_load(&rules->is_legacy));
        for (size_t at = 0; code == SQLITE_OK && sql_expressions_next_regexp(rq_bytes_text(sql), &at, &e);) {
                int64_t false_count = 0;
                atomic_store(&rules->saw_affected, false);
                char *query = sqlite3_mprintf("SELECT sum(NOT %.*s) FROM main.\"%w\" NOT INDEXED", (int) e.text.size,
                                              (const char *) e.text.data, name);
                code = unless_of_schema(count_rows(db, query, &false_count));
                if (!atomic_load(&rules->saw_affected))
                        continue;
                has_stale_columns |= !e.is_check;
                if (e.is_check && false_count > 0)
                        rq_log_warning("Table %.100s has %lld rows that violate a CHECK, which REGEXP wrongly "
                                       "passed before version 0.6. Correct or delete the rows WHERE NOT %.*s",
                                       name, (long long) false_count, (int) (e.text.size < 300 ? e.text.size : 300),
                                       (const char *) e.text.data);
        }
        if (code != SQLITE_OK || !has_stale_columns)
                return code;
        char *query = sqlite3_mprintf("%s AND t.name = %Q", STORED_COLUMNS, name);
        code = query != NULL ? for_each_unchecked(db, query, run_as_it_is) : SQLITE_NOMEM;
        sqlite3_free(query);
        return code;
}

int level_rise_regexp(sqlite3 *db) {
        const int code = for_each(db, indexes_with_regexp, rebuild_index);
        return code != SQLITE_OK ? code : for_each(db, tables_with_regexp, correct_table);
}

int level_rise_needs_regexp(sqlite3 *db, bool *ret_needs) {
        static const char sql[] = "SELECT count(*) FROM main.sqlite_schema WHERE type IN ('table', 'index') AND "
                                  "sql LIKE '%regexp%'";
        int64_t count = 0;
        const int code = count_rows(db, sqlite3_mprintf("%s", sql), &count);
        if (code == SQLITE_OK)
                *ret_needs = count > 0;
        return code;
}
