/* The proxy's readers of outside texts: a request's target, headers and body, a position, a node's URL, and a change
 * event. A head that the proxy writes for a node is classified like the client's, and always fits its buffer. */
#include <stdint.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "core/change_event.h"
#include "core/header_lines.h"
#include "core/json_peek.h"
#include "core/node_url.h"
#include "core/request_head.h"
#include "core/traffic.h"
#include "server/fields.h"
#include "server/http_method.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_target(rq_bytes text) {
        static const lineage position = { .is_known = true, .own.epoch = UINT64_MAX, .positions.evicted = UINT64_MAX };
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        const traffic t = traffic_classify(METHOD_POST, field_take(&text, ' '), false);
        const request_head head = { .method = "POST", .target = t.target, .position = &position, .keeps_key = true,
                                    .key = "01020304-0506-7fff-bfff-ffffffffffff", .deadline_us = UINT64_MAX,
                                    .database = traffic_database_key("POST", t.target, text), .host = "n:1",
                                    .attempt = 65535, .body_bytes = UINT64_MAX - 1 };
        bool has_own_epoch;
        rq_assert(request_head_write(&head, &out, &has_own_epoch) == RQ_OK && out.size <= out.capacity);
        if (t.target.size == 0 || t.target.data[0] != '/')
                return;
        rq_bytes line = rq_buf_bytes(&out);
        (void) field_take(&line, ' ');
        const traffic sent = traffic_classify(METHOD_POST, field_take(&line, ' '), false);
        rq_assert(sent.kind == t.kind && sent.state_key == t.state_key && sent.timeout_us == t.timeout_us);
}

static void check_url(rq_bytes text) {
        node_url url, again;
        if (node_url_parse(text, false, &url) == NULL)
                rq_assert(node_url_parse(rq_bytes_text(url.text), true, &again) == NULL &&
                          strcmp(url.text, again.text) == 0);
}

static void check_headers(rq_bytes text) {
        RQ_CLEANUP(rq_buf_done) rq_buf lines = {0};
        rq_assert(rq_buf_append_bytes(&lines, text) == RQ_OK);
        header_remove(&lines, "origin");
        rq_assert(lines.size <= text.size && header_value(rq_buf_bytes(&lines), "origin").size == 0);
        rq_assert(rq_bytes_equal(header_value(rq_buf_bytes(&lines), "host"), header_value(text, "host")));
}

/* The text as a node's X-Rq-Token, and as a client's min_index. */
static void check_token(rq_bytes text) {
        lineage known = { .is_known = true, .own.epoch = 1 };
        char token[LINEAGE_TOKEN_BYTES];
        lineage_note_token(&known, 1, text);
        const size_t size = lineage_min_index(&known, 1, text, token);
        rq_assert(size == 0 || size == strlen(token));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        const rq_bytes text = rq_bytes_of(data, size);
        char heartbeat[CHANGE_HEARTBEAT_BYTES];
        check_target(text);
        check_url(text);
        check_headers(text);
        check_token(text);
        rq_assert(json_peek_member(text, "session").size <= size);
        (void) json_peek_is_one_statement(text);
        const change_event event = change_event_parse(rq_bytes_of(data, change_event_end(text, false)));
        rq_assert(change_event_line(&event, heartbeat).size < size + sizeof heartbeat);
        return 0;
}
