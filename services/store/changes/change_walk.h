/* Goes through a piece of recorded changes (change_items.h), change by change. Pure. */
#ifndef RQ_STORE_CHANGE_WALK_H
#define RQ_STORE_CHANGE_WALK_H

#include "changes/change_items.h"

/* A table as the piece names it. */
typedef struct change_table {
        size_t at, end;      /* where that is */
        uint64_t flags;      /* sqlite_rows.h */
        rq_bytes name;
        uint64_t columns;
        size_t names_at;     /* of the columns */
} change_table;

typedef struct change_item {
        change_kind kind;    /* CHANGE_INSERT to CHANGE_RELOAD, or CHANGE_STATE */
        size_t at, end;
        uint64_t index, clock_us, sequence; /* sequence: its place in the entry */
        change_origin origin; /* of the entry */
        /* Of a row: */
        uint32_t table;
        int64_t old_id, new_id;
        size_t old_at, new_at; /* where the values of the old and of the new row begin */
        uint64_t crossing;   /* CHANGE_CROSSING, or 0 */
        bool inverted;       /* change_item_invert() */
        rq_bytes text;       /* of CHANGE_SCHEMA and CHANGE_RELOAD; the name of a CHANGE_STATE */
        change_state state;
} change_item;

/* in.bytes: the piece. All else is {0} at first. */
typedef struct change_walk {
        change_reader in;
        rq_buf tables;       /* change_table: those that were named so far */
        uint64_t index, clock_us; /* of the last entry that was named, */
        uint64_t sequence;   /* and of its next change */
        change_origin origin;
} change_walk;

void change_walk_done(change_walk *w);

/* What is borrowed lives as long as the piece. Errors: RQ_EAGAIN (the piece is at its end), RQ_ECORRUPT, RQ_ENOMEM. */
rq_err change_walk_next(change_walk *w, change_item *ret_item);

static inline const change_table *change_walk_table(const change_walk *w, uint32_t number) {
        return (const change_table *) (const void *) w->tables.data + number;
}
static inline uint32_t change_walk_tables(const change_walk *w) {
        return (uint32_t) (w->tables.size / sizeof(change_table));
}

/* Makes the change of a row its opposite. Of an update, the old row then refers to the new one for what is the same. */
void change_item_invert(change_item *item);

typedef struct change_cell {
        change_value kind;   /* never VALUE_SAME */
        int64_t integer;
        double real;
        rq_bytes bytes;      /* of a text or BLOB; borrowed from the piece */
} change_cell;

/* One value. before: the old row's, or NULL. False: the bytes are no value. */
bool change_get_cell(change_reader *in, const change_cell *before, change_cell *ret_cell);
rq_err change_put_cell(rq_buf *buf, const change_cell *cell); /* Errors: RQ_ENOMEM */

/* Reads the values of a row. before: of the old row, for the new one; else NULL. False: the bytes are no such row. */
bool change_cells_read(rq_bytes piece, size_t at, uint64_t count, const change_cell *before, change_cell *ret_cells);

#endif
