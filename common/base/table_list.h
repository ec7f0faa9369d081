/* Names in a comma-separated list of tables, as in the parameter `tables`. Any byte of a name may be written as %XX,
 * and a comma must be. */
#ifndef RQ_BASE_TABLE_LIST_H
#define RQ_BASE_TABLE_LIST_H

#include <stdbool.h>

#include "base/bytes.h"

/* Whether an item of a list names the table, literally or after decoding. ASCII case is ignored. */
bool table_list_item_is(rq_bytes item, rq_bytes name);

/* Appends the item for a name, followed by a NUL that out->size doesn't count. Errors: RQ_ENOMEM. */
rq_err table_list_put_item(rq_buf *out, const char *name);

#endif
