/* What the files of the applier share: itself, a record, and the transaction at hand. Nobody else includes it. */
#ifndef RQ_STORE_APPLIER_PARTS_H
#define RQ_STORE_APPLIER_PARTS_H

#include <stdatomic.h>

#include "apply/applier.h"
#include "apply/row_changes.h"
#include "disk/room_loan.h"
#include "execute/applier_entry.h"
#include "execute/obstacle.h"
#include "load/load_staging.h"
#include "log/log.h"
#include "record.h"

struct applier {
        files *files;
        store_state state;
        entry_context entry;
        applier_options options;
        load_staging *staging;
        load_progress load; /* as of state */
        bool staged;        /* the loaded file takes the place of the database at the end of its entry */
        bool suspect;       /* an entry met a failure on the connection, which is to be renewed */
        rq_bytes digest;    /* body of the DIGEST entry that ends the batch at hand; borrowed; empty: there is none */
        obstacle obstacle;
        uint64_t unexplained_index; /* an entry that failed as if the machine was broken (sql_outcome.h); 0: none did */
        size_t alone_count;         /* so many entries get a transaction each: one of them has met a damaged page */
        uint64_t full_index;        /* the next entry, if the last try of it met a full disk; else 0 */
        struct {
                uint64_t index;     /* the next entry, which needs more disk than there is; 0: it doesn't */
                uint64_t room, again_us; /* what was free behind the last try; when to try anyway */
        } large;
        uint64_t told_index;        /* the entry of the obstacle that was logged last */
        struct {
                uint64_t from_us;   /* when the entry at hand yields (see yields() in applier.c); 0: it doesn't */
                uint64_t index;     /* the last entry that did */
                uint64_t step_budget; /* of the entry at hand, if its steps are uncertain; else 0 */
        } yield;
        _Atomic uint64_t abandon_us; /* applier_abandon_at() */
        struct {
                bool is_known, found; /* found: the schema has had one since the connection was opened */
                uint64_t schema_index;
        } virtual;
        row_changes changes;
        struct {
                uint64_t due_us;               /* of the next applier_tend(); monotonic */
                uint64_t wipe_us, wiped_index; /* when old pages go from the WAL and *intent* next; where they did */
                bool forgot;                   /* they are to go at once */
                uint64_t prompt_until_us;      /* so long after forgetting, each look asks for a checkpoint */
                uint64_t free_pages_left;      /* so many may still be wiped before that */
        } tending;
        atomic_uint forks;   /* copies of this database that aren't durable yet */
        bool holds_for_forks; /* as the files were told last */
        atomic_bool loading;
        load_watch load_watch;
        _Atomic uint64_t used_bytes;
        bool has_spared_disk;
        rq_log_limit too_large_log;
        _Atomic uint64_t forgotten_us;
        atomic_bool foreign_keys; /* for readers; set before lo reaches the entry that switches them */
        _Atomic uint64_t settings_index, changed_index, written_index;
        _Atomic uint32_t level;
        _Atomic uint64_t lo; /* hi is in entry */
        _Atomic uint64_t database_id[2]; /* the state's, for readers; 0 until lo has risen from 0 */
        struct {
                _Atomic uint64_t entries, batches, redone;
        } counters;
};

typedef struct record {
        record_header header;
        rq_bytes body;
        size_t size;
} record;

/* One transaction's worth of records. */
typedef struct batch {
        rq_bytes records;       /* what there is; from applier.state on */
        applier_wanted wanted;
        void *wanted_arg;
        apply_output *out;
        bool alone;             /* it is one record, which makes transactions of its own */

        size_t applied, bytes;  /* records that ran, and their size */
        size_t alone_after;     /* nothing is applied: the record behind so many must run alone; SIZE_MAX: none must */
        store_state next;       /* what the applier becomes once it is committed; */
        load_progress load;     /* so for the load */
        uint64_t written_index; /* its last entry that may have changed this database; 0: none */
        bool forks;             /* its last record begins a fork's copy */
        bool forgets;           /* the past before its last entry */
        bool switches_keys;     /* its last entry sets the enforcement of foreign keys */
        outcome_marks marks;
        size_t results, json_size; /* of `out` before it */
} batch;

db_verify_rules applier_rules_of_files(applier *a);

/* Logs what has become of a write, with its database, its user and its statement. event: an RQ_MSG_. */
void applier_log_write(applier *a, const record *rec, int priority, const char *event, const char *what);

/* Around each attempt at a batch, which the records begin. Other databases keep their history meanwhile
 * (disk/room_loan.h), and a database with a size limit leaves them some free space. */
void applier_borrow_room(applier *a, rq_bytes records, room_loan *loan);
void applier_return_room(applier *a, room_loan *loan, rq_err result);

/* Before and after each record: its budget of bytes (sqlite/write_budget.h). RQ_ECANCELED: it must run alone. */
rq_err applier_set_budget(applier *a, const record *rec, const batch *b);
rq_err applier_check_budget(applier *a, const record *rec, const batch *b);

/* Nobody has made a table in the database yet, nor loaded anything: SQLite counts changes of the schema, also those
 * that were taken back. Errors: RQ_EIO, RQ_ENOMEM and the like. */
rq_err applier_look_if_new(applier *a, bool *ret_new);

/* An entry forgets the past. The first is called before its COMMIT, the second behind it. Errors:
 * RQ_ENOSPC, RQ_EIO. */
rq_err applier_will_forget(applier *a, uint64_t index);
void applier_forget(applier *a);
/* At a start: forgets what the last run was killed before. */
void applier_finish_forgetting(applier *a);

/* applier_make_room(), but the history stays. */
rq_err applier_empty_wal(applier *a, bool *ret_made);

#endif
