/* The operation RESTORE. An archive is a client's input, so each item is created by an ordinary operation, with all of
 * its checks. */
#include "access_archive.h"

#include <stdio.h>

#include "access_draft.h"
#include "base/cleanup.h"
#include "catalog.h"

#define KIND(name) RQ__ACCESS_OPERATION__KIND__##name

typedef struct restoring {
        access_draft *draft;
        const database_catalog *databases, *archived;
        size_t position;
} restoring;

/* Finds the live database with the name that the archive's database had. */
static bool map_database(const restoring *x, uint64_t number, uint64_t *ret_number) {
        const catalog_entry *e = catalog_find(x->archived, number);
        e = e != NULL && e->state == DATABASE_LIVE ? catalog_find_live(x->databases, e->name) : NULL;
        *ret_number = e != NULL ? e->number : DEFAULT_DATABASE;
        return e != NULL || number == DEFAULT_DATABASE;
}

static void perform(restoring *x, Rq__AccessOperation__Kind kind, char *name, Rq__AccessOperation *op) {
        op->kind = kind;
        op->name = name;
        if (draft_is_sound(x->draft))
                draft_perform(x->draft, x->databases, op, x->position++);
}

static void restore_role(restoring *x, const Rq__AccessRole *role) {
        Rq__AccessOperation op = RQ__ACCESS_OPERATION__INIT;
        op.permissions = role->permissions;
        op.audit = role->audit;
        perform(x, KIND(CREATE_ROLE), role->name, &op);
        for (size_t i = 0; i < role->n_grants; i++) {
                if (!map_database(x, role->grants[i]->database, &op.database_number))
                        continue;
                op.table = role->grants[i]->table;
                op.privileges = role->grants[i]->privileges;
                perform(x, KIND(GRANT), role->name, &op);
        }
}

static void restore_user(restoring *x, const Rq__AccessUser *user) {
        Rq__AccessOperation op = RQ__ACCESS_OPERATION__INIT;
        op.password_hash = user->password_hash;
        op.roles = user->roles;
        op.n_roles = user->n_roles;
        op.created_us = user->created_us;
        perform(x, KIND(CREATE_USER), user->name, &op);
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
                perform(x, KIND(CREATE_TOKEN), token->id, &op);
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
        perform(x, KIND(CREATE_KEY), key->name, &op);
}

static void replace_all(restoring *x, const Rq__AccessCatalog *c) {
        for (access_list k = LIST_ROLES; k <= LIST_KEYS; k++)
                draft_sweep(x->draft, k, NULL);
        for (size_t i = 0; i < c->n_roles; i++)
                restore_role(x, c->roles[i]);
        for (size_t i = 0; i < c->n_users; i++)
                restore_user(x, c->users[i]);
        for (size_t i = 0; i < c->n_tokens; i++)
                restore_token(x, c->tokens[i]);
        for (size_t i = 0; i < c->n_keys; i++)
                restore_key(x, c->keys[i]);
}

void draft_restore(access_draft *d, const database_catalog *databases, const Rq__AccessOperation *asked) {
        RQ_CLEANUP(catalog_done) database_catalog archived = {0};
        const rq_err r = catalog_decode(rq_bytes_of(asked->catalog.data, asked->catalog.len), &archived);
        const Rq__AccessCatalog *c = access_catalog_content(archived.access);
        if (r == RQ_ENOMEM)
                d->failed = true;
        else if (c == NULL)
                draft_refuse(d, ERROR_INVALID_REQUEST, "malformed access catalog");
        else if (!asked->replaces && d->was_populated)
                draft_refuse(d, ERROR_CONFLICT, "the cluster has, or has had, users or roles of its own");
        else if (!asked->replaces && d->enabled && !c->enabled)
                draft_refuse(d, ERROR_CONFLICT, "access control is enabled here, but was disabled at the time of the "
                                                "backup");
        else
                replace_all(&(restoring) { d, databases, &archived, ACCESS_OPERATIONS_MAX }, c);
}
