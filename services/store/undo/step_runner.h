/* Makes the steps of a plan (plan_format.h) on a connection: in the log, and in the planner's trial. */
#ifndef RQ_STORE_STEP_RUNNER_H
#define RQ_STORE_STEP_RUNNER_H

#include "changes/capture.h"
#include "changes/change_walk.h"
#include "sqlite/writer_functions.h"
#include "undo/plan_format.h"

/* The caller sets the first two. */
typedef struct step_runner {
        writer_functions *functions;
        capture *capture; /* or NULL */
        struct { sqlite3_stmt *statement; bool inserts; } shapes[PLAN_SLOTS];
} step_runner;

void step_runner_done(step_runner *r);

/* Takes a PLAN_SHAPE or a PLAN_STEP, from its kind on. Returns SQLite's extended code, SQLITE_NOTFOUND if no row has
 * the expected values, or SQLITE_FORMAT if the record is damaged. A failed step has no effect. */
int step_runner_take(step_runner *r, rq_bytes record);

/* The statement borrows the cell's bytes. Returns SQLite's code. */
int step_bind(sqlite3_stmt *stmt, int number, change_cell cell);

#endif
