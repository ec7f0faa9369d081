/* Writes the plan (plan_format.h) for an undo or for applying a branch, from this node's recorded changes.
 *
 * While others write, it follows tables and columns through all changes since the patch began (lineage.h), writes the
 * draft, and adds up the later changes (effects.h). Under the write lock, it decides (decision.h), so the plan accounts
 * for every write before its execution. One thread at a time. */
#ifndef RQ_STORE_PLANNER_H
#define RQ_STORE_PLANNER_H

#include "changes/change_json.h"
#include "changes/change_log.h"
#include "storage/files.h"

typedef struct planner planner;

typedef struct planner_request {
        files *files;
        change_log *database; /* both logs are borrowed */
        change_log *branch;   /* NULL: an undo */
        uint64_t first, last; /* the entries to undo, or the writes of the branch to apply */
        rq_bytes branch_id;
        uint64_t branch_base; /* the last entry of the database that the branch contains */
        bool is_strict, foreign_keys;
        bool is_forced;       /* the undo may destroy the last copy of values */
        bool is_preview;      /* the only output is the undo's response (preview.h). It needs no lock */
} planner_request;

planner *planner_new(const planner_request *request); /* NULL: out of memory */
planner *planner_free(planner *p);

typedef enum planner_state {
        PLANNER_WORKING,   /* there is more to read or to write */
        PLANNER_CAUGHT_UP, /* it waits for `finish`, after all that it has written is applied */
        PLANNER_FINISHED,
        /* The plan can't be made: */
        PLANNER_GONE,          /* this node lacks changes of the patch */
        PLANNER_BASE_GONE,     /* or changes that the database has had since the branch was created */
        PLANNER_REPLACED,      /* entry planner_index() has loaded another database */
        PLANNER_BRANCH_SCHEMA, /* the branch has changed the schema */
        PLANNER_TOO_MANY,      /* conflicts, for the memory that it may take */
        PLANNER_RETRY,         /* a write has passed the lock, the schema was changed, or memory or a file failed */
} planner_state;

/* Does a bounded amount of work, and appends to out. filter: the tables to patch; the same in each call.
 * finish: the caller has the write lock. The call that ends the plan writes less than one chunk of a load. */
planner_state planner_step(planner *p, const change_filter *filter, bool finish, rq_buf *out);
uint64_t planner_index(const planner *p);
/* The size of the rows that the plan writes, minus those that it removes. 0 if that is negative, or not known yet. */
uint64_t planner_growth_bytes(const planner *p);

#endif
