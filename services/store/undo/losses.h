/* Finds out whether an undo would destroy the last copy of values (docs/internals/undo-rules.md#the-last-copy).
 *
 * An undo removes what the chosen requests wrote. If they copied it from a place that is gone and stays gone, nothing
 * else has it. The history doesn't record where values came from, so this goes by the schema changes, and by a sample
 * of the values that the undo removes. Failures go to planning_note(). */
#ifndef RQ_STORE_LOSSES_H
#define RQ_STORE_LOSSES_H

#include "storage/files.h"
#include "undo/lineage.h"
#include "undo/planning.h"

typedef struct losses losses;

/* Once the catalog is read. NULL: out of memory. */
losses *losses_new(planning *p);
losses *losses_free(losses *l);

/* Whether the step removes a value other than NULL. columns: those that it writes; NULL: all. */
bool step_removes_values(const row_change *c, const bool *columns);

/* First, each step of the draft. is_new_place: the chosen requests created its table, or added a column to it. */
void losses_watch(losses *l, const crossing *planned, bool is_new_place);
/* Then once: reads what schema changes have removed, in the states before them. */
void losses_check_schema(losses *l, const lineage *tables, files *f);
/* Then each change that stays in effect, if there is a sample to compare it with. */
bool losses_have_sample(const losses *l);
void losses_check_change(losses *l, const row_change *kept, uint64_t index);

typedef enum loss {
        LOSS_NONE,
        LOSS_UNLESS_RESTORED, /* the only sources are tables that the chosen requests dropped */
        LOSS_FINAL,
} loss;

/* After the last attempt. Unless there is none, writes why the undo is refused. before: the entry before its range. */
loss losses_conclude(losses *l, uint64_t before, char ret_problem[static UNDO_PROBLEM_BYTES]);

#endif
