#include "core/result_stream.h"

#include "base/cleanup.h"

/* {"results": [{"values": [[row], ...]}]} */
enum { IN_RESULTS = 2, IN_RESULT = 3, IN_VALUES = 4 };

static rq_err give_rows(result_stream *s) {
        RQ_CLEANUP(rq_buf_done) rq_buf head = {0};
        if (s->rows.size == 0)
                return RQ_OK;
        rq_err r = rq_buf_append_text(&s->rows, "]");
        if (r == RQ_OK && !s->begun)
                r = rq_buf_append(&head, s->text.data + s->result_at, s->text.size - s->result_at);
        if (r == RQ_OK && !s->begun)
                r = rq_buf_append_text(&head, "]}");
        if (r == RQ_OK)
                r = s->events.on_rows(s->events.arg, s->begun ? NULL : &head, &s->rows);
        s->begun = true;
        s->rows.size = 0;
        return r;
}

static rq_err end_result(result_stream *s) {
        RQ_CLEANUP(rq_buf_done) rq_buf result = {0};
        rq_err r = rq_buf_append(&result, s->text.data + s->result_at, s->text.size - s->result_at);
        if (r == RQ_OK)
                r = s->events.on_end(s->events.arg, &result);
        s->text.size = s->result_at;
        s->begun = false;
        return r < 0 ? r : rq_buf_append_text(&s->text, "0");
}

/* Bytes of the row at hand. Returns how many; *ret_end: the row is complete. */
static size_t row_bytes(result_stream *s, rq_bytes piece, bool *ret_end) {
        const uint8_t *p = piece.data, *const end = piece.data + piece.size;
        *ret_end = false;
        while (p < end) {
                if (s->escaped) {
                        s->escaped = false;
                        p++;
                } else if (s->in_string) {
                        while (p < end && *p != '"' && *p != '\\')
                                p++;
                        if (p == end)
                                break;
                        s->escaped = *p == '\\';
                        s->in_string = *p++ == '\\';
                } else {
                        const uint8_t c = *p++;
                        s->in_string = c == '"';
                        s->row_depth += c == '[' || c == '{';
                        if ((c == ']' || c == '}') && --s->row_depth == 0) {
                                *ret_end = true;
                                break;
                        }
                }
        }
        return (size_t) (p - piece.data);
}

/* Of an answer with types they have another name. */
static bool is_values(const result_stream *s) {
        static const char *const names[] = { "\"values\"", "\"rows\"" };
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                if (s->text.size - s->name_at > strlen(names[i]) &&
                    memcmp(s->text.data + s->name_at, names[i], strlen(names[i])) == 0)
                        return true;
        return false;
}

/* A byte between rows, or of anything else. */
static rq_err take_byte(result_stream *s, uint8_t c) {
        const bool plain = !s->in_string;
        if (s->in_values && plain && c == '[') {
                s->row_depth = 1;
                const rq_err r = rq_buf_append_text(&s->rows, s->rows.size == 0 ? "[[" : ",[");
                return r < 0 || s->row_prefix == NULL ? r : rq_buf_append_text(&s->rows, s->row_prefix);
        }
        if (s->in_values && plain && c != ']') /* commas and blanks */
                return RQ_OK;
        rq_err r = rq_buf_append(&s->text, &c, 1);
        if (r < 0)
                return r;
        if (!plain) {
                const bool was = s->escaped;
                s->escaped = !was && c == '\\';
                s->in_string = was || c != '"';
                return RQ_OK;
        }
        switch (c) {
        case '"':
                s->in_string = true;
                s->name_at = s->text.size - 1;
                return RQ_OK;
        case '{':
        case '[':
                if (s->depth == IN_RESULTS && c == '{')
                        s->result_at = s->text.size - 1;
                s->in_values = s->depth == IN_RESULT && c == '[' && is_values(s);
                s->depth++;
                return RQ_OK;
        case '}':
        case ']':
                s->depth -= s->depth > 0;
                if (s->in_values) {
                        s->in_values = false;
                        s->text.size--; /* the head has none */
                        r = give_rows(s);
                        s->text.size++;
                        return r;
                }
                return c == '}' && s->depth == IN_RESULTS ? end_result(s) : RQ_OK;
        default: return RQ_OK;
        }
}

static bool is_sign(uint8_t c) { return c == '"' || c == '[' || c == ']' || c == '{' || c == '}'; }

/* How many bytes outside of rows mean nothing but themselves. */
static size_t plain_bytes(const result_stream *s, rq_bytes piece) {
        size_t size = 0;
        if (s->in_string && !s->escaped)
                while (size < piece.size && piece.data[size] != '"' && piece.data[size] != '\\')
                        size++;
        else if (!s->in_string && !s->in_values)
                while (size < piece.size && !is_sign(piece.data[size]))
                        size++;
        return size;
}

rq_err result_stream_take(result_stream *s, rq_bytes piece) {
        rq_err r = RQ_OK;
        while (piece.size > 0 && r == RQ_OK) {
                size_t size = s->row_depth == 0 ? plain_bytes(s, piece) : 0;
                if (size > 0) {
                        r = rq_buf_append(&s->text, piece.data, size);
                } else if (s->row_depth == 0) {
                        size = 1;
                        r = take_byte(s, piece.data[0]);
                } else {
                        bool end;
                        size = row_bytes(s, piece, &end);
                        r = rq_buf_append(&s->rows, piece.data, size);
                        if (r == RQ_OK && end && s->rows.size >= s->rows_bytes)
                                r = give_rows(s);
                }
                piece = rq_bytes_of(piece.data + size, piece.size - size);
        }
        return r;
}

void result_stream_done(result_stream *s) {
        rq_buf_done(&s->text);
        rq_buf_done(&s->rows);
}
