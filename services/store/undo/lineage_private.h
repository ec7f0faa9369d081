/* The state that lineage.c builds from the schema changes and lineage_result.c resolves. */
#ifndef RQ_STORE_LINEAGE_PRIVATE_H
#define RQ_STORE_LINEAGE_PRIVATE_H

#include "base/table.h"
#include "undo/lineage.h"
#include "undo/undo_outcome.h"

typedef struct column {
        char *name;
        bool exists;
        bool vanished; /* it is gone without a DROP COLUMN: a rebuild has dropped or renamed it */
        bool is_new;   /* the patch has added it */
        bool may_be_moved; /* it was dropped after another was added, which may have its values */
        bool is_omitted;   /* lineage_check_values() has reported it */
} column;

/* An entry, and whether it is in the patch. Index 0: it has not happened. */
typedef struct event { uint64_t index; bool in_patch; uint64_t statement; } event;

typedef struct track {
        char *name, *former_name;    /* the latter before the last rename, or NULL */
        rq_buf columns;              /* column: all that it is known to have had */
        bool exists, is_shadow;
        bool is_described;           /* all of its columns are known */
        bool gained_column;          /* without an ADD COLUMN */
        bool is_copy;                /* a rebuild has filled it, and the original's track continues in its place */
        bool is_replacement;         /* the patch has put it in place of a table that it can't bring back */
        bool has_predecessor;        /* a table from before the patch had its name */
        bool is_unfollowed;          /* some of the patch's changes can't be mapped to its columns */
        bool added_column;           /* by an ADD COLUMN */
        bool is_converted;           /* a migration may have changed the types of its values */
        bool has_patch_rows, has_patch_values; /* the latter: inserts or updates */
        uint32_t rebuilds;
        uint64_t last_write, previous_write; /* the last two entries that changed its rows */
        event created, dropped, renamed, rebuilt, narrowed, reloaded, restored;
        const catalog_table *table;
        bool is_wanted;
        char problem[UNDO_WHY_BYTES];
} track;

struct lineage_version {
        track *track;
        char *name;
        change_table recorded;       /* only its flags and its number of columns are valid */
        uint32_t *columns;           /* positions in the track's list */
        uint32_t rebuilds;           /* of the track, before it */
        bool has_patch_rows, lacks_columns;
        row_layout layout;
};

struct lineage {
        rq_buf tracks;               /* track *, oldest first */
        rq_table by_name;            /* the tracks that exist */
        rq_table versions;
        uint64_t statements, before;
        rq_buf old_names;            /* old_name */
        track *restoring;            /* the table that was restored last */
        const catalog *now;
        bool **is_missing;           /* by table and column of the catalog: some version lacks it */
        rq_err error;
};

static inline size_t track_count(const lineage *l) { return l->tracks.size / sizeof(track *); }
static inline track *track_at(const lineage *l, size_t i) { return ((track **) (void *) l->tracks.data)[i]; }
static inline uint32_t column_count(const track *t) { return (uint32_t) (t->columns.size / sizeof(column)); }
static inline column *column_at(const track *t, uint32_t i) { return (column *) (void *) t->columns.data + i; }

static inline void note(lineage *l, rq_err r) {
        if (r < 0 && l->error >= 0)
                l->error = r;
}

uint64_t lineage_version_key(uint64_t statements, rq_bytes piece, const change_table *recorded);

/* The table that has this name now, or NULL. */
track *track_find(const lineage *l, const char *name);

/* The table has exactly these columns now. ret_positions may be NULL. */
void track_describe(lineage *l, track *t, char *const *names, uint32_t count, uint32_t *ret_positions);

/* The first problem of a table is the one that is reported. */
__attribute__((format(printf, 2, 3))) void track_set_problem(track *t, const char *format, ...);
rq_err lineage_add_table(lineage *l, rq_bytes piece, const change_table *recorded, lineage_version **ret_version);

#endif
