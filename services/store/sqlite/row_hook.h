/* Shares SQLite's single pre-update hook among several listeners on one connection. The hook is installed only while
 * there is a listener. Use it from the thread that owns the connection, between statements. */
#ifndef RQ_STORE_ROW_HOOK_H
#define RQ_STORE_ROW_HOOK_H

#include <sqlite3.h>

/* Has the arguments of the callback of sqlite3_preupdate_hook(). */
typedef void row_hook_fn(void *arg, sqlite3 *db, int op, const char *schema, const char *table, sqlite3_int64 old_id,
                         sqlite3_int64 new_id);

/* sqlite3.h declares these only with SQLITE_ENABLE_PREUPDATE_HOOK, which is defined for the library alone. */
void *sqlite3_preupdate_hook(sqlite3 *db, row_hook_fn *hook, void *arg);
int sqlite3_preupdate_old(sqlite3 *db, int i, sqlite3_value **ret_value);
int sqlite3_preupdate_new(sqlite3 *db, int i, sqlite3_value **ret_value);
int sqlite3_preupdate_blobwrite(sqlite3 *db);

typedef struct row_hook {
        row_hook_fn *call;
        void *arg;
        struct row_hook *next; /* private */
} row_hook;

/* hook must stay at its address until it is removed. */
void row_hook_add(sqlite3 *db, row_hook *hook);
void row_hook_remove(sqlite3 *db, const row_hook *hook);

/* Returns the arg of the listener with this function, or NULL. listeners: the argument of SQLite's hook. */
void *row_hook_find(const void *listeners, row_hook_fn *call);

#endif
