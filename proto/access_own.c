#include "access_own.h"

#include <stdlib.h>

#include "base/cleanup.h"

/* Grants are sorted by database. */
bool access_role_is_own(const Rq__AccessRole *role, uint64_t database) {
        return role != NULL && role->permissions == 0 && role->n_grants > 0 && role->grants[0]->database == database &&
               role->grants[role->n_grants - 1]->database == database;
}

static bool names_own_role(const Rq__AccessCatalog *c, const char *role, uint64_t database) {
        return access_role_is_own(access_find_role(c, rq_bytes_text(role)), database);
}

bool access_user_is_own(const Rq__AccessCatalog *c, const Rq__AccessUser *user, uint64_t database) {
        for (size_t i = 0; user != NULL && i < user->n_roles; i++)
                if (!names_own_role(c, user->roles[i], database))
                        return false;
        return user != NULL && user->n_roles > 0;
}

static bool token_is_own(const Rq__AccessCatalog *c, const Rq__AccessToken *token, uint64_t database) {
        return access_user_is_own(c, access_find_user(c, rq_bytes_text(token->user)), database);
}

bool access_is_all_own(const Rq__AccessCatalog *c, uint64_t database) {
        bool is_own = true;
        for (size_t i = 0; is_own && i < c->n_roles; i++)
                is_own = access_role_is_own(c->roles[i], database);
        for (size_t i = 0; is_own && i < c->n_users; i++)
                is_own = access_user_is_own(c, c->users[i], database);
        for (size_t i = 0; is_own && i < c->n_tokens; i++)
                is_own = token_is_own(c, c->tokens[i], database);
        for (size_t i = 0; is_own && i < c->n_keys; i++)
                is_own = names_own_role(c, c->keys[i]->role, database);
        return is_own;
}

static rq_err select_own(const Rq__AccessCatalog *c, uint64_t database, uint64_t index, access_catalog **ret_own) {
        RQ_CLEANUP(rq_freep) Rq__AccessRole **roles = calloc(c->n_roles + 1, sizeof(Rq__AccessRole *));
        RQ_CLEANUP(rq_freep) Rq__AccessUser **users = calloc(c->n_users + 1, sizeof(Rq__AccessUser *));
        RQ_CLEANUP(rq_freep) Rq__AccessToken **tokens = calloc(c->n_tokens + 1, sizeof(Rq__AccessToken *));
        RQ_CLEANUP(rq_freep) Rq__AccessKey **keys = calloc(c->n_keys + 1, sizeof(Rq__AccessKey *));
        Rq__AccessCatalog own = RQ__ACCESS_CATALOG__INIT;
        if (roles == NULL || users == NULL || tokens == NULL || keys == NULL)
                return RQ_ENOMEM;
        for (size_t i = 0; i < c->n_roles; i++)
                if (access_role_is_own(c->roles[i], database))
                        roles[own.n_roles++] = c->roles[i];
        for (size_t i = 0; i < c->n_users; i++)
                if (access_user_is_own(c, c->users[i], database))
                        users[own.n_users++] = c->users[i];
        own.index = index;
        own.enabled = c->enabled;
        own.roles = roles;
        own.users = users;
        own.tokens = tokens;
        own.keys = keys;
        for (size_t i = 0; i < c->n_tokens; i++)
                if (token_is_own(&own, c->tokens[i], database))
                        tokens[own.n_tokens++] = c->tokens[i];
        for (size_t i = 0; i < c->n_keys; i++)
                if (names_own_role(&own, c->keys[i]->role, database))
                        keys[own.n_keys++] = c->keys[i];
        return access_catalog_from(&own, ret_own);
}

rq_err access_encode_own(const database_catalog *c, const catalog_entry *entry, rq_buf *out) {
        static const Rq__AccessCatalog none = RQ__ACCESS_CATALOG__INIT;
        RQ_CLEANUP(catalog_done) database_catalog part = { .index = c->index, .term = c->term };
        const rq_err r = catalog_reserve(&part, 1)
                ?: select_own(access_catalog_content(c->access) ?: &none, entry->number, c->index, &part.access);
        if (r < 0)
                return r;
        catalog_append(&part, entry);
        return catalog_encode(&part, out);
}
