/* Condenses the changes that stay in effect into facts (facts.h) about the rows that a patch touches. Memory and the
 * size of the plan depend on the patch, not on how much was written since. Pure. */
#ifndef RQ_STORE_LATER_CHANGES_H
#define RQ_STORE_LATER_CHANGES_H

#include "undo/facts.h"

typedef struct later_changes later_changes;

/* origin: what the patch is. patch_rows: how many row changes it has. has_rules: as in planner_request. The catalog is
 * borrowed. NULL: out of memory. */
later_changes *later_changes_new(const catalog *now, const change_origin *origin, uint64_t patch_rows, bool has_rules);
later_changes *later_changes_free(later_changes *l);

/* First, each change of the patch. */
void later_changes_watch(later_changes *l, const change_item *item, const row_change *c);

/* Then each change that stays in effect, in order. Errors: RQ_ENOMEM, RQ_EFULL (more than FACTS_MAX facts). */
rq_err later_changes_add(later_changes *l, const change_item *item, const row_change *c);
rq_err later_changes_mark_stale(later_changes *l, const catalog_table *virtual_table, index_state state);
rq_err later_changes_mark_table(later_changes *l, const catalog_table *table, unsigned states);

/* For a row of a restored table: whether it refers to a parent key that has lost its row so far. Its own keys then
 * count as lost, too. */
bool later_changes_is_orphan(later_changes *l, const row_change *insert);

/* Appends facts that have changed since they were last taken, up to about this many bytes. Errors: RQ_ENOMEM. */
rq_err later_changes_take(later_changes *l, size_t bytes_max, rq_buf *out);
size_t later_changes_pending_bytes(const later_changes *l);

#endif
