/* Finds and writes single rows of one table, for changes that were recorded with one set of columns. Columns that the
 * table has gained since keep their values or get their defaults. Decides nothing about conflicts. */
#ifndef RQ_STORE_PATCH_TABLE_H
#define RQ_STORE_PATCH_TABLE_H

#include "base/table.h"
#include "sqlite/writer_functions.h"
#include "undo_released/facts.h"

/* Finds the rows of a table by content, where a row without a key is no longer at its recorded rowid. {0} is empty. */
typedef struct content_index {
        rq_table newest; /* by content hash: the position of an entry, plus 1. By its complement: entries set aside */
        rq_buf entries;
        bool is_complete;
} content_index;

void content_index_done(content_index *index);

typedef struct patch_table patch_table;

/* Takes the layout, also on failure. All else is borrowed; one index serves all layouts of a table.
 * NULL: out of memory. */
patch_table *patch_table_new(writer_functions *functions, row_layout *take_layout, content_index *index);
patch_table *patch_table_free(patch_table *t);
const row_layout *patch_table_layout(const patch_table *t);

/* The following return SQLite's extended code, and leave its message on the connection. A failed write has no
 * effect. */

/* Makes the row with this identity the current row. SQLITE_NOTFOUND: there is none. SQLITE_ROW: until
 * patch_table_release() or the next write, patch_table_has() and patch_table_hash() may be called. needs_defaults: a
 * row without a key must also have the defaults of the columns that were added since, where these are literals. */
int patch_table_find(patch_table *t, const row_image *row, bool needs_defaults);
/* Likewise for a row without a key, but only at this rowid. */
int patch_table_find_at(patch_table *t, const row_image *row, int64_t rowid);
bool patch_table_has(const patch_table *t, uint32_t column, const change_cell *value);
void patch_table_release(patch_table *t);

enum { CANDIDATES_NONE = 0, CANDIDATES_DIFFER = 1 };

/* Of all values of the current row. It is below 2^63, and above CANDIDATES_DIFFER. */
uint64_t patch_table_hash(const patch_table *t);
/* Compares all rows that patch_table_find() may choose for a row without a key. *ret_common: their common hash, or one
 * of CANDIDATES_*. No row is current afterwards. */
int patch_table_compare(patch_table *t, const row_image *row, bool needs_defaults, uint64_t *ret_common);

/* Of the row without a key that was found or written last. */
int64_t patch_table_rowid(const patch_table *t);

/* Prefers the recorded rowid. *ret_moved: that was taken. */
int patch_table_insert(patch_table *t, const row_image *row, bool *ret_moved);

/* These write the current row. */
int patch_table_delete(patch_table *t);
int patch_table_update(patch_table *t, const row_image *to, const bool *columns);
int patch_table_set_rowid(patch_table *t, const row_change *c); /* SQLITE_NOTFOUND: it isn't at c->from.rowid */

#endif
