#include "json/variables.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/json_text.h"

enum { NAME_BYTES_MAX = 255 };

/* The name behind a dollar sign; 0: none. ret_skip: what of the text it takes, the dollar sign too. */
static size_t name_at(rq_bytes text, size_t dollar, char ret_name[static NAME_BYTES_MAX + 1], size_t *ret_skip) {
        const bool braces = dollar + 1 < text.size && text.data[dollar + 1] == '{';
        const size_t start = dollar + 1 + braces;
        size_t end = start;
        while (end < text.size && (isalpha(text.data[end]) || text.data[end] == '_' ||
                                   (end > start && isdigit(text.data[end]))))
                end++;
        const size_t size = end - start;
        if (size == 0 || size > NAME_BYTES_MAX || (braces && (end == text.size || text.data[end] != '}')))
                return 0;
        memcpy(ret_name, text.data + start, size);
        ret_name[size] = '\0';
        *ret_skip = end + braces - dollar;
        return size;
}

static rq_err put_value(const char *value, bool in_string, rq_buf *out) {
        RQ_CLEANUP(rq_buf_done) rq_buf quoted = {0};
        if (!in_string)
                return rq_buf_append_text(out, value);
        rq_err r = json_text_append(&quoted, rq_bytes_text(value));
        if (r >= 0)
                r = rq_buf_append(out, quoted.data + 1, quoted.size - 2);
        if (quoted.data != NULL)
                explicit_bzero(quoted.data, quoted.size);
        return r;
}

/* name NULL: only where it is may be told. */
static rq_err tell_unset(rq_bytes text, size_t at, const char *name, rq_buf *unset) {
        const char *comma = unset->size > 0 ? ", " : "";
        size_t line = 1;
        if (name != NULL)
                return rq_buf_printf(unset, "%s%s", comma, name);
        for (size_t i = 0; i < at; i++)
                line += text.data[i] == '\n';
        return rq_buf_printf(unset, "%sone in line %zu (a dollar sign itself is written $$)", comma, line);
}

rq_err variables_expand(rq_bytes text, rq_buf *ret_text, rq_buf *unset) {
        char name[NAME_BYTES_MAX + 1];
        bool in_string = false;
        size_t opened = 0; /* where the string begins */
        rq_err r = rq_buf_reserve(ret_text, text.size + 1);
        for (size_t i = 0; i < text.size && r >= 0; ) {
                const uint8_t c = text.data[i];
                size_t skip = 1;
                if (c == '$' && i + 1 < text.size && text.data[i + 1] == '$') {
                        r = rq_buf_append(ret_text, "$", 1);
                        skip = 2;
                } else if (c == '$' && name_at(text, i, name, &skip) > 0) {
                        const char *value = getenv(name);
                        const bool is_part = in_string && (i != opened + 1 || i + skip >= text.size ||
                                                           text.data[i + skip] != '"');
                        if (value == NULL)
                                r = tell_unset(text, i, is_part ? NULL : name, unset);
                        if (r >= 0)
                                r = put_value(value != NULL ? value : "", in_string, ret_text);
                } else {
                        /* An escaped quote ends no string. */
                        skip = in_string && c == '\\' && i + 1 < text.size ? 2 : 1;
                        in_string = in_string != (c == '"');
                        if (c == '"')
                                opened = i;
                        r = rq_buf_append(ret_text, text.data + i, skip);
                }
                i += skip;
        }
        return r;
}
