#include "api/access_import.h"

#include <stdio.h>

#include "access_text.h"
#include "api/access_documents.h"

/* Returns the items of a list by name. All three lists are required, so that an omission deletes nothing. */
static json_t *index_list(access_order *o, const json_t *document, const char *member, const char *what) {
        const json_t *list = body_array(o, document, member);
        json_t *by_name = json_object();
        if (list == NULL)
                access_order_complain(o, "the document lacks \"%s\"; an empty array removes them all", member);
        for (size_t i = 0; i < json_array_size(list); i++) {
                json_t *item = json_array_get(list, i);
                (void) snprintf(o->place, sizeof o->place, "item %zu of \"%s\": ", i + 1, member);
                const char *name = body_text(o, item, "name", true);
                body_check_name(o, what, name);
                if (json_object_get(by_name, name) != NULL)
                        access_order_complain(o, "the %s \"%s\" is listed twice", what, name);
                o->lacks_memory |= json_object_set(by_name, name, item) != 0;
        }
        o->place[0] = '\0';
        return by_name;
}

static const char *enter(access_order *o, const char *what, void *at, const char *const *members) {
        (void) snprintf(o->place, sizeof o->place, "%s \"%s\": ", what, json_object_iter_key(at));
        body_check_members(o, json_object_iter_value(at), members);
        return json_object_iter_key(at);
}

static void plan_roles(access_order *o, json_t *roles, const Rq__AccessCatalog *access,
                       const database_catalog *databases) {
        static const char *const members[] = { "name", "permissions", "audit", "grants", NULL };
        for (void *at = json_object_iter(roles); at != NULL; at = json_object_iter_next(roles, at)) {
                const char *name = enter(o, "role", at, members);
                const Rq__AccessRole *old = access_find_role(access, rq_bytes_text(name));
                body_read_role(o, json_object_iter_value(at), ACCESS_KIND(SET_ROLE), name);
                for (size_t i = 0; old != NULL && i < old->n_grants; i++) {
                        const Rq__AccessGrant *g = old->grants[i];
                        if (document_live_name(databases, g->database) != NULL ||
                            catalog_find(databases, g->database) == NULL)
                                continue;
                        Rq__AccessOperation *op = access_order_add(o, ACCESS_KIND(GRANT), name);
                        op->database_number = g->database;
                        op->table = access_order_text(o, g->table);
                        op->privileges = g->privileges;
                }
        }
}

/* Whether the role has a grant on a dropped database with the name of this live one, but none on the live one. */
static bool has_only_namesake(const Rq__AccessRole *role, const catalog_entry *live,
                              const database_catalog *databases) {
        for (size_t i = 0; i < role->n_grants; i++) {
                const catalog_entry *e = catalog_find(databases, role->grants[i]->database);
                if (e != NULL && e->state == DATABASE_DROPPED && strcmp(e->name, live->name) == 0)
                        return !access_role_reaches(role, live->number);
        }
        return false;
}

/* An export names databases, and a name may since have passed to another tenant. The evidence is a role that the
 * document doesn't know. Without such a role, the database was probably just recreated. */
static void check_reused_names(access_order *o, const json_t *roles, const Rq__AccessCatalog *access,
                               const database_catalog *databases) {
        for (size_t i = 0; i < o->change.n_operations && !access_order_failed(o); i++) {
                const Rq__AccessOperation *op = o->change.operations[i];
                const catalog_entry *live =
                        op->kind == ACCESS_KIND(GRANT) ? catalog_find_live(databases, op->database) : NULL;
                const Rq__AccessRole *role = access_find_role(access, rq_bytes_text(op->name));
                if (live == NULL || live->took_name_index == 0 || role == NULL ||
                    !has_only_namesake(role, live, databases))
                        continue;
                o->place[0] = '\0';
                for (size_t k = 0; k < access->n_roles; k++)
                        if (access_role_reaches(access->roles[k], live->number) &&
                            json_object_get(roles, access->roles[k]->name) == NULL)
                                access_order_complain(o, "role \"%s\" had a grant on an earlier database \"%s\", "
                                                      "but the present one belongs to role \"%s\". Remove that "
                                                      "grant from the file, or first give it with rqctl grant",
                                                      role->name, live->name, access->roles[k]->name);
        }
}

static void plan_users(access_order *o, json_t *users, const Rq__AccessCatalog *access) {
        static const char *const members[] = { "name", "roles", NULL };
        for (size_t i = 0; i < access->n_users; i++)
                if (json_object_get(users, access->users[i]->name) == NULL)
                        (void) access_order_add(o, ACCESS_KIND(DROP_USER), access->users[i]->name);
        for (void *at = json_object_iter(users); at != NULL; at = json_object_iter_next(users, at)) {
                const char *name = enter(o, "user", at, members);
                const bool exists = access_find_user(access, rq_bytes_text(name)) != NULL;
                body_read_roles(o, json_object_iter_value(at),
                                access_order_add(o, exists ? ACCESS_KIND(SET_ROLES) : ACCESS_KIND(CREATE_USER), name));
        }
}

static bool is_unchanged(const Rq__AccessKey *old, const Rq__AccessOperation *key) {
        bool is_same = old->n_claims == key->n_claims && strcmp(old->role, key->roles[0]) == 0 &&
                       memcmp(old->public_key.data, key->public_key.data, ACCESS_PUBLIC_KEY_BYTES) == 0;
        for (size_t i = 0; is_same && i < old->n_claims; i++) {
                size_t k = 0;
                while (k < key->n_claims && strcmp(key->claims[k], old->claims[i]) != 0)
                        k++;
                is_same = k < key->n_claims;
        }
        return is_same;
}

static void add_revocations(access_order *o, const char *key, char *const *jtis, size_t count) {
        char **copies = count > 0 ? access_order_alloc(o, count * sizeof(char *)) : NULL;
        if (copies == NULL)
                return;
        for (size_t i = 0; i < count; i++)
                copies[i] = access_order_text(o, jtis[i]);
        Rq__AccessOperation *op = access_order_add(o, ACCESS_KIND(REVOKE_JWT), key);
        op->jtis = copies;
        op->n_jtis = count;
}

static void plan_key(access_order *o, const Rq__AccessOperation *key, const Rq__AccessCatalog *access) {
        const Rq__AccessKey *old = access_find_key(access, rq_bytes_text(key->name));
        if (old != NULL && is_unchanged(old, key)) {
                add_revocations(o, key->name, key->jtis, key->n_jtis);
        } else {
                if (old != NULL)
                        (void) access_order_add(o, ACCESS_KIND(DROP_KEY), key->name);
                *access_order_add(o, key->kind, "") = *key;
                /* Revocations follow the public key, also to another name. */
                for (size_t i = 0; i < access->n_keys; i++) {
                        old = access->keys[i];
                        if (memcmp(old->public_key.data, key->public_key.data, ACCESS_PUBLIC_KEY_BYTES) == 0)
                                add_revocations(o, key->name, old->revoked, old->n_revoked);
                }
        }
}

static void plan_keys(access_order *o, json_t *keys, const Rq__AccessCatalog *access) {
        static const char *const members[] = { "name", "role", "public_key", "claims", "revoked", NULL };
        Rq__AccessOperation listed[ACCESS_KEYS_MAX];
        size_t count = 0;
        o->place[0] = '\0';
        if (json_object_size(keys) > ACCESS_KEYS_MAX) {
                access_order_complain(o, "a cluster has at most %d JWT keys", ACCESS_KEYS_MAX);
                return;
        }
        for (size_t i = 0; i < access->n_keys; i++)
                if (json_object_get(keys, access->keys[i]->name) == NULL)
                        (void) access_order_add(o, ACCESS_KIND(DROP_KEY), access->keys[i]->name);
        for (void *at = json_object_iter(keys); at != NULL; at = json_object_iter_next(keys, at)) {
                Rq__AccessOperation *key = &listed[count++];
                rq__access_operation__init(key);
                key->kind = ACCESS_KIND(CREATE_KEY);
                key->name = access_order_text(o, enter(o, "key", at, members));
                body_read_key(o, json_object_iter_value(at), key);
                if (key->public_key.len > ACCESS_PUBLIC_KEY_BYTES)
                        access_order_complain(o, "\"public_key\" has several keys: give each an item of its own");
                if (access_order_failed(o))
                        return;
                for (const Rq__AccessOperation *other = listed; other < key; other++)
                        body_check_key_differs(o, key, other->name, other->public_key.data);
                plan_key(o, key, access);
        }
}

void access_import_plan(access_order *o, const json_t *document, const Rq__AccessCatalog *access,
                        const database_catalog *databases) {
        static const char *const members[] = { "format", "roles", "users", "jwt_keys", NULL };
        if (json_integer_value(json_object_get(document, "format")) != ACCESS_EXPORT_FORMAT)
                access_order_complain(o, "the body must be an export, with \"format\": %d", ACCESS_EXPORT_FORMAT);
        body_check_members(o, document, members);
        json_auto_t *roles = index_list(o, document, "roles", "role");
        json_auto_t *users = index_list(o, document, "users", "user");
        json_auto_t *keys = index_list(o, document, "jwt_keys", "key");
        if (access_order_failed(o))
                return;
        plan_roles(o, roles, access, databases);
        check_reused_names(o, roles, access, databases);
        plan_users(o, users, access);
        plan_keys(o, keys, access);
        for (size_t i = 0; i < access->n_roles; i++)
                if (json_object_get(roles, access->roles[i]->name) == NULL)
                        (void) access_order_add(o, ACCESS_KIND(DROP_ROLE), access->roles[i]->name);
        o->place[0] = '\0';
        o->change.conditional = true;
        o->change.expected_index = access->index;
}
