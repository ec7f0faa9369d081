/* Recorded rows in terms of the current columns, and the hashes by which they are recognized.
 *
 * A row is identified by its primary key. A row of a table without one, or with NULL in its key, is identified by its
 * content. The rowid is never an identity unless it is the primary key.
 *
 * The plans of versions 0.4 and 0.5 contain these hashes, so they must not change. Pure. */
#ifndef RQ_STORE_ROW_IDENTITY_H
#define RQ_STORE_ROW_IDENTITY_H

#include "changes/change_walk.h"
#include "undo/catalog.h"

enum { ROW_NUMBER_BYTES = 32 };

/* Maps the columns that a change was recorded with to those that its table has now. */
typedef struct row_layout {
        const catalog_table *table;
        bool has_rowids;
        bool converts;        /* a migration may have changed the types of columns since */
        bool rechecks;        /* for undo_released/: its steps come in pairs, for one row of a restored table */
        uint32_t count;       /* recorded columns */
        int *positions;       /* of each recorded column in `table`; -1: it no longer exists */
        bool *stable;         /* for each column of `table`: it existed throughout the history in question */
        change_cell *cells;   /* space for row_change_read(), */
        char (*texts)[ROW_NUMBER_BYTES]; /* and for the numbers that it converts */
} row_layout;

/* All positions are -1 and no column is stable. Errors: RQ_ENOMEM. */
rq_err row_layout_init(row_layout *layout, const catalog_table *table, const change_table *recorded);
void row_layout_done(row_layout *layout);

/* One version of a row. */
typedef struct row_image {
        const change_cell *cells; /* by current column; VALUE_ABSENT if it wasn't recorded. NULL: there is no row */
        int64_t rowid;
        uint64_t identity;
        bool has_key;             /* the identity is the primary key, not the content */
} row_image;

/* An insert has no `from`, a delete no `to`. */
typedef struct row_change {
        const row_layout *layout;
        row_image from, to;
} row_change;

/* The result borrows from the piece, and from the layout until the next call. False: the bytes are damaged. */
bool row_change_read(const row_layout *layout, rq_bytes piece, const change_item *item, row_change *ret_change);
static inline row_change row_change_inverse(const row_change *c) { return (row_change) { c->layout, c->to, c->from }; }

/* For the change that was read last: whether it gives this recorded column a value. inverse: if it is undone. */
bool row_layout_gives_value(const row_layout *layout, change_kind kind, bool inverse, uint32_t recorded_column);

/* Whether the cell is a recorded value of a column that can be written. */
bool row_has_value(const catalog_table *t, const change_cell *cells, uint32_t column);
/* Whether an update gives such a column another value. */
bool row_change_writes(const row_change *c, uint32_t column);
bool row_cells_match(const change_cell *a, const change_cell *b);

uint64_t row_cell_hash(uint64_t hash, const change_cell *cell);
/* Over the stable columns. */
uint64_t row_content_hash(const row_layout *layout, const change_cell *cells);

/* The parent key that a row of the link's child refers to, or that a row of its parent has. Equal for a child and its
 * parent. 0: there is none, or no row. */
uint64_t row_link_hash(const catalog_link *link, bool of_child, const change_cell *cells);

#endif
