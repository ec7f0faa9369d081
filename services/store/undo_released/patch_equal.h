/* Chooses among rows without a key that are equal in their recorded columns, but may differ in columns that were added
 * since. A row is followed by its rowid as long as no other row can have taken that. After that, only its values can
 * tell it from the others. */
#ifndef RQ_STORE_PATCH_EQUAL_H
#define RQ_STORE_PATCH_EQUAL_H

#include "undo_released/patch.h"

/* Like patch_table_find(). *ret_is_ambiguous: the row may be another one, with other values in the added columns.
 * Pass NULL to learn only whether there is such a row. */
int patch_equal_find(patch *p, patch_table *table, const row_image *row, bool *ret_is_ambiguous);

/* Likewise, but only if it certainly is this row, and no later write has changed its identity. Then what happened to
 * equal rows doesn't concern it. */
int patch_equal_find_untouched(const patch *p, patch_table *table, const row_image *row);

/* After each step. */
void patch_equal_record(patch *p, const patch_table *table, const row_change *step, bool is_made);

#endif
