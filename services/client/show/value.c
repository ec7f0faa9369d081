#include "show/value.h"

#include <strings.h>

#include "base/csv_text.h"
#include "base/json_text.h"
#include "base/utf8.h"
#include "show/text.h"

enum { BLOB_BYTES_SHOWN = 32 };

/* --- what several forms have ------------------------------------------------------ */

/* A node writes infinity as a number that is read as infinity, in JSON and SQL alike. */
static rq_bytes number_for_people(rq_bytes number) {
        if (rq_bytes_equal(number, rq_bytes_text("1e999")))
                return rq_bytes_text("Inf");
        return rq_bytes_equal(number, rq_bytes_text("-1e999")) ? rq_bytes_text("-Inf") : number;
}

static rq_err append_hex(rq_buf *to, rq_bytes blob, const char digits[static 17]) {
        const rq_err r = rq_buf_reserve(to, 2 * blob.size + 3);
        if (r < 0)
                return r;
        uint8_t *at = to->data + to->size;
        *at++ = 'x';
        *at++ = '\'';
        for (size_t i = 0; i < blob.size; i++) {
                *at++ = (uint8_t) digits[blob.data[i] >> 4];
                *at++ = (uint8_t) digits[blob.data[i] & 15];
        }
        *at++ = '\'';
        to->size = (size_t) (at - to->data);
        return RQ_OK;
}

static rq_err append_blob(rq_buf *to, rq_bytes blob) { return append_hex(to, blob, "0123456789ABCDEF"); }

/* The text with its quotes doubled, and the closing quote. */
static rq_err append_until_closed(rq_buf *to, rq_bytes text, char quote) {
        rq_err r = RQ_OK;
        while (r >= 0 && text.size > 0) {
                const uint8_t *found = memchr(text.data, quote, text.size);
                const size_t size = found != NULL ? (size_t) (found - text.data) + 1 : text.size;
                r = rq_buf_append(to, text.data, size);
                if (r >= 0 && found != NULL)
                        r = rq_buf_append(to, &quote, 1);
                text = rq_bytes_of(text.data + size, text.size - size);
        }
        return r < 0 ? r : rq_buf_append(to, &quote, 1);
}

rq_err value_append_quoted(rq_buf *to, rq_bytes text, char quote) {
        const rq_err r = rq_buf_append(to, &quote, 1);
        return r < 0 ? r : append_until_closed(to, text, quote);
}

static bool looks_like_blob(rq_bytes text) { return text.size > 2 && memcmp(text.data, "x'", 2) == 0; }

/* --- CSV -------------------------------------------------------------------------- */

static bool needs_quotes(const row_style *style, rq_bytes text) {
        const size_t size = style->separator != NULL ? strlen(style->separator) : 0;
        return csv_text_needs_quotes(text) ||
               (size > 0 && memmem(text.data, text.size, style->separator, size) != NULL);
}

/* As the node's own CSV, which /db/load?table= reads: nothing is NULL, "" an empty text. */
static rq_err append_csv(rq_buf *to, const row_style *style, const json_value *value, bool is_name) {
        if (value->kind == JSON_NULL)
                return RQ_OK;
        if (style->escapes_formulas && value->kind == JSON_STRING && csv_text_is_formula(value->text)) {
                const rq_err r = rq_buf_append_text(to, "\"'");
                return r < 0 ? r : append_until_closed(to, value->text, '"');
        }
        /* A load would take such a header for a comment, or for JSON. */
        const bool misleads = is_name && value->text.size > 0 && memchr("#[{", value->text.data[0], 3) != NULL;
        return value->kind == JSON_STRING && (misleads || needs_quotes(style, value->text))
                       ? value_append_quoted(to, value->text, '"')
                       : rq_buf_append_bytes(to, value->text);
}

/* --- JSON ------------------------------------------------------------------------- */

/* Always escapes characters that would steer a terminal: a reader of JSON gets the same text. */
static rq_err append_json_text(rq_buf *to, rq_bytes text) {
        rq_err r = rq_buf_append(to, "\"", 1);
        while (r >= 0 && text.size > 0) {
                uint32_t c;
                bool harmless;
                size_t size = 0;
                while (size < text.size && text.data[size] >= ' ' && text.data[size] < 0x7F && text.data[size] != '"' &&
                       text.data[size] != '\\')
                        size++;
                if (size > 0) {
                        r = rq_buf_append(to, text.data, size);
                        text = rq_bytes_of(text.data + size, text.size - size);
                        continue;
                }
                size = text_character(text, &c, &harmless);
                if (harmless && c != '"' && c != '\\')
                        r = rq_buf_append(to, text.data, size);
                else if (c == '"' || c == '\\')
                        r = rq_buf_printf(to, "\\%c", (int) c);
                else if (c == '\n' || c == '\t')
                        r = rq_buf_append_text(to, c == '\n' ? "\\n" : "\\t");
                else if (c < 0x10000)
                        r = rq_buf_printf(to, "\\u%04x", c);
                else
                        r = rq_buf_printf(to, "\\u%04x\\u%04x", 0xD7C0 + (c >> 10), 0xDC00 + (c & 0x3FF));
                text = rq_bytes_of(text.data + size, text.size - size);
        }
        return r < 0 ? r : rq_buf_append(to, "\"", 1);
}

static rq_err append_json_blob(rq_buf *to, const row_style *style, rq_bytes blob) {
        if (!style->blob_arrays)
                return style->terminal ? json_base64_append(to, blob) : json_blob_append(to, blob);
        rq_err r = rq_buf_append(to, "[", 1);
        for (size_t i = 0; i < blob.size && r >= 0; i++)
                r = rq_buf_printf(to, i == 0 ? "%u" : ",%u", blob.data[i]);
        return r < 0 ? r : rq_buf_append(to, "]", 1);
}

static rq_err append_json(rq_buf *to, const row_style *style, const json_value *value);

/* The reader of a tree limits its depth. */
static rq_err append_json_nested(rq_buf *to, const row_style *style, const json_value *value) {
        const bool is_object = value->kind == JSON_OBJECT;
        rq_err r = rq_buf_append(to, is_object ? "{" : "[", 1);
        for (const json_value *item = value->first; item != NULL && r >= 0; item = item->next) {
                if (is_object)
                        r = append_json_text(to, item->name) ?: rq_buf_append(to, ":", 1);
                if (r >= 0)
                        r = append_json(to, style, item) ?: rq_buf_append_text(to, item->next != NULL ? "," : "");
        }
        return r < 0 ? r : rq_buf_append(to, is_object ? "}" : "]", 1);
}

static rq_err append_json(rq_buf *to, const row_style *style, const json_value *value) {
        if (value->kind == JSON_ARRAY || value->kind == JSON_OBJECT)
                return append_json_nested(to, style, value);
        const bool is_no_utf8 = value->kind == JSON_STRING && utf8_valid_prefix(value->text) < value->text.size;
        if (value->kind == JSON_BYTES || is_no_utf8)
                return append_json_blob(to, style, value->text);
        return value->kind == JSON_STRING ? append_json_text(to, value->text) : rq_buf_append_bytes(to, value->text);
}

/* --- SQL -------------------------------------------------------------------------- */

/* Text with controls is written as its bytes, so that no editor or terminal can change it. */
static rq_err append_sql(rq_buf *to, const json_value *value) {
        bool plain = true;
        if (value->kind == JSON_NULL)
                return rq_buf_append_text(to, "NULL");
        if (value->kind != JSON_STRING)
                return rq_buf_append_bytes(to, value->text);
        for (rq_bytes left = value->text; plain && left.size > 0;) {
                uint32_t c;
                const size_t size = text_character(left, &c, &plain);
                plain = plain || c == '\n' || c == '\t';
                left = rq_bytes_of(left.data + size, left.size - size);
        }
        if (plain)
                return value_append_quoted(to, value->text, '\'');
        rq_err r = rq_buf_append_text(to, "CAST(");
        if (r >= 0)
                r = append_blob(to, value->text);
        return r < 0 ? r : rq_buf_append_text(to, " AS TEXT)");
}

/* --- \copy ------------------------------------------------------------------------ */

static rq_err append_copied_text(rq_buf *to, const copy_format *f, rq_bytes text) {
        static const char letters[] = "bfnrtv", meanings[] = "\b\f\n\r\t\v";
        size_t done = 0;
        rq_err r = looks_like_blob(text) ? rq_buf_append(to, "\\", 1) : RQ_OK;
        for (size_t i = 0; i < text.size && r >= 0; i++) {
                const uint8_t c = text.data[i];
                const char *found = c != '\0' ? strchr(meanings, c) : NULL;
                if (found == NULL && c != '\\' && c != (uint8_t) f->separator)
                        continue;
                r = rq_buf_append(to, text.data + done, i - done);
                if (r >= 0)
                        r = rq_buf_printf(to, "\\%c", found != NULL ? letters[found - meanings] : c);
                done = i + 1;
        }
        return r < 0 ? r : rq_buf_append(to, text.data + done, text.size - done);
}

static rq_err append_copied_csv(rq_buf *to, const copy_format *f, rq_bytes text) {
        bool quoted = rq_bytes_equal(text, f->null) || looks_like_blob(text) ||
                      rq_bytes_equal(text, rq_bytes_text("\\.")); /* which would end the rows */
        for (size_t i = 0; i < text.size && !quoted; i++)
                quoted = text.data[i] == (uint8_t) f->separator || text.data[i] == (uint8_t) f->quote ||
                         text.data[i] == '\n' || text.data[i] == '\r';
        if (!quoted)
                return rq_buf_append_bytes(to, text);
        rq_err r = rq_buf_append(to, &f->quote, 1);
        for (size_t i = 0, done = 0; i <= text.size && r >= 0; i++)
                if (i == text.size || text.data[i] == (uint8_t) f->quote || text.data[i] == (uint8_t) f->escape) {
                        r = rq_buf_append(to, text.data + done, i - done);
                        if (r >= 0 && i < text.size)
                                r = rq_buf_append(to, &f->escape, 1);
                        done = i;
                }
        return r < 0 ? r : rq_buf_append(to, &f->quote, 1);
}

static rq_err append_copied(rq_buf *to, const copy_format *f, const json_value *value) {
        if (value->kind == JSON_NULL)
                return rq_buf_append_bytes(to, f->null);
        return f->csv ? append_copied_csv(to, f, value->text) : append_copied_text(to, f, value->text);
}

/* --- all -------------------------------------------------------------------------- */

json_value value_declared(const json_value *column, const json_value *value) {
        json_value shown = *value;
        if (value->kind != JSON_NUMBER || value->text.size != 1 || column == NULL || column->name.size != 7 ||
            strncasecmp((const char *) column->name.data, "boolean", 7) != 0)
                return shown;
        if (value->text.data[0] == '1' || value->text.data[0] == '0') {
                shown.kind = value->text.data[0] == '1' ? JSON_TRUE : JSON_FALSE;
                shown.text = rq_bytes_text(shown.kind == JSON_TRUE ? "true" : "false");
        }
        return shown;
}

rq_err value_append(rq_buf *to, const row_style *style, const json_value *value, bool is_name) {
        const bool is_json = style->form == ROWS_JSON || style->form == ROWS_NDJSON;
        if (value->kind == JSON_BYTES && !is_json)
                return append_blob(to, value->text);
        switch (style->form) {
        case ROWS_CSV: return append_csv(to, style, value, is_name);
        case ROWS_JSON:
        case ROWS_NDJSON: return append_json(to, style, value);
        case ROWS_INSERT: return is_name ? value_append_quoted(to, value->text, '"') : append_sql(to, value);
        case ROWS_QUOTE: return append_sql(to, value);
        case ROWS_COPY: return append_copied(to, style->copy, value);
        default: /* as sqlite3's list: texts as they are, whatever they hold */
                if (value->kind == JSON_NULL)
                        return rq_buf_append_text(to, style->list_null != NULL ? style->list_null : "");
                return rq_buf_append_bytes(to, value->kind == JSON_NUMBER ? number_for_people(value->text)
                                                                          : value->text);
        }
}

size_t value_append_shown(rq_buf *to, const row_style *style, const json_value *value) {
        const size_t before = to->size, size = value->text.size;
        switch (value->kind) {
        case JSON_NULL:
                return text_append_shown(to, rq_bytes_text(style->null_text));
        case JSON_BYTES: {
                const bool is_cut = size > BLOB_BYTES_SHOWN;
                if (append_hex(to, rq_bytes_of(value->text.data, is_cut ? BLOB_BYTES_SHOWN : size),
                               "0123456789abcdef") < 0)
                        return SIZE_MAX;
                to->size -= is_cut;
                return is_cut && rq_buf_printf(to, "...' (%zu bytes)", size) < 0 ? SIZE_MAX : to->size - before;
        }
        case JSON_ARRAY:
        case JSON_OBJECT:
                return text_append_shown(to, rq_bytes_text("?")); /* no node answers so */
        case JSON_NUMBER:
                return text_append_shown(to, number_for_people(value->text));
        default:
                return text_append_shown(to, value->text);
        }
}

void value_write(FILE *out, const row_style *style, rq_bytes text) {
        if (style->terminal)
                text_put_shown(out, text, true);
        else if (text.size > 0)
                (void) fwrite(text.data, 1, text.size, out);
}
