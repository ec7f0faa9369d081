/* gateway: frames of WebSocket, in one piece and byte by byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "server/websocket.h"

enum { SIZE_MAX_HERE = 100000 };

/* A client's frame. */
static void put_frame(rq_buf *out, unsigned first, const void *text, size_t size) {
        static const uint8_t mask[4] = { 1, 2, 0xff, 4 };
        uint8_t head[WEBSOCKET_HEAD_BYTES];
        const size_t head_size = websocket_head(WEBSOCKET_TEXT, size, head);
        head[0] = (uint8_t) first;
        head[1] |= 0x80;
        assert_int_equal(rq_buf_append(out, head, head_size), RQ_OK);
        assert_int_equal(rq_buf_append(out, mask, 4), RQ_OK);
        for (size_t i = 0; i < size; i++) {
                const uint8_t byte = ((const uint8_t *) text)[i] ^ mask[i % 4];
                assert_int_equal(rq_buf_append(out, &byte, 1), RQ_OK);
        }
}

/* "KIND:TEXT " of each message, then "!" for an error. Long texts: their size. */
static void read_all(rq_bytes stream, size_t step, char *said, size_t room) {
        websocket w = {0};
        websocket_kind kind;
        rq_bytes text;
        int r = 0;
        said[0] = '\0';
        for (size_t at = 0; at < stream.size && r >= 0; at += step) {
                const size_t left = stream.size - at;
                assert_int_equal(websocket_take(&w, rq_bytes_of(stream.data + at, left < step ? left : step)), RQ_OK);
                while ((r = websocket_next(&w, SIZE_MAX_HERE, &kind, &text)) > 0) {
                        const size_t used = strlen(said);
                        if (text.size > 20)
                                (void) snprintf(said + used, room - used, "%d:%zu ", kind, text.size);
                        else
                                (void) snprintf(said + used, room - used, "%d:%.*s ", kind, (int) text.size,
                                                (const char *) text.data);
                }
        }
        if (r < 0)
                (void) strcat(said, r == RQ_ETOOBIG ? "!big" : "!");
        websocket_done(&w);
}

static void check(const rq_buf *stream, const char *wanted) {
        char said[512];
        for (size_t step = 1; step <= stream->size; step = step < 4 ? step + 1 : step * 7) {
                read_all(rq_buf_bytes(stream), step, said, sizeof said);
                if (strcmp(said, wanted) != 0)
                        fail_msg("%zu bytes at a time: %s, not %s", step, said, wanted);
        }
}

static void messages(void **state) {
        (void) state;
        rq_buf stream = {0};
        char *text = calloc(1, SIZE_MAX_HERE + 1);
        put_frame(&stream, 0x81, "one", 3);
        put_frame(&stream, 0x82, "", 0);
        put_frame(&stream, 0x01, "fr", 2);
        put_frame(&stream, 0x89, "ping", 4); /* between fragments */
        put_frame(&stream, 0x00, "ag", 2);
        put_frame(&stream, 0x80, "ment", 4);
        put_frame(&stream, 0x81, text, 126);
        put_frame(&stream, 0x81, text, 70000);
        put_frame(&stream, 0x88, "", 0);
        check(&stream, "1:one 2: 9:ping 1:fragment 1:126 1:70000 8: ");
        free(text);
        rq_buf_done(&stream);
}

static void against_the_rules(void **state) {
        (void) state;
        static const struct { const char *bytes; size_t size; const char *said; } cases[] = {
#define CASE(bytes, said) { bytes, sizeof bytes - 1, said }
                CASE("\x81\x01" "a", "!"),                    /* no mask */
                CASE("\xc1\x80" "0000", "!"),                 /* an extension */
                CASE("\x83\x80" "0000", "!"),                 /* of no kind */
                CASE("\x80\x80" "0000", "!"),                 /* goes on with nothing */
                CASE("\x01\x80" "0000\x81\x80" "0000", "!"),  /* another one before the end */
                CASE("\x09\x80" "0000", "!"),                 /* a ping in fragments */
                CASE("\x81\xff\x80\0\0\0\0\0\0\0" "0000", "!big"),
                CASE("\x81\xff\0\0\0\0\0\x01\x86\xa1" "0000", "!big"),
                CASE("\x81", ""), CASE("\x81\xfe\x00", ""),
#undef CASE
        };
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                char said[64];
                read_all(rq_bytes_of(cases[i].bytes, cases[i].size), 100, said, sizeof said);
                if (strcmp(said, cases[i].said) != 0)
                        fail_msg("case %zu: %s, not %s", i, said, cases[i].said);
        }
}

/* Whatever bytes come, nothing is read or written outside. */
static void any_bytes(void **state) {
        uint32_t seed = 1;
        char said[65536];
        (void) state;
        for (int round = 0; round < 20000; round++) {
                uint8_t bytes[64];
                size_t size = (seed = seed * 1664525 + 1013904223) >> 26;
                for (size_t i = 0; i < size; i++)
                        bytes[i] = (uint8_t) ((seed = seed * 1664525 + 1013904223) >> 24);
                if (size > 1 && round % 2 == 0) {
                        bytes[0] &= 0x8f;
                        bytes[1] = (uint8_t) (0x80 | (bytes[1] & 7));
                }
                read_all(rq_bytes_of(bytes, size), 7, said, sizeof said);
        }
}

/* The example of RFC 6455, 1.3. */
static void handshake(void **state) {
        char accept[WEBSOCKET_ACCEPT_BYTES];
        (void) state;
        websocket_accept(rq_bytes_text("dGhlIHNhbXBsZSBub25jZQ=="), accept);
        assert_string_equal(accept, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(messages),
                cmocka_unit_test(against_the_rules),
                cmocka_unit_test(any_bytes),
                cmocka_unit_test(handshake),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
