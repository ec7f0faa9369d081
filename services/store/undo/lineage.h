/* Follows tables and columns through recorded schema changes, from the time of a row change until now.
 *
 * A table keeps its identity across renames, and across a rebuild: a new table takes the name of a dropped one by
 * RENAME, or the old one is renamed, copied to a new one of its name, and dropped. The rows that the rebuild copies are
 * no changes. A table that is dropped and then created again is another table, unless it comes from a dump of its last
 * state (SQL_DDL_AS_OF).
 *
 * The patch is the sequence of changes to undo or to apply. All other changes come later. Pure. */
#ifndef RQ_STORE_LINEAGE_H
#define RQ_STORE_LINEAGE_H

#include "changes/omissions.h"
#include "undo/row_identity.h"

typedef struct lineage lineage;

/* A table with the columns that it had between two schema changes. */
typedef struct lineage_version lineage_version;

/* before: the last entry that precedes the changes to undo; 0: the patch is a branch. NULL: out of memory. */
lineage *lineage_new(uint64_t before);
lineage *lineage_free(lineage *l);

/* The first pass: all changes, in order. Errors: RQ_ENOMEM. */
rq_err lineage_add_statement(lineage *l, const change_item *item, bool in_patch);
rq_err lineage_add_reload(lineage *l, const change_item *item, bool in_patch);
/* Whether a plan may have a step for it. name: what a change shares with its undos. */
bool lineage_add_row(lineage_version *v, rq_bytes piece, const change_item *item, uint64_t name, bool in_patch);

/* Ends the first pass. The catalog outlives the lineage. Errors: RQ_ENOMEM. */
rq_err lineage_resolve(lineage *l, const catalog *now, const change_filter *filter);

/* Any pass. statements: how many schema changes precede the row; the first pass has seen all of them.
 * Errors: RQ_ENOMEM. */
rq_err lineage_find(lineage *l, uint64_t statements, rq_bytes piece, const change_table *recorded,
                    lineage_version **ret_version);

typedef enum lineage_role {
        LINEAGE_IGNORE,   /* the table is gone, or the change only copies a row */
        LINEAGE_IDLE,     /* an undo has crossed it twice, like all others of its shadow table */
        LINEAGE_PATCH,    /* undo or apply it */
        LINEAGE_KEEP,     /* it stays in effect */
        LINEAGE_RESTORED, /* it inserts a row into a table that the patch dropped */
} lineage_role;

lineage_role lineage_role_of(const lineage_version *v, uint64_t index, bool in_patch);
/* Its table is NULL if that no longer exists. */
const row_layout *lineage_layout(const lineage_version *v);
/* How often its table was rebuilt or restored since, which gives rows other rowids. */
uint32_t lineage_age(const lineage_version *v);
/* The last entry that has LINEAGE_RESTORED changes, or 0. */
uint64_t lineage_last_restore(const lineage *l);

/* Whether this schema change, counted from 1, dropped a table that has been restored. */
bool lineage_is_reverted(const lineage *l, uint64_t statement);

/* For each row change in the range of the patch: visits it, and adds its table if that is not selected. */
void lineage_check_selection(const lineage_version *v, uint64_t index, omissions *omitted);

bool lineage_lacks_columns(const lineage_version *v);
/* For each change of the patch that does, after row_change_read(): adds the columns that it has values for and that
 * are gone. If a new column may have their values, that is also a problem of the table. */
void lineage_check_values(const lineage *l, lineage_version *v, const change_item *item, omissions *omitted);

/* Whether the patch has created the table of this change, or, for an update, has added a column to it. */
bool lineage_is_new_place(const lineage_version *v, change_kind kind);

/* Iteration over the schema changes that may have removed values from before the patch for good, from {0} on. */
typedef struct lineage_removal {
        const struct removal *removal;
        const char *name, *column;      /* when its request began. column NULL: the table was dropped or rebuilt */
        const catalog_table *successor; /* the table as it is now, or NULL */
        uint64_t index;
        uint64_t written_at;            /* the last entry before it that is known to have changed the table, or 0 */
        bool in_patch;
        bool keeps_columns;             /* it is a rebuild, and is known to have kept them all */
} lineage_removal;
bool lineage_next_removal(const lineage *l, lineage_removal *result);

/* Iteration over all tables, from {0} on. False: the end. The results are borrowed. */
typedef struct lineage_result {
        const struct track *track;
        const char *name;
        const catalog_table *table; /* NULL: it no longer exists */
        const char *problem;        /* why the patch can't give it its complete former content, or NULL */
        uint64_t dropped_at;        /* the entry of the patch that dropped it, if it has been restored; else 0 */
        uint64_t named_at;          /* the last entry that has created, rebuilt or renamed it, or 0 */
        bool is_shadow;
        bool has_predecessor;       /* a table that existed before the patch had its name */
        bool only_deletes;          /* in the patch */
        bool is_rebuilt;            /* during or after the patch */
        bool is_new;                /* it was created during or after the patch */
} lineage_result;
bool lineage_next(const lineage *l, lineage_result *result);

#endif
