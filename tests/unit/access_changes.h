/* Access changes and rights, for the tests of the catalog and of the store. */
#ifndef RQ_TEST_ACCESS_CHANGES_H
#define RQ_TEST_ACCESS_CHANGES_H

#include <stdlib.h>

#include "catalog.h"

#define TEXT(text) ((char *) (uintptr_t) (text))
#define BYTES_32 ((ProtobufCBinaryData) { 32, (uint8_t *) TEXT("0123456789abcdef0123456789abcdef") })

/* An AccessOperation; NULL is an empty text. Tokens and keys get their 32 bytes. */
typedef struct access_step {
        Rq__AccessOperation__Kind kind;
        const char *name, *database, *table, *password, *user, *comment, *jti, *roles[3];
        uint32_t privileges, permissions;
        uint64_t lifetime_s, expires_us, number;
        bool audit;
} access_step;

#define STEP(what, ...) { .kind = RQ__ACCESS_OPERATION__KIND__##what, .name = __VA_ARGS__ }
#define STEPS(...) (const access_step[]) { __VA_ARGS__ }, sizeof((access_step[]) { __VA_ARGS__ }) / sizeof(access_step)

static inline char *step_text(const char *text) { return TEXT(text != NULL ? text : ""); }

static inline Rq__AccessOperation step_message(const access_step *s) {
        Rq__AccessOperation m = RQ__ACCESS_OPERATION__INIT;
        m.kind = s->kind;
        m.name = step_text(s->name);
        m.database = step_text(s->database);
        m.database_number = s->number;
        m.table = step_text(s->table);
        m.password_hash = step_text(s->password);
        m.user = step_text(s->user);
        m.comment = step_text(s->comment);
        m.privileges = s->privileges;
        m.permissions = s->permissions;
        m.audit = s->audit;
        m.lifetime_s = s->lifetime_s;
        m.expires_us = s->expires_us;
        m.roles = (char **) (uintptr_t) s->roles;
        while (m.n_roles < 3 && s->roles[m.n_roles] != NULL)
                m.n_roles++;
        m.jtis = (char **) (uintptr_t) &s->jti;
        m.n_jtis = s->jti != NULL;
        if (s->kind == RQ__ACCESS_OPERATION__KIND__CREATE_TOKEN)
                m.sha256 = BYTES_32;
        if (s->kind == RQ__ACCESS_OPERATION__KIND__CREATE_KEY)
                m.public_key = BYTES_32;
        return m;
}

/* The body of a RECORD_CATALOG. change and access may be NULL, or give further fields. */
static inline rq_buf access_body(const Rq__CatalogChange *change, const Rq__AccessChange *access,
                                 const access_step *steps, size_t count) {
        Rq__CatalogChange m = change != NULL ? *change : (Rq__CatalogChange) RQ__CATALOG_CHANGE__INIT;
        Rq__AccessChange a = access != NULL ? *access : (Rq__AccessChange) RQ__ACCESS_CHANGE__INIT;
        Rq__AccessOperation *operations = calloc(count + 1, sizeof *operations);
        rq_buf body = {0};
        a.operations = calloc(count + 1, sizeof(Rq__AccessOperation *));
        if (operations == NULL || a.operations == NULL)
                abort();
        for (a.n_operations = 0; a.n_operations < count; a.n_operations++) {
                operations[a.n_operations] = step_message(&steps[a.n_operations]);
                a.operations[a.n_operations] = &operations[a.n_operations];
        }
        if (m.operation == RQ__CATALOG_CHANGE__OPERATION__NONE)
                m.operation = RQ__CATALOG_CHANGE__OPERATION__ACCESS;
        m.access = &a;
        if (rq_buf_reserve(&body, rq__catalog_change__get_packed_size(&m)) < 0)
                abort();
        body.size = rq__catalog_change__pack(&m, body.data);
        free(a.operations);
        free(operations);
        return body;
}

/* What a gateway would send for the user, or else the key, of this name. token may be NULL. */
static inline rq_buf access_rights_of(const Rq__AccessCatalog *c, const char *name, const char *token,
                                      uint64_t database) {
        const Rq__AccessUser *user = access_find_user(c, rq_bytes_text(name));
        const Rq__AccessKey *key = access_find_key(c, rq_bytes_text(name));
        char subject[ACCESS_SUBJECT_BYTES];
        rq_buf tables = {0}, encoded = {0};
        if (user == NULL && key == NULL)
                abort();
        rights_source source = {
                .user = user != NULL ? access_user_subject(user, subject) : access_key_subject(key, 7, subject),
                .token = rq_bytes_text(step_text(token)),
        };
        if (access_collect_rights(c, user != NULL ? user->roles : &key->role, user != NULL ? user->n_roles : 1,
                                  database, &tables, &source) < 0 ||
            rights_encode(&source, &encoded) < 0)
                abort();
        rq_buf_done(&tables);
        return encoded;
}

#endif
