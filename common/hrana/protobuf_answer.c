#include "hrana/protobuf_answer.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/base64.h"
#include "json/json_quoted.h"
#include "wire.h"

typedef struct writer {
        rq_buf *out;
        const uint8_t *at, *end; /* what is left of the JSON */
        json_quoted string;
        rq_err err;
} writer;

static void check(writer *w, rq_err r) {
        if (w->err >= 0)
                w->err = r;
}

/* --- the JSON: what comes next ------------------------------------------------------ */

/* Lines end between values only. Inlined, the comparison with a literal takes a few instructions. */
static inline __attribute__((always_inline)) bool take(writer *w, const char *text) {
        const size_t size = strlen(text);
        while (w->at < w->end && *w->at == '\n')
                w->at++;
        if (w->err < 0 || (size_t) (w->end - w->at) < size || memcmp(w->at, text, size) != 0)
                return false;
        w->at += size;
        return true;
}

static inline __attribute__((always_inline)) void expect(writer *w, const char *text) {
        if (!take(w, text))
                check(w, RQ_EPROTO);
}

/* Until the list's end, which is taken: is there another element? */
static bool another(writer *w) {
        (void) take(w, ",");
        return w->err >= 0 && !take(w, "]");
}

/* Decoded; borrowed until the next. */
static rq_bytes take_string(writer *w) {
        json_quoted_state state = JSON_QUOTED_BAD;
        size_t used = 0;
        expect(w, "\"");
        if (w->err < 0)
                return (rq_bytes) {0};
        json_quoted_begin(&w->string);
        check(w, json_quoted_feed(&w->string, rq_bytes_of(w->at, (size_t) (w->end - w->at)), &used, &state));
        if (state != JSON_QUOTED_CLOSED) {
                check(w, RQ_EPROTO);
                return (rq_bytes) {0};
        }
        w->at += used;
        expect(w, "\"");
        return json_quoted_value(&w->string);
}

/* As it stands there, ended by a NUL. */
static const char *take_digits(writer *w, char text[static 40]) {
        size_t size = 0;
        while (w->at < w->end && size < 39 && ((*w->at >= '0' && *w->at <= '9') || memchr("+-.e", *w->at, 4) != NULL))
                text[size++] = (char) *w->at++;
        text[size] = '\0';
        if (size == 0)
                check(w, RQ_EPROTO);
        return text;
}

static int64_t take_integer(writer *w) {
        char text[40];
        return strtoll(take_digits(w, text), NULL, 10);
}

/* --- fields ------------------------------------------------------------------------- */

static rq_err put_head(rq_buf *out, uint32_t field, uint32_t type, uint64_t number) {
        rq_err r = rq_buf_reserve(out, (size_t) 2 * WIRE_VARINT_BYTES_MAX);
        if (r >= 0)
                out->size = (size_t) (wire_put_varint(wire_put_varint(out->data + out->size, wire_tag(field, type)),
                                                      number) -
                                      out->data);
        return r;
}

rq_err hrana_protobuf_put_number(rq_buf *out, uint32_t field, uint64_t number) {
        return put_head(out, field, WIRE_VARINT, number);
}

rq_err hrana_protobuf_put_text(rq_buf *out, uint32_t field, rq_bytes text) {
        rq_err r = put_head(out, field, WIRE_BYTES, text.size);
        return r < 0 ? r : rq_buf_append_bytes(out, text);
}

rq_err hrana_protobuf_begin(rq_buf *out, uint32_t field, size_t *ret_start) {
        uint8_t tag[WIRE_VARINT_BYTES_MAX];
        const size_t size = field > 0 ? (size_t) (wire_put_varint(tag, wire_tag(field, WIRE_BYTES)) - tag) : 0;
        rq_err r = rq_buf_append(out, tag, size);
        return r < 0 ? r : wire_begin(out, ret_start);
}

static void put_number(writer *w, uint32_t field, uint64_t number) {
        check(w, hrana_protobuf_put_number(w->out, field, number));
}

static void put_string(writer *w, uint32_t field) {
        const rq_bytes text = take_string(w);
        if (w->err >= 0)
                check(w, hrana_protobuf_put_text(w->out, field, text));
}

static void put_string_or_null(writer *w, uint32_t field) {
        if (!take(w, "null"))
                put_string(w, field);
}

/* end_message() follows. */
static size_t begin_message(writer *w, uint32_t field) {
        size_t start = 0;
        check(w, hrana_protobuf_begin(w->out, field, &start));
        return start;
}

static void end_message(writer *w, size_t start) {
        if (w->err >= 0)
                check(w, wire_end(w->out, start));
}

/* --- results -------------------------------------------------------------------------- */

static void put_float(writer *w) {
        char text[40];
        uint8_t bytes[9] = { (uint8_t) wire_tag(3, WIRE_FIXED64) };
        uint64_t bits;
        const double number = strtod(take_digits(w, text), NULL);
        memcpy(&bits, &number, sizeof bits);
        rq_put_u64(bytes + 1, bits);
        check(w, rq_buf_append(w->out, bytes, sizeof bytes));
}

static void put_blob(writer *w) {
        const rq_bytes text = take_string(w);
        size_t size = 0;
        if (w->err >= 0)
                check(w, put_head(w->out, 5, WIRE_BYTES, text.size / 4 * 3 + (text.size % 4 * 3 / 4)));
        if (w->err >= 0)
                check(w, rq_buf_reserve(w->out, text.size + 3));
        if (w->err < 0)
                return;
        if (!base64_decode(text, w->out->data + w->out->size, text.size + 3, &size))
                check(w, RQ_EPROTO);
        w->out->size += size;
}

static void put_value(writer *w, uint32_t field) {
        const size_t start = begin_message(w, field);
        if (take(w, "{\"type\":\"integer\",\"value\":\"")) {
                put_number(w, 2, wire_zigzag(take_integer(w)));
                expect(w, "\"}");
        } else if (take(w, "{\"type\":\"text\",\"value\":")) {
                put_string(w, 4);
                expect(w, "}");
        } else if (take(w, "{\"type\":\"float\",\"value\":")) {
                put_float(w);
                expect(w, "}");
        } else if (take(w, "{\"type\":\"blob\",")) {
                (void) take(w, "\"is_text\":true,");
                expect(w, "\"base64\":");
                put_blob(w);
                expect(w, "}");
        } else {
                expect(w, "{\"type\":\"null\"}");
                end_message(w, begin_message(w, 1));
        }
        end_message(w, start);
}

/* [values] */
static void put_row(writer *w, uint32_t field) {
        const size_t start = begin_message(w, field);
        expect(w, "[");
        while (another(w))
                put_value(w, 1);
        end_message(w, start);
}

/* "cols":[...] */
static void put_columns(writer *w, uint32_t field) {
        expect(w, "\"cols\":[");
        while (another(w)) {
                const size_t start = begin_message(w, field);
                expect(w, "{\"name\":");
                put_string_or_null(w, 1);
                expect(w, ",\"decltype\":");
                put_string_or_null(w, 2);
                expect(w, "}");
                end_message(w, start);
        }
}

/* "affected_row_count":1,"last_insert_rowid":"1"} */
static void put_changes(writer *w, uint32_t field) {
        expect(w, "\"affected_row_count\":");
        put_number(w, field, (uint64_t) take_integer(w));
        if (!take(w, ",\"last_insert_rowid\":null}")) {
                expect(w, ",\"last_insert_rowid\":\"");
                put_number(w, field + 1, wire_zigzag(take_integer(w)));
                expect(w, "\"}");
        }
}

static void put_result(writer *w, uint32_t field) {
        const size_t start = begin_message(w, field);
        expect(w, "{");
        put_columns(w, 1);
        expect(w, ",\"rows\":[");
        while (another(w))
                put_row(w, 2);
        expect(w, ",");
        put_changes(w, 3);
        end_message(w, start);
}

static void put_error_fields(writer *w) {
        expect(w, "{\"message\":");
        put_string(w, 1);
        if (take(w, ",\"code\":"))
                put_string(w, 2);
        if (take(w, ",\"extended_code\":"))
                put_string(w, 100); /* rq's own field, far from those that Hrana may add */
        expect(w, "}");
}

static void put_error(writer *w, uint32_t field) {
        const size_t start = begin_message(w, field);
        put_error_fields(w);
        end_message(w, start);
}

/* A list of steps, of which some are null, as a map by their places. */
static void put_steps(writer *w, uint32_t field, void (*put)(writer *w, uint32_t field)) {
        for (uint32_t step = 0; another(w); step++) {
                if (take(w, "null"))
                        continue;
                const size_t start = begin_message(w, field);
                put_number(w, 1, step);
                put(w, 2);
                end_message(w, start);
        }
}

static void put_batch(writer *w, uint32_t field) {
        const size_t start = begin_message(w, field);
        expect(w, "{\"step_results\":[");
        put_steps(w, 1, put_result);
        expect(w, ",\"step_errors\":[");
        put_steps(w, 2, put_error);
        expect(w, "}");
        end_message(w, start);
}

static void put_flag(writer *w, uint32_t field) {
        const bool is_true = take(w, "true");
        if (!is_true)
                expect(w, "false");
        put_number(w, field, is_true);
}

static void put_description(writer *w, uint32_t field) {
        const size_t start = begin_message(w, field);
        expect(w, "{\"params\":[");
        while (another(w)) {
                const size_t parameter = begin_message(w, 1);
                expect(w, "{\"name\":");
                put_string_or_null(w, 1);
                expect(w, "}");
                end_message(w, parameter);
        }
        expect(w, ",");
        put_columns(w, 2);
        expect(w, ",\"is_explain\":");
        put_flag(w, 3);
        expect(w, ",\"is_readonly\":");
        put_flag(w, 4);
        expect(w, "}");
        end_message(w, start);
}

static void put_entry(writer *w, uint32_t field) {
        const size_t entry = begin_message(w, field);
        size_t start;
        if (take(w, "{\"type\":\"row\",\"row\":")) {
                put_row(w, 4);
                expect(w, "}");
        } else if (take(w, "{\"type\":\"step_begin\",\"step\":")) {
                start = begin_message(w, 1);
                put_number(w, 1, (uint64_t) take_integer(w));
                expect(w, ",");
                put_columns(w, 2);
                expect(w, "}");
                end_message(w, start);
        } else if (take(w, "{\"type\":\"step_end\",")) {
                start = begin_message(w, 2);
                put_changes(w, 1);
                end_message(w, start);
        } else {
                expect(w, "{\"type\":\"step_error\",\"step\":");
                start = begin_message(w, 3);
                put_number(w, 1, (uint64_t) take_integer(w));
                expect(w, ",\"error\":");
                put_error(w, 2);
                expect(w, "}");
                end_message(w, start);
        }
        end_message(w, entry);
}

/* --- answers --------------------------------------------------------------------------- */

static writer writer_of(rq_buf *out, rq_bytes json) {
        if (json.size == 0)
                json = rq_bytes_text("");
        return (writer) { .out = out, .at = json.data, .end = json.data + json.size };
}

static rq_err end(writer *w) {
        json_quoted_done(&w->string);
        return w->err;
}

rq_err hrana_protobuf_put_response(rq_buf *out, uint32_t field, hrana_kind kind, rq_bytes answer) {
        writer w = writer_of(out, answer);
        const size_t start = begin_message(&w, field);
        if (answer.size > 0 && kind == HRANA_EXECUTE)
                put_result(&w, 1);
        else if (answer.size > 0 && kind == HRANA_BATCH)
                put_batch(&w, 1);
        else if (answer.size > 0 && kind == HRANA_DESCRIBE)
                put_description(&w, 1);
        else if (answer.size > 0 && kind == HRANA_GET_AUTOCOMMIT)
                put_flag(&w, 1);
        end_message(&w, start);
        return end(&w);
}

rq_err hrana_protobuf_put_error(rq_buf *out, uint32_t field, rq_bytes error) {
        writer w = writer_of(out, error);
        if (field > 0)
                put_error(&w, field);
        else
                put_error_fields(&w);
        return end(&w);
}

rq_err hrana_protobuf_put_entry(rq_buf *out, uint32_t field, rq_bytes line) {
        writer w = writer_of(out, line);
        put_entry(&w, field);
        return end(&w);
}
