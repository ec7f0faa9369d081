/* The plans of versions 0.4 and 0.5, which patch_run.h executes (docs/internals/disk-format-store.md, Plans). */
#ifndef RQ_STORE_RELEASED_PLAN_FORMAT_H
#define RQ_STORE_RELEASED_PLAN_FORMAT_H

/* The first byte of a section. Numbers are never reused. */
typedef enum plan_section {
        PLAN_ORIGIN = 1, /* first index, last index, branch (change_origin) */
        PLAN_ROWS   = 2, /* tables and row changes (change_items.h), with column references instead of names */
        PLAN_FACTS  = 3, /* pairs of u64: key and value (facts.h). A later pair replaces an earlier one */
        PLAN_NOTE   = 4, /* the name of a table, and why its result is incomplete */
        PLAN_END    = 5, /* the index up to which the facts are complete */
        /* From SQL_RULES_0_5 on, in an undo: */
        PLAN_RULES  = 6, /* flags: PLAN_STRICT. A plan without this section is executed as by version 0.4 */
        PLAN_OMISSION = 7, /* an index, and the body of a CHANGE_STATE (changes/omissions.h) */
} plan_section;

enum {
        PLAN_FACT_BYTES = 16,
        PLAN_STRICT = 1,
        /* A column reference is a number: 0 if the column no longer exists, otherwise (its current position + 1) * 2,
         * plus PLAN_COLUMN_STABLE. */
        PLAN_COLUMN_STABLE = 1,
        PLAN_TABLE_CONVERTS = 64, /* among a table's flags: row_layout.converts */
        PLAN_TABLE_RECHECKS = 128, /* likewise: row_layout.rechecks */
};

#endif
