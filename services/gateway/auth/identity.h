/* A verified credential of the access catalog, and the rights that follow from it. Identities are cached by a hash of
 * the Authorization header, and are counted references. Each follows the copy of the catalog lazily: the first use
 * after a change computes it again, and any other use allocates nothing. Only the loop's thread may call. */
#ifndef RQ_GATEWAY_IDENTITY_H
#define RQ_GATEWAY_IDENTITY_H

#include "auth/access_copy.h"
#include "auth/jwt.h"
#include "auth/token_text.h"
#include "base/keyed_hash.h"
#include "base/list.h"
#include "base/table.h"
#include "core/database_path.h"
#include "users/permissions.h"

enum {
        IDENTITIES_CACHED_MAX = 20480,
        RIGHTS_CACHED_MAX     = 65536, /* pairs of identity and database */
        IDENTITY_LABEL_BYTES  = ACCESS_NAME_BYTES_MAX + JWT_SUB_BYTES_SHOWN + 2,
};

typedef struct identities {
        const access_copy *copy;
        uint64_t clock_start_us; /* for node_date_us() */
        rq_table by_shown;
        rq_list cached;          /* the longest unused first */
        size_t rights_count;
} identities;

typedef enum identity_kind { IDENTITY_PASSWORD, IDENTITY_TOKEN, IDENTITY_JWT } identity_kind;

/* The rights of an identity in one database. */
typedef struct database_rights {
        database_name name;
        uint64_t number;
        uint32_t holders;        /* it stays while somebody holds it, and its identity */
        /* As of the last identity_update_rights(): */
        uint64_t generation;
        rights now;              /* borrows encoded */
        rq_buf encoded;
        bool may_write, may_select; /* some table */
        uint64_t narrowed_index; /* the last catalog index at which they were found to have lost something */
        uint32_t select_losses;  /* how often they were found to have lost select on some table */
} database_rights;

typedef struct identity {
        identity_kind kind;
        char name[ACCESS_NAME_BYTES_MAX + 1]; /* of the user, or of the JWT's key */
        size_t name_size;
        char label[IDENTITY_LABEL_BYTES]; /* in audit records: the name, or KEY/SUB for a JWT with that claim */
        char subject[ACCESS_SUBJECT_BYTES];
        uint64_t owner;          /* a hash of the subject, the same on all nodes; never 0 */
        token_digest token;      /* its id is empty unless it is a token */
        uint64_t expires_us;     /* since 1970; 0: never */
        /* As of the last identity_check(): */
        rq_permissions may;      /* of the cluster */
        bool is_audited;
        bool has_grants;         /* in any database */

        /* Private. */
        identities *all;
        uint32_t references;
        rq_list node;
        rq_hash128 shown;
        uint64_t id, generation;
        bool is_revoked;
        char *password_hash;
        jwt_claims claims;
        rq_table rights;         /* by the database's number */
} identity;

void identities_init(identities *all, const access_copy *copy);
/* Empties the cache, and frees its memory. `all` must outlive the identities that are still referenced. */
void identities_clear(identities *all);

/* These return a reference of the cache, which is valid until the next addition. NULL: it is not cached, or there is no
 * memory. The caller has verified the credential against the present catalog. */
identity *identities_find(identities *all, rq_hash128 shown);
identity *identities_add_password(identities *all, rq_hash128 shown, const Rq__AccessUser *user);
identity *identities_add_token(identities *all, rq_hash128 shown, const Rq__AccessUser *user,
                               const token_digest *digest);
identity *identities_add_jwt(identities *all, rq_hash128 shown, const Rq__AccessKey *key, jwt_claims *take_claims);

static inline identity *identity_ref(identity *who) {
        who->references++;
        return who;
}
identity *identity_unref(identity *who); /* accepts NULL, returns it */

typedef enum identity_status { IDENTITY_VALID, IDENTITY_EXPIRED, IDENTITY_REVOKED } identity_status;

/* Compares it with the catalog and the wall clock. A revoked identity stays revoked. */
identity_status identity_check(identity *who);

/* The last log entry that created its user or key, or took any right from it. 0: it is gone. */
uint64_t identity_revoked_index(const identity *who);

enum { IDENTITY_DATABASES_MAX = 256 };

/* The default database, and those in which its roles have grants, by rising number. Returns their count. 0: there are
 * too many, or a permission lets it see all. */
size_t identity_databases(identity *who, uint64_t ret_numbers[static IDENTITY_DATABASES_MAX]);

/* Its rights in a database, up to date. A database's number never gets another name. The result is borrowed until the
 * next call, unless the caller counts itself among the holders. NULL: out of memory. */
database_rights *identity_rights(identity *who, uint64_t number, const char *name);
/* Errors: RQ_ENOMEM; they must not be used then. */
rq_err identity_update_rights(identity *who, database_rights *r);

#endif
