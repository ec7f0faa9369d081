/* The users, roles, tokens and JWT keys that exist only for one database. No I/O.
 *
 * A role is a database's *own* if it has grants there, none elsewhere, and no cluster permission. So is a user that has
 * roles, all of them own; that user's tokens; and a JWT key with an own role. */
#ifndef RQ_PROTO_ACCESS_OWN_H
#define RQ_PROTO_ACCESS_OWN_H

#include "catalog.h"

/* The role and the user may be NULL, which is nobody's. */
bool access_role_is_own(const Rq__AccessRole *role, uint64_t database);
bool access_user_is_own(const Rq__AccessCatalog *c, const Rq__AccessUser *user, uint64_t database);

/* Whether the catalog has nothing but the database's own items. */
bool access_is_all_own(const Rq__AccessCatalog *c, uint64_t database);

/* Like catalog_encode(), with only this database of the catalog, and its own items. The result always has an access
 * catalog. Errors: RQ_ENOMEM. */
rq_err access_encode_own(const database_catalog *c, const catalog_entry *entry, rq_buf *out);

#endif
