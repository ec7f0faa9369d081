/* Writes the plan (plan_format.h) for an undo or for applying a branch, from this node's recorded changes.
 *
 * It makes three passes: over all changes since the patch began, to follow tables and columns (lineage.h); over the
 * patch, which it copies; and over the changes that stay in effect, which it condenses (later_changes.h). The last
 * pass continues until the plan is finished, so that the plan accounts for every write before its execution.
 *
 * One thread at a time. */
#ifndef RQ_STORE_PLANNER_H
#define RQ_STORE_PLANNER_H

#include "changes/change_json.h"
#include "changes/change_log.h"
#include "storage/files.h"

typedef struct planner planner;

typedef struct planner_request {
        files *files;         /* for a connection that reads the schema */
        change_log *database; /* both logs are borrowed */
        change_log *branch;   /* NULL: an undo */
        uint64_t first, last; /* the entries to undo, or the writes of the branch to apply */
        rq_bytes branch_id;
        uint64_t branch_base; /* the last entry of the database that the branch contains */
        bool has_rules;       /* an undo that may use PLAN_RULES and PLAN_OMISSION */
        bool is_strict;       /* needs has_rules */
} planner_request;

planner *planner_new(const planner_request *request); /* NULL: out of memory */
planner *planner_free(planner *p);

typedef enum planner_state {
        PLANNER_WORKING,   /* there is more to read or to write */
        PLANNER_CAUGHT_UP, /* it has written all that it knows; only later writes remain */
        PLANNER_FINISHED,
        /* The plan can't be made: */
        PLANNER_GONE,          /* this node lacks changes of the patch */
        PLANNER_BASE_GONE,     /* or changes that the database has had since the branch was created */
        PLANNER_REPLACED,      /* entry planner_index() has loaded another database */
        PLANNER_BRANCH_SCHEMA, /* the branch has changed the schema */
        PLANNER_TOO_MANY,      /* more than FACTS_MAX facts */
        PLANNER_RETRY,         /* the schema was changed meanwhile, or memory or a file failed */
} planner_state;

/* Does a bounded amount of work, and appends to out. filter: the tables to patch; the same in each call.
 * finish: end the plan if it is caught up and the remainder fits into one chunk of a load. */
planner_state planner_step(planner *p, const change_filter *filter, bool finish, rq_buf *out);
uint64_t planner_index(const planner *p);
/* The size of the rows that the plan writes, minus those that it removes. 0 if that is negative, or not known yet. */
uint64_t planner_growth_bytes(const planner *p);

#endif
