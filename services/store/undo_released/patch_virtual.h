/* Keeps virtual tables consistent with a patch.
 *
 * Their shadow tables have recorded changes like any table. These are patched either completely or not at all, since a
 * partly patched index is corrupt. In the second case, the rows of a full-text table are patched and its index is
 * rebuilt. So is an index over external content that the patch writes. Any other virtual table that may no longer match
 * is reported. */
#ifndef RQ_STORE_PATCH_VIRTUAL_H
#define RQ_STORE_PATCH_VIRTUAL_H

#include "undo_released/patch.h"

/* Before the first attempt: decides for which virtual tables an exact patch is tried. */
void patch_virtual_begin(patch *p);

/* Whether this shadow table holds the rows of a full-text table. */
bool patch_virtual_is_content(const catalog_table *shadow);

/* After the last attempt. */
void patch_virtual_finish(patch *p);

#endif
