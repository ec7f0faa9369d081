/* Lists what an import or a restore adds to the access catalog, and what it removes. */
#ifndef RQ_GATEWAY_ACCESS_DIFF_H
#define RQ_GATEWAY_ACCESS_DIFF_H

#include <jansson.h>

#include "catalog.h"

/* Applies the change to a copy of `before`, by the rules of the log. Returns the caller's object with the arrays
 * "added" and "removed", which have one text for each right. They are empty if *ret_outcome is a refusal. NULL: out
 * of memory. */
json_t *access_diff(const Rq__AccessCatalog *before, const database_catalog *databases, const Rq__AccessChange *change,
                    uint16_t feature_level, access_outcome *ret_outcome);

#endif
