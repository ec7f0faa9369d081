/* Applies committed records to the database, in order. The outcome of a record is a function of the record and the
 * database alone (hazards 1-12). All calls are synchronous: apply/apply_thread makes them on the writer's thread,
 * tests make them directly. */
#ifndef RQ_STORE_APPLIER_H
#define RQ_STORE_APPLIER_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/rng.h"
#include "core/store_state.h"
#include "execute/apply_result.h"
#include "load/load_room.h"
#include "load/load_watch.h"
#include "outcome_marks.h"
#include "storage/files.h"

typedef struct applier applier;

struct files_io;
struct digester;
struct temporaries;

typedef struct applier_options {
        const struct files_io *io; /* for spill files; NULL: files_io_kernel */
        size_t spill_bytes;        /* a larger result goes to an unlinked file; 0: the default of 1 MiB */
        int spill_dir_fd;          /* the folder for such files */
        struct statement_figures *figures; /* where statements are counted; NULL: nowhere */
        uint64_t skip_index;       /* the write that the operator skips (-skip-entry); 0: none */
        struct digester *digester; /* makes the digests that entries ask for; NULL: none is made */
        uint64_t changes_bytes_max; /* of changes of rows that are kept (changes/change_log.h) */
        uint64_t history_changes_bytes_max; /* of these, if only the history needs them; 0: as much */
        const _Atomic uint64_t *history_share; /* disk space for its history and these changes; NULL or 0: no limit */
        const _Atomic uint64_t *history_cutoff_us; /* what is dated before it has expired; NULL: nothing does */
        bool new_keeps_history;     /* the history is on from the first write of a new cluster. The same on all nodes */
        /* The disk uuid of this node (Origin.disk_uuid): no answer is made to a write that another node took. NULL,
         * or zero as long as it isn't known: all writes are answered. To be changed only between two calls of
         * applier_run(). */
        const rq_uuid *disk_uuid;
        struct temporaries *temporaries; /* of this node's sessions (execute/temporaries.h); NULL: there are none */
        struct cuts *cuts; /* of backups (transfer/cuts.h); NULL: there are none */
        uint64_t number;   /* of the database, for those */
        const _Atomic uint64_t *size_limit; /* applier_size_limit(); may be NULL. Records bring their own */
        const char *name;  /* of a named database, for the log; borrowed */
        bool named;       /* it isn't the default database: it gets only its own records, so their indexes have gaps */
        bool after_crash; /* another database's notes say that the last run crashed */
} applier_options;

/* The results of a batch. {0} is an empty one, and one can be used again. */
typedef struct apply_output {
        struct apply_output *next; /* for queues */
        rq_buf json;
        apply_result *results;
        size_t count, capacity;
        store_state state;         /* after the batch */
        uint64_t checkpoint_index; /* files_checkpoint_index() at that time */
        outcome_marks marks;       /* the outcome marks of its entries */
        bool replaced;             /* the database is another file now, which nobody has opened yet */
        bool is_stalled;           /* nothing was applied: the results name writes that wait for a repair, and why */
        load_shortage shortage;    /* whether this disk lacks room for the load that is under way */
        /* The last record was the marker of a fork that is to be copied from this database (core/marker.h). Checkpoints
         * are held until applier_fork_ended(). */
        bool forks;
        sqlite3 *fork_reader;      /* its open transaction sees `state`; the output's. NULL: it could not be opened */
} apply_output;
void apply_output_done(apply_output *out);
rq_err apply_output_add(apply_output *out, const apply_result *result); /* Errors: RQ_ENOMEM */

/* Opens the writer connection of f (files_open_writer) and works on it. */
rq_err applier_new(files *f, const store_state *state, const applier_options *options, applier **ret);
applier *applier_free(applier *a);

/* Applies records (record.h) and commits them. The records are consecutive, from state.index + 1
 * on, unless the database is a named one. On success *ret_applied records are committed,
 * files_committed() was told, and out has their results. These may be fewer records than were given,
 * since a transaction has limits of time and size, but at least one.
 *
 * After an error nothing beyond *ret_applied is applied:
 * - RQ_ENOSPC, RQ_EIO, RQ_ENOMEM: the environment failed. Try again later; but if files_broken(f),
 *   the folder must be opened anew first.
 * - RQ_EPROTO, RQ_ECORRUPT: the records are broken. RQ_ECORRUPT also if the next entry meets a damaged page, which
 *   files_damage() then shows.
 * - RQ_EVERSION: this build doesn't know a critical kind or a feature level. Stop.
 * - RQ_EDIVERGED: the records are of another database.
 * - RQ_EBUSY: the next entry is applier_stuck_index(). */
rq_err applier_run(applier *a, rq_bytes records, applier_wanted wanted, void *wanted_arg,
                   apply_output *out, size_t *ret_applied, size_t *ret_bytes);

/* From this monotonic time on, a running SQL entry is interrupted and rolled back, unless a part of it is committed.
 * applier_run() then fails, and must not be called again. Any thread. */
void applier_abandon_at(applier *a, uint64_t at_us);
bool applier_has_abandoned(const applier *a);

/* To be called first whenever another thread may have made the calls before. Also takes note of forks that have
 * ended. */
void applier_resume(applier *a);
/* The copy that an output has begun is durable. Any thread; it must then wake the writer. */
void applier_fork_ended(applier *a);

/* To be called while there is nothing to apply. Gives the disk back what a large WAL takes. */
void applier_rest(applier *a);

/* To be called between batches, and after applier_tend_wait_ms() at the latest (UINT32_MAX: it needn't be). Deletes
 * the past that is too old, and what free pages, the WAL and *intent* still have of it. */
void applier_tend(applier *a);
uint32_t applier_tend_wait_ms(const applier *a);

/* When this node was last told to forget the past, by its own clock; 0: never. Any thread. */
uint64_t applier_forgotten_us(const applier *a);

/* Makes a checkpoint of what is committed and lets the WAL begin anew, so that the disk gets its room
 * back. The history gives up its room, too.
 * applier_run() does so itself when it finds no room. *ret_made: there is more room now; else
 * the WAL has none to give. Errors: those of files_checkpoint(); RQ_EAGAIN: readers hold space. */
rq_err applier_make_room(applier *a, bool *ret_made);

/* The entry that this store can't get past (execute/obstacle.h); 0: none. The store goes on when all
 * nodes leave that entry out. */
uint64_t applier_stuck_index(const applier *a);
/* Leaves the entry out, as all nodes do: nothing of it is done. To be called before the applier
 * meets the entry; one that is applied stays. Errors: RQ_ENOMEM. */
rq_err applier_leave_out(applier *a, uint64_t index, bool for_room);

/* The next entry, if it alone needs more disk than there is; 0: it doesn't. The store tries it again when there is
 * more room. */
uint64_t applier_large_index(const applier *a);
/* No node has room for this entry. If this one still lacks room, the store is stuck at the entry from now on. If
 * that can't be noted on disk, the store goes on trying instead. */
void applier_hold(applier *a, uint64_t index);
bool applier_is_held(const applier *a); /* the store is stuck for that reason */

/* The log from which others read changes of rows. Any thread, as long as the applier is there. */
struct change_log *applier_changes(const applier *a);
/* Another database is about to take the place of this one: its changes are worth nothing. */
void applier_drop_changes(applier *a);

bool applier_after_crash(const applier *a);    /* the last run crashed. Any thread */
bool applier_is_loading(const applier *a);     /* a load is open. Any thread */
const load_watch *applier_load_watch(const applier *a); /* any thread */
uint64_t applier_used_bytes(const applier *a); /* of a named database, without free pages. Any thread */
uint64_t applier_size_limit(const applier *a); /* the newest, for open transactions; 0: none. Any thread */
/* After RQ_ENOSPC: the write has left the last free space to other databases, whose writes can continue. */
bool applier_has_spared_disk(const applier *a);

const store_state *applier_state(const applier *a);
uint64_t applier_running_index(const applier *a); /* the write that runs now; 0: none. Any thread */
bool applier_may_take_long(const applier *a);     /* see entry_context.h. Any thread */
const struct pulse *applier_pulse(const applier *a); /* likewise */
uint64_t applier_database(const applier *a); /* its number */
struct statement_figures *applier_figures(const applier *a); /* the option, which reads use, too */
struct temporaries *applier_temporaries(const applier *a);   /* likewise */
const struct rowid_conflicts *applier_rowid_conflicts(const applier *a); /* any thread */

/* For readers (hazard 21): hi is raised before the COMMIT of an entry, lo after it. Any thread. */
uint64_t applier_hi(const applier *a);
uint64_t applier_lo(const applier *a);
uint64_t applier_changed_index(const applier *a); /* store_state_changed_index(), as of lo or later. Any thread */
/* The same, except that this run's writes to other databases don't count for the default one. */
uint64_t applier_written_index(const applier *a);
rq_uuid applier_database_id(const applier *a); /* zero: nothing was ever applied */
/* The last entry of this run that changed the schema, or tried to; set before the entry's COMMIT. Any thread. */
uint64_t applier_schema_index(const applier *a);
/* Whether the database enforces foreign keys, as of applier_lo() or later. A switch counts as a change of the schema,
 * so a connection needs to look again only then. Any thread. */
bool applier_foreign_keys(const applier *a);
/* Rises when a commit switches foreign keys, the history or the change stream on or off. Any thread. */
uint64_t applier_settings_index(const applier *a);
/* The feature level of the applied entries; 0: there are none. Any thread. */
uint32_t applier_level(const applier *a);

typedef struct applier_stats {
        uint64_t entries, statements, errors, batches, batches_redone, transactions;
} applier_stats;
void applier_stats_get(const applier *a, applier_stats *ret_stats); /* any thread */

#endif
