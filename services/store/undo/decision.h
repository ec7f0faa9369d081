/* Decides which steps are made, by the rule in docs/undo.md, and writes the script.
 *
 * An attempt takes the steps in order. It may learn that it should not have made an earlier one: a row would stop
 * halfway, or a child would get another parent. The attempt is then repeated. Each only skips more, so they end. */
#ifndef RQ_STORE_DECISION_H
#define RQ_STORE_DECISION_H

#include "undo/losses.h"
#include "undo/trial.h"

/* The caller sets the first seven members. The two arrays have an element for each column, and one more. */
typedef struct decision {
        planning *planning;
        effects *effects;
        trial *trial;
        losses *losses; /* NULL: they don't matter */
        plan_writer script;
        bool *pending, *kept; /* by column (step_writes()): the step is to write it; it is left as it is */
        step step;
        bool must_repeat;
        rq_buf halfway;   /* refusals that leave their row halfway, unless a further step offsets them */
        size_t contested; /* of the effects, when the attempt began */
        uint64_t steps;   /* of the attempt, with the current one */
        /* Of the current step: */
        const crossing *planned;
        uint64_t row;
        bool continues;
        char why[UNDO_WHY_BYTES];
} decision;

void decision_begin_attempt(decision *d);
void decision_take(decision *d, const crossing *planned);
/* False: another attempt is needed. */
bool decision_end_attempt(decision *d);

#endif
