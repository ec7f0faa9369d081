/* The names in a catalog, in any state, as a set of hashes: the payload of ACCESS_STATE. It lets a gateway notice a
 * misplaced database name without reading the catalog. It may lag, so it never selects a database.
 *
 * Format: sorted 8-byte hashes, whose lowest bit is CatalogEntry.is_namespace. */
#ifndef RQ_PROTO_CATALOG_NAMES_H
#define RQ_PROTO_CATALOG_NAMES_H

#include "catalog.h"

enum { CATALOG_NAME_HASH_BYTES = 8, CATALOG_NAMES_BYTES_MAX = CATALOG_ENTRIES_MAX * CATALOG_NAME_HASH_BYTES };

/* Changes whenever the set does. */
uint64_t catalog_names_version(const database_catalog *c);

/* Appends the set of the entries from this position on. Errors: RQ_ENOMEM. */
rq_err catalog_names_pack(const database_catalog *c, size_t first, rq_buf *out);
/* Adds one set to another. Errors: RQ_ENOMEM. */
rq_err catalog_names_merge(rq_buf *names, rq_bytes added);

/* Both ignore case, and accept any text. */
bool catalog_names_have(rq_bytes names, rq_bytes name);
bool catalog_names_have_namespace(rq_bytes names, rq_bytes name);

#endif
