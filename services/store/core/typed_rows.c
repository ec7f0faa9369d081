#include "core/typed_rows.h"

#include <math.h>

#include "base/json_text.h"
#include "core/number_text.h"

static rq_err put(rq_buf *out, const char *text) { return rq_buf_append_text(out, text); }

static rq_err put_integer(rq_buf *out, int64_t value) {
        uint8_t digits[JSON_INTEGER_ROOM];
        return rq_buf_append(out, digits, (size_t) (json_integer_put(digits, value) - digits));
}

static rq_err put_text(rq_buf *out, const char *text) { return json_text_append(out, rq_bytes_text(text)); }

rq_err typed_null(rq_buf *out) { return put(out, "{\"type\":\"null\"}"); }

rq_err typed_integer(rq_buf *out, int64_t value) {
        rq_err r = put(out, "{\"type\":\"integer\",\"value\":\"");
        if (r >= 0)
                r = put_integer(out, value);
        return r < 0 ? r : put(out, "\"}");
}

/* Writes a REAL. A whole number keeps a point, by which clients know that it is a REAL. Infinity,
 * which JSON lacks, is written as a number that reads back as infinity. */
static rq_err put_real(rq_buf *out, double value) {
        uint8_t digits[JSON_REAL_ROOM];
        if (isinf(value))
                return put(out, value > 0 ? "1e999" : "-1e999");
        size_t size = (size_t) (json_real_put(digits, value) - digits);
        rq_err r = rq_buf_append(out, digits, size);
        const bool whole = memchr(digits, '.', size) == NULL && memchr(digits, 'e', size) == NULL;
        return r < 0 || !whole ? r : put(out, ".0");
}

rq_err typed_real(rq_buf *out, double value) {
        rq_err r = put(out, "{\"type\":\"float\",\"value\":");
        if (r >= 0)
                r = put_real(out, value);
        return r < 0 ? r : put(out, "}");
}

rq_err typed_text(rq_buf *out, rq_bytes value) {
        rq_err r = put(out, "{\"type\":\"text\",\"value\":");
        if (r >= 0)
                r = json_text_append(out, value);
        return r < 0 ? r : put(out, "}");
}

/* The base64 has no padding, which some clients refuse, and all can do without. */
static rq_err put_bytes(rq_buf *out, const char *head, rq_bytes value) {
        rq_err r = put(out, head);
        if (r >= 0)
                r = json_base64_append(out, value);
        if (r < 0)
                return r;
        out->size--;
        while (out->data[out->size - 1] == '=')
                out->size--;
        return put(out, "\"}");
}

rq_err typed_blob(rq_buf *out, rq_bytes value) { return put_bytes(out, "{\"type\":\"blob\",\"base64\":", value); }

/* The mark precedes the bytes, because some readers take the last member for the value. */
rq_err typed_text_bytes(rq_buf *out, rq_bytes value) {
        return put_bytes(out, "{\"type\":\"blob\",\"is_text\":true,\"base64\":", value);
}

rq_err typed_column(rq_buf *out, const char *name, const char *type) {
        rq_err r = put(out, "{\"name\":");
        if (r >= 0)
                r = put_text(out, name);
        if (r >= 0)
                r = put(out, ",\"decltype\":");
        if (r >= 0)
                r = type != NULL ? put_text(out, type) : put(out, "null");
        return r < 0 ? r : put(out, "}");
}

rq_err typed_changes(rq_buf *out, int64_t changes, bool inserted, int64_t last_id) {
        rq_err r = put(out, "\"affected_row_count\":");
        if (r >= 0)
                r = put_integer(out, changes);
        if (r >= 0)
                r = put(out, inserted ? ",\"last_insert_rowid\":\"" : ",\"last_insert_rowid\":null");
        if (r < 0 || !inserted)
                return r;
        r = put_integer(out, last_id);
        return r < 0 ? r : put(out, "\"");
}

rq_err typed_error(rq_buf *out, const char *text, const char *code, const char *extended_code, int64_t offset) {
        rq_err r = put(out, "\"error\":");
        if (r >= 0)
                r = put_text(out, text);
        if (r >= 0)
                r = put(out, ",\"code\":");
        if (r >= 0)
                r = put_text(out, code);
        if (r >= 0 && extended_code != NULL)
                r = rq_buf_printf(out, ",\"extended_code\":\"%s\"", extended_code);
        if (r < 0 || offset < 0)
                return r;
        r = put(out, ",\"offset\":");
        return r < 0 ? r : put_integer(out, offset);
}
