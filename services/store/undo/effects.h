/* Which changes are in effect between the point that a plan has reached and the present.
 *
 * A step records the name of the change that it cancels or repeats. So a change and its undo have the same name, and
 * the XOR of all names that have crossed a value is 0 exactly if none of these changes is in effect. Later changes are
 * added first. A step that is not made adds its change, too: that either stays in effect, or was cancelled before.
 *
 * A row is a number: its handle when the patch ended, or the name of the change that inserts or restores it. Only what
 * the patch touches is followed, so memory depends on the conflicts, not on how much was written. Pure. */
#ifndef RQ_STORE_EFFECTS_H
#define RQ_STORE_EFFECTS_H

#include "base/table.h"
#include "undo/planning.h"

/* Numbers, which are found by a kind and one or two keys. An unknown one is 0. */
typedef enum effect {
        OF_VALUE,       /* row, column: the XOR of names */
        OF_ROW,         /* row: likewise, for all of its values and for its existence */
        OF_PARENT,      /* parent key: the XOR of the rows that have taken it or given it up */
        LATER_HOLDER,   /* parent key: the row that has taken it or given it up since, or SEVERAL_ROWS */
        LAST_PASSED,    /* parent key: the last entry in which any row has done so, for all attempts */
        OF_EQUALS,      /* content, age: as OF_ROW, for all such rows without a key in a rebuilt table */
        WHEN_FREE,      /* row of a virtual table: its OF_ROW when other rows had come and gone */
        IS_ABSENT,      /* row: it exists at one of the two points only */
        IS_LOST,        /* row: a rebuild has removed it */
        IS_BYSTANDER,   /* row: it has no key, and equals a row of the patch, but the patch never touches it */
        EQUALS_DELETED, /* content: how many of those are gone */
        IS_UNNAMED,     /* identity: an undo of an earlier version has inserted such a row */
        CROSSED,        /* name, column / 64: the columns in which it was cancelled or applied already */
        OF_CHILD,       /* parent key, row: the XOR of the names that have made that row come or leave */
        LAST_MOVE,      /* parent key, row: which of the two the newest of these changes did */
        CHILDREN,       /* parent key: how many rows have come by a change that is in effect */
        PLACE,          /* row: its rowid, if that may differ from the recorded one */
        HOLDER, GRAVE,  /* handle: the row that has it; name: the row that this change has removed */
        PLAN_HOLDER, PLAN_GRAVE, /* the same, at the point that the plan has reached */
        IS_CONTESTED,   /* parent key: it is in `contested` */
        /* For decision.c, during an attempt: */
        MADE, REPORT,   /* row: the column_bit() of its steps so far; its entry in the list */
        IS_REFUSED, REFUSALS, /* name, column: its step was refused; row: how many of these still count */
        WAS_DONE,       /* name, column: the entry of its last step, if an undo had made that already */
        REFERENCE,      /* row, foreign key: the reference that its last step has set */
        PASSED, FILLED, VACATED, /* parent key, by steps: the XOR of its rows; arrivals less departures; any of these */
        WANTED,         /* key of a rebuilt parent that a step has made a child refer to: whether a row has it */
        /* and for all further attempts: */
        IS_HELD,        /* row, or table: none of its steps is made */
        IS_PASSING,     /* reference: a further step replaces it */
        IS_ORPHANING, IS_PINNED, /* parent key: no child may come to refer to it; it stays with its row */
        /* For trial.c, during an attempt: */
        FIRST_EQUAL, NEXT_EQUAL, WHOLE_CONTENT,
} effect;

enum { NO_ROW = 1, SEVERAL_ROWS = 2 };

typedef struct effects {
        planning *planning;
        rq_table lasting, attempt, *current; /* an attempt's numbers hide the lasting ones */
        uint64_t kinds;           /* a bit for each that has had a number */
        rq_buf contested;         /* uint64_t: parent keys with a change in effect, or with new children */
        uint64_t *seen, *repeated; /* Bloom filters of what the patch touches, and of what it touches again */
        uint64_t filter_mask;
} effects;

void effects_init(effects *e, planning *p, uint64_t patch_rows);
void effects_done(effects *e);

uint64_t effects_get(const effects *e, effect kind, uint64_t key, uint64_t part);
void effects_set(effects *e, effect kind, uint64_t key, uint64_t part, uint64_t value);
/* Sets it to 1 for all attempts. False: it was set already. */
bool effects_learn(effects *e, effect kind, uint64_t key);
/* Rowids are stored so that 0 stands for none. */
static inline uint64_t stored_rowid(int64_t rowid) { return (uint64_t) rowid ^ UINT64_C(0x9e3779b97f4a7c15); }

/* First, each step of the patch, with its USE_* bits. */
void effects_watch(effects *e, const crossing *planned, const uint8_t *uses);
bool effects_is_watched(const effects *e, uint64_t identity);
/* Whether a step changes a child's reference to this key, or else who has it. */
bool effects_is_link_watched(const effects *e, uint64_t parent_key, bool of_child);
/* Then each later change, in order. is_of_undo: of any version. */
void effects_follow(effects *e, const crossing *later, bool is_of_undo);

/* Then attempts. For each step, in order: returns its row. *ret_continues: that may have further steps. */
void effects_begin_attempt(effects *e);
uint64_t effects_trace(effects *e, const crossing *planned, bool *ret_continues);
/* Adds these columns (step_writes()) of a change, or all with NULL; or only what they do to foreign keys. */
void effects_add(effects *e, const crossing *added, uint64_t row, const bool *columns);
void effects_add_links(effects *e, const crossing *added, uint64_t row, const bool *columns);

/* Adds a parent key to `contested`. */
void effects_contest(effects *e, uint64_t key);

/* One end of a foreign key in a change's table. A parent key counts once, however many refer to it. */
typedef struct link_end {
        uint32_t cursor;
        const catalog_link *link;
        bool of_child;
        uint64_t from, to; /* row_link_hash() */
} link_end;

/* Iterates from {0} on. False: there are no more. */
bool link_end_next(const catalog *now, const row_change *c, link_end *end);
static inline uint32_t link_end_column(const link_end *end, uint32_t i) {
        return end->of_child ? end->link->columns[i].child : end->link->columns[i].parent;
}
/* Whether one of its columns is set, or the one that stands for the whole row. */
bool link_end_is_in(const link_end *end, const row_change *c, const bool *columns);

#endif
