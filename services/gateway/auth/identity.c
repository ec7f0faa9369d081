#include "auth/identity.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auth/node_date.h"
#include "base/cleanup.h"

enum {
        PRIVILEGES_THAT_WRITE = PRIVILEGE_INSERT | PRIVILEGE_UPDATE | PRIVILEGE_DELETE,
        PRIVILEGES_THAT_READ  = PRIVILEGE_SELECT | PRIVILEGE_PAST | PRIVILEGE_BACKUP,
};

/* --- the cache ---------------------------------------------------------------------------- */

void identities_init(identities *all, const access_copy *copy) {
        *all = (identities) { .copy = copy };
        rq_list_init(&all->cached);
}

static void free_rights(identities *all, database_rights *r) {
        all->rights_count--;
        rq_buf_done(&r->encoded);
        free(r);
}

identity *identity_unref(identity *who) {
        database_rights *r;
        uint64_t number;
        if (who == NULL || --who->references > 0)
                return NULL;
        for (size_t cursor = 0; (r = rq_table_next(&who->rights, &cursor, &number)) != NULL;)
                free_rights(who->all, r);
        rq_table_done(&who->rights);
        jwt_claims_done(&who->claims);
        free(who->password_hash);
        free(who);
        return NULL;
}

static void forget(identities *all, identity *who) {
        (void) rq_table_remove(&all->by_shown, who->shown.low);
        rq_list_remove(&who->node);
        (void) identity_unref(who);
}

static void forget_oldest(identities *all) { forget(all, RQ_LIST_ENTRY(all->cached.next, identity, node)); }

void identities_clear(identities *all) {
        while (all->by_shown.count > 0)
                forget_oldest(all);
        rq_table_done(&all->by_shown);
        all->by_shown = (rq_table) {0};
}

identity *identities_find(identities *all, rq_hash128 shown) {
        identity *who = rq_table_get(&all->by_shown, shown.low);
        if (who == NULL || who->shown.high != shown.high)
                return NULL;
        rq_list_remove(&who->node);
        rq_list_append(&all->cached, &who->node);
        return who;
}

static identity *add(identities *all, rq_hash128 shown, identity_kind kind, const char *name, uint64_t id,
                     rq_bytes subject) {
        static const rq_hash_key same_everywhere = {0};
        identity *other = rq_table_get(&all->by_shown, shown.low), *who = malloc(sizeof *who);
        if (other != NULL)
                forget(all, other);
        if (all->by_shown.count >= IDENTITIES_CACHED_MAX)
                forget_oldest(all);
        if (who == NULL || rq_table_put(&all->by_shown, shown.low, who) < 0) {
                free(who);
                return NULL;
        }
        *who = (identity) { .kind = kind, .all = all, .references = 1, .shown = shown, .id = id,
                            .owner = rq_keyed_hash(&same_everywhere, subject).low | 1 };
        (void) snprintf(who->name, sizeof who->name, "%s", name);
        (void) snprintf(who->label, sizeof who->label, "%s", name);
        who->name_size = strlen(who->name);
        memcpy(who->subject, subject.data, subject.size);
        rq_list_init(&who->node);
        rq_list_append(&all->cached, &who->node);
        return who;
}

static identity *add_user(identities *all, rq_hash128 shown, identity_kind kind, const Rq__AccessUser *user) {
        char subject[ACCESS_SUBJECT_BYTES];
        return add(all, shown, kind, user->name, user->id, access_user_subject(user, subject));
}

identity *identities_add_password(identities *all, rq_hash128 shown, const Rq__AccessUser *user) {
        RQ_CLEANUP(rq_freep) char *hash = strdup(user->password_hash);
        identity *who = hash != NULL ? add_user(all, shown, IDENTITY_PASSWORD, user) : NULL;
        if (who != NULL)
                who->password_hash = RQ_TAKE(hash, NULL);
        return who;
}

identity *identities_add_token(identities *all, rq_hash128 shown, const Rq__AccessUser *user,
                               const token_digest *digest) {
        identity *who = add_user(all, shown, IDENTITY_TOKEN, user);
        if (who != NULL)
                who->token = *digest;
        return who;
}

identity *identities_add_jwt(identities *all, rq_hash128 shown, const Rq__AccessKey *key, jwt_claims *take_claims) {
        RQ_CLEANUP(jwt_claims_done) jwt_claims claims = RQ_TAKE(*take_claims, (jwt_claims) {0});
        char subject[ACCESS_SUBJECT_BYTES];
        identity *who = add(all, shown, IDENTITY_JWT, key->name, key->id,
                            access_key_subject(key, claims.holder, subject));
        if (who != NULL) {
                if (claims.holder != 0)
                        (void) snprintf(who->label, sizeof who->label, "%s/%s", key->name, claims.sub);
                who->expires_us = claims.expires_us;
                who->claims = RQ_TAKE(claims, (jwt_claims) {0});
        }
        return who;
}

/* --- roles -------------------------------------------------------------------------------- */

typedef struct roles {
        char *const *names;
        size_t count;
        rq_permissions may;
        bool is_audited, has_grants;
} roles;

static bool find_roles_of_key(const identity *who, const Rq__AccessCatalog *c, roles *ret_roles) {
        const Rq__AccessKey *key = access_find_key(c, rq_bytes_text(who->name));
        if (key == NULL || key->id != who->id ||
            access_list_has(key->revoked, key->n_revoked, rq_bytes_text(who->claims.jti)))
                return false;
        *ret_roles = (roles) { .names = &key->role, .count = 1 };
        return true;
}

static bool find_roles_of_user(identity *who, const Rq__AccessCatalog *c, roles *ret_roles) {
        const Rq__AccessUser *user = access_find_user(c, rq_bytes_text(who->name));
        const Rq__AccessToken *token = access_find_token(c, rq_bytes_text(who->token.id));
        if (user == NULL || user->id != who->id)
                return false;
        if (who->kind == IDENTITY_PASSWORD ? strcmp(user->password_hash, who->password_hash) != 0
                                           : !token_digest_matches(&who->token, token) ||
                                                     strcmp(token->user, who->name) != 0)
                return false;
        who->expires_us = who->kind == IDENTITY_TOKEN ? token->expires_us : 0;
        *ret_roles = (roles) { .names = user->roles, .count = user->n_roles };
        return true;
}

/* None if the catalog no longer accepts the credential. */
static roles find_roles(identity *who) {
        const Rq__AccessCatalog *c = who->all->copy->catalog;
        roles found = {0};
        who->is_revoked = who->is_revoked || !(who->kind == IDENTITY_JWT ? find_roles_of_key(who, c, &found)
                                                                         : find_roles_of_user(who, c, &found));
        for (size_t i = 0; i < found.count; i++) {
                const Rq__AccessRole *role = access_find_role(c, rq_bytes_text(found.names[i]));
                found.may |= role != NULL ? role->permissions : 0;
                found.is_audited |= role != NULL && role->audit;
                found.has_grants |= role != NULL && role->n_grants > 0;
        }
        return found;
}

__attribute__((cold, noinline)) static void follow_catalog(identity *who) {
        const roles found = find_roles(who);
        const bool is_narrowed = who->kind == IDENTITY_JWT && who->claims.everywhere != JWT_WRITES;
        const rq_permissions harmless = rq_permissions_cover(found.may, RQ_MAY_READY) ? RQ_MAY_READY : 0;
        who->may = is_narrowed ? harmless : found.may;
        who->is_audited = found.is_audited;
        who->has_grants = found.has_grants;
        who->generation = who->all->copy->generation;
}

identity_status identity_check(identity *who) {
        if (who->generation != who->all->copy->generation)
                follow_catalog(who);
        if (who->is_revoked)
                return IDENTITY_REVOKED;
        return who->expires_us != 0 && node_date_us(who->all->clock_start_us) >= who->expires_us ? IDENTITY_EXPIRED
                                                                                                 : IDENTITY_VALID;
}

uint64_t identity_revoked_index(const identity *who) {
        const Rq__AccessCatalog *c = who->all->copy->catalog;
        if (who->kind == IDENTITY_JWT) {
                const Rq__AccessKey *key = access_find_key(c, rq_bytes_text(who->name));
                return key != NULL ? key->revoked_index : 0;
        }
        const Rq__AccessUser *user = access_find_user(c, rq_bytes_text(who->name));
        return user != NULL ? user->revoked_index : 0;
}

/* --- rights ------------------------------------------------------------------------------- */

/* False: the list is full. */
static bool add_number(uint64_t numbers[static IDENTITY_DATABASES_MAX], size_t *count, uint64_t number) {
        size_t at = *count;
        while (numbers[at - 1] > number)
                at--;
        if (numbers[at - 1] == number)
                return true;
        if (*count == IDENTITY_DATABASES_MAX)
                return false;
        memmove(numbers + at + 1, numbers + at, ((*count)++ - at) * sizeof *numbers);
        numbers[at] = number;
        return true;
}

size_t identity_databases(identity *who, uint64_t ret_numbers[static IDENTITY_DATABASES_MAX]) {
        const roles found = find_roles(who);
        size_t count = 1;
        if (rq_permissions_cover(found.may, RQ_MAY_ACCESS))
                return 0;
        ret_numbers[0] = DEFAULT_DATABASE;
        for (size_t i = 0; i < found.count; i++) {
                const Rq__AccessRole *role = access_find_role(who->all->copy->catalog, rq_bytes_text(found.names[i]));
                for (size_t k = 0; role != NULL && k < role->n_grants; k++)
                        if (!add_number(ret_numbers, &count, role->grants[k]->database))
                                return 0;
        }
        return count;
}

static unsigned allowed_by_claims(const identity *who, const database_rights *r) {
        const jwt_reach reach = who->kind == IDENTITY_JWT ? jwt_reach_in(&who->claims, rq_bytes_text(r->name.text))
                                                          : JWT_WRITES;
        return reach == JWT_WRITES ? PRIVILEGES_OF_DATABASE : reach == JWT_READS ? PRIVILEGES_THAT_READ : 0;
}

static rq_err encode_rights(identity *who, const database_rights *r, rq_buf *out) {
        RQ_CLEANUP(rq_buf_done) rq_buf tables = {0};
        const roles found = find_roles(who);
        const unsigned allowed = allowed_by_claims(who, r);
        rights_source source = { .user = rq_bytes_text(who->subject), .token = rq_bytes_text(who->token.id) };
        char jti[2 * sizeof(uint64_t) + 1];
        if (who->claims.jti[0] != '\0') {
                (void) snprintf(jti, sizeof jti, "%016" PRIx64, access_jti_hash(rq_bytes_text(who->claims.jti)));
                source.token = rq_bytes_text(jti);
        }
        const rq_err e = access_collect_rights(who->all->copy->catalog, found.names, found.count, r->number, &tables,
                                               &source);
        if (e < 0)
                return e;
        if (found.may & RQ_MAY_ALL)
                source.database = PRIVILEGES_OF_DATABASE;
        source.database = privileges_effective(source.database) & allowed;
        for (size_t i = 0; i < source.table_count; i++)
                source.tables[i].privileges = privileges_effective(source.tables[i].privileges) & allowed;
        return rights_encode(&source, out);
}

/* On the database, or on any table. */
static unsigned lost_privileges(const rights *before, const rights *now) {
        unsigned lost = before->database & ~now->database;
        for (size_t i = 0; i < before->table_count; i++) {
                const table_grant grant = rights_table_at(before, i);
                lost |= privileges_effective(grant.privileges) & ~rights_on_table(now, grant.table);
        }
        return lost;
}

rq_err identity_update_rights(identity *who, database_rights *r) {
        if (r->generation == who->all->copy->generation)
                return RQ_OK;
        RQ_CLEANUP(rq_buf_done) rq_buf encoded = {0};
        if (encode_rights(who, r, &encoded) < 0)
                return RQ_ENOMEM; /* the catalog accepts no grants that are too large to encode */
        const rights now = rights_decode(rq_buf_bytes(&encoded));
        unsigned anywhere = now.database;
        for (size_t i = 0; i < now.table_count; i++)
                anywhere |= privileges_effective(rights_table_at(&now, i).privileges);
        const unsigned lost = lost_privileges(&r->now, &now);
        if (lost != 0)
                r->narrowed_index = now.catalog_index;
        r->select_losses += (lost & PRIVILEGE_SELECT) != 0;
        rq_buf_done(&r->encoded);
        r->encoded = RQ_TAKE(encoded, (rq_buf) {0});
        r->now = now;
        r->may_write = (anywhere & PRIVILEGES_THAT_WRITE) != 0;
        r->may_select = (anywhere & PRIVILEGE_SELECT) != 0;
        r->generation = who->all->copy->generation;
        return RQ_OK;
}

/* Frees the rights that nobody holds. Without memory, the rest stays. */
static void drop_unused_rights(identity *who) {
        RQ_CLEANUP(rq_buf_done) rq_buf unused = {0};
        const database_rights *r;
        uint64_t number;
        for (size_t cursor = 0; (r = rq_table_next(&who->rights, &cursor, &number)) != NULL;)
                if (r->holders == 0 && rq_buf_append(&unused, &number, sizeof number) < 0)
                        break;
        for (size_t at = 0; at < unused.size; at += sizeof number) {
                memcpy(&number, unused.data + at, sizeof number);
                free_rights(who->all, rq_table_remove(&who->rights, number));
        }
}

static database_rights *add_rights(identity *who, uint64_t number, const char *name) {
        identities *all = who->all;
        if (all->rights_count >= RIGHTS_CACHED_MAX) {
                drop_unused_rights(who); /* the cache may have dropped it */
                for (rq_list *node = all->cached.next; node != &all->cached; node = node->next)
                        drop_unused_rights(RQ_LIST_ENTRY(node, identity, node));
        }
        database_rights *r = calloc(1, sizeof *r);
        if (r == NULL || rq_table_put(&who->rights, number, r) < 0) {
                free(r);
                return NULL;
        }
        all->rights_count++;
        r->number = number;
        (void) snprintf(r->name.text, sizeof r->name.text, "%s", name);
        return r;
}

database_rights *identity_rights(identity *who, uint64_t number, const char *name) {
        database_rights *r = rq_table_get(&who->rights, number);
        if (r == NULL)
                r = add_rights(who, number, name);
        return r != NULL && identity_update_rights(who, r) >= 0 ? r : NULL;
}
