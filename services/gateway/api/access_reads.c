/* GET /access, /access/export, and the lists and items of /access/{roles,users,tokens,jwt-keys}. */
#include <stdio.h>

#include "api/access_documents.h"
#include "api/access_import.h"
#include "api/access_request.h"
#include "request/endpoint.h"

typedef enum collection { ROLES, USERS, TOKENS, KEYS, COLLECTION_COUNT } collection;

static const struct {
        const char *path, *member, *noun;
} collections[] = {
        [ROLES] = { "roles", "roles", "role" },
        [USERS] = { "users", "users", "user" },
        [TOKENS] = { "tokens", "tokens", "token" },
        [KEYS] = { "jwt-keys", "jwt_keys", "JWT key" },
};

typedef struct view {
        const Rq__AccessCatalog *access;
        const database_catalog *databases;
        bool is_export;
} view;

static size_t count_of(const Rq__AccessCatalog *access, collection c) {
        return c == ROLES ? access->n_roles : c == USERS ? access->n_users : c == TOKENS ? access->n_tokens
                                                                                         : access->n_keys;
}

static const char *name_at(const Rq__AccessCatalog *access, collection c, size_t i) {
        return c == ROLES    ? access->roles[i]->name
               : c == USERS  ? access->users[i]->name
               : c == TOKENS ? access->tokens[i]->id
                             : access->keys[i]->name;
}

static json_t *item_at(const view *v, collection c, size_t i) {
        if (c == ROLES)
                return document_of_role(v->access->roles[i], v->databases, !v->is_export);
        if (c != USERS)
                return c == TOKENS ? document_of_token(v->access->tokens[i]) : document_of_key(v->access->keys[i]);
        json_t *user = document_of_user(v->access->users[i]);
        if (v->is_export)
                (void) json_object_del(user, "has_password");
        return user;
}

static json_t *with_list(json_t *take_document, const view *v, collection c) {
        json_t *items = json_array();
        for (size_t i = 0; i < count_of(v->access, c); i++)
                items = document_append(items, item_at(v, c, i));
        return document_set(take_document, collections[c].member, items);
}

static json_t *summary(const Rq__AccessCatalog *access) {
        json_t *document = json_pack("{s:b,s:I}", "enabled", access->enabled, "index", (json_int_t) access->index);
        for (collection c = 0; c < COLLECTION_COUNT; c++)
                document = document_set(document, collections[c].member,
                                        json_integer((json_int_t) count_of(access, c)));
        return document;
}

static json_t *export(const view *v) {
        json_t *document = json_pack("{s:i}", "format", ACCESS_EXPORT_FORMAT);
        return with_list(with_list(with_list(document, v, ROLES), v, USERS), v, KEYS);
}

static json_t *tokens_of(const Rq__AccessCatalog *access, const char *user) {
        json_t *items = json_array();
        for (size_t i = 0; i < access->n_tokens; i++)
                if (strcmp(access->tokens[i]->user, user) == 0)
                        items = document_append(items, document_of_token(access->tokens[i]));
        return json_pack("{s:o}", "tokens", items);
}

static void show_item(exchange *ex, const view *v, collection c, const char *name, bool only_tokens) {
        char text[FAILURE_TEXT_BYTES];
        for (size_t i = 0; i < count_of(v->access, c); i++)
                if (strcmp(name_at(v->access, c, i), name) == 0) {
                        access_request_respond(ex, 200, 0, only_tokens ? tokens_of(v->access, name) : item_at(v, c, i));
                        return;
                }
        (void) snprintf(text, sizeof text, "there is no such %s: GET /access/%s lists them", collections[c].noun,
                        collections[c].path);
        api_refuse(ex, 404, ERROR_NOT_FOUND, text);
}

static void on_loaded(exchange *ex, const Rq__AccessCatalog *access, const database_catalog *databases) {
        access_path path;
        collection c = 0;
        if (!access_request_read(ex, &path))
                return;
        const view v = { access, databases, strcmp(path.collection, "export") == 0 };
        while (c < COLLECTION_COUNT && strcmp(collections[c].path, path.collection) != 0)
                c++;
        if (path.collection[0] == '\0')
                access_request_respond(ex, 200, 0, summary(access));
        else if (v.is_export && path.name[0] == '\0')
                access_request_respond(ex, 200, 0, export(&v));
        else if (c == COLLECTION_COUNT ||
                 (path.action[0] != '\0' && (c != USERS || strcmp(path.action, "tokens") != 0)))
                access_request_refuse_path(ex);
        else if (path.name[0] == '\0')
                access_request_respond(ex, 200, 0, with_list(json_object(), &v, c));
        else
                show_item(ex, &v, c, path.name, path.action[0] != '\0');
}

static void complete(exchange *ex) {
        if (access_request_read(ex, &(access_path) {0}))
                access_request_load(ex, exchange_own(ex), on_loaded);
}

const endpoint_functions access_read_endpoint = { .complete = complete };
