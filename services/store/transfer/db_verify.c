#include "transfer/db_verify.h"

#include <errno.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "compare/index_sums.h"
#include "core/database_header.h"
#include "database/integrity.h"
#include "database/regexp.h"
#include "disk/files_io.h"
#include "log/log.h"
#include "sqlite/bundled_functions.h"
#include "sqlite/connection.h"
#include "sqlite/extensions.h"
#include "sqlite/level_rise.h"
#include "transfer/db_copy.h"

enum { STEPS_TO_LOOK = 1000 }; /* steps between two looks at the flag */

typedef struct verdict {
        char *problem; /* DB_VERIFY_PROBLEM_BYTES */
        rq_err error;  /* an error of this machine */
        bool is_wal;   /* the file was written in that mode */
        bool has_odd_index; /* an index has other values than its table */
        bool has_unchecked_indexes;
} verdict;

__attribute__((format(printf, 2, 3)))
static bool bad(verdict *v, const char *format, ...) {
        va_list args;
        va_start(args, format);
        (void) vsnprintf(v->problem, DB_VERIFY_PROBLEM_BYTES, format, args);
        va_end(args);
        return false;
}

/* --- content ------------------------------------------------------------------- */

static void close_database(sqlite3 **db) {
        (void) sqlite3_close(*db);
        *db = NULL;
}

static void finalize(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }

/* Says that the file is damaged. The reason is often a missing file: what lies beside a database in
 * use is part of it, and is left behind when the database is copied. */
static bool damaged(verdict *v, const char *how) {
        return bad(v,
                   "damaged: %.90s. If a file with the same name and %s behind it lay beside it when it was copied: "
                   "let sqlite3 open both together, then load it",
                   how, v->is_wal ? "-wal" : "-journal");
}

/* Judges SQLite's words. The file may be sound, but made for a program with collations or modules
 * of its own. */
static bool judge_words(verdict *v, const char *words) {
        static const char *const parts[][2] = {
                { "no such collation sequence: ", "collation" },
                { "no such module: ", "module" },
                { "no such function: ", "function" },
                { "unknown function: ", "function" },
        };
        for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
                if (strncmp(words, parts[i][0], strlen(parts[i][0])) == 0)
                        return bad(v,
                                   "its schema uses the %s %.60s, which rq does not provide: load an extension that "
                                   "defines it (-extensions-path), or remove it from the schema",
                                   parts[i][1], words + strlen(parts[i][0]));
        return damaged(v, words);
}

/* Judges SQLite's code. Damage is the file's fault; an error that may pass is the machine's. */
static bool failed(verdict *v, sqlite3 *db, int code) {
        switch (code & 0xff) {
        case SQLITE_NOMEM:
        case SQLITE_FULL:
        case SQLITE_IOERR:
        case SQLITE_CANTOPEN:
        case SQLITE_BUSY:
        case SQLITE_LOCKED:
        case SQLITE_PERM:
                v->error = connection_error(code);
                return false;
        case SQLITE_INTERRUPT:
                v->error = RQ_ECANCELED;
                return false;
        default:
                return judge_words(v, db != NULL ? sqlite3_errmsg(db) : sqlite3_errstr(code));
        }
}

static bool prepare(verdict *v, sqlite3 *db, const char *sql, sqlite3_stmt **ret_stmt) {
        int code = sqlite3_prepare_v2(db, sql, -1, ret_stmt, NULL);
        return code == SQLITE_OK || failed(v, db, code);
}

/* Looks into indexes, too: a damaged one would make a later write stop every node's store. */
static bool check_integrity(verdict *v, sqlite3 *db, const db_verify_rules *rules) {
        char damage[INTEGRITY_DAMAGE_BYTES];
        int code = integrity_check(db, damage);
        v->has_unchecked_indexes = rules->any_column && (code == SQLITE_ERROR || code == SQLITE_TOOBIG);
        if (v->has_unchecked_indexes)
                code = integrity_check_stored(db, damage);
        if (code != SQLITE_OK)
                return failed(v, db, code);
        v->has_odd_index = strstr(damage, " missing from index ") != NULL ||
                           (rules->corrected_regexp && strstr(damage, "wrong # of entries in index ") != NULL);
        return damage[0] == '\0' || damaged(v, damage);
}

/* Looks for the largest rowid in a table. rowid: a name for it that no column of the table has. */
static bool check_table(verdict *v, sqlite3 *db, const char *table, const char *rowid) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        char *sql = sqlite3_mprintf("SELECT 1 FROM main.\"%w\" WHERE %s = 9223372036854775807", table, rowid);
        if (sql == NULL) {
                v->error = RQ_ENOMEM;
                return false;
        }
        int code = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);
        sqlite3_free(sql);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        else if ((code & 0xff) == SQLITE_ERROR)
                return true; /* a function is missing, so nothing can be said of the table */
        if (code == SQLITE_DONE)
                return true;
        if (code == SQLITE_ROW)
                return bad(v,
                           "table %.100s has the rowid 9223372036854775807 without AUTOINCREMENT: ids after it would "
                           "be random",
                           table);
        return failed(v, db, code);
}

/* Looks for the largest rowid in tables without AUTOINCREMENT. An unchanged SQLite draws the ids
 * after it at random (hazard 8). */
static bool check_rowids(verdict *v, sqlite3 *db) {
        RQ_CLEANUP(finalize) sqlite3_stmt *tables = NULL;
        if (!prepare(v, db,
                     "SELECT l.name, (SELECT column1 FROM (VALUES('rowid'), ('_rowid_'), ('oid')) WHERE NOT EXISTS"
                     " (SELECT 1 FROM pragma_table_xinfo(l.name, 'main') AS c WHERE c.name = column1 COLLATE NOCASE) "
                     "LIMIT 1)"
                     " FROM pragma_table_list AS l JOIN sqlite_schema AS s ON s.name = l.name AND s.type = 'table'"
                     " WHERE l.schema = 'main' AND l.type = 'table' AND l.wr = 0 AND s.sql NOT LIKE '%AUTOINCREMENT%'",
                     &tables))
                return false;
        int code;
        while ((code = sqlite3_step(tables)) == SQLITE_ROW) {
                const char *name = (const char *) sqlite3_column_text(tables, 0);
                const char *rowid = (const char *) sqlite3_column_text(tables, 1);
                /* If columns have all three names of the rowid, nothing can be said. */
                if (name != NULL && rowid != NULL && !check_table(v, db, name, rowid))
                        return false;
        }
        return code == SQLITE_DONE || failed(v, db, code);
}

static int on_progress(void *arg) {
        const db_verify_rules *rules = arg;
        pulse_beat(rules->pulse);
        return rules->stop != NULL && atomic_load_explicit(rules->stop, memory_order_relaxed);
}

static bool open_database(verdict *v, const char *path, const db_verify_rules *rules, int flags, const char *pragmas,
                          sqlite3 **ret_db) {
        int code = sqlite3_open_v2(path, ret_db, flags | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_exec(*ret_db, pragmas, NULL, NULL, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_db_config(*ret_db, SQLITE_DBCONFIG_TRUSTED_SCHEMA, rules->any_function ? 1 : 0, NULL);
        if (code != SQLITE_OK)
                return failed(v, *ret_db, code);
        sqlite3_progress_handler(*ret_db, STEPS_TO_LOOK, on_progress, (void *) (uintptr_t) rules);
        v->error = extensions_load(rules->extensions, *ret_db);
        if (v->error >= 0 && rules->bundled_functions)
                v->error = bundled_functions_install(*ret_db, rules->extensions);
        if (v->error >= 0 && !rules->corrected_regexp)
                v->error = connection_error(regexp_keep_legacy(*ret_db));
        return v->error >= 0;
}

static const char pragmas_of_check[] = "PRAGMA cache_size=-2048; PRAGMA cell_size_check=ON; PRAGMA temp_store=MEMORY; "
                                       "PRAGMA query_only=ON;";

typedef struct file_to_check {
        const char *path;
        const db_verify_rules *rules;
} file_to_check;

static sqlite3 *open_once_more(void *arg) {
        const file_to_check *file = arg;
        char problem[DB_VERIFY_PROBLEM_BYTES];
        verdict unused = { .problem = problem };
        RQ_CLEANUP(close_database) sqlite3 *db = NULL;
        return open_database(&unused, file->path, file->rules, SQLITE_OPEN_READONLY, pragmas_of_check, &db)
                       ? RQ_TAKE(db, NULL)
                       : NULL;
}

static bool check_content(verdict *v, const char *path, const db_verify_rules *rules) {
        RQ_CLEANUP(close_database) sqlite3 *db = NULL;
        file_to_check file = { .path = path, .rules = rules };
        if (!open_database(v, path, rules, SQLITE_OPEN_READONLY, pragmas_of_check, &db))
                return false;
        if (!index_sums_agree(db, open_once_more, &file, rules->stop, rules->pulse)) {
                /* Each row is looked up in each index: what leads to the leaves of 25 million rows fits into the
                 * cache. */
                connection_set_cache(db, -10240);
                if (!check_integrity(v, db, rules))
                        return false;
        }
        return rules->any_rowid || check_rowids(v, db);
}

/* Builds the indexes of the file anew, without a journal. If this machine fails halfway, the file is no longer the one
 * that the other nodes judge. It is then unlinked, so that no later call mistakes it for a damaged upload. */
static bool rebuild(verdict *v, const char *path, const db_verify_rules *rules) {
        RQ_CLEANUP(close_database) sqlite3 *db = NULL;
        static const char pragmas[] = "PRAGMA cache_size=-2048; PRAGMA cell_size_check=ON; PRAGMA journal_mode=OFF; "
                                      "PRAGMA synchronous=OFF; BEGIN;";
        if (!open_database(v, path, rules, SQLITE_OPEN_READWRITE, pragmas, &db))
                return false;
        int code = v->has_odd_index ? level_rise(db) : sqlite3_exec(db, "REINDEX", NULL, NULL, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_exec(db, "COMMIT", NULL, NULL, NULL);
        if (code == SQLITE_OK)
                return true;
        (void) failed(v, db, code);
        if (v->error < 0 && unlink(path) == 0 && v->error != RQ_ECANCELED)
                (void) rq_log_error(v->error,
                                    "Cannot rebuild the indexes of a loaded file. If this node stops applying writes, "
                                    "remove the cause and restart rq-store, which reads the file from the log again");
        return false;
}

rq_err db_verify(int fd, const char *path, const db_verify_rules *rules,
                 char ret_problem[static DB_VERIFY_PROBLEM_BYTES]) {
        verdict v = { .problem = ret_problem };
        uint8_t bytes[DATABASE_HEADER_BYTES];
        char bad_header[DATABASE_HEADER_PROBLEM_BYTES];
        database_header header;
        struct stat st;
        size_t size;
        ret_problem[0] = '\0';
        if (fstat(fd, &st) < 0)
                return files_io_error(errno);
        if (st.st_nlink == 0)
                return RQ_EIO; /* see rebuild() */
        rq_err r = files_io_read_at(&files_io_kernel, fd, bytes, sizeof bytes, 0, &size);
        if (r < 0)
                return r;
        if (!database_header_judge(bytes, size, (uint64_t) st.st_size, &header, bad_header)) {
                (void) bad(&v, "%s", bad_header);
        } else {
                v.is_wal = header.is_wal;
                v.error = db_copy_set_journal(fd, DB_ROLLBACK);
                pulse_begin(rules->pulse);
                if (v.error >= 0 && !check_content(&v, path, rules) && v.error >= 0 && v.has_odd_index &&
                    rules->may_rebuild && rebuild(&v, path, rules)) {
                        ret_problem[0] = '\0';
                        (void) check_content(&v, path, rules);
                }
                if (v.error >= 0 && ret_problem[0] == '\0' && v.has_unchecked_indexes)
                        (void) rebuild(&v, path, rules);
                pulse_end(rules->pulse);
        }
        return v.error;
}
