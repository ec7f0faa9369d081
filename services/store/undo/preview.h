/* The preview of an undo: its plan goes to an unlinked file instead of the log, and is executed on the planner's
 * private copy of the database. Failures go to planning_note(). */
#ifndef RQ_STORE_PREVIEW_H
#define RQ_STORE_PREVIEW_H

#include "undo/losses.h"
#include "undo/trial.h"

typedef struct preview preview;

preview *preview_new(planning *p, files *f); /* NULL: a failure */
preview *preview_free(preview *v);

/* Moves the next part of the plan to the file. */
void preview_take(preview *v, rq_buf *part);

/* Executes the complete plan, and appends the undo's response with the counts of each table, without the last brace.
 * refusal: of the plan. False: the copy doesn't fit the plan, because of a concurrent write. */
bool preview_run(preview *v, trial *t, loss refusal, rq_buf *out);

#endif
