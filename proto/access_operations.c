/* Applies an AccessOperation to a draft. access_catalog.c checks what depends on the whole change. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "access_draft.h"
#include "base/checksum.h"
#include "catalog.h"

#define KIND(name) RQ__ACCESS_OPERATION__KIND__##name
#define TIME_US_MAX (UINT64_C(253402300799) * 1000000) /* the end of the year 9999 */

typedef struct operation {
        access_draft *draft;
        const database_catalog *databases;
        const Rq__AccessOperation *asked;
        uint64_t new_id;
} operation;

#define refuse(op, code, ...) draft_refuse((op)->draft, code, __VA_ARGS__)

static const char *const nouns[] = {
        [LIST_ROLES] = "role", [LIST_USERS] = "user", [LIST_TOKENS] = "token", [LIST_KEYS] = "JWT key",
};

/* --- checks: each returns false if it has refused --------------------------------------------- */

static bool check_name(const operation *op, access_list list, const char *name) {
        if (!access_name_is_valid(name))
                refuse(op, ERROR_INVALID_REQUEST,
                       "the %s of a %s has 1 to %d of the characters A-Z, a-z, 0-9, _, ., @ and -, and begins with a "
                       "letter or digit", list == LIST_TOKENS ? "id" : "name", nouns[list], ACCESS_NAME_BYTES_MAX);
        return draft_is_sound(op->draft);
}

static bool check_exists(const operation *op, access_list list, const char *name, size_t *ret_position) {
        if (!check_name(op, list, name))
                return false;
        const bool exists = draft_find(op->draft, list, name, ret_position);
        if (!exists)
                refuse(op, ERROR_NOT_FOUND, "there is no %s \"%.64s\"", nouns[list], name);
        return exists;
}

static bool check_is_new(const operation *op, access_list list, size_t *ret_position) {
        if (!check_name(op, list, op->asked->name))
                return false;
        const bool exists = draft_find(op->draft, list, op->asked->name, ret_position);
        if (exists)
                refuse(op, ERROR_CONFLICT, "the %s \"%.64s\" already exists", nouns[list], op->asked->name);
        return !exists;
}

static bool check_text(const operation *op, const char *what, const char *text) {
        if (strlen(text) > ACCESS_TEXT_BYTES_MAX)
                refuse(op, ERROR_INVALID_REQUEST, "%s has at most %d bytes", what, ACCESS_TEXT_BYTES_MAX);
        return draft_is_sound(op->draft);
}

static bool check_texts(const operation *op, const char *what, char *const *texts, size_t count) {
        for (size_t i = 0; i < count && check_text(op, what, texts[i]); i++)
                if (texts[i][0] == '\0')
                        refuse(op, ERROR_INVALID_REQUEST, "%s must not be empty", what);
        return draft_is_sound(op->draft);
}

static bool check_roles(const operation *op) {
        size_t at;
        if (op->asked->n_roles > ACCESS_USER_ROLES_MAX)
                refuse(op, ERROR_INVALID_REQUEST, "a user has at most %d roles", ACCESS_USER_ROLES_MAX);
        for (size_t i = 0; i < op->asked->n_roles && draft_is_sound(op->draft); i++)
                (void) check_exists(op, LIST_ROLES, op->asked->roles[i], &at);
        return draft_is_sound(op->draft);
}

/* The item that the operation names, ready to be changed. NULL: it is refused. */
static access_item *edit(const operation *op, access_list list) {
        size_t at;
        return check_exists(op, list, op->asked->name, &at) ? draft_edit(op->draft, list, at) : NULL;
}

static void drop(const operation *op, access_list list) {
        size_t at;
        if (check_exists(op, list, op->asked->name, &at))
                draft_remove(op->draft, list, at);
}

static uint64_t created_us(const operation *op) {
        const uint64_t asked_us = op->asked->created_us;
        return asked_us != 0 && asked_us <= TIME_US_MAX ? asked_us : op->draft->header->clock_us;
}

/* --- roles ------------------------------------------------------------------------------------ */

static void create_role(const operation *op) {
        Rq__AccessRole role = RQ__ACCESS_ROLE__INIT;
        size_t at;
        role.name = op->asked->name;
        role.permissions = op->asked->permissions;
        role.audit = op->asked->audit;
        if (check_is_new(op, LIST_ROLES, &at))
                (void) draft_insert(op->draft, LIST_ROLES, at, &role.base);
}

static void set_role(const operation *op) {
        size_t at;
        if (draft_find(op->draft, LIST_ROLES, op->asked->name, &at))
                draft_remove(op->draft, LIST_ROLES, at);
        create_role(op);
}

static void drop_role(const operation *op) {
        const Rq__AccessCatalog c = draft_content(op->draft);
        const char *name = op->asked->name;
        for (size_t i = 0; i < c.n_users; i++)
                if (access_list_has(c.users[i]->roles, c.users[i]->n_roles, rq_bytes_text(name))) {
                        refuse(op, ERROR_CONFLICT, "the user \"%.64s\" has the role \"%.64s\": change or drop the "
                                                   "user first", c.users[i]->name, name);
                        return;
                }
        for (size_t i = 0; i < c.n_keys; i++)
                if (strcmp(c.keys[i]->role, name) == 0) {
                        refuse(op, ERROR_CONFLICT, "the JWT key \"%.64s\" has the role \"%.64s\": remove the key first",
                               c.keys[i]->name, name);
                        return;
                }
        drop(op, LIST_ROLES);
}

/* --- grants ----------------------------------------------------------------------------------- */

static bool check_database(const operation *op, uint64_t *ret_number) {
        const char *name = op->asked->database;
        *ret_number = name[0] == '\0' ? op->asked->database_number : DEFAULT_DATABASE;
        if (name[0] == '\0' && *ret_number != DEFAULT_DATABASE && catalog_find(op->databases, *ret_number) == NULL)
                refuse(op, ERROR_NO_DATABASE, "there is no database with the number %" PRIu64, *ret_number);
        if (name[0] == '\0' || strcmp(name, DEFAULT_DATABASE_NAME) == 0)
                return draft_is_sound(op->draft);
        for (const catalog_entry *e = NULL; (e = catalog_next_named(op->databases, name, e)) != NULL;)
                if (e->state != DATABASE_DROPPED) {
                        *ret_number = e->number;
                        return true;
                }
        refuse(op, ERROR_NO_DATABASE, "there is no database \"%.64s\"", database_name_is_valid(name) ? name : "");
        return false;
}

/* Fills in the grant that the operation names. Its table is kept in `table`. */
static bool check_grant(const operation *op, char table[static ACCESS_TEXT_BYTES_MAX + 1], Rq__AccessGrant *grant) {
        const Rq__AccessOperation *asked = op->asked;
        if ((asked->privileges & ~(unsigned) PRIVILEGES_OF_DATABASE) != 0)
                refuse(op, ERROR_INVALID_REQUEST, "unknown privilege");
        else if (asked->table[0] != '\0' && (asked->privileges & ~(unsigned) PRIVILEGES_OF_TABLE) != 0)
                refuse(op, ERROR_INVALID_REQUEST, "past, branch, backup and load apply only to a whole database");
        if (!draft_is_sound(op->draft) || !check_text(op, "a table name", asked->table) ||
            !check_database(op, &grant->database))
                return false;
        for (size_t i = 0, size = strlen(asked->table); i <= size; i++) {
                const char c = asked->table[i];
                table[i] = (char) (c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c);
        }
        grant->table = table;
        grant->privileges = asked->privileges;
        return true;
}

static bool find_grant(const Rq__AccessRole *role, const Rq__AccessGrant *grant, size_t *ret_position) {
        size_t low = 0, high = role->n_grants;
        while (low < high) {
                const size_t middle = low + (high - low) / 2;
                if (access_grant_compare(role->grants[middle], grant) < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        *ret_position = low;
        return low < role->n_grants && access_grant_compare(role->grants[low], grant) == 0;
}

static void grant(const operation *op) {
        Rq__AccessGrant asked = RQ__ACCESS_GRANT__INIT;
        char table[ACCESS_TEXT_BYTES_MAX + 1];
        Rq__AccessRole *role = edit(op, LIST_ROLES);
        size_t at;
        if (role == NULL)
                return;
        role->permissions |= op->asked->permissions;
        role->audit = role->audit || op->asked->audit;
        if (op->asked->privileges == 0 || !check_grant(op, table, &asked))
                return;
        if (find_grant(role, &asked, &at))
                role->grants[at]->privileges |= asked.privileges;
        else
                draft_insert_grant(op->draft, role, at, &asked);
}

/* A grant that has lost all privileges is removed at the end of the change. */
static void revoke(const operation *op) {
        Rq__AccessGrant asked = RQ__ACCESS_GRANT__INIT;
        char table[ACCESS_TEXT_BYTES_MAX + 1];
        Rq__AccessRole *role = edit(op, LIST_ROLES);
        size_t at;
        if (role == NULL)
                return;
        role->permissions &= ~op->asked->permissions;
        role->audit = role->audit && !op->asked->audit;
        if (op->asked->privileges != 0 && check_grant(op, table, &asked) && find_grant(role, &asked, &at))
                role->grants[at]->privileges &= ~asked.privileges;
}

/* --- users and tokens ------------------------------------------------------------------------- */

static void set_password(const operation *op) {
        Rq__AccessUser *user = check_text(op, "a password hash", op->asked->password_hash) ? edit(op, LIST_USERS)
                                                                                           : NULL;
        if (user != NULL)
                draft_set_text(op->draft, &user->password_hash, op->asked->password_hash);
}

static void set_roles(const operation *op) {
        Rq__AccessUser *user = edit(op, LIST_USERS);
        if (user == NULL || !check_roles(op))
                return;
        draft_clear_texts(&user->roles, &user->n_roles);
        draft_add_texts(op->draft, &user->roles, &user->n_roles, op->asked->roles, op->asked->n_roles);
}

static void create_user(const operation *op) {
        Rq__AccessUser user = RQ__ACCESS_USER__INIT;
        size_t at;
        user.name = op->asked->name;
        user.id = op->new_id;
        user.revoked_index = op->draft->header->index;
        user.created_us = created_us(op);
        if (check_is_new(op, LIST_USERS, &at) && draft_insert(op->draft, LIST_USERS, at, &user.base) != NULL)
                set_password(op);
        if (draft_is_sound(op->draft))
                set_roles(op);
}

/* The entry clock may be far ahead of the clocks by which gateways check tokens. */
static bool check_expiry(const operation *op, uint64_t *ret_expires_us) {
        const record_header *header = op->draft->header;
        const uint64_t clock_us = header->feature_level >= CATALOG_RULES_0_6 ? created_us(op) : header->clock_us,
                       lifetime_s = op->asked->lifetime_s;
        *ret_expires_us = lifetime_s == 0                     ? op->asked->expires_us
                          : lifetime_s > TIME_US_MAX / 1000000 ? UINT64_MAX
                                                              : clock_us + lifetime_s * 1000000;
        if (*ret_expires_us > TIME_US_MAX)
                refuse(op, ERROR_INVALID_REQUEST, "a token expires in the year 9999 at the latest, or never");
        else if (*ret_expires_us != 0 && *ret_expires_us <= clock_us)
                refuse(op, ERROR_INVALID_REQUEST, "the token would already have expired: choose a later time");
        return draft_is_sound(op->draft);
}

static void create_token(const operation *op) {
        const Rq__AccessOperation *asked = op->asked;
        Rq__AccessToken token = RQ__ACCESS_TOKEN__INIT;
        size_t at, user_at;
        if (asked->sha256.len != ACCESS_SHA256_BYTES)
                refuse(op, ERROR_INVALID_REQUEST, "a token's hash has %d bytes", ACCESS_SHA256_BYTES);
        if (!draft_is_sound(op->draft) || !check_is_new(op, LIST_TOKENS, &at) ||
            !check_exists(op, LIST_USERS, asked->user, &user_at) || !check_text(op, "a comment", asked->comment) ||
            !check_expiry(op, &token.expires_us))
                return;
        token.id = asked->name;
        token.user = asked->user;
        token.user_id = ((const Rq__AccessUser *) op->draft->lists[LIST_USERS].items[user_at])->id;
        token.sha256 = asked->sha256;
        token.comment = asked->comment;
        token.created_us = created_us(op);
        token.index = op->draft->header->index;
        (void) draft_insert(op->draft, LIST_TOKENS, at, &token.base);
}

/* --- JWT keys --------------------------------------------------------------------------------- */

static void revoke_jwts(const operation *op) {
        const Rq__AccessOperation *asked = op->asked;
        Rq__AccessKey *key = check_texts(op, "a jti", asked->jtis, asked->n_jtis) ? edit(op, LIST_KEYS) : NULL;
        if (key == NULL)
                return;
        const size_t count = key->n_revoked;
        draft_add_texts(op->draft, &key->revoked, &key->n_revoked, asked->jtis, asked->n_jtis);
        if (key->n_revoked > count)
                key->revoked_index = op->draft->header->index;
        if (key->n_revoked > ACCESS_KEY_JTIS_MAX)
                refuse(op, ERROR_CONFLICT, "the JWT key \"%.64s\" has its limit of %d revoked tokens: replace the key",
                       key->name, ACCESS_KEY_JTIS_MAX);
}

static void create_key(const operation *op) {
        const Rq__AccessOperation *asked = op->asked;
        Rq__AccessKey message = RQ__ACCESS_KEY__INIT;
        size_t at;
        if (asked->public_key.len != ACCESS_PUBLIC_KEY_BYTES)
                refuse(op, ERROR_INVALID_REQUEST, "an Ed25519 public key has %d bytes", ACCESS_PUBLIC_KEY_BYTES);
        else if (asked->n_roles != 1)
                refuse(op, ERROR_INVALID_REQUEST, "a JWT key has exactly one role");
        else if (asked->n_claims > ACCESS_KEY_CLAIMS_MAX)
                refuse(op, ERROR_INVALID_REQUEST, "a JWT key lists at most %d claims", ACCESS_KEY_CLAIMS_MAX);
        if (!draft_is_sound(op->draft) || !check_is_new(op, LIST_KEYS, &at) || !check_roles(op) ||
            !check_texts(op, "a claim", asked->claims, asked->n_claims))
                return;
        message.name = asked->name;
        message.id = op->new_id;
        message.public_key = asked->public_key;
        message.role = asked->roles[0];
        message.revoked_index = op->draft->header->index;
        message.created_us = created_us(op);
        Rq__AccessKey *key = draft_insert(op->draft, LIST_KEYS, at, &message.base);
        if (key != NULL)
                draft_add_texts(op->draft, &key->claims, &key->n_claims, asked->claims, asked->n_claims);
        if (draft_is_sound(op->draft))
                revoke_jwts(op);
}

/* With the clock, ids also differ from those of entries that a restore or a forced recovery has lost. */
uint64_t draft_new_id(const access_draft *d, size_t position) {
        return rq_hash_mix(rq_hash_mix(rq_hash_mix(0, d->header->index), d->header->clock_us), position) | 1;
}

void draft_perform(access_draft *d, const database_catalog *databases, const Rq__AccessOperation *asked,
                   uint64_t new_id) {
        const operation *op = &(operation) { .draft = d, .databases = databases, .asked = asked, .new_id = new_id };
        switch (asked->kind) {
        case KIND(ENABLE): d->enabled = true; break;
        case KIND(DISABLE): d->enabled = false; break;
        case KIND(SET_ROLE): set_role(op); break;
        case KIND(CREATE_ROLE): create_role(op); break;
        case KIND(DROP_ROLE): drop_role(op); break;
        case KIND(GRANT): grant(op); break;
        case KIND(REVOKE): revoke(op); break;
        case KIND(CREATE_USER): create_user(op); break;
        case KIND(DROP_USER): drop(op, LIST_USERS); break;
        case KIND(SET_PASSWORD): set_password(op); break;
        case KIND(SET_ROLES): set_roles(op); break;
        case KIND(CREATE_TOKEN): create_token(op); break;
        case KIND(REVOKE_TOKEN): drop(op, LIST_TOKENS); break;
        case KIND(CREATE_KEY): create_key(op); break;
        case KIND(DROP_KEY): drop(op, LIST_KEYS); break;
        case KIND(REVOKE_JWT): revoke_jwts(op); break;
        default: refuse(op, ERROR_INVALID_REQUEST, "unknown operation on the access catalog"); break;
        }
}
