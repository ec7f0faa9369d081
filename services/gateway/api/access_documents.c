#include "api/access_documents.h"

#include <time.h>

#include "base/base64.h"
#include "base/clock.h"
#include "users/users.h"

json_t *document_append(json_t *take_array, json_t *take_item) {
        if (json_array_append_new(take_array, take_item) == 0)
                return take_array;
        json_decref(take_array);
        return NULL;
}

json_t *document_set(json_t *take_object, const char *name, json_t *take_value) {
        if (json_object_set_new(take_object, name, take_value) == 0)
                return take_object;
        json_decref(take_object);
        return NULL;
}

static json_t *texts(char *const *list, size_t count) {
        json_t *array = json_array();
        for (size_t i = 0; i < count; i++)
                array = document_append(array, json_string(list[i]));
        return array;
}

static json_t *timestamp(uint64_t us) {
        const time_t seconds = (time_t) (us / 1000000);
        struct tm fields;
        char text[32] = "";
        if (gmtime_r(&seconds, &fields) != NULL)
                (void) strftime(text, sizeof text, "%FT%TZ", &fields);
        return json_string(text);
}

const char *document_live_name(const database_catalog *databases, uint64_t number) {
        const catalog_entry *entry = catalog_find(databases, number);
        if (number == DEFAULT_DATABASE)
                return DEFAULT_DATABASE_NAME;
        return entry != NULL && entry->state == DATABASE_LIVE ? entry->name : NULL;
}

json_t *document_of_permissions(rq_permissions permissions) {
        json_t *array = json_array();
        for (rq_permissions bit = 1; bit != 0; bit <<= 1) {
                char room[RQ_PERMISSION_NAMES_BYTES];
                const char *name = bit == RQ_MAY_JOIN_READ_REPLICA ? "join-read-replica"
                                                                   : rq_permission_names(bit, room);
                if ((permissions & bit) != 0 && name[0] != '\0')
                        array = document_append(array, json_string(name));
        }
        return array;
}

json_t *document_of_grant(const database_catalog *databases, uint64_t database, rq_bytes table, unsigned privileges) {
        const char *name = document_live_name(databases, database);
        const catalog_entry *dropped = catalog_find(databases, database);
        json_t *grant = name != NULL ? json_pack("{s:s}", "database", name)
                                     : json_pack("{s:s?,s:I,s:b}", "database", dropped != NULL ? dropped->name : NULL,
                                                 "database_id", (json_int_t) database, "dropped", true),
               *names = json_array();
        if (table.size > 0)
                grant = document_set(grant, "table", json_stringn((const char *) table.data, table.size));
        for (unsigned bit = 1; bit <= PRIVILEGES_OF_DATABASE; bit <<= 1)
                if ((privileges & bit) != 0)
                        names = document_append(names, json_string(privilege_name(bit)));
        return document_set(grant, "privileges", names);
}

json_t *document_of_role(const Rq__AccessRole *role, const database_catalog *databases, bool with_dropped) {
        json_t *grants = json_array();
        for (size_t i = 0; i < role->n_grants; i++) {
                const Rq__AccessGrant *g = role->grants[i];
                if (with_dropped || document_live_name(databases, g->database) != NULL)
                        grants = document_append(grants, document_of_grant(databases, g->database,
                                                                           rq_bytes_text(g->table), g->privileges));
        }
        return json_pack("{s:s,s:o,s:b,s:o}", "name", role->name, "permissions",
                         document_of_permissions(role->permissions), "audit", role->audit, "grants", grants);
}

json_t *document_of_user(const Rq__AccessUser *user) {
        return json_pack("{s:s,s:o,s:b}", "name", user->name, "roles", texts(user->roles, user->n_roles),
                         "has_password", user->password_hash[0] != '\0');
}

json_t *document_of_token(const Rq__AccessToken *token) {
        json_t *object = json_pack("{s:s,s:s,s:s,s:o}", "id", token->id, "user", token->user, "comment",
                                   token->comment, "created", timestamp(token->created_us));
        if (token->expires_us != 0)
                object = document_set(object, "expires", timestamp(token->expires_us));
        return document_set(object, "expired",
                            json_boolean(token->expires_us != 0 && token->expires_us <= rq_clock_wall_us()));
}

json_t *document_of_new_token(const Rq__AccessOperation *creation, const char *text) {
        const Rq__AccessToken token = { .id = creation->name, .user = creation->user, .comment = creation->comment,
                                        .created_us = creation->created_us, .expires_us = creation->expires_us };
        return document_set(document_of_token(&token), "token", json_string(text));
}

json_t *document_of_key(const Rq__AccessKey *key) {
        uint8_t text[BASE64_SIZE(ACCESS_PUBLIC_KEY_BYTES) + 1] = {0};
        if (key->public_key.len == ACCESS_PUBLIC_KEY_BYTES)
                (void) base64_encode(rq_bytes_of(key->public_key.data, key->public_key.len), text);
        for (uint8_t *c = text; *c != '\0'; c++) /* base64url, without padding */
                *c = *c == '+' ? '-' : *c == '/' ? '_' : *c == '=' ? '\0' : *c;
        return json_pack("{s:s,s:s,s:s,s:o,s:o}", "name", key->name, "role", key->role, "public_key",
                         (const char *) text, "claims", texts(key->claims, key->n_claims), "revoked",
                         texts(key->revoked, key->n_revoked));
}
