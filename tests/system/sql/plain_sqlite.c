/* The SQLite that this build has, and nothing else: what tests/system/sql/sql_property.py holds a node against. Reads
 * texts of SQL that end with NUL, runs each on a database in memory, and answers with lines that end with a single dot:
 *   S                                  the next statement of the text
 *   E message                          it failed, maybe behind some rows
 *   N name <tab> name ...              columns
 *   R value <tab> value ...            a row: n, i (decimal), r (hexadecimal), t and b (hexadecimal bytes)
 *   D                                  a new row has an id that SQLite may have drawn at random
 *   C changes last-rowid in-transaction
 * Options: fk for foreign keys.
 * In one thing it is a node, not SQLite: "PRAGMA foreign_keys=" also works within a transaction, until a rollback
 * (docs/internals/sessions.md#state). */
#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void put_hex(const unsigned char *data, int size) {
        for (int i = 0; i < size; i++)
                (void) printf("%02x", data[i]);
}

static void put_value(sqlite3_stmt *stmt, int i) {
        switch (sqlite3_column_type(stmt, i)) {
        case SQLITE_INTEGER:
                (void) printf("i%lld", (long long) sqlite3_column_int64(stmt, i));
                break;
        case SQLITE_FLOAT:
                (void) printf("r%a", sqlite3_column_double(stmt, i));
                break;
        case SQLITE_NULL:
                (void) putchar('n');
                break;
        default:
                (void) putchar(sqlite3_column_type(stmt, i) == SQLITE_TEXT ? 't' : 'b');
                put_hex(sqlite3_column_blob(stmt, i), sqlite3_column_bytes(stmt, i));
        }
}

static void put_row(sqlite3_stmt *stmt, bool names) {
        const int count = sqlite3_column_count(stmt);
        (void) fputs(names ? "N " : "R ", stdout);
        for (int i = 0; i < count; i++) {
                if (i > 0)
                        (void) putchar('\t');
                if (names)
                        put_hex((const unsigned char *) sqlite3_column_name(stmt, i),
                                (int) strlen(sqlite3_column_name(stmt, i)));
                else
                        put_value(stmt, i);
        }
        (void) putchar('\n');
}

static void fail(sqlite3 *db) { (void) printf("E %s\n", sqlite3_errmsg(db)); }

/* Behind a row with the largest id, SQLite draws ids from the lower half of the positive numbers. The same statement
 * may delete either row, so only this hook sees it. */
static void on_row(void *arg, int action, const char *schema, const char *table, sqlite3_int64 id) {
        bool *had_largest = arg;
        (void) schema;
        (void) table;
        if (id == INT64_MAX)
                *had_largest = true;
        else if (*had_largest && action == SQLITE_INSERT && id > UINT32_MAX && id <= INT64_MAX / 2 + 1)
                (void) puts("D");
}

static int foreign_keys_before = -1; /* the setting that the open transaction has changed, or -1 */
static bool has_rolled_back;

static void on_rollback(void *arg) {
        (void) arg;
        has_rolled_back = true;
}

static void end_statement(sqlite3 *db, sqlite3_stmt *stmt) {
        (void) sqlite3_finalize(stmt);
        if (has_rolled_back)
                (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, foreign_keys_before, NULL);
        if (sqlite3_get_autocommit(db))
                foreign_keys_before = -1;
        has_rolled_back = false;
}

/* Within a transaction SQLite overlooks "PRAGMA foreign_keys=ON" and "=OFF". A node heeds them, or says why it
 * can't. */
static bool set_foreign_keys(sqlite3 *db, const char *sql) {
        const char *value = strstr(sql, "PRAGMA foreign_keys=");
        int on = 0, open = 0, high = 0;
        if (value == NULL || sqlite3_get_autocommit(db))
                return true;
        value += strlen("PRAGMA foreign_keys=");
        const int wanted = strncmp(value, "ON", 2) == 0;
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, -1, &on);
        (void) sqlite3_db_status(db, SQLITE_DBSTATUS_DEFERRED_FKS, &open, &high, 0);
        if (on != wanted && open != 0) {
                (void) printf("E PRAGMA foreign_keys=%s can't be done while a row misses the one that it refers to\n",
                              wanted ? "ON" : "OFF");
                return false;
        }
        if (foreign_keys_before < 0)
                foreign_keys_before = on;
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, wanted, NULL);
        return true;
}

/* As a client sees several statements in one text: the last one answers. */
static void run(sqlite3 *db, const char *sql) {
        while (*sql != '\0') {
                sqlite3_stmt *stmt = NULL;
                if (sqlite3_prepare_v2(db, sql, -1, &stmt, &sql) != SQLITE_OK) {
                        fail(db);
                        return;
                }
                if (stmt == NULL)
                        continue;
                (void) puts("S");
                if (!set_foreign_keys(db, sqlite3_sql(stmt))) {
                        (void) sqlite3_finalize(stmt);
                        return;
                }
                int code = sqlite3_step(stmt);
                if (sqlite3_column_count(stmt) > 0)
                        put_row(stmt, true);
                for (; code == SQLITE_ROW; code = sqlite3_step(stmt))
                        put_row(stmt, false);
                if (code != SQLITE_DONE)
                        fail(db);
                end_statement(db, stmt);
                if (code != SQLITE_DONE)
                        return;
        }
}

int main(int argc, char **argv) {
        sqlite3 *db;
        char *text = NULL;
        size_t capacity = 0;
        bool had_largest = false;
        if (sqlite3_open(":memory:", &db) != SQLITE_OK)
                return EXIT_FAILURE;
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, argc > 1 && strcmp(argv[1], "fk") == 0, NULL);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_DQS_DDL, 0, NULL); /* docs/sql.md */
        (void) sqlite3_rollback_hook(db, on_rollback, NULL);
        (void) sqlite3_update_hook(db, on_row, &had_largest);
        while (getdelim(&text, &capacity, '\0', stdin) > 0) {
                if (text[0] == '.') /* ".1" and ".0" switch foreign keys, also within a transaction */
                        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, text[1] == '1', NULL);
                else
                        run(db, text);
                (void) printf("C %lld %lld %d\n.\n", (long long) sqlite3_changes64(db),
                              (long long) sqlite3_last_insert_rowid(db), !sqlite3_get_autocommit(db));
                (void) fflush(stdout);
        }
        free(text);
        return sqlite3_close(db) == SQLITE_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}
