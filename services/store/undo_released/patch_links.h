/* Keeps children with their parents, whether foreign keys are enforced or not: a patch never makes a row refer to a
 * key that now belongs to another row, and never takes a key from its row while later rows refer to it.
 *
 * The fate of a parent may be known only after its children were written. Then the attempt is repeated. */
#ifndef RQ_STORE_PATCH_LINKS_H
#define RQ_STORE_PATCH_LINKS_H

#include "undo_released/patch.h"

/* Before a step. columns: those that an update is to write, from which this removes the ones that it must not; NULL for
 * an insert or a delete. False: something must be left out, for the reason in ret_why. */
bool patch_links_allow(patch *p, const row_change *step, bool *columns, char ret_why[static UNDO_WHY_BYTES]);

typedef enum patch_result { STEP_DONE, STEP_LEFT_OUT, STEP_NO_ROW } patch_result;

/* After a step. conflicts: the columns of an update that were left out, or NULL. */
void patch_links_record(patch *p, const row_change *step, patch_result result, const bool *conflicts);

/* In its place, for a step that an earlier run has made. is_intact: the row still is as that run left it. */
void patch_links_record_repeated(patch *p, const row_change *step, bool is_intact);

/* At the end of an attempt. */
void patch_links_review(patch *p);

#endif
