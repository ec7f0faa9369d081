/* Loads the rows of a CSV or JSON file (proto/load_rows.h) into one table, which is made if it
 * isn't there. Part of sql_load, in whose transaction it runs. The outcome is a function of file,
 * record and database. */
#ifndef RQ_STORE_ROWS_LOAD_H
#define RQ_STORE_ROWS_LOAD_H

#include <stdbool.h>

#include "load/load_problem.h"
#include "load/load_warnings.h"

enum { ROWS_LOAD_LISTED_MAX = 100 };

typedef struct rows_left_out { uint64_t line; char why[160]; } rows_left_out;

typedef struct rows_load_outcome {
        uint64_t loaded, left_out_count;
        rows_left_out *left_out;               /* the first ones, at most ROWS_LOAD_LISTED_MAX; the caller frees them */
        uint64_t hash;
} rows_load_outcome;

/* Whether the file holds rows. */
bool rows_load_is_for(const files_io *io, int fd);

/* What ends the load is in *problem. */
void rows_load_run(entry_context *c, int fd, load_problem *problem, rows_load_outcome *ret_outcome);

#endif
