#include "database/integrity.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"

static void finalize(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }

/* Each virtual table may have one finding that doesn't count. */
static int count_findings(sqlite3 *db, int *ret_count) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        static const char sql[] = "SELECT 1 + count(*) FROM sqlite_schema WHERE type = 'table' AND rootpage = 0";
        int code = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        if (code != SQLITE_ROW)
                return code;
        *ret_count = sqlite3_column_int(stmt, 0);
        return SQLITE_OK;
}

static bool counts(const char *finding) {
        static const char *const beginnings[] = {
                "ok", "malformed inverted index for FTS3 ", "malformed inverted index for FTS4 ",
                "unable to validate the inverted index for FTS3 ", "unable to validate the inverted index for FTS4 ",
        };
        for (size_t i = 0; i < sizeof beginnings / sizeof beginnings[0]; i++)
                if (strncmp(finding, beginnings[i], strlen(beginnings[i])) == 0)
                        return false;
        return true;
}

static int check(sqlite3 *db, const char *pragma, char ret_damage[static INTEGRITY_DAMAGE_BYTES]) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        char sql[64];
        int findings = 1;
        int code = sqlite3_exec(db, "PRAGMA ignore_check_constraints=ON", NULL, NULL, NULL);
        if (code == SQLITE_OK)
                code = count_findings(db, &findings);
        if (code != SQLITE_OK)
                return code;
        (void) snprintf(sql, sizeof sql, "PRAGMA %s(%d)", pragma, findings);
        code = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);
        if (code != SQLITE_OK)
                return code;
        while ((code = sqlite3_step(stmt)) == SQLITE_ROW) {
                const char *finding = (const char *) sqlite3_column_text(stmt, 0);
                if (finding == NULL)
                        return SQLITE_NOMEM;
                if (counts(finding)) {
                        (void) snprintf(ret_damage, INTEGRITY_DAMAGE_BYTES, "%s", finding);
                        return SQLITE_OK;
                }
        }
        ret_damage[0] = '\0';
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

int integrity_check(sqlite3 *db, char ret_damage[static INTEGRITY_DAMAGE_BYTES]) {
        return check(db, "integrity_check", ret_damage);
}

int integrity_check_quickly(sqlite3 *db, char ret_damage[static INTEGRITY_DAMAGE_BYTES]) {
        return check(db, "quick_check", ret_damage);
}
