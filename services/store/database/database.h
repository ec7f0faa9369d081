/* One database of the store, and everything that exists once for each database. It knows neither messages nor the
 * reader pool: a read names the database that it runs on.
 *
 *     closed -- database_open() --> open -- database_start() --> running
 *     closed <- database_close() -- open <-- database_stop() --- running
 *
 * The object keeps its address and options while it is closed, so it can be opened again after its file was replaced.
 * One thread at a time calls: the loop, or one that opens or closes a named database.
 * Reader threads use the members marked as shared; no read may run in database_stop(). */
#ifndef RQ_STORE_DATABASE_H
#define RQ_STORE_DATABASE_H

#include <stdatomic.h>

#include "apply/apply_thread.h"
#include "sqlite/pulse.h"
#include "storage/files.h"
#include "transactions/transactions.h"

/* Descriptors and pointers are borrowed for as long as the database is used. */
typedef struct database_options {
        uint64_t number; /* 0: the default database */
        const char *name; /* of a named one */
        int folder_fd; /* the directory of its files */
        const char *folder_path;
        int run_dir_fd;
        files_options files;
        applier_options applier;
        transaction_limits transactions;
        const _Atomic uint64_t *history_assured; /* history_budget.assured; only a restore needs it */
        struct database_totals *totals; /* the node's; may be NULL */
        thread_pool *writer_pool; /* NULL: its writer has a thread of its own */
        rq_wake *applied; /* signalled when the writer has outputs, or its condition has changed */
} database_options;

/* { .options = ... } is a closed one. */
typedef struct database {
        database_options options;

        /* While it is open. */
        files *files;           /* shared; includes the history */
        store_state state;      /* as of the last output that the loop has taken from the writer */
        uint64_t opened_index;  /* state.index when it was opened */
        uint64_t forgotten_us;  /* applier_forgotten_us(), as of the last output */

        /* While it is running. */
        apply_thread *writer;
        const applier *applier;     /* shared; the writer's, which includes the change log */
        transactions *transactions; /* shared */
        struct branches *branches;  /* shared */
        _Atomic uint64_t size_limit; /* shared; as of database_set_size_limit() */
        struct {                    /* of the service's watchdog */
                uint64_t index, since_us; /* the write that ran at the last tick, and since when; 0: none ran */
                uint64_t tell_us;         /* the journal tells of that write when it has run so long */
                pulse_watch progress;
                uint64_t cpu_ns, worked_us; /* CPU time of the writer's threads; when it last grew, or it was idle */
        } running;
        rq_list counted;            /* in options.totals */
        sqlite3 *status_db;         /* the loop's own connection, for /status */
        struct {
                uint64_t schema_index;
                int count;          /* of the tables that declare foreign keys, as of that index; < 0: unknown */
        } keyed_tables;
} database;

/* Moves the files to aside/ if an earlier run marked them as diverged. To be called before the first database_open().
 * Errors are logged. */
rq_err database_quarantine_if_marked(const database *d);

/* Recovers and opens the files. Damaged ones of the default database are moved to aside/, and an empty database takes
 * their place: a placeholder (disk/repaired_files.h) if it can be repaired by itself.
 * Errors, which are logged: those of files_open(). */
rq_err database_open(database *d);

/* Logs a warning if the schema needs an extension that this node lacks. To be called before database_start().
 * declared_none: the operator has set -extensions-path to the empty string.
 * Errors, which are logged: RQ_ECONFIG (a restored database needs one). */
rq_err database_check_extensions(const database *d, bool declared_none);

/* Starts the writer. After an error, database_stop() frees what was made.
 * Errors: those of files_open_reader() and apply_thread_new(). */
rq_err database_start(database *d);

/* Queues whole records for the writer, except those that it had when it was opened. *ret_skipped is raised to the last
 * of those that is no marker. buffer: as in apply_thread_submit().
 * Errors: RQ_ENOMEM, RQ_EDIVERGED (it had other entries than these). */
rq_err database_submit(database *d, rq_bytes records, rq_buf *buffer, const rq_uuid *disk_uuid, uint64_t *ret_skipped);

/* How many tables declare foreign keys; < 0: the schema can't be read. */
int database_keyed_tables(database *d);
/* A named database for which this is true when it stops has an empty file of that name. */
bool database_has_unenforced_keys(database *d);
#define UNENFORCED_KEYS_MARK_NAME "unenforced-keys"

/* Applies the catalog's size limit to transactions and branches; 0: none. To be called before each of their jobs. */
void database_set_size_limit(database *d, uint64_t limit);

/* Ends transactions and branches that have expired, or whose database or user is dropped. To be called about each
 * second. */
void database_tend(database *d, const database_catalog *catalog);

/* Ends transactions, branches and the writer; see apply_thread_free(). Both calls accept a closed database. */
void database_stop(database *d);
void database_close(database *d);

static inline struct history *database_history(const database *d) { return files_history(d->files); }
static inline struct change_log *database_changes(const database *d) { return applier_changes(d->applier); }

#endif
