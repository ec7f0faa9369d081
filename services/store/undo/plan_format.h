/* The format of a plan: the data of the load that performs an undo or applies a branch (proto/load_changes.h).
 *
 *   magic, the draft, scripts, the result, u64 offset of the result, u64 last entry that the plan accounts for
 *
 * The draft has a step for each change, and is sent while others write. The script is made under the write lock. It
 * selects steps of the draft, and adds its own. docs/internals/disk-format-store.md, Plans. */
#ifndef RQ_STORE_PLAN_FORMAT_H
#define RQ_STORE_PLAN_FORMAT_H

/* A record is a u32 size, one of these, and a body. Numbers are never reused. */
typedef enum plan_record {
        PLAN_SHAPE    = 1, /* slot, change_kind, table; then for each parameter: plan_use, column, collation */
        PLAN_STEP     = 2, /* slot of its shape, u64 name of the change that it crosses, values */
        PLAN_DRAFT    = 3, /* how many steps of the draft to pass over, and how many to make then */
        PLAN_RESULT   = 4, /* plan_number values, the origin, why nothing is done or "". These follow it: */
        PLAN_SKIPPED  = 5, /* table, row, why */
        PLAN_OMISSION = 6, /* an index, and the body of a CHANGE_STATE */
        PLAN_WRITTEN  = 7, /* a table whose foreign keys are checked */
} plan_record;

/* The parameters of a shape come in this order. */
typedef enum plan_use {
        PLAN_SET,
        PLAN_KEY,  /* finds the row */
        PLAN_SAME, /* the column must have exactly this value */
        PLAN_USES,
} plan_use;

typedef enum plan_number {
        PLAN_SCRIPT_AT,
        PLAN_DONE,
        PLAN_SKIPPED_COUNT,
        PLAN_FOREIGN_KEYS, /* 1: the planner took them for enforced */
        PLAN_WROTE_VIRTUAL,
        PLAN_IS_INCOMPLETE,
        PLAN_NUMBERS,
} plan_number;

enum { PLAN_SIZE_BYTES = 4, PLAN_END_BYTES = 16, PLAN_SLOTS = 512 };

#endif
