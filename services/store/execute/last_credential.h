/* The credential that last used something in the store, of which the gateway knows nothing between requests. It is the
 * store's counterpart of the gateway's holding.h. The caller provides locking. */
#ifndef RQ_STORE_LAST_CREDENTIAL_H
#define RQ_STORE_LAST_CREDENTIAL_H

#include "base/table.h"
#include "core/owner.h"

typedef struct last_credential {
        char token[ACCESS_NAME_BYTES_MAX + 1]; /* rights_source.token */
        uint64_t checked_index;                /* it was good in the access catalog of this index */
        uint64_t password;                     /* a hash of its user's stored password then; 0: not known yet */
} last_credential;

/* asker: a request's encoded rights. */
void last_credential_set(last_credential *c, rq_bytes asker);

/* One pass over many credentials. Set the first two members, and zero the rest. */
typedef struct credential_check {
        const database_catalog *catalog;
        uint64_t date_us; /* for the expiry of tokens; 0: unknown */
        rq_table revoked; /* private: hashes of revoked JWTs, gathered for a key when they are first needed */
} credential_check;

void credential_check_done(credential_check *check);

/* Whether the database or the user is gone, the user has no grant left there, the password has changed, the token has
 * expired, or the token or JWT was revoked. A JWT's expiry doesn't count. */
bool last_credential_is_lost(last_credential *c, const owner *user, uint64_t database, credential_check *check);

#endif
