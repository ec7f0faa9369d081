#include "json/values.h"

#include <stdlib.h>
#include <strings.h>

#include "base/assert.h"
#include "base/duration.h"
#include "base/edit_distance.h"

/* NULL: not there. */
static const json_t *find(values *v, const char *key) {
        const char *other;
        const json_t *value, *found = NULL;
        rq_assert(v->asked_count < VALUES_KEYS_MAX);
        v->asked[v->asked_count++] = key;
        json_object_foreach((json_t *) (uintptr_t) v->object, other, value)
                if (strcasecmp(other, key) == 0 && !json_is_null(value))
                        found = value;
        return found;
}

bool value_is_given(values *v, const char *key) { return find(v, key) != NULL; }
void value_skip(values *v, const char *key) { (void) find(v, key); }

rq_err value_text(values *v, const char *key, char **ret_text) {
        const json_t *value = find(v, key);
        if (value == NULL)
                return RQ_OK;
        if (!json_is_string(value))
                return value_complain(v, key, "must be text in double quotes");
        if (json_string_length(value) == 0)
                return RQ_OK;
        if (strlen(json_string_value(value)) != json_string_length(value))
                return value_complain(v, key, "has a character that no text may have: \\u0000");
        char *text = strdup(json_string_value(value));
        if (text == NULL)
                return RQ_ENOMEM;
        *ret_text = text;
        return RQ_OK;
}

rq_err value_needed_text(values *v, const char *key, const char *example, char **ret_text) {
        const rq_err r = value_text(v, key, ret_text);
        if (r < 0 || *ret_text != NULL)
                return r;
        if (v->unset[0] != '\0')
                return value_complain(v, key, "is missing or empty; these variables of the file aren't set: %s",
                                      v->unset);
        return value_complain(v, key, "is missing or empty; write, for example, \"%s\": \"%s\"", key, example);
}

rq_err value_list(values *v, const char *key, rq_buf *ret_list) {
        const json_t *value = find(v, key), *one;
        size_t i;
        rq_err r = RQ_OK;
        if (value == NULL)
                return RQ_OK;
        if (json_is_string(value))
                return rq_buf_printf(ret_list, "%s", json_string_value(value));
        json_array_foreach(value, i, one) {
                if (r >= 0 && !json_is_string(one))
                        r = value_complain(v, key, "must be a list of texts in double quotes");
                if (r >= 0)
                        r = rq_buf_printf(ret_list, "%s%s", i > 0 ? "," : "", json_string_value(one));
        }
        return json_is_array(value) ? r : value_complain(v, key, "must be a list: [ … ]");
}

static bool is_text(const json_t *value, const char *text) {
        return json_is_string(value) && strcasecmp(json_string_value(value), text) == 0;
}

rq_err value_bool(values *v, const char *key, bool *ret_bool) {
        const json_t *value = find(v, key);
        if (value == NULL || is_text(value, ""))
                return RQ_OK;
        if (!json_is_boolean(value) && !is_text(value, "true") && !is_text(value, "false"))
                return value_complain(v, key, "must be true or false");
        *ret_bool = json_is_true(value) || is_text(value, "true");
        return RQ_OK;
}

static bool whole_number(const json_t *value, uint64_t *ret_number) {
        if (json_is_integer(value) && json_integer_value(value) >= 0) {
                *ret_number = (uint64_t) json_integer_value(value);
                return true;
        }
        const char *text = json_string_value(value);
        if (text == NULL || text[0] < '0' || text[0] > '9')
                return false;
        char *end;
        errno = 0;
        const unsigned long long number = strtoull(text, &end, 10);
        *ret_number = number;
        return errno == 0 && *end == '\0';
}

rq_err value_count(values *v, const char *key, uint64_t *ret_count) {
        const json_t *value = find(v, key);
        if (value == NULL || is_text(value, ""))
                return RQ_OK;
        return whole_number(value, ret_count) ? RQ_OK : value_complain(v, key, "must be a whole number, such as 7");
}

rq_err value_duration(values *v, const char *key, uint64_t *ret_us) {
        const json_t *value = find(v, key);
        int64_t ns;
        if (value == NULL || is_text(value, ""))
                return RQ_OK;
        if (json_is_number(value)) {
                const double number = json_number_value(value);
                if (number < 1e6 || number > 9e18)
                        return value_complain(v, key, "must be a duration with its unit, such as \"30s\" or \"5m\": a "
                                              "bare number means nanoseconds");
                ns = json_is_integer(value) ? json_integer_value(value) : (int64_t) number;
        } else if (!json_is_string(value) || rq_duration_parse(rq_bytes_text(json_string_value(value)), &ns) < 0 ||
                   ns < 1000000) {
                return value_complain(v, key, "must be a duration above zero, such as \"30s\", \"5m\" or \"1h30m\"");
        }
        *ret_us = (uint64_t) ns / 1000;
        return RQ_OK;
}

rq_err value_object(values *v, const char *key, const json_t **ret_object) {
        const json_t *value = find(v, key);
        if (value != NULL && !json_is_object(value))
                return value_complain(v, key, "must be an object: { … }");
        if (value != NULL)
                *ret_object = value;
        return RQ_OK;
}

values values_inside(const values *v, const json_t *object, const char *prefix) {
        values inside = *v;
        inside.object = object;
        inside.prefix = prefix;
        inside.asked_count = 0;
        return inside;
}

static rq_err note_unknown(const values *v, const char *key) {
        const char *meant = NULL;
        size_t best = SIZE_MAX, distance;
        for (size_t i = 0; i < v->asked_count; i++) {
                if (strcasecmp(key, v->asked[i]) == 0)
                        return RQ_OK;
                if (rq_is_misspelled_key(key, v->asked[i], &distance) && distance < best) {
                        best = distance;
                        meant = v->asked[i];
                }
        }
        const rq_err r = rq_buf_printf(v->unknown, "%s%s%.64s", v->unknown->size > 0 ? ", " : "", v->prefix, key);
        for (const char *const *outer = v->outer_keys; r >= 0 && outer != NULL && *outer != NULL; outer++)
                if (strcasecmp(key, *outer) == 0)
                        return rq_buf_printf(v->misspelled, "%s\"%s\" (it belongs outside \"%.*s\")",
                                             v->misspelled->size > 0 ? ", " : "", key, (int) strlen(v->prefix) - 1,
                                             v->prefix);
        if (r < 0 || meant == NULL)
                return r;
        return rq_buf_printf(v->misspelled, "%s\"%s\" (did you mean \"%s\"?)", v->misspelled->size > 0 ? ", " : "", key,
                             meant);
}

rq_err values_unknown(const values *v) {
        const char *key;
        const json_t *value;
        rq_err r = RQ_OK;
        json_object_foreach((json_t *) (uintptr_t) v->object, key, value)
                if (r >= 0)
                        r = note_unknown(v, key);
        return r;
}
