/* The state that lineage.c builds from the schema changes and lineage_result.c resolves. */
#ifndef RQ_STORE_LINEAGE_PRIVATE_H
#define RQ_STORE_LINEAGE_PRIVATE_H

#include "arena.h"
#include "base/table.h"
#include "undo/lineage.h"
#include "undo/undo_outcome.h"

typedef struct column {
        struct column *next;
        const char *name;
        uint32_t versions; /* of the table that have it */
        bool exists;
        bool vanished; /* it is gone without a DROP COLUMN: a rebuild has dropped or renamed it */
        bool is_new;   /* the patch has added it */
        bool is_added; /* during or after the patch */
        bool may_be_moved; /* it was dropped after another was added, which may have its values */
        bool is_omitted;   /* lineage_check_values() has reported it */
} column;

/* An entry, and whether it is in the patch. Index 0: it has not happened. */
typedef struct event { uint64_t index; bool in_patch; uint64_t statement; } event;

/* The time from a table's DROP until a load restored it. */
typedef struct absence { const struct absence *earlier; event dropped, restored; } absence;

typedef struct track {
        struct track *next;          /* a newer one */
        const char *name, *former_name; /* the latter before the last rename, or NULL */
        const char *dropped_as;      /* its name when the last rebuild dropped it */
        column *columns;             /* all that it is known to have had */
        bool exists, is_shadow;
        bool is_described;           /* all of its columns are known */
        bool gained_column;          /* without an ADD COLUMN */
        bool is_copy;                /* a rebuild has filled it, and the original's track continues in its place */
        bool is_replacement;         /* the patch has put it in place of a table that it can't bring back */
        bool has_predecessor;        /* a table from before the patch had its name */
        bool is_unfollowed;          /* some of the patch's changes can't be mapped to its columns */
        bool has_two_copies;         /* either may be the one that continues it */
        bool added_column;           /* by an ADD COLUMN */
        bool has_new_column;         /* the patch has added it */
        bool is_converted;           /* a migration may have changed the types of its values */
        bool has_patch_values;       /* inserts or updates */
        bool has_patch_writes;       /* other than by undos */
        uint64_t net_change;         /* 0: each entry of the patch has left its rows as they were */
        uint32_t rebuilds, versions;
        uint64_t last_write, previous_write; /* the last two entries that changed its rows */
        uint64_t named_at;           /* the last entry that has created, rebuilt or renamed it */
        event created, dropped, renamed, rebuilt, narrowed, reloaded;
        const absence *absences;     /* the last one */
        const catalog_table *table;
        const struct track *heir;    /* a new table with a name under which the patch has changed this one */
        bool is_wanted;
        char problem[UNDO_WHY_BYTES];
} track;

/* A DROP TABLE or a DROP COLUMN. */
typedef struct removal {
        const struct removal *earlier;
        const track *track;
        const char *table, *column; /* their names when the request began. The latter may be NULL */
        event at;
        uint64_t written_at;        /* the last entry before it that changed the table's rows, or 0 */
        bool was_described;         /* all of the table's columns were known */
} removal;

struct lineage_version {
        track *track;
        const char *name;
        change_table recorded;       /* only its flags and its number of columns are valid */
        column **columns;
        uint32_t rebuilds;           /* of the track, before it */
        bool has_patch_rows, lacks_columns;
        row_layout layout;
};

struct lineage {
        rq_arena *arena;             /* has all but the tables and layouts */
        track *tracks, **last_track;
        rq_table by_name;            /* the tracks that exist */
        rq_table versions;
        uint64_t statements, before;
        struct old_name *old_names;
        const removal *removals;     /* the last one */
        track *restoring;            /* the table that was restored last */
        const catalog *now;
        rq_err error;
};

#define EACH_TRACK(t, l) for (track *t = (l)->tracks; t != NULL; t = t->next) /* NOLINT(bugprone-macro-parentheses) */

static inline void note(lineage *l, rq_err r) {
        if (r < 0 && l->error >= 0)
                l->error = r;
}

/* The table that has this name now, or NULL. */
track *track_find(const lineage *l, const char *name);

/* The table has exactly the columns that are named between these calls. NULL: a failure. */
void track_begin_columns(track *t);
column *track_name_column(lineage *l, track *t, const char *name);
void track_end_columns(track *t);

/* The first problem of a table is the one that is reported. */
__attribute__((format(printf, 2, 3))) void track_set_problem(track *t, const char *format, ...);

/* For a version that appears after lineage_resolve(). */
void lineage_resolve_version(lineage *l, lineage_version *v);

#endif
