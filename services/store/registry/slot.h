/* What the files of the registry share: itself, and the slot of one database. Nobody else includes it.
 * Slot 0 has the default database. It gets a record for every index, and is never closed for being idle. Its files are
 * opened on the loop, so the loop never sees them closed.
 * A slot is *blocked* while its copy or its opening fails and is retried, or its source is blocked.
 * A database without a slot is closed, and its files have all of its entries. */
#ifndef RQ_STORE_SLOT_H
#define RQ_STORE_SLOT_H

#include "base/table.h"
#include "core/slot_phase.h"
#include "disk/spool.h"
#include "registry/fork_copy.h"
#include "registry/registry.h"
#include "sqlite/statement_figures.h"

enum { REGISTRY_GATEWAYS_MAX = 64 };

typedef struct slot {
        registry *registry;
        catalog_entry entry; /* as it was when the slot was made */
        statement_figures *figures; /* NULL: those of the default database, or nothing is counted */
        slot_phase phase;
        rq_list node;        /* in the registry's list for the phase */
        rq_list touched;     /* in its list of that name, or linked to itself */
        rq_list uses;
        uint32_t use_count, entered_count;
        uint32_t fork_count; /* copies that are being made of it */
        uint64_t used_us, evict_us;
        bool was_used;       /* since the last tick */
        rq_err blocked_by;   /* as of the last tick; RQ_OK: it isn't blocked */
        bool is_deferred;    /* it waits with a record for all databases, and lets those with clients go first */
        bool is_shed;        /* its records are dropped, and the log keeps them. It doesn't run before a restart */
        bool awaits_restart; /* it is shed, and its task has succeeded */
        bool is_working;     /* as of its last news, its writer has no condition to report */
        bool is_stalled;     /* its writer has met damage, in an entry or a checkpoint, and applies nothing more */
        bool has_finished;   /* its writer has ended, and the loop has taken its last output and position */

        damage_kind told_damage; /* of its open files, to on_damaged */
        const char *fault;   /* why it has to halt by itself, until it has failed; NULL: it needn't */

        rq_buf pending;           /* records that its writer hasn't got */
        spool *spool;             /* later ones, from the beginning of a repair until it has caught up; else NULL */
        uint64_t dropped_index;   /* of the last record before those */
        uint64_t last_index;      /* of the last record that was routed to it */
        uint64_t submitted_index; /* of the last one that its writer has got */
        uint64_t applied_index, durable_index;
        uint64_t busy_index, dirty_index; /* the first record since it last had all applied; and all durable */
        uint64_t forked_index;            /* of the last routed fork of it */
        uint64_t copied_index;            /* of the last one that was copied before a restart: it has earlier entries */
        uint64_t gone_index;              /* failed: the routed position when it was first seen purged; else 0 */
        uint64_t abandoned_index;         /* the routed position when its writer was told to end for a purge; else 0 */
        uint64_t purged_index;            /* it has a tombstone: the log purges it by this index; else 0 */

        database db;
        reader_cache *readers;
        char *path;
        rq_wake wake;             /* of its writer and its task; there is none while it waits */

        /* The task's, until it has set is_done. */
        pool_task task;
        atomic_bool is_done, stop;
        atomic_int retried;       /* the error after which it tries again; RQ_OK: none */
        rq_err result, logged;
        const char *damage;
        fork_copy copy;
        database *source;         /* of the copy */
} slot;

struct registry {
        registry_options options;
        database_catalog *catalog;
        const files_io *io;
        int directory_fd; /* -1: it isn't open */
        char *directory_path;
        thread_pool *writers, *checkpoints, *compressor, *openers, *copiers;
        pool_task trim;   /* returns free memory to the system */
        bool has_closed;  /* a database, since the last trim */
        bool after_crash, finishing, is_closing;

        slot *main;                 /* slot 0 */
        rq_table slots;             /* by number */
        rq_list open;               /* opening to closing; the one that was unused for longest is first */
        rq_list waiting, others;    /* others: forking, failed and deferred */
        uint32_t open_count, waiting_count; /* without slot 0 */
        uint32_t deferred_count;
        uint32_t phase_counts[SLOT_PHASES];
        rq_list touched;            /* slots with new pending records */
        rq_list closed;             /* closed_pages.c */
        rq_table closed_by_number;
        rq_table refused;           /* numbers, as keys */
        rq_task settle;
        rq_timer evict;

        rq_uuid disk_uuid;
        uint64_t skipped_index;
        rq_uuid gateways[REGISTRY_GATEWAYS_MAX];
        size_t gateway_count;
        rq_buf left_out;            /* the entries that all nodes leave out */
};

#define EACH_SLOT(list, s)                                                                                             \
        for (rq_list *at_ = (list)->next, *next_ = at_->next; at_ != (list); at_ = next_, next_ = at_->next)           \
                for (slot *(s) = RQ_LIST_ENTRY(at_, slot, node); (s) != NULL; (s) = NULL)

static inline bool slot_is_default(const slot *s) { return s->entry.number == DEFAULT_DATABASE; }
static inline slot *slot_find(const registry *r, uint64_t number) {
        return number == DEFAULT_DATABASE ? r->main : rq_table_get(&r->slots, number);
}
/* After a restart, a snapshot may use a fork that the catalog hasn't reached. */
static inline bool slot_is_gone(const slot *s) {
        const database_catalog *c = s->registry->catalog;
        return !slot_is_default(s) && s->entry.number <= c->index && catalog_find(c, s->entry.number) == NULL;
}
static inline bool slot_is_busy(const slot *s) { return s->last_index > s->applied_index; }
static inline bool slot_is_halted(const slot *s) {
        return s->phase == SLOT_HALTING || s->phase == SLOT_FAILING || s->phase == SLOT_FAILED;
}
static inline bool slot_has_records(const slot *s) { return s->pending.size > 0 || s->spool != NULL; }
static inline bool slot_serves(const slot *s) {
        return s->phase == SLOT_RUNNING && s->fault == NULL && !registry_refuses(s->registry, s->entry.number);
}
static inline bool slot_awaits_source(const slot *s) { return s->phase == SLOT_FORKING && s->source == NULL; }
static inline bool slot_has_writer(const slot *s) { return s->phase == SLOT_RUNNING || s->phase == SLOT_DRAINING; }

/* The database has no entry that isn't applied, or isn't durable, up to these; UINT64_MAX: none at all. */
static inline uint64_t slot_bound(const slot *s, uint64_t reached, uint64_t first_beyond) {
        if (slot_is_default(s))
                return reached;
        return s->last_index <= reached ? UINT64_MAX : reached >= first_beyond ? reached : first_beyond - 1;
}
static inline uint64_t slot_reached(const slot *s) { return slot_bound(s, s->applied_index, s->busy_index); }
static inline uint64_t slot_floor(const slot *s) { return slot_bound(s, s->durable_index, s->dirty_index); }

/* registry.c. Makes the slot if there is none. Errors: RQ_ENOMEM. */
rq_err slot_for(registry *r, const catalog_entry *entry, slot **ret_slot);

/* slot.c: the phases. */
rq_err slot_new(registry *r, const catalog_entry *entry, slot_phase phase, slot **ret_slot);
void slot_free(slot *s); /* closes its database, and waits for that */
void slot_set_deferred(slot *s, bool is_deferred); /* while it waits */
void slot_open(slot *s);
void slot_drain(slot *s);
void slot_discard(slot *s); /* closes it with its entries unapplied; it has then failed */
void slot_retire(slot *s);
void slot_close_retired(slot *s);
void slot_note_use(slot *s);
void slot_submit(slot *s);  /* its pending records, if it is running */
void slot_advance(slot *s); /* to its next phase, if that is due */
void slot_fail(slot *s, const char *why); /* why: for on_damaged; NULL: it isn't told */
void slot_halt(slot *s);    /* begins to make it fail, unless a task has it */
void slot_resume(slot *s);  /* opens a failed one again */
void slot_watch_damage(slot *s);
void slot_tell(slot *s, use_event event);

/* slot_files.c: the tasks, whose argument is the slot. */
uint32_t slot_open_task(void *arg);
uint32_t slot_close_task(void *arg);
uint32_t slot_copy_task(void *arg);
rq_err slot_open_files(slot *s); /* closes them first */
void slot_close_files(slot *s);

/* closed_pages.c. When it begins to drain; when it has been opened; about each second. */
void closed_pages_keep(slot *s);
void closed_pages_resume(slot *s);
void closed_pages_forget(registry *r, uint64_t number);
void closed_pages_expire(registry *r, uint64_t now_us);

/* writers.c. Tells a new writer what the others were told. Errors: RQ_ENOMEM. */
rq_err slot_brief_writer(const slot *s);

/* purged.c. Whether it exists, or an unfinished fork that descends from it does. */
bool slot_is_needed(const slot *s);
/* Tells the clients of its pending records that it is purged. These then count as applied, but never as durable. */
void slot_refuse_pending(slot *s);
/* Makes a failed slot for each tombstone. Errors: RQ_EIO, RQ_ENOMEM. */
rq_err registry_read_tombstones(registry *r);

/* blocked.c. To be called about each second. */
void blocked_slots_tick(registry *r);

/* records.c. Queues a marker that ends its load, if nobody can finish that. last: the last routed record. */
void slot_end_abandoned_load(slot *s, const record_header *last);
/* The source has been opened at its applied index, and may have passed the marker of a fork. */
void registry_check_forks(registry *r, const slot *source);

#endif
