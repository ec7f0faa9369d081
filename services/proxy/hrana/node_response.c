#include "hrana/node_response.h"

/* The forms are those that common/hrana/http_body.c writes. */

static bool take(node_response *r, const char *text) {
        const size_t size = strlen(text);
        if (r->body.size - r->at < size || memcmp(r->body.data + r->at, text, size) != 0)
                return false;
        r->at += size;
        return true;
}

/* Skips the rest of a string whose opening quote was taken. */
static bool skip_string(node_response *r) {
        while (r->at < r->body.size) {
                const uint8_t c = r->body.data[r->at++];
                if (c == '"')
                        return true;
                if (c == '\\' && r->at < r->body.size)
                        r->at++;
        }
        return false;
}

/* Takes everything up to the bracket that closes the enclosing object. */
static bool take_members(node_response *r, rq_bytes *ret_taken) {
        const size_t start = r->at;
        size_t depth = 0;
        while (r->at < r->body.size) {
                const uint8_t c = r->body.data[r->at++];
                if (c == '"' && !skip_string(r))
                        return false;
                if (c == '{' || c == '[') {
                        depth++;
                } else if ((c == '}' || c == ']') && depth-- == 0) {
                        *ret_taken = rq_bytes_of(r->body.data + start, r->at - 1 - start);
                        return c == '}';
                }
        }
        return false;
}

static bool begin_results(node_response *r) { return r->at > 0 || take(r, "{\"results\":["); }

bool node_response_result(node_response *r, bool *ret_failed, rq_bytes *ret_value) {
        if (r->at > 0 ? !take(r, ",") : !begin_results(r))
                return false;
        *ret_failed = take(r, "{\"type\":\"error\",\"error\":");
        if (*ret_failed)
                return take_members(r, ret_value);
        if (!take(r, "{\"type\":\"ok\",\"response\":{\"type\":\"") || !skip_string(r))
                return false;
        *ret_value = (rq_bytes) {0};
        if (take(r, ",\"result\":") || take(r, ",\"is_autocommit\":"))
                return take_members(r, ret_value) && take(r, "}");
        return take(r, "}}");
}

/* Takes "baton" and the members after it. base_url is among them, and is dropped. */
static bool take_stream(node_response *r, char ret_baton[static BATON_BYTES]) {
        rq_bytes baton = {0}, rest;
        if (!take(r, "\"baton\":null")) {
                if (!take(r, "\"baton\":\""))
                        return false;
                const size_t start = r->at;
                if (!skip_string(r))
                        return false;
                baton = rq_bytes_of(r->body.data + start, r->at - 1 - start);
        }
        return take_members(r, &rest) && baton_copy(baton, ret_baton);
}

bool node_response_end(node_response *r) { return begin_results(r) && take(r, "],\"baton\":"); }

bool node_response_baton(rq_bytes body, char ret_baton[static BATON_BYTES]) {
        static const char start[] = "],\"baton\":"; /* no string has a bare quote */
        for (size_t size = body.size; size > 0;) {
                const uint8_t *bracket = memrchr(body.data, ']', size);
                if (bracket == NULL)
                        break;
                size = (size_t) (bracket - body.data);
                if (take(&(node_response) { .body = body, .at = size }, start))
                        return take_stream(&(node_response) { .body = body, .at = size + 2 }, ret_baton);
        }
        return false;
}

/* An intermediary may have ended a truncated response as if it were complete. Takes a body that ends with a newline. */
static bool ends_within_step(rq_bytes body) {
        const uint8_t *newline = memrchr(body.data, '\n', body.size - 1);
        node_response last = { .body = body, .at = newline != NULL ? (size_t) (newline - body.data) + 1 : 0 };
        return take(&last, "{\"type\":\"row\"") || take(&last, "{\"type\":\"step_begin\"");
}

bool node_response_cursor(rq_bytes body, char ret_baton[static BATON_BYTES], rq_bytes *ret_entries) {
        node_response r = { .body = body };
        if (!take(&r, "{") || !take_stream(&r, ret_baton) || !take(&r, "\n") || body.data[body.size - 1] != '\n' ||
            ends_within_step(body))
                return false;
        *ret_entries = rq_bytes_of(body.data + r.at, body.size - r.at);
        return true;
}

bool node_response_is_error(rq_bytes body) {
        node_response r = { .body = body };
        rq_bytes members;
        return take(&r, "{\"message\":") && take_members(&r, &members) && r.at == body.size;
}
