#include "api/access_keys.h"

#include <stdio.h>

#include "api/access_documents.h"
#include "base/assert.h"

static const Rq__AccessKey *find_registered(const Rq__AccessCatalog *access, const uint8_t *public_key) {
        for (size_t i = 0; i < access->n_keys; i++)
                if (memcmp(access->keys[i]->public_key.data, public_key, ACCESS_PUBLIC_KEY_BYTES) == 0)
                        return access->keys[i];
        return NULL;
}

json_t *access_keys_plan(access_order *o, const Rq__AccessCatalog *access) {
        rq_assert(o->change.n_operations == 1);
        const Rq__AccessOperation asked = *o->change.operations[0];
        json_t *warnings = json_array();
        o->change.n_operations = 0;
        for (size_t at = 0; at < asked.public_key.len; at += ACCESS_PUBLIC_KEY_BYTES) {
                const size_t place = at / ACCESS_PUBLIC_KEY_BYTES + 1, count = o->change.n_operations;
                const Rq__AccessKey *registered = find_registered(access, asked.public_key.data + at);
                char name[2 * ACCESS_NAME_BYTES_MAX];
                if (count == 0)
                        (void) snprintf(name, sizeof name, "%s", asked.name);
                else
                        (void) snprintf(name, sizeof name, "%s.%zu", asked.name, count + 1);
                /* Under the same name it may be a retry, which the catalog recognizes. */
                if (registered != NULL && strcmp(registered->name, name) != 0) {
                        warnings = document_append(warnings, json_sprintf(
                                "public key %zu was skipped: it is already registered as \"%s\", with the role \"%s\"",
                                place, registered->name, registered->role));
                        continue;
                }
                Rq__AccessOperation *op = access_order_add(o, asked.kind, "");
                *op = asked;
                op->name = access_order_text(o, name);
                op->public_key = (ProtobufCBinaryData) { ACCESS_PUBLIC_KEY_BYTES, asked.public_key.data + at };
                if (count > 0)
                        warnings = document_append(warnings, json_sprintf(
                                "public key %zu was added as a key of its own, \"%s\", with the same role", place,
                                name));
        }
        for (size_t i = 0; o->change.n_operations == 0 && i < access->n_keys; i++)
                body_check_key_differs(o, &asked, access->keys[i]->name, access->keys[i]->public_key.data);
        return warnings;
}

json_t *access_keys_not_covered(const Rq__AccessCatalog *access, const char *name) {
        const size_t size = strlen(name);
        json_t *warnings = json_array();
        for (size_t i = 0; access != NULL && i < access->n_keys; i++) {
                const char *other = access->keys[i]->name;
                if (strncmp(other, name, size) == 0 && other[size] == '.' && other[size + 1] != '\0' &&
                    other[size + 1 + strspn(other + size + 1, "0123456789")] == '\0')
                        warnings = document_append(warnings, json_sprintf("this does not apply to the JWTs of the key "
                                                                          "\"%s\"", other));
        }
        return warnings;
}
