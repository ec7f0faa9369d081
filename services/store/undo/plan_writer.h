/* Writes the records of a plan (plan_format.h). Failures go to planning_note(). */
#ifndef RQ_STORE_PLAN_WRITER_H
#define RQ_STORE_PLAN_WRITER_H

#include "undo/plan_format.h"
#include "undo/planning.h"

enum { USE_SET = 1 << PLAN_SET, USE_KEY = 1 << PLAN_KEY, USE_SAME = 1 << PLAN_SAME };

/* One compare-and-set. Its columns are those of the table, and then the hidden rowid. */
typedef struct step {
        row_change change;
        uint64_t name;
        uint8_t *uses;   /* by column: USE_* bits */
        bool is_altered; /* since step_describe() */
} step;

/* Fills in the step that makes this change if nothing has happened since. False: it would change nothing. */
bool step_describe(step *s, const crossing *from);
/* False: nothing can find its row, so it is not in the draft. */
static inline bool step_is_possible(const row_change *c) {
        return c->from.cells == NULL || c->from.has_key || c->layout->table->rowid_name != NULL;
}
/* Whether the change writes this column. An insert or a delete writes only the one after the last. */
bool step_writes(const row_change *c, uint32_t column);

/* The draft and the script each have half of the slots. The caller sets the first three members. */
typedef struct plan_writer {
        planning *planning;
        rq_buf *out;
        uint32_t first_slot;
        uint64_t shapes[PLAN_SLOTS / 2]; /* their hashes */
        uint64_t passed, made;           /* steps of the draft, for the next PLAN_DRAFT */
} plan_writer;

void plan_put_step(plan_writer *w, const step *s);
/* Of a script: makes the next step of the draft, or passes over it. */
void plan_put_from_draft(plan_writer *w, bool makes);
void plan_put_rebuild(plan_writer *w, const catalog_table *full_text);
/* Ends the script. Returns where the result begins in w->out. */
size_t plan_put_result(plan_writer *w, const change_origin *origin, uint64_t script_at);

#endif
