#include "auth/jwt.h"

#include <jansson.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/cleanup.h"
#include "base/keyed_hash.h"
#include "base/utf8.h"

enum { SIGNATURE_BYTES = 64 };
#define SECONDS_MAX 1e11 /* in the year 5138: a larger time was given in milliseconds */

typedef struct parts { rq_bytes header, payload, signature; } parts;

void jwt_claims_done(jwt_claims *claims) { rq_buf_done(&claims->listed); }

static bool is_base64url(uint8_t c) {
        return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '-' || c == '_';
}

static bool split(rq_bytes text, parts *ret_parts) {
        size_t dots[2], count = 0;
        if (text.size > JWT_BYTES_MAX)
                return false;
        for (size_t i = 0; i < text.size; i++) {
                if (text.data[i] == '.' && count < 2)
                        dots[count++] = i;
                else if (!is_base64url(text.data[i]))
                        return false;
        }
        if (count != 2)
                return false;
        *ret_parts = (parts) { .header = rq_bytes_of(text.data, dots[0]),
                               .payload = rq_bytes_of(text.data + dots[0] + 1, dots[1] - dots[0] - 1),
                               .signature = rq_bytes_of(text.data + dots[1] + 1, text.size - dots[1] - 1) };
        return true;
}

bool jwt_is_well_formed(rq_bytes text) {
        parts p;
        return split(text, &p);
}

/* NULL: it is not JSON, or has a member twice. No string of the result contains a NUL. */
static json_t *parse_part(rq_bytes part) {
        uint8_t text[JWT_BYTES_MAX];
        size_t size;
        return base64_decode(part, text, sizeof text, &size)
                       ? json_loadb((const char *) text, size, JSON_REJECT_DUPLICATES, NULL)
                       : NULL;
}

static bool is_text(const json_t *value, const char *text) {
        return json_is_string(value) && strcmp(json_string_value(value), text) == 0;
}

/* --- the signature ------------------------------------------------------------------------ */

/* Errors: RQ_ENOENT (this key has not made it), RQ_ENOMEM. */
static rq_err verify(const Rq__AccessKey *key, rq_bytes message, const uint8_t signature[static SIGNATURE_BYTES]) {
        EVP_PKEY *public_key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, key->public_key.data,
                                                           key->public_key.len);
        EVP_MD_CTX *context = EVP_MD_CTX_new();
        rq_err r = RQ_ENOMEM;
        if (public_key != NULL && context != NULL && EVP_DigestVerifyInit(context, NULL, NULL, NULL, public_key) == 1)
                r = EVP_DigestVerify(context, signature, SIGNATURE_BYTES, message.data, message.size) == 1 ? RQ_OK
                                                                                                           : RQ_ENOENT;
        EVP_MD_CTX_free(context);
        EVP_PKEY_free(public_key);
        ERR_clear_error(); /* TLS connections share this thread's queue */
        return r;
}

static jwt_fault read_signature(rq_bytes text, parts *ret_parts, uint8_t signature[static SIGNATURE_BYTES]) {
        size_t size;
        json_auto_t *header = split(text, ret_parts) ? parse_part(ret_parts->header) : NULL;
        if (header == NULL)
                return JWT_DAMAGED;
        if (!is_text(json_object_get(header, "alg"), "EdDSA") || json_object_get(header, "crit") != NULL)
                return JWT_OTHER_ALGORITHM;
        return base64_decode(ret_parts->signature, signature, SIGNATURE_BYTES, &size) && size == SIGNATURE_BYTES
                       ? JWT_NO_FAULT
                       : JWT_DAMAGED;
}

jwt_fault jwt_find_fault(rq_bytes text) {
        uint8_t signature[SIGNATURE_BYTES];
        return read_signature(text, &(parts) {0}, signature);
}

rq_err jwt_find_signer(rq_bytes text, const Rq__AccessCatalog *catalog, const Rq__AccessKey **ret_key) {
        uint8_t signature[SIGNATURE_BYTES];
        parts p = {0};
        if (catalog == NULL || catalog->n_keys == 0 || read_signature(text, &p, signature) != JWT_NO_FAULT)
                return RQ_ENOENT;
        const rq_bytes message = rq_bytes_of(text.data, p.header.size + 1 + p.payload.size);
        for (size_t i = 0; i < catalog->n_keys; i++) {
                const rq_err r = verify(catalog->keys[i], message, signature);
                if (r >= 0)
                        *ret_key = catalog->keys[i];
                if (r != RQ_ENOENT)
                        return r;
        }
        return RQ_ENOENT;
}

/* --- claims ------------------------------------------------------------------------------- */

static rq_err complain(char problem[static JWT_PROBLEM_BYTES], const char *path, const char *name, const char *what) {
        (void) snprintf(problem, JWT_PROBLEM_BYTES, "the JWT's claim \"%s%.40s\" %s", path, name, what);
        for (char *c = problem; *c != '\0'; c++)
                if (*c < ' ' || *c > '~')
                        *c = '?';
        return RQ_EINVAL;
}

static rq_err list_database(jwt_claims *claims, const json_t *name, jwt_reach reach) {
        const uint8_t mark = (uint8_t) reach;
        const rq_err r = rq_buf_append(&claims->listed, &mark, 1);
        return r < 0 ? r : rq_buf_append(&claims->listed, json_string_value(name), json_string_length(name) + 1);
}

static bool is_list_of_strings(const json_t *value) {
        for (size_t i = 0; i < json_array_size(value); i++)
                if (!json_is_string(json_array_get(value, i)))
                        return false;
        return json_is_array(value);
}

static rq_err read_scope(const char *path, json_t *scope, jwt_reach reach, jwt_claims *claims,
                         char problem[static JWT_PROBLEM_BYTES]) {
        for (void *at = json_object_iter(scope); at != NULL; at = json_object_iter_next(scope, at)) {
                const char *name = json_object_iter_key(at);
                if (strcmp(name, "ns") != 0 && strcmp(name, "tags") != 0)
                        return complain(problem, path, name, "is unknown: the members are ns and tags");
                if (!is_list_of_strings(json_object_iter_value(at)))
                        return complain(problem, path, name, "must be a list of strings");
        }
        const json_t *names = json_object_get(scope, "ns");
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < json_array_size(names); i++)
                r = list_database(claims, json_array_get(names, i), reach);
        return r;
}

static rq_err read_scopes(json_t *scopes, jwt_claims *claims, char problem[static JWT_PROBLEM_BYTES]) {
        static const struct { const char *name, *path; jwt_reach reach; } known[] = {
                { "ro", "p.ro.", JWT_READS },    { "roa", "p.roa.", JWT_READS },  { "rw", "p.rw.", JWT_WRITES },
                { "rwa", "p.rwa.", JWT_WRITES }, { "ddl", "p.ddl.", JWT_WRITES },
        };
        enum { COUNT = sizeof known / sizeof known[0] };
        if (!json_is_object(scopes))
                return complain(problem, "", "p", "must be an object");
        for (void *at = json_object_iter(scopes); at != NULL; at = json_object_iter_next(scopes, at)) {
                const char *name = json_object_iter_key(at);
                size_t i = 0;
                while (i < COUNT && strcmp(name, known[i].name) != 0)
                        i++;
                if (i == COUNT)
                        return complain(problem, "p.", name, "is unknown: the members are ro, rw, roa, rwa and ddl");
                if (!json_is_object(json_object_iter_value(at)))
                        return complain(problem, "p.", name, "must be an object");
                const rq_err r = read_scope(known[i].path, json_object_iter_value(at), known[i].reach, claims, problem);
                if (r < 0)
                        return r;
        }
        return RQ_OK;
}

static bool is_time(const json_t *value) {
        return json_is_number(value) && json_number_value(value) >= 0 && json_number_value(value) <= SECONDS_MAX;
}

/* Never 0 for a claim that is there. */
static uint64_t time_us_of(const json_t *value) {
        const uint64_t time_us = (uint64_t) (json_number_value(value) * 1e6);
        return value != NULL && time_us == 0 ? 1 : time_us;
}

/* Returns what is wrong with a claim of the first level, or NULL. */
static const char *check_claim(const char *name, const json_t *value, const Rq__AccessKey *key) {
        if (strcmp(name, "exp") == 0 || strcmp(name, "nbf") == 0 || strcmp(name, "iat") == 0)
                return is_time(value) ? NULL : "must be a number of seconds since 1970";
        if (strcmp(name, "iss") == 0 || strcmp(name, "sub") == 0 || strcmp(name, "id") == 0)
                return json_is_string(value) ? NULL : "must be a string";
        if (strcmp(name, "jti") == 0)
                return json_is_string(value) && json_string_length(value) <= ACCESS_TEXT_BYTES_MAX
                               ? NULL
                               : "must be a string of at most 255 bytes";
        if (strcmp(name, "a") == 0)
                return is_text(value, "ro") || is_text(value, "rw") ? NULL : "must be \"ro\" or \"rw\"";
        if (strcmp(name, "p") == 0 || access_list_has(key->claims, key->n_claims, rq_bytes_text(name)))
                return NULL;
        if (strcmp(name, "aud") == 0)
                return "is unknown: rq checks no audience. If this key signs only for rq, list aud among the claims of "
                       "the key (rqctl jwt-key add --claims)";
        return "is unknown: correct it, or list it among the claims of the key (rqctl jwt-key add --claims)";
}

static rq_err read_reach(const json_t *payload, jwt_claims *claims, char problem[static JWT_PROBLEM_BYTES]) {
        json_t *scopes = json_object_get(payload, "p");
        const json_t *database = json_object_get(payload, "id");
        const jwt_reach reach = is_text(json_object_get(payload, "a"), "ro") ? JWT_READS : JWT_WRITES;
        if (scopes != NULL)
                return read_scopes(scopes, claims, problem);
        if (database != NULL)
                return list_database(claims, database, reach);
        claims->everywhere = reach;
        return RQ_OK;
}

rq_err jwt_read_claims(rq_bytes text, const Rq__AccessKey *key, jwt_claims *ret_claims,
                       char problem[static JWT_PROBLEM_BYTES]) {
        RQ_CLEANUP(jwt_claims_done) jwt_claims claims = {0};
        parts p;
        json_auto_t *payload = split(text, &p) ? parse_part(p.payload) : NULL;
        if (!json_is_object(payload)) {
                (void) snprintf(problem, JWT_PROBLEM_BYTES,
                                "the JWT's payload must be a JSON object without repeated members");
                return RQ_EINVAL;
        }
        for (void *at = json_object_iter(payload); at != NULL; at = json_object_iter_next(payload, at)) {
                const char *what = check_claim(json_object_iter_key(at), json_object_iter_value(at), key);
                if (what != NULL)
                        return complain(problem, "", json_object_iter_key(at), what);
        }
        const rq_err r = read_reach(payload, &claims, problem);
        if (r < 0)
                return r;
        const char *holder = json_string_value(json_object_get(payload, "sub")),
                   *jti = json_string_value(json_object_get(payload, "jti"));
        const rq_hash_key same_everywhere = { .low = key->id };
        claims.holder = holder != NULL ? rq_keyed_hash(&same_everywhere, rq_bytes_text(holder)).low | 1 : 0;
        (void) snprintf(claims.sub, sizeof claims.sub, "%s", holder != NULL ? holder : "");
        claims.sub[utf8_valid_prefix(rq_bytes_text(claims.sub))] = '\0';
        (void) snprintf(claims.jti, sizeof claims.jti, "%s", jti != NULL ? jti : "");
        claims.expires_us = time_us_of(json_object_get(payload, "exp"));
        claims.not_before_us = time_us_of(json_object_get(payload, "nbf"));
        *ret_claims = RQ_TAKE(claims, (jwt_claims) {0});
        return RQ_OK;
}

jwt_reach jwt_reach_in(const jwt_claims *claims, rq_bytes database_name) {
        jwt_reach reach = claims->everywhere;
        for (size_t at = 0; at < claims->listed.size;) {
                const jwt_reach listed = (jwt_reach) claims->listed.data[at];
                const rq_bytes name = rq_bytes_text((const char *) claims->listed.data + at + 1);
                if (listed > reach && rq_bytes_equal(name, database_name))
                        reach = listed;
                at += name.size + 2;
        }
        return reach;
}
