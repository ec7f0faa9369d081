#include "sqlite/declared_keys.h"

#include <stddef.h>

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
