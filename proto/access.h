/* Reads an access catalog (access.proto, docs/internals/access.md); access_catalog.h makes new ones. Every function
 * accepts NULL for the catalog of a cluster that has none. Results are borrowed from it. Any thread may call. */
#ifndef RQ_PROTO_ACCESS_H
#define RQ_PROTO_ACCESS_H

#include "access.pb-c.h"
#include "rights.h"

/* Outcomes of log entries depend on these, so a change needs a new feature level. */
enum {
        ACCESS_USERS_MAX          = 40000,
        ACCESS_ROLES_MAX          = 25000,
        ACCESS_TOKENS_MAX         = 100000,
        ACCESS_KEYS_MAX           = 16,
        ACCESS_BYTES_MAX          = 32 * 1024 * 1024, /* of the users, roles, tokens and keys, encoded */
        ACCESS_USERS_MAX_0_5      = 10000,            /* these four apply below CATALOG_RULES_0_6 */
        ACCESS_ROLES_MAX_0_5      = 1000,
        ACCESS_TOKENS_MAX_0_5     = 50000,
        ACCESS_BYTES_MAX_0_5      = 8 * 1024 * 1024,
        ACCESS_USER_ROLES_MAX     = 32,
        ACCESS_KEY_CLAIMS_MAX     = 64,
        ACCESS_KEY_JTIS_MAX       = 10000,
        ACCESS_RECEIPTS_MAX       = 1000,
        ACCESS_NAME_BYTES_MAX     = 64,  /* of a user, role or key, and of a token's id */
        ACCESS_TEXT_BYTES_MAX     = 255, /* of a table name, password hash, comment, claim or jti */
        ACCESS_SHA256_BYTES       = 32,
        ACCESS_PUBLIC_KEY_BYTES   = 32,
        ACCESS_EXPIRED_KEEP_S     = 3600, /* so that a write accepted just before the expiry still runs */
        ACCESS_SUBJECT_BYTES      = ACCESS_NAME_BYTES_MAX + 36, /* with its NUL */
};

#define ACCESS_STALE_TEXT "the privileges of this user have changed meanwhile: nothing was done, try again"

/* 1 to 64 of A-Z, a-z, 0-9, '_', '.', '@' and '-', beginning with a letter or digit. */
bool access_name_is_valid(const char *name);

/* Binary searches. NULL: there is none. */
const Rq__AccessUser *access_find_user(const Rq__AccessCatalog *c, rq_bytes name);
const Rq__AccessRole *access_find_role(const Rq__AccessCatalog *c, rq_bytes name);
const Rq__AccessToken *access_find_token(const Rq__AccessCatalog *c, rq_bytes id);
const Rq__AccessKey *access_find_key(const Rq__AccessCatalog *c, rq_bytes name);
/* In a sorted list: roles, claims or revoked. */
bool access_list_has(char *const *list, size_t count, rq_bytes text);

/* A *subject* names a user or key in rights_source.user, and wherever something belongs to a user: sessions,
 * transactions and idempotency records. It contains the id, so a later user of the same name is another subject. It
 * also contains ':', which no name sent with Basic authentication does. holder tells a key's tokens apart, such as a
 * hash of their claim sub. Both return ret_subject as bytes. */
rq_bytes access_user_subject(const Rq__AccessUser *user, char ret_subject[static ACCESS_SUBJECT_BYTES]);
rq_bytes access_key_subject(const Rq__AccessKey *key, uint64_t holder, char ret_subject[static ACCESS_SUBJECT_BYTES]);
/* Whether a subject is that of a JWT key. */
bool access_subject_is_key(rq_bytes subject);
/* Stands for a JWT's claim jti, which may be too long for rights_source.token. Hexadecimal digits there. */
uint64_t access_jti_hash(rq_bytes jti);
/* The name of the user or key in a subject. */
rq_bytes access_subject_name(rq_bytes subject);

/* Whether the catalog has that very user or key. */
bool access_has_subject(const Rq__AccessCatalog *c, rq_bytes subject);

/* What these roles grant in one database. Sets source->catalog_index, database, tables and table_count. The tables are
 * kept in `tables`, whose content is replaced. With a subject and a token id of at most ACCESS_NAME_BYTES_MAX,
 * rights_encode() accepts the result for the roles of every user and key. Errors: RQ_ENOMEM. */
rq_err access_collect_rights(const Rq__AccessCatalog *c, char *const *roles, size_t role_count, uint64_t database,
                             rq_buf *tables, rights_source *source);

/* Whether these encoded rights may be more than the catalog now gives: since their catalog index, their subject has
 * lost a right, or their token or subject is gone. Empty rights are never stale, and malformed ones always. */
bool access_rights_are_stale(const Rq__AccessCatalog *c, rq_bytes encoded);

#endif
