#include "cluster/local_read.h"

#include <jansson.h>

#include "core/header_lines.h"
#include "core/query.h"
#include "core/sql_effect.h"

enum { BODY_BYTES_MAX = 64 * 1024 };

bool local_read_allows(rq_bytes level) {
        return field_equals_ignoring_case(level, rq_bytes_text("none")) ||
               field_equals_ignoring_case(level, rq_bytes_text("auto"));
}

bool local_read_is_asked(rq_bytes query, rq_bytes fields, bool by_default) {
        char plain[16];
        rq_bytes level;
        if (query_find(query, "level", &level) && level.size > 0)
                return local_read_allows(query_decode(level, plain, sizeof plain));
        if (query_is_on(query, "transaction") || query_is_on(query, "atomic"))
                return false;
        level = header_value(fields, "x-rq-read-level");
        return level.size > 0 ? local_read_allows(level) : by_default;
}

/* A statement is a text, an array that starts with one, or an object with "stmt". */
static bool is_query(const json_t *statement) {
        const json_t *inner = json_object_get(statement, "stmt");
        const json_t *sql = inner != NULL ? json_object_get(inner, "sql") : json_array_get(statement, 0) ?: statement;
        return json_is_string(sql) &&
               sql_writes_nothing(rq_bytes_of(json_string_value(sql), json_string_length(sql)), true);
}

bool local_read_is_body(rq_bytes body) {
        if (body.size == 0 || body.size > BODY_BYTES_MAX)
                return false;
        json_auto_t *document = json_loadb((const char *) body.data, body.size, JSON_DECODE_INT_AS_REAL, NULL);
        const json_t *list = json_object_get(json_object_get(document, "batch"), "steps") ?: document;
        for (size_t i = 0; i < json_array_size(list); i++)
                if (!is_query(json_array_get(list, i)))
                        return false;
        return json_array_size(list) > 0 || is_query(document);
}
