/* JSON Web Tokens that are signed with Ed25519, with libSQL's claims (docs/internals/access.md#jwts). A claim can only
 * narrow what the key's role grants, and a token with a claim that is not understood is refused. No I/O, no clock. */
#ifndef RQ_GATEWAY_JWT_H
#define RQ_GATEWAY_JWT_H

#include <access.h> /* of proto/, not of this directory */

enum { JWT_BYTES_MAX = 4000, JWT_PROBLEM_BYTES = 192, JWT_SUB_BYTES_SHOWN = 128 };
enum { JWT_SKEW_S = 60 }; /* how far an issuer's clock may be ahead, for nbf. exp gets no allowance */

typedef enum jwt_reach { JWT_NOTHING, JWT_READS, JWT_WRITES } jwt_reach;

typedef struct jwt_claims {
        uint64_t not_before_us, expires_us; /* since 1970; 0: no limit */
        uint64_t holder;                    /* a hash of sub; 0: it has none */
        char sub[JWT_SUB_BYTES_SHOWN + 1];  /* its beginning, for the log */
        char jti[ACCESS_TEXT_BYTES_MAX + 1];
        jwt_reach everywhere;               /* in a database that is not listed */
        rq_buf listed;                      /* for each listed database: its jwt_reach in a byte, its name, NUL */
} jwt_claims;

void jwt_claims_done(jwt_claims *claims);

/* Whether the text has the form of a JWT: three parts in base64url. */
bool jwt_is_well_formed(rq_bytes text);

/* Why no key can have signed this text. */
typedef enum jwt_fault { JWT_NO_FAULT, JWT_DAMAGED, JWT_OTHER_ALGORITHM } jwt_fault;
jwt_fault jwt_find_fault(rq_bytes text);

/* Finds the key that has signed the token. Errors: RQ_ENOENT (none has, or the header is not acceptable), RQ_ENOMEM. */
rq_err jwt_find_signer(rq_bytes text, const Rq__AccessCatalog *catalog, const Rq__AccessKey **ret_key);

/* Reads the claims of a token that this key has signed. Errors: RQ_EINVAL (problem names the claim), RQ_ENOMEM. */
rq_err jwt_read_claims(rq_bytes text, const Rq__AccessKey *key, jwt_claims *ret_claims,
                       char problem[static JWT_PROBLEM_BYTES]);

jwt_reach jwt_reach_in(const jwt_claims *claims, rq_bytes database_name);

#endif
