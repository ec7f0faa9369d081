#include "full/database_check.h"

#include <sqlite3.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "database/declared_keys.h"
#include "database/integrity.h"

enum { STEPS_EACH = 100000 }; /* of SQLite's program, between two looks at stop */

static void closep(sqlite3 **db) { (void) sqlite3_close(*db); }
static void finalizep(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }

static int on_progress(void *arg) { return atomic_load((const atomic_bool *) arg); }

static rq_err error_of(sqlite3 *db, int code, rq_buf *problem) {
        switch (code & 0xff) {
        case SQLITE_INTERRUPT: return RQ_ECANCELED;
        case SQLITE_NOMEM: return RQ_ENOMEM;
        case SQLITE_CORRUPT:
        case SQLITE_NOTADB:
                return rq_buf_printf(problem, "it is damaged (%s): use another backup", sqlite3_errmsg(db)) < 0
                               ? RQ_ENOMEM : RQ_ECORRUPT;
        default:
                return rq_buf_printf(problem, "cannot check the copy: %s", sqlite3_errmsg(db)) < 0 ? RQ_ENOMEM : RQ_EIO;
        }
}

/* An extension may have defined a built-in function with other results. Then an index that doesn't match its table
 * is no proof of damage. */
static bool may_need_extension(const char *path) {
        RQ_CLEANUP(closep) sqlite3 *db = NULL;
        RQ_CLEANUP(finalizep) sqlite3_stmt *stmt = NULL;
        return integrity_open(path, false, &db) == SQLITE_OK &&
               sqlite3_exec(db, "PRAGMA ignore_check_constraints=ON", NULL, NULL, NULL) == SQLITE_OK &&
               sqlite3_prepare_v2(db, "PRAGMA integrity_check", -1, &stmt, NULL) == SQLITE_ERROR;
}

static rq_err check_content(sqlite3 *db, const char *path, database_facts *facts, rq_buf *problem) {
        char damage[INTEGRITY_DAMAGE_BYTES];
        const int code = integrity_check_stored(db, damage);
        if ((code & 0xff) == SQLITE_ERROR) { /* the extensions of the node have it */
                (void) snprintf(facts->missing, sizeof facts->missing, "%s", sqlite3_errmsg(db));
                return RQ_OK;
        }
        if (code != SQLITE_OK)
                return error_of(db, code, problem);
        if (damage[0] == '\0')
                return RQ_OK;
        if (!integrity_is_page_damage(damage) && may_need_extension(path)) {
                (void) snprintf(facts->missing, sizeof facts->missing, "with the built-in REGEXP and UUID functions: "
                                "%.70s", damage);
                return RQ_OK;
        }
        return rq_buf_printf(problem, "it is damaged (%s): use another backup", damage) < 0 ? RQ_ENOMEM : RQ_ECORRUPT;
}

static rq_err count_tables(sqlite3 *db, database_facts *facts, rq_buf *problem) {
        RQ_CLEANUP(finalizep) sqlite3_stmt *stmt = NULL;
        static const char sql[] = "SELECT count(*), sum(name NOT GLOB 'sqlite_*') FROM sqlite_schema "
                                  "WHERE type = 'table'";
        declared_keys keys = {0};
        int code = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        if (code != SQLITE_ROW)
                return error_of(db, code, problem);
        facts->has_tables = sqlite3_column_int(stmt, 0) != 0;
        facts->tables = (uint32_t) sqlite3_column_int(stmt, 1);
        code = declared_keys_survey(db, &keys);
        if (code != SQLITE_OK && code != SQLITE_ERROR)
                return error_of(db, code, problem);
        facts->needs_keys_choice = keys.cascading_count + keys.faulty_count > 0;
        return RQ_OK;
}

rq_err database_check(const char *path, const atomic_bool *stop, database_facts *ret_facts, rq_buf *problem) {
        RQ_CLEANUP(closep) sqlite3 *db = NULL;
        database_facts facts = {0};
        const int code = integrity_open(path, true, &db);
        if (code != SQLITE_OK)
                return db == NULL ? RQ_ENOMEM : error_of(db, code, problem);
        if (stop != NULL)
                sqlite3_progress_handler(db, STEPS_EACH, on_progress, (void *) (uintptr_t) stop);
        rq_err r = count_tables(db, &facts, problem);
        if (r >= 0)
                r = check_content(db, path, &facts, problem);
        if (r >= 0)
                *ret_facts = facts;
        return r;
}
