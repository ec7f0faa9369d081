#include "hrana/results.h"

#include "base/json_text.h"

const char hrana_empty_result[] = "{\"cols\":[],\"rows\":[],\"affected_row_count\":0,\"last_insert_rowid\":null}";

static const char error_key[] = "\"error\":", code_key[] = ",\"code\":\"";

/* Without its end; *at: behind that. */
static rq_bytes next_line(rq_bytes document, size_t *at) {
        const uint8_t *start = document.data + *at;
        const size_t left = document.size - *at;
        const uint8_t *end = left > 0 ? memchr(start, '\n', left) : NULL;
        const size_t size = end != NULL ? (size_t) (end - start) : left;
        *at += end != NULL ? size + 1 : size;
        return rq_bytes_of(start, size);
}

static bool begins(rq_bytes text, const char *with) {
        return text.size >= strlen(with) && memcmp(text.data, with, strlen(with)) == 0;
}

static rq_bytes behind(rq_bytes text, size_t size) {
        return text.size > size ? rq_bytes_of(text.data + size, text.size - size) : (rq_bytes) { 0 };
}

/* "error":"...","code":"..." of a line that ends with }, and perhaps a comma. Hrana has no place for "offset":7, which
 * may follow them. */
static void take_error(rq_bytes line, hrana_result *result) {
        static const char offset_key[] = ",\"offset\":";
        const size_t key_size = sizeof offset_key - 1;
        while (line.size > 0 && (line.data[line.size - 1] == ',' || line.data[line.size - 1] == '}'))
                line.size--;
        size_t size = line.size;
        while (size > 0 && line.data[size - 1] >= '0' && line.data[size - 1] <= '9')
                size--;
        if (size >= key_size && size < line.size && memcmp(line.data + size - key_size, offset_key, key_size) == 0)
                line.size = size - key_size;
        result->failed = true;
        result->error = line;
}

bool hrana_results_next(rq_bytes document, size_t *at, hrana_result *ret_result) {
        *ret_result = (hrana_result) {0};
        rq_bytes line = next_line(document, at);
        if (begins(line, "{\"results\":[]")) { /* of the gateway itself, on one line */
                while (line.size > 0 && line.data[line.size - 1] == '}')
                        line.size--;
                ret_result->error = behind(line, strlen("{\"results\":[],"));
                return false;
        }
        if (begins(line, "{\"results\":["))
                line = next_line(document, at);
        if (!begins(line, "{")) {
                ret_result->error = behind(line, 2); /* ],"error":"..." */
                return false;
        }
        if (begins(line, "{\"error\"")) {
                take_error(behind(line, 1), ret_result);
                return true;
        }
        if (begins(line, "{\"params\"")) { /* a description */
                ret_result->whole = line.data[line.size - 1] == ',' ? rq_bytes_of(line.data, line.size - 1) : line;
                return true;
        }
        ret_result->head = line;
        const uint8_t *rows = document.data + *at;
        do
                line = next_line(document, at);
        while (begins(line, "["));
        ret_result->rows = rq_bytes_of(rows, (size_t) (line.data - rows));
        if (begins(line, "],\"error\"")) {
                take_error(behind(line, 2), ret_result);
                return true;
        }
        if (line.size > 0 && line.data[line.size - 1] == ',')
                line.size--;
        ret_result->end = line;
        ret_result->whole = rq_bytes_of(ret_result->head.data,
                                        (size_t) (line.data + line.size - ret_result->head.data));
        return true;
}

rq_err hrana_result_append(rq_buf *out, const hrana_result *result, bool drops_rows) {
        if (!drops_rows)
                return rq_buf_append_bytes(out, result->whole);
        rq_err r = rq_buf_append_bytes(out, result->head);
        return r < 0 ? r : rq_buf_append_bytes(out, result->end);
}

static rq_err put_rows(rq_buf *out, rq_bytes rows) {
        rq_err r = RQ_OK;
        for (size_t at = 0; at < rows.size && r >= 0;) {
                rq_bytes row = next_line(rows, &at);
                if (row.size > 0 && row.data[row.size - 1] == ',')
                        row.size--;
                r = rq_buf_append_text(out, "{\"type\":\"row\",\"row\":");
                if (r >= 0)
                        r = rq_buf_append_bytes(out, row);
                if (r >= 0)
                        r = rq_buf_append_text(out, "}\n");
        }
        return r;
}

rq_err hrana_entries_append(rq_buf *out, uint32_t step, const hrana_result *result, bool drops_rows) {
        static const char rows_key[] = ",\"rows\":[", no_end[] = "\"affected_row_count\":0,\"last_insert_rowid\":null}";
        rq_err r = rq_buf_printf(out, "{\"type\":\"step_begin\",\"step\":%u,", (unsigned) step);
        if (r >= 0 && result != NULL)
                r = rq_buf_append(out, result->head.data + 1, result->head.size - 1 - strlen(rows_key));
        else if (r >= 0)
                r = rq_buf_append_text(out, "\"cols\":[]");
        if (r >= 0)
                r = rq_buf_append_text(out, "}\n");
        if (r >= 0 && result != NULL && !drops_rows)
                r = put_rows(out, result->rows);
        if (r >= 0)
                r = rq_buf_append_text(out, "{\"type\":\"step_end\",");
        if (r >= 0)
                r = rq_buf_append_bytes(out, result != NULL ? behind(result->end, 2) : rq_bytes_text(no_end));
        return r < 0 ? r : rq_buf_append_text(out, "\n");
}

rq_err hrana_error_append(rq_buf *out, rq_bytes error) {
        size_t end = sizeof error_key; /* of the message, whose quote follows the key; version 0.3 may omit the code */
        while (end < error.size && error.data[end] != '"')
                end += error.data[end] == '\\' ? 2 : 1;
        const bool has_code = end + 1 < error.size;
        rq_err r = rq_buf_append_text(out, "{\"message\":");
        if (r >= 0)
                r = rq_buf_append_bytes(out, behind(error, strlen(error_key)));
        return r < 0 ? r : rq_buf_append_text(out, has_code ? "}" : ",\"code\":\"SQLITE_ERROR\"}");
}

rq_err hrana_error_append_text(rq_buf *out, rq_bytes message, const char *code, error_code extended) {
        rq_err r = rq_buf_append_text(out, "{\"message\":");
        if (r >= 0)
                r = json_text_append(out, message);
        if (r >= 0)
                r = rq_buf_printf(out, "%s%s\"", code_key, code);
        if (r >= 0 && extended != ERROR_NONE)
                r = rq_buf_printf(out, ",\"extended_code\":\"%s\"", error_code_name(extended));
        return r < 0 ? r : rq_buf_append_text(out, "}");
}
