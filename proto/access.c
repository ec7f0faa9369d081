#include "access.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "access_items.h"
#include "base/keyed_hash.h"

enum { ID_DIGITS = 16 };

bool access_name_is_valid(const char *name) {
        const size_t size = strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.@-");
        return size > 0 && size <= ACCESS_NAME_BYTES_MAX && name[size] == '\0' && strchr("_.@-", name[0]) == NULL;
}

/* --- lookups ---------------------------------------------------------------------------------- */

static int compare_text(const char *a, rq_bytes b) {
        const size_t size = strlen(a), common = size < b.size ? size : b.size;
        const int order = common > 0 ? memcmp(a, b.data, common) : 0;
        return order != 0 ? order : (size > b.size) - (size < b.size);
}

bool access_items_find(access_item *const *items, size_t count, rq_bytes name, size_t *ret_position) {
        size_t low = 0, high = count;
        while (low < high) {
                const size_t middle = low + (high - low) / 2;
                if (compare_text(access_item_name(items[middle]), name) < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        *ret_position = low;
        return low < count && compare_text(access_item_name(items[low]), name) == 0;
}

static const void *find(const void *list, size_t count, rq_bytes name) {
        access_item *const *items = list;
        size_t at;
        return access_items_find(items, count, name, &at) ? items[at] : NULL;
}

const Rq__AccessUser *access_find_user(const Rq__AccessCatalog *c, rq_bytes name) {
        return c != NULL ? find(c->users, c->n_users, name) : NULL;
}

const Rq__AccessRole *access_find_role(const Rq__AccessCatalog *c, rq_bytes name) {
        return c != NULL ? find(c->roles, c->n_roles, name) : NULL;
}

const Rq__AccessToken *access_find_token(const Rq__AccessCatalog *c, rq_bytes id) {
        return c != NULL ? find(c->tokens, c->n_tokens, id) : NULL;
}

const Rq__AccessKey *access_find_key(const Rq__AccessCatalog *c, rq_bytes name) {
        return c != NULL ? find(c->keys, c->n_keys, name) : NULL;
}

bool access_list_has(char *const *list, size_t count, rq_bytes text) {
        for (size_t low = 0, high = count; low < high;) {
                const size_t middle = low + (high - low) / 2;
                const int order = compare_text(list[middle], text);
                if (order == 0)
                        return true;
                if (order < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        return false;
}

/* --- subjects: NAME:uID and NAME:kID:HOLDER --------------------------------------------------- */

rq_bytes access_user_subject(const Rq__AccessUser *user, char ret_subject[static ACCESS_SUBJECT_BYTES]) {
        (void) snprintf(ret_subject, ACCESS_SUBJECT_BYTES, "%.64s:u%016" PRIx64, user->name, user->id);
        return rq_bytes_text(ret_subject);
}

rq_bytes access_key_subject(const Rq__AccessKey *key, uint64_t holder, char ret_subject[static ACCESS_SUBJECT_BYTES]) {
        (void) snprintf(ret_subject, ACCESS_SUBJECT_BYTES, "%.64s:k%016" PRIx64 ":%016" PRIx64, key->name, key->id,
                        holder);
        return rq_bytes_text(ret_subject);
}

rq_bytes access_subject_name(rq_bytes subject) {
        const uint8_t *colon = subject.size > 0 ? memchr(subject.data, ':', subject.size) : NULL;
        return colon != NULL ? rq_bytes_of(subject.data, (size_t) (colon - subject.data)) : subject;
}

static bool is_id(const uint8_t digits[static ID_DIGITS], uint64_t id) {
        for (int i = ID_DIGITS - 1; i >= 0; i--, id >>= 4)
                if (digits[i] != (uint8_t) "0123456789abcdef"[id & 15])
                        return false;
        return true;
}

/* --- rights ----------------------------------------------------------------------------------- */

size_t access_first_grant(const Rq__AccessRole *role, uint64_t database) {
        size_t low = 0, high = role->n_grants;
        while (low < high) {
                const size_t middle = low + (high - low) / 2;
                if (role->grants[middle]->database < database)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

rq_err access_collect_rights(const Rq__AccessCatalog *c, char *const *roles, size_t role_count, uint64_t database,
                             rq_buf *tables, rights_source *source) {
        unsigned on_database = 0;
        tables->size = 0;
        for (size_t i = 0; i < role_count; i++) {
                const Rq__AccessRole *role = access_find_role(c, rq_bytes_text(roles[i]));
                if (role == NULL)
                        continue;
                for (size_t at = access_first_grant(role, database);
                     at < role->n_grants && role->grants[at]->database == database; at++) {
                        const table_grant grant = { rq_bytes_text(role->grants[at]->table),
                                                    role->grants[at]->privileges };
                        if (grant.table.size == 0)
                                on_database |= grant.privileges;
                        else if (rq_buf_append(tables, &grant, sizeof grant) < 0)
                                return RQ_ENOMEM;
                }
        }
        source->catalog_index = c != NULL ? c->index : 0;
        source->database = on_database;
        source->tables = (table_grant *) (void *) tables->data;
        source->table_count = tables->size / sizeof(table_grant);
        return RQ_OK;
}

/* The revoked_index of the subject's user or key. UINT64_MAX: it is gone. */
static uint64_t revoked_index_of(const Rq__AccessCatalog *c, rq_bytes subject) {
        const rq_bytes name = access_subject_name(subject);
        if (subject.size < name.size + 2 + ID_DIGITS)
                return UINT64_MAX;
        const uint8_t kind = subject.data[name.size + 1], *id = subject.data + name.size + 2;
        if (kind == 'k') {
                const Rq__AccessKey *key = access_find_key(c, name);
                return key != NULL && is_id(id, key->id) ? key->revoked_index : UINT64_MAX;
        }
        const Rq__AccessUser *user = kind == 'u' ? access_find_user(c, name) : NULL;
        return user != NULL && is_id(id, user->id) ? user->revoked_index : UINT64_MAX;
}

bool access_subject_is_key(rq_bytes subject) {
        const size_t kind_at = access_subject_name(subject).size + 1;
        return kind_at < subject.size && subject.data[kind_at] == 'k';
}

uint64_t access_jti_hash(rq_bytes jti) { return rq_keyed_hash(&(rq_hash_key) {0}, jti).low; }

bool access_has_subject(const Rq__AccessCatalog *c, rq_bytes subject) {
        return revoked_index_of(c, subject) != UINT64_MAX;
}

__attribute__((noinline)) static bool has_lost_a_right(const Rq__AccessCatalog *c, rq_bytes encoded) {
        const rights r = rights_decode(encoded);
        if (revoked_index_of(c, r.user) > r.catalog_index)
                return true;
        if (r.token.size == 0 || access_subject_is_key(r.user))
                return false;
        const Rq__AccessToken *token = access_find_token(c, r.token);
        return token == NULL || token->index > r.catalog_index;
}

/* Runs for every request. Flattened, it decodes only the index. */
__attribute__((flatten)) bool access_rights_are_stale(const Rq__AccessCatalog *c, rq_bytes encoded) {
        if (encoded.size == 0)
                return false;
        const uint64_t index = rights_decode(encoded).catalog_index;
        if (c == NULL || !c->enabled || index > c->index)
                return true;
        /* Most rights were computed from this very catalog, and need no lookup. */
        return index < c->index && has_lost_a_right(c, encoded);
}
