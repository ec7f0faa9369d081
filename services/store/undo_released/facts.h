/* Facts about rows: what happened to them after the changes that a plan undoes or applies. Current values alone can't
 * tell that a row was deleted and its key reused. A fact is a number, found by a kind and a hash from row_identity.h.
 * An unknown fact is 0. Kinds and values are part of the plan format. Pure. */
#ifndef RQ_STORE_FACTS_H
#define RQ_STORE_FACTS_H

#include "base/checksum.h"
#include "base/table.h"
#include "undo/row_identity.h"

typedef enum fact_kind {
        /* By row identity: */
        FACT_DELETED     = 1, /* how many rows with this identity were deleted; with a key, at most one */
        FACT_MOVED       = 2, /* likewise, how many were updated to another identity */
        FACT_WRITTEN     = 3, /* the columns that were updated (fact_column_bit) */
        /* By fact_step(): */
        FACT_DONE        = 4, /* how often an earlier run of the same undo or apply made this change */
        /* By parent key: */
        FACT_PARENT_LOST = 5, /* 1: the row that had this key, if any, isn't the one that has it now */
        FACT_CHILDREN    = 6, /* how many rows have come to refer to it */
        /* By table: */
        FACT_INDEX_STALE = 7, /* index_state: the plan lacks changes that this virtual table needs */
        /* By row identity: */
        FACT_OVERWRITTEN = 8, /* those of FACT_WRITTEN whose update is still in effect, whatever value it left */
        FACT_RESTORED    = 9, /* how many rows without a key other undos have added, if the patch is itself an undo.
                               * With a key and PLAN_RULES, 1: the row that they added may have been removed */
        /* By table: */
        FACT_TABLE       = 10, /* table_state bits */
        /* By row_place(), with PLAN_RULES: */
        FACT_PLACE       = 11, /* where the row is that the patch expects at this rowid: PLACE_* */
        FACT_PRIVATE     = 64, /* from here on, kinds never appear in a plan */
} fact_kind;

enum {
        PLACE_RECORDED = 0, /* no other row has come to this rowid */
        PLACE_UNKNOWN  = 1,
        PLACE_CHANGED  = 2, /* as PLACE_RECORDED, but a later update gave the row another identity */
        PLACE_ROWID    = 3, /* plus the rowid that the patch has given it. Never in a plan */
};

typedef enum index_state {
        INDEX_UNRELATED = 1, /* it was created since, or its changes are not in the patch */
        INDEX_RESTORED  = 2, /* the patch dropped it, and it has missed what happened until it was restored */
} index_state;

typedef enum table_state {
        TABLE_REBUILT  = 1, /* its rowids may have changed */
        TABLE_PARTIAL  = 2, /* some of its changes in the range are not in the patch */
        TABLE_REPLACED = 4, /* it has taken the name of another table, whose rows are gone */
        TABLE_WRITTEN  = 8, /* of a virtual table: its shadow tables have changes that stay in effect */
} table_state;

enum { FACTS_MAX = 8 * 1000 * 1000 }; /* 256 MiB */

/* {0} is empty. */
typedef struct facts {
        rq_table values;
        const struct facts *base; /* supplies the facts that were not set here, or NULL */
        rq_err error;             /* the first failure of facts_set(): RQ_ENOMEM, RQ_EFULL */
} facts;

void facts_done(facts *f);

static inline uint64_t fact_key(unsigned kind, uint64_t hash) { return rq_hash_mix(hash, kind); }

/* Values are below 2^63. facts_set() returns whether the value has changed. */
uint64_t facts_get(const facts *f, uint64_t key);
bool facts_set(facts *f, uint64_t key, uint64_t value);

/* Wide tables share bits, which can only leave out more rows than necessary or skip a cross-check. */
static inline uint64_t fact_column_bit(uint32_t column) { return UINT64_C(1) << column % 62; }

/* The key of FACT_DONE for an insert, a delete, or one column of an update. Only with PLAN_RULES do the deletes of
 * different rows with one key differ. */
uint64_t fact_step(const row_change *c, uint32_t column, bool has_rules);

/* Whether the table has gained a column that can be written since the cells were recorded. */
bool row_lacks_value(const catalog_table *t, const change_cell *cells, uint32_t column);

/* Whether rows that differ in an added column may have this row's identity, so that its rowid matters. After a rebuild
 * it means nothing. */
bool row_needs_place(const row_layout *layout, const row_image *row);
/* The hash of a rowid of the table. */
uint64_t row_place(const row_layout *layout, int64_t rowid);

#endif
