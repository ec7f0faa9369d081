/* Authenticates the users of the access catalog: by password, token or JWT. It fails closed: without a copy of the
 * catalog that can be trusted, nobody is admitted. Only the loop's thread may call. */
#ifndef RQ_GATEWAY_CATALOG_USERS_H
#define RQ_GATEWAY_CATALOG_USERS_H

#include "auth/identity.h"
#include "auth/logins.h"
#include "core/basic_auth.h"

typedef struct access_hooks {
        access_checked *on_checked;
        /* Starts a read of the catalog, and returns the number by which on_checked() will later report its end. */
        uint64_t (*read_catalog)(void *arg, bool linearizable);
        void *arg;
} access_hooks;

typedef struct catalog_users {
        identities identities;
        logins *logins;          /* borrowed */
        access_hooks hooks;
        char problem[JWT_PROBLEM_BYTES];
} catalog_users;

/* What a client has shown. */
typedef struct client_credentials {
        rq_hash128 shown;        /* a hash of all of it */
        const basic_auth *basic; /* NULL: it is a bare token */
        rq_bytes token;
        const http_peer *peer;
        const char *decoy;       /* a password hash, in case the catalog has none; may be NULL */
} client_credentials;

/* Why the copy cannot be used in this state; NULL: it can. */
const char *catalog_users_explain(const access_copy *copy, copy_state state);

/* False: the copy cannot be used yet, or not at all, and *ret_answer says so. */
bool catalog_users_are_known(catalog_users *u, uint64_t now_us, access_stage stage, access_answer *ret_answer);

/* For credentials that the file does not know, while access control is off. False: it may be enabled in a part of the
 * log that this node lacks, or by a restore, and *ret_answer says so. */
bool catalog_users_are_absent(catalog_users *u, const client_credentials *c, access_stage stage,
                              access_answer *ret_answer);

/* Both only after catalog_users_are_known(). The first takes a cached identity, and returns false if it is revoked or
 * has expired. The second then logs that. */
bool catalog_users_check_cached(identity *who, access_answer *ret_answer);
access_answer catalog_users_check(catalog_users *u, const client_credentials *c, access_stage stage);

/* Why an identity is not valid. */
const char *catalog_users_explain_status(identity_status status);

#endif
