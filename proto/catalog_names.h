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

/* {0} is the set of an empty catalog. */
typedef struct catalog_names {
        uint64_t version;
        uint8_t hashes[CATALOG_NAMES_BYTES_MAX];
} catalog_names;

/* Brings the set up to date, and returns its bytes. One new database costs one hash. */
rq_bytes catalog_names_update(catalog_names *names, const database_catalog *c);

/* Both ignore case, and accept any text. */
bool catalog_names_have(rq_bytes names, rq_bytes name);
bool catalog_names_have_namespace(rq_bytes names, rq_bytes name);

#endif
