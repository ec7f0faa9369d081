#include "hrana/socket_message.h"

#include "hrana/json.h"
#include "hrana/protobuf.h"
#include "hrana/protobuf_answer.h"
#include "server/fields.h"
#include "wire.h"

/* Fields of ClientMsg and HelloMsg, of ServerMsg, of the responses, of FetchCursorResp. */
enum { HELLO = 1, REQUEST = 2, TOKEN = 1, HELLO_OK = 1, HELLO_ERROR, RESPONSE_OK, RESPONSE_ERROR,
       REQUEST_ID = 1, ERROR = 2, ENTRIES = 1, DONE = 2 };

static const char *const protocols[] = { "hrana3-protobuf", "hrana3", "hrana2", "hrana1" };

const char *hrana_socket_protocol(rq_bytes offered) {
        for (size_t i = 0; i < sizeof protocols / sizeof protocols[0]; i++)
                for (rq_bytes rest = offered; rest.size > 0;)
                        if (rq_bytes_equal(field_trim(field_take(&rest, ',')), rq_bytes_text(protocols[i])))
                                return protocols[i];
        return NULL;
}

hrana_encoding hrana_socket_encoding(const char *protocol) {
        return strcmp(protocol, protocols[0]) == 0 ? HRANA_PROTOBUF : HRANA_JSON;
}

/* --- what clients send ---------------------------------------------------------------- */

static bool is_type(const json_node *message, const char *type) {
        const json_node *found = json_tree_member(message, "type");
        return found != NULL && rq_bytes_equal(found->text, rq_bytes_text(type));
}

static rq_err read_json(rq_arena *arena, rq_bytes text, hrana_message *message, bool *ret_readable) {
        const json_node *root = NULL;
        char problem[JSON_TREE_PROBLEM_BYTES] = "";
        rq_err r = hrana_json_read(arena, text, &root, problem);
        *ret_readable = problem[0] == '\0';
        if (r < 0 || !*ret_readable)
                return r;
        if (is_type(root, "hello")) {
                const json_node *token = json_tree_member(root, "jwt");
                message->kind = HRANA_HELLO;
                message->token = token != NULL ? token->text : (rq_bytes) {0};
        } else if (is_type(root, "request")) {
                const json_node *node = json_tree_member(root, "request");
                int64_t id = 0, stream = 0, cursor = 0;
                message->kind = HRANA_REQUEST;
                r = hrana_json_request(arena, node, &message->request, message->problem);
                (void) json_tree_integer(json_tree_member(root, "request_id"), &id);
                (void) json_tree_integer(json_tree_member(node, "stream_id"), &stream);
                (void) json_tree_integer(json_tree_member(node, "cursor_id"), &cursor);
                message->request.id = (int32_t) id;
                message->request.stream = (int32_t) stream;
                message->request.cursor = (int32_t) cursor;
        }
        return r;
}

static bool take_token(rq_bytes hello, rq_bytes *ret_token) {
        hrana_field f;
        size_t at = 0;
        while (hrana_protobuf_next(hello, &at, &f))
                if (f.number == TOKEN)
                        *ret_token = f.bytes;
        return at == hello.size;
}

static rq_err read_protobuf(rq_arena *arena, rq_bytes text, hrana_message *message, bool *ret_readable) {
        hrana_field f;
        size_t at = 0;
        rq_err r = RQ_OK;
        uint8_t *copy = rq_arena_alloc(arena, text.size + 1); /* the request may wait */
        if (copy == NULL)
                return RQ_ENOMEM;
        if (text.size > 0)
                memcpy(copy, text.data, text.size);
        text.data = copy;
        *ret_readable = true;
        while (r >= 0 && *ret_readable && hrana_protobuf_next(text, &at, &f)) {
                if (f.number == HELLO) {
                        message->kind = HRANA_HELLO;
                        *ret_readable = f.is_bytes && take_token(f.bytes, &message->token);
                } else if (f.number == REQUEST) {
                        message->kind = HRANA_REQUEST;
                        r = hrana_protobuf_socket_request(arena, f.bytes, &message->request, message->problem);
                }
        }
        *ret_readable = *ret_readable && at == text.size;
        return r;
}

rq_err hrana_message_read(rq_arena *arena, hrana_encoding encoding, rq_bytes text, hrana_message *ret_message,
                          bool *ret_readable) {
        *ret_message = (hrana_message) {0};
        *ret_readable = false;
        return encoding == HRANA_JSON ? read_json(arena, text, ret_message, ret_readable)
                                      : read_protobuf(arena, text, ret_message, ret_readable);
}

/* --- what they are told ------------------------------------------------------------------ */

static rq_err put_json(rq_buf *out, const char *before, rq_bytes content, const char *behind) {
        rq_err r = rq_buf_append_text(out, before);
        if (r >= 0)
                r = rq_buf_append_bytes(out, content);
        return r < 0 ? r : rq_buf_append_text(out, behind);
}

rq_err hrana_message_hello_ok(rq_buf *out, hrana_encoding encoding) {
        return encoding == HRANA_JSON ? rq_buf_append_text(out, "{\"type\":\"hello_ok\"}")
                                      : hrana_protobuf_put_text(out, HELLO_OK, (rq_bytes) {0});
}

rq_err hrana_message_hello_error(rq_buf *out, hrana_encoding encoding, rq_bytes error) {
        size_t start;
        if (encoding == HRANA_JSON)
                return put_json(out, "{\"type\":\"hello_error\",\"error\":", error, "}");
        rq_err r = hrana_protobuf_begin(out, HELLO_ERROR, &start);
        if (r >= 0)
                r = hrana_protobuf_put_error(out, 1, error);
        return r < 0 ? r : wire_end(out, start);
}

/* A response's beginning; wire_end() follows. */
static rq_err begin_response(rq_buf *out, uint32_t field, int32_t request_id, size_t *ret_start) {
        rq_err r = hrana_protobuf_begin(out, field, ret_start);
        return r < 0 ? r : hrana_protobuf_put_number(out, REQUEST_ID, (uint64_t) (int64_t) request_id);
}

rq_err hrana_message_response_error(rq_buf *out, hrana_encoding encoding, int32_t request_id, rq_bytes error) {
        size_t start;
        rq_err r;
        if (encoding == HRANA_JSON) {
                r = rq_buf_printf(out, "{\"type\":\"response_error\",\"request_id\":%d,", (int) request_id);
                return r < 0 ? r : put_json(out, "\"error\":", error, "}");
        }
        r = begin_response(out, RESPONSE_ERROR, request_id, &start);
        if (r >= 0)
                r = hrana_protobuf_put_error(out, ERROR, error);
        return r < 0 ? r : wire_end(out, start);
}

static rq_err put_json_response(rq_buf *out, const hrana_request *request) {
        return rq_buf_printf(out, "{\"type\":\"response_ok\",\"request_id\":%d,\"response\":{\"type\":\"%s\"",
                             (int) request->id, hrana_kind_name(request->kind));
}

rq_err hrana_message_response(rq_buf *out, hrana_encoding encoding, const hrana_request *request, rq_bytes answer) {
        size_t start;
        rq_err r;
        if (encoding == HRANA_JSON) {
                r = put_json_response(out, request);
                return r < 0 ? r : put_json(out, answer.size > 0 ? hrana_json_key(request->kind) : "", answer, "}}");
        }
        r = begin_response(out, RESPONSE_OK, request->id, &start);
        if (r >= 0)
                r = hrana_protobuf_put_response(out, hrana_protobuf_place(request->kind, true), request->kind, answer);
        return r < 0 ? r : wire_end(out, start);
}

static rq_err put_entries(rq_buf *out, hrana_encoding encoding, uint32_t count, rq_bytes lines, size_t *at) {
        rq_err r = RQ_OK;
        for (uint32_t i = 0; i < count && *at < lines.size && out->size < HRANA_FETCH_BYTES && r >= 0; i++) {
                const uint8_t *line = lines.data + *at, *end = memchr(line, '\n', lines.size - *at);
                const rq_bytes entry = rq_bytes_of(line, (size_t) (end - line));
                if (encoding == HRANA_JSON)
                        r = put_json(out, i > 0 ? "," : "", entry, "");
                else
                        r = hrana_protobuf_put_entry(out, ENTRIES, entry);
                *at += entry.size + 1;
        }
        return r;
}

rq_err hrana_message_entries(rq_buf *out, hrana_encoding encoding, const hrana_request *request, rq_bytes lines,
                             size_t *at) {
        const uint32_t count = request->entries_max;
        size_t start, response;
        rq_err r;
        if (encoding == HRANA_JSON) {
                r = put_json_response(out, request);
                if (r >= 0)
                        r = rq_buf_append_text(out, ",\"entries\":[");
                if (r >= 0)
                        r = put_entries(out, encoding, count, lines, at);
                return r < 0 ? r : rq_buf_printf(out, "],\"done\":%s}}", *at < lines.size ? "false" : "true");
        }
        r = begin_response(out, RESPONSE_OK, request->id, &start);
        if (r >= 0)
                r = hrana_protobuf_begin(out, hrana_protobuf_place(request->kind, true), &response);
        if (r >= 0)
                r = put_entries(out, encoding, count, lines, at);
        if (r >= 0)
                r = hrana_protobuf_put_number(out, DONE, *at == lines.size);
        if (r >= 0)
                r = wire_end(out, response);
        return r < 0 ? r : wire_end(out, start);
}
