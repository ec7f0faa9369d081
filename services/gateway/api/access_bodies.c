#include "api/access_bodies.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>

#include "base/base64.h"
#include "base/duration.h"
#include "base/time_text.h"
#include "users/users.h"

#define DAY_US (UINT64_C(86400) * 1000000)
enum { LIFETIME_DAYS_MAX = 36500 };

enum { ROLE_PERMISSIONS = RQ_MAY_ALL | RQ_MAY_ACCESS | RQ_MAY_STATUS | RQ_MAY_READY | RQ_MAY_UI | RQ_MAY_SNAPSHOT |
                          RQ_MAY_REMOVE | RQ_MAY_LEADER_OPS | RQ_MAY_JOIN | RQ_MAY_JOIN_READ_REPLICA |
                          RQ_MAY_PROMOTE | RQ_MAY_DEMOTE };

json_t *body_parse(access_order *o, rq_bytes text) {
        json_error_t error = {0};
        json_t *body = text.size == 0 ? json_object()
                                      : json_loadb((const char *) text.data, text.size, JSON_REJECT_DUPLICATES, &error);
        if (json_is_object(body))
                return body;
        /* The parser's own message would quote the body. */
        if (body != NULL)
                access_order_complain(o, "the body must be a JSON object");
        else
                access_order_complain(o, "the body %s at line %d, column %d",
                                      json_error_code(&error) == json_error_duplicate_key ? "repeats a member"
                                                                                          : "is not valid JSON",
                                      error.line, error.column);
        json_decref(body);
        return NULL;
}

void body_check_members(access_order *o, const json_t *object, const char *const *names) {
        json_t *members = (json_t *) object;
        if (!json_is_object(object))
                access_order_complain(o, "each item must be a JSON object");
        for (void *at = json_object_iter(members); at != NULL; at = json_object_iter_next(members, at)) {
                const char *const *name = names;
                while (*name != NULL && strcmp(*name, json_object_iter_key(at)) != 0)
                        name++;
                if (*name == NULL)
                        access_order_complain(o, "\"%.64s\" is not a member that this request takes",
                                              json_object_iter_key(at));
        }
}

void body_check_name(access_order *o, const char *what, const char *name) {
        if (!access_name_is_valid(name))
                access_order_complain(o, "a %s name has 1 to %d of A-Z, a-z, 0-9, '_', '.', '@' and '-', and begins "
                                      "with a letter or digit", what, ACCESS_NAME_BYTES_MAX);
}

static const char *text_of(access_order *o, const json_t *value, const char *member) {
        const size_t size = json_string_length(value);
        if (size > 0 && size <= ACCESS_TEXT_BYTES_MAX)
                return json_string_value(value);
        access_order_complain(o, "\"%s\" needs a string of 1 to %d bytes", member, ACCESS_TEXT_BYTES_MAX);
        return "";
}

const char *body_text(access_order *o, const json_t *object, const char *member, bool is_required) {
        const json_t *value = json_object_get(object, member);
        return value != NULL || is_required ? text_of(o, value, member) : "";
}

const json_t *body_array(access_order *o, const json_t *object, const char *member) {
        const json_t *value = json_object_get(object, member);
        if (value != NULL && !json_is_array(value))
                access_order_complain(o, "\"%s\" must be an array", member);
        return json_is_array(value) ? value : NULL;
}

static char **read_texts(access_order *o, const json_t *object, const char *member, size_t *ret_count) {
        const json_t *array = body_array(o, object, member);
        char **texts = access_order_alloc(o, json_array_size(array) * sizeof(char *));
        *ret_count = texts != NULL ? json_array_size(array) : 0;
        for (size_t i = 0; i < *ret_count; i++)
                texts[i] = access_order_text(o, text_of(o, json_array_get(array, i), member));
        return texts;
}

/* 0: it is no duration. */
static uint64_t lifetime_us(const char *text) {
        int64_t ns = 0;
        return rq_duration_parse(rq_bytes_text(text), &ns) >= 0 && ns > 0 ? (uint64_t) ns / 1000 : 0;
}

uint64_t body_expiry(access_order *o, const json_t *object) {
        const char *text = json_string_value(json_object_get(object, "expires"));
        const uint64_t now_us = o->date_us, after_us = text != NULL ? lifetime_us(text) : 0;
        time_text time = { .us = now_us + after_us };
        if (text != NULL && strcmp(text, "never") == 0)
                return 0;
        if (text == NULL || (after_us == 0 && (!time_text_read(text, &time) || (time.has_clock && !time.has_zone))))
                access_order_complain(o, "\"expires\" must be a duration such as 30d or 12h, a time such as "
                                      "2030-01-31T12:00:00Z, or never");
        else if (time.us <= now_us || time.us - now_us > LIFETIME_DAYS_MAX * DAY_US)
                access_order_complain(o, "\"expires\" must be in the future, and within %d days", LIFETIME_DAYS_MAX);
        return time.us;
}

void body_read_roles(access_order *o, const json_t *object, Rq__AccessOperation *op) {
        op->roles = read_texts(o, object, "roles", &op->n_roles);
        for (size_t i = 0; i < op->n_roles; i++)
                body_check_name(o, "role", op->roles[i]);
}

/* --- keys ------------------------------------------------------------------------------ */

#define PEM_BEGIN "-----BEGIN"
#define NOT_A_KEY "\"public_key\" must be an Ed25519 public key, as PEM or as 32 bytes in base64url"

static bool read_pem(const char *text, size_t length, uint8_t ret_key[static ACCESS_PUBLIC_KEY_BYTES]) {
        static char no_passphrase[] = "";
        size_t size = ACCESS_PUBLIC_KEY_BYTES;
        BIO *source = BIO_new_mem_buf(text, (int) length);
        EVP_PKEY *key = source != NULL ? PEM_read_bio_PUBKEY(source, NULL, NULL, no_passphrase) : NULL;
        const bool is_read = key != NULL && EVP_PKEY_id(key) == EVP_PKEY_ED25519 &&
                             EVP_PKEY_get_raw_public_key(key, ret_key, &size) == 1;
        EVP_PKEY_free(key);
        (void) BIO_free(source);
        ERR_clear_error(); /* TLS connections share the thread's queue */
        return is_read;
}

static bool read_raw(const char *text, uint8_t ret_key[static ACCESS_PUBLIC_KEY_BYTES]) {
        size_t length = strlen(text), size = 0;
        while (length > 0 && (text[length - 1] == '\n' || text[length - 1] == '\r'))
                length--;
        return base64_decode(rq_bytes_of(text, length), ret_key, ACCESS_PUBLIC_KEY_BYTES, &size) &&
               size == ACCESS_PUBLIC_KEY_BYTES;
}

/* Returns the size of the distinct keys. Each block is parsed alone, because OpenSSL skips those it has no use for. */
static size_t read_pem_blocks(access_order *o, const char *block, uint8_t *keys) {
        size_t size = 0;
        for (size_t place = 1; block != NULL && !access_order_failed(o); place++) {
                const char *next = strstr(block + 1, PEM_BEGIN);
                size_t equal = 0;
                if (place > ACCESS_KEYS_MAX)
                        access_order_complain(o, "a cluster has at most %d JWT keys", ACCESS_KEYS_MAX);
                else if (!read_pem(block, next != NULL ? (size_t) (next - block) : strlen(block), keys + size))
                        access_order_complain(o, NOT_A_KEY ", but its PEM block %zu is not one", place);
                while (equal < size && !access_order_failed(o) &&
                       memcmp(keys + equal, keys + size, ACCESS_PUBLIC_KEY_BYTES) != 0)
                        equal += ACCESS_PUBLIC_KEY_BYTES;
                size += equal == size ? ACCESS_PUBLIC_KEY_BYTES : 0;
                block = next;
        }
        return size;
}

void body_read_key(access_order *o, const json_t *object, Rq__AccessOperation *op) {
        const char *text = json_string_value(json_object_get(object, "public_key"));
        uint8_t *keys = access_order_alloc(o, (size_t) ACCESS_KEYS_MAX * ACCESS_PUBLIC_KEY_BYTES);
        char **role = access_order_alloc(o, sizeof(char *));
        if (keys == NULL || role == NULL)
                return;
        op->public_key = (ProtobufCBinaryData) { .len = ACCESS_PUBLIC_KEY_BYTES, .data = keys };
        if (text != NULL && strstr(text, "PRIVATE KEY") != NULL)
                access_order_complain(o, "\"public_key\" is a private key: extract the public one with openssl pkey "
                                      "-pubout");
        else if (text != NULL && strstr(text, PEM_BEGIN) != NULL)
                op->public_key.len = read_pem_blocks(o, strstr(text, PEM_BEGIN), keys);
        else if (text == NULL || !read_raw(text, keys))
                access_order_complain(o, NOT_A_KEY);
        *role = access_order_text(o, body_text(o, object, "role", true));
        body_check_name(o, "role", *role);
        op->roles = role;
        op->n_roles = 1;
        op->claims = read_texts(o, object, "claims", &op->n_claims);
        op->jtis = read_texts(o, object, "revoked", &op->n_jtis);
}

void body_check_key_differs(access_order *o, const Rq__AccessOperation *op, const char *other, const uint8_t *its_key) {
        if (strcmp(op->name, other) != 0 && memcmp(op->public_key.data, its_key, ACCESS_PUBLIC_KEY_BYTES) == 0)
                access_order_complain(o, "the key \"%s\" has the same public key: use one key pair per role", other);
}

/* --- roles ----------------------------------------------------------------------------- */

static unsigned read_privileges(access_order *o, const json_t *grant, bool is_on_table) {
        const json_t *names = body_array(o, grant, "privileges");
        unsigned all = 0;
        if (json_array_size(names) == 0)
                access_order_complain(o, "a grant needs \"privileges\", such as [\"select\"]");
        for (size_t i = 0; i < json_array_size(names); i++) {
                const char *name = text_of(o, json_array_get(names, i), "privileges");
                const unsigned bit = privilege_by_name(rq_bytes_text(name));
                if (bit == 0)
                        access_order_complain(o, "\"%.64s\" is not a privilege: those are select, insert, update, "
                                              "delete, schema, past, branch, backup and load", name);
                else if (is_on_table && (bit & PRIVILEGES_OF_TABLE) == 0)
                        access_order_complain(o, "%s applies to a whole database, not to a table", name);
                all |= bit;
        }
        return all;
}

void body_read_grant(access_order *o, const json_t *object, Rq__AccessOperation__Kind kind, const char *role) {
        /* A grant on a dropped database can be sent back as it was listed, to revoke it. */
        static const char *const members[] = { "database_id", "dropped", "database", "table", "privileges", NULL };
        const json_t *id = json_object_get(object, "database_id");
        body_check_members(o, object, kind == ACCESS_KIND(REVOKE) && id != NULL ? members : members + 2);
        Rq__AccessOperation *op = access_order_add(o, kind, role);
        if (id == NULL)
                op->database = access_order_text(o, body_text(o, object, "database", true));
        else if (json_integer_value(id) > 0)
                op->database_number = (uint64_t) json_integer_value(id);
        else
                access_order_complain(o, "\"database_id\" must be an id that GET /databases lists");
        if (id == NULL && !database_name_read(rq_bytes_text(op->database), &(database_name) {0}))
                access_order_complain(o, DATABASE_NAME_RULE);
        op->table = access_order_text(o, body_text(o, object, "table", false));
        op->privileges = read_privileges(o, object, op->table[0] != '\0');
}

static rq_permissions read_permissions(access_order *o, const json_t *object) {
        const json_t *names = body_array(o, object, "permissions");
        rq_permissions all = 0;
        for (size_t i = 0; i < json_array_size(names); i++) {
                const char *name = text_of(o, json_array_get(names, i), "permissions");
                const rq_permissions bit = rq_permission_of(rq_bytes_text(name));
                if ((bit & ROLE_PERMISSIONS) == 0)
                        access_order_complain(o, "\"%.64s\" is not a cluster permission: those are all, access, "
                                              "status, ready, ui, snapshot, remove, promote, demote, leader-ops, join "
                                              "and join-read-replica. Privileges on data need a database", name);
                all |= bit;
        }
        return all;
}

void body_read_role(access_order *o, const json_t *object, Rq__AccessOperation__Kind kind, const char *role) {
        const json_t *audit = json_object_get(object, "audit"), *grants = body_array(o, object, "grants");
        const bool defines = kind == ACCESS_KIND(CREATE_ROLE) || kind == ACCESS_KIND(SET_ROLE);
        const rq_permissions permissions = read_permissions(o, object);
        if (audit != NULL && !(defines ? json_is_boolean(audit) : json_is_true(audit)))
                access_order_complain(o, defines ? "\"audit\" must be true or false"
                                                 : "\"audit\" must be true: grant switches it on, and revoke off");
        if (defines || permissions != 0 || audit != NULL) {
                Rq__AccessOperation *op = access_order_add(o, kind, role);
                op->permissions = permissions;
                op->audit = json_is_true(audit);
        }
        for (size_t i = 0; i < json_array_size(grants); i++)
                body_read_grant(o, json_array_get(grants, i), defines ? ACCESS_KIND(GRANT) : kind, role);
}
