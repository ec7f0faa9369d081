/* The result of an undo or of applying a branch. */
#ifndef RQ_STORE_UNDO_OUTCOME_H
#define RQ_STORE_UNDO_OUTCOME_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "changes/omissions.h"

enum {
        UNDO_LISTED_MAX    = 100,
        UNDO_NAME_BYTES    = 128,
        UNDO_ROW_BYTES     = 160,
        UNDO_WHY_BYTES     = 200,
        UNDO_PROBLEM_BYTES = 500,
};

/* A row that was left out, or, if `row` is empty, a table whose result is incomplete. */
typedef struct undo_left {
        char table[UNDO_NAME_BYTES], row[UNDO_ROW_BYTES], why[UNDO_WHY_BYTES];
        uint64_t key; /* identifies the entry while the list is built */
} undo_left;

typedef struct undo_outcome {
        uint64_t done;       /* row changes, not counting those in shadow tables */
        uint64_t left_count;
        undo_left *left;     /* the caller frees it */
        uint32_t listed;     /* entries in `left`: at most UNDO_LISTED_MAX */
        omissions omitted;   /* the caller frees it */
        bool wrote_virtual;  /* it has reverted rows of a virtual table, which `done` doesn't count */
        /* If one of these is set, the caller rolls back. */
        char problem[UNDO_PROBLEM_BYTES]; /* why the operation is refused, or "" */
        bool is_transient;   /* the problem may not occur on a retry */
        bool is_incomplete;  /* the planner has refused it, and the response has the lists */
        int code;            /* SQLite's code of a failure other than a conflict; its message is in `problem` */
        rq_err error;        /* RQ_EIO, RQ_ENOMEM */
} undo_outcome;

#endif
