/* Values of one JSON object, each taken by its key. Keys are told apart as Go does, whatever
 * their case; null is as if it weren't there; what a variable gave as text may be a number or a truth value. */
#ifndef RQ_JSON_VALUES_H
#define RQ_JSON_VALUES_H

#include <jansson.h>
#include <stdbool.h>

#include "base/bytes.h"

enum { VALUES_KEYS_MAX = 32 };

typedef struct values {
        const char *file;
        const char *prefix;        /* of keys in messages: "sub." */
        const json_t *object;
        const char *unset;         /* variables that aren't set, or "" */
        const char *asked[VALUES_KEYS_MAX]; /* keys that were asked for */
        size_t asked_count;
        const char *const *outer_keys; /* that belong in the enclosing object, ended by NULL; or NULL */
        rq_buf *unknown;           /* keys that nobody asked for, of this object and those in it */
        rq_buf *misspelled;        /* those of them that resemble a known key, each with that key */
        rq_buf *problem;
} values;

#define value_complain(v, key, format, ...)                                                                 \
        (rq_buf_printf((v)->problem, "%s: \"%s%s\" " format, (v)->file, (v)->prefix, key, ##__VA_ARGS__) < 0 \
                 ? RQ_ENOMEM                                                                                \
                 : RQ_ECONFIG)

/* The outputs are as they were if the key isn't there. Errors: RQ_ECONFIG, RQ_ENOMEM. */
rq_err value_text(values *v, const char *key, char **ret_text);      /* owned; an empty one isn't there either */
bool value_is_given(values *v, const char *key);                     /* an empty one, too */
rq_err value_needed_text(values *v, const char *key, const char *example, char **ret_text);
rq_err value_list(values *v, const char *key, rq_buf *ret_list); /* texts, or one text: with commas, and a NUL */
rq_err value_bool(values *v, const char *key, bool *ret_bool);
rq_err value_count(values *v, const char *key, uint64_t *ret_count);
/* A number is one of nanoseconds, as in rqlite; text may also be days: "30d". */
rq_err value_duration(values *v, const char *key, uint64_t *ret_us);
rq_err value_object(values *v, const char *key, const json_t **ret_object);

/* A key that is right, but not for the one who reads now. */
void value_skip(values *v, const char *key);

/* Those of an object that stands in v's; prefix: of its keys in messages. */
values values_inside(const values *v, const json_t *object, const char *prefix);

/* When all was asked for: adds the other keys to *v->unknown and *v->misspelled. Errors: RQ_ENOMEM. */
rq_err values_unknown(const values *v);

#endif
