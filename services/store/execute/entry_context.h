/* The connection that entries run on, and what belongs to it: prepared statements, SQL functions, the rules of the
 * entry at hand, and what is known of its transaction. */
#ifndef RQ_STORE_ENTRY_CONTEXT_H
#define RQ_STORE_ENTRY_CONTEXT_H

#include <sqlite3.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "arena.h"
#include "changes/capture.h"
#include "core/json_rows.h"
#include "core/sql_insert.h"
#include "database/regexp.h"
#include "disk/files_io.h"
#include "execute/dropped_parents.h"
#include "execute/kept_answers.h"
#include "execute/obstacle.h"
#include "execute/rowid_conflicts.h"
#include "record.h"
#include "sql_rules.h"
#include "sqlite/request_settings.h"
#include "sqlite/sqlite_3_40.h"
#include "sqlite/statements.h"
#include "sqlite/vector_guard.h"
#include "sqlite/writer_functions.h"
#include "storage/files.h"
#include "transfer/db_copy.h"

/* What an entry runs on: the database, or a view of it that nobody else sees (transactions/). */
typedef struct entry_home {
        /* A failure of storage or memory, for which no statement is to blame; RQ_OK: none. */
        rq_err (*failure)(void *arg);
        void (*set_clock)(void *arg, uint64_t clock_us);
        void *arg;
        bool is_view;              /* a view: nothing is ever committed to it */
        bool is_branch;            /* a branch (branches/): nobody else sees what is committed to it */
        const struct extensions *extensions;
        struct damage_record *damage; /* hears of SQLITE_CORRUPT; may be NULL */
} entry_home;

typedef struct entry_options {
        const files_io *io;         /* for spill files; NULL: files_io_kernel */
        size_t spill_bytes;         /* a larger result goes to an unlinked file; 0: 1 MiB */
        int spill_dir_fd;           /* the directory for such files */
        statement_figures *figures; /* where statements are counted; NULL: nowhere */
        const rq_uuid *disk_uuid;   /* writes that another node took get no result; NULL or zero: all get one */
        struct temporaries *temporaries; /* the sessions' temporary tables; NULL: there are none */
        uint64_t database;          /* the number of the one that new temporary tables belong to */
} entry_options;

typedef struct entry_context {
        sqlite3 *db;
        entry_home home;
        statements *statements;
        json_writer *json;
        rq_arena *arena;
        sql_insert row;             /* the last INSERT of literals, whose statement others may share */
        writer_functions functions; /* they answer random(), changes() and the like in this entry */
        regexp_rules regexp; /* of the writer; transactions and branches follow those of their files */
        vector_guard vectors;
        sqlite3_stmt *begin, *commit, *rollback, *savepoint, *release, *rollback_to;
        sqlite3_stmt *begin_statement, *end_statement; /* the savepoint around each statement of a transaction */
        kept_answers kept;
        uint64_t skips_local_index; /* a local read of this entry has ended the transaction, and isn't run again */
        bool committing;            /* we are committing; any other commit is refused */
        uint32_t level;             /* the SQL level by whose rules the entry runs (record.h) */
        sql_rules rules;            /* as entry_follow_level() sets them */
        sqlite_3_40 *old_sqlite;    /* for entries below SQL_RULES_0_2 */
        uint64_t clock_us;          /* the clock of the entry at hand; 0: there is none */
        uint64_t index;             /* the entry that is committed next, or the last one of its batch */
        _Atomic uint64_t hi;        /* readers may see no commit of a later entry */
        bool yielded;               /* the entry at hand was interrupted, and will run again in the next transaction */
        bool abandoned;             /* it was interrupted because the writer ends: nothing is committed any more */
        bool analyzed;              /* ANALYZE has run since the last COMMIT */
        bool schema_of_transaction; /* the schema in memory was read amid the transaction at hand */
        /* This statement exceeded its step budget before, and isn't run again. */
        uint64_t exhausted_index, exhausted_group, exhausted_statement;
        transaction_stack open;     /* what the request at hand has begun itself by BEGIN or SAVEPOINT */
        dropped_parents dropped;    /* what its transaction must check at the commit */
        rq_buf failure_text;        /* the message of request_run.failure, with a NUL */
        request_settings settings;  /* what the request at hand has set by PRAGMA */
        bool has_switched_keys;     /* the log decides whether foreign keys are enforced, not this node's -fk */
        bool has_temporary;         /* the request at hand has temporary tables or triggers */
        const files_io *io; /* for spill files */
        size_t spill_bytes;
        int spill_dir_fd;
        bool disk_full;     /* the last two tries ended so: answers take no room from the database */
        statement_figures *figures; /* where statements are counted; NULL: nowhere */
        const obstacle *obstacle;   /* says which entries aren't run */
        const rq_uuid *disk_uuid;   /* entry_options */
        struct temporaries *temporaries; /* likewise */
        uint64_t database;          /* likewise */
        capture *capture;           /* records changes of rows; NULL: nobody does */
        rowid_conflicts rowid_conflicts;
        _Atomic uint64_t running_index;
        _Atomic bool may_take_long; /* a load, VACUUM or ALTER COLUMN runs: its time grows with the database */
        pulse pulse;                /* of a load, its verification, or ALTER COLUMN */
        _Atomic uint64_t schema_index; /* the last entry that changed the schema; set before it is committed */
        _Atomic uint64_t statement_count, error_count, transaction_count;
} entry_context;

/* Takes db over: nothing else may work on it from now on. After entry_context_done() the context
 * may be made again for another connection; its counters go on. */
rq_err entry_context_init(entry_context *c, sqlite3 *db, files *f, const obstacle *o, const entry_options *options);
/* The same with another home. */
rq_err entry_context_init_at(entry_context *c, sqlite3 *db, const entry_home *home, const obstacle *o,
                             const entry_options *options);
static inline rq_err entry_failure(const entry_context *c) {
        const rq_err r = c->abandoned ? RQ_ETIMEOUT : c->home.failure(c->home.arg);
        return r < 0 || c->capture == NULL ? r : capture_failure(c->capture);
}
void entry_context_done(entry_context *c);

/* Runs the entries that follow by the rules of this level (record.h). Errors: RQ_ENOMEM. */
rq_err entry_set_level(entry_context *c, uint32_t level);
/* The part of a level that changes the results of valid statements. An open transaction follows the writer in this,
 * because its commit must get the same results. */
void entry_follow_level(entry_context *c, uint32_t level);
/* Sets the database's enforcement of foreign keys, between requests. A new context doesn't enforce them. */
void entry_set_foreign_keys(entry_context *c, bool enforced);
static inline bool entry_foreign_keys(const entry_context *c) { return c->settings.foreign_keys; }
/* The extensions that copies and loads may use by the rules of this level; NULL: none. */
const struct extensions *entry_extensions(const entry_context *c);

/* While it is forbidden, a statement that needs more than the file's free pages fails with SQLITE_FULL. Only for views
 * and branches, since page counts differ between nodes. False: out of memory. */
bool entry_forbid_growth(entry_context *c, bool forbids);

/* Commits, and returns SQLite's code. This is the only way to commit. Refused is what a statement
 * would commit by itself, because its transaction is gone. Refused, too, is a transaction in which
 * a write or an allocation has failed, whether SQLite reported that or not. */
int entry_commit(entry_context *c);

/* Tells readers that the entry is about to be committed (hazard 21), before any part of it is.
 * entry_commit() calls it; whatever commits in another way calls it first. It should come as late
 * as possible, since an entry may run for minutes before its commit. */
void entry_announce(entry_context *c);
/* The hook by which a copy into the database calls entry_announce(). */
db_copy_hook entry_announcer(entry_context *c);

/* Ends the temporary tables, triggers and the like that a request or a load has made. To be called
 * after it, outside any transaction. */
rq_err entry_end_temporary(entry_context *c);

/* Ends our own table in the schema temp, which entries from SQL_RULES_0_3 on don't find there. To be called outside any
 * transaction. */
rq_err entry_end_table(entry_context *c);
/* To be called after each entry. Reads the schema anew after DROP, ALTER TABLE and CREATE INDEX. SQLite's picture
 * of the schema depends on such statements since it was read. Estimates, and with them plans and
 * the order of rows, would differ between a node that has been running and one that has just
 * started. */
void entry_ended(entry_context *c);

void entry_reload_schema(entry_context *c);

/* To be called after the caller's ROLLBACK. Makes the schema and the statistics in the connection's
 * memory those of the file again (hazard 7). */
void entry_rolled_back(entry_context *c);
void entry_committed(entry_context *c);

#endif
