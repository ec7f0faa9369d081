/* The operation RESTORE. An archive is a client's input, so each item is created by an ordinary operation, with all of
 * its checks. */
#include "access_archive.h"

#include <stdio.h>

#include "access_draft.h"
#include "access_own.h"
#include "access_text.h"
#include "base/cleanup.h"
#include "catalog.h"

#define KIND(name) RQ__ACCESS_OPERATION__KIND__##name

typedef struct restoring {
        access_draft *draft;
        const database_catalog *databases, *archived;
        const catalog_entry *target; /* gets the grants on the archive's only database; NULL: grants follow names */
        size_t position;
} restoring;

/* Finds the live database with the name that the archive's database had. */
static bool map_database(const restoring *x, uint64_t number, uint64_t *ret_number) {
        if (x->target != NULL) {
                *ret_number = x->target->number;
                return number == x->archived->entries[0].number;
        }
        const catalog_entry *e = catalog_find(x->archived, number);
        e = e != NULL && e->state == DATABASE_LIVE ? catalog_find_live(x->databases, e->name) : NULL;
        *ret_number = e != NULL ? e->number : DEFAULT_DATABASE;
        return e != NULL || number == DEFAULT_DATABASE;
}

/* id: of a user or key in the archive, or 0. Idempotency records in the archive's databases name their user by it. */
static void perform(restoring *x, Rq__AccessOperation__Kind kind, char *name, uint64_t id, Rq__AccessOperation *op) {
        const bool keeps_id = id != 0 && x->draft->header->feature_level >= MOVE_LEVEL;
        op->kind = kind;
        op->name = name;
        if (draft_is_sound(x->draft))
                draft_perform(x->draft, x->databases, op, keeps_id ? id : draft_new_id(x->draft, x->position));
        x->position++;
}

static void restore_role(restoring *x, const Rq__AccessRole *role) {
        Rq__AccessOperation op = RQ__ACCESS_OPERATION__INIT;
        op.permissions = role->permissions;
        op.audit = role->audit;
        perform(x, KIND(CREATE_ROLE), role->name, 0, &op);
        for (size_t i = 0; i < role->n_grants; i++) {
                if (!map_database(x, role->grants[i]->database, &op.database_number))
                        continue;
                op.table = role->grants[i]->table;
                op.privileges = role->grants[i]->privileges;
                perform(x, KIND(GRANT), role->name, 0, &op);
        }
}

static void restore_user(restoring *x, const Rq__AccessUser *user) {
        Rq__AccessOperation op = RQ__ACCESS_OPERATION__INIT;
        op.password_hash = user->password_hash;
        op.roles = user->roles;
        op.n_roles = user->n_roles;
        op.created_us = user->created_us;
        perform(x, KIND(CREATE_USER), user->name, user->id, &op);
}

/* The entry clock may be wrong, so a token that it calls expired is kept like any other, until its deletion is due. */
static bool is_kept(const restoring *x, const Rq__AccessToken *token) {
        const record_header *header = x->draft->header;
        if (token->expires_us == 0)
                return true;
        if (header->feature_level < CATALOG_RULES_0_6 || token->created_us == 0)
                return token->expires_us > header->clock_us;
        return token->expires_us > token->created_us &&
               access_token_due_us(token, &x->databases->clock) > header->clock_us;
}

static void restore_token(restoring *x, const Rq__AccessToken *token) {
        Rq__AccessOperation op = RQ__ACCESS_OPERATION__INIT;
        op.user = token->user;
        op.sha256 = token->sha256;
        op.comment = token->comment;
        op.expires_us = token->expires_us;
        op.created_us = token->created_us;
        if (is_kept(x, token))
                perform(x, KIND(CREATE_TOKEN), token->id, 0, &op);
}

static void restore_key(restoring *x, Rq__AccessKey *key) {
        Rq__AccessOperation op = RQ__ACCESS_OPERATION__INIT;
        op.public_key = key->public_key;
        op.roles = &key->role;
        op.n_roles = 1;
        op.claims = key->claims;
        op.n_claims = key->n_claims;
        op.jtis = key->revoked;
        op.n_jtis = key->n_revoked;
        op.created_us = key->created_us;
        perform(x, KIND(CREATE_KEY), key->name, key->id, &op);
}

static void add_all(restoring *x, const Rq__AccessCatalog *c) {
        for (size_t i = 0; i < c->n_roles; i++)
                restore_role(x, c->roles[i]);
        for (size_t i = 0; i < c->n_users; i++)
                restore_user(x, c->users[i]);
        for (size_t i = 0; i < c->n_tokens; i++)
                restore_token(x, c->tokens[i]);
        for (size_t i = 0; i < c->n_keys; i++)
                restore_key(x, c->keys[i]);
}

static void replace_all(restoring *x, const Rq__AccessCatalog *c) {
        for (access_list k = LIST_ROLES; k <= LIST_KEYS; k++)
                draft_sweep(x->draft, k, NULL);
        add_all(x, c);
}

/* --- the users of one database ---------------------------------------------------------------- */

/* A database with grants belongs to somebody: to another tenant, or to this one after an earlier restore, which may
 * since have revoked tokens. */
static void check_has_no_grants(const restoring *x, const Rq__AccessCatalog *here) {
        for (size_t i = 0; i < here->n_roles && draft_is_sound(x->draft); i++)
                if (access_role_reaches(here->roles[i], x->target->number))
                        draft_refuse(x->draft, ERROR_CONFLICT, "the database \"%s\" is in use here: the role \"%.64s\" "
                                     "has a grant on it", x->target->name, here->roles[i]->name);
}

/* A JWT gets the role of the first key that verifies it, so a second entry could change what existing JWTs may do. */
static void check_key_is_new(const restoring *x, const Rq__AccessCatalog *here, const Rq__AccessKey *key) {
        const rq_bytes public_key = rq_bytes_of(key->public_key.data, key->public_key.len);
        for (size_t i = 0; i < here->n_keys && draft_is_sound(x->draft); i++)
                if (strcmp(key->name, here->keys[i]->name) != 0 &&
                    rq_bytes_equal(public_key, rq_bytes_of(here->keys[i]->public_key.data, ACCESS_PUBLIC_KEY_BYTES)))
                        draft_refuse(x->draft, ERROR_CONFLICT, "the archive's JWT key \"%.64s\" has the same public "
                                     "key as \"%.64s\" here", key->name, here->keys[i]->name);
}

/* Only creates items, so a name that exists refuses the whole change. The archive's items must refer only to each
 * other: otherwise it could add a token to one of this cluster's users, or give its own user one of its roles. */
static void add_own(restoring *x, const Rq__AccessCatalog *c, const char *database) {
        access_draft *d = x->draft;
        const Rq__AccessCatalog here = draft_content(d);
        x->target = catalog_find_live(x->databases, database);
        if (x->archived->count != 1 || !access_is_all_own(c, x->archived->entries[0].number))
                draft_refuse(d, ERROR_INVALID_REQUEST, "the archive's access catalog is not that of one database");
        else if (x->target == NULL)
                draft_refuse(d, ERROR_NO_DATABASE, "there is no named database \"%.64s\"",
                             database_name_is_valid(database) ? database : "");
        else if (c->enabled && !d->enabled)
                draft_refuse(d, ERROR_CONFLICT, "access control is disabled here, so grants would not protect the "
                                                "database: run rqctl access enable");
        else if (!c->enabled && d->enabled && c->n_roles > 0)
                draft_refuse(d, ERROR_CONFLICT, "access control is enabled here, but was disabled at the time of the "
                                                "backup: enable it there, and take another backup");
        else
                check_has_no_grants(x, &here);
        for (size_t i = 0; i < c->n_keys; i++)
                check_key_is_new(x, &here, c->keys[i]);
        if (draft_is_sound(d))
                add_all(x, c);
}

void draft_restore(access_draft *d, const database_catalog *databases, const Rq__AccessOperation *asked) {
        RQ_CLEANUP(catalog_done) database_catalog archived = {0};
        const rq_err r = catalog_decode(rq_bytes_of(asked->catalog.data, asked->catalog.len), &archived);
        const Rq__AccessCatalog *c = access_catalog_content(archived.access);
        restoring x = { .draft = d, .databases = databases, .archived = &archived, .position = ACCESS_OPERATIONS_MAX };
        if (r == RQ_ENOMEM)
                d->failed = true;
        else if (c == NULL)
                draft_refuse(d, ERROR_INVALID_REQUEST, "malformed access catalog");
        else if (asked->database[0] != '\0' && d->header->feature_level >= MOVE_LEVEL)
                add_own(&x, c, asked->database);
        else if (!asked->replaces && d->was_populated)
                draft_refuse(d, ERROR_CONFLICT, "the cluster has, or has had, users or roles of its own");
        else if (!asked->replaces && d->enabled && !c->enabled)
                draft_refuse(d, ERROR_CONFLICT, "access control is enabled here, but was disabled at the time of the "
                                                "backup");
        else
                replace_all(&x, c);
}
