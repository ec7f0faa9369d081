/* The member all_databases of the store's status: sums over the node's databases, open or closed. Its size doesn't
 * depend on their number. It names no database, since listing them needs another permission. */
#ifndef RQ_STORE_ALL_DATABASES_H
#define RQ_STORE_ALL_DATABASES_H

#include <jansson.h>

#include "retention/inventory.h"

/* stream_bytes_max: -changes-limit. NULL: out of memory. */
json_t *all_databases_json(const inventory *v, uint64_t stream_bytes_max);

#endif
