#include "execute/last_credential.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/keyed_hash.h"
#include "users/permissions.h"

void last_credential_set(last_credential *c, rq_bytes asker) {
        const rights r = rights_decode(asker);
        c->checked_index = r.catalog_index;
        (void) snprintf(c->token, sizeof c->token, "%.*s", (int) r.token.size,
                        r.token.size > 0 ? (const char *) r.token.data : "");
}

void credential_check_done(credential_check *check) { rq_table_done(&check->revoked); }

/* If memory is short, there is one. */
static bool has_grant(const Rq__AccessCatalog *access, char *const *roles, size_t role_count, uint64_t database) {
        RQ_CLEANUP(rq_buf_done) rq_buf tables = {0};
        rights_source found = {0};
        for (size_t i = 0; i < role_count; i++) {
                const Rq__AccessRole *role = access_find_role(access, rq_bytes_text(roles[i]));
                if (role != NULL && (role->permissions & RQ_MAY_ALL) != 0)
                        return true;
        }
        return access_collect_rights(access, roles, role_count, database, &tables, &found) < 0 ||
               privileges_effective(found.database) != 0 || found.table_count > 0;
}

/* A key may have 10,000 revoked JWTs, and thousands of sessions. Its id marks it as gathered. */
static bool is_revoked(credential_check *check, const Rq__AccessKey *key, uint64_t jti_hash) {
        if (rq_table_get(&check->revoked, key->id) == NULL && rq_table_put(&check->revoked, key->id, check) >= 0)
                for (size_t i = 0; i < key->n_revoked; i++)
                        (void) rq_table_put(&check->revoked, key->id ^ access_jti_hash(rq_bytes_text(key->revoked[i])),
                                            check);
        return rq_table_get(&check->revoked, key->id ^ jti_hash) != NULL;
}

static bool has_lost_jwt(const last_credential *c, const Rq__AccessCatalog *access, const Rq__AccessKey *key,
                         uint64_t database, credential_check *check) {
        return key->revoked_index > c->checked_index &&
               (!has_grant(access, &key->role, 1, database) ||
                (c->token[0] != '\0' && is_revoked(check, key, strtoull(c->token, NULL, 16))));
}

/* If the user loses anything before the first check, its password may have changed, and counts as changed. */
static bool has_lost_login(last_credential *c, const Rq__AccessCatalog *access, const Rq__AccessUser *user,
                           uint64_t database, uint64_t date_us) {
        const uint64_t before = c->password;
        const bool has_lost_something = user->revoked_index > c->checked_index;
        c->password = rq_keyed_hash(&(rq_hash_key) {0}, rq_bytes_text(user->password_hash)).low | 1;
        if (has_lost_something && !has_grant(access, user->roles, user->n_roles, database))
                return true;
        if (c->token[0] == '\0')
                return has_lost_something && c->password != before;
        const Rq__AccessToken *token = access_find_token(access, rq_bytes_text(c->token));
        return token == NULL || (token->expires_us != 0 && token->expires_us <= date_us);
}

bool last_credential_is_lost(last_credential *c, const owner *user, uint64_t database, credential_check *check) {
        const database_catalog *catalog = check->catalog;
        if (owner_why_gone(user, catalog, database) != NULL)
                return true;
        if (user->size == 0 || catalog->access == NULL || access_catalog_index(catalog->access) < user->catalog_index)
                return false;
        const Rq__AccessCatalog *access = access_catalog_content(catalog->access);
        const rq_bytes subject = rq_bytes_of(user->name, user->size), name = access_subject_name(subject);
        const bool is_lost = access_subject_is_key(subject)
                                     ? has_lost_jwt(c, access, access_find_key(access, name), database, check)
                                     : has_lost_login(c, access, access_find_user(access, name), database,
                                                      check->date_us);
        c->checked_index = access_catalog_index(catalog->access);
        return is_lost;
}
