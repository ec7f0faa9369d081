/* Hrana: what clients send in both encodings, and answers that become Protobuf. First byte: which of them; the second:
 * the kind of an answer. Accepted values lie in memory that may be read. */
#include <stdlib.h>

#include "base/assert.h"
#include "hrana/protobuf.h"
#include "hrana/protobuf_answer.h"
#include "hrana/socket_message.h"

static uint64_t sum;

static void read_bytes(rq_bytes bytes) {
        for (size_t i = 0; i < bytes.size; i++)
                sum += bytes.data[i];
}

static void read_statement(const hrana_statement *s) {
        read_bytes(s->sql.text);
        for (uint32_t i = 0; i < s->argument_count; i++) {
                read_bytes(s->arguments[i].name);
                read_bytes(s->arguments[i].value.bytes);
        }
}

static void read_request(const hrana_request *request, const char *problem) {
        if (problem[0] != '\0')
                return;
        rq_assert(request->kind < HRANA_KINDS);
        read_statement(&request->statement);
        for (uint32_t i = 0; i < request->step_count; i++)
                read_statement(&request->steps[i].statement);
}

static void take_body(rq_arena *arena, hrana_encoding encoding, rq_bytes text) {
        char problem[JSON_TREE_PROBLEM_BYTES];
        hrana_body body;
        hrana_request request;
        bool any = true;
        if (hrana_body_open(arena, encoding, text, &body, problem) < 0 || problem[0] != '\0')
                return;
        while (hrana_body_next(&body, arena, &any, &request, problem) >= 0 && any)
                read_request(&request, problem);
        if (hrana_body_batch(&body, arena, &request, problem) >= 0)
                read_request(&request, problem);
}

static void take_message(rq_arena *arena, hrana_encoding encoding, rq_bytes text) {
        hrana_message message;
        bool readable;
        if (hrana_message_read(arena, encoding, text, &message, &readable) < 0 || !readable)
                return;
        read_bytes(message.token);
        read_request(&message.request, message.problem);
}

static void put_answer(hrana_kind kind, rq_bytes json) {
        rq_buf out = {0};
        size_t at = 0;
        hrana_field f;
        if (hrana_protobuf_put_response(&out, 1, kind, json) >= 0) {
                rq_assert(hrana_protobuf_next(rq_buf_bytes(&out), &at, &f) && at == out.size);
                at = 0;
                while (hrana_protobuf_next(f.bytes, &at, &(hrana_field) {0}))
                        ;
                rq_assert(at == f.bytes.size);
        }
        (void) hrana_protobuf_put_entry(&out, 0, json);
        (void) hrana_protobuf_put_error(&out, 0, json);
        rq_buf_done(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        if (size < 2)
                return 0;
        rq_arena *arena = rq_arena_new();
        rq_bytes rest = rq_bytes_of(data + 2, size - 2);
        const hrana_encoding encoding = data[0] & 1 ? HRANA_PROTOBUF : HRANA_JSON;
        if (data[0] & 4)
                put_answer((hrana_kind) (data[1] % HRANA_KINDS), rest);
        else if (data[0] & 2)
                take_message(arena, encoding, rest);
        else
                take_body(arena, encoding, rest);
        (void) rq_arena_free(arena);
        return 0;
}
