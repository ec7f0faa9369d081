#include "api/access_diff.h"

#include "access_text.h"
#include "api/access_documents.h"
#include "base/cleanup.h"
#include "base/clock.h"

/* Collects the rights that catalog b lacks. */
typedef struct comparison {
        const Rq__AccessCatalog *b;
        const database_catalog *databases;
        json_t *lines; /* NULL: out of memory */
} comparison;

#define put(x, ...) ((x)->lines = document_append((x)->lines, json_sprintf(__VA_ARGS__)))

static bool is_same(ProtobufCBinaryData a, ProtobufCBinaryData b) {
        return rq_bytes_equal(rq_bytes_of(a.data, a.len), rq_bytes_of(b.data, b.len));
}

/* Grants are sorted, so *position only advances while the caller walks another role's grants. */
static unsigned privileges_in(const Rq__AccessRole *role, const Rq__AccessGrant *g, size_t *position) {
        for (; *position < role->n_grants; ++*position) {
                const Rq__AccessGrant *own = role->grants[*position];
                const int order = own->database != g->database ? (own->database > g->database ? 1 : -1)
                                                               : strcmp(own->table, g->table);
                if (order >= 0)
                        return order == 0 ? own->privileges : 0;
        }
        return 0;
}

static void put_grant(comparison *x, const char *role, const Rq__AccessGrant *g, unsigned privileges) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        const char *live = document_live_name(x->databases, g->database);
        const catalog_entry *entry = catalog_find(x->databases, g->database);
        if (live == NULL && entry == NULL) /* it has just been purged */
                return;
        if (access_text_grant(privileges, g->table, live != NULL ? live : entry->name, &text) < 0)
                x->lines = document_append(x->lines, NULL);
        else
                put(x, "role \"%s\": %s%s", role, (const char *) text.data, live != NULL ? "" : " (dropped)");
}

static void compare_role(comparison *x, const Rq__AccessRole *role) {
        static const Rq__AccessRole none = RQ__ACCESS_ROLE__INIT;
        const Rq__AccessRole *other = access_find_role(x->b, rq_bytes_text(role->name));
        if (other == NULL) {
                put(x, "role \"%s\"", role->name);
                other = &none;
        }
        json_auto_t *permissions = document_of_permissions(role->permissions & ~other->permissions);
        if (permissions == NULL)
                x->lines = document_append(x->lines, NULL);
        for (size_t i = 0; i < json_array_size(permissions); i++)
                put(x, "role \"%s\": the permission %s", role->name, json_string_value(json_array_get(permissions, i)));
        if (role->audit && !other->audit)
                put(x, "role \"%s\": audit", role->name);
        for (size_t i = 0, position = 0; i < role->n_grants; i++) {
                const Rq__AccessGrant *g = role->grants[i];
                const unsigned privileges = g->privileges & ~privileges_in(other, g, &position);
                if (privileges != 0)
                        put_grant(x, role->name, g, privileges);
        }
}

static void compare_user(comparison *x, const Rq__AccessUser *user) {
        const Rq__AccessUser *other = access_find_user(x->b, rq_bytes_text(user->name));
        if (other == NULL)
                put(x, "user \"%s\"", user->name);
        for (size_t i = 0; i < user->n_roles; i++)
                if (other == NULL || !access_list_has(other->roles, other->n_roles, rq_bytes_text(user->roles[i])))
                        put(x, "user \"%s\": the role \"%s\"", user->name, user->roles[i]);
        if (user->password_hash[0] != '\0' && (other == NULL || strcmp(other->password_hash, user->password_hash) != 0))
                put(x, "user \"%s\": a password", user->name);
}

static void compare_token(comparison *x, const Rq__AccessToken *token) {
        const Rq__AccessToken *other = access_find_token(x->b, rq_bytes_text(token->id));
        if (other == NULL || strcmp(other->user, token->user) != 0 || !is_same(other->sha256, token->sha256))
                put(x, "user \"%s\": the token %s", token->user, token->id);
}

static void compare_key(comparison *x, const Rq__AccessKey *key) {
        static const Rq__AccessKey none = RQ__ACCESS_KEY__INIT;
        const Rq__AccessKey *other = access_find_key(x->b, rq_bytes_text(key->name));
        if (other == NULL || !is_same(other->public_key, key->public_key)) {
                put(x, "JWT key \"%s\"", key->name);
                other = &none;
        }
        if (strcmp(other->role, key->role) != 0)
                put(x, "JWT key \"%s\": the role \"%s\"", key->name, key->role);
        for (size_t i = 0; i < key->n_claims; i++)
                if (!access_list_has(other->claims, other->n_claims, rq_bytes_text(key->claims[i])))
                        put(x, "JWT key \"%s\": the claim \"%s\"", key->name, key->claims[i]);
        for (size_t i = 0; i < other->n_revoked; i++)
                if (!access_list_has(key->revoked, key->n_revoked, rq_bytes_text(other->revoked[i])))
                        put(x, "JWT key \"%s\": the JWTs with the jti \"%s\"", key->name, other->revoked[i]);
}

static json_t *list_extra(const Rq__AccessCatalog *a, const Rq__AccessCatalog *b, const database_catalog *databases) {
        comparison x = { b, databases, json_array() };
        for (size_t i = 0; i < a->n_roles; i++)
                compare_role(&x, a->roles[i]);
        for (size_t i = 0; i < a->n_users; i++)
                compare_user(&x, a->users[i]);
        for (size_t i = 0; i < a->n_tokens; i++)
                compare_token(&x, a->tokens[i]);
        for (size_t i = 0; i < a->n_keys; i++)
                compare_key(&x, a->keys[i]);
        return x.lines;
}

static void catalog_releasep(access_catalog **a) { *a = access_catalog_release(*a); }

json_t *access_diff(const Rq__AccessCatalog *before, const database_catalog *databases, const Rq__AccessChange *change,
                    uint16_t feature_level, access_outcome *ret_outcome) {
        RQ_CLEANUP(catalog_releasep) access_catalog *copy = NULL;
        const record_header header = { .feature_level = feature_level, .index = before->index + 1,
                                       .clock_us = rq_clock_wall_us() };
        if (access_catalog_from(before, &copy) < 0 ||
            access_catalog_change(&copy, databases, &header, change, ret_outcome) < 0)
                return NULL;
        const Rq__AccessCatalog *after = access_catalog_content(copy);
        return json_pack("{s:o,s:o}", "added", list_extra(after, before, databases), "removed",
                         list_extra(before, after, databases));
}
