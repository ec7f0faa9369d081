/* What the parts of the planner (planner.h) share: the tables, the first failure, and the list of skipped rows. */
#ifndef RQ_STORE_PLANNING_H
#define RQ_STORE_PLANNING_H

#include "base/cleanup.h"
#include "undo/row_identity.h"
#include "undo/undo_outcome.h"

/* What the planner knows about a table of the catalog. */
typedef struct subject {
        bool in_patch, has_inserts;
        bool only_inserts;     /* as steps of an undo, which then run forward */
        bool needs_trial;      /* otherwise, each step leads to a state that the table has had */
        bool is_new;           /* created, rebuilt or restored since the patch began */
        bool is_rebuilt;       /* so rows may be gone without a recorded change */
        bool is_replaced;      /* it has taken the name of another table, whose rows are gone */
        bool is_partial;       /* some of its changes in the range are not in the patch */
        bool is_written_later;
        bool is_exact;         /* a virtual table whose shadow tables are patched completely */
        uint64_t dropped_at;   /* the entry of the patch that dropped it, if it has been restored; else 0 */
        uint64_t named_at;     /* the entry since which it has its name, or 0 */
        uint64_t columns;      /* the column_bit() of those whose later changes matter one by one */
        uint64_t ages;         /* a bit for each age of its steps */
        struct {
                bool is_written, has_new_rows; /* the latter: rows were inserted or deleted */
                uint64_t restores, reverts, deletes; /* steps that insert, update and delete */
                bool removes_values;
                bool needs_key_check;          /* in the log, if foreign keys are enforced */
                bool has_conflicts, lacks_rows; /* a value was skipped; a whole row was */
                bool has_moved_rows;           /* a row didn't get its recorded rowid */
                int64_t moved_first, moved_last; /* the last consecutive rowids that such rows got */
                bool is_indexed;               /* by content (trial.h) */
                uint64_t updated;              /* column_bit() */
        } attempt;
} subject;

/* A recorded row change, or the step that reverts or applies it. */
typedef struct crossing {
        row_change change;
        uint64_t name;     /* of the ordinary change, which all steps that cancel or repeat it pass on */
        uint64_t index;    /* of its entry */
        uint32_t age;      /* how often its table was rebuilt since */
        bool is_by_plan;   /* a step made the recorded change */
        bool is_restored;  /* it inserted a row of a restored table */
} crossing;

typedef struct planning {
        catalog now;
        subject *subjects;    /* one for each table of the catalog */
        bool is_branch, foreign_keys;
        undo_outcome outcome; /* its error is the first failure: RQ_EFULL means too many effects */
        uint64_t reports;
        rq_buf schema_requests; /* uint64_t, ascending: the entries of the patch whose schema changes stay */
} planning;

static inline subject *subject_of(const planning *p, const catalog_table *t) { return &p->subjects[t - p->now.tables]; }
/* Wide tables share bits. They are used only where that errs on the safe side. */
static inline uint64_t column_bit(uint32_t column) { return UINT64_C(1) << column % 64; }
static inline bool has_hidden_rowid(const catalog_table *t) { return t->rowid_name != NULL && !t->rowid_is_key; }

static inline void planning_note(planning *p, rq_err r) {
        if (r < 0 && p->outcome.error >= 0)
                p->outcome.error = r;
}

/* Lists a row, or with NULL a table whose result is incomplete. Returns a number, above 0, that withdraws it. */
uint64_t planning_report(planning *p, const char *table, const catalog_table *t, const row_image *row, const char *why);
void planning_withdraw(planning *p, uint64_t report);

#endif
