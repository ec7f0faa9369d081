/* The databases of this store that are open, or have records waiting. It opens and closes them, queues their records,
 * takes their writers' output, and knows how far each has got. The default database is number 0, and is always open.
 * It knows no messages.
 * All calls are the loop's. Only the calls for the router and for a repair, and registry_close(), may run callbacks. */
#ifndef RQ_STORE_REGISTRY_H
#define RQ_STORE_REGISTRY_H

#include "base/table.h"
#include "catalog.h"
#include "core/open_budget.h"
#include "database/database.h"
#include "disk/damage.h"
#include "read/reader_cache.h"

enum {
        REGISTRY_WORKERS_MAX = 16,
        REGISTRY_IDLE_US     = 30 * 1000 * 1000,
        REGISTRY_RANGES_MAX  = 64,
        REGISTRY_BLOCKED_BYTES_MAX = 32 * 1024 * 1024, /* of records for all blocked databases */
};

typedef struct registry registry;

typedef struct registry_events {
        /* Takes the spill files of its results. d: NULL for results of the router. */
        void (*on_output)(void *arg, database *d, apply_output *out);
        void (*on_digest)(void *arg, digest_result *take_result);
        void (*on_progress)(void *arg);                  /* positions or conditions may have changed */
        void (*on_damaged)(void *arg, uint64_t number, damage_kind kind, const char *why);
        void (*on_broken)(void *arg);                    /* only a restart helps; the reason was logged */
        void *arg;
} registry_events;

typedef struct registry_options {
        rq_loop *loop;
        database_options database; /* of the default database. Those of the others derive from them */
        bool declares_no_extensions; /* as for database_check_extensions() */
        bool is_offline;             /* a temporary node of rqd restore: what it replays is not audited again */
        registry_events events;
        uint32_t open_max, workers_max; /* 0: OPEN_DATABASES_MAX, REGISTRY_WORKERS_MAX */
        uint64_t idle_us;               /* 0: REGISTRY_IDLE_US */
} registry_options;

/* catalog: borrowed; the registry keeps durable_index and bytes of its entries current. Errors: RQ_ENOMEM. */
rq_err registry_new(const registry_options *options, database_catalog *catalog, registry **ret_registry);
registry *registry_free(registry *r);

/* It keeps its address. It is closed until registry_open_default(), and after that has failed. */
database *registry_default(const registry *r);
/* Errors, which are logged and reported to on_damaged: those of database_open() and database_start(). */
rq_err registry_open_default(registry *r);
bool registry_default_is_reopening(const registry *r);
/* For a snapshot: no use enters it any more, and those that have entered are evicted soon. It must not be reopening. */
void registry_retire_default(registry *r);
bool registry_default_is_entered(const registry *r);

/* Makes the directory and the threads for named databases. Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM. */
rq_err registry_open(registry *r);
/* Closes the named databases, and waits for that. Records that aren't applied are dropped. Each use gets USE_FAILED.
 * Also closes a retired default database, which no use may have entered. Its uses continue to wait. */
void registry_close(registry *r);
int registry_directory_fd(const registry *r); /* while it is open */

/* --- using a database ------------------------------------------------------------------------- */

typedef enum use_event {
        USE_NEWS,   /* it is running, blocked or replaced now, or has applied more, or has made a checkpoint */
        USE_EVICT,  /* its file was replaced, or is damaged: leave soon. USE_NEWS follows when it runs again */
        USE_FAILED, /* it is damaged, or the registry closes: release the use in the callback */
} use_event;

/* Opens a database, and keeps it open. Embedded in its owner, which sets on_event and zeroes the rest. */
typedef struct database_use {
        void (*on_event)(struct database_use *use, use_event event);
        struct slot *slot; /* NULL: it isn't in use */
        rq_list node;
        bool entered;
} database_use;

/* NULL: the catalog has no such database; it isn't running. */
const catalog_entry *registry_entry(const registry *r, uint64_t number);
/* Updates the size in a running database's entry. */
void registry_note_size(registry *r, const database *d);
database *registry_running(const registry *r, uint64_t number); /* valid for this turn of the loop */

/* Works for every database of the catalog, also a dropped one.
 * Errors: RQ_ENOENT, RQ_EIO (it is damaged), RQ_ENOMEM. */
rq_err registry_use(registry *r, uint64_t number, database_use *use);
/* Also for a database that isn't in the current catalog, while router_keep_directories() keeps its files. */
rq_err registry_use_entry(registry *r, const catalog_entry *entry, database_use *use);
/* The running database, until registry_leave() or registry_release(). NULL: wait for USE_NEWS. */
database *registry_enter(database_use *use);
reader_cache *registry_readers(const database_use *use); /* while it is entered */
bool registry_must_leave(const database_use *use);       /* it is entered, and its file was replaced */
void registry_leave(database_use *use);
void registry_release(database_use *use); /* accepts one that isn't in use */

/* Whether it has all of its entries up to index. For a named database, that must be routed. */
bool registry_is_applied(const database_use *use, uint64_t index);
/* Why it is blocked: RQ_ENOSPC, or another error that is retried. RQ_OK: it isn't. */
rq_err registry_blocked_by(const database_use *use);
/* Why a use has to wait, as the end of a sentence. */
const char *registry_waits_for(const database_use *use);

/* For the read horizon. A database has all of its entries up to the reached index. None of its entries
 * beyond the visible index has taken effect for a client of this store. */
uint64_t registry_reached_index(const registry *r, uint64_t number);
uint64_t registry_visible_index(const registry *r, uint64_t number);

/* How far a database has got, without opening it. */
typedef struct registry_progress {
        uint64_t last_index;    /* of its last applied entry */
        uint64_t reached_index;
        bool is_stuck;          /* it has unapplied entries, and cannot continue by itself */
        bool is_stalled;        /* its writer has met damage, even if no entry waits */
        database *db;           /* valid for this turn of the loop. NULL: no writer has it, and its files are synced */
} registry_progress;
registry_progress registry_progress_of(const registry *r, const catalog_entry *entry);

uint64_t registry_queued_bytes(const registry *r, uint64_t number);

/* For readiness. A database *catches up* if it is live, lacks an entry up to index, and can continue by itself. */
bool registry_catches_up(const registry *r, uint64_t number, uint64_t index);
/* The lowest number above `after` of one that does; UINT64_MAX: none. */
uint64_t registry_next_catching_up(const registry *r, uint64_t after, uint64_t index);

/* Whether more than half of the places for open databases are taken or asked for. */
bool registry_is_crowded(const registry *r);

/* Calls visit for each running database. */
void registry_visit(registry *r, void (*visit)(void *arg, database *d), void *arg);

/* --- for a repair ----------------------------------------------------------------------------- */

/* A refused database applies its entries, but has no uses, and its results count as lost. Errors: RQ_ENOMEM. */
rq_err registry_refuse(registry *r, uint64_t number, bool refuses);
bool registry_refuses(const registry *r, uint64_t number);

/* A halted database has no uses, and its records are dropped. True: its files may be replaced. Else call again soon. */
bool registry_halt(registry *r, uint64_t number);
bool registry_is_halted(const registry *r, uint64_t number);

/* Once registry_halt() has returned true: keeps the records that are routed from now on. Its new files need all earlier
 * entries, and a position of at least *ret_needed_index. Errors: RQ_ENOMEM. */
rq_err registry_keep_records(registry *r, uint64_t number, uint64_t *ret_needed_index);
bool registry_keeps_records(const registry *r, uint64_t number); /* it stops if the disk is full */
void registry_drop_records(registry *r, uint64_t number);
/* Opens the files that were committed (disk/repaired_files.h), and applies the kept records. */
void registry_resume(registry *r, uint64_t number);
bool registry_awaits_opening(const registry *r, uint64_t number); /* its directory may still have the old files */

/* For an entered use. The first clears the database's damage record. The second raises the position of an idle named
 * database to the last routed record, without changing anything else. */
void registry_dismiss_damage(database_use *use);
void registry_move_to_last(database_use *use, const record_header *last);

/* --- for the router --------------------------------------------------------------------------- */

bool registry_has_deferred(const registry *r);

/* Each queues a record for the entry's database, until registry_flush(). Errors: RQ_ENOMEM. */
rq_err registry_queue(registry *r, const catalog_entry *entry, record_header *header, rq_bytes body);
/* For a record that all databases get. Closed ones are opened a few at a time, or when something else needs them. */
rq_err registry_queue_deferred(registry *r, const catalog_entry *entry, record_header *header, rq_bytes body);
rq_err registry_queue_default(registry *r, rq_bytes record); /* as it is, with its checksum */
rq_err registry_queue_marker(registry *r, const record_header *header, uint64_t outcome, bool forks); /* for that too */
rq_err registry_end_load(registry *r, uint64_t number, const record_header *header); /* if it has one */
/* The entry was just created by the record. *ret_copies: the source is the default database, and its marker is to say
 * that it forks. */
rq_err registry_create(registry *r, const catalog_entry *entry, const record_header *header, bool *ret_copies);
/* disk_uuid: as in applier_options. */
void registry_flush(registry *r, const rq_uuid *disk_uuid);

/* Gives a whole batch to the default database, without a flush. Errors: RQ_ENOMEM, RQ_EDIVERGED. */
rq_err registry_submit_default(registry *r, rq_bytes records, uint64_t last_index, const rq_uuid *disk_uuid);

/* To be called about each second. last: the header of the last routed record. */
void registry_tick(registry *r, const record_header *last);

typedef struct registry_range { uint64_t database, next_index; } registry_range;

/* Of all databases. An index is UINT64_MAX if none of them limits it. The counts are those of named databases. */
typedef struct registry_summary {
        uint64_t applied_index, durable_index;
        uint64_t ranges_index; /* up to it, `ranges` lists all that isn't applied */
        registry_range ranges[REGISTRY_RANGES_MAX];
        size_t range_count;
        uint64_t queued_bytes, longest_queue_bytes, skipped_index;
        uint64_t stuck_index, large_index; /* the lowest, as in apply_status; 0: none */
        uint64_t unstuck_index;            /* as applied_index, of the databases that aren't stuck */
        bool held, disk_full, fork_lacks_space, stopped;
        uint32_t open_count, forking_count, blocked_count;
} registry_summary;
void registry_summarize(const registry *r, registry_summary *ret_summary);

/* What is wrong with one database, in the terms of registry_summary. */
typedef struct registry_faults {
        bool fork_lacks_space, blocked, stopped;
} registry_faults;
typedef void registry_fault_fn(void *arg, uint64_t number, registry_faults faults);
/* Calls on_faults for each database that has any. */
void registry_list_faults(const registry *r, registry_fault_fn *on_faults, void *arg);

/* Ends the writers of purged databases that have unapplied entries, and then closes those. To be called about each
 * second. may_begin: no snapshot or backup keeps directories. Returns whether it has told a writer to end. */
bool registry_abandon_purged(registry *r, bool may_begin);
/* For a full disk: begins to close the purged databases. Adds the numbers of all databases whose files must stay to
 * `kept`, as keys. Errors: RQ_ENOMEM. */
rq_err registry_discard_purged(registry *r, rq_table *kept);
/* An index by which the log has purged all databases whose files were given up; 0: there are none. Errors: RQ_EIO. */
rq_err registry_discarded_index(const registry *r, uint64_t *ret_index);

/* Whether a database that the durable catalog has lost may still have files open. */
bool registry_has_orphans(const registry *r, const database_catalog *durable);

/* As the apply_thread functions of these names, for all databases: also those that are opened later. */
void registry_gateway(registry *r, const rq_uuid *incarnation, bool connected);
rq_err registry_leave_out(registry *r, uint64_t index, bool for_room);
void registry_hold(registry *r, uint64_t index);
void registry_finish(registry *r, uint64_t limit_us);
bool registry_has_finished(const registry *r);

/* Begins a checkpoint in each running database that has applied entries up to index which aren't durable. */
void registry_checkpoint(registry *r, uint64_t index);

/* An open load prevents its database's checkpoints. Finds one that is to be given up; group 0: there is none. */
typedef struct silent_load { uint64_t database, group; load_silence cause; } silent_load;
silent_load registry_silent_load(const registry *r, bool snapshot_waits);

#endif
