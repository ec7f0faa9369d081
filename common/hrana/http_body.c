#include "hrana/http_body.h"

#include "base/cleanup.h"
#include "base/json_text.h"
#include "hrana/json.h"
#include "hrana/protobuf.h"
#include "hrana/protobuf_answer.h"
#include "wire.h"

/* Fields of the bodies of both endpoints. */
enum { BATON = 1, REQUESTS = 2, BATCH = 2, BASE_URL = 2, RESULTS = 3, RESULT_OK = 1, RESULT_ERROR = 2 };

enum { REQUESTS_MAX = JSON_TREE_NODES_MAX / 4 }; /* a request in JSON is an object with members */
enum { DECODED_BYTES_MAX = 128 * 1024 * 1024 };

struct hrana_decoded {
        const hrana_decoded *next;
        const char *problem;
        hrana_request request;
};

/* --- what clients send ---------------------------------------------------------------- */

/* Errors: RQ_ETOOBIG (more requests than JSON can have: each has an answer of its own). */
static rq_err open_protobuf(hrana_body *body, char problem[static JSON_TREE_PROBLEM_BYTES]) {
        hrana_field f;
        size_t at = 0, requests = 0;
        while (hrana_protobuf_next(body->message, &at, &f)) {
                if (f.number == BATON)
                        body->baton = f.bytes;
                if (f.number == REQUESTS && ++requests > REQUESTS_MAX)
                        return RQ_ETOOBIG;
        }
        if (at < body->message.size)
                (void) strcpy(problem, "the body isn't Protobuf");
        body->is_pipeline = true;
        return RQ_OK;
}

rq_err hrana_body_open(rq_arena *arena, hrana_encoding encoding, rq_bytes text, hrana_body *ret_body,
                       char problem[static JSON_TREE_PROBLEM_BYTES]) {
        const json_node *root = NULL;
        *ret_body = (hrana_body) { .encoding = encoding, .message = text };
        problem[0] = '\0';
        if (encoding == HRANA_PROTOBUF) {
                return open_protobuf(ret_body, problem);
        }
        const rq_err r = hrana_json_read(arena, text, &root, problem);
        if (r < 0 || problem[0] != '\0')
                return r;
        const json_node *baton = json_tree_member(root, "baton"), *requests = json_tree_member(root, "requests");
        if (baton != NULL)
                ret_body->baton = baton->text;
        ret_body->is_pipeline = requests != NULL && requests->type == JSON_IS_ARRAY;
        if (ret_body->is_pipeline)
                ret_body->next = requests->first;
        ret_body->root = root;
        ret_body->batch = json_tree_member(root, "batch");
        return RQ_OK;
}

static rq_err decode_next(hrana_body *body, rq_arena *arena, bool *ret_any, hrana_request *ret_request,
                          char problem[static HRANA_PROBLEM_BYTES]) {
        hrana_field f;
        if (body->encoding == HRANA_JSON) {
                const json_node *node = body->next;
                *ret_any = node != NULL;
                if (node == NULL)
                        return RQ_OK;
                body->next = node->next;
                return hrana_json_request(arena, node, ret_request, problem);
        }
        do
                *ret_any = hrana_protobuf_next(body->message, &body->at, &f);
        while (*ret_any && f.number != REQUESTS);
        return *ret_any ? hrana_protobuf_request(arena, f.bytes, ret_request, problem) : RQ_OK;
}

rq_err hrana_body_decode(hrana_body *body, rq_arena *arena) {
        const size_t bytes_max = rq_arena_size(arena) + DECODED_BYTES_MAX;
        for (const hrana_decoded **end = &body->decoded; rq_arena_size(arena) < bytes_max;) {
                char problem[HRANA_PROBLEM_BYTES];
                hrana_request request;
                bool any;
                const rq_err r = decode_next(body, arena, &any, &request, problem);
                if (r < 0 || !any)
                        return r;
                const size_t size = strlen(problem) + 1;
                hrana_decoded *d = rq_arena_alloc(arena, sizeof *d + (size > 1 ? size : 0));
                if (d == NULL)
                        return RQ_ENOMEM;
                *d = (hrana_decoded) { .problem = size > 1 ? memcpy(d + 1, problem, size) : "", .request = request };
                *end = d;
                end = &d->next;
        }
        return RQ_OK;
}

rq_err hrana_body_next(hrana_body *body, rq_arena *arena, bool *ret_any, hrana_request *ret_request,
                       char problem[static HRANA_PROBLEM_BYTES]) {
        const hrana_decoded *d = body->decoded;
        if (d != NULL) {
                body->decoded = d->next;
                *ret_any = true;
                *ret_request = d->request;
                memcpy(problem, d->problem, strlen(d->problem) + 1);
                return RQ_OK;
        }
        if (body->encoding == HRANA_PROTOBUF)
                rq_arena_reset(arena); /* the one before it is done */
        return decode_next(body, arena, ret_any, ret_request, problem);
}

rq_err hrana_body_batch(const hrana_body *body, rq_arena *arena, hrana_request *ret_request,
                        char problem[static HRANA_PROBLEM_BYTES]) {
        if (body->encoding == HRANA_JSON)
                return hrana_json_batch(arena, body->batch, ret_request, problem);
        hrana_field f;
        rq_bytes batch = {0};
        for (size_t at = 0; hrana_protobuf_next(body->message, &at, &f);)
                if (f.number == BATCH)
                        batch = f.bytes;
        return hrana_protobuf_batch(arena, batch, ret_request, problem);
}

/* --- what they get --------------------------------------------------------------------- */

const char *hrana_content_type(hrana_encoding encoding) { /* clients compare all of it */
        return encoding == HRANA_JSON ? "application/json" : "application/x-protobuf";
}

rq_err hrana_put_error(rq_buf *out, hrana_encoding encoding, rq_bytes error) {
        return encoding == HRANA_JSON ? rq_buf_append_bytes(out, error) : hrana_protobuf_put_error(out, 0, error);
}

rq_err hrana_put_begin(rq_buf *out, hrana_encoding encoding) {
        return encoding == HRANA_JSON ? rq_buf_append_text(out, "{\"results\":[") : RQ_OK;
}

/* StreamResult, which has a StreamResponse or an Error. */
static rq_err put_protobuf_result(rq_buf *out, hrana_kind kind, bool failed, rq_bytes answer) {
        size_t result, response;
        rq_err r = hrana_protobuf_begin(out, RESULTS, &result);
        if (r >= 0 && failed) {
                r = hrana_protobuf_put_error(out, RESULT_ERROR, answer);
        } else if (r >= 0) {
                r = hrana_protobuf_begin(out, RESULT_OK, &response);
                if (r >= 0)
                        r = hrana_protobuf_put_response(out, hrana_protobuf_place(kind, false), kind, answer);
                if (r >= 0)
                        r = wire_end(out, response);
        }
        return r < 0 ? r : wire_end(out, result);
}

static rq_err put_response_head(rq_buf *out, hrana_kind kind, bool has_content) {
        const char *const parts[] = { "{\"type\":\"ok\",\"response\":{\"type\":\"", hrana_kind_name(kind), "\"",
                                      has_content ? hrana_json_key(kind) : "" };
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < sizeof parts / sizeof parts[0]; i++)
                r = rq_buf_append_text(out, parts[i]);
        return r;
}

rq_err hrana_put_result(rq_buf *out, hrana_encoding encoding, hrana_kind kind, bool failed, rq_bytes answer) {
        if (encoding == HRANA_PROTOBUF)
                return put_protobuf_result(out, kind, failed, answer);
        rq_err r = out->data[out->size - 1] == '[' ? RQ_OK : rq_buf_append_text(out, ",");
        if (r >= 0)
                r = failed ? rq_buf_append_text(out, "{\"type\":\"error\",\"error\":")
                           : put_response_head(out, kind, answer.size > 0);
        if (r >= 0)
                r = rq_buf_append_bytes(out, answer);
        return r < 0 ? r : rq_buf_append_text(out, failed ? "}" : "}}");
}

static rq_err put_json_text(rq_buf *out, const char *key, const char *text) {
        rq_err r = rq_buf_append_text(out, key);
        return r < 0 ? r : text != NULL ? json_text_append(out, rq_bytes_text(text)) : rq_buf_append_text(out, "null");
}

/* "baton" and "base_url", which both bodies have. */
static rq_err put_stream(rq_buf *out, hrana_encoding encoding, const char *baton, const char *base_url) {
        rq_err r = RQ_OK;
        if (encoding == HRANA_JSON) {
                r = put_json_text(out, "\"baton\":", baton);
                return r < 0 ? r : put_json_text(out, ",\"base_url\":", base_url);
        }
        if (baton != NULL)
                r = hrana_protobuf_put_text(out, BATON, rq_bytes_text(baton));
        return r < 0 || base_url == NULL ? r : hrana_protobuf_put_text(out, BASE_URL, rq_bytes_text(base_url));
}

rq_err hrana_put_end(rq_buf *out, hrana_encoding encoding, const char *baton, const char *base_url) {
        rq_err r = encoding == HRANA_JSON ? rq_buf_append_text(out, "],") : RQ_OK;
        if (r >= 0)
                r = put_stream(out, encoding, baton, base_url);
        return r < 0 || encoding == HRANA_PROTOBUF ? r : rq_buf_append_text(out, "}");
}

rq_err hrana_put_cursor(rq_buf *out, hrana_encoding encoding, const char *baton, const char *base_url) {
        size_t start = 0;
        rq_err r = encoding == HRANA_JSON ? rq_buf_append_text(out, "{") : wire_begin(out, &start);
        if (r >= 0)
                r = put_stream(out, encoding, baton, base_url);
        if (r < 0)
                return r;
        return encoding == HRANA_JSON ? rq_buf_append_text(out, "}\n") : wire_end(out, start);
}

rq_err hrana_put_entries(rq_buf *out, hrana_encoding encoding, rq_bytes lines) {
        if (encoding == HRANA_JSON || lines.size == 0)
                return rq_buf_append_bytes(out, lines);
        const uint8_t *line = lines.data, *end = line + lines.size;
        rq_err r = RQ_OK;
        for (const uint8_t *behind; line < end && r >= 0; line = behind + 1) {
                behind = memchr(line, '\n', (size_t) (end - line));
                r = hrana_protobuf_put_entry(out, 0, rq_bytes_of(line, (size_t) (behind - line)));
        }
        return r;
}
