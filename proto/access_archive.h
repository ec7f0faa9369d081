/* Users, roles, tokens and JWT keys in an archive of all databases (docs/internals/backups.md#users). The archive has
 * the source cluster's catalog, as catalog_encode() writes it. No I/O. */
#ifndef RQ_PROTO_ACCESS_ARCHIVE_H
#define RQ_PROTO_ACCESS_ARCHIVE_H

#include "access.h"

#define ACCESS_RESTORED_WARNING \
        "users, roles and tokens are as of the backup: repeat any later revocations and password changes"

/* Whether a restore without this catalog would lose anything. Accepts NULL. */
static inline bool access_is_in_use(const Rq__AccessCatalog *c) {
        return c != NULL && (c->enabled || c->n_roles > 0 || c->n_users > 0);
}

#endif
