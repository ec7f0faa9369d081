/* Hrana in the proxy. The first byte selects the input: a node's response, a client's baton, or a client's body in
 * either encoding. A request that the proxy has written for a node must parse again, to the same statements. */
#include <stdlib.h>

#include "base/assert.h"
#include "hrana/http_body.h"
#include "hrana/json.h"
#include "hrana/node_request.h"
#include "hrana/node_response.h"
#include "hrana/relayed.h"

static void take_response(rq_bytes body) {
        node_response r = { .body = body };
        char baton[BATON_BYTES];
        rq_buf out = {0}, lines = {0};
        rq_bytes result;
        bool failed;
        for (node_response before = r; node_response_result(&r, &failed, &result); before = r) {
                (void) hrana_put_result(&out, HRANA_PROTOBUF, HRANA_EXECUTE, failed, result);
                node_response end = r;
                (void) node_response_end(&end);
                rq_assert(r.at > before.at && end.at <= body.size);
        }
        rq_buf_done(&out);
        if (node_response_cursor(body, baton, &result) && rq_buf_append_bytes(&lines, result) >= 0 && lines.size > 0)
                (void) hrana_put_entries(&out, HRANA_PROTOBUF, rq_buf_bytes(&lines));
        (void) node_response_baton(body, baton);
        (void) node_response_is_error(body);
        (void) socket_report_parse(body);
        rq_buf_done(&out);
        rq_buf_done(&lines);
}

static void take_baton(rq_bytes text) {
        static const rq_hash_key key = { 1, 2 };
        const rq_hash128 owner = { 3, 4 }, other = { 3, 5 };
        stream_position position = { .node = 7 }, opened;
        char sealed[BATON_SEALED_BYTES];
        uint64_t texts;
        if (baton_open(&key, owner, text, &opened, &texts))
                rq_assert(texts == 0 && !baton_has_transaction(opened.baton) && !baton_has_temporary(opened.baton));
        if (text.size == 0 || !baton_copy(text, position.baton))
                return;
        baton_seal(&key, owner, &position, 9, sealed);
        rq_assert(!baton_open(&key, other, rq_bytes_text(sealed), &opened, &texts));
        rq_assert(baton_open(&key, owner, rq_bytes_text(sealed), &opened, &texts));
        rq_assert(texts == 9 && opened.node == 7 && strcmp(opened.baton, position.baton) == 0);
}

static void assert_same_statement(const hrana_statement *a, const hrana_statement *b) {
        rq_assert(a->sql.has_text == b->sql.has_text && rq_bytes_equal(a->sql.text, b->sql.text));
        rq_assert(a->sql.has_id == b->sql.has_id && a->sql.id == b->sql.id);
        rq_assert(a->drops_rows == b->drops_rows && a->argument_count == b->argument_count);
        for (uint32_t i = 0; i < a->argument_count; i++) {
                const value *x = &a->arguments[i].value, *y = &b->arguments[i].value;
                uint64_t x_bits, y_bits;
                memcpy(&x_bits, &x->real, sizeof x_bits);
                memcpy(&y_bits, &y->real, sizeof y_bits);
                rq_assert(rq_bytes_equal(a->arguments[i].name, b->arguments[i].name));
                rq_assert(x->kind == y->kind && x->integer == y->integer && rq_bytes_equal(x->bytes, y->bytes));
                rq_assert(x->kind != VALUE_REAL || x_bits == y_bits);
        }
}

static void write_and_read(const hrana_request *request) {
        char problem[JSON_TREE_PROBLEM_BYTES];
        rq_arena *arena = rq_arena_new();
        rq_buf out = {0};
        const json_node *root;
        hrana_request again;
        rq_assert(node_request_put(&out, SIZE_MAX, &(hrana_texts) {0}, request) >= 0);
        rq_assert(json_tree_read(arena, rq_buf_bytes(&out), &root, problem) >= 0 && problem[0] == '\0');
        rq_assert(hrana_json_request(arena, root, &again, problem) >= 0 && problem[0] == '\0');
        rq_assert(again.kind == request->kind && again.step_count == request->step_count);
        assert_same_statement(&request->statement, &again.statement);
        for (uint32_t i = 0; i < again.step_count; i++)
                assert_same_statement(&request->steps[i].statement, &again.steps[i].statement);
        rq_buf_done(&out);
        (void) rq_arena_free(arena);
}

static void take_body(hrana_encoding encoding, rq_bytes text) {
        char problem[JSON_TREE_PROBLEM_BYTES];
        rq_arena *arena = rq_arena_new();
        hrana_body body;
        hrana_request request;
        bool any = hrana_body_open(arena, encoding, text, &body, problem) >= 0 && problem[0] == '\0';
        if (any)
                (void) socket_relay_read(body.root, &(socket_relay) {0});
        while (any && hrana_body_next(&body, arena, &any, &request, problem) >= 0)
                if (any && problem[0] == '\0' && request.kind != HRANA_STORE_SQL && request.kind != HRANA_CLOSE_SQL)
                        write_and_read(&request);
        (void) rq_arena_free(arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        if (size == 0)
                return 0;
        const rq_bytes rest = rq_bytes_of(data + 1, size - 1);
        if (data[0] % 4 == 0)
                take_response(rest);
        else if (data[0] % 4 == 1)
                take_baton(rest);
        else
                take_body(data[0] % 4 == 2 ? HRANA_JSON : HRANA_PROTOBUF, rest);
        return 0;
}
