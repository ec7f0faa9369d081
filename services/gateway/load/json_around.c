#include "load/json_around.h"

#include <string.h>
#include <strings.h>

static bool is_array_of(const json_t *value, json_type type) {
        return json_is_array(value) && json_array_size(value) > 0 && json_typeof(json_array_get(value, 0)) == type;
}

static const char *first_key(const json_t *object) {
        void *first = json_object_iter((json_t *) (uintptr_t) object);
        return first != NULL ? json_object_iter_key(first) : "";
}

/* Whether the columns, or the rows, are objects whose keys count from 0: so pandas writes them. */
static bool is_by_columns(json_t *object) {
        const char *key;
        json_t *value;
        bool counts = strcmp(first_key(object), "0") == 0, inside = true;
        json_object_foreach(object, key, value) {
                if (!json_is_object(value))
                        return false;
                inside &= strcmp(first_key(value), "0") == 0;
        }
        return json_object_size(object) > 0 && (counts || inside);
}

static bool is_one_of(const char *key, const char *const *words) {
        while (*words != NULL && strcasecmp(key, *words) != 0)
                words++;
        return *words != NULL;
}

/* Whether a member describes the rows beside it: "found": 2, "next": "https://…". "total": 12.5 is a price. */
static bool speaks_of_rows(const char *key, const json_t *value) {
        static const char *const names[] = { "found", "limit", "offset", "success", "ok", "took", "cursor", "schema",
                                             "columns", "pagination", "paging", NULL },
                                 *const beginnings[] = { "total", "count", "next", "prev", "page", "per_page", "has_",
                                                         "meta", "link", "@odata." };
        if (json_is_real(value))
                return false;
        for (size_t i = 0; i < sizeof beginnings / sizeof beginnings[0]; i++)
                if (strncasecmp(key, beginnings[i], strlen(beginnings[i])) == 0)
                        return true;
        return is_one_of(key, names);
}

/* Whether a key may stand beside such a sign, and also in a row. */
static bool may_stand_beside(const char *key) {
        static const char *const names[] = { "type", "name", "crs", "bbox", "status", "kind", "etag", "version", "size",
                                             "timestamp", NULL };
        return is_one_of(key, names);
}

json_around json_around_find(json_t *object, const char **ret_first, const char **ret_second) {
        static const char *const usual[] = { "data", "results", "rows", "records", "value", NULL };
        const char *key, *type = json_string_value(json_object_get(object, "type"));
        json_t *value;
        const bool is_map = type != NULL && strcmp(type, "FeatureCollection") == 0; /* GeoJSON */
        size_t lists = 0, tables = 0, signs = is_map, others = 0;
        json_object_foreach(object, key, value) {
                const bool is_list = is_array_of(value, JSON_OBJECT), is_table = is_array_of(value, JSON_ARRAY);
                if (is_list || is_table)
                        *(lists + tables == 0 ? ret_first : ret_second) = key;
                lists += is_list;
                tables += is_table;
                const bool is_sign = !is_list && !is_table && speaks_of_rows(key, value);
                signs += is_sign;
                others += !is_list && !is_table && !is_sign && !may_stand_beside(key);
        }
        if (is_by_columns(object))
                return JSON_AROUND_COLUMNS;
        if (lists + tables == 0 || (signs == 0 && (lists == 0 || json_object_size(object) > lists + tables)))
                return JSON_AROUND_NOTHING;
        const json_t *first = json_array_get(json_object_get(object, *ret_first), 0);
        if (strcmp(*ret_first, "results") == 0 && json_object_get(first, "types") != NULL)
                return JSON_AROUND_ANSWER;
        if (others == 0 && lists + tables > 1)
                return JSON_AROUND_TWO;
        if (others == 0 && lists == 1)
                return JSON_AROUND_ROWS;
        return is_one_of(*ret_first, usual) ? JSON_AROUND_UNSURE : JSON_AROUND_NOTHING;
}

size_t json_around_place(rq_bytes text, const char *key) {
        const size_t size = strlen(key);
        size_t depth = 0;
        for (size_t i = 0; i < text.size; i++) {
                const uint8_t c = text.data[i];
                depth += (c == '{' || c == '[') - (size_t) (c == '}' || c == ']');
                if (c != '"')
                        continue;
                const size_t from = i + 1;
                for (i = from; i < text.size && text.data[i] != '"'; i++)
                        i += text.data[i] == '\\';
                if (depth != 1 || i - from != size || memcmp(text.data + from, key, size) != 0)
                        continue;
                size_t at = i + 1;
                while (at < text.size && (text.data[at] <= ' ' || text.data[at] == ':'))
                        at++;
                if (at < text.size && text.data[at] == '[')
                        return at;
        }
        return 0;
}
