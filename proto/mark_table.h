/* The recent outcome marks of all databases of one node, and cursors that read what is new
 * (docs/internals/repair.md#comparison). The store has one table, and consensus has one for each member. No I/O; one
 * thread at a time.
 *
 * A missing mark only delays a comparison, so a table drops marks when it is full or out of memory. */
#ifndef RQ_PROTO_MARK_TABLE_H
#define RQ_PROTO_MARK_TABLE_H

#include "outcome_marks.h"

enum {
        MARK_TABLE_ROWS_MAX = 49152, /* more than the entries of a catalog */
        MARK_ROW_KEPT       = 16,    /* a database keeps this many marks, */
        MARK_TABLE_RECENT   = 16384, /* and up to OUTCOME_MARKS_MAX of the last so many of the table */
        MARK_PURGED         = 0,     /* as an index: a named database no longer exists */
};

typedef struct database_mark {
        uint64_t database, index, hash;
} database_mark;

typedef struct stored_mark {
        uint64_t index, hash;
        uint64_t sequence; /* the order in which the table received its marks */
} stored_mark;

typedef struct mark_row {
        uint64_t database;
        stored_mark *v; /* at least one, by rising index */
        uint32_t count, capacity;
        struct {
                uint64_t key;
                outcome_mark mark;
        } cached; /* for the table's owner; zero in a new row */
} mark_row;

/* {0} is empty. */
typedef struct mark_table {
        mark_row *rows; /* by rising database */
        size_t count;
        uint64_t sequence, sealed; /* of the last mark, and of the last one that cursors may read */
} mark_table;

/* Leaves an empty table, for which existing cursors stay valid. */
void mark_table_done(mark_table *t);

/* Replaces the database's marks from mark.index on. */
void mark_table_add(mark_table *t, database_mark mark);
/* Adds a database's current position, if that is beyond its marks. */
void mark_table_advance(mark_table *t, database_mark mark);
/* Forgets the database's marks. Unlike a purge, this is nothing that a cursor reads. */
void mark_table_remove(mark_table *t, uint64_t database);
/* Drops all marks but the last of each database. */
void mark_table_keep_last(mark_table *t);
/* Lets cursors read all marks so far. */
static inline void mark_table_seal(mark_table *t) { t->sealed = t->sequence; }

/* NULL: the database has no marks, or is purged. Valid until the table changes. */
mark_row *mark_table_row(const mark_table *t, uint64_t database);
static inline const stored_mark *mark_row_last(const mark_row *row) { return &row->v[row->count - 1]; }
bool mark_table_find(const mark_table *t, uint64_t database, uint64_t index, uint64_t *ret_hash);
/* The row of any database that has this mark; NULL: there is none. */
const mark_row *mark_table_search(const mark_table *t, outcome_mark mark);

/* Visits the rows in passes, so that busy databases cannot starve others. {0} has read nothing. */
typedef struct mark_cursor {
        uint64_t after, until;       /* the sequence numbers of the current pass; equal between passes */
        uint64_t database, sequence; /* the last mark read in it */
} mark_cursor;

static inline bool mark_table_has_unread(const mark_table *t, const mark_cursor *c) { return c->after < t->sealed; }
/* Returns the count, which may be 0 at the end of a pass. The marks are ordered by database, and then by index. */
size_t mark_table_read(const mark_table *t, mark_cursor *c, database_mark *ret_marks, size_t count_max);

#endif
