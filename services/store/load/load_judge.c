#include "load/load_judge.h"

#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "sqlite/bundled_functions.h"
#include "sqlite/connection.h"
#include "sqlite/extensions.h"

enum { STEPS_PER_BEAT = 1000 };

#define OR_FORCE "To load it as it is, use rqctl load --force, or ?force"

static void finalize(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }
static void close_database(sqlite3 **db) { (void) sqlite3_close(*db); }

/* --- foreign keys ------------------------------------------------------------------ */

/* A table that hides a pragma's name makes the survey fail in the same way on all nodes. Nothing is found then. */
static int survey_keys(sqlite3 *db, const load_demands *demands, declared_keys *ret_keys) {
        const int code = demands->working_keys ? declared_keys_survey(db, ret_keys) : SQLITE_OK;
        return code == SQLITE_ERROR ? SQLITE_OK : code;
}

static int judge_keys(sqlite3 *db, const load_demands *demands, const declared_keys *before,
                      char refusal[static LOAD_REFUSAL_BYTES]) {
        declared_keys keys = {0};
        const int code = survey_keys(db, demands, &keys);
        if (keys.faulty_count > before->faulty_count)
                (void) snprintf(refusal, LOAD_REFUSAL_BYTES,
                                "a foreign key cannot work, so writes to its table would fail: %s. Correct the "
                                "schema, or run rqctl foreign-keys off first", keys.fault);
        else if (demands->chosen_keys && keys.cascading_count > before->cascading_count)
                (void) snprintf(refusal, LOAD_REFUSAL_BYTES,
                                "a foreign key of \"%.80s\" has an action such as ON DELETE CASCADE, and the file does "
                                "not say whether its application enforces foreign keys. If it does, run rqctl "
                                "foreign-keys on, and load again. If it does not (the default of SQLite and rqlite), "
                                "run rqctl foreign-keys off instead", keys.cascading_table);
        return code;
}

/* --- full-text indexes with external content --------------------------------------- */

static int list_indexes(sqlite3 *db, const load_demands *demands, rq_buf *names) {
        static const char sql[] = "SELECT name FROM main.sqlite_schema AS s WHERE type = 'table' AND "
                                  "lower(sql) GLOB 'create virtual table*using*fts*content*=*' AND "
                                  "NOT EXISTS (SELECT 1 FROM main.sqlite_schema "
                                  "WHERE name = s.name || '_content' COLLATE NOCASE)";
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        if (!demands->matching_indexes)
                return SQLITE_OK;
        int code = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);
        while (code == SQLITE_OK && (code = sqlite3_step(stmt)) == SQLITE_ROW) {
                const char *name = (const char *) sqlite3_column_text(stmt, 0);
                code = name != NULL && rq_buf_append(names, name, strlen(name) + 1) >= 0 ? SQLITE_OK : SQLITE_NOMEM;
        }
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

/* Returns the name at *at, and moves past it. NULL: there are no more. */
static const char *next_name(const rq_buf *names, size_t *at) {
        if (*at >= names->size)
                return NULL;
        const char *name = (const char *) names->data + *at;
        *at += strlen(name) + 1;
        return name;
}

static bool has_name(const rq_buf *names, const char *wanted) {
        size_t at = 0;
        for (const char *name; (name = next_name(names, &at)) != NULL;)
                if (strcmp(name, wanted) == 0)
                        return true;
        return false;
}

/* The format has the index's name twice. Returns SQLITE_ROW, SQLITE_DONE or an extended error code. */
static int run(sqlite3 *db, const char *format, const char *index) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        char *sql = sqlite3_mprintf(format, index, index);
        if (sql == NULL)
                return SQLITE_NOMEM;
        int code = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);
        sqlite3_free(sql);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        return code == SQLITE_ROW || code == SQLITE_DONE ? code : sqlite3_extended_errcode(db);
}

static bool is_sql_error(int code) { return (code & 0xff) == SQLITE_ERROR; }

/* SQLITE_CORRUPT_VTAB: it doesn't match. One that can't be compared, as without its table, counts as SQLITE_OK. */
static int compare_index(sqlite3 *db, const char *index) {
        /* FTS5 compares with the content only if rank is 1. FTS4 has no such column, and always does. */
        int code = run(db, "INSERT INTO main.\"%w\"(\"%w\", rank) VALUES('integrity-check', 1)", index);
        if (is_sql_error(code))
                code = run(db, "INSERT INTO main.\"%w\"(\"%w\") VALUES('integrity-check')", index);
        return code == SQLITE_DONE || is_sql_error(code) ? SQLITE_OK : code;
}

static void refuse_index(const char *index, char refusal[static LOAD_REFUSAL_BYTES]) {
        (void) snprintf(refusal, LOAD_REFUSAL_BYTES,
                        "the full-text index \"%.60s\" does not match its table, so searches could return wrong rows. "
                        "Run INSERT INTO \"%.60s\"(\"%.60s\") VALUES('rebuild') at the source. " OR_FORCE,
                        index, index, index);
}

/* An index of only some rows may be intended, and a rebuild would make the others searchable. */
static int repair_index(sqlite3 *db, const char *index, char refusal[static LOAD_REFUSAL_BYTES]) {
        int code = run(db, "SELECT 1 WHERE (SELECT count(*) FROM main.\"%w_docsize\") BETWEEN 1 AND "
                           "(SELECT count(*) - 1 FROM main.\"%w\")", index);
        if (code == SQLITE_DONE || is_sql_error(code))
                code = run(db, "INSERT INTO main.\"%w\"(\"%w\") VALUES('rebuild')", index);
        if (code != SQLITE_ROW && code != SQLITE_CORRUPT_VTAB && !is_sql_error(code))
                return code == SQLITE_DONE ? SQLITE_OK : code;
        refuse_index(index, refusal);
        return SQLITE_OK;
}

static int judge(sqlite3 *db, const load_demands *demands, const load_baseline *before, bool repairs,
                 char refusal[static LOAD_REFUSAL_BYTES]) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        const char *index;
        refusal[0] = '\0';
        int code = judge_keys(db, demands, &before->keys, refusal);
        if (code == SQLITE_OK)
                code = list_indexes(db, demands, &names);
        for (size_t at = 0; code == SQLITE_OK && refusal[0] == '\0' && (index = next_name(&names, &at)) != NULL;) {
                code = has_name(&before->indexes, index) ? SQLITE_OK : compare_index(db, index);
                if (code == SQLITE_CORRUPT_VTAB && repairs) {
                        code = repair_index(db, index, refusal);
                } else if (code == SQLITE_CORRUPT_VTAB) {
                        refuse_index(index, refusal);
                        code = SQLITE_OK;
                }
        }
        return code;
}

/* --- SQL and files ----------------------------------------------------------------- */

int load_baseline_take(sqlite3 *db, const load_demands *demands, load_baseline *ret_baseline) {
        const int code = survey_keys(db, demands, &ret_baseline->keys);
        return code != SQLITE_OK ? code : list_indexes(db, demands, &ret_baseline->indexes);
}

int load_judge_sql(sqlite3 *db, const load_demands *demands, const load_baseline *before,
                   char ret_refusal[static LOAD_REFUSAL_BYTES]) {
        return judge(db, demands, before, true, ret_refusal);
}

static int on_progress(void *arg) {
        pulse_beat(arg);
        return 0;
}

/* An index's content may be a view. If that calls a function, such as date('now'), nodes could disagree. */
static int on_authorize(void *, int action, const char *, const char *, const char *, const char *view) {
        return action == SQLITE_FUNCTION && view != NULL ? SQLITE_DENY : SQLITE_OK;
}

/* The connection is writable because an index checks itself in an INSERT. That writes nothing, and the open transaction
 * would keep it from the file if it did. */
rq_err load_judge_file(files *f, const char *path, const load_demands *demands, pulse *progress,
                       char ret_refusal[static LOAD_REFUSAL_BYTES]) {
        RQ_CLEANUP(close_database) sqlite3 *db = NULL;
        ret_refusal[0] = '\0';
        if (!demands->working_keys && !demands->matching_indexes)
                return RQ_OK;
        int code = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_exec(db, "PRAGMA journal_mode=MEMORY; PRAGMA cache_spill=OFF; PRAGMA cache_size=-2048; "
                                        "BEGIN", NULL, NULL, NULL);
        rq_err r = code == SQLITE_OK ? extensions_load(files_extensions(f), db) : connection_error(code);
        if (r >= 0)
                r = bundled_functions_install(db, files_extensions(f));
        if (r < 0)
                return r;
        (void) sqlite3_set_authorizer(db, on_authorize, NULL);
        sqlite3_progress_handler(db, STEPS_PER_BEAT, on_progress, progress);
        pulse_begin(progress);
        code = judge(db, demands, &(load_baseline) {0}, false, ret_refusal) & 0xff;
        pulse_end(progress);
        if (code == SQLITE_NOMEM || code == SQLITE_IOERR || code == SQLITE_FULL || code == SQLITE_CANTOPEN)
                return code == SQLITE_NOMEM ? RQ_ENOMEM : RQ_EIO;
        if (code != SQLITE_OK)
                (void) snprintf(ret_refusal, LOAD_REFUSAL_BYTES, "cannot check the file's schema: %s. " OR_FORCE,
                                sqlite3_errstr(code));
        return RQ_OK;
}
