/* What our SQLite reports about a statement while it prepares it (packaging/sqlite/21-uses.patch). The reports depend
 * only on the text, the schema and the connection's settings, never on what the connection has prepared before. */
#ifndef RQ_STORE_SQLITE_USES_H
#define RQ_STORE_SQLITE_USES_H

#include <sqlite3.h>

/* The authorizer's action codes are reported too, with its first two arguments. Of these, `name` is the table. */
enum {
        USE_BEGIN = 100,  /* no name. SQLite starts to parse, again if it found the schema changed */
        USE_READ,         /* also the target of UPDATE, DELETE and RETURNING, and of an upsert that reads the old row */
        USE_INSERT,
        USE_UPDATE,
        USE_DELETE,       /* also by REPLACE */
        USE_OVERWRITE,    /* ON CONFLICT DO UPDATE */
        USE_COMMAND,      /* an INSERT into the column that is named like its virtual table */
        USE_ALTER,        /* any ALTER TABLE */
        USE_RENAME,       /* of the table itself */
        USE_FOREIGN_KEY,  /* one is declared in the table */
        USE_MAINTAIN,     /* no name. ANALYZE, REINDEX or VACUUM */
        USE_TEMP_TRIGGER, /* this trigger may fire */
        USE_FUNCTION,     /* this function is called */
};

enum {
        USE_IN_TEMP   = 0x01,
        USE_EPONYMOUS = 0x02, /* a table-valued function */
        USE_VIRTUAL   = 0x04,
        USE_VIEW      = 0x08,
        USE_INDIRECT  = 0x10, /* by a view of the main schema, a trigger or a foreign key action */
};

/* The hook returns SQLITE_OK, SQLITE_DENY (only for USE_READ), or for USE_READ of a view this: no expression of the
 * statement is evaluated on rows that the view leaves out. */
enum { USE_BARRIER = 3 };

typedef int (*sqlite_use_hook)(void *arg, int use, const char *name, const char *second, int flags);

/* The hook is called only while the connection has an authorizer. */
void rq_sqlite_use_hook(sqlite3 *db, sqlite_use_hook hook, void *arg);

/* Changes whenever a schema in the connection's memory or a setting changes, or such a change is rolled back. */
sqlite3_uint64 rq_sqlite_schema_stamp(sqlite3 *db);

#endif
